/*
 * A producer: records into chunks, chunks into a ring, completions out.
 *
 * The ring is the store for retransmission: a body stays where it was written until it is answered.
 * Bodies are contiguous; one that does not fit before the end of the ring begins at its start. The
 * open chunk has its room reserved beyond ring_head, which moves only when the chunk closes.
 *
 * Invariants: first <= next <= closed; closed - first <= window_chunks; sequences of chunks follow
 * each other without a hole; completed_sequence is where chunk `first` starts.
 *
 * Once ended, a producer takes and sends nothing. A chunk that was refused or has run out of time
 * leaves a hole in the sequence that nothing may jump over, so all that follow end with it.
 */
#include "consensus/base/crc.h"
#include "consensus/wire/control.h"
#include "dataplane/client/protocol/internal.h"

#define RING_ALIGN 8u
#define BACKLOG_CHUNKS 8 /* unanswered: then chunks grow */
#define BULK_MAX_BYTES (128u << 10)

struct dp_producer_config dp_producer_config_default(void)
{
	return (struct dp_producer_config){
		.buffer_bytes = 4u << 20,
		.window_chunks = WIRE_WINDOW_CHUNKS,
		.record_max_bytes = 1u << 20,
		.timeout_ns = 30000000000u,
	};
}

static void check_config(const struct dp_producer_config *config)
{
	QR_ASSERT(config->window_chunks != 0 && config->window_chunks <= WIRE_WINDOW_CHUNKS);
	QR_ASSERT(config->record_max_bytes != 0 && config->record_max_bytes <= UINT32_MAX / 4);
	QR_ASSERT(config->chunk_bytes == 0 || config->chunk_bytes >= 64);
	QR_ASSERT(config->buffer_bytes >=
		  config->record_max_bytes + DP_PREFIX_BYTES + 2 * RING_ALIGN + WIRE_DATAGRAM_MIN);
	QR_ASSERT(config->buffer_bytes >= config->chunk_bytes);
	QR_ASSERT(config->buffer_bytes % RING_ALIGN == 0);
	QR_ASSERT(config->on_done != NULL && config->timeout_ns != 0);
}

void dp_producer_draw_nonce(struct dp_producer *producer)
{
	const struct dp_producer_config *config = &producer->config;

	producer->nonce[0] = qr_prng_next(&producer->client->prng);
	producer->nonce[1] = qr_prng_next(&producer->client->prng);
	if (config->is_guest || wire_session_is_guest(producer->nonce) ||
	    wire_session_is_relayed(producer->nonce)) {
		producer->nonce[0] = (uint64_t)(config->is_guest * WIRE_GUEST_MARK) << 32 |
				     (uint32_t)producer->nonce[0];
	}
	if (config->transactor != 0)
		producer->nonce[1] = config->transactor;
	if (wire_session_is_relayed(config->relayed_nonce))
		memcpy(producer->nonce, config->relayed_nonce, sizeof(producer->nonce));
}

bool dp_producer_init(struct dp_producer *producer, uint8_t *ring, struct dp_client *client,
		      const struct dp_producer_config *config)
{
	if (client->scheduler.producer_count == DP_CLIENT_PRODUCERS_MAX)
		return false;
	memset(producer, 0, offsetof(struct dp_producer, chunks));
	producer->client = client;
	producer->config = *config;
	producer->ring = ring;
	producer->ring_bytes = config->buffer_bytes;
	producer->record_room_bytes = config->record_max_bytes;
	producer->node_max_bytes = UINT32_MAX;
	producer->refused = DP_NEVER;
	producer->next_sequence = producer->completed_sequence = config->first_sequence;
	producer->window_chunks = config->window_chunks;
	producer->chunk_max_bytes =
		config->buffer_bytes - config->record_max_bytes - DP_PREFIX_BYTES - 2 * RING_ALIGN;
	producer->allowed_bytes = dp_producer_window_bytes(producer);
	dp_producer_draw_nonce(producer);
	dp_route_init(client, &producer->route, config->group, config->replicas, config->leader);
	dp_scheduler_add_producer(&client->scheduler, producer);
	return true;
}

struct dp_producer *dp_producer_create(struct qr_arena *arena, struct dp_client *client,
				       const struct dp_producer_config *config)
{
	struct dp_producer *producer = qr_arena_take(arena, sizeof(*producer), 64);
	uint8_t *ring = qr_arena_take(arena, config->buffer_bytes, 64);

	check_config(config);
	return producer != NULL && dp_producer_init(producer, ring, client, config) ? producer
										    : NULL;
}

