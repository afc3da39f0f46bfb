/*
 * `quorate member add|promote|remove|replace|transfer`. What is asked for is looked at first:
 * whether it can be made, what it takes, what it means for the quorum; all that is wrong with any
 * group is told before any of them is changed. Then the control daemons carry it out, and this
 * command follows; where none takes it, it does so itself, by the same shared/membership/change.c.
 *
 * A crash of this command, wherever, leaves a group with one of the plan's steps, and a request
 * that the leader may still carry out. The same command goes on from there.
 */
#include "control/cli/cluster/member.h"
#include "control/cli/cluster/operation.h"
#include "control/cli/request.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/progress.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/membership/change.h"
#include "control/shared/membership/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT (30000 * QR_MS) /* without anything moving */
#define FIRST_LOOK_TIMEOUT (1000 * QR_MS)
#define LOOK_TIMEOUT (500 * QR_MS)
#define LOOK_AGAIN (100 * QR_MS)
#define LOOK_AT_FILL (500 * QR_MS)  /* also the lag that keeping up allows */
#define DRY_RUN_WAIT (3000 * QR_MS) /* for a leader */
#define OFFER_TIMEOUT (5000 * QR_MS)
#define LOOK_OTHERS_TIMEOUT (2000 * QR_MS)

struct command {
	const struct ctl_arguments *arguments;
	struct ctl_cluster *cluster;
	struct ctl_member_views views;
	struct ctl_member_order order;
	struct ctl_member_changes change;
	struct ctl_progress progress;
	char *loss; /* of the plans; NULL: none */
};

static enum ctl_exit look(struct command *command, qr_ns timeout)
{
	enum ctl_exit result =
		ctl_member_view_look(command->cluster, command->order.log,
				     command->order.change.partition, timeout, &command->views);

	if (result == CTL_EXIT_OK && command->order.opens)
		ctl_member_change_open(&command->order, command->cluster, &command->views);
	return result;
}

/* ---- telling ---- */

static void tell(void *context, const struct ctl_member_work *work, bool failed, const char *text)
{
	const struct command *command = context;
	char *line;

	if (work == NULL) {
		ctl_complain("%s", text);
	} else if (failed) {
		ctl_complain("%s: %s", work->name, text);
	} else if (!command->arguments->options->json) {
		if (command->progress.stream != NULL) {
			fputs("\r\033[K", command->progress.stream);
			(void)fflush(command->progress.stream);
		}
		line = ctl_names_expand(ctl_heap_print("%s: %s", work->name, text));
		ctl_rows_say("%s", line);
		(void)fflush(stdout);
		free(line);
	}
}

/* Print the plans, and what is refused of them. False: something is. */
static bool show(const struct command *command, FILE *stream)
{
	const struct ctl_member_changes *change = &command->change;
	bool json = command->arguments->options->json && stream == stdout;
	json_t *array = json_array();
	bool refused = false;

	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_work *work = &change->works[i];
		const struct ctl_member_view *view = ctl_member_change_view(change, work);
		char *refusal = ctl_member_change_refusal(change, work);

		refused |= refusal != NULL;
		if (json) {
			(void)json_array_append_new(
				array,
				command->order.change.verb == CTL_CHANGE_TRANSFER
					? ctl_member_report_result_json(&command->order, work, view)
					: ctl_member_report_plan_json(&command->order, work, view,
								      refusal));
		} else {
			ctl_member_report_plan(stream, &command->order, work, view, refusal);
		}
		free(refusal);
	}
	if (json) {
		ctl_loss_set(array, command->loss);
		ctl_rows_print_json(array, command->arguments->options);
	} else if (command->arguments->dry_run) {
		ctl_request_print_loss(command->loss);
	}
	json_decref(array);
	(void)fflush(stream);
	return !refused;
}

/* What came of it, for programs. */
static void print_result(const struct command *command)
{
	json_t *array = json_array();

	for (uint32_t i = 0; i < command->change.count; i++) {
		const struct ctl_member_work *work = &command->change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&command->change, work);

		(void)json_array_append_new(
			array, ctl_member_report_result_json(&command->order, work, view));
	}
	ctl_rows_print_json(array, command->arguments->options);
	json_decref(array);
}

/* ---- whether it can be made ---- */

/* Whether there is a reason, which is told and given up. */
static bool complain(char *why)
{
	if (why != NULL)
		ctl_complain("%s", why);
	free(why);
	return why != NULL;
}

