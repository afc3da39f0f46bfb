/*
 * The client as a whole: what hangs on it, datagrams in, turns out. Owns the counter of outgoing
 * datagrams and what is known of the nodes.
 *
 * Hostile input: a datagram is validated whole, must be of this cluster and from a node, and a
 * message must answer something that is under way; else it is counted and dropped.
 */
#include "consensus/wire/layout.h"
#include "dataplane/client/protocol/channels.h"
#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/protocol/mailbox.h"
#include "dataplane/client/protocol/waitset.h"

#define JOINS 16u /* cores whose cells may mingle on the way */

struct dp_client_config dp_client_config_default(void)
{
	return (struct dp_client_config){
		.datagram_max = DP_DATAGRAM_ANYWHERE,
		.retransmit_min_ns = 2000000,
		.retransmit_max_ns = 500000000,
		.backoff_min_ns = 1000000,
		.backoff_max_ns = 50000000,
	};
}

struct dp_client *dp_client_create(struct qr_arena *arena, const struct dp_client_config *config,
				   qr_ns now_ns)
{
	size_t pending_count = config->direct_max != 0 ? config->direct_max : DP_PENDING_MAX;
	struct dp_client *client = qr_arena_take(
		arena, sizeof(*client) + pending_count * sizeof(*client->pending), 64);
	struct wire_joins *joins = config->direct_max == 0 ? wire_joins_create(arena, JOINS) : NULL;

	QR_ASSERT(DP_CLIENT_FETCHERS_MAX + pending_count <= 1 << DP_SLOT_BITS);
	QR_ASSERT(config->datagram_max >= WIRE_DATAGRAM_MIN);
	QR_ASSERT(config->datagram_max <= WIRE_DATAGRAM_MAX);
	QR_ASSERT(config->seed_count <= DP_CLIENT_SEEDS_MAX);
	QR_ASSERT(config->retransmit_min_ns != 0 && config->backoff_min_ns != 0);
	QR_ASSERT(config->retransmit_min_ns <= config->retransmit_max_ns);
	QR_ASSERT(config->backoff_min_ns <= config->backoff_max_ns);

	if (client == NULL)
		return NULL;
	client->config = *config;
	client->joins = joins;
	client->now_ns = now_ns;
	qr_prng_init(&client->prng, config->random_seed);
	/* Answers to an earlier life of this port must not fit. */
	client->serial = qr_prng_next(&client->prng) >> 16;
	return client;
}

void dp_client_set_channels(struct dp_client *client, struct dp_channels *channels)
{
	client->channels = channels;
}

void dp_client_set_barred(struct dp_client *client, bool is_barred)
{
	client->is_barred = is_barred;
}

/** Whether an event concerns a route: all routes if `group` is NULL, else those of that group. */
static bool concerns(const struct dp_leader_route *route, const qr_group *group)
{
	return group == NULL || (route->group == *group && !route->is_groupless);
}

/** Only CLOSED answers a probe: a partition that was deleted by force may have had the part. */
static bool awaits_proof(const struct dp_pending *pending, enum qr_error error)
{
	return error == QR_UNKNOWN_GROUP && pending->type == WIRE_STEP &&
	       pending->step.op == WIRE_STEP_PROBE;
}

static void end_questions(struct dp_client *client, const qr_group *group, enum qr_error error,
			  bool has_proof)
{
	for (uint32_t i = 0; i < client->pending_end; i++) {
		struct dp_pending *pending = &client->pending[i];

		if (pending->used && concerns(&pending->route, group) &&
		    (has_proof || !awaits_proof(pending, error)))
			dp_pending_end(client, pending, error);
	}
}

