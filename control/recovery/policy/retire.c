/*
 * `quorate archive retire` deletes an ended timeline, except for the records that others pin.
 *
 * The tombstone is durable before the first deletion, and goes last. So after a crash nothing
 * restores from the remains, and the same command continues.
 */
#include "control/recovery/archive/catalog.h"
#include "control/recovery/policy/pins.h"
#include "control/recovery/upload/round.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define FOREIGN_MAX 8u /* Fewer objects that name another key may just be damaged. */

struct retirement {
	struct tool_round round; /* for its writer and its problem */
	struct tool_pins pins;
	uint64_t owner; /* the timeline that is being pruned */
	uint64_t kept_bytes;
	FILE *out;
};

/* ---- the key ---- */

struct key_check {
	const struct archive_timeline *timeline;
	struct store_problem *problem;
	enum qr_error error; /* QR_NOT_FOUND until the key opens an object, or a request fails */
	unsigned foreign;    /* objects under another key, or of a newer release */
};

/** Returns true if the folder leaves the check undecided. */
static bool try_folder(struct key_check *check, struct archive_object from)
{
	struct archive_walk walk = {check->timeline, .from = from};
	struct archive_object object;

	while (check->foreign < FOREIGN_MAX &&
	       (check->error = archive_walk_next(&walk, &object, check->problem)) == QR_OK) {
		struct archive_buffer plain = {0};

		check->error = archive_get(check->timeline, &object, &plain, check->problem);
		archive_buffer_fini(&plain);
		if (!tool_is_damage(check->error))
			return false;
		check->foreign += check->error == QR_FOREIGN || check->error == QR_VERSION;
		check->error = QR_NOT_FOUND;
	}
	return check->error == QR_NOT_FOUND && check->foreign < FOREIGN_MAX;
}

static bool try_log(void *context, const char *name, uint64_t size_bytes)
{
	qr_group group = (qr_group)strtoul(name, NULL, 16);

	(void)size_bytes;
	return try_folder(context, (struct archive_object){ARCHIVE_LOGS, .group = group});
}

/**
 * A wrong key hides the pins. So without a readable point the key must open another object, unless
 * all of them are damaged.
 */
static enum qr_error check_key(const struct tool_history *history, struct store_problem *problem)
{
	struct key_check check = {&history->timeline, problem, QR_NOT_FOUND, history->foreign};
	enum qr_error error = QR_OK;

	if (try_folder(&check, (struct archive_object){.folder = ARCHIVE_REPORTS}) &&
	    try_folder(&check, (struct archive_object){.folder = ARCHIVE_BUNDLES}))
		error = archive_list_logs(&history->timeline, 0, try_log, &check, problem);
	if (check.error != QR_NOT_FOUND)
		return check.error;
	if (error != QR_OK || check.foreign == 0)
		return error;
	return store_problem_set(
		problem, QR_FOREIGN,
		"give this timeline's own --archive-key, and use the release that wrote it");
}

/* ---- the end ---- */

static enum qr_error check_ended(const struct retirement *retirement,
				 const struct tool_history *history,
				 const struct tool_options *options, struct store_problem *problem)
{
	bool has_point = history->newest.listed_ns != 0;
	uint64_t overdue_ns = tool_overdue_ns(&history->newest, &history->points);
	const struct archive_row *row =
		tool_find_last_copy(&history->newest, &retirement->pins.succession);

	if (options->force && options->yes)
		return QR_OK;
	if (!has_point || retirement->pins.newest_ns < overdue_ns) {
		return store_problem_set(problem, QR_BUSY,
					 "this timeline may still be in use: compare its id with "
					 "'quorate archive status'%s%s. With --force --yes, a "
					 "cluster that still uses it loses its offloaded records",
					 has_point ? ", and wait until another one of this cluster "
						     "name and key reaches "
						   : "",
					 has_point ? tool_time_text(overdue_ns).text : "");
	}
	if (row != NULL) {
		return store_problem_set(
			problem, QR_BUSY,
			"no other timeline has taken over the offloaded records of "
			"%s/%u, and this one's cluster may only be stalled: add "
			"--force --yes if no cluster will use it again",
			row->name, row->partition);
	}
	if (options->yes)
		return QR_OK;
	return store_problem_set(
		problem, QR_CONFIG,
		"nothing was deleted. The timeline seems to have ended: add --yes if no restore "
		"and no cluster will use it again. Records that other timelines read will stay");
}

