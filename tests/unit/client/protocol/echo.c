/*
 * See echo.h. It uses QR_ASSERT and not cmocka, since a fuzz target links it too.
 */
#include "tests/unit/client/protocol/echo.h"

#include "consensus/base/assert.h"

#include <stdlib.h>

static void draw(struct echo *echo, void *ret_bytes, size_t size_bytes)
{
	for (size_t i = 0; i < size_bytes; i++)
		((uint8_t *)ret_bytes)[i] = (uint8_t)qr_prng_next(&echo->prng);
}

struct echo *echo_create(uint64_t seed, uint32_t places)
{
	struct dp_channels_config config = {
		.cluster = ECHO_CLUSTER, .incarnation = ECHO_INCARNATION, .places = places};
	struct echo *echo = calloc(1, sizeof(*echo));
	struct seal_secret key;
	struct qr_arena arena;

	QR_ASSERT(echo != NULL);
	echo->now_ns = ECHO_MS;
	qr_prng_init(&echo->prng, seed);
	draw(echo, &key, sizeof(key));
	draw(echo, &config.entropy, sizeof(config.entropy));
	QR_ASSERT(seal_keyring_add(&echo->ring, &key) == QR_OK);
	qr_arena_init(&arena, NULL, 0);
	(void)dp_channels_create(&arena, &config);
	qr_arena_init(&arena, malloc(arena.used_bytes), arena.used_bytes);
	echo->channels = dp_channels_create(&arena, &config);
	QR_ASSERT(echo->channels != NULL);
	dp_channels_allow_open(echo->channels, false);
	echo_renew(echo, 3600000);
	return echo;
}

void echo_destroy(struct echo *echo)
{
	free(echo->channels);
	free(echo);
}

void echo_renew(struct echo *echo, uint32_t life_ms)
{
	struct seal_ticket ticket = seal_ticket_of_key("uid:1");
	struct seal_luck luck;
	struct seal_pass pass;

	ticket.expires_ms = life_ms;
	draw(echo, &luck, sizeof(luck));
	pass = seal_pass_make(&echo->ring, &ticket, 0, &luck);
	dp_channels_set_pass(echo->channels, &pass, echo->now_ns);
}

/* ---- the network ---- */

static struct qr_span span_of(const struct echo_packet *packet)
{
	return (struct qr_span){packet->data, packet->size_bytes};
}

static void put(struct echo *echo, const struct echo_packet *packet)
{
	struct seal_header header;

	if (!packet->to_client && seal_header_read(span_of(packet), &header) == QR_OK)
		echo->hellos += header.kind == SEAL_HELLO;
	echo->sent_open += !packet->to_client && !seal_is_envelope(span_of(packet));
	if (echo->count < ECHO_PACKETS)
		echo->packets[echo->count++] = *packet;
}

struct echo_packet echo_take(struct echo *echo, uint32_t at)
{
	struct echo_packet packet = echo->packets[at];

	QR_ASSERT(at < echo->count);
	memmove(&echo->packets[at], &echo->packets[at + 1], (--echo->count - at) * sizeof(packet));
	return packet;
}

void echo_flush(struct echo *echo)
{
	struct echo_packet packet = {0};
	struct dp_place to;

	while ((packet.size_bytes =
			dp_channels_next(echo->channels, echo->now_ns, packet.data, &to)) != 0) {
		packet.node = (qr_node)to.port;
		put(echo, &packet);
	}
	QR_ASSERT(dp_channels_deadline(echo->channels) > echo->now_ns);
}

void echo_send(struct echo *echo, qr_node node, uint64_t number)
{
	const struct wire_header header = {
		.to = node, .cluster = ECHO_CLUSTER, .incarnation = ECHO_INCARNATION, .counter = 1};
	struct echo_packet packet = {.node = node};
	struct qr_writer writer = qr_writer_over(packet.data, sizeof(packet.data));

	wire_begin(&writer);
	qr_write_u64(&writer, number);
	packet.size_bytes = dp_channels_finish(echo->channels, &(struct dp_place){.port = node},
					       &writer, &header, echo->now_ns);
	if (packet.size_bytes != 0)
		put(echo, &packet);
	echo_flush(echo);
}

/* ---- the nodes ---- */

struct echo_packet echo_refusal(const struct echo_packet *packet, enum seal_refusal why)
{
	struct echo_packet answer = {packet->node, true, WIRE_HEADER_BYTES, {0}};
	struct seal_header header = {0};

	if (seal_header_read(span_of(packet), &header) != QR_OK)
		header.wire.incarnation = ECHO_INCARNATION;
	header.wire = (struct wire_header){.from = packet->node,
					   .cluster = ECHO_CLUSTER,
					   .incarnation = header.wire.incarnation,
					   .counter = header.wire.counter};
	header.kind = SEAL_REFUSAL;
	header.refusal = why;
	header.key = 0;
	seal_refusal_write(&header, answer.data);
	return answer;
}

