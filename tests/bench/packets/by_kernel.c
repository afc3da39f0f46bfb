/*
 * Clients on the kernel's UDP, as cheaply as the kernel allows: one socket, a system call for each
 * burst, and segmentation offload. Client n sends from 127.1.0.0 + n (IP_PKTINFO).
 */
#include "consensus/base/address.h"
#include "tests/bench/packets/packets.h"

#include <netinet/udp.h>

#define FIRST_CLIENT 0x7f010000u
#define RUN_MAX (UINT16_MAX / CLIENT_DATAGRAM_MAX)

/** Room for IP_PKTINFO and UDP_SEGMENT. */
struct control {
	_Alignas(struct cmsghdr) uint8_t source[CMSG_SPACE(sizeof(struct in_pktinfo))];
	uint8_t segment[CMSG_SPACE(sizeof(uint16_t))];
};

struct burst {
	struct mmsghdr messages[DP_BURST];
	struct control controls[DP_BURST];
	struct iovec spans[DP_BURST];
	uint8_t buffers[DP_BURST][CLIENT_DATAGRAM_MAX];
};

static struct {
	int fd;
	union qr_socket_address leader;
	socklen_t leader_bytes;
	unsigned datagrams; /* queued */
	unsigned runs;
	uint32_t last_client;
	struct burst out;
	struct burst in;
} self;

static void put_control(uint8_t *at, int level, int type, const void *data, size_t size_bytes)
{
	struct cmsghdr header = {
		.cmsg_len = CMSG_LEN(size_bytes), .cmsg_level = level, .cmsg_type = type};

	memcpy(at, &header, sizeof(header));
	memcpy(at + CMSG_LEN(0), data, size_bytes);
}

static void flush(void)
{
	if (self.runs != 0)
		QR_ASSERT(sendmmsg(self.fd, self.out.messages, self.runs, 0) == (int)self.runs);
	self.runs = self.datagrams = 0;
}

static uint8_t *begin(void)
{
	return self.out.buffers[self.datagrams];
}

static void queue(uint32_t client, size_t size_bytes)
{
	const struct in_pktinfo source = {.ipi_spec_dst = {htonl(FIRST_CLIENT + client)}};
	struct msghdr *run = self.runs != 0 ? &self.out.messages[self.runs - 1].msg_hdr : NULL;
	struct control *control = &self.out.controls[self.runs];
	struct iovec *span = &self.out.spans[self.datagrams];

	*span = (struct iovec){begin(), size_bytes};
	if (run != NULL && client == self.last_client && run->msg_iov->iov_len == size_bytes &&
	    run->msg_iovlen < RUN_MAX) {
		run->msg_iovlen++;
		run->msg_controllen = sizeof(*control);
	} else {
		put_control(control->source, SOL_IP, IP_PKTINFO, &source, sizeof(source));
		put_control(control->segment, SOL_UDP, UDP_SEGMENT,
			    &(uint16_t){(uint16_t)size_bytes}, sizeof(uint16_t));
		self.out.messages[self.runs++].msg_hdr = (struct msghdr){
			.msg_name = &self.leader,
			.msg_namelen = self.leader_bytes,
			.msg_iov = span,
			.msg_iovlen = 1,
			.msg_control = control,
			.msg_controllen = sizeof(control->source),
		};
	}
	self.last_client = client;
	if (++self.datagrams == DP_BURST)
		flush();
}

static void poll_socket(qr_ns now_ns __rte_unused)
{
	int count = recvmmsg(self.fd, self.in.messages, DP_BURST, MSG_DONTWAIT, NULL);

	for (int i = 0; i < count; i++) {
		struct in_pktinfo to;

		memcpy(&to, self.in.controls[i].source + CMSG_LEN(0), sizeof(to));
		clients_receive(ntohl(to.ipi_addr.s_addr) - FIRST_CLIENT,
				(struct qr_span){self.in.buffers[i], self.in.messages[i].msg_len});
	}
	flush();
}

struct access access_by_kernel(const struct dp_process *process)
{
	const struct dp_node_config *leader = dp_config_node(&process->config, LEADER);

	self.fd = socket(AF_INET, SOCK_DGRAM, 0);
	QR_ASSERT(setsockopt(self.fd, SOL_IP, IP_PKTINFO, &(int){1}, sizeof(int)) == 0);
	QR_ASSERT(setsockopt(self.fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){4 << 20}, sizeof(int)) ==
		  0);
	self.leader_bytes =
		qr_address_to_socket(leader->host_ip, leader->host_port, AF_INET, &self.leader);
	for (unsigned i = 0; i < DP_BURST; i++) {
		self.in.spans[i] = (struct iovec){self.in.buffers[i], CLIENT_DATAGRAM_MAX};
		self.in.messages[i].msg_hdr = (struct msghdr){
			.msg_iov = &self.in.spans[i],
			.msg_iovlen = 1,
			.msg_control = &self.in.controls[i],
			.msg_controllen = sizeof(self.in.controls[i].source),
		};
	}
	return (struct access){begin, queue, poll_socket};
}
