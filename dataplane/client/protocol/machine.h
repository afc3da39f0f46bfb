/*
 * The client's state machine: sessions, chunks in flight, exactly-once retries across leader
 * changes, reading in order. Pure: datagrams, calls and the time go in; datagrams and completions
 * come out. The sockets edge (udp.c), the benchmark's DPDK ports and the simulator drive the same
 * object.
 *
 * A turn:
 *
 *	for each datagram that came:    dp_client_receive     completions are called from here
 *	calls: dp_producer_append, ...  any number            nothing leaves yet
 *	dp_client_poll                  fills buffers of the caller with datagrams to send
 *
 * dp_client_poll ends the burst: what was appended since the last turn leaves now, as one chunk, or
 * as several when a chunk is full; while the window is full it keeps filling the next chunk. No
 * timer holds a record back until half of the window is in use.
 *
 * Nodes are numbers here; where a node's core is reached is the caller's to know. Seeds are the
 * addresses that a user gave, before any node is known.
 *
 * Completions run inside receive and poll. They may append, and open and close nothing.
 *
 * Threads: one client and all that hangs on it belong to one thread.
 */
#ifndef DP_CLIENT_PROTOCOL_MACHINE_H
#define DP_CLIENT_PROTOCOL_MACHINE_H

#include "consensus/base/arena.h"
#include "consensus/base/codec.h"
#include "consensus/base/error.h"
#include "consensus/wire/client.h"
#include "consensus/wire/groups.h"
#include "consensus/wire/record.h"
#include "consensus/wire/transactions.h"

#define DP_CLIENT_PRODUCERS_MAX 16384
#define DP_CLIENT_FETCHERS_MAX 4096
#define DP_CLIENT_REQUESTS_MAX 128 /* questions under way at once */
#define DP_CLIENT_SEEDS_MAX 16

struct dp_channels;
struct dp_client;
struct dp_producer;
struct dp_fetcher;

struct dp_client_config {
	uint64_t cluster;	  /* wire_cluster_id */
	uint32_t incarnation;	  /* drawn at random by the caller */
	uint64_t random_seed;	  /* nonces and back-off; from the kernel's generator, or the
				     simulator's */
	uint32_t datagram_max;	  /* bytes, WIRE_DATAGRAM_MIN..WIRE_DATAGRAM_MAX; a node may take
				     less, and says so */
	uint32_t datagram_untold; /* for nodes that do not say what they take, as those of release
				     0.1.0; 0: 1452 bytes, which fit everywhere */
	uint32_t seed_count;	  /* addresses to ask before any node is known */
	qr_ns retransmit_min_ns;  /* floor of the timer that follows the round trip */
	qr_ns retransmit_max_ns;
	qr_ns backoff_min_ns; /* between asking replicas that know no leader */
	qr_ns backoff_max_ns;
};

#define DP_CLIENT_DATAGRAM_MAX 16384u /* a good value for an edge with buffers of its own */

/** 1452-byte datagrams, timers for host links: 2 ms to 500 ms, back-off 1 ms to 50 ms. */
struct dp_client_config dp_client_config_default(void);

struct dp_client_stats {
	uint64_t rx_datagrams;
	uint64_t tx_datagrams;
	uint64_t drops;	      /* foreign, damaged or unasked for */
	uint64_t retransmits; /* chunks sent again */
	uint64_t repairs;     /* single datagrams sent again */
	uint64_t timeouts;    /* timers that ran out */
	uint64_t redirects;   /* NOT_LEADER answers */
	uint64_t busy;
	uint64_t gaps;
};

/** A buffer of the caller that poll fills: one outgoing datagram. */
struct dp_client_tx {
	uint8_t *data;
	uint32_t capacity_bytes; /* at least config.datagram_max */
	uint32_t size_bytes;	 /* set by poll */
	qr_node node;		 /* to this node's core `core`; 0: to seed number `seed` */
	uint8_t core;
	uint32_t seed;
	void *handle; /* the caller's own */
};

