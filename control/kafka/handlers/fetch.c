/*
 * Answers Fetch from the connection's prefetches. Clients get only committed and decided records,
 * whatever isolation they ask for, so a response never lists aborted transactions. The gateway
 * declines fetch sessions, and clients then name all their partitions in every request.
 */
#include "control/kafka/handlers/convert.h"
#include "control/kafka/server/prefetch.h"
#include "control/kafka/server/security/rights.h"

/* At most, unless the first batch is larger. From 8 MiB on, jemalloc reuses no pages. */
#define RESPONSE_BYTES (4u << 20)
#define WAIT_MAX_MS 30000
#define UNREAD_NS KAFKA_SECOND	    /* even max_wait_ms = 0 waits so long for records that exist */
#define PATIENT_NS (100 * KAFKA_MS) /* UNREAD_NS does not apply from this max_wait_ms on */
#define ID_VERSION 13
#define MARKER_VERSION 5 /* python3-kafka 2.0 asks in version 4, and takes a marker for a record */

/** What a fetch could return now. */
struct available {
	uint64_t size_bytes;
	bool is_urgent;	  /* an error or a full source: waiting would add nothing */
	bool has_unread;  /* records may exist that the prefetch has yet to get */
	bool is_starting; /* a partition is about to learn its high watermark */
};

/* Java's consumer fails on codes that Kafka never returns here, so most become a retriable one. */
static int16_t explain(int error)
{
	switch (error) {
	case QUORATE_OK:
		return KAFKA_OK;
	case QUORATE_OUT_OF_RANGE:
		return KAFKA_OFFSET_OUT_OF_RANGE;
	case QUORATE_CORRUPT:
	case QUORATE_TOO_LARGE:
		return KAFKA_CORRUPT_MESSAGE;
	case QUORATE_NOT_FOUND:
	case QUORATE_UNKNOWN_GROUP:
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	default:
		return KAFKA_NOT_LEADER_OR_FOLLOWER;
	}
}

/** True if the records that were read end in a gap, and a marker can move the client past it. */
static bool needs_marker(const struct kafka_request *request, const struct kafka_source *source)
{
	const struct kafka_fetch_request *in = request->in;

	return dp_queue_peek(source->queue) == NULL && source->at.fetched > source->next &&
	       (request->dialect.version >= MARKER_VERSION || in->isolation_level != 0);
}

static void add_source(const struct kafka_request *request, const struct kafka_source *source,
		       struct available *available)
{
	if (source == NULL) {
		available->has_unread = true;
		return;
	}
	available->size_bytes += dp_queue_bytes(source->queue);
	available->has_unread |= source->at.fetched < source->at.visible_end;
	available->is_urgent |= source->at.error != QUORATE_OK || dp_queue_is_full(source->queue) ||
				needs_marker(request, source);
}

/** Find the prefetch of a topic. Returns an error for all its partitions, or KAFKA_OK. */
static int16_t find_prefetch(struct kafka_request *request, const struct kafka_fetch_topic *wanted,
			     const struct kafka_topic **ret_topic,
			     struct kafka_prefetch **ret_prefetch)
{
	const struct kafka_topics *topics = &request->gateway->topics;
	bool has_id = request->dialect.version >= ID_VERSION;

	*ret_topic = has_id ? kafka_topics_find_id(topics, &wanted->id)
			    : kafka_topics_find(topics, wanted->name);
	if (*ret_topic == NULL && has_id)
		return KAFKA_UNKNOWN_TOPIC_ID;
	if (!kafka_may(request, SEAL_READ, has_id ? (*ret_topic)->name : wanted->name))
		return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	if (*ret_topic == NULL)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	*ret_prefetch = kafka_prefetch_of(request->connection, *ret_topic);
	return explain(*ret_prefetch != NULL ? QUORATE_OK : QUORATE_NO_MEMORY);
}

static int16_t check_partition(const struct kafka_gateway *gateway,
			       const struct quorate_partition *partition)
{
	if (partition == NULL)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	if (gateway->brokers.refuses_records ||
	    kafka_gateway_cannot_reach(gateway, partition->group))
		return KAFKA_NOT_LEADER_OR_FOLLOWER;
	return KAFKA_OK;
}

/** Place the sources of one topic. `sources` gets NULL for those that have nothing to say yet. */
static void seek_topic(struct kafka_request *request, const struct kafka_fetch_topic *wanted,
		       struct kafka_fetched_topic *result, struct kafka_source **sources,
		       struct available *available)
{
	const struct kafka_topic *topic = NULL;
	struct kafka_prefetch *prefetch = NULL;
	int16_t error = find_prefetch(request, wanted, &topic, &prefetch);

	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		const struct kafka_fetch_partition *partition = &wanted->partitions.at[p];
		int16_t *own_error = &result->partitions.at[p].error;

		*own_error = error;
		if (error == KAFKA_OK) {
			*own_error = check_partition(
				request->gateway, kafka_topic_partition(topic, partition->index));
		}
		sources[p] = *own_error == KAFKA_OK
				     ? kafka_prefetch_seek(prefetch, (uint32_t)partition->index,
							   (qr_offset)partition->offset)
				     : NULL;
		available->is_urgent |= *own_error != KAFKA_OK;
		available->is_starting |=
			*own_error == KAFKA_OK && sources[p] == NULL &&
			kafka_prefetch_is_starting(prefetch, (uint32_t)partition->index);
		add_source(request, sources[p], available);
	}
	if (error == KAFKA_OK)
		kafka_prefetch_prune(prefetch);
}

