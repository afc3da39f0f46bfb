/*
 * Echo replies: the request's own bytes go back behind new headers, so that padding, options and
 * extension headers do not.
 */
#include "dataplane/packet/echo.h"

#include <rte_icmp.h>

#define ICMPV4_ECHO_REQUEST 8
#define ICMPV4_ECHO_REPLY 0
#define ICMPV6_ECHO_REQUEST 128
#define ICMPV6_ECHO_REPLY 129

/** What the checksum covers beside the message: nothing, or IPv6's pseudo-header. */
static uint16_t pseudo_sum(const struct dp_frame *frame, const struct rte_mbuf *mbuf)
{
	if (qr_ip_is_v4(frame->from))
		return 0;
	return dp_frame_ipv6_sum(
		rte_pktmbuf_mtod_offset(mbuf, const struct rte_ipv6_hdr *, frame->l3_offset),
		IPPROTO_ICMPV6, frame->l4_bytes);
}

/** A whole request whose sender can be answered. */
static bool is_request(const struct dp_frame *frame, const struct rte_mbuf *mbuf)
{
	const struct rte_icmp_hdr *icmp = dp_frame_view(mbuf, frame->l4_offset, frame->l4_bytes);
	const struct rte_ether_hdr *ether = dp_frame_view(mbuf, 0, sizeof(*ether));
	uint8_t type = qr_ip_is_v4(frame->from) ? ICMPV4_ECHO_REQUEST : ICMPV6_ECHO_REQUEST;

	return icmp != NULL && ether != NULL && frame->l4_bytes >= sizeof(*icmp) &&
	       icmp->icmp_type == type && icmp->icmp_code == 0 &&
	       rte_is_unicast_ether_addr(&ether->src_addr) &&
	       dp_frame_sum(pseudo_sum(frame, mbuf), rte_raw_cksum(icmp, frame->l4_bytes)) ==
		       0xffff;
}

/** An IP header in the place of whatever the request had; the mbuf begins with it. */
static void put_ip(const struct dp_frame_local *local, const struct dp_frame *frame,
		   struct rte_mbuf *mbuf)
{
	if (qr_ip_is_v4(local->ip)) {
		struct rte_ipv4_hdr ip =
			dp_frame_ipv4(local, frame->from, IPPROTO_ICMP, frame->l4_bytes);

		ip.hdr_checksum = rte_ipv4_cksum(&ip);
		(void)rte_pktmbuf_adj(mbuf, (uint16_t)(frame->l4_offset - sizeof(ip)));
		memcpy(rte_pktmbuf_mtod(mbuf, void *), &ip, sizeof(ip));
	} else {
		struct rte_ipv6_hdr ip =
			dp_frame_ipv6(local, frame->from, IPPROTO_ICMPV6, frame->l4_bytes);

		(void)rte_pktmbuf_adj(mbuf, (uint16_t)(frame->l4_offset - sizeof(ip)));
		memcpy(rte_pktmbuf_mtod(mbuf, void *), &ip, sizeof(ip));
	}
}

bool dp_echo_answer(const struct dp_frame_local *local, const struct dp_frame *frame,
		    struct rte_mbuf *mbuf)
{
	bool is_v4 = qr_ip_is_v4(local->ip);
	struct rte_ether_addr asker;
	struct rte_icmp_hdr *icmp;
	uint16_t sum;

	if (!is_request(frame, mbuf))
		return false;
	icmp = dp_frame_view(mbuf, frame->l4_offset, frame->l4_bytes);
	asker = rte_pktmbuf_mtod(mbuf, const struct rte_ether_hdr *)->src_addr;
	mbuf->data_len = (uint16_t)(frame->l4_offset + frame->l4_bytes);
	mbuf->pkt_len = mbuf->data_len;
	icmp->icmp_type = is_v4 ? ICMPV4_ECHO_REPLY : ICMPV6_ECHO_REPLY;
	icmp->icmp_cksum = 0;
	/* The pseudo-header is the same: the two addresses only change places. */
	sum = dp_frame_sum(pseudo_sum(frame, mbuf), rte_raw_cksum(icmp, frame->l4_bytes));
	icmp->icmp_cksum = (rte_be16_t)~sum;
	put_ip(local, frame, mbuf);
	mbuf->ol_flags = 0;
	return dp_frame_put_ether(
		local, &asker,
		is_v4 ? RTE_BE16(RTE_ETHER_TYPE_IPV4) : RTE_BE16(RTE_ETHER_TYPE_IPV6), mbuf);
}
