/*
 * What comes in through the channels. Hostile input: a datagram changes a channel only when it has
 * been opened with that channel's key, and the replay window moves only then. A refusal must repeat
 * the random mark of what it refuses, which keeps out whoever is not on the path.
 */
#include "dataplane/client/protocol/channels_internal.h"

#define LIFE 1			  /* the one incarnation of a channel's replay window */
#define LOOK_AGAIN_NS 5000000000u /* whether a place in the open has got the key */

static struct dp_destination *greeter_of(struct dp_channels *channels, uint32_t mark)
{
	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[i];

		if (destination->greets != 0 &&
		    seal_handshake_mark(&destination->handshake) == mark)
			return destination;
	}
	return NULL;
}

/* ---- what is authenticated ---- */

static enum qr_error take_welcome(struct dp_channels *channels, const struct seal_header *header,
				  struct qr_span datagram, qr_ns now_ns)
{
	struct dp_destination *destination = greeter_of(channels, header->wire.incarnation);
	struct dp_channel *channel;

	if (destination == NULL)
		return QR_STALE;
	if (!seal_welcome_read(datagram, &channels->pass.session, &destination->handshake))
		return QR_CHECKSUM;
	channel = &destination->current;
	destination->previous = *channel;
	*channel = (struct dp_channel){
		.number = destination->handshake.channel,
		.mark = header->wire.incarnation,
		.node = destination->handshake.node,
		.pass = channels->serial,
		.expires_ns = channels->expires_ns,
	};
	seal_handshake_finish(&destination->handshake, &channels->pass.session, &channel->to_node,
			      &channel->to_client);
	/* A second WELCOME must find nothing: the same keys would get the same counters again. */
	destination->greets = 0;
	destination->hello_ns = now_ns + DP_HELLO_PAUSE_NS;
	destination->is_secured = true;
	destination->is_doubted = false;
	destination->refused_by = 0;
	destination->unanswered_ns = 0;
	channels->heard_ns = now_ns;
	channels->due_ns = 0;
	return QR_AGAIN;
}

static bool opens(struct dp_channels *channels, struct dp_channel *channel,
		  const struct seal_header *header, struct qr_span datagram)
{
	if (channel->number != header->flow || channel->node != header->wire.from ||
	    !dp_replay_is_fresh(&channel->replay, LIFE, header->wire.counter) ||
	    !seal_open(&channel->to_client, datagram, channels->opened))
		return false;
	(void)dp_replay_check(&channel->replay, LIFE, header->wire.counter);
	return true;
}

/** Two cores of a node may have given their channels one number: the key tells them apart. */
static enum qr_error take_sealed(struct dp_channels *channels, const struct seal_header *header,
				 struct qr_span datagram, struct dp_arrival *arrival)
{
	uint32_t at = channels->recent;

	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[at];

		at = at + 1 < channels->count ? at + 1 : 0;
		if (opens(channels, &destination->current, header, datagram)) {
			if (destination->is_doubted)
				channels->due_ns = 0; /* what is held can leave */
			destination->is_doubted = false;
			destination->unanswered_ns = 0;
		} else if (!opens(channels, &destination->previous, header, datagram)) {
			continue;
		}
		arrival->messages =
			qr_reader_over(channels->opened, datagram.size_bytes - WIRE_HEADER_BYTES);
		return QR_OK;
	}
	return QR_CHECKSUM;
}

/* ---- what anybody could have made ---- */

static enum qr_error refused_hello(struct dp_channels *channels, struct dp_destination *destination,
				   qr_ns now_ns, struct dp_arrival *arrival)
{
	if (arrival->hint == DP_HINT_KEYLESS || arrival->hint == DP_HINT_KEY) {
		destination->lacks_key = true;
		destination->node = arrival->header.from;
	}
	if (dp_destination_is_open(channels, destination)) {
		destination->hello_ns = now_ns + LOOK_AGAIN_NS;
		channels->due_ns = 0;
		return QR_AGAIN;
	}
	arrival->is_shut = !dp_destination_is_sound(destination, now_ns);
	arrival->place = destination->place;
	if (arrival->hint != DP_HINT_CHANNEL) {
		channels->hint = arrival->hint;
		destination->refused_by = arrival->header.from;
	}
	return QR_DENIED;
}

static enum qr_error refused_open(struct dp_channels *channels, qr_node node, qr_ns now_ns)
{
	if (!channels->has_pass && channels->allows_open)
		channels->hint = DP_HINT_OPEN;
	for (uint32_t i = 0; i < channels->count; i++) {
		struct dp_destination *destination = &channels->destinations[i];

		if (destination->node != node || !dp_destination_is_open(channels, destination))
			continue;
		destination->is_secured = true;
		destination->hello_ns = 0;
		dp_destination_greet(channels, destination, now_ns);
	}
	return QR_DENIED;
}

