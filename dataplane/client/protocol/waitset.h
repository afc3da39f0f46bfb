/*
 * A wait set: waits for new records in many groups, and says which group to read next. Pure, and a
 * part of the client's state machine (machine.h).
 *
 * A wait set gives only hints. It releases a group when the group has new records, and also when
 * its replica declines or is silent. The caller then reads the group with a fetcher, which finds
 * the records, another replica or the error.
 */
#ifndef DP_CLIENT_PROTOCOL_WAITSET_H
#define DP_CLIENT_PROTOCOL_WAITSET_H

#include "dataplane/client/protocol/machine.h"

struct dp_waitset;

/**
 * Entry `index` has left the set: read its group. Runs inside receive and poll.
 * @param silent_ns  how long its node has left the wait unanswered; 0 for any other cause.
 */
typedef void (*dp_release_fn)(void *context, uint32_t index, qr_ns silent_ns);

struct dp_waitset_config {
	uint32_t count;	   /* of entries */
	uint32_t renew_ms; /* between WAITs for an idle group; at most half of WIRE_WAIT_MS */
	bool uncommitted;  /* as in struct dp_fetcher_config */
	dp_release_fn on_release;
	void *context;
};

/** Create an empty set. @return NULL when the arena only measures. */
struct dp_waitset *dp_waitset_create(struct qr_arena *arena, struct dp_client *client,
				     const struct dp_waitset_config *config);
/** Forget the set, without releasing its entries. Its memory is the arena's. */
void dp_waitset_remove(struct dp_waitset *set);
/** Wait at `node` for the record at `offset`. Entry `index` must not be in the set. */
void dp_waitset_add(struct dp_waitset *set, uint32_t index, qr_group group, qr_node node,
		    qr_offset offset);
/** Take an entry out of the set, without releasing it. */
void dp_waitset_cancel(struct dp_waitset *set, uint32_t index);

/* ---- for the machine, over all wait sets of a client ---- */

struct dp_client_turn;

void dp_waitsets_poll(struct dp_client_turn *turn);
qr_ns dp_waitsets_deadline(const struct dp_client *client);
/** Take a NEWS. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_waitsets_receive(struct dp_client *client, qr_node from,
					      const struct wire_message *message);
/** A hint says that the node's process has ended. */
void dp_waitsets_gone(struct dp_client *client, qr_node node);

#endif
