/*
 * Where the log begins.
 *
 * The start is what was agreed: an entry of the log says that what lies before a snapshot is
 * given up, so every replica comes to the same start, in the same order with everything else. It
 * goes to the slots with the settled prefix that has reached it. Nothing below it is served.
 *
 * The origin is what is really there: the latest snapshot at or below the start, if there is a
 * newer one as well, so that one damaged file costs nothing. Recovery reads the
 * log from a snapshot, and a replica that has less is given that one and what follows it; in front
 * of the origin nobody needs anything. It moves once the slots name the start for good.
 *
 *   segments.first <= origin.segment <= start.segment
 *
 * A replica that a peer's snapshot has filled starts at that snapshot, which may be later than what
 * was agreed (give.c). Snapshots therefore carry the agreed offset, so that such a replica never
 * calls a record deleted that others still have. An offloading trim leaves the agreed offset before
 * the start on all replicas, and the index keeps describing the entries in between.
 *
 * From format 4 on, both may lie inside a segment, whose earlier blocks are then freed. The files
 * no longer show what is gone, so the slots name the origin before anything is removed.
 *
 * A crash leaves segments in front of the origin, never a hole behind it: the first one goes first.
 */
#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "storage/engine/internal.h"

struct store_start store_log_start(const struct store_log *log)
{
	return log->start;
}

qr_offset store_log_agreed_offset(const struct store_log *log)
{
	return log->agreed_offset < log->start.offset ? log->agreed_offset : log->start.offset;
}

struct store_prefix store_log_origin(const struct store_log *log)
{
	return log->origin.base;
}

bool store_trim(struct store_log *log, const struct store_start *start)
{
	if (log->agreed_offset < start->offset)
		log->agreed_offset = start->offset;
	if (start->before <= log->start.before || start->segment < log->start.segment ||
	    (start->segment == log->start.segment &&
	     log->slots.current.format < STORE_FORMAT_PACKED) ||
	    !store_start_is_sound(start, &log->last, &log->parameters.geometry))
		return false;
	log->start = *start;
	return true;
}

void store_offload(struct store_log *log, const struct store_start *start, qr_offset kept)
{
	(void)store_trim(log, start);
	if (kept < start->offset)
		log->agreed_offset = kept;
	store_index_drop(log);
}

static struct store_checkpoint last_of(const struct store_index *index, uint32_t count)
{
	return count != 0 ? index->checkpoints[count - 1] : (struct store_checkpoint){0};
}

struct store_checkpoint store_log_checkpoint_at(const struct store_log *log, qr_offset offset)
{
	const struct store_index *index = &log->index;

	return last_of(index, QR_BISECT(i, index->checkpoint_count,
					index->checkpoints[i].first_offset <= offset));
}

struct store_checkpoint store_log_checkpoint_before(const struct store_log *log, uint64_t time_ns)
{
	const struct store_index *index = &log->index;

	return last_of(index, QR_BISECT(i, index->checkpoint_count,
					index->checkpoints[i].time_ns < time_ns));
}

struct store_checkpoint store_log_locate(const struct store_log *log, qr_index index)
{
	const struct store_index_entry *entry = store_index_at(log, index);

	if (entry == NULL)
		return store_index_before(log, index);
	return (struct store_checkpoint){.index = index,
					 .first_offset = entry->first_offset,
					 .block = entry->block,
					 .time_ns = entry->time_ns,
					 .stored_bytes = entry->stored_bytes};
}

struct store_checkpoint store_log_locate_last(const struct store_log *log, uint64_t size_bytes)
{
	uint64_t total_bytes = store_log_locate(log, log->released + 1).stored_bytes;
	qr_index first = log->origin.base.index + 1;

	if (log->released == log->last.index)
		total_bytes = log->index.stored_bytes;
	first += QR_BISECT(i, qr_later(log->released, first) - first,
			   total_bytes - store_log_locate(log, first + 1 + i).stored_bytes >=
				   size_bytes);
	if (log->agreed_offset >= log->origin.base.offset ||
	    store_log_locate(log, first).index > log->origin.base.index + 1)
		return store_log_locate(log, first);
	return last_of(
		&log->index,
		QR_BISECT(i, store_index_checkpoints_upto(log, first),
			  total_bytes - log->index.checkpoints[i].stored_bytes >= size_bytes));
}

uint64_t store_log_padding(const struct store_log *log, qr_block block)
{
	const struct store_index *index = &log->index;
	uint32_t at = QR_BISECT(i, index->checkpoint_count, index->checkpoints[i].block < block);

	if (at == index->checkpoint_count)
		return 0;
	return (log->last.block - index->checkpoints[at].block) * QR_BLOCK_BYTES -
	       (index->stored_bytes - index->checkpoints[at].stored_bytes);
}

