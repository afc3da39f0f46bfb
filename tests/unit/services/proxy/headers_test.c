#include "control/daemon/services/proxy/headers.h"

#include "tests/unit/unit.h"

#include <stdlib.h>

static void only_bearer_challenges_pass(void **state)
{
	static const char *const cases[][3] = {
		/* two fields, and what passes */
		{"Bearer scope=\"basic digest\"", "", "Bearer scope=\"basic digest\""},
		{"bearer", "Basic realm=\"a\"", "bearer"},
		{"Basic realm=\"a\", charset=\"UTF-8\", Bearer a=b,,c=d, Digest e=f, g=h", "",
		 "Bearer a=b, c=d"},
		{"Bearer a=\"\\\", Basic\"", "Bearer b=c", "Bearer a=\"\\\", Basic\", Bearer b=c"},
		{"Bearer a=b, Basic =c", "d=e", "Bearer a=b"},
		{"Bearer, Negotiate, NTLM abc==", "", "Bearer"},
		{"Basic realm=\"a, Bearer b=c\"", "Bearers a=b", "(none)"},
		{"Bearer a=\"b, Basic realm=c", "Bearer a=\"\\", "(none)"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const struct ctl_http_field fields[] = {{"WWW-Authenticate", cases[i][0]},
							{"X", "Bearer x=y"},
							{"www-authenticate", cases[i][1]}};
		char *passed = ctl_headers_bearer_challenges(fields, 3);

		assert_string_equal(passed != NULL ? passed : "(none)", cases[i][2]);
		free(passed);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_bearer_challenges_pass)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
