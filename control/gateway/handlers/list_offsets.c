/*
 * Answers ListOffsets. Owns the fetchers that scan partitions.
 *
 * A search by timestamp reads only the intervals that the leader names (time_search.c). A loop's
 * scans share SCANS_BYTES for the records that are arriving, and wait while those are taken.
 */
#include "control/gateway/handlers/convert.h"
#include "control/gateway/handlers/time_search.h"
#include "control/gateway/server/fanout.h"
#include "control/gateway/server/security/rights.h"
#include "control/shared/base/complain.h"

#define LATEST (-1)
#define EARLIEST (-2)
#define EARLIEST_LOCAL (-4)
#define LATEST_TIERED (-5)
#define EARLIEST_PENDING_UPLOAD (-6)
#define TIMEOUT_NS (20 * QR_SECOND)
#define SCANS_BYTES (64u << 20)

struct kafka_scan {
	struct kafka_gateway *gateway;
	struct dp_fetcher *fetcher;
	uint32_t room_bytes; /* for one record */
	struct kafka_time_search search;
	bool is_unreadable;
};

/* ---- scanning ---- */

static void scan_kafka(struct kafka_query *query, const struct dp_kafka_batch *batch,
		       qr_offset offset)
{
	struct kafka_time_search *search = &query->scan->search;
	struct dp_kafka_records records;
	struct wire_record record;
	enum qr_error error;

	if (!kafka_time_search_wants(search, offset, batch->max_ms))
		return;
	error = dp_kafka_records_open(&records, batch, &query->fanout->request->gateway->scratch);
	for (; error == QR_OK && (error = dp_kafka_records_next(&records, &record)) == QR_OK;
	     offset++) {
		if (record.has_timestamp) {
			kafka_time_search_record(search, offset,
						 record.timestamp_ns / (int64_t)QR_MS);
		}
	}
	query->scan->is_unreadable |= error != QR_AGAIN;
}

static void on_batch(void *context, const struct dp_read_batch *chunk)
{
	struct kafka_query *query = context;
	struct kafka_time_search *search = &query->scan->search;
	struct wire_record record = {0};
	qr_offset offset = chunk->offset;
	struct dp_kafka_batch batch;
	struct qr_reader reader;

	if (search->is_done || chunk->kind == WIRE_CHUNK_GAP)
		return;
	if (dp_kafka_batch_of(chunk, &batch)) {
		scan_kafka(query, &batch, offset);
	} else if (chunk->kind == WIRE_CHUNK_OPAQUE) {
		kafka_time_search_record(search, qr_later(offset, search->from),
					 kafka_record_time_ms(&record, chunk->time_ns));
	} else {
		reader = qr_reader_over(chunk->body.data, chunk->body.size_bytes);
		while (wire_record_next(&reader, chunk->kind == WIRE_CHUNK_ATTRIBUTED, &record) ==
		       QR_OK) {
			kafka_time_search_record(search, offset++,
						 kafka_record_time_ms(&record, chunk->time_ns));
		}
	}
}

static void stop_scan(void *context)
{
	struct kafka_scan *scan = context;

	if (scan->fetcher == NULL)
		return;
	if (scan->gateway->scan_bytes >= SCANS_BYTES)
		kafka_gateway_wake_at(scan->gateway, scan->gateway->now_ns);
	scan->gateway->scan_bytes -= scan->room_bytes;
	dp_fetcher_close(scan->fetcher);
	scan->fetcher = NULL;
}

static void start_scan(struct kafka_query *query)
{
	struct kafka_request *request = query->fanout->request;
	struct dp_fetcher_config config = dp_fetcher_config_default();

	config.from = query->scan->search.from;
	config.until = query->scan->search.until;
	config.known_end = query->scan->search.end;
	config.attributes = true;
	config.undecided = query->scan->search.undecided;
	config.record_max_bytes = query->scan->room_bytes;
	config.on_batch = on_batch;
	config.context = query;
	/* If there is no room for a fetcher, the next step tries again. */
	if (request->gateway->scan_bytes < SCANS_BYTES &&
	    dp_fetcher_open(request->gateway->client, query->item->location, config,
			    &query->scan->fetcher) == QUORATE_OK)
		request->gateway->scan_bytes += config.record_max_bytes;
}