static void end_all(struct dp_client *client, const qr_group *group, enum qr_error error)
{
	end_questions(client, group, error, false);
	for (uint32_t i = 0; i < client->scheduler.fetcher_end; i++) {
		struct dp_fetcher *fetcher = client->scheduler.fetchers[i];

		if (fetcher != NULL && concerns(&fetcher->route, group))
			dp_fetcher_end(fetcher, error);
	}
	/* By bucket: a completion may append, which reorders the list. */
	for (uint32_t b = 0; b < DP_BUCKETS; b++) {
		for (struct dp_producer *producer = client->scheduler.buckets[b]; producer != NULL;
		     producer = producer->next_in_bucket) {
			if (concerns(&producer->route, group))
				dp_producer_end(producer, error);
		}
	}
}

void dp_client_deny(struct dp_client *client)
{
	end_all(client, NULL, QR_DENIED);
}

void dp_client_set_locator(struct dp_client *client, dp_locate_fn locate, void *context)
{
	client->locate = locate;
	client->locate_context = context;
}

uint64_t dp_client_stale_hints(const struct dp_client *client)
{
	return client->stale_hints;
}

void dp_client_set_seeds(struct dp_client *client, uint32_t count)
{
	QR_ASSERT(count != 0 && count <= DP_CLIENT_SEEDS_MAX);
	client->config.seed_count = count;
	for (uint32_t i = 0; i < client->pending_end; i++) {
		struct dp_pending *pending = &client->pending[i];

		if (pending->used && pending->type == WIRE_DESCRIBE &&
		    pending->question.node == 0) {
			pending->refused = 0;
			pending->route.timer_at = 0;
		}
	}
}

void dp_client_set_node(struct dp_client *client, const struct wire_endpoint *endpoint)
{
	QR_ASSERT(endpoint->node != 0 && endpoint->node <= QR_NODE_MAX && endpoint->cores != 0);
	client->nodes[endpoint->node] = *endpoint;
}

const struct wire_endpoint *dp_client_node(const struct dp_client *client, qr_node node)
{
	QR_ASSERT(node <= QR_NODE_MAX);
	return &client->nodes[node];
}

void dp_client_set_wall_clock(struct dp_client *client, uint64_t time_ns, qr_ns now_ns)
{
	client->wall_ns = time_ns;
	client->wall_at_ns = now_ns;
}

const struct dp_client_stats *dp_client_stats(const struct dp_client *client)
{
	return &client->stats;
}

/** For the channels: the node stands for the address, and the core or the seed for the port. */
static struct dp_place place_of(const struct dp_client_tx *tx)
{
	return (struct dp_place){qr_ip_of_v4(tx->node),
				 tx->node != 0 ? tx->core : (uint16_t)tx->seed};
}

/* ---- datagrams in ---- */

static enum qr_error receive_session(struct dp_client *client, qr_node from,
				     const struct wire_message *message, struct qr_reader *rest)
{
	struct wire_session_reply reply;
	enum qr_error error = wire_get_session_reply(message, &reply);

	if (error == QR_OK)
		error = wire_next_fence(rest, &reply.fence);
	if (error != QR_OK)
		return error;
	for (struct dp_producer *producer = *dp_scheduler_bucket(&client->scheduler, message->group,
								 wire_session_owner(reply.nonce));
	     producer != NULL; producer = producer->next_in_bucket) {
		if (producer->config.group == message->group &&
		    producer->nonce[0] == reply.nonce[0] && producer->nonce[1] == reply.nonce[1]) {
			dp_producer_opened(producer, from, &reply);
			return QR_OK;
		}
	}
	return QR_STALE;
}

/** Sequences of the session become those of the producer. */
static void translate(const struct dp_producer *producer, struct wire_chunk_reply *reply)
{
	reply->sequence += producer->session_first;
	reply->expected += producer->session_first;
	for (uint32_t i = 0; i < reply->answer_count; i++)
		reply->answers[i].sequence += producer->session_first;
}

