/*
 * Owns the lease and the tenure of each home, and a thread that asks a control daemon to create or
 * trim the log. Without the log, which only a daemon can create, the homes are absent.
 *
 * When the log comes into use, each gateway that has groups in memory is a carrier. The carriers
 * hold the homes in turn and store those groups. No home serves until the last carrier is done.
 */
#include "control/gateway/groups/store.h"

#include "control/gateway/groups/tenure.h"
#include "control/gateway/server/security/daemon.h"
#include "control/shared/base/heap.h"

#include "dataplane/keys/keys.h"

#include <pthread.h>
#include <stdlib.h>

#define CALL_PAUSE_NS (5 * QR_SECOND)
#define CARRY_NS (10 * QR_SECOND) /* then a carrier is ignored, and gives up */
#define FRESH_NS (500 * QR_MS)
#define LOOK_NS (20 * QR_MS)
#define MOVING_NS QR_SECOND	  /* FindCoordinator waits so long for the preferred holder, */
#define VACANT_NS (5 * QR_SECOND) /* and so long for any holder */

struct kafka_store {
	struct kafka_gateway *gateway;
	qr_group log; /* its first partition; 0 while the homes are absent */
	qr_ns carry_until_ns;
	struct kafka_lease leases[KAFKA_GROUP_HOMES];
	struct kafka_tenure tenures[KAFKA_GROUP_HOMES];

	pthread_t thread;
	bool has_thread;
	qr_ns call_ns; /* the earliest time for the next call */
	uint32_t trim_home;
	qr_offset trim_before;
	atomic_bool cannot_create; /* the latest attempt has failed */

	/* shared with the other loops */
	atomic_bool is_wanted;
	atomic_bool is_absent; /* and the log is not about to appear */
	_Atomic qr_node holders[KAFKA_GROUP_HOMES];
};

/* ---- calls of a daemon ---- */

static void *create_log(void *context)
{
	struct kafka_store *store = context;

	store->cannot_create = !kafka_daemon_create_log(
		store->gateway, KAFKA_GROUPS_LOG, KAFKA_GROUP_HOMES, 0,
		store->cannot_create ? NULL : "groups that survive a restart need");
	return NULL;
}

/* If this trim fails, the one after the next checkpoint makes up for it. */
static void *trim_log(void *context)
{
	static const char path[] = "/v1/logs/" KAFKA_GROUPS_LOG "/trim?confirm=" KAFKA_GROUPS_LOG;
	const struct kafka_store *store = context;
	json_t *body = json_pack("{s:i,s:I}", "partition", (int)store->trim_home, "before_offset",
				 (json_int_t)store->trim_before);

	json_decref(kafka_daemon_call(store->gateway, path, body, KAFKA_POST_NS).json);
	json_decref(body);
	return NULL;
}

static bool may_call(struct kafka_store *store)
{
	if (store->has_thread && pthread_tryjoin_np(store->thread, NULL) == 0)
		store->has_thread = false;
	return !store->has_thread && store->gateway->now_ns >= store->call_ns;
}

static void call(struct kafka_store *store, void *(*work)(void *context))
{
	store->call_ns = store->gateway->now_ns + CALL_PAUSE_NS;
	store->has_thread = pthread_create(&store->thread, NULL, work, store) == 0;
}

static void seek_log(struct kafka_store *store)
{
	struct kafka_gateway *gateway = store->gateway;

	if (may_call(store) && gateway->brokers.unheard == 0 &&
	    (atomic_exchange(&store->is_wanted, false) || !LIST_EMPTY(&gateway->groups.active)))
		call(store, create_log);
	if (gateway->now_ns < store->call_ns && !store->cannot_create) {
		gateway->topics.lookup_ns =
			qr_earlier(gateway->topics.lookup_ns, gateway->now_ns + LOOK_NS);
	}
}

/* ---- the homes ---- */

static const struct kafka_topic *find_log(const struct kafka_gateway *gateway)
{
	return kafka_topics_find(&gateway->topics, kafka_text(KAFKA_GROUPS_LOG));
}

/** Give up all homes, and begin anew with this log. */
static void reset(struct kafka_store *store, qr_group log)
{
	qr_ns now_ns = store->gateway->now_ns;
	bool is_created = store->gateway->groups.homes[0].state == KAFKA_HOME_ABSENT;

	store->log = log;
	store->carry_until_ns = now_ns + CARRY_NS;
	store->cannot_create = false;
	for (uint32_t h = 0; h < KAFKA_GROUP_HOMES; h++) {
		struct kafka_lease *lease = &store->leases[h];

		*lease = (struct kafka_lease){.gateway = store->gateway,
					      .home = h,
					      .seen_ns = now_ns,
					      .fresh_ns = is_created ? now_ns + FRESH_NS : 0};
		dp_keys_random(&lease->member, sizeof(lease->member));
		lease->member |= 1;
		kafka_lease_cancel(lease);
		store->tenures[h].lease = lease;
		kafka_tenure_end(&store->tenures[h]);
		if (log != 0) {
			kafka_tenure_carry(&store->tenures[h]);
		} else {
			kafka_buffer_fini(&store->tenures[h].carried);
		}
		store->holders[h] = 0;
	}
}

