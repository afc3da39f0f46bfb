/*
 * TLS on a socket that does not block. Only the thread of the connection's loop.
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_TLS_H
#define CTL_KAFKA_SERVER_SECURITY_TLS_H

#include "control/shared/tls/certificate.h"

#include <sys/types.h>

#define KAFKA_TLS_RECORD_BYTES (16u << 10)
#define KAFKA_TLS_FIRST_BYTE 22 /* a frame that began so would have over 300 MiB */

/** Zeroed memory is a connection without TLS. */
struct kafka_tls {
	gnutls_session_t session;
	struct ctl_certificate *certificate; /* a reference, from the accept on; or NULL */
	bool is_established;
	const char *problem; /* after EPROTO */
};

/** Returns false if GnuTLS has failed. kafka_tls_fini is due in any case. */
QR_MUST_USE bool kafka_tls_init(struct kafka_tls *tls, int fd);
/** Before the socket is closed. It leaves zeros. */
void kafka_tls_fini(struct kafka_tls *tls);
/**
 * As recv, after the handshake, which it continues. It reads only whole records, so no input stays
 * hidden from epoll. @param room_bytes  at least KAFKA_TLS_RECORD_BYTES.
 */
ssize_t kafka_tls_receive(struct kafka_tls *tls, uint8_t *room, size_t room_bytes);
/** As send. The next call must begin with the bytes that were not taken. */
ssize_t kafka_tls_send(struct kafka_tls *tls, const uint8_t *data, size_t size_bytes);

#endif
