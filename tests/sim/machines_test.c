/*
 * Replicated state machines (dataplane/client/state_machine) in the simulator. Each client is an
 * instance of one program, which records what it does and compares that with the other instances.
 * The last client only reads the outputs. Groups 1 to 3 are the machine's, and group 4 has its
 * outputs. Property 47.
 *
 * Usage: sim-machines [FIRST_SEED COUNT]
 */
#include "consensus/wire/level.h"
#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/state_machine/instance.h"
#include "tests/sim/memory.h"
#include "tests/sim/story.h"

#include <inttypes.h>
#include <stdlib.h>

#define INSTANCES 3u
#define READER (INSTANCES + 1)
#define COMMANDS_GROUP 2
#define OUTPUTS_GROUP 4
#define OFFSETS_MAX (1u << 17)
#define PENDING_MAX 64u
#define SENDERS 4u
#define SNAPSHOT_CHUNKS_MAX ((uint64_t)8)
#define REMEMBER_NS (3 * STORY_SECOND)
#define MEMORY_BYTES ((size_t)2 << 20)
#define TIMEOUT_NS (4 * STORY_SECOND)
#define REQUIRE(condition)                                                                         \
	((condition) ? (void)0 : sim_fail(world, 47, "line %d: not %s", __LINE__, #condition))

struct command {
	uint64_t id; /* of a sender: SENDERS * sequence + sender */
	uint32_t is_sent;
	uint32_t padding_bytes;
};

struct state {
	uint64_t hash; /* of all events so far */
	uint64_t events;
	uint64_t outputs;
	uint64_t timer_ns;
	uint64_t sequences[SENDERS];
	uint8_t filler[]; /* in a snapshot: as many bytes as the hash says */
};

struct program {
	uint8_t *memory;
	struct dp_instance *instance; /* NULL: the program starts at its next turn */
	struct dp_transactor transactor;
	struct dp_participant *participants[3]; /* of the outputs, commands and snapshots */
	bool is_transacting;
	struct state *state;
	bool is_loading;
	bool is_saving;
	bool saves_a_copy;
	bool is_foreign;
	bool differs; /* from the next command on */
	uint8_t *image;
	struct qr_span unsaved;
	size_t loaded_bytes;
	struct command pending[PENDING_MAX]; /* by ticket */
	uint64_t answered;
	uint64_t synced;
	uint64_t sync_events[PENDING_MAX]; /* that some instance had applied at the call */
	qr_ns submit_ns;
	qr_ns stalled_until_ns; /* it polls, and takes no events */
};

/** One history of the log. */
struct run {
	struct story *story;
	struct program programs[INSTANCES + 1];
	uint64_t hashes[2 * OFFSETS_MAX]; /* by the number of events */
	uint64_t events;		  /* the most that any instance has applied */
	uint64_t outputs;
	uint8_t applied[OFFSETS_MAX]; /* by the id of a command without a sender */
	uint64_t next_id;
	uint64_t sequences[SENDERS]; /* that each sender submits, until it has a result */
	uint64_t replies[SENDERS];
	/* Instead of those senders, each request may have its own. The arrays are by id. */
	bool has_requests;
	uint64_t request_times_ns[OFFSETS_MAX]; /* of the latest application in version 2 */
	struct command request_commands[OFFSETS_MAX];
	uint64_t request_replies[OFFSETS_MAX];
	struct dp_fetcher *reader;
	uint64_t outputs_read;
	bool is_quiet;
	bool expects_ends;
	bool refuses_outputs;
	uint32_t foreigner; /* the client that starts another program, without digests; 0: none */
	bool ignores_digests;
	bool loads_wrongly;
	bool abandons_saves;
	qr_offset unloadable; /* Loads fail for snapshots from this offset on; 0: for none. */
};

static struct run *run;
static struct sim_world *world;
static uint64_t first_seed = 1;
static uint64_t seed_count = 8;
static struct {
	uint64_t loads, reloads, aborted_loads, saves, duplicates, failures, timers, elections,
		syncs, conflicts, refusals, forgotten;
} seen;

static size_t image_bytes(const struct state *state)
{
	return sizeof(*state) + state->hash % 60000;
}

/* ---- outputs ---- */

static enum qr_error transact(struct program *program, uint32_t participant)
{
	struct dp_transactor *transactor = &program->transactor;

	if (!program->is_transacting)
		dp_transactor_begin(transactor, world->now_ns);
	program->is_transacting = transactor->phase != DP_TRANSACTOR_IDLE;
	if (!program->is_transacting)
		return transactor->error != QR_OK ? transactor->error : QR_STALE;
	if (transactor->phase != DP_TRANSACTOR_OPEN)
		return QR_AGAIN;
	return dp_transactor_enlist(transactor, program->participants[participant]);
}

static enum qr_error send_output(void *context, const struct dp_output *output)
{
	struct program *program = context;
	enum qr_error error = run->refuses_outputs ? QR_NOT_FOUND : transact(program, 0);

	REQUIRE(strcmp(output->log, "outputs") == 0);
	return error == QR_OK ? dp_transactor_add(&program->transactor, program->participants[0],
						  &output->record)
			      : error;
}

static enum qr_error commit_outputs(void *context, const struct wire_claim *claim)
{
	struct program *program = context;
	enum qr_error error = transact(program, 1);

	if (error != QR_OK)
		return error == QR_STALE ? QR_OK : error;
	program->participants[1]->claim = *claim;
	if (claim->name[0] == '\0')
		REQUIRE(transact(program, 2) == QR_OK);
	dp_transactor_commit(&program->transactor);
	return QR_AGAIN;
}

static void read_outputs(void *context, const struct dp_read_batch *batch)
{
	struct qr_reader records = qr_reader_over(batch->body.data, batch->body.size_bytes);
	struct wire_record record;

	(void)context;
	while (batch->kind != WIRE_CHUNK_GAP &&
	       wire_record_next(&records, batch->kind == WIRE_CHUNK_ATTRIBUTED, &record) == QR_OK) {
		uint64_t number;

		memcpy(&number, record.value.data, sizeof(number));
		REQUIRE(number == run->outputs_read && number < run->outputs);
		run->outputs_read++;
	}
}

/* ---- the program ---- */

static void start(struct program *program, struct sim_client *client)
{
	struct dp_instance_config config = {
		.candidacy = {.lease_ms = (uint32_t)sim_between(world, 50, 1000),
			      .timeout_ns = TIMEOUT_NS,
			      .name = "instance"},
		.is_candidate = true,
		.ignores_digests = run->ignores_digests,
		.snapshot_bytes = 20000,
		.publisher = {send_output, commit_outputs, program},
		.command_max_bytes = 8192,
		.record_max_bytes = 16384,
		.outputs_max_bytes = 2048,
		.senders = {SENDERS, 300, REMEMBER_NS, run->has_requests ? 512 : 64},
	};
	struct dp_machine_place places[DP_MACHINE_PARTITIONS];
	uint8_t *memory = program->memory != NULL ? program->memory
						  : sim_must(aligned_alloc(4096, MEMORY_BYTES));
	struct qr_arena arena;

	*program = (struct program){.memory = memory, .saves_a_copy = sim_percent(world, 50)};
	program->is_foreign = program == &run->programs[run->foreigner];
	qr_arena_init(&arena, memory, MEMORY_BYTES);
	program->state = qr_arena_take(&arena, sizeof(*program->state), 64);
	program->image = qr_arena_take(&arena, 1u << 16, 64);
	program->instance = dp_instance_create(&arena, client->machine, &config);
	for (qr_group p = 0; p < DP_MACHINE_PARTITIONS; p++)
		places[p] = (struct dp_machine_place){p + 1, sim_all_nodes(world), 0};
	dp_instance_start(program->instance, places);
	dp_transactor_init(&program->transactor, client->machine,
			   &(struct dp_transactor_config){TIMEOUT_NS, 2000, 1u << 16, NULL});
	for (uint32_t p = 0; p < 3; p++) {
		const struct dp_participant_config participant = {.group = p == 0 ? OUTPUTS_GROUP
										  : p + 1,
								  .replicas = sim_all_nodes(world),
								  .record_max_bytes = 8192};

		program->participants[p] =
			dp_participant_create(&arena, &program->transactor, &participant);
	}
}

static void change_state(struct program *program, const struct quorate_event *event, uint64_t input)
{
	struct state *state = program->state;
	uint8_t value[300] = {0};

	REQUIRE(!program->is_loading && state->events + 1 < 2 * (uint64_t)OFFSETS_MAX);
	state->hash =
		(state->hash ^ input ^ event->time_ns ^ event->offset << 40) * 0x9e3779b97f4a7c15u;
	state->hash ^= state->hash >> 29;
	for (uint64_t o = 0; o < state->hash % 5 / 2; o++) {
		const struct dp_output output = {
			"outputs", 0, {.value = {value, 8 + state->hash % 290}}};

		memcpy(value, &state->outputs, sizeof(state->outputs));
		REQUIRE(dp_instance_emit(program->instance, &output) == QR_OK);
		state->outputs++;
	}
	if (state->timer_ns == 0 && state->hash % 7 < 3) {
		state->timer_ns = event->time_ns + state->hash % 300 * STORY_MS;
		dp_instance_set_timer(program->instance, state->timer_ns);
	}
	dp_instance_digest(program->instance, state->hash + program->differs);
	if (++state->events > run->events) {
		run->events = state->events;
		run->outputs = state->outputs;
		run->hashes[state->events] = state->hash;
	}
	REQUIRE(run->hashes[state->events] == state->hash);
}

static const struct command *take_ticket(struct program *program, const struct quorate_event *event)
{
	REQUIRE(event->ticket == ++program->answered);
	return &program->pending[event->ticket % PENDING_MAX];
}

/** The sender has its result, and continues with its next command. */
static void answer_sender(const struct command *command, const uint64_t *reply)
{
	uint64_t sender = command->id % SENDERS;

	if (command->id / SENDERS != run->sequences[sender])
		return;
	REQUIRE(reply == NULL || *reply == run->replies[sender]);
	run->sequences[sender]++;
}

/** Check that a request is no repetition within the promised time. */
static void note_request(const struct program *program, const struct quorate_event *event)
{
	const struct command *command = event->data;
	uint64_t *time_ns = &run->request_times_ns[command->id];

	REQUIRE(*time_ns == 0 || event->time_ns >= *time_ns + REMEMBER_NS);
	seen.forgotten += *time_ns != 0;
	*time_ns = program->instance->version == 2 ? event->time_ns : 0;
	run->request_commands[command->id] = *command;
	run->request_replies[command->id] = program->state->hash;
	run->applied[command->id] = run->applied[command->id] == 0 ? 1 : 2;
}

static void check_repeated_request(const struct command *command, const struct quorate_event *event)
{
	bool is_same = memcmp(command, &run->request_commands[command->id], sizeof(*command)) == 0;

	REQUIRE(event->error == QR_BUSY || run->applied[command->id] != 0);
	seen.refusals += event->error == QR_BUSY;
	seen.conflicts += event->error == QR_CONFLICT;
	seen.duplicates += event->error == QR_OK;
	/* The arrays hold only the latest application, and version 1 saves no checksums. */
	if (event->error == QR_BUSY || run->applied[command->id] != 1 ||
	    run->request_times_ns[command->id] == 0)
		return;
	REQUIRE((event->error == QR_CONFLICT) == !is_same);
	REQUIRE(event->error != QR_OK ||
		memcmp(event->data, &run->request_replies[command->id], sizeof(uint64_t)) == 0);
}

static void apply(struct program *program, const struct quorate_event *event)
{
	const struct command *command = event->data;
	struct state *state = program->state;
	bool is_first = state->events == run->events;

	REQUIRE(event->size_bytes == sizeof(*command) + command->padding_bytes);
	REQUIRE(event->wants_reply == (command->is_sent != 0));
	/* Only a timer that was set for this very record may be overdue. */
	REQUIRE(state->timer_ns == 0 || state->timer_ns >= event->time_ns);
	change_state(program, event, command->id);
	if (run->has_requests) {
		dp_instance_reply(program->instance, (struct qr_span){(uint8_t *)&state->hash, 8});
		if (is_first)
			note_request(program, event);
	} else if (command->is_sent) {
		REQUIRE(command->id / SENDERS == ++state->sequences[command->id % SENDERS]);
		dp_instance_reply(program->instance, (struct qr_span){(uint8_t *)&state->hash, 8});
		if (is_first)
			run->replies[command->id % SENDERS] = state->hash;
	} else if (is_first) {
		REQUIRE(run->applied[command->id]++ == 0);
	}
	if (event->ticket == 0)
		return;
	REQUIRE(memcmp(take_ticket(program, event), command, sizeof(*command)) == 0);
	if (command->is_sent && !run->has_requests &&
	    sim_percent(world, 70)) /* or the result is lost */
		answer_sender(command, NULL);
}

static void take_event(struct program *program, const struct quorate_event *event)
{
	struct state *state = program->state;
	uint64_t reply;

	if (event->kind == QUORATE_EVENT_APPLY) {
		apply(program, event);
	} else if (event->kind == QUORATE_EVENT_TIMER) {
		REQUIRE(state->timer_ns != 0 && state->timer_ns <= event->time_ns);
		state->timer_ns = 0;
		change_state(program, event, 1);
		seen.timers++;
	} else if (event->kind == QUORATE_EVENT_DUPLICATE && run->has_requests) {
		check_repeated_request(take_ticket(program, event), event);
	} else if (event->kind == QUORATE_EVENT_DUPLICATE) {
		const struct command *command = take_ticket(program, event);

		REQUIRE(event->error == QR_OK || event->error == QR_STALE);
		REQUIRE(command->is_sent &&
			command->id / SENDERS <= state->sequences[command->id % SENDERS]);
		if (event->error == QR_OK)
			memcpy(&reply, event->data, sizeof(reply));
		answer_sender(command, event->error == QR_OK ? &reply : NULL);
		seen.duplicates += event->error == QR_OK;
	} else if (event->kind == QUORATE_EVENT_FAILED) {
		(void)take_ticket(program, event);
		seen.failures++;
	} else if (event->kind == QUORATE_EVENT_SYNCED) {
		REQUIRE(event->ticket == ++program->synced);
		REQUIRE(event->error != QR_OK ||
			(!program->is_loading &&
			 state->events >= program->sync_events[event->ticket % PENDING_MAX]));
		seen.syncs += event->error == QR_OK;
	} else if (event->kind == QUORATE_EVENT_SAVE) {
		REQUIRE(!program->is_saving && !program->is_loading);
		memset(program->image, (uint8_t)state->hash, image_bytes(state));
		memcpy(program->image, state, sizeof(*state));
		program->unsaved = (struct qr_span){program->image, image_bytes(state)};
		program->is_saving = true;
	} else if (event->kind == QUORATE_EVENT_LOAD) {
		REQUIRE(!program->is_saving);
		seen.reloads += state->events != 0;
		program->is_loading = true;
		program->loaded_bytes = 0;
	}
	seen.elections += event->kind == QUORATE_EVENT_ELECTED;
}

/** Returns false while the program waits. */
static bool save(struct program *program)
{
	enum qr_error error = dp_instance_save(program->instance, &program->unsaved);

	if (error == QR_AGAIN)
		return program->saves_a_copy;
	dp_instance_end_save(program->instance,
			     error == QR_OK && !run->abandons_saves && !sim_percent(world, 5));
	program->is_saving = false;
	seen.saves++;
	return true;
}

/** Returns false while the program waits. */
static bool load(struct program *program)
{
	const struct state *loaded = (const struct state *)program->image;
	struct qr_span piece;
	enum qr_error error;

	if (run->unloadable != 0 && program->instance->event.offset >= run->unloadable) {
		dp_instance_fail_load(program->instance, DP_LOADING);
		return true;
	}
	while ((error = dp_instance_load(program->instance, &piece)) == QR_OK &&
	       piece.size_bytes != 0) {
		REQUIRE(program->loaded_bytes + piece.size_bytes <= 1u << 16);
		memcpy(program->image + program->loaded_bytes, piece.data, piece.size_bytes);
		program->loaded_bytes += piece.size_bytes;
		if (!run->is_quiet && sim_percent(world, 5)) {
			program->stalled_until_ns =
				world->now_ns + sim_between(world, 1, 8000) * STORY_MS;
			return false;
		}
	}
	seen.aborted_loads += error == QR_ABORTED;
	if (error != QR_OK)
		return error != QR_AGAIN;
	REQUIRE(program->loaded_bytes == image_bytes(loaded) &&
		loaded->hash == run->hashes[loaded->events]);
	for (size_t b = sizeof(*loaded); b < program->loaded_bytes; b++)
		REQUIRE(program->image[b] == (uint8_t)loaded->hash);
	memcpy(program->state, loaded, sizeof(*loaded));
	dp_instance_digest(program->instance, loaded->hash + run->loads_wrongly);
	program->is_loading = false;
	seen.loads++;
	return true;
}

static void take_events(struct program *program)
{
	struct dp_instance *instance = program->instance;

	while ((!program->is_saving || save(program)) &&
	       (instance->event.kind != QUORATE_EVENT_LOAD || load(program))) {
		enum qr_error error = dp_instance_next(instance);

		if (error == QR_AGAIN) {
			dp_instance_turn(instance, world->now_ns);
			error = dp_instance_next(instance);
		}
		if (error != QR_OK && error != QR_AGAIN && !run->expects_ends) {
			sim_fail(world, 47, "an instance ends with error %d in activity %d", error,
				 instance->end.activity);
		}
		if (error != QR_OK)
			return;
		take_event(program, &instance->event);
	}
}

static void submit(struct program *program)
{
	struct dp_instance *instance = program->instance;
	uint8_t bytes[sizeof(struct command) + 5000] = {0};
	uint64_t sender = sim_between(world, 0, 3 * (uint64_t)SENDERS);
	struct command command = {
		run->next_id, 0,
		(uint32_t)sim_between(world, 0, sim_percent(world, 2) ? 5000 : 100)};
	struct wire_label label = {.kind = WIRE_LABEL_COMMAND};

	if (run->has_requests) {
		/* Some repeat an earlier request, and a few of those change it. */
		if (sim_percent(world, 30))
			command.id -= sim_between(world, 0, qr_earlier(command.id, 1u << sender));
		command = (struct command){command.id, 1, sim_percent(world, 10) ? 8 : 0};
		label = (struct wire_label){WIRE_LABEL_SENT, 0, {{command.id * 7919, 7}}, 1};
	} else if (sender < SENDERS) {
		label = (struct wire_label){
			WIRE_LABEL_SENT, 0, {{sender, 7}}, run->sequences[sender]};
		command.id = SENDERS * label.sequence + sender;
		command.is_sent = 1;
		command.padding_bytes = (uint32_t)(command.id % 100);
	}
	memcpy(bytes, &command, sizeof(command));
	if (instance->submitted - program->answered < PENDING_MAX && run->next_id < OFFSETS_MAX &&
	    dp_instance_submit(instance, label,
			       (struct qr_span){bytes, sizeof(command) + command.padding_bytes}) ==
		    QR_OK) {
		program->pending[instance->submitted % PENDING_MAX] = command;
		run->next_id++;
	}
	if (instance->syncs - program->synced < PENDING_MAX && sim_percent(world, 20))
		program->sync_events[dp_instance_sync(instance) % PENDING_MAX] = run->events;
}

/** Another program on the machine's log keeps no state, and would save that. */
static qr_ns run_foreigner(struct dp_instance *instance)
{
	dp_instance_request_snapshot(instance);
	dp_instance_turn(instance, world->now_ns);
	while (dp_instance_next(instance) == QR_OK)
		REQUIRE(instance->event.kind != QUORATE_EVENT_SAVE);
	REQUIRE(instance->end.error == QR_OK);
	return world->now_ns + 10 * STORY_MS;
}

static qr_ns run_program(struct program *program)
{
	struct dp_instance *instance = program->instance;

	if (program->is_foreign)
		return run_foreigner(instance);
	if (!run->is_quiet && world->now_ns >= program->submit_ns) {
		for (uint64_t c = sim_between(world, 1, 4); c > 0; c--)
			submit(program);
		program->submit_ns = world->now_ns + sim_between(world, 1, 60) * STORY_MS;
	}
	dp_transactor_turn(&program->transactor, world->now_ns);
	dp_instance_turn(instance, world->now_ns);
	if (world->now_ns >= program->stalled_until_ns)
		take_events(program);
	dp_transactor_turn(&program->transactor, world->now_ns);
	if (program->is_transacting && program->transactor.phase == DP_TRANSACTOR_IDLE)
		return 0;
	return qr_earlier(qr_earlier(instance->due_ns, program->transactor.due_ns),
			  world->now_ns < program->stalled_until_ns ? program->stalled_until_ns
			  : run->is_quiet			    ? UINT64_MAX
								    : program->submit_ns);
}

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
	} else if (id != READER) {
		if (run->programs[id].instance == NULL) {
			(void)sim_client_build(world, client);
			start(&run->programs[id], client);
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

static struct run *begin(uint64_t seed)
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

static void end(struct run *ended)
{
	for (uint32_t id = 1; id <= INSTANCES; id++)
		sim_free(ended->programs[id].memory);
	story_abandon(ended->story);
	sim_free(ended);
}

static void restart(uint32_t id)
{
	run->programs[id].instance = NULL;
	sim_client_wake(world, id, world->now_ns);
}

static void inject_fault(void)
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
		    program->synced != program->instance->syncs)
			return false;
	}
	return run->outputs_read == run->outputs;
}

