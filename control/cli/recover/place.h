/*
 * A node's data directory while `quorate recover` replaces its contents. The directory may be a
 * mount point, so all work happens inside it. Functions print the reason for each failure.
 */
#ifndef CTL_CLI_RECOVER_PLACE_H
#define CTL_CLI_RECOVER_PLACE_H

#include "dataplane/config/config.h"

struct ctl_place {
	const char *data;
	char *work;    /* holds what an interrupted command has done so far */
	char *fresh;   /* in `work`: the restored directory */
	char *aside;   /* where the old contents have gone; NULL: there were none */
	char *earlier; /* see ctl_place_find_earlier */
	int fd;
	int locks[2]; /* keep the node and its daemon from starting */
	bool has_logs;
};

/**
 * Lock the directory, and undo a replacement that was interrupted. Call ctl_place_close in either
 * case. Returns false if the node or its daemon runs.
 */
bool ctl_place_open(struct ctl_place *place, const struct dp_node_config *node);
void ctl_place_close(struct ctl_place *place);
/** True if a node has opened the directory, or a restore has filled it. */
bool ctl_place_has_identity(const struct ctl_place *place);
/**
 * Prepare `work`. With `continues`, it keeps an unfinished restore unless the node has run since.
 */
bool ctl_place_begin(struct ctl_place *place, bool continues);
/** Make `fresh` an empty directory whose node founds no log, as with --lost-data. */
bool ctl_place_declare_lost(const struct ctl_place *place);
void ctl_place_abandon(const struct ctl_place *place);
/**
 * The directory that has a survivor's own records; to free(). If the node has not run since an
 * earlier exchange, and all who took part in that still survive, it is the folder of the old files.
 */
char *ctl_place_find_own(const struct ctl_place *place, qr_nodes survivors);
/** If the node has no logs, set `earlier` to the newest folder of old files that has some. */
void ctl_place_find_earlier(struct ctl_place *place);
/** Move the old contents aside, and those of `fresh` in. */
bool ctl_place_replace(struct ctl_place *place);
/**
 * For a recovery of the control log alone: create `aside`, move the daemon's states there, and
 * leave the node's locks to quorate-log.
 */
bool ctl_place_hand_over(struct ctl_place *place);

#endif
