/*
 * The channels, and what leaves through them. Owns the pass, the destinations and what is held.
 *
 * A datagram is held while its place has no sound channel. One that is only doubted sends it as
 * well: a forged refusal then costs a duplicate, and no time. What is held for too long, or finds
 * no room, is lost as on any network.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/protocol/channels_internal.h"

#define HOLD_NS 1000000000u    /* and so long HELLO is repeated after the last datagram */
#define SILENCE_NS 2000000000u /* longer than a node holds a READ */
#define LATELY_NS 5000000000u
#define HELLO_FIRST_NS 10000000u
#define HELLO_LAST_NS 320000000u

/** In front of each datagram that is held. */
struct held {
	struct dp_place to;
	struct wire_header header;
	qr_ns since_ns;
	uint32_t size_bytes;
};

_Static_assert(sizeof(struct held) + WIRE_DATAGRAM_MAX <= DP_HELD_BYTES, "any datagram fits");
_Static_assert(SEAL_HELLO_MAX <= WIRE_DATAGRAM_MIN, "every port carries a HELLO");

struct dp_channels *dp_channels_create(struct qr_arena *arena,
				       const struct dp_channels_config *config)
{
	struct dp_channels *channels =
		qr_arena_take(arena, sizeof(*channels), _Alignof(struct dp_channels));
	struct dp_destination *destinations = qr_arena_take(
		arena, config->places * sizeof(*destinations), _Alignof(struct dp_destination));

	QR_ASSERT(config->places != 0);
	if (channels == NULL)
		return NULL;
	channels->config = *config;
	channels->destinations = destinations;
	channels->allows_open = true;
	channels->due_ns = UINT64_MAX;
	return channels;
}

void dp_channels_set_pass(struct dp_channels *channels, const struct seal_pass *pass, qr_ns now_ns)
{
	channels->has_pass = pass != NULL;
	channels->hint = DP_HINT_NONE;
	channels->serial++;
	if (pass == NULL) {
		seal_wipe(&channels->pass, sizeof(channels->pass));
		seal_wipe(channels->destinations,
			  channels->count * sizeof(*channels->destinations));
		channels->count = 0;
		channels->recent = 0;
		channels->expires_ns = 0;
		dp_channels_rest(channels);
		return;
	}
	channels->pass = *pass;
	channels->expires_ns = now_ns + (qr_ns)pass->life_ms * 1000000u;
	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[i];

		destination->greets = 0;
		destination->hello_ns = 0;
		if (now_ns < destination->wanted_ns)
			dp_destination_greet(channels, destination, now_ns);
	}
}

void dp_channels_allow_open(struct dp_channels *channels, bool is_allowed)
{
	channels->allows_open = is_allowed;
}

enum dp_hint dp_channels_take_hint(struct dp_channels *channels)
{
	enum dp_hint hint = channels->hint;

	channels->hint = DP_HINT_NONE;
	return hint;
}

bool dp_channels_has_hint(const struct dp_channels *channels)
{
	return channels->hint != DP_HINT_NONE;
}

qr_ns dp_channels_heard_ns(const struct dp_channels *channels)
{
	return channels->heard_ns;
}

bool dp_channels_are_refused(const struct dp_channels *channels, qr_ns now_ns)
{
	qr_nodes nodes = 0;
	uint32_t refusing = 0;
	uint32_t others = 0;

	for (uint32_t i = 0; i < channels->count; i++) {
		const struct dp_destination *destination = &channels->destinations[i];

		if (now_ns > destination->used_ns + LATELY_NS)
			continue;
		if (destination->refused_by == 0) {
			others++;
		} else {
			refusing++;
			nodes |= qr_nodes_of(destination->refused_by);
		}
	}
	return refusing != 0 && (others == 0 || (qr_nodes_count(nodes) > 1 && refusing >= others));
}

qr_ns dp_channels_deadline(const struct dp_channels *channels)
{
	return channels->due_ns;
}

