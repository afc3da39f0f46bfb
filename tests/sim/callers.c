/* The callers and the operator of machines.h, and the checks of their results. Owns both. */
#include "dataplane/client/state_machine/internal.h"
#include "tests/sim/machines.h"
#include "tests/sim/memory.h"

#include <stdlib.h>

#define OPERATOR_NS (300 * STORY_MS)
#define PATIENCE_NS (2 * STORY_SECOND) /* of the operator, with a halted machine */

static struct qr_arena arena_in(uint8_t **memory)
{
	struct qr_arena arena;

	if (*memory == NULL)
		*memory = sim_must(aligned_alloc(4096, MEMORY_BYTES));
	qr_arena_init(&arena, *memory, MEMORY_BYTES);
	return arena;
}

/* ---- callers ---- */

void restart_caller(struct caller *caller)
{
	if (caller->caller != NULL)
		dp_caller_remove(caller->caller);
	*caller = (struct caller){.memory = caller->memory};
}

/** The result is whole, belongs to this call, and shows a state that the machine has had. */
static struct result check_result(const struct quorate_event *event, uint64_t id)
{
	const uint8_t *bytes = event->data;
	struct result result;

	REQUIRE(event->size_bytes >= sizeof(result));
	memcpy(&result, bytes, sizeof(result));
	REQUIRE(result.id == id && event->size_bytes == result_bytes(&result));
	REQUIRE(result.events <= run->events && result.hash == run->hashes[result.events]);
	for (size_t b = sizeof(result); b < event->size_bytes; b++)
		REQUIRE(bytes[b] == (uint8_t)result.hash);
	return result;
}

static void take_result(struct caller *caller, const struct quorate_event *event)
{
	const struct command *command = &caller->pending[event->ticket % PENDING_MAX];

	REQUIRE(event->ticket == ++caller->answered);
	if (event->kind == QUORATE_EVENT_FAILED) {
		seen.failures++;
	} else if (event->error == QR_ABORTED) {
		REQUIRE(run->applied[command->id] == 0);
		run->applied[command->id] = SKIPPED;
		seen.skips++;
	} else if (command->trait == REFUSED) {
		REQUIRE(event->error == QR_REFUSED && event->size_bytes == 8 &&
			memcmp(event->data, &command->id, 8) == 0);
		seen.refusals++;
	} else {
		REQUIRE(event->error == QR_OK && run->applied[command->id] == 1);
		REQUIRE(check_result(event, command->id).events == run->call_events[command->id]);
		seen.results++;
	}
}

static void take_answer(struct caller *caller, const struct quorate_event *event)
{
	const struct result *asked = &caller->asked[event->ticket % PENDING_MAX];

	REQUIRE(event->ticket == ++caller->queried);
	REQUIRE(event->error == QR_TIMED_OUT ||
		(event->error == QR_OK && check_result(event, asked->id).events >= asked->events));
	seen.answers += event->error == QR_OK;
}

static void call(struct caller *caller)
{
	struct dp_machine_caller *library = caller->caller;
	const struct command command = {run->next_id, .is_call = 1, (uint16_t)choose_trait()};
	const struct result query = {sim_between(world, 0, UINT32_MAX), run->events, 0};

	if (library->commands.issued - caller->answered < PENDING_MAX && command.id < OFFSETS_MAX &&
	    dp_caller_submit(library, (struct wire_label){.kind = WIRE_LABEL_COMMAND},
			     (struct qr_span){(const uint8_t *)&command, sizeof(command)},
			     world->now_ns) == QR_OK) {
		caller->pending[library->commands.issued % PENDING_MAX] = command;
		run->next_id++;
	}
	if (library->queries.issued - caller->queried < PENDING_MAX && sim_percent(world, 50) &&
	    dp_caller_query(library, (struct qr_span){(const uint8_t *)&query.id, 8},
			    world->now_ns) == QR_OK)
		caller->asked[library->queries.issued % PENDING_MAX] = query;
}

