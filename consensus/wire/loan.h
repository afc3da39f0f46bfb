/*
 * Loans: a node's read caches lie in memory that its gateway maps read-only, so a slice can say
 * where its records are instead of carrying them. docs/formats/wire.md has the bytes.
 *
 * The node pins nothing. Each cached entry has a generation, which works like a seqlock: the node
 * revokes it before it reuses the entry's memory, and the borrower checks it after copying.
 * Generations lie apart from the entries, so no record can ever take the place of one.
 */
#ifndef QR_WIRE_LOAN_H
#define QR_WIRE_LOAN_H

#include "consensus/wire/wire.h"

#define WIRE_BORROW 54 /* follows a READ, and names the memory that the client has mapped */
#define WIRE_LOAN_BYTES 28u
#define WIRE_LENT_MAX_BYTES (1u << 20) /* of records in one loan */

/** The bulk of a lent slice. Positions count from the start of the shared memory. */
struct wire_loan {
	uint64_t generation; /* never 0, and never used again at its position */
	uint64_t generation_at;
	uint64_t records_at;
	uint32_t size_bytes;
};

/** Writes nothing for the id 0. */
void wire_put_borrow(struct qr_writer *writer, qr_group group, uint64_t memory_id);
/** Consume a BORROW, if one is next. @param ret_memory_id  0: there is none. */
QR_MUST_USE enum qr_error wire_next_borrow(struct qr_reader *rest, uint64_t *ret_memory_id);

void wire_put_loan(struct qr_writer *writer, const struct wire_loan *loan);
QR_MUST_USE enum qr_error wire_get_loan(struct qr_span bulk, struct wire_loan *ret_loan);

/** The node has written an entry's bytes. Context: the one core that owns them. */
void wire_loan_publish(uint64_t *slot, uint64_t generation);
/** The node is about to reuse an entry's memory. Context: likewise. */
void wire_loan_revoke(uint64_t *slot);
/**
 * Copy the records of a loan. Context: any thread of any process.
 * @param memory  aligned to 8 bytes.
 * @return false if the loan is revoked or lies outside the memory. `copy` may then hold anything,
 *         even the records of another log.
 */
QR_MUST_USE bool wire_loan_copy(struct qr_span memory, const struct wire_loan *loan, uint8_t *copy);

#endif
