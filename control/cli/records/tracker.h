/*
 * What became of each line that `append` sent. Partitions answer independently, and the tracker
 * puts their answers back into the order of the input.
 */
#ifndef CTL_CLI_TRACKER_H
#define CTL_CLI_TRACKER_H

#include "consensus/base/histogram.h"
#include "dataplane/client/quorate_records.h"

#include <stdio.h>

/** The most records that may be sent from the oldest unacknowledged one on. */
#define CTL_TRACKER_RECORDS (1u << 16)

enum ctl_fate {
	CTL_FATE_IN_DOUBT, /* unanswered too */
	CTL_FATE_ABSENT,   /* it failed, and is not in the log */
	CTL_FATE_ACKED
};

struct ctl_tracker_entry {
	uint64_t line;
	qr_offset offset;
	uint32_t partition;
	uint8_t fate;
	bool ends_batch;
};

struct ctl_tracker_times {
	qr_ns sent;
	qr_ns acked;
};

struct ctl_tracker_partition {
	uint64_t acked;
	qr_offset first; /* these two count if any was acknowledged */
	qr_offset last;
	uint64_t in_doubt;
	int error;
};

struct ctl_tracker {
	FILE *acks; /* where --acks prints; NULL: nowhere */
	bool is_json;
	bool is_whole; /* several partitions: acknowledgements name theirs, and the line */

	uint64_t sent;
	uint64_t answered;
	uint64_t acked;
	uint64_t settled;   /* all records below this one are acknowledged, and printed */
	uint64_t last_line; /* that was sent */
	bool has_failed;
	qr_offset conflict_end;		   /* the partition's end, after QUORATE_CONFLICT */
	bool is_in_batch;		   /* the last result was not the last of its batch */
	struct ctl_tracker_entry *entries; /* a ring of [settled, sent) */
	struct ctl_tracker_times *times;   /* likewise, only for --acks -o json */
	struct ctl_tracker_partition *partitions;
	uint32_t partition_count;

	qr_ns heard;	   /* the last answer */
	qr_ns longest_gap; /* between answers while a record was unanswered */
	uint64_t sampled;  /* one more than the record whose latency comes next; 0: choose one */
	qr_ns sampled_at;
	struct qr_histogram latency; /* of samples, one record at a time */
};

/** Set the first three members and zero the others before. */
void ctl_tracker_init(struct ctl_tracker *tracker, uint32_t partition_count);
void ctl_tracker_fini(struct ctl_tracker *tracker);

static inline bool ctl_tracker_is_full(const struct ctl_tracker *tracker)
{
	return tracker->sent - tracker->settled == CTL_TRACKER_RECORDS;
}

/** The writer took the record of this line, and has not sent it yet. Not while it is full. */
void ctl_tracker_send(struct ctl_tracker *tracker, uint64_t line);
/** A quorate_result_fn for the tracker. */
void ctl_tracker_answer(void *context, const struct quorate_result *result);
/** After the last answer: print the acknowledgements that follow a failed record. */
void ctl_tracker_finish(struct ctl_tracker *tracker);

/**
 * Find the next range of lines whose records all have this fate, which is not CTL_FATE_ACKED.
 * @param cursor  starts as 0. @return false: there are no more.
 */
bool ctl_tracker_next_range(const struct ctl_tracker *tracker, enum ctl_fate fate, uint64_t *cursor,
			    uint64_t ret_lines[2]);

#endif
