/* The survivors of a lost majority give each other their backups, over TCP. */
#ifndef CTL_CLI_RECOVER_EXCHANGE_H
#define CTL_CLI_RECOVER_EXCHANGE_H

#include "dataplane/config/config.h"

struct ctl_exchange {
	const struct dp_config *config; /* has a section for every survivor */
	qr_node own;
	qr_nodes survivors;
	const char *folder;
};

/** Where the folder has a survivor's backup; to free(). */
char *ctl_exchange_path(const struct ctl_exchange *exchange, qr_node node);
/**
 * Wait until all survivors have this node's backup, and this node has theirs. A repeated call
 * continues. Returns false after printing the reason.
 */
bool ctl_exchange_run(const struct ctl_exchange *exchange);

#endif
