/*
 * The sockets that a server listens on.
 */
#ifndef CTL_HTTP_LISTEN_H
#define CTL_HTTP_LISTEN_H

#include "consensus/base/error.h"
#include "consensus/base/ip.h"

#include <stdint.h>

/** Errors: QR_PORT_TAKEN, QR_IO; the cause has been told. */
QR_MUST_USE enum qr_error ctl_http_listen_tcp(struct qr_ip ip, uint16_t port, int *ret_listener);

/**
 * For this user alone. What a daemon left behind that is no more is replaced.
 * Errors: QR_PORT_TAKEN: somebody answers there; QR_CONFIG: the path is too long, or it is no
 * socket; QR_IO. The cause has been told.
 */
QR_MUST_USE enum qr_error ctl_http_listen_unix(const char *path, int *ret_listener);

#endif
