/* The route of a log's election among clients. Owns nothing. */
#include "control/daemon/api/records/records.h"

#include "control/shared/cluster/holder.h"

#define ELECTION(X)                                                                                \
	X(OBJECT, holder, "Null: no client holds the lease", holder, .of = &ctl_holder,            \
	  .none = true)
const struct ctl_resource ctl_records_election = CTL_RESOURCE("LogElection", ELECTION);

bool ctl_records_spares_election(const struct ctl_http_call *call)
{
	struct ctl_lease *lease = ctl_clients_take(call, CTL_LEASE_READ);
	json_t *holder = NULL;
	bool is_held;

	if (lease == NULL)
		return false;
	is_held = ctl_holder_find(lease->client, ctl_records_log(call), &holder) == QUORATE_OK &&
		  !json_is_null(holder);
	json_decref(holder);
	ctl_clients_return(lease);
	if (is_held) {
		ctl_http_problem(call->answer, 409, "fenced",
				 "stop the candidates first, or use --force (force=1)",
				 "log '%s' has an election, which needs a single partition, so no "
				 "candidate could be elected again",
				 ctl_records_log(call));
	}
	return !is_held;
}

void ctl_records_get_election(const struct ctl_http_call *call)
{
	struct ctl_lease *lease =
		ctl_records_check_log(call) ? ctl_clients_take(call, CTL_LEASE_READ) : NULL;
	json_t *holder;
	int error;

	if (lease == NULL)
		return;
	error = ctl_holder_find(lease->client, ctl_records_log(call), &holder);
	if (error == QUORATE_OK) {
		call->answer->json = CTL_OBJECT(ELECTION);
	} else {
		ctl_records_refuse(call, error, dp_admin_cause(), quorate_reason());
	}
	ctl_clients_return(lease);
}