static void print_programs(void)
{
	print_message("# seed %" PRIu64 ": %" PRIu64 " events, %" PRIu64 " of %" PRIu64
		      " outputs\n",
		      world->plan->seed, run->events, run->outputs_read, run->outputs);
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		const struct program *program = &run->programs[id];
		const struct dp_instance *instance = program->instance;

		print_message("# %" PRIu64 " events, %" PRIu64 " pending, %" PRIu64
			      " syncs, epoch %" PRIu64 ", timer %d, feed %d, saver %d\n",
			      program->state->events, instance->submitted - program->answered,
			      instance->syncs - program->synced, instance->candidate.epoch,
			      instance->timer_ns != 0, instance->feed.phase, instance->saver.phase);
	}
}

static void settle(void)
{
	run->is_quiet = true;
	for (uint32_t step = 0; step < 6000 && !has_settled(); step++)
		story_run(run->story, 10 * STORY_MS);
	if (!has_settled()) {
		print_programs();
		sim_fail(world, 47, "the instances do not settle");
	}
	run->is_quiet = false;
	for (uint32_t id = 1; id <= INSTANCES; id++)
		sim_client_wake(world, id, world->now_ns);
}

static void await_events(uint64_t count)
{
	uint64_t goal = run->events + count;

	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 120 * STORY_SECOND, run->events >= goal);
}