static enum qr_error receive_chunk_reply(struct dp_client *client, qr_node from,
					 const struct wire_message *message)
{
	struct wire_chunk_reply *reply = &client->chunk_reply;
	enum qr_error error = wire_get_chunk_reply(message, reply);

	if (error != QR_OK)
		return error;
	for (struct dp_producer *producer =
		     *dp_scheduler_bucket(&client->scheduler, message->group, reply->owner);
	     producer != NULL; producer = producer->next_in_bucket) {
		if (producer->session == reply->session &&
		    wire_session_owner(producer->nonce) == reply->owner &&
		    producer->config.group == message->group &&
		    producer->state == DP_PRODUCER_OPEN) {
			translate(producer, reply);
			dp_producer_replied(producer, from, reply);
			return QR_OK;
		}
	}
	return QR_STALE;
}

static enum qr_error receive_records(struct dp_client *client, qr_node from,
				     const struct wire_message *message)
{
	struct wire_records records;
	enum qr_error error = wire_get_records(message, &records);
	struct dp_fetcher *fetcher;
	struct dp_pending *pending;
	uint64_t request;
	uint32_t slot;

	if (error != QR_OK)
		return error;
	pending = dp_pending_find(client, WIRE_READ, records.request);
	if (pending != NULL && pending->question.group == message->group) {
		dp_search_received(client, pending, from, &records);
		return QR_OK;
	}
	request = records.request & ~WIRE_REQUEST_FLAGS;
	slot = request & DP_SLOT_MASK;
	fetcher = slot < DP_CLIENT_FETCHERS_MAX ? client->scheduler.fetchers[slot] : NULL;
	if (fetcher == NULL || fetcher->config.group != message->group ||
	    request >> DP_SLOT_BITS < fetcher->serial_first || request > fetcher->request)
		return QR_STALE;
	if (records.has_time && !fetcher->config.attributes)
		return QR_MALFORMED;
	dp_fetcher_received(fetcher, from, &records);
	dp_scheduler_renew(&client->scheduler, fetcher);
	return QR_OK;
}

/** @param rest  what follows in the datagram. */
static enum qr_error receive_message(struct dp_client *client, qr_node from,
				     const struct wire_message *message, struct qr_reader *rest)
{
	switch (message->type) {
	case WIRE_SESSION_REPLY:
		return receive_session(client, from, message, rest);
	case WIRE_CHUNK_REPLY:
		return receive_chunk_reply(client, from, message);
	case WIRE_RECORDS:
		return receive_records(client, from, message);
	case WIRE_NEWS:
		return dp_waitsets_receive(client, from, message);
	case WIRE_LETTER:
		return dp_mailbox_receive(client, message);
	case WIRE_RECEIPT:
		return dp_flows_receive(client, from, message);
	case WIRE_DESCRIPTION:
		return dp_client_described(client, from, message, rest);
	case WIRE_TAIL_REPLY:
	case WIRE_STATUS_REPLY:
	case WIRE_CURSOR_REPLY:
	case WIRE_ASSIGNMENT:
	case WIRE_STEP_REPLY:
	case WIRE_UNDECIDED_REPLY:
	case WIRE_MEMBERS_REPLY:
	case WIRE_PATH_REPLY:
	case WIRE_CHECK_IN_REPLY:
		return dp_client_answered(client, from, message, rest);
	case WIRE_RAFT:
	case WIRE_FRAGMENT:
	case WIRE_ACK:
	case WIRE_FETCH:
	case WIRE_FETCHED:
	case WIRE_DESCRIBE:
	case WIRE_SESSION_OPEN:
	case WIRE_CHUNK:
	case WIRE_READ:
	case WIRE_WAIT:
	case WIRE_PING:
	case WIRE_TAIL:
	case WIRE_STATUS:
	case WIRE_MEMBERS:
	case WIRE_CURSOR:
	case WIRE_HEARTBEAT:
	case WIRE_STEP:
	case WIRE_UNDECIDED:
	case WIRE_PROBE:
	case WIRE_PATH:
	case WIRE_CHECK_IN:
		break;
	}
	return QR_MALFORMED;
}

