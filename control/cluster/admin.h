/*
 * The administration sockets of the quorated processes of this machine: RUN_DIR/admin-PREFIX.sock,
 * SOCK_SEQPACKET, one text command and one text answer a packet; dataplane/admin/commands.h has the
 * commands.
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
/** The text after "ok"; NULL: an error, whose text (one line) is in ret_error, within `answer`. */
char *ctl_admin_accepted(char *answer, const char **ret_error);

#endif
