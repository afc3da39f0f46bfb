/*
 * The simulated registry over a log that loses, delays and repeats records far more than the real
 * one, which quorate-sim puts under it. SIM_REGISTRY_SEEDS says how many seeds to run.
 */
#include "tests/sim/registry.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <inttypes.h>
#include <stdlib.h>

#define SEEDS (SEED_STEP == 1 ? 100 : 33) /* fewer may miss the rare events */

#define RECORDS 400
#define COUNTS (sizeof(struct sim_registry_counts) / sizeof(uint64_t))

static void run(uint64_t seed, uint64_t sums[COUNTS])
{
	struct sim_registry *sim = sim_registry_create(seed);
	const char *broken = NULL;
	uint32_t log[2 * RECORDS];
	uint64_t count = 0;
	struct qr_prng prng;

	qr_prng_init(&prng, ~seed);
	for (uint32_t number = 0; broken == NULL && number < RECORDS; number++) {
		sim_registry_write(sim, number);
		if (qr_prng_below(&prng, 6) != 0)
			log[count++] = number;
		if (number >= 16 && qr_prng_below(&prng, 3) == 0)
			log[count++] = number - (uint32_t)qr_prng_below(&prng, 16);
		broken = sim_registry_follow(sim, log, count, number == RECORDS - 1);
	}
	if (broken != NULL)
		fail_msg("seed %" PRIu64 ": %s", seed, broken);
	for (size_t i = 0; i < COUNTS; i++)
		sums[i] += ((const uint64_t *)sim_registry_counts(sim))[i];
	sim_registry_destroy(sim);
}

static void all_properties_hold(void **state)
{
	const char *wanted = secure_getenv("SIM_REGISTRY_SEEDS");
	uint64_t seeds = wanted != NULL ? strtoull(wanted, NULL, 10) : SEEDS;
	uint64_t sums[COUNTS] = {0};

	(void)state;
	for (uint64_t seed = 1; seed <= seeds; seed++)
		run(seed, sums);
	/* Every kind of event happens about once a seed, at least. */
	for (size_t i = 0; i < COUNTS; i++) {
		if (sums[i] < seeds / 2)
			fail_msg("count %zu is only %" PRIu64, i, sums[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(all_properties_hold)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