/** Returns false if the datagram refuses no question of this client. */
static bool receive_refusal(struct dp_client *client, struct qr_span datagram,
			    const struct dp_arrival *arrival, enum qr_error why)
{
	struct wire_header answer;

	if (arrival->is_shut && qr_ip_v4(arrival->place.ip) == 0) {
		for (uint32_t i = 0; i < client->pending_end; i++) {
			if (client->pending[i].used &&
			    client->pending[i].seed == arrival->place.port)
				dp_client_refused(client, client->pending[i].counter, why);
		}
	} else if (wire_may_be_refusal(datagram, &answer) &&
		   answer.incarnation == client->config.incarnation) {
		dp_client_refused(client, answer.counter, why);
		return true;
	}
	return arrival->is_shut;
}

static enum qr_error open_datagram(struct dp_client *client, struct qr_span datagram,
				   struct dp_arrival *ret_arrival)
{
	enum qr_error error;

	if (client->channels != NULL)
		return dp_channels_open(client->channels, datagram, client->now_ns, ret_arrival);
	*ret_arrival = (struct dp_arrival){0};
	error = wire_open(datagram, &ret_arrival->header, &ret_arrival->messages);
	if (error == QR_OK && ret_arrival->header.cluster != client->config.cluster)
		return QR_FOREIGN;
	return error;
}

/** Returns false if the datagram is neither DELETED nor CLOSED. */
static bool receive_deletion(struct dp_client *client, const struct qr_reader *messages)
{
	qr_group group;
	bool is_closed = wire_get_closed(messages, &group) == QR_OK;

	if (!is_closed && wire_get_deleted(messages, &group) != QR_OK)
		return false;
	client->stale_hints++;
	client->answer.is_deleted = true;
	if (is_closed)
		end_questions(client, &group, QR_UNKNOWN_GROUP, true);
	end_all(client, &group, QR_UNKNOWN_GROUP);
	client->answer.is_deleted = false;
	return true;
}

static void receive_messages(struct dp_client *client, struct dp_arrival *arrival)
{
	struct wire_message message;
	enum qr_error error;

	if (receive_deletion(client, &arrival->messages))
		return;
	while ((error = wire_next(&arrival->messages, &message)) == QR_OK) {
		if (receive_message(client, arrival->header.from, &message, &arrival->messages) !=
		    QR_OK)
			client->stats.drops++;
	}
	if (error != QR_AGAIN)
		client->stats.drops++;
}

struct dp_rejection dp_client_receive(struct dp_client *client, struct qr_span datagram,
				      qr_ns now_ns)
{
	struct dp_arrival arrival;
	enum qr_error error = client->joins != NULL && wire_is_cell(datagram)
				      ? wire_joins_add(client->joins, datagram, &datagram)
				      : QR_OK;

	client->now_ns = now_ns;
	if (error != QR_OK) {
		client->stats.drops += error != QR_AGAIN;
		return (struct dp_rejection){0};
	}
	client->stats.rx_datagrams++;
	error = open_datagram(client, datagram, &arrival);
	if (error == QR_OK && arrival.header.from != 0 && arrival.header.to == 0) {
		receive_messages(client, &arrival);
	} else if (error != QR_AGAIN) {
		client->stats.drops++;
	}
	if (error == QR_DENIED || ((error == QR_VERSION || error == QR_FOREIGN) &&
				   receive_refusal(client, datagram, &arrival, error))) {
		return (struct dp_rejection){error, arrival.header.from, arrival.hint,
					     arrival.is_shut, 0};
	}
	return (struct dp_rejection){0};
}

static bool leave(struct dp_client *client, struct dp_leader_route *route, qr_node node,
		  uint8_t core)
{
	if (route->target != node || dp_route_core(client, route) != core || route->timer_at == 0)
		return false;
	dp_route_gone(client, route, client->now_ns);
	return true;
}

