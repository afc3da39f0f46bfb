/* The delays of a core and its peers, and the timeouts that follow from them: delays.c. */
#ifndef DP_NODE_CLUSTER_DELAYS_H
#define DP_NODE_CLUSTER_DELAYS_H

#include "dataplane/node/core.h"

#define DP_DELAY_MAX_NS ((qr_ns)1000000000) /* a longer round trip counts as this long */

struct dp_group;
struct dp_peer;

/** The longest of recent delays. */
struct dp_peak {
	qr_ns value_ns;
	qr_ns sample_ns; /* the longest since the last round */
};

struct dp_peer_delays {
	bool is_known;	     /* the peer has sent times since it started */
	qr_ns stamp_ns;	     /* the peer's oldest `sent_ns` that awaits its echo, */
	qr_ns stamped_ns;    /* and when that came */
	struct dp_peak trip; /* round trips, with the pauses of both ends */
	qr_ns disk_ns;	     /* as in struct wire_times, like the next field */
	qr_ns slowness_ns;
};

struct dp_delays {
	uint64_t round; /* counts the heartbeat intervals */
	qr_ns round_ns;
	struct dp_peak disk; /* completed writes */
	qr_ns pending_ns;    /* the age of the oldest write in flight */
	qr_ns slowness_ns;
	qr_ns slow_until_ns; /* the core counts as slow, because it had much faster peers */
};

struct dp_group_delays {
	uint64_t round;	     /* of the core, in which the next three fields were computed */
	qr_ns trip_ns;	     /* to the nearest quorum */
	qr_ns election_ns;   /* the election timeout */
	qr_ns write_ns;	     /* the same for steps that include durable writes */
	qr_ns save_began_ns; /* of the hard state that is being written; 0: none is */
};

static inline void dp_peak_sample(struct dp_peak *peak, qr_ns sample_ns)
{
	peak->sample_ns = qr_later(peak->sample_ns, sample_ns);
}

/** Call once in each heartbeat interval. @param late_ns  how long this call is overdue. */
void dp_delays_round(struct dp_core *core, qr_ns late_ns);
/** The times for a WATCH that leaves now. */
struct wire_times dp_delays_tell(const struct dp_core *core, struct dp_peer *peer);
void dp_delays_hear(const struct dp_core *core, struct dp_peer *peer,
		    const struct wire_times *times);
/** Bring a running group's timeouts up to date. */
void dp_delays_apply(const struct dp_core *core, struct dp_group *group);
/** The peers that would lead much faster than this core. */
qr_nodes dp_delays_faster_peers(const struct dp_core *core);

#endif
