/*
 * AES-256-GCM on x86-64, from intel-ipsec-mb. seal_start is the one function in this folder that
 * allocates: it creates the library's manager only to learn the functions for this processor.
 */
#include "consensus/base/assert.h"
#include "consensus/seal/internal.h"

#include <intel-ipsec-mb.h>

#define PROBE_BYTES 16384u

_Static_assert(sizeof(struct gcm_key_data) <= sizeof(struct seal_cipher), "the round keys fit");

/* Every thread that stores these stores the same. */
static aes_gcm_pre_t prepare;
static aes_gcm_enc_dec_t encrypt;
static aes_gcm_enc_dec_t decrypt;

/* The library's key structure has grown without a new soname, so the header proves nothing. */
static bool key_fits(const IMB_MGR *manager)
{
	static const uint8_t key[SEAL_SECRET_BYTES] = {1};
	_Alignas(struct seal_cipher) uint8_t probe[PROBE_BYTES] = {0};
	uint8_t beyond = 0;

	manager->gcm256_pre(key, (void *)probe);
	for (size_t i = sizeof(struct seal_cipher); i < sizeof(probe); i++)
		beyond |= probe[i];
	return beyond == 0;
}

enum qr_error seal_start(void)
{
	const uint64_t needed = IMB_FEATURE_AESNI | IMB_FEATURE_PCLMULQDQ | IMB_FEATURE_SSE4_2;
	enum qr_error error = QR_UNSUPPORTED;
	IMB_MGR *manager;

	/* S1: acquire; pairs with S2. */
	if (__atomic_load_n(&prepare, __ATOMIC_ACQUIRE) != NULL)
		return QR_OK;
	manager = alloc_mb_mgr(0);
	if (manager == NULL)
		return QR_NO_MEMORY;
	if ((manager->features & needed) == needed) {
		init_mb_mgr_auto(manager, NULL);
		error = key_fits(manager) ? QR_OK : QR_VERSION;
	}
	if (error == QR_OK) {
		__atomic_store_n(&encrypt, manager->gcm256_enc, __ATOMIC_RELAXED);
		__atomic_store_n(&decrypt, manager->gcm256_dec, __ATOMIC_RELAXED);
		/* S2: release; a thread that sees this sees the other two. Pairs with S1. */
		__atomic_store_n(&prepare, manager->gcm256_pre, __ATOMIC_RELEASE);
	}
	free_mb_mgr(manager);
	return error;
}

void seal_cipher_init(struct seal_cipher *cipher, const struct seal_secret *secret)
{
	aes_gcm_pre_t function = __atomic_load_n(&prepare, __ATOMIC_RELAXED);

	QR_ASSERT(function != NULL); /* seal_start */
	function(secret->bytes, (void *)cipher->state);
}

void seal_gcm(const struct seal_cipher *cipher, const struct seal_job *job, bool decrypts,
	      uint8_t ret_tag[SEAL_TAG_BYTES])
{
	aes_gcm_enc_dec_t function =
		__atomic_load_n(decrypts ? &decrypt : &encrypt, __ATOMIC_RELAXED);
	struct gcm_context_data context;

	function((const void *)cipher->state, &context, job->out, job->text.data,
		 job->text.size_bytes, job->nonce, job->associated.data, job->associated.size_bytes,
		 ret_tag, SEAL_TAG_BYTES);
}
