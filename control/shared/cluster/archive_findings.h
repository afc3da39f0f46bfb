/* Sorts the messages of the archive's status, which daemons of any release may have written. */
#ifndef CTL_CLUSTER_ARCHIVE_FINDINGS_H
#define CTL_CLUSTER_ARCHIVE_FINDINGS_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <jansson.h>

/** False for a message about space, or about the past. All others make the cluster unhealthy. */
static inline bool ctl_archive_is_failure(const char *message)
{
	return strncmp(message, "ARCHIVE PINNED", strlen("ARCHIVE PINNED")) != 0 &&
	       strncmp(message, "ARCHIVE GAP", strlen("ARCHIVE GAP")) != 0 &&
	       strncmp(message, "NO ARCHIVE", strlen("NO ARCHIVE")) != 0;
}

/** The number of failures in the archive's status, which may be NULL. */
static inline uint32_t ctl_archive_count_failures(const json_t *status)
{
	const json_t *texts = json_object_get(status, "problems");
	uint32_t count = 0;

	for (size_t t = 0; json_is_string(json_array_get(texts, t)); t++)
		count += ctl_archive_is_failure(json_string_value(json_array_get(texts, t)));
	return count;
}

#endif
