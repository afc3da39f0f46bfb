/*
 * Turns each planned log into the items of a backup: its snapshots, and an unbroken chain of
 * entries from its base to its end. Objects may overlap, so only the successor of the last entry
 * counts.
 *
 * If the chain has a gap, the log begins again: with later volumes, then with all bundles, and then
 * at other bases. It ends early only with --incomplete.
 */
#include "control/recovery/restore/plan.h"

#include "consensus/wire/control.h"
#include "control/recovery/archive/losses.h"
#include "control/recovery/backup/progress.h"
#include "control/recovery/restore/events.h"

#include <inttypes.h>

/** One attempt at one log. */
struct replay {
	struct tool_plan *plan;
	struct tool_planned *log;
	struct store_backup_end end; /* so far */
	uint32_t snapshots;	     /* that were passed on */
	qr_index valid_last;	     /* of the entries that are being taken */
};

static struct archive_buffer padded; /* the item that is being passed on */

/* ---- which objects ---- */

static bool is_later_snapshot(const struct archive_row *row, const struct archive_object *object)
{
	return archive_is_snapshot(object) && object->rank > row->base.index &&
	       object->rank <= row->volumes.index && object->rank < row->end.index;
}

/** Queue the base, evenly spread later snapshots, and the volumes that begin before `until`. */
static void queue_objects(struct tool_plan *plan, struct tool_planned *log,
			  const struct archive_buffer *listed, qr_index until)
{
	const struct archive_row *row = &log->row;
	uint64_t room = STORE_SNAPSHOTS - 1;
	uint64_t count = 0;
	uint64_t seen = 0;

	log->first_object = tool_prefetch_count(&plan->objects);
	TOOL_EACH (const struct archive_object, object, *listed)
		count += is_later_snapshot(row, object);
	TOOL_EACH (const struct archive_object, object, *listed) {
		bool is_wanted = plan->take == NULL ? object->rank >= row->base.index
						    : object->rank == row->base.index;

		if (count != 0 && is_later_snapshot(row, object))
			is_wanted |= ++seen * room % count < room;
		if (is_wanted && archive_is_snapshot(object))
			archive_buffer_add(&plan->objects.objects, object, sizeof(*object));
	}
	TOOL_EACH (const struct archive_object, object, *listed) {
		if (!archive_is_snapshot(object) && object->rank > row->base.index &&
		    object->detail < until)
			archive_buffer_add(&plan->objects.objects, object, sizeof(*object));
	}
	log->end_object = tool_prefetch_count(&plan->objects);
}

static struct archive_object folder_of(const struct tool_planned *log)
{
	return (struct archive_object){ARCHIVE_LOGS, log->row.group,
				       .rank = log->recalls ? 0 : log->row.base.index};
}

/** Move the base back to the latest snapshot that has no record which readers may still want. */
static void include_offloaded(struct archive_row *row, const struct archive_buffer *listed)
{
	qr_index local = row->base.index;

	row->base = (struct archive_base){0};
	TOOL_EACH (const struct archive_object, object, *listed) {
		if (archive_is_snapshot(object) && object->end <= row->kept &&
		    object->rank <= local)
			row->base.index = qr_later(row->base.index, object->rank);
	}
}

/* ---- one attempt ---- */

static uint8_t *pad(struct qr_span bytes, size_t size_bytes)
{
	uint8_t *room = archive_buffer_reserve(&padded, size_bytes);

	memcpy(room, bytes.data, bytes.size_bytes);
	memset(room + bytes.size_bytes, 0, size_bytes - bytes.size_bytes);
	return room;
}

static enum qr_error pass_on(const struct replay *replay, struct store_backup_item *item,
			     uint8_t *bytes)
{
	const struct tool_plan *plan = replay->plan;

	return plan->take != NULL ? plan->take(plan->context, item, bytes) : QR_OK;
}

static enum qr_error begin(struct replay *replay, struct store_prefix before)
{
	const struct archive_row *row = &replay->log->row;
	struct store_backup_item item = {
		STORE_BACKUP_GROUP, .group = {.cluster = replay->plan->point.cluster,
					      .group = row->group,
					      .geometry = row->geometry,
					      .configuration = row->configuration,
					      .term = qr_later(row->term, row->end.term),
					      .start = row->base.start,
					      .before = before,
					      .is_packed = row->format >= STORE_FORMAT_PACKED}};

