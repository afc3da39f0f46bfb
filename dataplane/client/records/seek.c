/*
 * The search for the last N records of a log.
 *
 * They are taken in blocks of `step` records from the ends. Of all partitions' last blocks,
 * take the one whose oldest record is newest. Fewer than `step` records of each other partition are
 * newer than that record, so the whole block is among the newest active * (step - 1) + 1. The step
 * halves whenever that number exceeds what is left to find.
 *
 * Windows grow fourfold, so that rare records take few rounds. A window with more offsets than
 * records are missing may have too many, so its records are listed, and only the newest count.
 */
#include "dataplane/client/records/seek.h"

#include "consensus/base/assert.h"

#include <stdlib.h>
#include <sys/param.h>

#define GROWTH 4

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

/* ---- windows ---- */

void dp_seek_begin(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last,
		   uint64_t wanted)
{
	for (struct dp_seek *seek = seeks; seek < seeks + count; seek++)
		seek->first = seek->window_end = seek->high;
	last->left = last->window = last->missing = wanted;
}

static int compare_newest_first(const void *one, const void *other)
{
	const struct dp_seek_match *a = one;
	const struct dp_seek_match *b = other;

	if (a->time_ns != b->time_ns)
		return a->time_ns > b->time_ns ? -1 : 1;
	if (a->index != b->index)
		return a->index > b->index ? -1 : 1;
	return (a->offset < b->offset) - (a->offset > b->offset);
}

static void drop_surplus(struct dp_seek_last *last)
{
	if (last->counted <= last->missing)
		return;
	qsort(last->matches, last->counted, sizeof(*last->matches), compare_newest_first);
	last->counted = last->missing;
}

static void accept_match(struct dp_seek *seeks, struct dp_seek_match match)
{
	seeks[match.index].first = MIN(seeks[match.index].first, match.offset);
}

void dp_seek_count(struct dp_seek *seeks, struct dp_seek_last *last, struct dp_seek_match match)
{
	QR_ASSERT(match.offset >= seeks[match.index].high);
	QR_ASSERT(match.offset < seeks[match.index].window_end);
	if (last->window <= last->missing) {
		accept_match(seeks, match);
		last->counted++;
		return;
	}
	QR_ASSERT(last->missing <= DP_SEEK_MATCHES_MAX);
	last->matches[last->counted++] = match;
	if (last->counted == 2 * last->missing)
		drop_surplus(last);
}

bool dp_seek_widen(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last)
{
	bool has_older = false;

	if (last->window > last->missing) {
		drop_surplus(last);
		for (uint64_t i = 0; i < last->counted; i++)
			accept_match(seeks, last->matches[i]);
	}
	QR_ASSERT(last->counted <= last->missing);
	last->missing -= last->counted;
	for (struct dp_seek *seek = seeks; seek < seeks + count; seek++) {
		has_older |= seek->low < seek->high;
		seek->window_end = seek->high;
	}
	last->window = last->missing > DP_SEEK_MATCHES_MAX
			       ? last->missing
			       : GROWTH * MIN(last->window, UINT64_MAX / GROWTH);
	last->left = last->window;
	last->step = last->counted = 0;
	return has_older && last->missing != 0;
}
