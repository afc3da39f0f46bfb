/*
 * The steps of a round. All state is in the bucket, and each object is durable before a report or a
 * point claims it. So a crash at any line leaves only objects that the next round repeats.
 */
#include "control/recovery/upload/round.h"

#include "consensus/base/prng.h"
#include "consensus/base/search.h"
#include "consensus/wire/level.h"
#include "control/recovery/archive/catalog.h"
#include "control/recovery/backup/layout.h"
#include "dataplane/host/clock.h"
#include "storage/io/level.h"

#include <stdio.h>

#define STEP_MIN_NS QR_SECOND
#define PATIENCE_NS (10 * QR_SECOND) /* of a follower, beyond some intervals */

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

bool tool_round_has_time(const struct tool_round *round)
{
	return dp_time_now() < round->deadline_ns;
}

bool tool_round_may_continue(const struct tool_round *round)
{
	return round->writer.error == QR_OK && tool_round_has_time(round);
}

uint64_t tool_round_pick(const struct tool_round *round, uint64_t choice, uint64_t bound)
{
	struct qr_prng prng;

	qr_prng_init(&prng, round->time_ns + choice);
	return qr_prng_below(&prng, bound);
}

const struct tool_partition *tool_round_find_served(const struct tool_round *round, qr_group group)
{
	const struct tool_partition *served = (void *)round->served.data;
	uint32_t count = (uint32_t)(round->served.size_bytes / sizeof(*served));
	uint32_t at = QR_SEARCH(served, count, group, group);

	return at < count && served[at].group == group ? &served[at] : NULL;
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

static bool list_folder(struct tool_round *round, enum archive_folder folder,
			struct archive_buffer *objects)
{
	struct archive_walk walk = {&round->timeline, .from.folder = folder};
	struct archive_object object;
	struct store_problem problem;
	enum qr_error error;

	while ((error = archive_walk_next(&walk, &object, &problem)) == QR_OK)
		archive_buffer_add(objects, &object, sizeof(object));
	return error == QR_NOT_FOUND || tool_round_note(round, error, &problem);
}

/** A lost report costs only repeated uploads. A very old one may name deleted objects. */
static bool merge_report(struct tool_round *round, const struct archive_object *object)
{
	struct archive_point report = {0};
	struct store_problem problem;
	enum qr_error error = archive_get_point(&round->timeline, object, &report, &problem);

	if (error != QR_NOT_FOUND && tool_round_note(round, error, &problem)) {
		if (report.listed_ns + round->window_ns < round->table.oldest_ns) {
			tool_writer_delete(&round->writer, *object);
		} else {
			archive_point_merge(&round->table, &report);
		}
	}
	archive_buffer_fini(&report.rows);
	return error == QR_OK;
}

/** Merge the newest readable report of each node, and any under the fixed name of release 0.4.0. */
static void merge_reports(struct tool_round *round, const struct archive_buffer *reports,
			  bool are_own)
{
	uint64_t merged_node = 0;

	TOOL_EACH (const struct archive_object, object, *reports) {
		if ((object->rank == round->directory.identity.node) == are_own &&
		    object->rank != merged_node && merge_report(round, object) &&
		    object->detail != 0)
			merged_node = object->rank;
	}
}

/** This node's newest report, unless that has the fixed name; else NULL. */
static const struct archive_object *find_own_report(const struct tool_round *round)
{
	TOOL_EACH (const struct archive_object, object, round->reports) {
		if (object->rank == round->directory.identity.node && object->detail != 0)
			return object;
	}
	return NULL;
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

/** A follower stands in once no node has served the partition for a while. */
static void choose_served(struct tool_round *round)
{
	for (uint32_t p = 0; p < round->partition_count; p++) {
		const struct tool_partition *partition = &round->partitions[p];
		uint64_t due_ns = archive_point_find(&round->table, partition->group)->tried_ns +
				  (1 + partition->rank) * round->interval_ns + PATIENCE_NS;

		if (partition->local != 0 &&
		    (partition->rank == 0 || due_ns < round->point.listed_ns))
			archive_buffer_add(&round->served, partition, sizeof(*partition));
	}
	/* The files of a node that has stopped may lack what its journal holds. */
	if (round->served.size_bytes != 0 &&
	    !store_directory_await_files(&round->directory.directory)) {
		(void)store_problem_set(&round->problem, QR_IO,
					"the node has stopped, or its disk hangs");
		round->served.size_bytes = 0;
	}
}

/* ---- writing ---- */

static bool put_table(struct tool_round *round, struct archive_object object)
{
	struct archive_buffer bytes = {0};

	if (!tool_round_flush(round))
		return false;
	archive_point_encode(&round->table, &bytes);
	if (object.folder == ARCHIVE_POINTS)
		archive_point_add_layout(archive_buffer_span(&round->layout), &bytes);
	tool_writer_put(&round->writer, object, &bytes);
	archive_buffer_fini(&bytes);
	return tool_round_flush(round);
}

/** Each report has a new name, because a bucket may limit the versions of one object. */
static bool put_report(struct tool_round *round)
{
	const struct archive_object *previous = find_own_report(round);
	struct archive_object report = {ARCHIVE_REPORTS, .rank = round->directory.identity.node,
					.detail = ~round->time_ns, .digest = round->bundle_ns};

	if (previous != NULL) /* the newest comes first, whatever the clocks do */
		report.detail = qr_earlier(report.detail, previous->detail - 1);
	return put_table(round, report);
}

/** The previous report stays for a round, because the controller may just have listed it. */
static void delete_old_reports(struct tool_round *round)
{
	const struct archive_object *previous = find_own_report(round);

	TOOL_EACH (const struct archive_object, object, round->reports) {
		if (object->rank == round->directory.identity.node && object != previous)
			tool_writer_delete(&round->writer, *object);
	}
}

/** A report that has just been merged may rest on a new skip. Returns false if that is unknown. */
static bool refresh_losses(struct tool_round *round)
{
	struct archive_buffer losses = {0};
	bool may_skip = false;
	bool is_listed;

	TOOL_EACH (const struct archive_row, row, round->table.rows) {
		const struct archive_row *old = archive_point_find(&round->point, row->group);

		may_skip |= row->base.index > (old != NULL ? old->volumes.index : 0);
	}
	if (!may_skip)
		return true;
	is_listed = list_folder(round, ARCHIVE_LOSSES, &losses);
	if (is_listed) {
		round->losses.size_bytes = 0;
		archive_buffer_add(&round->losses, losses.data, losses.size_bytes);
	}
	archive_buffer_fini(&losses);
	return is_listed;
}

static void publish_point(struct tool_round *round)
{
	struct archive_object object = {ARCHIVE_POINTS, .rank = ~round->time_ns};
	struct archive_buffer reports = {0};

	(void)list_folder(round, ARCHIVE_REPORTS, &reports);
	merge_reports(round, &reports, false);
	archive_buffer_fini(&reports);
	object.detail = archive_point_time(&round->table);
	round->table.oldest_ns =
		tool_window_start(&round->table, round->window_ns, round->interval_ns);
	if (!refresh_losses(round) || !put_table(round, object))
		return;
	copy_point(&round->point, &round->table);
	if (tool_round_sweep(round))
		(void)put_table(round, object);
}

static void run_steps(struct tool_round *round)
{
	qr_ns began_ns = dp_time_now();

	if (!load_point(round))
		return;
	if (round->table.listed_ns != 0 &&
	    round->table.cluster != round->directory.identity.cluster) {
		(void)store_problem_set(&round->problem, QR_FOREIGN,
					"%s belongs to another cluster", round->timeline.path);
		return;
	}
	/* Without the losses, the point's times might be untrue. */
	if (!list_folder(round, ARCHIVE_LOSSES, &round->losses))
		return;
	copy_point(&round->point, &round->table);
	if (!list_folder(round, ARCHIVE_REPORTS, &round->reports))
		return;
	list_partitions(round);
	merge_reports(round, &round->reports, true);
	round->bundle_ns = find_own_report(round) != NULL ? find_own_report(round)->digest : 0;
	choose_served(round);
	tool_round_audit(round);
	tool_round_begin_step(round, round->interval_ns);
	tool_round_plan_pauses(round, began_ns);
	tool_round_upload(round);
	if (!put_report(round))
		return;
	if (round->is_controller && round->time_ns > round->point.listed_ns) {
		publish_point(round);
	} else if (round->is_controller &&
		   round->time_ns + TOOL_RECENT_NS < round->point.listed_ns) {
		(void)store_problem_set(&round->problem, QR_STALE,
					"the archive's newest point lies in the future: correct "
					"the clocks, or begin a new timeline");
	}
	delete_old_reports(round);
}

void tool_round_run(struct tool_round *round)
{
	struct store_problem problem;

	round->writer.timeline = &round->timeline;
	if (!tool_round_note(round,
			     tool_directory_open(round->path, true, &round->directory, &problem),
			     &problem))
		return;
	/* Uploads can take long, so the layout is read first, close to the round's time. */
	if (round->is_controller &&
	    store_level_load(&round->directory.directory) >= WIRE_LEVEL_0_6_0)
		tool_layout_encode(&round->directory, NULL, NULL, true, &round->layout);
	run_steps(round);
	tool_round_prove_marks(round);
	(void)tool_round_flush(round);
	tool_directory_close(&round->directory);
}

void tool_round_fini(struct tool_round *round)
{
	archive_buffer_fini(&round->point.rows);
	archive_buffer_fini(&round->table.rows);
	archive_buffer_fini(&round->losses);
	archive_buffer_fini(&round->marks);
	archive_buffer_fini(&round->read_back);
	archive_buffer_fini(&round->reports);
	archive_buffer_fini(&round->served);
	archive_buffer_fini(&round->layout);
	archive_buffer_fini(&round->spare);
}