void dp_producer_remove(struct dp_producer *producer)
{
	struct dp_client *client = producer->client;

	dp_scheduler_remove_producer(&client->scheduler, producer);
	producer->state = DP_PRODUCER_ENDED;
	dp_producer_charge(producer);
	dp_flows_forget(client, producer);
}

void dp_producer_replace(struct dp_producer *producer, struct dp_producer_config config)
{
	bool has_room;

	config.group = producer->config.group;
	config.replicas = producer->route.replicas;
	config.leader = producer->route.target;
	config.shares_path = producer->config.shares_path;
	config.timeout_ns = producer->config.timeout_ns;
	check_config(&config);
	QR_ASSERT(config.buffer_bytes == producer->config.buffer_bytes);
	dp_producer_remove(producer);
	has_room = dp_producer_init(producer, producer->ring, producer->client, &config);
	QR_ASSERT(has_room);
}

/* ---- the ring ---- */

/** Room for a contiguous body at ring_head, moved to the start of the ring if need be. */
static bool reserve(struct dp_producer *producer, uint32_t size_bytes)
{
	uint32_t head = producer->ring_head;
	uint32_t tail;

	QR_ASSERT(size_bytes % RING_ALIGN == 0);
	QR_ASSERT(head % RING_ALIGN == 0);
	if (producer->first == producer->closed) {
		producer->ring_head = 0;
		return size_bytes <= producer->ring_bytes;
	}
	tail = dp_producer_chunk(producer, producer->first)->start;
	if (head <= tail) /* wrapped; equal: full */
		return size_bytes <= tail - head;
	if (size_bytes <= producer->ring_bytes - head)
		return true;
	if (size_bytes > tail)
		return false;
	producer->ring_head = 0;
	return true;
}

static uint64_t wall_clock(const struct dp_client *client)
{
	return client->wall_ns == 0 ? 0 : client->wall_ns + (client->now_ns - client->wall_at_ns);
}

bool dp_producer_close_chunk(struct dp_producer *producer)
{
	struct dp_chunk *chunk = dp_producer_chunk(producer, producer->closed);
	uint32_t body_bytes = (uint32_t)(producer->open_at - producer->open_start);

	QR_ASSERT(producer->open_count != 0);
	QR_ASSERT(producer->open_start == producer->ring + producer->ring_head);
	if (producer->closed - producer->first >= producer->window_chunks)
		return false;

	producer->bytes_closed += body_bytes;
	*chunk = (struct dp_chunk){
		.sequence = producer->next_sequence - producer->open_count,
		.count = producer->open_count,
		.kind = producer->open_kind,
		.start = producer->ring_head,
		.body_bytes = body_bytes,
		.crc = qr_crc32c(0, producer->open_start, body_bytes),
		.bytes_until = producer->bytes_closed,
		.time_ns = wall_clock(producer->client),
		.expected = producer->open_expected,
		.opened_ns = producer->open_ns,
	};
	producer->ring_head += (body_bytes + RING_ALIGN - 1) & ~(RING_ALIGN - 1);
	QR_ASSERT(producer->ring_head <= producer->ring_bytes);
	producer->closed++;
	producer->open_at = NULL;
	producer->open_room = 0;
	producer->attributed_room = 0;
	producer->open_count = 0;
	return true;
}

/**
 * A window of one-datagram chunks cannot fill a long path. So under load chunks grow, until a full
 * window of them is as large as the buffer. Nodes read the control log's chunks by their first
 * record, so those stay small. So do all chunks until the node has named its limit.
 */
static uint32_t datagrams_per_chunk(const struct dp_producer *producer, uint32_t room_bytes)
{
	uint32_t bytes = producer->ring_bytes;

	if (!dp_producer_has_receipts(producer) || producer->config.group == WIRE_CONTROL_GROUP ||
	    producer->closed - producer->first < BACKLOG_CHUNKS ||
	    producer->node_max_bytes == UINT32_MAX)
		return 1;
	if (producer->config.window_bytes != 0 && producer->config.window_bytes < bytes)
		bytes = producer->config.window_bytes;
	bytes /= WIRE_WINDOW_CHUNKS - BACKLOG_CHUNKS;
	return 1 + (bytes < BULK_MAX_BYTES ? bytes : BULK_MAX_BYTES) / room_bytes;
}

