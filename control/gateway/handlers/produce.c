/*
 * Answers Produce. Every batch is checked record by record, so that a partition
 * holds nothing that its readers cannot decode. Whatever `acks` says, a response means that the
 * batch is durable on a quorum.
 *
 * A transactional request first asks its transaction's home, which lists the partitions and gives
 * the transaction's number. Requests that have arrived by then share that answer.
 */
#include "control/gateway/handlers/sender.h"
#include "control/gateway/handlers/sequences.h"
#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/rights.h"
#include "control/gateway/transactions/transaction.h"
#include "control/shared/base/clock.h"

#define AHEAD_MS 3600000 /* the default of kafka_ahead */
#define ZSTD_VERSION 7	 /* of Produce */
#define BUMPING_VERSION 12
#define QUEUE_NS (60 * QR_SECOND) /* a batch waits for room in its sender at most this long */

struct progress {
	uint32_t topic; /* the next batch */
	uint32_t partition;
	bool is_checked; /* that batch waits in `append` for its sender */
	bool has_worked; /* in this call of the handler */
	bool is_in_line; /* the request waits only for its turn */
	struct kafka_append append;
	struct kafka_transaction *transaction; /* NULL: the request has none */
};

static bool refuse(struct kafka_append *append, enum kafka_error error, const char *message)
{
	append->result->error = (int16_t)error;
	append->result->error_message = kafka_text(message);
	return false;
}

static bool check_header(const struct kafka_request *request, const struct wire_policy *policy,
			 struct kafka_append *append)
{
	const struct dp_kafka_batch *batch = &append->batch;
	enum qr_error error = append->bytes.size_bytes != 0
				      ? dp_kafka_batch_open(append->bytes, &append->batch)
				      : QR_MALFORMED;

	append->log_max_bytes = 0;
	if (append->bytes.size_bytes + WIRE_PART_HEADER_MAX >
	    request->gateway->config->record_max_bytes)
		append->log_max_bytes = policy->record_max_bytes;
	if (append->bytes.size_bytes >
	    qr_record_limit(policy->record_max_bytes, request->gateway->config->record_max_bytes)) {
		return refuse(append, KAFKA_MESSAGE_TOO_LARGE,
			      "the batch exceeds the topic's max.message.bytes, or 32 MiB");
	}
	if (error == QR_CHECKSUM)
		return refuse(append, KAFKA_CORRUPT_MESSAGE, "the batch is cut off or damaged");
	if (error != QR_OK || batch->base_offset != 0 ||
	    (batch->attributes & DP_KAFKA_CONTROL) != 0 ||
	    (batch->producer >= 0 && (batch->sequence < 0 || batch->epoch < 0)))
		return refuse(append, KAFKA_INVALID_RECORD, "expected one valid batch of magic 2");
	if ((batch->attributes & DP_KAFKA_APPEND_TIME) != 0)
		return refuse(append, KAFKA_INVALID_TIMESTAMP, "timestamps must be the producer's");
	if ((batch->attributes & DP_KAFKA_COMPRESSION) == DP_KAFKA_ZSTD &&
	    request->dialect.version < ZSTD_VERSION)
		return refuse(append, KAFKA_UNSUPPORTED_COMPRESSION_TYPE, "zstd needs Produce 7");
	return true;
}

/**
 * Give the batch the append time, or check the range of its producer's timestamps. The header then
 * tells readers, the index and compaction which time counts, whatever the log's setting becomes.
 */
static bool stamp(const struct wire_policy *policy, int64_t min_ms, int64_t max_ms,
		  struct kafka_append *append)
{
	uint64_t ahead_ms = policy->kafka_ahead_ms != 0 ? policy->kafka_ahead_ms : AHEAD_MS;
	int64_t now_ms = (int64_t)ctl_clock_wall_ms();

	if (policy->has_append_time) {
		append->batch.attributes |= DP_KAFKA_APPEND_TIME;
		append->result->log_append_time_ms = max_ms = now_ms;
	} else if (ahead_ms < QR_CENTURY_MS && max_ms - now_ms > (int64_t)ahead_ms) {
		return refuse(append, KAFKA_INVALID_TIMESTAMP,
			      "a timestamp exceeds the topic's message.timestamp.after.max.ms");
	} else if (policy->kafka_behind_ms != 0 &&
		   now_ms - min_ms > (int64_t)policy->kafka_behind_ms) {
		return refuse(append, KAFKA_INVALID_TIMESTAMP,
			      "a timestamp exceeds the topic's message.timestamp.before.max.ms");
	}
	/* Some clients leave this field unset. The bytes are the request's own copy. */
	append->batch.max_ms = max_ms;
	dp_kafka_batch_seal((uint8_t *)append->bytes.data, &append->batch);
	return true;
}

