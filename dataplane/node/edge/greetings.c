/*
 * Queues and sends WELCOME and REFUSAL, the datagrams that clients get outside a channel. Neither
 * is larger than its request or ever answered, so an attacker can neither amplify traffic nor start
 * a loop between nodes. Refusals fill at most a quarter of the queue, to leave room for WELCOMEs.
 */
#include "dataplane/node/edge/send.h"

#define REFUSALS_MAX (DP_GREETINGS_MAX / 4)
#define GREETINGS_PER_TURN 16u /* leaves the turn's other buffers for entries and replies */

static uint8_t *enqueue(struct dp_guard *guard, const struct dp_address *to, uint32_t size_bytes)
{
	struct dp_greeting *greeting = &guard->greetings[guard->greeting_count++];

	greeting->to = *to;
	greeting->size_bytes = size_bytes;
	return greeting->bytes;
}

void dp_greetings_refuse(struct dp_core *core, const struct seal_header *request,
			 const struct dp_address *from, enum seal_refusal refusal)
{
	const struct seal_header header = {
		.wire = {.source = WIRE_FROM_CLIENT,
			 .from = core->config.node,
			 .cluster = core->config.cluster,
			 .incarnation = request->wire.incarnation,
			 .counter = request->wire.counter},
		.kind = SEAL_REFUSAL,
		.refusal = refusal,
		.flow = request->flow,
	};

	if (request->wire.from == 0 && core->edge.guard.greeting_count < REFUSALS_MAX)
		seal_refusal_write(&header, enqueue(&core->edge.guard, from, WIRE_HEADER_BYTES));
}

void dp_greetings_welcome(struct dp_core *core, const struct dp_caller *channel)
{
	if (core->edge.guard.greeting_count == DP_GREETINGS_MAX)
		return; /* the client repeats its HELLO */
	seal_welcome_write(&channel->guest.handshake, &channel->guest.session,
			   enqueue(&core->edge.guard, &channel->address, SEAL_WELCOME_BYTES));
}

void dp_greetings_flush(struct dp_core *core)
{
	struct dp_guard *guard = &core->edge.guard;

	for (unsigned n = 0; n < GREETINGS_PER_TURN && guard->greeting_count != 0; n++) {
		const struct dp_greeting *greeting = &guard->greetings[guard->greeting_count - 1];
		struct qr_writer writer;
		struct dp_tx *tx = dp_send_begin(core, &writer);

		if (tx == NULL)
			return;
		QR_ASSERT(tx->capacity_bytes >= greeting->size_bytes);
		memcpy(tx->data, greeting->bytes, greeting->size_bytes);
		tx->to = greeting->to;
		dp_send_raw(core, tx, greeting->size_bytes);
		guard->greeting_count--;
	}
}