/** Whole datagrams of the node that leads now, unless the configuration says another size. */
static uint32_t chunk_bytes(const struct dp_producer *producer)
{
	uint32_t bytes = producer->config.chunk_bytes;

	if (bytes == 0) {
		bytes = dp_producer_datagram_bytes(producer) - DP_CHUNK_OVERHEAD;
		bytes *= datagrams_per_chunk(producer, bytes);
	}
	return bytes < producer->chunk_max_bytes ? bytes : producer->chunk_max_bytes;
}

static enum qr_error open_chunk(struct dp_producer *producer, uint32_t need_bytes)
{
	uint32_t room = chunk_bytes(producer);

	QR_ASSERT(producer->state != DP_PRODUCER_ENDED);
	QR_ASSERT(producer->open_count == 0);
	if (room < need_bytes)
		room = need_bytes; /* alone, in several datagrams */
	if (!reserve(producer, (room + RING_ALIGN - 1) & ~(RING_ALIGN - 1)))
		return QR_AGAIN;
	QR_ASSERT(room <= producer->ring_bytes - producer->ring_head);
	producer->open_start = producer->ring + producer->ring_head;
	producer->open_at = producer->open_start;
	producer->open_room = room;
	producer->open_kind = WIRE_CHUNK_RECORDS;
	producer->open_expected = DP_NEVER;
	dp_scheduler_wake(&producer->client->scheduler, producer);
	producer->open_ns = 0; /* its time begins with the next turn: now_ns may be long past */
	return QR_OK;
}

/* ---- appending ---- */

void dp_producer_allow(struct dp_producer *producer, uint32_t log_max_bytes)
{
	producer->log_max_bytes = log_max_bytes;
	producer->config.record_max_bytes = (uint32_t)qr_earlier(
		producer->record_room_bytes, qr_later(producer->node_max_bytes, log_max_bytes));
}

/** The record does not fit the open chunk, or there is none. */
static enum qr_error make_room(struct dp_producer *producer, uint32_t size_bytes)
{
	if (producer->state == DP_PRODUCER_ENDED)
		return producer->error;
	if (size_bytes > producer->config.record_max_bytes)
		return QR_TOO_LARGE;
	if (producer->open_count != 0 && !dp_producer_close_chunk(producer))
		return QR_AGAIN;
	return open_chunk(producer, size_bytes + DP_PREFIX_BYTES);
}

static void allow_attributes(struct dp_producer *producer)
{
	QR_ASSERT(producer->open_count == 0);
	producer->open_kind = WIRE_CHUNK_ATTRIBUTED;
	producer->attributed_room = producer->open_room;
	producer->open_room = 0;
}

/** @param size_bytes  from wire_record_measure; it fits the open chunk. */
static void put_attributed(struct dp_producer *producer, const struct wire_record *record,
			   uint32_t size_bytes, uint64_t *ret_sequence)
{
	struct qr_writer writer = qr_writer_over(producer->open_at, producer->attributed_room);

	QR_ASSERT(producer->open_kind == WIRE_CHUNK_ATTRIBUTED);
	wire_put_record(&writer, record, size_bytes);
	QR_ASSERT(!writer.failed);
	producer->open_at = writer.at;
	producer->attributed_room -= size_bytes + DP_PREFIX_BYTES;
	producer->open_count++;
	*ret_sequence = producer->next_sequence++;
}

static bool fits_attributed(const struct dp_producer *producer, uint64_t size_bytes)
{
	return size_bytes <= producer->config.record_max_bytes &&
	       size_bytes + DP_PREFIX_BYTES <= producer->attributed_room;
}

/**
 * A plain record joins an open chunk with attributes at the cost of a byte. Otherwise records that
 * alternate would make a chunk each. @return false: it needs a new chunk.
 */
static bool join_attributed(struct dp_producer *producer, struct qr_span value,
			    uint64_t *ret_sequence)
{
	if (!fits_attributed(producer, value.size_bytes + 1))
		return false;
	put_attributed(producer, &(struct wire_record){.value = value},
		       (uint32_t)value.size_bytes + 1, ret_sequence);
	return true;
}

