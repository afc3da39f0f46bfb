/*
 * The ledger between its parts: ledger.c has the calls, follow.c the thread that applies
 * records, append.c the thread that appends them, events.c what is kept of them,
 * snapshot.c the snapshots, checkpointer.c the thread that writes checkpoints, and
 * recover.c the search for them.
 *
 * Each thread has a client of its own, since a client belongs to one thread. So a log that takes no
 * records holds up nobody who reads.
 */
#ifndef CTL_LEDGER_INTERNAL_H
#define CTL_LEDGER_INTERNAL_H

#include "control/daemon/ledger/ends.h"
#include "control/daemon/ledger/machine.h"

#include "dataplane/client/quorate.h"

#include <pthread.h>

#define CTL_LEDGER_EVENTS_MAX 4096u
#define CTL_LEDGER_EVENTS_BYTES ((size_t)16 << 20)
#define CTL_LEDGER_TIMEOUT_MS 2000u /* of every call that waits for the cluster */

/** Somebody who waits for a record. In the list while ctl_ledger_submit runs. */
struct ctl_ledger_request {
	struct ctl_ledger_request *next;
	const char *record;
	size_t record_bytes;
	bool sent; /* handed to the producer; not any more once that has ended without an answer */
	bool is_in_doubt; /* it was sent at least once, so it may still be committed */
	bool answered;
	bool is_urgent;
	enum qr_error
		error; /* then: the log does not take it; else `result` says what came of it */
	struct ctl_ledger_result result;
	pthread_cond_t done;
};

/** A record that was applied. */
struct ctl_ledger_event {
	uint64_t offset;
	char *record;
	size_t record_bytes;
	json_t *outcome;
};

struct ctl_ledger {
	const struct ctl_ledger_machine *machine;
	void *context;
	struct ctl_watch *watch;
	qr_node node;
	char cluster[WIRE_NAME_MAX + 1];
	char *endpoints;
	char *snapshot;		   /* path */
	uint32_t record_max_bytes; /* of what may be in it, whoever wrote that; 0: not known */
	size_t piece_max_bytes;	   /* of a record that both the machine and the nodes accept */
	_Atomic bool exists;	   /* the ledger was opened */

	pthread_mutex_t listener_lock; /* over the next two; taken before `lock` */
	void (*listener)(void *context);
	void *listener_context;

	pthread_mutex_t lock;	/* over all that follows */
	pthread_cond_t changed; /* the state, or `stop` */
	pthread_cond_t stopped;
	pthread_cond_t to_append;
	pthread_cond_t to_ask;
	pthread_cond_t told[2]; /* of the question under way, and of the next */
	unsigned next_told;
	pthread_t threads[4];
	unsigned thread_count;
	bool stop;
	void *state;	       /* written by the follower alone, which may read without the lock */
	bool awaits_read_back; /* only the control log's counts */
	uint64_t replacements; /* of `state` */
	struct ctl_ledger_request *requests;
	struct ctl_ledger_event events[CTL_LEDGER_EVENTS_MAX]; /* a ring */
	uint64_t event_first; /* numbers in the ring, not offsets */
	uint64_t event_next;
	size_t event_bytes;
	uint64_t pieces;	      /* of checkpoints, that this process has applied */
	struct wire_piece checkpoint; /* `at` and `number` of the newest one's last piece */
	bool knows_checkpoint;	      /* false: the log may have a newer one than `checkpoint` */

	/* by the appender, or the asker */
	enum qr_error append_error; /* the latest */
	uint64_t first;		    /* of the log, at the latest look */
	uint64_t end;		    /* likewise */
	qr_ns asked;		    /* when that was begun */
	qr_ns confirmed;      /* the same of an earlier one, whose end the state has reached */
	struct ctl_ends ends; /* likewise, and before */
	uint64_t tails_wanted;
	uint64_t tails_done;
	uint64_t tails_enough; /* readers before this one need not wake the asker */
	bool is_checked;       /* the log was found to have what the snapshot has, */
	bool is_foreign;       /* or less: the state is that of another log */
	/* by the follower */
	enum qr_error follow_error;
	uint64_t start; /* of the log, where that is behind the state; else 0 */
};

/* The threads, with the ledger as context. */
void *ctl_ledger_follow(void *context);
void *ctl_ledger_append(void *context);
void *ctl_ledger_ask(void *context);
void *ctl_ledger_checkpointer(void *context);

/** Under the lock, or by the follower. */
static inline uint64_t ctl_ledger_next(const struct ctl_ledger *ledger)
{
	return ledger->machine->next(ledger->state);
}

/** Under the lock: wait for a change, until an instant of the monotonic clock. False: it passed. */
bool ctl_ledger_await(struct ctl_ledger *ledger, qr_ns until);
/** Under the lock: as in struct ctl_ledger_health. */
qr_ns ctl_ledger_confirmed(const struct ctl_ledger *ledger);

struct ctl_ledger_range {
	uint64_t from;
	uint64_t until; /* above `from` */
	void (*take)(void *context, uint64_t offset, const void *record, size_t size_bytes);
	void *context;
	qr_ns deadline; /* 0: none */
};
/** Read records of the log. Errors: QR_OUT_OF_RANGE; QR_TIMED_OUT, also when the ledger stops. */
QR_MUST_USE enum qr_error ctl_ledger_read(struct ctl_ledger *ledger, struct quorate_client *client,
					  const struct ctl_ledger_range *range);

/* ---- recover.c ---- */

/**
 * Make a state from the log's newest usable checkpoint.
 * Errors: QR_NOT_FOUND: the log has none; those of ctl_ledger_read.
 */
QR_MUST_USE enum qr_error ctl_ledger_recover(struct ctl_ledger *ledger,
					     struct quorate_client *client, void **ret_state);
/** Search the log to update `checkpoint`. Sets `knows_checkpoint` if the log answers. */
void ctl_ledger_find_checkpoint(struct ctl_ledger *ledger);
/** Under the lock. Update `checkpoint` with a piece that the state has passed. */
void ctl_ledger_note_piece(struct ctl_ledger *ledger, const struct wire_piece *piece);

/* ---- control_space.c: functions of the control log's machine ---- */

bool ctl_control_is_urgent(const void *state, const struct ctl_ledger_record *record);
bool ctl_control_is_full(struct ctl_ledger *ledger, bool is_suspected);
bool ctl_control_checkpoint_is_due(struct ctl_ledger *ledger);
struct ctl_checkpoint *ctl_control_begin_checkpoint(struct ctl_ledger *ledger);

/* ---- snapshot.c: by the follower ---- */

struct ctl_ledger_saver {
	struct ctl_ledger *ledger;
	uint64_t saved; /* next offset of the newest snapshot */
	qr_ns saved_at;
	uint64_t image_next; /* of the newest that was begun */
	bool is_writing;     /* then `thread` owns the next two */
	void *image;
	enum qr_error error;
	pthread_t thread;
};

void ctl_ledger_save_if_due(struct ctl_ledger_saver *saver);
/** What no snapshot has; waits until it is written. */
void ctl_ledger_save_last(struct ctl_ledger_saver *saver);
/** Remove all snapshots. */
void ctl_ledger_discard(struct ctl_ledger_saver *saver);

/* ---- events.c ---- */

/** Under the lock; copies. */
void ctl_ledger_add_event(struct ctl_ledger *ledger, uint64_t offset, const void *record,
			  size_t record_bytes, const struct ctl_outcome *outcome);
void ctl_ledger_clear_events(struct ctl_ledger *ledger);

#endif