static bool check_records(struct kafka_gateway *gateway, const struct wire_policy *policy,
			  struct kafka_append *append)
{
	struct dp_kafka_records records;
	struct wire_record record;
	bool is_compressed = (append->batch.attributes & DP_KAFKA_COMPRESSION) != 0;
	int64_t min_ms = INT64_MAX;
	int64_t max_ms = -1;
	uint32_t size_bytes;
	enum qr_error error = dp_kafka_records_open(&records, &append->batch, &gateway->scratch);

	while (error == QR_OK && (error = dp_kafka_records_next(&records, &record)) == QR_OK) {
		int64_t time_ms = record.timestamp_ns / (int64_t)QR_MS;
		/* Compaction must be able to store the record with its markers for null values. */
		bool may_expand = is_compressed || record.header_count > WIRE_NARROW_HEADERS;

		if (record.has_timestamp) {
			min_ms = time_ms < min_ms ? time_ms : min_ms;
			max_ms = time_ms > max_ms ? time_ms : max_ms;
		}
		if (may_expand && (wire_record_measure(&record, &size_bytes) != QR_OK ||
				   size_bytes > qr_later(policy->record_max_bytes,
							 gateway->config->record_max_bytes))) {
			return refuse(append, KAFKA_MESSAGE_TOO_LARGE,
				      "a record expands beyond record_max");
		}
	}
	if (error == QR_TOO_LARGE)
		return refuse(append, KAFKA_MESSAGE_TOO_LARGE, "the batch expands to over 33 MiB");
	if (error == QR_UNSUPPORTED) {
		return refuse(append, KAFKA_UNSUPPORTED_COMPRESSION_TYPE,
			      "the gateway has no library for this compression");
	}
	if (error != QR_AGAIN)
		return refuse(append, KAFKA_INVALID_RECORD, "a record is malformed");
	return stamp(policy, min_ms, max_ms, append);
}

/** Make a transactional batch a part of the request's transaction. */
static bool check_transaction(const struct kafka_transaction *transaction,
			      struct kafka_append *append)
{
	struct dp_kafka_batch *batch = &append->batch;
	uint32_t w = 0;

	append->transaction = (struct wire_transaction_id){0};
	if ((batch->attributes & DP_KAFKA_TRANSACTIONAL) == 0) {
		return transaction == NULL ||
		       refuse(append, KAFKA_INVALID_RECORD, "expected a transactional batch");
	}
	if (transaction == NULL) {
		return refuse(append, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
			      "the request has no transactional id");
	}
	if (batch->producer != transaction->producer.id ||
	    batch->epoch != transaction->producer.epoch) {
		return refuse(append, KAFKA_INVALID_RECORD,
			      "the request has batches of several producers");
	}
	if (transaction->error == KAFKA_PRODUCER_FENCED) {
		return refuse(append, KAFKA_INVALID_PRODUCER_EPOCH,
			      "the transaction has timed out, or a newer producer has its id");
	}
	if (transaction->error == KAFKA_POLICY_VIOLATION) {
		return refuse(append, KAFKA_POLICY_VIOLATION,
			      "a transaction can have 255 partitions, and not its own home "
			      "in " KAFKA_HOMES_LOG);
	}
	if (transaction->error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
	    transaction->error == KAFKA_NOT_COORDINATOR) {
		return refuse(append, KAFKA_REQUEST_TIMED_OUT,
			      "the transaction's home does not answer");
	}
	if (transaction->error != KAFKA_OK)
		return refuse(append, transaction->error, "the producer has no open transaction");
	while (w < transaction->wanted_count && transaction->wanted[w] != append->location.group)
		w++;
	if (w == transaction->wanted_count) { /* the home does not list it */
		return refuse(append, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
			      "the partition has just appeared");
	}
	append->transaction = transaction->id;
	/* Sessions follow from this number, and two transactional ids may share a producer id. */
	batch->producer =
		(int64_t)(((uint64_t)batch->producer ^ transaction->id.transactor) & INT64_MAX);
	return true;
}

