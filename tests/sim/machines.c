/* The worlds of machines.h: their clients' turns, and their faults. Owns the present run. */
#include "tests/sim/machines.h"

#include "consensus/wire/level.h"
#include "dataplane/client/state_machine/internal.h"
#include "tests/sim/memory.h"

#include <inttypes.h>

struct run *run;
struct sim_world *world;
struct seen seen;

/* ---- the clients; the linker dictates the names ---- */

void real_turn(struct sim_world *of, uint32_t id) __asm__("__real_sim_client_turn");
void client_turn(struct sim_world *of, uint32_t id) __asm__("__wrap_sim_client_turn");

void client_turn(struct sim_world *of, uint32_t id)
{
	struct sim_client *client = &world->clients[id];
	qr_ns next_ns = UINT64_MAX;

	if (id > SIM_CLIENTS_MAX) {
		real_turn(of, id);
		return;
	}
	client->turn_at_ns = UINT64_MAX;
	client->producer_count = 0;
	if (id == READER && run->reader == NULL) {
		struct qr_arena arena = sim_client_build(world, client);
		struct dp_fetcher_config config = dp_fetcher_config_default();

		config.group = OUTPUTS_GROUP;
		config.replicas = sim_all_nodes(world);
		config.follow = true;
		config.timeout_ns = STORY_FOR_EVER;
		config.on_batch = read_outputs;
		run->reader = dp_fetcher_create(&arena, client->machine, &config);
	}
	if (id == READER) {
		next_ns = run->is_careless ? run_callers(client->machine) : UINT64_MAX;
	} else {
		if (run->programs[id].instance == NULL) {
			(void)sim_client_build(world, client);
			start_program(&run->programs[id], client);
		}
		next_ns = run_program(&run->programs[id]);
	}
	sim_client_send(world, client);
	sim_client_sleep(world, client, next_ns);
}

/* ---- worlds ---- */

static void enter(struct run *entered)
{
	run = entered;
	world = &run->story->world;
}

struct run *begin(uint64_t seed)
{
	struct run *created = sim_take(sizeof(*created));
	struct sim_plan *plan;

	created->story = story_create(seed, 3);
	for (uint32_t s = 0; s < SENDERS; s++)
		created->sequences[s] = 1;
	plan = &created->story->plan;
	plan->group_count = OUTPUTS_GROUP;
	plan->client_count = READER;
	plan->sessions_max = 32;
	plan->has_machines = plan->has_transactions = plan->is_scripted = true;
	plan->open_timeout_ms = 2000;
	plan->transaction_timeout_ns = TIMEOUT_NS;
	plan->uses_receipts = true;
	enter(created);
	story_start(run->story);
	return created;
}

void end(struct run *ended)
{
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		if (ended->programs[id].instance != NULL)
			dp_outbox_clear(ended->programs[id].instance);
		sim_free(ended->programs[id].memory);
	}
	for (uint32_t c = 0; c < CALLERS; c++)
		sim_free(ended->callers[c].memory);
	sim_free(ended->observer_memory);
	story_abandon(ended->story);
	sim_free(ended);
}

void restart(uint32_t id)
{
	if (run->programs[id].instance != NULL)
		dp_outbox_clear(run->programs[id].instance);
	run->programs[id].instance = NULL;
	sim_client_wake(world, id, world->now_ns);
}

void inject_fault(void)
{
	static const struct sim_fault faults[] = {
		{.kind = SIM_FAULT_KILL},
		{.kind = SIM_FAULT_POWER},
		{.kind = SIM_FAULT_POWER_ALL},
		{.kind = SIM_FAULT_PAUSE},
		{.kind = SIM_FAULT_ISOLATE},
		{.kind = SIM_FAULT_SPLIT, .amount = 2},
		{.kind = SIM_FAULT_LOSS, .amount = 20},
		{.kind = SIM_FAULT_DUPLICATES, .amount = 30},
		{.kind = SIM_FAULT_CLIENT_PAUSE},
		{.kind = SIM_FAULT_CLIENT_PAUSE},
	};
	uint64_t choice = sim_between(world, 0, 15);
	uint32_t id = (uint32_t)sim_between(world, 1, INSTANCES);
	qr_ns for_ns = sim_between(world, 10, sim_percent(world, 30) ? 8000 : 1000) * STORY_MS;

	if (choice < sizeof(faults) / sizeof(faults[0])) {
		struct sim_fault fault = faults[choice];
		uint32_t number;

		fault.a = (uint8_t)id;
		for_ns /= fault.kind == SIM_FAULT_CLIENT_PAUSE ? 1 : 2;
		number = story_fault(run->story, fault, for_ns);
		sim_queue_add(&world->queue, (struct sim_event){.at_ns = world->now_ns + for_ns,
								.kind = SIM_EVENT_HEAL,
								.stamp = number});
	} else if (choice < 12) {
		run->programs[id].stalled_until_ns = world->now_ns + for_ns;
	} else {
		restart(id);
	}
}

static bool has_settled(void)
{
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		const struct program *program = &run->programs[id];

		if (program->instance == NULL || program->is_loading ||
		    program->state->events != run->events || program->state->timer_ns != 0 ||
		    program->answered != program->instance->submitted ||
		    program->synced != program->instance->syncs.count)
			return false;
	}
	return run->outputs_read == run->outputs && have_callers_settled();
}

static void print_programs(void)
{
	print_message("# seed %" PRIu64 ": %" PRIu64 " events, %" PRIu64 " of %" PRIu64
		      " outputs\n",
		      world->plan->seed, run->events, run->outputs_read, run->outputs);
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		const struct program *program = &run->programs[id];
		const struct dp_instance *instance = program->instance;

		if (instance == NULL)
			continue;
		print_message("# %" PRIu64 " events, %" PRIu64 " pending, %" PRIu64
			      " syncs, epoch %" PRIu64 ", timer %d, feed %d, saver %d, "
			      "member %d, paused %d, error %d\n",
			      program->state->events, instance->submitted - program->answered,
			      instance->syncs.count - program->synced, instance->candidate.epoch,
			      instance->timer_ns != 0, instance->feed.phase, instance->saver.phase,
			      instance->attendance.is_member, dp_instance_is_paused(instance),
			      instance->end.error);
	}
}

void settle(void)
{
	run->is_quiet = true;
	for (uint32_t step = 0; step < 6000 && !has_settled(); step++)
		story_run(run->story, 10 * STORY_MS);
	if (!has_settled()) {
		print_programs();
		sim_fail(world, 47, "the instances do not settle");
	}
	run->is_quiet = false;
	for (uint32_t id = 1; id <= READER; id++)
		sim_client_wake(world, id, world->now_ns);
}

void await_events(uint64_t count)
{
	uint64_t goal = run->events + count;

	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 120 * STORY_SECOND, run->events >= goal);
}

void confirm_upgrade(void)
{
	run->story->plan.level = WIRE_LEVEL_NEWEST;
	for (qr_node node = 1; node <= 3; node++)
		world->nodes[node].published.level.confirmed = WIRE_LEVEL_NEWEST;
}

void run_faults(uint32_t count)
{
	for (uint32_t f = 0; f < count; f++) {
		inject_fault();
		story_run(run->story, sim_between(world, 1, 2500) * STORY_MS);
	}
}
