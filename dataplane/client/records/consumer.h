/*
 * The parts of a consumer as its own files see them. Not for users.
 */
#ifndef DP_CLIENT_RECORDS_CONSUMER_H
#define DP_CLIENT_RECORDS_CONSUMER_H

#include "dataplane/client/internal/kafka_batch.h"
#include "dataplane/client/protocol/member.h"
#include "dataplane/client/quorate_groups.h"
#include "dataplane/client/records/handle.h"
#include "dataplane/client/records/merge.h"
#include "dataplane/client/records/seek.h"

/** A partition that a consumer reads. Its queue holds the records from `next` to `at.fetched`. */
struct dp_source {
	struct quorate_consumer *consumer;
	uint32_t partition;
	struct dp_queue *queue;
	struct dp_fetch_position at; /* its error stops the consumer when the queue is empty */
	uint64_t next;
	uint64_t first_end; /* of the partition, when the consumer started */
	bool is_asked;	    /* a question about its start is under way */
	bool is_listed;	    /* in the merge, or the current one */
	bool is_starved;    /* it is not listed, and more is to come */
	uint64_t time_ns;   /* of its next record, when it was listed */

	/* in a group */
	uint64_t tenure;       /* of the claim under which the source reads; 0: it has none */
	qr_offset former_next; /* the furthest that the caller read under earlier claims */
	bool is_revoked;       /* the source reads no more, and the caller may still mark */
	qr_offset taken;       /* the offset after the last record that the caller took */
	qr_offset settled;     /* transactions have committed all taken records before it */
	bool is_unmarked;      /* the source is in the consumer's list `unmarked` */
	struct dp_source *next_unmarked;
	uint32_t notices; /* that wait for the caller */
};

enum dp_consumer_phase {
	DP_PHASE_FINDING,
	DP_PHASE_ASKING,
	DP_PHASE_SEEKING,
	DP_PHASE_COUNTING, /* the consumer itself takes the records of a window (seek.h) */
	DP_PHASE_READING,
};

struct quorate_consumer {
	struct dp_handle handle;
	struct dp_consumer_settings settings;
	enum dp_consumer_phase phase;
	struct dp_prefetcher *prefetcher;
	qr_ns due_ns;
	uint64_t log_id;	   /* the group of partition 0, whose number is never used again */
	struct dp_source *sources; /* in ascending order of partitions */
	uint32_t source_count;

	/* starting */
	uint32_t asked; /* sources */
	uint32_t answered;
	struct dp_seek *seeks; /* one for each source */
	struct dp_seek_last last;
	bool (*counts)(const void *context, const struct quorate_record *record); /* NULL: all do */
	const void *counts_context;
	const uint64_t *ends; /* by partition, from dp_admin_end_before; or NULL */

	/* taking */
	struct dp_merge merge; /* the sources that have batches, or whose queues are deferred */
	uint64_t place;	       /* in line, of the source that joined last */
	uint32_t starved;
	struct dp_source *current; /* the caller has taken a part of its first batch */
	struct dp_read_batch rest; /* of that batch */
	bool is_kafka;		   /* that batch's records come from `kafka` */
	struct dp_kafka_records kafka;
	uint8_t *scratch; /* the decompressed batches whose records the caller borrows */
	size_t scratch_bytes;
	bool refuses_large;
	bool was_refused;		/* the next record's batch or headers are large */
	struct quorate_header *headers; /* of the records that the caller borrows */
	size_t header_room;
	struct quorate_record record; /* of quorate_consumer_next */

	/* in a group */
	struct dp_member *member;   /* NULL: the consumer has no group, or has not found its log */
	uint64_t changes;	    /* of the member, that the sources have followed */
	struct dp_source *unmarked; /* a list of the sources that gave records in the last call */
	uint32_t notice_count;	    /* of sources that have notices */
	bool has_revoked;	    /* a source may wait for its handover */
	bool is_current;	    /* dp_member_is_current, as last checked */
	bool has_lapsed;  /* the sources have given up their claims until the lease is renewed */
	bool has_lost;	  /* uncommitted records, since the last commit */
	bool has_dropped; /* a partition with unmarked records, since the last transaction */
	bool has_failed;  /* a transaction has failed without the offsets of taken records */
	bool has_read_on; /* the caller has asked for more records since that failure */
	struct quorate_transactor *transactor;	  /* that commits its offsets now; NULL: none */
	const struct quorate_transactor *partner; /* that asked for them last; NULL: none */
};

/* consumer.c */
/** Bring the merge up to date after a source's batches, progress or error have changed. */
void dp_source_review(struct dp_source *source);
/** Forget the records that the caller has not taken, and read no more. */
void dp_source_empty(struct dp_source *source);
/** Forget the records that the caller has not taken, and fetch again from `next`. */
void dp_source_read_again(struct dp_source *source);
/** Take the next record for the consumer's own use. Returns false if none is ready. */
bool dp_consumer_take_own(struct quorate_consumer *consumer, struct quorate_record *ret_record);
/** Advance everything that the consumer does. Not from a completion. */
void dp_consumer_serve(void *context);
/** Continue at the positions, if the consumer's error is one that may pass. */
void dp_consumer_retry(struct quorate_consumer *consumer);

/* consumer_group.c */
/** Become a member, once the sources exist. Errors: NO_MEMORY. */
int dp_share_join(struct quorate_consumer *consumer);
/** Give the member its turn, and make the sources follow its claims. */
void dp_share_serve(struct quorate_consumer *consumer, qr_ns now_ns);
/** The caller wants more records: mark the earlier ones, and keep the lease alive. */
void dp_share_resume(struct quorate_consumer *consumer, bool may_poll);
/**
 * If the caller has marked all records that it took, also mark the aborted or deleted ones after
 * them. The caller never gets those, so it cannot mark them.
 */
void dp_share_pass_gap(struct dp_source *source);
/** Hand over the revoked partitions, unless the caller has yet to hear of them. */
void dp_share_hand_over(struct quorate_consumer *consumer);
/** When the member has work, or its lease lapses, if nothing arrives. */
qr_ns dp_share_deadline(const struct quorate_consumer *consumer);
/** If the lease has lapsed, report all partitions as lost. Only in a call that takes notices. */
void dp_share_check_lease(struct quorate_consumer *consumer);
/** Let a member that has failed ask again. */
void dp_share_retry(struct quorate_consumer *consumer);
/** Take one of the waiting notices. */
void dp_share_take_notice(struct quorate_consumer *consumer, struct quorate_record *ret_record);

/** What a transaction would commit in a partition. Returns false if there is nothing. */
bool dp_share_claim(const struct quorate_consumer *consumer, uint32_t partition,
		    struct wire_claim *ret_claim);
/** The transaction with that claim has ended with `error`. */
void dp_share_end_transaction(struct quorate_consumer *consumer, uint32_t partition,
			      const struct wire_claim *claim, int error);
/** Tell the client's consumers that a transaction has failed, or that its transactor closes. */
void dp_share_note_failure(struct quorate_client *client,
			   const struct quorate_transactor *transactor, bool closes);
/** Return the records after the marks again. */
void dp_share_rewind(struct quorate_consumer *consumer);

/* transaction_parts.c */
void dp_transaction_forget_consumer(struct quorate_transactor *transactor,
				    const struct quorate_consumer *consumer);

/* consumer_start.c */
/** Continue to find the log and where each partition starts. Not from a completion. */
void dp_sources_start(struct quorate_consumer *consumer);
/** Forget the questions under way. A consumer that is still asking will ask all of them again. */
void dp_sources_cancel(struct quorate_consumer *consumer);

#endif
