/* Runs `quorate-log archive`, because the daemon links no storage code. */
#ifndef CTL_ARCHIVE_TOOL_H
#define CTL_ARCHIVE_TOOL_H

#include "dataplane/config/config.h"

#include <jansson.h>

struct ctl_archive_job {
	const char *verb;
	json_t *input; /* taken over; this machine's `credentials` are added */
	qr_ns timeout_ns;
	bool (*is_wanted)(void *context); /* polled, unless NULL; false kills the program */
	void *context;
	void (*on_line)(void *context,
			const char *line); /* for output before the answer, or NULL */
};

/** Returns the program's answer, or an object with a `problem`. Blocks; any thread may call. */
json_t *ctl_archive_run(const struct dp_config *config, const struct ctl_archive_job *job);

#endif
