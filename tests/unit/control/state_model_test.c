/*
 * Random control logs, applied by several daemons that lag behind each other, take snapshots and
 * start again from them. What must come of each record is worked out by a model, which knows the
 * rules and none of the code: a list of logs, one of operations, one of ids.
 */
#include "tests/unit/control/requests.h"

#include "control/shared/base/heap.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define RECORDS 1900 /* of a run: above CTL_STATE_OUTCOMES_MAX */
#define RUNS 3
#define DAEMONS 4
#define LOGS 8	     /* that the requests know */
#define MARK_EACH 50 /* records: digests are compared there */

/* ---- the model ---- */

struct known_id {
	struct control_request request;
	uint64_t offset;
	bool accepted;
};

struct known_operation {
	uint64_t id;
	bool runs;
	bool cancelled;
	char log[16]; /* a change of members */
	qr_node node; /* a drain */
};

struct known_log {
	qr_group first;
	uint32_t partitions; /* 0: there is no such log */
	uint64_t retention;
};

struct model {
	struct known_log logs[LOGS];
	uint32_t deleted_count;
	struct known_log deleted[RECORDS];
	qr_group next;
	uint32_t operation_count;
	struct known_operation operations[RECORDS];
	uint32_t id_count;
	struct known_id ids[RECORDS];
	qr_nodes draining;
	bool balances;
};

static struct known_log *log_of(struct model *model, const struct control_request *request)
{
	return &model->logs[request->name[4] - 'a'];
}

static bool create(struct model *model, const struct control_request *request)
{
	struct known_log *log = log_of(model, request);

	if (log->partitions != 0)
		return false;
	if (model->next < CTL_STATE_GROUP_FIRST + request->subject)
		model->next = CTL_STATE_GROUP_FIRST + (qr_group)request->subject;
	*log = (struct known_log){model->next, request->partitions, request->amount};
	model->next += request->partitions;
	return true;
}

static bool overlaps(const struct known_log *a, const struct known_log *b)
{
	return a->first < b->first + b->partitions && b->first < a->first + a->partitions;
}

static bool adopt(struct model *model, const struct control_request *request)
{
	const struct known_log back = {CTL_STATE_GROUP_FIRST + (qr_group)request->subject,
				       request->partitions, request->amount};
	struct known_log *log = log_of(model, request);

	if (log->partitions != 0)
		return false;
	for (unsigned i = 0; i < LOGS; i++) {
		if (model->logs[i].partitions != 0 && overlaps(&model->logs[i], &back))
			return false;
	}
	for (uint32_t i = 0; i < model->deleted_count; i++) {
		if (overlaps(&model->deleted[i], &back))
			return false;
	}
	*log = back;
	if (model->next < back.first + back.partitions)
		model->next = back.first + back.partitions;
	return true;
}

static bool drop(struct model *model, const struct control_request *request)
{
	struct known_log *log = log_of(model, request);

	if (log->partitions == 0)
		return false;
	model->deleted[model->deleted_count++] = *log;
	log->partitions = 0;
	for (uint32_t i = 0; i < model->operation_count; i++) {
		if (strcmp(model->operations[i].log, request->name) == 0)
			model->operations[i].runs = false;
	}
	return true;
}

static bool alter(struct model *model, const struct control_request *request)
{
	struct known_log *log = log_of(model, request);

	if (log->partitions == 0)
		return false;
	log->retention = request->amount;
	return true;
}

static bool host(struct model *model, const struct control_request *request)
{
	for (unsigned i = 0; i < LOGS; i++) {
		const struct known_log *log = &model->logs[i];

		if (request->subject >= log->first &&
		    request->subject < (uint64_t)log->first + log->partitions)
			return true;
	}
	return false;
}

/* One operation for a subject. */
static bool start(struct model *model, const struct known_operation *wanted)
{
	for (uint32_t i = 0; i < model->operation_count; i++) {
		const struct known_operation *other = &model->operations[i];

		if (other->runs && other->node == wanted->node &&
		    strcmp(other->log, wanted->log) == 0)
			return false;
	}
	model->operations[model->operation_count++] = *wanted;
	return true;
}