void dp_channels_rest(struct dp_channels *channels)
{
	channels->held_bytes = 0;
	channels->due_ns = UINT64_MAX;
	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[i];

		destination->wanted_ns = 0;
		destination->backoff_ns = HELLO_FIRST_NS;
		if (!dp_destination_is_open(channels, destination))
			destination->hello_ns = 0;
	}
}

/* ---- destinations ---- */

static struct dp_destination *find(struct dp_channels *channels, const struct dp_place *place)
{
	uint32_t at = channels->recent;

	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[at];

		if (destination->place.port == place->port &&
		    qr_ip_is_same(destination->place.ip, place->ip)) {
			channels->recent = at;
			return destination;
		}
		at = at + 1 < channels->count ? at + 1 : 0;
	}
	return NULL;
}

static struct dp_destination *add(struct dp_channels *channels, const struct dp_place *place)
{
	struct dp_destination *destination = channels->destinations;

	if (channels->count < channels->config.places) {
		destination += channels->count++;
	} else {
		for (uint32_t i = 1; i < channels->count; i++) {
			if (channels->destinations[i].used_ns < destination->used_ns)
				destination = &channels->destinations[i];
		}
	}
	memset(destination, 0, sizeof(*destination));
	destination->place = *place;
	return destination;
}

void dp_destination_greet(struct dp_channels *channels, struct dp_destination *destination,
			  qr_ns now_ns)
{
	destination->wanted_ns = now_ns + HOLD_NS;
	if (now_ns >= channels->expires_ns) {
		channels->hint = DP_HINT_NO_PASS;
		return;
	}
	if (destination->greets == 0) {
		uint64_t number = htole64(++channels->handshakes);
		struct seal_secret random =
			seal_derive(&channels->config.entropy, "client random",
				    (struct qr_span){(uint8_t *)&number, sizeof(number)});

		random.bytes[0] |= 1; /* the mark is an incarnation, and 0 is none */
		destination->handshake =
			(struct seal_handshake){.cluster = channels->config.cluster};
		memcpy(destination->handshake.client_random, random.bytes, SEAL_RANDOM_BYTES);
		destination->greets = channels->serial;
		destination->backoff_ns = HELLO_FIRST_NS;
	}
	channels->due_ns = qr_earlier(channels->due_ns, destination->hello_ns);
}

static size_t finish_open(uint8_t *datagram, size_t size_bytes, const struct wire_header *header)
{
	struct qr_writer writer = qr_writer_over(datagram, size_bytes);

	(void)qr_write_room(&writer, size_bytes);
	return wire_finish(&writer, header);
}

static size_t finish_sealed(struct dp_destination *destination, uint8_t *datagram,
			    size_t size_bytes, const struct wire_header *header, qr_ns now_ns)
{
	struct dp_channel *channel = &destination->current;
	struct seal_header sealed = {
		.wire = *header, .kind = SEAL_CHANNEL, .flow = channel->number};

	sealed.wire.incarnation = channel->mark;
	sealed.wire.counter = ++channel->counter;
	seal_close(&channel->to_node, &sealed, datagram, size_bytes);
	if (destination->unanswered_ns == 0)
		destination->unanswered_ns = now_ns;
	return size_bytes;
}

/* ---- what is held ---- */

static struct held held_at(const struct dp_channels *channels, uint32_t at)
{
	struct held held;

	memcpy(&held, channels->held + at, sizeof(held));
	return held;
}

static void drop(struct dp_channels *channels, uint32_t at)
{
	uint32_t size_bytes = (uint32_t)sizeof(struct held) + held_at(channels, at).size_bytes;

	QR_ASSERT(at + size_bytes <= channels->held_bytes);
	channels->held_bytes -= size_bytes;
	memmove(channels->held + at, channels->held + at + size_bytes, channels->held_bytes - at);
}

static void hold(struct dp_channels *channels, const struct held *held, const uint8_t *datagram)
{
	uint32_t size_bytes = (uint32_t)sizeof(*held) + held->size_bytes;

	while (channels->held_bytes + size_bytes > DP_HELD_BYTES)
		drop(channels, 0);
	memcpy(channels->held + channels->held_bytes, held, sizeof(*held));
	memcpy(channels->held + channels->held_bytes + sizeof(*held), datagram, held->size_bytes);
	channels->held_bytes += size_bytes;
}