static void confirm_upgrade(void)
{
	run->story->plan.level = WIRE_LEVEL_NEWEST;
	for (qr_node node = 1; node <= 3; node++)
		world->nodes[node].published.level.confirmed = WIRE_LEVEL_NEWEST;
}

static void run_faults(uint32_t count)
{
	for (uint32_t f = 0; f < count; f++) {
		inject_fault();
		story_run(run->story, sim_between(world, 1, 2500) * STORY_MS);
	}
}

static void instances_agree_through_faults(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
		const struct sim_log *commands;

		(void)begin(seed);
		commands = &world->oracle.logs[COMMANDS_GROUP];
		await_events(20);
		run_faults(10);
		confirm_upgrade();
		run_faults(15);
		story_run(run->story, 8 * STORY_SECOND);
		settle();
		restart(1); /* A new instance needs a snapshot, and the commands after it. */
		await_events(100);
		settle();
		assert_true(commands->cutoff != 0 &&
			    world->oracle.logs[COMMANDS_GROUP + 1].cutoff != 0);
		end(run);
	}
	print_message("# %" PRIu64 " saves, %" PRIu64 " loads, %" PRIu64 " reloads, %" PRIu64
		      " aborted loads, %" PRIu64 " duplicates, %" PRIu64 " failures, %" PRIu64
		      " timers, %" PRIu64 " elections, %" PRIu64 " syncs\n",
		      seen.saves, seen.loads, seen.reloads, seen.aborted_loads, seen.duplicates,
		      seen.failures, seen.timers, seen.elections, seen.syncs);
	assert_true(seed_count < 8 ||
		    (seen.aborted_loads != 0 && seen.reloads != 0 && seen.failures != 0));
	assert_true(seen.duplicates != 0 && seen.timers != 0);
}

