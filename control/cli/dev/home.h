/*
 * The directory of a development cluster: its configuration, key, password and records.
 */
#ifndef CTL_CLI_DEV_HOME_H
#define CTL_CLI_DEV_HOME_H

#include "control/cli/arguments.h"

#define CTL_DEV_NODES 3u
#define CTL_DEV_PORT_MAX 65000u
#define CTL_DEV_LOOPBACK "127.0.0.1"
#define CTL_DEV_ANYWHERE "0.0.0.0"
#define CTL_DEV_AUTO "auto"

struct ctl_dev_home {
	char *directory;
	const char *secrets; /* the directory of the key and the password */
	qr_node node;	     /* the only one that runs here; 0: all do */
	char *config_path;
	int config_fd;	   /* locked while the cluster runs */
	char *output_path; /* of all servers */
	int output_fd;
	char *password;	 /* NULL: the cluster is open */
	bool is_exposed; /* the page and the gateway listen at all addresses */
	bool is_temporary;
};

/** Create or take over the directory, and write its configuration. Prints why it fails. */
bool ctl_dev_home_open(struct ctl_dev_home *home, const struct ctl_arguments *arguments);
/** Also after a failed open. Deletes a temporary directory, and its `run_dir` unless NULL. */
void ctl_dev_home_close(struct ctl_dev_home *home, const char *run_dir);
/** The path of the servers' output, to free. NULL unless `quorate dev` wrote that configuration. */
char *ctl_dev_home_find_output(const char *config_path);

#endif
