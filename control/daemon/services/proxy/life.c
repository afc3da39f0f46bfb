/*
 * Owns what all calls share. It starts no thread and opens nothing before the first call.
 */
#include "control/daemon/services/proxy/proxy.h"

#include "control/daemon/services/proxy/dial.h"
#include "control/daemon/services/reach/trust.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

enum qr_error ctl_proxy_start(struct ctl_daemon *daemon)
{
	daemon->proxy = ctl_heap_take(1, sizeof(*daemon->proxy));
	daemon->proxy->trust = ctl_trust_create(daemon->config->services_ca);
	if (gnutls_certificate_allocate_credentials(&daemon->proxy->credentials) != 0)
		abort(); /* no memory, as in ctl_heap_take */
	daemon->proxy->dock = ctl_dock_create();
	return QR_OK;
}

void ctl_proxy_stop(struct ctl_proxy *proxy)
{
	if (proxy == NULL)
		return;
	ctl_dock_destroy(proxy->dock); /* its sessions use the credentials */
	gnutls_certificate_free_credentials(proxy->credentials);
	ctl_trust_destroy(proxy->trust);
	free(proxy);
}
