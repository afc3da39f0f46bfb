/* Keeps a node from beginning its logs again when its data disk is not mounted. */
#ifndef QR_ADMIN_WITNESS_H
#define QR_ADMIN_WITNESS_H

#include "dataplane/config/config.h"

/** May set `lost_data`. Returns false, after printing the reason, if a node must not start. */
bool dp_witness_check(struct dp_config *config, qr_nodes nodes);
/** Note where the nodes' data is, if this user may write beside the configuration. */
void dp_witness_record(const struct dp_config *config, qr_nodes nodes);
/** Replace a small file atomically and durably. On failure, errno has the cause. */
bool dp_witness_save(const char *path, const char *text, bool is_public);

#endif
