/*
 * Secrets, by the kernel and Nettle. Owns nothing.
 */
#include "control/shared/token/secret.h"
#include "control/shared/token/base64url.h"

#include "consensus/base/assert.h"

#include <nettle/memops.h>
#include <nettle/sha2.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void ctl_secret_fill(void *ret_bytes, size_t size_bytes)
{
	int failed = getentropy(ret_bytes, size_bytes);

	QR_ASSERT(failed == 0); /* only a kernel before 3.17 refuses */
}

char *ctl_secret_draw(size_t size_bytes)
{
	uint8_t bytes[256];
	char *text;

	QR_ASSERT(size_bytes <= sizeof(bytes));
	ctl_secret_fill(bytes, size_bytes);
	text = ctl_base64url(bytes, size_bytes);
	explicit_bzero(bytes, size_bytes);
	return text;
}

void ctl_secret_hash(const void *bytes, size_t size_bytes, uint8_t ret_hash[CTL_SECRET_HASH_BYTES])
{
	struct sha256_ctx state;

	sha256_init(&state);
	sha256_update(&state, size_bytes, bytes);
	sha256_digest(&state, CTL_SECRET_HASH_BYTES, ret_hash);
	explicit_bzero(&state, sizeof(state));
}

char *ctl_secret_digest(const char *text)
{
	uint8_t hash[CTL_SECRET_HASH_BYTES];

	ctl_secret_hash(text, strlen(text), hash);
	return ctl_base64url(hash, sizeof(hash));
}

/* By their hashes, which are equally long. */
bool ctl_secret_is_same(const char *one, const char *other)
{
	uint8_t hashes[2][CTL_SECRET_HASH_BYTES];

	ctl_secret_hash(one, strlen(one), hashes[0]);
	ctl_secret_hash(other, strlen(other), hashes[1]);
	return memeql_sec(hashes[0], hashes[1], CTL_SECRET_HASH_BYTES) != 0;
}

void ctl_secret_free(char *text)
{
	if (text != NULL)
		explicit_bzero(text, strlen(text));
	free(text);
}
