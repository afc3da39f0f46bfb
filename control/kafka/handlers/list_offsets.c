/*
 * Answers ListOffsets. Owns the fetchers that scan partitions.
 *
 * Nodes can search only by append time. A record is normally stamped before it is appended, so the
 * first one with a given timestamp is not appended much earlier. A scan starts there, and reads
 * until it finds that record.
 */
#include "control/kafka/handlers/convert.h"
#include "control/kafka/server/fanout.h"
#include "control/kafka/server/security/rights.h"

#define LATEST (-1)
#define EARLIEST (-2)
#define MAX_TIMESTAMP (-3)
#define MAX_TIMESTAMP_VERSION 7
#define CLOCK_LEAD_MS 5000 /* how far a producer's clock may be ahead of the cluster's */
#define TIMEOUT_NS (20 * KAFKA_SECOND)

struct kafka_scan {
	struct dp_fetcher *fetcher;
	qr_offset from;
	qr_offset end; /* as the leader knew it */
	bool is_found;
	bool is_unreadable;
};

/* ---- scanning ---- */

static void consider(struct kafka_query *query, qr_offset offset, int64_t time_ms)
{
	const struct kafka_search_partition *wanted = query->item->in;
	struct kafka_found_partition *result = query->item->out;
	bool wants_max = wanted->time_ms == MAX_TIMESTAMP;

	if (query->scan->is_found ||
	    (wants_max ? time_ms <= result->time_ms : time_ms < wanted->time_ms))
		return;
	result->offset = (int64_t)offset;
	result->time_ms = time_ms;
	query->scan->is_found = !wants_max;
}

static void scan_kafka(struct kafka_query *query, const struct dp_kafka_batch *batch,
		       qr_offset offset)
{
	const struct kafka_search_partition *wanted = query->item->in;
	struct dp_kafka_records records;
	struct wire_record record;
	enum qr_error error;

	if (batch->max_ms < wanted->time_ms)
		return;
	error = dp_kafka_records_open(&records, batch, &query->fanout->request->gateway->scratch);
	for (; error == QR_OK && (error = dp_kafka_records_next(&records, &record)) == QR_OK;
	     offset++) {
		if (record.has_timestamp && offset >= query->scan->from)
			consider(query, offset, record.timestamp_ns / DP_KAFKA_NS_PER_MS);
	}
	query->scan->is_unreadable |= error != QR_AGAIN;
}

static void on_batch(void *context, const struct dp_read_batch *chunk)
{
	struct kafka_query *query = context;
	struct wire_record record = {0};
	qr_offset offset = chunk->offset;
	struct dp_kafka_batch batch;
	struct qr_reader reader;

	if (query->scan->is_found || chunk->kind == WIRE_CHUNK_GAP)
		return;
	if (dp_kafka_batch_of(chunk, &batch)) {
		scan_kafka(query, &batch, offset);
	} else if (chunk->kind == WIRE_CHUNK_OPAQUE) {
		consider(query, offset, kafka_record_time_ms(&record, chunk->time_ns));
	} else {
		reader = qr_reader_over(chunk->body.data, chunk->body.size_bytes);
		while (wire_record_next(&reader, chunk->kind == WIRE_CHUNK_ATTRIBUTED, &record) ==
		       QR_OK)
			consider(query, offset++, kafka_record_time_ms(&record, chunk->time_ns));
	}
}

static void stop_scan(void *context)
{
	struct kafka_scan *scan = context;

	dp_fetcher_close(scan->fetcher);
	scan->fetcher = NULL;
}

static void start_scan(struct kafka_query *query)
{
	struct kafka_request *request = query->fanout->request;
	struct dp_fetcher_config config = dp_fetcher_config_default();

	config.from = query->scan->from;
	config.known_end = query->scan->end;
	config.attributes = true;
	config.record_max_bytes = KAFKA_STORED_MAX_BYTES;
	config.on_batch = on_batch;
	config.context = query;
	/* If the client has no room for a fetcher, the next step tries again. */
	if (dp_fetcher_open(request->gateway->client, query->item->location, config,
			    &query->scan->fetcher) == QUORATE_OK)
		kafka_request_on_abandon(request, stop_scan, query->scan);
}

static enum kafka_step continue_scan(struct kafka_query *query)
{
	struct kafka_found_partition *result = query->item->out;
	struct kafka_request *request = query->fanout->request;
	struct kafka_scan *scan = query->scan;
	bool is_done;

