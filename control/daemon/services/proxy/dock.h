/*
 * Connections to instances, and the idle ones among them that wait for the next call. Any thread.
 */
#ifndef CTL_SERVICES_PROXY_DOCK_H
#define CTL_SERVICES_PROXY_DOCK_H

#include "control/daemon/http/channel.h"
#include "control/shared/registry/instance.h"

#define CTL_DOCK_IDLE_NS (30 * 1000000000ull) /* then an idle connection is closed */

struct ctl_upstream {
	struct ctl_channel channel;
	char address[CTL_INSTANCE_ADDRESS_MAX + 1]; /* as it is registered */
	uint16_t port;
	qr_ns opened;
	qr_ns docked; /* 0: it has carried no call yet */
	struct ctl_upstream *next;
};

/** NULL is fine. */
void ctl_upstream_close(struct ctl_upstream *upstream);

struct ctl_dock;

struct ctl_dock *ctl_dock_create(void);
void ctl_dock_destroy(struct ctl_dock *dock);
/** A connection to the instance that is open, and was used within `idle_ns`; or NULL. */
struct ctl_upstream *ctl_dock_take(struct ctl_dock *dock, const struct ctl_instance *instance,
				   qr_ns idle_ns);
/** Keep a connection between two exchanges, or close it. */
void ctl_dock_put(struct ctl_dock *dock, struct ctl_upstream *upstream);

#endif