enum qr_error dp_producer_append(struct dp_producer *producer, const void *data,
				 uint32_t size_bytes, uint64_t *ret_sequence)
{
	uint32_t length = htole32(size_bytes);

	if (size_bytes > producer->config.record_max_bytes ||
	    size_bytes + DP_PREFIX_BYTES > producer->open_room) {
		enum qr_error error;

		if (join_attributed(producer, (struct qr_span){data, size_bytes}, ret_sequence))
			return QR_OK;
		error = make_room(producer, size_bytes);
		if (error != QR_OK)
			return error;
	}
	memcpy(producer->open_at, &length, DP_PREFIX_BYTES);
	if (size_bytes != 0)
		memcpy(producer->open_at + DP_PREFIX_BYTES, data, size_bytes);
	producer->open_at += size_bytes + DP_PREFIX_BYTES;
	producer->open_room -= size_bytes + DP_PREFIX_BYTES;
	producer->open_count++;
	*ret_sequence = producer->next_sequence++;
	return QR_OK;
}

enum qr_error dp_producer_append_record(struct dp_producer *producer,
					const struct wire_record *record, uint64_t *ret_sequence)
{
	uint32_t size_bytes;
	enum qr_error error = wire_record_measure(record, &size_bytes);

	if (error != QR_OK)
		return producer->state == DP_PRODUCER_ENDED ? producer->error : error;
	if (!wire_record_has_attributes(record)) {
		return dp_producer_append(producer, record->value.data,
					  (uint32_t)record->value.size_bytes, ret_sequence);
	}
	if (!fits_attributed(producer, size_bytes)) {
		error = make_room(producer, size_bytes);
		if (error != QR_OK)
			return error;
		allow_attributes(producer);
	}
	put_attributed(producer, record, size_bytes, ret_sequence);
	return QR_OK;
}

enum qr_error dp_producer_begin_batch(struct dp_producer *producer, qr_offset expected,
				      enum wire_chunk_kind kind, uint32_t body_bytes)
{
	uint64_t lead = expected - producer->next_sequence;
	bool continues = producer->has_batches && lead == producer->batch_lead;
	uint32_t room =
		kind == WIRE_CHUNK_ATTRIBUTED ? producer->attributed_room : producer->open_room;

	QR_ASSERT(expected != DP_NEVER && body_bytes >= DP_PREFIX_BYTES);
	if (!continues && dp_producer_pending(producer) != 0)
		return QR_AGAIN;
	if (room < body_bytes || producer->open_expected == DP_NEVER ||
	    body_bytes - DP_PREFIX_BYTES > producer->config.record_max_bytes) {
		enum qr_error error = make_room(producer, body_bytes - DP_PREFIX_BYTES);

		if (error != QR_OK)
			return error;
		if (kind == WIRE_CHUNK_ATTRIBUTED)
			allow_attributes(producer);
		producer->open_expected = expected;
	}
	if (!continues) { /* ask for the end first: producer_conditions.c */
		producer->has_batches = true;
		producer->batch_lead = lead;
		producer->is_nonce_new = false;
		producer->state = DP_PRODUCER_OPENING;
		producer->route.timer_at = 0;
	}
	return QR_OK;
}

/** Queue a complete chunk, whose body is `header` and then `records`. */
static enum qr_error append_chunk(struct dp_producer *producer, enum wire_chunk_kind kind,
				  struct qr_span header, struct qr_span records, uint32_t count)
{
	uint32_t body_bytes = (uint32_t)(header.size_bytes + records.size_bytes);
	struct qr_writer writer;
	enum qr_error error;

	QR_ASSERT(count != 0 && producer->open_count == 0);
	if (producer->state == DP_PRODUCER_ENDED)
		return producer->error;
	if (body_bytes > producer->config.record_max_bytes &&
	    body_bytes > producer->chunk_max_bytes && kind != WIRE_CHUNK_BASE)
		return QR_TOO_LARGE;
	if (producer->closed - producer->first >= producer->window_chunks)
		return QR_AGAIN;
	error = open_chunk(producer, body_bytes);
	if (error != QR_OK)
		return error;
	writer = qr_writer_over(producer->open_at, body_bytes);
	qr_write_bytes(&writer, header.data, header.size_bytes);
	qr_write_bytes(&writer, records.data, records.size_bytes);
	producer->open_at = writer.at;
	producer->open_kind = kind;
	producer->open_count = count;
	producer->next_sequence += count;
	(void)dp_producer_close_chunk(producer); /* the window has room */
	QR_ASSERT(producer->open_count == 0);
	return QR_OK;
}

enum qr_error dp_producer_append_part(struct dp_producer *producer, struct qr_span header,
				      struct qr_span records, uint32_t count)
{
	QR_ASSERT(producer->config.transactor != 0);
	return append_chunk(producer, WIRE_CHUNK_PART, header, records, count + 1);
}

