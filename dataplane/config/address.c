/*
 * Values that are addresses: alone, with a port, or with the bits of their network. Owns no state.
 *
 * IPv4 addresses are read here and not by inet_pton, since leading zeros have always been taken.
 */
#include "dataplane/config/keys.h"

#include "consensus/base/address.h"
#include "dataplane/config/quantity.h"
#include "dataplane/config/text.h"

#include <stdlib.h>

#define PORT_MAX 65000u

static bool read_ipv4(const char **text, struct qr_ip *ret_ip)
{
	const char *at = *text;
	uint32_t ipv4 = 0;

	for (int i = 0; i < 4; i++) {
		uint64_t part;

		if ((i > 0 && *at++ != '.') || !dp_config_digits(&at, 255, &part))
			return false;
		ipv4 = ipv4 << 8 | (uint32_t)part;
	}
	*text = at;
	*ret_ip = qr_ip_of_v4(ipv4);
	return true;
}

static bool read_ipv6(const char **text, struct qr_ip *ret_ip)
{
	char address[INET6_ADDRSTRLEN] = "";
	size_t length = strspn(*text, "0123456789abcdefABCDEF:.");

	if (length >= sizeof(address))
		return false;
	memcpy(address, *text, length);
	*text += length;
	return inet_pton(AF_INET6, address, ret_ip->bytes) == 1;
}

/** @param in_brackets  as an IPv6 address must be that a port follows. */
static bool read_ip(const char **text, bool in_brackets, struct qr_ip *ret_ip)
{
	if (read_ipv4(text, ret_ip))
		return true;
	if (!in_brackets)
		return read_ipv6(text, ret_ip);
	return *(*text)++ == '[' && read_ipv6(text, ret_ip) && *(*text)++ == ']';
}

/* ---- host names ---- */

/* In the order of the bits DP_NAMED_*. */
static const size_t named_fields[] = {
	offsetof(struct dp_node_config, host_ip), offsetof(struct dp_node_config, control_ip),
	offsetof(struct dp_node_config, dns_ip), offsetof(struct dp_node_config, kafka.ip)};

/** Returns 0 if the key takes no host name. */
static unsigned named_bit(const struct dp_config_key *key)
{
	for (unsigned i = 0; i < sizeof(named_fields) / sizeof(named_fields[0]); i++) {
		if (key->scope == DP_SCOPE_NODE && key->field.offset == named_fields[i])
			return 1u << i;
	}
	return 0;
}

void dp_config_set_named(struct dp_node_config *node, struct qr_ip ip)
{
	for (unsigned i = 0; i < sizeof(named_fields) / sizeof(named_fields[0]); i++) {
		if ((node->named >> i & 1) != 0)
			memcpy((uint8_t *)node + named_fields[i], &ip, sizeof(ip));
	}
}

/** Read NAME:PORT. A mistyped address, such as 10.0.1 or 0x7f.1, is no name. */
static bool read_name(const char *text, char *ret_name, uint64_t *ret_port)
{
	size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				     "0123456789.-_");
	const char *at = text + length;

	(void)snprintf(ret_name, DP_CONFIG_HOST_NAME_MAX + 1, "%.*s", (int)length, text);
	return length <= DP_CONFIG_HOST_NAME_MAX && strspn(text, "0123456789.-") < length &&
	       inet_aton(ret_name, &(struct in_addr){0}) == 0 && *at++ == ':' &&
	       dp_config_digits(&at, PORT_MAX, ret_port) && *ret_port != 0 && *at == '\0';
}

/* ---- what is wrong ---- */

/** "fd00::1:7100": whether all but the last part is an address. */
static bool lacks_brackets(const char *text, char address[INET6_ADDRSTRLEN])
{
	const char *colon = strrchr(text, ':');
	struct qr_ip ip;
	size_t length;

	if (colon == NULL || strchr(text, ':') == colon || text[0] == '[')
		return false;
	length = (size_t)(colon - text);
	if (length >= INET6_ADDRSTRLEN)
		return false;
	memcpy(address, text, length);
	address[length] = '\0';
	return qr_ip_read(address, &ip);
}

/** "::1", "[::1]", "10.0.0.1": whether it is an address alone. */
static bool lacks_port(const char *text, struct qr_ip *ret_ip)
{
	char address[INET6_ADDRSTRLEN + 2];
	size_t length = strlen(text);
	bool in_brackets = length > 2 && text[0] == '[' && text[length - 1] == ']';

	if (length >= sizeof(address))
		return false;
	memcpy(address, text, length + 1);
	if (in_brackets)
		address[length - 1] = '\0';
	return qr_ip_read(address + (in_brackets ? 1 : 0), ret_ip);
}

