/* Policies and denials as lines. The words are released. */
#include "tests/unit/unit.h"

#include "dataplane/lines/security.h"

#include <stdio.h>

static struct seal_policy policy;

static const char *read_policy(const char *text)
{
	static char line[2 * sizeof(struct dp_policy_line)];

	(void)snprintf(line, sizeof(line), "%s", text);
	return dp_lines_read_policy(line, &policy);
}

static void a_policy_has_these_words(void **state)
{
	static const char text[] = "both 7 00000000000000ff:9 9ae16a3b2f90404f:118";

	(void)state;
	assert_null(read_policy(text));
	assert_true(policy.mode == SEAL_MODE_BOTH && policy.floor == 7 && policy.count == 2);
	assert_true(policy.revoked[1].subject == 0x9ae16a3b2f90404fu);
	assert_int_equal(policy.revoked[1].offset, 118);
	assert_string_equal(dp_lines_print_policy(&policy).text, text);

	assert_string_equal(read_policy("required"), "");
	assert_string_equal(read_policy("on 0"), "on");
	assert_string_equal(read_policy("off -1"), "-1");
	assert_string_equal(read_policy("off 0 ff:9"), "ff:9");
	assert_string_equal(read_policy("off 0 00000000000000ff:"), "00000000000000ff:");
	assert_string_equal(read_policy("off 0 000000000000000ff:9"), "000000000000000ff:9");
	assert_string_equal(dp_lines_print_policy(&policy).text, text);
}

static void the_longest_policy_fits_and_no_longer_one(void **state)
{
	struct seal_policy full = {SEAL_MODE_REQUIRED, UINT64_MAX, SEAL_REVOKED_MAX, {{0}}};
	char more[sizeof(struct dp_policy_line) + 32];

	(void)state;
	for (uint32_t i = 0; i < SEAL_REVOKED_MAX; i++)
		full.revoked[i] = (struct seal_revocation){UINT64_MAX - i, UINT64_MAX};
	assert_null(read_policy(dp_lines_print_policy(&full).text));
	assert_true(dp_lines_is_same_policy(&policy, &full));
	full.revoked[SEAL_REVOKED_MAX - 1].offset--;
	assert_false(dp_lines_is_same_policy(&policy, &full));
	(void)snprintf(more, sizeof(more), "%s 0000000000000001:1",
		       dp_lines_print_policy(&full).text);
	assert_string_equal(read_policy(more), "0000000000000001:1");
}

static void a_subject_cannot_make_words_or_lines(void **state)
{
	const struct dp_denial denial = {
		DP_DENIAL_APPEND,	    3, 1798236000000u, {{[15] = 1}}, 7,
		"sso:a b\n1 open%\xc3\xa4", ""};
	struct dp_line line = dp_lines_print_denial(2, &denial);
	struct dp_denial again;
	qr_node node;

	(void)state;
	assert_string_equal(line.text,
			    "2 append 3 1798236000000 ::1 7 sso:a%20b%0a1%20open%25\xc3\xa4");
	assert_true(dp_lines_read_denial(line.text, &node, &again));
	assert_true(node == 2 && again.kind == denial.kind && again.count == 3 && again.group == 7);
	assert_true(again.time_ms == denial.time_ms && qr_ip_is_same(again.ip, denial.ip));
	assert_string_equal(again.subject, denial.subject);
}

static void what_is_no_denial_is_refused(void **state)
{
	struct dp_line good[] = {{"1 open 1 0 10.0.0.1 0"}, {"1 read 1 0 10.0.0.1 0 user:a later"}};
	struct dp_line bad[] = {
		{"0 open 1 0 ::1 0"},
		{"1 shut 1 0 ::1 0"},
		{"1 open 4294967296 0 ::1 0"},
		{"1 open 1 0 here 0"},
		{"1 open 1 0 ::1"},
		{"1 describe 1 0 ::1 0"},
		{"1 read 1 0 ::1 0 a%0"},
		{"1 read 1 0 ::1 0 a%00"},
		{"1 read 1 0 ::1 0 1234567890123456789012345678901234567890123456789"},
	};
	struct dp_denial denial;
	qr_node node;

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		assert_true(dp_lines_read_denial(good[i].text, &node, &denial));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(dp_lines_read_denial(bad[i].text, &node, &denial));
	assert_string_equal(denial.subject, "user:a");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_policy_has_these_words),
		cmocka_unit_test(the_longest_policy_fits_and_no_longer_one),
		cmocka_unit_test(a_subject_cannot_make_words_or_lines),
		cmocka_unit_test(what_is_no_denial_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
