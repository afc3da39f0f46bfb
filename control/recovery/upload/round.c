/*
 * The steps of a round. All state is in the bucket, and each object is durable before a report or a
 * point claims it. So a crash at any line leaves only objects that the next round repeats.
 */
#include "control/recovery/upload/round.h"

#include "consensus/base/search.h"
#include "control/recovery/archive/catalog.h"
#include "dataplane/client/base/clock.h"

#include <stdio.h>

#define WINDOW_SPEED 10u /* the window's start moves at most so many intervals in a round */
#define STEP_MIN_NS TOOL_NS_PER_S

bool tool_round_note(struct tool_round *round, enum qr_error error,
		     const struct store_problem *problem)
{
	if (error != QR_OK && error != QR_AGAIN && round->problem.text[0] == '\0')
		round->problem = *problem;
	return error == QR_OK;
}

void tool_round_begin_step(struct tool_round *round, qr_ns duration_ns)
{
	round->deadline_ns = dp_time_now() + qr_later(duration_ns, STEP_MIN_NS);
}

bool tool_round_may_continue(const struct tool_round *round)
{
	return round->writer.error == QR_OK && dp_time_now() < round->deadline_ns;
}

bool tool_round_flush(struct tool_round *round)
{
	return tool_round_note(round, tool_writer_flush(&round->writer), &round->writer.problem);
}

static void copy_point(struct archive_point *to, const struct archive_point *from)
{
	archive_buffer_fini(&to->rows);
	*to = *from;
	to->rows = (struct archive_buffer){0};
	archive_buffer_add(&to->rows, from->rows.data, from->rows.size_bytes);
}

/* ---- reading ---- */

/** An empty directory may be the mount point of a share that is not mounted. */
static bool has_marker(struct tool_round *round)
{
	struct archive_buffer bytes = {0};
	struct store_problem problem;
	enum qr_error error =
		archive_bucket_get(round->timeline.bucket, TOOL_MARKER, &bytes, &problem);

	archive_buffer_fini(&bytes);
	if (error == QR_NOT_FOUND) {
		(void)store_problem_set(&problem, error,
					"the archive lacks the object " TOOL_MARKER
					": mount the same directory on all machines, or enable the "
					"archive again if it was emptied");
	}
	return tool_round_note(round, error, &problem);
}

/** The reports make up for a damaged point, so an older point serves as well. */
static bool load_point(struct tool_round *round)
{
	struct archive_walk walk = {
		&round->timeline, {.folder = ARCHIVE_POINTS}, .page_objects = TOOL_POINTS_TRIED};
	struct archive_object object;
	struct store_problem problem;

	for (uint32_t tried = 0; tried < TOOL_POINTS_TRIED; tried++) {
		enum qr_error error = archive_walk_next(&walk, &object, &problem);

		if (error == QR_NOT_FOUND)
			return tried == 0 && has_marker(round);
		if (error == QR_OK && object.rank == ARCHIVE_TOMBSTONE) {
			error = store_problem_set(&problem, QR_STALE,
						  "this timeline was retired: repeat 'quorate "
						  "archive enable' with --new-timeline");
		}
		if (!tool_round_note(round, error, &problem))
			return false;
		error = archive_get_point(&round->timeline, &object, &round->table, &problem);
		if (tool_round_note(round, error, &problem) || error == QR_IO)
			return error == QR_OK;
	}
	return false;
}

/** A lost report costs only repeated uploads. A very old one may name deleted objects. */
static void merge_report(struct tool_round *round, struct archive_object object)
{
	struct archive_point report = {0};
	struct store_problem problem;
	enum qr_error error = archive_get_point(&round->timeline, &object, &report, &problem);

	if (error != QR_NOT_FOUND && tool_round_note(round, error, &problem)) {
		if (report.listed_ns + round->window_ns < round->table.oldest_ns) {
			tool_writer_delete(&round->writer, object);
		} else {
			archive_point_merge(&round->table, &report);
		}
	}
	archive_buffer_fini(&report.rows);
}

