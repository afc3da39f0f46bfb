/*
 * What quorated gives up once its ports, its memory and its disk rings are there, and before any
 * core has taken a datagram: capabilities, the means to gain any, and most system calls.
 *
 * Nothing here ends a start. What cannot be given up is told.
 *
 * Threads: the main thread, for all of them.
 */
#ifndef DP_QUORATED_SANDBOX_H
#define DP_QUORATED_SANDBOX_H

#include "dataplane/config/config.h"

#include <signal.h>

#define DP_SANDBOX_SIGNAL SIGURG /* no thread may block it */

/** The mode of files, directories and sockets. Before any is made. */
void dp_sandbox_narrow_modes(const struct dp_config *config, qr_nodes hosted);
/** Give it all up, and print a line of the banner that says what is left. */
void dp_sandbox_enter(const struct dp_config *config, qr_nodes hosted);

/* ---- filter.c ---- */

/**
 * Set no_new_privs and the filter of system calls, on all threads.
 * @param has_device  a driver of DPDK runs a network interface.
 * @return 0, or errno.
 */
int dp_filter_load(bool has_device);

#endif
