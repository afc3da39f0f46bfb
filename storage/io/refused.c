/*
 * Writes that a full disk has refused although their blocks had space. That happens where an
 * overwrite needs new blocks: on btrfs and ZFS, and in files that share blocks with a copy.
 *
 * Such a write stays in flight, and is repeated until the disk takes it. So the engine and the
 * journal see only a slow disk. The main reserve is released for it, because the writes that free
 * space are overwrites too.
 *
 * This is no retry of a flush: each attempt writes all bytes again, and reports its own result.
 * That holds only for direct I/O. Through the page cache, the error may belong to another write.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"

#define PAUSE_NS 100000000u

static bool is_waiting(const struct io_refused *refused)
{
	return refused->requests.head != IO_NONE || refused->journal_writes != 0;
}

/** The engine handles "no space" for all other operations. */
static bool is_overwrite(const struct store_op *op)
{
	return (op->kind == STORE_OP_WRITE || op->kind == STORE_OP_WRITE_LAZY ||
		op->kind == STORE_OP_WRITE_SLOT) &&
	       !store_op_may_borrow(op);
}

bool io_refused_keep(struct store_io *io, enum io_user user, uint32_t number, int result)
{
	struct io_refused *refused = &io->refused;

	if (result >= 0 || store_error_of(-result) != QR_NO_SPACE || !io->features.direct ||
	    refused->gives_up)
		return false;
	if (user != IO_USER_JOURNAL &&
	    (user != IO_USER_REQUEST || !is_overwrite(&io->requests[number].op)))
		return false;
	if (!is_waiting(refused)) {
		refused->retry_ns = io_now() + PAUSE_NS;
		io_reserve_lend(io);
	}
	if (user == IO_USER_JOURNAL) {
		QR_ASSERT(number < IO_JOURNAL_WRITES);
		refused->journal_writes |= 1u << number;
	} else {
		io_list_push(io, &refused->requests, number);
	}
	return true;
}

void io_refused_retry(struct store_io *io)
{
	struct io_refused *refused = &io->refused;
	uint32_t number;

	if (!is_waiting(refused) || (io_now() < refused->retry_ns && !refused->gives_up))
		return;
	while ((number = io_list_pop(io, &refused->requests)) != IO_NONE)
		io_request_start(io, number);
	for (number = 0; number < IO_JOURNAL_WRITES; number++) {
		if ((refused->journal_writes & 1u << number) != 0)
			io_write_journal(io, number);
	}
	refused->journal_writes = 0;
	io_reserve_end_loan(io);
}
