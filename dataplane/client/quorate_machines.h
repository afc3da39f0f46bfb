/*
 * libquorate: replicated state machines. The conventions of quorate_records.h apply.
 *
 * Each copy of a program is an *instance*. Any instance submits commands, and all instances apply
 * them in the same order. The program takes events, and applies, saves and loads as they say:
 *
 *	error = quorate_machine_open(client, "counter", NULL, &machine);
 *	error = quorate_machine_submit(machine, QUORATE_COMMAND(.data = "+1", .size_bytes = 2), -1,
 *				       &ticket);
 *	while ((error = quorate_machine_next(machine, -1, &event)) == QUORATE_OK)
 *		switch (event->kind) { ... }
 *
 * A *caller* has no state. It opens the machine with the setting `caller`, submits commands and
 * queries, and takes their results as events.
 *
 * The log needs three partitions: 0 for the election, 1 for the commands, and 2 for the snapshots.
 * The instances trim it, and retention does not apply.
 *
 * The state may change only during LOAD and the *steps*: APPLY, TIMER and SWITCH. A step may depend
 * only on the state before, and on the event's `data`, `offset`, `time_ns` and `version`.
 *
 * Leases, outputs and snapshots advance in every call that polls, even while no events are taken.
 */
#ifndef QUORATE_MACHINES_H
#define QUORATE_MACHINES_H

#include "quorate_records.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QUORATE_MACHINE_PARTITIONS 3
#define QUORATE_COMMAND_BYTES_MAX ((1u << 20) - 64) /* the log's limit applies too */
#define QUORATE_REPLY_BYTES_MAX (64u << 10)
#define QUORATE_QUERY_BYTES_MAX 1024u
#define QUORATE_OUTPUT_BYTES_MAX (4u << 20) /* of one output, and of one transaction of them */

struct quorate_machine;

/**
 *   caller          "yes": this is a caller, which takes no other setting. It may only submit,
 *                   query, take events, leave and close
 *   name, lease_ms  as in quorate_election_open
 *   candidate       "no": this instance is never elected, and answers no caller. It saves only on
 *                   request, or if digests confirm its state
 *   program         its name, of which 63 bytes count. The machine keeps the first one, and a
 *                   candidate with another ends with CONFIG. "Ledger.Fees" matches "ledger", but
 *                   not "Ledger.Taxes". Unset, it is not checked
 *   versions        of the program's code that it can apply, such as "2" or "1-2"; "0". The
 *                   instance ends with UNSUPPORTED rather than take a step of another version
 *   keep_initial    "yes": while no command is trimmed, the first event is a SAVE of the initial
 *                   state, into memory. Without it, undoing a failed step needs a snapshot
 *   digests         "no": this instance ignores all digests, and its snapshots turn them off
 *   snapshot_bytes  an instance saves after so many bytes of commands, each counted with 64 more,
 *                   but not before they outweigh the last snapshot; 16777216. The elected instance
 *                   waits twice as long, so that it saves only if no other one does
 *
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_machine_open(struct quorate_client *client, const char *log,
				     const char *const *settings,
				     struct quorate_machine **ret_machine);
/**
 * Before closing: publish the outputs of the finished events if this instance is elected, finish a
 * snapshot that has all its bytes, and resign. Successors then need not wait for a lease to end.
 * The instance applies nothing more. The current event stays unfinished, as a failed one must; to
 * finish it, call quorate_machine_next after the first call. Errors: AGAIN, INTERRUPTED.
 */
QUORATE_API int quorate_machine_leave(struct quorate_machine *machine, int timeout_ms);
/** Commands without an event may still apply. NULL is fine. Does not block. */
QUORATE_API void quorate_machine_close(struct quorate_machine *machine);

/* ---- commands and reads ---- */

struct quorate_command {
	size_t size;
	const void *data;
	size_t size_bytes;
	/*
	 * Optional, for a caller that may submit a command again, at any instance. A command
	 * applies only if its `sequence` is above all earlier ones of its sender, so a sender waits
	 * for each result before it sends the next. The machine remembers a sender for at least
	 * five minutes, and for as long as it is among the latest 65536.
	 */
	const char *sender; /* any text; NULL: none */
	uint64_t sequence;
};

