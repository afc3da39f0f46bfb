/*
 * Secrets as the control state holds them: base64url of the key's id (4 bytes), a random nonce, the
 * text under AES-256-GCM, and the tag. Each purpose has a key of its own. Owns nothing.
 */
#include "control/daemon/gate/gate.h"

#include "control/shared/base/heap.h"
#include "control/shared/token/base64url.h"

#include "dataplane/keys/keys.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define ID_BYTES 4
#define HEAD_BYTES (ID_BYTES + SEAL_NONCE_BYTES)

static void prepare(struct seal_cipher *cipher, const struct seal_key *key, const char *purpose)
{
	struct seal_secret secret =
		seal_derive(&key->secret, "control state",
			    (struct qr_span){(const uint8_t *)purpose, strlen(purpose)});

	seal_cipher_init(cipher, &secret);
	seal_wipe(&secret, sizeof(secret));
}

char *ctl_gate_seal(struct ctl_gate *gate, const char *purpose, const char *text)
{
	size_t text_bytes = strlen(text);
	struct seal_cipher cipher;
	struct seal_keyring ring;
	uint8_t *bytes;
	uint32_t id;
	char *sealed;

	if (!ctl_gate_keyring(gate, &ring))
		return NULL;
	bytes = ctl_heap_take(HEAD_BYTES + text_bytes + SEAL_TAG_BYTES, 1);
	id = htobe32(ring.keys[0].id);
	memcpy(bytes, &id, ID_BYTES);
	dp_keys_random(bytes + ID_BYTES, SEAL_NONCE_BYTES);
	prepare(&cipher, &ring.keys[0], purpose);
	seal_encrypt(&cipher,
		     &(struct seal_job){.nonce = bytes + ID_BYTES,
					.associated = {bytes, ID_BYTES},
					.text = {(const uint8_t *)text, text_bytes},
					.out = bytes + HEAD_BYTES},
		     bytes + HEAD_BYTES + text_bytes);
	sealed = ctl_base64url(bytes, HEAD_BYTES + text_bytes + SEAL_TAG_BYTES);
	seal_wipe(&cipher, sizeof(cipher));
	seal_wipe(&ring, sizeof(ring));
	free(bytes);
	return sealed;
}

static char *decrypt(const struct seal_key *key, const char *purpose, const uint8_t *bytes,
		     size_t text_bytes)
{
	char *text = ctl_heap_take(text_bytes + 1, 1);
	struct seal_cipher cipher;
	bool is_whole;

	prepare(&cipher, key, purpose);
	is_whole = seal_decrypt(&cipher,
				&(struct seal_job){.nonce = bytes + ID_BYTES,
						   .associated = {bytes, ID_BYTES},
						   .text = {bytes + HEAD_BYTES, text_bytes},
						   .out = (uint8_t *)text},
				bytes + HEAD_BYTES + text_bytes);
	seal_wipe(&cipher, sizeof(cipher));
	if (is_whole)
		return text;
	seal_wipe(text, text_bytes);
	free(text);
	return NULL;
}

uint32_t ctl_gate_sealed_key(const char *sealed)
{
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(sealed, strlen(sealed), &size_bytes);
	uint32_t id = 0;

	if (bytes != NULL && size_bytes >= HEAD_BYTES + SEAL_TAG_BYTES)
		memcpy(&id, bytes, ID_BYTES);
	free(bytes);
	return be32toh(id);
}

char *ctl_gate_unseal(struct ctl_gate *gate, const char *purpose, const char *sealed)
{
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(sealed, strlen(sealed), &size_bytes);
	const struct seal_key *key = NULL;
	struct seal_keyring ring;
	char *text = NULL;

	if (ctl_gate_keyring(gate, &ring))
		key = seal_keyring_find(&ring, ctl_gate_sealed_key(sealed));
	if (key != NULL)
		text = decrypt(key, purpose, bytes, size_bytes - HEAD_BYTES - SEAL_TAG_BYTES);
	seal_wipe(&ring, sizeof(ring));
	free(bytes);
	return text;
}