/** The machine takes version 2 under load, and new instances load snapshots of both versions. */
static void no_request_applies_twice_within_its_time(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + (seed_count + 3) / 4; seed++) {
		begin(seed)->has_requests = true;
		for (uint32_t id = 1; id <= INSTANCES; id++)
			restart(id);
		await_events(500);
		run_faults(3);
		for (uint32_t id = 1; id <= INSTANCES; id++) {
			assert_true(run->programs[id].instance == NULL ||
				    run->programs[id].instance->version == 1);
		}
		confirm_upgrade();
		run_faults(12);
		story_run(run->story, 12 * STORY_SECOND);
		settle();
		restart(1);
		await_events(100);
		settle();
		assert_int_equal(run->programs[1].instance->feed.head.version, 2);
		end(run);
	}
	print_message("# %" PRIu64 " conflicts, %" PRIu64 " refusals, %" PRIu64 " forgotten\n",
		      seen.conflicts, seen.refusals, seen.forgotten);
	assert_true(seen.conflicts != 0 && seen.refusals != 0 && seen.forgotten != 0);
}

/** The same seed repeats a world, so a second run up to the backup's time is that backup. */
static void restore_under_an_instance(uint64_t new_events)
{
	struct run *lost = begin(5);
	struct sim_client *survivor = &world->clients[1];
	struct program swapped;
	uint8_t *memory;
	qr_ns lost_ns;

	await_events(40);
	await_events(40);
	settle();
	lost_ns = world->now_ns;
	(void)begin(5);
	await_events(40);
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	(void)story_fault(run->story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL},
			  2 * STORY_SECOND);
	run->is_quiet = true;
	story_run(run->story, lost_ns + 2 * STORY_SECOND - world->now_ns);
	settle();
	await_events(new_events);
	settle();

	swapped = run->programs[1];
	run->programs[1] = lost->programs[1];
	lost->programs[1] = swapped;
	run->programs[1].instance->config.publisher.context = &run->programs[1];
	run->programs[1].transactor.active = NULL;
	for (uint32_t p = 0; p < 3; p++)
		run->programs[1].participants[p]->transactor = &run->programs[1].transactor;
	memory = world->clients[1].memory;
	world->clients[1].memory = survivor->memory;
	world->clients[1].machine = survivor->machine;
	survivor->memory = memory;
	run->is_quiet = run->expects_ends = true;
	sim_client_wake(world, 1, world->now_ns);
	STORY_AWAIT_IN(run->story, STORY_MS, 3 * STORY_SECOND,
		       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CONFLICT);
	assert_int_equal(run->programs[1].state->events, lost->events);
	end(run);
	end(lost);
}