	if (row->end.index == 0) /* it has no geometry, and gets no files */
		item.group.geometry = (struct store_geometry){1, 1};
	replay->log->kept = replay->end.last = before;
	replay->log->closed = 0;
	tool_bounds_begin(&replay->log->bounds, &before);
	if (row->group == WIRE_CONTROL_GROUP)
		replay->plan->events.size_bytes = 0;
	return pass_on(replay, &item, NULL);
}

static enum qr_error take_snapshot(struct replay *replay, struct qr_span bytes)
{
	struct store_backup_item item = {.kind = STORE_BACKUP_SNAPSHOT};
	struct store_snapshot *snapshot = &item.snapshot;
	qr_index base = replay->log->row.base.index;
	enum qr_error error = QR_OK;

	if (bytes.size_bytes < STORE_SNAPSHOT_HEADER_BYTES ||
	    store_snapshot_decode(bytes.data, snapshot) != QR_OK ||
	    store_snapshot_file_bytes(snapshot) !=
		    (uint64_t)qr_blocks_for(bytes.size_bytes) * QR_BLOCK_BYTES)
		return QR_OK; /* as if it were missing */
	if (snapshot->base.index == base && replay->log->recalls)
		replay->log->row.base.start = store_snapshot_start(snapshot);
	if (snapshot->base.index == base)
		error = begin(replay, snapshot->base);
	if (error != QR_OK || replay->end.last.index < base)
		return error;
	snapshot->serial = ++replay->snapshots; /* they come from different nodes */
	snapshot->given = false;
	return pass_on(replay, &item, pad(bytes, store_snapshot_file_bytes(snapshot)));
}

/** Move the end of what the restore keeps. With --log, every partition comes back, and open. */
static void note_entry(struct replay *replay, const struct store_entry *entry, const uint8_t *bytes)
{
	bool is_one_log = replay->plan->options->log != NULL;
	struct tool_planned *log = replay->log;

	if (entry->kind == QR_ENTRY_CLOSE)
		log->closed = entry->index;
	if (entry->group == WIRE_CONTROL_GROUP)
		tool_events_add(&replay->plan->events, entry, tool_payload(entry, bytes));
	if (is_one_log && entry->index == 1) {
		tool_bounds_begin(&log->bounds, &replay->end.last);
	} else if (!is_one_log || log->closed == 0) {
		tool_bounds_add_entry(&log->bounds, &replay->end.last, entry->time_ns);
	}
	log->kept = tool_bounds_end(&log->bounds);
}

static enum qr_error take_entry(struct replay *replay, struct store_entry entry, uint8_t *bytes)
{
	struct tool_planned *log = replay->log;
	struct store_prefix *last = &replay->end.last;
	struct store_backup_item item = {.kind = STORE_BACKUP_ENTRY};
	const struct store_expected expected =
		store_successor(replay->plan->point.cluster, log->row.group,
				log->row.geometry.stride_blocks, last, entry.block);

	if (store_entry_verify(bytes, &expected, &item.entry) != QR_OK ||
	    (entry.index == log->row.end.index && store_entry_digest(bytes) != log->row.end.chain))
		return QR_OK; /* as if it were missing */
	*last = store_prefix_with(&entry, store_entry_digest(bytes));
	replay->end.blocks += entry.blocks;
	replay->end.time_ns = entry.time_ns;
	note_entry(replay, &entry, bytes);
	return pass_on(replay, &item, bytes);
}

static enum qr_error take_entries(void *context, struct qr_span entries)
{
	struct replay *replay = context;
	const struct archive_row *row = &replay->log->row;
	enum qr_error error = QR_OK;
	struct store_entry entry;
	const uint8_t *bytes;

	while (error == QR_OK && (bytes = store_next_unpadded(&entries, &entry)) != NULL) {
		if (entry.index != replay->end.last.index + 1 || entry.index <= row->base.index ||
		    entry.index > replay->valid_last)
			continue;
		error = take_entry(replay, entry,
				   pad((struct qr_span){bytes, store_entry_bytes(&entry)},
				       (size_t)entry.blocks * QR_BLOCK_BYTES));
	}
	return error;
}

