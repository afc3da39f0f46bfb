/*
 * Who this process is to the nodes: said once, for its questions (query.h) and for its clients of
 * the library alike. Until then it holds no key, and finds credentials as any program does.
 *
 * Any thread.
 */
#ifndef CTL_CLUSTER_ACCESS_H
#define CTL_CLUSTER_ACCESS_H

#include "control/shared/cluster/target.h"

#include "dataplane/client/quorate.h"

/**
 * The key file is that of the target's configuration, if it has one; the mode is the higher of the
 * configuration's and of what nodes of this machine remember. The key file may come and change at
 * any time. Before the first question or client.
 * @param daemon_of  the node that this process is the daemon of: it is `node:N`, and uses nothing
 *                   but the key. 0: it is a person's, `uid:N`, and credentials go before the key.
 */
void ctl_access_init(const struct ctl_target *target, qr_node daemon_of);
/**
 * A setting of quorate_config_set that concerns credentials, such as "api" or "ca". Before the
 * first question or client. @return false: there is no such name, or the value cannot be one.
 */
bool ctl_access_set(const char *name, const char *value);
/** The cluster has become stricter than the file says. Above `off` nothing travels in the open. */
void ctl_access_raise_mode(enum seal_mode mode);

/** dp_asker_create, as this process. */
struct dp_asker *ctl_access_create_asker(const char *cluster);
/** The timeout that the person has named, or 0. Before the first question. */
void ctl_access_set_timeout(qr_ns named);
/** quorate_connect, as this process. After QR_DENIED or QR_CONFIG, quorate_reason says why. */
QR_MUST_USE enum qr_error ctl_access_connect(const struct quorate_options *options,
					     struct quorate_client **ret_client);

#endif
