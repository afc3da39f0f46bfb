/*
 * The parts of the client's state machine as its own files see them. Not for users.
 */
#ifndef DP_CLIENT_PROTOCOL_INTERNAL_H
#define DP_CLIENT_PROTOCOL_INTERNAL_H

#include "consensus/base/assert.h"
#include "consensus/base/prng.h"
#include "consensus/wire/members.h"
#include "dataplane/client/protocol/flow.h"
#include "dataplane/client/protocol/machine.h"
#include "dataplane/client/protocol/read_window.h"
#include "dataplane/client/protocol/rhythm.h"
#include "dataplane/client/protocol/route.h"

#define DP_NEVER UINT64_MAX
#define DP_PREFIX_BYTES WIRE_RECORD_PREFIX_BYTES
#define DP_BUCKETS 4096
/* The low bits of a request's number: a fetcher's slot, or that of a question after all those. */
#define DP_SLOT_BITS 13
#define DP_SLOT_MASK ((1u << DP_SLOT_BITS) - 1)
#define DP_CHUNK_OVERHEAD (WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES + WIRE_CHUNK_BYTES)
#define DP_CHUNK_SLOTS 128 /* a power of two above the largest window and the chunk being filled */

_Static_assert((DP_CHUNK_SLOTS & (DP_CHUNK_SLOTS - 1)) == 0, "slots are found by masking");
_Static_assert(DP_CHUNK_SLOTS > WIRE_WINDOW_CHUNKS, "a slot for each chunk of the window");
/* Only STATUS gets the extra slots, so that questions to a dead node cannot hide its death. */
#define DP_PENDING_MAX (DP_CLIENT_REQUESTS_MAX + WIRE_DESCRIPTION_NODES)

/** OPENING comes again after a pause, with a session that may have expired since. */
enum dp_producer_state { DP_PRODUCER_OPENING, DP_PRODUCER_OPEN, DP_PRODUCER_ENDED };

/** A closed chunk: immutable until it is answered. Its body lies in the producer's ring. */
struct dp_chunk {
	uint64_t sequence;
	uint32_t count;
	uint32_t start; /* in the ring */
	uint32_t body_bytes;
	uint32_t crc;
	uint64_t bytes_until; /* bodies of all chunks up to the end of this one */
	uint64_t time_ns;     /* wall clock */
	qr_offset expected;   /* the offset that its first record must get; DP_NEVER: any */
	qr_ns opened_ns;
	qr_ns first_ns; /* sent first */
	qr_ns sent_ns;	/* sent last */
	uint32_t sends;
	uint32_t copy;		    /* counts the times that the producer went back to it */
	uint32_t unreceipted_bytes; /* of this copy: its flow may still repair them */
	bool needs_resend;	    /* the leader answered a query by asking for the whole chunk */
	enum wire_chunk_kind kind;
	bool answered;
	qr_offset offset;
};

/*
 * Chunks are numbered. first <= next <= closed:
 *   first .. next-1    sent, not completed
 *   next .. closed-1   closed, to be sent (again)
 * and one chunk may be open, being filled.
 */
struct dp_producer {
	/* the fast path: one cache line */
	uint8_t *open_at;   /* where the next record goes */
	uint32_t open_room; /* 0 in a chunk with attributes, which has attributed_room */
	uint32_t open_count;
	uint64_t next_sequence;
	qr_ns open_ns;
	uint8_t *open_start;
	struct dp_client *client;
	enum wire_chunk_kind open_kind;
	uint32_t attributed_room;

	qr_offset open_expected; /* as in struct dp_chunk */
	uint32_t position;	 /* in the scheduler */
	struct dp_producer *next_in_bucket;
	enum dp_producer_state state;
	enum qr_error error;
	struct dp_producer_config config;
	struct dp_leader_route route;
	uint64_t nonce[2];
	uint64_t session;	/* 0: never opened */
	uint64_t session_first; /* the session's first sequence is this one of the producer */
	uint64_t lower_session; /* an answer named this one, which is older, */
	uint32_t lower_times;	/* so often in a row */
	qr_ns heard_ns;		/* the last answer of the session */
	qr_ns created_ns;	/* 0 until the first turn */
	qr_ns asked_ns;		/* for the session, last */

	uint8_t *ring;
	uint32_t ring_bytes;
	uint32_t ring_head; /* where the open chunk lies, or the next one will */

