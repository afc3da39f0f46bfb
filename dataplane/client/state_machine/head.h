/*
 * The head of a snapshot: the library's part of the replicated state, which precedes the program's
 * bytes. It can have hundreds of megabytes, so it is written and read in pieces. Byte table:
 * docs/formats/machines.md. Pure.
 */
#ifndef DP_CLIENT_STATE_MACHINE_HEAD_H
#define DP_CLIENT_STATE_MACHINE_HEAD_H

#include "dataplane/client/state_machine/rules.h"
#include "dataplane/client/state_machine/senders.h"

#define DP_HEAD_ROW_BYTES 32u /* a sender's row, without its reply */

/** The program's digest of one state, if it has given one. */
struct dp_state_digest {
	bool is_known;
	uint64_t value;
};

/** A head's fixed fields, and the progress of its writer or reader, which begins at zero. */
struct dp_head {
	struct dp_rules *rules; /* that version 2 writes or replaces, with its first fields */
	uint32_t version;	/* of the machine: 1 or 2 */
	uint64_t time_ns;
	uint64_t timer_ns;
	bool uses_digests;	       /* Version 1 does not store this, */
	struct dp_state_digest digest; /* nor this. */

	bool has_begun;
	uint32_t generations_begun;
	uint32_t rows_left; /* of the current generation */
};

/**
 * Write as many whole rows as fit. The table must not change until the head is complete.
 * @return true when it is complete.
 */
bool dp_head_write(struct dp_head *head, const struct dp_senders *senders,
		   struct qr_writer *writer);
/**
 * Read whole rows, and replace the table with them. The reader stops after the last one.
 * Errors: QR_AGAIN  call again with the unread bytes and further ones; QR_UNSUPPORTED.
 */
QR_MUST_USE enum qr_error dp_head_read(struct dp_head *head, struct dp_senders *senders,
				       struct qr_reader *reader);

#endif
