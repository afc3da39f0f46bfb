/* `quorate append` and `quorate read`: NAME_usage.c reads the options, and NAME.c does the work. */
#ifndef CTL_CLI_RECORDS_COMMANDS_H
#define CTL_CLI_RECORDS_COMMANDS_H

#include "control/cli/command.h"

enum ctl_exit ctl_append_run(struct ctl_arguments *arguments);
enum ctl_exit ctl_read_run(struct ctl_arguments *arguments);

#endif
