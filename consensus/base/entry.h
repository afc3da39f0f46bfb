/* What consensus and storage both know about a log: entry kinds, positions, the hard state. */
#ifndef QR_BASE_ENTRY_H
#define QR_BASE_ENTRY_H

#include "consensus/base/types.h"

enum qr_entry_kind {
	QR_ENTRY_DATA = 1,
	QR_ENTRY_NOOP = 2, /* a new leader's first entry (Raft §8), or a switch of the format */
	QR_ENTRY_CONFIGURATION = 3,
	QR_ENTRY_SESSION = 4,
	QR_ENTRY_TRIM = 5,   /* the log begins at a later segment */
	QR_ENTRY_CLOSE = 6,  /* the log is being deleted, and takes no more records */
	QR_ENTRY_CURSOR = 7, /* a consumer group claims the partition or commits an offset */
	QR_ENTRY_SPILL = 8,  /* bytes of a record that is too large for one entry */
};
#define QR_ENTRY_KIND_MAX QR_ENTRY_SPILL

/** The last entry of a log. */
struct qr_log_end {
	qr_term term;
	qr_index index;
};

#define QR_INDEX_UNKNOWN UINT64_MAX /* as the index of a log's end: all entries of the term */

/** "The later term is more up-to-date; if equal terms, the longer log is" (Raft §5.4.1). */
static inline bool qr_log_end_covers(struct qr_log_end end, struct qr_log_end other)
{
	return end.term != other.term ? end.term > other.term : end.index >= other.index;
}

/** The state that a replica keeps on stable media beside its log. */
struct qr_hard_state {
	qr_term term;
	qr_node vote;
	bool amnesia;	     /* the replica has lost an earlier hard state, and its log with it */
	uint64_t life;	     /* identifies the replica since its latest loss; 0: there was none */
	uint64_t generation; /* grows with every change of the other fields */
	/* The replica may have acknowledged entries up to here, and lost them. Term 0: no doubt. */
	struct qr_log_end doubt;
};

/**
 * A position in this replica's own log. `generation` grows whenever a suffix is truncated, so a
 * late completion for an overwritten entry does not count, even if index and term match again.
 */
struct qr_position {
	qr_index index;
	qr_term term;
	uint64_t generation;
};

#endif
