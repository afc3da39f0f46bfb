/*
 * What is ready in front of the tail, and what is given back: behind the tail, where the log uses
 * less than it did, and in front of its origin.
 *
 * A segment file has its full length at once, and takes space from its beginning on, as far as the
 * log needs it: that part is ready, so that a write to it finds its space. Whether it is written
 * with zeros as well is a matter of speed (zeros.c). Nothing is ever written to the rest, which is
 * a hole. A hole reads as zeros, as new space does: a crash at any line leaves less ready.
 *
 * How much is kept ready grows with use. Each time a quarter of it is taken it doubles, from
 * `ready_blocks` to as many segments as `segments_ahead` says. When that takes longer than
 * QUIET_TICKS a quarter of it will do, and what is far too much is given back, the last file first.
 *
 * A full disk is not a failure: what is ready stays usable, for entries of followers already under
 * way and for what a leader needs to work at all; new data is refused until a retry succeeds. It
 * never gets the last part, however late "no space" is noticed: without room for the entry that
 * gives up the beginning of the log, what is full stays full. For the same reason a log that has a
 * beginning to give up keeps more ready, takes room for whole segments, and makes new ones of those
 * that it needs no longer. A log that `shrinks` does so only while it is busy, and otherwise
 * relies on the node's reserve. A compacted log also borrows the space for its cleaner's entries.
 * It then counts as full until it has grown without a reserve, so that no record takes that space.
 *
 * A log that grows slowly also frees the blocks before an origin inside its first segment. A busy
 * log leaves them, because it will soon reuse the whole file.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

#define STEP_BLOCKS 256u /* at a time, or a sixteenth of what is kept ready: others wait for it */
#define STEPS 16u
#define QUIET_TICKS 10u
#define SURPLUS_TIMES 2u
#define URGENT_PART 4u /* at most a quarter of the ready blocks is kept for urgent entries */
#define BORROWED_BLOCKS 8u
#define SPARE_ONE_IN 8u
#define BUSY_TICKS 30u /* a log counts as busy for so long after it was last not calm */

/* What a completion is of. */
enum { DROPPED_FIRST, DROPPED_LAST, GIVEN_BACK, FREED_PREFIX, DELETED_FRAMES };

/* ---- how much ---- */

/** Where the next entry can begin at the earliest. */
static qr_block next_block(const struct store_log *log)
{
	qr_block first = store_segment_block(log, log->segments.first);

	return log->last.block > first ? log->last.block : first;
}

/** Counted from where the next entry begins at most: so a whole stride is left behind it. */
static qr_block highest(const struct store_log *log)
{
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;

	return store_segment_block(log, store_stride_end(log, log->last.block) / segment_blocks +
						1 + log->parameters.segments_ahead);
}

/** With so much ahead it is the highest, wherever the tail is. */
static uint32_t ahead_max(const struct store_log *log)
{
	return (log->parameters.segments_ahead + 1) * log->parameters.geometry.segment_blocks +
	       log->stride_blocks;
}

static qr_block block_ahead(const struct store_log *log, uint64_t blocks)
{
	qr_block block = next_block(log) + blocks;
	qr_block top = highest(log);

	return block < top ? block : top;
}

/** Below this more is made ready, or, when that cannot be, data is refused. */
static qr_block low_mark(const struct store_log *log, uint32_t ahead)
{
	return block_ahead(log, ahead < ahead_max(log) ? ahead / 4 * 3 : ahead);
}

/** What may be laid out and under way when it is noticed that the disk is full, and a stride. */
static uint32_t reserve_ahead(const struct store_log *log)
{
	return 2 * log->window_blocks;
}

/** True if the log has lately grown too little to need whole segments. */
static bool is_slow(const struct store_log *log)
{
	return log->parameters.shrinks &&
	       log->segments.ahead < qr_earlier(reserve_ahead(log), ahead_max(log));
}

/** True if the log keeps a large reserve, and takes space for whole segments. */
static bool is_large(const struct store_log *log)
{
	return !is_slow(log) && store_snapshot_boundary(log) != 0;
}

static uint32_t ahead_min(const struct store_log *log)
{
	uint32_t blocks = log->parameters.ready_blocks;

	if (blocks < reserve_ahead(log) && is_large(log))
		blocks = reserve_ahead(log);
	if (blocks < URGENT_PART * log->parameters.urgent_blocks)
		blocks = URGENT_PART * log->parameters.urgent_blocks;
	return log->parameters.ready_blocks == 0 || blocks > ahead_max(log) ? ahead_max(log)
									    : blocks;
}