	uint64_t first;
	uint64_t next;
	uint64_t closed;
	uint64_t stamped; /* chunks below it know when their time began */
	uint64_t completed_sequence;
	uint64_t bytes_closed;
	uint64_t refused;      /* this chunk ends the producer when it is first; DP_NEVER: none */
	enum qr_error refusal; /* of that chunk */
	bool is_proven;	       /* the session has answered one of this producer's chunks */
	bool has_batches;
	bool is_nonce_new;   /* the next session opens after the pending batch was begun */
	uint64_t batch_lead; /* the latest batch's offset less its sequence; wraps */
	qr_offset known_end;
	uint32_t window_chunks;
	uint32_t record_room_bytes; /* of the ring; config.record_max_bytes is the limit in force */
	uint32_t node_max_bytes;    /* the leader's limit for records; UINT32_MAX: not known yet */
	uint32_t log_max_bytes;	    /* dp_producer_allow */
	uint32_t chunk_max_bytes; /* what the buffer has room for beside a record, and nodes take */
	uint32_t allowed_bytes;	  /* in flight without receipts; adapts */
	uint32_t piece_at;	  /* of chunk `next`: bytes that have been sent */
	uint32_t burst_bytes;	  /* of pieces since the last pause */
	qr_ns pace_until;
	uint64_t expected;	/* by the target, the highest that it named */
	uint64_t mended;	/* the gap in front of which the window was sent again last */
	qr_ns gap_until;	/* its reports may come until then */
	struct dp_flow *flow;	/* to the target; NULL: none */
	uint64_t charged_bytes; /* its part of the flow's unanswered_bytes */
	bool wants_query;	/* about chunk `first` */
	qr_ns throttled_ns;	/* a quota last put it off; the timeout counts from then */
	qr_ns queried_ns;	/* the timer last caused a query */
	qr_ns held_ns;		/* the leader last said that it holds that chunk */
	struct dp_chunk chunks[DP_CHUNK_SLOTS];
};

/** Slices that came before their turn, in the order of their positions: fetcher_reorder.c. */
struct dp_reorder_buffer {
	struct wire_records *slices; /* their bulk lies in `data` */
	uint32_t first;
	uint32_t end;
	uint32_t max;
	uint8_t *data;
	uint32_t used_bytes;
};

struct dp_fetcher {
	struct dp_client *client;
	struct dp_fetcher_config config;
	struct dp_leader_route route;
	uint32_t slot;
	uint64_t serial_first; /* of the first request of this fetcher */
	uint64_t request;      /* the current one; 0 none */
	qr_ns asked_ns;
	uint32_t wait_ms; /* for which the replica may hold that request */
	struct dp_rhythm rhythm;
	qr_ns heard_ns;	       /* the last progress */
	bool lost_loan;	       /* so the next request asks for the bytes themselves */
	uint32_t borrow_bytes; /* to ask for next, if the latest slice was lent; otherwise 0 */
	bool first_slice;      /* of the current request is still to come */
	bool progressed;       /* the current request has brought something new */
	bool last_known;       /* where the current answer ends */
	qr_offset last_end;
	qr_offset last_offset;	 /* of the answer's last slice */
	uint32_t last_piece_end; /* if that slice ends inside a record; otherwise 0 */

	struct dp_read_window window;
	qr_node window_node;	 /* whose round trip the window knows */
	bool is_repair;		 /* the current request asks for what the one before has lost */
	bool has_reserved;	 /* the limiter's time for the next request */
	uint64_t expected_bytes; /* in the current answer; 0: unknown */
	uint64_t arrived_bytes;	 /* of it */
	bool was_late;		 /* no answer has been complete since one was overdue */
	qr_ns pause_ns;		 /* between the bursts of the current answer */

	/* what was heard since the last record */
	qr_nodes leaderless; /* replicas that hear no leader */
	bool has_met_lag;    /* a replica lacked records */
	bool is_beyond_end;  /* the leader's log ends before `next` */
	bool is_blocked;     /* by an undecided transaction */
	bool asks_tail;	     /* a TAIL is under way, */
	qr_offset tail_for;  /* to check this offset */

	qr_offset next;
	qr_offset committed;
	qr_offset decided_end;
	qr_offset known_end; /* the highest end that any replica reported */
	qr_offset base_end;  /* no base that has served the fetcher ends later */
	qr_offset start;     /* that a refusal named; 0 none */
	bool paused;
	bool done;
	enum qr_error error;

	uint8_t *piece; /* the record at `next`, when it comes in pieces */
	enum wire_chunk_kind piece_kind;
	uint32_t piece_total;
	uint32_t piece_filled;
	struct dp_reorder_buffer early;
};

