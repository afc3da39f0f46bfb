/*
 * A server with a few routes, on a free port and a Unix socket in a directory of its own.
 */
#ifndef TESTS_UNIT_CONTROL_HTTP_RIG_H
#define TESTS_UNIT_CONTROL_HTTP_RIG_H

#include "control/daemon/http/server.h"

#include <stdatomic.h>

struct http_rig {
	struct ctl_http_options options;
	struct ctl_http_server *server;
	char directory[32];
	char socket_path[64];
	atomic_int waiting; /* handlers in /wait */
	atomic_bool go;	    /* lets them end */
	atomic_int closed;  /* streams */
};

/** @param change  of the options, or zeros. At 127.0.0.1. */
void http_rig_start(struct http_rig *rig, const struct ctl_http_options *change);
/** @param ip  all zeros: every address of the machine, of both families. */
void http_rig_start_at(struct http_rig *rig, const struct ctl_http_options *change,
		       struct qr_ip ip);
void http_rig_stop(struct http_rig *rig);
/** A connection to its port. */
int http_rig_connect(const struct http_rig *rig);
/** Wait until a counter has a value; fails the test after ten seconds. */
void http_rig_await(const atomic_int *counter, int value);

#endif
