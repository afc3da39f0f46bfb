/* Owns the socket, the machine and the channels of a client inside a node's process. */
#include "dataplane/client/internal/node_client.h"

#include "dataplane/client/net/udp.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define LINE_BYTES 64u /* the alignment of an arena */

struct dp_node_client {
	struct dp_udp udp;
	struct dp_channels *channels;
	uint8_t memory[]; /* of the machine and the channels; most of it stays untouched */
};

static void carve(struct dp_node_client *client, const char *cluster, struct qr_arena *arena)
{
	struct dp_client_config machine = dp_client_config_default();
	struct dp_channels_config channels = {.places = DP_CHANNELS_PLACES_ALL};

	dp_keys_random(&machine.random_seed, sizeof(machine.random_seed));
	dp_keys_random(&machine.incarnation, sizeof(machine.incarnation));
	dp_keys_random(&channels.entropy, sizeof(channels.entropy));
	channels.cluster = machine.cluster = wire_cluster_id(cluster);
	channels.incarnation = machine.incarnation;
	client->udp.client = dp_client_create(arena, &machine, dp_time_now());
	client->channels = dp_channels_create(arena, &channels);
	seal_wipe(&channels, sizeof(channels));
}

enum qr_error dp_node_client_create(const char *cluster, struct dp_node_client **ret_client)
{
	struct dp_node_client *client;
	struct qr_arena arena = {0};
	enum qr_error error;

	carve(&(struct dp_node_client){0}, cluster, &arena);
	client = calloc(1, sizeof(*client) + arena.used_bytes + LINE_BYTES);
	if (client == NULL)
		return QR_NO_MEMORY;
	qr_arena_init(&arena, client->memory + (-(uintptr_t)client->memory % LINE_BYTES),
		      arena.used_bytes);
	arena.fresh = true;
	client->udp.fd = -1;
	client->udp.side = DP_SIDE_INSIDE;
	carve(client, cluster, &arena);
	dp_client_set_channels(client->udp.client, client->channels);
	error = dp_udp_open(&client->udp, dp_client_config_default().datagram_max);
	if (error == QR_OK) {
		*ret_client = client;
	} else {
		dp_node_client_destroy(client);
	}
	return error;
}

void dp_node_client_destroy(struct dp_node_client *client)
{
	if (client == NULL)
		return;
	dp_channels_set_pass(client->channels, NULL, 0);
	dp_udp_close(&client->udp);
	free(client);
}

struct dp_client *dp_node_client_machine(const struct dp_node_client *client)
{
	return client->udp.client;
}

void dp_node_client_allow_open(struct dp_node_client *client, bool is_allowed)
{
	dp_channels_allow_open(client->channels, is_allowed);
}

bool dp_node_client_needs_pass(struct dp_node_client *client)
{
	return dp_channels_take_hint(client->channels) != DP_HINT_NONE;
}

void dp_node_client_set_pass(struct dp_node_client *client, const struct seal_pass *pass,
			     qr_ns now_ns)
{
	dp_channels_set_pass(client->channels, pass, now_ns);
}

void dp_node_client_receive(struct dp_node_client *client)
{
	(void)!dp_udp_turn(&client->udp, 0); /* it fails only if the socket was closed */
}

qr_ns dp_node_client_flush(struct dp_node_client *client, int *ret_fd)
{
	dp_udp_flush(&client->udp);
	*ret_fd = client->udp.fd;
	return dp_udp_deadline(&client->udp);
}
