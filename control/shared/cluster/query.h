/*
 * Asks nodes as this process (access.h), and tells a person why a node cannot be asked. Any thread.
 */
#ifndef CTL_CLUSTER_QUERY_H
#define CTL_CLUSTER_QUERY_H

#include "dataplane/client/internal/asker.h"

/**
 * dp_asker_run. A timeout is no error, because the asks show it.
 * Errors: QR_IO  there is no socket; the cause has been printed.
 */
QR_MUST_USE enum qr_error ctl_query(const char *cluster, struct dp_ask *asks, size_t ask_count,
				    qr_ns timeout, dp_take_fn take);

#endif
