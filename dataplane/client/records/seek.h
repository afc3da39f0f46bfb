/*
 * Where the last N records start, found from a few append times. Pure: the search names the
 * offsets whose times it needs, and the caller reads them. Times never go back within a partition.
 *
 *	while (!dp_seek_last(seeks, count, &last))
 *		for each seek that wants:  dp_seek_learn(seek, the time at seek->probe)
 */
#ifndef DP_CLIENT_RECORDS_SEEK_H
#define DP_CLIENT_RECORDS_SEEK_H

#include <stdbool.h>
#include <stdint.h>

/** The search in one partition. Its start lies in low .. high, and is `high` at the end. */
struct dp_seek {
	uint64_t low;  /* at first: the first kept offset */
	uint64_t high; /* at first: the end */
	uint64_t probe;
	uint64_t probe_ns;
	bool wants; /* the time of the record at `probe` */
	bool knows; /* it, as probe_ns */
};

struct dp_seek_last {
	uint64_t left; /* records still to find; at first N */
	uint64_t step; /* at first 0 */
};

/** @param time_ns  0 for a record that retention has deleted meanwhile. */
void dp_seek_learn(struct dp_seek *seek, uint64_t time_ns);

/**
 * Continue to look for the N newest records of all partitions. Among records of one time, those of
 * a higher partition count as newer. It needs O(count * log N) times, and none if only one
 * partition has records or all records are wanted.
 *
 * @return whether they are found.
 */
bool dp_seek_last(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last);

#endif
