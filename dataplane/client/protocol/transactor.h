/*
 * A transactor: it runs one transaction at a time (docs/formats/transactions.md). Pure, and built
 * on the machine's producers and questions (machine.h).
 *
 * The owner calls dp_transactor_turn after its own calls, after the client has received, and when
 * the deadline has passed, but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_PROTOCOL_TRANSACTOR_H
#define DP_CLIENT_PROTOCOL_TRANSACTOR_H

#include "dataplane/client/internal/resolver.h"

struct dp_participant_config {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	uint32_t record_max_bytes;
	uint32_t log_max_bytes; /* as for dp_producer_allow; the owner keeps it current */
	bool shares_path;	/* as in struct dp_producer_config */
};

/** A committed part that its participant must keep until all participants have their marks. */
struct dp_kept_part {
	uint64_t number;
	uint64_t mark_end; /* the producer's sequence after the mark; UINT64_MAX: it is not sent */
	bool is_marked;	   /* the mark is acknowledged, so it is durable */
};

/** The transactor's way into one partition. It outlives transactions. */
struct dp_participant {
	/* The owner may set these after dp_transactor_enlist, while `has_chunks` is false. */
	qr_offset expected;   /* WIRE_ANY_OFFSET: no condition */
	uint64_t fence_epoch; /* 0: the fence must not be held */
	/* The owner may set this until the commit. */
	struct wire_claim claim;

	/* the present or latest transaction */
	bool is_enlisted;
	bool is_bound; /* it has opened a session for this transaction */
	bool has_chunks;
	bool has_joined; /* the partition has accepted the first chunk */
	bool has_voted;	 /* yes */
	bool has_refused;
	uint64_t record_count;
	qr_offset first_offset;	 /* of its records; WIRE_ANY_OFFSET until one is durable */
	uint64_t first_sequence; /* of its chunks */
	uint64_t prepare_end;	 /* the sequence after its last chunk; 0: that is not queued */
	uint32_t staged_at;	 /* where the records in `staged` begin that are in no chunk yet */
	uint32_t staged_end;
	uint8_t *staged; /* enlisting clears the fields before this one */

	/* earlier transactions */
	struct wire_transaction_id owed; /* whose mark is not queued yet; number 0: none */
	bool owes_commit;
	uint32_t kept_count;
	struct dp_kept_part kept[WIRE_FORGETS_MAX];
	qr_ns forget_ns; /* then the kept parts are forgotten by a chunk of their own */

	struct dp_transactor *transactor;
	struct dp_participant_config config;
	bool has_session; /* `producer` is in use */
	struct dp_producer *producer;
	uint8_t *ring;
	bool is_active; /* it is in the transactor's list */
	struct dp_participant *next_active;
};

struct dp_transactor_config {
	qr_ns timeout_ns;	  /* of each chunk and question */
	uint32_t open_timeout_ms; /* 1 to WIRE_OPEN_MAX_MS */
	uint32_t stream_bytes;	  /* a transaction with more staged records streams them */
	/* NULL, or a function that learns the offsets of each acknowledged chunk with records. */
	void (*on_stored)(const struct dp_participant *participant, qr_offset offset,
			  uint32_t count);
};

enum dp_transactor_phase {
	DP_TRANSACTOR_IDLE, /* `error` is the result of the latest transaction, or of naming */
	DP_TRANSACTOR_NAMING,
	DP_TRANSACTOR_OPEN,
	DP_TRANSACTOR_COMMITTING, /* it waits for its sessions, and for streamed records */
	DP_TRANSACTOR_PREPARING,  /* it waits for the votes */
	DP_TRANSACTOR_DOUBTING,	  /* a vote is unknown, so `resolution` asks for the verdict */
};

struct dp_transactor {
	struct dp_client *client;
	struct dp_transactor_config config;
	enum dp_transactor_phase phase;
	/* QR_OK: committed. QR_IN_DOUBT: not known. Any other: aborted, for this cause. */
	enum qr_error error;
	const struct dp_participant *culprit; /* of that error; may be NULL */

	struct wire_transaction_id id; /* of the present or latest transaction */
	/* After the begin, an owner without a name may set an idempotency key: wire_key_claim. */
	struct wire_claim key;
	enum qr_error key_refusal; /* the home's vote on that key's chunk */
	bool is_streaming;
	bool is_pinned; /* the id is known outside, so the home must keep its session */
	bool is_spent;	/* the outcome must stay known, so the next id has another transactor */
	uint32_t staged_bytes;
	uint32_t count;
	struct dp_participant *participants[WIRE_PARTICIPANTS_MAX]; /* the home first */
	struct dp_participant *active; /* a list of those that need turns */
	uint64_t unmarked;	       /* earlier commits than this number have all their marks */
	struct dp_resolution resolution;
	qr_ns served_ns;
	qr_ns due_ns; /* when dp_transactor_turn has work, if nothing arrives */

	struct dp_participant *keeper; /* of the name; NULL: there is no name */
	struct wire_claim holder;
	qr_index seen; /* for the next write of the name's cursor */
	bool is_asking;
};

void dp_transactor_init(struct dp_transactor *transactor, struct dp_client *client,
			const struct dp_transactor_config *config);
/** NULL when the arena only measures. */
struct dp_participant *dp_participant_create(struct qr_arena *arena,
					     struct dp_transactor *transactor,
					     const struct dp_participant_config *config);
/** The participant must not be enlisted. The nodes finish what it leaves undone. */
void dp_participant_remove(struct dp_participant *participant);
/**
 * True if an enlisted participant can take no records and no conditions in this transaction. That
 * is a home which had neither when the transaction was pinned or began to stream.
 */
bool dp_participant_is_guest(const struct dp_participant *participant);

void dp_transactor_turn(struct dp_transactor *transactor, qr_ns now_ns);
/** True if all marks are durable, and all finished parts are forgotten or left to the nodes. */
bool dp_transactor_is_settled(const struct dp_transactor *transactor);
/** Forget the finished parts as soon as possible, instead of with the next transaction. */
void dp_transactor_settle(struct dp_transactor *transactor);

/** In the phase IDLE: take a name of at most 62 bytes, which `keeper`'s partition keeps. */
void dp_transactor_take_name(struct dp_transactor *transactor, struct dp_participant *keeper,
			     const char *name);
/** In the phase IDLE. @param time_ns  since 1970; it only makes ids sort by time. */
void dp_transactor_begin(struct dp_transactor *transactor, uint64_t time_ns);

/* The following calls need the phase OPEN. A failure may end that phase in any turn. */

/** Add a participant, unless it is enlisted. Errors: QR_TOO_LARGE  there are too many. */
QR_MUST_USE enum qr_error dp_transactor_enlist(struct dp_transactor *transactor,
					       struct dp_participant *participant);
/** Stage a record of an enlisted participant. Errors: QR_AGAIN  after a turn; QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_transactor_add(struct dp_transactor *transactor,
					    struct dp_participant *participant,
					    const struct wire_record *record);
/** Stream the staged records, and all later ones. Returns true once all are durable. */
bool dp_transactor_flush(struct dp_transactor *transactor);
/** Returns true once `id` may be given to others. The transaction must have a participant. */
bool dp_transactor_pin(struct dp_transactor *transactor);
void dp_transactor_commit(struct dp_transactor *transactor);
/** In any phase: stop with this error, or with QR_IN_DOUBT if the commit may still succeed. */
void dp_transactor_abort(struct dp_transactor *transactor, enum qr_error cause);

#endif
