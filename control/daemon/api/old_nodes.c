/*
 * Refuses changes that nodes or daemons of older releases could not follow, and confirms upgrades.
 * Owns no state.
 */
#include "control/daemon/api/old_nodes.h"

#include "control/daemon/api/handlers.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/rules.h"
#include "control/shared/cluster/upgrade.h"
#include "control/shared/membership/report.h"

#include <poll.h>
#include <stdlib.h>

#define LOOK_AGAIN_MS 200
#define LOOKS_MAX 5

/* The nodes that may run 0.3.0. The last picture can predate a node's start, so look again. */
qr_nodes ctl_api_find_outdated(struct ctl_watch *watch)
{
	const struct ctl_picture *picture = ctl_watch_take(watch);
	qr_nodes outdated;

	if (picture->outdated != 0) {
		ctl_watch_release(watch, picture);
		picture = ctl_watch_settled(watch, CTL_API_PATIENCE);
	}
	outdated = picture->outdated;
	ctl_watch_release(watch, picture);
	return outdated;
}

static bool has_version(const struct ctl_daemon *daemon, int wanted)
{
	int version = ctl_state_saved_version(ctl_ledger_lock(daemon->ledger));

	ctl_ledger_unlock(daemon->ledger);
	return version >= wanted;
}

static bool confirms(const struct ctl_picture *picture, int version)
{
	return wire_level_row(ctl_upgrade_level(picture->cluster))->state_version >= version;
}

bool ctl_api_is_confirmed(const struct ctl_daemon *daemon, int version)
{
	const struct ctl_picture *picture;
	bool is_confirmed;

	if (has_version(daemon, version))
		return true;
	picture = ctl_watch_take(daemon->watch);
	/* The picture may predate the confirmation, or the end of a new cluster's founding. */
	for (unsigned look = 0; look < LOOKS_MAX && !confirms(picture, version); look++) {
		if (look != 0 && ctl_upgrade_level(picture->cluster) != WIRE_LEVEL_UNKNOWN)
			break;
		ctl_watch_release(daemon->watch, picture);
		(void)poll(NULL, 0, look != 0 ? LOOK_AGAIN_MS : 0);
		picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	}
	is_confirmed = confirms(picture, version);
	ctl_watch_release(daemon->watch, picture);
	return is_confirmed;
}

const struct ctl_picture *ctl_api_picture_of_daemons(const struct ctl_daemon *daemon)
{
	const struct ctl_picture *picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	qr_ns until_ns = ctl_clock_now() + CTL_API_PATIENCE;

	while (ctl_upgrade_awaits_daemon(picture->cluster) && ctl_clock_now() < until_ns) {
		ctl_watch_release(daemon->watch, picture);
		(void)poll(NULL, 0, LOOK_AGAIN_MS);
		picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	}
	return picture;
}

void ctl_api_post_upgrade(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture_of_daemons(call->daemon);
	const struct ctl_upgrade_request request = {call->daemon->config,
						    ctl_http_flag(call->request, "dry_run"),
						    ctl_http_flag(call->request, "force")};
	char *refusal = NULL;

	if (ctl_http_may_change(call))
		call->answer->json = ctl_upgrade_run(picture->cluster, &request, &refusal);
	if (refusal != NULL)
		ctl_api_refuse(call->answer, 409, "old-node", refusal);
	ctl_watch_release(call->daemon->watch, picture);
	free(refusal);
}

/* The nodes whose daemons would stop at the first record of version 6. */
static qr_nodes find_blockers(const struct ctl_daemon *daemon)
{
	return has_version(daemon, 6) ? 0 : ctl_api_find_outdated(daemon->watch);
}

bool ctl_api_allows_version_6(const struct ctl_http_call *call)
{
	qr_nodes old = find_blockers(call->daemon);

	if (old != 0) {
		ctl_http_problem(call->answer, 409, "old-node",
				 "upgrade and start quorated and quorate-controld there",
				 "this needs a release after 0.3.0 on node %s",
				 ctl_units_nodes(old).text);
	}
	return old == 0;
}

/* Older nodes refuse a log that keeps less than they delete at a time. False: in the answer. */
bool ctl_api_suits_old_nodes(const struct ctl_http_call *call, uint64_t retention_bytes)
{
	const struct dp_config *config = call->daemon->config;
	uint64_t least_bytes =
		((config->snapshot_bytes - 1) / config->segment_bytes + 1) * config->segment_bytes;
	qr_nodes old;

	if (retention_bytes == 0 || retention_bytes >= least_bytes)
		return true;
	old = ctl_api_find_outdated(call->daemon->watch);
	if (old != 0) {
		ctl_http_problem(call->answer, 409, "old-node",
				 "upgrade and start quorated there, or keep more",
				 "a retention below %s needs a release after 0.3.0 on node %s",
				 ctl_units_bytes((double)least_bytes).text,
				 ctl_units_nodes(old).text);
	}
	return old == 0;
}

/*
 * True if Kafka's clients may cause a record of version 6. They set properties without knowing it,
 * so those must not end the way back that an unconfirmed upgrade or `pack = off` keeps open.
 */
bool ctl_api_allows_properties(const struct ctl_daemon *daemon)
{
	if (!daemon->config->pack)
		return has_version(daemon, 6);
	return find_blockers(daemon) == 0 && ctl_api_is_confirmed(daemon, 6);
}

/* The gateway recognizes the refusal of 'properties' by that name. False: in the answer. */
static bool spares_0_3(const struct ctl_http_call *call, const json_t *args)
{
	const json_t *properties = json_object_get(args, "properties");

	/* A long name is a feature that the caller has asked for. */
	if (properties == NULL || (call->daemon->config->pack &&
				   json_object_get(properties, CTL_NAME_PROPERTY) != NULL)) {
		return ctl_state_version_of("log.alter", args) < 6 ||
		       ctl_api_allows_version_6(call);
	}
	if (ctl_api_allows_properties(call->daemon))
		return true;
	ctl_http_problem(
		call->answer, 409, "old-node",
		"upgrade and start all programs on all machines, and run 'quorate cluster upgrade'",
		"a log's 'properties' need 'pack = on', and a confirmed release after 0.3.0");
	return false;
}

/*
 * Older daemons stop at a record that names a newer setting, and older nodes then get no new
 * logs. That harms every node, also those that do not host the log. False: in the answer.
 */
bool ctl_api_spares_old_nodes(const struct ctl_http_call *call, const json_t *args)
{
	const struct ctl_picture *picture;
	unsigned row = 0;
	qr_nodes old;
	char *text;

	if (!spares_0_3(call, args))
		return false;
	while (row < QR_SETTING_COUNT && (qr_settings[row].version == 1 ||
					  json_object_get(args, qr_settings[row].name) == NULL))
		row++;
	if (row == QR_SETTING_COUNT)
		return true;
	picture = ctl_watch_take(call->daemon->watch);
	old = ctl_rules_old_nodes(picture->cluster);
	ctl_watch_release(call->daemon->watch, picture);
	if (old == 0)
		return true;
	text = ctl_member_report_say(
		old,
		"a log's engine, commit quorum and compaction need release 0.3.0 on all nodes, "
		"and [node|nodes] %s [runs|run] an older one: upgrade quorated and "
		"quorate-controld there",
		ctl_units_nodes(old).text);
	ctl_api_refuse(call->answer, 409, "old-node", text);
	free(text);
	return false;
}