uint32_t store_segments_reserve(const struct store_log *log)
{
	uint32_t blocks = log->segments.ahead_min / 2;

	return blocks < log->stride_blocks ? blocks : log->stride_blocks;
}

bool store_segments_reserve_takes(enum qr_entry_kind kind)
{
	return kind == QR_ENTRY_NOOP || kind == QR_ENTRY_CONFIGURATION || kind == QR_ENTRY_TRIM ||
	       kind == QR_ENTRY_CLOSE;
}

uint32_t store_segments_urgent(const struct store_log *log)
{
	uint32_t blocks = log->segments.ahead_min / URGENT_PART;

	return blocks < log->parameters.urgent_blocks ? blocks : log->parameters.urgent_blocks;
}

void store_log_ask(struct store_log *log, qr_block end)
{
	qr_block top = highest(log);

	if (end > top)
		end = top;
	if (log->segments.asked < end)
		log->segments.asked = end;
}

void store_log_set_compacted(struct store_log *log, bool is_compacted)
{
	log->segments.is_compacted = is_compacted && log->parameters.shrinks;
}

void store_log_keep_headroom(struct store_log *log, bool keeps_headroom)
{
	log->segments.keeps_headroom = keeps_headroom;
}

bool store_segments_ask_for_cleaner(struct store_log *log, qr_block end)
{
	struct store_segments *segments = &log->segments;

	store_log_ask(log, end);
	if (!segments->is_compacted)
		return !segments->full;
	segments->cleaner_end = qr_later(segments->cleaner_end, qr_earlier(end, segments->asked));
	return !segments->cleaner_waits;
}

void store_segments_begin(struct store_log *log, const struct store_extent *found)
{
	struct store_segments *segments = &log->segments;
	qr_block next = next_block(log);

	/* Else it may have holes, or nobody knows: its space is asked for again. */
	segments->ready = next >= found->from && next < found->until ? found->until : next;
	segments->found = found->taken;
	segments->ahead_min = ahead_min(log);
	segments->ahead = segments->ahead_min;
	if (segments->ready - next >= ahead_max(log)) {
		segments->ahead = ahead_max(log);
	} else if (segments->ready - next > segments->ahead) {
		segments->ahead = (uint32_t)(segments->ready - next);
	}
	segments->goal = block_ahead(log, segments->ahead);
	QR_ASSERT(segments->ready <= store_segment_block(log, segments->end) ||
		  segments->first == segments->end);
	store_zeros_begin(log);
}

void store_segments_tick(struct store_log *log)
{
	struct store_segments *segments = &log->segments;

	segments->waits = false;
	segments->stuck = false;
	if (!store_zeros_at_once(log)) {
		segments->busy_ticks = BUSY_TICKS;
	} else if (segments->busy_ticks > 0) {
		segments->busy_ticks--;
	}
	segments->asked = 0; /* whoever still wants it asks again */
	segments->cleaner_end = 0;
	segments->cleaner_waits = false;
	segments->ahead_min = ahead_min(log);
	if (segments->ahead < segments->ahead_min) {
		segments->ahead = segments->ahead_min;
		segments->goal = block_ahead(log, segments->ahead);
	} else if (++segments->quiet >= QUIET_TICKS && log->condition == QR_OK) {
		segments->quiet = 0;
		segments->ample = true;
		segments->ahead /= 4;
		segments->ahead_min = ahead_min(log);
		if (segments->ahead < segments->ahead_min)
			segments->ahead = segments->ahead_min;
	}
}

void store_log_be_frugal(struct store_log *log)
{
	log->segments.busy_ticks = 0;
}

bool store_log_has_surplus(const struct store_log *log)
{
	const struct store_segments *segments = &log->segments;

	return log->parameters.shrinks && log->parameters.ready_blocks != 0 && !segments->stuck &&
	       qr_later(segments->ready, segments->found) >
		       next_block(log) + (uint64_t)SURPLUS_TIMES * log->parameters.ready_blocks &&
	       (segments->ahead > log->parameters.ready_blocks || is_slow(log));
}

/* ---- giving back ---- */

/**
 * The origin lies where it does because of the newest snapshot, which recovery may have read from
 * the device's cache. Nothing goes until that snapshot is on stable media, and the slots too.
 */
static bool is_origin_stable(const struct store_log *log)
{
	return log->snapshots.newest_is_stable &&
	       (log->slots.current.format < STORE_FORMAT_PACKED ||
		log->slots.durable_origin >= log->origin.base.index);
}

/** The segments before the log's origin. */
static uint64_t count_unneeded(const struct store_log *log)
{
	const struct store_segments *segments = &log->segments;

	if (!is_origin_stable(log))
		return 0;
	return log->origin.segment > segments->first ? log->origin.segment - segments->first : 0;
}

