/*
 * The client's state machine: sessions, chunks in flight, exactly-once retries across leader
 * changes, reading in order. Pure: datagrams, calls and the time go in; datagrams and completions
 * come out. The sockets edge (udp.c), the benchmark's DPDK ports and the simulator drive the same
 * object. internal/protocol.h declares the part that Quorate's programs call.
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

#include "dataplane/client/internal/protocol.h"
#include "dataplane/client/protocol/channels.h"

struct dp_ask;

struct dp_client_config {
	uint64_t cluster;	 /* wire_cluster_id */
	uint32_t incarnation;	 /* drawn at random by the caller */
	uint64_t random_seed;	 /* nonces and back-off; from the kernel's generator, or the
				     simulator's */
	uint32_t datagram_max;	 /* bytes, WIRE_DATAGRAM_MIN..WIRE_DATAGRAM_MAX; a node may take
				     less, and says so */
	uint32_t seed_count;	 /* addresses to ask before any node is known */
	uint32_t direct_max;	 /* not 0: the client has only direct questions, up to so many */
	qr_ns retransmit_min_ns; /* floor of the timer that follows the round trip */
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
	uint16_t cell_bytes; /* the caller cuts it into such cells; 0: it leaves whole */
	uint32_t seed;
	struct dp_place place; /* of a client with direct questions; it replaces those three */
	void *handle;	       /* the caller's own */
};

/** NULL when the arena only measures. */
struct dp_client *dp_client_create(struct qr_arena *arena, const struct dp_client_config *config,
				   qr_ns now_ns);
/** The host's route to a node carries UDP payloads of up to `frame_bytes`; 0: unknown. */
void dp_client_set_route(struct dp_client *client, qr_node node, uint32_t frame_bytes);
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
/** Counts the answers and silences that suggest that the caller's description is out of date. */
uint64_t dp_client_stale_hints(const struct dp_client *client);
/** Wall clock for the informative time of chunks; 0 until set. */
void dp_client_set_wall_clock(struct dp_client *client, uint64_t time_ns, qr_ns now_ns);

/** Why a node, or the way to it, has refused a datagram. */
struct dp_rejection {
	enum qr_error why; /* FOREIGN, VERSION or DENIED; IO: by a kernel; OK: it is no refusal */
	qr_node node;
	enum dp_hint hint; /* as in struct dp_arrival, like `is_shut` */
	bool is_shut;
	int send_errno; /* not 0: this machine's kernel has refused */
};

/**
 * Ask one address. The question is repeated until it is answered or cancelled; its context is
 * `ask`. Errors: QR_AGAIN  too many are under way.
 */
QR_MUST_USE enum qr_error dp_client_ask_direct(struct dp_client *client, struct dp_ask *ask,
					       dp_answer_fn on_answer);
/** Take a datagram; borrowed until return. Whatever is wrong with it is counted, never fatal. */
struct dp_rejection dp_client_receive(struct dp_client *client, struct qr_span datagram,
				      qr_ns now_ns);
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

/* ---- producers ---- */

/**
 * Fill `tx` with a datagram that ends the session, so that its place is free: nothing is appended
 * after it, and nobody answers it. Then remove the producer.
 * @return false: there is no session, or no channel for it.
 */
bool dp_producer_leave(struct dp_producer *producer, qr_ns now_ns, struct dp_client_tx *tx);

/**
 * The same for a record that may have attributes; both calls can be mixed. record_max_bytes counts
 * what wire_record_measure does, or the value of a record without attributes.
 *
 * If a leader of 0.5.0 cannot switch the log's format yet, the first record with attributes ends
 * the producer with QR_UNSUPPORTED, after all earlier records have been completed.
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
/** The claim for a successor. Once the session is open, TAKE has become HOLD, and LIFT NONE. */
struct dp_fence_claim dp_producer_fence(const struct dp_producer *producer);
/**
 * After an error, and in the completion that reports it: failed records below this sequence may be
 * in the log. Those from it on were never sent. QR_CONFLICT and QR_FENCED leave no doubt. Other
 * refusals do: the network may deliver a copy of the datagram after the cause has ended.
 */
uint64_t dp_producer_doubt_end(const struct dp_producer *producer);
/** The node that its successor should ask first. */
qr_node dp_producer_leader(const struct dp_producer *producer);

/* ---- fetchers ---- */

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
/** As dp_producer_trouble. */
enum qr_error dp_fetcher_trouble(const struct dp_fetcher *fetcher);
/** The replicas that it knows, and the one that it asks: where another fetcher may begin. */
void dp_fetcher_route(const struct dp_fetcher *fetcher, qr_nodes *ret_replicas, qr_node *ret_node);
/** Stop asking until resumed: what has been asked for may still be delivered. */
void dp_fetcher_pause(struct dp_fetcher *fetcher, bool paused);
/** True if the fetcher is done, or is paused and expects no more of an answer. */
bool dp_fetcher_is_idle(const struct dp_fetcher *fetcher);

/* ---- questions: these take the fields of TAIL, unless they name others ---- */

/** Read the append time of a committed record. */
QR_MUST_USE enum qr_error dp_client_ask_time_of(struct dp_client *client,
						const struct dp_question *question,
						qr_offset offset);
/**
 * The answer is a TAIL's.
 * @param run_until_ns  from then on, OBSERVE is sent instead of RUN.
 */
QR_MUST_USE enum qr_error dp_client_ask_campaign(struct dp_client *client,
						 const struct dp_question *question,
						 const struct wire_campaign *campaign,
						 qr_ns run_until_ns);
/**
 * Delete the records before an offset. The answer may also be
 * QR_OUT_OF_RANGE; QR_LOCKED: an undecided transaction is in the way; or QR_UNSUPPORTED.
 */
QR_MUST_USE enum qr_error dp_client_ask_trim(struct dp_client *client,
					     const struct dp_question *question, qr_offset before);
/** The answer may also be QR_CONFIG: the log is no state machine's; or QR_UNSUPPORTED. */
QR_MUST_USE enum qr_error dp_client_ask_check_in(struct dp_client *client,
						 const struct dp_question *question,
						 const struct wire_check_in *check_in);
/** Takes the fields of STATUS. */
QR_MUST_USE enum qr_error dp_client_ask_undecided(struct dp_client *client,
						  const struct dp_question *question,
						  bool is_overdue);

#endif
