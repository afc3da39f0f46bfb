/*
 * Copies new entries from a node's files into bundles and volumes, and advances their rows.
 *
 * A row is ahead of the bucket until the round flushes the writer. Partitions take turns, an object
 * at a time and the longest neglected first, so no backlog starves the others.
 */
#include "control/recovery/upload/source.h"

#include "control/recovery/archive/losses.h"

#include <stdlib.h>

#define HELD_BLOCKS_MAX 1024u
#define JITTER_NS 1000000u

struct job {
	const struct tool_partition *partition;
	struct archive_row *row;
	bool wants_volume;
	bool wants_base; /* the row's base should move to where the replica begins */
	bool is_checked; /* the row has the replica's history */
};

struct upload {
	struct tool_round *round;
	struct archive_buffer jobs; /* of struct job */
	struct archive_buffer bundle;
	struct tool_source source; /* of the current job */
};

/* ---- choosing ---- */

/** Each partition's day ends at another time, which spreads the requests. */
static bool has_day_ended(const struct tool_round *round, const struct archive_row *row)
{
	qr_ns day_ns = qr_earlier(round->window_ns, QR_DAY);
	qr_ns shift_ns = row->group * UINT64_C(0x9e3779b97f4a7c15) % day_ns;

	return row->bundled_ns != 0 &&
	       (row->bundled_ns + shift_ns) / day_ns < (round->time_ns + shift_ns) / day_ns;
}

/** The blocks that await a volume, if the nodes wait for it to free space. */
static qr_block held_blocks(const struct job *job)
{
	const struct archive_row *row = job->row;

	return job->partition->wanted > row->volumes.index ? row->end.block - row->volumes.block
							   : 0;
}

static bool needs_lost_bundle(const struct tool_round *round, const struct archive_row *row)
{
	TOOL_EACH (const struct archive_object, loss, round->losses) {
		if (loss->rank == ARCHIVE_LOST_BUNDLE &&
		    archive_row_needs_bundle(row, loss->detail))
			return true;
	}
	return false;
}

/** True if restores from the row's base lack an object, which a later base may not need. */
static bool has_broken_base(const struct tool_round *round, const struct archive_row *row)
{
	TOOL_EACH (const struct archive_object, loss, round->losses) {
		if (loss->rank == row->group && loss->digest == ARCHIVE_NO_TIME)
			return true;
	}
	return false;
}

/** True if the row has the leader's log. A log that has gone back repeats its indexes and terms. */
static bool has_leaders_history(const struct job *job)
{
	const struct tool_partition *leader = job->partition;

	if (job->row->end.index == leader->commit && leader->chain != 0)
		return job->row->end.chain == leader->chain;
	return job->is_checked;
}

/** A leader knows all earlier commits only once it has committed an entry of its own term. */
static void confirm(const struct tool_round *round, const struct job *job)
{
	const struct tool_partition *leader = job->partition;
	struct archive_row *row = job->row;

	if (leader->term != 0 && row->end.term >= leader->term &&
	    row->end.index >= leader->commit && has_leaders_history(job))
		row->confirmed_ns = qr_later(row->confirmed_ns, round->time_ns);
}

static bool has_work(const struct job *job)
{
	const struct tool_partition *leader = job->partition;
	const struct archive_row *row = job->row;

	return job->wants_base ||
	       job->partition->local > (job->wants_volume ? row->volumes : row->end).index ||
	       (!job->is_checked && leader->term != 0 && !has_leaders_history(job) &&
		(row->end.index >= leader->commit || row->end.term > leader->term));
}

static int by_neglect(const void *left, const void *right)
{
	const struct archive_row *a = ((const struct job *)left)->row;
	const struct archive_row *b = ((const struct job *)right)->row;

	return (a->tried_ns > b->tried_ns) - (a->tried_ns < b->tried_ns);
}

