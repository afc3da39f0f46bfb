/*
 * `quorate doctor --bundle`: one archive that describes this machine and its cluster.
 */
#ifndef CTL_CLI_DOCTOR_BUNDLE_H
#define CTL_CLI_DOCTOR_BUNDLE_H

#include "control/cli/arguments.h"

struct own_arguments {
	const char *directories[CTL_DIRECTORIES_MAX];
	size_t directory_count;
	bool tests_network;
};

/** Write the archive `arguments->file`. The options must not be resolved yet. */
enum ctl_exit ctl_bundle_run(struct ctl_arguments *arguments);

#endif
