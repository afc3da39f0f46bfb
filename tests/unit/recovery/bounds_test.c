/* A partition's end in a restore, over seeded histories with wrong clocks. */
#include "control/recovery/restore/bounds.h"

#include "consensus/base/prng.h"

#include "tests/unit/unit.h"

#define SECOND_NS UINT64_C(1000000000)
#define BEGIN_NS (1000000 * SECOND_NS)
#define ENTRIES 300
#define POINTS_MAX 4000
#define SEEDS 1000
#define TRIALS 20

enum clocks { RIGHT, AHEAD, BEHIND, BOTH, CLOCKS };

static struct qr_prng prng;
static struct {
	uint64_t true_ns[ENTRIES + 1]; /* of each entry's commit */
	uint64_t stamp_ns[ENTRIES + 1];
	uint64_t listed_ns[POINTS_MAX];
	struct archive_row rows[POINTS_MAX];
	uint32_t point_count;
	uint64_t interval_ns;
} history;

static uint64_t below(uint64_t bound)
{
	return qr_prng_below(&prng, bound);
}

static qr_index committed_by(uint64_t time_ns)
{
	qr_index index = 0;

	while (index < ENTRIES && history.true_ns[index + 1] <= time_ns)
		index++;
	return index;
}

static void write_entries(enum clocks clocks)
{
	uint64_t ahead_ns = 0; /* may wrap */

	history.true_ns[0] = BEGIN_NS;
	for (qr_index e = 1; e <= ENTRIES; e++) {
		uint64_t error_ns = below(SECOND_NS << below(13));

		history.true_ns[e] = history.true_ns[e - 1] + 1 + below(SECOND_NS << below(4));
		if (below(ahead_ns != 0 ? 5 : 60) == 0) {
			bool is_ahead = clocks == BOTH ? below(2) == 0 : clocks == AHEAD;

			ahead_ns = clocks == RIGHT || ahead_ns != 0 ? 0
				   : is_ahead			    ? error_ns
								    : -error_ns;
		}
		history.stamp_ns[e] =
			qr_later(history.stamp_ns[e - 1], history.true_ns[e] + ahead_ns);
	}
}

/** Some rounds skip the partition, and a round uploads a little more than its time says. */
static void write_points(void)
{
	struct archive_row row = {0};

	history.interval_ns = SECOND_NS + below(30 * SECOND_NS);
	history.point_count = 0;
	for (uint64_t time_ns = BEGIN_NS; row.confirmed_ns < history.true_ns[ENTRIES];) {
		time_ns += history.interval_ns;
		if (below(10) != 0) {
			row.confirmed_ns = row.tried_ns = time_ns - below(history.interval_ns / 2);
			row.end.index =
				qr_later(row.end.index, committed_by(row.confirmed_ns +
								     below(TOOL_ROUND_SLACK_NS)));
		}
		assert_true(history.point_count < POINTS_MAX);
		history.listed_ns[history.point_count] = time_ns;
		history.rows[history.point_count++] = row;
	}
}

/** The first point that covers the time. */
static uint32_t find_point(uint64_t time_ns)
{
	uint32_t p = 0;

	while (history.rows[p].confirmed_ns < time_ns)
		p++;
	return p;
}

/** @param last  the point that gives the ends; other partitions may have held it back. */
static qr_index choose(uint64_t time_ns, uint32_t last, bool *ret_is_named)
{
	struct tool_bounds bounds = {.time_ns = time_ns};

	for (uint32_t p = last + 1; p-- != 0;)
		tool_bounds_add_point(&bounds, history.listed_ns[p], &history.rows[p]);
	tool_bounds_begin(&bounds, &(struct store_prefix){0});
	for (qr_index e = 1; e <= history.rows[last].end.index; e++) {
		tool_bounds_add_entry(&bounds, &(struct store_prefix){.index = e},
				      history.stamp_ns[e]);
	}
	*ret_is_named = tool_bounds_end(&bounds).index > bounds.by_stamps.index;
	return tool_bounds_end(&bounds).index;
}

static const char *judge(enum clocks clocks, uint64_t time_ns, uint32_t *saved)
{
	uint32_t first = find_point(time_ns);
	uint64_t unseen_ns = history.listed_ns[first] + TOOL_ROUND_SLACK_NS;
	qr_index wanted = committed_by(time_ns);
	bool is_named;
	qr_index end =
		choose(time_ns, first + (uint32_t)below(history.point_count - first), &is_named);

	*saved += is_named;
	if (end > history.rows[first].end.index)
		return "the end lies beyond the first point that covers the time";
	if (clocks == RIGHT && (end != wanted || is_named))
		return "right clocks do not give the exact end";
	if (end >= wanted)
		return NULL;
	if (clocks == BEHIND)
		return "a clock that is behind loses an entry";
	/* No point can show a stamp to be false that lies before the point's own time. */
	if (history.stamp_ns[wanted] > unseen_ns)
		return "a stamp from the future loses an entry";
	for (uint32_t p = 0; history.listed_ns[p] + TOOL_ROUND_SLACK_NS <= time_ns; p++) {
		if (end < history.rows[p].end.index)
			return "an entry is lost that the archive had before the time";
	}
	return NULL;
}

static void points_decide_and_stamps_refine(void **state)
{
	uint32_t saved = 0;

	(void)state;
	for (unsigned seed = 1; seed <= SEEDS; seed++) {
		qr_prng_init(&prng, seed);
		write_entries(seed % CLOCKS);
		write_points();
		for (unsigned trial = 0; trial < TRIALS; trial++) {
			uint64_t time_ns =
				BEGIN_NS + 1 + below(history.true_ns[ENTRIES] - BEGIN_NS);
			const char *failure = judge(seed % CLOCKS, time_ns, &saved);

			if (failure != NULL)
				fail_msg("seed %u, trial %u: %s", seed, trial, failure);
		}
	}
	assert_true(saved > SEEDS);
}

/* A round under a wrong clock leaves a confirmation that later rounds cannot lower. */
static void a_confirmation_from_the_future_bounds_nothing(void **state)
{
	bool is_named;

	(void)state;
	for (uint32_t p = 0; p < 10; p++) {
		history.listed_ns[p] = history.true_ns[p + 1] = BEGIN_NS + 10 * SECOND_NS * p;
		history.stamp_ns[p + 1] = BEGIN_NS + 200 * SECOND_NS;
		history.rows[p] = (struct archive_row){.end.index = p + 1,
						       .confirmed_ns = BEGIN_NS + 240 * SECOND_NS};
	}
	assert_int_equal(choose(history.listed_ns[9], 9, &is_named), 10);
	assert_true(is_named);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(points_decide_and_stamps_refine),
		cmocka_unit_test(a_confirmation_from_the_future_bounds_nothing),
	};

	return cmocka_run_group_tests_name("recovery/bounds", tests, NULL, NULL);
}
