/*
 * A command that may run only while a lease lasts. A watchdog process enforces that, so the command
 * ends in time even if the CLI is stopped or killed.
 */
#ifndef CTL_CLI_RECORDS_LEASED_H
#define CTL_CLI_RECORDS_LEASED_H

#include "consensus/base/types.h"
#include "control/shared/base/complain.h"

#include <sys/types.h>

struct ctl_leased {
	pid_t watchdog;
	int fd; /* becomes readable when the command has ended */
};

/**
 * Start the command. When the lease ends, its process group gets SIGTERM, and SIGKILL `grace_ns`
 * later. Returns false after printing the reason.
 */
bool ctl_leased_start(char **command, qr_ns until_ns, qr_ns grace_ns,
		      struct ctl_leased *ret_leased);
/** The lease now lasts until this time of ctl_clock_now. */
void ctl_leased_extend(const struct ctl_leased *leased, qr_ns until_ns);
/** Send SIGTERM to the command, which may take its time while the lease lasts. */
void ctl_leased_terminate(const struct ctl_leased *leased);
/** End the lease, and wait. Returns the command's status, or CTL_EXIT_CONFLICT if it still ran. */
enum ctl_exit ctl_leased_finish(const struct ctl_leased *leased);

#endif
