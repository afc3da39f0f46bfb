/*
 * Answers Fetch from the connection's prefetches. The nodes leave out aborted records, so no
 * response lists aborted transactions. Only read_uncommitted can get undecided records.
 *
 * Kafka returns all that a partition holds, up to the request's limits. So a fetch that has enough
 * bytes still lingers briefly for records that existed when it first looked.
 *
 * Building a large response takes several turns. Batches that arrive meanwhile wait for the next
 * fetch, so the response fits its buffer, and has no record beyond the ends that it reports.
 */
#include "control/gateway/handlers/convert.h"
#include "control/gateway/server/prefetch.h"
#include "control/gateway/server/security/rights.h"

/* At most, unless the first batch is larger. */
#define RESPONSE_BYTES (4u << 20)
#define WAIT_MAX_MS 30000
#define UNREAD_NS QR_SECOND	 /* even max_wait_ms = 0 waits so long for records that exist */
#define PATIENT_NS (100 * QR_MS) /* UNREAD_NS does not apply from this max_wait_ms on */
#define LINGER_NS (100 * QR_MS)
#define MARKER_VERSION 5 /* python3-kafka 2.0 asks in version 4, and takes a marker for a record */

/** One partition of a fetch. */
struct part {
	const struct kafka_fetch_partition *wanted;
	struct kafka_fetched_partition *result;
	struct kafka_source *source; /* NULL until the leader has told the ends */
	bool has_goal;
	bool is_draining;
	qr_offset fetched; /* the end of the batches at the last look */
	qr_offset goal;	   /* the visible end at the first look */
	size_t records_at; /* in the request's scratch buffer */
};

struct progress {
	qr_ns linger_ns; /* the request's age at which lingering ends; 0: it has not begun */
	qr_nodes rack;	 /* the brokers in the client's rack */
	bool undecided;	 /* the client gets such records */
	bool is_answering;
	uint32_t first; /* the part that is answered first */
	uint32_t answered_count;
	uint32_t count;
	struct part parts[];
};

/** What a fetch could return now. */
struct available {
	uint64_t size_bytes;
	uint64_t fitting_bytes; /* within the partitions' limits */
	bool is_urgent;		/* an error or a full source: waiting would add nothing */
	bool has_unread;	/* records may exist that the prefetch has yet to get */
	bool lacks_backlog;	/* a partition has not reached its goal, and has room for more */
	bool is_starting;	/* a partition is about to learn its high watermark */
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

static size_t at_most(int32_t wanted, size_t limit)
{
	return wanted <= 0 ? 0 : qr_earlier((size_t)wanted, limit);
}

static void add_part(const struct kafka_request *request, struct part *part,
		     struct available *available)
{
	const struct kafka_source *source = part->source;

	if (source == NULL) {
		available->has_unread = true;
		return;
	}
	if (!part->has_goal)
		part->goal = source->at.visible_end;
	part->has_goal = true;
	part->fetched = source->at.fetched;
	available->lacks_backlog |=
		source->at.fetched < part->goal &&
		dp_queue_bytes(source->queue) < at_most(part->wanted->max_bytes, RESPONSE_BYTES);
	available->size_bytes += dp_queue_bytes(source->queue);
	available->fitting_bytes += at_most(part->wanted->max_bytes, dp_queue_bytes(source->queue));
	available->has_unread |= source->at.fetched < source->at.visible_end;
	available->is_urgent |= source->at.error != QUORATE_OK || kafka_source_is_full(source) ||
				needs_marker(request, source);
}

/** Find the prefetch of a topic. Returns an error for all its partitions, or KAFKA_OK. */
static int16_t find_prefetch(struct kafka_request *request, const struct kafka_fetch_topic *wanted,
			     const struct kafka_topic **ret_topic,
			     struct kafka_prefetch **ret_prefetch)
{
	const struct kafka_topics *topics = &request->gateway->topics;
	const struct progress *progress = request->state;
	bool is_near = qr_nodes_has(progress->rack, request->gateway->brokers.self);
	bool has_id = request->dialect.version >= KAFKA_FETCH_ID_VERSION;

