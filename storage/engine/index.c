/*
 * Where entries are. Two structures:
 *
 *   entries      the newest entries, each of them, in a ring at `index & mask`
 *   checkpoints  some entries of the whole log, ascending: at least `spacing_blocks` apart. When
 *                the array is full every second one is dropped and the spacing doubles, so that
 *                memory is bounded for ever and a search never reads more than a share of the log
 *                that is constant.
 *
 * The first checkpoint may lie before the log's origin, because it describes its whole interval.
 * So do the checkpoints of offloaded entries, which take at most half of the array.
 *
 * A snapshot carries the checkpoints; recovery appends every entry behind it again. `base` is where
 * that began: nothing at or below it is in `entries`.
 */
#include "storage/engine/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#include <string.h>

#define CHECKPOINT_SPACING_BLOCKS 64

static uint32_t power_of_two_from(uint64_t value)
{
	uint32_t power = 1;

	QR_ASSERT(value <= (uint64_t)1 << 31);
	while (power < value)
		power <<= 1;
	return power;
}

static void begin(struct store_index *index)
{
	index->first = 1;
	index->spacing_blocks = CHECKPOINT_SPACING_BLOCKS;
}

void store_index_restart(struct store_index *index, const struct store_index *before)
{
	*index = (struct store_index){
		.entries = before->entries,
		.mask = before->mask,
		.checkpoints = before->checkpoints,
		.checkpoint_max = before->checkpoint_max,
	};
	begin(index);
}

void store_index_init(struct store_index *index, struct qr_arena *arena,
		      const struct store_log_parameters *parameters)
{
	uint32_t count = power_of_two_from(2 * (uint64_t)parameters->window_blocks);

	QR_ASSERT(parameters->checkpoints_max >= 2);
	index->mask = count - 1;
	index->checkpoint_max = parameters->checkpoints_max;
	begin(index);
	index->entries = qr_arena_take(arena, count * sizeof(*index->entries), 64);
	index->checkpoints =
		qr_arena_take(arena, parameters->checkpoints_max * sizeof(*index->checkpoints), 64);
}

/** Add the following interval to that of `checkpoint`. */
static void merge(struct store_checkpoint *checkpoint, const struct store_checkpoint *next)
{
	store_timestamps_merge(&checkpoint->timestamps, &next->timestamps);
	if (checkpoint->unexamined == next->index)
		checkpoint->unexamined = next->unexamined;
}

/** Drop every second checkpoint; the first stays. */
static void thin_out(struct store_index *index)
{
	for (uint32_t i = 1; i < index->checkpoint_count; i++) {
		if (i % 2 == 0) {
			index->checkpoints[i / 2] = index->checkpoints[i];
		} else {
			merge(&index->checkpoints[i / 2], &index->checkpoints[i]);
		}
	}
	index->checkpoint_count = (index->checkpoint_count + 1) / 2;
	QR_ASSERT(index->spacing_blocks <= UINT32_MAX / 2);
	index->spacing_blocks *= 2;
}

static bool is_far_enough(const struct store_index *index, qr_block block)
{
	uint32_t count = index->checkpoint_count;

	return count == 0 || block - index->checkpoints[count - 1].block >= index->spacing_blocks;
}

static void add_checkpoint(struct store_index *index, const struct store_checkpoint *checkpoint)
{
	if (index->checkpoint_count == index->checkpoint_max &&
	    is_far_enough(index, checkpoint->block))
		thin_out(index);
	if (is_far_enough(index, checkpoint->block)) {
		index->checkpoints[index->checkpoint_count++] = *checkpoint;
	} else {
		merge(&index->checkpoints[index->checkpoint_count - 1], checkpoint);
	}
}

/** Other entries may take the place of those that once followed the log's last entry. */
static void reopen_last_interval(struct store_log *log)
{
	if (log->index.checkpoint_count > 0) {
		struct store_checkpoint *last =
			&log->index.checkpoints[log->index.checkpoint_count - 1];

		last->unexamined = qr_earlier(last->unexamined, log->last.index + 1);
	}
}

