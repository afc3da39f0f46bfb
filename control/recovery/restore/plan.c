/*
 * Chooses what to read; see plan.h. The ends come from the oldest point that covers the time, so
 * every node gets the same logs, even while the archive grows. The bases come from an older point,
 * so that the cut has room to move back.
 */
#include "control/recovery/restore/plan.h"

#include "consensus/base/search.h"
#include "consensus/seal/alias.h"
#include "consensus/wire/control.h"
#include "control/recovery/archive/losses.h"
#include "control/recovery/restore/events.h"
#include "control/shared/base/labels.h"

#include <stdlib.h>

#define GROUP_GAP 100000 /* leaves numbers for the logs that the cluster creates while --log runs */

struct tool_planned *tool_plan_find(const struct tool_plan *plan, qr_group group)
{
	struct tool_planned *logs = (void *)plan->logs.data;
	uint32_t count = (uint32_t)(plan->logs.size_bytes / sizeof(*logs));
	uint32_t at = QR_BISECT(l, count, logs[l].row.group < group);

	return at < count && logs[at].row.group == group ? &logs[at] : NULL;
}

enum qr_error tool_plan_judge(struct tool_plan *plan, const struct tool_download *download)
{
	/* A listed object that is gone has left the window. If it was needed, a gap shows that. */
	if (download->error == QR_OK || download->error == QR_NOT_FOUND)
		return QR_OK;
	*plan->problem = download->problem;
	if (!tool_is_damage(download->error))
		return download->error;
	tool_complain("%s", download->problem.text);
	plan->faults++;
	return QR_OK;
}

/* ---- the timeline and the point ---- */

static enum qr_error choose_history(struct tool_plan *plan)
{
	const struct tool_options *options = plan->options;
	unsigned count = 0;

	TOOL_EACH (const struct tool_history, history, plan->catalog.histories) {
		uint64_t end_ns =
			options->incomplete ? history->newest.listed_ns : history->newest_ns;
		uint64_t time_ns = options->at_ns != 0 ? options->at_ns : end_ns;

		if (end_ns == 0 || time_ns < history->newest.oldest_ns || time_ns > end_ns)
			continue;
		plan->history = history;
		plan->time_ns = time_ns;
		count++;
	}
	if (count == 1)
		return QR_OK;
	TOOL_EACH (const struct tool_history, history, plan->catalog.histories)
		tool_history_print(history);
	return store_problem_set(
		plan->problem, QR_CONFIG, "%s",
		count != 0 ? "several timelines fit: choose one with --timeline"
			   : "no timeline covers the time: check --at, --timeline and "
			     "--archive-key. If some "
			     "partitions held the archive back, --incomplete reaches further");
}

/** Read the oldest sound point that covers the time. With --incomplete, the newest does. */
static enum qr_error choose_point(struct tool_plan *plan)
{
	const struct tool_history *history = plan->history;
	const struct archive_object *points = (void *)history->points.data;
	enum qr_error error = QR_NOT_FOUND;

	for (size_t p = history->points.size_bytes / sizeof(*points); p-- != 0;) {
		if (points[p].detail < plan->time_ns &&
		    !(plan->options->incomplete && ~points[p].rank == history->newest.listed_ns))
			continue;
		error = archive_get_point(&history->timeline, &points[p], &plan->point,
					  plan->problem);
		if (!tool_is_damage(error))
			break;
		tool_complain("%s", plan->problem->text);
	}
	return error;
}

/* ---- the logs ---- */

/** A name may have had several logs. Returns the `deleted_ns` of the one that --log means. */
static uint64_t find_deletion(const struct tool_plan *plan)
{
	uint64_t deleted_ns = 0;

	TOOL_EACH (const struct archive_row, row, plan->point.rows) {
		if (strcmp(row->name, SEAL_LOG_NAME(plan->options->log)) == 0 &&
		    row->deleted_ns > plan->options->at_ns &&
		    (deleted_ns == 0 || plan->options->at_ns == 0))
			deleted_ns = row->deleted_ns;
	}
	return deleted_ns;
}

