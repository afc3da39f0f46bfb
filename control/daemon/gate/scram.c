/*
 * A verifier is base64url of `struct verifier`, which has only bytes. An imported one serves a
 * single hash: it is '=', and base64url of the iterations, both keys and the salt. Owns nothing.
 */
#include "control/daemon/gate/scram.h"

#include "control/daemon/identity/identity.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"

#include "dataplane/keys/keys.h"

#include <gnutls/crypto.h>
#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/memops.h>
#include <stdlib.h>
#include <string.h>

#define ITERATIONS 4096 /* Kafka's default. The client pays them for each connection */
#define SALT_BYTES 16
#define SALT_MAX_BYTES 96
#define ITERATIONS_MAX 16384 /* as in Kafka */
#define HASH_MAX_BYTES 64

struct verifier {
	uint8_t iterations[2]; /* big-endian */
	uint8_t salt[SALT_BYTES];
	uint8_t sha256[2 * 32]; /* StoredKey, then ServerKey */
	uint8_t sha512[2 * 64];
};

/** What a verifier says for one hash. */
struct credential {
	unsigned iterations; /* 0: there is no verifier */
	size_t salt_bytes;
	uint8_t salt[SALT_MAX_BYTES];
	uint8_t keys[2 * HASH_MAX_BYTES];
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

static bool derive_keys(gnutls_mac_algorithm_t hash, const uint8_t *salted, uint8_t *ret_keys)
{
	uint8_t client_key[HASH_MAX_BYTES];
	bool is_done = sign(hash, salted, "Client Key", client_key) &&
		       digest(hash, client_key, ret_keys) &&
		       sign(hash, salted, "Server Key", ret_keys + gnutls_hmac_get_len(hash));

	seal_wipe(client_key, sizeof(client_key));
	return is_done;
}

static bool derive(gnutls_mac_algorithm_t hash, const char *password, const uint8_t *salt,
		   uint8_t *ret_keys)
{
	const gnutls_datum_t secret = {(uint8_t *)password, (unsigned)strlen(password)};
	size_t size_bytes = gnutls_hmac_get_len(hash);
	uint8_t salted[HASH_MAX_BYTES];
	bool is_done = gnutls_pbkdf2(hash, &secret, &(gnutls_datum_t){(uint8_t *)salt, SALT_BYTES},
				     ITERATIONS, salted, size_bytes) == 0 &&
		       derive_keys(hash, salted, ret_keys);

	seal_wipe(salted, sizeof(salted));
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

static bool is_allowed(unsigned iterations)
{
	return iterations >= ITERATIONS && iterations <= ITERATIONS_MAX;
}

json_t *ctl_scram_import(const char *hex, bool is_sha512)
{
	gnutls_mac_algorithm_t hash = is_sha512 ? GNUTLS_MAC_SHA512 : GNUTLS_MAC_SHA256;
	size_t key_bytes = gnutls_hmac_get_len(hash);
	uint8_t given[2 + HASH_MAX_BYTES + SALT_MAX_BYTES] = {0};
	uint8_t kept[sizeof(given) + HASH_MAX_BYTES];
	struct base16_decode_ctx state;
	size_t size_bytes = 0;
	json_t *value = NULL;

	if (hex[0] == '=')
		return is_allowed(ctl_scram_iterations(hex, is_sha512)) ? json_string(hex) : NULL;
	base16_decode_init(&state);
	if (strlen(hex) <= 2 * (2 + key_bytes + SALT_MAX_BYTES) &&
	    base16_decode_update(&state, &size_bytes, given, strlen(hex), hex) &&
	    base16_decode_final(&state) && size_bytes > 2 + key_bytes &&
	    is_allowed((unsigned)(given[0] << 8 | given[1])) &&
	    derive_keys(hash, given + 2, kept + 2)) {
		char *text;

		memcpy(kept, given, 2);
		memcpy(kept + 2 + 2 * key_bytes, given + 2 + key_bytes, size_bytes - 2 - key_bytes);
		text = ctl_base64url(kept, size_bytes + key_bytes);
		value = json_sprintf("=%s", text);
		free(text);
	}
	seal_wipe(given, sizeof(given));
	return value;
}

const char *ctl_scram_of(const json_t *holder, bool is_sha512)
{
	const char *imported = ctl_json_word(holder, CTL_IDENTITY_SCRAM(is_sha512));

	return imported[0] != '\0' ? imported : ctl_json_word(holder, "scram");
}

static struct credential read_verifier(const char *text, bool is_sha512)
{
	size_t keys_bytes = is_sha512 ? 2 * 64 : 2 * 32;
	bool is_imported = text[0] == '=';
	struct credential credential = {0};
	size_t size_bytes = 0;
	uint8_t *bytes =
		ctl_base64url_read(text + is_imported, strlen(text + is_imported), &size_bytes);
	size_t salt_bytes = is_imported ? size_bytes - 2 - keys_bytes : SALT_BYTES;
	size_t keys_at =
		is_sha512 ? offsetof(struct verifier, sha512) : offsetof(struct verifier, sha256);

	if (bytes != NULL &&
	    (is_imported ? size_bytes > 2 + keys_bytes && salt_bytes <= SALT_MAX_BYTES
			 : size_bytes == sizeof(struct verifier))) {
		credential.iterations = (unsigned)(bytes[0] << 8 | bytes[1]);
		credential.salt_bytes = salt_bytes;
		memcpy(credential.salt, bytes + 2 + (is_imported ? keys_bytes : 0), salt_bytes);
		memcpy(credential.keys, bytes + (is_imported ? 2 : keys_at), keys_bytes);
	}
	free(bytes);
	return credential;
}

unsigned ctl_scram_iterations(const char *text, bool is_sha512)
{
	return read_verifier(text, is_sha512).iterations;
}

json_t *ctl_scram_challenge(const char *text, bool is_sha512, const struct seal_secret *decoy)
{
	struct credential credential = read_verifier(text, is_sha512);
	char salt[BASE64_ENCODE_RAW_LENGTH(SALT_MAX_BYTES) + 1] = "";

	if (credential.iterations == 0) {
		credential =
			(struct credential){.iterations = ITERATIONS, .salt_bytes = SALT_BYTES};
		memcpy(credential.salt, decoy->bytes, SALT_BYTES);
	}
	base64_encode_raw(salt, credential.salt_bytes, credential.salt);
	return json_sprintf("s=%s,i=%u", salt, credential.iterations);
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
	const struct credential credential = read_verifier(text, is_sha512);
	bool is_known = credential.iterations != 0;
	const uint8_t *keys = credential.keys;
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
