/*
 * One instance of a replicated state machine. quorate_machines.h says what it does, and
 * docs/formats/machines.md how. Pure, and built on the client's machine (machine/machine.h).
 *
 * The owner calls dp_instance_turn after the client has received, when `due_ns` has passed, and
 * when it finds no event; but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_STATE_MACHINE_INSTANCE_H
#define DP_CLIENT_STATE_MACHINE_INSTANCE_H

#include "dataplane/client/protocol/candidate.h"
#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/state_machine/fifo.h"
#include "dataplane/client/state_machine/head.h"

/** A record that the state machine has emitted. */
struct dp_output {
	const char *log;
	uint32_t partition; /* DP_ANY_PARTITION: by its key */
	struct wire_record record;
};

#define DP_ANY_PARTITION UINT32_MAX

/** The owner's transactions. Repeat a call after QR_AGAIN; any other error ends the transaction. */
struct dp_publisher {
	/* Add an output, and begin a transaction first if there is none. */
	enum qr_error (*send)(void *context, const struct dp_output *output);
	/*
	 * Likewise add the commands' partition with the claim, and commit. With an empty claim,
	 * also add the snapshots' partition.
	 */
	enum qr_error (*commit)(void *context, const struct wire_claim *claim);
	void *context;
};

struct dp_machine_place {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
};

struct dp_instance_config {
	struct dp_machine_place places[DP_MACHINE_PARTITIONS]; /* from dp_instance_start */
	struct dp_candidate_config candidacy; /* its lease, its name, and the timeout of all work */
	bool is_candidate;
	bool ignores_digests; /* its own, and those in the log and in snapshots */
	uint64_t snapshot_bytes;
	struct dp_publisher publisher;

	/* All instances of a machine need the same limits. */
	uint32_t command_max_bytes; /* with DP_COMMAND_OVERHEAD_BYTES */
	uint32_t record_max_bytes;  /* of any writer's record */
	uint32_t outputs_max_bytes; /* of one record; the outbox has four times as much */
	struct dp_senders_config senders;
};

/** What an instance was doing when it met an error. */
enum dp_activity {
	DP_OPENING,
	DP_READING,
	DP_SKIPPING,	  /* a record that is no command */
	DP_CHECKING,	  /* digests */
	DP_CHECKING_LOAD, /* by the snapshot's digest */
	DP_LOADING,
	DP_SUBMITTING,
	DP_DEDUPLICATING, /* a command with a sender */
	DP_SYNCING,
	DP_ELECTING,
	DP_CLAIMING, /* the outputs' cursor */
	DP_PUBLISHING,
	DP_STALLING, /* the outbox is full */
	DP_SAVING,
	DP_WITHHOLDING, /* a snapshot, because its state may not be the machine's */
	DP_TRIMMING,
	DP_ACTIVITIES
};

/** How an instance's digests compare with the latest one in the log. */
enum dp_agreement {
	DP_NO_DIGESTS,	  /* the machine uses none */
	DP_UNCOMPARED,	  /* it uses digests, but the log has none since this instance's load */
	DP_DIGEST_MISSED, /* this instance has applied that record, and has no digest for it */
	DP_AGREED,
};

struct dp_trouble {
	enum qr_error error;
	enum dp_activity activity;
	qr_offset offset; /* in the commands' partition */
};

/** A question whose asker looks for the answer in later turns. */
struct dp_inquiry {
	struct dp_instance *instance;
	enum dp_machine_partition partition;
	bool is_asking;
	bool has_answer;
	enum qr_error error;
	qr_node from;
	qr_offset end;			/* of a TAIL */
	bool knows_elections;		/* the node that has answered an observing TAIL */
	struct wire_cursor_reply reply; /* of a CURSOR */
};

/** A producer in memory that its successors use again. */
struct dp_appender {
	struct dp_producer *producer;
	uint8_t *ring;
	bool is_open;
};

enum dp_feed_phase {
	DP_FEED_OPENING,      /* it makes sure that the log is a state machine's */
	DP_FEED_CHOOSING,     /* a snapshot, or none */
	DP_FEED_PROBING,      /* it reads the snapshot's last chunk */
	DP_FEED_READING_HEAD, /* it reads the library's part of the snapshot */
	DP_FEED_LOADING,      /* the program reads its part */
	DP_FEED_APPLYING,
	DP_FEED_COPYING, /* the saver takes a snapshot's bytes */
};

/** Reads commands or a snapshot into the inbox: feed.c, loader.c. */
struct dp_feed {
	enum dp_feed_phase phase;
	bool has_checked_release;
	uint32_t opening_step;
	bool creates_cursor;	    /* that step's partition lacks one */
	bool is_marked;		    /* the log was a state machine's before this instance came */
	enum qr_error search_error; /* of the latest question in the first two phases */
	struct dp_inquiry inquiry;
	qr_ns retry_ns;

	struct qr_arena memory; /* of the fetcher */
	struct dp_fetcher *fetcher;
	bool must_restart;
	qr_ns started_ns;
	qr_ns heard_ns;
	struct dp_fifo inbox;
	qr_offset received;	   /* one past the latest record that entered the inbox */
	uint64_t received_time_ns; /* of that record */
	bool is_verified; /* the log still has that record: no recovery has taken it back */
	bool has_caught_up;
	uint32_t load_count; /* since it has last caught up */
	qr_offset end;	     /* of the commands, as last heard */

