/*
 * A consumer: asks a replica for records from an offset, and again from where it stands.
 *
 * One request is under way at a time. Where its answer ends is not known before its last slice has
 * come, so the next request leaves with that slice. If an answer stays incomplete, the next request
 * asks for the part up to its last hole. Slices name the offsets of their records, and committed
 * records never change, so late answers to earlier requests are taken like any other. fetcher_reorder.c puts
 * them in order, and read_window.c chooses the size of a request.
 *
 * Any replica may be asked, and one that refuses is left for the next. Errors end the consumer
 * early only on this evidence:
 *
 *   deleted records     one replica has committed the offset and starts after it; all agree on that
 *   beyond the end      the leader's answer to TAIL, because any replica may lag
 *   damage              every replica has reported it
 *   a missing right     one replica; all judge a ticket alike
 *   compacted records   one replica, if the consumer takes values alone
 *
 * The timeout counts from the last progress: new bytes, or word that the consumer has all records
 * that it knows of. Slices that cannot be used are no progress, because a path may lose only the
 * large ones. A stalled consumer asks for small datagrams. Nodes of 0.1.0 and 0.2.0 ignore that, so
 * if it stalls again, it asks for one small slice at a time.
 */
#include "dataplane/client/machine/internal.h"

#define EMPTY_PAUSE_NS 1000000u /* after an answer without records that did not wait */
#define SLICE_BYTES 512u	/* the average for which slices can be kept */
#define TRICKLE_BYTES 1000u	/* of records, which fit WIRE_DATAGRAM_SMALL */
#define TRICKLE_REQUESTS 64u	/* then a whole answer is tried again */

struct dp_consumer_config dp_consumer_config_default(void)
{
	return (struct dp_consumer_config){
		.until = UINT64_MAX,
		.read_bytes = 128u << 10,
		.first_bytes = 128u << 10,
		.wait_ms = 500,
		.record_max_bytes = 1u << 20,
		.reorder_bytes = 160u << 10,
		.timeout_ns = 30000000000u,
	};
}

struct dp_consumer *dp_consumer_create(struct qr_arena *arena, struct dp_client *client,
				       const struct dp_consumer_config *config)
{
	struct dp_consumer *consumer = qr_arena_take(arena, sizeof(*consumer), 64);
	struct dp_reorder_buffer early = {.max = config->reorder_bytes / SLICE_BYTES};
	uint8_t *piece = qr_arena_take(arena, dp_consumer_piece_bytes(config), 64);

	early.slices = qr_arena_take(arena, early.max * sizeof(*early.slices), sizeof(void *));
	early.data = qr_arena_take(arena, config->reorder_bytes, 64);
	QR_ASSERT(config->on_batch != NULL && config->read_bytes != 0 && config->timeout_ns != 0);
	if (consumer == NULL || !dp_agenda_add_consumer(&client->agenda, consumer))
		return NULL;

	consumer->client = client;
	consumer->config = *config;
	consumer->serial_first = client->serial + 1;
	consumer->next = config->from;
	consumer->known_end = config->known_end;
	consumer->early = early;
	consumer->piece = piece;
	consumer->window = dp_read_window_initial(config->first_bytes, config->read_bytes);
	consumer->heard_ns = 0;
	dp_route_init(client, &consumer->route, config->group, config->replicas, config->prefer);
	return consumer;
}

void dp_consumer_remove(struct dp_consumer *consumer)
{
	dp_agenda_remove_consumer(&consumer->client->agenda, consumer);
	dp_client_cancel(consumer->client, consumer);
	consumer->done = true;
}

qr_offset dp_consumer_next(const struct dp_consumer *consumer)
{
	return consumer->next;
}

qr_offset dp_consumer_committed(const struct dp_consumer *consumer)
{
	return consumer->committed;
}

qr_offset dp_consumer_base_end(const struct dp_consumer *consumer)
{
	return consumer->base_end;
}

qr_offset dp_consumer_start(const struct dp_consumer *consumer)
{
	return consumer->start;
}