/** NULL when the arena only measures. */
struct dp_client *dp_client_create(struct qr_arena *arena, const struct dp_client_config *config,
				   qr_ns now_ns);
/**
 * From now on all datagrams pass through `channels` (channels.h), which have the client's cluster
 * and incarnation. The caller gives them their passes; poll, receive and the deadline do the rest.
 */
void dp_client_set_channels(struct dp_client *client, struct dp_channels *channels);
/** While the caller can get no pass that nodes take, what runs out of time ends with QR_DENIED. */
void dp_client_set_barred(struct dp_client *client, bool is_barred);
/** End all producers, fetchers and questions with QR_DENIED. Not from a completion. */
void dp_client_deny(struct dp_client *client);
/** The seeds have changed, and there are `count` now. Pending descriptions are asked for again. */
void dp_client_set_seeds(struct dp_client *client, uint32_t count);
/** Tell of a node and its cores (descriptions do it by themselves). */
void dp_client_set_node(struct dp_client *client, const struct wire_endpoint *endpoint);
/** What is known of a node: `cores` is 0 if nothing. */
const struct wire_endpoint *dp_client_node(const struct dp_client *client, qr_node node);
/** Returns the replicas of a group in the caller's newest description; 0 if the group is absent. */
typedef qr_nodes (*dp_locate_fn)(void *context, qr_group group);
/** A request that leaves a replica chooses the next one among those that `locate` returns. */
void dp_client_set_locator(struct dp_client *client, dp_locate_fn locate, void *context);
/** Counts the answers and silences that suggest that the caller's description is out of date. */
uint64_t dp_client_stale_hints(const struct dp_client *client);
/** Wall clock for the informative time of chunks; 0 until set. */
void dp_client_set_wall_clock(struct dp_client *client, uint64_t time_ns, qr_ns now_ns);

/** Take a datagram; borrowed until return. Whatever is wrong with it is counted, never fatal. */
void dp_client_receive(struct dp_client *client, struct qr_span datagram, qr_ns now_ns);
/**
 * A hint that nobody listens at this core of a node: who waits for it asks another replica at once.
 * It may be false.
 */
void dp_client_gone(struct dp_client *client, qr_node node, uint8_t core, qr_ns now_ns);
/** End the burst. @return how many of `tx` were filled, in order; call again while it is `max`. */
unsigned dp_client_poll(struct dp_client *client, qr_ns now_ns, struct dp_client_tx *tx,
			unsigned max);
/** When poll has something to do if nothing arrives and nothing is called; UINT64_MAX: never. */
qr_ns dp_client_next_deadline(const struct dp_client *client);
const struct dp_client_stats *dp_client_stats(const struct dp_client *client);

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
	qr_ns timeout_ns;      /* for one append, retries included */
	struct qr_span ticket; /* copied; at most WIRE_TICKET_MAX */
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
/**
 * Fill `tx` with a datagram that ends the session, so that its place is free: nothing is appended
 * after it, and nobody answers it. Then remove the producer.
 * @return false: there is no session, or no channel for it.
 */
bool dp_producer_leave(struct dp_producer *producer, qr_ns now_ns, struct dp_client_tx *tx);
/** Forget it: what is unanswered is not completed. Its memory is the arena's. */
void dp_producer_remove(struct dp_producer *producer);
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
 * The same for a record that may have attributes; both calls can be mixed. record_max_bytes counts
 * what wire_record_measure does, or the value of a record without attributes.
 *
 * While a member of the group runs release 0.1.0, the first record with attributes ends the
 * producer with QR_UNSUPPORTED, after all earlier records have been completed.
 */
QR_MUST_USE enum qr_error dp_producer_append_record(struct dp_producer *producer,
						    const struct wire_record *record,
						    uint64_t *ret_sequence);