static void add_logs(struct tool_plan *plan, const struct archive_point *point)
{
	const struct tool_options *options = plan->options;
	uint64_t deleted_ns = options->log != NULL ? find_deletion(plan) : 0;
	/* A round takes its time before it lists the partitions. */
	uint64_t gone_ns = qr_later(plan->time_ns - TOOL_LAG_NS, plan->history->newest.oldest_ns);

	TOOL_EACH (const struct archive_row, row, point->rows) {
		struct tool_planned log = {.row = *row, .bounds.time_ns = plan->time_ns};
		bool is_wanted = row->deleted_ns == 0 || row->deleted_ns > gone_ns;

		if (options->log != NULL) {
			is_wanted = strcmp(row->name, SEAL_LOG_NAME(options->log)) == 0 &&
				    row->deleted_ns == deleted_ns;
		}
		tool_bounds_add_point(&log.bounds, point->listed_ns, row);
		if (is_wanted && (!options->group_given || options->group == row->group))
			archive_buffer_add(&plan->logs, &log, sizeof(log));
	}
}

static void note_bases(struct tool_plan *plan, const struct archive_point *point, bool chooses)
{
	TOOL_EACH (const struct archive_row, row, point->rows) {
		struct tool_planned *log = tool_plan_find(plan, row->group);
		bool is_known = false;

		if (log != NULL && chooses && point->listed_ns < log->bounds.listed_ns)
			tool_bounds_add_point(&log->bounds, point->listed_ns, row);
		if (log == NULL || row->end.index == 0)
			continue;
		if (chooses || plan->take == NULL)
			log->row.kept = row->kept;
		if (chooses) {
			log->row.base = row->base;
			if (row->configuration.voters != 0) /* only founders know the founders */
				log->row.configuration = row->configuration;
			continue;
		}
		TOOL_EACH (const struct archive_base, base, log->bases)
			is_known |= base->index == row->base.index;
		if (!is_known)
			archive_buffer_add(&log->bases, &row->base, sizeof(row->base));
	}
}

/** The points come newest first. @param later_ns  when the previous one was listed. */
static void note_layout(struct tool_plan *plan, const struct archive_point *point,
			const struct archive_buffer *bytes, uint64_t later_ns)
{
	struct archive_buffer *layout =
		point->listed_ns >= plan->time_ns ? &plan->layout_after : &plan->layout_before;

	if (later_ns < plan->time_ns)
		return;
	layout->size_bytes = 0;
	archive_buffer_add(layout, bytes->data + bytes->size_bytes - point->layout_bytes,
			   point->layout_bytes);
}

/** Go back from the plan's point to the first one that was listed by `until_ns`; 0: note all. */
static enum qr_error read_points(struct tool_plan *plan, uint64_t until_ns)
{
	struct tool_prefetch points = {&plan->history->timeline, .label = "points"};
	struct archive_point other = {0};
	struct archive_point *point = until_ns != 0 ? &plan->older : &other;
	uint64_t later_ns = until_ns != 0 ? UINT64_MAX : 0;
	enum qr_error error = QR_OK;

	TOOL_EACH (const struct archive_object, object, plan->history->points) {
		if (plan->take == NULL || ~object->rank <= plan->point.listed_ns)
			archive_buffer_add(&points.objects, object, sizeof(*object));
	}
	for (size_t p = 0; error == QR_OK && p < tool_prefetch_count(&points); p++) {
		const struct tool_download *download = tool_prefetch_get(&points, p);

		error = tool_plan_judge(plan, download);
		if (download->error != QR_OK ||
		    archive_point_decode(archive_buffer_span(&download->bytes), point) != QR_OK)
			continue;
		note_bases(plan, point, until_ns != 0);
		note_layout(plan, point, &download->bytes, later_ns);
		later_ns = qr_earlier(later_ns, point->listed_ns);
		if (point->listed_ns <= until_ns)
			break;
	}
	archive_buffer_fini(&other.rows);
	tool_prefetch_fini(&points);
	return error;
}

enum qr_error tool_plan_load_bases(struct tool_plan *plan)
{
	if (plan->has_bases)
		return QR_OK;
	plan->has_bases = true;
	return read_points(plan, 0);
}

/**
 * A partition that began in an outage has no base from before the skip. Its later base would pass
 * for the state at the plan's time, so begin at the first entry, and let the replay meet the gap.
 */
