/*
 * The bodies of the letters between callers and instances. Each is a series of items of one kind.
 * Byte tables: docs/formats/machines.md. Pure.
 */
#ifndef DP_CLIENT_STATE_MACHINE_LETTERS_H
#define DP_CLIENT_STATE_MACHINE_LETTERS_H

#include "dataplane/client/protocol/mailbox.h"
#include "dataplane/client/quorate_machines.h"

/** A command's or a query's result, or a piece of it. */
struct dp_result_piece {
	uint32_t ticket;
	bool is_of_query;
	enum qr_error status; /* With QR_REFUSED or QR_ABORTED, the result is the program's text. */
	uint32_t total_bytes;
	uint32_t at;
	uint32_t checksum; /* of the whole result, if it has several pieces; otherwise 0 */
	struct qr_span bytes;
};

/** Asks for the result of a command, and for the caller's later ones. */
struct dp_reminder {
	uint32_t ticket;
	qr_offset offset; /* of the command */
	uint32_t at;	  /* The caller has the earlier bytes. */
};

struct dp_query {
	uint32_t ticket;
	struct qr_span bytes;
};

/*
 * These return false if the mailbox is full.
 */

/** @param result  whole, except that its bytes before `at` are not sent. */
bool dp_letters_send_result(struct dp_mailbox *mailbox, uint64_t to, struct dp_result_piece result);
bool dp_letters_send_reminder(struct dp_mailbox *mailbox, uint64_t to,
			      const struct dp_reminder *reminder);
bool dp_letters_send_query(struct dp_mailbox *mailbox, uint64_t to, const struct dp_query *query);

/*
 * These return false at the end of the body, and at a malformed item.
 */

bool dp_letters_next_piece(struct qr_reader *body, struct dp_result_piece *ret_piece);
bool dp_letters_next_reminder(struct qr_reader *body, struct dp_reminder *ret_reminder);
bool dp_letters_next_query(struct qr_reader *body, struct dp_query *ret_query);

#endif
