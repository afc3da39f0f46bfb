/*
 * The cache of issuers before providers on loopback, with a clock that the test moves.
 */
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/json.h"
#include "control/shared/token/discovery.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/issuers.h"
#include "control/shared/token/key.h"
#include "tests/unit/token/provider.h"
#include "tests/unit/token/quoted.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SECOND ((qr_ns)1000000000)
#define METADATA "/realm/.well-known/openid-configuration"
#define A_FETCH 2 /* requests: the metadata and the keys */

#define AWAIT(condition)                                                                           \
	for (qr_ns until = ctl_clock_now() + 30 * SECOND; !(condition); (void)poll(NULL, 0, 1))    \
	assert_true(ctl_clock_now() < until)

struct party {
	struct provider provider;
	json_t *issuer;
	json_t *key; /* which it publishes at first */
};

static struct party one;
static struct party two;
static struct ctl_issuers *issuers;
static _Atomic qr_ns now;
static _Thread_local char complaint[1024];

void ctl_complain(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(complaint, sizeof(complaint), format, arguments);
	va_end(arguments);
}

static qr_ns read_now(void)
{
	return now;
}

static json_t *set_of(const json_t *key)
{
	return json_pack("{s[o]}", "keys", ctl_jwk_public(key));
}

static json_t *metadata_of(const struct party *party)
{
	return json_pack("{ss ss+}", "issuer", ctl_json_word(party->issuer, "url"), "jwks_uri",
			 party->provider.origin, "/keys");
}

static void party_start(struct party *party)
{
	provider_start(&party->provider);
	party->key = ctl_jwk_generate();
	party->issuer = json_pack("{ss ss+ ss}", "name", "corp", "url", party->provider.origin,
				  "/realm", "audience", "q");
	provider_serve(&party->provider, METADATA, 200, metadata_of(party));
	provider_serve(&party->provider, "/keys", 200, set_of(party->key));
}

static void party_stop(struct party *party)
{
	provider_stop(&party->provider);
	json_decref(party->issuer);
	json_decref(party->key);
}

static int set_up(void **state)
{
	(void)state;
	now = 0;
	issuers = ctl_issuers_create(read_now);
	party_start(&one);
	party_start(&two);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	party_stop(&one);
	party_stop(&two);
	ctl_issuers_destroy(issuers);
	return 0;
}

static enum ctl_token_verdict present_text(const json_t *issuer, const char *text)
{
	struct ctl_token token;
	enum ctl_token_verdict verdict = ctl_token_read(text, &token);

	if (verdict == CTL_TOKEN_GOOD)
		verdict = ctl_issuers_accept(issuers, issuer, &token, 1000000);
	ctl_token_fini(&token);
	return verdict;
}

/* A token in the party's name, signed with this key. */
static enum ctl_token_verdict present(const struct party *party, const json_t *key)
{
	json_t *claims = json_pack("{ss ss ss si}", "iss", ctl_json_word(party->issuer, "url"),
				   "aud", "q", "sub", "ada", "exp", 2000);
	char *text = ctl_token_sign(key, claims);
	enum ctl_token_verdict verdict = present_text(party->issuer, text);

	free(text);
	json_decref(claims);
	return verdict;
}

static void assert_unavailable(const char *told)
{
	now += CTL_ISSUERS_PAUSE_S * SECOND;
	complaint[0] = '\0';
	assert_int_equal(present(&one, one.key), CTL_TOKEN_UNAVAILABLE);
	if (strstr(complaint, told) == NULL)
		fail_msg("told: %s", complaint);
}

static void keys_are_discovered_once_and_claims_are_checked(void **state)
{
	(void)state;
	for (int i = 0; i < 5; i++)
		assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	ctl_json_set(one.issuer, "audience", json_string("another"));
	assert_int_equal(present(&one, one.key), CTL_TOKEN_AUDIENCE);
	assert_int_equal(one.provider.requests, A_FETCH);
}

static void discovery_falls_back_to_rfc_8414(void **state)
{
	(void)state;
	provider_serve(&one.provider, METADATA, 404, json_object());
	assert_unavailable("404; http://");
	provider_serve(&one.provider, "/.well-known/oauth-authorization-server/realm", 200,
		       metadata_of(&one));
	now += CTL_ISSUERS_PAUSE_S * SECOND;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
}

static void the_key_of_one_issuer_does_not_speak_for_another(void **state)
{
	(void)state;
	assert_int_equal(present(&two, two.key), CTL_TOKEN_GOOD);
	assert_int_equal(present(&one, two.key), CTL_TOKEN_NO_KEY);
}

static void a_new_key_is_fetched_when_a_token_names_it(void **state)
{
	(void)state;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	provider_serve(&one.provider, "/keys", 200, set_of(two.key));
	now += CTL_ISSUERS_PAUSE_S * SECOND;
	assert_int_equal(present(&one, two.key), CTL_TOKEN_GOOD);
	assert_int_equal(present(&one, one.key), CTL_TOKEN_NO_KEY);
	assert_int_equal(one.provider.requests, 2 * A_FETCH);
}

