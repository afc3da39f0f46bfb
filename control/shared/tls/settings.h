/*
 * What the configuration says about the TLS of a node's daemon and gateway.
 */
#ifndef CTL_TLS_SETTINGS_H
#define CTL_TLS_SETTINGS_H

#include "control/shared/tls/files.h"

#include "dataplane/config/config.h"

/** Complete the paths from a command line with those of the configuration, which they borrow. */
struct ctl_tls_paths ctl_tls_settings_paths(const struct dp_config *config,
					    struct ctl_tls_paths given);
/**
 * The names and addresses by which clients may reach a node's servers, separated by commas. To
 * free(). @param listens_anywhere  adds the addresses of all interfaces.
 */
char *ctl_tls_settings_names(const struct dp_config *config, const struct dp_node_config *node,
			     bool listens_anywhere);

#endif
