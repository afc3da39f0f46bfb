/* What a daemon runs for `quorate log restore` (docs/formats/control.md#restoring-a-log). */
#ifndef CTL_RECOVERY_ONE_LOG_H
#define CTL_RECOVERY_ONE_LOG_H

#include "control/recovery/tool.h"

/** Describe what a restore would bring back, and print the control log of that time. */
int tool_one_log_plan(const struct tool_options *unused);
/** Run `restore --log` with the options and secrets of an order on standard input. */
int tool_one_log_fetch(const struct tool_options *unused);

#endif
