/*
 * The codec of greetings. Probes use neither TLS nor SASL, and clients send their passwords to the
 * addresses in Metadata. A secured gateway therefore signs its address with the cluster's key.
 */
#include "control/gateway/server/greeting.h"

#include "consensus/base/assert.h"
#include "dataplane/client/internal/kafka_batch.h"

#include <gnutls/crypto.h>

#define MAGIC 0x657461726f757100u /* no client's id begins with a zero byte */
#define SIGNED_BYTES 285u
#define SIGNATURE_BYTES 32u

static bool sign(const struct seal_key *key, const uint8_t *bytes, uint8_t *ret_signature)
{
	struct seal_secret secret = seal_derive(&key->secret, "gateway", kafka_text(""));
	int result = gnutls_hmac_fast(GNUTLS_MAC_SHA256, secret.bytes, sizeof(secret.bytes), bytes,
				      SIGNED_BYTES, ret_signature);

	seal_wipe(&secret, sizeof(secret));
	return result == 0;
}

void kafka_greeting_write(const struct kafka_greeting *greeting, const struct seal_keyring *ring,
			  uint8_t ret_bytes[KAFKA_GREETING_BYTES])
{
	struct qr_writer writer = qr_writer_over(ret_bytes, KAFKA_GREETING_BYTES);
	const struct kafka_address *address = &greeting->address;

	qr_write_u64(&writer, MAGIC);
	qr_write_u64(&writer, greeting->cluster);
	qr_write_u8(&writer, greeting->node);
	qr_write_bytes(&writer, address->listener.ip.bytes, sizeof(address->listener.ip.bytes));
	qr_write_u16(&writer, address->listener.port);
	qr_write_bytes(&writer, address->host, sizeof(address->host));
	qr_write_u16(&writer, address->port);
	qr_write_bytes(&writer, address->rack, sizeof(address->rack));
	QR_ASSERT(qr_writer_size(&writer) == SIGNED_BYTES);
	qr_write_zeros(&writer, SIGNATURE_BYTES);
	if (ring->count != 0)
		(void)sign(&ring->keys[0], ret_bytes, ret_bytes + SIGNED_BYTES);
	qr_write_u64(&writer, greeting->state.heard);
	qr_write_u8(&writer, greeting->state.is_leaving);
	qr_write_u8(&writer, greeting->state.is_carrying);
}

bool kafka_greeting_read(struct qr_span bytes, const struct seal_keyring *ring,
			 struct kafka_greeting *ret_greeting)
{
	struct kafka_greeting greeting = {.is_authentic = ring->count == 0};
	struct kafka_address *address = &greeting.address;
	uint8_t expected[SIGNATURE_BYTES];
	const uint8_t *signature;
	struct qr_reader reader;

	if (bytes.size_bytes < KAFKA_GREETING_BYTES)
		return false;
	reader = qr_reader_over(bytes.data, bytes.size_bytes);
	if (qr_read_u64(&reader) != MAGIC)
		return false;
	greeting.cluster = qr_read_u64(&reader);
	greeting.node = qr_read_u8(&reader);
	memcpy(&address->listener.ip, qr_read_bytes(&reader, sizeof(struct qr_ip)),
	       sizeof(struct qr_ip));
	address->listener.port = qr_read_u16(&reader);
	memcpy(address->host, qr_read_bytes(&reader, sizeof(address->host)),
	       sizeof(address->host) - 1);
	address->port = qr_read_u16(&reader);
	memcpy(address->rack, qr_read_bytes(&reader, sizeof(address->rack)),
	       sizeof(address->rack) - 1);
	signature = qr_read_bytes(&reader, SIGNATURE_BYTES);
	greeting.state.heard = qr_read_u64(&reader) & ~(qr_nodes)1;
	greeting.state.is_leaving = qr_read_u8(&reader) != 0;
	greeting.state.is_carrying = qr_read_u8(&reader) != 0;
	if (greeting.node == 0 || greeting.node > QR_NODE_MAX || address->port == 0)
		return false;
	for (uint32_t k = 0; k < ring->count; k++) {
		greeting.is_authentic |= sign(&ring->keys[k], bytes.data, expected) &&
					 gnutls_memcmp(expected, signature, SIGNATURE_BYTES) == 0;
	}
	*ret_greeting = greeting;
	return true;
}

bool kafka_greeting_find(struct qr_span response, struct qr_span *ret_bytes)
{
	struct qr_reader reader = qr_reader_over(response.data, response.size_bytes);
	size_t size_bytes = (uint32_t)dp_kafka_read(&reader, 4);

	if (qr_reader_left(&reader) < size_bytes || qr_read_bytes(&reader, 8) == NULL)
		return false;
	ret_bytes->size_bytes = qr_reader_left(&reader); /* after the correlation id and a length */
	ret_bytes->data = qr_read_bytes(&reader, ret_bytes->size_bytes);
	return true;
}
