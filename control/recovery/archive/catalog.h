/* The timelines at a URL, and their points. */
#ifndef CTL_RECOVERY_ARCHIVE_CATALOG_H
#define CTL_RECOVERY_ARCHIVE_CATALOG_H

#include "control/recovery/archive/timeline.h"
#include "control/recovery/tool.h"

/** Loop over a buffer that holds an array. */
/* NOLINTBEGIN(bugprone-macro-parentheses): a declaration */
#define TOOL_EACH(type, item, buffer)                                                              \
	for (type *item = (void *)(buffer).data;                                                   \
	     (uintptr_t)item < (uintptr_t)(buffer).data + (buffer).size_bytes; item++)
/* NOLINTEND(bugprone-macro-parentheses) */

#define TOOL_POINTS_TRIED 4u /* Older points stand in for damaged ones. */

struct tool_history {
	char path[129];
	struct archive_timeline timeline;
	struct archive_buffer points; /* of struct archive_object, the newest first */
	struct archive_point newest;  /* of the readable points; empty if there is none */
	uint64_t newest_ns;	      /* the newest time that can be restored; 0: none */
	struct archive_buffer losses; /* of struct archive_object */
	unsigned foreign; /* points under another key; a single wrong key id may be damage */
	bool is_retired;  /* A retired timeline counts as having no points. */
};

struct tool_catalog {
	struct archive_bucket *bucket;
	struct archive_buffer histories; /* of struct tool_history; those that --timeline allows */
};

/** Prints the first few points that it cannot read. @param catalog  all zeros. */
QR_MUST_USE enum qr_error tool_catalog_load(struct tool_catalog *catalog, const char *url,
					    const struct tool_options *options,
					    struct store_problem *ret_problem);
/** One line with the timeline's name and times. */
void tool_history_print(const struct tool_history *history);

/** True if the error concerns only one object, so that another one may serve. */
static inline bool tool_is_damage(enum qr_error error)
{
	return error == QR_NOT_FOUND || error == QR_CHECKSUM || error == QR_VERSION ||
	       error == QR_FOREIGN || error == QR_MALFORMED;
}

struct tool_time_text {
	char text[40];
};

/** RFC 3339 with all nine decimals, so that --at can repeat the time exactly. */
struct tool_time_text tool_time_text(uint64_t time_ns);

int tool_archive_list(const struct tool_options *options);
int tool_archive_retire(const struct tool_options *options);

#endif
