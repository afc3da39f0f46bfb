/*
 * The lag of all consumer groups, the undecided transactions and the holders of elections. A
 * thread asks the nodes every few seconds while requests take its results, so a request never waits
 * for a node. Any thread.
 */
#ifndef CTL_METRICS_LAG_H
#define CTL_METRICS_LAG_H

#include "control/daemon/runtime/daemon.h"

#include <stdlib.h>

/** One consumer group, over all partitions of its log. */
struct ctl_lag_group {
	char log[WIRE_NAME_MAX + 1];
	char group[WIRE_NAME_MAX + 1];
	uint64_t members;
	bool is_active; /* the group has members, or has committed within a day */
	uint64_t lag_records;
	uint64_t lag_ms;
	uint64_t lost_records;
	uint64_t commit_ms;
	double retention_used; /* from 1 on, retention may delete unprocessed records */
};

/** The undecided transactions of one partition. */
struct ctl_lag_hold {
	char log[WIRE_NAME_MAX + 1];
	uint32_t partition;
	uint64_t transactions;
	uint64_t age_ns; /* of the oldest one */
	uint64_t held_records;
};

struct ctl_lag_survey {
	uint64_t taken_ms;	      /* when the survey began, since 1970; 0: there is no survey */
	struct ctl_lag_group *groups; /* first the active ones that are nearest to a loss */
	uint32_t count;
	uint32_t omitted_groups;
	uint32_t failed_logs; /* logs for which a query failed */
	struct ctl_lag_hold *holds;
	uint32_t hold_count;
	json_t *holders; /* maps the name of each log with a held lease to a ctl_holder; or NULL */
	/* From the last survey that included state machines, which may be an earlier one: */
	json_t *machines;     /* maps a log's name to {holder, machine}; NULL: no such survey */
	uint64_t machines_ms; /* its taken_ms */
	uint32_t machines_failed_logs;
};

/** Sets daemon->lag. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_lag_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_lag_stop(struct ctl_lag *lag);
/** A copy of the newest survey. It is empty after a long time without a call. */
struct ctl_lag_survey ctl_lag_take(struct ctl_lag *lag, uint32_t groups_max);
/**
 * Include the state machines in the next survey, which costs further queries. That survey begins at
 * once if the last one left them out.
 */
void ctl_lag_want_machines(struct ctl_lag *lag);

static inline void ctl_lag_survey_fini(struct ctl_lag_survey *survey)
{
	free(survey->groups);
	free(survey->holds);
	json_decref(survey->holders);
	json_decref(survey->machines);
}

#endif
