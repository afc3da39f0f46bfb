/*
 * libquorate: write and read whole logs, with keys, headers and timestamps.
 *
 *	error = quorate_writer_open(client, "orders", NULL, &writer);
 *	error = quorate_writer_send(writer, QUORATE_RECORD(.key = "ada", .key_bytes = 3,
 *		.value = "paid", .value_bytes = 4), -1, NULL);
 *	error = quorate_writer_flush(writer, -1);
 *
 *	error = quorate_consumer_open(client, "orders", QUORATE_LIST("last", "10"), &consumer);
 *	while ((error = quorate_consumer_next(consumer, -1, &record)) == QUORATE_OK && record)
 *		fwrite(record->value, 1, record->value_bytes, stdout);
 *
 * Calls return QUORATE_OK or another enum quorate_error, and write outputs on QUORATE_OK only.
 * After any error but AGAIN and INTERRUPTED, quorate_reason names the cause and the next step.
 *
 * Waiting: timeout_ms is 0 for no wait, and -1 for no bound. A call whose time is over returns
 * QUORATE_AGAIN, and a signal ends a wait with QUORATE_INTERRUPTED. Neither loses anything: repeat
 * the call. TIMED_OUT and NO_QUORUM mean that the cluster did not serve a partition within the
 * client's timeout. A later call tries again, but one with timeout 0 may get the same error for
 * 100 ms. Opening never waits, so a later call reports a log that does not exist.
 *
 * A writer or consumer looks for its log anew, and then stays with it: if the log is deleted, it
 * fails with UNKNOWN_GROUP, even if another log takes the name. Open a new one.
 *
 * Event loops: a call with timeout 0 neither sends nor receives. When quorate_fd is readable or
 * quorate_next_timeout has passed, call quorate_poll(client, 0), and then the calls below until
 * they return AGAIN. Ask quorate_next_timeout anew after them.
 *
 * Settings are a list of texts: name, value, name, value, ..., NULL. A NULL list or an empty value
 * means the default. Numbers are decimal, and switches are "yes" or "no".
 *
 * Structures begin with their size, as those of quorate_service.h do: zero them, and set `size` to
 * their sizeof. In an array, the `size` of the first element counts for all.
 *
 * Threads: writers and consumers belong to their client, which one thread may use at a time.
 * quorate_close closes them. They allocate memory as they need it, up to their stated limits.
 */
#ifndef QUORATE_RECORDS_H
#define QUORATE_RECORDS_H

#include "quorate.h"

