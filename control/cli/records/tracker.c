/*
 * Keeps an entry for each record from the oldest unacknowledged one on. A record that fails stays
 * there, and so do all after it, which lets the summary name their lines.
 *
 * A line of --acks stands for records that follow each other in the input and in one batch. Its
 * sent_ns is that of the last record. The batch cannot have left before, so the two times enclose
 * the instant at which the records took effect.
 */
#include "control/cli/records/tracker.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdlib.h>

static struct ctl_tracker_entry *entry_of(const struct ctl_tracker *tracker, uint64_t sequence)
{
	return &tracker->entries[sequence % CTL_TRACKER_RECORDS];
}

void ctl_tracker_init(struct ctl_tracker *tracker, uint32_t partition_count)
{
	tracker->entries = ctl_heap_take(CTL_TRACKER_RECORDS, sizeof(*tracker->entries));
	if (tracker->acks != NULL && tracker->is_json)
		tracker->times = ctl_heap_take(CTL_TRACKER_RECORDS, sizeof(*tracker->times));
	tracker->partitions = ctl_heap_take(partition_count, sizeof(*tracker->partitions));
	tracker->partition_count = partition_count;
}

static void add_partitions(struct ctl_tracker *tracker, uint32_t count)
{
	tracker->partitions =
		ctl_heap_resize(tracker->partitions, count, sizeof(*tracker->partitions));
	while (tracker->partition_count < count)
		tracker->partitions[tracker->partition_count++] = (struct ctl_tracker_partition){0};
}

void ctl_tracker_fini(struct ctl_tracker *tracker)
{
	free(tracker->entries);
	free(tracker->times);
	free(tracker->partitions);
}

void ctl_tracker_send(struct ctl_tracker *tracker, uint64_t line)
{
	QR_ASSERT(!ctl_tracker_is_full(tracker));
	QR_ASSERT(line > tracker->last_line);

	*entry_of(tracker, tracker->sent) = (struct ctl_tracker_entry){.line = line};
	if (tracker->times != NULL)
		tracker->times[tracker->sent % CTL_TRACKER_RECORDS].sent = ctl_clock_now();
	if (tracker->sent == tracker->answered)
		tracker->heard = ctl_clock_now(); /* silence counts from here */
	tracker->sent++;
	tracker->last_line = line;
	if (tracker->sampled == 0) {
		tracker->sampled = tracker->sent;
		tracker->sampled_at = ctl_clock_now();
	}
}

/* Print the acknowledgement that starts with this record. Returns the record after it. */
static uint64_t print_ack(const struct ctl_tracker *tracker, uint64_t sequence)
{
	const struct ctl_tracker_entry *first = entry_of(tracker, sequence);
	uint64_t last = sequence;

	while (!entry_of(tracker, last)->ends_batch && last + 1 < tracker->sent &&
	       entry_of(tracker, last + 1)->fate == CTL_FATE_ACKED &&
	       entry_of(tracker, last + 1)->partition == first->partition)
		last++;
	if (tracker->is_json) {
		const struct ctl_tracker_times *times = &tracker->times[last % CTL_TRACKER_RECORDS];

		fputc('{', tracker->acks);
		if (tracker->is_whole) {
			fprintf(tracker->acks, "\"line\": %" PRIu64 ", \"partition\": %u, ",
				first->line, first->partition);
		}
		fprintf(tracker->acks,
			"\"offset\": %" PRIu64 ", \"records\": %" PRIu64 ", \"sent_ns\": %" PRIu64
			", \"acked_ns\": %" PRIu64 "}\n",
			first->offset, last + 1 - sequence, times->sent, times->acked);
	} else if (tracker->is_whole) {
		fprintf(tracker->acks, "%u:%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\n",
			first->partition, first->offset, last + 1 - sequence, first->line);
	} else {
		fprintf(tracker->acks, "%" PRIu64 "\t%" PRIu64 "\n", first->offset,
			last + 1 - sequence);
	}
	return last + 1;
}

static void settle(struct ctl_tracker *tracker)
{
	uint64_t at = tracker->settled;

	while (at < tracker->sent && entry_of(tracker, at)->fate == CTL_FATE_ACKED)
		at = tracker->acks != NULL ? print_ack(tracker, at) : at + 1;
	tracker->settled = at;
}

static void note_ack(struct ctl_tracker *tracker, const struct quorate_result *result)
{
	struct ctl_tracker_partition *partition = &tracker->partitions[result->partition];

	tracker->acked++;
	if (partition->acked++ == 0)
		partition->first = result->offset;
	partition->last = result->offset;
	if (tracker->times != NULL)
		tracker->times[result->sequence % CTL_TRACKER_RECORDS].acked = tracker->heard;
	if (tracker->sampled == result->sequence + 1) {
		qr_histogram_record(&tracker->latency, tracker->heard - tracker->sampled_at);
		tracker->sampled = 0;
	}
}

void ctl_tracker_answer(void *context, const struct quorate_result *result)
{
	struct ctl_tracker *tracker = context;
	struct ctl_tracker_entry *entry = entry_of(tracker, result->sequence);

	QR_ASSERT(result->sequence >= tracker->settled && result->sequence < tracker->sent);

	if (result->partition >= tracker->partition_count) /* the log has grown */
		add_partitions(tracker, result->partition + 1);
	if (!tracker->is_in_batch) {
		qr_ns now = ctl_clock_now();

		if (now - tracker->heard > tracker->longest_gap)
			tracker->longest_gap = now - tracker->heard;
		tracker->heard = now;
	}
	tracker->is_in_batch = result->batch_left != 0;
	tracker->answered++;
	entry->offset = result->offset;
	entry->partition = result->partition;
	entry->ends_batch = !tracker->is_in_batch;
	if (result->error == QUORATE_OK) {
		entry->fate = CTL_FATE_ACKED;
		note_ack(tracker, result);
	} else {
		entry->fate = result->in_doubt != 0 ? CTL_FATE_IN_DOUBT : CTL_FATE_ABSENT;
		tracker->partitions[result->partition].in_doubt += result->in_doubt;
		tracker->partitions[result->partition].error = result->error;
		tracker->has_failed = true;
		tracker->conflict_end = result->offset;
	}
	if (!tracker->is_in_batch)
		settle(tracker);
}

void ctl_tracker_finish(struct ctl_tracker *tracker)
{
	for (uint64_t at = tracker->settled; tracker->acks != NULL && at < tracker->sent;) {
		at = entry_of(tracker, at)->fate == CTL_FATE_ACKED ? print_ack(tracker, at)
								   : at + 1;
	}
}

bool ctl_tracker_next_range(const struct ctl_tracker *tracker, enum ctl_fate fate, uint64_t *cursor,
			    uint64_t ret_lines[2])
{
	uint64_t at = *cursor > tracker->settled ? *cursor : tracker->settled;

	QR_ASSERT(fate != CTL_FATE_ACKED);
	while (at < tracker->sent && entry_of(tracker, at)->fate != fate)
		at++;
	if (at == tracker->sent)
		return false;
	ret_lines[0] = entry_of(tracker, at)->line;
	while (at < tracker->sent && entry_of(tracker, at)->fate == fate)
		ret_lines[1] = entry_of(tracker, at++)->line;
	*cursor = at;
	return true;
}
