/*
 * The disk ring of a runner follows the roster: it attaches a group before the core opens that
 * group, and detaches it once its place is vacant. Then the main thread may remove the group's
 * files: it waits for runner.settled.
 */
#include "dataplane/lcore/internal.h"

static bool is_here(const struct dp_roster *roster, qr_group group)
{
	const struct dp_partition *partition = dp_roster_partition(roster, group);

	return partition != NULL && partition->here;
}

static void count_attached(struct dp_runner *runner, uint32_t count)
{
	/* Others read it. */
	__atomic_store_n(&runner->attached_count, count, __ATOMIC_RELAXED);
}

/** Both lists ascend by group. */
void dp_runner_attach(struct dp_runner *runner)
{
	const struct dp_roster *roster = runner->published.roster;
	uint32_t at = 0;

	for (uint32_t p = 0; p < roster->count; p++) {
		const struct dp_partition *partition = &roster->partitions[p];
		qr_group group = partition->config.group;

		if (!partition->here || group % runner->cores != runner->number)
			continue;
		while (at < runner->attached_count && runner->attached[at] < group)
			at++;
		if (at < runner->attached_count && runner->attached[at] == group)
			continue;
		store_io_attach(runner->io, group, partition->files);
		memmove(&runner->attached[at + 1], &runner->attached[at],
			(runner->attached_count - at) * sizeof(runner->attached[0]));
		runner->attached[at] = group;
		count_attached(runner, runner->attached_count + 1);
	}
	runner->attached_version = roster->version;
}

void dp_runner_settle(struct dp_runner *runner)
{
	uint64_t version = dp_core_roster_settled(runner->core);
	uint32_t kept = 0;
	bool waits = false; /* for the journal, which lets one group go at a time */

	if (version != runner->attached_version)
		return;
	for (uint32_t a = 0; a < runner->attached_count; a++) {
		qr_group group = runner->attached[a];

		if (waits || is_here(runner->published.roster, group)) {
			runner->attached[kept++] = group;
		} else if (!store_io_detach(runner->io, group)) {
			runner->attached[kept++] = group;
			waits = true;
		}
	}
	count_attached(runner, kept);
	if (waits)
		return;
	/* L4: release; who sees it may remove the files. Pairs with L5 in roster.c. */
	__atomic_store_n(&runner->settled, version, __ATOMIC_RELEASE);
}