/**
 * How many expired files to keep for reuse. Retention deletes in batches: the growth of one second,
 * or an eighth of a long log. A busy log keeps the whole batch if the files need no zeros, because
 * it would otherwise create as many new files before the next batch expires.
 */
static uint64_t count_kept(const struct store_log *log)
{
	const struct store_segments *segments = &log->segments;
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;
	uint32_t wanted = segments->ahead / segment_blocks;
	uint32_t most = log->parameters.segments_ahead;
	uint64_t needed = segments->end - segments->first - count_unneeded(log);
	uint64_t lately = (log->counters.write_blocks - log->zeros.ticks[0]) / segment_blocks;

	if (is_slow(log))
		return 0;
	if (!segments->full && segments->busy_ticks > 0 && store_reuse_keeps(log, segments->first))
		return most + needed / SPARE_ONE_IN + lately;
	return segments->full || wanted > most ? most : wanted;
}

static unsigned drop(struct store_log *log, uint64_t segment, uint32_t which,
		     struct store_op *ret_op)
{
	*ret_op = (struct store_op){.kind = STORE_OP_DROP,
				    .group = log->parameters.group,
				    .segment = segment,
				    .tag = store_tag(STORE_PART_DROP, which)};
	log->segments.dropping = true;
	return 1;
}

/** True if a repair or the packer is changing a file, which may have expired meanwhile. */
static bool is_rewriting(const struct store_log *log)
{
	return log->repair.inflight || store_pack_is_inflight(log);
}

static bool delete_frames(struct store_log *log, qr_block end, struct store_op *ret_op)
{
	if (log->segments.stuck || is_rewriting(log) || !store_frames_delete(log, end, ret_op))
		return false;
	ret_op->tag = store_tag(STORE_PART_DROP, DELETED_FRAMES);
	log->segments.dropping = true;
	return true;
}

unsigned store_segments_drop(struct store_log *log, struct store_op *ret_op)
{
	struct store_segments *segments = &log->segments;

	if (segments->dropping || segments->preparing || segments->stuck || is_rewriting(log))
		return 0;
	QR_ASSERT(segments->first < segments->end);
	if (delete_frames(log, store_segment_block(log, segments->first + 1), ret_op))
		return 1;
	return drop(log, segments->first, DROPPED_FIRST, ret_op);
}

static unsigned free_blocks(struct store_log *log, qr_block from, qr_block end, uint32_t which,
			    struct store_op *ret_op)
{
	*ret_op = (struct store_op){.kind = STORE_OP_FREE,
				    .blocks = (uint32_t)(end - from),
				    .tag = store_tag(STORE_PART_DROP, which)};
	store_op_locate(log, ret_op, from);
	log->segments.dropping = true;
	return 1;
}

/** Free the blocks before the origin in its segment, once both slots name that origin. */
static unsigned free_prefix(struct store_log *log, struct store_op *ret_op)
{
	struct store_segments *segments = &log->segments;
	qr_block from = store_segment_block(log, log->origin.segment);
	qr_block end = log->origin.base.block;

	if (end <= qr_later(from, segments->freed) || log->origin.segment >= segments->end ||
	    segments->stuck || is_rewriting(log))
		return 0;
	if (!is_origin_stable(log) || store_slots_is_busy(log))
		return 0;
	if (!is_slow(log) && segments->busy_ticks > 0)
		return 0;
	segments->freed = end;
	store_reuse_forbid(log, end); /* the file no longer counts as written space */
	return free_blocks(log, from, end, FREED_PREFIX, ret_op);
}

/** The last file as a whole, or its last part; nobody writes there from here on. */
static unsigned give_back(struct store_log *log, struct store_op *ret_op)
{
	struct store_segments *segments = &log->segments;
	qr_block last = store_segment_block(log, segments->end - 1);
	qr_block keep = block_ahead(log, segments->ahead);
	qr_block taken = segments->ready > segments->found ? segments->ready : segments->found;

	if (!segments->ample || segments->stuck || log->open.active || log->zeros.inflight)
		return 0;
	segments->ample = log->writes.end <= keep &&
			  taken > block_ahead(log, (uint64_t)SURPLUS_TIMES * segments->ahead);
	if (!segments->ample)
		return 0;
	if (last >= keep) {
		segments->ready = segments->ready < last ? segments->ready : last;
		segments->found = taken < last ? taken : last;
		segments->goal = 0;
		return drop(log, segments->end - 1, DROPPED_LAST, ret_op);
	}
	if (is_large(log)) { /* its segments have space as a whole */
		segments->ample = false;
		return 0;
	}
	segments->ready = segments->ready < keep ? segments->ready : keep;
	segments->found = 0;
	segments->goal = 0;
	return free_blocks(log, keep, taken, GIVEN_BACK, ret_op);
}

