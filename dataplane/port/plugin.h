/*
 * DPDK's drivers are plugins, and Debian ships each in a package of its own. DPDK reports a missing
 * one like any other failure, so callers ask here after a failure, and name the real cause.
 */
#ifndef DP_PORT_PLUGIN_H
#define DP_PORT_PLUGIN_H

#include <stdbool.h>
#include <stddef.h>

enum dp_plugin {
	DP_PLUGIN_MEMPOOL_RING,
	DP_PLUGIN_BUS_PCI,
	DP_PLUGIN_MEMIF,
	DP_PLUGIN_AF_PACKET,
	DP_PLUGIN_AF_XDP,
	DP_PLUGIN_BOND,
};

/**
 * Whether this process has not loaded the plugin. Call it after rte_eal_init, even a failed one.
 *
 * @param ret_problem  if it is missing, the cause and the package to install; otherwise untouched.
 * Context: any thread.
 */
bool dp_plugin_is_missing(enum dp_plugin plugin, char *ret_problem, size_t problem_bytes);
/** Load a plugin before rte_eal_init would. @return false if it is not installed. */
bool dp_plugin_load(const char *library);
/** A function of a plugin that is loaded. */
void *dp_plugin_symbol(enum dp_plugin plugin, const char *symbol);

#endif
