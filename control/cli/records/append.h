/* `quorate append`: append_usage.c reads the command line, and append.c does the work. */
#ifndef CTL_CLI_APPEND_H
#define CTL_CLI_APPEND_H

#include "control/cli/command.h"

enum ctl_exit ctl_append_run(struct ctl_arguments *arguments);

#endif
