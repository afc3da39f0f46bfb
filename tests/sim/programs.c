/* The program of machines.h, and its checks. Owns an instance and its transactor. */
#include "dataplane/client/protocol/internal.h"
#include "tests/sim/machines.h"
#include "tests/sim/memory.h"

#include <stdio.h>
#include <stdlib.h>

static size_t image_bytes(const struct state *state)
{
	return sizeof(*state) + state->hash % 60000;
}

size_t result_bytes(const struct result *result)
{
	return sizeof(*result) +
	       result->hash / 64 %
		       (result->hash % 16 == 0 ? RESULT_MAX_BYTES - sizeof(*result) : 50);
}

/* ---- outputs ---- */

static enum qr_error transact(struct program *program, uint32_t participant)
{
	struct dp_transactor *transactor = &program->transactor;

	if (!program->is_transacting) {
		dp_transactor_begin(transactor, world->now_ns);
		program->sent_count = 0;
	}
	program->is_transacting = transactor->phase != DP_TRANSACTOR_IDLE;
	if (!program->is_transacting)
		return transactor->error != QR_OK ? transactor->error : QR_STALE;
	if (transactor->phase != DP_TRANSACTOR_OPEN)
		return QR_AGAIN;
	return dp_transactor_enlist(transactor, program->participants[participant]);
}

static enum qr_error send_output(void *context, const struct dp_output *output, bool *ret_is_full)
{
	struct program *program = context;
	enum qr_error error = run->refuses_outputs ? QR_NOT_FOUND : transact(program, 0);

	REQUIRE(strcmp(output->log, "outputs") == 0);
	if (error == QR_OK && ret_is_full != NULL && run->is_careless && program->sent_count >= 5) {
		*ret_is_full = true;
		return QR_OK;
	}
	if (error == QR_OK) {
		error = dp_transactor_add(&program->transactor, program->participants[0],
					  &output->record);
	}
	program->sent_count += error == QR_OK;
	return error;
}

static enum qr_error commit_outputs(void *context, const struct wire_claim *claim)
{
	struct program *program = context;
	enum qr_error error = transact(program, 1);

	seen.splits += error == QR_STALE && claim->note.size_bytes != 0;
	if (error != QR_OK)
		return error == QR_STALE ? QR_OK : error;
	program->participants[1]->claim = *claim;
	if (claim->name[0] == '\0')
		REQUIRE(transact(program, 2) == QR_OK);
	dp_transactor_commit(&program->transactor);
	return QR_AGAIN;
}

void read_outputs(void *context, const struct dp_read_batch *batch)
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

struct dp_instance *create_instance(struct qr_arena *arena, struct dp_client *client,
				    struct dp_instance_config config)
{
	struct dp_machine_place places[DP_MACHINE_PARTITIONS];
	struct dp_instance *instance;

	config.candidacy =
		(struct dp_candidate_config){.lease_ms = (uint32_t)sim_between(world, 50, 1000),
					     .timeout_ns = TIMEOUT_NS,
					     .name = "instance"};
	config.snapshot_bytes = 20000;
	config.results_count = 256;
	config.results_bytes = 2 * QUORATE_REPLY_BYTES_MAX;
	config.allocate = malloc;
	config.release = free;
	config.command_max_bytes = 8192;
	config.record_max_bytes = 16384;
	config.outputs_max_bytes = 2048;
	config.senders =
		(struct dp_senders_config){SENDERS, 300, REMEMBER_NS, run->has_requests ? 512 : 64};
	instance = dp_instance_create(arena, client, &config);
	for (qr_group p = 0; p < DP_MACHINE_PARTITIONS; p++)
		places[p] = (struct dp_machine_place){p + 1, sim_all_nodes(world), 0};
	dp_instance_start(instance, places);
	return instance;
}

