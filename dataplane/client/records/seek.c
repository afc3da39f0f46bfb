/*
 * The search for the last N records of a log.
 *
 * They are taken in blocks of `step` records from the ends. Of all partitions' last blocks,
 * take the one whose oldest record is newest. Fewer than `step` records of each other partition are
 * newer than that record, so the whole block is among the newest active * (step - 1) + 1. The step
 * halves whenever that number exceeds what is left to find.
 */
#include "dataplane/client/records/seek.h"

#include "consensus/base/assert.h"

#include <stddef.h>
#include <sys/param.h>

void dp_seek_learn(struct dp_seek *seek, uint64_t time_ns)
{
	QR_ASSERT(seek->wants);
	seek->probe_ns = time_ns;
	seek->wants = false;
	seek->knows = true;
}

/** Whether the time at `offset` is known; else ask for it. */
static bool look_at(struct dp_seek *seek, uint64_t offset)
{
	QR_ASSERT(offset >= seek->low && offset < seek->high);
	if (seek->probe != offset)
		seek->knows = false;
	seek->probe = offset;
	seek->wants = !seek->knows;
	return seek->knows;
}

/** The partition with the newest last block; NULL while a time is missing. */
static struct dp_seek *newest_block(struct dp_seek *seeks, uint32_t count, uint64_t step)
{
	struct dp_seek *newest = NULL;
	bool knows_all = true;

	for (struct dp_seek *seek = seeks; seek < seeks + count; seek++) {
		if (seek->low == seek->high)
			continue;
		if (!look_at(seek, seek->high - MIN(step, seek->high - seek->low))) {
			knows_all = false;
		} else if (newest == NULL || seek->probe_ns >= newest->probe_ns) {
			newest = seek;
		}
	}
	return knows_all ? newest : NULL;
}

/** No times are needed: take what is left from the ends in any order. */
static void take_blindly(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last)
{
	for (struct dp_seek *seek = seeks; seek < seeks + count; seek++) {
		uint64_t taken = MIN(last->left, seek->high - seek->low);

		seek->high -= taken;
		last->left -= taken;
	}
	last->left = 0;
}

bool dp_seek_last(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last)
{
	while (last->left != 0) {
		struct dp_seek *newest;
		uint64_t records = 0;
		uint32_t active = 0;

		for (uint32_t i = 0; i < count; i++) {
			if (seeks[i].wants)
				return false;
			active += seeks[i].low < seeks[i].high;
			records += MIN(seeks[i].high - seeks[i].low, UINT64_MAX - records);
		}
		if (active <= 1 || records <= last->left) {
			take_blindly(seeks, count, last);
			break;
		}
		if (last->step == 0)
			last->step = (uint64_t)1 << 62;
		while (last->step - 1 > (last->left - 1) / active)
			last->step /= 2;
		newest = newest_block(seeks, count, last->step);
		if (newest == NULL)
			return false;
		last->left -= newest->high - newest->probe;
		newest->high = newest->probe;
	}
	return true;
}
