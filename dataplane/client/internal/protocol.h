/*
 * Producers, fetchers and single questions of the client's pure state machine. dp_admin_machine
 * returns the machine of a client, whose turns drive it.
 *
 * Completions run inside a turn. They may append, but must not open or close anything. Use the
 * client's thread.
 */
#ifndef DP_CLIENT_INTERNAL_PROTOCOL_H
#define DP_CLIENT_INTERNAL_PROTOCOL_H

#include "consensus/base/arena.h"
#include "consensus/base/codec.h"
#include "consensus/base/error.h"
#include "consensus/wire/client.h"
#include "consensus/wire/groups.h"
#include "consensus/wire/level.h"
#include "consensus/wire/mailbox.h"
#include "consensus/wire/record.h"
#include "consensus/wire/rows.h"
#include "consensus/wire/transactions.h"

#define DP_CLIENT_PRODUCERS_MAX 16384
#define DP_CLIENT_FETCHERS_MAX 4096
#define DP_CLIENT_REQUESTS_MAX 128 /* questions under way at once */
#define DP_CLIENT_SEEDS_MAX 16

struct dp_client;
struct dp_producer;
struct dp_fetcher;

/** Tell of a node and its cores (descriptions do it by themselves). */
void dp_client_set_node(struct dp_client *client, const struct wire_endpoint *endpoint);
/** What is known of a node: `cores` is 0 if nothing. */
const struct wire_endpoint *dp_client_node(const struct dp_client *client, qr_node node);
/** Returns the replicas of a group in the caller's newest description; 0 if the group is absent. */
typedef qr_nodes (*dp_locate_fn)(void *context, qr_group group);
/** A request that leaves a replica chooses the next one among those that `locate` returns. */
void dp_client_set_locator(struct dp_client *client, dp_locate_fn locate, void *context);

/* ---- producers: one session with one group ---- */

/**
 * Records sequence .. sequence + count - 1 are durable on a quorum, at offset .. on; or failed with
 * `error`: then the producer has ended, and whether they are in the log is unknown unless the error
 * says that they cannot be. Called in order of sequence, each record once.
 */
typedef void (*dp_done_fn)(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
			   enum qr_error error);

/** What a producer's sessions do with the partition's fence. All zeros: nothing. */
struct dp_fence_claim {
	enum wire_fencing fencing;
	uint64_t epoch; /* the newest that the producer knows */
};

struct dp_producer_config {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;		/* where to begin; 0 unknown */
	uint32_t buffer_bytes;	/* chunks unanswered: at least one largest record and a chunk */
	uint32_t chunk_bytes;	/* a chunk closes at this; 0: one datagram, or more under load */
	uint32_t window_chunks; /* unanswered at most, 1..WIRE_WINDOW_CHUNKS; the node may allow
				   fewer */
	uint32_t window_bytes;	/* unanswered at most; 0: no bound of its own */
	bool shares_path;	/* with other senders: use congestion control (flow.h) */
	uint32_t record_max_bytes;
	qr_ns timeout_ns; /* for one append, retries included */
	struct dp_fence_claim fence;
	uint64_t transactor; /* not 0: the producer sends its parts, and never changes sessions */
	bool is_guest;	     /* wire_session_is_guest */
	/* The nonce of a relayed session. If it is all zeros, the producer draws its own. */
	uint64_t relayed_nonce[2];
	uint64_t first_sequence; /* of a relayed session: the producer begins here */
	dp_done_fn on_done;
	void *context;
};

/** 4 MiB buffer, 64 chunks, 1 MiB records, 30 s. The group and the callback are the caller's. */
struct dp_producer_config dp_producer_config_default(void);

/**
 * Make a producer and begin to open its session; records can be appended at once.
 * @return NULL when the arena only measures, or when there are too many.
 */
struct dp_producer *dp_producer_create(struct qr_arena *arena, struct dp_client *client,
				       const struct dp_producer_config *config);
/** Forget it: what is unanswered is not completed. Its memory is the arena's. */
void dp_producer_remove(struct dp_producer *producer);
/**
 * Remove it, and create another in its memory, with its group, leader, path and timeout.
 * `buffer_bytes` must stay the same.
 */
void dp_producer_replace(struct dp_producer *producer, struct dp_producer_config config);
/** Take single records up to the log's own limit, where that exceeds the limit of the nodes. */
void dp_producer_allow(struct dp_producer *producer, uint32_t log_max_bytes);

/**
 * Append a record, copied before return.
 *
 * @param ret_sequence  its number in this producer, from 0.
 * Errors: QR_AGAIN      the window or the buffer is full: poll, then again; nothing changed.
 *         QR_TOO_LARGE  over record_max_bytes or what the node allows; nothing changed.
 *         any other     the producer has ended with it (dp_producer_error).
 */