static void a_new_key_under_an_old_kid_is_fetched_too(void **state)
{
	(void)state;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	ctl_json_set(two.key, "kid", json_string(ctl_json_word(one.key, "kid")));
	provider_serve(&one.provider, "/keys", 200, set_of(two.key));
	now += CTL_ISSUERS_PAUSE_S * SECOND;
	assert_int_equal(present(&one, two.key), CTL_TOKEN_GOOD);
	assert_int_equal(present(&one, one.key), CTL_TOKEN_SIGNATURE);
}

static void a_withdrawn_key_ends_when_the_keys_are_not_fresh(void **state)
{
	(void)state;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	provider_serve(&one.provider, "/keys", 200, quoted("{'keys': []}"));
	now = CTL_ISSUERS_FRESH_S * SECOND - 1;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	now++;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_NO_KEY);
	assert_non_null(strstr(complaint, "publishes no key"));
}

static void unknown_keys_cause_one_fetch_for_each_pause(void **state)
{
	(void)state;
	for (int second = 0; second < 5 * CTL_ISSUERS_PAUSE_S; second++, now += SECOND) {
		ctl_json_set(two.key, "kid", json_sprintf("%d", second));
		assert_int_equal(present(&one, two.key), CTL_TOKEN_NO_KEY);
	}
	assert_int_equal(one.provider.requests, 5 * A_FETCH);
}

static void a_failure_is_remembered_for_a_pause(void **state)
{
	(void)state;
	provider_serve(&one.provider, "/keys", 500, set_of(one.key));
	assert_unavailable("status 500");
	provider_serve(&one.provider, "/keys", 200, set_of(one.key));
	now += CTL_ISSUERS_PAUSE_S * SECOND - 1;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_UNAVAILABLE);
	assert_int_equal(one.provider.requests, A_FETCH);
	now++;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
}

static void known_keys_outlast_an_outage_for_a_while_only(void **state)
{
	(void)state;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	provider_serve(&one.provider, METADATA, 503, json_object());
	now = CTL_ISSUERS_STALE_S * SECOND - 1;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	assert_int_equal(present(&one, two.key), CTL_TOKEN_UNAVAILABLE);
	now++;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_UNAVAILABLE);
	now += 2 * SECOND * CTL_ISSUERS_STALE_S; /* and the entry is forgotten */
	assert_unavailable("status 503");
}

static void a_redirection_is_not_followed(void **state)
{
	(void)state;
	provider_serve(&one.provider, "/moved", 200, set_of(one.key));
	provider_serve(&one.provider, "/keys", 302, set_of(one.key));
	assert_unavailable("redirections are not followed");
	assert_int_equal(one.provider.requests, A_FETCH);
}

static void metadata_must_be_the_issuers_own_and_name_a_safe_address(void **state)
{
	json_t *metadata = metadata_of(&one);

	(void)state;
	provider_serve(&one.provider, METADATA, 200, metadata_of(&two));
	assert_unavailable("it calls itself");
	ctl_json_set(metadata, "jwks_uri",
		     json_sprintf("http://ada@%s/keys", two.provider.origin + strlen("http://")));
	provider_serve(&one.provider, METADATA, 200, metadata);
	assert_unavailable("no jwks_uri with https");
	assert_int_equal(two.provider.requests, 0);
}

static void answers_are_bounded_and_strict(void **state)
{
	json_t *large = set_of(one.key);
	json_t *many = set_of(one.key);

	(void)state;
	ctl_json_set(large, "more", json_sprintf("%0*d", (int)CTL_DISCOVERY_ANSWER_MAX, 0));
	provider_serve(&one.provider, "/keys", 200, large);
	assert_unavailable("longer than 262144 bytes");
	for (int i = 0; i < CTL_ISSUER_KEYS_MAX; i++)
		ctl_json_append(json_object_get(many, "keys"), ctl_jwk_public(one.key));
	provider_serve(&one.provider, "/keys", 200, many);
	assert_unavailable("64 keys at most");
	provider_serve(&one.provider, "/keys", 200, json_string("{\"keys\":[],\"keys\":[]}"));
	assert_unavailable("names a member twice");
	provider_serve(&one.provider, "/keys", 200, json_array());
	assert_unavailable("is not a JWKS");
}

static void a_changed_description_takes_effect_at_once(void **state)
{
	(void)state;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	ctl_json_set(one.issuer, "jwks_url", json_sprintf("%s/keys", two.provider.origin));
	assert_int_equal(present(&one, one.key), CTL_TOKEN_NO_KEY);
	assert_int_equal(present(&one, two.key), CTL_TOKEN_GOOD);
	assert_int_equal(two.provider.requests, 1);
}

