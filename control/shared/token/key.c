/*
 * What a JWK must be to count. Owns nothing. Whether a point lies on its curve is left to the
 * library, which finds no signature good if it does not.
 */
#include "control/shared/token/key.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"

#include <stdlib.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define CURVE_BYTES 32

static bool says(const json_t *key, const char *name, const char *word)
{
	return strcmp(ctl_json_word(key, name), word) == 0;
}

struct number {
	size_t bits; /* 0: it is absent, badly encoded, or 0 */
	bool is_odd;
};

/* RFC 7518 forbids zeros in front, but providers send them. */
static struct number number_of(const json_t *key, const char *name)
{
	const char *text = ctl_json_word(key, name);
	struct number number = {0};
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(text, strlen(text), &size_bytes);
	size_t at = 0;

	while (at < size_bytes && bytes[at] == 0)
		at++;
	if (at < size_bytes) {
		number.bits = 8 * (size_bytes - at - 1) + 32 - (size_t)__builtin_clz(bytes[at]);
		number.is_odd = (bytes[size_bytes - 1] & 1) != 0;
	}
	free(bytes);
	return number;
}

static const char *rsa_problem(const json_t *key)
{
	struct number modulus = number_of(key, "n");
	struct number exponent = number_of(key, "e");

	if (modulus.bits < 2048 || modulus.bits > 8192 || !modulus.is_odd)
		return "its n is not a modulus of 2048 to 8192 bits in base64url";
	if (exponent.bits < 2 || exponent.bits > 64 || !exponent.is_odd)
		return "its e is not an odd number from 3 to 2^64 in base64url";
	return NULL;
}

static const char *ec_problem(const json_t *key)
{
	if (!says(key, "crv", "P-256"))
		return "its crv is not P-256";
	if (ctl_base64url_size(ctl_json_word(key, "x")) != CURVE_BYTES ||
	    ctl_base64url_size(ctl_json_word(key, "y")) != CURVE_BYTES)
		return "its x and y are not 32 bytes each in base64url";
	return NULL;
}

/*
 * Anybody can sign for a point of order 1, 2, 4 or 8. These are all spellings of them, without the
 * last ten bits, among which is the sign of x: y is 0, 1, -1, p, p + 1, or one of two more.
 */
static bool is_of_small_order(const char *point)
{
	static const char *const beginnings[] = {
		"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
		"AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
		"7P_______________________________________",
		"7f_______________________________________",
		"7v_______________________________________",
		"JuiVj8KyJ7BFw_SJ8u-Y8NXfrAXTxjM5sTgCiG1T_",
		"xxdqcD1N2E-6PAt2DRBnDyogU_osOczGTsf9d5KsA",
	};

	for (size_t i = 0; i < COUNT(beginnings); i++) {
		if (strncmp(point, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	}
	return false;
}

static const char *okp_problem(const json_t *key)
{
	if (!says(key, "crv", "Ed25519"))
		return "its crv is not Ed25519";
	if (ctl_base64url_size(ctl_json_word(key, "x")) != CURVE_BYTES)
		return "its x is not 32 bytes in base64url";
	return is_of_small_order(ctl_json_word(key, "x"))
		       ? "its x is a weak key, so its signatures can be forged"
		       : NULL;
}

static const char *oct_problem(const json_t *key)
{
	if (ctl_base64url_size(ctl_json_word(key, "k")) < 32)
		return "its k is not 32 bytes or more in base64url";
	return NULL;
}

/* The first of a type is that of keys which name no algorithm. */
static const struct kind {
	const char *type;
	const char *algorithm;
	const char *(*problem)(const json_t *key);
	size_t signature_bytes; /* 0: as the modulus */
} kinds[] = {
	{"RSA", "RS256", rsa_problem, 0},  {"RSA", "PS256", rsa_problem, 0},
	{"EC", "ES256", ec_problem, 64},   {"OKP", "EdDSA", okp_problem, 64},
	{"oct", "HS256", oct_problem, 32},
};

static const struct kind *kind_of(const json_t *key)
{
	for (size_t i = 0; i < COUNT(kinds); i++) {
		if (says(key, "kty", kinds[i].type) &&
		    (json_object_get(key, "alg") == NULL || says(key, "alg", kinds[i].algorithm)))
			return &kinds[i];
	}
	return NULL;
}

static bool is_for_verifying(const json_t *key)
{
	const json_t *operations = json_object_get(key, "key_ops");

	if (json_object_get(key, "use") != NULL && !says(key, "use", "sig"))
		return false;
	return operations == NULL || ctl_json_contains(operations, "verify");
}

const char *ctl_jwk_problem(const json_t *key)
{
	const struct kind *kind = kind_of(key);
	const json_t *kid = json_object_get(key, "kid");

	if (says(key, "kty", ""))
		return "it has no type (kty)";
	if (kind == NULL) {
		return "its kty and alg are not RSA with RS256 or PS256, EC with ES256, OKP with "
		       "EdDSA, or oct with HS256";
	}
	if (kid != NULL && !json_is_string(kid))
		return "its kid is not a text";
	if (!is_for_verifying(key))
		return "its use or key_ops say that it is not for verifying";
	return kind->problem(key);
}

const char *ctl_jwk_algorithm(const json_t *key)
{
	return ctl_jwk_problem(key) == NULL ? kind_of(key)->algorithm : NULL;
}

bool ctl_jwk_is_algorithm(const char *name)
{
	for (size_t i = 0; i < COUNT(kinds); i++) {
		if (strcmp(name, kinds[i].algorithm) == 0)
			return true;
	}
	return false;
}

size_t ctl_jwk_signature_bytes(const json_t *key)
{
	size_t fixed = kind_of(key)->signature_bytes;

	return fixed != 0 ? fixed : (number_of(key, "n").bits + 7) / 8;
}

bool ctl_jwk_is_secret(const json_t *key)
{
	static const char *const names[] = {"k", "d", "p", "q", "dp", "dq", "qi", "oth"};

	for (size_t i = 0; i < COUNT(names); i++) {
		if (json_object_get(key, names[i]) != NULL)
			return true;
	}
	return false;
}

json_t *ctl_jwk_public(const json_t *key)
{
	static const char *const names[] = {"kty", "crv", "x", "y", "n", "e", "alg", "use", "kid"};
	json_t *copy = json_object();

	for (size_t i = 0; i < COUNT(names); i++) {
		const char *text = json_string_value(json_object_get(key, names[i]));

		if (text != NULL)
			ctl_json_set(copy, names[i], json_string(text));
	}
	return copy;
}
