/*
 * A ring of keys and its text. Owns no state. The text may have been through an editor or a mail:
 * any line ends, blanks and capitals are all taken.
 */
#include "consensus/seal/keyring.h"

#include "consensus/base/assert.h"

#include <nettle/base16.h>

#define DIGITS ((size_t)2 * SEAL_SECRET_BYTES)

static const char heading[] = "# The keys of a Quorate cluster. Any reader of them controls it.\n"
			      "# The first is in use; any others are accepted.\n";

_Static_assert(sizeof(heading) + SEAL_KEYS_MAX * (DIGITS + 1) <= SEAL_KEYRING_TEXT_MAX,
	       "a full ring fits its text");

enum qr_error seal_keyring_add(struct seal_keyring *ring, const struct seal_secret *secret)
{
	const struct qr_span none = {0};
	struct seal_secret derived = seal_derive(secret, "id", none);
	struct qr_reader reader = qr_reader_over(derived.bytes, sizeof(derived.bytes));
	uint32_t id = qr_read_u32(&reader);
	enum qr_error error = seal_start();
	struct seal_key *key;

	id += id == 0;
	if (error != QR_OK)
		return error;
	if (seal_keyring_find(ring, id) != NULL)
		return QR_STALE;
	if (ring->count == SEAL_KEYS_MAX)
		return QR_TOO_LARGE;
	key = &ring->keys[ring->count++];
	key->id = id;
	key->secret = *secret;
	derived = seal_derive(secret, "tickets", none);
	seal_cipher_init(&key->tickets, &derived);
	seal_wipe(&derived, sizeof(derived));
	return QR_OK;
}

const struct seal_key *seal_keyring_find(const struct seal_keyring *ring, uint32_t id)
{
	for (uint32_t k = 0; k < ring->count; k++) {
		if (ring->keys[k].id == id)
			return &ring->keys[k];
	}
	return NULL;
}

uint32_t seal_keyring_sum(const struct seal_keyring *ring)
{
	uint32_t sum = 0;

	for (uint32_t k = 0; k < ring->count; k++)
		sum += ring->keys[k].id;
	return sum;
}

static bool is_blank(uint8_t byte)
{
	return byte == ' ' || byte == '\t';
}

/** Cut a line off the text. @return what it has but for its comment and the blanks around. */
static struct qr_span next_line(struct qr_reader *text)
{
	const uint8_t *from = text->at;
	const uint8_t *until = from;
	const uint8_t *comment;

	while (until < text->end && *until != '\n' && *until != '\r')
		until++;
	text->at = until + (until < text->end);
	if (text->at < text->end && until[0] == '\r' && until[1] == '\n')
		text->at++;
	comment = memchr(from, '#', (size_t)(until - from));
	if (comment != NULL)
		until = comment;
	while (from < until && is_blank(*from))
		from++;
	while (from < until && is_blank(until[-1]))
		until--;
	return (struct qr_span){from, (size_t)(until - from)};
}

static enum qr_error add_line(struct seal_keyring *ring, struct qr_span line)
{
	enum qr_error error = QR_MALFORMED;
	struct base16_decode_ctx decoder;
	struct seal_secret secret;
	size_t size_bytes = 0;

	base16_decode_init(&decoder);
	if (line.size_bytes == DIGITS &&
	    base16_decode_update(&decoder, &size_bytes, secret.bytes, DIGITS,
				 (const char *)line.data) &&
	    size_bytes == sizeof(secret.bytes))
		error = seal_keyring_add(ring, &secret);
	seal_wipe(&secret, sizeof(secret));
	return error;
}

enum qr_error seal_keyring_read(struct qr_span text, struct seal_keyring *ret_ring,
				uint32_t *ret_line)
{
	struct qr_reader reader = qr_reader_over(text.data, text.size_bytes);
	enum qr_error error = QR_OK;
	uint32_t number = 0;

	ret_ring->count = 0;
	while (error == QR_OK && qr_reader_left(&reader) != 0) {
		struct qr_span line = next_line(&reader);

		number++;
		if (line.size_bytes != 0)
			error = add_line(ret_ring, line);
	}
	if (error == QR_OK && ret_ring->count != 0)
		return QR_OK;
	seal_wipe(ret_ring, sizeof(*ret_ring));
	*ret_line = error != QR_OK ? number : 0;
	return error != QR_OK ? error : QR_MALFORMED;
}

size_t seal_keyring_print(const struct seal_keyring *ring, char ret_text[SEAL_KEYRING_TEXT_MAX])
{
	size_t size_bytes = sizeof(heading) - 1;

	QR_ASSERT(ring->count <= SEAL_KEYS_MAX);
	memcpy(ret_text, heading, size_bytes);
	for (uint32_t k = 0; k < ring->count; k++) {
		base16_encode_update(ret_text + size_bytes, SEAL_SECRET_BYTES,
				     ring->keys[k].secret.bytes);
		size_bytes += DIGITS;
		ret_text[size_bytes++] = '\n';
	}
	return size_bytes;
}