/** Any node can confirm a partition to which nothing was added. Returns the number of jobs. */
static size_t list_jobs(struct upload *upload)
{
	struct tool_round *round = upload->round;
	struct job *jobs = (void *)archive_buffer_reserve(&upload->jobs,
							  round->partition_count * sizeof(*jobs));
	size_t most_held = 0;
	size_t count = 0;

	for (uint32_t p = 0; p < round->partition_count; p++) {
		struct archive_row *row =
			archive_point_find(&round->table, round->partitions[p].group);

		jobs[count] = (struct job){&round->partitions[p], row,
					   .wants_volume = has_day_ended(round, row)};
		confirm(round, &jobs[count]);
		if (tool_round_find_served(round, row->group) == NULL)
			continue;
		/* The base also tells a retirement that records are offloaded. */
		jobs[count].wants_base =
			has_broken_base(round, row) ||
			round->partitions[p].offloaded_end > row->base.start.offset;
		jobs[count].wants_volume |= needs_lost_bundle(round, row);
		/* A mark of the previous timeline may have let the nodes offload more. */
		jobs[count].wants_volume |=
			round->partitions[p].offloaded_end > row->volumes.offset;
		jobs[count].wants_volume |= round->partitions[p].wanted == TOOL_WANTS_ALL ||
					    held_blocks(&jobs[count]) >= HELD_BLOCKS_MAX;
		if (held_blocks(&jobs[count]) > held_blocks(&jobs[most_held]))
			most_held = count;
		count++;
	}
	if (count != 0 && held_blocks(&jobs[most_held]) != 0)
		jobs[most_held].wants_volume = true;
	qsort(jobs, count, sizeof(*jobs), by_neglect);
	return count;
}

/* ---- snapshots ---- */

/** True if the replica has freed entries that no volume has, and that a published time may need. */
static bool has_skipped(const struct tool_source *source, const struct archive_row *row)
{
	const struct store_prefix *first = &source->beginning;
	bool is_recent = false;

	if (first->index <= row->volumes.index || row->kept < first->offset)
		return false;
	/* A restored log begins late, but has lost nothing since it was first listed. */
	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		const struct store_snapshot *header = &source->snapshots[s].header;

		is_recent |= source->snapshots[s].state == TOOL_SNAPSHOT_SOUND &&
			     header->base.index == first->index &&
			     header->time_ns > row->confirmed_ns;
	}
	return row->end.index != 0 || (row->confirmed_ns != 0 && is_recent);
}

/**
 * Other rounds may have archived the entries since this one read its point, and given a mark.
 * Errors: QR_AGAIN  they have; those of the bucket.
 */
static enum qr_error check_row_is_current(struct tool_source *source, const struct archive_row *row)
{
	const struct tool_round *round = source->round;
	struct archive_walk walk = {
		&round->timeline, {.folder = ARCHIVE_POINTS}, .page_objects = 1};
	struct archive_point newest = {0};
	const struct archive_row *later;
	struct archive_object object;
	enum qr_error error = archive_walk_next(&walk, &object, &source->problem);

	if (error == QR_OK && ~object.rank > round->point.listed_ns)
		error = archive_get_point(&round->timeline, &object, &newest, &source->problem);
	later = error == QR_OK ? archive_point_find(&newest, row->group) : NULL;
	if (later != NULL && later->volumes.index > row->volumes.index)
		error = QR_AGAIN;
	archive_buffer_fini(&newest.rows);
	return error == QR_NOT_FOUND ? QR_OK : error;
}

/**
 * Record the times that no longer restore, before the row's base moves past a skip. A skip also
 * grows with each later base, until a point has one from which those times can restore.
 * Errors: QR_AGAIN  the base must stay for now; those of the bucket.
 */
static enum qr_error put_skip(struct tool_source *source, const struct job *job)
{
	struct tool_round *round = source->round;
	const struct archive_row *row = job->row;
	const struct archive_row *published = archive_point_find(&round->point, row->group);
	const struct archive_object *known = archive_find_skip(
		&round->losses, row->group, published != NULL ? published->volumes.index : 0);
	uint64_t time_ns = qr_later(round->time_ns, round->point.listed_ns + 1);
	struct archive_object skip = {ARCHIVE_LOSSES,
				      .rank = ARCHIVE_SKIP + row->group,
				      .detail = row->volumes.index,
				      .digest = time_ns,
				      .first = time_ns,
				      .end = source->beginning.index};
	enum qr_error error;

