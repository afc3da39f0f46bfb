/*
 * How far a connection has come in authenticating, and which requests that allows.
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_SASL_H
#define CTL_KAFKA_SERVER_SECURITY_SASL_H

#include "control/shared/kafka/protocol/memory.h"

#include "consensus/base/types.h"

#define KAFKA_SASL_FRAME_MAX_BYTES (32u << 10) /* the longest token fits */

struct kafka_connection;
struct kafka_request;

struct kafka_sasl {
	struct kafka_session *session;		 /* NULL: it has not authenticated */
	qr_ns expires_ns;			 /* then only authenticating again is allowed */
	qr_ns deadline_ns;			 /* for authenticating; 0: it has failed */
	const struct kafka_mechanism *mechanism; /* NULL unless an exchange is under way */
	bool is_raw; /* after SaslHandshake 0, the exchange's frames have no header */
	struct kafka_certificate_login *certificate; /* NULL: none was sent, or SASL replaces it */
	bool is_by_certificate; /* the request under way is the certificate's login */

	/* of SCRAM, after its first round */
	char *name;
	char *nonce;
	char *transcript;
};

void kafka_sasl_init(struct kafka_connection *connection);
void kafka_sasl_fini(struct kafka_connection *connection);
/** True if the connection must authenticate, and has not even shown a valid certificate. */
bool kafka_sasl_is_stranger(const struct kafka_connection *connection);
/** Why the connection may not send a request with this key now; NULL: it may. */
const char *kafka_sasl_forbids(const struct kafka_connection *connection, int64_t key);
/** True if the connection has failed to authenticate in time, or its session has ended. */
bool kafka_sasl_is_over(const struct kafka_connection *connection);
/** False for the requests that may come before a login. */
bool kafka_sasl_needs_subject(int64_t key);

/* ---- certificates.c ---- */

/** Judge the client's certificate, if it has sent one. Call it once, after TLS's handshake. */
void kafka_certificate_notice(struct kafka_connection *connection);
void kafka_certificate_discard(struct kafka_sasl *sasl);
/** Accepts NULL. */
bool kafka_certificate_is_verified(const struct kafka_certificate_login *login);
/** Start a login, if this frame needs one first. Returns true if it has. */
bool kafka_certificate_begin(struct kafka_connection *connection, struct qr_span frame);
/** The handler of that login's request. */
bool kafka_certificate_log_in(struct kafka_request *request);
/** Close the connection if its certificate has expired, or a reload has revoked it. */
void kafka_certificate_review(struct kafka_connection *connection);

#endif
