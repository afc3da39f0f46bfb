/*
 * Reads the messages that a client sends in SASL's mechanisms. Pure. The results point into the
 * message. A client may not ask to act as another identity.
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_SASL_TEXT_H
#define CTL_KAFKA_SERVER_SECURITY_SASL_TEXT_H

#include "control/shared/kafka/protocol/memory.h"

/** The parts that a message does not have are null. None contains a NUL. */
struct kafka_sasl_text {
	struct qr_span name;
	struct qr_span secret; /* a password, a token, or SCRAM's proof */
	struct qr_span nonce;
	struct qr_span signed_part; /* what the message adds to SCRAM's AuthMessage */
};

/* These return false if the message is malformed. `text` is zeroed before. */
bool kafka_sasl_read_plain(struct qr_span message, struct kafka_sasl_text *text);  /* RFC 4616 */
bool kafka_sasl_read_bearer(struct qr_span message, struct kafka_sasl_text *text); /* RFC 7628 */
bool kafka_sasl_read_scram_first(struct qr_span message, struct kafka_sasl_text *text);
bool kafka_sasl_read_scram_final(struct qr_span message, struct kafka_sasl_text *text);

#endif
