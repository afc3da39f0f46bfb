/*
 * The local credential. A node whose mode is above off listens on an abstract Unix socket that is
 * named after its `host` address. Its own user and root can read the key anyway, so whoever of them
 * connects gets a key holder's pass, in one message, and has nothing to send. The kernel tells each
 * side who the other is.
 *
 * No state; any thread.
 */
#ifndef DP_KEYS_LOCAL_H
#define DP_KEYS_LOCAL_H

#include "consensus/base/ip.h"
#include "consensus/seal/ticket.h"

#include <sys/socket.h>
#include <sys/un.h>

/** "quorate/10.0.0.1:7100" or "quorate/[fd00::1]:7100", behind a 0. @return its size. */
socklen_t dp_keys_local_name(struct qr_ip ip, uint16_t port, struct sockaddr_un *ret_address);

/* ---- the client ---- */

/**
 * Get a pass from the node of this machine that has this `host` address. Where there is none, that
 * is known at once.
 * Errors: QR_NOT_FOUND  no such node here, or it has no key
 *         QR_DENIED     it is another user's; root trusts that of the units, too
 *         QR_TIMED_OUT, QR_BUSY  try again
 *         QR_MALFORMED, QR_IO
 */
QR_MUST_USE enum qr_error dp_keys_local_ask(struct qr_ip ip, uint16_t port, uint32_t timeout_ms,
					    struct seal_pass *ret_pass);

/** The same in two steps. @param ret_fd  to pass to dp_keys_local_take, and to close. */
QR_MUST_USE enum qr_error dp_keys_local_connect(struct qr_ip ip, uint16_t port, int *ret_fd);
/** After QR_TIMED_OUT it may be repeated. */
QR_MUST_USE enum qr_error dp_keys_local_take(int fd, uint32_t timeout_ms,
					     struct seal_pass *ret_pass);

/* ---- the node ---- */

/** @param ret_fd  to poll and to close. Errors: QR_PORT_TAKEN, QR_IO. */
QR_MUST_USE enum qr_error dp_keys_local_listen(struct qr_ip ip, uint16_t port, int *ret_fd);
/**
 * Answer a few of those who wait. No caller can make it wait.
 * @param ring  not empty.
 * @return false: one waits on, for want of a descriptor.
 */
bool dp_keys_local_serve(int fd, const struct seal_keyring *ring, uint32_t life_ms);

#endif
