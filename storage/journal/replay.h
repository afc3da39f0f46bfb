/*
 * What a journal's file says after a crash: which blocks belong in the groups' files, and which
 * groups have lost something. Pure: the caller reads and writes the files.
 */
#ifndef QR_STORE_JOURNAL_REPLAY_H
#define QR_STORE_JOURNAL_REPLAY_H

#include "storage/format/journal.h"
#include "storage/format/slot.h"

/** What a group may have lost. Each value includes the previous one. */
enum store_loss { STORE_LOSS_NONE, STORE_LOSS_ENTRIES, STORE_LOSS_VOTES };

struct store_replay_item {
	struct store_record record;
	const struct store_scan *scan;
	uint64_t position; /* of its batch */
	uint32_t order;	   /* among the items of the scan */
	bool is_lost;	   /* only the record's header is known */
};

/** One journal's file. The caller sets the first part, and zeroes the rest. */
struct store_scan {
	const uint8_t *file; /* zeros where it is unreadable; NULL: it is missing */
	uint8_t *batches;    /* as large as the file; the items point into both */
	uint32_t blocks;     /* of the ring */
	uint64_t secret;
	bool is_bare; /* release 0.3.0 wrote it, without sectors and echoes */
	void (*add)(void *context, const struct store_replay_item *item);
	void *context;

	uint32_t item_count;
	uint64_t gap_end;	 /* records of unknown groups are lost before this position, */
	uint64_t critical_end;	 /* and before this one they may include votes and VOID records */
	bool is_damaged;	 /* in a part that the replay needs, even if nothing is lost */
	bool has_invalid_sector; /* anywhere: the file must not be used again */
};

/** Pass every record that may have been acknowledged to `add`, oldest first. */
void store_replay_scan(struct store_scan *scan);
/**
 * Reduce all items of one group to those that belong in its files. Ask for groups without items
 * too.
 * @param items  oldest first.
 */
enum store_loss store_replay_select(const struct store_scan *scan, struct store_replay_item *items,
				    size_t *count);
/**
 * Note a loss in a group's replayed slots. Both must be durable before the journal is given up.
 * @return the slot to write first: a crash may tear it, because the other one has the state.
 */
uint32_t store_replay_note_loss(uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES],
				enum store_loss loss);

#endif
