/*
 * One request, from its first line to the last byte of its answer.
 */
#ifndef CTL_HTTP_EXCHANGE_H
#define CTL_HTTP_EXCHANGE_H

#include "control/daemon/http/budget.h"
#include "control/daemon/http/link.h"
#include "control/daemon/http/route.h"
#include "control/daemon/http/server.h"
#include "control/shared/tls/files.h"

#include <microhttpd.h>
#include <stdatomic.h>

/**
 * A socket to listen on. Each has its own connections: whoever fills those of the network does not
 * keep the operator out who comes by the Unix socket.
 */
struct ctl_http_port {
	struct ctl_http_server *server;
	struct MHD_Daemon *daemon;	/* NULL: there is no such port */
	struct MHD_Daemon *tls_daemon;	/* with a sorter: it gets the TLS connections */
	struct ctl_http_sorter *sorter; /* NULL: `daemon` listens by itself */
	int listener;
	struct ctl_http_links links;
};

struct ctl_http_server {
	struct ctl_http_options options;
	char *socket_path;
	bool is_shared; /* with other local users */
	struct ctl_http_port tcp;
	struct ctl_http_port loopback;
	struct ctl_http_port local;
	struct ctl_tls_files *tls; /* NULL: no TLS */
	atomic_bool ending;
	_Atomic size_t large_bytes;	/* of all bodies above CTL_HTTP_BODY_MAX; orders nothing */
	struct ctl_http_budget records; /* for parsed records, which may wait long for a quorum */
	struct ctl_http_budget trees;	/* for other parsed bodies, and tokens */
	struct ctl_http_budget reads;	/* for large records that are being read or sent */
	struct ctl_http_budget pages;	/* for other pages of records that are being sent */
	/* What was answered; summed up for metrics, so no order is needed. */
	_Atomic uint64_t answered[6];
	_Atomic uint64_t refused;
	_Atomic uint64_t seconds_ns;
};

/* What libmicrohttpd calls; `context` is the port. */

void *ctl_http_exchange_begin(void *context, const char *uri, struct MHD_Connection *connection);
enum MHD_Result ctl_http_exchange_take(void *context, struct MHD_Connection *connection,
				       const char *url, const char *method, const char *version,
				       const char *body, size_t *body_bytes, void **exchange);
void ctl_http_exchange_end(void *context, struct MHD_Connection *connection, void **exchange,
			   enum MHD_RequestTerminationCode how);

#endif
