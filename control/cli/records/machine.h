/* What the commands of `quorate machine` share: machine.c. */
#ifndef CTL_CLI_MACHINE_H
#define CTL_CLI_MACHINE_H

#include "control/cli/command.h"
#include "control/cli/records/connection.h"

#include "dataplane/client/internal/machines.h"

struct ctl_machine {
	const struct ctl_arguments *arguments;
	struct ctl_connection connection;
	const char *log;
	struct quorate_machine *observer;
	struct dp_machine_view view;
};

typedef enum ctl_exit ctl_machine_action(struct ctl_machine *machine);

/** Observe the machine of the arguments, and act on it. */
enum ctl_exit ctl_machine_run(const struct ctl_arguments *arguments, bool creates,
			      ctl_machine_action *act);
/** Print the library's reason, unless `error` is QUORATE_OK. */
enum ctl_exit ctl_machine_check(int error);
/** Renew `view`, or print why not. */
enum ctl_exit ctl_machine_look(struct ctl_machine *machine);

#endif
