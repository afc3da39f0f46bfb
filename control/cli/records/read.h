/* The arguments of `quorate read`. */
#ifndef CTL_CLI_RECORDS_READ_H
#define CTL_CLI_RECORDS_READ_H

#include "control/cli/command.h"
#include "control/shared/records/choices.h"

struct own_arguments {
	struct ctl_read_choices reading;
	uint64_t count; /* of records; UINT64_MAX: no bound */
	bool follow;
	bool offsets;
	bool null;
	bool raw;
};

enum ctl_exit ctl_read_run(struct ctl_arguments *arguments);

#endif