void dp_client_gone(struct dp_client *client, qr_node node, uint8_t core, qr_ns now_ns)
{
	client->now_ns = now_ns;
	for (uint32_t i = 0; i < client->pending_end; i++) {
		struct dp_pending *pending = &client->pending[i];

		if (pending->used && !pending->route.is_groupless)
			(void)leave(client, &pending->route, node, core);
	}
	for (uint32_t i = 0; i < client->scheduler.fetcher_end; i++) {
		struct dp_fetcher *fetcher = client->scheduler.fetchers[i];

		if (fetcher != NULL && !fetcher->done && leave(client, &fetcher->route, node, core))
			dp_scheduler_renew(&client->scheduler, fetcher);
	}
	dp_waitsets_gone(client, node);
	dp_mailbox_hear_gone(client, node);
	for (uint32_t i = 0; i < client->scheduler.busy_count; i++) {
		struct dp_producer *producer = client->scheduler.producers[i];

		if (producer->state != DP_PRODUCER_ENDED &&
		    leave(client, &producer->route, node, core))
			dp_producer_rewind(producer, producer->first, false);
	}
}

/* ---- datagrams out ---- */

/** Count a finished datagram, and choose its cells. Only CHUNKs can exceed a frame. */
static void note_finished(struct dp_client *client, struct dp_client_tx *tx)
{
	uint32_t frame_bytes = dp_client_frame_bytes(client, tx->node);

	tx->cell_bytes = 0;
	if (tx->size_bytes > frame_bytes && dp_client_has_cells(client, tx->node) &&
	    tx->size_bytes <= wire_cells_capacity(frame_bytes, tx->capacity_bytes))
		tx->cell_bytes = (uint16_t)frame_bytes;
	client->stats.tx_datagrams += tx->size_bytes != 0;
}

struct qr_writer dp_client_turn_begin(struct dp_client_turn *turn)
{
	const struct dp_client_tx *tx = &turn->tx[turn->count];
	struct qr_writer writer;

	QR_ASSERT(turn->count < turn->max);
	QR_ASSERT(tx->capacity_bytes >= turn->client->config.datagram_max);
	writer = qr_writer_over(tx->data, turn->client->config.datagram_max);
	wire_begin(&writer);
	return writer;
}

/** The datagram's size stays 0 if the channels hold it back. */
static void finish(const struct dp_client_turn *turn, struct dp_client_tx *tx,
		   struct qr_writer *writer)
{
	struct dp_client *client = turn->client;
	const struct wire_header header = {
		.source = WIRE_FROM_CLIENT,
		.to = tx->node,
		.cluster = client->config.cluster,
		.incarnation = client->config.incarnation,
		.counter = ++client->counter,
	};

	QR_ASSERT(writer->start == tx->data);
	QR_ASSERT(!writer->failed); /* every sender knows what fits */
	if (client->channels == NULL) {
		tx->size_bytes = (uint32_t)wire_finish(writer, &header);
	} else {
		struct dp_place to = client->config.direct_max != 0 ? tx->place : place_of(tx);

		tx->size_bytes = (uint32_t)dp_channels_finish(client->channels, &to, writer,
							      &header, turn->now_ns);
	}
	note_finished(client, tx);
}

void dp_client_turn_send(struct dp_client_turn *turn, struct qr_writer *writer, qr_node node,
			 uint8_t core)
{
	struct dp_client_tx *tx = &turn->tx[turn->count];

	tx->node = node;
	tx->core = core;
	finish(turn, tx, writer);
	turn->count += tx->size_bytes != 0;
}

void dp_client_turn_end_shared(struct dp_client_turn *turn, struct dp_flow *flow)
{
	if (flow->shared_tx != NULL)
		finish(turn, flow->shared_tx, &flow->shared);
	flow->shared_tx = NULL;
}

