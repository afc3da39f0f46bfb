/* Observes an election or a state machine once (holder.h). Owns nothing. */
#include "control/shared/cluster/holder.h"

#include "control/shared/base/heap.h"

#include "dataplane/client/internal/machines.h"
#include "dataplane/client/quorate_elections.h"

#include <stdlib.h>

#define HOLDER(X)                                                                                  \
	X(TEXT, name, "As the candidate calls itself", holder.name)                                \
	X(WHOLE, epoch, "The fencing token, which grows with every win", holder.epoch)             \
	X(WHOLE, lease_ms, "A silent holder is replaced after so long", holder.lease_ms)
const struct ctl_resource ctl_holder = CTL_RESOURCE("Holder", HOLDER);

int ctl_holder_find(struct quorate_client *client, const char *log, json_t **ret_holder)
{
	struct quorate_holder holder = {.size = sizeof(holder)};
	struct quorate_election *election = NULL;
	int error = quorate_election_open(client, log, NULL, &election);

	if (error != QUORATE_OK)
		return error;
	do {
		error = quorate_election_observe(election, -1, &holder);
	} while (error == QUORATE_INTERRUPTED);
	if (error == QUORATE_OK)
		*ret_holder = holder.epoch != 0 ? CTL_OBJECT(HOLDER) : json_null();
	quorate_election_close(election);
	return error;
}

/* `machine describe` also knows of undecided failures, but has to scan the log for them. */
static const char *state_of_instances(const struct dp_machine_view *view)
{
	for (uint32_t i = 0; i < view->instance_count; i++) {
		if (view->instances[i].state < WIRE_INSTANCE_HALTED)
			return "running";
	}
	return view->instance_count != 0 ? "halted" : "absent";
}

#define SUMMARY(X)                                                                                 \
	X(WORD, state, "Of the instances only; halted: none of them can apply commands",           \
	  state_of_instances(view), .words = CTL_WORDS("running", "halted", "absent"))             \
	X(WHOLE, instances, "How many are running", view->instance_count)
const struct ctl_resource ctl_machine_summary = CTL_RESOURCE("MachineSummary", SUMMARY);

int ctl_holder_find_machine(struct quorate_client *client, const char *log, json_t **ret_summary)
{
	struct dp_machine_view *view = ctl_heap_take(1, sizeof(*view));
	struct quorate_machine *observer = NULL;
	int error = dp_admin_observe_machine(client, log, false, &observer);

	if (error == QUORATE_OK)
		error = dp_admin_view_instances(observer, view);
	if (error == QUORATE_OK) {
		*ret_summary = CTL_OBJECT(SUMMARY);
	} else if (error == QUORATE_NOT_FOUND || error == QUORATE_CONFIG) {
		*ret_summary = json_null(); /* a log without a machine's mark gives either */
		error = QUORATE_OK;
	}
	quorate_machine_close(observer);
	free(view);
	return error;
}
