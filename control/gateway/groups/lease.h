/*
 * The lease on one home. The home's leader grants it to one gateway at a time, as it grants a
 * partition to a member of a native consumer group. No lease needs a write.
 */
#ifndef CTL_KAFKA_GROUPS_LEASE_H
#define CTL_KAFKA_GROUPS_LEASE_H

#include "control/gateway/server/gateway.h"

/** A series of heartbeats, of which at most one is under way. */
struct kafka_beat {
	bool is_asked;
	bool is_member; /* the latest heartbeat did not leave */
	qr_ns asked_ns;
};

/** Set the members up to `seen_ns`, and zero the others. */
struct kafka_lease {
	struct kafka_gateway *gateway;
	uint32_t home;
	struct dp_location location;
	uint64_t member; /* random, and not 0 */
	qr_ns seen_ns;	 /* when the home was last known to have a holder */

	qr_ns fresh_ns;	 /* until then, the log is too new for a leader to have forgotten a lease */
	qr_node carrier; /* this gateway has groups to store, and so comes first; or 0 */
	bool is_granted; /* by the latest answer */
	bool has_rival;
	qr_ns until_ns;
	qr_node holder;	   /* another gateway that holds the lease; or 0 */
	qr_node candidate; /* the gateway that the latest search asked about */
	struct kafka_beat claim, announcement, search;
};

/** The live broker that should hold a home. */
qr_node kafka_lease_preferred(const struct kafka_brokers *brokers, uint32_t home);
/** Send the heartbeats that are due. The caller stops serving at once if `is_granted` has ended. */
void kafka_lease_turn(struct kafka_lease *lease);
/** Cancel the heartbeats under way. The lease then expires. */
void kafka_lease_cancel(struct kafka_lease *lease);

#endif
