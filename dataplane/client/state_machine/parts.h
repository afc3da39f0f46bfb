/* The state of an instance's parts (instance.h). Each names the files that own it. */
#ifndef DP_CLIENT_STATE_MACHINE_PARTS_H
#define DP_CLIENT_STATE_MACHINE_PARTS_H

#include "dataplane/client/protocol/candidate.h"
#include "dataplane/client/state_machine/appender.h"
#include "dataplane/client/state_machine/fifo.h"
#include "dataplane/client/state_machine/head.h"
#include "dataplane/client/state_machine/trouble.h"

/** A question whose asker looks for the answer in later turns. */
struct dp_inquiry {
	struct dp_instance *instance;
	enum dp_machine_partition partition;
	bool is_asking;
	bool has_answer;
	enum qr_error error;
	qr_node from;
	qr_offset end;			/* of a TAIL; or what a search for a time has found */
	bool knows_elections;		/* the node that has answered an observing TAIL */
	struct wire_cursor_reply reply; /* of a CURSOR */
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
	uint32_t level_waits;
	bool creates_cursor;	    /* that step's partition lacks one */
	bool is_new;		    /* no instance can have applied a record before this one came */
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
	qr_ns arrived_ns;    /* of the latest record */
	qr_ns needed_ns;     /* when a caller or the program last needed a new record */

	bool must_reload;	     /* before the next event, */
	bool must_reject;	     /* and from another snapshot */
	qr_offset base;		     /* of the snapshot that the state comes from */
	qr_index base_index;	     /* of the catalog that has listed it */
	struct dp_snapshot snapshot; /* that it loads; without an id, the initial state */
	uint64_t unreadable[2];	     /* ids of snapshots */
	uint64_t missing;	     /* the id of the latest one whose chunks were not there */
	bool has_fallback;	     /* a previous snapshot could replace `snapshot` */
	bool has_all_commands;	     /* none was trimmed, so the initial state could too */
	bool is_partly_loaded;	     /* a load has begun to replace the state, and not finished */
	bool awaits_bytes;	     /* the latest dp_instance_load has returned QR_AGAIN */
	qr_node confirmed_leader;    /* it answered a TAIL after no snapshot was loadable */
	bool must_confirm;
	struct dp_head head;
	uint32_t head_bytes; /* in the stage: the beginning of the head's next row */
	uint32_t chunk_at;   /* the bytes of the inbox's oldest chunk that are taken */
};

/** The program's initial state, as a snapshot in memory: initial.c. */
struct dp_initial {
	enum { DP_INITIAL_NONE, DP_INITIAL_WANTED, DP_INITIAL_SAVING, DP_INITIAL_KEPT } phase;
	struct qr_writer image;
};

/** Reads the control records ahead of the feed: scanner.c. */
struct dp_scanner {
	struct qr_arena memory; /* of the fetcher */
	struct dp_fetcher *fetcher;
	bool must_restart;
	qr_ns heard_ns;
	qr_ns retry_ns;
	qr_offset next;		  /* the rules have all earlier records */
	qr_offset witness;	  /* the highest value of `next` so far */
	uint64_t witness_time_ns; /* of the record before that */
	bool is_verified;	  /* the log still has that record */
	qr_offset digested;	  /* one past the latest record of which it has met a digest */
};

/** The instance as a member: attendance.c, control.c. */
struct dp_attendance {
	bool is_required;	     /* the instance takes steps only as a member */
	bool is_member;		     /* by the rules, in the present attempt */
	uint32_t attempt;	     /* rises when the instance leaves or loads */
	uint32_t joined_attempt;     /* of its latest JOIN; 0: there was none */
	uint64_t first_time_ns;	     /* the append time of its first JOIN */
	bool has_left;		     /* its LEAVE follows that JOIN */
	bool is_appending;	     /* a control record, */
	uint64_t sequence;	     /* which has this number in the session */
	qr_offset stored;	     /* one past its latest control record */
	uint8_t roll[DP_ROLL_BYTES]; /* from the latest check-in */
	uint32_t roll_bytes;
	bool wants_roll;
	qr_offset seen_end; /* at that check-in */
};

/** A step or a digest at which the instance waits for the rules' decision: steps.c, duties.c. */
struct dp_pause {
	uint64_t failed; /* the step, or DP_NO_STEP */
	bool is_dirty;	 /* the program has begun that step */
	struct dp_vote vote;
	uint64_t accused;
	qr_ns since_ns;
};

/** Linearizable reads, which share a TAIL. The four counts are tickets. */
struct dp_syncs {
	struct dp_inquiry tail;
	uint64_t count, asked, confirmed, answered;
	qr_offset end;
	enum qr_error error;
	enum dp_activity activity; /* that has met that error */
};

/** Sends callers their results: answers.c. */
struct dp_answers {
	struct dp_kept_result *rows; /* a ring, in the order of the commands */
	uint64_t row_end;
	uint8_t *ring; /* of their bytes */
	uint64_t ring_end;
	qr_offset helps_until; /* Calls before this offset get a result from this instance too. */
	struct dp_fifo queries;
	struct dp_syncs syncs; /* of those */
	/* the program's result for the present event; a NUL follows it */
	enum qr_error status;
	uint32_t size_bytes;
	uint8_t *bytes;
};

/** Publishes the outputs: outbox.c. */
struct dp_outbox {
	struct dp_fifo outputs;
	struct dp_fifo small; /* its first memory, which a large record's outputs outgrow */
	/* the record that is being applied */
	uint64_t record_bytes;
	uint64_t record_count;
	uint64_t earlier_count;		       /* of its outputs before the present step */
	struct wire_output_position queued;    /* a replay queues no earlier output again */
	struct wire_output_position published; /* all earlier outputs are committed */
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
	qr_ns begun_ns;
	qr_ns committed_ns;
	uint64_t call_count;	/* that the instance had applied by then */
	qr_ns gathers_until_ns; /* before the next transaction */
	qr_ns blocked_ns;	/* when it last had room, or outputs were published */

	/* the transaction under way */
	bool is_transacting;
	struct wire_output_position until;
	uint64_t sent_count;
	uint64_t position; /* in the queue, after those outputs */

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
	DP_JOB_SHED,  /* the previous snapshot, because the next one does not fit */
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
	qr_offset wanted; /* the rules call for a snapshot from this offset on */
	bool lacks_space;
	bool must_fence; /* The first instance wins once, so that plain producers get FENCED. */
	qr_index epoch;	 /* the saver's, when it began to read the catalog */
	struct dp_candidate candidate;
	struct dp_appender appender;
	bool is_with_program; /* between SAVE and the program's end of it */
	struct dp_snapshot snapshot;
	struct dp_head head;
	bool is_torn;	      /* its chunks are not contiguous */
	qr_ns step_ns;	      /* of the program's latest step in this snapshot */
	bool is_dated;	      /* it knows `audited` */
	qr_offset audited;    /* the first command that is too young to be trimmed */
	uint32_t burst_count; /* of chunks, beside commands; the next ones wait for them */
	uint64_t burst_end;
	qr_ns burst_ns;	    /* when it began */
	qr_ns quickest_ns;  /* that a burst has taken */
	uint32_t staged_at; /* the staged bytes that are in no chunk yet */
	uint32_t staged_end;
};

#endif