/** Errors: QR_GAP  the chain ends at `replay->end`. */
static enum qr_error attempt(struct replay *replay)
{
	struct tool_plan *plan = replay->plan;
	struct tool_planned *log = replay->log;
	const struct store_prefix *last = &replay->end.last;
	enum qr_error error = QR_OK;

	*replay = (struct replay){plan, log, .end.group = log->row.group,
				  .valid_last = log->row.end.index};
	if (log->row.base.index == 0)
		error = begin(replay, *last);
	for (size_t o = log->first_object; error == QR_OK && o < log->end_object; o++) {
		const struct tool_download *download = tool_prefetch_get(&plan->objects, o);
		const struct qr_span bytes = archive_buffer_span(&download->bytes);

		if (download->error != QR_OK) {
			error = tool_plan_judge(plan, download);
		} else if (archive_is_snapshot(&download->object)) {
			error = take_snapshot(replay, bytes);
		} else if (download->object.detail <= last->index ||
			   (error = tool_spool_read(plan, log, take_entries, replay)) == QR_OK) {
			replay->valid_last =
				qr_earlier(download->object.valid_last, log->row.end.index);
			error = take_entries(replay, bytes);
			replay->valid_last = log->row.end.index;
		}
	}
	if (error == QR_OK)
		error = tool_spool_read(plan, log, take_entries, replay);
	if (error != QR_OK)
		return error;
	if (last->index < log->row.end.index ||
	    (last->index != 0 && last->index <= log->row.base.start.before))
		return QR_GAP;
	return pass_on(replay, &(struct store_backup_item){STORE_BACKUP_END, .end = replay->end},
		       NULL);
}

/* ---- gaps ---- */

static enum qr_error attempt_from(struct replay *replay, struct archive_base base)
{
	struct tool_plan *plan = replay->plan;
	struct archive_buffer listed = {0};
	enum qr_error error;

	replay->log->row.base = base;
	error = archive_list(&plan->history->timeline, folder_of(replay->log), SIZE_MAX, &listed,
			     plan->problem);
	queue_objects(plan, replay->log, &listed, replay->log->row.end.index);
	archive_buffer_fini(&listed);
	return error == QR_OK ? attempt(replay) : error;
}

/** True if the cluster has deleted this index as too old, since the command began. */
static bool has_expired(const struct tool_plan *plan, const struct archive_row *planned,
			qr_index index)
{
	struct archive_walk walk = {&plan->history->timeline, .from.folder = ARCHIVE_POINTS};
	struct archive_point oldest = {0};
	struct archive_object object = {0};
	const struct archive_row *row = NULL;
	bool is_expired;

	while (archive_walk_next(&walk, &object, plan->problem) == QR_OK)
		continue;
	if (walk.has_ended &&
	    archive_get_point(walk.timeline, &object, &oldest, plan->problem) == QR_OK)
		row = archive_point_find(&oldest, planned->group);
	is_expired = row != NULL &&
		     (row->deleted_ns != planned->deleted_ns ||
		      (row->base.index > index &&
		       (row->kept >= row->base.start.offset || row->kept > planned->kept)));
	archive_buffer_fini(&oldest.rows);
	return is_expired;
}

/** Print that the archive lacks the snapshot at this index, or else the entry after it. */
static void report_gap(struct tool_plan *plan, const struct archive_row *row, qr_index index,
		       bool is_snapshot)
{
	const char *path = row->kept < row->linked ? "*/*" : plan->history->path;
	const struct archive_object *skip =
		archive_find_skip(&plan->history->losses, row->group, index);

	if (plan->take == NULL && has_expired(plan, row, index))
		return;
	tool_progress_clear();
	if (!is_snapshot && skip != NULL && skip->detail <= index &&
	    archive_skip_costs_times(skip)) {
		tool_complain("%s/%u: GAP from %s to %s: full nodes freed expired records "
			      "that were not archived",
			      row->name, row->partition, tool_time_text(skip->first).text,
			      tool_time_text(skip->digest).text);
		plan->has_exceptions = true;
		return;
	}
	plan->faults++;
	(void)fprintf(stderr, "quorate-log: %s/%u: missing or damaged: ", row->name,
		      row->partition);
	if (is_snapshot) {
		(void)fprintf(stderr, "the snapshot %s/logs/%08x/%016" PRIx64 "-%016" PRIx64 "-*\n",
			      path, row->group, index, index);
	} else if (index < row->volumes.index) {
		(void)fprintf(stderr, "the volume %s/logs/%08x/*-%016" PRIx64 "-*\n", path,
			      row->group, index);
	} else {
		(void)fprintf(stderr, "the bundle in %s/bundles with entry %" PRIu64 "\n", path,
			      index + 1);
	}
}