struct qr_writer *dp_client_turn_share(struct dp_client_turn *turn, struct dp_flow *flow,
				       size_t size_bytes, uint32_t max_bytes)
{
	if (flow->shared_tx == NULL || qr_writer_size(&flow->shared) + size_bytes > max_bytes) {
		dp_client_turn_end_shared(turn, flow);
		flow->shared = dp_client_turn_begin(turn);
		flow->shared_tx = &turn->tx[turn->count++];
		flow->shared_tx->node = flow->node;
		flow->shared_tx->core = flow->core;
	}
	return &flow->shared;
}

/** Finish the flows' datagrams, and close the gaps that held ones leave. */
static void end_all_shared(struct dp_client_turn *turn)
{
	unsigned kept = 0;

	for (uint32_t f = 0; f < turn->client->flows.count; f++)
		dp_client_turn_end_shared(turn, &turn->client->flows.flows[f]);
	for (unsigned i = 0; i < turn->count; i++) {
		struct dp_client_tx tx = turn->tx[i];

		if (tx.size_bytes == 0)
			continue;
		turn->tx[i] = turn->tx[kept];
		turn->tx[kept++] = tx;
	}
	turn->count = kept;
}

/** HELLOs, and what was held for a WELCOME. */
static void poll_channels(struct dp_client_turn *turn)
{
	struct dp_client *client = turn->client;

	while (client->channels != NULL && !dp_client_turn_is_full(turn)) {
		struct dp_client_tx *tx = &turn->tx[turn->count];
		struct dp_place to;

		QR_ASSERT(tx->capacity_bytes >= client->config.datagram_max);
		tx->size_bytes =
			(uint32_t)dp_channels_next(client->channels, turn->now_ns, tx->data, &to);
		if (tx->size_bytes == 0)
			return;
		tx->place = client->config.direct_max != 0 ? to : (struct dp_place){0};
		tx->node = (qr_node)qr_ip_v4(to.ip);
		tx->core = tx->node != 0 ? (uint8_t)to.port : 0;
		tx->seed = tx->node != 0 ? 0 : to.port;
		note_finished(client, tx);
		turn->count++;
	}
}

unsigned dp_client_poll(struct dp_client *client, qr_ns now_ns, struct dp_client_tx *tx,
			unsigned max)
{
	struct dp_client_turn turn = {.client = client, .now_ns = now_ns, .tx = tx, .max = max};

	client->now_ns = now_ns;
	poll_channels(&turn);
	/* The leader drops an instance's results after the check-in by which it leaves. */
	dp_mailbox_poll(&turn);
	for (uint32_t i = 0; i < client->pending_end; i++) {
		if (client->pending[i].used)
			dp_pending_poll(&client->pending[i], &turn);
	}
	dp_flows_poll(&turn);
	dp_scheduler_poll(&client->scheduler, &turn);
	end_all_shared(&turn);
	dp_waitsets_poll(&turn);
	/* Send the questions that this turn has started, such as a refresh of the nodes. */
	for (uint32_t i = 0; i < client->pending_end; i++) {
		if (client->pending[i].used && client->pending[i].deadline_ns == 0)
			dp_pending_poll(&client->pending[i], &turn);
	}
	while (client->pending_end != 0 && !client->pending[client->pending_end - 1].used)
		client->pending_end--;
	poll_channels(&turn);
	return turn.count;
}

qr_ns dp_client_next_deadline(const struct dp_client *client)
{
	qr_ns deadline =
		client->channels != NULL ? dp_channels_deadline(client->channels) : DP_NEVER;

	for (uint32_t i = 0; i < client->pending_end; i++) {
		if (client->pending[i].used)
			deadline = qr_earlier(deadline, dp_pending_deadline(&client->pending[i]));
	}
	deadline = qr_earlier(dp_waitsets_deadline(client), deadline);
	deadline = dp_mailbox_has_letters(client) ? 0
						  : qr_earlier(dp_flows_deadline(client), deadline);
	return qr_earlier(dp_scheduler_deadline(&client->scheduler), deadline);
}
