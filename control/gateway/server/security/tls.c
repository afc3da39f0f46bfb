/*
 * Owns a connection's session of GnuTLS, and one table of priorities that all sessions share.
 * Sessions are not resumed, because Kafka's connections last long.
 */
#include "control/gateway/server/security/tls.h"

#include "control/shared/tls/client_ca.h"

#include <errno.h>
#include <pthread.h>

/* Kafka's clients on Java 8 offer only TLS 1.2. Without SHA-1, only AEAD ciphers remain. */
#define PRIORITIES "PFS:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-SHA1:-DHE-RSA"

static gnutls_priority_t priorities; /* NULL: GnuTLS has failed */

static void init_priorities(void)
{
	if (gnutls_priority_init(&priorities, PRIORITIES, NULL) < 0)
		priorities = NULL;
}

bool kafka_tls_init(struct kafka_tls *tls, int fd)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, init_priorities);
	if (priorities == NULL ||
	    gnutls_init(&tls->session,
			GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS) < 0)
		return false;
	ctl_client_ca_request(tls->session);
	gnutls_transport_set_int(tls->session, fd);
	gnutls_handshake_set_max_packet_length(tls->session, KAFKA_TLS_RECORD_BYTES);
	return gnutls_priority_set(tls->session, priorities) >= 0 &&
	       gnutls_credentials_set(tls->session, GNUTLS_CRD_CERTIFICATE,
				      tls->certificate->credentials) >= 0;
}

void kafka_tls_fini(struct kafka_tls *tls)
{
	if (tls->is_established && tls->problem == NULL)
		(void)gnutls_bye(tls->session, GNUTLS_SHUT_WR);
	if (tls->session != NULL)
		gnutls_deinit(tls->session);
	ctl_certificate_release(tls->certificate);
	*tls = (struct kafka_tls){0};
}

static ssize_t translate(struct kafka_tls *tls, ssize_t result)
{
	if (result >= 0)
		return result;
	if (result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED) {
		errno = EAGAIN;
	} else if (result == GNUTLS_E_PREMATURE_TERMINATION || result == GNUTLS_E_PULL_ERROR ||
		   result == GNUTLS_E_PUSH_ERROR || result == GNUTLS_E_WARNING_ALERT_RECEIVED) {
		errno = ECONNRESET; /* Java warns with user_canceled when it closes */
	} else {
		(void)gnutls_alert_send_appropriate(tls->session, (int)result);
		tls->problem = result == GNUTLS_E_FATAL_ALERT_RECEIVED
				       ? gnutls_alert_get_name(gnutls_alert_get(tls->session))
				       : gnutls_strerror((int)result);
		errno = EPROTO;
	}
	return -1;
}

/* The server's part of a handshake fits a new socket's buffer, so it waits only for input. */
ssize_t kafka_tls_receive(struct kafka_tls *tls, uint8_t *room, size_t room_bytes)
{
	ssize_t result = tls->is_established ? 0 : gnutls_handshake(tls->session);
	size_t size_bytes = 0;

	if (result < 0)
		return translate(tls, result);
	tls->is_established = true;
	do {
		result = gnutls_record_recv(tls->session, room + size_bytes,
					    room_bytes - size_bytes);
		size_bytes += result > 0 ? (size_t)result : 0;
	} while (result > 0 && room_bytes - size_bytes >= KAFKA_TLS_RECORD_BYTES);
	return size_bytes != 0 ? (ssize_t)size_bytes : translate(tls, result);
}

ssize_t kafka_tls_send(struct kafka_tls *tls, const uint8_t *data, size_t size_bytes)
{
	size_t sent_bytes = 0;
	ssize_t result;

	do {
		result = gnutls_record_send(tls->session, data + sent_bytes,
					    size_bytes - sent_bytes);
		sent_bytes += result > 0 ? (size_t)result : 0;
	} while (result > 0 && sent_bytes < size_bytes);
	return sent_bytes != 0 ? (ssize_t)sent_bytes : translate(tls, result);
}
