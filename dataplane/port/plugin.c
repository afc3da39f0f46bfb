/* Which of DPDK's plugins are loaded. DPDK has no call that lists its drivers; the loader has. */
#include "dataplane/port/plugin.h"

#include "consensus/base/assert.h"

#include <rte_version.h>

#include <dlfcn.h>
#include <link.h>
#include <stdio.h>
#include <string.h>

/* The libraries of a November release carry the next year as their ABI number: 23 for 22.11. */
#define ABI_NUMBER (RTE_VER_YEAR + (RTE_VER_MONTH == 11))

struct plugin {
	const char *library;
	const char *package; /* without the ABI number */
	const char *purpose;
};

static const struct plugin plugins[] = {
	[DP_PLUGIN_MEMPOOL_RING] = {"librte_mempool_ring.so", "librte-mempool-ring",
				    "packet buffers"},
	[DP_PLUGIN_BUS_PCI] = {"librte_bus_pci.so", "librte-bus-pci", "PCI devices"},
	[DP_PLUGIN_MEMIF] = {"librte_net_memif.so", "librte-net-memif", "link = memif"},
	[DP_PLUGIN_AF_PACKET] = {"librte_net_af_packet.so", "librte-net-af-packet",
				 "link = af_packet"},
	[DP_PLUGIN_AF_XDP] = {"librte_net_af_xdp.so", "librte-net-af-xdp", "link = af_xdp"},
	[DP_PLUGIN_BOND] = {"librte_net_bond.so", "librte-net-bond", "bonds"},
};

static int is_library_of(struct dl_phdr_info *object, size_t object_bytes, void *context)
{
	const struct plugin *plugin = context;

	(void)object_bytes;
	return strstr(object->dlpi_name, plugin->library) != NULL;
}

bool dp_plugin_load(const char *library)
{
	char name[64];

	(void)snprintf(name, sizeof(name), "%s.%d", library, ABI_NUMBER);
	return dlopen(name, RTLD_NOW) != NULL;
}

void *dp_plugin_symbol(enum dp_plugin plugin, const char *symbol)
{
	char name[64];
	void *library;
	void *found;

	(void)snprintf(name, sizeof(name), "%s.%d", plugins[plugin].library, ABI_NUMBER);
	library = dlopen(name, RTLD_NOW | RTLD_NOLOAD);
	QR_ASSERT(library != NULL);
	found = dlsym(library, symbol);
	QR_ASSERT(found != NULL);
	(void)dlclose(library);
	return found;
}

bool dp_plugin_is_missing(enum dp_plugin plugin, char *ret_problem, size_t problem_bytes)
{
	struct plugin wanted = plugins[plugin];

	if (dl_iterate_phdr(is_library_of, &wanted) != 0)
		return false;
	(void)snprintf(ret_problem, problem_bytes,
		       "DPDK's driver for %s (%s) is missing: install it (Debian: apt-get install "
		       "%s%d)",
		       wanted.purpose, wanted.library, wanted.package, ABI_NUMBER);
	return true;
}
