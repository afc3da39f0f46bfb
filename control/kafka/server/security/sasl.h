/*
 * How far a connection has come in authenticating, and which requests that allows.
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_SASL_H
#define CTL_KAFKA_SERVER_SECURITY_SASL_H

#include "control/kafka/protocol/memory.h"

#include "consensus/base/types.h"

#define KAFKA_SASL_FRAME_MAX_BYTES (32u << 10) /* the longest token fits */

struct kafka_connection;

struct kafka_sasl {
	struct kafka_session *session;		 /* NULL: it has not authenticated */
	qr_ns expires_ns;			 /* then only authenticating again is allowed */
	qr_ns deadline_ns;			 /* for authenticating; 0: it has failed */
	const struct kafka_mechanism *mechanism; /* NULL unless an exchange is under way */
	bool is_raw; /* after SaslHandshake 0, the exchange's frames have no header */

	/* of SCRAM, after its first round */
	char *name;
	char *nonce;
	char *transcript;
};

void kafka_sasl_init(struct kafka_connection *connection);
void kafka_sasl_fini(struct kafka_connection *connection);
/** True if the connection must authenticate, and has not. */
bool kafka_sasl_is_stranger(const struct kafka_connection *connection);
/** Why the connection may not send a request with this key now; NULL: it may. */
const char *kafka_sasl_forbids(const struct kafka_connection *connection, int64_t key);
/** True if the connection has failed to authenticate in time, or its session has ended. */
bool kafka_sasl_is_over(const struct kafka_connection *connection);

#endif
