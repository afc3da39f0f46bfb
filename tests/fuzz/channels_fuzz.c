/*
 * A client's channels, with an adversary on the path. Steps of four bytes say what it does with
 * the datagrams that travel. Nothing that it changed is taken, nothing twice, and nothing leaves in
 * the open; when it stops, all nodes are reached again.
 */
#include "consensus/base/assert.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/client/protocol/echo.h"

#define STEP_BYTES 4
#define STEPS_MAX 200

static void carry(struct echo *echo, const uint8_t *step)
{
	struct echo_packet packet = echo_take(echo, step[1] % echo->count);
	struct echo_packet other = packet;

	if (step[0] % 16 == 4) {
		other.data[step[2] % other.size_bytes] ^= step[3] != 0 ? step[3] : 1;
	} else if (step[0] % 16 == 5) {
		other.size_bytes = step[2] == other.size_bytes ? 0 : step[2];
		other.data[36] = (uint8_t)other.size_bytes; /* the header's length agrees */
	} else if (step[0] % 16 == 6) {
		other = echo_refusal(&packet,
				     (enum seal_refusal)(1 + step[2] % SEAL_REFUSED_REVOKED));
	} else if (step[0] % 16 == 7 || echo_deliver(echo, &packet) != QR_OK) {
		return; /* lost, or nothing that could be taken twice */
	}
	other.to_client = true; /* changed, replayed or reflected */
	QR_ASSERT(echo_deliver(echo, &other) != QR_OK);
}

static void take_step(struct echo *echo, const uint8_t *step)
{
	qr_node node = (qr_node)(1 + step[1] % ECHO_NODES);

	if (step[0] % 16 == 1) {
		echo->now_ns += (qr_ns)step[1] * step[2] * ECHO_MS / 16;
		echo_flush(echo);
	} else if (step[0] % 16 == 2) {
		echo_renew(echo, (uint32_t)step[1] << step[2] % 16);
	} else if (step[0] % 16 == 3) {
		echo->nodes[node] = (struct echo_node){
			.lacks_key = step[2] % 4 == 1,
			.refuses = step[2] % 4 == 2 ? SEAL_REFUSED_KEY + step[3] % 3
						    : SEAL_REFUSED_NOT,
		};
	} else if (step[0] % 16 == 0 || echo->count == 0) {
		echo_send(echo, node, step[2]);
	} else {
		carry(echo, step);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct echo *echo = echo_create(1, ECHO_NODES - 1);

	for (size_t i = 0; i < size_bytes / STEP_BYTES && i < STEPS_MAX; i++)
		take_step(echo, data + i * STEP_BYTES);
	echo_settle(echo);
	memset(echo->nodes, 0, sizeof(echo->nodes));
	echo->now_ns += 3000 * ECHO_MS;
	echo_renew(echo, 3600000);
	for (qr_node node = 1; node <= ECHO_NODES; node++) {
		for (unsigned tries = 0; echo->echoed != 1000u + node; tries++) {
			QR_ASSERT(tries < 2);
			echo->now_ns += 10 * ECHO_MS;
			echo_send(echo, node, 1000u + node);
			echo_settle(echo);
		}
	}
	QR_ASSERT(echo->sent_open == 0);
	echo_destroy(echo);
	return 0;
}
