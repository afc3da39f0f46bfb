/* The survivors of a lost majority give each other their backups, over TCP. */
#ifndef CTL_CLI_RECOVER_EXCHANGE_H
#define CTL_CLI_RECOVER_EXCHANGE_H

#include "dataplane/config/config.h"

#include <sys/types.h>

struct ctl_exchange {
	const struct dp_config *config; /* has a section for every survivor */
	qr_node own;
	qr_nodes survivors;
	const char *folder;  /* has no files of an earlier exchange */
	const char *options; /* as text; all survivors must have the same */
	/* The exchange sets the rest. */
	uint64_t run; /* random; tells this command from an interrupted one on the same machine */
	pid_t server;
};

/** Where the folder has a survivor's backup; to free(). */
char *ctl_exchange_path(const struct ctl_exchange *exchange, qr_node node);
/**
 * Begin to answer the other survivors. They then wait until this node's backup appears at its path.
 * Call ctl_exchange_close in either case. Returns false after printing the reason.
 */
bool ctl_exchange_open(struct ctl_exchange *exchange);
/**
 * Wait until all survivors have this node's backup, and this node has theirs. Returns false after
 * printing the reason, such as a survivor that has not answered for a minute.
 */
bool ctl_exchange_run(const struct ctl_exchange *exchange);
void ctl_exchange_close(struct ctl_exchange *exchange);

#endif
