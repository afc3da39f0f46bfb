/*
 * The parts of a consumer as its own files see them. Not for users.
 */
#ifndef DP_CLIENT_RECORDS_CONSUMER_H
#define DP_CLIENT_RECORDS_CONSUMER_H

#include "dataplane/client/machine/member.h"
#include "dataplane/client/machine/waitset.h"
#include "dataplane/client/quorate_groups.h"
#include "dataplane/client/records/handle.h"
#include "dataplane/client/records/merge.h"
#include "dataplane/client/records/seek.h"

/* Reads under way at once: a core of a node serves 64 of all its clients. */
#define DP_FETCHES_MAX 32u

/** A copy of one batch. The caller has not taken `count` records from `offset` and `at` on. */
struct dp_block {
	struct dp_block *next;
	uint64_t offset;
	uint64_t time_ns;
	uint32_t count;
	uint32_t at;
	uint32_t size_bytes;
	enum wire_chunk_kind kind;
	uint8_t bytes[];
};

/** One partition of a consumer. Its blocks hold the records from `next` to `fetched`. */
struct dp_inlet {
	struct quorate_consumer *consumer;
	uint32_t partition;
	struct dp_whereabouts whereabouts;
	uint64_t start; /* of the partition, as last heard */
	uint64_t end;
	uint64_t next;
	uint64_t fetched;
	uint64_t until; /* UINT64_MAX: it follows */
	uint64_t skipped;
	uint64_t since_ns; /* older records are left out */
	int error;	   /* which ends the consumer when the blocks are used up */
	bool is_asked;	   /* a question about its start is under way */
	bool is_loose;	   /* nothing is read yet, and retention may move the start */
	bool is_listed;	   /* in the merge, or the current one */
	bool is_hungry;	   /* it has no block, and more is to come */

	struct dp_block *first;
	struct dp_block *last;
	uint64_t queued_bytes;
	struct dp_partition_fetch *fetch; /* NULL none */
	bool has_filled_turn;		  /* its last fetch ended before the partition did */
	bool is_waiting;		  /* it is in the wait set */
	qr_ns silent_ns;		  /* its node has left the wait unanswered for this long */
	qr_ns rest_until_ns;		  /* no replica heard a leader: no fetch before this time */

	/* in a group */
	uint64_t tenure;       /* of the claim under which the inlet reads; 0: it has none */
	qr_offset former_next; /* the furthest that the caller read under earlier claims */
	bool is_revoked;       /* the inlet reads no more, and the caller may still mark */
	qr_offset taken;       /* the offset after the last record that the caller took */
	qr_offset settled;     /* transactions have committed all taken records before it */
	bool is_unmarked;      /* the inlet is in the consumer's list `unmarked` */
	struct dp_inlet *next_unmarked;
	uint32_t notices; /* that wait for the caller */
};

/** A machine that reads one partition for a while. */
struct dp_partition_fetch {
	struct dp_inlet *inlet;	    /* NULL: not in use */
	struct dp_fetcher *machine; /* at the start of its own mapping */
	size_t mapped_bytes;
	uint64_t taken_bytes;
	uint64_t probe_ns;
	bool is_turn; /* it ends at the replica's end, although more is wanted */
	bool is_paused;
	bool is_spoiled; /* it has dropped a batch, and so must drop the rest */
};

enum dp_consumer_phase { DP_PHASE_FINDING, DP_PHASE_ASKING, DP_PHASE_SEEKING, DP_PHASE_READING };

struct quorate_consumer {
	struct dp_handle handle;
	struct dp_consumer_settings settings;
	enum dp_consumer_phase phase;
	/*
	 * The Kafka gateway places the inlets itself and takes their blocks as they are stored. An
	 * inlet's error then ends only that inlet.
	 */
	bool is_relayed;
	uint8_t *scratch;	 /* for dp_kafka_records_open */
	uint64_t log_id;	 /* the group of partition 0, whose number is never used again */
	struct dp_inlet *inlets; /* in ascending order of partitions */
	uint32_t inlet_count;

	/* starting */
	uint32_t asked; /* inlets */
	uint32_t answered;
	struct dp_seek *seeks; /* one for each inlet */
	struct dp_seek_last last;

	/* fetching */
	struct dp_partition_fetch fetches[DP_FETCHES_MAX];
	uint32_t fetch_count;
	uint32_t bulk_count;	    /* of those, the ones that ask for a whole share at once */
	struct dp_waitset *waitset; /* with an entry for each inlet; NULL until one waits */
	uint32_t turn;		    /* the inlet that gets the next free fetch */
	uint32_t share_bytes;
	uint64_t held_bytes; /* of all blocks */
	qr_ns due_ns;