void store_index_append(struct store_log *log, const struct store_entry *entry, uint64_t digest)
{
	struct store_index *index = &log->index;
	struct store_index_entry *at = &index->entries[entry->index & index->mask];

	QR_ASSERT(entry->index == log->last.index + 1);
	QR_ASSERT(entry->block == log->last.block ||
		  entry->block == store_stride_end(log, log->last.block));
	store_reuse_examine(log, entry);
	*at = (struct store_index_entry){
		.term = entry->term,
		.block = entry->block,
		.first_offset = entry->first_offset,
		.digest = digest,
		.time_ns = entry->time_ns,
		.stored_bytes = index->stored_bytes,
		.blocks = entry->blocks,
		.bytes = store_entry_bytes(entry),
		.record_count = entry->record_count,
		.kind = (uint8_t)entry->kind,
	};
	if (entry->index - index->first > index->mask)
		index->first = entry->index - index->mask;
	add_checkpoint(index, &(struct store_checkpoint){.index = entry->index,
							 .first_offset = entry->first_offset,
							 .block = entry->block,
							 .time_ns = entry->time_ns,
							 .stored_bytes = index->stored_bytes,
							 .unexamined = entry->index});
	index->stored_bytes += at->bytes;
	/* After a cut deep below: this entry is there, and everything that follows it will be. */
	if (log->intact > entry->block)
		log->intact = entry->block;
	log->last = store_prefix_with(entry, digest);
	store_slots_raise_format(log, entry->format);
}

void store_index_truncate(struct store_log *log, qr_index to)
{
	struct store_index *index = &log->index;

	index->stored_bytes = store_index_bytes_upto(log, to);
	log->last = store_index_prefix(log, to);
	if (log->hashed_from > to)
		log->hashed_from = 0;
	while (index->checkpoint_count > 0 &&
	       index->checkpoints[index->checkpoint_count - 1].index > to)
		index->checkpoint_count--;
	QR_ASSERT(index->first <= to + 1);
	reopen_last_interval(log);
}

qr_index store_log_shrink(struct store_log *log, uint32_t kept, struct qr_span ret_unused[2])
{
	struct store_index *index = &log->index;
	qr_index settled = qr_earlier(log->released, log->writes.flushed.index);

	/* A truncation needs the entry before the first one that it removes. */
	QR_ASSERT(kept != 0);
	if (settled >= index->first + kept)
		index->first = settled + 1 - kept;
	qr_ring_unused(
		(struct qr_ring){index->entries, (size_t)index->mask + 1, sizeof(*index->entries)},
		index->first, log->last.index + 1, ret_unused);
	return index->first;
}

uint64_t store_index_bytes_upto(const struct store_log *log, qr_index to)
{
	const struct store_index_entry *next =
		store_index_at(log, qr_later(to + 1, log->index.first));

	return next != NULL ? next->stored_bytes : log->index.stored_bytes;
}

const struct store_index_entry *store_index_at(const struct store_log *log, qr_index at)
{
	if (at < log->index.first || at > log->last.index)
		return NULL;
	return &log->index.entries[at & log->index.mask];
}

qr_index store_index_find(const struct store_log *log, qr_offset offset)
{
	const struct store_index_entry *entry;
	qr_index low = log->index.first;

	if (offset >= log->last.offset)
		return 0;
	/*
	 * The last entry that starts at or before `offset`. Entries without records share their
	 * first offset with the entry that follows, so the last of equals is the one that has it.
	 */
	low += QR_BISECT(i, log->last.index + 1 - low,
			 store_index_at(log, low + i)->first_offset <= offset);
	entry = store_index_at(log, low - 1);
	QR_ASSERT(entry == NULL || offset - entry->first_offset < entry->record_count);
	return entry != NULL ? low - 1 : 0;
}

/** Whether all of it is known: its snapshot may be damaged. */
static bool is_origin(const struct store_log *log, qr_index to)
{
	return to == log->origin.base.index && log->origin.base.term != 0;
}

bool store_index_knows(const struct store_log *log, qr_index to)
{
	return to == 0 || to == log->index.base.index || to == log->last.index ||
	       is_origin(log, to) || store_index_at(log, to) != NULL;
}

struct store_prefix store_index_prefix(const struct store_log *log, qr_index to)
{
	const struct store_index_entry *entry;

