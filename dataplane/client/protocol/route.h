/*
 * Whom to ask: the replica that is believed to answer for a group, how long to wait for it, and
 * where to go when it does not. Shared by producers, fetchers and questions. Not for users.
 */
#ifndef DP_CLIENT_PROTOCOL_ROUTE_H
#define DP_CLIENT_PROTOCOL_ROUTE_H

#include "dataplane/client/protocol/machine.h"

/** Round trips as in RFC 6298. */
struct dp_rtt {
	qr_ns smoothed; /* 0 before the first sample */
	qr_ns variation;
};

void dp_rtt_sample(struct dp_rtt *rtt, qr_ns sample_ns);
/** The timer that the round trips seen so far call for. */
qr_ns dp_rtt_timeout(const struct dp_client *client, const struct dp_rtt *rtt);

struct dp_leader_route {
	qr_group group;
	bool is_groupless; /* of a DESCRIBE or a STATUS, which uses only the timers */
	qr_nodes replicas;
	qr_nodes described; /* as last located; `replicas` also has the leaders that nodes named */
	qr_node target;
	bool confirmed;	  /* the target answered as the one that serves: more than a probe may go */
	bool was_served;  /* `confirmed` was true at some time */
	qr_nodes denied;  /* who said since the last progress that it does not lead */
	qr_nodes reasked; /* denied, and asked again in this election */
	qr_nodes gone;	  /* who seemed to have ended, since the last progress */
	uint8_t fast_retries;  /* so many more back-offs do not double: an election is under way */
	bool saw_election;     /* a replica knew no leader, since the last progress */
	uint8_t redirects;     /* followed since the last progress */
	uint8_t timeouts;      /* of this target in a row */
	uint8_t busy_count;    /* told to come later, since the last progress */
	enum qr_error trouble; /* what stood in the way last; OK since there was progress */
	/* Since the last progress: */
	qr_nodes without_group; /* the nodes that do not host the group */
	qr_nodes refusers;	/* the replicas that have answered with `refusal` */
	enum qr_error refusal;

	qr_ns hold_until; /* nothing is sent before */
	qr_ns backoff;
	qr_ns timer_at; /* an answer is due by then; 0 not waiting */
	struct dp_rtt rtt;
	qr_ns rto;
};

void dp_route_init(const struct dp_client *client, struct dp_leader_route *route, qr_group group,
		   qr_nodes replicas, qr_node first);
/** One round trip took this long; of something sent once only (Karn). */
void dp_route_sample(const struct dp_client *client, struct dp_leader_route *route, qr_ns rtt);
/** The target serves. */
void dp_route_progress(const struct dp_client *client, struct dp_leader_route *route);
/** The timer ran out. */
void dp_route_timeout(struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns);
/** The timer ran out, but the target is known to live: wait for longer, once more. */
void dp_route_extend(const struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns);
/** A hint says that the target's process has ended. */
void dp_route_gone(struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns);
/** `from` said that it does not lead, and who might (0 unknown). @return whether it was the target.
 */
bool dp_route_not_leader(struct dp_client *client, struct dp_leader_route *route, qr_node from,
			 qr_node leader, qr_ns now_ns);
/** The target cannot serve: to the next replica, after a while. */
void dp_route_refused(struct dp_client *client, struct dp_leader_route *route, enum qr_error why,
		      qr_ns now_ns);
/** The target can serve, but later. */
void dp_route_later(struct dp_client *client, struct dp_leader_route *route, enum qr_error why,
		    uint32_t retry_us, qr_ns now_ns);
/** The error for the user after the timeout. It is an outage unless all replicas agree. */
enum qr_error dp_route_verdict(const struct dp_client *client, const struct dp_leader_route *route);
/** The replica after the target, in a circle. */
qr_node dp_route_next_replica(const struct dp_leader_route *route);
/** The core of the target that owns the group. */
uint8_t dp_route_core(const struct dp_client *client, const struct dp_leader_route *route);

/** Start waiting for an answer, unless already waiting. */
static inline void dp_route_wait(struct dp_leader_route *route, qr_ns now_ns)
{
	if (route->timer_at == 0)
		route->timer_at = now_ns + route->rto;
}

static inline bool dp_route_is_late(const struct dp_leader_route *route, qr_ns now_ns)
{
	return route->timer_at != 0 && now_ns >= route->timer_at;
}
/** The target is reading from the archive, so another replica would only begin the same again. */
void dp_route_await_recall(struct dp_client *client, struct dp_leader_route *route,
			   uint32_t retry_us);

#endif
