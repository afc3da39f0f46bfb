/*
 * Who governs the simulated cluster: commands, those who give them, and the daemons that apply
 * them. Everything here is drawn from random numbers of its own, and only looks at the committed
 * log: a seed has the same trace with and without it.
 *
 * Checked is property 22: the states of all daemons are the same wherever they have come equally
 * far, a command has one effect however often it is committed, and everybody is told that one.
 *
 * Other records of the same log stand for those of the registry of services (registry.h).
 */
#include "tests/sim/control.h"

#include "consensus/base/assert.h"
#include "tests/sim/memory.h"
#include "tests/sim/registry.h"
#include "tests/sim/world.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/control/requests.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define GROUP 1
#define SEEDS_EACH 8	    /* one of so many has a control log */
#define SUBMISSIONS_MAX 120 /* so that it costs little; all outcomes are remembered */
#define REGISTRY_RECORDS_MAX 300
#define DAEMONS 3
#define PROPERTY 22

/** What came of it, as somebody says. */
struct verdict {
	bool known;
	bool accepted;
	uint64_t offset;
};

struct command {
	struct control_request request;
	const struct sim_producer *owner; /* whose answer is awaited; NULL: nobody's */
	bool open;			  /* nobody knows what came of it: to be asked again */
	struct verdict told;
	struct verdict applied;
};

/** A record that stands for a command. */
struct submission {
	uint32_t record;
	uint32_t command;
	char *text;
};

struct daemon {
	struct ctl_state *state;
	qr_offset next; /* in the log: most records are no commands */
	json_t *snapshot;
};

struct sim_control {
	struct qr_prng prng;
	uint32_t command_count;
	struct command commands[SUBMISSIONS_MAX];
	uint32_t submission_count;
	struct submission submissions[SUBMISSIONS_MAX]; /* by record */
	struct daemon daemons[DAEMONS];
	struct sim_registry *registry;
	uint32_t registry_records;
};

static bool one_in(struct sim_control *control, uint64_t bound)
{
	return qr_prng_below(&control->prng, bound) == 0;
}

void sim_control_init(struct sim_world *world)
{
	struct qr_prng prng;

	qr_prng_init(&prng, world->plan->seed ^ 0xc0117201c0117201u);
	if (qr_prng_below(&prng, SEEDS_EACH) != 0 || world->plan->has_rivals ||
	    world->plan->has_transactions || sim_plan_compacts(world->plan))
		return;
	world->control = sim_take(sizeof(*world->control));
	world->control->prng = prng;
	world->control->registry = sim_registry_create(world->plan->seed);
	for (unsigned d = 0; d < DAEMONS; d++)
		world->control->daemons[d].state = ctl_state_create();
}

void sim_control_fini(struct sim_world *world)
{
	struct sim_control *control = world->control;

	if (control == NULL)
		return;
	for (unsigned d = 0; d < DAEMONS; d++) {
		ctl_state_destroy(control->daemons[d].state);
		json_decref(control->daemons[d].snapshot);
	}
	for (uint32_t s = 0; s < control->submission_count; s++)
		sim_free(control->submissions[s].text);
	sim_registry_destroy(control->registry);
	sim_free(control);
	world->control = NULL;
}

/* ---- who gives commands ---- */

/* Its client has begun anew: what it had not heard of may be committed or not, now or later. */
static void lose_answers(struct sim_control *control, const struct sim_producer *producer)
{
	for (uint32_t c = 0; c < control->command_count; c++) {
		struct command *command = &control->commands[c];

		if (command->owner == producer) {
			command->owner = NULL;
			command->open = true;
		}
	}
}

/* One that is to be asked again; NULL: there is none. */
static struct command *find_open(struct sim_control *control)
{
	uint32_t first = (uint32_t)qr_prng_below(&control->prng, control->command_count + 1);

	for (uint32_t i = 0; i < control->command_count; i++) {
		struct command *command = &control->commands[(first + i) % control->command_count];

		if (command->open)
			return command;
	}
	return NULL;
}

static struct command *give(struct sim_control *control)
{
	struct control_choices choices = {.prng = &control->prng};
	struct command *command = &control->commands[control->command_count];

	command->request = control_request_draw(&choices, control->daemons[0].state);
	/* Of progress only the newest outcomes are remembered: nobody asks for it again. */
	if (command->request.type == CONTROL_OPERATION_STEP)
		command->request.type = CONTROL_LOG_CREATE;
	(void)snprintf(command->request.id, sizeof(command->request.id), "command %u",
		       control->command_count++);
	return command;
}

void sim_control_appended(struct sim_world *world, const struct sim_producer *producer,
			  uint32_t record)
{
	struct sim_control *control = world->control;
	struct submission *submission;
	struct command *command;

	if (control == NULL || producer->group != GROUP)
		return;
	if (record % 4 == 0 && control->registry_records++ < REGISTRY_RECORDS_MAX)
		sim_registry_write(control->registry, record);
	if (producer->appended == 1)
		lose_answers(control, producer);
	if (control->submission_count == SUBMISSIONS_MAX || !one_in(control, 8))
		return;
	command = one_in(control, 2) ? find_open(control) : NULL;
	if (command == NULL) {
		command = give(control);
	} else {
		/* Another daemon is asked, which would place a log elsewhere. */
		command->request.partitions = 1 + command->request.partitions % 4;
		world->count.commands_again++;
	}
	command->owner = producer;
	command->open = false;
	submission = &control->submissions[control->submission_count++];
	submission->record = record;
	submission->command = (uint32_t)(command - control->commands);
	submission->text = control_request_text(&command->request, "sim", world->now_ns / 1000000);
	world->count.commands++;
}