/* ---- deleting ---- */

static enum qr_error put_tombstone(const struct archive_timeline *timeline,
				   struct store_problem *problem)
{
	struct archive_object tombstone = {ARCHIVE_POINTS, .rank = ARCHIVE_TOMBSTONE};
	struct archive_buffer bytes = {0};
	enum qr_error error;

	archive_point_encode(&(struct archive_point){0}, &bytes);
	error = archive_put(timeline, &tombstone, archive_buffer_span(&bytes), problem);
	archive_buffer_fini(&bytes);
	return error;
}

/**
 * True if another timeline's links lead to the partition's folder, or if a request fails. Also true
 * if the links do not cover their timeline's pin, because a missing link may lead here.
 */
static bool may_be_linked(struct retirement *retirement, qr_group group)
{
	struct tool_round *round = &retirement->round;
	struct archive_buffer listed = {0};
	bool is_linked = false;

	TOOL_EACH (const struct tool_pinner, pinner, retirement->pins.pinners) {
		const struct archive_row *pin = archive_point_find(&pinner->pins, group);
		qr_offset covered = pin != NULL ? pin->oldest_kept : 0;
		struct store_problem problem;
		enum qr_error error = archive_list(
			&round->timeline,
			(struct archive_object){ARCHIVE_LOGS, group, .owner = pinner->id}, SIZE_MAX,
			&listed, &problem);

		is_linked |= !tool_round_note(round, error, &problem);
		TOOL_EACH (const struct archive_object, object, listed) {
			is_linked |= object->owner == retirement->owner;
			if (object->first <= covered)
				covered = qr_later(covered, object->valid_end);
		}
		is_linked |= pin != NULL && covered < pin->linked;
		archive_buffer_fini(&listed);
	}
	return is_linked;
}

/** Delete the objects after the pin, and count the others. */
static bool prune_tail(struct retirement *retirement, struct archive_object from,
		       const struct archive_row *pin)
{
	struct tool_round *round = &retirement->round;
	struct archive_walk walk = {&round->timeline, .from = from};
	struct archive_object object;
	struct store_problem problem;
	enum qr_error error;

	while ((error = archive_walk_next(&walk, &object, &problem)) == QR_OK) {
		if (object.first > pin->linked && object.first != ARCHIVE_LINK) {
			tool_writer_delete(&round->writer, object);
		} else {
			retirement->kept_bytes += object.size_bytes;
		}
	}
	return error == QR_NOT_FOUND || tool_round_note(round, error, &problem);
}

static bool prune_log(void *context, const char *name, uint64_t size_bytes)
{
	struct retirement *retirement = context;
	const struct archive_object from = {ARCHIVE_LOGS, (qr_group)strtoul(name, NULL, 16),
					    .owner = retirement->owner};
	const struct archive_row *pin = archive_point_find(&retirement->pins.all, from.group);

	(void)size_bytes;
	if (pin != NULL && pin->linked != UINT64_MAX && !may_be_linked(retirement, from.group))
		pin = NULL;
	return tool_round_prune(&retirement->round, from, pin) &&
	       (pin == NULL ||
		(tool_round_flush(&retirement->round) && prune_tail(retirement, from, pin)));
}