void store_segments_dropped(struct store_log *log, uint32_t which, enum qr_error result)
{
	struct store_segments *segments = &log->segments;
	bool gone = result == QR_OK || result == QR_NOT_FOUND;

	QR_ASSERT(segments->dropping);
	segments->dropping = false;
	if (gone && which == DROPPED_FIRST) {
		segments->first++;
		log->counters.dropped++;
	} else if (gone && which == DROPPED_LAST) {
		segments->end--;
	} else if (which == DELETED_FRAMES && (gone || result == QR_UNSUPPORTED)) {
		store_frames_deleted(log, result);
	} else if (!gone && (which != FREED_PREFIX || result != QR_UNSUPPORTED)) {
		segments->stuck = true; /* the next tick tries again */
		if (which == FREED_PREFIX)
			segments->freed = 0;
	}
}

/* ---- making ready ---- */

/** What a log on a full disk must borrow for its next trim entry: too little for records. */
static uint32_t count_borrowed(const struct store_log *log)
{
	uint32_t blocks = (uint32_t)qr_earlier(store_segments_reserve(log) / 4, BORROWED_BLOCKS);

	return log->segments.full && log->parameters.shrinks &&
			       log->segments.ready < next_block(log) + blocks
		       ? blocks
		       : 0;
}

/** What a log on a full disk must borrow for a cleaner's entry that waits. */
static uint32_t count_for_cleaner(const struct store_log *log)
{
	const struct store_segments *segments = &log->segments;

	return segments->full && !segments->cleaner_waits && segments->cleaner_end > segments->ready
		       ? (uint32_t)(segments->cleaner_end - segments->ready)
		       : 0;
}

/** Decide whether the next step borrows, and return its most blocks. Expired files go first. */
static uint32_t plan_step(struct store_log *log, uint64_t unneeded)
{
	struct store_segments *segments = &log->segments;
	uint32_t for_trim = count_borrowed(log);
	uint32_t for_cleaner = count_for_cleaner(log);

	segments->compacts =
		unneeded == 0 && for_cleaner != 0 && (for_trim == 0 || segments->waits);
	segments->borrows = segments->compacts || (unneeded == 0 && for_trim != 0);
	if (segments->borrows)
		return segments->compacts ? for_cleaner : for_trim;
	if (segments->step_max != 0)
		return segments->step_max;
	return (uint32_t)qr_later(segments->ahead / STEPS, STEP_BLOCKS);
}

/** The next step towards the goal: of a segment that is there, or of a new one. */
static unsigned prepare(struct store_log *log, uint64_t unneeded, struct store_op *ret_op)
{
	struct store_segments *segments = &log->segments;
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;
	uint64_t segment = segments->ready / segment_blocks;
	uint64_t blocks = segments->goal - segments->ready;
	uint32_t rest = segment_blocks - (uint32_t)(segments->ready % segment_blocks);
	uint32_t step = plan_step(log, unneeded);
	bool is_new = segment == segments->end;
	bool keeps;

	if (segments->waits && unneeded == 0 && !segments->compacts)
		return 0;
	if (segments->waits && unneeded != 0 && !is_new) { /* then there is space */
		segments->waits = store_segments_drop(log, ret_op) == 0;
		return !segments->waits;
	}
	QR_ASSERT(segment <= segments->end);
	if (blocks > step)
		blocks = step;
	if (blocks > rest)
		blocks = rest;
	if (is_new && unneeded > 0 &&
	    delete_frames(log, store_segment_block(log, segments->first + 1), ret_op))
		return 1;
	segments->preparing = true;
	segments->recycling = is_new && unneeded > 0 && !is_rewriting(log) && !segments->stuck;
	keeps = segments->recycling && store_reuse_keeps(log, segments->first);
	segments->step = keeps ? segment_blocks : (uint32_t)blocks;
	*ret_op = (struct store_op){
		.kind = is_new ? STORE_OP_PREPARE : STORE_OP_FILL,
		.recycled = segments->recycling ? segments->first : STORE_NONE_RECYCLED,
		.blocks = segments->step,
		.file_bytes = segment_blocks * QR_BLOCK_BYTES,
		.whole = is_large(log) && !(segments->full && log->parameters.shrinks),
		.zeros = !keeps && !log->zeros.is_journaled && store_zeros_at_once(log),
		.keeps = keeps,
		.grows = log->parameters.shrinks && !segments->borrows && !segments->recycling &&
			 (is_new || segments->ready + blocks > segments->found),
		.borrows = segments->borrows && !segments->compacts,
		.compacts = segments->compacts,
		.keeps_headroom = segments->keeps_headroom,
		.tag = store_tag(STORE_PART_SEGMENTS, is_new)};
	store_op_locate(log, ret_op, segments->ready);
	segments->written = ret_op->zeros || keeps;
	segments->is_whole = ret_op->whole || segments->recycling;
	return 1;
}