bool dp_consumer_is_done(const struct dp_consumer *consumer)
{
	return consumer->done;
}

enum qr_error dp_consumer_error(const struct dp_consumer *consumer)
{
	return consumer->error;
}

enum qr_error dp_consumer_trouble(const struct dp_consumer *consumer)
{
	return consumer->route.trouble == QR_OK && consumer->is_blocked ? QR_LOCKED
									: consumer->route.trouble;
}

void dp_consumer_route(const struct dp_consumer *consumer, qr_nodes *ret_replicas,
		       qr_node *ret_node)
{
	*ret_replicas = consumer->route.replicas;
	*ret_node = consumer->route.target;
}

void dp_consumer_pause(struct dp_consumer *consumer, bool paused)
{
	consumer->paused = paused;
	consumer->heard_ns = 0; /* a pause is not silence */
	dp_agenda_renew(&consumer->client->agenda, consumer);
}

void dp_consumer_end(struct dp_consumer *consumer, enum qr_error error)
{
	QR_ASSERT(error != QR_OK);
	if (consumer->done)
		return;
	consumer->done = true;
	consumer->error = error;
	dp_agenda_renew(&consumer->client->agenda, consumer);
}

/* ---- asking ---- */

static bool waits_at_the_end(const struct dp_consumer *consumer)
{
	return consumer->config.follow || consumer->config.until != UINT64_MAX;
}

/** How long a replica may hold a request. Only a request that waits learns of a missing leader. */
static uint32_t wait_ms_of(const struct dp_consumer *consumer)
{
	/* A dead replica looks like one that holds the request, so it must answer once first. */
	if (consumer->config.follow && !consumer->route.confirmed)
		return 1;
	/* A lost request looks like a held one, so a request for known records waits briefly. */
	if (waits_at_the_end(consumer)) {
		return consumer->next < consumer->known_end && !consumer->is_blocked
			       ? 1
			       : consumer->config.wait_ms;
	}
	return consumer->config.needs_leader ? 1 : 0;
}

static qr_ns answer_time_ns(const struct dp_consumer *consumer)
{
	qr_ns floor_ns = consumer->client->read_rto_floor_ns;

	return consumer->route.rto > floor_ns ? consumer->route.rto : floor_ns;
}

/** Choose the size and the pace of a request. */
static void size_request(struct dp_consumer *consumer, struct wire_read *read)
{
	uint64_t lacking_bytes = dp_consumer_lacking_bytes(consumer);
	qr_ns units;

	if (consumer->window_node != consumer->route.target)
		consumer->window.rtt_ns = 0;
	consumer->window_node = consumer->route.target;
	consumer->is_repair = lacking_bytes != 0;
	lacking_bytes += lacking_bytes / 8; /* records differ in size */
	read->max_bytes = dp_read_window_bytes(&consumer->window);
	if (consumer->is_repair && lacking_bytes < read->max_bytes)
		read->max_bytes = (uint32_t)lacking_bytes;
	if (consumer->trickle != 0) {
		consumer->trickle--;
		read->max_bytes = read->max_bytes < TRICKLE_BYTES ? read->max_bytes : TRICKLE_BYTES;
	}
	units = dp_read_window_pause(&consumer->window, read->max_bytes) / WIRE_READ_PAUSE_UNIT_NS;
	units = units < WIRE_READ_PAUSE_MASK ? units : WIRE_READ_PAUSE_MASK;
	consumer->pause_ns = units * WIRE_READ_PAUSE_UNIT_NS;
	if (units != 0) {
		read->request |= WIRE_REQUEST_PACED;
		read->max_bytes = ((read->max_bytes - (uint32_t)units) & ~WIRE_READ_PAUSE_MASK) |
				  (uint32_t)units;
	}
}

