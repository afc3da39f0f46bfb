/*
 * A list of endpoints as a user writes it, "host:port,[ipv6]:port", and the seeds that it resolves
 * to. The seeds are the addresses of all names that resolve, as far as there is room.
 *
 * One thread at a time. Not for users.
 */
#ifndef DP_CLIENT_INTERNAL_ENDPOINTS_H
#define DP_CLIENT_INTERNAL_ENDPOINTS_H

#include "dataplane/client/internal/protocol.h"
#include "dataplane/host/hostname.h"
#include "dataplane/host/reason.h"

struct dp_endpoints {
	uint32_t count;
	struct dp_hostname hosts[DP_CLIENT_SEEDS_MAX];
	uint16_t ports[DP_CLIENT_SEEDS_MAX];

	uint32_t seed_count;
	struct wire_endpoint seeds[DP_CLIENT_SEEDS_MAX]; /* ip and port */
};

/** True if the text is one endpoint. */
bool dp_endpoints_is_valid(const char *text);
/**
 * Parse the list, and start to resolve its names. Numeric addresses are seeds at once.
 * @return false: the text is not a list of 1 to DP_CLIENT_SEEDS_MAX endpoints.
 */
bool dp_endpoints_init(struct dp_endpoints *endpoints, const char *text);
/** Accepts zeroed memory. */
void dp_endpoints_fini(struct dp_endpoints *endpoints);
/** Start to resolve the names again. */
void dp_endpoints_resolve(struct dp_endpoints *endpoints);
/**
 * Update the seeds from the lookups that have ended. Seeds that stay keep their order.
 * @return true while a lookup is running.
 */
bool dp_endpoints_poll(struct dp_endpoints *endpoints);
/**
 * Block until the lookups have ended, or for `timeout_ns`. Once there is a seed, slow lookups get
 * only a moment more. While there is none, lookups that failed temporarily are repeated.
 */
void dp_endpoints_wait(struct dp_endpoints *endpoints, qr_ns timeout_ns);
/** True if the name service has said of every name that it does not exist. */
bool dp_endpoints_are_unknown(const struct dp_endpoints *endpoints);
/** Describe the first name that has no address. @return false: all have one. */
bool dp_endpoints_explain(const struct dp_endpoints *endpoints, struct dp_reason *ret_reason);

#endif
