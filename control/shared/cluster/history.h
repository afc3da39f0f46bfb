/*
 * The history that this process belongs to, if it serves beside a node. Its clients of the cluster
 * reach only the nodes of that history, whatever addresses they are given.
 */
#ifndef CTL_CLUSTER_HISTORY_H
#define CTL_CLUSTER_HISTORY_H

#include "consensus/base/history.h"
#include "dataplane/config/config.h"

/** Read the node's history anew, or keep the last one if that fails. Any thread, now and then. */
void ctl_history_follow(const struct dp_config *config, qr_node node);
/** A node has reported its origin. That counts while the own node's is not known. Any thread. */
void ctl_history_hear(uint64_t origin);
/** Reach only the nodes whose history has this origin, or all nodes if it is 0. */
void ctl_history_bind(uint64_t origin);
/** For struct dp_identity. The tag is 0 until a history is known. */
const uint64_t *ctl_history_tag(void);
/** Any thread, like the next functions. */
uint64_t ctl_history_origin(void);
bool ctl_history_has(enum qr_history_flag flag);
/** False until the own node has a history, or another node was heard. */
bool ctl_history_is_known(void);
/** True if the process may act on a control state that the restore `origin` has continued. */
bool ctl_history_includes(uint64_t origin);

#endif
