/*
 * The kernel retries the head of a packet socket's transmit ring for ever. So one frame that the
 * interface refuses, as a veth does beyond its peer's MTU, would silence the node. The driver may
 * also wait without a timeout for a full ring. A plain socket has neither fault. Owns nothing.
 */
#include "dataplane/port/raw.h"

#include "consensus/base/assert.h"
#include "dataplane/port/internal.h"

#include <linux/if_packet.h>
#include <sys/socket.h>
#include <unistd.h>

int dp_raw_open(uint32_t interface_index)
{
	const struct sockaddr_ll address = {.sll_family = AF_PACKET,
					    .sll_ifindex = (int)interface_index};
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -1;
	/* Without the bypass, the port's receive ring would get a copy of each frame. */
	if (setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &(int){1}, sizeof(int)) == 0 &&
	    bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
		return fd;
	(void)close(fd);
	return -1;
}

uint16_t dp_raw_send(int fd, struct rte_mbuf **mbufs, uint16_t count)
{
	struct iovec spans[DP_BURST];
	struct mmsghdr frames[DP_BURST];
	int sent;

	QR_ASSERT(count <= DP_BURST);
	for (uint16_t i = 0; i < count; i++) {
		QR_ASSERT(mbufs[i]->nb_segs == 1);
		spans[i] = (struct iovec){rte_pktmbuf_mtod(mbufs[i], void *), mbufs[i]->data_len};
		frames[i].msg_hdr = (struct msghdr){.msg_iov = &spans[i], .msg_iovlen = 1};
	}
	sent = sendmmsg(fd, frames, count, 0);
	if (sent <= 0)
		return 0;
	rte_pktmbuf_free_bulk(mbufs, (unsigned)sent);
	return (uint16_t)sent;
}
