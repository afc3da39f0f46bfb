/* What is said of a change of members when it ends: what was done in all partitions, not only in
 * the one that was the last. Owns nothing. */
#include "control/daemon/operations/operations.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include <stdlib.h>

uint32_t ctl_task_count_done(const struct ctl_task *task)
{
	uint32_t done = 0;

	for (uint32_t i = 0; i < task->change.count; i++)
		done += task->change.works[i].done;
	return done;
}

/* What is so now in a partition. */
static char *achievement(const struct ctl_change *wanted)
{
	struct ctl_nodes_text nodes = ctl_units_nodes(wanted->nodes);
	bool one = qr_nodes_count(wanted->nodes) == 1;
	const char *who = one ? "node" : "nodes";

	switch (wanted->verb) {
	case CTL_CHANGE_ADD:
	case CTL_CHANGE_PROMOTE:
		if (wanted->learner) {
			return ctl_heap_print("%s %s %s", who, nodes.text,
					      one ? "is a learner" : "are learners");
		}
		return ctl_heap_print("%s %s %s", who, nodes.text, one ? "votes" : "vote");
	case CTL_CHANGE_REMOVE:
		return ctl_heap_print("%s %s %s", who, nodes.text,
				      one ? "is no longer a member" : "are no longer members");
	case CTL_CHANGE_REPLACE:
		return ctl_heap_print("node %s votes in the place of node %u", nodes.text,
				      wanted->old);
	case CTL_CHANGE_TRANSFER:
		return wanted->leader != 0 ? ctl_heap_print("node %u leads", wanted->leader)
					   : ctl_heap_print("another node leads");
	}
	return ctl_heap_print("done");
}

char *ctl_task_sum_up(const struct ctl_task *task, bool failed)
{
	const char *last = task->text != NULL ? task->text : "done";
	uint32_t count = task->change.count;
	uint32_t done = ctl_task_count_done(task);
	char *achieved;
	char *text;

	if (count < 2 || (failed && done == 0))
		return ctl_heap_print("%s", failed ? task->failure : last);
	achieved = achievement(&task->order.change);
	text = failed ? ctl_heap_print("%s in %u of %u partitions; %s", achieved, done, count,
				       task->failure)
		      : ctl_heap_print("%s: %s in %s%u partitions", task->log, achieved,
				       task->order.change.parent == 0 ? "all " : "", count);
	free(achieved);
	return text;
}
