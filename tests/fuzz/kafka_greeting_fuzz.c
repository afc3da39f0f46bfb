/*
 * A response to a probe. Its greeting is not authentic until it is signed, and then reads the same.
 * A change to its address, or another key, voids the signature.
 */
#include "consensus/base/assert.h"
#include "control/gateway/server/greeting.h"
#include "tests/fuzz/fuzz.h"

#define HOST_AT 35

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static const struct seal_keyring old = {1, {{.secret = {{1}}}}};
	static const struct seal_keyring rotated = {2, {{.secret = {{2}}}, {.secret = {{1}}}}};
	uint8_t bytes[KAFKA_GREETING_BYTES];
	const struct qr_span written = {bytes, sizeof(bytes)};
	struct kafka_greeting greeting;
	struct kafka_greeting again;
	struct qr_span found;

	if (!kafka_greeting_find((struct qr_span){data, size_bytes}, &found) ||
	    !kafka_greeting_read(found, &old, &greeting))
		return 0;
	QR_ASSERT(!greeting.is_authentic);
	kafka_greeting_write(&greeting, &old, bytes);
	QR_ASSERT(kafka_greeting_read(written, &rotated, &again) && again.is_authentic);
	QR_ASSERT(strcmp(again.address.host, greeting.address.host) == 0);
	QR_ASSERT(strcmp(again.address.rack, greeting.address.rack) == 0);
	QR_ASSERT(again.state.heard == greeting.state.heard);
	bytes[HOST_AT] ^= 1;
	QR_ASSERT(kafka_greeting_read(written, &old, &again) && !again.is_authentic);
	kafka_greeting_write(&greeting, &rotated, bytes);
	QR_ASSERT(kafka_greeting_read(written, &old, &again) && !again.is_authentic);
	return 0;
}
