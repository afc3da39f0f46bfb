/*
 * At most one transaction commits with an idempotency key (docs/formats/transactions.md).
 * The home's first chunk carries it as a claim to the empty name of a transactor.
 *
 * A dated key tells when it was created: its claim has that time in `from`, in seconds since 1970.
 */
#ifndef QR_WIRE_IDEMPOTENCY_H
#define QR_WIRE_IDEMPOTENCY_H

#include "consensus/wire/transactions.h"

/* The votes with which a home refuses a key. */
#define WIRE_KEY_UNDECIDED QR_LOCKED	 /* an undecided transaction has it */
#define WIRE_KEY_REPEATED QR_STALE	 /* it was committed with this fingerprint */
#define WIRE_KEY_TAKEN QR_FOREIGN	 /* it was committed with another fingerprint */
#define WIRE_KEY_NO_ROOM QR_NO_MEMORY	 /* it has no date, and the home cannot keep it for a day */
#define WIRE_KEY_TOO_OLD QR_OUT_OF_RANGE /* the home has dropped dated keys of its age */

/* The top bits of a fingerprint say whose share of the home's table the key uses. */
#define WIRE_KEY_CALLER_SHIFT 52
#define WIRE_KEY_CALLERS (1u << (64 - WIRE_KEY_CALLER_SHIFT))
#define WIRE_KEY_DATED (WIRE_KEY_CALLERS / 2) /* this bit of the caller is set for a dated key */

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
