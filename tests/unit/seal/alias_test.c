/* Aliases, and which names a pattern covers with and without the full name. */
#include "consensus/seal/alias.h"

#include "consensus/base/prng.h"
#include "consensus/seal/acl.h"
#include "tests/unit/seal/sample.h"

#include <stdio.h>

#define SCHEMAS "kafka._schemas.k-d5c7fd93058838ea4bae1bd9"

static void only_names_that_no_log_can_have_become_aliases(void **state)
{
	static const char *const kept[] = {"orders", "-old", "_control", "_audit", "_services",
					   SCHEMAS,  "",     "..",	 "_a b"};

	(void)state;
	assert_string_equal(SEAL_LOG_NAME("_schemas"), SCHEMAS);
	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		assert_ptr_equal(SEAL_LOG_NAME(kept[i]), kept[i]);
}

static void patterns_of_aliases_hold_and_none_covers_the_clusters_logs(void **state)
{
	static const char *const patterns[] = {"*", "_*", "_c*", "_control*", "_control"};

	(void)state;
	assert_true(seal_acl_covers("kafka._schemas*", SCHEMAS, seal_text(""), false));
	assert_true(seal_acl_covers(SCHEMAS, SCHEMAS, seal_text(""), false));
	assert_false(seal_acl_covers("kafka*", "kafka._schemas*", seal_text(""), false));
	for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
		assert_false(seal_role_covers(patterns[i], "_control", seal_text("_control")));
	}
}

static void a_role_matches_aliases_as_in_0_3_0_and_an_acl_does_not(void **state)
{
	static const char *const cases[][2] = {{"kafka*", "_schemas"}, {"a_b*", "a:b"}};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct seal_ticket by_role = {0};
		struct seal_ticket by_acl = {0};
		char alias[QR_NAME_MAX + 1];

		(void)kafka_alias_of(seal_text(cases[i][1]), alias);
		assert_true(seal_role_covers(cases[i][0], alias, seal_text(cases[i][1])));
		assert_false(seal_acl_covers(cases[i][0], alias, seal_text(cases[i][1]), true));
		assert_true(seal_ticket_grant(&by_role, cases[i][0], SEAL_GROUP));
		assert_true(seal_ticket_grant(&by_acl, cases[i][0], SEAL_GROUP << SEAL_ACL_SHIFT));
		assert_int_equal(seal_ticket_rights(&by_role, alias), SEAL_GROUP);
		assert_int_equal(seal_ticket_rights_with_acls(&by_acl, alias), 0);
	}
}

static void draw(struct qr_prng *prng, bool is_group, char *ret_name)
{
	static const char *const parts[] = {
		"k", "kafka", ".", "_", "-", "a", "this-part-has-exactly-thirty-six-b36", ":"};

	for (uint64_t left = 1 + qr_prng_next(prng) % 4; left != 0; left--)
		ret_name = stpcpy(ret_name, parts[qr_prng_next(prng) % (is_group ? 8 : 7)]);
}

static void a_pattern_covers_exactly_its_names_and_at_a_node_no_others(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 130);
	for (unsigned round = 0; round < 200000; round++) {
		bool is_group = round % 2 != 0;
		char room[QR_NAME_MAX + 1];
		const char *stored;
		char pattern[256];
		char prefix[200];
		char name[200];
		bool is_covered;

		draw(&prng, is_group, name);
		draw(&prng, is_group, prefix);
		stored = (const char *)kafka_alias_of(seal_text(name), room).data;
		assert_int_equal(seal_acl_covers(prefix, stored, seal_text(""), is_group),
				 strcmp(prefix, name) == 0);
		if (seal_prefix_names_aliases(seal_text(prefix)))
			continue;
		(void)snprintf(pattern, sizeof(pattern), "%s*", prefix);
		is_covered = strncmp(name, prefix, strlen(prefix)) == 0;
		assert_int_equal(seal_acl_covers(pattern, stored, seal_text(name), is_group),
				 is_covered);
		assert_true(is_covered ||
			    !seal_pattern_covers_stored(seal_text(pattern), stored, is_group));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_names_that_no_log_can_have_become_aliases),
		cmocka_unit_test(patterns_of_aliases_hold_and_none_covers_the_clusters_logs),
		cmocka_unit_test(a_role_matches_aliases_as_in_0_3_0_and_an_acl_does_not),
		cmocka_unit_test(a_pattern_covers_exactly_its_names_and_at_a_node_no_others),
	};

	return cmocka_run_group_tests_name("seal/alias", tests, NULL, NULL);
}