	if (scan->fetcher == NULL)
		start_scan(query);
	is_done = scan->is_found || (scan->fetcher != NULL && dp_fetcher_is_done(scan->fetcher));
	if (!is_done &&
	    !kafka_gateway_cannot_reach(request->gateway, query->item->location.group) &&
	    kafka_request_may_wait(request, TIMEOUT_NS))
		return KAFKA_LATER;
	if (!is_done || scan->is_unreadable ||
	    (!scan->is_found && dp_fetcher_error(scan->fetcher) != QR_OK)) {
		result->error =
			scan->is_unreadable ? KAFKA_CORRUPT_MESSAGE : KAFKA_LEADER_NOT_AVAILABLE;
		result->offset = result->time_ms = -1;
	}
	stop_scan(scan);
	return KAFKA_FINISHED;
}

/* ---- the fanout ---- */

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	const struct kafka_list_offsets_request *in = query->fanout->request->in;
	const struct kafka_search_partition *wanted = query->item->in;
	struct dp_client *machine = query->fanout->request->gateway->machine;
	struct dp_question search = *question;
	enum qr_error error;

	if (query->scan != NULL)
		return continue_scan(query);
	if (wanted->time_ms == LATEST &&
	    in->is_committed_only != 0) { /* any step tells the visible end */
		error = dp_client_ask_step(machine, question,
					   &(struct wire_step){.id.number = WIRE_ANY_NUMBER,
							       .subject = WIRE_RELAYED_SUBJECT});
	} else if (wanted->time_ms <= CLOCK_LEAD_MS) {
		error = dp_client_ask_tail(machine, question);
	} else {
		search.time_ns = qr_earlier((uint64_t)wanted->time_ms - CLOCK_LEAD_MS,
					    INT64_MAX / KAFKA_MS) *
				 KAFKA_MS;
		error = dp_client_ask_time(machine, &search);
	}
	return error == QR_OK ? KAFKA_ASKED : KAFKA_LATER;
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	const struct kafka_search_partition *wanted = query->item->in;
	struct kafka_found_partition *result = query->item->out;
	bool has_searched = wanted->time_ms > CLOCK_LEAD_MS;
	qr_offset from;
	qr_offset end;

	if (answer->error != QR_OK) {
		result->error = answer->error == QR_UNKNOWN_GROUP ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
								  : KAFKA_LEADER_NOT_AVAILABLE;
		return true;
	}
	if (answer->type == WIRE_STEP_REPLY) {
		result->offset = (int64_t)answer->step.visible_end;
		return true;
	}
	from = has_searched ? answer->found.offset : answer->tail.start;
	end = has_searched ? answer->found.end : answer->tail.end;
	if (wanted->time_ms == LATEST || wanted->time_ms == EARLIEST) {
		result->offset = (int64_t)(wanted->time_ms == LATEST ? end : from);
	} else if (from < end) {
		query->scan =
			kafka_pool_take(&query->fanout->request->pool, 1, sizeof(*query->scan));
		*query->scan = (struct kafka_scan){.from = from, .end = end};
	}
	return query->scan == NULL;
}

static void add_topic(struct kafka_fanout *fanout, const struct kafka_search_topic *wanted,
		      struct kafka_found_topic *result)
{
	struct kafka_request *request = fanout->request;
	const struct kafka_topic *topic =
		kafka_topics_find(&request->gateway->topics, wanted->name);
	int64_t lowest =
		request->dialect.version >= MAX_TIMESTAMP_VERSION ? MAX_TIMESTAMP : EARLIEST;

	result->name = wanted->name;
	KAFKA_LIST_TAKE(&request->pool, &result->partitions, wanted->partitions.count);
	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		const struct kafka_search_partition *search = &wanted->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, search->index);
		struct kafka_found_partition *found = &result->partitions.at[p];
		bool is_bound = search->time_ms == LATEST || search->time_ms == EARLIEST;

		*found = (struct kafka_found_partition){
			.index = search->index, .time_ms = -1, .offset = -1};
		/* Any verb shows a partition's bounds, but a search reads records. */
		if (!kafka_may(request, is_bound ? KAFKA_DESCRIBE : SEAL_READ, wanted->name)) {
			found->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
		} else if (partition == NULL) {
			found->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		} else if (search->time_ms < lowest) {
			found->error = KAFKA_UNSUPPORTED_VERSION;
		} else if (request->gateway->brokers.refuses_records) {
			found->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		} else {
			kafka_fanout_add(fanout, partition, search, found);
		}
	}
}

bool kafka_list_offsets(struct kafka_request *request, struct kafka_list_offsets_request *in,
			struct kafka_list_offsets_response *out)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask, take};

	if (request->state == NULL) {
		struct kafka_fanout *fanout = kafka_fanout_create(request, &plan);

		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++)
			add_topic(fanout, &in->topics.at[t], &out->topics.at[t]);
	}
	return kafka_fanout_run(request->state);
}
