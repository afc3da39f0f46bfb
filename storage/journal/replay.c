/*
 * A replay walks the batches from the tail of the newest whole one. A batch that is not whole is
 * one of these:
 *
 * - Torn: one of its sectors still has older content, and nothing names the batch as durable. No
 *   write of this or a later batch has completed, so the journal ends here.
 * - Damaged, with a whole successor. The successor's echo restores the slots and VOID records, and
 *   names the groups that have lost blocks.
 * - Damaged, without an echo. The records count up to the first lost header. The rest is a *gap*,
 *   in which any group may have lost blocks.
 *
 * A gap is *critical* if it may hide a vote, a VOID record or a tail that has taken effect. Then no
 * record before it is replayed, because it could undo newer writes. None of the three takes effect
 * until a later batch is durable, so the loss of one batch is never critical.
 */
#include "storage/journal/replay.h"

#include "storage/format/sectors.h"

#define PIECE_BYTES ((size_t)STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES)

/** What lies at one position. */
struct view {
	uint64_t position;
	const uint8_t *bytes;
	struct store_sectors sectors;
	bool is_whole;
	struct store_batch batch; /* if it is whole */
};

/** @return true if the batch is whole. */
static bool look(const struct store_scan *scan, uint64_t position, struct view *view)
{
	size_t at = position % scan->blocks * QR_BLOCK_BYTES;
	struct qr_span bytes = {scan->file + at, PIECE_BYTES};

	*view = (struct view){.position = position};
	if (!scan->is_bare) {
		store_sectors_unwrap(bytes, (struct store_stamp){scan->secret, position},
				     scan->batches + at, &view->sectors);
		bytes = (struct qr_span){scan->batches + at, STORE_SECTOR_PAYLOAD_BYTES *
								     STORE_BLOCK_SECTORS *
								     view->sectors.blocks};
	}
	view->bytes = bytes.data;
	view->is_whole = store_batch_decode(bytes, scan->secret, &view->batch) &&
			 view->batch.position == position;
	if (scan->is_bare && view->is_whole)
		view->sectors.blocks = qr_blocks_for(view->batch.size_bytes);
	/* If the hash fails although the parity should have sufficed, no sector is trusted. */
	if (!view->is_whole && view->sectors.stale_count + view->sectors.invalid_count <= 1)
		memset(view->sectors.is_missing, true, sizeof(view->sectors.is_missing));
	return view->is_whole;
}

/** One past the highest position that these bytes of the file name; 0: none. */
static uint64_t find_highest(struct store_scan *scan, size_t from_bytes, size_t until_bytes)
{
	uint64_t end = 0;

	for (size_t at = from_bytes; at < until_bytes; at += STORE_SECTOR_BYTES) {
		struct qr_span rest = {scan->file + at, until_bytes - at};
		struct store_stamp stamp = {.position = UINT64_MAX};
		struct store_batch batch;

		if (!scan->is_bare) {
			scan->has_invalid_sector |= !store_sector_decode(rest.data, &stamp);
		} else if (store_batch_decode(rest, scan->secret, &batch)) {
			stamp = (struct store_stamp){scan->secret, batch.position};
		}
		if (stamp.secret == scan->secret && stamp.position <= STORE_COUNT_MAX &&
		    stamp.position >= end)
			end = stamp.position + 1;
	}
	return end;
}

/* ---- records ---- */

static void add(struct store_scan *scan, const struct view *view, struct store_record record,
		bool is_lost)
{
	scan->add(scan->context, &(struct store_replay_item){record, scan, view->position,
							     scan->item_count++, is_lost});
}

static bool has_bytes(const struct view *view, const uint8_t *bytes, size_t size_bytes)
{
	return view->is_whole ||
	       store_sectors_cover(&view->sectors, (size_t)(bytes - view->bytes), size_bytes);
}

