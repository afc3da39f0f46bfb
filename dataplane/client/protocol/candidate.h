/*
 * One side of a partition's election: it observes the holder, campaigns, renews its lease, and
 * resigns. Pure, and built on the machine's questions (machine.h).
 *
 * The owner calls dp_candidate_turn after its own calls, after the client has received, and when
 * the deadline has passed, but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_PROTOCOL_CANDIDATE_H
#define DP_CLIENT_PROTOCOL_CANDIDATE_H

#include "dataplane/client/protocol/machine.h"

/* A holder gives up this fraction of its lease, for drifting clocks and for its own reaction. */
#define DP_CANDIDATE_MARGIN_DIVISOR 8u

struct dp_candidate_config {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	uint32_t lease_ms;
	qr_ns timeout_ns; /* of each question */
	char name[WIRE_CANDIDATE_NAME_MAX + 1];
};

struct dp_candidate {
	struct dp_client *client;
	struct dp_candidate_config config;
	/* What the next question asks. After a loss or a resignation, `op` becomes OBSERVE. */
	struct wire_campaign campaign;
	bool observes; /* the owner's to set: ask even while `op` is OBSERVE */
	/* The latest question's result. Only QR_EXPIRED, for late wins, ends the attempt. */
	enum qr_error error;
	enum qr_error resignation; /* the result of the latest one */

	qr_index epoch; /* of the lease that this attempt has won; 0: none, or it has ended */
	qr_offset end;	/* of the partition, when the lease was won */
	qr_ns until_ns;
	struct wire_holder holder; /* as last heard */

	uint32_t late_wins;
	bool is_asking;
	qr_ns asked_ns;
	qr_ns run_until_ns; /* a lease after the first unanswered question; 0: there is none */
	qr_ns due_ns;	    /* of the next question */
	uint64_t nudges;    /* of the client, at the latest question */
};

void dp_candidate_init(struct dp_candidate *candidate, struct dp_client *client,
		       const struct dp_candidate_config *config);
/** Forget the question under way, as before the candidate is freed. */
void dp_candidate_cancel(struct dp_candidate *candidate);
/** Begin a new attempt, unless one is running. The attempt ends with its lease. */
void dp_candidate_campaign(struct dp_candidate *candidate);
/** End the attempt at once. `campaign.op` stays RESIGN until `resignation` has the result. */
void dp_candidate_resign(struct dp_candidate *candidate);
void dp_candidate_turn(struct dp_candidate *candidate, qr_ns now_ns);
/** When dp_candidate_turn has work, if nothing arrives. */
qr_ns dp_candidate_deadline(const struct dp_candidate *candidate);

/** For how long no other candidate can win; 0 unless this candidate holds the lease. */
static inline qr_ns dp_candidate_left_ns(const struct dp_candidate *candidate, qr_ns now_ns)
{
	return candidate->epoch != 0 && now_ns < candidate->until_ns ? candidate->until_ns - now_ns
								     : 0;
}

#endif