static void expose_skips(struct tool_plan *plan)
{
	TOOL_EACH (struct tool_planned, log, plan->logs) {
		const struct archive_object *skip =
			archive_find_skip(&plan->history->losses, log->row.group, 0);

		if (skip != NULL && skip->detail == 0 && skip->first < plan->time_ns &&
		    plan->time_ns < skip->digest)
			log->row.base = (struct archive_base){0};
	}
}

enum qr_error tool_plan_choose(struct tool_plan *plan)
{
	const struct tool_options *options = plan->options;
	uint64_t free_group = options->first_group;
	enum qr_error error =
		tool_catalog_load(&plan->catalog, options->archive, options, plan->problem);

	if (error == QR_OK)
		error = choose_history(plan);
	if (error == QR_OK)
		error = choose_point(plan);
	if (error != QR_OK)
		return error;
	add_logs(plan, &plan->point);
	if (plan->logs.size_bytes == 0) {
		return store_problem_set(plan->problem, QR_CONFIG,
					 "no such log at that time: see 'quorate archive list'");
	}
	TOOL_EACH (const struct archive_row, row, plan->history->newest.rows) {
		qr_group used = (qr_group)qr_later(row->group, QR_CREATED_FIRST);

		if (options->log != NULL && options->first_group == 0)
			free_group = ((uint64_t)used / GROUP_GAP + 2) * GROUP_GAP;
	}
	if (free_group > TOOL_FIRST_GROUP_MAX) {
		return store_problem_set(plan->problem, QR_CONFIG,
					 "the cluster uses the highest group numbers: name unused "
					 "ones with --first-group");
	}
	plan->first_group = (qr_group)free_group;
	error = read_points(plan, plan->time_ns - TOOL_RECENT_NS);
	expose_skips(plan);
	return error;
}

bool tool_plan_is_incomplete(const struct tool_plan *plan, const struct tool_planned *log)
{
	return log->row.confirmed_ns < plan->time_ns && log->closed == 0 && !log->is_deleted;
}

/** A log that was created and deleted between two points has no row. Returns how many did that. */
static uint32_t print_missing_logs(const struct tool_plan *plan)
{
	const struct tool_planned *control = tool_plan_find(plan, WIRE_CONTROL_GROUP);
	uint32_t count = 0;

	if (control == NULL || plan->options->group_given)
		return 0;
	TOOL_EACH (const struct tool_event, event, plan->events) {
		bool is_missing =
			tool_event_ends_live_log(&plan->events, control->kept.index, event);

		TOOL_EACH (const struct tool_planned, log, plan->logs) {
			is_missing = is_missing && (log->is_deleted || log->row.deleted_ns == 0 ||
						    strcmp(log->row.name, event->name) != 0);
		}
		if (is_missing) {
			(void)printf(
				"%s" CTL_LABEL_INCOMPLETE
				": the log was deleted at %s, before its first "
				"upload. It is restored empty, and other logs keep their parts "
				"of its transactions\n",
				event->name, tool_time_text(event->time_ns).text);
		}
		count += is_missing;
	}
	return count;
}

uint32_t tool_plan_print(const struct tool_plan *plan)
{
	const struct tool_options *options = plan->options;
	const struct tool_history *history = plan->history;
	uint32_t missing = print_missing_logs(plan);
	uint64_t time_ns = plan->time_ns;

	TOOL_EACH (const struct tool_planned, log, plan->logs) {
		const struct archive_row *row = &log->row;

		if (tool_plan_is_incomplete(plan, log)) {
			(void)printf("%s/%u" CTL_LABEL_INCOMPLETE
				     ": records after %s may be missing%s\n",
				     row->name, row->partition,
				     row->confirmed_ns != 0 ? tool_time_text(row->confirmed_ns).text
							    : "its creation",
				     row->deleted_ns != 0 ? ", up to its deletion" : "");
		}
		if (log->kept.index > log->bounds.by_stamps.index &&
		    log->bounds.most_ns > plan->time_ns) {
			(void)printf("%s/%u" CTL_LABEL_MAY_END_LATER
				     ", up to %s, because a clock was ahead\n",
				     row->name, row->partition,
				     tool_time_text(log->bounds.most_ns).text);
		}
		if (options->log != NULL && options->at_ns == 0 && row->deleted_ns != 0)
			time_ns = qr_earlier(time_ns, row->deleted_ns - 1);
	}
	if (options->at_ns == 0 && plan->time_ns + TOOL_RECENT_NS < history->newest.listed_ns) {
		(void)printf("Some partitions held the archive back: --incomplete reaches %s\n",
			     tool_time_text(history->newest.listed_ns).text);
	}
	(void)printf("Use on every node: --timeline %s", history->path);
	if (time_ns == plan->time_ns) /* otherwise the log's deletion gives the end */
		(void)printf(" --at %s", tool_time_text(time_ns).text);
	if (options->log != NULL)
		(void)printf(" --first-group %u", plan->first_group);
	(void)printf("%s%s\n", options->incomplete ? " --incomplete" : "",
		     options->copy ? " --copy" : "");
	return missing;
}