#ifndef __cplusplus
#define QUORATE_COMMAND(...) QUORATE_SIZED(quorate_command, __VA_ARGS__)
#endif

/**
 * Copy a command, waiting for room if need be. The next call that polls sends it. Exactly one later
 * event has its ticket: APPLY, DUPLICATE or FAILED; for a caller, RESULT or FAILED. Those events
 * come in the order of the tickets. An instance's wait for room needs no event to be taken. A
 * caller's does, and it also waits for an instance that can apply commands.
 *
 * @param ret_ticket  counts this instance's commands, from 1; NULL is fine.
 * Errors, after which the command is not taken: AGAIN, INTERRUPTED, TOO_LARGE, CONFIG, NO_QUORUM,
 *         TIMED_OUT; the error that has ended the instance. A caller also gets DENIED, UNSUPPORTED,
 *         and BUSY if the machine is halted. No such error ends it.
 */
QUORATE_API int quorate_machine_submit(struct quorate_machine *machine,
				       const struct quorate_command *command, int timeout_ms,
				       uint64_t *ret_ticket);
/**
 * Ask for a SYNCED event. At that event and later, the state has every command that any instance
 * had applied before this call, so reading the state is linearizable. This writes nothing, and does
 * not block. The events come in the order of the calls.
 *
 * @return the event's ticket, which counts these calls, from 1.
 */
QUORATE_API uint64_t quorate_machine_sync(struct quorate_machine *machine);

/**
 * For a caller: let an instance answer a QUERY, from a state as after quorate_machine_sync. This
 * writes nothing. The event ANSWER has the ticket. Queries and commands may overtake each other.
 *
 * @param ret_ticket  counts the queries, from 1; NULL is fine.
 * Errors: as quorate_machine_submit; TOO_LARGE: see QUORATE_QUERY_BYTES_MAX.
 */
QUORATE_API int quorate_machine_query(struct quorate_machine *machine, const void *data,
				      size_t size_bytes, int timeout_ms, uint64_t *ret_ticket);

/* ---- events ---- */

/** Ignore a kind that is not listed here. */
enum quorate_event_kind {
	/*
	 * Apply the command in `data`, which is aligned to eight bytes. `ticket` is 0 unless this
	 * instance has submitted the command.
	 */
	QUORATE_EVENT_APPLY = 1,
	/* The time of quorate_machine_set_timer has come. The timer is now unset. */
	QUORATE_EVENT_TIMER = 2,
	/*
	 * The command of `ticket` does not apply. With `error` OK or REFUSED its sender has sent it
	 * before, and `data` is that reply. With STALE the reply is forgotten, or the sender has
	 * used a higher sequence. With CONFLICT another command has applied with this sequence.
	 * With BUSY the machine has no room for another sender: retry later. With ABORTED the
	 * command has failed, and all instances skip it.
	 */
	QUORATE_EVENT_DUPLICATE = 3,
	/* The command of `ticket` gets no result here, because of `error`. It may still apply. */
	QUORATE_EVENT_FAILED = 4,
	/* Answers quorate_machine_sync. With an `error`, the state may be old. */
	QUORATE_EVENT_SYNCED = 5,
	/* Pass the state, as it is now, to quorate_machine_save. */
	QUORATE_EVENT_SAVE = 6,
	/* Replace the whole state by what quorate_machine_load returns. */
	QUORATE_EVENT_LOAD = 7,
	/* This instance now runs the timer and publishes the outputs, with the lease of `epoch`. */
	QUORATE_EVENT_ELECTED = 8,
	QUORATE_EVENT_DEPOSED = 9,
	/* Something fails with `error`, and the library keeps trying. Log the text in `data`. */
	QUORATE_EVENT_WARNING = 10,
	/*
	 * For a caller: `data` is the result of the command of `ticket`. It has the errors of
	 * DUPLICATE. TOO_LARGE or UNSUPPORTED: it has applied, with too large a reply or none.
	 */
	QUORATE_EVENT_RESULT = 11,
	/* A caller's query has its result in `data`. `ticket` identifies the query. */
	QUORATE_EVENT_ANSWER = 12,
	/* Reply to a caller's query in `data`, and leave the state unchanged. */
	QUORATE_EVENT_QUERY = 13,
	/* Migrate the state to `version`, which all later steps have. */
	QUORATE_EVENT_SWITCH = 14
};