	struct dp_snapshot snapshot; /* that it loads */
	uint64_t unreadable[2];	     /* ids of snapshots */
	uint64_t missing;	     /* the id of the latest one whose chunks were not there */
	bool has_fallback;	     /* a previous snapshot could replace `snapshot` */
	bool is_partly_loaded;	     /* a load has begun to replace the state, and not finished */
	bool awaits_bytes;	     /* the latest dp_instance_load has returned QR_AGAIN */
	qr_node confirmed_leader;    /* it answered a TAIL after no snapshot was loadable */
	bool must_confirm;
	struct dp_head head;
	uint32_t head_bytes; /* in the stage: the beginning of the head's next row */
	uint32_t chunk_at;   /* the bytes of the inbox's oldest chunk that are taken */
};

/** Publishes the outputs: outbox.c. */
struct dp_outbox {
	struct dp_fifo outputs;
	uint32_t record_bytes; /* of the outputs of the record that is being applied */
	qr_offset published;   /* all outputs of earlier records are committed */
	struct dp_inquiry inquiry;
	qr_ns ask_ns; /* after a failure */
	qr_ns looked_ns;
	qr_index looked_epoch; /* the lease in which it last looked for the cursor */
	qr_index seen;	       /* for the write that claims the cursor; 0: read the cursor first */
	uint64_t member;
	bool has_cursor;
	bool is_claimed;
	bool is_verified; /* the cursor has shown `published` since the latest silence */
	bool has_failed;
	uint64_t batch_bytes; /* the most for one transaction, unless one record has more */
	qr_ns committed_ns;

	/* the transaction under way */
	qr_offset until; /* 0: there is none */
	uint64_t position;

	/* The saver's transactions without records, which share the publisher. */
	uint32_t ties_wanted;
	bool is_tying;
	enum qr_error tie_error;
};

enum dp_saver_phase {
	DP_SAVER_IDLE,
	DP_SAVER_CAMPAIGNING,
	DP_SAVER_READY,		 /* the snapshot begins before the next record */
	DP_SAVER_WRITING_HEAD,	 /* no record is applied meanwhile */
	DP_SAVER_COPYING,	 /* a listed snapshot; likewise */
	DP_SAVER_WRITING,	 /* the program's bytes */
	DP_SAVER_TYING,		 /* both partitions together, by a transaction */
	DP_SAVER_LISTING,	 /* the snapshot in the catalog */
	DP_SAVER_FINDING_CURSOR, /* of the snapshots' partition, after the commands' trim */
	DP_SAVER_RELEASING_CHUNKS,
	DP_SAVER_TRIMMING_COMMANDS,
	DP_SAVER_TRIMMING_SNAPSHOTS,
};

/** What the saver does with one lease. */
enum dp_saver_job {
	DP_JOB_SAVE,
	DP_JOB_MOVE,  /* a listed snapshot, past dead chunks */
	DP_JOB_CLEAR, /* all chunks, because none is listed */
};

/** Saves snapshots, and trims the log: saver.c, sweeper.c. */
struct dp_saver {
	enum dp_saver_phase phase;
	enum dp_saver_job job;
	struct dp_catalog catalog; /* as last heard */
	struct dp_inquiry inquiry;
	qr_ns look_ns;		  /* for the catalog */
	qr_ns retry_ns;		  /* after a failure */
	uint32_t abandoned_count; /* of saves in a row, by the program */
	bool is_requested;
	bool must_fence; /* The first instance wins once, so that plain producers get FENCED. */
	qr_index epoch;	 /* the saver's, when it began to read the catalog */
	struct dp_candidate candidate;
	struct dp_appender appender;
	bool is_with_program; /* between SAVE and the program's end of it */
	struct dp_snapshot snapshot;
	struct dp_head head;
	bool is_torn;	    /* its chunks are not contiguous */
	qr_ns step_ns;	    /* of the program's latest step in this snapshot */
	uint32_t staged_at; /* the staged bytes that are in no chunk yet */
	uint32_t staged_end;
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
	struct dp_senders senders;

	/* the program's event */
	struct quorate_event event;
	struct dp_trouble trouble;    /* of that event */
	struct dp_sender_row *sender; /* of that event's command, or NULL */
	bool has_begun;		      /* the inbox's oldest record */
	bool has_progressed;	      /* since the latest turn */
	qr_ns progress_ns;	      /* a record was finished, or none was waiting */
	struct dp_trouble warnings[DP_ACTIVITIES];
	qr_ns warned_ns[DP_ACTIVITIES];
	uint32_t warning_bits; /* by activity: the program has yet to get the warning */

	/* own commands; the three counts are tickets */
	struct dp_appender appender;
	uint64_t author; /* in the labels of this appender */
	uint64_t submitted, answered, failed;
	struct dp_trouble failure;
	qr_ns refuses_until_ns; /* a command that waits for a session gets that failure */

	/* syncs; the four counts are tickets */
	struct dp_inquiry tail;
	uint64_t syncs, syncs_asked, syncs_confirmed, syncs_answered;
	qr_offset sync_end;
	enum qr_error sync_error;
	enum dp_activity sync_activity; /* that has met that error */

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

	/* control.c */
	uint8_t cluster_level; /* the confirmed one, as last heard; 0: unknown */
	bool is_upgrading;     /* the record that begins version 2 is on its way */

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

/** True during APPLY and TIMER, which the next four calls need. A digest may also end a LOAD. */
static inline bool dp_instance_is_applying(const struct dp_instance *instance)
{
	return instance->event.kind == QUORATE_EVENT_APPLY ||
	       instance->event.kind == QUORATE_EVENT_TIMER;
}

QR_MUST_USE enum qr_error dp_instance_emit(struct dp_instance *instance,
					   const struct dp_output *output);
void dp_instance_set_timer(struct dp_instance *instance, uint64_t time_ns);
void dp_instance_reply(struct dp_instance *instance, struct qr_span reply);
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

#endif
