/*
 * Relayed transactions that pass committed ones, while nodes crash and a participant is absent.
 *
 * The test takes a gateway's steps, and leaves most marks to the nodes' resolvers. Each mark must
 * agree with the producer's choice, and neither a cursor nor the home's memo may go back.
 *
 * A wide transaction also lists phantoms, for which a group without parts answers.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "tests/sim/story.h"

#define SEEDS 8u
#define TRANSACTIONS 40u
#define TRANSACTOR 7u
#define CLIENT 1u
#define HOME 1u
#define GROUPS 4u
#define STAND_IN (GROUPS + 1)
#define FIRST_PHANTOM 100u
#define MINUTE (60 * STORY_SECOND)
#define ENDINGS 4u /* The member of transaction t is t * ENDINGS. */

static struct transaction {
	struct wire_transaction_id id;
	bool commits;
	bool awaits_mark[GROUPS + 1];
	uint64_t memo;
} transactions[TRANSACTIONS + 1];
static qr_offset cursors[GROUPS + 1];
static struct story *story;
static struct sim_world *world;
static qr_group absent;
static bool isolates_leader; /* at the next step that the home's leader gets */
static struct dp_answer answer;
static bool is_answered;
static uint32_t timeout_ms = WIRE_OPEN_MAX_MS;
static uint32_t wide_percent;
static uint32_t widest;	 /* the longest list that the home has had */
static uint32_t deepest; /* the most parts that the home has held at once */

/* ---- what the nodes and the oracle call; the linker dictates the names ---- */

__typeof__(dp_steps_request) serve_step __asm__("__real_dp_steps_request");
__typeof__(dp_steps_request) filter_step __asm__("__wrap_dp_steps_request");
__typeof__(dp_client_ask_step) ask_step __asm__("__real_dp_client_ask_step");
__typeof__(dp_client_ask_step) redirect_step __asm__("__wrap_dp_client_ask_step");
void check_chunk(struct sim_world *checked, qr_group group, const struct store_chunk *chunk,
		 struct qr_reader *body) __asm__("__wrap_sim_verdicts_chunk");
bool check_cursor(struct sim_world *checked, qr_group group,
		  struct qr_reader payload) __asm__("__wrap_sim_verdicts_cursor");

void filter_step(struct dp_core *core, struct dp_group *group, struct wire_step step,
		 struct dp_address from)
{
	if (group->config.group == HOME && group->partition->transactions.count > deepest)
		deepest = group->partition->transactions.count;
	if (isolates_leader && group->config.group == HOME && dp_group_is_leader(group)) {
		isolates_leader = false;
		(void)story_fault(
			story,
			(struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = core->config.node},
			MINUTE);
	}
	if (group->config.group != absent)
		serve_step(core, group, step, from);
}

enum qr_error redirect_step(struct dp_client *client, const struct dp_question *question,
			    const struct wire_step *step)
{
	struct dp_question redirected = *question;

	if (question->group >= FIRST_PHANTOM)
		redirected.group = STAND_IN;
	return ask_step(client, &redirected, step);
}

void check_chunk(struct sim_world *checked, qr_group group, const struct store_chunk *chunk,
		 struct qr_reader *body)
{
	bool commits = chunk->effect == STORE_EFFECT_COMMIT;
	struct wire_part header;

	assert_int_equal(wire_next_part(body, &header), QR_OK);
	if (!commits && chunk->effect != STORE_EFFECT_ABORT)
		return;
	for (uint32_t t = 1; t <= TRANSACTIONS; t++) {
		if (transactions[t].id.number != header.id.number)
			continue;
		if (transactions[t].commits != commits) {
			sim_fail(checked, 31, "group %u has a wrong mark of transaction %u", group,
				 t);
		}
		transactions[t].awaits_mark[group] = false;
	}
}

/* Transaction t claims the offset t. */
bool check_cursor(struct sim_world *checked, qr_group group, struct qr_reader payload)
{
	qr_offset offset;

	(void)qr_slot_read(&payload);
	offset = qr_cursor_read(&payload).offset;
	if (offset < cursors[group] || !transactions[offset].commits)
		sim_fail(checked, 36, "group %u moves its cursor to %u", group, (unsigned)offset);
	cursors[group] = offset;
	return true;
}

/* ---- the gateway ---- */

static void on_answer(void *context, const struct dp_answer *given)
{
	*(bool *)context = true;
	answer = *given;
}

static void maybe_crash(void)
{
	static const enum sim_fault_kind kinds[] = {SIM_FAULT_KILL, SIM_FAULT_POWER,
						    SIM_FAULT_POWER_ALL, SIM_FAULT_PAUSE};
	struct sim_fault fault = {.kind = kinds[sim_between(world, 0, 3)]};

	fault.a = (uint8_t)sim_between(world, 1, 3);
	story_run(story, sim_between(world, 0, STORY_MS));
	if (sim_percent(world, 6))
		(void)story_fault(story, fault, sim_between(world, 100, 1500) * STORY_MS);
}

