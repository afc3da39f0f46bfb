/*
 * Owns what all calls share. It starts no thread and opens nothing before the first call.
 */
#include "control/daemon/services/proxy/proxy.h"

#include "control/daemon/services/proxy/trip.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

enum qr_error ctl_proxy_start(struct ctl_daemon *daemon)
{
	daemon->proxy = ctl_heap_take(1, sizeof(*daemon->proxy));
	daemon->proxy->dialer = ctl_dialer_create(daemon);
	daemon->proxy->dock = ctl_dock_create();
	return QR_OK;
}

void ctl_proxy_stop(struct ctl_proxy *proxy)
{
	if (proxy == NULL)
		return;
	ctl_dock_destroy(proxy->dock); /* its sessions use the dialer's certificates */
	ctl_dialer_destroy(proxy->dialer);
	free(proxy);
}
