/*
 * The last words of `append`: what the cluster acknowledged, and which lines it did not.
 */
#ifndef CTL_CLI_SUMMARY_H
#define CTL_CLI_SUMMARY_H

#include "control/cli/records/connection.h"
#include "control/cli/records/tracker.h"

struct ctl_summary {
	const struct ctl_connection *connection;
	const struct ctl_tracker *tracker;
	uint64_t sent_bytes; /* of values */
	double seconds;
	uint64_t epoch;	   /* of the fence that the command took; 0: none */
	bool has_conflict; /* at tracker->conflict_end */
};

/** One line for a person, on standard error. */
void ctl_summary_print(const struct ctl_summary *summary);
/** One object, on standard output. */
void ctl_summary_print_json(const struct ctl_summary *summary);
/** Name the lines that were sent and not acknowledged, if there are any. */
void ctl_summary_complain(const struct ctl_summary *summary);

#endif