/** Announce whether this gateway is a carrier. Returns the first live carrier, or 0. */
static qr_node find_carrier(struct kafka_store *store)
{
	struct kafka_gateway *gateway = store->gateway;
	const struct kafka_brokers *brokers = &gateway->brokers;
	bool is_carrying = store->log == 0 && !LIST_EMPTY(&gateway->groups.groups);
	bool is_late = gateway->now_ns >= store->carry_until_ns;

	for (uint32_t h = 0; h < KAFKA_GROUP_HOMES; h++) {
		if (is_late)
			kafka_buffer_fini(&store->tenures[h].carried);
		is_carrying |= store->tenures[h].carried.size_bytes != 0;
	}
	kafka_peers_carry(gateway, is_carrying);
	for (qr_nodes left = brokers->alive; left != 0 && !is_late;) {
		qr_node node = qr_nodes_take(&left);

		if (node == brokers->self ? is_carrying : brokers->probes[node].said.is_carrying)
			return node;
	}
	return 0;
}

static void turn_home(struct kafka_store *store, uint32_t home,
		      const struct quorate_partition *partition)
{
	struct kafka_gateway *gateway = store->gateway;
	struct kafka_tenure *tenure = &store->tenures[home];
	struct kafka_lease *lease = &store->leases[home];

	lease->location.group = partition->group;
	lease->location.replicas = partition->replicas;
	if (gateway->now_ns >= lease->until_ns &&
	    kafka_gateway_cannot_reach(gateway, partition->group))
		lease->is_granted = false;
	kafka_lease_turn(lease);
	kafka_tenure_turn(tenure);
	if (gateway->groups.homes[home].state == KAFKA_HOME_SERVING &&
	    (gateway->leased_ns == 0 || lease->until_ns < gateway->leased_ns))
		gateway->leased_ns = lease->until_ns;
	store->holders[home] = lease->is_granted ? gateway->brokers.self : lease->holder;
	if (tenure->unused > tenure->start && may_call(store)) {
		store->trim_home = home;
		store->trim_before = tenure->start = tenure->unused;
		call(store, trim_log);
	}
}

void kafka_store_turn(struct kafka_store *store)
{
	struct kafka_gateway *gateway = store->gateway;
	const struct kafka_topic *log = find_log(gateway);
	bool is_barred = log != NULL && log->count < KAFKA_GROUP_HOMES;
	bool is_usable = log != NULL && !is_barred;
	qr_group first = is_usable ? log->partitions[0].group : 0;
	qr_node carrier;

	gateway->leased_ns = 0;
	if (first != store->log)
		reset(store, first);
	carrier = find_carrier(store);
	for (uint32_t h = 0; h < KAFKA_GROUP_HOMES; h++) {
		if (is_usable) {
			store->leases[h].carrier = carrier;
			turn_home(store, h, &log->partitions[h]);
		} else { /* the log may exist, and then UNKNOWN_MEMBER_ID would be wrong */
			kafka_home_enter(&gateway->groups, &gateway->groups.homes[h],
					 gateway->topics.is_known ? KAFKA_HOME_ABSENT
								  : KAFKA_HOME_LOADING);
		}
	}
	if (log == NULL && gateway->topics.is_known)
		seek_log(store);
	store->is_absent = is_barred || (log == NULL && store->cannot_create);
}

void kafka_store_write(struct kafka_store *store)
{
	for (uint32_t h = 0; h < KAFKA_GROUP_HOMES; h++)
		kafka_tenure_write(&store->tenures[h]);
}

bool kafka_store_has_vacancy(const struct kafka_store *store)
{
	for (uint32_t h = 0; store != NULL && store->log != 0 && h < KAFKA_GROUP_HOMES; h++) {
		const struct kafka_gateway *gateway = store->gateway;
		const struct kafka_lease *lease = &store->leases[h];
		bool has_died = !qr_nodes_has(gateway->brokers.alive, lease->holder) &&
				gateway->now_ns < gateway->brokers.changed_ns + VACANT_NS;

		if (gateway->groups.homes[h].state != KAFKA_HOME_SERVING &&
		    (lease->holder == 0 || has_died) &&
		    !kafka_gateway_cannot_reach(gateway, lease->location.group))
			return true;
	}
	return false;
}

bool kafka_store_locate(struct kafka_request *request, struct qr_span group, qr_node *ret_node)
{
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_store *store = gateway->loops->store;
	uint32_t home = kafka_home_index(group);
	const struct quorate_partition *partition =
		kafka_topic_partition(find_log(gateway), (int32_t)home);

	if (store != NULL)
		store->is_wanted = partition == NULL;
	if (store == NULL || store->is_absent) {
		*ret_node = kafka_brokers_coordinator(&gateway->brokers, group);
		return true;
	}
	*ret_node = store->holders[home];
	/* A holder that fails its probes for longer than a lease lasts is behind a firewall. */
	if (!qr_nodes_has(gateway->brokers.alive, *ret_node) &&
	    (!qr_nodes_has(gateway->brokers.known, *ret_node) ||
	     kafka_request_may_wait(request, 2 * MOVING_NS)))
		*ret_node = 0;
	if (*ret_node == kafka_lease_preferred(&gateway->brokers, home) ||
	    kafka_gateway_cannot_reach(gateway, partition != NULL ? partition->group : 0))
		return true;
	kafka_gateway_wake_at(gateway, gateway->now_ns + LOOK_NS);
	return !kafka_request_may_wait(request, *ret_node != 0 ? MOVING_NS : VACANT_NS);
}

struct kafka_store *kafka_store_create(struct kafka_gateway *gateway)
{
	struct kafka_store *store = ctl_heap_take(1, sizeof(*store));

	store->gateway = gateway;
	reset(store, 0);
	return store;
}

void kafka_store_destroy(struct kafka_store *store)
{
	if (store == NULL)
		return;
	if (store->has_thread)
		(void)pthread_join(store->thread, NULL);
	reset(store, 0);
	free(store);
}