/** Read the search's interval. Returns false while that goes on. A failure is in the result. */
static bool scan_interval(struct kafka_query *query)
{
	struct kafka_found_partition *result = query->item->out;
	struct kafka_request *request = query->fanout->request;
	struct kafka_scan *scan = query->scan;
	enum qr_error error = scan->search.is_done ? QR_OK : QR_AGAIN;

	if (scan->fetcher != NULL && dp_fetcher_error(scan->fetcher) == QR_TOO_LARGE &&
	    scan->room_bytes < QR_RECORD_MAX_BYTES) {
		stop_scan(scan);
		scan->room_bytes = QR_RECORD_MAX_BYTES;
	}
	if (scan->fetcher == NULL)
		start_scan(query);
	if (error == QR_AGAIN && scan->fetcher != NULL && dp_fetcher_is_done(scan->fetcher))
		error = dp_fetcher_error(scan->fetcher);
	if (error == QR_AGAIN &&
	    !kafka_gateway_cannot_reach(request->gateway, query->item->location.group) &&
	    kafka_request_may_wait(request, TIMEOUT_NS))
		return false;
	if (scan->is_unreadable) {
		result->error = KAFKA_CORRUPT_MESSAGE;
	} else if (error == QR_OK) {
		kafka_time_search_advance(&scan->search, scan->search.until);
	} else if (error == QR_OUT_OF_RANGE && dp_fetcher_start(scan->fetcher) != 0) {
		kafka_time_search_advance(&scan->search, dp_fetcher_start(scan->fetcher));
	} else {
		result->error = KAFKA_LEADER_NOT_AVAILABLE;
	}
	stop_scan(scan);
	return true;
}

static enum kafka_step continue_search(struct kafka_query *query, struct dp_question question)
{
	const struct kafka_search_partition *wanted = query->item->in;
	struct kafka_found_partition *result = query->item->out;
	struct kafka_request *request = query->fanout->request;
	const struct kafka_list_offsets_request *in = request->in;
	const struct kafka_time_search *search;

	if (query->scan == NULL) {
		query->scan = kafka_pool_take(&request->pool, 1, sizeof(*query->scan));
		query->scan->gateway = request->gateway;
		query->scan->room_bytes = DP_USUAL_BYTES;
		query->scan->search = kafka_time_search_begin(wanted->time_ms);
		query->scan->search.undecided =
			kafka_gateway_serves_undecided(request->gateway, in->is_committed_only);
		kafka_request_on_abandon(request, stop_scan, query->scan);
	}
	search = &query->scan->search;
	if (search->from < search->until && !scan_interval(query))
		return KAFKA_LATER;
	if (result->error != KAFKA_OK)
		return KAFKA_FINISHED;
	if (search->is_done) {
		result->offset = search->offset;
		result->time_ms = search->time_ms;
		return KAFKA_FINISHED;
	}
	question.search = kafka_time_search_question(search);
	return dp_client_ask_tail(request->gateway->machine, &question) == QR_OK ? KAFKA_ASKED
										 : KAFKA_LATER;
}

/* ---- the fanout ---- */

/** True if the timestamp stands for one of the partition's bounds, and needs no search. */
static bool is_bound(int64_t time_ms)
{
	return time_ms < 0 && time_ms != KAFKA_MAX_TIMESTAMP;
}

/** The lowest timestamp that has a meaning in this version of the request. */
static int64_t lowest_time(int16_t version)
{
	static const int8_t lowest[] = {[7] = KAFKA_MAX_TIMESTAMP,
					EARLIEST_LOCAL,
					LATEST_TIERED,
					LATEST_TIERED,
					EARLIEST_PENDING_UPLOAD};

	QR_ASSERT((size_t)version < sizeof(lowest));
	return lowest[version] != 0 ? lowest[version] : EARLIEST;
}

