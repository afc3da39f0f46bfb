/*
 * The one file that names cjose, and Nettle's Ed25519, which cjose lacks. Owns nothing.
 *
 * cjose trusts its caller: it takes the algorithm from the header, admits ECDSA signatures of any
 * length, reads beyond a MAC that is too short, and aborts on some bad base64. So it is shown only
 * what has one reading, a signature of the key's own length, and the members of a key that count.
 */
#include "control/shared/token/library.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/key.h"
#include "control/shared/token/secret.h"

#include <cjose/cjose.h>
#include <nettle/eddsa.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

/* @param secret  the one secret member that it gets, if the key has it. */
static cjose_jwk_t *import(const json_t *key, const char *secret)
{
	json_t *bare = ctl_jwk_public(key);
	cjose_jwk_t *imported;

	if (json_object_get(key, secret) != NULL)
		ctl_json_set(bare, secret, json_string(ctl_json_word(key, secret)));
	imported = cjose_jwk_import_json(bare, NULL);
	json_decref(bare);
	return imported;
}

static bool verify_by_cjose(const json_t *key, const char *text)
{
	cjose_jwk_t *imported = import(key, "k");
	cjose_jws_t *token = imported != NULL ? cjose_jws_import(text, strlen(text), NULL) : NULL;
	bool is_good = token != NULL && cjose_jws_verify(token, imported, NULL);

	cjose_jws_release(token);
	(void)cjose_jwk_release(imported);
	ERR_clear_error(); /* a libcurl over OpenSSL would take this thread's errors for its own */
	return is_good;
}

static bool verify_by_nettle(const json_t *key, const char *text, const char *dot)
{
	const char *x = ctl_json_word(key, "x");
	size_t size_bytes;
	uint8_t *point = ctl_base64url_read(x, strlen(x), &size_bytes);
	uint8_t *signature = ctl_base64url_read(dot + 1, strlen(dot + 1), &size_bytes);
	bool is_good = ed25519_sha512_verify(point, (size_t)(dot - text), (const uint8_t *)text,
					     signature) == 1;

	free(point);
	free(signature);
	return is_good;
}

bool ctl_library_verify(const json_t *key, const char *text)
{
	const char *dot = strrchr(text, '.');

	if (ctl_base64url_size(dot + 1) != (long)ctl_jwk_signature_bytes(key))
		return false;
	if (strcmp(ctl_json_word(key, "kty"), "OKP") == 0)
		return verify_by_nettle(key, text, dot);
	return verify_by_cjose(key, text);
}

char *ctl_library_sign(const json_t *key, json_t *header, const char *payload)
{
	cjose_jwk_t *imported = import(key, "d");
	cjose_jws_t *token =
		cjose_jws_sign(imported, header, (const uint8_t *)payload, strlen(payload), NULL);
	const char *compact = NULL;
	char *text = NULL;

	if (token != NULL && cjose_jws_export(token, &compact, NULL) && compact != NULL)
		text = ctl_heap_print("%s", compact);
	cjose_jws_release(token);
	(void)cjose_jwk_release(imported);
	ERR_clear_error();
	return text;
}

json_t *ctl_library_generate(void)
{
	cjose_jwk_t *made = cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, NULL);
	char *text = made != NULL ? cjose_jwk_to_json(made, true, NULL) : NULL;
	json_t *key = text != NULL ? json_loads(text, 0, NULL) : NULL;

	ctl_secret_free(text);
	(void)cjose_jwk_release(made);
	return key;
}
