/* Observes an election once (holder.h). Owns nothing. */
#include "control/shared/cluster/holder.h"

#include "dataplane/client/quorate_elections.h"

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