	*ret_topic = has_id ? kafka_topics_find_id(topics, &wanted->id)
			    : kafka_topics_find(topics, wanted->name);
	if (*ret_topic == NULL && has_id)
		return KAFKA_UNKNOWN_TOPIC_ID;
	/* A refusal is fatal to a client, and the name that a pattern needs may not be loaded. */
	if (has_id && !kafka_names_have(&request->gateway->names, (*ret_topic)->name) &&
	    !kafka_may_quietly(request, SEAL_READ, (*ret_topic)->name))
		return KAFKA_UNKNOWN_TOPIC_ID;
	if (!kafka_may(request, SEAL_READ, has_id ? (*ret_topic)->name : wanted->name))
		return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	if (*ret_topic == NULL)
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	*ret_prefetch = kafka_prefetch_of(request->connection, *ret_topic,
					  is_near ? progress->rack : 0, progress->undecided);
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

/**
 * Name another broker for the partition, if the client should read there. A gateway in the client's
 * rack keeps the client even while its replica lags, and reads from the leader meanwhile.
 */
static void redirect(const struct kafka_request *request, qr_group group,
		     struct kafka_fetched_partition *result)
{
	const struct kafka_gateway *gateway = request->gateway;
	const struct kafka_brokers *brokers = &gateway->brokers;
	qr_nodes rack = ((const struct progress *)request->state)->rack;
	bool is_near = qr_nodes_has(rack, brokers->self);
	qr_node node = 0;

	if (rack != 0 && !is_near && result->error == KAFKA_OK) {
		qr_node leader = kafka_health_of(gateway->topics.health, group).leader;

		node = kafka_prefetch_replica(
			gateway, group,
			rack & kafka_brokers_settled(brokers, gateway->now_ns) &
				kafka_brokers_reaching(brokers, qr_nodes_of(leader)));
	} else if (is_near && result->error != KAFKA_OK && request->connection->is_librdkafka) {
		/* No error makes librdkafka leave a follower while the leader stays the same. */
		qr_nodes others = brokers->known & brokers->alive;

		if (others == 0)
			others = brokers->known & ~brokers->refusing;
		node = others != 0 ? qr_nodes_take(&others) : 0;
	}
	if (node != 0) {
		result->error = KAFKA_OK;
		result->preferred_read_replica = node;
	}
}

/** Place the sources of one topic. */
static void seek_topic(struct kafka_request *request, const struct kafka_fetch_topic *wanted,
		       struct part *parts, struct available *available)
{
	const struct kafka_topic *topic = NULL;
	struct kafka_prefetch *prefetch = NULL;
	int16_t error = find_prefetch(request, wanted, &topic, &prefetch);
	bool has_append_time = topic != NULL && dp_lookup_policy(request->gateway->client,
								 topic->partitions[0].group)
							.has_append_time;

	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		const struct kafka_fetch_partition *partition = &wanted->partitions.at[p];
		const struct quorate_partition *found =
			kafka_topic_partition(topic, partition->index);
		struct kafka_fetched_partition *result = parts[p].result;
		bool is_served;