/* Why nothing can be changed, however long is waited; NULL: it can. To free(). */
static char *obstacle_of(const struct command *command)
{
	const struct ctl_member_changes *change = &command->change;
	bool there = change->count != 0;

	for (uint32_t i = 0; i < change->count; i++)
		there &= ctl_member_change_view(change, &change->works[i]) != NULL;
	return there ? ctl_member_change_obstacle(change)
		     : ctl_heap_print("log '%s' is not there any more, or the nodes that have it "
				      "do not answer: see 'quorate log list' and 'quorate status'",
				      command->order.log);
}

/*
 * How many groups take no change now, for as long as it may last.
 * @param tells  what is waited for; with no time left: why that was in vain.
 */
static uint32_t count_open(const struct command *command, qr_ns patience, bool tells)
{
	const struct ctl_member_changes *change = &command->change;
	const struct ctl_member_work *first = NULL;
	uint32_t open = 0;

	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_work *work = &change->works[i];
		char *unrest = ctl_member_change_unrest(change, work);

		if (unrest != NULL && patience == 0)
			ctl_complain("%s: %s", work->name, unrest);
		if (unrest != NULL && open++ == 0)
			first = work;
		free(unrest);
	}
	if (open > 0 && patience > 0 && tells) {
		char *more = open > 1 ? ctl_heap_print(" (and %u more)", open - 1) : NULL;
		bool led = ctl_member_view_is_led(ctl_member_change_view(change, first));

		ctl_complain("%s%s: %s, %s at most", first->name, more != NULL ? more : "",
			     led ? "a change is under way: waiting for its end"
				 : "no leader answers: waiting for one",
			     ctl_units_span(patience).text);
		free(more);
	}
	return open;
}

/* Look until every group is led, and no change is under way. False: it does not become so; told. */
static bool wait_for_peace(struct command *command)
{
	qr_ns timeout = command->order.timeout;
	qr_ns wait = command->arguments->dry_run && timeout > DRY_RUN_WAIT ? DRY_RUN_WAIT : timeout;
	qr_ns deadline = ctl_clock_now() + wait;
	qr_ns patience = FIRST_LOOK_TIMEOUT;

	for (;;) {
		bool last = ctl_clock_now() >= deadline;
		uint32_t open;

		if (look(command, patience) != CTL_EXIT_OK || complain(obstacle_of(command)))
			return false;
		open = count_open(command, last ? 0 : wait, patience == FIRST_LOOK_TIMEOUT);
		if (open == 0 || last)
			return open == 0;
		patience = LOOK_TIMEOUT;
		if (ctl_interrupt_wait_until(ctl_clock_now() + LOOK_AGAIN))
			return false;
	}
}

/* Whether nothing is refused; if something is that has been told. */
static bool is_allowed(const struct command *command)
{
	const struct ctl_member_changes *change = &command->change;
	bool refused = false;

	for (uint32_t i = 0; i < change->count; i++) {
		char *refusal = ctl_member_change_refusal(change, &change->works[i]);

		refused |= refusal != NULL;
		if (refusal != NULL) {
			ctl_complain("%s: refused, nothing was changed: %s", change->works[i].name,
				     refusal);
		}
		free(refusal);
	}
	return !refused;
}

/* Whoever is not shown the plans still gets the first of their warnings. */
static void warn_of_survival(const struct ctl_member_changes *change)
{
	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_work *work = &change->works[i];

		if (complain(ctl_member_report_survival(&work->basis, &work->plan.after)))
			return;
	}
}

static enum ctl_exit confirm(const struct command *command)
{
	const struct ctl_arguments *arguments = command->arguments;

	if (command->loss == NULL || arguments->yes) {
		warn_of_survival(&command->change);
		return CTL_EXIT_OK;
	}
	(void)show(command, arguments->options->json ? stderr : stdout);
	return ctl_confirm_loss(arguments->yes, NULL, "%s", command->loss);
}

/* ---- carrying it out ---- */

/* One change of a log at a time: one that the control daemons are at comes to its end first. */
static void wait_for_others(const struct command *command)
{
	const struct ctl_api_request request = {.timeout = LOOK_OTHERS_TIMEOUT, .quiet = true};
	struct ctl_options *options = command->arguments->options;
	json_t *answer;
	json_t *other;
	size_t i;

	if (ctl_cluster_partition(command->cluster, 0) == NULL ||
	    ctl_api_call(options, &request, &answer, "/v1/operations?state=running") != CTL_EXIT_OK)
		return;
	json_array_foreach(json_object_get(answer, "operations"), i, other)
	{
		if (strcmp(ctl_json_word(other, "log"), command->order.log) != 0)
			continue;
		ctl_complain("another change of its members is under way: waiting for its end");
		other = json_incref(other);
		(void)ctl_operation_wait_for(&other, options);
		json_decref(other);
	}
	json_decref(answer);
}