/** The room for one record. In a base, a plain record has gained a byte of flags. */
static inline size_t dp_fetcher_piece_bytes(const struct dp_fetcher_config *config)
{
	return (size_t)config->record_max_bytes + DP_PREFIX_BYTES + config->attributes;
}

/** Where a search for a time stands: time_search.c. */
struct dp_search {
	qr_offset start;
	qr_offset end;
	qr_offset low;
	qr_offset high;
	uint64_t time_ns;	 /* of the latest probe */
	qr_offset offloaded_end; /* the records before it are known to be only in the archive */
	qr_ns recalled_ns;	 /* when that last rose */
	bool may_lack_time; /* the question is for one record, and does not outwait the archive */
};

struct dp_pending {
	bool used;
	enum wire_type type; /* of the question */
	uint64_t request;
	struct dp_question question;
	struct dp_leader_route route;
	qr_ns deadline_ns;
	uint32_t cursor;  /* DESCRIBE: whom to ask next */
	uint32_t seed;	  /* DESCRIBE: who was asked last, */
	uint64_t counter; /* by this datagram */
	uint32_t refused; /* seeds, by bit: they are of another version or cluster */
	qr_nodes passed;  /* nodes that have answered once, and are locked out */
	bool searches;	  /* for a time: TAIL first, then READ */
	bool campaigns;
	bool confirms_level;
	struct dp_place place; /* of a direct question */
	qr_ns run_until_ns;    /* of a campaign */
	struct wire_describe describe;
	union {
		struct wire_campaign campaign;
		struct dp_search search;
		struct wire_check_in check_in;
		struct wire_cursor cursor_request;
		struct wire_heartbeat heartbeat;
		struct wire_members members;
		struct wire_path path;
		struct wire_step step;
		struct wire_undecided undecided;
	};
};

/** Producers and fetchers: scheduler.c. */
struct dp_scheduler {
	uint32_t producer_count;
	uint32_t busy_count;
	uint32_t served_first; /* among the busy ones, for fairness */
	struct dp_rtt rtt;     /* of all producers' chunks, from their first copy to their answer */
	qr_ns crowd_ns;	       /* is added to all producers' timers */
	uint32_t fetcher_end;  /* no slot from here on is taken */
	struct dp_producer *producers[DP_CLIENT_PRODUCERS_MAX];
	struct dp_producer *buckets[DP_BUCKETS]; /* by dp_scheduler_bucket */
	struct dp_fetcher *fetchers[DP_CLIENT_FETCHERS_MAX];
	qr_ns fetchers_due[DP_CLIENT_FETCHERS_MAX];
	struct dp_waitset *waitsets; /* a list */
	qr_ns waitsets_due;	     /* the earliest time at which one of them needs a turn */
};

struct dp_client {
	struct dp_client_config config;
	struct dp_channels *channels; /* NULL: everything travels in the open */
	bool is_barred;
	qr_ns now_ns;
	uint64_t wall_ns; /* at wall_at_ns */
	qr_ns wall_at_ns;
	uint64_t counter;
	uint64_t serial;
	struct qr_prng prng;
	struct dp_client_stats stats;

	uint32_t pending_end; /* no question from here on is used */
	struct dp_scheduler scheduler;
	struct dp_flows flows;
	struct dp_mailbox *mailboxes; /* a list */
	struct wire_endpoint nodes[QR_NODE_MAX + 1];
	qr_ns narrow_until_ns[QR_NODE_MAX + 1]; /* path_mtu.c */
	uint16_t route_bytes[QR_NODE_MAX + 1];	/* dp_client_set_route; 0: unknown */
	bool has_cells; /* all nodes take cells, and several CHUNKs in a datagram */
	struct wire_joins *joins;
	qr_ns read_rto_floor_ns;      /* the least time that a READ has for its answer */
	struct dp_sizing read_sizing; /* of all fetchers, because many live for one round trip */
	qr_ns read_rtt_ns;	      /* the shortest round trip that the latest fetcher knew */
	uint32_t read_record_bytes;   /* the average in the latest slice */
	struct dp_limiter read_limiters[QR_NODE_MAX + 1];
	uint64_t nodes_version;	  /* of the description that `nodes` last came from, */
	qr_node nodes_source;	  /* and its sender */
	uint32_t describe_cursor; /* the seed or node that answered a DESCRIBE last */
	bool is_refreshing_nodes; /* dp_client_refresh_nodes */
	uint64_t stale_hints;
	uint64_t nudges;     /* counts the coordinators' requests for a heartbeat */
	dp_locate_fn locate; /* NULL: routes keep the replicas that they began with */
	void *locate_context;
	qr_node step_leaders[DP_BUCKETS]; /* by group: the node that gets the next STEP */