	/* taking */
	struct dp_merge merge; /* the inlets that have blocks */
	uint64_t place;	       /* in line, of the inlet that joined last */
	uint32_t hungry;
	struct dp_inlet *current;	/* the caller has taken a part of its first block */
	struct dp_block *spent;		/* the caller still borrows these */
	struct quorate_header *headers; /* of the records that the caller borrows */
	struct quorate_record record;	/* of quorate_consumer_next */

	/* in a group */
	struct dp_member *member;  /* NULL: the consumer has no group, or has not found its log */
	uint64_t changes;	   /* of the member, that the inlets have followed */
	struct dp_inlet *unmarked; /* a list of the inlets that gave records in the last call */
	uint32_t notice_count;	   /* of inlets that have notices */
	bool has_revoked;	   /* an inlet may wait for its handover */
	bool is_current;	   /* dp_member_is_current, as last checked */
	bool has_lost;		   /* uncommitted records, since the last commit */
	bool has_dropped; /* a partition with unmarked records, since the last transaction */
	struct quorate_transactor *transactor; /* that commits its offsets now; NULL: none */
};

static inline uint64_t dp_block_cost(const struct dp_block *block)
{
	return sizeof(*block) + block->size_bytes;
}

/* consumer.c */
/** Bring the merge up to date after an inlet's blocks, progress or error have changed. */
void dp_inlet_review(struct dp_inlet *inlet);

/** Free the first block of a relayed consumer's inlet. */
void dp_inlet_drop_block(struct dp_inlet *inlet);
/** Forget the records that the caller has not taken, and read no more. End the fetches first. */
void dp_inlet_empty(struct dp_inlet *inlet);
/** Advance everything that the consumer does. Not from a completion. */
void dp_consumer_serve(void *context);

/* consumer_group.c */
/** Become a member, once the inlets exist. Errors: NO_MEMORY. */
int dp_share_join(struct quorate_consumer *consumer);
/** Give the member its turn, and make the inlets follow its claims. */
void dp_share_serve(struct quorate_consumer *consumer, qr_ns now_ns);
/** The caller wants more records: mark the earlier ones, and keep the lease alive. */
void dp_share_resume(struct quorate_consumer *consumer, bool may_poll);
/**
 * If the caller has marked all records that it took, also mark the aborted or deleted ones after
 * them. The caller never gets those, so it cannot mark them.
 */
void dp_share_pass_gap(struct dp_inlet *inlet);
/** Hand over the revoked partitions, unless the caller has yet to hear of them. */
void dp_share_hand_over(struct quorate_consumer *consumer);
/** Take one of the waiting notices. */
void dp_share_take_notice(struct quorate_consumer *consumer, struct quorate_record *ret_record);

/** What a transaction would commit in a partition. Returns false if there is nothing. */
bool dp_share_claim(const struct quorate_consumer *consumer, uint32_t partition,
		    struct wire_claim *ret_claim);
/** The transaction with that claim has ended with `error`. */
void dp_share_end_transaction(struct quorate_consumer *consumer, uint32_t partition,
			      const struct wire_claim *claim, int error);
/** Return the records after the marks again. */
void dp_share_rewind(struct quorate_consumer *consumer);

/* transaction_parts.c */
void dp_transaction_forget_consumer(struct quorate_transactor *transactor,
				    const struct quorate_consumer *consumer);

/* consumer_start.c */
/** Continue to find the log and where each partition starts. Not from a completion. */
void dp_inlets_start(struct quorate_consumer *consumer);
/** Forget the questions under way. A consumer that is still asking will ask all of them again. */
void dp_inlets_cancel(struct quorate_consumer *consumer);
/** Retention has deleted the records below inlet->start: skip them, or fail. */
void dp_inlet_pass_deleted(struct dp_inlet *inlet);

/* consumer_fetch.c */
/** End the fetches that are over, and resume those that have room. Not from a completion. */
void dp_fetches_collect(struct quorate_consumer *consumer, qr_ns now_ns);
/** Start fetches for the inlets that want one, in turn. Not from a completion. */
void dp_fetches_start(struct quorate_consumer *consumer, qr_ns now_ns);
/** End all fetches and waits. */
void dp_fetches_end(struct quorate_consumer *consumer);
/** What delays the consumer that is `context`, as dp_task.trouble reports it. */
int dp_fetches_trouble(void *context);

#endif
