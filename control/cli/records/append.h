/* The arguments of `quorate append`. */
#ifndef CTL_CLI_RECORDS_APPEND_H
#define CTL_CLI_RECORDS_APPEND_H

#include "control/cli/command.h"
#include "control/shared/records/choices.h"

struct own_arguments {
	struct ctl_append_choices appending;
	uint64_t window; /* records unanswered; 0: as many as fit */
	bool null;
	bool raw;
	bool acks;
};

enum ctl_exit ctl_append_run(struct ctl_arguments *arguments);

#endif