	/* decoded messages: too large for every stack */
	struct wire_chunk_reply chunk_reply;
	struct dp_answer answer;

	struct dp_pending pending[]; /* DP_PENDING_MAX, or config.direct_max */
};

/** One call of poll: the caller's buffers, and how many are filled. */
struct dp_client_turn {
	struct dp_client *client;
	qr_ns now_ns;
	struct dp_client_tx *tx;
	unsigned count;
	unsigned max;
};

/** Begin a datagram in the next buffer. The turn must not be full. */
struct qr_writer dp_client_turn_begin(struct dp_client_turn *turn);
/** Send the datagram to a core of a node. Its buffer stays free if the channels hold it back. */
void dp_client_turn_send(struct dp_client_turn *turn, struct qr_writer *writer, qr_node node,
			 uint8_t core);
/**
 * The flow's datagram of CHUNKs, with room for `size_bytes` more within `max_bytes`. The turn must
 * not be full. The datagram leaves when the producers have had their turn.
 */
struct qr_writer *dp_client_turn_share(struct dp_client_turn *turn, struct dp_flow *flow,
				       size_t size_bytes, uint32_t max_bytes);
/** Finish that datagram now, if there is one. */
void dp_client_turn_end_shared(struct dp_client_turn *turn, struct dp_flow *flow);

static inline bool dp_client_turn_is_full(const struct dp_client_turn *turn)
{
	return turn->count == turn->max;
}

static inline struct dp_chunk *dp_producer_chunk(struct dp_producer *producer, uint64_t number)
{
	return &producer->chunks[number & (DP_CHUNK_SLOTS - 1)];
}

/**
 * True if the producer's datagrams are numbered, and its flow controls and repairs them. A leader
 * holds numbered chunks that come early. A relayed chunk that may lie behind a gap must not be
 * held: its client would be told that it was refused, and the leader could still append it.
 */
static inline bool dp_producer_has_receipts(const struct dp_producer *producer)
{
	return producer->flow != NULL && producer->flow->has_receipts &&
	       (producer->is_proven || !wire_session_is_relayed(producer->nonce));
}

/* scheduler.c */
/** The chain that has a group's producers with this wire_session_owner, among others. */
struct dp_producer **dp_scheduler_bucket(struct dp_scheduler *scheduler, qr_group group,
					 uint32_t owner);
/** Draw another nonce for a producer that the scheduler has. */
void dp_scheduler_renew_nonce(struct dp_scheduler *scheduler, struct dp_producer *producer);
void dp_scheduler_add_producer(struct dp_scheduler *scheduler, struct dp_producer *producer);
void dp_scheduler_remove_producer(struct dp_scheduler *scheduler, struct dp_producer *producer);
/** The producer has something to send. */
void dp_scheduler_wake(struct dp_scheduler *scheduler, struct dp_producer *producer);
/** @return false: there are too many. */
bool dp_scheduler_add_fetcher(struct dp_scheduler *scheduler, struct dp_fetcher *fetcher);
void dp_scheduler_remove_fetcher(struct dp_scheduler *scheduler, const struct dp_fetcher *fetcher);
/** After every change of the fetcher's timers. */
void dp_scheduler_renew(struct dp_scheduler *scheduler, const struct dp_fetcher *fetcher);
void dp_scheduler_poll(struct dp_scheduler *scheduler, struct dp_client_turn *turn);
qr_ns dp_scheduler_deadline(const struct dp_scheduler *scheduler);
/* time_search.c */
void dp_search_begin(struct dp_client *client, struct dp_pending *pending,
		     const struct wire_tail_reply *tail);
void dp_search_put(struct qr_writer *writer, const struct dp_pending *pending);
void dp_search_received(struct dp_client *client, struct dp_pending *pending, qr_node from,
			const struct wire_records *records);
/* producer.c */
/** dp_producer_create in the caller's memory. Returns false if the client has too many. */
bool dp_producer_init(struct dp_producer *producer, uint8_t *ring, struct dp_client *client,
		      const struct dp_producer_config *config);
