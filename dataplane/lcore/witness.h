/* Keeps a node from voting with an older copy of its directory (storage/io/witness.h). */
#ifndef DP_LCORE_WITNESS_H
#define DP_LCORE_WITNESS_H

#include "dataplane/lcore/internal.h"

/**
 * Take the votes from the replicas that are behind, and then begin the node's incarnation. Call it
 * once the history and the roster are loaded, and before any replica opens.
 */
QR_MUST_USE enum qr_error dp_host_consult_witness(struct dp_host *host, struct dp_problem *problem);
/** Advance the mark from now on. The cores must be built. Errors: QR_BUSY. */
QR_MUST_USE enum qr_error dp_host_start_witness(struct dp_host *host, struct dp_problem *problem);
/** Advance the mark a last time. No core may run. */
void dp_host_close_witness(struct dp_host *host);

#endif
