/*
 * Carries out many probes at once, without blocking. One thread.
 */
#ifndef CTL_SERVICES_HEALTH_PROBER_H
#define CTL_SERVICES_HEALTH_PROBER_H

#include "consensus/base/ip.h"
#include "control/daemon/services/health/probe.h"

#define CTL_PROBER_ANSWER_MAX ((size_t)64 << 10) /* of a head, and again of a body */

struct ctl_prober;

struct ctl_prober_options {
	uint32_t slots; /* checks at once; slow instances get half of them */
	const char *ca; /* a PEM file of authorities, beside the system's; NULL: none */
	/** As ctl_reach_refusal. It is asked before each connection to an instance. */
	const char *(*refusal)(void *context, struct qr_ip ip, uint16_t port);
	/** Called once for each probe, from any function below. */
	void (*done)(void *context, const struct ctl_probe *probe,
		     const struct ctl_probe_result *result);
	void *context;
};

/** NULL: there is no libcurl, or no file descriptor; the cause has been told. */
struct ctl_prober *ctl_prober_create(const struct ctl_prober_options *options);
/** The probes that still run end as void. NULL is fine. */
void ctl_prober_destroy(struct ctl_prober *prober);

enum ctl_probe_room ctl_prober_room(const struct ctl_prober *prober);
/** @param peer_url  if the probe has no instance. */
void ctl_prober_start(struct ctl_prober *prober, const struct ctl_probe *probe,
		      const char *peer_url);

/** Call ctl_prober_work when this descriptor is readable, and at ctl_prober_due. */
int ctl_prober_fd(const struct ctl_prober *prober);
qr_ns ctl_prober_due(const struct ctl_prober *prober);
void ctl_prober_work(struct ctl_prober *prober);

#endif
