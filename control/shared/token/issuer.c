/*
 * The description of an issuer: what it must be, and what follows from it. Owns nothing.
 */
#include "control/shared/token/issuer.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/key.h"
#include "control/shared/token/secret.h"
#include "control/shared/token/token.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define URL_MAX 1024
#define SECRET_MIN 32
#define PLAIN "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._"

static bool is_loopback(const char *host, size_t size_bytes)
{
	char text[INET_ADDRSTRLEN];
	struct in_addr address;

	if (size_bytes >= sizeof(text))
		return false;
	(void)snprintf(text, sizeof(text), "%.*s", (int)size_bytes, host);
	return strcmp(text, "localhost") == 0 || strcmp(text, "[::1]") == 0 ||
	       (inet_pton(AF_INET, text, &address) == 1 && ntohl(address.s_addr) >> 24 == 127);
}

/* So narrow that no other parser finds another host in it: no user, no escape, no backslash. */
bool ctl_issuer_is_safe_url(const char *url)
{
	bool is_plain = strncmp(url, "http://", 7) == 0;
	const char *host;
	const char *rest;

	if ((!is_plain && strncmp(url, "https://", 8) != 0) || strlen(url) > URL_MAX)
		return false;
	host = url + (is_plain ? 7 : 8);
	if (host[0] == '[') {
		rest = host + 1 + strspn(host + 1, "0123456789abcdefABCDEF:.");
		if (*rest++ != ']')
			return false;
	} else {
		rest = host + strspn(host, PLAIN);
	}
	if (rest == host || (is_plain && !is_loopback(host, (size_t)(rest - host))))
		return false;
	if (rest[0] == ':')
		rest += 1 + strspn(rest + 1, "0123456789");
	return rest[0] == '\0' ||
	       (rest[0] == '/' && rest[strspn(rest, PLAIN "~/?&=%+,:@!$*")] == '\0');
}

static bool has(const json_t *issuer, const char *name)
{
	return ctl_json_word(issuer, name)[0] != '\0' ||
	       json_array_size(json_object_get(issuer, name)) > 0;
}

static bool is_either(const json_t *issuer, const char *name, const char *one, const char *other)
{
	const char *text = ctl_json_word(issuer, name);

	return text[0] == '\0' || strcmp(text, one) == 0 || strcmp(text, other) == 0;
}

static char *form_problem(const json_t *issuer)
{
	static const char *const texts[] = {
		"name", "url", "audience", "type", "claim", "jwks_url", "secret", "algorithm", "ca",
	};
	static const char *const lists[] = {"keys", "mappings"};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		const json_t *value = json_object_get(issuer, texts[i]);

		if (value != NULL && !json_is_null(value) && !json_is_string(value))
			return ctl_heap_print("%s must be a text", texts[i]);
		if (i < 3 && !has(issuer, texts[i])) {
			return ctl_heap_print(
				"%s is missing: an issuer needs name, url and audience", texts[i]);
		}
	}
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		const json_t *value = json_object_get(issuer, lists[i]);

		if (value != NULL && !json_is_null(value) && !json_is_array(value))
			return ctl_heap_print("%s must be a list", lists[i]);
	}
	return NULL;
}

static const char *value_problem(const json_t *issuer)
{
	const char *url = ctl_json_word(issuer, "url");
	int sources = has(issuer, "jwks_url") + has(issuer, "keys") + has(issuer, "secret");
	const json_t *mappings = json_object_get(issuer, "mappings");

	if (sources > 1)
		return "give only one of jwks_url, keys and secret";
	if (sources == 0 && (!ctl_issuer_is_safe_url(url) || strchr(url, '?') != NULL)) {
		return "url must be https://HOST/PATH without user, query or fragment, and 1024 "
		       "bytes at most; http is for loopback only";
	}
	if (has(issuer, "jwks_url") && !ctl_issuer_is_safe_url(ctl_json_word(issuer, "jwks_url"))) {
		return "jwks_url must be https://HOST/PATH without user or fragment, and 1024 "
		       "bytes at most; http is for loopback only";
	}
	if (has(issuer, "secret") && strlen(ctl_json_word(issuer, "secret")) < SECRET_MIN)
		return "secret is shorter than 32 bytes: generate a longer random one";
	if (!is_either(issuer, "type", CTL_TOKEN_ACCESS, "JWT"))
		return "type must be at+jwt or JWT";
	if (!is_either(issuer, "algorithm", "RS256", "PS256"))
		return "algorithm must be RS256 or PS256: it is that of RSA keys which name none";
	if (has(issuer, "ca") && ctl_json_word(issuer, "ca")[0] != '/') {
		return "ca must be the absolute path of a file on the machines of the control "
		       "daemons";
	}
	if (json_array_size(json_object_get(issuer, "keys")) > CTL_ISSUER_KEYS_MAX)
		return "keys has more than 64 entries";
	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const json_t *mapping = json_array_get(mappings, i);

		if (ctl_json_word(mapping, "value")[0] == '\0' ||
		    ctl_json_word(mapping, "role")[0] == '\0')
			return "each of mappings needs a value and a role";
	}
	return NULL;
}

/* RFC 7518 wants 32 bytes. Glewlwyd leaves out zeros in front, and its manual shows one more. */
static void mend_coordinate(json_t *key, const char *name)
{
	const char *text = ctl_json_word(key, name);
	uint8_t wide[33] = {0};
	size_t size_bytes = 0;
	uint8_t *bytes = ctl_base64url_read(text, strlen(text), &size_bytes);

	if (size_bytes > 0 && size_bytes <= sizeof(wide) - (bytes[0] != 0)) {
		char *mended;

		memcpy(wide + sizeof(wide) - size_bytes, bytes, size_bytes);
		mended = ctl_base64url(wide + 1, sizeof(wide) - 1);
		ctl_json_set(key, name, json_string(mended));
		free(mended);
	}
	free(bytes);
}