static void keys_or_a_secret_in_the_description_need_no_provider(void **state)
{
	/* by python3-jwt: iss "a", aud "q", sub "ada", exp 2000 */
	static const char by_secret[] = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9."
					"eyJpc3MiOiJhIiwiYXVkIjoicSIsInN1YiI6ImFkYSIsImV4cCI6MjAwMH"
					"0.HZVaSs_O8KR0gwC34rZmfO4N1CePo4ibaWrgtvTuWvA";
	json_t *shared = quoted("{'url': 'a', 'audience': 'q', 'type': 'JWT',"
				"'secret': '0123456789abcdef0123456789abcdef'}");

	(void)state;
	assert_int_equal(present_text(shared, by_secret), CTL_TOKEN_GOOD);
	assert_int_equal(present_text(one.issuer, by_secret), CTL_TOKEN_ALGORITHM);
	ctl_json_set(shared, "secret", json_string("0123456789abcdef0123456789abcdeF"));
	assert_int_equal(present_text(shared, by_secret), CTL_TOKEN_SIGNATURE);
	ctl_json_set(one.issuer, "keys", json_pack("[o]", ctl_jwk_public(two.key)));
	assert_int_equal(present(&one, two.key), CTL_TOKEN_GOOD);
	assert_int_equal(present(&one, one.key), CTL_TOKEN_NO_KEY);
	assert_int_equal(one.provider.requests, 0);
	json_decref(shared);
}

static void only_safe_endpoints_are_told(void **state)
{
	json_t *metadata = metadata_of(&one);
	json_t *wanted = json_pack("{ss+}", "token_endpoint", one.provider.origin, "/token");

	(void)state;
	assert_int_equal(json_object_update(metadata, wanted), 0);
	ctl_json_set(metadata, "authorization_endpoint", json_string("javascript:1"));
	provider_serve(&one.provider, METADATA, 200, metadata);
	for (int i = 0; i < 2; i++) {
		json_t *endpoints = ctl_issuers_endpoints(issuers, one.issuer);

		assert_true(json_equal(endpoints, wanted));
		json_decref(endpoints);
	}
	assert_int_equal(one.provider.requests, 1);
	json_decref(wanted);
}

static atomic_uint accepted;
static atomic_uint refused;

static void *call(void *key)
{
	if (present(&one, key) == CTL_TOKEN_GOOD) {
		accepted++;
	} else {
		refused++;
	}
	return NULL;
}

static void a_slow_issuer_holds_up_few_calls_and_no_other_issuer(void **state)
{
	pthread_t threads[1 + CTL_ISSUERS_WAITERS_MAX + 3];
	const size_t count = sizeof(threads) / sizeof(threads[0]);

	(void)state;
	accepted = refused = 0;
	one.provider.is_holding = true;
	for (size_t i = 0; i < count; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, call, one.key), 0);
	AWAIT(refused >= 3);
	assert_int_equal(present(&two, two.key), CTL_TOKEN_GOOD);
	one.provider.is_holding = false;
	for (size_t i = 0; i < count; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	assert_int_equal(accepted, 1 + CTL_ISSUERS_WAITERS_MAX);
	assert_int_equal(one.provider.requests, A_FETCH);
}

static void known_keys_serve_while_a_fetch_hangs_until_it_is_given_up(void **state)
{
	pthread_t thread;

	(void)state;
	accepted = refused = 0;
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	one.provider.is_holding = true;
	now += CTL_ISSUERS_FRESH_S * SECOND;
	assert_int_equal(pthread_create(&thread, NULL, call, two.key), 0);
	AWAIT(one.provider.requests > A_FETCH);
	assert_int_equal(present(&one, one.key), CTL_TOKEN_GOOD);
	assert_int_equal(refused, 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(refused, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(keys_are_discovered_once_and_claims_are_checked),
		TEST(discovery_falls_back_to_rfc_8414),
		TEST(the_key_of_one_issuer_does_not_speak_for_another),
		TEST(a_new_key_is_fetched_when_a_token_names_it),
		TEST(a_new_key_under_an_old_kid_is_fetched_too),
		TEST(a_withdrawn_key_ends_when_the_keys_are_not_fresh),
		TEST(unknown_keys_cause_one_fetch_for_each_pause),
		TEST(a_failure_is_remembered_for_a_pause),
		TEST(known_keys_outlast_an_outage_for_a_while_only),
		TEST(a_redirection_is_not_followed),
		TEST(metadata_must_be_the_issuers_own_and_name_a_safe_address),
		TEST(answers_are_bounded_and_strict),
		TEST(a_changed_description_takes_effect_at_once),
		TEST(keys_or_a_secret_in_the_description_need_no_provider),
		TEST(only_safe_endpoints_are_told),
		TEST(a_slow_issuer_holds_up_few_calls_and_no_other_issuer),
		TEST(known_keys_serve_while_a_fetch_hangs_until_it_is_given_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