/** Returns false after noting the problem. */
static bool prune_timeline(struct retirement *retirement, uint64_t owner)
{
	const struct archive_object unpinned[] = {
		{ARCHIVE_POINTS, .rank = ARCHIVE_TOMBSTONE + 1, .owner = owner},
		{ARCHIVE_REPORTS, .owner = owner},
		{ARCHIVE_BUNDLES, .owner = owner},
		{ARCHIVE_LOSSES, .owner = owner}};
	struct tool_round *round = &retirement->round;
	char path[ARCHIVE_NAME_BYTES];
	struct store_problem problem;
	bool is_done = true;

	retirement->owner = owner;
	retirement->kept_bytes = 0;
	(void)archive_print_path(&round->timeline, owner, path);
	for (size_t f = 0; is_done && f < sizeof(unpinned) / sizeof(unpinned[0]); f++)
		is_done = tool_round_prune(round, unpinned[f], NULL);
	if (is_done) {
		(void)tool_round_note(
			round,
			archive_list_logs(&round->timeline, owner, prune_log, retirement, &problem),
			&problem);
	}
	if (!tool_round_flush(round) || round->problem.text[0] != '\0')
		return false;
	if (retirement->kept_bytes != 0) {
		(void)fprintf(retirement->out,
			      "%s is retired, and keeps %.1f MiB of offloaded records for other "
			      "timelines\n",
			      path, (double)retirement->kept_bytes / (1 << 20));
		return true;
	}
	tool_writer_delete(
		&round->writer,
		(struct archive_object){ARCHIVE_POINTS, .rank = ARCHIVE_TOMBSTONE, .owner = owner});
	return tool_round_flush(round) && fprintf(retirement->out, "%s was deleted\n", path) > 0;
}

/** Returns false after noting the problem. */
static bool retire(struct retirement *retirement, const struct tool_history *history,
		   const struct tool_options *options)
{
	struct tool_round *round = &retirement->round;
	struct store_problem problem;
	enum qr_error error = tool_pins_load(&retirement->pins, &history->timeline, &problem);

	round->timeline = history->timeline;
	round->writer.timeline = &round->timeline;
	round->deadline_ns = UINT64_MAX;
	if (error == QR_OK && !history->is_retired && history->newest.listed_ns == 0)
		error = check_key(history, &problem);
	if (error == QR_OK && !history->is_retired)
		error = check_ended(retirement, history, options, &problem);
	if (error == QR_OK && !history->is_retired)
		error = put_tombstone(&round->timeline, &problem);
	if (!tool_round_note(round, error, &problem) ||
	    !prune_timeline(retirement, strtoull(strchr(history->path, '/') + 1, NULL, 16)))
		return false;
	/* This timeline's own pins have ended too. */
	TOOL_EACH (const uint64_t, id, retirement->pins.retired) {
		if (!prune_timeline(retirement, *id))
			return false;
	}
	return true;
}

bool tool_retire(const struct tool_history *history, const struct tool_options *options, FILE *out,
		 struct store_problem *ret_problem)
{
	struct retirement retirement = {.out = out};
	bool is_done = retire(&retirement, history, options);

	tool_pins_fini(&retirement.pins);
	if (!is_done)
		*ret_problem = retirement.round.problem;
	return is_done;
}

int tool_archive_retire(const struct tool_options *options)
{
	static struct tool_catalog catalog;
	struct store_problem problem;

	if (options->check || options->group_given || options->log != NULL || options->at_ns != 0) {
		tool_complain("archive retire takes a whole timeline, and deletes it only with "
			      "--yes: remove the other options");
		return TOOL_USAGE;
	}
	/* The tombstone needs the timeline's own key, because another key hides the pins. */
	if (options->keys.count > 1) {
		tool_complain(
			"the key file has several keys: give a file with only this timeline's");
		return TOOL_USAGE;
	}
	if (tool_catalog_load(&catalog, options->operands[0], options, &problem) != QR_OK)
		return TOOL_FAIL("%s", problem.text);
	TOOL_EACH (const struct tool_history, history, catalog.histories)
		tool_history_print(history);
	(void)fflush(stdout);
	if (options->timeline == NULL ||
	    catalog.histories.size_bytes != sizeof(struct tool_history)) {
		tool_complain("choose one with --timeline");
		return TOOL_USAGE;
	}
	if (tool_retire((void *)catalog.histories.data, options, stdout, &problem))
		return TOOL_OK;
	return TOOL_FAIL("%s", problem.text);
}