/** A stopping gateway still takes batches with acks=0, which no client would repeat. */
static bool check_leader(const struct kafka_request *request, struct kafka_append *append)
{
	const struct kafka_produce_request *in = request->in;

	if (kafka_gateway_cannot_reach(request->gateway, append->location.group) ||
	    (request->gateway->brokers.refuses_records && in->acks != 0))
		return refuse(append, KAFKA_NOT_LEADER_OR_FOLLOWER, "no leader is in reach");
	return true;
}

/** Returns false if the batch has its error already. */
static bool check(struct kafka_request *request, const struct kafka_produce_topic *topic,
		  const struct kafka_produce_partition *wanted, struct kafka_append *append)
{
	const struct kafka_produce_request *in = request->in;
	const struct progress *progress = request->state;
	const struct quorate_partition *partition = kafka_topic_partition(
		kafka_topics_find(&request->gateway->topics, topic->name), wanted->index);
	struct wire_policy policy;

	*append->result = (struct kafka_produced_partition){.index = wanted->index,
							    .base_offset = -1,
							    .log_append_time_ms = -1,
							    .log_start_offset = -1};
	append->is_oldest =
		kafka_sequences_arrive(&request->connection->sequences, topic->name, wanted);
	if (in->acks < -1 || in->acks > 1)
		return refuse(append, KAFKA_INVALID_REQUIRED_ACKS, "acks must be 0, 1 or -1");
	if (!kafka_may(request, SEAL_APPEND, topic->name)) {
		return refuse(append, KAFKA_TOPIC_AUTHORIZATION_FAILED,
			      "no role allows appending to this log");
	}
	if (partition != NULL && wire_is_gateways_log(partition->log)) {
		return refuse(append, KAFKA_INVALID_TOPIC_EXCEPTION,
			      "only gateways write to this log");
	}
	if (partition == NULL && !request->gateway->topics.is_known)
		return refuse(append, KAFKA_REQUEST_TIMED_OUT, "too few nodes have answered");
	if (partition == NULL)
		return refuse(append, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "no such log or partition");
	append->location = dp_location_of(partition);
	append->bytes = wanted->records;
	policy = dp_lookup_policy(request->gateway->client, partition->group);
	return check_leader(request, append) && check_header(request, &policy, append) &&
	       check_records(request->gateway, &policy, append) &&
	       check_transaction(progress->transaction, append);
}

/** Queue a checked batch, or give it its error. Returns false while it has to wait. */
static bool queue_batch(struct kafka_request *request, struct kafka_append *append)
{
	if (!check_leader(request, append) || kafka_senders_append(request->gateway, append))
		return true;
	if (kafka_request_may_wait(request, QUEUE_NS))
		return false;
	(void)refuse(append, KAFKA_REQUEST_TIMED_OUT, "earlier batches are still under way");
	return true;
}

/**
 * While the senders are crowded, requests wait in a line. TCP then holds their clients back, whose
 * batches grow meanwhile.
 */
static bool awaits_turn(struct kafka_request *request)
{
	const struct kafka_request *first = TAILQ_FIRST(&request->gateway->line);

	return (first != NULL && first != request) || kafka_senders_are_crowded(request->gateway);
}

/** Hand a topic's remaining batches to their senders. Returns false while one has to wait. */
static bool queue_topic(struct kafka_request *request, const struct kafka_produce_topic *topic,
			struct kafka_produced_topic *result, struct progress *progress)
{
	if (result->partitions.at == NULL) {
		result->name = topic->name;
		KAFKA_LIST_TAKE(&request->pool, &result->partitions, topic->partitions.count);
	}
	for (; progress->partition < topic->partitions.count; progress->partition++) {
		progress->is_in_line = awaits_turn(request);
		/* A batch of a few bytes can take milliseconds to decompress. */
		if (progress->is_in_line ||
		    (progress->has_worked && kafka_gateway_must_yield(request->gateway)))
			return false;
		if (kafka_request_awaits(request, topic->name,
					 topic->partitions.at[progress->partition].index))
			return false;
		progress->has_worked = true;
		progress->append.result = &result->partitions.at[progress->partition];
		progress->append.request = request;
		if (!progress->is_checked) {
			progress->is_checked =
				check(request, topic, &topic->partitions.at[progress->partition],
				      &progress->append);
		}
		if (progress->is_checked && !queue_batch(request, &progress->append))
			return false;
		progress->is_checked = false;
	}
	progress->partition = 0;
	return true;
}