static enum qr_error take_refusal(struct dp_channels *channels, const struct seal_header *header,
				  qr_ns now_ns, struct dp_arrival *arrival)
{
	static const enum dp_hint hints[] = {
		[SEAL_REFUSED_OPEN] = DP_HINT_OPEN,	  [SEAL_REFUSED_CHANNEL] = DP_HINT_CHANNEL,
		[SEAL_REFUSED_KEY] = DP_HINT_KEY,	  [SEAL_REFUSED_EXPIRED] = DP_HINT_EXPIRED,
		[SEAL_REFUSED_REVOKED] = DP_HINT_REVOKED,
	};
	uint32_t mark = header->wire.incarnation;
	struct dp_destination *destination = greeter_of(channels, mark);

	arrival->hint = hints[header->refusal];
	if (arrival->hint == DP_HINT_OPEN) {
		return mark == channels->config.incarnation
			       ? refused_open(channels, header->wire.from, now_ns)
			       : QR_STALE;
	}
	if (destination != NULL)
		return refused_hello(channels, destination, now_ns, arrival);
	for (uint32_t i = 0; i < channels->count; i++) {
		const struct dp_channel *channel = &channels->destinations[i].current;

		if (channel->number == 0 || channel->number != header->flow ||
		    channel->mark != mark)
			continue;
		if (channel->pass == channels->serial && arrival->hint != DP_HINT_CHANNEL)
			channels->hint = arrival->hint;
		channels->destinations[i].is_doubted = true;
		dp_destination_greet(channels, &channels->destinations[i], now_ns);
		return QR_DENIED;
	}
	return QR_STALE;
}

/** A bare header in answer to something sealed. @param why  QR_OK: of this cluster and version. */
static enum qr_error take_bare(struct dp_channels *channels, enum qr_error why, qr_ns now_ns,
			       struct dp_arrival *arrival)
{
	struct dp_destination *destination = greeter_of(channels, arrival->header.incarnation);

	if (destination == NULL)
		return why == QR_OK ? QR_STALE : why;
	if (why == QR_OK) {
		arrival->hint = DP_HINT_KEYLESS;
		return refused_hello(channels, destination, now_ns, arrival);
	}
	arrival->is_shut = !dp_destination_is_sound(destination, now_ns);
	arrival->place = destination->place;
	return why;
}

static bool is_heard_in_the_open(const struct dp_channels *channels, qr_node node)
{
	if (!channels->has_pass)
		return channels->allows_open;
	for (uint32_t i = 0; i < channels->count; i++) {
		if (channels->destinations[i].node == node &&
		    dp_destination_is_open(channels, &channels->destinations[i]))
			return true;
	}
	return false;
}

static enum qr_error take_open(struct dp_channels *channels, struct qr_span datagram, qr_ns now_ns,
			       struct dp_arrival *arrival)
{
	enum qr_error error = wire_open(datagram, &arrival->header, &arrival->messages);

	if (error == QR_OK && arrival->header.cluster != channels->config.cluster)
		error = QR_FOREIGN;
	if (error != QR_OK && error != QR_FOREIGN && error != QR_VERSION)
		return error;
	if (datagram.size_bytes == WIRE_HEADER_BYTES &&
	    wire_may_be_refusal(datagram, &arrival->header))
		return take_bare(channels, error, now_ns, arrival);
	if (error == QR_OK && !is_heard_in_the_open(channels, arrival->header.from))
		return QR_STALE;
	return error;
}

enum qr_error dp_channels_open(struct dp_channels *channels, struct qr_span datagram, qr_ns now_ns,
			       struct dp_arrival *ret_arrival)
{
	struct seal_header header;
	enum qr_error error;

	ret_arrival->hint = DP_HINT_NONE;
	ret_arrival->is_shut = false;
	if (!seal_is_envelope(datagram) || seal_header_read(datagram, &header) != QR_OK)
		return take_open(channels, datagram, now_ns, ret_arrival);
	ret_arrival->header = header.wire;
	if (header.wire.from == 0 || header.kind == SEAL_LINK)
		return QR_MALFORMED;
	if (header.wire.cluster != channels->config.cluster)
		return take_bare(channels, QR_FOREIGN, now_ns, ret_arrival);
	if (header.kind == SEAL_REFUSAL)
		return take_refusal(channels, &header, now_ns, ret_arrival);
	if (header.kind == SEAL_WELCOME)
		return take_welcome(channels, &header, datagram, now_ns);
	error = take_sealed(channels, &header, datagram, ret_arrival);
	if (error == QR_OK)
		channels->heard_ns = now_ns;
	return error;
}
