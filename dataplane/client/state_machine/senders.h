/*
 * The latest sequence of each sender, which makes a repeated command apply once (Raft thesis §6.3).
 * Pure.
 *
 * The rows are part of the replicated state. They form two generations, and each command moves its
 * sender into the newer one. The newer generation replaces the older one when it has `count_min`
 * senders, but not before `remember_ns` have passed since the last replacement. So the table
 * forgets a sender only after both that many other senders and that time. Until then the newer
 * generation grows, and at `count_max` it takes no further sender.
 *
 * The replies lie in a ring, and instances may differ in which ones they have lost.
 */
#ifndef DP_CLIENT_STATE_MACHINE_SENDERS_H
#define DP_CLIENT_STATE_MACHINE_SENDERS_H

#include "consensus/base/arena.h"
#include "dataplane/client/state_machine/format.h"

struct dp_senders_config {
	uint32_t count_min; /* Both counts are of one generation. */
	uint32_t count_max;
	uint64_t remember_ns; /* of append time */
	uint32_t replies_bytes;
};

struct dp_sender_row {
	struct wire_sender_id id;
	uint64_t sequence;
	uint64_t reply_at; /* a position in the ring; 0: there is no reply */
	uint32_t reply_bytes : 31;
	bool is_refusal : 1;
	uint32_t checksum; /* of the command; 0: the row comes from a snapshot of version 1 */
};

struct dp_sender_generation {
	struct dp_sender_row *rows;
	uint32_t *slots;     /* a hash table, at most half full: a row's number plus 1 */
	uint32_t slot_count; /* in use; the further slots are zero, and may be untouched memory */
	uint32_t count;
};

struct dp_senders {
	struct dp_senders_config config;
	struct dp_sender_generation older, newer;
	/* The older generation stays until then. 0: version 1, which ignores the time. */
	uint64_t older_until_ns;
	uint8_t *ring;
	uint64_t ring_end; /* the position after the latest reply */
};

void dp_senders_init(struct dp_senders *senders, struct qr_arena *arena,
		     const struct dp_senders_config *config);
/** From this append time on, keep every sender for `remember_ns`. */
void dp_senders_start_clock(struct dp_senders *senders, uint64_t time_ns);
/** Returns NULL for an unknown sender. */
const struct dp_sender_row *dp_senders_find(const struct dp_senders *senders,
					    struct wire_sender_id id);
/**
 * Return an empty row for the sender of a command that is to apply. The row is valid until the
 * table changes again. Returns NULL, and changes nothing, if the table is full.
 */
struct dp_sender_row *dp_senders_add(struct dp_senders *senders, struct wire_sender_id id,
				     uint64_t time_ns);
/** The reply must not be larger than the ring. */
void dp_senders_keep_reply(struct dp_senders *senders, struct dp_sender_row *row,
			   struct qr_span reply);
/** The span's `data` is NULL if the reply is lost. */
struct qr_span dp_senders_reply(const struct dp_senders *senders, const struct dp_sender_row *row);

/* A load replaces both generations with these two calls, regardless of the time. */

/** Drop the older generation, and begin a newer one that expects about so many senders. */
void dp_senders_rotate(struct dp_senders *senders, uint32_t expected_count);
/** Return an empty row for the sender in the newer generation, which must have room for it. */
struct dp_sender_row *dp_senders_put(struct dp_senders *senders, struct wire_sender_id id);

#endif
