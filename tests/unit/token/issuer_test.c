/*
 * Descriptions of issuers, and the roles that follow from claims. No address here is asked.
 */
#include "control/shared/base/json.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/key.h"
#include "tests/unit/token/quoted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ISSUER "{'name': 'corp', 'url': 'https://id.example/r', 'audience': 'q'}"
#define ED "'kty': 'OKP', 'crv': 'Ed25519', 'x': '11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'"

static void only_https_and_loopback_are_safe(void **state)
{
	static const char *const safe[] = {
		"https://id.example",	  "https://id.example:8443/a/b?p=x%20y",
		"https://[2001:db8::1]/", "http://127.0.0.1:80/a",
		"http://127.9.9.9",	  "http://localhost:1",
		"http://[::1]:1/"};
	static const char *const unsafe[] = {"",
					     "https://",
					     "https:///a",
					     "https://[",
					     "http://id.example",
					     "http://192.0.2.1",
					     "http://127.0.0.1.example",
					     "http://localhost.example",
					     "http://127.0.0.1@id.example",
					     "http://127.0.0.1:1@id.example",
					     "http://127.0.0.1\\@id.example",
					     "http://127.1",
					     "https://ada:secret@id.example",
					     "https://id.example/#a",
					     "https://id.example/a b",
					     "https://id.example/\r\nA: b",
					     "https://id.example;a",
					     "ftp://id.example",
					     "javascript:1"};

	(void)state;
	for (size_t i = 0; i < COUNT(safe); i++) {
		if (!ctl_issuer_is_safe_url(safe[i]))
			fail_msg("%s is refused", safe[i]);
	}
	for (size_t i = 0; i < COUNT(unsafe); i++) {
		if (ctl_issuer_is_safe_url(unsafe[i]))
			fail_msg("%s is taken", unsafe[i]);
	}
}