/** True if moving the start to this snapshot is allowed, and worth a trim entry. */
static bool is_progress(const struct store_log *log, const struct store_retention *retention,
			const struct store_snapshot *file)
{
	bool is_inner = store_snapshot_is_inner(file);

	if (is_inner && file->base.offset >= retention->inner_limit)
		return false;
	/* This replica starts here already, but the agreed start may still have to advance. */
	if (file->base.index <= log->start.before) {
		return file->base.index == log->start.before &&
		       log->agreed_offset < log->start.offset;
	}
	if (!is_inner) {
		return file != store_snapshot_newest(log) ||
		       file->base.offset < retention->inner_limit;
	}
	/* Otherwise each trim entry would give cause for the next one. */
	return file->base.offset > log->start.offset || retention->last != 0 ||
	       file->base.block >= store_origin_block(log) + STORE_WORTHWHILE_BLOCKS;
}

bool store_trim_wanted(const struct store_log *log, const struct store_retention *retention,
		       struct store_start *ret_start)
{
	qr_index found = 0;

	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		const struct store_snapshot *file = &log->snapshots.files[n];
		qr_block next = qr_later(file->base.block, store_segment_block(log, file->segment));
		/* Its time may not be known: 0. */
		bool is_old = file->time_ns != 0 && file->time_ns < retention->before_ns;
		bool is_far = retention->keep_blocks != 0 &&
			      next + retention->keep_blocks <= log->released_block;
		bool is_unneeded = retention->before_offset != 0 &&
				   file->base.offset <= retention->before_offset;

		if (file->serial == 0 || file->base.index <= found ||
		    !(is_old || is_far || is_unneeded) || !is_progress(log, retention, file) ||
		    (retention->last != 0 && file->base.index > retention->last) ||
		    (retention->start_limit != 0 && file->base.offset >= retention->start_limit))
			continue;
		found = file->base.index;
		*ret_start = store_snapshot_start(file);
	}
	return found != 0;
}

/** The later of two places to begin, if that is within what the slots allow and what is there. */
static const struct store_snapshot *later(const struct store_log *log,
					  const struct store_snapshot *best,
					  const struct store_snapshot *file)
{
	if (!store_snapshot_can_begin(file, log->slots.current.format) ||
	    !store_snapshot_precedes(file, &log->slots.durable_start) ||
	    !store_snapshot_is_followed(file, &log->slots.current, log->segments.first))
		return best;
	return best == NULL || file->base.index > best->base.index ? file : best;
}

/**
 * The latest place to begin that leaves a newer snapshot; NULL: there is none. A full disk may have
 * no room for a newer one until the log begins at the newest.
 */
static const struct store_snapshot *find_origin(const struct store_log *log)
{
	const struct store_snapshot *newest = store_snapshot_newest(log);
	const struct store_snapshot *best = NULL;
	bool is_stuck =
		log->condition == QR_NO_SPACE && log->slots.current.format >= STORE_FORMAT_PACKED;

	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		if (&log->snapshots.files[n] != newest || is_stuck)
			best = later(log, best, &log->snapshots.files[n]);
	}
	return best;
}

bool store_origin_is_saved(const struct store_log *log)
{
	const struct store_prefix *saved = &log->slots.current.origin;

	return saved->index != 0 &&
	       store_stride_end(log, saved->block) >= store_segment_block(log, log->segments.first);
}

void store_origin_restore(struct store_log *log)
{
	const struct store_snapshot *newest = store_snapshot_newest(log);
	const struct store_snapshot *file = find_origin(log);
	const struct store_prefix *saved = &log->slots.current.origin;
	struct store_origin *origin = &log->origin;

	log->agreed_offset = log->start.offset;
	if (newest != NULL && newest->base.offset - newest->retained_records < log->start.offset)
		log->agreed_offset = newest->base.offset - newest->retained_records;
	if (file == NULL && log->segments.first > 0 && newest != NULL)
		file = later(log, NULL, newest);
	if (file != NULL) {
		*origin = (struct store_origin){store_snapshot_start(file).segment, file->base};
	} else if (store_origin_is_saved(log)) {
		origin->segment = qr_later(saved->block / log->parameters.geometry.segment_blocks,
					   log->segments.first);
		origin->base = *saved;
	} else if (log->segments.first > 0) { /* its snapshot is damaged: the slots know enough */
		*origin = (struct store_origin){
			.segment = log->start.segment,
			.base = {.index = log->start.before,
				 .block = store_segment_block(log, log->start.segment),
				 .offset = log->start.offset}};
	}
	store_index_drop(log);
}

void store_origin_advance(struct store_log *log)
{
	const struct store_snapshot *file = find_origin(log);

	if (file == NULL || file->base.index <= log->origin.base.index)
		return;
	log->slots.dirty |= log->slots.current.format >= STORE_FORMAT_PACKED;
	log->origin = (struct store_origin){store_snapshot_start(file).segment, file->base};
	store_index_drop(log);
}
