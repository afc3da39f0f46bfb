/* Where the cluster's partitions ended just before the backup began, as its nodes have reported. */
#ifndef CTL_RECOVERY_BACKUP_REPORTED_H
#define CTL_RECOVERY_BACKUP_REPORTED_H

#include "control/shared/base/reported_end.h"

struct tool_reported {
	const struct ctl_reported_end *ends; /* ascending by group; valid until the program ends */
	uint32_t count;			     /* 0: this cluster's nodes were not asked */
};

struct tool_reported tool_reported_load(uint64_t cluster);
/** Returns NULL if the nodes were not asked, or did not know the group. */
const struct ctl_reported_end *tool_reported_find(const struct tool_reported *reported,
						  qr_group group);

#endif
