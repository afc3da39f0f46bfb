/*
 * The cursors of a partition's consumer groups: a replicated table (table.h). An entry names a slot
 * and holds its new cursor. The slots are the appended view, and a short list of the recent writes
 * keeps what they have replaced.
 */
#ifndef DP_PARTITION_CURSORS_H
#define DP_PARTITION_CURSORS_H

#include "consensus/base/cursor.h"
#include "consensus/wire/transactions.h"
#include "dataplane/partition/rows.h"
#include "dataplane/transport/address.h"

#define DP_CURSOR_ENTRY_MAX_BYTES (QR_SLOT_MAX_BYTES + QR_CURSOR_MAX_BYTES)
#define DP_CURSORS_SPARE 2 /* slots beyond the limit, for Quorate's own cursors */
#define DP_CURSORS_UNCOMMITTED_MAX QR_CURSORS_SMALL

struct dp_cursor_slot {
	struct dp_row_link link;
	struct qr_cursor cursor;
};

/** A client's request, as far as its answer depends on it. */
struct dp_cursor_asker {
	struct dp_address client;
	uint64_t request;
	bool wants_ages;
	bool wants_page;
	bool wants_level;
	bool is_unbounded; /* The client accepts an offset beyond the partition's end. */
	bool is_claimed;
};

struct dp_cursor_write {
	qr_index index;
	struct qr_cursor before;
	uint32_t slot;

	/* Not replicated: the leader's client that waits for the commit. */
	bool is_awaited;
	struct dp_cursor_asker asker;
};

struct dp_cursors {
	struct dp_rows slots;
	struct dp_cursor_write *writes; /* the newest first; the array grows downwards */
	uint32_t write_count;
	qr_index freed;	  /* No later entry has deleted a cursor. */
	qr_index dropped; /* No later write has left `writes`. */
};

struct dp_cursors dp_cursors_create(struct qr_arena *arena, struct qr_arena *overflow,
				    uint32_t limit);
void dp_cursors_clear(struct dp_cursors *cursors);
uint32_t dp_name_hash(const char *name);
/** The slot that has this name after the entry `applied` or later; DP_ROW_NONE if none has. */
uint32_t dp_cursors_find(const struct dp_cursors *cursors, const char *name, qr_index applied);
/** The slot's cursor in the appended view; all zeros for DP_ROW_NONE or an unused slot. */
const struct qr_cursor *dp_cursor_newest(const struct dp_cursors *cursors, uint32_t slot);
/** The same for the cursor of this name. */
const struct qr_cursor *dp_cursor_named(const struct dp_cursors *cursors, const char *name);
/** True if the partition holds the commands or the snapshots of a state machine. */
bool dp_cursors_mark_machine(const struct dp_cursors *cursors);
/** True for the group that records which outputs this partition's state machine has published. */
bool dp_cursors_guard_outputs(const struct dp_cursors *cursors, const char *name);
/** True if the commit of a native transaction with this claim would not move the cursor. */
bool dp_cursor_has_reached(const struct qr_cursor *cursor, const struct wire_claim *claim);
/** The slot's cursor after the entry `applied`, or the oldest one that is remembered. */
const struct qr_cursor *dp_cursor_at(const struct dp_cursors *cursors, uint32_t slot,
				     qr_index applied);
/** True if a leader with this commit index may write a further cursor. */
bool dp_cursors_can_write(const struct dp_cursors *cursors, qr_index commit);

#endif