/** Add a batch's records by its own headers. @return false: some records are unknown. */
static bool add_records(struct store_scan *scan, const struct view *view)
{
	struct store_record record;
	struct store_batch batch;
	struct qr_reader reader;

	if (!has_bytes(view, view->bytes, STORE_BATCH_HEADER_BYTES) ||
	    !store_batch_decode_header((struct qr_span){view->bytes, PIECE_BYTES}, &batch))
		return false;
	reader = store_batch_records(view->bytes, &batch);
	while (qr_reader_left(&reader) != 0) {
		if (!has_bytes(view, reader.at, STORE_RECORD_HEADER_BYTES) ||
		    store_record_next(&reader, &record) != QR_OK)
			return false;
		add(scan, view, record,
		    !has_bytes(view, record.bytes.data, record.bytes.size_bytes));
	}
	return true;
}

/** Add a damaged batch's records by the echo in `next`. @return false: it has no such echo. */
static bool add_echoed(struct store_scan *scan, const struct view *view, const struct view *next)
{
	size_t at = next->batch.previous_records_at;
	struct store_record record;
	struct qr_reader echo;

	if (!next->is_whole || next->batch.previous_blocks != next->position - view->position)
		return false;
	echo = qr_reader_over(next->bytes + STORE_BATCH_HEADER_BYTES,
			      next->batch.records_at - STORE_BATCH_HEADER_BYTES);
	for (; store_echo_next(&echo, &record) == QR_OK; at += record.bytes.size_bytes) {
		at += STORE_RECORD_HEADER_BYTES;
		if (record.bytes.data == NULL && at < PIECE_BYTES &&
		    store_sectors_cover(&view->sectors, at, record.bytes.size_bytes))
			record.bytes.data = view->bytes + at;
		add(scan, view, record, record.bytes.data == NULL);
	}
	return qr_reader_left(&echo) == 0;
}

/* ---- batches ---- */

struct walk {
	struct view newest; /* whole batch */
	struct view next;   /* the first whole batch after a damaged one */
	uint64_t durable;   /* all batches before this position were on stable media */
	uint64_t marked;    /* those before this one had a durable successor too */
};

/** @param view  of a batch that is not whole. */
static bool is_torn(const struct store_scan *scan, const struct walk *walk, const struct view *view)
{
	return view->position >= walk->durable && (scan->is_bare || view->sectors.stale_count != 0);
}

/** True if a damaged batch without an echo, which reaches to `end`, makes a gap critical. */
static bool is_critical(const struct store_scan *scan, const struct walk *walk,
			const struct view *view, uint64_t end)
{
	const uint8_t *extra = scan->file + (size_t)scan->blocks * QR_BLOCK_BYTES;
	struct store_stamp stamp;
	struct view successor;

	if (scan->is_bare)
		return true;
	if (walk->next.is_whole && walk->next.batch.critical_end <= view->position)
		return false;
	/* If the batch runs on into the extra blocks, its successor does not lie at `end`. */
	if (view->sectors.blocks == 0 && end % scan->blocks == 0 &&
	    !store_sector_decode(extra, &stamp))
		return true;
	return view->position < walk->marked || look(scan, end, &successor) ||
	       !is_torn(scan, walk, &successor);
}

/** Add what is left of a damaged batch. @return the position to look at next. */
static uint64_t salvage(struct store_scan *scan, struct walk *walk, const struct view *view)
{
	uint64_t end = view->position + (view->sectors.blocks != 0 ? view->sectors.blocks : 1);

	if (walk->next.position < end)
		walk->next.is_whole = false;
	for (uint64_t at = end; !walk->next.is_whole && at <= walk->newest.position; at++)
		(void)look(scan, at, &walk->next);
	if (add_echoed(scan, view, &walk->next))
		return walk->next.position;
	if (!add_records(scan, view))
		scan->gap_end = end;
	if (is_critical(scan, walk, view, end))
		scan->gap_end = scan->critical_end = end;
	return end;
}