static json_t *body_of(const struct ctl_change *change)
{
	bool hands_over = change->verb == CTL_CHANGE_TRANSFER;
	qr_nodes nodes =
		hands_over && change->leader != 0 ? qr_nodes_of(change->leader) : change->nodes;
	json_t *body = json_pack("{s:s, s:o*, s:o*, s:o*}", "verb", ctl_change_verbs[change->verb],
				 "nodes", nodes != 0 ? ctl_json_nodes(nodes) : NULL, "old",
				 change->old != 0 ? json_integer(change->old) : NULL, "partition",
				 change->partition != CTL_CHANGE_ALL
					 ? json_integer((json_int_t)change->partition)
					 : NULL);

	if (!hands_over) {
		(void)json_object_update_new(
			body, json_pack("{s:b, s:f, s:o}", "learner", (int)change->learner,
					"kept_up_s", (double)change->kept_up_ms / 1000, "force",
					ctl_json_nodes(change->force)));
	}
	return body;
}

/* Whether the log was made while the cluster ran. */
static bool is_made(const struct command *command)
{
	return command->change.works[0].group >= CTL_CLUSTER_MADE_FIRST;
}

/* What a program was always given: of a log of the configuration the groups, of another the
 * operation. */
static void print_outcome(struct command *command, const json_t *operation, bool done)
{
	if (is_made(command) && command->order.change.verb != CTL_CHANGE_TRANSFER) {
		ctl_rows_print_json(operation, command->arguments->options);
		return;
	}
	(void)look(command, LOOK_TIMEOUT);
	for (uint32_t i = 0; i < command->change.count; i++) {
		struct ctl_member_work *work = &command->change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&command->change, work);

		work->taken = true;
		work->done = done || ctl_member_change_is_reached(&command->change, work);
		if (view != NULL)
			work->seen = view->members.configuration;
	}
	print_result(command);
}

/*
 * Have the control daemons do it, so that the events say who wanted what. False: there is none that
 * answers, so it is done here. Only they can make a node host a log that it does not have yet.
 */
static bool submit(struct command *command, enum ctl_exit *ret_result)
{
	const struct ctl_arguments *arguments = command->arguments;
	const struct ctl_api_request request = {.timeout = command->order.opens ? 0 : OFFER_TIMEOUT,
						.quiet = !command->order.opens};
	struct ctl_arguments filled = *arguments;
	json_t *operation;

	filled.yes |= command->loss != NULL; /* The user has accepted it already. */
	filled.body = body_of(&command->order.change);
	*ret_result = ctl_request_send(&filled, &ctl_action_change_members, &request, &operation);
	json_decref(filled.body);
	if (*ret_result != CTL_EXIT_OK)
		return *ret_result != CTL_EXIT_UNHEALTHY;
	if (arguments->options->json) {
		if (!arguments->no_wait)
			*ret_result = ctl_operation_wait_for(&operation, arguments->options);
		print_outcome(command, operation, *ret_result == CTL_EXIT_OK);
		json_decref(operation);
	} else {
		*ret_result = ctl_operation_follow(operation, arguments);
	}
	return true;
}

/* Returns how many groups were left to do. */
static uint32_t advance_until_done(struct command *command, enum ctl_exit *ret_result)
{
	uint32_t left = command->change.count;

	while (left > 0 && *ret_result == CTL_EXIT_OK && !ctl_interrupt_is_wanted()) {
		qr_ns started = ctl_clock_now();
		struct ctl_member_filling filling;

		*ret_result = look(command, LOOK_TIMEOUT);
		if (*ret_result == CTL_EXIT_OK)
			left = ctl_member_change_advance(&command->change, ctl_clock_now());
		if (command->change.filling) {
			filling = ctl_member_change_filling(&command->change);
			command->progress.total_bytes = filling.total_bytes;
			ctl_progress_update(&command->progress, filling.entries, filling.bytes,
					    ctl_clock_now());
		}
		if (left > 0) {
			(void)ctl_interrupt_wait_until(
				started + (command->change.filling ? LOOK_AT_FILL : LOOK_AGAIN));
		}
	}
	return left;
}

