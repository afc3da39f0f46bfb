/*
 * A verifier is base64url of `struct verifier`, which has only bytes. Owns nothing.
 */
#include "control/gate/scram.h"

#include "control/token/base64url.h"

#include "dataplane/keys/keys.h"

#include <gnutls/crypto.h>
#include <nettle/base64.h>
#include <nettle/memops.h>
#include <stdlib.h>
#include <string.h>

#define ITERATIONS 4096 /* Kafka's default. The client pays them for each connection */
#define SALT_BYTES 16
#define HASH_MAX_BYTES 64

struct verifier {
	uint8_t iterations[2]; /* big-endian */
	uint8_t salt[SALT_BYTES];
	uint8_t sha256[2 * 32]; /* StoredKey, then ServerKey */
	uint8_t sha512[2 * 64];
};

static bool sign(gnutls_mac_algorithm_t hash, const uint8_t *key, const char *text,
		 uint8_t *ret_mac)
{
	return gnutls_hmac_fast(hash, key, gnutls_hmac_get_len(hash), text, strlen(text),
				ret_mac) == 0;
}

static bool digest(gnutls_mac_algorithm_t hash, const uint8_t *key, uint8_t *ret_digest)
{
	return gnutls_hash_fast((gnutls_digest_algorithm_t)hash, key, gnutls_hmac_get_len(hash),
				ret_digest) == 0;
}

static bool derive(gnutls_mac_algorithm_t hash, const char *password, const uint8_t *salt,
		   uint8_t *ret_keys)
{
	const gnutls_datum_t secret = {(uint8_t *)password, (unsigned)strlen(password)};
	size_t size_bytes = gnutls_hmac_get_len(hash);
	uint8_t salted[HASH_MAX_BYTES];
	uint8_t client_key[HASH_MAX_BYTES];
	bool is_done = gnutls_pbkdf2(hash, &secret, &(gnutls_datum_t){(uint8_t *)salt, SALT_BYTES},
				     ITERATIONS, salted, size_bytes) == 0 &&
		       sign(hash, salted, "Client Key", client_key) &&
		       digest(hash, client_key, ret_keys) &&
		       sign(hash, salted, "Server Key", ret_keys + size_bytes);

	seal_wipe(salted, sizeof(salted));
	seal_wipe(client_key, sizeof(client_key));
	return is_done;
}

json_t *ctl_scram_verifier(const char *password)
{
	struct verifier verifier = {.iterations = {ITERATIONS >> 8, ITERATIONS & 0xff}};
	json_t *value;
	char *text;

	dp_keys_random(verifier.salt, SALT_BYTES);
	if (!derive(GNUTLS_MAC_SHA256, password, verifier.salt, verifier.sha256) ||
	    !derive(GNUTLS_MAC_SHA512, password, verifier.salt, verifier.sha512))
		return NULL;
	text = ctl_base64url(&verifier, sizeof(verifier));
	value = json_string(text);
	free(text);
	return value;
}

/* Returns false, and leaves `verifier` alone, if the text is none. */
static bool read_verifier(const char *text, struct verifier *verifier)
{
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(text, strlen(text), &size_bytes);
	bool is_whole = bytes != NULL && size_bytes == sizeof(*verifier);

	if (is_whole)
		memcpy(verifier, bytes, size_bytes);
	free(bytes);
	return is_whole;
}

json_t *ctl_scram_challenge(const char *text, const struct seal_secret *decoy)
{
	struct verifier verifier = {.iterations = {ITERATIONS >> 8, ITERATIONS & 0xff}};
	char salt[BASE64_ENCODE_RAW_LENGTH(SALT_BYTES) + 1] = "";

	memcpy(verifier.salt, decoy->bytes, SALT_BYTES);
	(void)read_verifier(text, &verifier);
	base64_encode_raw(salt, SALT_BYTES, verifier.salt);
	return json_sprintf("s=%s,i=%d", salt,
			    verifier.iterations[0] << 8 | verifier.iterations[1]);
}

static bool read_proof(const char *text, size_t size_bytes, uint8_t *ret_proof)
{
	struct base64_decode_ctx state;
	size_t read_bytes = 0;

	base64_decode_init(&state);
	return strlen(text) == BASE64_ENCODE_RAW_LENGTH(size_bytes) &&
	       base64_decode_update(&state, &read_bytes, ret_proof, strlen(text), text) &&
	       read_bytes == size_bytes;
}

json_t *ctl_scram_conclude(const char *text, bool is_sha512, const char *message, const char *proof)
{
	gnutls_mac_algorithm_t hash = is_sha512 ? GNUTLS_MAC_SHA512 : GNUTLS_MAC_SHA256;
	size_t size_bytes = gnutls_hmac_get_len(hash);
	struct verifier verifier = {0};
	bool is_known = read_verifier(text, &verifier);
	const uint8_t *keys = is_sha512 ? verifier.sha512 : verifier.sha256;
	char signature[BASE64_ENCODE_RAW_LENGTH(HASH_MAX_BYTES) + 1] = "";
	uint8_t client_key[BASE64_DECODE_LENGTH(sizeof(signature))];
	uint8_t mac[HASH_MAX_BYTES];
	bool is_right;

	if (!read_proof(proof, size_bytes, client_key) || !sign(hash, keys, message, mac))
		return NULL;
	(void)memxor(client_key, mac, size_bytes);
	is_right = digest(hash, client_key, mac) && memeql_sec(mac, keys, size_bytes) && is_known &&
		   sign(hash, keys + size_bytes, message, mac);
	seal_wipe(client_key, sizeof(client_key));
	if (!is_right)
		return NULL;
	base64_encode_raw(signature, size_bytes, mac);
	return json_sprintf("v=%s", signature);
}
