/*
 * Where the last N records start, found from a few append times. Pure: the search names the
 * offsets whose times it needs, and the caller reads them. Times never go back within a partition.
 *
 *	while (!dp_seek_last(seeks, count, &last))
 *		for each seek that wants:  dp_seek_learn(seek, the time at seek->probe)
 *
 * That finds N offsets, but aborted, compacted or unwanted records take offsets too. So the caller
 * reads that window, counts its records, and repeats both with older windows until it has enough:
 *
 *	dp_seek_begin(seeks, count, &last, N);
 *	do {
 *		the loop above
 *		for each wanted record from seek->high to seek->window_end:  dp_seek_count(...)
 *	} while (dp_seek_widen(seeks, count, &last));
 */
#ifndef DP_CLIENT_RECORDS_SEEK_H
#define DP_CLIENT_RECORDS_SEEK_H

#include <stdbool.h>
#include <stdint.h>

#define DP_SEEK_MATCHES_MAX 16384u /* While more records are missing, no window has too many. */

/** The search in one partition. The window's start lies in low .. high, and is `high` at last. */
struct dp_seek {
	uint64_t low;  /* at first: the first kept offset */
	uint64_t high; /* at first: the end */
	uint64_t window_end;
	uint64_t first; /* the result: the oldest record that counts, or else the end */
	uint64_t probe;
	uint64_t probe_ns;
	bool wants; /* the time of the record at `probe` */
	bool knows; /* it, as probe_ns */
};

struct dp_seek_match {
	uint64_t time_ns;
	uint64_t offset;
	uint32_t index; /* of the partition's seek */
};

struct dp_seek_last {
	uint64_t left;	  /* offsets still to find for the window */
	uint64_t step;	  /* at first 0 */
	uint64_t window;  /* its size in offsets */
	uint64_t missing; /* records that the newer windows lacked */
	uint64_t counted; /* in this window */
	/* The caller owns this array, which has 2 * MIN(N, DP_SEEK_MATCHES_MAX) elements. */
	struct dp_seek_match *matches;
};

/** Begin with a window of `wanted` offsets. The caller has set `low`, `high` and `matches`. */
void dp_seek_begin(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last,
		   uint64_t wanted);
/** Count a record of the window, in any order. */
void dp_seek_count(struct dp_seek *seeks, struct dp_seek_last *last, struct dp_seek_match match);
/** End the window. Returns true if an older one must follow; otherwise `first` is final. */
bool dp_seek_widen(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last);

/** @param time_ns  0 for a record that retention has deleted meanwhile. */
void dp_seek_learn(struct dp_seek *seek, uint64_t time_ns);

/**
 * Continue to look for the newest `left` offsets of all partitions. Among records of one time,
 * those of a higher partition count as newer. It needs O(count * log N) times, and none if only one
 * partition has records or all records are wanted.
 *
 * @return whether they are found.
 */
bool dp_seek_last(struct dp_seek *seeks, uint32_t count, struct dp_seek_last *last);

#endif
