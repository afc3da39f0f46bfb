/* A daemon's copy of what Kafka gateways store: full names, and the members of groups. */
#ifndef CTL_API_MIRROR_H
#define CTL_API_MIRROR_H

#include "control/daemon/runtime/daemon.h"
#include "control/shared/base/resource.h"

QR_MUST_USE enum qr_error ctl_mirror_start(struct ctl_daemon *daemon);
void ctl_mirror_stop(void);

/** Add `kafka_members` to a ctl_groups_group that has such members. Any thread. */
void ctl_mirror_add_members(json_t *description);

extern const struct ctl_resource ctl_mirror_group, ctl_mirror_names;
void ctl_mirror_get_names(const struct ctl_http_call *call);

#endif