static bool drain(struct model *model, const struct control_request *request, uint64_t offset)
{
	const struct known_operation wanted = {.id = offset, .runs = true, .node = request->node};

	if (!start(model, &wanted))
		return false;
	model->draining |= qr_nodes_of(request->node);
	return true;
}

static bool resume(struct model *model, const struct control_request *request)
{
	model->draining &= ~qr_nodes_of(request->node);
	for (uint32_t i = 0; i < model->operation_count; i++) {
		struct known_operation *operation = &model->operations[i];

		if (operation->runs && operation->node == request->node)
			operation->cancelled = true;
	}
	return true;
}

static bool change(struct model *model, const struct control_request *request, uint64_t offset)
{
	struct known_operation wanted = {.id = offset, .runs = true};

	memcpy(wanted.log, request->name, sizeof(wanted.log));
	return start(model, &wanted);
}

static bool go_on(struct model *model, const struct control_request *request)
{
	for (uint32_t i = 0; i < model->operation_count; i++) {
		struct known_operation *operation = &model->operations[i];

		if (operation->id != request->subject || !operation->runs)
			continue;
		operation->runs = request->type != CONTROL_OPERATION_END;
		operation->cancelled |= request->type == CONTROL_OPERATION_CANCEL;
		return true;
	}
	return false;
}

static bool carry_out(struct model *model, const struct control_request *request, uint64_t offset)
{
	if (request->wrong)
		return false;
	switch (request->type) {
	case CONTROL_LOG_CREATE:
		return create(model, request);
	case CONTROL_LOG_ADOPT:
		return adopt(model, request);
	case CONTROL_LOG_ALTER:
		return alter(model, request);
	case CONTROL_LOG_DELETE:
		return drop(model, request);
	case CONTROL_GROUP_HOST:
		return host(model, request);
	case CONTROL_NODE_DRAIN:
		return drain(model, request, offset);
	case CONTROL_NODE_RESUME:
		return resume(model, request);
	case CONTROL_MEMBER_CHANGE:
		return change(model, request, offset);
	case CONTROL_BALANCE:
		model->balances = request->amount % 2 == 0;
		return true;
	case CONTROL_OPERATION_STEP:
	case CONTROL_OPERATION_END:
	case CONTROL_OPERATION_CANCEL:
		return go_on(model, request);
	case CONTROL_REQUEST_TYPES:
		break;
	}
	return false;
}

static void forget(struct model *model, uint32_t position)
{
	model->id_count--;
	memmove(&model->ids[position], &model->ids[position + 1],
		(model->id_count - position) * sizeof(model->ids[0]));
}

/* Progress is remembered for a while only. */
static void remember(struct model *model, const struct known_id *id)
{
	uint32_t steps = 0;
	uint32_t first = 0;

	for (uint32_t i = model->id_count; i-- > 0;) {
		if (model->ids[i].request.type == CONTROL_OPERATION_STEP) {
			steps++;
			first = i;
		}
	}
	if (id->request.type == CONTROL_OPERATION_STEP && steps == CTL_STATE_STEPS_MAX)
		forget(model, first);
	if (model->id_count == CTL_STATE_OUTCOMES_MAX)
		forget(model, 0);
	model->ids[model->id_count++] = *id;
}

/* ---- what the model says against what came of it ---- */

static bool is_same(const struct control_request *one, const struct control_request *other)
{
	bool about_log = one->type <= CONTROL_LOG_DELETE || one->type == CONTROL_MEMBER_CHANGE ||
			 one->type == CONTROL_LOG_ADOPT;
	bool about_node = one->type == CONTROL_NODE_DRAIN || one->type == CONTROL_NODE_RESUME;

	if (one->type != other->type)
		return false;
	if (one->type == CONTROL_BALANCE)
		return one->amount % 2 == other->amount % 2;
	return about_log    ? strcmp(one->name, other->name) == 0
	       : about_node ? one->node == other->node
			    : one->subject == other->subject;
}

