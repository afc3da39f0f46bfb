/*
 * The nodes of this machine, and at which administration socket each is to be had: a process may
 * host several.
 */
#ifndef CTL_CLI_ADMIN_H
#define CTL_CLI_ADMIN_H

#include "control/cli/options.h"
#include "control/shared/cluster/admin.h"

/** What a node says of its links. */
struct ctl_links {
	qr_node node;
	qr_nodes down;
};

/**
 * The next line of an answer to "links", such as "node 1: link to 2 down".
 * @return where to go on; NULL: no line is left, and ret_links is untouched.
 */
const char *ctl_admin_next_links(const char *text, struct ctl_links *ret_links);

struct ctl_admin_nodes {
	size_t count;
	struct ctl_admin_node {
		struct ctl_links links;
		char *socket;
	} * all;
};

/**
 * Find them, by their numbers.
 * @param run_dir  where the sockets are; NULL: as the configuration says.
 * @param node     only this one; 0: all.
 * @return CTL_EXIT_OK: there is one at least; else what is wrong has been told.
 */
enum ctl_exit ctl_admin_find(struct ctl_options *options, const char *run_dir, qr_node node,
			     qr_ns timeout, struct ctl_admin_nodes *ret_nodes);
void ctl_admin_nodes_fini(struct ctl_admin_nodes *nodes);

#endif