#ifdef __cplusplus
extern "C" {
#endif

#ifndef __cplusplus
#ifndef QUORATE_SIZED
#define QUORATE_SIZED(type, ...) (&(struct type){.size = sizeof(struct type), __VA_ARGS__})
#endif
#ifndef QUORATE_LIST
#define QUORATE_LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#endif
#define QUORATE_RECORD(...) QUORATE_SIZED(quorate_record, __VA_ARGS__)
#endif

/* ---- records ---- */

/** This structure never grows. Names may repeat, and have no final NUL. */
struct quorate_header {
	const char *name;
	size_t name_bytes;
	const void *value;
	size_t value_bytes;
};

/** For a writer: use `partition`, whatever the key is. A consumer never sets this flag. */
#define QUORATE_RECORD_PARTITION 1u
/** From a consumer: `value` is one producer's batch, verbatim, that takes `count` offsets. */
#define QUORATE_RECORD_OPAQUE 2u
/** A writer stores the record at `offset`, or not at all. See quorate_writer_send_many. */
#define QUORATE_RECORD_OFFSET 4u

/** An empty value with a header of this name deletes its key from a compacted log. */
#define QUORATE_TOMBSTONE "quorate.tombstone"

struct quorate_record {
	size_t size;
	const void *value;
	size_t value_bytes;
	const void *key; /* NULL: none, which differs from an empty key */
	size_t key_bytes;
	const struct quorate_header *headers;
	size_t header_count;
	uint64_t timestamp_ns; /* of the producer's choice, since 1970; 0: none */
	uint32_t flags;
	uint32_t partition;

	/* A consumer sets these. A writer ignores them, except with QUORATE_RECORD_OFFSET. */
	uint64_t offset;
	uint64_t append_time_ns; /* the cluster's, since 1970 */
	uint64_t count;		 /* 1, unless the record is opaque */
};

/** The partition of a key, as Kafka's default partitioner computes it. 0 if partitions is 0. */
QUORATE_API uint32_t quorate_key_partition(const void *key, size_t key_bytes, uint32_t partitions);

/* ---- writing ---- */

struct quorate_writer;

/** What became of one record. Results of one partition come in the order of sending. */
struct quorate_result {
	size_t size;
	uint64_t sequence; /* of quorate_writer_send */
	uint64_t offset;   /* OK: where the record is durable; CONFLICT: the partition's end */
	uint32_t partition;
	int32_t error;
	uint64_t in_doubt;   /* after an error. 1: the record may be in the log; 0: it is not */
	uint64_t batch_left; /* results that follow at once, of records stored together with it */
};

/**
 * Begin to write to a log. The writer opens a session with a partition at its first record.
 *
 *   results           which results wait for quorate_writer_results: "errors" (default) or "all"
 *   buffer_bytes      for unanswered records of all partitions together; 33554432
 *   pending_records   unanswered records and waiting results together; 262144
 *   record_max_bytes  key, headers and value together; 33619968. The log's limit applies too
 *   window_chunks, window_bytes
 *                     for each partition, as in struct quorate_producer_options
 *   epoch             of an election or a fence: the log takes the records only while that epoch
 *                     holds its fence. The log must have one partition
 *
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_writer_open(struct quorate_client *client, const char *log,
				    const char *const *settings,
				    struct quorate_writer **ret_writer);
/** Abandon the records without a result: flush first. NULL is fine. Does not block. */
QUORATE_API void quorate_writer_close(struct quorate_writer *writer);

/**
 * Copy a record into the writer, waiting for room if need be. The next call that polls or waits
 * sends it, so flush or poll before a pause. Its partition is the explicit one, else that of its
 * key, else the next in turn that has not failed.
 *
 * @param ret_sequence  its number in this writer, from 0; NULL is fine.
 * Errors, after which the writer has not taken the record: AGAIN, INTERRUPTED; NOT_FOUND: no such
 *         log or partition; TOO_LARGE; CONFIG: the record is invalid; BUSY: pending_records is
 *         reached, so take results; NO_MEMORY; the error with which its partition has failed.
 */
QUORATE_API int quorate_writer_send(struct quorate_writer *writer,
				    const struct quorate_record *record, int timeout_ms,
				    uint64_t *ret_sequence);
/**
 * Send records in order, until one fails. Their sequences follow each other, unless a
 * quorate_result_fn sends in between.
 *
 * If the first record has QUORATE_RECORD_OFFSET, all are one conditional batch for its partition,
 * which must be explicit unless the log has only one. The writer takes all of them or none. The
 * log stores all, from that record's `offset` on, or none: then they fail with CONFLICT. The batch
 * counts as one record against record_max_bytes, with 5 more bytes for each record. A batch that
 * continues the offsets of the previous one is pipelined; any other waits for the pending records.
 *
 * @param ret_taken  how many the writer took; written after an error too.
 * Errors: of quorate_writer_send, for records[*ret_taken].
 */
QUORATE_API int quorate_writer_send_many(struct quorate_writer *writer,
					 const struct quorate_record *records, size_t count,
					 int timeout_ms, size_t *ret_taken);
/**
 * Wait until every record has its result.
 * Errors: AGAIN, INTERRUPTED; else the error of the first partition that failed.
 */
QUORATE_API int quorate_writer_flush(struct quorate_writer *writer, int timeout_ms);

/**
 * Take up to `max` waiting results, waiting for the first. The errors among those of one call are
 * of one partition, and quorate_reason names their cause.
 *
 * @param ret_results  set the `size` of the first element.
 * @param ret_count    0: no result waits, and no record is pending.
 * Errors: AGAIN, INTERRUPTED, CONFIG.
 */
QUORATE_API int quorate_writer_results(struct quorate_writer *writer,
				       struct quorate_result *ret_results, size_t max,
				       int timeout_ms, size_t *ret_count);

/** Runs inside any call that polls. It may call nothing of this client but sends with timeout 0. */
typedef void (*quorate_result_fn)(void *user, const struct quorate_result *result);

/** From now on pass every result to `on_result`, and keep none. NULL: keep them again. */
QUORATE_API void quorate_writer_on_result(struct quorate_writer *writer,
					  quorate_result_fn on_result, void *user);

/**
 * A partition that fails gives all its pending records the error, and refuses further records, so
 * that none overtakes a failed one. The other partitions continue. This call lets failed partitions
 * take records again, in new sessions. A record in doubt may be stored twice if you send it again.
 */
QUORATE_API void quorate_writer_resume(struct quorate_writer *writer);

/**
 * Take a partition's fence. From then on the partition refuses all other writers with FENCED, until
 * one of them takes or lifts the fence in turn; that refuses this writer. The fence has no lease,
 * and outlives the writer. The call first waits for the partition's pending records.
 *
 * If the partition has no fence yet, this also needs the right `trim` or `admin`, as a lift does.
 *
 * @param ret_epoch  grows with every change of the fence; NULL is fine.
 * @param ret_end    one past the last record of the earlier writers; NULL is fine.
 * Errors: AGAIN, INTERRUPTED: repeat the call; NOT_FOUND, NO_MEMORY. Any other fails the partition,
 *         and the writer holds no fence: DENIED, NO_QUORUM, TIMED_OUT; UNSUPPORTED: an old node.
 */
QUORATE_API int quorate_writer_fence(struct quorate_writer *writer, uint32_t partition,
				     int timeout_ms, uint64_t *ret_epoch, uint64_t *ret_end);
/** Lift a partition's fence, even another writer's, so that all may write. Errors: as above. */
QUORATE_API int quorate_writer_lift_fence(struct quorate_writer *writer, uint32_t partition,
					  int timeout_ms);

/** Records that the writer took and that have no result yet. */
QUORATE_API uint64_t quorate_writer_pending(const struct quorate_writer *writer);
/**
 * How many partitions the writer uses. That follows the log when partitions are added, unless the
 * writer has used a fence or an expected offset.
 * Errors: AGAIN, INTERRUPTED, NOT_FOUND, DENIED, TIMED_OUT.
 */
QUORATE_API int quorate_writer_partitions(struct quorate_writer *writer, int timeout_ms,
					  uint32_t *ret_count);

/* ---- reading ---- */

struct quorate_consumer;

/**
 * Begin to read a log. Each partition's records come in order, and partitions take turns.
 *
 *   partitions        such as "0,2,5-7"; by default all
 *   from              "start" (default): the first kept record; an offset; or "end", which lies
 *                     before the records of undecided transactions, unless they are read too
 *   since_ns          start at the first record with this append time or a later one
 *   last              start at the N newest records, by append time, of these partitions together
 *   offsets           such as "0:15,2:40": start these partitions here, to resume. The others
 *                     start as from or since_ns says
 *   log_id            the quorate_consumer_log_id of the offsets. If the name belongs to another
 *                     log by now, the consumer fails with UNKNOWN_GROUP. 0 (default): any log
 *   until             stop each partition before this offset, waiting for it if need be. If
 *                     compaction has passed it, and keys may be missing, the consumer ends with
 *                     OUT_OF_RANGE after the last record, unless `deleted` is "skip"
 *   follow            "yes": wait for new records. By default the consumer stops at the ends that
 *                     the partitions had when it started
 *   order             "partition" (default), or "time": merge by append time; not with follow
 *   deleted           when retention has deleted the next record: "fail" (default) or "skip"
 *   isolation         "committed" (default): skip aborted records, and wait for undecided
 *                     transactions; "uncommitted": return their records, too
 *   buffer_bytes      for records read ahead, of all partitions together; 33554432
 *   record_max_bytes  the largest record that it can read; 33619968
 *
 * Only one of from, since_ns and last may be set.
 *
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_consumer_open(struct quorate_client *client, const char *log,
				      const char *const *settings,
				      struct quorate_consumer **ret_consumer);
/** NULL is fine. Does not block. */
QUORATE_API void quorate_consumer_close(struct quorate_consumer *consumer);

/**
 * Wait until the consumer knows where each partition starts and ends. Reading does this by itself;
 * call it to be sure that from=end misses no record that is appended afterwards.
 * Errors: as quorate_consumer_next.
 */
QUORATE_API int quorate_consumer_ready(struct quorate_consumer *consumer, int timeout_ms);

/**
 * Take the next record.
 *
 * @param ret_record  NULL at the end. Borrowed, with all that it points to, until the next
 *                    quorate_consumer_next, _fetch or _close.
 * Errors: AGAIN, INTERRUPTED. After these, the next call tries again at the positions: NO_QUORUM,
 *         TIMED_OUT, BUSY, NO_SPACE; LOCKED: without `follow`, a transaction stayed undecided for
 *         the client's timeout.
 *         Any other ends the consumer, and every later call returns it: NOT_FOUND, UNKNOWN_GROUP,
 *         DENIED, TOO_LARGE, UNSUPPORTED, CORRUPT, NO_MEMORY; OUT_OF_RANGE: retention has deleted
 *         the next record, or a start lies beyond the end. If the consumer had found its starts,
 *         the positions say which partition failed, and where a new consumer can resume.
 */
QUORATE_API int quorate_consumer_next(struct quorate_consumer *consumer, int timeout_ms,
				      const struct quorate_record **ret_record);
/**
 * Take up to `max` records, waiting for the first only.
 *
 * @param ret_records  set the `size` of the first element. What they point to is borrowed as above.
 * @param ret_count    0 at the end.
 * Errors: as quorate_consumer_next; CONFIG: `size` is too small, or max is 0.
 */
QUORATE_API int quorate_consumer_fetch(struct quorate_consumer *consumer,
				       struct quorate_record *ret_records, size_t max,
				       int timeout_ms, size_t *ret_count);

struct quorate_position {
	size_t size;
	uint32_t partition;
	int32_t error;	  /* with which this partition failed, or QUORATE_OK */
	uint64_t next;	  /* the offset after the last record that the caller took: resume here */
	uint64_t start;	  /* the first kept offset, as last heard */
	uint64_t end;	  /* one past the last committed record, as last heard */
	uint64_t skipped; /* records that retention deleted before the consumer could read them */
};

/**
 * The id of the consumer's log; 0 until it has found the log. A new log of the same name has
 * another id. Store it with the positions, and pass it as the setting log_id.
 */
QUORATE_API uint64_t quorate_consumer_log_id(const struct quorate_consumer *consumer);
/**
 * How many partitions it reads; 0 until it knows where they start. The number rises when the log
 * gains partitions, if the consumer follows the whole log or is in a group.
 */
QUORATE_API size_t quorate_consumer_partitions(const struct quorate_consumer *consumer);
/**
 * Where the consumer stands in one of its partitions, which are in ascending order.
 *
 * @param ret_position  set its `size`.
 * Errors: NOT_FOUND: index is not below quorate_consumer_partitions; CONFIG.
 */
QUORATE_API int quorate_consumer_position(const struct quorate_consumer *consumer, size_t index,
					  struct quorate_position *ret_position);

#ifdef __cplusplus
}
#endif

#endif
