/*
 * Which key speaks for a token, and tokens of our own. Owns nothing. A header only narrows the
 * choice: what is computed follows from the key.
 */
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/key.h"
#include "control/shared/token/library.h"
#include "control/shared/token/secret.h"
#include "control/shared/token/token.h"

#include <stdlib.h>
#include <string.h>

enum ctl_token_verdict ctl_token_verify(const struct ctl_token *token, const json_t *keys)
{
	const char *named = ctl_json_word(token->header, "alg");
	const json_t *kid = json_object_get(token->header, "kid");
	enum ctl_token_verdict verdict = CTL_TOKEN_NO_KEY;

	if (!ctl_jwk_is_algorithm(named))
		return CTL_TOKEN_ALGORITHM;
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		const json_t *its = json_object_get(key, "kid");
		bool is_another = kid != NULL && its != NULL && !json_equal(kid, its);
		const char *algorithm = is_another ? NULL : ctl_jwk_algorithm(key);

		if (algorithm == NULL)
			continue;
		if (strcmp(algorithm, named) == 0) {
			if (ctl_library_verify(key, token->text))
				return CTL_TOKEN_GOOD;
			verdict = CTL_TOKEN_SIGNATURE;
		} else if (verdict == CTL_TOKEN_NO_KEY) {
			verdict = CTL_TOKEN_ALGORITHM;
		}
	}
	return verdict;
}

char *ctl_token_sign(const json_t *key, const json_t *claims)
{
	const char *algorithm = ctl_jwk_algorithm(key);
	json_t *header;
	char *payload;
	char *text;

	if (algorithm == NULL || strcmp(algorithm, "ES256") != 0 ||
	    ctl_base64url_size(ctl_json_word(key, "d")) != 32)
		return NULL;
	header = json_pack("{ss ss ss*}", "alg", algorithm, "typ", CTL_TOKEN_ACCESS, "kid",
			   json_string_value(json_object_get(key, "kid")));
	payload = json_dumps(claims, JSON_COMPACT);
	text = payload != NULL ? ctl_library_sign(key, header, payload) : NULL;
	json_decref(header);
	free(payload);
	if (text != NULL && strlen(text) > CTL_TOKEN_MAX) {
		ctl_secret_free(text);
		return NULL;
	}
	return text;
}

json_t *ctl_jwk_generate(void)
{
	json_t *key = ctl_library_generate();
	char *members;
	char *thumbprint;

	if (key == NULL)
		return NULL;
	/* RFC 7638 section 3.2: the required members, in the order of the alphabet */
	members = ctl_heap_print("{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}",
				 ctl_json_word(key, "x"), ctl_json_word(key, "y"));
	thumbprint = ctl_secret_digest(members);
	ctl_json_set(key, "alg", json_string("ES256"));
	ctl_json_set(key, "use", json_string("sig"));
	ctl_json_set(key, "kid", json_string(thumbprint));
	free(members);
	free(thumbprint);
	return key;
}
