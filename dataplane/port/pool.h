/*
 * The process' mbuf pool: one for all its ports, so that a buffer can travel from any port to any
 * core. A buffer holds a whole frame, so no datagram of ours is ever received as a chain.
 */
#ifndef DP_PORT_POOL_H
#define DP_PORT_POOL_H

#include "dataplane/packet/frame.h"

#include <rte_mbuf.h>

/* AF_XDP and AF_PACKET want room for 2 KiB even where datagrams are smaller. */
#define DP_POOL_ROOM_MIN 2048u
/* What AF_PACKET has in front of a frame in its ring beyond what its driver counts. */
#define DP_POOL_SLACK_BYTES 34u
/* Intel's cards count in these units, and ice of DPDK 22.11 rounds a buffer's size up to them. */
#define DP_POOL_ROOM_UNIT 128
/* The largest datagram_max that a buffer's 16-bit length allows. */
#define DP_POOL_DATAGRAM_MAX                                                                       \
	((uint32_t)RTE_ALIGN_FLOOR(UINT16_MAX - RTE_PKTMBUF_HEADROOM, DP_POOL_ROOM_UNIT) -         \
	 (uint32_t)DP_FRAME_OVERHEAD - DP_POOL_SLACK_BYTES)

/** Bytes of data behind the headroom that a frame with a datagram of `datagram_max` takes. */
static inline uint32_t dp_pool_room_bytes(uint32_t datagram_max)
{
	uint32_t room = datagram_max + (uint32_t)DP_FRAME_OVERHEAD + DP_POOL_SLACK_BYTES;

	if (room < DP_POOL_ROOM_MIN)
		room = DP_POOL_ROOM_MIN;
	return RTE_ALIGN_CEIL(room, DP_POOL_ROOM_UNIT);
}

/** Bytes of memory that a pool takes: the budget. */
size_t dp_pool_size_bytes(uint32_t count, uint32_t datagram_max);

/**
 * @param count   buffers. Ports hold some even when idle: DP_BURST a queue of a host port, a RX
 *                ring's worth a queue of a physical or AF_XDP port; a lcore's cache up to 384.
 * @param socket  NUMA socket or SOCKET_ID_ANY.
 * @return NULL when memory is short, DP_PLUGIN_MEMPOOL_RING is missing, or datagram_max exceeds
 *         DP_POOL_DATAGRAM_MAX. rte_mempool_free releases the pool.
 */
struct rte_mempool *dp_pool_create(uint32_t count, uint32_t datagram_max, int socket);

#define DP_POOL_PAGE_BYTES 4096u
/**
 * The same for AF_XDP: each buffer is one page. The driver tells the kernel of
 * only as many bytes as the buffers have, so an ordinary pool's gaps would leave buffers outside.
 */
struct rte_mempool *dp_pool_create_paged(uint32_t count);

#endif