/** A restore to a time in the middle of the window begins at one of these snapshots. */
static void verify_bases(struct tool_plan *plan, const struct tool_planned *log,
			 const struct archive_buffer *listed)
{
	TOOL_EACH (const struct archive_base, base, log->bases) {
		bool is_listed = base->index == log->row.base.index; /* the attempt checks it */

		TOOL_EACH (const struct archive_object, object, *listed)
			is_listed |= archive_is_snapshot(object) && object->rank == base->index;
		if (!is_listed)
			report_gap(plan, &log->row, base->index, true);
	}
}

/** Report each gap, and try the first base after it. An older base replaces a lost snapshot. */
static enum qr_error try_bases(struct replay *replay)
{
	struct tool_plan *plan = replay->plan;
	const struct archive_row *row = &replay->log->row;
	qr_index lowest = row->base.index;
	qr_index highest = 0;
	const struct archive_row *newest = archive_point_find(&plan->point, row->group);
	qr_offset kept = newest->kept; /* a later base must not skip offloaded records */
	enum qr_error error;

	do {
		bool lacks_snapshot = replay->end.last.index < row->base.index;
		qr_index reached = qr_later(replay->end.last.index, row->base.index);
		const struct archive_base *next = NULL;

		report_gap(plan, row, reached, lacks_snapshot);
		highest = qr_later(highest, reached);
		TOOL_EACH (const struct archive_base, base, replay->log->bases) {
			if (base->index > highest
				    ? plan->take == NULL || base->time_ns <= plan->time_ns
				    : next == NULL && lacks_snapshot && base->index < lowest)
				next = base;
		}
		if (next == NULL || (next->index > row->base.index && next->start.offset > kept &&
				     plan->take != NULL && !plan->options->incomplete))
			return QR_GAP;
		lowest = qr_earlier(lowest, next->index);
		error = attempt_from(replay, *next);
	} while (error == QR_GAP);
	return error;
}

static enum qr_error replay_log(struct tool_plan *plan, struct tool_planned *log)
{
	struct replay replay = {.plan = plan, .log = log};
	struct archive_row *row = &log->row;
	enum qr_error error = attempt(&replay);

	if (error == QR_GAP && replay.end.last.index >= row->volumes.index)
		error = attempt_from(&replay, row->base);
	if (error == QR_GAP && plan->take != NULL && !plan->has_bundles &&
	    replay.end.last.index >= row->base.index) {
		plan->has_bundles = true;
		error = tool_spool_fill(plan);
		if (error == QR_OK)
			error = attempt_from(&replay, row->base);
	}
	if (error == QR_GAP && (error = tool_plan_load_bases(plan)) == QR_OK)
		error = try_bases(&replay);
	if (error == QR_GAP && plan->take == NULL)
		return QR_OK;
	if (error == QR_GAP && plan->options->incomplete) {
		bool is_lost = replay.end.last.index <= row->base.start.before;

		row->end = is_lost ? (struct store_prefix){0} : replay.end.last;
		row->confirmed_ns = is_lost ? 0 : qr_earlier(row->confirmed_ns, replay.end.time_ns);
		error = attempt_from(&replay, is_lost ? (struct archive_base){0} : row->base);
	}
	if (error != QR_GAP)
		return error;
	return store_problem_set(
		plan->problem, QR_CORRUPT,
		"%s/%u has a gap: %s, or end the partition at the gap with --incomplete", row->name,
		row->partition,
		archive_find_skip(&plan->history->losses, row->group, replay.end.last.index) != NULL
			? "choose a time outside the GAP that 'quorate archive list' names"
			: "put the object back, choose another time");
}

/* ---- all logs ---- */

