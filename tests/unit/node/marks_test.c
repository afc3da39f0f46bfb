/* The scan for marked groups agrees with a look at each group. */
#include "dataplane/node/marks.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define LINES 20u

static void mark_and_scan(struct dp_core *core, struct qr_prng *prng)
{
	uint8_t mark = (uint8_t)(1u << qr_prng_below(prng, 8));
	uint32_t from = (uint32_t)qr_prng_below(prng, core->group_count + 1);
	uint32_t expected;

	if (qr_prng_below(prng, 3) == 0)
		dp_mark(core, (uint32_t)qr_prng_below(prng, core->group_count), mark);
	if (qr_prng_below(prng, 4) == 0)
		from = 0;
	expected = from;
	while (expected < core->group_count && (core->marks[expected] & mark) == 0)
		expected++;
	assert_int_equal(dp_next_marked(core, from, mark), expected);
	if (expected < core->group_count && qr_prng_below(prng, 2) == 0)
		core->marks[expected] &= (uint8_t)~mark;
}

static void a_scan_finds_the_next_marked_group(void **state)
{
	static uint8_t line_marks[LINES + sizeof(uint64_t)];
	static uint8_t marks[LINES * DP_MARKS_LINE];
	static struct dp_core core;
	struct qr_prng prng;

	(void)state;
	core.marks = marks;
	core.line_marks = line_marks;
	for (core.group_count = 1; core.group_count <= sizeof(marks); core.group_count++) {
		qr_prng_init(&prng, core.group_count);
		for (unsigned step = 0; step < 200; step++)
			mark_and_scan(&core, &prng);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_scan_finds_the_next_marked_group)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
