/*
 * Each message of the archive's status begins with a code, which the manual lists. The words after
 * the code are for people, and decide nothing.
 */
#ifndef CTL_CLUSTER_ARCHIVE_FINDINGS_H
#define CTL_CLUSTER_ARCHIVE_FINDINGS_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <jansson.h>

#define CTL_ARCHIVE_DAMAGED "ARCHIVE DAMAGED: "
#define CTL_ARCHIVE_GAP "ARCHIVE GAP: "
#define CTL_ARCHIVE_PINNED "ARCHIVE PINNED: "
#define CTL_ARCHIVE_ABSENT "NO ARCHIVE: "

static inline bool ctl_archive_has_code(const char *message, const char *code)
{
	return strncmp(message, code, strlen(code)) == 0;
}

/** False for a message about space, or about the past. All others make the cluster unhealthy. */
static inline bool ctl_archive_is_failure(const char *message)
{
	return !ctl_archive_has_code(message, CTL_ARCHIVE_PINNED) &&
	       !ctl_archive_has_code(message, CTL_ARCHIVE_GAP) &&
	       !ctl_archive_has_code(message, CTL_ARCHIVE_ABSENT);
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