static enum qr_error queue_all(struct tool_plan *plan)
{
	struct tool_prefetch folders = {&plan->history->timeline, "listings", .lists = true};
	enum qr_error error = QR_OK;

	TOOL_EACH (struct tool_planned, log, plan->logs) {
		struct archive_object from;

		log->recalls = (plan->take == NULL || plan->is_copy) && !log->is_done &&
			       log->row.kept < log->row.base.start.offset;
		from = folder_of(log);
		archive_buffer_add(&folders.objects, &from, sizeof(from));
	}
	TOOL_EACH (struct tool_planned, log, plan->logs) {
		const struct tool_download *listing = tool_prefetch_get(&folders, folders.next);

		error = tool_plan_judge(plan, listing);
		if (error != QR_OK)
			break;
		if (log->is_done)
			continue;
		if (log->recalls)
			include_offloaded(&log->row, &listing->bytes);
		queue_objects(plan, log, &listing->bytes, log->row.volumes.index);
		verify_bases(plan, log, &listing->bytes);
	}
	tool_prefetch_fini(&folders);
	return error;
}

enum qr_error tool_replay(struct tool_plan *plan)
{
	/* The control log is the first to be replayed. */
	const struct tool_planned *control =
		plan->take != NULL ? tool_plan_find(plan, WIRE_CONTROL_GROUP) : NULL;
	enum qr_error error = tool_spool_fill(plan);

	plan->objects =
		(struct tool_prefetch){&plan->history->timeline, .label = "volumes and snapshots"};
	if (error == QR_OK)
		error = queue_all(plan);
	TOOL_EACH (struct tool_planned, log, plan->logs) {
		log->is_deleted = control != NULL &&
				  tool_events_delete(&plan->events, control->kept.index, &log->row);
		if (error == QR_OK && !log->is_deleted && !log->is_done)
			error = replay_log(plan, log);
		archive_buffer_fini(&log->bases);
	}
	tool_prefetch_fini(&plan->objects);
	return error;
}

enum qr_error tool_replay_tail(const struct tool_plan *plan, const struct tool_planned *log,
			       qr_index before, tool_take_item *take, void *context)
{
	struct tool_plan side = *plan;
	struct tool_planned tail = {log->row, .spooled = log->spooled};
	struct replay replay = {.plan = &side, .log = &tail};
	struct archive_buffer listed = {0};
	struct archive_base base = {.index = log->row.base.index};
	enum qr_error error = archive_list(&plan->history->timeline, folder_of(&tail), SIZE_MAX,
					   &listed, plan->problem);

	side.take = take;
	side.context = context;
	side.events = (struct archive_buffer){0};
	side.objects = (struct tool_prefetch){&plan->history->timeline,
					      .label = "objects with transactions"};
	TOOL_EACH (const struct archive_object, object, listed) {
		if (is_later_snapshot(&log->row, object) && object->rank <= before)
			base.index = object->rank;
	}
	if (error == QR_OK)
		error = attempt_from(&replay, base);
	if (error == QR_GAP && base.index != log->row.base.index)
		error = attempt_from(&replay, log->row.base);
	tool_prefetch_fini(&side.objects);
	archive_buffer_fini(&side.events);
	archive_buffer_fini(&listed);
	if (error != QR_GAP)
		return error;
	return store_problem_set(
		plan->problem, QR_CORRUPT,
		"group %u has a gap, and may know how transactions have ended: put the "
		"object back, choose another time, or do without it (--incomplete)",
		log->row.group);
}

enum qr_error tool_replay_beside(const struct tool_plan *plan, const struct archive_point *point,
				 const struct archive_row *row, qr_index before,
				 struct tool_taker taker)
{
	struct tool_plan side = {plan->options,	 plan->folder,	taker.take,
				 taker.context,	 plan->problem, .history = plan->history,
				 .point = *point};
	enum qr_error error;

	archive_buffer_add(&side.logs, &(struct tool_planned){.row = *row},
			   sizeof(struct tool_planned));
	error = tool_spool_fill(&side);
	if (error == QR_OK) {
		error = tool_replay_tail(&side, tool_plan_find(&side, row->group), before,
					 taker.take, taker.context);
	}
	if (side.spool != NULL)
		(void)fclose(side.spool);
	archive_buffer_fini(&side.logs);
	return error;
}