static void an_instance_ends_after_a_restore_has_shortened_its_log(void **state)
{
	(void)state;
	restore_under_an_instance(0);
}

static void an_instance_ends_after_a_restore_has_replaced_its_commands(void **state)
{
	(void)state;
	restore_under_an_instance(70);
}

static bool have_all_ended(void)
{
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		if (run->programs[id].instance->end.error != QR_CONFLICT)
			return false;
	}
	return true;
}

/** The instances remember a history in which their last outputs were published. */
static void instances_end_after_a_restore_has_taken_back_only_outputs(void **state)
{
	(void)state;
	(void)begin(8);
	await_events(10);
	settle();
	run->refuses_outputs = true;
	await_events(10);
	run->is_quiet = run->expects_ends = true;
	story_run(run->story, STORY_SECOND);
	assert_true(run->outputs > run->outputs_read);
	(void)story_fault(run->story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL},
			  3 * STORY_SECOND);
	story_run(run->story, 2 * STORY_SECOND);
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		struct dp_instance *instance = run->programs[id].instance;

		instance->outbox.published = instance->applied;
		dp_fifo_clear(&instance->outbox.outputs);
		dp_instance_request_snapshot(instance);
	}
	run->refuses_outputs = false;
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND, have_all_ended());
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	settle();
	end(run);
}