/* ---- the daemons ---- */

static struct submission *find_submission(struct sim_control *control, uint32_t record)
{
	uint32_t low = 0;
	uint32_t high = control->submission_count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (control->submissions[middle].record < record) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	if (low == control->submission_count || control->submissions[low].record != record)
		return NULL;
	return &control->submissions[low];
}

/* Every committed record up to `end` is applied. */
static void follow(struct sim_world *world, struct daemon *daemon, qr_offset end)
{
	const struct sim_log *log = &world->oracle.logs[GROUP];

	QR_ASSERT(end <= log->record_count);
	for (; daemon->next < end; daemon->next++) {
		const struct submission *submission =
			find_submission(world->control, log->records[daemon->next]);
		struct ctl_outcome outcome;

		if (submission != NULL) {
			ctl_state_apply(daemon->state, daemon->next, submission->text,
					strlen(submission->text), &outcome);
		}
	}
}

static void restart(struct sim_world *world, struct daemon *daemon)
{
	ctl_state_destroy(daemon->state);
	if (daemon->snapshot == NULL) {
		daemon->state = ctl_state_create();
	} else if (ctl_state_restore(daemon->snapshot, &daemon->state) != QR_OK) {
		sim_fail(world, PROPERTY, "a daemon cannot read its own snapshot");
	}
	daemon->next = ctl_state_next(daemon->state);
}

static void follow_registry(struct sim_world *world, bool is_end)
{
	const struct sim_log *log = &world->oracle.logs[GROUP];
	const char *broken = sim_registry_follow(world->control->registry, log->records,
						 log->record_count, is_end);

	if (broken != NULL)
		sim_fail(world, PROPERTY, "the registry of services: %s", broken);
}

static void check_told(struct sim_world *world, const struct command *command,
		       const struct verdict *verdict, const char *who)
{
	if (command->told.known && (command->told.accepted != verdict->accepted ||
				    command->told.offset != verdict->offset)) {
		sim_fail(world, PROPERTY,
			 "'%s' was told: %s, record %" PRIu64 "; %s: %s, record %" PRIu64,
			 command->request.id, command->told.accepted ? "accepted" : "refused",
			 command->told.offset, who, verdict->accepted ? "accepted" : "refused",
			 verdict->offset);
	}
}

void sim_control_answered(struct sim_world *world, uint32_t record, qr_offset offset)
{
	struct sim_control *control = world->control;
	const struct submission *submission;
	struct ctl_outcome outcome;
	struct verdict verdict;
	struct command *command;
	struct daemon *daemon;

	if (control == NULL)
		return;
	follow_registry(world, false);
	submission = find_submission(control, record);
	if (submission == NULL)
		return;
	command = &control->commands[submission->command];
	daemon = &control->daemons[qr_prng_below(&control->prng, DAEMONS)];
	if (one_in(control, 8))
		restart(world, daemon);
	follow(world, daemon, offset + 1);
	if (ctl_state_outcome(daemon->state, command->request.id, &outcome) != QR_OK) {
		sim_fail(world, PROPERTY, "'%s' is committed, and nothing came of it",
			 command->request.id);
	}
	verdict = (struct verdict){true, outcome.accepted, outcome.offset};
	check_told(world, command, &verdict, "now");
	command->told = verdict;
	command->owner = NULL;
	command->open = one_in(control, 3); /* the answer was lost on its last way */
	if (one_in(control, 6)) {
		json_decref(daemon->snapshot);
		daemon->snapshot = ctl_state_save(daemon->state);
	}
}

/* ---- what must hold in the end ---- */

/* One who was never away applies all of it, and counts. */
static void apply_all(struct sim_world *world, struct ctl_state *state)
{
	const struct sim_log *log = &world->oracle.logs[GROUP];

	for (qr_offset offset = 0; offset < log->record_count; offset++) {
		const struct submission *submission =
			find_submission(world->control, log->records[offset]);
		struct ctl_outcome outcome;
		struct command *command;

		if (submission == NULL)
			continue;
		command = &world->control->commands[submission->command];
		ctl_state_apply(state, offset, submission->text, strlen(submission->text),
				&outcome);
		if (outcome.repeated != command->applied.known) {
			sim_fail(world, PROPERTY, "'%s' has %s effect at record %" PRIu64,
				 command->request.id, outcome.repeated ? "no" : "another", offset);
		}
		if (!outcome.repeated) {
			command->applied = (struct verdict){true, outcome.accepted, outcome.offset};
		}
	}
}

void sim_control_check(struct sim_world *world)
{
	struct sim_control *control = world->control;
	struct ctl_state *steady;
	uint64_t digest;

	if (control == NULL)
		return;
	follow_registry(world, true);
	steady = ctl_state_create();
	apply_all(world, steady);
	digest = ctl_state_digest(steady);
	if (ctl_state_broken(steady) != NULL)
		sim_fail(world, PROPERTY, "no longer holds: %s", ctl_state_broken(steady));
	ctl_state_destroy(steady);
	for (uint32_t c = 0; c < control->command_count; c++) {
		const struct command *command = &control->commands[c];

		if (command->told.known && !command->applied.known) {
			sim_fail(world, PROPERTY, "'%s' was answered, and is not there",
				 command->request.id);
		}
		if (command->applied.known)
			check_told(world, command, &command->applied, "the log");
	}
	for (unsigned d = 0; d < DAEMONS; d++) {
		follow(world, &control->daemons[d], world->oracle.logs[GROUP].record_count);
		if (ctl_state_digest(control->daemons[d].state) != digest)
			sim_fail(world, PROPERTY, "daemon %u has come to another state", d);
	}
}