	if (known == NULL && !has_skipped(source, row))
		return QR_OK;
	if (job->partition->offloaded_end == 0 && row->kept < source->replica.slot.start.offset)
		return QR_AGAIN; /* The order is out of date, so the base would seem to offload. */
	error = check_row_is_current(source, row);
	if (error != QR_OK)
		return error;
	if (known != NULL) {
		skip.detail = qr_earlier(skip.detail, known->detail);
		skip.first = skip.digest = qr_later(skip.digest, known->digest);
		skip.end = qr_later(skip.end, known->end);
	}
	if (skip.end > row->end.index || (known != NULL && archive_skip_costs_times(known)))
		skip.first = archive_point_time(&round->point);
	tool_round_put_loss(round, skip);
	return round->writer.error == QR_OK ? QR_OK : QR_AGAIN;
}

/**
 * Move the row's base to where the replica begins. Also upload the snapshots after the index
 * `before`, at which a restored log can later be trimmed.
 */
static enum qr_error put_snapshots(struct upload *upload, const struct job *job, qr_index before)
{
	struct tool_source *source = &upload->source;
	const struct store_prefix *first = &source->beginning;
	struct archive_row *row = job->row;
	enum qr_error error = QR_OK;

	tool_source_load_snapshots(source);
	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		const struct tool_snapshot *file = &source->snapshots[s];
		qr_index index = file->header.base.index;

		if (file->state == TOOL_SNAPSHOT_SOUND && !store_snapshot_is_inner(&file->header) &&
		    index > before && index <= row->volumes.index)
			(void)tool_source_put_snapshot(source, index);
	}
	if (first->index <= row->base.index)
		return QR_OK;
	/* The replica begins after this timeline's volumes, and readers need what lies between. */
	if (first->index > row->volumes.index && row->kept < first->offset) {
		error = job->partition->offloaded_end != 0
				? tool_round_link(upload->round, row, first, &source->problem)
				: QR_AGAIN; /* the order is out of date */
	}
	if (error == QR_OK)
		error = put_skip(source, job);
	if (error != QR_OK || !tool_source_put_snapshot(source, first->index))
		return error;
	row->base = (struct archive_base){first->index, source->replica.slot.start,
					  upload->round->time_ns};
	if (row->volumes.index < row->base.index) /* the log was trimmed before it was archived */
		row->volumes = *first;
	return QR_OK;
}

/* ---- entries ---- */

static enum qr_error put_volume(struct upload *upload, const struct job *job)
{
	qr_index before = job->row->volumes.index;
	enum qr_error error =
		tool_source_put_volume(&upload->source, &job->row->volumes, job->partition->local);

	if (job->row->volumes.index != before)
		(void)put_snapshots(upload, job, before); /* the next turn meets the same gap */
	return error;
}

/** While the clock is behind, the jitter keeps two attempts from choosing one name. */
static uint64_t next_bundle_ns(const struct tool_round *round)
{
	return qr_later(round->time_ns, round->table.bundle_ns + 1 + round->time_ns % JITTER_NS);
}

static void put_bundle(struct upload *upload)
{
	struct tool_round *round = upload->round;
	struct archive_object object = {ARCHIVE_BUNDLES, .rank = next_bundle_ns(round),
					.detail = round->directory.identity.node,
					.digest = round->bundle_ns};

	tool_writer_put(&round->writer, object, &upload->bundle);
	round->table.bundle_ns = round->bundle_ns = object.rank;
}

static enum qr_error add_to_bundle(struct upload *upload, const struct job *job)
{
	enum qr_error error = tool_source_read(&upload->source, &job->row->end,
					       job->partition->local, &upload->bundle);

	if (job->row->bundled_ns == 0)
		job->row->bundled_ns = next_bundle_ns(upload->round);
	if (upload->bundle.size_bytes >= TOOL_OBJECT_BYTES)
		put_bundle(upload);
	return error;
}

static void release_bundles(struct archive_row *row)
{
	if (row->volumes.index >= row->end.index) {
		row->end = row->volumes;
		row->bundled_ns = 0;
	}
}

