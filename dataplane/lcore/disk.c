/*
 * The disk ring of one core; see disk.h. A crash loses memory only: the core orders what must
 * survive.
 *
 * The ring follows the roster: it attaches a group before the core opens that group, and detaches
 * it once its place is vacant. The main thread waits for `settled` before it removes the files.
 */
#include "dataplane/lcore/disk.h"

#include "consensus/base/assert.h"

static bool is_durable_write(enum store_op_kind kind)
{
	return kind == STORE_OP_WRITE || kind == STORE_OP_WRITE_SLOT;
}

/** How long the device took: from the turn that asked for it to the one that learnt of it. */
static void measure(struct dp_disk *disk, const struct store_completion *completion, qr_ns now_ns)
{
	qr_ns took_ns = now_ns - completion->asked_ns;

	if (is_durable_write(completion->kind)) {
		disk->write_ns = took_ns;
		qr_histogram_record(&disk->device_writes, took_ns);
	} else if (completion->kind == STORE_OP_READ) {
		qr_histogram_record(&disk->device_reads, took_ns);
	}
}

bool dp_disk_reap(struct dp_disk *disk, qr_ns now_ns)
{
	struct store_completion completions[DP_DISK_BATCH];
	unsigned reaped = store_io_reap(disk->io, completions, DP_DISK_BATCH);

	for (unsigned i = 0; i < reaped; i++) {
		disk->durable_writes -= is_durable_write(completions[i].kind);
		measure(disk, &completions[i], now_ns);
		dp_core_complete(disk->core, &completions[i], now_ns);
	}
	return reaped > 0;
}

/** What the ring has no room for is kept in its order and offered first the next time. */
bool dp_disk_submit(struct dp_disk *disk, qr_ns now_ns)
{
	unsigned waiting = disk->pending_count;
	unsigned taken;

	disk->pending_count +=
		dp_core_poll_disk(disk->core, disk->pending + waiting, DP_DISK_BATCH - waiting);
	for (unsigned i = waiting; i < disk->pending_count; i++) {
		disk->pending[i].asked_ns = now_ns;
		disk->durable_writes += is_durable_write(disk->pending[i].kind);
	}
	if (disk->pending_count == 0)
		return false;
	taken = store_io_submit(disk->io, disk->pending, disk->pending_count);
	QR_ASSERT(taken <= disk->pending_count);
	disk->pending_count -= taken;
	memmove(disk->pending, disk->pending + taken,
		disk->pending_count * sizeof(disk->pending[0]));
	dp_count(&disk->counters->disk_submitted, taken);
	if (disk->pending_count > 0)
		dp_count(&disk->counters->disk_deferred, 1);
	return taken > 0;
}

/* ---- groups that come and go ---- */

static bool is_here(const struct dp_roster *roster, qr_group group)
{
	const struct dp_partition *partition = dp_roster_partition(roster, group);

	return partition != NULL && partition->here;
}

static void count_attached(struct dp_disk *disk, uint32_t count)
{
	/* Others read it. */
	__atomic_store_n(&disk->attached_count, count, __ATOMIC_RELAXED);
}

/** Both lists ascend by group. */
void dp_disk_attach(struct dp_disk *disk, const struct dp_roster *roster)
{
	uint32_t at = 0;

	for (uint32_t p = 0; p < roster->count; p++) {
		const struct dp_partition *partition = &roster->partitions[p];
		qr_group group = partition->config.group;

		if (!partition->here || group % disk->cores != disk->number)
			continue;
		while (at < disk->attached_count && disk->attached[at] < group)
			at++;
		if (at < disk->attached_count && disk->attached[at] == group)
			continue;
		store_io_attach(disk->io, group, partition->files);
		memmove(&disk->attached[at + 1], &disk->attached[at],
			(disk->attached_count - at) * sizeof(disk->attached[0]));
		disk->attached[at] = group;
		count_attached(disk, disk->attached_count + 1);
	}
	disk->attached_version = roster->version;
}

void dp_disk_settle(struct dp_disk *disk, const struct dp_roster *roster)
{
	uint64_t version = dp_core_roster_settled(disk->core);
	uint32_t kept = 0;
	bool waits = false; /* for the journal, which lets one group go at a time */

	if (version != disk->attached_version)
		return;
	for (uint32_t a = 0; a < disk->attached_count; a++) {
		qr_group group = disk->attached[a];

		if (waits || is_here(roster, group)) {
			disk->attached[kept++] = group;
		} else if (!store_io_detach(disk->io, group)) {
			disk->attached[kept++] = group;
			waits = true;
		}
	}
	count_attached(disk, kept);
	if (waits)
		return;
	/* L4: release; who sees it may remove the files. Pairs with L5 in replicas.c. */
	__atomic_store_n(&disk->settled, version, __ATOMIC_RELEASE);
}
