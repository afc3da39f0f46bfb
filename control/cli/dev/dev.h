/* The arguments of `quorate dev`. */
#ifndef CTL_CLI_DEV_DEV_H
#define CTL_CLI_DEV_DEV_H

#include "control/cli/arguments.h"

struct own_arguments {
	const char *data;
	const char *secrets; /* a directory */
	const char *listen;
	const char *advertise;
	const char *hosts;
	uint64_t port; /* 0: the first free one */
	bool is_fresh;
	bool is_temporary;
	bool is_open;
};

#endif
