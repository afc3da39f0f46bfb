/*
 * The cursors of a partition's consumer groups: a replicated table (table.h) with a fixed number of
 * slots. An entry names a slot and holds its new cursor, so only the leader looks for names.
 */
#ifndef DP_PARTITION_CURSORS_H
#define DP_PARTITION_CURSORS_H

#include "consensus/base/cursor.h"
#include "dataplane/transport/address.h"

#define DP_CURSOR_ENTRY_MAX_BYTES (1 + QR_CURSOR_MAX_BYTES)
/*
 * A leader writes a slot only when its previous write is committed. A follower learns of that
 * commit from the next write, and may then still have to save the version before both.
 */
#define DP_CURSOR_VERSIONS 3

struct dp_cursor_slot {
	struct qr_cursor versions[DP_CURSOR_VERSIONS]; /* the newest first */

	/* Not replicated: the leader's client that waits for the commit of the newest version. */
	bool is_awaited;
	bool wants_ages;
	struct dp_address client;
	uint64_t request;
};

struct dp_cursors {
	uint32_t used;	  /* later slots were never written, and their memory is untouched */
	uint32_t awaited; /* slots */
	qr_index freed;	  /* no later entry has deleted a cursor */
	struct dp_cursor_slot *slots;
};

/** The slot's cursor after the entry `applied`, or the oldest one that is remembered. */
const struct qr_cursor *dp_cursor_at(const struct dp_cursor_slot *slot, qr_index applied);
/** The slot that has this name after the entry `applied` or later; `used` if there is none. */
uint32_t dp_cursors_find(const struct dp_cursors *cursors, const char *name, qr_index applied);

#endif
