/*
 * A node's data directory while `quorate recover` replaces its contents. The directory may be a
 * mount point, so all work happens inside it. Functions print the reason for each failure.
 */
#ifndef CTL_CLI_RECOVER_PLACE_H
#define CTL_CLI_RECOVER_PLACE_H

#include "dataplane/config/config.h"

struct ctl_place {
	const char *data;
	char *work;  /* holds what an interrupted command has done so far */
	char *fresh; /* in `work`: the restored directory */
	char *aside; /* where the old contents have gone; NULL: there were none */
	int fd;
	int locks[2]; /* keep the node and its daemon from starting */
	bool has_logs;
};

/** Call ctl_place_close in either case. Returns false if the node or its daemon runs. */
bool ctl_place_open(struct ctl_place *place, const struct dp_node_config *node);
void ctl_place_close(struct ctl_place *place);
/** True if a command was interrupted in ctl_place_replace, which must then be called again. */
bool ctl_place_is_half_replaced(const struct ctl_place *place);
/** Prepare `work`. It keeps an earlier command's files unless the node has run since. */
bool ctl_place_begin(struct ctl_place *place);
/** Make `fresh` an empty directory whose node founds no log, as with --lost-data. */
bool ctl_place_declare_lost(const struct ctl_place *place);
void ctl_place_abandon(const struct ctl_place *place);
/** True if the directory was restored, and its node has not run since. */
bool ctl_place_is_recovered(const struct ctl_place *place);
/** Move the old contents aside, and those of `fresh` in. */
bool ctl_place_replace(struct ctl_place *place);

#endif
