/*
 * The start of a group's log: from the files that are there to an open log, entry by entry.
 */
#ifndef QR_STORE_ENGINE_RECOVER_H
#define QR_STORE_ENGINE_RECOVER_H

#include "storage/engine/log.h"
#include "storage/engine/snapshot.h"

/** One entry that recovery has verified, in order; borrowed until the next call. */
struct store_recovered_entry {
	struct store_entry entry;
	struct qr_span payload;
};

/**
 * Begin recovery. Ops come out of store_log_poll, completions go in as always.
 * @param buffer  lent until store_recover_state has ended, and not touched if there is no snapshot;
 * NULL: snapshots are not looked at, and the log is read from the first block that there is, as a
 * tool does that looks at all of it; where others were given up, nothing says what their entries
 * did.
 */
void store_recover_begin(struct store_log *log, struct store_extent segments,
			 const struct store_snapshot_buffer *buffer);

/**
 * Right after store_recover_begin without a buffer: read only what follows `before`, which the
 * caller knows from elsewhere. The prefix itself need not be here, nor be whole.
 */
void store_recover_behind(struct store_log *log, const struct store_prefix *before);

/** What the newest sound snapshot says: the state is that after `base`. */
struct store_recovered_state {
	struct store_prefix base;
	struct qr_span state; /* lies in the buffer */
};

/**
 * The state to begin with; store_recover_next then gives the entries behind it.
 * Errors: QR_AGAIN      waiting for the disk;
 *         QR_NOT_FOUND  no sound snapshot: begin with nothing, the whole log follows;
 *         others as store_recover_next.
 */
QR_MUST_USE enum qr_error store_recover_state(struct store_log *log,
					      struct store_recovered_state *ret_state);

/**
 * The next verified entry of the log, oldest first.
 * Errors: QR_AGAIN        waiting for the disk;
 *         QR_NOT_FOUND    done: the end of the log; a torn tail has been cut. The log is open.
 *         QR_BUSY         an entry is missing that was durable here, and parameters.mends: see
 *                         store_recover_missing;
 *         QR_CORRUPT      damage below what may be torn: nothing was cut (see store_log_damage);
 *         QR_FOREIGN, QR_VERSION  another cluster's, node's or format's files;
 *         QR_CONFIG       the group was created with another geometry; QR_IO.
 * An error stays: the log is not opened, and nothing on the disk was changed.
 */
QR_MUST_USE enum qr_error store_recover_next(struct store_log *log,
					     struct store_recovered_entry *ret_entry);

/**
 * Name the voters after the entries so far, outgoing ones included. The default is the founders.
 */
void store_recover_set_voters(struct store_log *log, qr_nodes voters);

/** Say whether this is the log's only replica. The default is false. */
void store_recover_set_alone(struct store_log *log, bool is_alone);

/** After QR_BUSY: which entry. It can be written with store_repair_write. */
struct store_missing store_recover_missing(const struct store_log *log);
/**
 * Look at its place again: it was repaired, or can perhaps be read by now.
 * @return false: not yet, the disk still owes something.
 */
bool store_recover_again(struct store_log *log);
/** The caller cannot use what was found: nothing more is read, and the window becomes idle. */
void store_recover_give_up(struct store_log *log);

/**
 * The next entry that is committed, as a peer gave it, and it could not be written. If it does not
 * follow the last one here, or lies where this log never was, then nothing that is here behind the
 * last one was committed, or ever will be: when its place is looked at again it is cut.
 * @return false: it says nothing of the kind.
 */
bool store_recover_refute(struct store_log *log, const struct store_entry *next);

/**
 * After QR_CORRUPT: nothing is known to be wrong but that both slots are lost, and others may have
 * the log. It is here as it was.
 */
bool store_log_has_lost_slots(const struct store_log *log);
/** They have it for certain: the next recovery (store_log_restart) gives up what is here. */
void store_log_forget(struct store_log *log);

/**
 * After QR_CORRUPT: true if the log's only replica has lost the entry after store_log_last, with
 * its journal or with all its files. The later entries are untouched.
 */
bool store_log_is_abandonable(const struct store_log *log);
/**
 * Let the next recovery (store_log_restart) cut the log before that entry.
 * Errors: QR_BUSY  the failed recovery still has reads pending.
 */
QR_MUST_USE enum qr_error store_log_abandon(struct store_log *log);

struct store_damage {
	qr_index index; /* the first entry that is missing */
	uint64_t segment;
	uint64_t offset_bytes;
	bool is_frame; /* the offset is that of a damaged frame, in the segment's file of frames */
	enum qr_error reason;
};
struct store_damage store_log_damage(const struct store_log *log);
/** While a torn tail is being zeroed: how many blocks behind the last entry still are to be. */
uint32_t store_log_torn_blocks(const struct store_log *log);

/** What recovery has found after the last valid entry. */
enum store_tail_verdict {
	STORE_TAIL_TORN,    /* nothing, or writes that were never acknowledged */
	STORE_TAIL_SUSPECT, /* a torn write or damage: both would look like this */
	STORE_TAIL_DAMAGED, /* no torn write explains it */
};
enum store_tail_verdict store_log_tail_verdict(const struct store_log *log);

#endif
