/*
 * Zeros over a suffix that was cut off, before anything takes its place.
 *
 * Why: recovery follows the chain from entry to entry, and judges the first hole by what lies
 * behind it. Remains of a suffix that lost would be valid in themselves, and sometimes even
 * chain-valid: an entry can begin at two places (right behind its predecessor, or at the next
 * stride), and the loser could survive at one while the winner went to the other, with either of
 * the higher term (Raft figure 8). With nothing left on the disk none of this arises. It costs a
 * few large writes at a change of leadership that cut something off, on the replica that had the
 * loser.
 *
 * From the top down, one write at a time: a crash in between leaves the old suffix shorter, with a
 * hole no longer than one write (never longer than store_reach) at its end, which recovery takes
 * for the torn tail that it is. Nothing was promised about the suffix: its entries were never
 * committed, and the acknowledgements for what replaces it wait until the zeros and the new entries
 * are durable.
 *
 * The zeros are durable under durability = memory too. Otherwise a power cut could mix sectors of
 * an old and a new entry, and CRC32C does not notice every such mixture.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

bool store_wipe_is_active(const struct store_log *log)
{
	return log->wipe.high > log->wipe.low;
}

void store_wipe_from(struct store_log *log, qr_block low)
{
	struct store_wipe *wipe = &log->wipe;
	qr_block exists = store_segment_block(log, log->segments.first);

	if (low < exists) /* the rest of a stride behind which the log begins */
		low = exists;
	if (log->writes.end <= low)
		return;
	log->counters.wipes++;
	if (!store_wipe_is_active(log)) {
		wipe->high = log->writes.end;
		wipe->low = low;
	} else if (low < wipe->low) {
		wipe->low = low; /* cut again, further down, before anything was written */
	}
}

/*
 * A torn write spoils the entry of its lowest block. If that entry has skipped a gap, the hole
 * begins in the stride before. With this many blocks, the write ends within store_reach of that.
 */
static uint32_t piece_blocks(const struct store_log *log)
{
	uint32_t reach = (STORE_REACH_STRIDES - 1) * log->stride_blocks;

	return reach < STORE_WIPE_BLOCKS ? reach : STORE_WIPE_BLOCKS;
}

unsigned store_wipe_poll(struct store_log *log, struct store_op *ret_op)
{
	struct store_wipe *wipe = &log->wipe;
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;
	uint32_t piece = piece_blocks(log);
	qr_block low;
	uint32_t blocks;

	if (log->recovery.phase == STORE_RECOVERY_WIPE && store_slots_is_busy(log))
		return 0; /* the zeros erase the reason for a doubt, so the slots go first */
	if (!store_wipe_is_active(log) || wipe->inflight || log->writes.stale_count > 0)
		return 0;
	low = wipe->high > piece ? wipe->high - piece : 0;
	if (low < wipe->low)
		low = wipe->low;
	if (low < (wipe->high - 1) / segment_blocks * segment_blocks)
		low = (wipe->high - 1) / segment_blocks * segment_blocks;
	blocks = (uint32_t)(wipe->high - low);
	QR_ASSERT(blocks > 0 && blocks <= piece);
	*ret_op = (struct store_op){.kind = STORE_OP_WRITE,
				    .data = wipe->zeros,
				    .blocks = blocks,
				    .tag = store_tag(STORE_PART_WIPE, 0)};
	store_op_locate(log, ret_op, low);
	wipe->next = low;
	wipe->inflight = true;
	return 1;
}

void store_wipe_complete(struct store_log *log, enum qr_error result)
{
	struct store_wipe *wipe = &log->wipe;

	QR_ASSERT(wipe->inflight);
	wipe->inflight = false;
	if (result != QR_OK) {
		store_log_poison(log);
		return;
	}
	QR_ASSERT(wipe->next < wipe->high);
	wipe->high = wipe->next;
	log->writes.end = wipe->high;
}

uint32_t store_log_torn_blocks(const struct store_log *log)
{
	return (uint32_t)(log->wipe.high - log->wipe.low);
}
