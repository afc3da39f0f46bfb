/*
 * Keeps an entry for each record from the oldest unacknowledged one on. A record that fails stays
 * there, and so do all after it, which lets the summary name their lines.
 *
 * A line of --acks stands for records that follow each other in the input and in one batch. Its
 * sent_ns is that of the last record. The batch cannot have left before, so the two times enclose
 * the instant at which the records took effect.
 */
#include "control/cli/records/ledger.h"
#include "control/base/clock.h"
#include "control/base/heap.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdlib.h>

static struct ctl_ledger_entry *entry_of(const struct ctl_ledger *ledger, uint64_t sequence)
{
	return &ledger->entries[sequence % CTL_LEDGER_RECORDS];
}

void ctl_ledger_init(struct ctl_ledger *ledger, uint32_t partition_count)
{
	ledger->entries = ctl_heap_take(CTL_LEDGER_RECORDS, sizeof(*ledger->entries));
	if (ledger->acks != NULL && ledger->is_json)
		ledger->times = ctl_heap_take(CTL_LEDGER_RECORDS, sizeof(*ledger->times));
	ledger->partitions = ctl_heap_take(partition_count, sizeof(*ledger->partitions));
	ledger->partition_count = partition_count;
}

void ctl_ledger_fini(struct ctl_ledger *ledger)
{
	free(ledger->entries);
	free(ledger->times);
	free(ledger->partitions);
}

void ctl_ledger_send(struct ctl_ledger *ledger, uint64_t line)
{
	QR_ASSERT(!ctl_ledger_is_full(ledger));
	QR_ASSERT(line > ledger->last_line);

	*entry_of(ledger, ledger->sent) = (struct ctl_ledger_entry){.line = line};
	if (ledger->times != NULL)
		ledger->times[ledger->sent % CTL_LEDGER_RECORDS].sent = ctl_clock_now();
	if (ledger->sent == ledger->answered)
		ledger->heard = ctl_clock_now(); /* silence counts from here */
	ledger->sent++;
	ledger->last_line = line;
	if (ledger->sampled == 0) {
		ledger->sampled = ledger->sent;
		ledger->sampled_at = ctl_clock_now();
	}
}

/* Print the acknowledgement that starts with this record. Returns the record after it. */
static uint64_t print_ack(const struct ctl_ledger *ledger, uint64_t sequence)
{
	const struct ctl_ledger_entry *first = entry_of(ledger, sequence);
	uint64_t last = sequence;

	while (!entry_of(ledger, last)->ends_batch && last + 1 < ledger->sent &&
	       entry_of(ledger, last + 1)->fate == CTL_FATE_ACKED &&
	       entry_of(ledger, last + 1)->partition == first->partition)
		last++;
	if (ledger->is_json) {
		const struct ctl_ledger_times *times = &ledger->times[last % CTL_LEDGER_RECORDS];

		fputc('{', ledger->acks);
		if (ledger->is_whole) {
			fprintf(ledger->acks, "\"line\": %" PRIu64 ", \"partition\": %u, ",
				first->line, first->partition);
		}
		fprintf(ledger->acks,
			"\"offset\": %" PRIu64 ", \"records\": %" PRIu64 ", \"sent_ns\": %" PRIu64
			", \"acked_ns\": %" PRIu64 "}\n",
			first->offset, last + 1 - sequence, times->sent, times->acked);
	} else if (ledger->is_whole) {
		fprintf(ledger->acks, "%u:%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\n",
			first->partition, first->offset, last + 1 - sequence, first->line);
	} else {
		fprintf(ledger->acks, "%" PRIu64 "\t%" PRIu64 "\n", first->offset,
			last + 1 - sequence);
	}
	return last + 1;
}

static void settle(struct ctl_ledger *ledger)
{
	uint64_t at = ledger->settled;

	while (at < ledger->sent && entry_of(ledger, at)->fate == CTL_FATE_ACKED)
		at = ledger->acks != NULL ? print_ack(ledger, at) : at + 1;
	ledger->settled = at;
}

static void note_ack(struct ctl_ledger *ledger, const struct quorate_result *result)
{
	struct ctl_ledger_partition *partition = &ledger->partitions[result->partition];

	ledger->acked++;
	if (partition->acked++ == 0)
		partition->first = result->offset;
	partition->last = result->offset;
	if (ledger->times != NULL)
		ledger->times[result->sequence % CTL_LEDGER_RECORDS].acked = ledger->heard;
	if (ledger->sampled == result->sequence + 1) {
		qr_histogram_record(&ledger->latency, ledger->heard - ledger->sampled_at);
		ledger->sampled = 0;
	}
}

void ctl_ledger_answer(void *context, const struct quorate_result *result)
{
	struct ctl_ledger *ledger = context;
	struct ctl_ledger_entry *entry = entry_of(ledger, result->sequence);

	QR_ASSERT(result->sequence >= ledger->settled && result->sequence < ledger->sent);
	QR_ASSERT(result->partition < ledger->partition_count);

	if (!ledger->is_in_batch) {
		qr_ns now = ctl_clock_now();

		if (now - ledger->heard > ledger->longest_gap)
			ledger->longest_gap = now - ledger->heard;
		ledger->heard = now;
	}
	ledger->is_in_batch = result->batch_left != 0;
	ledger->answered++;
	entry->offset = result->offset;
	entry->partition = result->partition;
	entry->ends_batch = !ledger->is_in_batch;
	if (result->error == QUORATE_OK) {
		entry->fate = CTL_FATE_ACKED;
		note_ack(ledger, result);
	} else {
		entry->fate = result->in_doubt != 0 ? CTL_FATE_IN_DOUBT : CTL_FATE_ABSENT;
		ledger->partitions[result->partition].in_doubt += result->in_doubt;
		ledger->partitions[result->partition].error = result->error;
		ledger->has_failed = true;
	}
	if (!ledger->is_in_batch)
		settle(ledger);
}

void ctl_ledger_finish(struct ctl_ledger *ledger)
{
	for (uint64_t at = ledger->settled; ledger->acks != NULL && at < ledger->sent;)
		at = entry_of(ledger, at)->fate == CTL_FATE_ACKED ? print_ack(ledger, at) : at + 1;
}

bool ctl_ledger_next_range(const struct ctl_ledger *ledger, enum ctl_fate fate, uint64_t *cursor,
			   uint64_t ret_lines[2])
{
	uint64_t at = *cursor > ledger->settled ? *cursor : ledger->settled;

	QR_ASSERT(fate != CTL_FATE_ACKED);
	while (at < ledger->sent && entry_of(ledger, at)->fate != fate)
		at++;
	if (at == ledger->sent)
		return false;
	ret_lines[0] = entry_of(ledger, at)->line;
	while (at < ledger->sent && entry_of(ledger, at)->fate == fate)
		ret_lines[1] = entry_of(ledger, at++)->line;
	*cursor = at;
	return true;
}