/**
 * With an `error`, `data` is a text that names the cause, and has a NUL after `size_bytes`. With
 * REFUSED, it is the program's reason alone.
 */
struct quorate_event {
	size_t size;
	int32_t kind;
	int32_t error;
	const void *data;
	size_t size_bytes;
	uint64_t ticket;
	uint64_t offset;  /* a step's record; SAVE, LOAD, QUERY: of the next command */
	uint64_t time_ns; /* of a step: the cluster's, since 1970; it never falls */
	uint64_t epoch;	  /* ELECTED: the fencing token */
	bool wants_reply; /* call quorate_machine_reply, for a sender or a caller */
	uint32_t version; /* of the program's code, for a step, SAVE, LOAD and QUERY */
};

/**
 * Finish the previous event, and take the next one.
 *
 * @param ret_event  borrowed, with its data, until the next call of this function or the close.
 * Errors: AGAIN, INTERRUPTED. Any other ends the instance, and leaves its tickets without events:
 *         NOT_FOUND, UNKNOWN_GROUP, DENIED, UNSUPPORTED; CONFIG: the log is no state machine's, or
 *         another program's;
 *         OUT_OF_RANGE: commands are deleted, and no snapshot covers them; CONFLICT: a recovery has
 *         taken back commands that this instance has applied; CORRUPT: its digest differs from the
 *         others' or the snapshot's, or another instance has taken a step that has failed here.
 */
QUORATE_API int quorate_machine_next(struct quorate_machine *machine, int timeout_ms,
				     const struct quorate_event **ret_event);

/* ---- during a step; none of these blocks, and at other times they return CONFIG ---- */

/**
 * Append a record to another log, exactly once. Every instance makes the same calls, and the
 * elected one publishes the records in order. Those of one command are one transaction, up to
 * QUORATE_OUTPUT_BYTES_MAX and 255 partitions. While 8 MiB of outputs are unpublished, no instance
 * applies further commands. A record without a partition goes to another machine's commands.
 * Errors, which are alike in all instances: CONFIG, TOO_LARGE. NO_MEMORY ends the instance.
 */
QUORATE_API int quorate_machine_emit(struct quorate_machine *machine, const char *log,
				     const struct quorate_record *record);
/**
 * Set the machine's one timer, which is part of its snapshots. The TIMER event comes in all
 * instances, before the first later command whose time is `time_ns` or more. At most one comes
 * before each command, so handle all deadlines up to the event's time. 0 unsets the timer.
 */
QUORATE_API int quorate_machine_set_timer(struct quorate_machine *machine, uint64_t time_ns);
/**
 * Give the result of a command or a QUERY, which counts once the event is finished. Does nothing
 * unless the event wants a reply.
 * Errors: TOO_LARGE: see QUORATE_REPLY_BYTES_MAX; a caller then gets that, and a duplicate STALE.
 */
QUORATE_API int quorate_machine_reply(struct quorate_machine *machine, const void *data,
				      size_t size_bytes);
/**
 * Refuse a command or a QUERY, with a reason in place of the reply. The program must have left the
 * state unchanged. The library drops the command's outputs, and its change of the timer.
 */
QUORATE_API int quorate_machine_refuse(struct quorate_machine *machine, const void *reason,
				       size_t size_bytes);
/**
 * The program has failed in a step or a QUERY, which ends that event. `cause` may be NULL.
 *
 * After a step, do not use the state before the next LOAD. If the command fails in all instances,
 * they load a snapshot and apply the commands since, without this one. Its ticket then comes again,
 * in DUPLICATE or FAILED. If another instance succeeds, this one ends. After a failed TIMER, or if
 * an instance has died that may have succeeded, the machine halts for an operator.
 * Errors, which end the instance: CORRUPT: the step has succeeded before; UNSUPPORTED: the
 *         cluster's upgrade is not confirmed; CONFIG: it lacks the machine's digests.
 */
