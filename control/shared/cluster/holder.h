/* The holder of a log's election, for the CLI, the API and the metrics. */
#ifndef CTL_CLUSTER_HOLDER_H
#define CTL_CLUSTER_HOLDER_H

#include "control/shared/base/resource.h"
#include "dataplane/client/quorate.h"

extern const struct ctl_resource ctl_holder;

/**
 * Ask the log's leader. Blocks for at most the client's timeout.
 * @param ret_holder  a new ctl_holder; JSON's null if nobody holds the lease.
 * Errors: those of quorate_election_observe except INTERRUPTED, with their reason.
 */
int ctl_holder_find(struct quorate_client *client, const char *log, json_t **ret_holder);

#endif