		result->error = error;
		result->preferred_read_replica = -1;
		if (error == KAFKA_OK)
			result->error = check_partition(request->gateway, found);
		if (error == KAFKA_OK && found != NULL)
			redirect(request, found->group, result);
		is_served = result->error == KAFKA_OK && result->preferred_read_replica < 0;
		parts[p].source =
			is_served ? kafka_prefetch_seek(prefetch, (uint32_t)partition->index,
							(qr_offset)partition->offset)
				  : NULL;
		if (parts[p].source != NULL)
			parts[p].source->has_append_time = has_append_time;
		available->is_urgent |= !is_served;
		available->is_starting |=
			is_served && parts[p].source == NULL &&
			kafka_prefetch_is_starting(prefetch, (uint32_t)partition->index);
	}
}

/** Append the source's oldest batch. Returns false if the node has revoked its loan. */
static bool add_oldest(struct kafka_buffer *buffer, const struct kafka_source *source)
{
	const struct dp_read_batch *oldest = dp_queue_peek(source->queue);
	struct dp_read_batch whole;

	if (oldest->loan != NULL) {
		if (!dp_queue_read(source->queue,
				   kafka_buffer_reserve(buffer, oldest->body.size_bytes), &whole))
			return false;
		if (kafka_convert_in_place(buffer, &whole))
			return true;
	}
	if (!dp_queue_read(source->queue, NULL, &whole))
		return false;
	(source->has_append_time ? kafka_convert_stamped : kafka_convert)(buffer, &whole);
	return true;
}

/**
 * Append a part's batches, within the request's limits. The first of a response always fits.
 * Returns false if the next turn must continue.
 */
static bool drain(struct kafka_request *request, const struct part *part)
{
	const struct kafka_fetch_request *in = request->in;
	struct kafka_buffer *buffer = &request->scratch;
	struct kafka_source *source = part->source;
	size_t limit =
		qr_earlier(part->records_at + at_most(part->wanted->max_bytes, RESPONSE_BYTES),
			   at_most(in->max_bytes, RESPONSE_BYTES));
	const struct dp_read_batch *batch;

	while ((batch = dp_queue_peek(source->queue)) != NULL &&
	       dp_queue_from(source->queue) < part->fetched) {
		size_t before = buffer->size_bytes;

		if (before != 0 && before + batch->body.size_bytes > limit)
			break;
		/* A base may end inside a batch, whose earlier records the client must skip. */
		if (before != part->records_at && batch->kind == WIRE_CHUNK_OPAQUE &&
		    batch->offset < source->next)
			break;
		if (kafka_connection_portion(request->connection) == 0)
			return false;
		if (!add_oldest(buffer, source))
			break;
		kafka_connection_spend(request->connection, buffer->size_bytes - before);
		if (before != 0 && buffer->size_bytes > limit) {
			buffer->size_bytes = before;
			break;
		}
		kafka_source_advance(source);
	}
	return true;
}

/** Fill in a part's result, except for its batches. Returns true if it may have some. */
static bool begin_answer(struct kafka_request *request, struct part *part)
{
	struct kafka_fetched_partition *result = part->result;
	struct kafka_source *source = part->source;

	part->records_at = request->scratch.size_bytes;
	result->index = part->wanted->index;
	result->high_watermark = result->last_stable_offset = result->log_start_offset = -1;
	if (result->preferred_read_replica > 0)
		return false;
	/* A request that names a partition twice may have moved the source since. */
	if (source == NULL || source->next != (qr_offset)part->wanted->offset) {
		if (result->error == KAFKA_OK) /* the leader has not told the ends */
			result->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		return false;
	}
	if (dp_queue_peek(source->queue) == NULL && source->at.error != QUORATE_OK) {
		result->error = explain(source->at.error);
		kafka_source_stop(source);
		return false;
	}
	if (needs_marker(request, source)) {
		kafka_convert_gap(&request->scratch, source->at.fetched - 1);
		source->next = source->at.fetched;
	}
	result->high_watermark = (int64_t)source->at.end;
	result->last_stable_offset = (int64_t)kafka_source_stable_end(source);
	result->log_start_offset = (int64_t)source->at.start;
	return true;
}

/* Incremental fetches begin with each partition in turn. Clients rotate full ones themselves. */
static void begin_response(struct kafka_request *request, const struct kafka_fetch_request *in,
			   const struct available *available)
{
	struct progress *progress = request->state;
	size_t size_bytes =
		qr_earlier(available->fitting_bytes, at_most(in->max_bytes, RESPONSE_BYTES));

	progress->is_answering = true;
	progress->first = in->session_epoch > 0 ? request->connection->fetch_turn : 0;
	/* Native records grow. */
	(void)kafka_buffer_reserve(&request->scratch, size_bytes + size_bytes / 8);
	kafka_request_set_unsent(request, kafka_request_bytes(request));
}

/** Returns false if the next turn must continue. */
static bool continue_response(struct kafka_request *request)
{
	struct progress *progress = request->state;
	struct kafka_buffer *records = &request->scratch;

	for (; progress->answered_count < progress->count; progress->answered_count++) {
		uint32_t p = (progress->first + progress->answered_count) % progress->count;
		struct part *part = &progress->parts[p];

		part->is_draining = part->is_draining || begin_answer(request, part);
		if (part->is_draining && !drain(request, part)) {
			kafka_gateway_wake_at(request->gateway, 0);
			return false;
		}
		part->result->records.size_bytes = records->size_bytes - part->records_at;
		if (part->records_at == 0 && records->size_bytes != 0)
			request->connection->fetch_turn = p + 1;
	}
	for (uint32_t p = 0; p < progress->count; p++) { /* the buffer no longer moves */
		progress->parts[p].result->records.data =
			records->data + progress->parts[p].records_at;
	}
	kafka_prefetches_await(request->connection, false);
	kafka_fetch_session_reduce(&request->connection->fetch_session, request->in, request->out);
	return true;
}

/** The id for a new session; 0 while the loop's connections take much memory. */
static int32_t new_session_id(const struct kafka_gateway *gateway)
{
	return gateway->connection_bytes < KAFKA_BUDGET_BYTES / 4 / gateway->loop_count
		       ? (int32_t)(gateway->now_ns % INT32_MAX) + 1
		       : 0;
}

static void begin(struct kafka_request *request, const struct kafka_fetch_request *in,
		  struct kafka_fetch_response *out)
{
	struct progress *progress;
	size_t count = 0;

