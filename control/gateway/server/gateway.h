/*
 * The Kafka gateway: event loops between TCP connections and the cluster. Its durable state is in
 * the cluster, so a crash loses only connections.
 *
 * Each loop is a thread with its own struct kafka_gateway and its own client of the cluster, so to
 * a producer another loop is like another gateway. The first loop also accepts the connections,
 * probes the other gateways, sends the report, and has all groups. Loops share only the sessions,
 * the peers, the partitions' health, the mapping of the node's cache and the atomic members.
 */
#ifndef CTL_KAFKA_SERVER_GATEWAY_H
#define CTL_KAFKA_SERVER_GATEWAY_H

#include "control/gateway/cluster/status_poller.h"
#include "control/gateway/cluster/topics.h"
#include "control/gateway/server/names.h"
#include "control/gateway/server/node_cache.h"
#include "control/gateway/server/peers.h"
#include "control/gateway/server/security/sessions.h"
#include "control/shared/base/gateway_figures.h"
#include "control/shared/kafka/coordinator/classic.h"
#include "control/shared/tls/files.h"

#include "consensus/base/assert.h"
#include "dataplane/client/internal/batches.h"
#include "dataplane/host/clock.h"

#include <stdatomic.h>
#include <sys/queue.h>

#define KAFKA_TIMEOUT_MS 10000		       /* of the gateway's client */
#define KAFKA_BUDGET_BYTES ((size_t)512 << 20) /* for the connections of all loops */
#define KAFKA_WHEEL_MS 1024u		       /* longer than any connection sleeps */

/** What the prefetches of a loop share (prefetch.h). */
struct kafka_prefetches {
	struct dp_prefetch_pool pool;
	TAILQ_HEAD(, kafka_source) unasked; /* sources whose questions wait for room */
	uint32_t question_count;
};

/** How the gateway admits clients. Workers may read `ca`. */
struct kafka_policy {
	bool is_secured; /* clients must authenticate. Only then has the gateway's client the key */
	bool is_insecure;	   /* other machines may authenticate without TLS */
	bool is_behind_nat;	   /* see nat.c */
	const char *ca;		   /* the file that vouches for other machines' daemons; or NULL */
	struct ctl_tls_files *tls; /* NULL: no TLS */
};

struct kafka_gateway {
	struct kafka_gateway *loops; /* all of the process, with this one */
	uint32_t loop_count;
	const struct dp_config *config;
	struct kafka_policy policy;
	bool creates_topics;	  /* when a client asks for one that does not exist */
	bool is_strict;		  /* even clients with read_uncommitted get no undecided records */
	qr_ns transaction_max_ns; /* as Kafka's transaction.max.timeout.ms */
	struct quorate_client *client;

	struct dp_client *machine; /* the client's, for single questions */
	int epoll_fd;
	struct kafka_watch listener;
	uint32_t accepted_count;
	qr_ns now_ns;
	qr_ns wake_ns; /* the earliest time at which a waiting request wants another look */
	qr_ns tick_ns;
	qr_ns crowded_ns; /* the last turn in which a connection used up its portion */
	qr_ns leased_ns;  /* when the first lease of a serving home ends; 0: no home serves */
	struct kafka_watch workers; /* an eventfd, by which other threads wake the loop */
	uint32_t worker_count;
	atomic_bool is_stopped; /* workers should give up */

	TAILQ_HEAD(, kafka_connection) connections;
	TAILQ_HEAD(, kafka_connection) busy; /* those that every turn advances */
	TAILQ_HEAD(, kafka_request) line;    /* wait while the senders are crowded */
	LIST_HEAD(, kafka_connection) wheel[KAFKA_WHEEL_MS]; /* sleepers, by their millisecond */
	uint64_t wheel_ms;	/* the sleepers up to this time have been woken */
	uint32_t offline_count; /* of partitions, as the sleepers know it */
	qr_ns sweep_ns;		/* when all connections are checked next */
	atomic_size_t connection_bytes;
	atomic_size_t fetched_bytes; /* read ahead, or in unsent responses */
	struct kafka_prefetches prefetches;
	struct kafka_node_cache node_cache;
	struct kafka_connection *_Atomic arrivals; /* a stack of those that are moving here */
	struct kafka_topics topics;
	struct kafka_status_poller poller; /* only the first loop's is used */
	struct kafka_names names;
	struct kafka_peers peers;
	struct kafka_brokers brokers;
	struct kafka_coordinator groups;    /* only the first loop's are used */
	struct kafka_store *store;	    /* of those groups; NULL in the other loops */
	struct kafka_sessions sessions;	    /* only the first loop's are used */
	struct ctl_gateway_figures figures; /* the report has the sums of all loops */
	uint8_t *scratch;		    /* for dp_kafka_records_open */
	size_t scan_bytes;		    /* the room for records of all searches by timestamp */

	struct kafka_senders *senders; /* NULL before the first batch */
	uint32_t sender_count;
	struct kafka_upkeep *upkeep; /* only the first loop has one */
};

/** Change the epoll events for which a descriptor is watched. */
void kafka_gateway_watch(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events);

/** True if this turn has taken long. The caller then pauses its work, and the next turn is due. */
bool kafka_gateway_must_yield(struct kafka_gateway *gateway);

/** True if a request with this isolation level gets the records of undecided transactions. */
bool kafka_gateway_serves_undecided(const struct kafka_gateway *gateway, int8_t isolation_level);

static inline bool kafka_gateway_is_first(const struct kafka_gateway *gateway)
{
	return gateway == gateway->loops;
}

/** True if waiting for the partition is useless: it is offline, or the gateway is cut off. */
static inline bool kafka_gateway_cannot_reach(const struct kafka_gateway *gateway, qr_group group)
{
	return (gateway->brokers.is_withdrawn && !gateway->brokers.is_stopping &&
		kafka_health_of(gateway->topics.health, group).leader == 0) ||
	       kafka_topics_is_offline(&gateway->topics, group);
}

static inline void kafka_gateway_wake_at(struct kafka_gateway *gateway, qr_ns time_ns)
{
	gateway->wake_ns = qr_earlier(gateway->wake_ns, time_ns);
}

#endif