static void ask(struct dp_consumer *consumer, struct dp_client_turn *turn)
{
	struct dp_client *client = consumer->client;
	struct qr_writer writer;
	struct dp_client_tx *tx = dp_client_turn_begin(turn, &writer);
	struct wire_read read = {
		.offset = consumer->next,
		.wait_ms = wait_ms_of(consumer),
		.attributes = consumer->config.attributes,
		.applied = consumer->config.applied,
	};

	if (tx == NULL)
		return;
	consumer->request = ++client->serial << DP_SLOT_BITS | consumer->slot;
	consumer->asked_small = dp_path_is_narrow(client, consumer->route.target);
	read.request = consumer->request | (consumer->asked_small ? WIRE_REQUEST_SMALL : 0) |
		       (consumer->config.uncommitted ? WIRE_REQUEST_UNCOMMITTED : 0);
	size_request(consumer, &read);
	wire_put_read(&writer, consumer->config.group, &read);
	dp_client_turn_send(turn, tx, &writer, consumer->route.target,
			    dp_route_core(client, &consumer->route));
	consumer->asked_ns = turn->now_ns;
	consumer->first_slice = true;
	consumer->progressed = false;
	consumer->last_known = false;
	consumer->route.timer_at =
		turn->now_ns + answer_time_ns(consumer) + (qr_ns)read.wait_ms * 1000000u;
}

/** The current request has brought nothing. */
static void stalled(struct dp_consumer *consumer, qr_ns now_ns)
{
	if (consumer->asked_small &&
	    !qr_nodes_has(consumer->client->small_senders, consumer->route.target))
		consumer->trickle = TRICKLE_REQUESTS;
	dp_path_stalled(consumer->client, consumer->route.target, now_ns - consumer->heard_ns);
	dp_route_timeout(consumer->client, &consumer->route, now_ns);
}

void dp_consumer_poll(struct dp_consumer *consumer, struct dp_client_turn *turn)
{
	struct dp_leader_route *route = &consumer->route;

	if (consumer->done)
		return;
	if (consumer->heard_ns == 0)
		consumer->heard_ns = turn->now_ns;
	if (!consumer->paused && turn->now_ns >= consumer->heard_ns + consumer->config.timeout_ns) {
		enum qr_error error = dp_route_verdict(consumer->client, route);

		if (consumer->is_blocked && route->trouble == QR_OK)
			error = QR_LOCKED;
		dp_consumer_end(consumer, consumer->is_beyond_end ? QR_OUT_OF_RANGE : error);
		return;
	}
	if (dp_route_is_late(route, turn->now_ns)) {
		if (!consumer->is_repair && !consumer->first_slice)
			dp_read_window_shrink(&consumer->window);
		if (consumer->progressed) {
			route->timer_at = 0; /* a loss on the way, not a silent replica */
		} else {
			stalled(consumer, turn->now_ns);
		}
	}
	if (!consumer->paused && route->timer_at == 0 && turn->now_ns >= route->hold_until &&
	    !dp_client_turn_is_full(turn))
		ask(consumer, turn);
}

qr_ns dp_consumer_deadline(const struct dp_consumer *consumer)
{
	const struct dp_leader_route *route = &consumer->route;
	qr_ns next = route->timer_at != 0 ? route->timer_at : route->hold_until;
	qr_ns end = consumer->heard_ns + consumer->config.timeout_ns;

	if (consumer->done || (consumer->paused && route->timer_at == 0))
		return DP_NEVER;
	if (consumer->heard_ns == 0 && !consumer->paused)
		return 0; /* its time begins with the next turn */
	return consumer->paused || next < end ? next : end;
}

/* ---- refusals ---- */

/** A consumer that can wait, or has read some records, hopes for a change until its timeout. */
static void end_unless_patient(struct dp_consumer *consumer, enum qr_error error)
{
	if (consumer->next == consumer->config.from && !waits_at_the_end(consumer))
		dp_consumer_end(consumer, error);
}

static void on_tail(void *context, const struct dp_answer *answer)
{
	struct dp_consumer *consumer = context;

	consumer->asks_tail = false;
	if (answer->error != QR_OK || consumer->next != consumer->tail_for)
		return;
	consumer->known_end = answer->tail.end;
	consumer->is_beyond_end = consumer->next > answer->tail.end;
	if (consumer->is_beyond_end)
		end_unless_patient(consumer, QR_OUT_OF_RANGE);
}

