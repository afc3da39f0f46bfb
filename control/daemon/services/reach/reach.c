/*
 * The allow-list, and what it does not open by the way. Owns nothing.
 */
#include "control/daemon/services/reach/reach.h"

#include "consensus/base/address.h"
#include "dataplane/config/hosts.h"

#define V4(a, b, bits)                                                                             \
	{                                                                                          \
		{{[10] = 0xff, 0xff, (a), (b)}}, (bits)                                            \
	}

/* clang-format off */
static const struct dp_networks private = {4, {
	V4(10, 0, 8), V4(172, 16, 12), V4(192, 168, 16), {{{0xfc}}, 7}}};
/* Connections to the first and third reach this very machine. */
static const struct dp_networks no_host = {4, {
	V4(0, 0, 8), V4(224, 0, 3), {{{0}}, 128}, {{{0xff}}, 8}}};
/* Clouds hand out a machine's credentials there; the last is the IPv6 network of EC2 for that. */
static const struct dp_networks link_local = {3, {
	V4(169, 254, 16), {{{0xfe, 0x80}}, 10}, {{{0xfd, 0x00, 0x0e, 0xc2}}, 32}}};
/* clang-format on */

/* The narrowest of the networks that holds the address; NULL: none does. */
static const struct dp_network *find(const struct dp_networks *networks, struct qr_ip ip)
{
	const struct dp_network *found = NULL;

	for (uint32_t i = 0; i < networks->count; i++) {
		const struct dp_network *network = &networks->list[i];

		if (qr_ip_shares_prefix(network->ip, ip, network->bits) &&
		    (found == NULL || network->bits > found->bits))
			found = network;
	}
	return found;
}

static bool is_at(struct ctl_address address, struct qr_ip ip, uint16_t port)
{
	return address.port == port && qr_ip_is_same(address.ip, ip);
}

static bool is_of_daemon(const struct dp_config *config, const struct ctl_state *state,
			 struct ctl_address address)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		struct dp_node_config node = config->nodes[i];

		dp_config_set_named(&node, dp_hosts_address(&node, node.host_ip));
		if (is_at(address, node.control_ip, node.control_port) ||
		    is_at(address, node.dns_ip, node.dns_port))
			return true;
	}
	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		const struct ctl_address *control = &ctl_state_node(state, i)->control;

		if (is_at(address, control->ip, control->port))
			return true;
	}
	return false;
}

/* On another machine, a loopback address would name that machine's own programs. */
static const char *judge_by_default(const struct dp_node_config *own, struct qr_ip ip)
{
	if (!qr_ip_is_loopback(ip))
		return find(&private, ip) != NULL ? NULL : "in no private network";
	if (own != NULL && qr_ip_is_loopback(own->host_ip))
		return NULL;
	return "a loopback address, which means another machine to each daemon";
}

const char *ctl_reach_judge(const struct dp_config *config, const struct ctl_state *state,
			    qr_node node, struct ctl_address address)
{
	const struct dp_network *allowed = find(&config->services_allow, address.ip);
	const struct dp_network *local = find(&link_local, address.ip);

	if (find(&no_host, address.ip) != NULL)
		return "not the address of a host";
	if (is_of_daemon(config, state, address))
		return "the address of a control daemon";
	if (local != NULL && (allowed == NULL || allowed->bits < local->bits))
		return "a link-local address";
	if (config->services_allow.count == 0)
		return judge_by_default(dp_config_node(config, node), address.ip);
	return allowed != NULL ? NULL : "outside the allowed networks";
}

const char *ctl_reach_refusal(const struct ctl_daemon *daemon, struct qr_ip ip, uint16_t port)
{
	const char *why = ctl_reach_judge(daemon->config, ctl_ledger_lock(daemon->ledger),
					  daemon->node, (struct ctl_address){ip, port});

	ctl_ledger_unlock(daemon->ledger);
	return why;
}

const char *ctl_reach_refusal_of_text(const struct ctl_daemon *daemon, const char *address,
				      uint16_t port)
{
	struct qr_ip ip;

	return qr_ip_read(address, &ip) ? ctl_reach_refusal(daemon, ip, port) : NULL;
}
