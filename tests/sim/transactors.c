/*
 * A client's transactions follow each other. Each has random participants, records and conditions.
 * Most commit in one round; some pause, stream their records, outlast their timeout or abort. The
 * client also asks for the outcomes of any client's transactions, at any time.
 */
#include "tests/sim/transactors.h"

#include "consensus/base/assert.h"
#include "consensus/wire/idempotency.h"
#include "tests/sim/attributes.h"
#include "tests/sim/verdicts.h"

#define MS ((qr_ns)1000000)
#define KEYS 200u /* fewer than the smallest table keeps */
#define QUESTION_NS (4000 * MS)

void sim_transactor_begin(struct sim_world *world, struct sim_client *client,
			  struct qr_arena *arena)
{
	const struct sim_plan *plan = world->plan;
	struct sim_transactor *transactor = &client->transactor;
	struct dp_transactor_config config = {.timeout_ns = plan->transaction_timeout_ns,
					      .open_timeout_ms = plan->open_timeout_ms,
					      .stream_bytes = plan->stream_bytes};

	transactor->is_running = true;
	dp_transactor_init(&transactor->machine, client->machine, &config);
	for (qr_group group = 0; sim_groups_next(client->groups, &group);) {
		const struct dp_participant_config participant = {
			.group = group,
			.replicas = sim_all_nodes(world),
			.record_max_bytes = plan->record_max_bytes - 1,
			.log_max_bytes = sim_plan_log_max(plan),
			.shares_path = plan->uses_receipts};

		transactor->participants[group] =
			dp_participant_create(arena, &transactor->machine, &participant);
	}
	if (plan->is_scripted)
		return;
	transactor->wants_name = sim_percent(world, 25);
	if (sim_percent(world, 50))
		transactor->pipeline.group = sim_percent(world, 70) ? plan->group_count : 1;
}

/* ---- the steps of a transaction ---- */

static struct sim_part *enlist(struct sim_world *world, struct sim_transactor *transactor,
			       qr_group group)
{
	struct sim_transaction *transaction = sim_verdicts_get(world, transactor->number);
	struct dp_participant *participant = transactor->participants[group];
	const struct sim_log *log = &world->oracle.logs[group];
	struct sim_part *part = &transaction->parts[group];

	if (sim_groups_has(transaction->groups, group))
		return part;
	QR_ASSERT(dp_transactor_enlist(&transactor->machine, participant) == QR_OK);
	transaction->id = transactor->machine.id;
	transaction->groups |= sim_groups_of(group);
	if (!world->plan->is_scripted && sim_percent(world, 10))
		participant->expected = log->record_count;
	participant->fence_epoch = log->is_fenced ? log->epoch : 0;
	part->expected = participant->expected;
	part->fence_epoch = participant->fence_epoch;
	return part;
}

void sim_transactor_open(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;
	struct dp_transactor *machine = &transactor->machine;

	transactor->number = sim_verdicts_begin(world, client->id);
	transactor->was_in_doubt = false;
	dp_transactor_begin(machine, transactor->number * 1000ull);
	QR_ASSERT(machine->id.number == transactor->number);
	if (machine->keeper != NULL) {
		enlist(world, transactor, machine->keeper->config.group)->holder =
			machine->holder.member;
	}
}

void sim_transactor_add(struct sim_world *world, struct sim_client *client, qr_group group,
			uint32_t count)
{
	struct sim_transactor *transactor = &client->transactor;
	struct sim_part *part = enlist(world, transactor, group);
	const struct sim_plan *plan = world->plan;

	if (dp_participant_is_guest(transactor->participants[group]))
		return;
	for (uint32_t r = 0; r < count; r++) {
		uint8_t bytes[65536];
		uint32_t most = sim_percent(world, 1) ? plan->record_max_bytes - 1 : 200;
		uint32_t size_bytes = (uint32_t)sim_between(world, SIM_RECORD_MIN_BYTES, most);
		uint32_t number = sim_oracle_append(world, group, bytes, size_bytes);
		struct wire_record record = {.value = {bytes, size_bytes}};
		struct wire_record_header headers[SIM_HEADERS_MAX];
		enum qr_error error;

		if (sim_plan_compacts(plan) &&
		    size_bytes + SIM_ATTRIBUTES_MAX_BYTES < plan->record_max_bytes)
			record = sim_attributes_add(world, number, record.value, headers);
		error = dp_transactor_add(&transactor->machine, transactor->participants[group],
					  &record);
		if (error != QR_OK) {
			QR_ASSERT(error == QR_AGAIN);
			world->oracle.record_count = number; /* it was never handed over */
			return;
		}
		world->oracle.records[number].transaction = transactor->number;
		if (part->record_count++ == 0)
			part->first_record = number;
	}
}

