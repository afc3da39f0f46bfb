/* The route of a log's election among clients. Owns nothing. */
#include "control/daemon/api/records/records.h"

#include "control/shared/cluster/holder.h"

#define ELECTION(X)                                                                                \
	X(OBJECT, holder, "Null: no client holds the lease", holder, .of = &ctl_holder,            \
	  .none = true)
const struct ctl_resource ctl_records_election = CTL_RESOURCE("LogElection", ELECTION);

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
		ctl_records_refuse(call, error, quorate_reason());
	}
	ctl_clients_return(lease);
}