/** The target lacks records that exist, or the offset is wrong. Only the leader can tell which. */
static void replica_lags(struct dp_consumer *consumer)
{
	const struct dp_question question = {
		.group = consumer->config.group,
		.replicas = consumer->route.replicas,
		.timeout_ns = consumer->config.timeout_ns,
		.on_answer = on_tail,
		.context = consumer,
	};

	if (consumer->has_met_lag && !consumer->asks_tail) {
		consumer->asks_tail = dp_client_ask_tail(consumer->client, &question) == QR_OK;
		consumer->tail_for = consumer->next;
	}
	consumer->has_met_lag = true;
	dp_route_refused(consumer->client, &consumer->route, QR_NO_QUORUM,
			 consumer->client->now_ns);
}

/** The target has all that the consumer has, and cannot know whether there is more. */
static void replica_has_no_leader(struct dp_consumer *consumer)
{
	struct dp_client *client = consumer->client;

	if (consumer->config.needs_leader &&
	    qr_nodes_has(consumer->leaderless, consumer->route.target))
		dp_consumer_end(consumer, QR_AGAIN);
	consumer->leaderless |= qr_nodes_of(consumer->route.target);
	consumer->heard_ns = client->now_ns;
	dp_route_refused(client, &consumer->route, QR_NO_QUORUM, client->now_ns);
}

void dp_consumer_replica_failed(struct dp_consumer *consumer, enum qr_error error)
{
	struct dp_client *client = consumer->client;

	dp_route_refused(client, &consumer->route, error, client->now_ns);
	if (dp_route_verdict(client, &consumer->route) == error)
		end_unless_patient(consumer, error);
}

static void refused(struct dp_consumer *consumer, const struct wire_records *records)
{
	struct dp_client *client = consumer->client;
	enum qr_error status = records->status;

	if (status == QR_VERSION && consumer->config.attributes && consumer->config.applied == 0) {
		/* Only the long form of READ gets a base, but older nodes drop that form. */
		consumer->config.applied = WIRE_READ_BASE_END;
		consumer->route.timer_at = 0;
	} else if (status == QR_DENIED || status == QR_VERSION) {
		dp_consumer_end(consumer, status);
	} else if (status == QR_OUT_OF_RANGE && records->offset > consumer->next) {
		consumer->start = records->offset;
		dp_consumer_end(consumer, QR_OUT_OF_RANGE);
	} else if (status == QR_NO_QUORUM && consumer->next >= consumer->known_end) {
		replica_has_no_leader(consumer);
	} else if (status == QR_OUT_OF_RANGE || status == QR_NO_QUORUM || status == QR_OK) {
		replica_lags(consumer);
	} else if (status == QR_BUSY || status == QR_UNKNOWN_GROUP) {
		dp_route_refused(client, &consumer->route, status, client->now_ns);
	} else {
		dp_consumer_replica_failed(consumer, status);
	}
}

/* ---- answers ---- */

/** The current answer is complete: whether to go on, and when. */
static void finished(struct dp_consumer *consumer, bool empty)
{
	struct dp_client *client = consumer->client;

	consumer->route.timer_at = 0;
	consumer->last_known = false;
	if (!consumer->is_repair && !empty && consumer->last_end < consumer->committed)
		dp_read_window_grow(&consumer->window, client->now_ns - consumer->asked_ns);
	if (!waits_at_the_end(consumer) && consumer->next >= consumer->base_end)
		consumer->done = consumer->next >= consumer->known_end || consumer->is_blocked;
	if (empty && client->now_ns < consumer->asked_ns + EMPTY_PAUSE_NS)
		consumer->route.hold_until = client->now_ns + EMPTY_PAUSE_NS;
}

/**
 * An answer began after its request was given up, so the timer is too short for this path. The
 * floor is the client's, because consumers of many partitions live for only one round trip.
 */
