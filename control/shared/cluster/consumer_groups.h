/*
 * Consumer groups for operators: their lag, and resets of their offsets, as the JSON that the CLI,
 * the API and the metrics share. All calls block, for at most the client's timeout without
 * progress. They return an enum quorate_error, and after an error the request's `problem` says why.
 */
#ifndef CTL_CLUSTER_CONSUMER_GROUPS_H
#define CTL_CLUSTER_CONSUMER_GROUPS_H

#include "control/shared/base/resource.h"

#include "dataplane/client/internal/client.h"
#include "dataplane/client/quorate.h"

struct ctl_groups_request {
	struct quorate_client *client;
	const char *log;
	const char *group;
	bool is_group_missing; /* after QUORATE_NOT_FOUND: the log exists, and the group does not */
	enum dp_cause cause;   /* of a problem that the library reported */
	char problem[512];     /* "cause: next step" */
};

/** Where a reset moves a group. */
struct ctl_groups_target {
	enum {
		CTL_GROUPS_TO_NOWHERE,
		CTL_GROUPS_TO_START,
		CTL_GROUPS_TO_END,
		CTL_GROUPS_TO_TIME,    /* `number`, in ns since 1970 */
		CTL_GROUPS_TO_OFFSET,  /* `number`, in each partition */
		CTL_GROUPS_TO_POSITION /* `position`, in the partitions that it names */
	} kind;
	uint64_t number;
	const char *position; /* such as "0:15,1:40", or with the log's id "0:15,1:40@7" */
	uint64_t partition;   /* UINT64_MAX: all. Not with a position */
};

extern const struct ctl_resource ctl_groups_summary, ctl_groups_group, ctl_groups_reset;

/** Whether a text starts as a position does. The library checks the rest. */
bool ctl_groups_is_position(const char *text);

/** Append the log's groups to an array, each a ctl_groups_summary with or without `partitions`. */
int ctl_groups_list(struct ctl_groups_request *request, bool with_partitions, json_t *groups);
/** @param ret_group  a ctl_groups_group; a new reference. */
int ctl_groups_describe(struct ctl_groups_request *request, json_t **ret_group);
/**
 * Work out a reset, and change nothing.
 * @param ret_plan  a ctl_groups_reset; a new reference.
 * Errors: also OUT_OF_RANGE: a partition does not have the offset.
 */
int ctl_groups_plan(struct ctl_groups_request *request, const struct ctl_groups_target *target,
		    json_t **ret_plan);
/** Errors: LOCKED: this description or plan says that the group has live members. */
int ctl_groups_check_idle(struct ctl_groups_request *request, const json_t *group);
/** Commit the offsets of a plan. Errors: also LOCKED: the group has live members. */
int ctl_groups_apply(struct ctl_groups_request *request, const json_t *plan);
/** Errors: as ctl_groups_apply. */
int ctl_groups_delete(struct ctl_groups_request *request);

#endif
