/*
 * The public interface: connecting and closing. Owns the memory of a client.
 *
 * The state machine makes all decisions; this layer only waits and translates names.
 * Nothing outlives the process: a crash loses the records that were not acknowledged, and no more.
 */
#include "dataplane/client/quorate.h"

#include "dataplane/client/core/client.h"
#include "dataplane/client/core/discovery.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#define TIMEOUT_DEFAULT_MS 30000u

struct qr_arena quorate_arena(const struct qr_arena *measured)
{
	size_t size_bytes = (measured->used_bytes + 63) & ~(size_t)63;
	struct qr_arena arena;

	qr_arena_init(&arena, aligned_alloc(64, size_bytes), size_bytes);
	return arena;
}

static enum qr_error create_access(struct quorate_client *client,
				   const struct quorate_options *options,
				   const struct dp_identity *identity, uint32_t incarnation)
{
	char *api = dp_credentials_default_api(options->endpoints);
	struct dp_identity own = *identity;
	const struct dp_access_config config = {
		.identity = &own,
		.cluster = options->cluster,
		.incarnation = incarnation,
		.nodes = client->udp.seeds,
		.node_count = client->udp.seed_count,
		.timeout_ns = client->timeout_ns,
	};
	enum qr_error error;

	if (own.default_api == NULL)
		own.default_api = api;
	error = api != NULL ? dp_access_create(&config, &client->udp.access) : QR_NO_MEMORY;
	free(api);
	return error;
}

static enum qr_error create_machine(struct quorate_client *client,
				    const struct quorate_options *options,
				    const struct dp_identity *identity)
{
	struct dp_client_config config = dp_client_config_default();
	struct qr_arena arena;
	enum qr_error error;

	config.cluster = wire_cluster_id(options->cluster);
	config.datagram_max = client->udp.datagram_max;
	config.seed_count = dp_first_set(client->udp.seed_count, 0, 1); /* names may be pending */
	if (getentropy(&config.random_seed, sizeof(config.random_seed)) != 0 ||
	    getentropy(&config.incarnation, sizeof(config.incarnation)) != 0)
		return QR_IO;
	error = create_access(client, options, identity, config.incarnation);
	if (error != QR_OK)
		return error;
	qr_arena_init(&arena, NULL, 0);
	(void)dp_client_create(&arena, &config, 0);
	arena = quorate_arena(&arena);
	if (arena.base == NULL)
		return QR_NO_MEMORY;
	client->machine = dp_client_create(&arena, &config, dp_time_now());
	client->udp.client = client->machine;
	dp_client_set_locator(client->machine, dp_metadata_locate, client);
	dp_client_set_channels(client->machine, dp_access_channels(client->udp.access));
	return QR_OK;
}

/** Not the socket itself: a refused datagram raises POLLERR there, which ends some event loops. */
static enum qr_error open_event_fd(struct quorate_client *client)
{
	struct epoll_event event = {.events = EPOLLIN};

	client->event_fd = epoll_create1(EPOLL_CLOEXEC);
	if (client->event_fd < 0 ||
	    (client->udp.fd >= 0 &&
	     epoll_ctl(client->event_fd, EPOLL_CTL_ADD, client->udp.fd, &event) != 0))
		return QR_IO;
	return QR_OK;
}

static bool options_are_sound(const struct quorate_options *options)
{
	return (options->endpoints == NULL || options->cluster != NULL) &&
	       (options->datagram_bytes == 0 || (options->datagram_bytes >= WIRE_DATAGRAM_MIN &&
						 options->datagram_bytes <= WIRE_DATAGRAM_MAX));
}

static bool transport_is_sound(const struct quorate_transport *transport)
{
	return transport->size >= sizeof(*transport) && transport->send != NULL &&
	       transport->receive != NULL && transport->datagram_bytes >= WIRE_DATAGRAM_MIN &&
	       transport->datagram_bytes <= WIRE_DATAGRAM_MAX &&
	       (!transport->has_fd || transport->fd >= 0);
}

static void stop_connecting(void *context)
{
	struct quorate_client *client = context;

	dp_task_detach(client, &client->connecting);
}

/** The user may not know which cluster was found, so a failure names it. */
static void explain_choice(const struct quorate_client *client, int error)
{
	struct dp_reason cause;

	if (error == QUORATE_OK || error == QUORATE_AGAIN || client->chosen_by == NULL)
		return;
	cause = *quorate_own_reason();
	(void)DP_REFUSE(QR_OK, "%s (cluster '%s', chosen by %s)", cause.text, client->cluster,
			client->chosen_by);
	quorate_own_reason()->cause = cause.cause;
}

static void serve_connecting(void *context)
{
	struct quorate_client *client = context;
	int error = QUORATE_CONFIG;

	if (dp_endpoints_are_unknown(client->udp.endpoints)) {
		(void)dp_endpoints_explain(client->udp.endpoints, quorate_own_reason());
	} else {
		error = dp_lookup_all(client, &client->first_lookup, DP_DEPTH_FIRST);
	}
	explain_choice(client, error);
	dp_outcome_set(&client->connected, error);
	if (client->connected.error != QUORATE_AGAIN)
		stop_connecting(client);
}

