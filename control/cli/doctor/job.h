/*
 * Work that may hang, in a child process with a deadline. The process must have one thread.
 */
#ifndef CTL_CLI_DOCTOR_JOB_H
#define CTL_CLI_DOCTOR_JOB_H

#include "consensus/base/types.h"

#include <sys/types.h>

#define CTL_JOB_OUTPUT_BYTES ((size_t)64 << 20) /* a job's writes beyond this fail */
#define CTL_JOB_LATE (-1)

struct ctl_job {
	pid_t pid; /* 0: it could not start */
	int output_fd;
	int error_fd;
	/* After the wait: */
	int status;   /* as a shell reports it, or CTL_JOB_LATE */
	char *output; /* both as plain text */
	char *errors;
};

/** Like fork: returns true in the child, which has no input and must end with ctl_job_exit. */
bool ctl_job_fork(struct ctl_job *ret_job);
_Noreturn void ctl_job_exit(int status);
/** Wait until this time of ctl_clock_now at most, and then keep what the job has printed. */
void ctl_job_wait(struct ctl_job *job, qr_ns until_ns);
void ctl_job_fini(struct ctl_job *job);

#endif
