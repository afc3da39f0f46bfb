/*
 * One instance of a replicated state machine. quorate_machines.h says what it does, and
 * docs/formats/machines.md how. Pure, and built on the client's machine (machine/machine.h).
 *
 * The owner calls dp_instance_turn after the client has received, when `due_ns` has passed, and
 * when it finds no event; but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_STATE_MACHINE_INSTANCE_H
#define DP_CLIENT_STATE_MACHINE_INSTANCE_H

#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/state_machine/parts.h"

/** A record that the state machine has emitted. */
struct dp_output {
	const char *log;
	uint32_t partition; /* DP_ANY_PARTITION: by its key */
	struct wire_record record;
};

#define DP_ANY_PARTITION UINT32_MAX

/** The owner's transactions. Repeat a call after QR_AGAIN; any other error ends the transaction. */
struct dp_publisher {
	/*
	 * Add an output, and begin a transaction first if there is none. If the output needs a
	 * partition too many and `ret_is_full` is not NULL, set that instead.
	 */
	enum qr_error (*send)(void *context, const struct dp_output *output, bool *ret_is_full);
	/*
	 * Likewise add the commands' partition with the claim, and commit. With an empty claim,
	 * also add the snapshots' partition.
	 */
	enum qr_error (*commit)(void *context, const struct wire_claim *claim);
	void *context;
};

struct dp_instance_config {
	struct dp_machine_place places[DP_MACHINE_PARTITIONS]; /* from dp_instance_start */
	struct dp_candidate_config candidacy; /* its lease, its name, and the timeout of all work */
	bool is_candidate;
	bool ignores_digests; /* its own, and those in the log and in snapshots */
	bool is_observer; /* it follows the rules for an operator, and neither joins nor applies */
	bool creates;	  /* an observer may mark a log, even one that has commands */
	char program[DP_PROGRAM_BYTES];	   /* its name; empty: it may be any machine's */
	uint32_t version_min, version_max; /* of the program */
	uint64_t snapshot_bytes;
	size_t initial_bytes;	/* the most of the program's initial state that it keeps; or 0 */
	uint32_t results_count; /* that it keeps for callers, */
	uint32_t results_bytes; /* and their size */
	struct dp_publisher publisher;
	void *(*allocate)(size_t size_bytes); /* as malloc and free, for large outputs */
	void (*release)(void *memory);

	/* All instances of a machine need the same limits. */
	uint32_t command_max_bytes; /* with DP_COMMAND_OVERHEAD_BYTES */
	uint32_t record_max_bytes;  /* of any writer's record */
	uint32_t outputs_max_bytes; /* of one transaction, and in version 1 of one record */
	struct dp_senders_config senders;
};

/** How an instance's digests compare with the latest one in the log. */
enum dp_agreement {
	DP_NO_DIGESTS,	  /* the machine uses none */
	DP_UNCOMPARED,	  /* it uses digests, but the log has none since this instance's load */
	DP_DIGEST_MISSED, /* this instance has applied that record, and has no digest for it */
	DP_AGREED,
};

struct dp_instance {
	struct dp_client *client;
	struct dp_instance_config config;
	qr_ns now_ns; /* of the latest turn */
	qr_ns due_ns;
	struct dp_trouble end; /* that has ended the instance */
	bool is_leaving;
	uint32_t log_max_bytes; /* as for dp_producer_allow; the owner keeps it current */

	/* the replicated state, besides the program's */
	qr_offset applied; /* one past the latest finished record */
	uint64_t time_ns;  /* of the latest record */
	uint64_t timer_ns; /* 0: unset */
	uint64_t volume;
	uint32_t version; /* of the rules and of the snapshots' format: 1 or 2 */
	uint32_t program_version;
	struct dp_senders senders;

	/* The rules may be ahead of that state. The queues hold what they have decided there. */
	struct dp_rules rules;
	struct dp_fifo skips;
	struct dp_fifo switches;
	uint64_t latest_skip; /* a step, or DP_NO_STEP */
	uint64_t reached;     /* the first step that this instance has never passed */

	/* the program's event */
	struct quorate_event event;
	struct dp_trouble trouble;    /* of that event */
	struct dp_sender_row *sender; /* of that event's command, or NULL */
	bool has_begun;		      /* the inbox's oldest record */
	bool is_timer_due;	      /* before that record */
	uint64_t earlier_timer_ns;    /* before the present step */
	char cause[DP_CAUSE_BYTES];   /* of the latest failed step, in the program's words */
	bool has_asked;		      /* for an event, since the latest turn */
	qr_ns asked_ns;
	bool has_progressed; /* since the latest turn */
	qr_ns progress_ns;   /* a record was finished, or none was waiting */
	struct dp_trouble warnings[DP_ACTIVITIES];
	qr_ns warned_ns[DP_ACTIVITIES];
	uint32_t warning_bits; /* by activity: the program has yet to get the warning */

