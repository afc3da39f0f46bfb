/*
 * A registry without a log, and a zone over it.
 */
#ifndef QR_TESTS_UNIT_SERVICES_DNS_RIG_H
#define QR_TESTS_UNIT_SERVICES_DNS_RIG_H

#include "consensus/base/assert.h"
#include "control/daemon/services/dns/zone.h"
#include "control/shared/registry/registry.h"

#include <stdlib.h>

/**
 * Apply a record about a list of instances, which is taken over. @return whether it was accepted.
 */
static inline bool rig_apply(struct ctl_registry *registry, const char *type, const char *by,
			     json_t *instances)
{
	uint64_t offset = ctl_registry_next(registry);
	json_t *record = json_pack("{s:i, s:s, s:o, s:s, s:i, s:{s:o}}", "v", CTL_REGISTRY_VERSION,
				   "type", type, "id", json_sprintf("%lu", offset), "by", by,
				   "at_ms", 1, "args", "instances", instances);
	char *text = json_dumps(record, JSON_COMPACT);
	struct ctl_outcome outcome;

	ctl_registry_apply(registry, offset, text, strlen(text), &outcome);
	free(text);
	json_decref(record);
	return outcome.accepted;
}

/** The normal form of a registration in which ' stands for ". */
static inline json_t *rig_normal(const char *text)
{
	struct ctl_registry_refusal refusal;
	char *quoted = strdup(text);
	json_t *given;
	json_t *normal;

	for (char *at = quoted; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	given = json_loads(quoted, 0, NULL);
	normal = ctl_registration_check(given, NULL, NULL, &refusal);
	QR_ASSERT(normal != NULL);
	json_decref(given);
	free(quoted);
	return normal;
}

static inline void rig_register(struct ctl_registry *registry, const char *text)
{
	bool is_accepted = rig_apply(registry, CTL_RECORD_REGISTER, "user:a",
				     json_pack("[o]", rig_normal(text)));

	QR_ASSERT(is_accepted);
}

static inline const struct ctl_registry *rig_lock(void *registry)
{
	return registry;
}

static inline void rig_unlock(void *registry)
{
	(void)registry;
}

/** Names that begin with "slow" or "broken" do not resolve, and "gone" has no address. */
static inline struct ctl_dns_host rig_find_host(struct ctl_dns_hosts *hosts, const char *name,
						qr_ns now)
{
	static struct qr_ip ips[2] = {[1] = {{0xfd, [15] = 0xdb}}};

	(void)hosts;
	(void)now;
	if (strncmp(name, "slow", 4) == 0)
		return (struct ctl_dns_host){.state = CTL_DNS_HOST_PENDING};
	if (strncmp(name, "broken", 6) == 0)
		return (struct ctl_dns_host){.state = CTL_DNS_HOST_FAILED};
	ips[0] = qr_ip_of_v4(0x0a090000u + (uint8_t)name[0]);
	return (struct ctl_dns_host){CTL_DNS_HOST_KNOWN, ips,
				     strncmp(name, "gone", 4) == 0 ? 0 : 2};
}

static inline void rig_zone_init(struct ctl_dns_zone *zone, struct ctl_registry *registry)
{
	*zone = (struct ctl_dns_zone){.view = ctl_dns_view_create(&(struct ctl_dns_source){
					      rig_lock, rig_unlock, registry})};
	zone->find_host = rig_find_host;
	qr_prng_init(&zone->prng, 1);
}

#endif
