/* Answers the recalls of the node on this machine (storage/format/recall.h). */
#ifndef CTL_RECOVERY_SERVE_SERVE_H
#define CTL_RECOVERY_SERVE_SERVE_H

#include "control/recovery/archive/timeline.h"

/** Returns only if the socket fails. `timeline` must last until the program ends. */
void tool_serve(const struct archive_timeline *timeline, const char *run_dir, qr_node node,
		struct store_problem *ret_problem);

#endif
