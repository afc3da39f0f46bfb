/*
 * A search by timestamp in one partition. Pure: the caller asks the leader for an interval, shows
 * the search that interval's records, and repeats both until the search is done.
 */
#ifndef CTL_KAFKA_HANDLERS_TIME_SEARCH_H
#define CTL_KAFKA_HANDLERS_TIME_SEARCH_H

#include "consensus/wire/client.h"

#define KAFKA_MAX_TIMESTAMP (-3) /* asks for the first record with the latest timestamp */

struct kafka_time_search {
	bool is_done;
	int64_t offset; /* the result so far; -1 in both: none */
	int64_t time_ms;
	qr_offset from; /* the offsets to read; none: ask the leader */
	qr_offset until;
	qr_offset end; /* of the log when the search began */

	bool undecided; /* such records count too; the caller sets it */
	bool wants_max;
	int64_t least_ms;	 /* this pass over the log skips lower timestamps */
	uint64_t skipped_end_ms; /* above all timestamps that this pass has skipped */
	uint64_t slack_ms;
};

/** @param time_ms  not negative, or KAFKA_MAX_TIMESTAMP. */
struct kafka_time_search kafka_time_search_begin(int64_t time_ms);
struct wire_search kafka_time_search_question(const struct kafka_time_search *search);
/** The reply must have an interval. */
void kafka_time_search_answer(struct kafka_time_search *search,
			      const struct wire_tail_reply *reply);
/** True if a record would improve the result. */
bool kafka_time_search_wants(const struct kafka_time_search *search, qr_offset offset,
			     int64_t time_ms);
void kafka_time_search_record(struct kafka_time_search *search, qr_offset offset, int64_t time_ms);
/** The search has seen the interval's records before `next`, or those records are deleted. */
void kafka_time_search_advance(struct kafka_time_search *search, qr_offset next);

#endif
