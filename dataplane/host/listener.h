/*
 * Listening at a TCP port, and who does. Any user can take the port of a daemon that is down,
 * and without TLS nothing else tells the two apart.
 */
#ifndef DP_HOST_LISTENER_H
#define DP_HOST_LISTENER_H

#include "consensus/base/ip.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/** Whether somebody listens there, at whatever address, and none but root, this user or `other`. */
bool dp_listener_is_trusted(uint16_t port, uid_t other);
/** True if the address belongs to this machine. */
bool dp_listener_is_local(struct qr_ip ip);
/** Listen for TCP, at :: for both families. `flags` are socket(2)'s. Returns -1 with errno. */
int dp_listener_open(struct qr_ip ip, uint16_t port, int flags);

#endif
