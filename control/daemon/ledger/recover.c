/*
 * From the newest complete checkpoint of the log to a state. The search goes backwards from the
 * log's end in windows that double, so it reads about as much as follows that checkpoint. Owns
 * nothing.
 */
#include "control/daemon/ledger/internal.h"

#define FIRST_WINDOW 256 /* records */

struct search {
	struct ctl_ledger *ledger;
	struct quorate_client *client;
	uint64_t start; /* of the log */
	bool is_found;
	struct wire_piece last; /* the last piece that was found; its text is gone */
	uint64_t offset;	/* of that piece; at first, the log's end */
	struct ctl_assembly assembly;
};

/* The follower reads the state's last record once more, so the log must still have that one. */
static void note_last(void *context, uint64_t offset, const void *record, size_t size_bytes)
{
	struct search *search = context;
	struct wire_piece piece;

	if (!wire_piece_parse(record, size_bytes, &piece) || !piece.is_last ||
	    piece.at.next <= search->start || piece.at.next > offset)
		return;
	search->is_found = true;
	search->offset = offset;
	search->last = piece;
}

/* The newest last piece before `until`. Errors: QR_NOT_FOUND; those of ctl_ledger_read. */
static enum qr_error find_last(struct search *search, uint64_t until)
{
	struct ctl_ledger_range range = {.from = until, .take = note_last, .context = search};
	enum qr_error error = QR_OK;

	search->is_found = false;
	for (uint64_t window = FIRST_WINDOW; error == QR_OK && !search->is_found; window *= 2) {
		if (range.from <= search->start)
			return QR_NOT_FOUND;
		range.until = range.from;
		range.from =
			range.until - search->start > window ? range.until - window : search->start;
		error = ctl_ledger_read(search->ledger, search->client, &range);
	}
	return error;
}

static void add_piece(void *context, uint64_t offset, const void *record, size_t size_bytes)
{
	struct search *search = context;
	struct wire_piece piece;

	(void)offset;
	if (wire_piece_parse(record, size_bytes, &piece) &&
	    piece.checkpoint == search->last.checkpoint)
		ctl_assembly_add(&search->assembly, &piece);
}

static enum qr_error begin_search(struct search *search)
{
	int error = quorate_tail(search->client, search->ledger->machine->log, 0, &search->start,
				 &search->offset);

	return error == QUORATE_OK ? QR_OK : QR_TIMED_OUT;
}

enum qr_error ctl_ledger_recover(struct ctl_ledger *ledger, struct quorate_client *client,
				 void **ret_state)
{
	struct search search = {
		.ledger = ledger, .client = client, .assembly.codec = ledger->machine->codec};
	struct ctl_ledger_range range = {.take = add_piece, .context = &search};
	enum qr_error error = begin_search(&search);

	while (error == QR_OK && (error = find_last(&search, search.offset)) == QR_OK) {
		enum qr_error flaw;

		range.from = search.last.at.next;
		range.until = search.offset + 1;
		error = ctl_ledger_read(ledger, client, &range);
		flaw = ctl_assembly_finish(&search.assembly, ret_state);
		if (flaw == QR_OK)
			return QR_OK;
		if (error == QR_OK) {
			ctl_complain("the checkpoint that ends at record %llu of the %s cannot "
				     "be used (%s): this daemon looks for an older one",
				     (unsigned long long)search.offset, ledger->machine->title,
				     qr_error_text(flaw));
		}
	}
	return error;
}

void ctl_ledger_note_piece(struct ctl_ledger *ledger, const struct wire_piece *piece)
{
	if (!piece->is_last || piece->at.next <= ledger->checkpoint.at.next ||
	    piece->at.next > ctl_ledger_next(ledger))
		return;
	ledger->checkpoint = (struct wire_piece){.at = piece->at, .number = piece->number};
	ledger->knows_checkpoint = true;
}

void ctl_ledger_find_checkpoint(struct ctl_ledger *ledger)
{
	struct search search = {.ledger = ledger};
	enum qr_error error = ctl_ledger_connect(ledger, &search.client);

	if (error != QR_OK)
		return;
	error = begin_search(&search);
	if (error == QR_OK)
		error = find_last(&search, search.offset);
	quorate_close(search.client);
	(void)pthread_mutex_lock(&ledger->lock);
	if (error == QR_OK)
		ctl_ledger_note_piece(ledger, &search.last);
	ledger->knows_checkpoint |= error == QR_NOT_FOUND;
	(void)pthread_mutex_unlock(&ledger->lock);
}