	if (to == 0)
		return (struct store_prefix){0};
	if (to == log->index.base.index)
		return log->index.base;
	if (to == log->last.index)
		return log->last;
	if (is_origin(log, to))
		return log->origin.base;
	entry = store_index_at(log, to);
	QR_ASSERT(entry != NULL);
	return (struct store_prefix){
		.index = to,
		.term = entry->term,
		.block = entry->block + entry->blocks,
		.offset = entry->first_offset + entry->record_count,
		.chain = entry->digest,
	};
}

uint32_t store_index_checkpoints_upto(const struct store_log *log, qr_index to)
{
	const struct store_index *index = &log->index;

	return QR_BISECT(i, index->checkpoint_count, index->checkpoints[i].index <= to);
}

/** The checkpoint number `below` - 1, or that of the log's first entry. */
static struct store_checkpoint checkpoint_below(const struct store_log *log, uint32_t below)
{
	const struct store_origin *origin = &log->origin;

	if (below > 0 && log->index.checkpoints[below - 1].index > origin->base.index)
		return log->index.checkpoints[below - 1];
	return (struct store_checkpoint){
		.index = origin->base.index + 1,
		.first_offset = origin->base.offset,
		.block = store_origin_block(log),
	};
}

struct store_checkpoint store_index_before(const struct store_log *log, qr_index at)
{
	return checkpoint_below(log, store_index_checkpoints_upto(log, at));
}

struct store_checkpoint store_index_before_offset(const struct store_log *log, qr_offset offset)
{
	const struct store_index *index = &log->index;
	uint32_t low =
		QR_BISECT(i, index->checkpoint_count, index->checkpoints[i].first_offset <= offset);

	return checkpoint_below(log, low);
}

/** Thin out the first `count` checkpoints, and drop the checkpoints of deleted records. */
static void keep_offloaded(struct store_index *index, uint32_t count, qr_offset kept_offset)
{
	struct store_checkpoint *all = index->checkpoints;
	uint32_t first = QR_BISECT(i, count - 1, all[i + 1].first_offset <= kept_offset);
	qr_block spacing_blocks =
		(all[count - 1].block - all[first].block) / (index->checkpoint_max / 2);
	uint32_t kept = 0;

	for (uint32_t c = first; c < index->checkpoint_count; c++) {
		if (kept != 0 && c < count &&
		    all[c].block - all[kept - 1].block <= spacing_blocks) {
			merge(&all[kept - 1], &all[c]);
		} else {
			all[kept++] = all[c];
		}
	}
	index->checkpoint_count = kept;
}

void store_index_drop(struct store_log *log)
{
	struct store_index *index = &log->index;
	qr_index first = log->origin.base.index + 1;
	uint32_t gone = store_index_checkpoints_upto(log, first);

	if (gone == 0)
		return;
	if (log->agreed_offset < log->origin.base.offset) {
		keep_offloaded(index, gone, log->agreed_offset);
		return;
	}
	gone--;
	index->checkpoints[gone].unexamined = qr_later(index->checkpoints[gone].unexamined, first);
	index->checkpoint_count -= gone;
	memmove(&index->checkpoints[0], &index->checkpoints[gone],
		index->checkpoint_count * sizeof(index->checkpoints[0]));
}

qr_index store_log_next_start(const struct store_log *log, qr_index index)
{
	uint32_t next = store_index_checkpoints_upto(log, index);

	if (index + 1 >= log->index.first)
		return index + 1; /* each of them is known */
	return next < log->index.checkpoint_count ? log->index.checkpoints[next].index
						  : log->index.first;
}

void store_index_begin(struct store_log *log, const struct store_prefix *base)
{
	log->last = *base;
	log->index.base = *base;
	log->index.first = base->index + 1;
}

void store_index_restore(struct store_log *log, const struct store_snapshot *snapshot,
			 const uint8_t *checkpoints)
{
	struct store_index *index = &log->index;

	QR_ASSERT(log->last.index == 0 && index->checkpoint_count == 0);
	store_index_begin(log, &snapshot->base);
	index->stored_bytes = snapshot->stored_bytes;
	index->spacing_blocks = snapshot->spacing_blocks;
	for (uint32_t c = 0; c < snapshot->checkpoint_count; c++) {
		struct store_checkpoint checkpoint =
			store_checkpoint_decode(snapshot, checkpoints, c);

		add_checkpoint(index, &checkpoint);
	}
	reopen_last_interval(log);
}
