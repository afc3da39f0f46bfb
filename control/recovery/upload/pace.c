/*
 * Decides when a round pauses between its reads, so that appends get the disk and the CPUs.
 *
 * A low priority is not enough: it counts only within the daemon's control group, and a device's
 * queue ignores it. Pauses end at a fixed time, so a busy node cannot starve the archive.
 */
#include "control/recovery/upload/round.h"

#include "consensus/base/assert.h"

/* The controller collects the other nodes' reports after a third of the interval. */
#define PACED_DIVISOR 4u

void tool_round_plan_pauses(struct tool_round *round, qr_ns began_ns)
{
	round->pauses_end_ns = began_ns + round->interval_ns / PACED_DIVISOR;
	TOOL_EACH (const struct tool_partition, partition, round->served) {
		const struct archive_row *row = archive_point_find(&round->table, partition->group);

		QR_ASSERT(row != NULL);
		/* Hurry if a deletion waits, or the previous round did not reach the log's end. */
		if (partition->wanted == TOOL_WANTS_ALL ||
		    row->confirmed_ns + round->interval_ns * 3 / 2 < round->time_ns)
			round->pauses_end_ns = 0;
	}
}

qr_ns tool_round_pause_ns(const struct tool_round *round, qr_ns began_ns, qr_ns now_ns)
{
	QR_ASSERT(began_ns <= now_ns);
	if (now_ns >= round->pauses_end_ns)
		return 0;
	return qr_earlier(now_ns - began_ns, round->pauses_end_ns - now_ns);
}