/** Returns true if `answer` has the step's result. */
static bool try_step(qr_group group, const struct wire_step *step)
{
	const struct dp_question question = {.group = group,
					     .timeout_ns = 2 * STORY_SECOND,
					     .on_answer = on_answer,
					     .context = &is_answered};

	is_answered = false;
	if (dp_client_ask_step(world->clients[CLIENT].machine, &question, step) != QR_OK)
		return false;
	sim_client_wake(world, CLIENT, world->now_ns);
	maybe_crash();
	STORY_AWAIT(story, is_answered);
	return answer.error == QR_OK;
}

static void ask(qr_group group, struct wire_step step)
{
	step.subject = WIRE_RELAYED_SUBJECT;
	STORY_AWAIT(story, try_step(group, &step));
}

static void join(qr_group group, struct wire_part header, uint64_t memo)
{
	uint8_t bytes[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	header.expected = WIRE_ANY_OFFSET;
	wire_put_part(&writer, &header);
	ask(group, (struct wire_step){.op = WIRE_STEP_JOIN,
				      .id = header.id,
				      .memo = memo,
				      .header = {bytes, qr_writer_size(&writer)}});
}

static void begin(uint64_t t, struct qr_span participants)
{
	join(HOME,
	     (struct wire_part){{HOME, TRANSACTOR, WIRE_ANY_NUMBER},
				.is_first = true,
				.timeout_ms = timeout_ms,
				.holder = {"@kafka", .member = t * ENDINGS},
				.participants = participants},
	     transactions[t - 1].memo);
}

/** Begin the transaction with up to three pages of phantoms. Neighbouring joins overlap. */
static void list_phantoms(uint32_t t)
{
	uint64_t count = sim_between(world, WIRE_PAGE_GROUPS - 3, 3 * (uint64_t)WIRE_PAGE_GROUPS);

	for (uint32_t first = 0; first < count; first += 100) {
		uint8_t listed[128 * sizeof(qr_group)];
		struct qr_writer writer = qr_writer_over(listed, sizeof(listed));

		for (uint32_t g = first; g < qr_earlier(first + 128, count); g++)
			qr_write_u32(&writer, FIRST_PHANTOM + g);
		begin(t, (struct qr_span){listed, qr_writer_size(&writer)});
	}
	assert_int_equal(answer.step.listed_count, count > WIRE_PAGE_GROUPS ? count : 0);
	assert_int_equal(answer.step.has_joined, count > WIRE_PAGE_GROUPS);
	widest = (uint32_t)qr_later(widest, count);
}

/* A listed participant may get no part, so several transactions can wait for the absent one. */
static void open_parts(uint32_t t)
{
	struct transaction *transaction = &transactions[t];
	uint8_t listed[GROUPS * sizeof(qr_group)];
	struct qr_writer writer = qr_writer_over(listed, sizeof(listed));

	for (qr_group group = HOME + 1; group <= GROUPS; group++) {
		if (sim_percent(world, 40))
			continue;
		qr_write_u32(&writer, group);
		transaction->awaits_mark[group] = group != absent;
	}
	if (wide_percent != 0 && sim_percent(world, wide_percent))
		list_phantoms(t);
	begin(t, (struct qr_span){listed, qr_writer_size(&writer)});
	assert_int_equal(answer.step.state, WIRE_TRANSACTION_OPEN);
	transaction->id = (struct wire_transaction_id){HOME, TRANSACTOR, answer.step.number};
	for (qr_group group = HOME + 1; group <= GROUPS; group++) {
		struct wire_part header = {.id = transaction->id};

		if (!transaction->awaits_mark[group])
			continue;
		if (sim_percent(world, 80))
			header.offset = (struct wire_claim){"g", .member = 1, .until = t};
		join(group, header, WIRE_ANY_OFFSET);
		assert_int_equal(answer.step.state, WIRE_TRANSACTION_OPEN);
	}
}

static void end(uint32_t t)
{
	static const enum wire_step_op ops[] = {[WIRE_ENDING_EXPIRED] = WIRE_STEP_ABORT,
						[WIRE_ENDING_WITHDRAWN] = WIRE_STEP_WITHDRAW,
						[WIRE_ENDING_COMMITTED] = WIRE_STEP_COMMIT};
	uint64_t ending = qr_earlier(sim_between(world, 0, 6), WIRE_ENDING_COMMITTED);
	struct transaction *transaction = &transactions[t];
	struct wire_step step = {.op = ops[ending], .id = transaction->id};

	transaction->commits = ending == WIRE_ENDING_COMMITTED;
	transaction->memo = (uint64_t)t * ENDINGS + ending;
	ask(HOME, step);
	step.op = transaction->commits ? WIRE_STEP_FINISH : WIRE_STEP_ABORT;
	for (qr_group group = HOME + 1; group <= GROUPS; group++) {
		if (group != absent && sim_percent(world, 30))
			ask(group, step);
	}
}

/** A fenced producer repeats the join of some transaction up to t. */
static void check_fence(uint32_t t)
{
	begin(sim_between(world, 1, t), (struct qr_span){0});
	assert_int_not_equal(answer.step.state, WIRE_TRANSACTION_OPEN);
	assert_int_equal(answer.step.memo + (answer.step.number != 0 ? WIRE_ENDING_COMMITTED : 0),
			 transactions[t].memo);
}

/* ---- worlds ---- */

static bool are_all_marked(void)
{
	for (uint32_t t = 1; t <= TRANSACTIONS; t++) {
		if (memchr(transactions[t].awaits_mark, true, GROUPS + 1) != NULL)
			return false;
	}
	return true;
}

static void begin_world(uint64_t seed)
{
	memset(transactions, 0, sizeof(transactions));
	memset(cursors, 0, sizeof(cursors));
	story = story_create(seed, 3);
	world = &story->world;
	story->plan.group_count = wide_percent != 0 ? STAND_IN : GROUPS;
	story->plan.appends_per_second = 40;
	if (timeout_ms >
	    WIRE_OPEN_MAX_MS) /* Simulated nodes compare clocks only for a retention. */
		story->plan.retention_ns = 60 * MINUTE;
	story_begin(story);
}

static void run_world(uint64_t seed)
{
	begin_world(seed);
	for (uint32_t t = 1; t <= TRANSACTIONS; t++) {
		open_parts(t);
		if (sim_percent(world, 25))
			absent = (qr_group)sim_between(world, HOME + 1, GROUPS + 1) % STAND_IN;
		end(t);
		if (sim_percent(world, 20))
			story_run(story, 3 * STORY_SECOND);
		check_fence(t);
	}
	absent = 0;
	STORY_AWAIT(story, are_all_marked());
	STORY_AWAIT_IN(story, STORY_SECOND, 60 * STORY_SECOND,
		       (check_fence(TRANSACTIONS), answer.step.number == 0));
	story_end(story);
}

static void passed_transactions_end_as_their_producer_chose(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run_world(seed);
	print_message("# the home held up to %u parts\n", deepest);
	assert_true(deepest >= 3);
}

static void wide_transactions_end_as_their_producer_chose(void **state)
{
	(void)state;
	wide_percent = 15;
	for (uint64_t seed = 1; seed <= 3; seed++)
		run_world(seed);
	wide_percent = 0;
	assert_true(widest > 2 * WIRE_PAGE_GROUPS);
}

/* A leader that counted the timeout anew would end the transaction after 26 minutes. */
static void a_long_timeout_continues_at_the_next_leader(void **state)
{
	qr_ns opened_ns;

	(void)state;
	timeout_ms = 20 * 60000;
	begin_world(1);
	world->quiet = true;
	opened_ns = world->now_ns;
	while (are_all_marked())
		open_parts(1);
	story_run(story, 6 * MINUTE);
	(void)story_fault(story,
			  (struct sim_fault){.kind = SIM_FAULT_KILL, .a = story_leader(story)},
			  10 * STORY_SECOND);
	story_run(story, opened_ns + 20 * MINUTE - world->now_ns);
	assert_false(are_all_marked());
	STORY_AWAIT_IN(story, STORY_SECOND, 2 * MINUTE, are_all_marked());
	timeout_ms = WIRE_OPEN_MAX_MS;
	world->quiet = false;
	story_end(story);
}

static void an_isolated_leader_confirms_no_mark_and_frees_its_slot(void **state)
{
	const struct dp_core *core;
	qr_node leader;

	(void)state;
	begin_world(1);
	world->quiet = true;
	begin(1, (struct qr_span){0});
	transactions[1].id = (struct wire_transaction_id){HOME, TRANSACTOR, answer.step.number};
	transactions[1].commits = true;
	leader = story_leader(story);
	core = world->nodes[leader].core;
	isolates_leader = true;
	ask(HOME, (struct wire_step){.op = WIRE_STEP_COMMIT, .id = transactions[1].id});
	assert_int_not_equal(answer.from, leader);
	assert_int_equal(answer.step.state, WIRE_TRANSACTION_COMMITTED);
	story_run(story, 10 * STORY_SECOND);
	for (uint32_t t = 0; t < DP_TAILS_MAX; t++)
		assert_false(core->clients.tails[t].used && core->clients.tails[t].written != 0);
	world->quiet = false;
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(passed_transactions_end_as_their_producer_chose),
		cmocka_unit_test(wide_transactions_end_as_their_producer_chose),
		cmocka_unit_test(a_long_timeout_continues_at_the_next_leader),
		cmocka_unit_test(an_isolated_leader_confirms_no_mark_and_frees_its_slot),
	};

	return cmocka_run_group_tests_name("sim/passing", tests, NULL, NULL);
}
