/*
 * Prints the summary of `append`. Several partitions fail independently, so the unacknowledged
 * lines are a list of ranges. A terminal shows the start of that list; a file or a pipe gets all.
 */
#include "control/cli/records/summary.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/names.h"
#include "control/shared/base/terminal.h"
#include "control/shared/base/units.h"

#include <inttypes.h>

#define TERMINAL_RANGES_MAX 12

static uint32_t partitions_used(const struct ctl_tracker *tracker, uint32_t *ret_last)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < tracker->partition_count; i++) {
		if (tracker->partitions[i].acked != 0) {
			count++;
			*ret_last = i;
		}
	}
	return count;
}

void ctl_summary_print(const struct ctl_summary *summary)
{
	const struct ctl_tracker *tracker = summary->tracker;
	uint32_t only = 0;
	uint32_t used = partitions_used(tracker, &only);

	fprintf(stderr, "%s %s acknowledged", ctl_units_count(tracker->acked).text,
		tracker->acked == 1 ? "record" : "records");
	if (used > 1)
		fprintf(stderr, " in %u partitions", used);
	if (used == 1 && tracker->is_whole)
		fprintf(stderr, " in partition %u", only);
	if (used == 1) {
		fprintf(stderr, ", offsets %" PRIu64 " to %" PRIu64,
			tracker->partitions[only].first, tracker->partitions[only].last);
	}
	fprintf(stderr, ", %s%s in %.2f s", ctl_units_bytes((double)summary->sent_bytes).text,
		tracker->acked < tracker->sent ? " sent" : "", summary->seconds);
	if (summary->seconds > 0.001 && tracker->acked > 0) {
		fprintf(stderr, ": %s records/s, %s/s",
			ctl_units_count((uint64_t)((double)tracker->acked / summary->seconds)).text,
			ctl_units_bytes((double)summary->sent_bytes / summary->seconds).text);
	}
	fputc('\n', stderr);
}

static void print_json_offsets(const struct ctl_tracker_partition *partition)
{
	printf("\"first_offset\": %" PRIu64 ", \"last_offset\": %" PRIu64, partition->first,
	       partition->last);
}

static void print_json_partitions(const struct ctl_tracker *tracker)
{
	const char *comma = "";

	fputs("\"partitions\": [", stdout);
	for (uint32_t i = 0; i < tracker->partition_count; i++) {
		if (tracker->partitions[i].acked == 0)
			continue;
		printf("%s{\"partition\": %u, \"records\": %" PRIu64 ", ", comma, i,
		       tracker->partitions[i].acked);
		print_json_offsets(&tracker->partitions[i]);
		putchar('}');
		comma = ", ";
	}
	printf("], \"last_line\": %" PRIu64 ", ", tracker->last_line);
}

static void print_json_lines(const struct ctl_tracker *tracker, const char *name,
			     enum ctl_fate fate)
{
	const char *comma = "";
	uint64_t lines[2];

	printf("\"%s\": [", name);
	for (uint64_t at = 0; ctl_tracker_next_range(tracker, fate, &at, lines); comma = ", ")
		printf("%s[%" PRIu64 ", %" PRIu64 "]", comma, lines[0], lines[1]);
	fputs("], ", stdout);
}

void ctl_summary_print_json(const struct ctl_summary *summary)
{
	const struct ctl_tracker *tracker = summary->tracker;

	printf("{\"log\": \"%s\", \"records\": %" PRIu64 ", \"bytes\": %" PRIu64
	       ", \"unacknowledged\": %" PRIu64 ", ",
	       summary->connection->log, tracker->acked, summary->sent_bytes,
	       tracker->sent - tracker->acked);
	if (tracker->is_whole) {
		print_json_partitions(tracker);
	} else if (tracker->acked > 0) {
		print_json_offsets(&tracker->partitions[summary->connection->partition]);
		fputs(", ", stdout);
	}
	if (summary->epoch != 0)
		printf("\"epoch\": %" PRIu64 ", ", summary->epoch);
	if (summary->has_conflict)
		printf("\"end\": %" PRIu64 ", ", tracker->conflict_end);
	if (tracker->sent != tracker->acked) {
		print_json_lines(tracker, "lines_in_doubt", CTL_FATE_IN_DOUBT);
		print_json_lines(tracker, "lines_not_stored", CTL_FATE_ABSENT);
	}
	printf("\"longest_gap_us\": %.1f, \"latency_us\": {\"p50\": %.1f, \"p99\": %.1f}, ",
	       (double)tracker->longest_gap / 1000,
	       (double)qr_histogram_quantile(&tracker->latency, 0.5) / 1000,
	       (double)qr_histogram_quantile(&tracker->latency, 0.99) / 1000);
	printf("\"seconds\": %.6f}\n", summary->seconds);
}

static void print_lines(const struct ctl_tracker *tracker, const char *title, enum ctl_fate fate)
{
	uint64_t most = ctl_terminal_is(stderr) ? TERMINAL_RANGES_MAX : UINT64_MAX;
	uint64_t count = 0;
	uint64_t lines[2];

	for (uint64_t at = 0; ctl_tracker_next_range(tracker, fate, &at, lines); count++) {
		if (count >= most)
			continue;
		fprintf(stderr, "%s%" PRIu64, count == 0 ? title : ", ", lines[0]);
		if (lines[1] != lines[0])
			fprintf(stderr, "-%" PRIu64, lines[1]);
	}
	if (count > most) {
		fprintf(stderr, " and %s more ranges, up to line %" PRIu64,
			ctl_units_count(count - most).text, lines[1]);
	}
	if (count > 0)
		fputc('\n', stderr);
}

void ctl_summary_complain(const struct ctl_summary *summary)
{
	const struct ctl_tracker *tracker = summary->tracker;

	if (tracker->sent == tracker->acked || summary->has_conflict)
		return;
	ctl_complain("%s %s sent and not acknowledged; nothing after line %" PRIu64 " was sent%s",
		     ctl_units_count(tracker->sent - tracker->acked).text,
		     tracker->sent - tracker->acked == 1 ? "record was" : "records were",
		     tracker->last_line,
		     tracker->acked > 0 ? ", and the lines up to it are in the log, except:" : "");
	print_lines(tracker, "  lines that are not in the log: ", CTL_FATE_ABSENT);
	print_lines(tracker, "  lines that may or may not be in the log: ", CTL_FATE_IN_DOUBT);
	for (uint32_t i = 0; i < tracker->partition_count; i++) {
		const struct ctl_tracker_partition *partition = &tracker->partitions[i];

		if (partition->in_doubt == 0)
			continue;
		fprintf(stderr, "  to check them: quorate read %s",
			ctl_names_show(summary->connection->log).text);
		if (tracker->partition_count > 1)
			fprintf(stderr, "/%u", i);
		if (partition->acked > 0) {
			fprintf(stderr, " --from %" PRIu64 "@%" PRIu64, partition->last + 1,
				summary->connection->log_id);
		}
		fputc('\n', stderr);
	}
}
