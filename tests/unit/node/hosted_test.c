/* Groups that come and go in cores that run: whatever is in flight, and whoever crashes meanwhile.
 */
#include "dataplane/node/status/status.h"
#include "tests/unit/node/hosted_world.h"
#include "tests/unit/unit.h"

#define SEEDS (SEED_STEP == 1 ? 40 : 15) /* fewer may miss the rare events */
#define STEPS 6000
#define CALM_STEPS_MAX 20000

static bool has_busy_disk(const struct world *world, qr_group group)
{
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		for (uint32_t r = 0; r < WORLD_SPARE; r++) {
			const struct world_replica *replica = &world->nodes[n].replicas[r];

			if (replica->group == group && replica->disk.pending_count != 0)
				return true;
		}
	}
	return false;
}

/** Few deletions meet a disk operation by chance, so most wait a moment for one. */
static void delete_log(struct world *world, uint32_t log)
{
	uint64_t steps = qr_prng_below(&world->prng, 4) * 10;

	for (; steps > 0 && !has_busy_disk(world, world->logs[log].config.group); steps--) {
		world_append(world);
		world_step(world);
	}
	world_delete_log(world, log);
}

/** Something of the kind that operators and machines do. */
static void disturb(struct world *world)
{
	struct world_node *node = &world->nodes[qr_prng_below(&world->prng, WORLD_NODES)];
	uint32_t log =
		world->log_count == 0 ? 0 : (uint32_t)qr_prng_below(&world->prng, world->log_count);

	switch (qr_prng_below(&world->prng, 6)) {
	case 0:
	case 1:
		(void)world_make_log(world);
		break;
	case 2:
		if (world->log_count != 0)
			delete_log(world, log);
		break;
	case 3:
		if (world->log_count != 0)
			world_alter_log(world, log);
		break;
	case 4:
		if (node->up) {
			world_crash(world, node);
		} else {
			world_start(world, node);
		}
		break;
	default: /* a scrub of everything, now */
		node->published.scrub.pass = world->now_ns;
		break;
	}
}

/** Every log takes one record more than it had. */
static void assert_all_serve(struct world *world)
{
	uint64_t goals[WORLD_LOGS_MAX];
	uint32_t served = 0;

	for (uint32_t l = 0; l < world->log_count; l++)
		goals[l] = world->logs[l].acked + 1;
	for (uint32_t step = 0; step < CALM_STEPS_MAX && served < world->log_count; step++) {
		if (step % 20 == 0)
			world_append(world);
		world_step(world);
		served = 0;
		for (uint32_t l = 0; l < world->log_count; l++)
			served += world->logs[l].acked >= goals[l];
	}
	assert_int_equal(served, world->log_count);
}

/** What was due is done in a few turns, and nobody is woken for it again and again. */
static void assert_all_rest(struct world *world)
{
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		uint32_t turns = 0;

		while (dp_core_next_deadline(world->nodes[n].core) <= world->now_ns) {
			assert_true(++turns < CALM_STEPS_MAX);
			world_step(world);
		}
	}
}

/* From whichever group on: those that are here, each once, also while others are closing. */
static void assert_pages(struct dp_core *core)
{
	qr_group before = 0;
	uint32_t here = 0;

	for (uint32_t g = 0; g < core->group_count; g++)
		here += dp_group_is_here(&core->groups[g]);
	for (uint32_t first = 0; first <= here; first++) {
		struct wire_status_reply reply;

		dp_status_fill(core, &(struct wire_status){.first = first}, WORLD_TX_BYTES, &reply);
		assert_int_equal(reply.total, here);
		assert_int_equal(reply.group_count, here - first);
		if (first == here)
			break;
		assert_true(reply.groups[0].group > before);
		before = reply.groups[0].group;
		assert_non_null(dp_core_find_group(core, before));
	}
}

static void logs_come_and_go_under_load_and_crashes(void **state)
{
	unsigned made = 0;
	unsigned deleted = 0;
	unsigned crashes = 0;
	unsigned busy_closes = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct world *world = world_create(seed);

		for (uint32_t step = 0; step < STEPS; step++) {
			if (step % 20 == 0)
				world_append(world);
			if (qr_prng_below(&world->prng, 100) == 0)
				disturb(world);
			world_step(world);
			if (world->nodes[0].up &&
			    (step % 50 == 0 || world->nodes[0].core->hosted.closing != 0))
				assert_pages(world->nodes[0].core);
		}
		world->calm = true;
		for (uint32_t n = 0; n < WORLD_NODES; n++) {
			if (!world->nodes[n].up)
				world_start(world, &world->nodes[n]);
		}
		assert_all_serve(world);
		assert_all_rest(world);
		made += world->made;
		deleted += world->deleted;
		crashes += world->crashes;
		busy_closes += world->busy_closes;
		world_destroy(world);
	}
	/* It was tried: else the test says nothing. */
	assert_true(made > SEEDS && deleted > SEEDS && crashes > SEEDS && busy_closes > SEEDS);
}

static void a_place_serves_one_log_after_the_other(void **state)
{
	struct world *world = world_create(99);

	(void)state;
	world->calm = true;
	for (unsigned round = 0; round < 5 * WORLD_SPARE; round++) {
		while (world_make_log(world))
			continue;
		assert_all_serve(world);
		world_delete_log(world, 0);
	}
	assert_true(world->made > 5 * WORLD_SPARE);
	world_destroy(world);
}

static void who_asks_for_a_deleted_log_is_told_so(void **state)
{
	struct world *world = world_create(100);
	qr_group group = world->next_group;

	(void)state;
	world->calm = true;
	assert_true(world_make_log(world));
	assert_all_serve(world);
	world_ask(world, group);
	for (unsigned step = 0; step < 50; step++)
		world_step(world);
	world->refused = 0; /* by nodes that do not host it */
	world_delete_log(world, 0);
	world_step(world);
	world_ask(world, group);
	for (unsigned step = 0; step < 50; step++)
		world_step(world);
	assert_int_equal(world->refused, group);
	world_destroy(world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(logs_come_and_go_under_load_and_crashes),
		cmocka_unit_test(a_place_serves_one_log_after_the_other),
		cmocka_unit_test(who_asks_for_a_deleted_log_is_told_so),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
