/*
 * At most one transaction commits with an idempotency key (docs/formats/transactions.md).
 * The home's first chunk carries it as a claim to the empty name of a transactor.
 */
#ifndef QR_WIRE_IDEMPOTENCY_H
#define QR_WIRE_IDEMPOTENCY_H

#include "consensus/wire/transactions.h"

/* The votes with which a home refuses a key. */
#define WIRE_KEY_UNDECIDED QR_LOCKED /* an undecided transaction has it */
#define WIRE_KEY_REPEATED QR_STALE   /* it was committed with this fingerprint */
#define WIRE_KEY_TAKEN QR_FOREIGN    /* it was committed with another fingerprint */

/* The top bits of a fingerprint say whose share of the home's table the key uses. */
#define WIRE_KEY_CALLER_SHIFT 52
#define WIRE_KEY_CALLERS (1u << (64 - WIRE_KEY_CALLER_SHIFT))

/** Combine the low bits of two hashes. */
static inline uint64_t wire_key_fingerprint(uint64_t request, uint64_t caller)
{
	return request % ((uint64_t)1 << WIRE_KEY_CALLER_SHIFT) | caller << WIRE_KEY_CALLER_SHIFT;
}

static inline struct wire_claim wire_key_claim(uint64_t hash, uint64_t fingerprint)
{
	return (struct wire_claim){.name = {QR_NAME_OF_TRANSACTOR},
				   .member = hash != 0 ? hash : 1,
				   .until = fingerprint};
}

static inline bool wire_claim_is_key(const struct wire_claim *holder)
{
	return holder->name[0] == QR_NAME_OF_TRANSACTOR && holder->name[1] == '\0';
}

#endif
