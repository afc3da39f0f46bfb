/*
 * Copies new entries from a node's files into bundles and volumes, and advances their rows.
 *
 * A row is ahead of the bucket until the round flushes the writer. Partitions take turns, an object
 * at a time and the longest neglected first, so no backlog starves the others.
 */
#include "control/recovery/upload/round.h"

#include "control/recovery/upload/scan.h"
#include "dataplane/keys/keys.h"

#include <inttypes.h>
#include <stdlib.h>

#define OBJECT_BYTES ((size_t)16 << 20)
#define HELD_BLOCKS_MAX 1024u
#define DAY_NS (86400 * TOOL_NS_PER_S)
#define PATIENCE_NS (10 * TOOL_NS_PER_S) /* of a follower, beyond some intervals */

struct job {
	const struct tool_partition *partition;
	struct archive_row *row;
	bool wants_volume;
};

struct upload {
	struct tool_round *round;
	struct archive_buffer jobs; /* of struct job */
	struct archive_buffer bundle;
	struct archive_buffer object; /* a volume or a snapshot */
	struct tool_replica replica;  /* of the current job */
	struct store_problem problem; /* likewise */
};

/* ---- choosing ---- */

static bool is_responsible(const struct tool_round *round, const struct job *job)
{
	uint32_t rank = job->partition->rank;

	return job->partition->local != 0 &&
	       (rank == 0 || job->row->tried_ns + (1 + rank) * round->interval_ns + PATIENCE_NS <
				     round->point.listed_ns);
}

