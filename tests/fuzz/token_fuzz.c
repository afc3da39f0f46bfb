/*
 * Hostile tokens. The input is tried as a token, before the keys of the RFCs' examples: none is
 * accepted that they did not sign. Then its lines are taken for a header, claims and a key, and
 * the token is rightly signed, so that what lies behind the signature is reached: what is accepted
 * there keeps every rule. The key of the third line is shown signatures of the length it wants.
 */
#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/key.h"
#include "control/shared/token/token.h"
#include "tests/fuzz/fuzz.h"

#include <nettle/hmac.h>
#include <stdlib.h>

#define SECRET "0123456789abcdef0123456789abcdef"
#define KEYS                                                                                       \
	"[{\"kty\":\"oct\",\"k\":\"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY\"},"                \
	"{\"kty\":\"OKP\",\"crv\":\"Ed25519\","                                                    \
	"\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"},"                                  \
	"{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\"," \
	"\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}]"

static const char *const examples[] = {
	"eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc.hgyY0il_MGCjP0JzlnLWG1PPOt7-"
	"09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg",
	"eyJhbGciOiJFUzI1NiJ9."
	"eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cn"
	"VlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-"
	"Kg6NU1Q",
};

static bool is_signed(const char *text, const json_t *keys)
{
	struct ctl_token token;
	bool is_good = ctl_token_read(text, &token) == CTL_TOKEN_GOOD &&
		       ctl_token_verify(&token, keys) == CTL_TOKEN_GOOD;

	ctl_token_fini(&token);
	return is_good;
}

static void add_part(char **text, const void *bytes, size_t size_bytes)
{
	char *part = ctl_base64url(bytes, size_bytes);

	ctl_heap_add(text, "%s%s", *text != NULL ? "." : "", part);
	free(part);
}

static void try_signed(const char *header, const char *claims, const json_t *keys)
{
	static const struct ctl_token_rules rules = {"a", "q", CTL_TOKEN_ACCESS, 1000000};
	uint8_t mac[SHA256_DIGEST_SIZE];
	struct hmac_sha256_ctx state;
	struct ctl_token token;
	char *text = NULL;

	add_part(&text, header, strlen(header));
	add_part(&text, claims, strlen(claims));
	hmac_sha256_set_key(&state, strlen(SECRET), (const uint8_t *)SECRET);
	hmac_sha256_update(&state, strlen(text), (const uint8_t *)text);
	hmac_sha256_digest(&state, sizeof(mac), mac);
	add_part(&text, mac, sizeof(mac));
	if (ctl_token_read(text, &token) == CTL_TOKEN_GOOD &&
	    ctl_token_verify(&token, keys) == CTL_TOKEN_GOOD &&
	    ctl_token_check(&token, &rules) == CTL_TOKEN_GOOD) {
		QR_ASSERT(strlen(text) <= CTL_TOKEN_MAX);
		QR_ASSERT(strcmp(ctl_json_word(token.header, "alg"), "HS256") == 0);
		QR_ASSERT(json_object_get(token.header, "crit") == NULL);
		QR_ASSERT(strcmp(ctl_json_word(token.claims, "iss"), "a") == 0);
		QR_ASSERT(json_object_get(token.claims, "aud") != NULL);
		QR_ASSERT(json_number_value(json_object_get(token.claims, "exp")) > 970);
		QR_ASSERT(json_number_value(json_object_get(token.claims, "nbf")) < 1031);
	}
	ctl_token_fini(&token);
	free(text);
}

static void try_key(const char *line)
{
	json_t *keys = json_pack("[o*]", json_loads(line, 0, NULL));
	const json_t *key = json_array_get(keys, 0);
	const char *algorithm = ctl_jwk_algorithm(key);

	if (algorithm != NULL) {
		char *header = ctl_heap_print("{\"alg\":\"%s\"}", algorithm);
		uint8_t signature[1024] = {0};
		char *text = NULL;

		QR_ASSERT(ctl_jwk_signature_bytes(key) <= sizeof(signature));
		memset(signature, (int)(strlen(line) % 3), sizeof(signature));
		add_part(&text, header, strlen(header));
		add_part(&text, "{}", 2);
		add_part(&text, signature, ctl_jwk_signature_bytes(key));
		QR_ASSERT(!is_signed(text, keys));
		free(text);
		free(header);
	}
	json_decref(keys);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static json_t *keys;
	char *input = ctl_heap_take(size_bytes + 1, 1);
	char *rest = input;
	const char *header;
	const char *claims;

	if (keys == NULL)
		keys = json_loads(KEYS, 0, NULL);
	if (size_bytes != 0)
		memcpy(input, data, size_bytes);
	QR_ASSERT(is_signed(input, keys) ==
		  (strcmp(input, examples[0]) == 0 || strcmp(input, examples[1]) == 0));
	header = strsep(&rest, "\n");
	claims = strsep(&rest, "\n");
	if (claims != NULL)
		try_signed(header, claims, keys);
	if (rest != NULL)
		try_key(rest);
	free(input);
	return 0;
}