/**
 * Make the next records one batch, which the log takes at the offset `expected` or not at all.
 * Append them at once; those calls cannot fail. A conflict ends the producer with QR_CONFLICT.
 *
 * A batch that continues the offsets of the previous one is pipelined. Any other waits until no
 * record is pending, and costs a round trip more.
 *
 * @param body_bytes  of all records with their lengths, as a chunk of this kind holds them.
 * Errors: as dp_producer_append; the batch counts as one record.
 */
QR_MUST_USE enum qr_error dp_producer_begin_batch(struct dp_producer *producer, qr_offset expected,
						  enum wire_chunk_kind kind, uint32_t body_bytes);
/** Queue one chunk of a transactor, which takes `count` + 1 sequences. Errors: as above. */
QR_MUST_USE enum qr_error dp_producer_append_part(struct dp_producer *producer,
						  struct qr_span header, struct qr_span records,
						  uint32_t count);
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
/** The claim for a successor. Once the session is open, TAKE has become HOLD, and LIFT NONE. */
struct dp_fence_claim dp_producer_fence(const struct dp_producer *producer);
/** The partition's end at the QR_CONFLICT, or else when the producer changed the fence. */
qr_offset dp_producer_known_end(const struct dp_producer *producer);
/**
 * After an error, and in the completion that reports it: failed records below this sequence may be
 * in the log. Those from it on were never sent. QR_CONFLICT and QR_FENCED leave no doubt. Other
 * refusals do: the network may deliver a copy of the datagram after the cause has ended.
 */
uint64_t dp_producer_doubt_end(const struct dp_producer *producer);
/** After QR_UNSUPPORTED, and in the completion that reports it: the cause. */
struct wire_obstacle dp_producer_obstacle(const struct dp_producer *producer);
/** The session was opened; it is opened again when it has expired during a pause. */
bool dp_producer_is_open(const struct dp_producer *producer);
/** QR_OK, or what ended it: TIMED_OUT, NO_QUORUM, EXPIRED, DENIED, ... */
enum qr_error dp_producer_error(const struct dp_producer *producer);
/** QR_OK, or what stands in the way now, while it goes on trying: NO_SPACE, NO_QUORUM, BUSY, ... */
enum qr_error dp_producer_trouble(const struct dp_producer *producer);
/** Records appended and not yet completed. */
uint64_t dp_producer_pending(const struct dp_producer *producer);
/** The node that its successor should ask first. */
qr_node dp_producer_leader(const struct dp_producer *producer);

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
	uint64_t time_ns; /* the append time of all of them, since 1970; 0 without `attributes`, and
			     from a node of release 0.1.0 */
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
/** The next offset to be delivered. */
qr_offset dp_fetcher_next(const struct dp_fetcher *fetcher);
/** The log's end as the replica last said. */
qr_offset dp_fetcher_committed(const struct dp_fetcher *fetcher);
/** With `undecided`: the highest end that a replica has reported while it had no such records. */
qr_offset dp_fetcher_decided_end(const struct dp_fetcher *fetcher);
/**
 * Compaction may have dropped records that the fetcher has passed, in favour of records below this
 * offset. A reader that stops earlier can lack keys.
 */
qr_offset dp_fetcher_base_end(const struct dp_fetcher *fetcher);
/** Whether a replica has ever served a request of this fetcher, with or without records. */
bool dp_fetcher_was_served(const struct dp_fetcher *fetcher);
bool dp_fetcher_is_done(const struct dp_fetcher *fetcher);
/** QR_OK, or what ended it: OUT_OF_RANGE, CORRUPT, TIMED_OUT, LOCKED by a transaction, ... */
enum qr_error dp_fetcher_error(const struct dp_fetcher *fetcher);
/** As dp_producer_trouble. */
enum qr_error dp_fetcher_trouble(const struct dp_fetcher *fetcher);
/**
 * After OUT_OF_RANGE: the first record that the log still has, when the next one to be delivered
 * has been given up; 0: it lies beyond the log's end.
 */
