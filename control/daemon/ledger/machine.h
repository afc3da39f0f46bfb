/*
 * A ledger for any state machine. The control state is one (control.c), the registry of
 * services another. Of ledger.h, all calls but ctl_ledger_lock and ctl_ledger_events serve both.
 */
#ifndef CTL_LEDGER_MACHINE_H
#define CTL_LEDGER_MACHINE_H

#include "control/daemon/ledger/checkpoint.h"
#include "control/daemon/ledger/ledger.h"

struct ctl_ledger_machine {
	const char *log;
	const char *title;	 /* of the log, in messages: "control log" */
	const char *file;	 /* of snapshots, in the daemon's directory */
	const char *if_unhosted; /* cause and next step when no node hosts the log, */
	const char *if_trimmed;	 /* and when it begins behind the state */
	size_t record_max_bytes;
	uint64_t snapshot_records; /* a snapshot is due after so many, */
	qr_ns snapshot_age;	   /* or when a record has been without one for so long */
	qr_ns poll_interval;	   /* between two questions for the log's end */
	qr_ns stall_timeout;	   /* until the follower gives up a replica that sends nothing */
	bool has_asker;		   /* a third thread asks for the end, so no write delays a read */
	bool keeps_events;
	bool skips_history; /* without a state, start from a checkpoint even if all records exist */

	int version; /* of the records that a daemon writes */
	/** Optional; replaces `version`. Called without the lock. */
	int (*version_now)(struct ctl_ledger *ledger);

	void *(*create)(void);
	void (*destroy)(void *state);
	/** A record that answers no request leaves `ret_outcome` as it is. */
	void (*apply)(void *state, uint64_t offset, const void *record, size_t size_bytes,
		      struct ctl_outcome *ret_outcome);
	uint64_t (*next)(const void *state);
	bool (*was_last)(const void *state, const void *record, size_t size_bytes);
	/** Optional. Returns false for a foreign state, with which no caller can catch up. */
	bool (*is_own)(const void *state);

	/**
	 * An image of the state, taken under the lock. `write` then runs in a thread of its own,
	 * and frees the image. NULL: `write` gets the state itself, and applying waits for it.
	 */
	void *(*freeze)(const void *state);
	enum qr_error (*write)(void *image, const char *path);
	enum qr_error (*read)(const char *path, void **ret_state);
	void (*unlink)(const char *path);

	/* Checkpoints. The ledger's checkpointer calls these functions without the lock. */
	const struct ctl_checkpoint_codec *codec;
	bool (*checkpoint_is_due)(struct ctl_ledger *ledger);
	/** Freeze the state. Returns NULL if the state lacks records of a later version. */
	struct ctl_checkpoint *(*begin_checkpoint)(struct ctl_ledger *ledger);
	/** Optional; called before each piece, with the cost of the pieces up to that one. */
	enum qr_error (*make_room)(struct ctl_ledger *ledger, uint64_t written_bytes);

	/** Optional; called under the lock. True if the record may use the log's reserve. */
	bool (*is_urgent)(const void *state, const struct ctl_ledger_record *record);
	/** With `is_urgent`. True if the log takes only urgent records now. May block. */
	bool (*is_full)(struct ctl_ledger *ledger, bool is_suspected);
};

/** With the state of the newest snapshot, and without threads. For ctl_ledger_stop. */
struct ctl_ledger *ctl_ledger_create(const struct ctl_ledger_machine *machine,
				     const struct ctl_ledger_options *options);
/**
 * The log exists: start to follow it, unless that has begun. Any thread.
 * Errors: QR_NO_MEMORY; the cause has been told.
 */
QR_MUST_USE enum qr_error ctl_ledger_open(struct ctl_ledger *ledger);

/** The machine's state, until ctl_ledger_unlock. */
const void *ctl_ledger_hold(struct ctl_ledger *ledger);

/**
 * Call `listener` now, and have the follower call it after each change of the state, without the
 * lock. There is one at most. NULL: none, and none is being called when this returns.
 */
void ctl_ledger_listen(struct ctl_ledger *ledger, void (*listener)(void *context), void *context);

/** That of the ledger's options. */
void *ctl_ledger_context(const struct ctl_ledger *ledger);
/** Wait for `duration`. Returns false, at once, if the ledger stops. */
bool ctl_ledger_pause(struct ctl_ledger *ledger, qr_ns duration);
/** A random number of 52 bits, which every reader of JSON keeps. */
uint64_t ctl_ledger_make_checkpoint_id(void);

#endif
