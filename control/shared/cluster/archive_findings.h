/* Sorts the messages of the archive's status, which daemons of any release may have written. */
#ifndef CTL_CLUSTER_ARCHIVE_FINDINGS_H
#define CTL_CLUSTER_ARCHIVE_FINDINGS_H

#include <stdbool.h>
#include <string.h>

/** False for a message about space, or about the past. All others make the cluster unhealthy. */
static inline bool ctl_archive_is_failure(const char *message)
{
	return strncmp(message, "ARCHIVE PINNED", strlen("ARCHIVE PINNED")) != 0 &&
	       strncmp(message, "ARCHIVE GAP", strlen("ARCHIVE GAP")) != 0 &&
	       strncmp(message, "NO ARCHIVE", strlen("NO ARCHIVE")) != 0;
}

#endif