/** Gateways do not know how far the archive has come, so only offloaded records count as tiered. */
static int64_t bound_of(const struct kafka_query *query, const struct wire_tail_reply *tail)
{
	const struct kafka_search_partition *wanted = query->item->in;
	const struct kafka_health *health = query->fanout->request->gateway->topics.health;
	qr_offset local;

	if (wanted->time_ms == LATEST || wanted->time_ms == EARLIEST)
		return (int64_t)(wanted->time_ms == LATEST ? tail->end : tail->start);
	local = kafka_health_of(health, query->item->location.group).offloaded_end;
	if (local <= tail->start)
		return wanted->time_ms == EARLIEST_LOCAL ? (int64_t)tail->start : -1;
	return (int64_t)local - (wanted->time_ms == LATEST_TIERED);
}

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	const struct kafka_list_offsets_request *in = query->fanout->request->in;
	const struct kafka_search_partition *wanted = query->item->in;
	struct dp_client *machine = query->fanout->request->gateway->machine;

	if (!is_bound(wanted->time_ms))
		return continue_search(query, *question);
	if (wanted->time_ms == LATEST && in->is_committed_only != 0) {
		/* Any step tells the visible end. */
		return kafka_fanout_ask_step(query, question,
					     (struct wire_step){.id.number = WIRE_ANY_NUMBER});
	}
	return dp_client_ask_tail(machine, question) == QR_OK ? KAFKA_ASKED : KAFKA_LATER;
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	struct kafka_found_partition *result = query->item->out;

	if (answer->error != QR_OK) {
		result->error = answer->error == QR_UNKNOWN_GROUP ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
								  : KAFKA_LEADER_NOT_AVAILABLE;
	} else if (query->scan != NULL && !answer->tail.interval.is_present) {
		ctl_complain("a leader is too old to search by timestamp: upgrade its node");
		result->error = KAFKA_UNSUPPORTED_VERSION;
	} else if (query->scan != NULL) {
		kafka_time_search_answer(&query->scan->search, &answer->tail);
		return false;
	} else if (answer->type == WIRE_STEP_REPLY) {
		result->offset = (int64_t)answer->step.visible_end;
	} else {
		result->offset = bound_of(query, &answer->tail);
	}
	return true;
}

static void add_topic(struct kafka_fanout *fanout, const struct kafka_search_topic *wanted,
		      struct kafka_found_topic *result)
{
	struct kafka_request *request = fanout->request;
	const struct kafka_topic *topic =
		kafka_topics_find(&request->gateway->topics, wanted->name);
	int64_t lowest = lowest_time(request->dialect.version);

	result->name = wanted->name;
	KAFKA_LIST_TAKE(&request->pool, &result->partitions, wanted->partitions.count);
	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		const struct kafka_search_partition *search = &wanted->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, search->index);
		struct kafka_found_partition *found = &result->partitions.at[p];

		*found = (struct kafka_found_partition){
			.index = search->index, .time_ms = -1, .offset = -1};
		/* Any verb shows a partition's bounds, but a search reads records. */
		if (!kafka_may(request, is_bound(search->time_ms) ? KAFKA_DESCRIBE : SEAL_READ,
			       wanted->name)) {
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

	for (uint32_t t = 0; request->state == NULL && t < in->topics.count; t++) {
		for (uint32_t p = 0; p < in->topics.at[t].partitions.count; p++) {
			if (kafka_request_awaits(request, in->topics.at[t].name,
						 in->topics.at[t].partitions.at[p].index))
				return false;
		}
	}
	if (request->state == NULL) {
		struct kafka_fanout *fanout = kafka_fanout_create(request, &plan);

		kafka_request_set_timeout(request, in->timeout_ms);
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++)
			add_topic(fanout, &in->topics.at[t], &out->topics.at[t]);
	}
	return kafka_fanout_run(request->state);
}