void dp_producer_draw_nonce(struct dp_producer *producer);
bool dp_producer_close_chunk(struct dp_producer *producer);
void dp_producer_complete(struct dp_producer *producer);
void dp_producer_end(struct dp_producer *producer, enum qr_error error);
/* producer_conditions.c */
/** The FENCE that goes with the producer's SESSION_OPEN. */
struct wire_fence dp_conditions_request(const struct dp_producer *producer);
/** Judge a reply to SESSION_OPEN. Returns true if the reply needs no further handling. */
bool dp_conditions_intercept(struct dp_producer *producer, const struct wire_session_reply *reply);
/* producer_send.c */
void dp_producer_poll(struct dp_producer *producer, struct dp_client_turn *turn);
qr_ns dp_producer_deadline(const struct dp_producer *producer);
void dp_producer_rewind(struct dp_producer *producer, uint64_t number, bool lost);
/** The most that `allowed_bytes` grows to. */
uint32_t dp_producer_window_bytes(const struct dp_producer *producer);
/** After a change of the target, the state or what is in flight: charge the right flow. */
void dp_producer_charge(struct dp_producer *producer);
/** The piece's chunk; NULL if the piece no longer has to arrive. */
struct dp_chunk *dp_piece_chunk(const struct dp_chunk_piece *piece);
/** Send a piece to its producer's target. The turn is not full. */
void dp_piece_send(const struct dp_chunk_piece *piece, struct dp_client_turn *turn,
		   bool wants_receipt);
/* producer_reply.c */
void dp_producer_opened(struct dp_producer *producer, qr_node from,
			const struct wire_session_reply *reply);
void dp_producer_replied(struct dp_producer *producer, qr_node from,
			 const struct wire_chunk_reply *reply);
/* fetcher.c, fetcher_reorder.c */
void dp_fetcher_poll(struct dp_fetcher *fetcher, struct dp_client_turn *turn);
qr_ns dp_fetcher_deadline(const struct dp_fetcher *fetcher);
void dp_fetcher_received(struct dp_fetcher *fetcher, qr_node from,
			 const struct wire_records *records);
/** Deliver a slice, or keep it until its turn. Returns true if it was kept. */
bool dp_fetcher_take(struct dp_fetcher *fetcher, const struct wire_records *records);
/** An estimate of the bytes from the next record to the last hole between kept slices; 0: none. */
uint64_t dp_fetcher_lacking_bytes(const struct dp_fetcher *fetcher);
void dp_fetcher_end(struct dp_fetcher *fetcher, enum qr_error error);
/** The target cannot deliver the next record: ask another replica. */
void dp_fetcher_replica_failed(struct dp_fetcher *fetcher, enum qr_error error);
/* path_mtu.c */
#define DP_DATAGRAM_ANYWHERE 1452u /* fits a frame of 1500 bytes, with headers of IPv6 */
/** A timer ran out, and large datagrams to or from the node have not passed for `stall_ns`. */
void dp_path_stalled(struct dp_client *client, qr_node node, qr_ns stall_ns);
/** The largest datagram that passes between the client and the node in one frame. */
uint32_t dp_client_frame_bytes(const struct dp_client *client, qr_node node);
/** The same, but no more than the client's edge takes. */
uint32_t dp_client_datagram_max(const struct dp_client *client, qr_node node);
/** True if larger datagrams travel to and from the node in cells. */
bool dp_client_has_cells(const struct dp_client *client, qr_node node);
/** The most bytes for the producer's next datagram. */
uint32_t dp_producer_datagram_bytes(const struct dp_producer *producer);
/** The most bytes for a datagram of the next answer, like dp_flow_datagram_bytes. */
uint32_t dp_fetcher_datagram_bytes(const struct dp_fetcher *fetcher, uint32_t frame_bytes,
				   uint32_t max_bytes);

/* question.c */
/** NULL: no such question is under way. */
struct dp_pending *dp_pending_find(struct dp_client *client, enum wire_type type, uint64_t request);
void dp_pending_poll(struct dp_pending *pending, struct dp_client_turn *turn);
void dp_pending_end(struct dp_client *client, struct dp_pending *pending, enum qr_error error);
qr_ns dp_pending_deadline(const struct dp_pending *pending);
/**
 * There may be nodes that came or moved since the cluster was described: ask for them.
 * @param node  who is asked; 0: anybody.
 */
void dp_client_refresh_nodes(struct dp_client *client, qr_node node);
/** A node cannot serve this client: it is of another version or cluster. */
void dp_client_refused(struct dp_client *client, uint64_t counter, enum qr_error why);
/** A description. @param rest  what follows it in its datagram. */
enum qr_error dp_client_described(struct dp_client *client, qr_node from,
				  const struct wire_message *message, struct qr_reader *rest);
/** Another message that answers a question, or claims to. */
enum qr_error dp_client_answered(struct dp_client *client, qr_node from,
				 const struct wire_message *message, struct qr_reader *rest);

#endif
