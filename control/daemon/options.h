/*
 * The command line of quorate-controld.
 */
#ifndef CTL_DAEMON_OPTIONS_H
#define CTL_DAEMON_OPTIONS_H

#include "consensus/base/types.h"

struct ctl_daemon_options {
	const char *config; /* NULL: where dp_config_find looks */
	qr_node node;	    /* 0: the first of this machine without a daemon */
	const char *directory;
	const char *certificate; /* PEM files; both or none */
	const char *key;
	const char *client_ca;
	const char *names; /* of this daemon, with commas between; or NULL */
	bool insecure;
	bool is_behind_nat;
	bool check;
	bool version;
};

/** Ends the process with status 2, and a message, when the line is wrong; with 0 for --help. */
void ctl_daemon_options_parse(int argc, char **argv, struct ctl_daemon_options *ret_options);

#endif