void start_program(struct program *program, struct sim_client *client)
{
	struct dp_instance_config config = {.is_candidate = true,
					    .program = "sum",
					    .ignores_digests = run->ignores_digests,
					    .version_min = run->version_min,
					    .version_max = run->version_max,
					    .initial_bytes = run->is_careless ? 1u << 16 : 0,
					    .publisher = {send_output, commit_outputs, program}};
	uint8_t *memory = program->memory != NULL ? program->memory
						  : sim_must(aligned_alloc(4096, MEMORY_BYTES));
	struct qr_arena arena;

	*program = (struct program){.memory = memory, .saves_a_copy = sim_percent(world, 50)};
	program->is_foreign = program == &run->programs[run->foreigner];
	if (program->is_foreign && run->foreign_name != NULL) {
		(void)snprintf(config.program, sizeof(config.program), "%s", run->foreign_name);
		config.is_candidate = run->foreigner_campaigns;
	}
	qr_arena_init(&arena, memory, MEMORY_BYTES);
	program->state = qr_arena_take(&arena, sizeof(*program->state), 64);
	program->image = qr_arena_take(&arena, 1u << 16, 64);
	program->instance = create_instance(&arena, client->machine, config);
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
	const struct command *command = event->data;
	bool is_wide = event->kind == QUORATE_EVENT_APPLY && command->trait == WIDE;
	struct state *state = program->state;
	uint8_t value[300] = {0};

	REQUIRE(!program->is_loading && state->events + 1 < 2 * (uint64_t)OFFSETS_MAX);
	REQUIRE(event->version >= program->instance->config.version_min &&
		event->version <= program->instance->config.version_max);
	REQUIRE(state->events == 0 ||
		(event->version != state->version) == (event->kind == QUORATE_EVENT_SWITCH));
	state->version = event->version;
	input ^= state->version << 32;
	state->hash =
		(state->hash ^ input ^ event->time_ns ^ event->offset << 40) * 0x9e3779b97f4a7c15u;
	state->hash ^= state->hash >> 29;
	for (uint64_t o = 0; o < (is_wide ? state->hash % 80 : state->hash % 5 / 2); o++) {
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

/* ---- careless steps ---- */

/** Do what a refusal or a failure must take back. */
static void emit_nonsense(struct program *program)
{
	const struct dp_output output = {"outputs", 0, {.value = {(const uint8_t *)"nonsense", 8}}};

	REQUIRE(dp_instance_emit(program->instance, &output) == QR_OK);
	dp_instance_set_timer(program->instance, 1);
}

/** Returns true if the step fails, or hangs until a later turn. */
static bool is_botched(struct program *program, const struct quorate_event *event)
{
	const struct command *command = event->data;
	enum trait trait = event->kind == QUORATE_EVENT_APPLY ? command->trait : PLAIN;
	bool is_poison = trait >= THROWS || run->throws_always ||
			 (event->kind == QUORATE_EVENT_SWITCH && event->offset % 3 == 0);
	bool is_flaky = run->is_flaky && !run->is_quiet && sim_between(world, 0, 3000) == 0;

	REQUIRE(!program->is_loading);
	program->is_hanging = is_flaky && sim_percent(world, 50);
	if (program->is_hanging) {
		program->stalled_until_ns = world->now_ns + sim_between(world, 1, 7000) * STORY_MS;
		seen.hangs++;
		return true;
	}
	if (!is_poison && !is_flaky)
		return false;
	if (is_poison && dp_record_step(event->offset) > run->poisoned) {
		run->poisoned = dp_record_step(event->offset);
		run->poisoned_ns = world->now_ns;
		seen.failed_switches += event->kind == QUORATE_EVENT_SWITCH;
	}
	emit_nonsense(program);
	program->state->hash++;
	program->is_loading = true;
	program->may_end |= !is_poison || trait == CRASHES;
	if (trait == CRASHES) {
		program->instance->end.error = QR_IO;
	} else {
		dp_instance_fail(program->instance, "careless");
	}
	return true;
}

static void reply_with_state(struct program *program, uint64_t id)
{
	const struct result result = {id, program->state->events, program->state->hash};
	static uint8_t bytes[RESULT_MAX_BYTES];

	REQUIRE(!program->is_loading);
	memset(bytes, (uint8_t)result.hash, result_bytes(&result));
	memcpy(bytes, &result, sizeof(result));
	REQUIRE(dp_instance_reply(program->instance,
				  (struct qr_span){bytes, result_bytes(&result)}) == QR_OK);
}

/* ---- events ---- */

static void reply_with_hash(struct program *program)
{
	REQUIRE(dp_instance_reply(program->instance,
				  (struct qr_span){(uint8_t *)&program->state->hash, 8}) == QR_OK);
}

static void apply(struct program *program, const struct quorate_event *event)
{
	const struct command *command = event->data;
	struct state *state = program->state;
	bool is_first = state->events == run->events;

	REQUIRE(event->size_bytes == sizeof(*command) + command->padding_bytes);
	REQUIRE(event->wants_reply == (command->is_sent || command->is_call));
	/* Only a timer that was set for this very record may be overdue. */
	REQUIRE(state->timer_ns == 0 || state->timer_ns >= event->time_ns);
	if (command->trait == REFUSED) {
		emit_nonsense(program);
		dp_instance_refuse(program->instance, (struct qr_span){event->data, 8});
		REQUIRE(event->ticket == 0 || take_ticket(program, event)->id == command->id);
		return;
	}
	change_state(program, event, command->id);
	if (command->is_call) {
		reply_with_state(program, command->id);
		run->call_events[command->id] = state->events;
	}
	if (run->has_requests) {
		reply_with_hash(program);
		if (is_first)
			note_request(program, event);
	} else if (command->is_sent) {
		REQUIRE(command->id / SENDERS == ++state->sequences[command->id % SENDERS]);
		reply_with_hash(program);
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

static void take_duplicate(struct program *program, const struct quorate_event *event)
{
	const struct command *command = take_ticket(program, event);
	uint64_t reply;

	if (run->has_requests) {
		check_repeated_request(command, event);
		return;
	}
	if (event->error == QR_ABORTED) {
		REQUIRE(run->is_careless && (command->is_sent || run->applied[command->id] == 0));
		run->applied[command->id] |= command->is_sent ? 0 : SKIPPED;
		seen.skips++;
		return;
	}
	REQUIRE(event->error == QR_OK || event->error == QR_STALE);
	REQUIRE(command->is_sent &&
		command->id / SENDERS <= program->state->sequences[command->id % SENDERS]);
	if (event->error == QR_OK)
		memcpy(&reply, event->data, sizeof(reply));
	answer_sender(command, event->error == QR_OK ? &reply : NULL);
	seen.duplicates += event->error == QR_OK;
}

static void take_event(struct program *program, const struct quorate_event *event)
{
	struct state *state = program->state;

	if (dp_instance_is_applying(program->instance) && is_botched(program, event))
		return;
	if (event->kind == QUORATE_EVENT_APPLY) {
		apply(program, event);
	} else if (event->kind == QUORATE_EVENT_TIMER) {
		REQUIRE(state->timer_ns != 0 && state->timer_ns <= event->time_ns);
		state->timer_ns = 0;
		change_state(program, event, 1);
		seen.timers++;
	} else if (event->kind == QUORATE_EVENT_SWITCH) {
		change_state(program, event, 2);
		seen.switches++;
	} else if (event->kind == QUORATE_EVENT_QUERY) {
		reply_with_state(program, *(const uint64_t *)event->data);
	} else if (event->kind == QUORATE_EVENT_DUPLICATE) {
		take_duplicate(program, event);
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
		if (!run->is_quiet && sim_percent(world, run->is_careless ? run->is_flaky : 5)) {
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

	if (program->is_hanging && instance->end.error == QR_OK)
		take_event(program, &instance->event);
	while (!program->is_hanging && (!program->is_saving || save(program)) &&
	       (instance->event.kind != QUORATE_EVENT_LOAD || load(program))) {
		enum qr_error error = dp_instance_next(instance);

		if (error == QR_AGAIN) {
			dp_instance_turn(instance, world->now_ns);
			error = dp_instance_next(instance);
		}
		/* Without its initial state and a snapshot, an instance cannot undo a step. */
		program->may_end |= error == QR_NOT_FOUND &&
				    instance->initial.phase == DP_INITIAL_NONE && run->is_careless;
		program->may_end |= error == QR_UNSUPPORTED &&
				    instance->program_version > instance->config.version_max;
		if (error != QR_OK && error != QR_AGAIN && !run->expects_ends &&
		    !program->may_end) {
			sim_fail(world, 47, "an instance ends with error %d in activity %d", error,
				 instance->end.activity);
		}
		if (error != QR_OK)
			return;
		take_event(program, &instance->event);
	}
}

enum trait choose_trait(void)
{
	uint64_t choice = run->is_careless ? sim_between(world, 0, 999) : UINT64_MAX;

	if (choice < run->poison_per_mille)
		return run->has_operator && sim_percent(world, 20) ? CRASHES : THROWS;
	return choice < 15 ? WIDE : choice < 60 ? REFUSED : PLAIN;
}

void submit(struct program *program)
{
	struct dp_instance *instance = program->instance;
	uint8_t bytes[sizeof(struct command) + 5000] = {0};
	uint64_t sender = sim_between(world, 0, 3 * (uint64_t)SENDERS);
	struct command command = {.id = run->next_id,
				  .padding_bytes = (uint32_t)sim_between(
					  world, 0, sim_percent(world, 2) ? 5000 : 100)};
	struct wire_label label = {.kind = WIRE_LABEL_COMMAND};

	if (run->has_requests) {
		/* Some repeat an earlier request, and a few of those change it. */
		if (sim_percent(world, 30))
			command.id -= sim_between(world, 0, qr_earlier(command.id, 1u << sender));
		command = (struct command){command.id, 1,
					   .padding_bytes = sim_percent(world, 10) ? 8 : 0};
		label = (struct wire_label){
			WIRE_LABEL_SENT, 0, {{command.id * 7919, 7}}, .sequence = 1};
	} else if (sender < SENDERS) {
		label = (struct wire_label){
			WIRE_LABEL_SENT, 0, {{sender, 7}}, .sequence = run->sequences[sender]};
		command.id = SENDERS * label.sequence + sender;
		command.is_sent = 1;
		command.padding_bytes = (uint32_t)(command.id % 100);
	} else {
		command.trait = (uint16_t)choose_trait();
	}
	memcpy(bytes, &command, sizeof(command));
	if (instance->submitted - program->answered < PENDING_MAX && run->next_id < OFFSETS_MAX &&
	    dp_instance_submit(instance, label,
			       (struct qr_span){bytes, sizeof(command) + command.padding_bytes}) ==
		    QR_OK) {
		program->pending[instance->submitted % PENDING_MAX] = command;
		run->next_id++;
	}
	if (instance->syncs.count - program->synced < PENDING_MAX && sim_percent(world, 20))
		program->sync_events[dp_instance_sync(instance) % PENDING_MAX] = run->events;
}

/** Another program on the machine's log keeps no state, and would save that. */
static qr_ns run_foreigner(struct dp_instance *instance)
{
	dp_instance_request_snapshot(instance);
	dp_instance_turn(instance, world->now_ns);
	while (dp_instance_next(instance) == QR_OK)
		REQUIRE(instance->event.kind != QUORATE_EVENT_SAVE);
	REQUIRE(instance->end.error == QR_OK || run->foreigner_campaigns);
	return world->now_ns + 10 * STORY_MS;
}

qr_ns run_program(struct program *program)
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
