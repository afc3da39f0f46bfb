/*
 * A node that requires sealed datagrams. The input is laid over a genuine HELLO, over a datagram of
 * a channel and over one of a link, and none of them may get in. Then it is the messages of a
 * client that may only read, and gets neither a session nor a status.
 */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/node/door.h"

static struct door door;

static void forge(struct door_datagram datagram, struct qr_span input, struct dp_address from)
{
	struct dp_core *core = door.rig->core;
	struct qr_reader messages;
	struct dp_peer *peer;
	uint8_t changed = 0;

	for (size_t b = 0; b < input.size_bytes && b < datagram.size_bytes; b++) {
		datagram.bytes[b] ^= input.data[b];
		changed |= input.data[b];
	}
	if (changed == 0)
		return;
	QR_ASSERT(!dp_admit(core, (struct qr_span){datagram.bytes, datagram.size_bytes}, &from,
			    &peer, &messages));
	QR_ASSERT(core->stats.channels_opened == 1);
	QR_ASSERT(door_turn(&door).size_bytes <= WIRE_HEADER_BYTES);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 1);
	struct qr_span input = {data, size_bytes};
	struct door_client client;
	struct door_datagram datagram;

	if (size_bytes == 0 || size_bytes > RIG_TX_BYTES - WIRE_HEADER_BYTES)
		return 0;
	door_init(&door);
	QR_ASSERT(seal_ticket_grant(&ticket, "log", SEAL_READ));
	client = door_client(&door, ticket);
	QR_ASSERT(door_enter(&door, &client) == SEAL_REFUSED_NOT);
	forge(door_hello(&client), input, client.address);
	forge(door_seal(&client, input), input, client.address);
	forge(door_seal_link(&door, input), input, (struct dp_address){.udp = 9});

	datagram = door_seal(&client, input);
	dp_core_receive(door.rig->core, (struct qr_span){datagram.bytes, datagram.size_bytes},
			client.address, door.rig->now_ns);
	for (uint32_t r = 0; r < door.rig->core->clients.reply_count; r++) {
		const struct dp_reply *reply =
			&door.rig->core->clients.replies[(door.rig->core->clients.reply_head + r) %
							 DP_REPLIES_MAX];
		enum qr_error status = reply->kind == DP_REPLY_SESSION ? reply->session.status
								       : reply->chunk.status;

		QR_ASSERT(reply->kind != DP_REPLY_STATUS);
		if (reply->kind == DP_REPLY_SESSION || reply->kind == DP_REPLY_CHUNK)
			QR_ASSERT(status == QR_DENIED || status == QR_UNKNOWN_GROUP);
	}
	(void)door_turn(&door);
	return 0;
}
