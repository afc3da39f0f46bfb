/*
 * Ways to join, the narrowest first. Of DPDK 22.11's drivers
 *
 *   e1000, ixgbe, iavf, bnxt, mlx5  take a list of addresses;
 *   af_packet, af_xdp               leave filters to the kernel, and would only make the interface
 *                                   promiscuous, which outlives a process that is killed: the
 *                                   kernel is asked through a socket that ends with us;
 *   virtio, vmxnet3, i40e, ice      take all multicast or none;
 *   ena, gve                        have no filter to set: their hosts decide.
 */
#include "dataplane/port/group.h"

#include <rte_errno.h>
#include <rte_ethdev.h>

#include <errno.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/** By the kernel, on its interface. @return 0 or errno. */
static int join_interface(uint32_t if_index, const struct rte_ether_addr *mac, int *ret_fd)
{
	struct packet_mreq request = {
		.mr_ifindex = (int)if_index,
		.mr_type = PACKET_MR_MULTICAST,
		.mr_alen = RTE_ETHER_ADDR_LEN,
	};
	/* Protocol 0: it receives nothing itself. */
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return errno;
	memcpy(request.mr_address, mac->addr_bytes, RTE_ETHER_ADDR_LEN);
	if (setsockopt(fd, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request, sizeof(request)) != 0) {
		int number = errno;

		(void)close(fd);
		return number;
	}
	*ret_fd = fd;
	return 0;
}

enum qr_error dp_group_join(uint16_t port_id, uint32_t if_index, const struct rte_ether_addr *mac,
			    int *ret_fd, const struct dp_port_problem *problem)
{
	struct rte_ether_addr list = *mac;
	int result = rte_eth_dev_set_mc_addr_list(port_id, &list, 1);

	*ret_fd = -1;
	if (result == -ENOTSUP && if_index != 0)
		result = -join_interface(if_index, mac, ret_fd);
	if (result == -ENOTSUP)
		result = rte_eth_allmulticast_enable(port_id);
	if (result == -ENOTSUP)
		result = rte_eth_promiscuous_enable(port_id);
	if (result == 0 || result == -ENOTSUP)
		return QR_OK;
	return dp_port_fail(problem, result == -EPERM ? QR_DENIED : QR_UNSUPPORTED,
			    "the device does not accept the multicast address at which IPv6 "
			    "neighbours look for it: %s; use an IPv4 address",
			    rte_strerror(-result));
}
