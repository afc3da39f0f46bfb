/*
 * The processes of a development cluster, and the user's command beside them. The main thread only.
 */
#ifndef CTL_CLI_DEV_PROCESSES_H
#define CTL_CLI_DEV_PROCESSES_H

#include "control/cli/dev/home.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/un.h>

#define CTL_DEV_SERVERS_MAX 5u

struct ctl_dev_processes {
	struct {
		const char *program;
		pid_t pid; /* 0: it has ended */
	} servers[CTL_DEV_SERVERS_MAX];
	uint32_t count;
	uint32_t ready_count;
	pid_t command; /* 0: none runs */
	int command_status;
	const struct ctl_dev_home *home;
	int ended_fd; /* reports SIGCHLD */
	int ready_fd; /* receives the servers' READY=1 */
	struct sockaddr_un ready_address;
};

/* The functions that return false have printed the cause, unless it is a signal. */

bool ctl_dev_processes_init(struct ctl_dev_processes *processes, const struct ctl_dev_home *home);
/** Stop all processes, the youngest first. Also after a failed init. */
void ctl_dev_processes_fini(struct ctl_dev_processes *processes);

/** Start one of Quorate's programs. `words` end with NULL. */
bool ctl_dev_start_server(struct ctl_dev_processes *processes, const char *build_folder,
			  const char *const *words);
bool ctl_dev_await_ready(struct ctl_dev_processes *processes);
/** Run until a signal comes, or `command` has ended. Unless that is NULL, SIGINT is ignored. */
bool ctl_dev_serve(struct ctl_dev_processes *processes, char **command);

#endif
