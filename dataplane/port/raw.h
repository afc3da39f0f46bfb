/* Sends frames on a kernel interface, in place of the transmit ring of DPDK's AF_PACKET driver. */
#ifndef DP_PORT_RAW_H
#define DP_PORT_RAW_H

#include <rte_mbuf.h>

/** @return a socket that only sends, or -1 and errno. Needs CAP_NET_RAW. */
int dp_raw_open(uint32_t interface_index);
/** As rte_eth_tx_burst, for at most DP_BURST frames. Never blocks; any thread. */
uint16_t dp_raw_send(int fd, struct rte_mbuf **mbufs, uint16_t count);

#endif