qr_offset dp_fetcher_start(const struct dp_fetcher *fetcher);
/** The replicas that it knows, and the one that it asks: where another fetcher may begin. */
void dp_fetcher_route(const struct dp_fetcher *fetcher, qr_nodes *ret_replicas, qr_node *ret_node);
/** Stop asking until resumed: what has been asked for may still be delivered. */
void dp_fetcher_pause(struct dp_fetcher *fetcher, bool paused);
/** True if the fetcher is done, or is paused and expects no more of an answer. */
bool dp_fetcher_is_idle(const struct dp_fetcher *fetcher);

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
	uint8_t disk;	 /* with a status: enum wire_disk */
	union {
		struct wire_description description;
		struct wire_tail_reply tail;
		struct wire_status_reply status;
		struct dp_found found;
		struct wire_cursor_reply cursor;
		struct wire_assignment assignment;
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
	qr_ns timeout_ns;
	dp_answer_fn on_answer;
	void *context;
};

/** Errors: QR_AGAIN  too many under way. The answer comes once, within the timeout. */
QR_MUST_USE enum qr_error dp_client_ask_describe(struct dp_client *client,
						 const struct dp_question *question);
QR_MUST_USE enum qr_error dp_client_ask_tail(struct dp_client *client,
					     const struct dp_question *question);
QR_MUST_USE enum qr_error dp_client_ask_status(struct dp_client *client,
					       const struct dp_question *question);
#define DP_TIME_END UINT64_MAX /* finds the first undecided record, or else the end */
/**
 * Find the first record whose append time is at or after `time_ns`. Takes the fields of TAIL. The
 * timeout applies to each of the search's steps, which are at most 1 + log2 of the log's records.
 * The answer is QR_UNSUPPORTED if the replicas run release 0.1.0.
 */
QR_MUST_USE enum qr_error dp_client_ask_time(struct dp_client *client,
					     const struct dp_question *question);
/** Read the append time of a committed record. Takes the fields of TAIL, as do the next two. */
QR_MUST_USE enum qr_error dp_client_ask_time_of(struct dp_client *client,
						const struct dp_question *question,
						qr_offset offset);
/** The machine numbers these requests. The answer may have any error of their replies. */
QR_MUST_USE enum qr_error dp_client_ask_cursor(struct dp_client *client,
					       const struct dp_question *question,
					       const struct wire_cursor *request);
QR_MUST_USE enum qr_error dp_client_ask_heartbeat(struct dp_client *client,
						  const struct dp_question *question,
						  const struct wire_heartbeat *heartbeat);
/**
 * Takes the fields of TAIL, and the answer is a TAIL's.
 * @param run_until_ns  from then on, OBSERVE is sent instead of RUN.
 */
QR_MUST_USE enum qr_error dp_client_ask_campaign(struct dp_client *client,
						 const struct dp_question *question,
						 const struct wire_campaign *campaign,
						 qr_ns run_until_ns);
/**
 * Delete the records before an offset. Takes the fields of TAIL. The answer may also be
 * QR_OUT_OF_RANGE; QR_LOCKED: an undecided transaction is in the way; or QR_UNSUPPORTED.
 */
QR_MUST_USE enum qr_error dp_client_ask_trim(struct dp_client *client,
					     const struct dp_question *question, qr_offset before);
/** Takes only the group of a question: the locator knows its replicas, or all nodes are asked. */
QR_MUST_USE enum qr_error dp_client_ask_step(struct dp_client *client,
					     const struct dp_question *question,
					     const struct wire_step *step);
/** Takes the fields of STATUS. */
QR_MUST_USE enum qr_error dp_client_ask_undecided(struct dp_client *client,
						  const struct dp_question *question,
						  bool is_overdue);
/** Forget the questions with this context, without an answer. */
void dp_client_cancel(struct dp_client *client, const void *context);

#endif
