/* Checks that a change suits the nodes of older releases. old_nodes.c describes each one. */
#ifndef CTL_API_OLD_NODES_H
#define CTL_API_OLD_NODES_H

#include "control/daemon/api/api.h"

qr_nodes ctl_api_find_outdated(struct ctl_watch *watch);
/** True if the cluster's confirmed level includes this version of the control state. */
bool ctl_api_is_confirmed(const struct ctl_daemon *daemon, int version);
/** A new picture, in which all running daemons have reported their levels. To be released. */
const struct ctl_picture *ctl_api_picture_of_daemons(const struct ctl_daemon *daemon);
bool ctl_api_suits_old_nodes(const struct ctl_http_call *call, uint64_t retention_bytes);
bool ctl_api_allows_properties(const struct ctl_daemon *daemon);
bool ctl_api_spares_old_nodes(const struct ctl_http_call *call, const json_t *args);

#endif