	for (uint32_t t = 0; t < in->topics.count; t++)
		count += in->topics.at[t].partitions.count;
	progress = kafka_request_state(request, sizeof(*progress) + count * sizeof(struct part));
	progress->rack = kafka_peers_in_rack(request->gateway, in->rack);
	progress->undecided = kafka_gateway_serves_undecided(request->gateway, in->isolation_level);
	KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_fetch_topic *wanted = &in->topics.at[t];
		struct kafka_fetched_topic *result = &out->topics.at[t];

		result->name = wanted->name;
		result->id = wanted->id;
		KAFKA_LIST_TAKE(&request->pool, &result->partitions, wanted->partitions.count);
		for (uint32_t p = 0; p < wanted->partitions.count; p++) {
			progress->parts[progress->count++] =
				(struct part){.wanted = &wanted->partitions.at[p],
					      .result = &result->partitions.at[p]};
		}
	}
}

static bool should_wait(struct kafka_request *request, const struct kafka_fetch_request *in,
			const struct available *available)
{
	qr_ns wait_ns = at_most(in->max_wait_ms, WAIT_MAX_MS) * QR_MS;
	struct progress *progress = request->state;

	if (available->is_starting && kafka_request_may_wait(request, KAFKA_STARTING_NS))
		return true;
	if (available->is_urgent)
		return false;
	if (available->size_bytes < at_most(in->min_bytes, RESPONSE_BYTES) &&
	    kafka_request_may_wait(request, wait_ns))
		return true;
	if (available->size_bytes == 0) {
		return available->has_unread &&
		       kafka_request_may_wait(request, wait_ns < PATIENT_NS ? UNREAD_NS : wait_ns);
	}
	if (progress->linger_ns == 0)
		progress->linger_ns = request->gateway->now_ns - request->started_ns + LINGER_NS;
	return available->lacks_backlog &&
	       available->size_bytes < at_most(in->max_bytes, RESPONSE_BYTES) &&
	       kafka_request_may_wait(request, progress->linger_ns);
}

/** Another loop or gateway may have heard of a partition first, and named it to the client. */
static bool awaits_partitions(struct kafka_request *request, const struct kafka_fetch_request *in)
{
	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_fetch_topic *wanted = &in->topics.at[t];
		const struct kafka_topic *by_id =
			kafka_topics_find_id(&request->gateway->topics, &wanted->id);
		int32_t highest = 0;

		for (uint32_t p = 0; p < wanted->partitions.count; p++) {
			if (wanted->partitions.at[p].index > highest)
				highest = wanted->partitions.at[p].index;
		}
		if (kafka_request_awaits(request, by_id != NULL ? by_id->name : wanted->name,
					 highest))
			return true;
	}
	return false;
}

bool kafka_fetch(struct kafka_request *request, struct kafka_fetch_request *in,
		 struct kafka_fetch_response *out)
{
	struct kafka_connection *connection = request->connection;
	struct available available = {0};
	struct progress *progress;

	if (request->state == NULL) {
		out->error = kafka_fetch_session_expand(
			&connection->fetch_session, in, request->dialect,
			new_session_id(request->gateway), &request->pool);
		if (out->error != KAFKA_OK)
			return true;
		begin(request, in, out);
	}
	progress = request->state;
	if (progress->is_answering)
		return continue_response(request);
	if (awaits_partitions(request, in))
		return false;
	for (uint32_t t = 0, p = 0; t < in->topics.count; p += in->topics.at[t++].partitions.count)
		seek_topic(request, &in->topics.at[t], &progress->parts[p], &available);
	kafka_prefetches_await(connection, true);
	for (uint32_t p = 0; p < progress->count; p++)
		add_part(request, &progress->parts[p], &available);
	request->is_asleep = progress->count != 0 && should_wait(request, in, &available);
	if (request->is_asleep)
		return false;
	begin_response(request, in, &available);
	return continue_response(request);
}
