/*
 * Sends ApiVersions to each gateway, which answers that without credentials and without TLS.
 */
#include "control/shared/cluster/gateways.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"

#include <poll.h>
#include <unistd.h>

#define PATIENCE_NS ((qr_ns)1000000000u)
#define HEADER_BYTES 12 /* the size, the correlation id, and the length of the rows */

struct wire_address ctl_gateway_address(const struct dp_node_config *node)
{
	struct wire_address address = node->kafka;

	if (qr_ip_is_none(address.ip))
		address.ip = node->host_ip;
	return address;
}

int ctl_gateway_connect(struct wire_address to)
{
	union qr_socket_address address;
	socklen_t size_bytes = qr_address_to_socket(to.ip, to.port, qr_ip_family(to.ip), &address);
	int fd = socket(qr_ip_family(to.ip), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd >= 0)
		(void)!connect(fd, &address.any, size_bytes); /* a failure shows when it sends */
	return fd;
}

bool ctl_gateway_send_probe(int fd, struct qr_span client)
{
	uint16_t id_bytes = (uint16_t)client.size_bytes;
	/* The size, the key, version 0, a correlation id, and the length of the client's id. */
	uint16_t header[] = {0, htons(10 + id_bytes), htons(18), 0, 0, 0, htons(id_bytes)};

	return send(fd, header, sizeof(header), MSG_NOSIGNAL | (id_bytes != 0 ? MSG_MORE : 0)) ==
		       sizeof(header) &&
	       (id_bytes == 0 || send(fd, client.data, id_bytes, MSG_NOSIGNAL) == id_bytes);
}

/** The arrays are indexed by node. */
struct census {
	qr_nodes nodes; /* of the cluster */
	qr_nodes live;
	qr_nodes current; /* they support this release's level */
	uint32_t open_count;
	struct wire_address addresses[QR_NODE_MAX + 1];
	struct pollfd probes[QR_NODE_MAX + 1];
};

static void begin_probe(struct census *census, qr_node node, struct wire_address at)
{
	if (at.port == 0 || qr_ip_is_none(at.ip) || census->addresses[node].port != 0 ||
	    !qr_nodes_has(census->nodes, node))
		return;
	census->addresses[node] = at;
	census->probes[node] = (struct pollfd){ctl_gateway_connect(at), POLLOUT, 0};
	census->open_count += census->probes[node].fd >= 0;
}

/** Take one step with a socket that is ready. The answer fits into one segment. */
static void advance(struct census *census, qr_node node)
{
	uint8_t answer[HEADER_BYTES + CTL_GATEWAY_CENSUS_BYTES];
	struct pollfd *probe = &census->probes[node];
	ssize_t size_bytes;

	if (probe->events == POLLOUT && ctl_gateway_send_probe(probe->fd, CTL_GATEWAY_CENSUS)) {
		probe->events = POLLIN;
		return;
	}
	size_bytes = recv(probe->fd, answer, sizeof(answer), 0);
	census->live |= size_bytes > 0 ? qr_nodes_of(node) : 0;
	if (size_bytes == sizeof(answer) && answer[sizeof(answer) - 1] >= WIRE_LEVEL_NEWEST)
		census->current |= qr_nodes_of(node);
	(void)close(probe->fd);
	probe->fd = -1;
	census->open_count--;
	for (qr_nodes left = census->nodes; left != 0 && size_bytes == sizeof(answer);) {
		qr_node other = qr_nodes_take(&left);
		const uint8_t *row = &answer[HEADER_BYTES + (other - 1) * CTL_GATEWAY_ROW_BYTES];
		struct wire_address at = {.port = (uint16_t)(row[16] | row[17] << 8)};

		memcpy(&at.ip, row, sizeof(at.ip));
		begin_probe(census, other, at);
	}
}

static void take_census(struct census *census, const struct dp_config *config,
			const struct ctl_cluster *cluster)
{
	qr_ns until_ns = ctl_clock_now() + PATIENCE_NS;

	census->nodes = ctl_cluster_nodes(cluster) & ~qr_nodes_of(0);
	for (qr_node node = 0; node <= QR_NODE_MAX; node++)
		census->probes[node].fd = -1;
	for (uint32_t n = 0; n < config->node_count; n++)
		begin_probe(census, config->nodes[n].node, ctl_gateway_address(&config->nodes[n]));
	while (census->open_count != 0 && poll(census->probes, QR_NODE_MAX + 1,
					       ctl_clock_poll_ms(ctl_clock_now(), until_ns)) > 0) {
		for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
			if (census->probes[node].revents != 0)
				advance(census, node);
		}
	}
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		if (census->probes[node].fd >= 0)
			(void)close(census->probes[node].fd);
	}
}

json_t *ctl_gateways_probe(const struct dp_config *config, const struct ctl_cluster *cluster,
			   struct ctl_findings *warnings)
{
	struct census census = {0};
	json_t *gateways = NULL;

	take_census(&census, config, cluster);
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		struct wire_address at = census.addresses[node];
		struct ctl_address_text address = ctl_units_address(at.ip, at.port);
		bool is_up = qr_nodes_has(census.live, node);

		if (at.port == 0)
			continue;
		if (gateways == NULL)
			gateways = json_array();
		ctl_json_append(gateways, json_pack("{s:i, s:s, s:s}", "node", (int)node, "address",
						    address.text, "state", is_up ? "up" : "away"));
		if (!is_up) {
			ctl_findings_add(
				warnings,
				"the Kafka gateway of node %u does not answer at %s: start "
				"quorate-kafka there",
				node, address.text);
		}
	}
	return gateways;
}

struct ctl_gateway_releases ctl_gateways_find_releases(const struct dp_config *config,
						       const struct ctl_cluster *cluster)
{
	struct census census = {0};
	qr_nodes known = 0;

	take_census(&census, config, cluster);
	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		known |= census.addresses[node].port != 0 ? qr_nodes_of(node) : 0;
	return (struct ctl_gateway_releases){census.live & ~census.current, known & ~census.live};
}