/* A new JWK; NULL: it does not count, and `ret_why` says why. */
static json_t *adopt(const json_t *issuer, const json_t *key, const char **ret_why)
{
	json_t *copy = json_deep_copy(key);
	const char *type = ctl_json_word(key, "kty");
	json_t *adopted;

	if (strcmp(type, "EC") == 0) {
		mend_coordinate(copy, "x");
		mend_coordinate(copy, "y");
	}
	if (strcmp(type, "RSA") == 0 && !has(key, "alg") && has(issuer, "algorithm"))
		ctl_json_set(copy, "alg", json_string(ctl_json_word(issuer, "algorithm")));
	*ret_why = ctl_jwk_is_secret(copy)
			   ? "it is private; give the public half, or a secret for HS256"
			   : ctl_jwk_problem(copy);
	adopted = *ret_why == NULL ? ctl_jwk_public(copy) : NULL;
	json_decref(copy);
	return adopted;
}

char *ctl_issuer_problem(const json_t *issuer)
{
	const json_t *keys = json_object_get(issuer, "keys");
	char *problem = form_problem(issuer);
	const char *why;

	if (problem != NULL)
		return problem;
	why = value_problem(issuer);
	if (why != NULL)
		return ctl_heap_print("%s", why);
	for (size_t i = 0; i < json_array_size(keys); i++) {
		json_decref(adopt(issuer, json_array_get(keys, i), &why));
		if (why != NULL)
			return ctl_heap_print("key %zu of keys cannot be used: %s", i + 1, why);
	}
	return NULL;
}

json_t *ctl_issuer_sift(const json_t *issuer, const json_t *keys)
{
	json_t *good = json_array();

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const char *why;
		json_t *key = adopt(issuer, json_array_get(keys, i), &why);

		if (key != NULL)
			ctl_json_append(good, key);
	}
	return good;
}

json_t *ctl_issuer_own_keys(const json_t *issuer)
{
	const char *secret = ctl_json_word(issuer, "secret");
	json_t *keys;
	char *text;

	if (has(issuer, "keys"))
		return ctl_issuer_sift(issuer, json_object_get(issuer, "keys"));
	if (secret[0] == '\0')
		return NULL;
	text = ctl_base64url(secret, strlen(secret));
	keys = json_pack("[{ss ss}]", "kty", "oct", "k", text);
	ctl_secret_free(text);
	return keys;
}

/*
 * A dot in `path` may separate two names or belong to one, as in "kubernetes.io.namespace". The
 * whole path is tried as a name first, and then each prefix, from the shortest.
 */
/* NOLINTNEXTLINE(misc-no-recursion): each level uses up a dot, and visits another object */
static const json_t *claim_at(const json_t *claims, const char *path)
{
	const json_t *claim = json_object_get(claims, path);

	for (const char *dot = strchr(path, '.'); claim == NULL && dot != NULL;
	     dot = strchr(dot + 1, '.')) {
		char *name = ctl_heap_print("%.*s", (int)(dot - path), path);
		const json_t *member = json_object_get(claims, name);

		free(name);
		if (json_is_object(member))
			claim = claim_at(member, dot + 1);
	}
	return claim;
}

static bool has_word(const char *text, const char *word)
{
	while (text[0] != '\0') {
		size_t size_bytes = strcspn(text, " ");

		if (size_bytes == strlen(word) && memcmp(text, word, size_bytes) == 0)
			return true;
		text += size_bytes + (text[size_bytes] == ' ');
	}
	return false;
}

static bool holds(const json_t *claim, const char *value, bool by_word)
{
	const char *text = json_string_value(claim);

	if (text != NULL)
		return strcmp(text, value) == 0 || (by_word && has_word(text, value));
	return ctl_json_contains(claim, value);
}

/* OAuth's scopes are words in one text (RFC 6749 §3.3). Some providers shorten the name. */
static bool is_scope(const char *path)
{
	return strcmp(path, "scope") == 0 || strcmp(path, "scp") == 0;
}

/* The member `part` of each mapping that applies to the claims, once. */
static json_t *mapped(const json_t *issuer, const json_t *claims, const char *part)
{
	const char *path = has(issuer, "claim") ? ctl_json_word(issuer, "claim") : "roles";
	size_t length = strlen(path);
	const json_t *claim = claim_at(claims, path); /* A session keeps it under the whole path. */
	const json_t *mappings = json_object_get(issuer, "mappings");
	json_t *texts = json_array();

	/* Stored issuers may have this suffix, which is no part of the claim's name. */
	if (claim == NULL && length > 2 && strcmp(path + length - 2, "[]") == 0) {
		char *name = ctl_heap_print("%.*s", (int)length - 2, path);

		claim = claim_at(claims, name);
		free(name);
	}
	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const json_t *mapping = json_array_get(mappings, i);
		const char *text = ctl_json_word(mapping, part);

		if (has(mapping, "value") &&
		    holds(claim, ctl_json_word(mapping, "value"), is_scope(path)) &&
		    !ctl_json_contains(texts, text))
			ctl_json_append(texts, json_string(text));
	}
	return texts;
}

json_t *ctl_issuer_roles(const json_t *issuer, const json_t *claims)
{
	return mapped(issuer, claims, "role");
}

json_t *ctl_issuer_values(const json_t *issuer, const json_t *claims)
{
	return mapped(issuer, claims, "value");
}
