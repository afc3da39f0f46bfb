/*
 * One real libquorate with one record in flight, through its public interface. This file replaces
 * clients.c, by_device.c and by_kernel.c. Between nodes on memif, the client has a memif link to
 * the leader, unless CLIENT_ON_KERNEL is set.
 */
#include "consensus/base/address.h"
#include "dataplane/client/quorate_dpdk.h"
#include "tests/bench/packets/packets.h"

#include <rte_dev.h>

#include <err.h>
#include <stdlib.h>

static struct {
	const struct quorate_transport *transport; /* NULL: the library's socket */
	struct quorate_client *client;
	struct quorate_producer *producer;
	uint32_t record_bytes;
	qr_ns sent_ns;
	struct tally tally;
} self;

static void require(int error)
{
	if (error != QUORATE_OK)
		errx(1, "%s", quorate_reason());
}

struct access access_by_kernel(const struct dp_process *process __rte_unused)
{
	return (struct access){0};
}

struct access access_by_device(struct dp_process *process)
{
	struct dp_host *leader = dp_process_host(process, LEADER);
	const struct dp_ether_config far = {
		.common = {(uint8_t)leader->links.port_count, 1, leader->config->host_port,
			   process->pool, CLIENT_DATAGRAM_MAX},
		.device = "net_memif_leader",
		.ip = leader->config->host_ip,
	};
	const struct quorate_dpdk_options near = {.size = sizeof(near),
						  .link = "ethdev",
						  .device = "net_memif_client",
						  .address = "10.98.0.9"};
	struct quorate_dpdk *dpdk;
	char reason[512] = "DPDK has no memif";

	if (secure_getenv("CLIENT_ON_KERNEL") != NULL)
		return (struct access){0};
	/* The socket's name is abstract, so it belongs to this round's network namespace. */
	if (rte_eal_hotplug_add("vdev", far.device, "role=server,socket=library") != 0 ||
	    rte_eal_hotplug_add("vdev", near.device, "role=client,socket=library") != 0 ||
	    dp_ether_open(&far, &leader->links.ports[leader->links.port_count++], reason,
			  sizeof(reason)) != QR_OK ||
	    quorate_dpdk_open(&near, &dpdk, reason, sizeof(reason)) != QUORATE_OK)
		errx(1, "%s", reason);
	self.transport = quorate_dpdk_transport(dpdk);
	return (struct access){0};
}

static void on_done(void *user __rte_unused, uint64_t sequence, uint32_t count, uint64_t offset,
		    int error)
{
	QR_ASSERT(error == QUORATE_OK && count == 1 && offset == sequence);
	qr_histogram_record(&self.tally.latency, dp_clock_now() - self.sent_ns);
	self.tally.records++;
	self.tally.sessions = 1;
}

void clients_poll(qr_ns now_ns __rte_unused)
{
	static const uint8_t record[CLIENT_DATAGRAM_MAX];

	if (quorate_pending(self.producer) == 0) {
		int error;

		self.sent_ns = dp_clock_now();
		error = quorate_append(self.producer, record, self.record_bytes, NULL);
		require(error == QUORATE_AGAIN ? QUORATE_OK : error);
	}
	require(quorate_poll(self.client, 0));
}

const struct tally *clients_start(const struct dp_process *process,
				  struct access access __rte_unused, struct load load)
{
	const struct dp_node_config *leader = dp_config_node(&process->config, LEADER);
	const struct quorate_producer_options options = {.on_done = on_done};
	struct quorate_config *config;
	char seed[QR_ADDRESS_BYTES];

	QR_ASSERT(load.clients == 1 && load.window == 1 &&
		  load.record_bytes <= CLIENT_DATAGRAM_MAX);
	self.record_bytes = load.record_bytes;
	require(quorate_config_create(&config));
	require(quorate_config_set(config, "endpoints",
				   qr_address_print(leader->host_ip, leader->host_port, seed)));
	require(quorate_config_set(config, "cluster", process->config.cluster));
	require(quorate_config_set(config, "key_file", process->config.security_key));
	require(quorate_connect_transport_async(config, self.transport, &self.client));
	require(quorate_producer_open_async(self.client, process->config.logs[0].name, 0, &options,
					    &self.producer));
	quorate_config_destroy(config);
	return &self.tally;
}
