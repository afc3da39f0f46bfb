/*
 * Key derivation, and the check of tags. Secrets are uniform already, so a derivation is
 * HKDF-Expand alone (RFC 5869 §3.3). gcm_x86.c or gcm_portable.c encrypts, and computes the tags.
 */
#include "consensus/base/assert.h"
#include "consensus/seal/internal.h"

#include <nettle/hkdf.h>
#include <nettle/hmac.h>

_Static_assert(SEAL_SECRET_BYTES == SHA256_DIGEST_SIZE, "one block of HKDF is a secret");

const char *seal_start_problem(enum qr_error error)
{
	if (error == QR_VERSION)
		return "the installed libipsec-mb is too new for this build of Quorate";
	return error == QR_UNSUPPORTED ? "this processor lacks AES-NI" : "there is no memory";
}

static void update(void *hmac, size_t size_bytes, const uint8_t *data)
{
	hmac_sha256_update(hmac, size_bytes, data);
}

static void digest(void *hmac, size_t size_bytes, uint8_t *ret_digest)
{
	hmac_sha256_digest(hmac, size_bytes, ret_digest);
}

struct seal_secret seal_derive(const struct seal_secret *from, const char *purpose,
			       struct qr_span context)
{
	uint8_t info[SEAL_PURPOSE_MAX + 1 + SEAL_CONTEXT_MAX];
	struct qr_writer writer = qr_writer_over(info, sizeof(info));
	struct hmac_sha256_ctx hmac;
	struct seal_secret secret;

	qr_write_bytes(&writer, purpose, strlen(purpose) + 1);
	qr_write_bytes(&writer, context.data, context.size_bytes);
	QR_ASSERT(!writer.failed);
	hmac_sha256_set_key(&hmac, sizeof(from->bytes), from->bytes);
	hkdf_expand(&hmac, update, digest, SHA256_DIGEST_SIZE, qr_writer_size(&writer), info,
		    sizeof(secret.bytes), secret.bytes);
	seal_wipe(&hmac, sizeof(hmac));
	return secret;
}

void seal_encrypt(const struct seal_cipher *cipher, const struct seal_job *job,
		  uint8_t ret_tag[SEAL_TAG_BYTES])
{
	seal_gcm(cipher, job, false, ret_tag);
}

bool seal_decrypt(const struct seal_cipher *cipher, const struct seal_job *job,
		  const uint8_t tag[SEAL_TAG_BYTES])
{
	uint64_t given[SEAL_TAG_BYTES / sizeof(uint64_t)];
	uint64_t computed[2];
	uint64_t difference;

	memcpy(given, tag, sizeof(given));
	/* Were the library to refuse its arguments, these would stay. */
	computed[0] = ~given[0];
	computed[1] = ~given[1];
	seal_gcm(cipher, job, true, (uint8_t *)computed);
	difference = (computed[0] ^ given[0]) | (computed[1] ^ given[1]);
	__asm__("" : "+r"(difference)); /* Constant time: the compiler cannot branch on one half. */
	return difference == 0;
}

void seal_wipe(void *secret, size_t size_bytes)
{
	memset(secret, 0, size_bytes);
	__asm__ volatile("" : : "r"(secret) : "memory");
}