	/* own commands; the three counts are tickets */
	struct dp_appender appender;
	uint64_t author; /* in the labels of this appender */
	uint64_t submitted, answered, failed;
	struct dp_trouble failure;
	qr_ns refuses_until_ns; /* a command that waits for a session gets that failure */

	struct dp_syncs syncs; /* the program's */

	/* the elected instance's work: duties.c */
	struct dp_candidate candidate;
	qr_index reported_epoch;
	qr_ns duties_ns;	 /* after a failed append */
	int64_t clock_offset_ns; /* a lower bound of the cluster's time less the instance's */
	bool knows_clock;	 /* from a tick of this lease */
	bool is_ticking;	 /* a tick is on its way */
	struct dp_fifo digests;	 /* own ones that no record has confirmed */
	struct dp_digest *latest_digest;     /* in that queue */
	struct dp_state_digest state_digest; /* of the program's state as it is now */
	bool has_given_digest;
	enum dp_agreement agreement;
	qr_offset digests_compared; /* those of earlier records */
	qr_offset digests_sent;	    /* those of earlier records */
	qr_ns digests_ns;

	struct dp_mailbox mailbox; /* Its id is the instance's. */
	struct dp_attendance attendance;
	struct dp_pause pause;
	struct dp_answers answers;
	struct dp_initial initial;
	struct dp_scanner scanner;
	struct dp_feed feed;
	struct dp_outbox outbox;
	struct dp_saver saver;
	uint8_t *stage; /* for a chunk being filled, or for a piece of a head being read */
};

/** NULL when the arena only measures. Fresh memory stays untouched until it is needed. */
struct dp_instance *dp_instance_create(struct qr_arena *arena, struct dp_client *client,
				       const struct dp_instance_config *config);
/** Before the first turn. */
void dp_instance_start(struct dp_instance *instance,
		       const struct dp_machine_place places[DP_MACHINE_PARTITIONS]);
/** Before the start: the owner cannot find the log for now. Warn, and fail the waiting syncs. */
void dp_instance_miss_start(struct dp_instance *instance, enum qr_error error, qr_ns now_ns);
/** Detach a started instance from its client. */
void dp_instance_remove(struct dp_instance *instance);
void dp_instance_turn(struct dp_instance *instance, qr_ns now_ns);

/*
 * These are the calls of quorate_machines.h, without waiting. An event with an error has no text,
 * and `trouble` has its cause. So has `end` for an error that has ended the instance.
 */

/** @param label  a command's, without its author. */
QR_MUST_USE enum qr_error dp_instance_submit(struct dp_instance *instance, struct wire_label label,
					     struct qr_span command);
uint64_t dp_instance_sync(struct dp_instance *instance);
void dp_instance_finish_event(struct dp_instance *instance);
/** Finish the event. With QR_OK, `event` is the next one. */
QR_MUST_USE enum qr_error dp_instance_next(struct dp_instance *instance);
/** Returns true once the instance has nothing left to do. */
bool dp_instance_leave(struct dp_instance *instance);

/** True during a step, which the next calls need. Three of them also answer a QUERY. */
static inline bool dp_instance_is_applying(const struct dp_instance *instance)
{
	return instance->event.kind == QUORATE_EVENT_APPLY ||
	       instance->event.kind == QUORATE_EVENT_TIMER ||
	       instance->event.kind == QUORATE_EVENT_SWITCH;
}

QR_MUST_USE enum qr_error dp_instance_emit(struct dp_instance *instance,
					   const struct dp_output *output);
void dp_instance_set_timer(struct dp_instance *instance, uint64_t time_ns);
/** Errors: QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_instance_reply(struct dp_instance *instance, struct qr_span reply);
/** During APPLY or QUERY. */
void dp_instance_refuse(struct dp_instance *instance, struct qr_span reason);
/** This ends the event. It may end the instance. */
void dp_instance_fail(struct dp_instance *instance, const char *cause);
/** A digest may also end a LOAD. */
void dp_instance_digest(struct dp_instance *instance, uint64_t digest);

/** Advances `bytes` by what it takes. */
QR_MUST_USE enum qr_error dp_instance_save(struct dp_instance *instance, struct qr_span *bytes);
void dp_instance_end_save(struct dp_instance *instance, bool is_complete);
QR_MUST_USE enum qr_error dp_instance_load(struct dp_instance *instance, struct qr_span *ret_bytes);
/**
 * During LOAD: give the snapshot up. Ends the instance unless an earlier one can follow.
 * @param activity  DP_LOADING: the program has failed; DP_CHECKING_LOAD: its digest differs.
 */
void dp_instance_fail_load(struct dp_instance *instance, enum dp_activity activity);
void dp_instance_request_snapshot(struct dp_instance *instance);

/** Append an observer's record. Then `attendance` follows it. Errors: QR_AGAIN. */
QR_MUST_USE enum qr_error dp_instance_append_control(struct dp_instance *instance,
						     const struct dp_control *control);

#endif
