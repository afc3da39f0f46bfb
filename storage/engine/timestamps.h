/*
 * The timestamps of records in a log's sparse index. The store does not parse records: its owner
 * examines entries, and the index keeps an upper bound for each interval. An interval with
 * unexamined entries may hold any timestamp.
 *
 * Threads: the log's own core.
 */
#ifndef QR_STORE_ENGINE_TIMESTAMPS_H
#define QR_STORE_ENGINE_TIMESTAMPS_H

#include "storage/engine/log.h"

/** True if this entry is the first unexamined one of its interval. */
bool store_timestamps_are_wanted(const struct store_log *log, qr_index index);
/** Add the timestamps of an entry for which they are wanted. */
void store_timestamps_add(struct store_log *log, qr_index index,
			  const struct store_timestamps *timestamps);

/** The offsets [first, end) in which to look for a timestamp of at least `time_ms`. */
struct store_time_search {
	uint64_t time_ms;
	qr_offset first;
	qr_offset end;
	uint64_t skipped_end_ms; /* above all timestamps that `first` has passed */
};

/** Narrow the search to the first offsets that may match. If none may, `first` reaches `end`. */
void store_timestamps_narrow(const struct store_log *log, struct store_time_search *search);
/** The same for the survivors of a base. */
void store_timestamps_narrow_base(const struct store_log *log, uint64_t base_id,
				  struct store_time_search *search);

#endif
