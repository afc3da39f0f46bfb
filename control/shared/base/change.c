#include "control/shared/base/change.h"

#include <stddef.h>

const char *const ctl_change_verbs[] = {"add", "promote", "remove", "replace", "transfer", NULL};

bool ctl_change_covers(const struct ctl_change *change, uint32_t partition)
{
	if (change->parent == 0)
		return change->partition == CTL_CHANGE_ALL || change->partition == partition;
	return partition < CTL_CHANGE_PARTITIONS_MAX &&
	       (change->chosen[partition / 64] >> partition % 64 & 1) != 0;
}