bool dp_config_endpoint_fault(const char *text, char fault[DP_CONFIG_FAULT_MAX])
{
	char address[INET6_ADDRSTRLEN];
	char whole[QR_ADDRESS_BYTES];
	struct qr_ip ip;

	fault[0] = '\0';
	if (strchr(text, '%') != NULL) {
		(void)snprintf(fault, DP_CONFIG_FAULT_MAX,
			       "an address with a zone ('%%') is valid on one link only: use "
			       "another one of that machine ('ip -6 addr' lists them)");
	} else if (lacks_brackets(text, address)) {
		(void)snprintf(fault, DP_CONFIG_FAULT_MAX,
			       "an IPv6 address with a port needs brackets: [%s]%s", address,
			       strrchr(text, ':'));
	} else if (lacks_port(text, &ip)) {
		(void)snprintf(fault, DP_CONFIG_FAULT_MAX, "the port is missing: %s",
			       qr_address_print(ip, 7100, whole));
	}
	return fault[0] != '\0';
}

static enum qr_error complain(const struct dp_config_key *key, const char *text,
			      struct dp_config_problem *problem)
{
	char fault[DP_CONFIG_FAULT_MAX];

	if (key->kind == DP_KIND_ENDPOINT && dp_config_endpoint_fault(text, fault))
		return dp_config_complain(problem, "%s = '%.80s': %s", key->name, text, fault);
	return dp_config_complain(
		problem, "%s = '%.80s' is not %s", key->name, text,
		key->kind == DP_KIND_ENDPOINT ? "an address and a port up to 65000, such as "
						"127.0.0.1:7100 or [fd00::1]:7100"
		: key->kind == DP_KIND_IP     ? "an IP address, such as 10.0.0.254 or fd00::fe"
					      : "an address and its network's bits, such as "
						"10.0.0.1/24 or fd00::1/64");
}

/* ---- parsing ---- */

static void store(const struct dp_config_key *key, void *object, struct qr_ip ip,
		  unsigned long number)
{
	/* Little-endian, as everything that this runs on. */
	memcpy((uint8_t *)object + key->field.offset, &ip, sizeof(ip));
	memcpy((uint8_t *)object + key->second.offset, &number, key->second.size_bytes);
	if (named_bit(key) != 0) {
		struct dp_node_config *node = object;

		node->named &= (uint8_t)~named_bit(key);
		if (node->named == 0)
			memset(node->host_name, 0, sizeof(node->host_name));
	}
}

static enum qr_error parse_name(const struct dp_config_key *key, struct dp_node_config *node,
				const char *text, struct dp_config_problem *problem)
{
	char name[sizeof(node->host_name)] = "";
	uint64_t port;

	if (!read_name(text, name, &port))
		return complain(key, text, problem);
	if ((node->named & ~named_bit(key)) != 0 && strcasecmp(name, node->host_name) != 0) {
		return dp_config_complain(
			problem, "%s = '%.80s': a node has one host name: use '%s', or an address",
			key->name, text, node->host_name);
	}
	store(key, node, qr_ip_of_v4(0), port);
	node->named |= (uint8_t)named_bit(key);
	memcpy(node->host_name, name, sizeof(name));
	return QR_OK;
}

enum qr_error dp_config_address_parse(const struct dp_config_key *key, void *object,
				      const char *text, struct dp_config_problem *problem)
{
	bool is_endpoint = key->kind == DP_KIND_ENDPOINT;
	struct qr_ip ip = {{0}};
	const char *at = text;
	uint64_t number = 0;
	bool is_good = read_ip(&at, is_endpoint, &ip);

	if (*text == '\0' && key->fallback != NULL) {
		store(key, object, (struct qr_ip){{0}}, 0);
		return QR_OK;
	}
	if (key->kind != DP_KIND_IP) {
		unsigned long max = is_endpoint ? PORT_MAX : qr_ip_is_v4(ip) ? 32 : 128;

		is_good = is_good && *at++ == (is_endpoint ? ':' : '/') &&
			  dp_config_digits(&at, max, &number) && number != 0 &&
			  (is_endpoint || !qr_ip_is_none(ip));
	}
	if (is_good && *at == '\0' && key->kind != DP_KIND_IP &&
	    (qr_ip_is_none(ip) || qr_ip_is_link_local(ip))) {
		return dp_config_complain(
			problem, "%s = '%.80s' is %s, and other machines use it: give another %s",
			key->name, text,
			qr_ip_is_none(ip) ? "any address" : "valid on one link only",
			is_endpoint ? "address of the machine, such as 10.0.0.1:7100 ('ip addr' "
				      "lists them)"
				    : "one, such as fd00::1/64");
	}
	if (is_good && *at == '\0') {
		store(key, object, ip, number);
		return QR_OK;
	}
	return named_bit(key) != 0 ? parse_name(key, object, text, problem)
				   : complain(key, text, problem);
}