static void on_catalog(void *context, const struct dp_answer *answer)
{
	*(struct wire_cursor_reply *)context = answer->cursor;
}

static struct wire_cursor_reply ask_catalog(struct wire_cursor request)
{
	struct wire_cursor_reply reply = {0};
	const struct dp_question question = {.group = COMMANDS_GROUP,
					     .replicas = sim_all_nodes(world),
					     .timeout_ns = TIMEOUT_NS,
					     .on_answer = on_catalog,
					     .context = &reply};

	memcpy(request.name, WIRE_MACHINE_CURSOR, sizeof(WIRE_MACHINE_CURSOR));
	assert_int_equal(dp_client_ask_cursor(world->clients[READER].machine, &question, &request),
			 QR_OK);
	sim_client_wake(world, READER, world->now_ns);
	STORY_AWAIT(run->story, reply.applied != 0);
	return reply;
}

/** A restore may keep a catalog without the chunks of its latest snapshot, or with other chunks. */
static void a_torn_snapshot_gives_way_to_the_previous_one(void **state)
{
	(void)state;
	for (uint32_t way = 0; way < 3; way++) {
		struct wire_cursor_reply reply;
		struct dp_catalog catalog;

		(void)begin(6);
		STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
		run->is_quiet = true;
		story_run(run->story, 5 * STORY_SECOND);
		reply = ask_catalog((struct wire_cursor){0});
		assert_int_equal(dp_catalog_decode(&reply.cursor.note, &catalog), QR_OK);
		if (way == 0) {
			catalog.latest.id += 2;
		} else {
			catalog.latest.count = world->oracle.logs[COMMANDS_GROUP + 1].record_count -
					       catalog.latest.first + way;
		}
		(void)ask_catalog((struct wire_cursor){.op = WIRE_CURSOR_SET,
						       .seen = reply.applied,
						       .note = dp_catalog_encode(&catalog)});
		restart(1);
		settle();
		assert_int_equal(run->programs[1].instance->feed.snapshot.id, catalog.previous.id);
		await_events(1500);
		restart(2);
		settle();
		end(run);
	}
}