static void judge(struct model *model, const struct control_request *request, uint64_t offset,
		  const struct ctl_outcome *outcome)
{
	struct known_id id = {*request, offset, false};

	for (uint32_t i = 0; i < model->id_count; i++) {
		const struct known_id *known = &model->ids[i];

		if (strcmp(known->request.id, request->id) != 0)
			continue;
		if (!is_same(&known->request, request)) {
			assert_false(outcome->accepted);
			assert_string_equal(outcome->problem, "id-taken");
			return;
		}
		assert_true(outcome->repeated);
		assert_int_equal(outcome->offset, known->offset);
		assert_int_equal(outcome->accepted, known->accepted);
		return;
	}
	id.accepted = carry_out(model, request, offset);
	assert_false(outcome->repeated);
	assert_int_equal(outcome->offset, offset);
	assert_int_equal(outcome->accepted, id.accepted);
	remember(model, &id);
}

static void compare(const struct model *model, const struct ctl_state *state)
{
	uint32_t logs = 0;

	for (unsigned i = 0; i < LOGS; i++) {
		const char name[] = {'l', 'o', 'g', '-', (char)('a' + i), '\0'};
		const struct ctl_state_log *log = ctl_state_find_log(state, name);

		assert_int_equal(log != NULL, model->logs[i].partitions != 0);
		if (log == NULL)
			continue;
		logs++;
		assert_int_equal(log->partition_count, model->logs[i].partitions);
		assert_int_equal(log->partitions[0].group, model->logs[i].first);
		assert_int_equal(log->settings.retention_bytes, model->logs[i].retention);
	}
	assert_int_equal(ctl_state_log_count(state), logs);
	assert_int_equal(ctl_state_operation_count(state), model->operation_count);
	for (uint32_t i = 0; i < model->operation_count; i++) {
		const struct known_operation *known = &model->operations[i];
		const struct ctl_operation *operation =
			ctl_state_operation(state, model->operation_count - 1 - i);

		assert_int_equal(operation->id, known->id);
		assert_int_equal(operation->state == CTL_OPERATION_RUNNING, known->runs);
		assert_int_equal(operation->cancel_wanted, known->cancelled);
	}
	assert_int_equal(ctl_state_draining(state), model->draining);
	assert_int_equal(ctl_state_balances(state), model->balances);
}

/* ---- the daemons ---- */

struct run {
	struct qr_prng prng;
	struct control_choices choices;
	uint32_t record_count;
	char *records[RECORDS];
	uint64_t digests[RECORDS / MARK_EACH + 1]; /* by the first who came there */
	struct ctl_state *daemons[DAEMONS];
	json_t *snapshots[DAEMONS];
	struct model *model;
};

/* Daemon 0 is always there first. */
static struct ctl_outcome apply_next(struct run *run, unsigned daemon)
{
	struct ctl_state *state = run->daemons[daemon];
	uint64_t offset = ctl_state_next(state);
	const char *record = run->records[offset];
	struct ctl_outcome outcome;

	ctl_state_apply(state, offset, record, strlen(record), &outcome);
	if ((offset + 1) % MARK_EACH == 0) {
		uint64_t *digest = &run->digests[(offset + 1) / MARK_EACH];
		const char *broken = ctl_state_broken(state);

		if (broken != NULL) {
			fail_msg("record %llu: no longer holds: %s", (unsigned long long)offset,
				 broken);
		}
		if (daemon == 0)
			*digest = ctl_state_digest(state);
		assert_int_equal(ctl_state_digest(state), *digest);
	}
	return outcome;
}

