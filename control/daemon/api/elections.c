/*
 * /v1/elections: asks leaders to hand over, and watches the result. Owns nothing, and records
 * nothing: after a crash, the caller repeats the request.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/operations/operations.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define PATIENCE_NS (10 * QR_SECOND)
#define TRANSFERS_MAX 256u /* at once */

#define WANTED(X) X(WHOLE, group, "", NULL)
static const struct ctl_resource wanted = CTL_RESOURCE("ElectingGroup", WANTED);
#define ELECTION(X) X(LIST, groups, "Without it: all", NULL, .of = &wanted, .unread = true)
const struct ctl_resource ctl_api_election = CTL_RESOURCE("Election", ELECTION, .is_body = true);

#define RESULT(X)                                                                                  \
	X(WHOLE, group, "", view->group)                                                           \
	X(NODE, to, "Null: the preferred leader cannot take over", to[i], .none = true)            \
	X(FLAG, done, "That node leads now", false)
static const struct ctl_resource result = CTL_RESOURCE("ElectedGroup", RESULT);
#define RESULTS(X) X(LIST, groups, "Those that needed an election", groups, .of = &result)
const struct ctl_resource ctl_api_elected = CTL_RESOURCE("Elected", RESULTS);

static json_t *plan(const struct ctl_http_call *call, const json_t *chosen)
{
	const struct ctl_round round = {
		.daemon = call->daemon,
		.picture = ctl_watch_settled(call->daemon->watch, CTL_API_PATIENCE)};
	const struct ctl_member_views *members = &round.picture->members;
	bool *is_chosen = ctl_heap_take(members->count, sizeof(*is_chosen));
	qr_node *to = ctl_heap_take(members->count, sizeof(*to));
	json_t *groups = json_array();

	for (uint32_t i = 0; i < members->count; i++) {
		qr_group group = members->views[i].group;

		to[i] = is_chosen[i] =
			group != 0 &&
			(chosen == NULL || ctl_json_find(chosen, "group", group) != NULL);
	}
	ctl_leaders_choose(&round, to);
	for (uint32_t i = 0; i < members->count; i++) {
		const struct ctl_member_view *view = &members->views[i];

		if (is_chosen[i] && (to[i] == 0 || to[i] != view->leader->node))
			ctl_json_append(groups, CTL_OBJECT(RESULT));
	}
	ctl_watch_release(call->daemon->watch, round.picture);
	free(is_chosen);
	free(to);
	return groups;
}

/* Mark the finished transfers, and request others. Returns true if any is under way. */
static bool advance(struct ctl_watch *watch, json_t *groups, qr_ns until_ns)
{
	const struct ctl_picture *picture = ctl_watch_settled(watch, QR_SECOND);
	uint32_t count = 0;
	qr_node from;
	json_t *row;
	size_t i;

	json_array_foreach(groups, i, row)
	{
		const struct wire_members transfer = {.op = WIRE_MEMBERS_TRANSFER,
						      .to = (qr_node)ctl_json_number(row, "to")};
		const struct ctl_member_view *view = ctl_member_views_find(
			&picture->members, (qr_group)ctl_json_number(row, "group"));

		if (view == NULL || transfer.to == 0)
			continue;
		if (view->leader != NULL && view->leader->node == transfer.to) {
			ctl_json_set(row, "done", json_true());
		} else if (ctl_clock_now() < until_ns && count++ < TRANSFERS_MAX &&
			   view->leader != NULL) {
			(void)!ctl_member_view_request(picture->cluster, view, &transfer,
						       QR_SECOND / 5, &from);
		}
	}
	ctl_watch_release(watch, picture);
	return count != 0;
}

void ctl_api_elect(const struct ctl_http_call *call)
{
	const json_t *chosen = json_object_get(call->request->body, "groups");
	qr_ns until_ns = ctl_clock_now() + PATIENCE_NS;
	json_t *groups;

	if (!ctl_api_body(call, &ctl_api_election, NULL) || !ctl_api_catch_up(call))
		return;
	if (chosen != NULL && !json_is_array(chosen)) {
		ctl_http_problem(call->answer, 400, "bad-argument", "correct it",
				 "'groups' has to be a list");
		return;
	}
	groups = plan(call, chosen);
	while (!ctl_http_flag(call->request, "dry_run") && !ctl_http_is_ending(call->request) &&
	       advance(call->daemon->watch, groups, until_ns))
		continue;
	call->answer->json = CTL_OBJECT(RESULTS);
}