/* ---- quorate archive verify ---- */

/** Print the logs that were deleted before their last upload. Nothing can repair those times. */
static void print_hasty_deletions(struct tool_plan *plan)
{
	TOOL_EACH (const struct tool_event, event, plan->events) {
		bool is_lacking = event->time_ns > plan->time_ns &&
				  tool_event_ends_live_log(&plan->events, event->index - 1, event);

		TOOL_EACH (const struct tool_planned, log, plan->logs) {
			is_lacking =
				is_lacking && (log->closed == 0 ||
					       log->row.deleted_ns + TOOL_LAG_NS < event->time_ns ||
					       strcmp(log->row.name, event->name) != 0);
		}
		if (is_lacking) {
			(void)printf("%s" CTL_LABEL_INCOMPLETE
				     " before %s: the log was deleted before its last "
				     "upload\n",
				     event->name, tool_time_text(event->time_ns).text);
		}
		plan->has_exceptions |= is_lacking;
	}
}

static enum qr_error verify_history(struct tool_plan *plan, const struct tool_history *history)
{
	enum qr_error error;

	plan->history = history;
	plan->point = history->newest;
	plan->time_ns = qr_later(history->newest.oldest_ns, TOOL_LAG_NS);
	plan->logs.size_bytes = 0;
	plan->has_bases = false;
	add_logs(plan, &history->newest);
	error = tool_plan_load_bases(plan);
	TOOL_EACH (struct tool_planned, log, plan->logs) {
		TOOL_EACH (const struct archive_base, base, log->bases)
			log->row.base = *base;
	}
	plan->events.size_bytes = 0;
	if (error == QR_OK)
		error = tool_replay(plan);
	if (error == QR_OK && !plan->options->group_given)
		print_hasty_deletions(plan);
	return error;
}

int tool_archive_verify(const struct tool_options *options)
{
	static struct store_problem problem;
	static struct tool_plan plan = {.problem = &problem};
	bool is_restorable = false;
	bool has_logs = false;
	enum qr_error error =
		tool_catalog_load(&plan.catalog, options->operands[0], options, &problem);

	plan.options = options;
	plan.folder = tool_temporary_folder();
	TOOL_EACH (const struct tool_history, history, plan.catalog.histories) {
		if (error != QR_OK)
			break;
		tool_history_print(history);
		(void)fflush(stdout);
		/* A timeline may have been left before its first complete point. */
		plan.faults += history->newest.listed_ns == 0 && history->points.size_bytes != 0;
		if (history->newest.listed_ns == 0 && history->foreign != 0) {
			tool_complain("this timeline counts as damaged: if it has another key, add "
				      "that to the key file, or choose a --timeline");
		}
		is_restorable |= history->newest_ns != 0;
		if (history->newest.listed_ns != 0)
			error = verify_history(&plan, history);
		has_logs |= plan.logs.size_bytes != 0;
	}
	if (error == QR_OK && is_restorable && !has_logs) {
		error = store_problem_set(
			&problem, QR_CONFIG,
			"the archive has no such log or group: see the list above");
	}
	if (error == QR_OK && plan.faults == 0 && is_restorable) {
		(void)printf("sound: the archive has every entry of those times%s\n",
			     plan.has_exceptions ? ", except as noted" : "");
		return TOOL_OK;
	}
	return TOOL_FAIL("%s", error != QR_OK ? problem.text
			       : !is_restorable
				       ? "this key can restore nothing here"
				       : "the archive is damaged or incomplete: 'quorate restore "
					 "--archive URL --at TIME --dry-run' shows whether a time "
					 "can still be restored");
}
