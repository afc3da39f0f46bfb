/*
 * What Quorate's own programs ask of a client, beyond the public interface.
 */
#ifndef DP_CLIENT_INTERNAL_CLIENT_H
#define DP_CLIENT_INTERNAL_CLIENT_H

#include "consensus/wire/client.h"
#include "dataplane/client/quorate.h"
#include "dataplane/host/reason.h"

struct dp_identity;

/** How much a round has to find out. Each value includes the ones before it. */
enum dp_depth {
	DP_DEPTH_FIRST,	   /* the description of the first node that answers */
	DP_DEPTH_MAJORITY, /* the newest one of a majority, unless the client has it already */
	DP_DEPTH_LEADERS,  /* that one in any case, because its leaders may have changed */
	DP_DEPTH_ALL,	   /* the newest one of all nodes that answer promptly */
};

/** The search for a log in the cluster's description. It owns nothing, and needs no cancelling. */
struct dp_lookup_state {
	uint64_t round; /* the first description that is new enough; 0: none was requested yet */
	uint64_t seen;	/* the description that was searched last */
	qr_ns until_ns;
	enum dp_depth depth; /* of that round */
	bool is_renewed;     /* by dp_lookup_renew */
};

/** The cluster as it was last described. The arrays are borrowed until the client's next turn. */
struct dp_cluster_view {
	uint64_t edition;   /* rises whenever the partitions are replaced */
	qr_nodes witnesses; /* the nodes that answered in the last successful round */
	const struct quorate_partition *partitions;
	size_t partition_count;
	const struct quorate_node *nodes;
	size_t node_count;
};

struct dp_cluster_view dp_admin_view(const struct quorate_client *client);
/** The policy of a group's log, as it was last described. All zeros for an unknown group. */
struct wire_policy dp_lookup_policy(const struct quorate_client *client, qr_group group);
/** Fetch a new description. Zero `lookup`, and call again after each turn while this is AGAIN. */
int dp_lookup_all(struct quorate_client *client, struct dp_lookup_state *lookup,
		  enum dp_depth depth);
/** The state machine that takes the client's single questions (protocol.h). */
struct dp_client *dp_admin_machine(const struct quorate_client *client);
qr_ns dp_admin_timeout_ns(const struct quorate_client *client);

/** Like quorate_tail_async, but also ask the leader to put off trims for a moment. */
int dp_admin_lease_start(struct quorate_client *client, const char *log, uint32_t partition,
			 struct quorate_query **ret_query);
/** No trim or deletion takes effect before this time of CLOCK_MONOTONIC. 0: there is no lease. */
qr_ns dp_admin_start_leased_until(const struct quorate_query *query);

/** Create a client that is not interruptible, and start to connect. Errors set quorate_reason. */
int dp_connect_start(const struct quorate_options *options, const struct dp_identity *identity,
		     struct quorate_client **ret_client);
/** quorate_connect with an identity (credentials.h), which is read until return. */
int dp_admin_connect(const struct quorate_options *options, const struct dp_identity *identity,
		     struct quorate_client **ret_client);

/**
 * After TIMED_OUT or NO_QUORUM: what keeps the answers away, and the next step.
 * @return borrowed until this thread's next call of the library; NULL: the cause is not known.
 */
const char *dp_admin_outage(const struct quorate_client *client, int error);
/** The cause that belongs to quorate_reason. */
enum dp_cause dp_admin_cause(void);
/** Set that cause, after the reason was written. Returns `error`. */
int dp_because(enum dp_cause cause, int error);

/**
 * What delays a producer or a consumer that is still trying: an enum quorate_error, or QUORATE_OK.
 * Every call that polls or waits reports it after each turn.
 */
typedef void (*dp_trouble_fn)(void *context, int error);

/** Report this client's trouble to `on_trouble`. */
void dp_admin_watch(struct quorate_client *client, dp_trouble_fn on_trouble, void *context);

/** @return QUORATE_AGAIN while the caller has to wait; anything else ends the wait. */
typedef int (*dp_check_fn)(void *context);
/**
 * Poll until `check` returns a result. It runs first, and after every turn.
 * @param timeout_ms  0: only check, and do not poll; -1: no limit.
 * @return that result; AGAIN after the timeout; INTERRUPTED after a signal; IO. The last two set
 *         quorate_reason.
 */
int dp_wait(struct quorate_client *client, int timeout_ms, dp_check_fn check, void *context);

#endif
