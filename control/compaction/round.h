/* One round of compaction of one partition, as a client of the cluster. */
#ifndef CTL_COMPACTION_ROUND_H
#define CTL_COMPACTION_ROUND_H

#include "consensus/base/log_settings.h"
#include "dataplane/client/library.h"

#include <stdatomic.h>

struct ctl_compaction {
	struct quorate_client *client; /* that holds the cluster's key, if there is one */
	const atomic_bool *is_stopped;
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	struct qr_log_settings settings;
	uint32_t record_max_bytes;
	uint64_t least_bytes; /* a smaller backlog is not worth a round */
	size_t keys_bytes;    /* of memory for keys; the next round continues with the others */
};

/**
 * Run a round if one is due. Blocks.
 * @param ret_obstacle  with QR_TOO_LARGE or QR_MALFORMED: the offset of a record that no base can
 *                      hold, or UINT64_MAX. The records before it have been compacted.
 * Errors: QR_AGAIN  no round is due, or the caller has stopped it; QR_CONFLICT  another cleaner has
 *         taken over; QR_CONFIG  the leader has compaction off; QR_TOO_LARGE; QR_MALFORMED; those
 *         of a client's reads and appends.
 */
QR_MUST_USE enum qr_error ctl_compact(const struct ctl_compaction *compaction,
				      qr_offset *ret_obstacle);

#endif
