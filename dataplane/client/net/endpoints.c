/*
 * Owns the names of a list of endpoints, and their running lookups. No address is among the seeds
 * twice.
 */
#include "dataplane/client/internal/endpoints.h"

#include "dataplane/host/clock.h"

#include <poll.h>
#include <stdlib.h>

#define GRACE_NS (300 * QR_MS) /* for slow lookups, once another one has given a seed */
#define RETRY_NS (500 * QR_MS)

/** Parse "host:port" or "[ipv6]:port", which has `length` bytes. */
static bool parse(const char *text, size_t length, struct dp_hostname *ret_host, uint16_t *ret_port)
{
	const char *colon = memrchr(text, ':', length);
	unsigned long port;
	size_t host_length;
	char *end;

	/* An address with a zone ("%eth0") is valid on one link only, which seeds do not name. */
	if (colon == NULL || colon == text || colon[1] < '0' || colon[1] > '9' ||
	    memchr(text, '%', length) != NULL)
		return false;
	port = strtoul(colon + 1, &end, 10);
	if (end != text + length || port == 0 || port > UINT16_MAX)
		return false;
	*ret_port = (uint16_t)port;
	host_length = (size_t)(colon - text);
	if (text[0] == '[' && colon[-1] == ']')
		return dp_hostname_init(ret_host, text + 1, host_length - 2);
	return strcspn(text, ":[]") == host_length && dp_hostname_init(ret_host, text, host_length);
}

bool dp_endpoints_is_valid(const char *text)
{
	struct dp_hostname host;
	uint16_t port;

	return strpbrk(text, ", ") == NULL && parse(text, strlen(text), &host, &port);
}

bool dp_endpoints_init(struct dp_endpoints *endpoints, const char *text)
{
	memset(endpoints, 0, sizeof(*endpoints));
	for (text += strspn(text, ", "); *text != '\0'; text += strspn(text, ", ")) {
		size_t length = strcspn(text, ", ");
		uint32_t at = endpoints->count;

		if (at == DP_CLIENT_SEEDS_MAX ||
		    !parse(text, length, &endpoints->hosts[at], &endpoints->ports[at]))
			return false;
		endpoints->count++;
		text += length;
	}
	(void)dp_endpoints_poll(endpoints);
	dp_endpoints_resolve(endpoints);
	return endpoints->count != 0;
}

void dp_endpoints_fini(struct dp_endpoints *endpoints)
{
	for (uint32_t i = 0; i < endpoints->count; i++)
		dp_hostname_fini(&endpoints->hosts[i]);
}

void dp_endpoints_resolve(struct dp_endpoints *endpoints)
{
	for (uint32_t i = 0; i < endpoints->count; i++)
		dp_hostname_resolve(&endpoints->hosts[i]);
}

struct seeds {
	uint32_t count;
	struct wire_endpoint list[DP_CLIENT_SEEDS_MAX];
};

static bool has_seed(const struct seeds *seeds, const struct wire_endpoint *seed)
{
	for (uint32_t i = 0; i < seeds->count; i++) {
		if (seeds->list[i].port == seed->port && qr_ip_is_same(seeds->list[i].ip, seed->ip))
			return true;
	}
	return false;
}

static void add_seed(struct seeds *seeds, const struct wire_endpoint *seed)
{
	if (seeds->count < DP_CLIENT_SEEDS_MAX && !has_seed(seeds, seed))
		seeds->list[seeds->count++] = *seed;
}

/* A client's channel to a seed goes by the seed's position, and DNS shuffles its answers. */
static void update_seeds(struct dp_endpoints *endpoints)
{
	struct seeds wanted = {0};
	struct seeds ordered = {0};

	/* Every name's first address comes before any name's second. */
	for (uint32_t rank = 0; rank < DP_HOSTNAME_ADDRESSES_MAX; rank++) {
		for (uint32_t i = 0; i < endpoints->count; i++) {
			const struct wire_endpoint seed = {
				.ip = endpoints->hosts[i].addresses[rank],
				.port = endpoints->ports[i]};

			if (rank < endpoints->hosts[i].count)
				add_seed(&wanted, &seed);
		}
	}
	for (uint32_t i = 0; i < endpoints->seed_count; i++) {
		if (has_seed(&wanted, &endpoints->seeds[i]))
			add_seed(&ordered, &endpoints->seeds[i]);
	}
	for (uint32_t i = 0; i < wanted.count; i++)
		add_seed(&ordered, &wanted.list[i]);
	endpoints->seed_count = ordered.count;
	memcpy(endpoints->seeds, ordered.list, sizeof(endpoints->seeds));
}

bool dp_endpoints_poll(struct dp_endpoints *endpoints)
{
	bool is_running = false;

	for (uint32_t i = 0; i < endpoints->count; i++)
		is_running |= dp_hostname_poll(&endpoints->hosts[i]);
	update_seeds(endpoints);
	return is_running;
}

void dp_endpoints_wait(struct dp_endpoints *endpoints, qr_ns timeout_ns)
{
	qr_ns until_ns = dp_time_now() + timeout_ns;
	qr_ns retry_ns = dp_time_now() + RETRY_NS;

	for (;;) {
		bool is_running = dp_endpoints_poll(endpoints);
		qr_ns now_ns = dp_time_now();

		if (now_ns >= until_ns || dp_endpoints_are_unknown(endpoints) ||
		    (endpoints->seed_count != 0 && !is_running))
			return;
		if (endpoints->seed_count != 0 && now_ns + GRACE_NS < until_ns)
			until_ns = now_ns + GRACE_NS;
		if (endpoints->seed_count == 0 && now_ns >= retry_ns) {
			retry_ns = now_ns + RETRY_NS;
			dp_endpoints_resolve(endpoints);
		}
		(void)poll(NULL, 0, 1);
	}
}

bool dp_endpoints_are_unknown(const struct dp_endpoints *endpoints)
{
	for (uint32_t i = 0; i < endpoints->count; i++) {
		if (endpoints->hosts[i].error != QR_NOT_FOUND)
			return false;
	}
	return endpoints->seed_count == 0;
}

bool dp_endpoints_explain(const struct dp_endpoints *endpoints, struct dp_reason *ret_reason)
{
	for (uint32_t i = 0; i < endpoints->count; i++) {
		const struct dp_hostname *host = &endpoints->hosts[i];

		if (host->count != 0)
			continue;
		(void)dp_reason_give(ret_reason, QR_OK, "host '%s' %s, or give its address",
				     host->text,
				     host->error == QR_NOT_FOUND
					     ? "is not known: check its spelling"
					     : "was not resolved in time: check the name service");
		return true;
	}
	return false;
}
