/*
 * Claims, and tokens of our own. Forms, keys and signatures are in tests/interop.
 */
#include "control/shared/token/key.h"
#include "control/shared/token/token.h"
#include "tests/unit/token/quoted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CLAIMS "{'iss': 'https://a', 'aud': 'q', 'sub': 'ada', 'exp': 2000}"

static const struct ctl_token_rules usual = {"https://a", "q", CTL_TOKEN_ACCESS, 1000000};

static enum ctl_token_verdict check(const char *header, const char *changes,
				    struct ctl_token_rules rules)
{
	struct ctl_token token = {.header = quoted(header), .claims = quoted_with(CLAIMS, changes)};
	enum ctl_token_verdict verdict = ctl_token_check(&token, &rules);

	ctl_token_fini(&token);
	return verdict;
}

#define ASSERT_CLAIMS(changes, verdict)                                                            \
	assert_int_equal(check("{'typ': 'at+jwt'}", changes, usual), CTL_TOKEN_##verdict)

static void exp_iss_aud_and_sub_are_required(void **state)
{
	(void)state;
	ASSERT_CLAIMS("{}", GOOD);
	ASSERT_CLAIMS("{'exp': null}", CLAIMS);
	ASSERT_CLAIMS("{'iss': null}", CLAIMS);
	ASSERT_CLAIMS("{'aud': null}", CLAIMS);
	ASSERT_CLAIMS("{'sub': null}", CLAIMS);
	ASSERT_CLAIMS("{'sub': ''}", CLAIMS);
}

static void claims_of_a_wrong_form_are_refused(void **state)
{
	char *longest = ctl_heap_print("{'sub': '%0255d'}", 0);
	char *longer = ctl_heap_print("{'sub': '%0256d'}", 0);

	(void)state;
	ASSERT_CLAIMS("{'exp': '2000'}", CLAIMS);
	ASSERT_CLAIMS("{'exp': -1}", CLAIMS);
	ASSERT_CLAIMS("{'exp': 1e300}", CLAIMS);
	ASSERT_CLAIMS("{'exp': 9223372036854775807}", CLAIMS);
	ASSERT_CLAIMS("{'nbf': 'soon'}", CLAIMS);
	ASSERT_CLAIMS("{'iat': true}", CLAIMS);
	ASSERT_CLAIMS("{'iss': ['https://a']}", CLAIMS);
	ASSERT_CLAIMS("{'aud': ['q', 1]}", CLAIMS);
	ASSERT_CLAIMS("{'sub': 7}", CLAIMS);
	ASSERT_CLAIMS(longest, GOOD);
	ASSERT_CLAIMS(longer, CLAIMS);
	free(longest);
	free(longer);
}

static void issuer_and_audience_match_to_the_letter(void **state)
{
	(void)state;
	ASSERT_CLAIMS("{'iss': 'https://a/'}", ISSUER);
	ASSERT_CLAIMS("{'iss': 'https://A'}", ISSUER);
	ASSERT_CLAIMS("{'aud': ['p', 'q']}", GOOD);
	ASSERT_CLAIMS("{'aud': 'p q'}", AUDIENCE);
	ASSERT_CLAIMS("{'aud': ['qq', 'Q']}", AUDIENCE);
	ASSERT_CLAIMS("{'aud': []}", AUDIENCE);
}

static void clocks_may_differ_by_30_seconds(void **state)
{
	(void)state;
	ASSERT_CLAIMS("{'exp': 970.5}", GOOD);
	ASSERT_CLAIMS("{'exp': 970}", EXPIRED);
	ASSERT_CLAIMS("{'nbf': 1030, 'iat': 1030}", GOOD);
	ASSERT_CLAIMS("{'nbf': 1030.5}", EARLY);
	ASSERT_CLAIMS("{'iat': 1031}", EARLY);
}

static void only_access_tokens_count_unless_the_rules_say_jwt(void **state)
{
	struct ctl_token_rules lenient = usual;

	(void)state;
	lenient.type = "JWT";
	assert_int_equal(check("{'typ': 'application/AT+JWT'}", "{}", usual), CTL_TOKEN_GOOD);
	assert_int_equal(check("{'typ': 'JWT'}", "{}", usual), CTL_TOKEN_GENERIC_TYPE);
	assert_int_equal(check("{}", "{}", usual), CTL_TOKEN_GENERIC_TYPE);
	assert_int_equal(check("{'typ': 'logout+jwt'}", "{}", usual), CTL_TOKEN_TYPE);
	assert_int_equal(check("{'typ': 'JWT'}", "{}", lenient), CTL_TOKEN_GOOD);
	assert_int_equal(check("{'typ': 'at+jwt'}", "{}", lenient), CTL_TOKEN_GOOD);
	assert_int_equal(check("{}", "{}", lenient), CTL_TOKEN_GOOD);
	assert_int_equal(check("{'typ': 'logout+jwt'}", "{}", lenient), CTL_TOKEN_TYPE);
}

static void a_token_of_ours_is_accepted_by_its_public_key_alone(void **state)
{
	json_t *key = ctl_jwk_generate();
	json_t *claims = quoted(CLAIMS);
	json_t *keys = json_pack("[o]", ctl_jwk_generate());
	char *text = ctl_token_sign(key, claims);
	struct ctl_token_rules later = usual;
	struct ctl_token token;

	(void)state;
	assert_int_equal(ctl_token_read(text, &token), CTL_TOKEN_GOOD);
	assert_int_equal(ctl_token_verify(&token, keys), CTL_TOKEN_NO_KEY);
	assert_int_equal(json_array_append_new(keys, ctl_jwk_public(key)), 0);
	assert_true(ctl_jwk_is_secret(key));
	assert_false(ctl_jwk_is_secret(json_array_get(keys, 1)));
	assert_int_equal(ctl_token_verify(&token, keys), CTL_TOKEN_GOOD);
	assert_int_equal(ctl_token_check(&token, &usual), CTL_TOKEN_GOOD);
	assert_true(json_equal(token.claims, claims));
	assert_int_equal(ctl_token_expires_ms(&token), 2000000);
	later.now_ms = 3000000;
	assert_int_equal(ctl_token_check(&token, &later), CTL_TOKEN_EXPIRED);
	ctl_token_fini(&token);
	free(text);
	json_decref(keys);
	json_decref(claims);
	json_decref(key);
}

static void nothing_is_signed_that_would_be_refused(void **state)
{
	json_t *key = ctl_jwk_generate();
	json_t *half = ctl_jwk_public(key);
	json_t *claims = quoted(CLAIMS);

	(void)state;
	assert_null(ctl_token_sign(half, claims));
	assert_null(ctl_token_sign(NULL, claims));
	assert_int_equal(
		json_object_set_new(claims, "more", json_sprintf("%0*d", CTL_TOKEN_MAX / 4 * 3, 0)),
		0);
	assert_null(ctl_token_sign(key, claims));
	json_decref(claims);
	json_decref(half);
	json_decref(key);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(exp_iss_aud_and_sub_are_required),
		cmocka_unit_test(claims_of_a_wrong_form_are_refused),
		cmocka_unit_test(issuer_and_audience_match_to_the_letter),
		cmocka_unit_test(clocks_may_differ_by_30_seconds),
		cmocka_unit_test(only_access_tokens_count_unless_the_rules_say_jwt),
		cmocka_unit_test(a_token_of_ours_is_accepted_by_its_public_key_alone),
		cmocka_unit_test(nothing_is_signed_that_would_be_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