void dp_config_address_format(const struct dp_config_key *key, const void *object, char *text,
			      size_t text_bytes)
{
	char address[sizeof(struct dp_config_endpoint)] = "";
	const struct dp_node_config *node = named_bit(key) != 0 ? object : NULL;
	unsigned long number = 0;
	struct qr_ip ip;

	memcpy(&ip, (const uint8_t *)object + key->field.offset, sizeof(ip));
	memcpy(&number, (const uint8_t *)object + key->second.offset, key->second.size_bytes);
	if (node != NULL && (node->named & named_bit(key)) != 0) {
		(void)snprintf(address, sizeof(address), "%s:%u", node->host_name,
			       (uint16_t)number);
	} else if (!qr_ip_is_none(ip) && key->kind == DP_KIND_ENDPOINT) {
		(void)qr_address_print(ip, (uint16_t)number, address);
	} else if (!qr_ip_is_none(ip)) {
		(void)qr_ip_print(ip, address);
	}
	(void)snprintf(text, text_bytes,
		       number != 0 && key->kind == DP_KIND_NETWORK ? "%s/%lu" : "%s", address,
		       number);
}

struct dp_config_endpoint dp_config_endpoint(const struct dp_node_config *node, const char *key)
{
	struct dp_config_endpoint endpoint;

	dp_config_value_format(dp_config_key_find("node", key), node, endpoint.text,
			       sizeof(endpoint.text));
	return endpoint;
}

/* ---- lists of networks ---- */

static bool read_network(const char **text, struct dp_network *ret_network)
{
	uint64_t bits;

	if (!read_ip(text, false, &ret_network->ip))
		return false;
	bits = qr_ip_is_v4(ret_network->ip) ? 32 : 128;
	if (**text == '/') {
		(*text)++;
		if (!dp_config_digits(text, bits, &bits))
			return false;
	}
	ret_network->bits = (uint8_t)bits;
	return strchr(", \t", **text) != NULL;
}

/* As snprintf. */
static size_t print_networks(const struct dp_networks *networks, char *text, size_t text_bytes)
{
	struct dp_page page = {.text = text, .size_bytes = text_bytes};

	for (uint32_t i = 0; i < networks->count; i++) {
		const struct dp_network *network = &networks->list[i];
		bool is_host = network->bits == (qr_ip_is_v4(network->ip) ? 32 : 128);
		char address[INET6_ADDRSTRLEN];

		dp_put(&page, is_host ? "%s%s" : "%s%s/%u", i == 0 ? "" : ",",
		       qr_ip_print(network->ip, address), network->bits);
	}
	return page.used_bytes;
}

enum qr_error dp_config_networks_parse(const struct dp_config_key *key, void *object,
				       const char *text, struct dp_config_problem *problem)
{
	struct dp_networks networks;

	memset(&networks, 0, sizeof(networks));
	while (*(text += strspn(text, ", \t")) != '\0') {
		const char *word = text;

		if (networks.count == DP_CONFIG_NETWORKS_MAX) {
			return dp_config_complain(problem,
						  "%s has more than %d networks: name wider ones",
						  key->name, DP_CONFIG_NETWORKS_MAX);
		}
		if (!read_network(&text, &networks.list[networks.count++])) {
			return dp_config_complain(problem,
						  "%s: '%.*s' is neither an address nor a network, "
						  "such as 10.1.0.0/16 or fd00::/64",
						  key->name, (int)strcspn(word, ", \t"), word);
		}
	}
	if (print_networks(&networks, NULL, 0) >= DP_CONFIG_DIRECTORY_MAX) {
		return dp_config_complain(
			problem, "%s is longer than %d characters: name fewer, wider networks",
			key->name, DP_CONFIG_DIRECTORY_MAX - 1);
	}
	memcpy((uint8_t *)object + key->field.offset, &networks, sizeof(networks));
	return QR_OK;
}

void dp_config_networks_format(const struct dp_config_key *key, const void *object, char *text,
			       size_t text_bytes)
{
	struct dp_networks networks;

	memcpy(&networks, (const uint8_t *)object + key->field.offset, sizeof(networks));
	text[0] = '\0';
	(void)print_networks(&networks, text, text_bytes);
}