static void raise_rto_floor(struct dp_consumer *consumer)
{
	struct dp_client *client = consumer->client;

	client->read_rto_floor_ns =
		qr_earlier(2 * answer_time_ns(consumer), client->config.retransmit_max_ns);
}

static void note_current(struct dp_consumer *consumer, const struct wire_records *records)
{
	struct dp_client *client = consumer->client;
	qr_ns rtt_ns = client->now_ns - consumer->asked_ns;

	consumer->committed = records->committed;
	if (consumer->known_end < records->committed)
		consumer->known_end = records->committed;
	if (consumer->first_slice && rtt_ns < (qr_ns)consumer->config.wait_ms * 1000000u) {
		dp_route_sample(client, &consumer->route, rtt_ns);
		dp_read_window_sample(&consumer->window, rtt_ns);
		client->read_rto_floor_ns = qr_earlier(client->read_rto_floor_ns, 2 * rtt_ns);
	}
	if (consumer->asked_small && (records->request & WIRE_REQUEST_SMALL) == 0) {
		client->small_senders |= qr_nodes_of(consumer->route.target);
		consumer->trickle = 0;
	}
	consumer->first_slice = false;
	consumer->route.timer_at = client->now_ns + answer_time_ns(consumer) + consumer->pause_ns;
	if (records->last) {
		consumer->last_known = true;
		consumer->last_end = records->offset + records->count;
	}
}

/**
 * A base lacks the records that later ones in it supersede. So whoever reads from a base has every
 * key only at the base's end, even if the log ended earlier when the read began.
 */
static void note_base(struct dp_consumer *consumer, const struct wire_records *records)
{
	qr_offset end = records->committed - records->after_base;

	if (records->kind < WIRE_CHUNK_BASE || end <= consumer->base_end)
		return;
	consumer->base_end = end;
	if (consumer->known_end < end)
		consumer->known_end = end;
	if (consumer->config.until_is_end && consumer->config.until < end)
		consumer->config.until = end;
}

void dp_consumer_received(struct dp_consumer *consumer, qr_node from,
			  const struct wire_records *records)
{
	struct dp_client *client = consumer->client;
	bool is_latest = (records->request & ~WIRE_REQUEST_FLAGS) == consumer->request;
	bool current = is_latest && consumer->route.timer_at != 0;
	bool is_end = records->status == QR_OK && records->count == 0;
	bool is_blocked = is_end && records->kind == WIRE_CHUNK_OPAQUE;
	qr_offset next_before = consumer->next;
	uint32_t piece_before = consumer->piece_filled;
	bool advanced;

	if (consumer->done)
		return;
	if (!is_latest && records->slice == 0)
		raise_rto_floor(consumer);
	if (records->status != QR_OK ||
	    (is_end && !is_blocked && consumer->next < consumer->known_end)) {
		if (current && from == consumer->route.target)
			refused(consumer, records);
		return;
	}
	if (current) {
		note_current(consumer, records);
		consumer->is_blocked = is_blocked && records->offset >= consumer->next;
	}
	note_base(consumer, records);
	consumer->progressed |= dp_consumer_take(consumer, records);
	advanced = consumer->next != next_before || (current && is_end);
	if (advanced) {
		consumer->is_beyond_end = false;
		consumer->leaderless = 0;
		consumer->has_met_lag = false;
	}
	/* The pieces of a damaged record may arrive again and again. */
	if (advanced ||
	    (consumer->piece_filled > piece_before && consumer->route.trouble != QR_CORRUPT)) {
		consumer->progressed = true;
		if (!is_blocked || consumer->config.follow)
			consumer->heard_ns = client->now_ns; /* else it waits only so long */
		if (current)
			dp_route_progress(client, &consumer->route);
	}
	if (consumer->done || !consumer->last_known || consumer->route.timer_at == 0)
		return;
	if (consumer->next >= consumer->last_end) {
		finished(consumer, is_end);
	} else if (consumer->progressed) { /* what is not merely overtaken is lost */
		consumer->route.timer_at = client->now_ns + consumer->window.rtt_ns / 4;
	}
}
