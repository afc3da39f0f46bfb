/*
 * Steers a search by timestamp. Owns nothing.
 *
 * A pass reads, in order, the intervals that may hold a timestamp of at least `least_ms`. A search
 * for a given timestamp needs one pass. A search for the latest one first skips all that it can,
 * which yields a bound, and then looks just below that bound. The bound may stem from aborted or
 * deleted records, so further passes look lower, by growing steps.
 */
#include "control/gateway/handlers/time_search.h"

#define SLACK_GROWTH 4

struct kafka_time_search kafka_time_search_begin(int64_t time_ms)
{
	bool wants_max = time_ms == KAFKA_MAX_TIMESTAMP;

	return (struct kafka_time_search){.offset = -1,
					  .time_ms = -1,
					  .end = UINT64_MAX,
					  .wants_max = wants_max,
					  .least_ms = wants_max ? INT64_MAX : time_ms,
					  .slack_ms = 1};
}

struct wire_search kafka_time_search_question(const struct kafka_time_search *search)
{
	/* After the result so far, an equal timestamp is no improvement. */
	bool is_past =
		search->time_ms >= search->least_ms && search->from > (qr_offset)search->offset;

	return (struct wire_search){true, search->from,
				    is_past ? (uint64_t)search->time_ms + 1
					    : (uint64_t)search->least_ms,
				    search->undecided};
}

static void end_pass(struct kafka_time_search *search)
{
	uint64_t bound_ms = qr_earlier(search->skipped_end_ms, (uint64_t)search->least_ms);
	uint64_t found_ms = search->time_ms > 0 ? (uint64_t)search->time_ms : 0;

	search->is_done |= !search->wants_max || bound_ms <= found_ms;
	search->least_ms =
		(int64_t)qr_later(found_ms, bound_ms - qr_earlier(bound_ms, search->slack_ms));
	search->slack_ms = qr_earlier(search->slack_ms, UINT64_MAX / SLACK_GROWTH) * SLACK_GROWTH;
	search->from = search->until = search->skipped_end_ms = 0;
}

void kafka_time_search_answer(struct kafka_time_search *search, const struct wire_tail_reply *reply)
{
	const struct wire_interval *interval = &reply->interval;

	search->end = qr_earlier(search->end, reply->end);
	search->from = qr_later(search->from, interval->first);
	search->until = qr_earlier(interval->end, search->end);
	search->skipped_end_ms = qr_later(search->skipped_end_ms, interval->skipped_end_ms);
	if (search->from >= qr_earlier(search->until, search->end))
		end_pass(search);
}

bool kafka_time_search_wants(const struct kafka_time_search *search, qr_offset offset,
			     int64_t time_ms)
{
	if (!search->wants_max)
		return !search->is_done && time_ms >= search->least_ms;
	return time_ms > search->time_ms ||
	       (time_ms == search->time_ms && (int64_t)offset < search->offset);
}

void kafka_time_search_record(struct kafka_time_search *search, qr_offset offset, int64_t time_ms)
{
	if (offset < search->from || !kafka_time_search_wants(search, offset, time_ms))
		return;
	search->offset = (int64_t)offset;
	search->time_ms = time_ms;
	search->is_done = !search->wants_max;
}

void kafka_time_search_advance(struct kafka_time_search *search, qr_offset next)
{
	search->from = search->until = next;
	if (next >= search->end)
		end_pass(search);
}
