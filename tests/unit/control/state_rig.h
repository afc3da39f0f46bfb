/* A fresh control state for each test, and checks of the outcomes of its records. */
#ifndef QR_TESTS_UNIT_CONTROL_STATE_RIG_H
#define QR_TESTS_UNIT_CONTROL_STATE_RIG_H

#include "tests/unit/control/records.h"
#include "tests/unit/unit.h"

#include <string.h>

static inline struct records begin(void)
{
	return (struct records){.state = ctl_state_create(), .at_ms = 1766000000000};
}

static inline void end(struct records *records)
{
	ctl_state_destroy(records->state);
}

static struct records records;

static inline int set_up(void **state)
{
	(void)state;
	records = begin();
	return 0;
}

static inline int tear_down(void **state)
{
	(void)state;
	end(&records);
	return 0;
}

static inline void expect_refused(struct ctl_outcome outcome, const char *problem, const char *says)
{
	const char *detail = outcome.detail != NULL ? outcome.detail : "";

	assert_false(outcome.accepted);
	assert_string_equal(outcome.problem, problem);
	if (strstr(detail, says) == NULL)
		fail_msg("'%s' does not say '%s'", detail, says);
	assert_non_null(outcome.values);
}

static inline uint64_t operation_of(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	assert_true(json_is_integer(json_object_get(outcome.values, "operation")));
	return (uint64_t)json_integer_value(json_object_get(outcome.values, "operation"));
}

static inline qr_group first_group(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	return (qr_group)json_integer_value(
		json_array_get(json_object_get(outcome.values, "groups"), 0));
}

static inline qr_node node_of(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	return (qr_node)json_integer_value(json_object_get(outcome.values, "node"));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

#endif
