/*
 * One port for connections with and without TLS. A daemon of libmicrohttpd serves only one kind, so
 * a thread accepts each connection, waits for its first byte, and passes it to one of two daemons.
 */
#ifndef CTL_HTTP_SORTER_H
#define CTL_HTTP_SORTER_H

#include "control/daemon/http/exchange.h"

/** The port has both daemons, and keeps its listener. Returns NULL if no thread can be started. */
struct ctl_http_sorter *ctl_http_sorter_start(struct ctl_http_port *port);
/** Close the connections that are still silent. NULL is fine. */
void ctl_http_sorter_stop(struct ctl_http_sorter *sorter);

#endif
