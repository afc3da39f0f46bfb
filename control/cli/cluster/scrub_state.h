/*
 * What the nodes of this machine say of a pass of their scrub: the answers to "scrub start" and
 * "scrub status" of their administration sockets (dataplane/quorated/commands.h).
 */
#ifndef CTL_CLI_SCRUB_STATE_H
#define CTL_CLI_SCRUB_STATE_H

#include "control/cli/options.h"

#include <jansson.h>

struct ctl_scrub_node {
	qr_node node;
	const char *socket; /* borrowed */
	json_int_t pass;    /* 0: none so far */
	json_int_t rate;    /* bytes a second; 0: no bound */
	json_int_t next;    /* logs that did not fit the answer begin with this one; 0: all did */
	bool runs;
	bool joined;  /* it had been started before */
	bool gone;    /* its process ended, or began another life */
	json_t *logs; /* as -o json prints them */
};

/** Take in an answer; its logs are added. @return false: it is none, and nothing was changed. */
bool ctl_scrub_node_parse(struct ctl_scrub_node *node, const char *text);
/** A figure of all logs together. */
json_int_t ctl_scrub_sum(const struct ctl_scrub_node *nodes, size_t count, const char *key);

/* ---- scrub_report.c ---- */

/** Tell what is lost or was not read, and what is to be done. @return whether all is well. */
bool ctl_scrub_complain(const struct ctl_scrub_node *nodes, size_t count);
/** All logs, as a table or as JSON. */
void ctl_scrub_print(const struct ctl_scrub_node *nodes, size_t count,
		     const struct ctl_options *options);

#endif
