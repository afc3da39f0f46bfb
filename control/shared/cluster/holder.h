/* A log's election and state machine, for the CLI, the API and the metrics. */
#ifndef CTL_CLUSTER_HOLDER_H
#define CTL_CLUSTER_HOLDER_H

#include "control/shared/base/resource.h"
#include "dataplane/client/quorate.h"

extern const struct ctl_resource ctl_holder;
extern const struct ctl_resource ctl_machine_summary;

/**
 * Ask the log's leader. Blocks for at most the client's timeout.
 * @param ret_holder  a new ctl_holder; JSON's null if nobody holds the lease.
 * Errors: those of quorate_election_observe except INTERRUPTED, with their reason.
 */
int ctl_holder_find(struct quorate_client *client, const char *log, json_t **ret_holder);
/**
 * Ask for the instances of the log's state machine. This takes several queries, and each blocks for
 * at most the client's timeout.
 * @param ret_summary  a new ctl_machine_summary; JSON's null if the log is missing or has no state
 *                     machine. Unchanged after an error.
 */
int ctl_holder_find_machine(struct quorate_client *client, const char *log, json_t **ret_summary);

#endif
