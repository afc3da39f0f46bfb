/*
 * The form of a token, and its claims. Owns nothing and needs no cryptography, so a program that
 * only looks into tokens links none. What passes ctl_token_read has one reading only: three parts
 * in canonical base64url, and no member twice.
 */
#include "control/shared/token/token.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LAST_SECOND 253402300799.0 /* of the year 9999 */

const char *ctl_token_verdict_text(enum ctl_token_verdict verdict)
{
	static const char *const texts[] = {
#define TEXT(name, text) text,
		/* NOLINTNEXTLINE(bugprone-suspicious-missing-comma): long texts take two lines */
		CTL_TOKEN_VERDICTS(TEXT)
#undef TEXT
	};

	return texts[verdict];
}

/* `ret_object` stays as it is if the part is well encoded, and no JSON object. */
static enum ctl_token_verdict read_part(const char *from, const char *to, json_t **ret_object)
{
	size_t size_bytes;
	uint8_t *bytes = ctl_base64url_read(from, (size_t)(to - from), &size_bytes);
	json_error_t error;
	json_t *value;

	if (bytes == NULL)
		return CTL_TOKEN_MALFORMED;
	value = json_loadb((const char *)bytes, size_bytes, JSON_REJECT_DUPLICATES, &error);
	free(bytes);
	if (value == NULL && json_error_code(&error) == json_error_duplicate_key)
		return CTL_TOKEN_DUPLICATE;
	if (json_is_object(value))
		*ret_object = json_incref(value);
	json_decref(value);
	return CTL_TOKEN_GOOD;
}

static enum ctl_token_verdict judge_header(const json_t *header)
{
	static const struct {
		const char *name;
		enum ctl_token_verdict verdict;
	} refused[] = {
		{"jwk", CTL_TOKEN_OWN_KEY},   {"jku", CTL_TOKEN_OWN_KEY},
		{"x5c", CTL_TOKEN_OWN_KEY},   {"x5u", CTL_TOKEN_OWN_KEY},
		{"crit", CTL_TOKEN_CRITICAL}, /* no extension is known */
		{"b64", CTL_TOKEN_CRITICAL},  /* these two change what the payload means */
		{"zip", CTL_TOKEN_CRITICAL},
	};
	const json_t *kid = json_object_get(header, "kid");
	const json_t *type = json_object_get(header, "typ");

	if (!json_is_string(json_object_get(header, "alg")) ||
	    (kid != NULL && !json_is_string(kid)) || (type != NULL && !json_is_string(type)))
		return CTL_TOKEN_MALFORMED;
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
		if (json_object_get(header, refused[i].name) != NULL)
			return refused[i].verdict;
	}
	return CTL_TOKEN_GOOD;
}

enum ctl_token_verdict ctl_token_read(const char *text, struct ctl_token *ret_token)
{
	enum ctl_token_verdict verdict;
	const char *first;
	const char *second;

	*ret_token = (struct ctl_token){0};
	if (strnlen(text, CTL_TOKEN_MAX + 1) > CTL_TOKEN_MAX)
		return CTL_TOKEN_TOO_LARGE;
	first = strchr(text, '.');
	second = first != NULL ? strchr(first + 1, '.') : NULL;
	if (second == NULL || ctl_base64url_size(second + 1) < 0)
		return CTL_TOKEN_MALFORMED;
	ret_token->text = text;
	verdict = read_part(text, first, &ret_token->header);
	if (verdict == CTL_TOKEN_GOOD)
		verdict = judge_header(ret_token->header);
	if (verdict == CTL_TOKEN_GOOD)
		verdict = read_part(first + 1, second, &ret_token->claims);
	if (verdict != CTL_TOKEN_GOOD)
		ctl_token_fini(ret_token);
	return verdict;
}

void ctl_token_fini(struct ctl_token *token)
{
	json_decref(token->header);
	json_decref(token->claims);
	*token = (struct ctl_token){0};
}

/* A media type, of which "application/" may be left out: RFC 7515 section 4.1.9. */
static enum ctl_token_verdict judge_type(const json_t *header, const char *wanted)
{
	static const char prefix[] = "application/";
	const char *type = json_string_value(json_object_get(header, "typ"));
	bool is_lenient = wanted != NULL && strcmp(wanted, "JWT") == 0;

	if (type != NULL && strncasecmp(type, prefix, sizeof(prefix) - 1) == 0)
		type += sizeof(prefix) - 1;
	if (type == NULL || strcasecmp(type, "JWT") == 0)
		return is_lenient ? CTL_TOKEN_GOOD : CTL_TOKEN_GENERIC_TYPE;
	return strcasecmp(type, CTL_TOKEN_ACCESS) == 0 ? CTL_TOKEN_GOOD : CTL_TOKEN_TYPE;
}

/* False: it is there, and no time. It may have a fraction: RFC 7519 section 2. */
static bool read_time(const json_t *claims, const char *name, uint64_t *ret_ms)
{
	const json_t *value = json_object_get(claims, name);
	double seconds = json_number_value(value);

	if ((value != NULL && !json_is_number(value)) || seconds < 0 || seconds > LAST_SECOND)
		return false;
	*ret_ms = (uint64_t)(seconds * 1000);
	return true;
}

uint64_t ctl_token_expires_ms(const struct ctl_token *token)
{
	uint64_t expires_ms;

	return read_time(token->claims, "exp", &expires_ms) ? expires_ms : 0;
}

static enum ctl_token_verdict judge_audience(const json_t *audience, const char *wanted)
{
	bool is_list = json_is_array(audience);
	bool found = false;

	for (size_t i = 0; i < (is_list ? json_array_size(audience) : 1); i++) {
		const char *one =
			json_string_value(is_list ? json_array_get(audience, i) : audience);

		if (one == NULL)
			return CTL_TOKEN_CLAIMS;
		found = found || strcmp(one, wanted) == 0;
	}
	return found ? CTL_TOKEN_GOOD : CTL_TOKEN_AUDIENCE;
}

enum ctl_token_verdict ctl_token_check(const struct ctl_token *token,
				       const struct ctl_token_rules *rules)
{
	const char *issuer = ctl_json_word(token->claims, "iss");
	size_t subject_bytes = strlen(ctl_json_word(token->claims, "sub"));
	uint64_t expires_ms = ctl_token_expires_ms(token);
	enum ctl_token_verdict verdict = judge_type(token->header, rules->type);
	uint64_t begins_ms;
	uint64_t issued_ms;

	if (verdict != CTL_TOKEN_GOOD)
		return verdict;
	if (issuer[0] == '\0' || subject_bytes == 0 || subject_bytes > CTL_TOKEN_SUBJECT_MAX ||
	    expires_ms == 0 || !read_time(token->claims, "nbf", &begins_ms) ||
	    !read_time(token->claims, "iat", &issued_ms))
		return CTL_TOKEN_CLAIMS;
	if (rules->issuer != NULL && strcmp(issuer, rules->issuer) != 0)
		return CTL_TOKEN_ISSUER;
	verdict = judge_audience(json_object_get(token->claims, "aud"), rules->audience);
	if (verdict != CTL_TOKEN_GOOD)
		return verdict;
	if (rules->now_ms >= expires_ms + CTL_TOKEN_SKEW_MS)
		return CTL_TOKEN_EXPIRED;
	if (begins_ms > rules->now_ms + CTL_TOKEN_SKEW_MS ||
	    issued_ms > rules->now_ms + CTL_TOKEN_SKEW_MS)
		return CTL_TOKEN_EARLY;
	return CTL_TOKEN_GOOD;
}