static void no_snapshot_replaces_commands_with_unpublished_outputs(void **state)
{
	(void)state;
	(void)begin(8);
	await_events(10);
	settle();
	run->refuses_outputs = true;
	story_run(run->story, STORY_SECOND);
	assert_true(run->outputs > run->outputs_read);
	dp_instance_request_snapshot(run->programs[1].instance);
	story_run(run->story, 15 * STORY_SECOND);
	assert_true(world->oracle.logs[COMMANDS_GROUP + 1].record_count != 0);
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	run->refuses_outputs = false;
	settle();
	end(run);
}

static void a_differing_digest_names_its_offset(void **state)
{
	struct program *program;
	qr_offset applied;

	(void)state;
	(void)begin(7);
	await_events(50);
	settle();
	program = &run->programs[run->programs[1].instance->candidate.epoch != 0 ? 2 : 1];
	program->differs = run->expects_ends = true;
	program->submit_ns = 0;
	story_run(run->story, 0);
	applied = program->instance->applied;
	STORY_AWAIT_IN(run->story, STORY_MS, STORY_SECOND, program->instance->end.error != QR_OK);
	assert_int_equal(program->instance->end.error, QR_CORRUPT);
	assert_in_range(program->instance->end.offset, applied, applied + 1);
	await_events(50);
	end(run);
}

static struct dp_catalog read_catalog(void)
{
	const struct wire_cursor_reply reply = ask_catalog((struct wire_cursor){0});
	struct dp_catalog catalog;

	assert_int_equal(dp_catalog_decode(&reply.cursor.note, &catalog), QR_OK);
	return catalog;
}

static uint64_t snapshot_offset(void)
{
	return read_catalog().latest.offset;
}

/** Let the instances try to save, until they have written so many more chunks. */
static void attempt_saves(uint64_t count, bool has_faults)
{
	const struct sim_log *chunks = &world->oracle.logs[COMMANDS_GROUP + 1];
	uint64_t goal = chunks->record_count + count;

	for (uint32_t step = 0; chunks->record_count < goal; step++) {
		REQUIRE(step < 2000);
		for (uint32_t id = 1; id <= INSTANCES; id++) {
			if (run->programs[id].instance != NULL)
				dp_instance_request_snapshot(run->programs[id].instance);
			sim_client_wake(world, id, world->now_ns);
		}
		if (has_faults && sim_percent(world, 25))
			inject_fault();
		story_run(run->story, sim_between(world, 1, 500) * STORY_MS);
	}
}

/** With no listed snapshot, with one, and with two. New instances then load the moved ones. */
static void dead_chunks_stay_bounded(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + (seed_count + 3) / 4; seed++) {
		const struct sim_log *chunks;

		begin(seed)->abandons_saves = true;
		chunks = &world->oracle.logs[COMMANDS_GROUP + 1];
		for (uint32_t round = 0; round < 3; round++) {
			struct dp_catalog before, after;

			await_events(20);
			before = read_catalog();
			attempt_saves(50, true);
			story_run(run->story, 8 * STORY_SECOND);
			attempt_saves(50, false);
			settle();
			after = read_catalog();
			REQUIRE(chunks->record_count - chunks->cutoff <= 6 * SNAPSHOT_CHUNKS_MAX);
			REQUIRE(after.latest.offset == before.latest.offset &&
				after.previous.offset == before.previous.offset);
			REQUIRE(after.latest.first >= chunks->cutoff &&
				after.previous.first >= chunks->cutoff);
			run->unloadable = after.previous.id != 0 ? after.latest.offset : 0;
			restart(1);
			settle();
			for (uint32_t id = 2; id <= INSTANCES; id++)
				restart(id);
			settle();
			attempt_saves(50, false); /* by instances that cannot load the latest */
			REQUIRE(chunks->record_count - chunks->cutoff <= 6 * SNAPSHOT_CHUNKS_MAX);
			run->unloadable = 0;
			restart(2);
			settle();
			run->abandons_saves = false;
			for (uint32_t step = 0; snapshot_offset() == after.latest.offset; step++) {
				REQUIRE(step < 100);
				attempt_saves(1, false);
			}
			run->abandons_saves = true;
			story_run(run->story, 2 * STORY_SECOND); /* for a save that is complete */
		}
		end(run);
	}
}

