/* Offloaded entries on their way back from the archive: recall.c. */
#ifndef DP_NODE_CLIENTS_RECALL_H
#define DP_NODE_CLIENTS_RECALL_H

#include "dataplane/node/clients/requests.h"

#define DP_RECALL_HOLD_NS 1000000u /* a read waits so long, and then its client does */

/** An entry, which is valid until the end of the turn. */
struct dp_recalled {
	struct store_location at;
	struct qr_span bytes;
};

struct dp_recall {
	enum {
		DP_RECALL_FREE,
		DP_RECALL_PENDING,
		DP_RECALL_FAILED,
		DP_RECALL_NEW,
		DP_RECALL_USED
	} state;
	struct store_recall request;
	qr_ns changed_ns; /* or when it was last used */
	bool has_read_ahead;
	struct qr_span entries; /* verified; those after `before`, up to `last` */
	struct store_prefix before;
	struct store_prefix last;
	struct dp_recalled current; /* the one that was found last */
};

struct dp_recalls {
	uint64_t unsent; /* a bit for each slot that dp_core_poll_recall has yet to return */
	struct dp_recall slots[DP_RECALLS_MAX];
};

/**
 * The entry with this record. Errors: QR_AGAIN; QR_NOT_FOUND  it is not offloaded, or unreadable.
 */
QR_MUST_USE enum qr_error dp_recall_record(struct dp_core *core, const struct dp_group *group,
					   qr_offset offset, struct dp_recalled *ret_found);
/**
 * The entry at `index`, or with 0 the one that has the read's next record.
 * Errors: QR_AGAIN  the read waits; QR_NOT_FOUND  refuse the read, with its `retry_us`.
 */
QR_MUST_USE enum qr_error dp_recall_for(struct dp_core *core, struct dp_read *read, qr_index index,
					struct store_location *ret_at, struct qr_span *ret_bytes);

#endif
