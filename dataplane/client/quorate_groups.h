/*
 * libquorate: consumer groups. The conventions of quorate_records.h apply.
 *
 * A consumer with the setting `group` is a member of that group. The members share the log's
 * partitions, resume at the group's committed offsets, and take over from a member that dies.
 *
 *   group               its name: 1 to 63 letters, digits, '.', '_' and '-'
 *   commit              "auto" (default): taking records marks those of earlier calls as processed.
 *                       "explicit": only quorate_consumer_mark does
 *   commit_interval_ms  how often the consumer commits its marks in the background; 1000
 *   lease_ms            a member that does not poll for so long is replaced; 10000
 *   notices             "yes": the consumer reports its changing partitions, as described below
 *
 * `from` ("start" or "end") and `since_ns` say where a partition without a committed offset starts.
 * But a group that exists already reads partitions that were added to the log from their start.
 * partitions, offsets, last, until and order=time do not combine with a group. Without `follow`, a
 * member ends when it has read its share up to the ends that those partitions had when it got them.
 * quorate_consumer_position covers all partitions of the log; `error` is QUORATE_NOT_FOUND for
 * those that the member does not hold.
 *
 * A member commits its marks before it hands a partition over. While the program has unmarked
 * records or a notice of that partition, the handover waits for the next call that takes records.
 */
#ifndef QUORATE_GROUPS_H
#define QUORATE_GROUPS_H

#include "quorate_records.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * A notice is a record with one of these flags, `partition`, `offset`, a `count` of 0 and nothing
 * else. One call of quorate_consumer_fetch returns either notices or records.
 */
/** The member now holds the partition, and reads it from `offset`. */
#define QUORATE_NOTICE_GAINED 0x100u
/** The next call that takes records hands the partition over. Mark what you have processed. */
#define QUORATE_NOTICE_REVOKED 0x200u
/**
 * The member has lost the partition without a handover, or could not renew its lease. It had read
 * up to `offset`.
 */
#define QUORATE_NOTICE_LOST 0x400u
#define QUORATE_NOTICES (QUORATE_NOTICE_GAINED | QUORATE_NOTICE_REVOKED | QUORATE_NOTICE_LOST)

/**
 * Mark a partition's records before `next` as processed. Does not block. Marks only move forward.
 * Errors: FENCED: the member does not hold the partition, or has lost it since it returned those
 *         records; OUT_OF_RANGE: it has not returned them; CONFIG: the consumer has no group.
 */
QUORATE_API int quorate_consumer_mark(struct quorate_consumer *consumer, uint32_t partition,
				      uint64_t next);
/**
 * Commit the marks now, and wait until they are durable. With commit=auto, the call first marks all
 * records that the consumer has returned.
 * Errors: AGAIN, INTERRUPTED: repeat the call; CONFIG; those of quorate_consumer_next. FENCED:
 *         since the last call, the member has lost a partition with uncommitted records, which the
 *         group will read again. The other marks are committed, and the consumer continues.
 */
QUORATE_API int quorate_consumer_commit(struct quorate_consumer *consumer, int timeout_ms);
/**
 * Commit as above and leave the group, so that the other members take over at once. The consumer
 * returns no more records. After quorate_consumer_close alone, they wait for the lease to end.
 */
QUORATE_API int quorate_consumer_leave(struct quorate_consumer *consumer, int timeout_ms);

/* ---- operating groups: these calls block; the client's timeout applies to each step ---- */

/** Where a group stands in one partition. */
struct quorate_group_offset {
	size_t size;
	const char *group;
	uint32_t partition;
	uint32_t members;	 /* live members of the whole group */
	uint64_t member;	 /* the id of the member that claimed the partition; 0: released */
	uint64_t offset;	 /* committed: the next record that the group processes */
	uint64_t start;		 /* the partition's first kept offset; may lie beyond `offset` */
	uint64_t end;		 /* one past its last committed record */
	uint64_t commit_time_ns; /* of the last commit or claim, since 1970 */
	uint64_t next_time_ns; /* append time of the oldest unprocessed record; 0: none is known */
};

/** The `member` of a partition while Kafka's clients are the group's members. */
#define QUORATE_MEMBER_KAFKA UINT64_MAX

typedef void (*quorate_group_offset_fn)(void *user, const struct quorate_group_offset *offset);

/**
 * Report the offsets of one group, or with NULL of all groups of the log, ordered by group and
 * partition. A partition that a group has never claimed has no offset. `each` runs after the last
 * answer has come, and its argument is borrowed until it returns.
 * A partition that fails gives the call its error, but `each` still gets the offsets of the others,
 * unless 32 have failed before. If partition 0 fails, `members` is 0.
 * Errors: NOT_FOUND: no such log; CONFIG, DENIED, NO_QUORUM, TIMED_OUT, UNSUPPORTED, NO_MEMORY.
 */
QUORATE_API int quorate_group_offsets(struct quorate_client *client, const char *log,
				      const char *group, quorate_group_offset_fn each, void *user);
/**
 * Commit `offsets[i]` in `partitions[i]`, forwards or backwards, for a group without live members.
 * This creates the group if need be. After an error, some of the partitions may have changed.
 * Errors: as above; LOCKED: the group has live members; OUT_OF_RANGE: an offset lies beyond the
 *         end; TOO_LARGE: the partition has no room for another group.
 */
QUORATE_API int quorate_group_commit(struct quorate_client *client, const char *log,
				     const char *group, const uint32_t *partitions,
				     const uint64_t *offsets, size_t count);
/** Delete the offsets of a group without live members. Errors: as above; NOT_FOUND: it has none. */
QUORATE_API int quorate_group_delete(struct quorate_client *client, const char *log,
				     const char *group);

#ifdef __cplusplus
}
#endif

#endif
