/* Downloads a list of objects ahead of their reader. */
#ifndef CTL_RECOVERY_BACKUP_PREFETCH_H
#define CTL_RECOVERY_BACKUP_PREFETCH_H

#include "control/recovery/archive/catalog.h"

#include <pthread.h>

#define TOOL_DOWNLOADS 4

struct tool_download {
	const struct tool_prefetch *prefetch;
	struct archive_object object;
	struct archive_buffer bytes;
	enum qr_error error;
	struct store_problem problem;
	pthread_t thread;
	bool has_thread;
};

/** The caller zeroes this, and sets the first fields. */
struct tool_prefetch {
	const struct archive_timeline *timeline;
	const char *label;	       /* for the progress on standard error */
	bool lists;		       /* download archive_list from each object instead */
	struct archive_buffer objects; /* of struct archive_object; it may grow at any time */

	size_t next; /* the position after the one that was returned last */
	size_t started;
	uint64_t read_bytes;
	struct tool_download downloads[TOOL_DOWNLOADS];
};

static inline size_t tool_prefetch_count(const struct tool_prefetch *prefetch)
{
	return prefetch->objects.size_bytes / sizeof(struct archive_object);
}

/** Wait for the object at this position. The result is valid until the next call. */
struct tool_download *tool_prefetch_get(struct tool_prefetch *prefetch, size_t position);
void tool_prefetch_fini(struct tool_prefetch *prefetch);

#endif
