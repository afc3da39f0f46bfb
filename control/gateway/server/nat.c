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

struct route {
	struct qr_ip destination;
	unsigned long bits; /* of its prefix; 0 for a default route, or a heading */
	struct qr_ip router;
};

static struct route read_ipv4_route(char *line)
{
	char *at = strchrnul(line, '\t');
	uint32_t columns[COLUMNS];

	for (unsigned column = 0; column < COLUMNS; column++)
		columns[column] = ntohl((uint32_t)strtoul(at, &at, 16));
	return (struct route){qr_ip_of_v4(columns[DESTINATION]),
			      (unsigned long)__builtin_popcount(columns[MASK]),
			      qr_ip_of_v4(columns[ROUTER])};
}

static struct qr_ip read_ipv6_address(const char digits[33])
{
	struct qr_ip ip;

	for (size_t b = 0; b < sizeof(ip.bytes); b++) {
		const char pair[] = {digits[2 * b], digits[2 * b + 1], '\0'};

		ip.bytes[b] = (uint8_t)strtoul(pair, NULL, 16);
	}
	return ip;
}

static struct route read_ipv6_route(char *line)
{
	char destination[33] = "";
	char bits[3] = "";
	char router[33] = "";

	(void)sscanf(line, "%32s %2s %*s %*s %32s", destination, bits, router);
	return (struct route){read_ipv6_address(destination),
			      qr_earlier(strtoul(bits, NULL, 16), 128), read_ipv6_address(router)};
}

bool kafka_nat_is_on_link(FILE *routes, struct qr_ip ip)
{
	bool is_on_link = false;
	bool is_router = false;
	char line[256];

	while (fgets(line, sizeof(line), routes) != NULL) {
		struct route route = (qr_ip_is_v4(ip) ? read_ipv4_route : read_ipv6_route)(line);

		is_router |= qr_ip_is_same(route.router, ip);
		is_on_link |= qr_ip_is_none(route.router) && route.bits != 0 &&
			      qr_ip_shares_prefix(ip, route.destination, (uint8_t)route.bits);
	}
	return is_on_link && !is_router;
}

static bool is_neighbour(struct qr_ip ip)
{
	FILE *routes = fopen(qr_ip_is_v4(ip) ? "/proc/net/route" : "/proc/net/ipv6_route", "re");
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
