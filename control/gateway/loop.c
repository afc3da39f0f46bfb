/*
 * An event loop. The first owns the listening socket, and deals the connections to all in turn.
 *
 * The connections of all loops share a budget of memory. Beyond it, no new ones are accepted, and
 * each loop that has more than an equal share closes the connections that hold the most. Records
 * that are read ahead have a budget of their own, at which reading slows down instead.
 */
#include "control/gateway/loop.h"

#include "control/gateway/groups/consumers.h"
#include "control/gateway/groups/store.h"
#include "control/gateway/groups/upkeep.h"
#include "control/gateway/handlers/sender.h"
#include "control/gateway/server/prefetch.h"
#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include "dataplane/config/hosts.h"
#include "dataplane/host/listener.h"
#include "dataplane/keys/keys.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define EVENTS_MAX 256
#define TICK_NS (100 * QR_MS)
#define SWEEP_NS (500 * QR_MS)
#define FETCHED_BYTES                                                                              \
	(KAFKA_BUDGET_BYTES / 2) /* so unsent responses cannot fill the other budget */

static void accept_connections(struct kafka_gateway *gateway, struct kafka_watch *watch,
			       uint32_t events)
{
	(void)events;
	for (unsigned i = 0; i < EVENTS_MAX; i++) {
		union qr_socket_address address = {0};
		socklen_t size_bytes = sizeof(address);
		int fd =
			accept4(watch->fd, &address.any, &size_bytes, SOCK_NONBLOCK | SOCK_CLOEXEC);
		struct wire_address from;

		if (fd < 0 && (errno == EMFILE || errno == ENFILE)) {
			ctl_complain("no descriptor is left for a connection: raise LimitNOFILE");
			kafka_gateway_watch(gateway, watch, 0); /* until the next tick */
		}
		if (fd < 0)
			return;
		qr_address_from_socket(&address, &from.ip, &from.port);
		kafka_connection_create(
			&gateway->loops[gateway->accepted_count++ % gateway->loop_count], fd,
			from.ip, ctl_tls_files_certificate(gateway->policy.tls));
	}
}

static enum qr_error listen_at(struct kafka_gateway *gateway, struct wire_address at)
{
	int fd = dp_listener_open(at.ip, at.port, SOCK_NONBLOCK);
	char text[QR_ADDRESS_BYTES];
	const int on = 1;

	gateway->listener.fd = fd;
	/* Connections inherit the option. */
	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0) {
		int cause = errno;

		ctl_complain("cannot listen at %s: %s; check 'kafka' in the node's section",
			     qr_address_print(at.ip, at.port, text), strerrordesc_np(cause));
		return cause == EADDRINUSE ? QR_PORT_TAKEN : QR_IO;
	}
	kafka_gateway_watch(gateway, &gateway->listener, EPOLLIN);
	return QR_OK;
}

enum qr_error kafka_loop_init(struct kafka_gateway *gateway, qr_node node)
{
	struct wire_address address = dp_config_node(gateway->config, node)->kafka;
	struct epoll_event event = {.events = EPOLLIN}; /* without a watch: every turn polls */
	enum qr_error error;

	gateway->machine = dp_admin_machine(gateway->client);
	gateway->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	gateway->listener = (struct kafka_watch){.fd = -1, .on_event = accept_connections};
	gateway->workers = (struct kafka_watch){.fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
						.on_event = kafka_workers_hear};
	gateway->now_ns = ctl_clock_now();
	gateway->topics.cluster = wire_cluster_id(gateway->config->cluster);
	gateway->topics.health = &gateway->loops->poller.health;
	TAILQ_INIT(&gateway->connections);
	TAILQ_INIT(&gateway->busy);
	TAILQ_INIT(&gateway->line);
	TAILQ_INIT(&gateway->prefetches.unasked);
	dp_pool_init(&gateway->prefetches.pool, FETCHED_BYTES);
	TAILQ_INIT(&gateway->sessions.all);
	gateway->sessions.answered_ns = gateway->now_ns;
	if (gateway->workers.fd < 0 ||
	    epoll_ctl(gateway->epoll_fd, EPOLL_CTL_ADD, quorate_fd(gateway->client), &event) != 0) {
		ctl_complain("cannot set up the event loop: %s", strerrordesc_np(errno));
		return QR_IO;
	}
	kafka_gateway_watch(gateway, &gateway->workers, EPOLLIN);
	error = kafka_peers_init(gateway, node);
	if (error != QR_OK || !kafka_gateway_is_first(gateway))
		return error;
	gateway->groups.brokers = &gateway->brokers;
	gateway->groups.resize = ctl_heap_resize;
	gateway->groups.release = free;
	gateway->groups.find_topic = kafka_consumers_find_topic;
	dp_keys_random(&gateway->groups.prng, sizeof(gateway->groups.prng));
	gateway->store = kafka_store_create(gateway);
	if (gateway->policy.is_behind_nat)
		address.ip = dp_hosts_wildcard(gateway->config, address.ip);
	return listen_at(gateway, address);
}