static qr_ns run_caller(struct caller *caller, struct dp_client *client)
{
	if (caller->caller == NULL) {
		struct qr_arena arena = arena_in(&caller->memory);

		caller->caller = dp_caller_create(&arena, client, 8192, TIMEOUT_NS);
		dp_caller_start(caller->caller,
				(struct dp_machine_place){COMMANDS_GROUP, sim_all_nodes(world), 0});
	}
	if (!run->is_quiet && world->now_ns >= caller->call_ns) {
		for (uint64_t c = sim_between(world, 1, 4); c > 0; c--)
			call(caller);
		caller->call_ns = world->now_ns + sim_between(world, 1, 80) * STORY_MS;
	}
	dp_caller_turn(caller->caller, world->now_ns);
	while (dp_caller_next(caller->caller) == QR_OK) {
		const struct quorate_event *event = &caller->caller->event;

		(event->kind == QUORATE_EVENT_ANSWER ? take_answer : take_result)(caller, event);
	}
	return qr_earlier(caller->caller->due_ns, run->is_quiet ? UINT64_MAX : caller->call_ns);
}

bool have_callers_settled(void)
{
	for (const struct caller *caller = run->callers; caller < run->callers + CALLERS;
	     caller++) {
		if (caller->caller != NULL &&
		    (caller->answered != caller->caller->commands.issued ||
		     caller->queried != caller->caller->queries.issued))
			return false;
	}
	return true;
}

/* ---- the operator ---- */

static bool try_order(enum wire_machine_op op, uint64_t value)
{
	sim_client_wake(world, READER, world->now_ns);
	return run->observer != NULL &&
	       dp_instance_append_control(run->observer,
					  &(struct dp_control){op, .first = value}) == QR_OK;
}

void order(enum wire_machine_op op, uint64_t value)
{
	bool is_appended = false;

	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 60 * STORY_SECOND,
		       is_appended || (is_appended = try_order(op, value)));
}

/** Restart the instances that have ended or failed alone, and skip what fails everywhere. */
static void operate(void)
{
	const struct dp_rules *rules = &run->observer->rules;

	for (uint32_t id = 1; id <= INSTANCES; id++) {
		const struct program *program = &run->programs[id];
		const struct dp_instance *instance = program->instance;

		if (instance != NULL && program->may_end &&
		    (instance->end.error != QR_OK ||
		     (instance->pause.failed != DP_NO_STEP &&
		      instance->pause.failed != run->poisoned &&
		      world->now_ns > instance->pause.since_ns + PATIENCE_NS))) {
			restart(id);
			seen.ends++;
		}
	}
	if (run->has_operator && run->poisoned != 0 && dp_rules_is_open(rules, run->poisoned) &&
	    world->now_ns > run->poisoned_ns + PATIENCE_NS &&
	    try_order(WIRE_MACHINE_SKIP, run->poisoned)) {
		run->poisoned_ns = world->now_ns;
		seen.waivers++;
	}
}

static qr_ns run_operator(struct dp_client *client)
{
	if (world->now_ns >= run->operator_ns) {
		if (run->observer != NULL && run->observer->end.error != QR_OK) {
			REQUIRE(run->observer->end.error == QR_NOT_FOUND);
			dp_instance_remove(run->observer);
			run->observer = NULL;
		}
		if (run->observer == NULL) {
			struct qr_arena arena = arena_in(&run->observer_memory);

			run->observer = create_instance(
				&arena, client,
				(struct dp_instance_config){.is_observer = true,
							    .ignores_digests = true});
		}
		operate();
		run->operator_ns = world->now_ns + OPERATOR_NS;
	}
	do {
		dp_instance_turn(run->observer, world->now_ns);
	} while (dp_instance_next(run->observer) == QR_OK);
	return qr_earlier(run->observer->due_ns, run->operator_ns);
}

qr_ns run_callers(struct dp_client *client)
{
	qr_ns next_ns = run_operator(client);

	for (uint32_t c = 0; c < CALLERS; c++)
		next_ns = qr_earlier(next_ns, run_caller(&run->callers[c], client));
	return next_ns;
}