void sim_transactor_consume(struct sim_world *world, struct sim_transactor *transactor)
{
	const struct sim_pipeline *pipeline = &transactor->pipeline;
	struct sim_part *part = enlist(world, transactor, pipeline->group);

	part->claim = (struct wire_claim){
		.name = SIM_PIPELINE,
		.member = pipeline->member,
		.from = pipeline->offset,
		.until = sim_between(world, pipeline->offset,
				     world->oracle.logs[pipeline->group].record_count)};
	transactor->participants[pipeline->group]->claim = part->claim;
}

/** Most idempotency keys are in use at several clients at a time, and some are much older. */
static void set_key(struct sim_world *world, struct sim_transactor *transactor)
{
	uint64_t newest = transactor->number / 16;
	uint64_t hash = sim_percent(world, 70) ? newest : sim_between(world, 0, newest);

	transactor->machine.key = wire_key_claim(1 + hash % KEYS, sim_percent(world, 20));
	sim_verdicts_get(world, transactor->number)->key = transactor->machine.key;
	(void)enlist(world, transactor, sim_groups_any(world, transactor->groups));
}

static void open_any(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;

	sim_transactor_open(world, client);
	transactor->groups = client->groups;
	transactor->steps_left = (uint32_t)sim_between(world, 1, 4);
	transactor->is_slow = sim_percent(world, 15);
	if (transactor->machine.keeper == NULL && sim_percent(world, 25))
		set_key(world, transactor);
	if (transactor->pipeline.is_held && sim_percent(world, 60))
		sim_transactor_consume(world, transactor);
}

static void step(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;
	struct dp_transactor *machine = &transactor->machine;
	qr_group group = sim_groups_any(world, transactor->groups);

	if (transactor->steps_left == 0 && sim_percent(world, machine->is_streaming ? 25 : 2)) {
		dp_transactor_abort(machine, QR_ABORTED);
		return;
	}
	if (transactor->steps_left == 0) {
		dp_transactor_commit(machine);
		return;
	}
	transactor->steps_left--;
	sim_transactor_add(world, client, group, (uint32_t)sim_between(world, 0, 4));
	if (!transactor->is_slow)
		return;
	if (sim_percent(world, 60))
		(void)dp_transactor_flush(machine);
	if (sim_percent(world, 40) && dp_transactor_pin(machine))
		sim_verdicts_get(world, transactor->number)->is_known = true;
	transactor->step_at_ns =
		world->now_ns + sim_between(world, 1, sim_percent(world, 10) ? 1500 : 60) * MS;
}

/* ---- its result ---- */

static void note_commit(struct sim_world *world, struct sim_transactor *transactor)
{
	const struct sim_transaction *transaction = sim_verdicts_get(world, transactor->number);

	sim_verdicts_told(world, transactor->number, WIRE_TRANSACTION_COMMITTED);
	for (qr_group group = 0; sim_groups_next(transaction->groups, &group);) {
		const struct sim_part *part = &transaction->parts[group];
		qr_offset offset = transactor->participants[group]->first_offset;

		if (offset != WIRE_ANY_OFFSET)
			sim_oracle_acked(world, part->first_record, offset);
		if (part->claim.member != 0)
			transactor->pipeline.offset = part->claim.until;
	}
	world->count.transactions.streamed += transactor->machine.is_streaming;
}

static void note_result(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;
	enum qr_error error = transactor->machine.error;

	transactor->was_in_doubt |= transactor->machine.phase == DP_TRANSACTOR_DOUBTING;
	if (transactor->number == 0 || transactor->machine.phase != DP_TRANSACTOR_IDLE)
		return;
	sim_trace(world, SIM_TRACE_RESULT, client->id, transactor->number, error, 0);
	if (error == QR_OK) {
		note_commit(world, transactor);
	} else if (error != QR_IN_DOUBT) {
		sim_verdicts_told(world, transactor->number, WIRE_TRANSACTION_ABORTED);
	}
	/* A client that has lost a cursor goes on for a while, as if it did not understand. */
	if ((error == QR_FENCED || error == QR_CONFLICT) && sim_percent(world, 40)) {
		transactor->wants_name = transactor->machine.keeper != NULL;
		transactor->pipeline.is_held = false;
	}
	world->count.transactions.results[error]++;
	world->count.transactions.doubts += transactor->was_in_doubt && error != QR_IN_DOUBT;
	transactor->number = 0;
	transactor->step_at_ns = world->now_ns;
	if (sim_percent(world, 50)) {
		transactor->step_at_ns +=
			sim_between(world, 1, qr_later(2ull * world->plan->think_ms, 1)) * MS;
	}
}

/* ---- between transactions ---- */