/* It ends, and starts with the last snapshot that it took; or with none, and all of the log. */
static void restart(struct run *run, unsigned daemon)
{
	ctl_state_destroy(run->daemons[daemon]);
	if (run->snapshots[daemon] == NULL) {
		run->daemons[daemon] = ctl_state_create();
	} else {
		assert_int_equal(ctl_state_restore(run->snapshots[daemon], &run->daemons[daemon]),
				 QR_OK);
	}
}

static void lag(struct run *run)
{
	unsigned daemon = 1 + control_choose(&run->choices, DAEMONS - 1);
	uint32_t steps = control_choose(&run->choices, 12);

	if (control_choose(&run->choices, 50) == 0)
		restart(run, daemon);
	if (control_choose(&run->choices, 20) == 0) {
		json_decref(run->snapshots[daemon]);
		run->snapshots[daemon] = ctl_state_save(run->daemons[daemon]);
	}
	while (steps-- > 0 && ctl_state_next(run->daemons[daemon]) < run->record_count)
		(void)apply_next(run, daemon);
}

/* Something that is no request: a torn or damaged one, or one of a later version. */
static void damage(struct run *run, char *text)
{
	size_t length = strlen(text);

	switch (control_choose(&run->choices, 3)) {
	case 0:
		text[control_choose(&run->choices, (uint32_t)length)] = '\0';
		break;
	case 1:
		text[0] = '<';
		break;
	default:
		(void)memcpy(text, "{\"v\":2}", 8);
		break;
	}
}

static void write_record(struct run *run)
{
	struct control_request request = control_request_draw(&run->choices, run->daemons[0]);
	uint32_t number = run->record_count;
	struct ctl_outcome outcome;
	char *text;

	/* One in eight is asked again, or takes somebody's id. */
	if (run->model->id_count > 0 && control_choose(&run->choices, 8) == 0) {
		uint32_t back = control_choose(&run->choices, run->model->id_count);

		if (control_choose(&run->choices, 4) != 0) {
			request = run->model->ids[back].request;
		} else {
			memcpy(request.id, run->model->ids[back].request.id, sizeof(request.id));
		}
	} else {
		(void)snprintf(request.id, sizeof(request.id), "id %u", number);
	}
	text = control_request_text(&request, "model", number);
	run->records[run->record_count++] = text;
	if (control_choose(&run->choices, 16) == 0) {
		damage(run, text);
		outcome = apply_next(run, 0);
		assert_false(outcome.accepted);
		return;
	}
	outcome = apply_next(run, 0);
	judge(run->model, &request, number, &outcome);
	compare(run->model, run->daemons[0]);
}

static void end(struct run *run)
{
	for (unsigned i = 0; i < DAEMONS; i++) {
		while (ctl_state_next(run->daemons[i]) < run->record_count)
			(void)apply_next(run, i);
		assert_int_equal(ctl_state_digest(run->daemons[i]),
				 ctl_state_digest(run->daemons[0]));
		assert_int_equal(ctl_state_skipped(run->daemons[i]),
				 ctl_state_skipped(run->daemons[0]));
	}
	for (unsigned i = 0; i < DAEMONS; i++) {
		ctl_state_destroy(run->daemons[i]);
		json_decref(run->snapshots[i]);
	}
	for (uint32_t i = 0; i < run->record_count; i++)
		free(run->records[i]);
	free(run->model);
	free(run);
}

static void daemons_come_to_what_the_rules_say(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= RUNS; seed += SEED_STEP) {
		struct run *run = ctl_heap_take(1, sizeof(*run));

		print_message("seed %llu\n", (unsigned long long)seed);
		qr_prng_init(&run->prng, seed);
		run->choices.prng = &run->prng;
		run->model = ctl_heap_take(1, sizeof(*run->model));
		run->model->next = CTL_STATE_GROUP_FIRST;
		for (unsigned i = 0; i < DAEMONS; i++)
			run->daemons[i] = ctl_state_create();
		while (run->record_count < RECORDS) {
			write_record(run);
			lag(run);
		}
		end(run);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(daemons_come_to_what_the_rules_say),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
