/*
 * The disk's one budget for background work: the blocks that an append may find ahead of it in the
 * device's queue. Backlogs, replicas that catch up, repairs, scrubs and packing spend it through
 * the cold readers. Zeros and frames count against it too.
 *
 * - The cores that have read lately get equal shares, and shorten their reads to fit. So no core
 *   waits for another one, or needs to be woken by it.
 * - While any core appends, the budget is one full read, or as much as the appends themselves keep
 *   queued. So a replica can catch up at any rate that the device takes.
 * - A core may always have one short read in flight, so no reader starves.
 *
 * Safety depends on nothing here, and a crash loses memory only.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/hosted.h"

#define APPENDING_NS 1000000000u /* after an append, further ones are expected for this long */
#define READING_NS 50000000u	 /* the same for a read */
#define PUBLISH_NS 10000000u	 /* a core rarely writes what the other cores read */

_Static_assert(PUBLISH_NS < READING_NS, "a core that keeps reading keeps its share");

static void renew(struct dp_core *core, qr_ns *until_ns, qr_ns duration_ns)
{
	const struct dp_disk_use *own = &core->shared.disk_use;
	struct dp_disk_use *shared = core->config.disk_uses;

	if (*until_ns + PUBLISH_NS > core->now_ns + duration_ns)
		return;
	*until_ns = core->now_ns + duration_ns;
	core->shared.disk_use.append_blocks = core->shared.backlog / DP_BACKLOG_TURNS;
	if (shared == NULL)
		return;
	shared += core->config.core;
	__atomic_store_n(&shared->appending_until_ns, own->appending_until_ns, __ATOMIC_RELAXED);
	__atomic_store_n(&shared->reading_until_ns, own->reading_until_ns, __ATOMIC_RELAXED);
	__atomic_store_n(&shared->append_blocks, own->append_blocks, __ATOMIC_RELAXED);
}

void dp_budget_note_appends(struct dp_core *core)
{
	renew(core, &core->shared.disk_use.appending_until_ns, APPENDING_NS);
}

/** Claim this core's share of the budget. Returns its blocks. */
static uint32_t claim_share(struct dp_core *core)
{
	const struct dp_disk_use *uses = core->config.disk_uses;
	uint32_t count = uses != NULL ? core->config.cores : 1;
	uint64_t append_blocks = 0;
	uint32_t reading_cores = 0;
	bool has_appends = false;
	uint64_t blocks;

	renew(core, &core->shared.disk_use.reading_until_ns, READING_NS);
	for (uint32_t c = 0; c < count; c++) {
		const struct dp_disk_use *use = uses != NULL ? &uses[c] : &core->shared.disk_use;

		reading_cores +=
			core->now_ns < __atomic_load_n(&use->reading_until_ns, __ATOMIC_RELAXED);
		if (core->now_ns < __atomic_load_n(&use->appending_until_ns, __ATOMIC_RELAXED)) {
			append_blocks += __atomic_load_n(&use->append_blocks, __ATOMIC_RELAXED);
			has_appends = true;
		}
	}
	QR_ASSERT(reading_cores != 0);
	if (!has_appends)
		return DP_IDLE_READ_BLOCKS / reading_cores;
	blocks = qr_later(append_blocks, STORE_READ_BLOCKS_MAX) / reading_cores;
	return (uint32_t)qr_earlier(blocks, STORE_READ_BLOCKS_MAX);
}

/** What this core's logs leave of its share. Groups with ops in flight keep their mark. */
static uint32_t count_room(struct dp_core *core)
{
	uint64_t blocks = claim_share(core);

	DP_FOR_MARKED(core, g, DP_MARK_DISK)
	{
		if (core->groups[g].phase == DP_PHASE_RUNNING)
			blocks -= qr_earlier(store_log_background(core->groups[g].log), blocks);
	}
	return (uint32_t)qr_later(blocks, DP_SHORT_READ_BLOCKS);
}

/** Each reader's own state lies beside its buffer, so asking the readers misses the caches. */
static bool has_reader_in_use(const struct dp_core *core)
{
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		if (core->shared.readers[r].busy || core->shared.readers[r].has_entry)
			return true;
	}
	return false;
}

unsigned dp_budget_poll_readers(struct dp_core *core, struct store_op *ops, unsigned max)
{
	uint32_t first = core->shared.reader_cursor;
	uint32_t inflight = 0;
	uint32_t room = 0;
	unsigned count = 0;

	core->shared.has_used_readers = core->shared.has_used_readers && has_reader_in_use(core);
	if (!core->shared.has_used_readers)
		return 0;
	for (uint32_t r = 0; r < core->shared.reader_count; r++)
		inflight += store_reader_inflight(core->shared.readers[r].reader);
	for (uint32_t n = 0; n < core->shared.reader_count && count < max; n++) {
		uint32_t r = (first + n) % core->shared.reader_count;
		struct store_reader *reader = core->shared.readers[r].reader;
		unsigned taken;

		if (store_reader_wanted(reader) == 0)
			continue;
		if (room == 0)
			room = count_room(core);
		if (inflight == 0)
			store_reader_shorten(reader, room);
		if (inflight + store_reader_wanted(reader) > room)
			break; /* this reader goes first next time */
		taken = store_reader_poll(reader, &ops[count]);
		inflight += store_reader_inflight(reader);
		QR_ASSERT(inflight <= room);
		core->shared.readers[r].group->inflight += taken;
		count += taken;
		core->shared.reader_cursor = (r + 1) % core->shared.reader_count;
	}
	return count;
}
