/*
 * Sends ApiVersions to each gateway, which answers that without credentials and without TLS.
 */
#include "control/cluster/gateways.h"

#include "control/base/clock.h"
#include "control/base/json.h"
#include "control/base/units.h"

#include "consensus/base/address.h"

#include <poll.h>
#include <unistd.h>

#define PATIENCE_NS ((qr_ns)1000000000u)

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

/** Take one step with a socket that is ready. Returns true if the gateway has answered. */
static bool advance(struct pollfd *probe)
{
	uint8_t answer[512];
	bool is_up;

	if (probe->events == POLLOUT && ctl_gateway_send_probe(probe->fd, (struct qr_span){0})) {
		probe->events = POLLIN;
		return false;
	}
	is_up = recv(probe->fd, answer, sizeof(answer), 0) > 0;
	(void)close(probe->fd);
	probe->fd = -1;
	return is_up;
}

static qr_nodes find_living(const struct dp_config *config)
{
	struct pollfd probes[DP_CONFIG_NODES_MAX];
	qr_ns until_ns = ctl_clock_now() + PATIENCE_NS;
	uint32_t open_count = 0;
	qr_nodes living = 0;

	for (uint32_t n = 0; n < config->node_count; n++) {
		const struct dp_node_config *node = &config->nodes[n];

		probes[n] = (struct pollfd){
			node->kafka.port != 0 ? ctl_gateway_connect(ctl_gateway_address(node)) : -1,
			POLLOUT, 0};
		open_count += probes[n].fd >= 0;
	}
	while (open_count != 0 &&
	       poll(probes, config->node_count, ctl_clock_poll_ms(ctl_clock_now(), until_ns)) > 0) {
		for (uint32_t n = 0; n < config->node_count; n++) {
			if (probes[n].revents != 0 && advance(&probes[n]))
				living |= qr_nodes_of(config->nodes[n].node);
			open_count -= probes[n].revents != 0 && probes[n].fd < 0;
		}
	}
	for (uint32_t n = 0; n < config->node_count; n++) {
		if (probes[n].fd >= 0)
			(void)close(probes[n].fd);
	}
	return living;
}

json_t *ctl_gateways_probe(const struct dp_config *config, struct ctl_findings *warnings)
{
	qr_nodes living = find_living(config);
	json_t *gateways = NULL;

	for (uint32_t n = 0; n < config->node_count; n++) {
		qr_node node = config->nodes[n].node;
		struct wire_address at = ctl_gateway_address(&config->nodes[n]);
		struct ctl_address_text address = ctl_units_address(at.ip, at.port);
		bool is_up = qr_nodes_has(living, node);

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
