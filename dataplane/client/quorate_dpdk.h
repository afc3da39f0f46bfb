/*
 * libquorate-dpdk: a transport that carries a client's datagrams on a DPDK device. It handles
 * Ethernet, VLANs, IPv4 or IPv6, ARP, neighbour discovery and ping with the code of the nodes.
 *
 *	cc program.c $(pkg-config --cflags --libs quorate-dpdk)
 *
 *	rte_eal_init(argc, argv);
 *	error = quorate_dpdk_open(&options, &dpdk, reason, sizeof(reason));
 *	error = quorate_connect_transport_async(config, quorate_dpdk_transport(dpdk), &client);
 *
 * The transport takes the whole device, and serves one client at a time. It answers ARP and ping
 * only while that client polls. A thread of its own watches the link, restarts the device after a
 * reset, and reports such events to DPDK's log. Once the device is gone, calls return QUORATE_IO.
 */
#ifndef QUORATE_DPDK_H
#define QUORATE_DPDK_H

#include "quorate_transport.h"

#ifdef __cplusplus
extern "C" {
#endif

struct quorate_dpdk;

/** Zero the structure, and set `size` to its sizeof. */
struct quorate_dpdk_options {
	size_t size;
	/*
	 * "pci" or NULL          `device` is a card's PCI address
	 * "af_xdp", "af_packet"  `device` is an interface of the kernel
	 * "ethdev"               `device` names a stopped port that DPDK already has, as from
	 *                        --vdev. The transport does not restart it after a reset
	 */
	const char *link;
	const char *device;
	const char *address;  /* "10.0.0.9" or "fd00::9"; no kernel may have it */
	const char *gateway;  /* the router to other networks; NULL: none */
	uint32_t prefix_bits; /* of the local network; required with a gateway */
	uint32_t vlan;	      /* 0: untagged */
};

/**
 * Start the device, with one queue pair and a pool of up to 20 MiB. Call it after rte_eal_init.
 * The link may still be down.
 *
 * @param options     read until return.
 * @param ret_reason  on an error, the cause and the next step; 512 bytes suffice. This call does
 *                    not set quorate_reason.
 * Errors: CONFIG, NOT_FOUND, DENIED, LOCKED, UNSUPPORTED, NO_MEMORY, IO.
 * Threads: one thread at a time may open and close devices.
 */
QUORATE_API int quorate_dpdk_open(const struct quorate_dpdk_options *options,
				  struct quorate_dpdk **ret_dpdk, char *ret_reason,
				  size_t reason_bytes);
/** Borrowed until quorate_dpdk_close. Any thread may poll the client, but an lcore is faster. */
QUORATE_API const struct quorate_transport *quorate_dpdk_transport(const struct quorate_dpdk *dpdk);
/** Stop the device; its pool stays for the next open. Close its client first. Accepts NULL. */
QUORATE_API void quorate_dpdk_close(struct quorate_dpdk *dpdk);

#ifdef __cplusplus
}
#endif

#endif
