/*
 * The syntax and the limits of regular expressions in subscriptions.
 */
#include "control/gateway/groups/regex.h"
#include "control/shared/kafka/protocol/memory.h"
#include "tests/unit/unit.h"

static struct kafka_regex regex;

static void expressions_match_whole_names(void **state)
{
	/* A row has an expression, a name that matches, and one that does not. */
	static const char *const rows[][3] = {
		{"orders", "orders", "orders2"},
		{"(^a.*)|(^b$)", "abc", "bc"},
		{".*(?:(?:^in\\.)|(?:x)).*", "in.a", "ina"},
		{"a{2,3}", "aaa", "aaaa"},
		{"(ab){2,}", "ababab", "ab"},
		{"a{0}b", "b", "ab"},
		{"a{,2}", "a{,2}", "a"},
		{"[a-c_-]+\\d\\D", "b-_1x", "d1x"},
		{"[^\\d.]*?", "ab", "a."},
		{"[]a]", "]", "b"},
		{"[[:upper:]][[:^alpha:]]", "A1", "Aa"},
		{"(?i)ab(?-i)c", "ABc", "ABC"},
		{"(?i:[^a])b", "Bb", "Ab"},
		{"(?P<env>dev|prod|)-\\w+", "-a_1", "test-a"},
		{"\\Qa.(\\E+", "a.((", "ab("},
		{".*\\beu\\b.*", "a.eu-1", "a_eu"},
		{"\\Aa\\Bb\\z", "ab", "a"},
		{"((a*)*)*b", "aab",
		 "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"},
	};

	(void)state;
	for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
		if (!kafka_regex_compile(&regex, kafka_text(rows[r][0])) ||
		    !kafka_regex_matches(&regex, kafka_text(rows[r][1])) ||
		    kafka_regex_matches(&regex, kafka_text(rows[r][2])))
			fail_msg("%s", rows[r][0]);
	}
}

static void bad_expressions_are_refused(void **state)
{
	static const char *const texts[] = {
		"(",	  "a)",	    "[a",      "[b-a]",		"*a",
		"a**",	  "a{3,2}", "a{1001}", "(a{100}){100}", "a\\",
		"(a)\\1", "(?=a)",  "(?<!a)",  "\\pL",		"[[:nope:]]"};
	uint8_t deep[KAFKA_REGEX_MAX];

	(void)state;
	for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
		if (kafka_regex_compile(&regex, kafka_text(texts[t])))
			fail_msg("%s", texts[t]);
	}
	memset(deep, ')', sizeof(deep));
	memset(deep, '(', sizeof(deep) / 2);
	assert_false(kafka_regex_compile(&regex, (struct qr_span){deep, sizeof(deep)}));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expressions_match_whole_names),
		cmocka_unit_test(bad_expressions_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
