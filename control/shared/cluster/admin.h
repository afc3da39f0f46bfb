/*
 * The administration sockets of the quorated processes of this machine: RUN_DIR/admin-PREFIX.sock,
 * SOCK_SEQPACKET, one text command and one text answer a packet; dataplane/quorated/commands.h has
 * the commands.
 */
#ifndef CTL_CLUSTER_ADMIN_H
#define CTL_CLUSTER_ADMIN_H

#include "consensus/base/types.h"

/**
 * Ask the processes whose sockets are in a run directory, one after the other. One that has ended
 * leaves its socket, which refuses at once.
 * @param ask  false: that was enough.
 */
void ctl_admin_ask_all(const char *run_dir, bool (*ask)(void *context, const char *socket_path),
		       void *context);
/**
 * One exchange, which takes `timeout` at most, whatever the process does.
 * @return the answer, to free(); NULL: none, and errno says why; EAGAIN: not in time.
 */
char *ctl_admin_exchange(const char *socket_path, const char *command, qr_ns timeout);
/** ctl_admin_exchange with the process of this machine that hosts a node. Any thread. */
char *ctl_admin_ask_node(const char *run_dir, qr_node node, const char *command, qr_ns timeout);
/** Whether a process whose socket has this name hosts a node: "admin-node1-2.sock" has 1 and 2. */
bool ctl_admin_is_socket_of(const char *socket_name, qr_node node);
/** The text after "ok"; NULL: an error, whose text (one line) is in ret_error, within `answer`. */
char *ctl_admin_accepted(char *answer, const char **ret_error);

#endif
