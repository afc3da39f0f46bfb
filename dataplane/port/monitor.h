/* The thread that starts an Ethernet port's device, watches it, and restarts it after a fault. */
#ifndef DP_PORT_MONITOR_H
#define DP_PORT_MONITOR_H

#include "dataplane/port/internal.h"

struct dp_monitor;
struct ether_port;

/** Set port->monitor, and wait for the first start. Errors: those of dp_ether_open. */
QR_MUST_USE enum qr_error dp_monitor_create(struct ether_port *port,
					    const struct dp_port_problem *problem);
/** End the thread; also after a failed start. Takes NULL. */
void dp_monitor_destroy(struct dp_monitor *monitor);

#endif