/** Each partition's day ends at another time, which spreads the requests. */
static bool has_day_ended(const struct tool_round *round, const struct archive_row *row)
{
	qr_ns day_ns = qr_earlier(round->window_ns, DAY_NS);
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

/** A leader knows all earlier commits only once it has committed an entry of its own term. */
static void confirm(const struct tool_round *round, const struct job *job)
{
	const struct tool_partition *leader = job->partition;
	struct archive_row *row = job->row;

	if (leader->term != 0 && row->end.term >= leader->term && row->end.index >= leader->commit)
		row->confirmed_ns = qr_later(row->confirmed_ns, round->time_ns);
}

static bool has_work(const struct job *job)
{
	return job->partition->local >
	       (job->wants_volume ? job->row->volumes : job->row->end).index;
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

		jobs[count] = (struct job){&round->partitions[p], row, has_day_ended(round, row)};
		confirm(round, &jobs[count]);
		if (!is_responsible(round, &jobs[count]))
			continue;
		/* A mark of the previous timeline may have let the nodes offload more. */
		jobs[count].wants_volume |=
			round->partitions[p].offloaded_end > row->volumes.offset;
		jobs[count].wants_volume |= round->partitions[p].wanted == INT64_MAX ||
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

/** Returns false if the node has overwritten the file meanwhile. */
static bool put_snapshot(struct upload *upload, const struct tool_snapshot *file)
{
	const struct store_prefix *base = &file->header.base;
	size_t size_bytes = store_snapshot_file_bytes(&file->header);

	if (!tool_snapshot_load(&upload->replica, file,
				archive_buffer_reserve(&upload->object, size_bytes)))
		return false;
	upload->object.size_bytes = size_bytes;
	tool_writer_put(&upload->round->writer,
			(struct archive_object){ARCHIVE_LOGS, upload->replica.group, base->index,
						base->index, base->chain, base->offset,
						.end = base->offset},
			&upload->object);
	return true;
}

/**
 * The replica begins after this timeline's volumes. If readers need the records in between, link to
 * the timeline that has them. Errors: QR_AGAIN  the order is out of date.
 */
static enum qr_error link_offloaded(struct upload *upload, const struct job *job,
				    const struct store_prefix *first)
{
	struct archive_row *row = job->row;
	struct archive_object link = {ARCHIVE_LOGS, row->group, first->index, .first = ARCHIVE_LINK,
				      .end = first->offset};
	struct tool_owner owner = {0};
	enum qr_error error;

	if (row->kept >= first->offset)
		return QR_OK;
	if (job->partition->offloaded_end == 0)
		return QR_AGAIN;
	error = tool_find_owner(&upload->round->timeline, row, first, &owner, &upload->problem);
	if (error == QR_NOT_FOUND) {
		return store_problem_set(
			&upload->problem, error,
			"%s/%u: the records before offset %" PRIu64
			" are neither on this node nor in this archive: check its mount, finish "
			"copying it, or enable the previous URL and key. If they have expired, "
			"trim them",
			row->name, row->partition, owner.first);
	}
	if (error == QR_OK) {
		link.digest = owner.id;
		archive_buffer_add(&upload->object, "link", strlen("link"));
		tool_writer_put(&upload->round->writer, link, &upload->object);
		if (row->linked == 0)
			row->oldest_kept = row->kept;
		row->linked = first->offset;
	}
	return error;
}

/**
 * Move the row's base to where the replica begins. Also upload the snapshots after the index
 * `before`, at which a restored log can later be trimmed.
 */
static enum qr_error put_snapshots(struct upload *upload, const struct job *job, qr_index before)
{
	struct archive_row *row = job->row;
	enum qr_error error = QR_OK;
	const struct tool_replica *replica = &upload->replica;
	struct tool_snapshot files[STORE_SNAPSHOTS] = {0};
	const struct tool_snapshot *first;
	struct tool_snapshots ignored;

	tool_snapshots_read(replica, replica->slot.cluster, files, &ignored);
	for (const struct tool_snapshot *file = files; file < files + STORE_SNAPSHOTS; file++) {
		qr_index index = file->header.base.index;

		if (file->state == TOOL_SNAPSHOT_SOUND && !store_snapshot_is_inner(&file->header) &&
		    index > before && index <= row->volumes.index)
			(void)put_snapshot(upload, file);
	}
	first = tool_snapshots_find_beginning(replica, files);
	if (first == NULL || first->header.base.index <= row->base.index)
		return QR_OK;
	if (first->header.base.index > row->volumes.index)
		error = link_offloaded(upload, job, &first->header.base);
	if (error != QR_OK || !put_snapshot(upload, first))
		return error;
	row->base = (struct archive_base){first->header.base.index, replica->slot.start,
					  upload->round->time_ns};
	if (row->volumes.index < row->base.index) /* the log was trimmed before it was archived */
		row->volumes = first->header.base;
	return QR_OK;
}

/* ---- entries ---- */

/** Add the entries after `last` to `out`, until it is full. `last` moves, also before a failure. */
static enum qr_error read_entries(struct upload *upload, const struct job *job,
				  struct store_prefix *last, struct archive_buffer *out)
{
	struct tool_scan scan = {&upload->replica, .last = *last};
	bool is_found = true;
	struct qr_span bytes;

	while (scan.last.index < job->partition->local && out->size_bytes < OBJECT_BYTES &&
	       (is_found = tool_scan_next(&scan, &bytes)))
		archive_buffer_add(out, bytes.data, bytes.size_bytes);
	tool_scan_fini(&scan);
	*last = scan.last;
	if (is_found)
		return QR_OK;
	return store_problem_set(
		&upload->problem, QR_CORRUPT,
		"%s/%u: entry %" PRIu64 " is damaged in %s, or does not continue the archived log",
		job->row->name, job->row->partition, last->index + 1, upload->round->path);
}

static enum qr_error put_volume(struct upload *upload, const struct job *job)
{
	struct archive_row *row = job->row;
	qr_index before = row->volumes.index;
	qr_offset first = row->volumes.offset;
	enum qr_error error = read_entries(upload, job, &row->volumes, &upload->object);

	if (row->volumes.index != before) {
		tool_writer_put(&upload->round->writer,
				(struct archive_object){
					ARCHIVE_LOGS, row->group, row->volumes.index, before,
					row->volumes.chain, first, .end = row->volumes.offset},
				&upload->object);
		(void)put_snapshots(upload, job, before); /* the next turn meets the same gap */
	}
	return error;
}

static uint64_t next_bundle_ns(const struct tool_round *round)
{
	return qr_later(round->time_ns, round->table.bundle_ns + 1);
}

static void put_bundle(struct upload *upload)
{
	struct tool_round *round = upload->round;
	struct archive_object object = {ARCHIVE_BUNDLES, .rank = next_bundle_ns(round),
					.detail = round->directory.identity.node};

	dp_keys_random(&object.digest, sizeof(object.digest));
	tool_writer_put(&round->writer, object, &upload->bundle);
	round->table.bundle_ns = object.rank;
}

static enum qr_error add_to_bundle(struct upload *upload, const struct job *job)
{
	enum qr_error error = read_entries(upload, job, &job->row->end, &upload->bundle);

	if (job->row->bundled_ns == 0)
		job->row->bundled_ns = next_bundle_ns(upload->round);
	if (upload->bundle.size_bytes >= OBJECT_BYTES)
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

/** Upload at most one object's worth of the partition. */
static enum qr_error take_turn(struct upload *upload, struct job *job)
{
	const struct store_slot *slot = &upload->replica.slot;
	struct archive_row *row = job->row;
	enum qr_error error = tool_replica_look(&upload->round->directory, row->group,
						&upload->replica, &upload->problem);

	if (error != QR_OK)
		return error;
	/* A trim from before the archive may still be on its way to the slot. */
	job->wants_volume |= row->end.index == 0 && row->kept > slot->start.offset;
	if (slot->start.before > row->volumes.index)
		error = put_snapshots(upload, job, row->volumes.index);
	release_bundles(row);
	/* Recalls read only volumes, and the base may lie before the start. */
	job->wants_volume |= slot->start.before > row->volumes.index;
	job->wants_volume |= qr_later(slot->settled.block, row->end.block) >=
			     row->volumes.block + OBJECT_BYTES / QR_BLOCK_BYTES;
	if (error == QR_OK)
		error = job->wants_volume ? put_volume(upload, job) : add_to_bundle(upload, job);
	release_bundles(row);
	row->geometry = slot->geometry;
	row->configuration = slot->configuration;
	row->term = qr_later(row->term, slot->state.term);
	row->format = (uint32_t)qr_later(row->format, slot->format);
	tool_replica_close(&upload->replica);
	return error;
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
			if (!tool_round_note(round, take_turn(upload, job), &upload->problem))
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
	struct upload upload = {.round = round};
	size_t count = list_jobs(&upload);

	/* The files of a node that has stopped may lack what its journal holds. */
	if (count != 0 && !store_directory_await_files(&round->directory.directory)) {
		(void)store_problem_set(&round->problem, QR_IO,
					"the node has stopped, or its disk hangs");
		count = 0;
	}
	for (bool is_first = true; count != 0; is_first = false)
		count = take_turns(&upload, count, is_first);
	if (upload.bundle.size_bytes != 0)
		put_bundle(&upload);
	archive_buffer_fini(&upload.jobs);
	archive_buffer_fini(&upload.bundle);
	archive_buffer_fini(&upload.object);
}