/** Append a source's batches, up to `limit` in the buffer. The first of a response always fits. */
static void drain(struct kafka_source *source, struct kafka_buffer *buffer, size_t limit)
{
	size_t start = buffer->size_bytes;
	const struct dp_read_batch *batch;

	while ((batch = dp_queue_peek(source->queue)) != NULL) {
		size_t before = buffer->size_bytes;

		/* A base may end inside a batch, whose earlier records the client must skip. */
		if (before != 0 && batch->kind == WIRE_CHUNK_OPAQUE &&
		    (before + batch->body.size_bytes > limit ||
		     (before != start && batch->offset < source->next)))
			return;
		kafka_convert(buffer, batch);
		if (before != 0 && buffer->size_bytes > limit) {
			buffer->size_bytes = before;
			return;
		}
		kafka_source_advance(source);
	}
}

static size_t at_most(int32_t wanted, size_t limit)
{
	return wanted <= 0 ? 0 : qr_earlier((size_t)wanted, limit);
}

static void answer(struct kafka_request *request, const struct kafka_fetch_partition *wanted,
		   struct kafka_source *source, struct kafka_fetched_partition *result)
{
	const struct kafka_fetch_request *in = request->in;
	struct kafka_buffer *buffer = &request->scratch;
	size_t start = buffer->size_bytes;

	result->index = wanted->index;
	result->high_watermark = result->last_stable_offset = result->log_start_offset = -1;
	/* A request that names a partition twice may have moved the source since. */
	if (source == NULL || source->next != (qr_offset)wanted->offset) {
		if (result->error == KAFKA_OK) /* the leader has not told the ends */
			result->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		return;
	}
	if (dp_queue_peek(source->queue) == NULL && source->at.error != QUORATE_OK) {
		result->error = explain(source->at.error);
		kafka_source_stop(source);
		return;
	}
	if (needs_marker(request, source)) {
		kafka_convert_gap(buffer, source->at.fetched - 1);
		source->next = source->at.fetched;
	}
	drain(source, buffer,
	      qr_earlier(start + at_most(wanted->max_bytes, RESPONSE_BYTES),
			 at_most(in->max_bytes, RESPONSE_BYTES)));
	result->records.size_bytes = buffer->size_bytes - start;
	result->high_watermark = (int64_t)source->at.end;
	result->last_stable_offset = (int64_t)source->at.visible_end;
	result->log_start_offset = (int64_t)source->at.start;
}

static void answer_all(struct kafka_request *request, const struct kafka_fetch_request *in,
		       struct kafka_fetch_response *out, const struct available *available)
{
	struct kafka_source **sources = request->state;
	const uint8_t *records;

	(void)kafka_buffer_reserve(&request->scratch,
				   qr_earlier(available->size_bytes, RESPONSE_BYTES));
	for (uint32_t t = 0; t < in->topics.count; t++) {
		for (uint32_t p = 0; p < in->topics.at[t].partitions.count; p++) {
			answer(request, &in->topics.at[t].partitions.at[p], *sources++,
			       &out->topics.at[t].partitions.at[p]);
		}
	}
	records = request->scratch.data; /* the buffer no longer moves */
	for (uint32_t t = 0; t < out->topics.count; t++) {
		for (uint32_t p = 0; p < out->topics.at[t].partitions.count; p++) {
			out->topics.at[t].partitions.at[p].records.data = records;
			records += out->topics.at[t].partitions.at[p].records.size_bytes;
		}
	}
	QR_ASSERT(records == request->scratch.data + request->scratch.size_bytes);
}

static void begin(struct kafka_request *request, const struct kafka_fetch_request *in,
		  struct kafka_fetch_response *out)
{
	size_t count = 0;

	KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
	for (uint32_t t = 0; t < in->topics.count; t++) {
		struct kafka_fetched_topic *result = &out->topics.at[t];

		result->name = in->topics.at[t].name;
		result->id = in->topics.at[t].id;
		KAFKA_LIST_TAKE(&request->pool, &result->partitions,
				in->topics.at[t].partitions.count);
		count += result->partitions.count;
	}
	(void)kafka_request_state(request, count * sizeof(void *)); /* a source for each */
}

bool kafka_fetch(struct kafka_request *request, struct kafka_fetch_request *in,
		 struct kafka_fetch_response *out)
{
	qr_ns wait_ns = at_most(in->max_wait_ms, WAIT_MAX_MS) * KAFKA_MS;
	struct available available = {0};
	struct kafka_source **sources;

	if (in->session != 0 && in->session_epoch > 0) {
		out->error = KAFKA_FETCH_SESSION_ID_NOT_FOUND;
		return true;
	}
	if (request->state == NULL)
		begin(request, in, out);
	sources = request->state;
	for (uint32_t t = 0; t < in->topics.count; t++) {
		seek_topic(request, &in->topics.at[t], &out->topics.at[t], sources, &available);
		sources += in->topics.at[t].partitions.count;
	}
	if (available.is_starting && kafka_request_may_wait(request, KAFKA_STARTING_NS))
		return false;
	if (!available.is_urgent &&
	    ((available.size_bytes < at_most(in->min_bytes, RESPONSE_BYTES) &&
	      kafka_request_may_wait(request, wait_ns)) ||
	     (available.size_bytes == 0 && available.has_unread &&
	      kafka_request_may_wait(request, wait_ns < PATIENT_NS ? UNREAD_NS : wait_ns))))
		return false;
	answer_all(request, in, out, &available);
	return true;
}
