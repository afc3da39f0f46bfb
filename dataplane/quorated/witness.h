/* The files outside a data directory that show whether it is missing, or an older copy. */
#ifndef QR_ADMIN_WITNESS_H
#define QR_ADMIN_WITNESS_H

#include "dataplane/config/config.h"

/** May set `lost_data`. Returns false, after printing the reason, if a node must not start. */
bool dp_witness_check(struct dp_config *config, qr_nodes nodes);
/** Note where the nodes' data is, if this user may write beside the configuration. */
void dp_witness_record(const struct dp_config *config, qr_nodes nodes);
/**
 * Open or create the nodes' witnesses of older copies (storage/io/witness.h).
 * @param folder  NULL: the default places.
 * @param ret_fds  by node; -1, after a warning, where none can be written.
 */
void dp_witness_open(const struct dp_config *config, qr_nodes nodes, const char *folder,
		     int ret_fds[QR_NODE_MAX + 1]);
/** Replace a small file atomically and durably. On failure, errno has the cause. */
bool dp_witness_save(const char *path, const char *text, bool is_public);

#endif