static void refuse(struct echo *echo, const struct echo_packet *packet, enum seal_refusal why)
{
	struct echo_packet answer = echo_refusal(packet, why);

	put(echo, &answer);
}

/** @param body_bytes  0: the bare header of a node that does not understand. */
static void answer_open(struct echo *echo, const struct echo_packet *packet, uint32_t incarnation,
			size_t body_bytes)
{
	const struct wire_header header = {
		.from = packet->node, .cluster = ECHO_CLUSTER, .incarnation = incarnation};
	struct echo_packet answer = {.node = packet->node, .to_client = true};
	struct qr_writer writer = qr_writer_over(answer.data, sizeof(answer.data));

	wire_begin(&writer);
	qr_write_bytes(&writer, packet->data + WIRE_HEADER_BYTES, body_bytes);
	answer.size_bytes = wire_finish(&writer, &header);
	put(echo, &answer);
}

static void welcome(struct echo *echo, const struct echo_packet *packet)
{
	struct echo_packet answer = {packet->node, true, SEAL_WELCOME_BYTES, {0}};
	struct echo_node *node = &echo->nodes[packet->node];
	struct echo_channel *channel;
	struct seal_guest guest;

	if (seal_hello_read(&echo->ring, span_of(packet), &guest) != QR_OK) {
		refuse(echo, packet, SEAL_REFUSED_KEY);
		return;
	}
	channel = &node->channels[node->made++ % ECHO_CHANNELS];
	guest.handshake.node = packet->node;
	guest.handshake.channel = node->made;
	draw(echo, guest.handshake.node_random, SEAL_RANDOM_BYTES);
	*channel = (struct echo_channel){.guest = guest};
	seal_handshake_finish(&guest.handshake, &guest.session, &channel->in, &channel->out);
	seal_welcome_write(&guest.handshake, &guest.session, answer.data);
	put(echo, &answer);
}

static void answer_sealed(struct echo *echo, const struct echo_packet *packet,
			  const struct seal_header *header)
{
	struct echo_channel *channel =
		&echo->nodes[packet->node].channels[(header->flow - 1) % ECHO_CHANNELS];
	struct echo_packet answer = {packet->node, true, packet->size_bytes, {0}};
	struct seal_header own = {.wire = {.from = packet->node, .cluster = ECHO_CLUSTER},
				  .kind = SEAL_CHANNEL,
				  .flow = header->flow};

	if (header->flow == 0 || channel->guest.handshake.channel != header->flow) {
		refuse(echo, packet, SEAL_REFUSED_CHANNEL);
		return;
	}
	if (!dp_replay_is_fresh(&channel->replay, 1, header->wire.counter) ||
	    !seal_open(&channel->in, span_of(packet), answer.data + WIRE_HEADER_BYTES))
		return;
	(void)dp_replay_check(&channel->replay, 1, header->wire.counter);
	own.wire.counter = ++channel->counter;
	seal_close(&channel->out, &own, answer.data, answer.size_bytes);
	put(echo, &answer);
}

static void serve(struct echo *echo, const struct echo_packet *packet)
{
	const struct echo_node *node = &echo->nodes[packet->node];
	struct seal_header header;
	struct qr_reader messages;

	if (wire_open(span_of(packet), &header.wire, &messages) == QR_OK) {
		if (node->lacks_key || node->takes_open) {
			answer_open(echo, packet, 1, qr_reader_left(&messages));
		} else {
			refuse(echo, packet, SEAL_REFUSED_OPEN);
		}
	} else if (seal_header_read(span_of(packet), &header) != QR_OK) {
		return;
	} else if (node->lacks_key) {
		answer_open(echo, packet, header.wire.incarnation, 0);
	} else if (node->refuses != SEAL_REFUSED_NOT) {
		refuse(echo, packet, node->refuses);
	} else if (header.kind == SEAL_HELLO) {
		welcome(echo, packet);
	} else {
		answer_sealed(echo, packet, &header);
	}
}

enum qr_error echo_deliver(struct echo *echo, const struct echo_packet *packet)
{
	struct dp_arrival arrival;
	enum qr_error error;

	if (!packet->to_client) {
		serve(echo, packet);
		return QR_OK;
	}
	error = dp_channels_open(echo->channels, span_of(packet), echo->now_ns, &arrival);
	if (error == QR_OK) {
		echo->echoes++;
		echo->echoed = qr_read_u64(&arrival.messages);
	}
	echo_flush(echo);
	return error;
}

void echo_settle(struct echo *echo)
{
	for (unsigned steps = 0; echo->count != 0; steps++) {
		struct echo_packet packet = echo_take(echo, 0);

		QR_ASSERT(steps < 100000); /* the two sides do not keep each other busy */
		(void)echo_deliver(echo, &packet);
	}
}