QR_MUST_USE enum qr_error dp_producer_append(struct dp_producer *producer, const void *data,
					     uint32_t size_bytes, uint64_t *ret_sequence);
/**
 * Queue an opaque chunk that takes `count` offsets. Errors: as dp_producer_append.
 * @param header  from wire_put_part, if the chunk joins a relayed transaction; else empty.
 */
QR_MUST_USE enum qr_error dp_producer_append_opaque(struct dp_producer *producer,
						    struct qr_span header, struct qr_span body,
						    uint32_t count);
/** Queue a piece of a base, which takes one sequence. Errors: as dp_producer_append. */
QR_MUST_USE enum qr_error dp_producer_append_base(struct dp_producer *producer,
						  struct qr_span body);
/**
 * The sequence that a relayed session expects, after the producer has ended with QR_GAP or
 * QR_STALE. A session that has expired expects 0.
 */
uint64_t dp_producer_expected(const struct dp_producer *producer);
/** The partition's end at the QR_CONFLICT, or else when the producer changed the fence. */
qr_offset dp_producer_known_end(const struct dp_producer *producer);
/** The session was opened; it is opened again when it has expired during a pause. */
bool dp_producer_is_open(const struct dp_producer *producer);
/** QR_OK, or what ended it: TIMED_OUT, NO_QUORUM, EXPIRED, DENIED, ... */
enum qr_error dp_producer_error(const struct dp_producer *producer);
/** QR_OK, or what stands in the way now, while it goes on trying: NO_SPACE, NO_QUORUM, BUSY, ... */
enum qr_error dp_producer_trouble(const struct dp_producer *producer);
/** Records appended and not yet completed. */
uint64_t dp_producer_pending(const struct dp_producer *producer);

/* ---- fetchers: one group, in order ---- */

/**
 * Consecutive committed records, in order, none twice: `count` of them from `offset`. Borrowed
 * until return. Native records are a u32 length and bytes each, checked to fill `body`; an opaque
 * chunk is verbatim and whole, even if it begins before `from` or inside a compacted range. Only a
 * fetcher with `attributes` gets WIRE_CHUNK_ATTRIBUTED, among batches of the other kinds. Its
 * records have been checked, and wire_record_next decodes both native kinds. A batch of
 * WIRE_CHUNK_GAP has no body.
 */
struct dp_read_batch {
	qr_offset offset;
	uint32_t count;
	enum wire_chunk_kind kind;
	struct qr_span body;
	uint64_t time_ns; /* the append time of all of them, since 1970; 0 without `attributes` */
	const struct wire_loan *loan; /* only with `takes_loans`; the body then has just a size */
};

typedef void (*dp_batch_fn)(void *context, const struct dp_read_batch *batch);

/** A node whose read caches this process has mapped (consensus/wire/loan.h). */
struct dp_lender {
	qr_node node; /* 0: none */
	uint64_t memory_id;
	struct qr_span memory;
	uint8_t *copy; /* WIRE_LENT_MAX_BYTES, for the loan that is being delivered */
};

struct dp_fetcher_config {
	qr_group group;
	qr_nodes replicas;
	qr_node prefer; /* replica to begin with; 0 any */
	qr_offset from;
	qr_offset until;      /* done when reached; UINT64_MAX: when the replica's end is reached */
	qr_offset known_end;  /* records below it are committed: a replica without them lags */
	qr_index applied;     /* only replicas that have applied this entry may answer; 0: any */
	bool until_is_end;    /* `until` was the log's end, and rises to dp_fetcher_base_end */
	bool follow;	      /* never done by itself */
	bool needs_leader;    /* only a replica that hears a leader may tell the end; if none does,
				the fetcher ends with QR_AGAIN */
	bool attributes;      /* deliver attributes and append times; false: values alone */
	bool uncommitted;     /* deliver undecided and aborted records, too */
	bool undecided;	      /* deliver undecided records, too; needs `attributes` */
	uint32_t read_bytes;  /* the most that one request asks for */
	uint32_t first_bytes; /* the most that the first request asks for */
	uint32_t wait_ms;     /* how long a replica may hold a request at the end of the log */
	bool aligns_waits;    /* the waits of many fetchers end together, up to a quarter early */
	uint32_t lag_ms;      /* how long `prefer` may lack records before the fetcher leaves it */
	uint32_t record_max_bytes; /* memory for one record in pieces; 0: such records are gaps */
	uint32_t reorder_bytes;	   /* memory for slices that follow a lost one */
	qr_ns timeout_ns;	   /* without progress */
	const struct dp_lender *lender; /* or NULL; it may change, and needs `attributes` */
	bool takes_loans;		/* on_batch gets lent opaque batches without their bytes */
	dp_batch_fn on_batch;
	void (*on_activity)(void *context); /* the fetcher's state may have changed; or NULL */
	void *context;
};