enum qr_error dp_producer_append_opaque(struct dp_producer *producer, struct qr_span header,
					struct qr_span body, uint32_t count)
{
	if (body.size_bytes > producer->config.record_max_bytes)
		return QR_TOO_LARGE; /* readers take an opaque chunk as they take one record */
	return append_chunk(producer,
			    header.size_bytes != 0 ? WIRE_CHUNK_RELAYED : WIRE_CHUNK_OPAQUE, header,
			    body, count);
}

enum qr_error dp_producer_append_base(struct dp_producer *producer, struct qr_span body)
{
	QR_ASSERT(producer->config.is_guest && body.size_bytes <= producer->ring_bytes / 2);
	return append_chunk(producer, WIRE_CHUNK_BASE, (struct qr_span){0}, body, 1);
}

/* ---- completions ---- */

void dp_producer_complete(struct dp_producer *producer)
{
	QR_ASSERT(producer->state == DP_PRODUCER_OPEN);
	while (producer->first < producer->closed) {
		const struct dp_chunk *chunk = dp_producer_chunk(producer, producer->first);
		uint64_t sequence = chunk->sequence;
		uint32_t count = chunk->count;
		qr_offset offset = chunk->offset;
		uint32_t growth_bytes;

		if (!chunk->answered)
			return;
		QR_ASSERT(chunk->sends != 0);
		QR_ASSERT(sequence == producer->completed_sequence);
		QR_ASSERT(producer->allowed_bytes <= dp_producer_window_bytes(producer));
		/* The window grows by a quarter in a round trip. */
		growth_bytes = dp_producer_window_bytes(producer) - producer->allowed_bytes;
		producer->allowed_bytes +=
			growth_bytes < chunk->body_bytes / 4 ? growth_bytes : chunk->body_bytes / 4;
		/* Before the callback, which may append into the room that this makes. */
		producer->first++;
		producer->completed_sequence = sequence + count;
		if (producer->next < producer->first) {
			producer->next = producer->first;
			producer->piece_at = 0;
		}
		producer->config.on_done(producer->config.context, sequence, count, offset, QR_OK);
		if (producer->state == DP_PRODUCER_ENDED)
			return;
	}
}

void dp_producer_end(struct dp_producer *producer, enum qr_error error)
{
	uint64_t from = producer->completed_sequence;
	uint64_t until = producer->next_sequence;

	QR_ASSERT(error != QR_OK && error != QR_AGAIN);
	if (producer->state == DP_PRODUCER_ENDED)
		return;
	producer->state = DP_PRODUCER_ENDED;
	producer->error = error;
	dp_producer_charge(producer);
	producer->open_room = 0;
	producer->attributed_room = 0;
	producer->completed_sequence = until;
	while (from < until) {
		uint32_t count = until - from < UINT32_MAX ? (uint32_t)(until - from) : UINT32_MAX;

		producer->config.on_done(producer->config.context, from, count, 0, error);
		from += count;
	}
}

/* ---- what it looks like from outside ---- */

bool dp_producer_is_open(const struct dp_producer *producer)
{
	return producer->session != 0 && producer->state != DP_PRODUCER_ENDED;
}

enum qr_error dp_producer_error(const struct dp_producer *producer)
{
	return producer->error;
}

enum qr_error dp_producer_trouble(const struct dp_producer *producer)
{
	return producer->route.trouble;
}

uint64_t dp_producer_pending(const struct dp_producer *producer)
{
	return producer->next_sequence - producer->completed_sequence;
}

uint64_t dp_producer_doubt_end(const struct dp_producer *producer)
{
	bool is_certain = producer->error == QR_CONFLICT || producer->error == QR_FENCED;

	for (uint64_t number = producer->first; number < producer->closed; number++) {
		const struct dp_chunk *chunk = &producer->chunks[number & (DP_CHUNK_SLOTS - 1)];

		if (chunk->sends == 0 || is_certain)
			return chunk->sequence;
	}
	return producer->next_sequence - producer->open_count;
}

uint64_t dp_producer_expected(const struct dp_producer *producer)
{
	return producer->expected;
}

qr_node dp_producer_leader(const struct dp_producer *producer)
{
	/* A timeout may be too short for the route to leave a dead node. */
	if (dp_producer_error(producer) == QR_TIMED_OUT)
		return dp_route_next_replica(&producer->route);
	return producer->route.target;
}