void kafka_loop_fini(struct kafka_gateway *gateway)
{
	struct kafka_connection *connection;

	QR_ASSERT(gateway->is_stopped);
	kafka_connections_adopt(gateway);
	TAILQ_FOREACH (connection, &gateway->connections, link)
		kafka_connection_close(connection, NULL); /* all workers give up together */
	while (!TAILQ_EMPTY(&gateway->connections))
		kafka_connection_destroy(TAILQ_FIRST(&gateway->connections));
	QR_ASSERT(TAILQ_EMPTY(&gateway->busy));
	QR_ASSERT(gateway->worker_count == 0);
	kafka_sessions_fini(gateway);
	kafka_senders_fini(gateway);
	kafka_store_destroy(gateway->store);
	quorate_close(gateway->client);
	kafka_node_cache_fini(gateway);
	kafka_upkeep_fini(gateway);
	kafka_coordinator_fini(&gateway->groups);
	kafka_peers_fini(&gateway->peers);
	kafka_pool_fini(&gateway->topics.pool);
	kafka_aliases_fini(&gateway->names.known);
	free(gateway->poller.health.partitions);
	free(gateway->scratch);
	(void)close(gateway->listener.fd);
	(void)close(gateway->workers.fd);
	(void)close(gateway->epoll_fd);
}

/** What a loop may use of a budget: an equal share, or all that the other loops leave. */
static size_t share_of(const struct kafka_gateway *gateway, size_t budget_bytes,
		       size_t others_bytes)
{
	QR_ASSERT(gateway->loop_count != 0);
	return budget_bytes -
	       qr_earlier(others_bytes, budget_bytes - budget_bytes / gateway->loop_count);
}

static void close_largest(struct kafka_gateway *gateway, size_t limit_bytes)
{
	size_t total_bytes = gateway->connection_bytes;
	struct kafka_connection *connection;

	for (size_t above = total_bytes; total_bytes > limit_bytes && above != 0; above /= 2) {
		TAILQ_FOREACH (connection, &gateway->connections, link) {
			if (total_bytes > limit_bytes && connection->size_bytes <= above &&
			    connection->size_bytes > above / 2) {
				total_bytes -= connection->size_bytes;
				kafka_connection_close(connection, "the gateway's limit of memory");
			}
		}
	}
}

static void tick_connections(struct kafka_gateway *gateway)
{
	struct dp_prefetch_pool *pool = &gateway->prefetches.pool;
	struct kafka_connection *connection;
	size_t connection_bytes = 0; /* these two: of the other loops */
	size_t fetched_bytes = 0;

	if (gateway->now_ns >= gateway->sweep_ns || dp_pool_is_full(pool)) {
		gateway->sweep_ns = gateway->now_ns + SWEEP_NS;
		TAILQ_FOREACH (connection, &gateway->connections, link)
			kafka_connection_tick(connection);
	}
	gateway->figures.buffered_bytes = gateway->connection_bytes + pool->held_bytes;
	gateway->fetched_bytes = pool->held_bytes + pool->unsent_bytes;
	for (uint32_t l = 0; l < gateway->loop_count; l++) {
		if (&gateway->loops[l] != gateway) {
			connection_bytes += gateway->loops[l].connection_bytes;
			fetched_bytes += gateway->loops[l].fetched_bytes;
		}
	}
	pool->budget_bytes = share_of(gateway, FETCHED_BYTES, fetched_bytes);
	if (kafka_gateway_is_first(gateway)) {
		bool has_room = gateway->connection_bytes + connection_bytes <= KAFKA_BUDGET_BYTES;

		kafka_gateway_watch(gateway, &gateway->listener, has_room ? EPOLLIN : 0);
	}
	close_largest(gateway, share_of(gateway, KAFKA_BUDGET_BYTES, connection_bytes));
}