QUORATE_API int quorate_machine_fail(struct quorate_machine *machine, const char *cause);
/**
 * Give a hash of the state after this event. If the elected instance has given another hash at the
 * same offset, the instances vote, and this one ends unless most of them agree with it.
 * If a hash is costly, give one only at some offsets, the same everywhere.
 * Once the log has digests, only instances whose digests agree with those save snapshots, and only
 * those that have given one are elected. So always give one at the end of a complete LOAD, too.
 * Errors, if the loaded state has another hash than the saved one: ABORTED: do not use the state
 *         before the next LOAD, of the previous snapshot; CORRUPT: there is none, so the instance
 *         ends.
 */
QUORATE_API int quorate_machine_digest(struct quorate_machine *machine, uint64_t digest);

/* ---- snapshots ---- */

/**
 * After SAVE: add bytes to the snapshot. The program may take further events in between, if it
 * saves from a copy of the state. No LOAD or SAVE comes before quorate_machine_end_save.
 *
 * @param ret_taken  how many bytes were taken, also after AGAIN and INTERRUPTED; NULL is fine if
 *                   the program does not repeat the call.
 * Errors: AGAIN, INTERRUPTED; ABORTED: the snapshot has failed, so end it; CONFIG: there is none.
 */
QUORATE_API int quorate_machine_save(struct quorate_machine *machine, const void *data,
				     size_t size_bytes, int timeout_ms, size_t *ret_taken);
/**
 * Every SAVE needs this call, or quorate_machine_fail_snapshot. If the snapshot is complete and has
 * not failed, the library makes it durable, and then trims the log behind the previous one. Does
 * not block.
 */
QUORATE_API void quorate_machine_end_save(struct quorate_machine *machine, bool is_complete);
/**
 * After LOAD: take the snapshot's next bytes, in pieces of any size. Repeat the call after AGAIN.
 * Otherwise the next event skips the rest.
 *
 * @param ret_data        borrowed until the next call of this function or of quorate_machine_next.
 * @param ret_size_bytes  0 at the end.
 * Errors: AGAIN, INTERRUPTED; ABORTED: the snapshot cannot be read any further, so take events, and
 *         do not use the state before another LOAD; CONFIG: the event is no LOAD.
 */
QUORATE_API int quorate_machine_load(struct quorate_machine *machine, int timeout_ms,
				     const void **ret_data, size_t *ret_size_bytes);
/**
 * After SAVE or LOAD: the program has failed. A WARNING then quotes `cause`, which may be NULL. A
 * failed save is tried again after a pause, if one is due or requested anew. After a failed load,
 * do not use the state before the next LOAD, which brings the previous snapshot. Does not block.
 * Errors: CONFIG: no snapshot is under way; CORRUPT: none is left to load, so the instance ends.
 */
QUORATE_API int quorate_machine_fail_snapshot(struct quorate_machine *machine, const char *cause);
/** Let this instance save soon, unless a snapshot has all that it has applied. Does not block. */
QUORATE_API void quorate_machine_request_snapshot(struct quorate_machine *machine);

struct quorate_machine_status {
	size_t size;
	uint64_t applied;  /* the offset of the next command to apply */
	uint64_t end;	   /* of the commands, as last heard */
	uint64_t snapshot; /* `applied` of the latest complete snapshot, as last heard; 0: none */
	uint64_t epoch;	   /* of this instance's lease; 0: it is not elected */
	uint64_t left_ns;  /* of that lease */
	uint64_t unpublished_bytes; /* of outputs, as far as this instance knows */
};

/** @param ret_status  set its `size`. Errors: CONFIG. */
QUORATE_API int quorate_machine_status(const struct quorate_machine *machine,
				       struct quorate_machine_status *ret_status);

#ifdef __cplusplus
}
#endif

#endif