static bool is_done(const struct ctl_member_changes *change)
{
	for (uint32_t i = 0; i < change->count; i++) {
		if (!change->works[i].done)
			return false;
	}
	return true;
}

static enum ctl_exit carry_out(struct command *command)
{
	const struct ctl_change *wanted = &command->order.change;
	enum ctl_exit result = CTL_EXIT_OK;
	uint32_t left;

	ctl_interrupt_catch();
	ctl_progress_init(&command->progress, stderr, "fill", 0, ctl_clock_now());
	command->progress.noun = "entries";
	ctl_member_change_begin(&command->change, ctl_clock_now());
	left = advance_until_done(command, &result);
	ctl_progress_fini(&command->progress);
	if (left > 0 && result == CTL_EXIT_OK) {
		ctl_complain("interrupted: the requested change may still happen; 'quorate member "
			     "list %s' shows it, and the same command continues",
			     command->order.log);
	}
	if (!is_done(&command->change))
		result = CTL_EXIT_FAILED;
	if (command->arguments->options->json)
		print_result(command);
	if (result == CTL_EXIT_OK && command->order.no_wait && ctl_member_plan_takes_in(wanted) &&
	    !wanted->learner) {
		ctl_complain("it stays a learner for now: the same command without --no-wait makes "
			     "it a voter once it is filled");
	}
	return result;
}

/* ---- all of it ---- */

/*
 * An operation would promote a node that --no-wait leaves a learner, and has a patience of its own:
 * for a log of the configuration these options keep their meaning, unless it needs new hosts.
 */
static bool is_for_daemons(const struct command *command)
{
	const struct ctl_arguments *arguments = command->arguments;
	/* The autopilot must also learn of a leader that is placed where it is already. */
	bool places = command->order.change.verb == CTL_CHANGE_TRANSFER;

	return (places || !is_done(&command->change)) &&
	       ctl_cluster_partition(command->cluster, 0) != NULL &&
	       (is_made(command) || command->order.opens ||
		(!arguments->no_wait && arguments->options->timeout == 0));
}

static enum ctl_exit run(struct command *command)
{
	const struct ctl_arguments *arguments = command->arguments;
	enum ctl_exit result;

	if (complain(obstacle_of(command)))
		return CTL_EXIT_FAILED;
	if (!arguments->dry_run)
		wait_for_others(command);
	if (!wait_for_peace(command) || !ctl_member_change_plan(&command->change))
		return CTL_EXIT_FAILED;
	command->loss = ctl_member_change_loss(&command->order, command->cluster, &command->views);
	if (arguments->dry_run)
		return show(command, stdout) ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	result = is_allowed(command) ? confirm(command) : CTL_EXIT_FAILED;
	if (result != CTL_EXIT_OK)
		return result;
	if (is_for_daemons(command) && submit(command, &result))
		return result;
	return carry_out(command);
}

/* Whether nodes that come in have to be made to host the log first, which control daemons do. */
static bool opens(const struct command *command)
{
	const struct ctl_change *change = &command->order.change;

	for (uint32_t i = 0; i < command->views.count; i++) {
		const struct ctl_member_view *view = &command->views.views[i];

		if (ctl_cluster_partition(command->cluster, 0) != NULL &&
		    ctl_member_plan_takes_in(change) && (change->nodes & ~view->hosts) != 0)
			return true;
	}
	return false;
}

enum ctl_exit ctl_member_run_change(const struct ctl_arguments *arguments,
				    struct ctl_cluster *cluster)
{
	struct command command = {
		.arguments = arguments,
		.cluster = cluster,
		.order = {.log = arguments->log.log,
			  .change = arguments->own->change,
			  .timeout = ctl_options_timeout(arguments->options, TIMEOUT),
			  .no_wait = arguments->no_wait},
	};
	enum ctl_exit result;

	command.order.change.partition = arguments->log.partition;
	result = look(&command, FIRST_LOOK_TIMEOUT);
	command.order.opens = opens(&command);
	if (command.order.opens)
		ctl_member_change_open(&command.order, cluster, &command.views);
	command.change = (struct ctl_member_changes){
		.order = &command.order,
		.cluster = cluster,
		.views = &command.views,
		.tell = tell,
		.context = &command,
	};
	ctl_member_change_init(&command.change);
	if (result == CTL_EXIT_OK)
		result = run(&command);
	free(command.loss);
	ctl_member_change_fini(&command.change);
	ctl_member_views_fini(&command.views);
	return result;
}