static void tick(struct kafka_gateway *gateway)
{
	gateway->tick_ns = gateway->now_ns + TICK_NS;
	tick_connections(gateway);
	kafka_node_cache_tick(gateway);
	kafka_senders_tick(gateway);
	gateway->figures.producers = gateway->sender_count;
	if (kafka_gateway_is_first(gateway)) {
		kafka_status_poller_tick(&gateway->poller, gateway->client, gateway->config);
		kafka_peers_tick(gateway);
		kafka_daemon_note_nodes(gateway);
		kafka_classic_tick(&gateway->groups);
	}
}

/** Let the waiting Produce requests continue in the order of their arrival. */
static void advance_line(struct kafka_gateway *gateway)
{
	for (struct kafka_request *first; (first = TAILQ_FIRST(&gateway->line)) != NULL;) {
		kafka_request_advance(first);
		if (first->is_in_line)
			return;
	}
}

static int wait_ms(const struct kafka_gateway *gateway)
{
	qr_ns due_ns = qr_earlier(gateway->wake_ns, gateway->tick_ns);
	int own_ms =
		ctl_clock_poll_ms(ctl_clock_now(), kafka_connections_deadline(gateway, due_ns));
	int client_ms = quorate_next_timeout(gateway->client);

	return client_ms >= 0 && client_ms < own_ms ? client_ms : own_ms;
}

enum qr_error kafka_loop_turn(struct kafka_gateway *gateway)
{
	struct epoll_event events[EVENTS_MAX];
	int count = epoll_wait(gateway->epoll_fd, events, EVENTS_MAX, wait_ms(gateway));
	uint32_t offline_count = gateway->topics.health->offline_count;
	struct kafka_connection *next;

	gateway->now_ns = ctl_clock_now();
	gateway->wake_ns = UINT64_MAX;
	kafka_coordinator_begin(&gateway->groups, gateway->now_ns);
	kafka_peers_follow(gateway);
	for (int e = 0; e < count; e++) { /* an event frees nothing but its own watch */
		struct kafka_watch *watch = events[e].data.ptr;

		if (watch != NULL)
			watch->on_event(gateway, watch, events[e].events);
	}
	kafka_connections_adopt(gateway);
	if (quorate_poll(gateway->client, 0) != QUORATE_OK)
		return QR_IO;
	dp_pool_serve(&gateway->prefetches.pool, gateway->client, ctl_clock_now());
	if (kafka_topics_follow(&gateway->topics, gateway->client, gateway->now_ns) != QR_OK)
		return QR_DENIED;
	kafka_names_follow(gateway);
	if (kafka_gateway_is_first(gateway)) {
		kafka_sessions_turn(gateway);
		kafka_store_turn(gateway->store);
		kafka_upkeep_turn(gateway);
	}
	if (gateway->now_ns >= gateway->tick_ns)
		tick(gateway);
	kafka_connections_wake(gateway, gateway->brokers.is_withdrawn ||
						offline_count != gateway->offline_count);
	gateway->offline_count = offline_count;
	advance_line(gateway);
	for (struct kafka_connection *busy = TAILQ_FIRST(&gateway->busy); busy != NULL;
	     busy = next) {
		next = TAILQ_NEXT(busy, busy_link);
		kafka_connection_advance(busy);
	}
	kafka_prefetches_ask(gateway);
	if (kafka_gateway_is_first(gateway))
		kafka_store_write(gateway->store);
	kafka_gateway_wake_at(gateway, gateway->groups.wake_ns);
	kafka_gateway_wake_at(gateway, dp_pool_deadline(&gateway->prefetches.pool));
	return QR_OK;
}