static void walk_batches(struct store_scan *scan, struct walk *walk)
{
	uint64_t position = walk->newest.batch.tail;
	uint64_t limit = position + scan->blocks;
	struct view view;

	while (position < limit) {
		if (look(scan, position, &view)) {
			position += view.sectors.blocks;
			scan->is_damaged |= view.sectors.invalid_count != 0;
			if (!add_records(scan, &view))
				scan->gap_end = scan->critical_end = position;
		} else if (is_torn(scan, walk, &view)) {
			return;
		} else {
			scan->is_damaged = true;
			position = salvage(scan, walk, &view);
		}
	}
}

void store_replay_scan(struct store_scan *scan)
{
	size_t marks_at = store_journal_mark_offset(scan->blocks, 0);
	struct walk walk = {0};
	uint64_t marked = 0;
	uint64_t end = 0;

	if (scan->file != NULL) {
		end = find_highest(scan, 0, marks_at);
		marked = find_highest(scan, marks_at,
				      store_journal_mark_offset(scan->blocks, STORE_JOURNAL_MARKS));
	}
	if (marked == 0 && (end == 0 || scan->is_bare)) { /* nothing shows where it ends */
		scan->gap_end = scan->critical_end = UINT64_MAX;
		scan->is_damaged = true;
		return;
	}
	for (uint64_t back = 1; back <= end && back <= scan->blocks; back++) {
		if (look(scan, end - back, &walk.newest))
			break;
		walk.newest = (struct view){0};
	}
	walk.marked = marked != 0 ? marked - 1 : 0;
	walk.durable =
		walk.marked > walk.newest.batch.durable ? walk.marked : walk.newest.batch.durable;
	if (walk.durable + STORE_JOURNAL_MARGIN_BLOCKS < end) /* no more can be in flight */
		walk.durable = end - STORE_JOURNAL_MARGIN_BLOCKS;
	walk_batches(scan, &walk);
}

/* ---- groups ---- */

enum store_loss store_replay_select(const struct store_scan *scan, struct store_replay_item *items,
				    size_t *count)
{
	bool has_lost_votes = scan->critical_end != 0;
	bool has_lost_entries = scan->gap_end != 0;
	size_t kept = 0;

	for (size_t i = 0; i < *count; i++) {
		struct store_replay_item item = items[i];

		if (item.position < scan->critical_end)
			continue;
		if (item.is_lost) {
			has_lost_entries = true;
		} else if (item.record.kind == STORE_RECORD_VOID) {
			kept = 0; /* all earlier records are in their files, even the lost ones */
			has_lost_entries = item.position < scan->gap_end;
			has_lost_votes = false;
		} else {
			items[kept++] = item;
			has_lost_votes &= item.record.kind != STORE_RECORD_SLOT;
		}
	}
	*count = kept;
	if (has_lost_votes)
		return STORE_LOSS_VOTES;
	return has_lost_entries ? STORE_LOSS_ENTRIES : STORE_LOSS_NONE;
}

uint32_t store_replay_note_loss(uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES], enum store_loss loss)
{
	struct store_slot slot;
	struct store_slot first;
	enum qr_error error = store_slot_choose(slots, &slot);
	bool is_first_current;

	if (error == QR_NOT_FOUND && loss == STORE_LOSS_VOTES)
		store_slot_spoil(slots); /* the replica must not pass for a new one */
	if (error != QR_OK)
		return 0;
	is_first_current = store_slot_decode(slots, &first) == QR_OK && first.serial == slot.serial;
	if (loss == STORE_LOSS_VOTES) {
		store_slot_forget_votes(&slot);
	} else {
		store_slot_doubt_tail(&slot, QR_INDEX_UNKNOWN);
	}
	slot.serial++;
	store_slot_encode(slots, &slot);
	store_slot_encode(slots + STORE_SLOT_BYTES, &slot);
	return is_first_current ? 1 : 0;
}
