/*
 * With --behind-nat, one port serves both a container's neighbours and its published port. A
 * neighbour is told a gateway's host name, or else the address that it has connected to. Every
 * other client gets the advertised address. A forwarded connection comes from a router, from beyond
 * one, or from a proxy at the gateway's own address. This file owns no state, and decides no
 * rights.
 */
#include "control/gateway/server/nat.h"

#include "control/gateway/server/connection.h"

#include <stdio.h>
#include <stdlib.h>

/* The columns of /proc/net/route after the interface's name. */
enum { DESTINATION, ROUTER, MASK = 6, COLUMNS };

bool kafka_nat_is_on_link(FILE *routes, struct qr_ip ip)
{
	bool is_on_link = false;
	bool is_router = false;
	char line[256];

	while (fgets(line, sizeof(line), routes) != NULL) {
		char *at = strchrnul(line, '\t');
		uint32_t route[COLUMNS];

		for (unsigned column = 0; column < COLUMNS; column++)
			route[column] = ntohl((uint32_t)strtoul(at, &at, 16));
		is_router |= route[ROUTER] == qr_ip_v4(ip);
		/* The heading and default routes have no mask. */
		is_on_link |= route[ROUTER] == 0 && route[MASK] != 0 &&
			      (qr_ip_v4(ip) & route[MASK]) == route[DESTINATION];
	}
	return is_on_link && !is_router;
}

static bool is_neighbour(struct qr_ip ip)
{
	FILE *routes = qr_ip_is_v4(ip) ? fopen("/proc/net/route", "re") : NULL;
	bool is_on_link = routes != NULL && kafka_nat_is_on_link(routes, ip);

	if (routes != NULL)
		(void)fclose(routes);
	return is_on_link;
}

struct kafka_metadata_broker kafka_nat_broker(struct kafka_request *request, qr_node node)
{
	const struct kafka_gateway *gateway = request->gateway;
	struct kafka_metadata_broker broker = kafka_peers_find(gateway, node, &request->pool);
	const struct dp_node_config *section =
		gateway->policy.is_behind_nat ? dp_config_node(gateway->config, node) : NULL;
	bool is_named = section != NULL && (section->named & DP_NAMED_KAFKA) != 0;
	union qr_socket_address address = {0};
	socklen_t size_bytes = sizeof(address);
	char host[INET6_ADDRSTRLEN];
	struct wire_address own;

	if (!gateway->policy.is_behind_nat || (node != gateway->brokers.self && !is_named) ||
	    getsockname(request->connection->watch.fd, &address.any, &size_bytes) != 0)
		return broker;
	qr_address_from_socket(&address, &own.ip, &own.port);
	if (!qr_ip_is_same(own.ip, request->connection->ip) &&
	    is_neighbour(request->connection->ip)) {
		broker.host = kafka_pool_copy(
			&request->pool,
			kafka_text(is_named ? section->host_name : qr_ip_print(own.ip, host)));
		broker.port = is_named ? section->kafka.port : own.port;
	}
	return broker;
}
