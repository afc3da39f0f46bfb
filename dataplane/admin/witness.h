/* Keeps a node without peers from starting empty when its data disk is not mounted. */
#ifndef QR_ADMIN_WITNESS_H
#define QR_ADMIN_WITNESS_H

#include "dataplane/config/config.h"

/** May set `lost_data`. Returns false, after printing the reason, if a node must not start. */
bool dp_witness_check(struct dp_config *config, qr_nodes nodes);
/** Note where the nodes' data is, if this user may write beside the configuration. */
void dp_witness_record(const struct dp_config *config, qr_nodes nodes);

#endif