/** Note the batches that are in the log. Returns false if any other has failed. */
static bool acknowledge(struct kafka_request *request, const struct kafka_produce_request *in,
			const struct kafka_produce_response *out)
{
	bool are_stored = true;

	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_produce_topic *topic = &in->topics.at[t];

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			if (out->topics.at[t].partitions.at[p].error != KAFKA_OK) {
				out->topics.at[t].partitions.at[p].log_append_time_ms = -1;
				are_stored = false;
				continue;
			}
			kafka_sequences_acknowledge(&request->connection->sequences, topic->name,
						    &topic->partitions.at[p]);
		}
	}
	return are_stored;
}

/** Add a topic's partitions to the transaction. The first valid batch says whose that is. */
static void add_participants(struct kafka_request *request,
			     const struct kafka_produce_topic *wanted, struct progress *progress)
{
	const struct kafka_produce_request *in = request->in;
	const struct kafka_topic *topic =
		kafka_topics_find(&request->gateway->topics, wanted->name);
	bool is_bumping = request->dialect.version >= BUMPING_VERSION;
	struct dp_kafka_batch batch;

	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		const struct kafka_produce_partition *named = &wanted->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, named->index);

		if (progress->transaction == NULL && named->records.size_bytes != 0 &&
		    dp_kafka_batch_open(named->records, &batch) == QR_OK &&
		    (batch.attributes & DP_KAFKA_TRANSACTIONAL) != 0) {
			const struct kafka_producer producer = {
				in->transactional_id, batch.producer, batch.epoch, 0, is_bumping};

			progress->transaction = kafka_transaction_create(
				request, &producer,
				is_bumping ? KAFKA_GOAL_BEGIN : KAFKA_GOAL_CONTINUE);
		}
		if (progress->transaction != NULL && partition != NULL &&
		    kafka_may_quietly(request, SEAL_APPEND, wanted->name))
			kafka_transaction_add(progress->transaction, partition->group);
	}
}

/** Only Produce requests overlap, so any previous request is one, and has queued its batches. */
static void share_answer(const struct kafka_request *request, struct kafka_transaction *transaction)
{
	const struct kafka_request *previous = STAILQ_FIRST(&request->connection->requests);
	const struct progress *progress;

	if (transaction == NULL || previous == request)
		return;
	while (STAILQ_NEXT(previous, link) != request)
		previous = STAILQ_NEXT(previous, link);
	QR_ASSERT(previous->is_pipelined);
	progress = previous->state;
	if (!previous->is_done && progress->transaction != NULL)
		kafka_transaction_share(transaction, progress->transaction);
}

/** A transaction takes its participants before the first batch, so all must be known by then. */
static bool awaits_participants(struct kafka_request *request,
				const struct kafka_produce_request *in)
{
	for (uint32_t t = 0; t < in->topics.count; t++) {
		for (uint32_t p = 0; p < in->topics.at[t].partitions.count; p++) {
			if (kafka_request_awaits(request, in->topics.at[t].name,
						 in->topics.at[t].partitions.at[p].index))
				return true;
		}
	}
	return false;
}

bool kafka_produce(struct kafka_request *request, struct kafka_produce_request *in,
		   struct kafka_produce_response *out)
{
	struct progress *progress = kafka_request_state(request, sizeof(*progress));

	progress->has_worked = false;
	if (out->topics.at == NULL) {
		kafka_request_set_timeout(request, in->acks != 0 ? in->timeout_ms : 0);
		if (in->transactional_id.data != NULL && awaits_participants(request, in))
			return false;
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; in->transactional_id.data != NULL && t < in->topics.count; t++)
			add_participants(request, &in->topics.at[t], progress);
		share_answer(request, progress->transaction);
	}
	if (progress->transaction != NULL && !kafka_transaction_run(progress->transaction))
		return false;
	for (; progress->topic < in->topics.count; progress->topic++) {
		if (!queue_topic(request, &in->topics.at[progress->topic],
				 &out->topics.at[progress->topic], progress))
			break;
	}
	kafka_request_set_in_line(request, progress->is_in_line);
	if (progress->topic < in->topics.count)
		return false;
	request->is_pipelined = true;
	if (request->pending_batches != 0)
		return false;
	request->is_silent = in->acks == 0;
	/* Without responses, only a closed connection tells a producer that something is wrong. */
	request->is_fatal = !acknowledge(request, in, out) && request->is_silent;
	return true;
}