static void on_cursor(void *context, const struct dp_answer *answer)
{
	struct sim_pipeline *pipeline = context;

	pipeline->is_asking = false;
	if (answer->error != QR_OK)
		return;
	pipeline->seen = answer->cursor.applied;
	pipeline->offset = answer->cursor.cursor.offset;
	pipeline->is_held = answer->cursor.cursor.member == pipeline->member;
	if (pipeline->is_held)
		pipeline->seen = 0;
}

void sim_transactor_claim(struct sim_world *world, struct sim_client *client)
{
	struct sim_pipeline *pipeline = &client->transactor.pipeline;
	const struct dp_question question = {.group = pipeline->group,
					     .replicas = sim_all_nodes(world),
					     .timeout_ns = QUESTION_NS,
					     .on_answer = on_cursor,
					     .context = pipeline};
	struct wire_cursor request = {.op = pipeline->seen != 0 ? WIRE_CURSOR_SET : WIRE_CURSOR_GET,
				      .seen = pipeline->seen,
				      .offset = pipeline->offset,
				      .name = SIM_PIPELINE};

	if (pipeline->seen == 0)
		pipeline->member = qr_prng_next(&world->prng) | 1;
	request.member = pipeline->member;
	pipeline->is_asking = dp_client_ask_cursor(client->machine, &question, &request) == QR_OK;
}

static void begin_next(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;
	const struct sim_pipeline *pipeline = &transactor->pipeline;

	if (pipeline->group != 0 && !pipeline->is_held && !pipeline->is_asking)
		sim_transactor_claim(world, client);
	if (transactor->wants_name) {
		transactor->wants_name = false;
		dp_transactor_take_name(&transactor->machine, transactor->participants[1],
					SIM_TRANSACTOR_NAME);
	} else {
		open_any(world, client);
	}
}

void sim_transactor_ask(struct sim_world *world, struct sim_client *client, uint32_t number)
{
	client->transactor.asked = number;
	dp_resolution_ask(&client->transactor.question, client->machine,
			  &sim_verdicts_get(world, number)->id, QUESTION_NS);
}

/** Secured nodes may refuse a question about another client's transaction. */
static void ask_outcome(struct sim_world *world, struct sim_client *client)
{
	uint32_t count = world->oracle.transaction_count;
	uint32_t back = sim_percent(world, 80) && count > 6 ? 6 : count;
	uint32_t number = (uint32_t)sim_between(world, count - back + 1, count);
	const struct sim_transaction *transaction = sim_verdicts_get(world, number);

	if (number != world->clients[transaction->client].transactor.number ||
	    transaction->is_known)
		sim_transactor_ask(world, client, number);
}

static void note_outcome(struct sim_world *world, struct sim_transactor *transactor)
{
	struct dp_resolution *question = &transactor->question;

	dp_resolution_turn(question);
	if (transactor->asked == 0 || question->phase != DP_RESOLUTION_DONE)
		return;
	if (question->error == QR_OK) {
		sim_verdicts_told(world, transactor->asked, question->state);
		world->count.transactions.outcomes[question->state]++;
	}
	transactor->asked = 0;
}

static bool is_choosing(const struct sim_world *world, const struct sim_transactor *transactor)
{
	return !world->plan->is_scripted &&
	       (transactor->machine.phase == DP_TRANSACTOR_OPEN ||
		(transactor->machine.phase == DP_TRANSACTOR_IDLE && transactor->number == 0));
}

qr_ns sim_transactor_turn(struct sim_world *world, struct sim_client *client)
{
	struct sim_transactor *transactor = &client->transactor;
	struct dp_transactor *machine = &transactor->machine;
	qr_ns next_ns;

	dp_transactor_turn(machine, world->now_ns);
	note_result(world, client);
	while (is_choosing(world, transactor) && world->now_ns >= transactor->step_at_ns) {
		if (transactor->number == 0) {
			begin_next(world, client);
		} else {
			step(world, client);
		}
	}
	dp_transactor_turn(machine, world->now_ns);
	note_result(world, client);
	if (!world->plan->is_scripted && transactor->asked == 0 &&
	    world->oracle.transaction_count != 0 && sim_percent(world, 3))
		ask_outcome(world, client);
	note_outcome(world, transactor);
	next_ns = qr_earlier(machine->due_ns, dp_resolution_deadline(&transactor->question));
	return is_choosing(world, transactor) ? qr_earlier(next_ns, transactor->step_at_ns)
					      : next_ns;
}

bool sim_transactor_dies(struct sim_world *world, const struct sim_client *client)
{
	bool dies = client->transactor.is_running && !world->calm &&
		    sim_between(world, 0, 999) < world->plan->death_permille;

	world->count.transactions.deaths += dies;
	return dies;
}