/** A follower or a new leader may lag, but no leader does so for long. */
static enum qr_error check_history(struct upload *upload, struct job *job)
{
	const struct tool_round *round = upload->round;
	const struct archive_row *row = job->row;
	enum qr_error error =
		job->is_checked ? QR_OK : tool_source_check_history(&upload->source, &row->end);

	job->is_checked = error == QR_OK;
	if (error != QR_AGAIN || job->partition->rank != 0 ||
	    row->tried_ns + 2 * round->interval_ns + TOOL_LAG_NS >= round->time_ns)
		return error;
	return store_problem_set(&upload->source.problem, QR_FOREIGN,
				 "%s/%u: the archive has another history of the partition, which "
				 "is longer: repeat 'quorate archive enable' with --new-timeline",
				 row->name, row->partition);
}

/** Upload at most one object's worth of the partition. */
static enum qr_error put_entries(struct upload *upload, struct job *job)
{
	const struct store_slot *slot = &upload->source.replica.slot;
	struct archive_row *row = job->row;
	enum qr_error error = QR_OK;

	/* A trim from before the archive may still be on its way to the slot. */
	job->wants_volume |= row->end.index == 0 && row->kept > slot->start.offset;
	if (job->wants_base || slot->start.before > row->volumes.index)
		error = put_snapshots(upload, job, row->volumes.index);
	job->wants_base = false;
	release_bundles(row);
	/* Recalls read only volumes, and the base may lie before the start. */
	job->wants_volume |= slot->start.before > row->volumes.index;
	job->wants_volume |= qr_later(slot->settled.block, row->end.block) >=
			     row->volumes.block + TOOL_OBJECT_BYTES / QR_BLOCK_BYTES;
	if (error == QR_OK && has_work(job))
		error = job->wants_volume ? put_volume(upload, job) : add_to_bundle(upload, job);
	release_bundles(row);
	row->geometry = slot->geometry;
	row->configuration = slot->configuration;
	row->term = qr_later(row->term, slot->state.term);
	row->format = (uint32_t)qr_later(row->format, slot->format);
	return error;
}

/** A trim that was decided before the archive began can free entries while a turn reads them. */
static bool was_trimmed(struct tool_source *source)
{
	struct tool_replica now;
	struct store_problem ignored;
	bool has_moved;

	if (tool_replica_look(&source->round->directory, source->partition->group, &now,
			      &ignored) != QR_OK)
		return false;
	has_moved = source->replica.slot.serial != 0 &&
		    now.slot.start.before > source->replica.slot.start.before;
	tool_replica_close(&now);
	return has_moved;
}

static enum qr_error take_turn(struct upload *upload, struct job *job)
{
	enum qr_error error;

	upload->source.partition = job->partition;
	error = tool_source_open(&upload->source);
	if (error == QR_OK)
		error = check_history(upload, job);
	if (error == QR_OK)
		error = put_entries(upload, job);
	tool_replica_close(&upload->source.replica);
	return error == QR_CORRUPT && was_trimmed(&upload->source) ? QR_AGAIN : error;
}

/** Give each job a turn while time remains. Returns how many jobs are left. */
static size_t take_turns(struct upload *upload, size_t count, bool is_first)
{
	struct job *jobs = (void *)upload->jobs.data;
	struct tool_round *round = upload->round;
	size_t left = 0;

	for (struct job *job = jobs; job < jobs + count; job++) {
		if (has_work(job) && !is_first && !tool_round_may_continue(round)) {
			round->is_behind = round->writer.error == QR_OK;
			continue;
		}
		if (has_work(job)) {
			is_first = false;
			if (!tool_round_note(round, take_turn(upload, job),
					     &upload->source.problem))
				continue;
		}
		job->row->tried_ns = round->time_ns;
		confirm(round, job);
		if (has_work(job))
			jobs[left++] = *job;
	}
	return left;
}

void tool_round_upload(struct tool_round *round)
{
	struct upload upload = {round, .source.round = round};
	size_t count = list_jobs(&upload);

	for (bool is_first = true; count != 0; is_first = false)
		count = take_turns(&upload, count, is_first);
	if (upload.bundle.size_bytes != 0)
		put_bundle(&upload);
	archive_buffer_fini(&upload.jobs);
	archive_buffer_fini(&upload.bundle);
}