/** 128 KiB at a time, 1 MiB records, 30 s, from 0 to the replica's end. */
struct dp_fetcher_config dp_fetcher_config_default(void);

struct dp_fetcher *dp_fetcher_create(struct qr_arena *arena, struct dp_client *client,
				     const struct dp_fetcher_config *config);
void dp_fetcher_remove(struct dp_fetcher *fetcher);
bool dp_fetcher_is_done(const struct dp_fetcher *fetcher);
/** QR_OK, or what ended it: OUT_OF_RANGE, CORRUPT, TIMED_OUT, LOCKED by a transaction, ... */
enum qr_error dp_fetcher_error(const struct dp_fetcher *fetcher);
/**
 * After OUT_OF_RANGE: the first record that the log still has, when the next one to be delivered
 * has been given up; 0: it lies beyond the log's end.
 */
qr_offset dp_fetcher_start(const struct dp_fetcher *fetcher);

/* ---- single questions ---- */

/** What dp_client_ask_time found in the log as it was after the call: start <= offset <= end. */
struct dp_found {
	qr_offset offset; /* the first record kept that is not older than the time; none: `end` */
	qr_offset start;
	qr_offset end;
	uint64_t time_ns; /* of dp_client_ask_time_of; 0: retention has deleted the record */
};

/** The answer, borrowed until return; the field of its type is set when error is QR_OK. */
struct dp_answer {
	enum qr_error error; /* OK, TIMED_OUT, NO_QUORUM, UNKNOWN_GROUP, DENIED */
	enum wire_type type; /* of the reply; RECORDS: `found` */
	qr_node from;
	bool is_deleted; /* with UNKNOWN_GROUP: a node has said that the log was deleted */
	struct wire_delays delays; /* with a status of rows, like `level` */
	struct wire_level level;
	union {
		struct wire_description description;
		struct wire_tail_reply tail;
		struct wire_status_reply status;
		struct wire_members_reply members;
		struct wire_path_reply path;
		struct dp_found found;
		struct wire_cursor_reply cursor;
		struct wire_assignment assignment;
		struct wire_check_in_reply check_in;
		struct wire_step_reply step;
		struct wire_undecided_reply undecided;
	};
};

typedef void (*dp_answer_fn)(void *context, const struct dp_answer *answer);

/** Who is asked, how long, and whom to tell. */
struct dp_question {
	qr_group group;		   /* TAIL */
	qr_nodes replicas;	   /* TAIL */
	qr_node node;		   /* STATUS: this node; TAIL: where to begin; DESCRIBE: 0 any */
	uint8_t core;		   /* STATUS */
	uint32_t first;		   /* DESCRIBE, STATUS: paging */
	uint64_t time_ns;	   /* dp_client_ask_time: since 1970 */
	struct wire_search search; /* TAIL */
	bool leases_start;	   /* TAIL: see WIRE_REQUEST_START_LEASE */
	qr_ns timeout_ns;
	dp_answer_fn on_answer;
	void *context;
};

/** Errors: QR_AGAIN  too many under way. The answer comes once, within the timeout. */
QR_MUST_USE enum qr_error dp_client_ask_describe(struct dp_client *client,
						 const struct dp_question *question);
/** The same, and the answer says whether this client may see `log`, which is a valid name. */
QR_MUST_USE enum qr_error dp_client_ask_visible(struct dp_client *client,
						const struct dp_question *question,
						const char *log);
QR_MUST_USE enum qr_error dp_client_ask_tail(struct dp_client *client,
					     const struct dp_question *question);
QR_MUST_USE enum qr_error dp_client_ask_status(struct dp_client *client,
					       const struct dp_question *question);
#define DP_TIME_END UINT64_MAX /* finds the first undecided record, or else the end */
/**
 * Find the first record whose append time is at or after `time_ns`. Takes the fields of TAIL. The
 * timeout applies to each of the search's steps, which are at most 1 + log2 of the log's records.
 */
QR_MUST_USE enum qr_error dp_client_ask_time(struct dp_client *client,
					     const struct dp_question *question);
/** These two take the fields of TAIL, and get numbers. The answer has their reply's error. */
QR_MUST_USE enum qr_error dp_client_ask_cursor(struct dp_client *client,
					       const struct dp_question *question,
					       const struct wire_cursor *request);
QR_MUST_USE enum qr_error dp_client_ask_heartbeat(struct dp_client *client,
						  const struct dp_question *question,
						  const struct wire_heartbeat *heartbeat);
/** Takes only the group of a question: the locator knows its replicas, or all nodes are asked. */
QR_MUST_USE enum qr_error dp_client_ask_step(struct dp_client *client,
					     const struct dp_question *question,
					     const struct wire_step *step);
/** Forget the questions with this context, without an answer. */
void dp_client_cancel(struct dp_client *client, const void *context);

#endif
