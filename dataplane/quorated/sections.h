/* Keeps an edit of the configuration from giving one log the records of another. */
#ifndef DP_QUORATED_SECTIONS_H
#define DP_QUORATED_SECTIONS_H

#include "dataplane/config/config.h"

/** Returns false, after printing the reason, if a node must not start with these [log] sections. */
bool dp_sections_check(const struct dp_config *config, qr_nodes nodes);
/** The nodes whose directories are empty, or were so and still await comparing.h. */
qr_nodes dp_sections_unchecked(const struct dp_config *config, qr_nodes nodes);
/** Note the sections in the nodes' directories, which must be locked. `unchecked` get no rows. */
void dp_sections_record(const struct dp_config *config, qr_nodes nodes, qr_nodes unchecked);

#endif
