/*
 * What the two directions of the channels share. Not for users.
 */
#ifndef DP_CLIENT_PROTOCOL_CHANNELS_INTERNAL_H
#define DP_CLIENT_PROTOCOL_CHANNELS_INTERNAL_H

#include "dataplane/client/protocol/channels.h"
#include "dataplane/transport/replay.h"

#define DP_HELD_BYTES (128u << 10) /* a producer's usual window */
#define DP_HELLO_PAUSE_NS 1000000u /* between a WELCOME and the next HELLO */

struct dp_channel {
	uint64_t number; /* 0: there is none */
	uint32_t mark;	 /* of its handshake; the incarnation of what it sends */
	qr_node node;
	uint64_t pass; /* the serial of the one that it was made with */
	qr_ns expires_ns;
	uint64_t counter;
	struct dp_replay replay;
	struct seal_flow to_node;
	struct seal_flow to_client;
};

struct dp_destination {
	struct dp_place place;
	qr_node node;	     /* who said that it lacks the key */
	bool lacks_key;	     /* so it is spoken to in the open, if that is allowed */
	bool is_secured;     /* it has had a channel, or refused the open: never the open again */
	bool is_doubted;     /* the node may have forgotten `current` */
	qr_node refused_by;  /* the node that refused a HELLO since the last WELCOME; 0: none */
	qr_ns used_ns;	     /* when the caller last had a datagram for it */
	qr_ns unanswered_ns; /* of the first that was sent since something came; 0: none */

	uint64_t greets; /* with the pass of this serial; 0: no handshake is under way */
	struct seal_handshake handshake;
	qr_ns hello_ns;	 /* none leaves before */
	qr_ns wanted_ns; /* nor after */
	qr_ns backoff_ns;

	struct dp_channel current;
	struct dp_channel previous; /* only receives */
};

struct dp_channels {
	struct dp_channels_config config;
	bool has_pass;
	bool allows_open;
	enum dp_hint hint;
	uint64_t serial; /* of the pass, from 1 */
	qr_ns expires_ns;
	qr_ns heard_ns;
	qr_ns due_ns; /* dp_channels_next has nothing before */
	uint64_t handshakes;
	struct seal_pass pass;

	uint32_t count;
	uint32_t recent; /* where a search begins */
	struct dp_destination *destinations;

	uint32_t held_bytes;
	uint8_t held[DP_HELD_BYTES]; /* the oldest first */
	uint8_t opened[WIRE_DATAGRAM_MAX];
};

static inline bool dp_destination_is_open(const struct dp_channels *channels,
					  const struct dp_destination *destination)
{
	return channels->allows_open && destination->lacks_key && !destination->is_secured;
}

/** Whether it has a channel that nothing speaks against. */
static inline bool dp_destination_is_sound(const struct dp_destination *destination, qr_ns now_ns)
{
	return now_ns < destination->current.expires_ns && !destination->is_doubted;
}

/** See to it that a handshake with the present pass is under way, if there is a pass. */
void dp_destination_greet(struct dp_channels *channels, struct dp_destination *destination,
			  qr_ns now_ns);

#endif
