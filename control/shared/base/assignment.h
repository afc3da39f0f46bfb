/*
 * Reads the table of reassignments, which the control state keeps and gateways copy. It has the
 * latest one of each group: {"GROUP": {"replicas": [...], "before": [...], "operation": ID}}.
 * The first of the replicas is the preferred leader. A table or a row may be NULL.
 */
#ifndef CTL_BASE_ASSIGNMENT_H
#define CTL_BASE_ASSIGNMENT_H

#include "control/shared/base/json.h"

static inline json_t *ctl_assignment_of(const json_t *table, qr_group group)
{
	char key[16];

	(void)snprintf(key, sizeof(key), "%u", group);
	return json_object_get(table, key);
}

/** The nodes of "replicas" or "before"; 0 if that member is no list of nodes. */
static inline qr_nodes ctl_assignment_nodes(const json_t *row, const char *member)
{
	qr_nodes nodes;

	return ctl_json_read_nodes(json_object_get(row, member), &nodes) ? nodes : 0;
}

/** The group's replicas in their order; NULL unless exactly these members were assigned to it. */
static inline json_t *ctl_assignment_order(const json_t *table, qr_group group, qr_nodes members)
{
	const json_t *row = table != NULL ? ctl_assignment_of(table, group) : NULL;

	return ctl_assignment_nodes(row, "replicas") == members ? json_object_get(row, "replicas")
								: NULL;
}

/** A number that each reassignment raises. */
static inline uint64_t ctl_assignment_edition(json_t *table)
{
	uint64_t edition = 0;
	const char *key;
	json_t *row;

	json_object_foreach(table, key, row)
	{
		if (ctl_json_number(row, "operation") >= edition)
			edition = ctl_json_number(row, "operation") + 1;
	}
	return edition;
}

#endif