static void a_problem_names_the_member(void **state)
{
	static const char *const cases[][2] = {
		{"{}", "none"},
		{"{'keys': [], 'secret': '', 'type': 'JWT', 'algorithm': 'PS256'}", "none"},
		{"{'url': 'any name', 'keys': [{" ED "}]}", "none"},
		{"{'secret': '0123456789abcdef0123456789abcdef'}", "none"},
		{"{'secret': '0123456789abcdef0123456789abcde'}", "secret is shorter"},
		{"{'audience': null}", "audience is missing"},
		{"{'claim': 1}", "claim must be a text"},
		{"{'keys': {}}", "keys must be a list"},
		{"{'url': 'http://id.example'}", "url must be https"},
		{"{'url': 'https://id.example/?a'}", "url must be https"},
		{"{'jwks_url': 'http://id.example'}", "jwks_url must be https"},
		{"{'jwks_url': 'https://id.example', 'keys': [{" ED "}]}", "only one"},
		{"{'type': 'id+jwt'}", "type must be"},
		{"{'algorithm': 'HS256'}", "algorithm must be"},
		{"{'ca': 'ca.pem'}", "absolute path"},
		{"{'mappings': [{'value': 'a'}]}", "a value and a role"},
		{"{'keys': [{" ED "}, 1]}", "key 2 of keys cannot be used: it has no type"},
		{"{'keys': [{" ED ", 'd': 'AA'}]}", "it is private"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		json_t *issuer = quoted_with(ISSUER, cases[i][0]);
		char *problem = ctl_issuer_problem(issuer);
		const char *told = problem != NULL ? problem : "none";

		if (strstr(told, cases[i][1]) == NULL)
			fail_msg("%s: %s", cases[i][0], told);
		free(problem);
		json_decref(issuer);
	}
}

static void only_public_keys_for_signatures_are_kept(void **state)
{
	json_t *issuer = quoted(ISSUER);
	json_t *keys = quoted("[{" ED ", 'use': 'enc'}, {" ED ", 'd': 'AA'}, 7, {'kty': 'new'},"
			      "{'kty': 'oct', 'k': '11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'},"
			      "{" ED ", 'kid': 'a', 'x5u': 'https://id.example'}]");
	json_t *wanted = quoted("[{" ED ", 'kid': 'a'}]");
	json_t *kept = ctl_issuer_sift(issuer, keys);

	(void)state;
	assert_true(json_equal(kept, wanted));
	json_decref(kept);
	json_decref(wanted);
	json_decref(keys);
	json_decref(issuer);
}

static void coordinates_are_brought_to_their_length(void **state)
{
	json_t *issuer = quoted(ISSUER);
	json_t *keys = quoted("[{'kty': 'EC', 'crv': 'P-256', 'x': 'AQ', 'y': "
			      "'AP__________________________________________'},"
			      "{'kty': 'EC', 'crv': 'P-256', 'x': 'AQ', 'y': "
			      "'Af__________________________________________'}]");
	json_t *kept = ctl_issuer_sift(issuer, keys);

	(void)state;
	assert_int_equal(json_array_size(kept), 1);
	assert_string_equal(ctl_json_word(json_array_get(kept, 0), "x"),
			    "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE");
	assert_string_equal(ctl_json_word(json_array_get(kept, 0), "y"),
			    "__________________________________________8");
	json_decref(kept);
	json_decref(keys);
	json_decref(issuer);
}

static void the_description_chooses_for_rsa_keys_that_name_no_algorithm(void **state)
{
	json_t *issuer = quoted_with(ISSUER, "{'algorithm': 'PS256'}");
	char modulus[345] = {0};
	json_t *keys;
	json_t *kept;

	(void)state;
	memset(modulus, '_', sizeof(modulus) - 1);
	keys = json_pack("[{ss ss ss} {ss ss ss ss}]", "kty", "RSA", "e", "AQAB", "n", modulus,
			 "kty", "RSA", "e", "AQAB", "n", modulus, "alg", "RS256");
	kept = ctl_issuer_sift(issuer, keys);
	assert_string_equal(ctl_jwk_algorithm(json_array_get(keys, 0)), "RS256");
	assert_string_equal(ctl_jwk_algorithm(json_array_get(kept, 0)), "PS256");
	assert_string_equal(ctl_jwk_algorithm(json_array_get(kept, 1)), "RS256");
	json_decref(kept);
	json_decref(keys);
	json_decref(issuer);
}

static void claims_give_the_roles_that_are_mapped(void **state)
{
	static const char *const cases[][3] = {
		{"{}", "{'roles': ['ops', 'dev', 'qa', 3]}", "['operator', 'writer']"},
		{"{}", "{'roles': ['admin', 'OPS', 'ops dev', ['ops']]}", "[]"},
		{"{}", "{'groups': ['ops'], 'roles': {'ops': true}}", "[]"},
		{"{'claim': 'scope'}", "{'scope': 'openid  devops dev'}", "['writer']"},
		{"{'claim': 'group'}", "{'group': 'All Staff'}", "['reader']"},
		{"{'claim': 'group[]'}", "{'group': 'All Staff'}", "['reader']"},
		{"{'claim': 'group[]'}", "{'group': 'former ops'}", "[]"},
		{"{'claim': 'a.group[]'}", "{'a': {'group': ['ops']}}", "['operator']"},
		{"{'claim': 'a.group[]'}", "{'a.group[]': ['ops']}", "['operator']"},
		{"{}", "{'roles': 'former ops'}", "[]"},
		{"{'claim': 'scp'}", "{'scp': 'dev ops'}", "['operator', 'writer']"},
		{"{'claim': 'scp'}", "{'scp': ['dev', 'former ops']}", "['writer']"},
		{"{'claim': 'a.scope'}", "{'a': {'scope': 'former ops'}}", "[]"},
		{"{'claim': 'realm.roles'}", "{'realm': {'roles': ['ops']}}", "['operator']"},
		{"{'claim': 'realm.roles'}", "{'realm': 'ops', 'roles': ['ops']}", "[]"},
		{"{'claim': 'https://a.example/r'}", "{'https://a.example/r': ['qa']}",
		 "['writer']"},
		{"{'claim': 'access.a.b'}", "{'access': {'a.b': 'qa'}}", "['writer']"},
		{"{'claim': 'kubernetes.io.namespace'}", "{'kubernetes.io': {'namespace': 'qa'}}",
		 "['writer']"},
		{"{'claim': 'a.b.c.d.e'}", "{'a': {'b': {}, 'b.c': 1, 'b.c.d': {'e': 'qa'}}}",
		 "['writer']"},
		{"{'claim': 'a.b.c'}", "{'a.b': {'c': 'ops'}, 'a': {'b': {'c': 'qa'}}}",
		 "['writer']"},
		{"{'claim': 'a.b.c'}", "{'a.b.c': 'ops', 'a': {'b': {'c': 'qa'}}}", "['operator']"},
		{"{'claim': 'a.b.'}", "{'a.b': 'ops', 'a': {'b': 'qa'}}", "[]"},
		{"{'mappings': null}", "{'roles': ['ops']}", "[]"},
		{"{}", "{'roles': 'ops-former de devops'}", "[]"},
		{"{'claim': 'scope'}", "{'scope': 'ops-former de devops'}", "[]"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		json_t *issuer = quoted_with("{'mappings': [{'value': 'ops', 'role': 'operator'},"
					     "{'value': 'dev', 'role': 'writer'},"
					     "{'value': 'qa', 'role': 'writer'},"
					     "{'value': 'All Staff', 'role': 'reader'}]}",
					     cases[i][0]);
		json_t *claims = quoted(cases[i][1]);
		json_t *wanted = quoted(cases[i][2]);
		json_t *roles = ctl_issuer_roles(issuer, claims);

		if (!json_equal(roles, wanted))
			fail_msg("%s does not give %s", cases[i][1], cases[i][2]);
		json_decref(roles);
		json_decref(wanted);
		json_decref(claims);
		json_decref(issuer);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_https_and_loopback_are_safe),
		cmocka_unit_test(a_problem_names_the_member),
		cmocka_unit_test(only_public_keys_for_signatures_are_kept),
		cmocka_unit_test(coordinates_are_brought_to_their_length),
		cmocka_unit_test(the_description_chooses_for_rsa_keys_that_name_no_algorithm),
		cmocka_unit_test(claims_give_the_roles_that_are_mapped),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