/** Give each partition a row, and mark the rows of the others as deleted. */
static void list_partitions(struct tool_round *round)
{
	struct archive_point *table = &round->table;

	for (uint32_t p = 0; p < round->partition_count; p++) {
		const struct tool_partition *partition = &round->partitions[p];
		struct archive_row *row = archive_point_add(table, partition->group);

		if (row->tried_ns == 0) { /* the partition is newer than the previous list */
			row->confirmed_ns = table->listed_ns;
			row->tried_ns = round->time_ns;
		}
		(void)snprintf(row->name, sizeof(row->name), "%s", partition->name);
		row->partition = partition->number;
		row->kept = qr_later(row->kept, partition->kept);
	}
	for (uint32_t r = 0; r < archive_point_count(table); r++) {
		struct archive_row *row = &archive_point_rows(table)[r];
		uint32_t p =
			QR_SEARCH(round->partitions, round->partition_count, group, row->group);

		if (p < round->partition_count && round->partitions[p].group == row->group) {
			row->deleted_ns = 0;
		} else if (row->deleted_ns == 0) {
			row->deleted_ns = round->time_ns;
		}
	}
	table->cluster = round->directory.identity.cluster;
	table->listed_ns = round->time_ns;
}

/* ---- writing ---- */

static bool put_table(struct tool_round *round, struct archive_object object)
{
	struct archive_buffer bytes = {0};

	if (!tool_round_flush(round))
		return false;
	archive_point_encode(&round->table, &bytes);
	tool_writer_put(&round->writer, object, &bytes);
	archive_buffer_fini(&bytes);
	return tool_round_flush(round);
}

/** The window follows the newest restorable time slowly, so that a leap of all clocks spares it. */
static void move_window(struct tool_round *round, uint64_t newest_ns)
{
	uint64_t *oldest_ns = &round->table.oldest_ns;

	if (*oldest_ns == 0) {
		*oldest_ns = newest_ns;
	} else if (*oldest_ns + round->window_ns < newest_ns) {
		*oldest_ns = qr_earlier(newest_ns - round->window_ns,
					*oldest_ns + WINDOW_SPEED * round->interval_ns);
	}
}

static void publish_point(struct tool_round *round)
{
	struct archive_walk walk = {&round->timeline, .from.folder = ARCHIVE_REPORTS};
	struct archive_object object;
	struct store_problem problem;
	enum qr_error error;

	while ((error = archive_walk_next(&walk, &object, &problem)) == QR_OK) {
		if (object.rank != round->directory.identity.node)
			merge_report(round, object);
	}
	if (error != QR_NOT_FOUND)
		(void)tool_round_note(round, error, &problem);
	object = (struct archive_object){ARCHIVE_POINTS, .rank = ~round->time_ns,
					 .detail = archive_point_time(&round->table)};
	move_window(round, object.detail);
	if (!put_table(round, object))
		return;
	copy_point(&round->point, &round->table);
	if (tool_round_sweep(round))
		(void)put_table(round, object);
}

static void run_steps(struct tool_round *round)
{
	const struct archive_object report = {ARCHIVE_REPORTS,
					      .rank = round->directory.identity.node};

	if (!load_point(round))
		return;
	if (round->table.listed_ns != 0 &&
	    round->table.cluster != round->directory.identity.cluster) {
		(void)store_problem_set(&round->problem, QR_FOREIGN,
					"%s belongs to another cluster", round->timeline.path);
		return;
	}
	copy_point(&round->point, &round->table);
	list_partitions(round);
	merge_report(round, report);
	tool_round_begin_step(round, round->interval_ns);
	tool_round_upload(round);
	if (!put_table(round, report) || !round->is_controller)
		return;
	if (round->time_ns > round->point.listed_ns) {
		publish_point(round);
	} else if (round->time_ns + TOOL_RECENT_NS < round->point.listed_ns) {
		(void)store_problem_set(&round->problem, QR_STALE,
					"the archive's newest point lies in the future: correct "
					"the clocks, or begin a new timeline");
	}
}

void tool_round_run(struct tool_round *round)
{
	struct store_problem problem;

	round->writer.timeline = &round->timeline;
	if (!tool_round_note(round,
			     tool_directory_open(round->path, true, &round->directory, &problem),
			     &problem))
		return;
	run_steps(round);
	(void)tool_round_flush(round);
	tool_directory_close(&round->directory);
}
