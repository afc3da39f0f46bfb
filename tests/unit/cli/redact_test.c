#include "control/cli/doctor/redact.h"

#include "consensus/base/prng.h"
#include "control/shared/base/heap.h"
#include "tests/unit/unit.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define KEY "00112233445566778899aabbccddeeff00112233"
#define SEEDS 20000

static void only_secrets_are_hidden(void **state)
{
	static const char *const rows[][2] = {
		{"", ""},
		{"at https://ann:pass@word@host/x: no", "at https://(hidden)@host/x: no"},
		{"https://token@host", "https://(hidden)@host"},
		{"'ann:password@host:1' is wrong", "(hidden)@host:1' is wrong"},
		{"{\"url\":\"s3://b/p?sig=1\"}", "{\"url\":\"s3://b/p?(hidden)\"}"},
		{"http://ann:pass?word@host", "(hidden)"},
		{"key = " KEY "\n", "key = (hidden)\n"},
		{"Bearer eyJhbGciOiJFUzI1NiJ9.e30.c2ln", "Bearer (hidden)"},
		{"mode = 'Qm9-d2l0aF9vbmx5_2Zvcl90ZXN0c19vZl9yZWRhY3Q' is", "mode = (hidden) is"},
		{"quorate_a_long_name_of_exactly_43_letters_x 1", NULL},
		{"://@?", "://(hidden)@?(hidden)"},
		{"quorated@1.service: see /readyz?verbose=1 at http://[::1]:7180/ \\", NULL},
		{"quorate_group_term{log=\"a\",timeline=\"0123456789abcdef\"} 3\n", NULL},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char *text = ctl_redact(rows[i][0]);

		assert_string_equal(text, rows[i][rows[i][1] != NULL]);
		free(text);
	}
}

static void add_noise(char **text, struct qr_prng *prng)
{
	static const char *const pieces[] = {"://", "@", "?",  ":", "/",   "\\", "\"",
					     " ",   "a", "\n", ",", "eyJ", KEY,	 "é"};

	for (uint64_t n = qr_prng_below(prng, 8); n > 0; n--) {
		ctl_heap_add(text, "%s",
			     pieces[qr_prng_below(prng, sizeof(pieces) / sizeof(pieces[0]))]);
	}
}

static void a_secret_is_hidden_in_any_noise_and_json_stays_valid(void **state)
{
	static const char *const secrets[] = {"https://ann:SECRET@host", "https://host/?key=SECRET",
					      "eyJ.SECRET.x", KEY "SECRET"};

	(void)state;
	for (uint64_t seed = 0; seed < SEEDS; seed += SEED_STEP) {
		struct qr_prng prng;
		char *text = NULL;
		json_t *document;
		char *shown;

		qr_prng_init(&prng, seed);
		add_noise(&text, &prng);
		ctl_heap_add(&text, "%s", secrets[seed % 4]);
		add_noise(&text, &prng);
		shown = ctl_redact(text);
		if (strstr(shown, "SECRET") != NULL)
			fail_msg("'%s' became '%s'", text, shown);
		free(shown);

		document = json_pack("[s]", text);
		free(text);
		text = json_dumps(document, 0);
		json_decref(document);
		shown = ctl_redact(text);
		document = json_loads(shown, 0, NULL);
		if (document == NULL || strstr(shown, "SECRET") != NULL)
			fail_msg("'%s' became '%s'", text, shown);
		json_decref(document);
		free(shown);
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_secrets_are_hidden),
		cmocka_unit_test(a_secret_is_hidden_in_any_noise_and_json_stays_valid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