static int open_client(struct quorate_client *client, const struct quorate_options *options,
		       const struct dp_identity *identity)
{
	uint32_t wanted_bytes = dp_first_set(options->datagram_bytes, 0, DP_CLIENT_DATAGRAM_MAX);
	uint32_t carried_bytes =
		dp_first_set(client->udp.transport.datagram_bytes, 0, wanted_bytes);
	enum qr_error error = dp_udp_resolve(&client->udp, options->endpoints);

	if (error == QR_CONFIG) {
		return DP_REFUSE(QR_CONFIG,
				 "endpoints: expected 1 to 16 of HOST:PORT, separated by commas");
	}
	client->cluster = strdup(options->cluster);
	if (client->cluster == NULL)
		error = QR_NO_MEMORY;
	if (error == QR_OK) {
		error = dp_udp_open(&client->udp,
				    (uint32_t)qr_earlier(wanted_bytes, carried_bytes));
	}
	if (error == QR_OK)
		error = open_event_fd(client);
	if (error == QR_OK)
		error = create_machine(client, options, identity);
	return dp_explain((int)error);
}

static int discover_and_open(struct quorate_client *client, struct quorate_options options,
			     const struct dp_identity *identity)
{
	struct dp_discovery found;
	int error = (int)dp_discovery_init(&found, options.cluster, identity, client->timeout_ns,
					   quorate_own_reason());

	if (error == QUORATE_OK) {
		options.endpoints = found.endpoints;
		options.cluster = found.cluster;
		client->chosen_by = strdup(found.chosen_by);
		error = open_client(client, &options, &found.identity);
	}
	dp_discovery_fini(&found);
	return error;
}

int dp_connect_through(const struct quorate_options *options, const struct dp_identity *identity,
		       const struct quorate_transport *transport,
		       struct quorate_client **ret_client)
{
	struct quorate_client *client;
	uint32_t timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : TIMEOUT_DEFAULT_MS;
	int error;

	if (!options_are_sound(options)) {
		return DP_REFUSE(QR_CONFIG, "endpoints need a cluster's name, and datagram_bytes "
					    "is from 1280 to 65507");
	}
	if (transport != NULL && !transport_is_sound(transport)) {
		return DP_REFUSE(QR_CONFIG,
				 "a transport needs size, send, receive, datagram_bytes from 1280 "
				 "to 65507, and an open fd if has_fd is set");
	}
	client = calloc(1, sizeof(*client));
	if (client == NULL) {
		(void)dp_explain(QUORATE_NO_MEMORY);
		return QUORATE_NO_MEMORY;
	}
	if (transport != NULL)
		client->udp.transport = *transport;
	client->udp.fd = -1;
	client->event_fd = client->background.bell = -1;
	client->process = getpid();
	client->timeout_ns = (qr_ns)timeout_ms * 1000000u;

	error = options->endpoints != NULL ? open_client(client, options, identity)
					   : discover_and_open(client, *options, identity);
	if (error != QUORATE_OK) {
		quorate_close(client);
		return error;
	}
	client->connecting = (struct dp_task){
		.serve = serve_connecting, .close = stop_connecting, .context = client};
	dp_task_attach(client, &client->connecting);
	serve_connecting(client);
	*ret_client = client;
	return QUORATE_OK;
}

int dp_connect_start(const struct quorate_options *options, const struct dp_identity *identity,
		     struct quorate_client **ret_client)
{
	return dp_connect_through(options, identity, NULL, ret_client);
}

int quorate_connect_wait(struct quorate_client *client, int timeout_ms)
{
	return dp_wait(client, timeout_ms, dp_outcome_check, &client->connected);
}

int dp_connect_finish(struct quorate_client *client, struct quorate_client **ret_client)
{
	int error = dp_block(client, dp_outcome_check, &client->connected);

	if (error != QUORATE_OK) {
		quorate_close(client);
		return error;
	}
	*ret_client = client;
	return QUORATE_OK;
}

int dp_admin_connect(const struct quorate_options *options, const struct dp_identity *identity,
		     struct quorate_client **ret_client)
{
	struct quorate_client *client = NULL;
	int error = dp_connect_start(options, identity, &client);

	return client != NULL ? dp_connect_finish(client, ret_client) : error;
}

int quorate_connect(const struct quorate_options *options, struct quorate_client **ret_client)
{
	return dp_admin_connect(options != NULL ? options : &(struct quorate_options){0},
				&(struct dp_identity){0}, ret_client);
}

const char *quorate_cluster_name(const struct quorate_client *client)
{
	return client->cluster;
}

struct dp_client *dp_admin_machine(const struct quorate_client *client)
{
	return client->machine;
}

void quorate_close(struct quorate_client *client)
{
	if (client == NULL)
		return;
	while (client->first_task != NULL)
		client->first_task->close(client->first_task->context);
	while (!LIST_EMPTY(&client->producers))
		quorate_producer_close(LIST_FIRST(&client->producers));
	while (!LIST_EMPTY(&client->readers))
		quorate_reader_close(LIST_FIRST(&client->readers));
	if (client->event_fd >= 0)
		(void)close(client->event_fd);
	if (client->background.bell >= 0)
		(void)close(client->background.bell);
	dp_udp_close(&client->udp);
	dp_access_destroy(client->udp.access);
	free(client->machine); /* the arena's memory begins with it */
	free(client->cluster);
	free(client->chosen_by);
	free(client->partitions);
	free(client->metadata.by_name);
	free(client->metadata.partitions);
	free(client->metadata.policies);
	free(client->metadata.next_policies);
	free(client);
}