/** The disk is known to be full: whether what is ready will do for data. */
static void judge(struct store_log *log)
{
	struct store_segments *segments = &log->segments;
	uint32_t ahead = segments->ahead_min;
	qr_block enough;

	if (!segments->full && log->condition != QR_NO_SPACE)
		return;
	if (ahead > reserve_ahead(log) && log->parameters.urgent_blocks == 0)
		ahead = reserve_ahead(log);
	enough = low_mark(log, ahead);
	if (enough < segments->asked)
		enough = segments->asked;
	if (segments->ready >= enough) { /* a suffix was cut off since, or the log wants less */
		log->condition = QR_OK;
	} else if (segments->full) {
		log->condition = QR_NO_SPACE;
	}
}

unsigned store_segments_poll(struct store_log *log, struct store_op *ret_op)
{
	struct store_segments *segments = &log->segments;
	uint64_t unneeded = count_unneeded(log);

	if (segments->preparing || segments->dropping)
		return 0;
	if (segments->has_borrowed)
		store_log_ask(log, segments->ready + 1);
	judge(log);
	if (unneeded != 0 && unneeded > count_kept(log) && !segments->stuck)
		return store_segments_drop(log, ret_op);
	if (log->frames.end != 0 && is_origin_stable(log) && !store_slots_is_busy(log) &&
	    delete_frames(log, store_origin_block(log), ret_op))
		return 1;
	if (free_prefix(log, ret_op) != 0)
		return 1;
	if (segments->goal < segments->asked)
		segments->goal = segments->asked;
	if (segments->ready >= segments->goal && segments->ready < low_mark(log, segments->ahead)) {
		segments->quiet = 0;
		segments->ample = false;
		segments->ahead =
			segments->ahead < ahead_max(log) / 2 ? 2 * segments->ahead : ahead_max(log);
		segments->goal = block_ahead(log, segments->ahead);
	}
	return segments->ready < segments->goal ? prepare(log, unneeded, ret_op)
						: give_back(log, ret_op);
}

void store_segments_complete(struct store_log *log, bool is_new,
			     const struct store_completion *completion)
{
	struct store_segments *segments = &log->segments;
	enum qr_error result = completion->result;

	QR_ASSERT(segments->preparing);
	segments->preparing = false;
	segments->first += segments->recycling; /* its file is gone, whatever came of it */
	log->counters.dropped += segments->recycling;
	if (result == QR_OK) {
		store_zeros_note(log, segments->step, segments->written || completion->written);
		segments->ready += segments->step;
		if (segments->ready >= segments->found)
			segments->step_max = 0;
		segments->end += is_new;
		if (segments->is_whole && log->parameters.shrinks)
			segments->found = store_segment_block(log, segments->end);
		segments->full = segments->has_borrowed = segments->borrows;
		log->counters.segments += is_new;
		if (log->condition == QR_NO_SPACE && !segments->full)
			log->condition = QR_OK;
	} else if (result == QR_NO_SPACE && segments->compacts) {
		segments->cleaner_waits = true;
	} else if (result == QR_NO_SPACE && !is_new && segments->ready < segments->found &&
		   segments->step > 1) {
		/* Space from before the start looks like a hole: ask for less, to find it. */
		segments->step_max = segments->step / 2;
	} else if (result == QR_NO_SPACE) {
		segments->step_max = 0;
		segments->full = true;
		segments->waits = true;
	} else { /* a device that fails here is not to be trusted with the log either */
		store_log_poison(log);
	}
}

uint32_t store_log_ready_segments(const struct store_log *log)
{
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;
	uint64_t used = log->last.block / segment_blocks + 1;
	uint64_t ready = log->segments.ready / segment_blocks;

	return ready > used ? (uint32_t)(ready - used) : 0;
}

uint64_t store_log_new_bytes(uint32_t ready_blocks)
{
	/* Its state, the folder, and the last block of the segment, which gives it its length. */
	return (uint64_t)(STORE_SLOTS + ready_blocks + 2) * QR_BLOCK_BYTES;
}
