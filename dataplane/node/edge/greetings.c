/*
 * What a core says to clients outside a channel. None of it is larger than what caused it, and none
 * of it is ever answered, so a stranger can neither amplify with a node nor set two on each other.
 * Refusals take a quarter of the places at most: a flood leaves room for those who belong.
 */
#include "dataplane/node/edge/send.h"

#define REFUSALS_MAX (DP_GREETINGS_MAX / 4)
#define TURN_MAX 16u /* of a turn's buffers: the others are for entries and answers */

static uint8_t *post(struct dp_guard *guard, const struct dp_address *to, uint32_t size_bytes)
{
	struct dp_greeting *greeting = &guard->greetings[guard->greeting_count++];

	greeting->to = *to;
	greeting->size_bytes = size_bytes;
	return greeting->bytes;
}

void dp_greetings_refuse(struct dp_core *core, const struct seal_header *question,
			 const struct dp_address *from, enum seal_refusal refusal)
{
	const struct seal_header header = {
		.wire = {.source = WIRE_FROM_CLIENT,
			 .from = core->config.node,
			 .cluster = core->config.cluster,
			 .incarnation = question->wire.incarnation,
			 .counter = question->wire.counter},
		.kind = SEAL_REFUSAL,
		.refusal = refusal,
		.flow = question->flow,
	};

	if (question->wire.from == 0 && core->guard.greeting_count < REFUSALS_MAX)
		seal_refusal_write(&header, post(&core->guard, from, WIRE_HEADER_BYTES));
}

void dp_greetings_welcome(struct dp_core *core, const struct dp_caller *channel)
{
	if (core->guard.greeting_count == DP_GREETINGS_MAX)
		return; /* the client says HELLO again */
	seal_welcome_write(&channel->guest.handshake, &channel->guest.session,
			   post(&core->guard, &channel->address, SEAL_WELCOME_BYTES));
}

void dp_greetings_flush(struct dp_core *core)
{
	struct dp_guard *guard = &core->guard;

	for (unsigned n = 0; n < TURN_MAX && guard->greeting_count != 0; n++) {
		const struct dp_greeting *greeting = &guard->greetings[guard->greeting_count - 1];
		struct qr_writer writer;
		struct dp_tx *tx = dp_core_tx_begin(core, &writer);

		if (tx == NULL)
			return;
		QR_ASSERT(tx->capacity_bytes >= greeting->size_bytes);
		memcpy(tx->data, greeting->bytes, greeting->size_bytes);
		tx->to = greeting->to;
		dp_core_tx_take(core, tx, greeting->size_bytes);
		guard->greeting_count--;
	}
}