/** The oldest that can leave now. */
static size_t release(struct dp_channels *channels, qr_ns now_ns, uint8_t *ret_datagram,
		      struct dp_place *ret_to)
{
	for (uint32_t at = 0; at < channels->held_bytes;) {
		struct held held = held_at(channels, at);
		struct dp_destination *destination = find(channels, &held.to);
		bool is_open;

		if (destination == NULL || now_ns >= held.since_ns + HOLD_NS) {
			drop(channels, at);
			continue;
		}
		is_open = dp_destination_is_open(channels, destination);
		if (!is_open && !dp_destination_is_sound(destination, now_ns)) {
			at += (uint32_t)sizeof(held) + held.size_bytes;
			continue;
		}
		memcpy(ret_datagram, channels->held + at + sizeof(held), held.size_bytes);
		drop(channels, at);
		*ret_to = held.to;
		if (is_open)
			return finish_open(ret_datagram, held.size_bytes, &held.header);
		return finish_sealed(destination, ret_datagram, held.size_bytes, &held.header,
				     now_ns);
	}
	return 0;
}

/* ---- out ---- */

size_t dp_channels_finish(struct dp_channels *channels, const struct dp_place *to,
			  struct qr_writer *writer, const struct wire_header *by_name, qr_ns now_ns)
{
	size_t size_bytes = qr_writer_size(writer);
	struct wire_header tagged = *by_name;
	const struct wire_header *header = &tagged;
	struct dp_destination *destination;
	bool is_sound;

	QR_ASSERT(!writer->failed && size_bytes <= WIRE_DATAGRAM_MAX);
	if (channels->config.history_tag != NULL)
		tagged.cluster ^= __atomic_load_n(channels->config.history_tag, __ATOMIC_RELAXED);
	if (!channels->has_pass && channels->allows_open)
		return wire_finish(writer, header);
	destination = find(channels, to);
	if (destination == NULL)
		destination = add(channels, to);
	destination->used_ns = now_ns;
	if (destination->unanswered_ns != 0 && now_ns >= destination->unanswered_ns + SILENCE_NS)
		destination->is_doubted = true;
	is_sound = dp_destination_is_sound(destination, now_ns);
	if (!is_sound || destination->current.pass != channels->serial)
		dp_destination_greet(channels, destination, now_ns);
	if (dp_destination_is_open(channels, destination))
		return wire_finish(writer, header);
	if (!is_sound) {
		hold(channels, &(struct held){*to, *header, now_ns, (uint32_t)size_bytes},
		     writer->start);
	}
	if (now_ns >= destination->current.expires_ns)
		return 0;
	return finish_sealed(destination, writer->start, size_bytes, header, now_ns);
}

size_t dp_channels_next(struct dp_channels *channels, qr_ns now_ns, uint8_t *ret_datagram,
			struct dp_place *ret_to)
{
	qr_ns due_ns = UINT64_MAX;
	size_t size_bytes;

	if (now_ns < channels->due_ns)
		return 0;
	size_bytes = release(channels, now_ns, ret_datagram, ret_to);
	if (size_bytes != 0)
		return size_bytes;
	for (uint32_t i = 0; i < channels->count && now_ns < channels->expires_ns; i++) {
		struct dp_destination *destination = &channels->destinations[i];

		if (destination->greets == 0 || now_ns >= destination->wanted_ns ||
		    destination->hello_ns >= destination->wanted_ns)
			continue;
		if (now_ns < destination->hello_ns) {
			due_ns = destination->hello_ns < due_ns ? destination->hello_ns : due_ns;
			continue;
		}
		destination->hello_ns = now_ns + destination->backoff_ns;
		if (destination->backoff_ns < HELLO_LAST_NS)
			destination->backoff_ns *= 2;
		*ret_to = destination->place;
		return seal_hello_write(&destination->handshake, &channels->pass, ret_datagram);
	}
	channels->due_ns = due_ns;
	return 0;
}