static void a_failed_load_gets_the_previous_snapshot(void **state)
{
	struct dp_catalog catalog;
	uint64_t failures;

	(void)state;
	(void)begin(6);
	STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
	run->abandons_saves = true;
	story_run(run->story, 2 * STORY_SECOND);
	settle();
	catalog = read_catalog();
	run->unloadable = catalog.latest.offset;
	failures = seen.failures;
	restart(1);
	await_events(50);
	settle();
	assert_int_equal(run->programs[1].instance->warnings[DP_LOADING].error, QR_ABORTED);
	assert_int_equal(seen.failures, failures);

	run->unloadable = catalog.previous.offset;
	run->expects_ends = true;
	restart(1);
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND,
		       run->programs[1].instance != NULL &&
			       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CORRUPT);
	end(run);
}

static void a_program_without_digests_replaces_no_state(void **state)
{
	const struct dp_instance *foreigner;

	(void)state;
	(void)begin(9);
	confirm_upgrade();
	await_events(50);
	run->foreigner = 3;
	restart(3);
	await_events(600);
	restart(1);
	restart(2);
	await_events(600);
	foreigner = run->programs[3].instance;
	assert_int_equal(foreigner->warnings[DP_CHECKING].error, QR_CONFIG);
	assert_int_equal(foreigner->candidate.campaign.op, WIRE_CAMPAIGN_OBSERVE);

	/* Only the snapshot tells a new instance of the digests. */
	run->foreigner = 0;
	restart(3);
	settle();
	run->is_quiet = true;
	story_run(run->story, STORY_SECOND);
	for (uint32_t attempt = 0; attempt < 3; attempt++) { /* The program abandons some saves. */
		dp_instance_request_snapshot(run->programs[1].instance);
		sim_client_wake(world, 1, world->now_ns);
		story_run(run->story, 5 * STORY_SECOND);
	}
	assert_int_equal(snapshot_offset(), run->programs[1].instance->applied);
	run->foreigner = 3;
	restart(3);
	story_run(run->story, STORY_SECOND);
	assert_int_equal(run->programs[3].instance->candidate.campaign.op, WIRE_CAMPAIGN_OBSERVE);
	run->programs[1].stalled_until_ns = run->programs[2].stalled_until_ns = UINT64_MAX;
	for (uint32_t attempt = 0; attempt < 2;
	     attempt++) { /* The first may only open a session. */
		submit(&run->programs[3]);
		story_run(run->story, STORY_SECOND);
	}
	story_run(run->story, 3 * STORY_SECOND);
	foreigner = run->programs[3].instance;
	assert_true(foreigner->applied > snapshot_offset());
	assert_int_equal(foreigner->agreement, DP_UNCOMPARED);
	end(run);
}

static void a_wrong_load_ends_its_instance(void **state)
{
	(void)state;
	(void)begin(9);
	confirm_upgrade();
	STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
	settle();
	run->loads_wrongly = run->expects_ends = true;
	restart(1);
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND,
		       run->programs[1].instance != NULL &&
			       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CORRUPT);
	assert_int_equal(run->programs[1].instance->end.activity, DP_CHECKING_LOAD);
	run->ignores_digests = true;
	restart(1);
	settle();
	end(run);
}

/** While no instance confirms digests, nothing is listed, until all instances ignore them. */
static void an_unconfirmed_snapshot_is_not_listed(void **state)
{
	uint64_t listed;

	(void)state;
	(void)begin(10);
	confirm_upgrade();
	await_events(20);
	settle();
	for (uint32_t id = 1; id <= INSTANCES; id++)
		run->programs[id].instance->config.is_candidate = false;
	await_events(10);
	run->is_quiet = true;
	story_run(run->story, STORY_SECOND);
	listed = snapshot_offset();
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		/* Unpublished outputs would hold the listing back too. */
		dp_fifo_clear(&run->programs[id].instance->outbox.outputs);
		dp_instance_request_snapshot(run->programs[id].instance);
		sim_client_wake(world, id, world->now_ns);
	}
	story_run(run->story, 15 * STORY_SECOND);
	assert_true(world->oracle.logs[COMMANDS_GROUP + 1].record_count != 0);
	assert_int_equal(snapshot_offset(), listed);

	run->ignores_digests = true;
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	settle();
	await_events(1000);
	story_run(run->story, 12 * STORY_SECOND); /* the dead saver's lease */
	settle();
	assert_true(snapshot_offset() > listed);
	end(run);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(instances_agree_through_faults),
		cmocka_unit_test(no_request_applies_twice_within_its_time),
		cmocka_unit_test(an_instance_ends_after_a_restore_has_shortened_its_log),
		cmocka_unit_test(an_instance_ends_after_a_restore_has_replaced_its_commands),
		cmocka_unit_test(instances_end_after_a_restore_has_taken_back_only_outputs),
		cmocka_unit_test(a_torn_snapshot_gives_way_to_the_previous_one),
		cmocka_unit_test(no_snapshot_replaces_commands_with_unpublished_outputs),
		cmocka_unit_test(a_differing_digest_names_its_offset),
		cmocka_unit_test(dead_chunks_stay_bounded),
		cmocka_unit_test(a_failed_load_gets_the_previous_snapshot),
		cmocka_unit_test(a_program_without_digests_replaces_no_state),
		cmocka_unit_test(a_wrong_load_ends_its_instance),
		cmocka_unit_test(an_unconfirmed_snapshot_is_not_listed),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests_name("sim/machines", tests, NULL, NULL);
}
