/*
 * BORROW, loans, and both sides of their seqlock. Owns no state. If the node crashes, its memory
 * stops changing, so the loans that it has not revoked stay valid.
 */
#include "consensus/wire/loan.h"

#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

void wire_put_borrow(struct qr_writer *writer, qr_group group, uint64_t memory_id)
{
	uint8_t *header;

	if (memory_id == 0)
		return;
	header = wire_message_begin(writer, (enum wire_type)WIRE_BORROW, group);
	qr_write_u64(writer, memory_id);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_next_borrow(struct qr_reader *rest, uint64_t *ret_memory_id)
{
	uint64_t memory_id = 0;
	qr_group group;

	if (wire_enter_last(rest, WIRE_BORROW, &group)) {
		memory_id = qr_read_u64(rest);
		if (!wire_message_is_whole(rest) || memory_id == 0)
			return QR_MALFORMED;
	}
	*ret_memory_id = memory_id;
	return QR_OK;
}

void wire_put_loan(struct qr_writer *writer, const struct wire_loan *loan)
{
	QR_ASSERT(loan->generation != 0);
	QR_ASSERT(loan->size_bytes <= WIRE_LENT_MAX_BYTES);
	qr_write_u64(writer, loan->generation);
	qr_write_u64(writer, loan->generation_at);
	qr_write_u64(writer, loan->records_at);
	qr_write_u32(writer, loan->size_bytes);
}

enum qr_error wire_get_loan(struct qr_span bulk, struct wire_loan *ret_loan)
{
	struct qr_reader reader = qr_reader_over(bulk.data, bulk.size_bytes);
	struct wire_loan loan;

	loan.generation = qr_read_u64(&reader);
	loan.generation_at = qr_read_u64(&reader);
	loan.records_at = qr_read_u64(&reader);
	loan.size_bytes = qr_read_u32(&reader);
	if (!wire_message_is_whole(&reader) || loan.generation == 0 ||
	    loan.generation_at % sizeof(uint64_t) != 0 || loan.size_bytes == 0 ||
	    loan.size_bytes > WIRE_LENT_MAX_BYTES)
		return QR_MALFORMED;
	*ret_loan = loan;
	return QR_OK;
}

void wire_loan_publish(uint64_t *slot, uint64_t generation)
{
	QR_ASSERT(*slot == 0);
	/* Pairs with the first load in wire_loan_copy. */
	__atomic_store_n(slot, generation, __ATOMIC_RELEASE);
}

void wire_loan_revoke(uint64_t *slot)
{
	QR_ASSERT(*slot != 0);
	__atomic_store_n(slot, 0, __ATOMIC_RELAXED);
	/*
	 * Pairs with the fence in wire_loan_copy: a borrower that has copied a later byte also sees
	 * the 0. It is a full fence, because memcpy may use non-temporal stores, which on x86 can
	 * pass a mere release fence.
	 */
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
}

static bool is_inside(struct qr_span memory, uint64_t at, size_t size_bytes)
{
	return at <= memory.size_bytes && size_bytes <= memory.size_bytes - at;
}

bool wire_loan_copy(struct qr_span memory, const struct wire_loan *loan, uint8_t *copy)
{
	const uint64_t *slot;

	if (!is_inside(memory, loan->generation_at, sizeof(*slot)) ||
	    !is_inside(memory, loan->records_at, loan->size_bytes))
		return false;
	slot = (const void *)(memory.data + loan->generation_at);
	/* Pairs with wire_loan_publish. */
	if (__atomic_load_n(slot, __ATOMIC_ACQUIRE) != loan->generation)
		return false;
	memcpy(copy, memory.data + loan->records_at, loan->size_bytes);
	__atomic_thread_fence(__ATOMIC_ACQUIRE); /* Pairs with the fence in wire_loan_revoke. */
	return __atomic_load_n(slot, __ATOMIC_RELAXED) == loan->generation;
}
