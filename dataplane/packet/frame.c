/*
 * Frames. DPDK's header structs are laid over the buffer only behind a length check
 * (`dp_frame_view`), and only once: the reader never goes beyond what the check covered.
 *
 * Lengths shrink on the way in: bytes on the wire >= IP's length >= UDP length. Ethernet pads short
 * frames, so bytes behind the IP packet are cut off; an IP packet that is longer than its UDP
 * datagram has no business here and is ignored.
 *
 * What we send to peers over IPv4 is an atomic datagram (RFC 6864): DF set, identification 0, never
 * a fragment. Clients may live behind a narrower link, so what they get may be cut up on the way.
 */
#include "dataplane/packet/frame.h"

#include "consensus/base/assert.h"
#include "dataplane/packet/extension.h"

#include <rte_byteorder.h>
#include <rte_icmp.h>
#include <rte_ip.h>
#include <rte_udp.h>

#define VERSION_4 (4u << 4)
#define VERSION_6 (6u << 28)
#define IHL_PLAIN (sizeof(struct rte_ipv4_hdr) / 4)
#define TTL 64
#define IPV4_MULTICAST_MIN 0xe0000000u /* 224.0.0.0; RTE_IPV4 shifts into the sign */
#define IPV6_MULTICAST 0xff
#define NDP_SOLICITATION 135
#define NDP_ADVERTISEMENT 136

/* ---- receiving ---- */

/** The VLAN of a frame is ours; steps over the tag. Priority-tagged frames (id 0) are untagged. */
static bool vlan_matches(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
			 rte_be16_t *type, uint32_t *offset)
{
	uint16_t vlan = 0;

	if ((mbuf->ol_flags & RTE_MBUF_F_RX_VLAN_STRIPPED) != 0) {
		vlan = mbuf->vlan_tci & RTE_ETHER_MAX_VLAN_ID;
	} else if (*type == RTE_BE16(RTE_ETHER_TYPE_VLAN)) {
		const struct rte_vlan_hdr *tag = dp_frame_view(mbuf, *offset, sizeof(*tag));

		if (tag == NULL)
			return false;
		vlan = rte_be_to_cpu_16(tag->vlan_tci) & RTE_ETHER_MAX_VLAN_ID;
		*type = tag->eth_proto;
		*offset += (uint32_t)sizeof(*tag);
	}
	return vlan == local->vlan;
}

/** The Ethernet header is for us. `ret_type` and `ret_offset`: what follows, and where. */
static bool parse_ether(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
			rte_be16_t *ret_type, uint32_t *ret_offset)
{
	const struct rte_ether_hdr *ether = dp_frame_view(mbuf, 0, sizeof(*ether));

	if (ether == NULL)
		return false;
	*ret_type = ether->ether_type;
	*ret_offset = sizeof(*ether);
	if (!vlan_matches(local, mbuf, ret_type, ret_offset))
		return false;
	if (rte_is_same_ether_addr(&ether->dst_addr, &local->mac))
		return true;
	/* Whoever looks for us does not know our MAC yet. */
	if (*ret_type == RTE_BE16(RTE_ETHER_TYPE_IPV6)) {
		struct rte_ether_addr group =
			dp_frame_multicast_mac(dp_frame_solicited_ip(local->ip));

		return rte_is_same_ether_addr(&ether->dst_addr, &group);
	}
	return *ret_type == RTE_BE16(RTE_ETHER_TYPE_ARP) &&
	       rte_is_broadcast_ether_addr(&ether->dst_addr);
}

/** What the device says of a checksum: 1 it holds, 0 it does not, -1 nothing. */
static int verdict_of(uint64_t flags, uint64_t good, uint64_t bad)
{
	uint64_t verdict = flags & (good | bad);

	/* Both: another guest of our host left it out, and the bytes never were on a wire. */
	if (verdict == good || verdict == (good | bad))
		return 1;
	return verdict == bad ? 0 : -1;
}

static bool ipv4_checksum_holds(const struct rte_ipv4_hdr *ip, size_t header_bytes, uint64_t flags)
{
	int verdict = verdict_of(flags, RTE_MBUF_F_RX_IP_CKSUM_GOOD, RTE_MBUF_F_RX_IP_CKSUM_BAD);

	if (verdict >= 0)
		return verdict == 1;
	if (header_bytes == sizeof(*ip)) /* a constant length needs no loop */
		return rte_raw_cksum(ip, sizeof(*ip)) == 0xffff;
	return rte_raw_cksum(ip, header_bytes) == 0xffff;
}

/** An IPv4 address as it stands in a packet. */
static struct qr_ip ip_of_wire(rte_be32_t ipv4)
{
	struct qr_ip ip = {{[10] = 0xff, [11] = 0xff}};

	memcpy(ip.bytes + QR_IP_V4_AT, &ipv4, sizeof(ipv4));
	return ip;
}

/** A sender that can be answered: no multicast, broadcast, loopback, unspecified, nor ourselves. */
static bool is_ipv4_sender(uint32_t ipv4, uint32_t ours)
{
	return ipv4 != 0 && ipv4 != ours && ipv4 < IPV4_MULTICAST_MIN && ipv4 >> 24 != 127;
}

/** The same of IPv6, where IPv4 addresses have no business: that is how we write them. */
static bool is_ipv6_sender(struct qr_ip ip, struct qr_ip ours)
{
	return !qr_ip_is_none(ip) && !qr_ip_is_same(ip, ours) && !qr_ip_is_loopback(ip) &&
	       !qr_ip_is_v4(ip) && ip.bytes[0] != IPV6_MULTICAST;
}

/** A packet as both families have it. */
struct packet {
	uint8_t protocol;
	bool has_sender;     /* it says from whom it is, and that one can be answered */
	bool is_part;	     /* one of several fragments */
	bool is_multicast;   /* to the address at which we are looked for */
	bool was_fragmented; /* says so, at least */
};

/** An IPv4 packet to us; fills the offsets. */
static bool parse_ipv4(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
		       struct dp_frame *frame, struct packet *packet)
{
	const struct rte_ipv4_hdr *ip = dp_frame_view(mbuf, frame->l3_offset, sizeof(*ip));
	uint32_t ours = qr_ip_v4(local->ip);
	uint32_t header_bytes;
	uint32_t total_bytes;

	if (ip == NULL || ip->version_ihl >> 4 != 4)
		return false;
	header_bytes = (ip->version_ihl & RTE_IPV4_HDR_IHL_MASK) * RTE_IPV4_IHL_MULTIPLIER;
	total_bytes = rte_be_to_cpu_16(ip->total_length);
	if (header_bytes < sizeof(*ip) || total_bytes < header_bytes ||
	    dp_frame_view(mbuf, frame->l3_offset, total_bytes) == NULL)
		return false;
	/* Of an IPv6 address `ours` is 0, which no packet is for. */
	packet->has_sender = is_ipv4_sender(rte_be_to_cpu_32(ip->src_addr), ours);
	if (ours == 0 || rte_be_to_cpu_32(ip->dst_addr) != ours || !packet->has_sender ||
	    !ipv4_checksum_holds(ip, header_bytes, mbuf->ol_flags))
		return false;
	frame->l4_offset = frame->l3_offset + header_bytes;
	frame->l4_bytes = total_bytes - header_bytes;
	frame->from = ip_of_wire(ip->src_addr);
	packet->protocol = ip->next_proto_id;
	packet->is_part = (ip->fragment_offset &
			   RTE_BE16(RTE_IPV4_HDR_MF_FLAG | RTE_IPV4_HDR_OFFSET_MASK)) != 0;
	return true;
}

/** An IPv6 packet to us, or to whoever has our address; fills the offsets. */
static bool parse_ipv6(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
		       struct dp_frame *frame, struct packet *packet)
{
	const struct rte_ipv6_hdr *ip = dp_frame_view(mbuf, frame->l3_offset, sizeof(*ip));
	struct dp_extension extension;
	struct qr_span payload;
	struct qr_ip to;

	/* ::ffff:A.B.C.D is how we write IPv4, and on no wire (RFC 4942 §2.2). */
	if (ip == NULL || qr_ip_is_v4(local->ip) || *(const uint8_t *)ip >> 4 != 6)
		return false;
	payload.size_bytes = rte_be_to_cpu_16(ip->payload_len);
	payload.data =
		dp_frame_view(mbuf, frame->l3_offset + (uint32_t)sizeof(*ip), payload.size_bytes);
	if (payload.data == NULL || !dp_extension_skip(ip->proto, payload, &extension))
		return false;
	memcpy(frame->from.bytes, &ip->src_addr, sizeof(ip->src_addr));
	memcpy(to.bytes, &ip->dst_addr, sizeof(ip->dst_addr));
	packet->is_multicast = qr_ip_is_same(to, dp_frame_solicited_ip(local->ip));
	packet->has_sender = is_ipv6_sender(frame->from, local->ip);
	if (!packet->is_multicast && !qr_ip_is_same(to, local->ip))
		return false;
	packet->protocol = extension.protocol;
	packet->is_part = extension.is_part;
	packet->was_fragmented = extension.has_fragment;
	frame->l4_offset = frame->l3_offset + (uint32_t)sizeof(*ip) + extension.bytes;
	frame->l4_bytes = (uint32_t)payload.size_bytes - extension.bytes;
	return true;
}

/** The UDP length was checked against what is there. */
static bool udp_checksum_holds(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
			       const struct dp_frame *frame, const struct rte_udp_hdr *udp)
{
	const void *ip = rte_pktmbuf_mtod_offset(mbuf, const void *, frame->l3_offset);
	int verdict =
		verdict_of(mbuf->ol_flags, RTE_MBUF_F_RX_L4_CKSUM_GOOD, RTE_MBUF_F_RX_L4_CKSUM_BAD);
	uint16_t pseudo_sum;

	/* IPv6 has no checksum of its own, and so UDP no choice: RFC 8200 §8.1. */
	if (udp->dgram_cksum == 0)
		return qr_ip_is_v4(local->ip);
	if (verdict >= 0)
		return verdict == 1;
	pseudo_sum = qr_ip_is_v4(local->ip) ? rte_ipv4_phdr_cksum(ip, 0)
					    : dp_frame_ipv6_sum(ip, IPPROTO_UDP, frame->l4_bytes);
	return dp_frame_sum(pseudo_sum, rte_raw_cksum(udp, frame->l4_bytes)) == 0xffff;
}

/** Whose of ours a UDP port is. @return false: nobody's. */
static bool find_core(const struct dp_frame_local *local, uint16_t port, struct dp_frame *frame)
{
	if (port >= local->udp_base && port - local->udp_base < local->cores) {
		frame->core = (uint8_t)(port - local->udp_base);
		return true;
	}
	frame->is_client = local->udp_clients != 0 && port >= local->udp_clients &&
			   port - local->udp_clients < local->cores;
	frame->core = frame->is_client ? (uint8_t)(port - local->udp_clients) : 0;
	return frame->is_client;
}

/** A datagram for one of our cores. */
static bool parse_udp(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
		      struct dp_frame *frame)
{
	const struct rte_udp_hdr *udp = dp_frame_view(mbuf, frame->l4_offset, sizeof(*udp));

	if (udp == NULL || frame->l4_bytes < sizeof(*udp) ||
	    rte_be_to_cpu_16(udp->dgram_len) != frame->l4_bytes)
		return false;
	if (!find_core(local, rte_be_to_cpu_16(udp->dst_port), frame) || udp->src_port == 0)
		return false;
	if (!udp_checksum_holds(local, mbuf, frame, udp))
		return false;
	frame->payload.data = (const uint8_t *)(udp + 1);
	frame->payload.size_bytes = frame->l4_bytes - sizeof(*udp);
	frame->from_udp = rte_be_to_cpu_16(udp->src_port);
	return true;
}

/** An ICMPv6 message: whether it is about neighbours. */
static bool is_ndp(const struct rte_mbuf *mbuf, const struct dp_frame *frame)
{
	const uint8_t *type = dp_frame_view(mbuf, frame->l4_offset, 1);

	return frame->l4_bytes != 0 && type != NULL &&
	       (*type == NDP_SOLICITATION || *type == NDP_ADVERTISEMENT);
}

static enum dp_frame_kind parse_packet(const struct dp_frame_local *local,
				       const struct rte_mbuf *mbuf, const struct packet *packet,
				       struct dp_frame *frame)
{
	/* Only who looks for a neighbour speaks to a group, or has no address. */
	if (packet->protocol == IPPROTO_ICMPV6 && !qr_ip_is_v4(local->ip) && is_ndp(mbuf, frame)) {
		return !packet->was_fragmented /* RFC 6980 */ &&
				       (packet->has_sender || qr_ip_is_none(frame->from))
			       ? DP_FRAME_NDP
			       : DP_FRAME_IGNORED;
	}
	if (packet->is_multicast || !packet->has_sender)
		return DP_FRAME_IGNORED;
	if (packet->protocol == IPPROTO_UDP && packet->is_part)
		return DP_FRAME_FRAGMENT;
	if (packet->is_part)
		return DP_FRAME_IGNORED;
	if (packet->protocol == IPPROTO_UDP)
		return parse_udp(local, mbuf, frame) ? DP_FRAME_DATAGRAM : DP_FRAME_IGNORED;
	return packet->protocol == (qr_ip_is_v4(local->ip) ? IPPROTO_ICMP : IPPROTO_ICMPV6)
		       ? DP_FRAME_ICMP
		       : DP_FRAME_IGNORED;
}

enum dp_frame_kind dp_frame_parse(const struct dp_frame_local *local, struct rte_mbuf *mbuf,
				  struct dp_frame *ret_frame)
{
	struct packet packet = {0};
	rte_be16_t type;

	*ret_frame = (struct dp_frame){0};
	if (mbuf->nb_segs != 1 && rte_pktmbuf_linearize(mbuf) != 0)
		return DP_FRAME_IGNORED;
	if (!parse_ether(local, mbuf, &type, &ret_frame->l3_offset))
		return DP_FRAME_IGNORED;
	if (type == RTE_BE16(RTE_ETHER_TYPE_ARP))
		return qr_ip_is_v4(local->ip) ? DP_FRAME_ARP : DP_FRAME_IGNORED;
	if (type == RTE_BE16(RTE_ETHER_TYPE_IPV4)
		    ? !parse_ipv4(local, mbuf, ret_frame, &packet)
		    : type != RTE_BE16(RTE_ETHER_TYPE_IPV6) ||
			      !parse_ipv6(local, mbuf, ret_frame, &packet))
		return DP_FRAME_IGNORED;
	return parse_packet(local, mbuf, &packet, ret_frame);
}

/* ---- sending ---- */

bool dp_frame_put_ether(const struct dp_frame_local *local, const struct rte_ether_addr *to,
			rte_be16_t ether_type, struct rte_mbuf *mbuf)
{
	size_t tag_bytes = local->vlan != 0 ? sizeof(struct rte_vlan_hdr) : 0;
	struct rte_ether_hdr *ether = (struct rte_ether_hdr *)(void *)rte_pktmbuf_prepend(
		mbuf, (uint16_t)(sizeof(*ether) + tag_bytes));

	if (ether == NULL)
		return false;
	ether->dst_addr = *to;
	ether->src_addr = local->mac;
	ether->ether_type = ether_type;
	if (local->vlan != 0) {
		struct rte_vlan_hdr *tag = (struct rte_vlan_hdr *)(ether + 1);

		tag->vlan_tci = rte_cpu_to_be_16(local->vlan);
		tag->eth_proto = ether_type;
		ether->ether_type = RTE_BE16(RTE_ETHER_TYPE_VLAN);
	}
	return true;
}

static rte_be32_t wire_of(const struct qr_ip *ip)
{
	rte_be32_t ipv4;

	memcpy(&ipv4, ip->bytes + QR_IP_V4_AT, sizeof(ipv4));
	return ipv4;
}

/** In its place: a header that is made elsewhere and copied costs 4 ns more a frame. */
static inline void put_ipv4(struct rte_ipv4_hdr *ip, const struct dp_frame_local *local,
			    const struct qr_ip *to, uint8_t protocol, size_t l4_bytes)
{
	ip->version_ihl = VERSION_4 | IHL_PLAIN;
	ip->type_of_service = 0;
	ip->total_length = rte_cpu_to_be_16((uint16_t)(sizeof(*ip) + l4_bytes));
	ip->packet_id = 0;
	ip->fragment_offset = RTE_BE16(RTE_IPV4_HDR_DF_FLAG);
	ip->time_to_live = TTL;
	ip->next_proto_id = protocol;
	ip->hdr_checksum = 0;
	ip->src_addr = wire_of(&local->ip);
	ip->dst_addr = wire_of(to);
}

struct rte_ipv4_hdr dp_frame_ipv4(const struct dp_frame_local *local, struct qr_ip to,
				  uint8_t protocol, size_t l4_bytes)
{
	struct rte_ipv4_hdr ip;

	put_ipv4(&ip, local, &to, protocol, l4_bytes);
	return ip;
}

struct rte_ipv6_hdr dp_frame_ipv6(const struct dp_frame_local *local, struct qr_ip to,
				  uint8_t protocol, size_t l4_bytes)
{
	struct rte_ipv6_hdr ip = {
		.vtc_flow = RTE_BE32(VERSION_6),
		.payload_len = rte_cpu_to_be_16((uint16_t)l4_bytes),
		.proto = protocol,
		.hop_limits = TTL,
	};

	memcpy(&ip.src_addr, local->ip.bytes, sizeof(ip.src_addr));
	memcpy(&ip.dst_addr, to.bytes, sizeof(ip.dst_addr));
	return ip;
}

uint16_t dp_frame_ipv6_sum(const struct rte_ipv6_hdr *ip, uint8_t protocol, uint32_t l4_bytes)
{
	uint16_t addresses = rte_raw_cksum(&ip->src_addr, 2 * sizeof(ip->src_addr));

	return dp_frame_sum(addresses, dp_frame_sum(rte_cpu_to_be_16((uint16_t)l4_bytes),
						    rte_cpu_to_be_16(protocol)));
}

struct qr_ip dp_frame_solicited_ip(struct qr_ip ip)
{
	struct qr_ip group = {{0xff, 2, [11] = 1, [12] = 0xff}};

	memcpy(group.bytes + 13, ip.bytes + 13, 3);
	return group;
}

struct rte_ether_addr dp_frame_multicast_mac(struct qr_ip group)
{
	struct rte_ether_addr mac = {{0x33, 0x33}};

	memcpy(mac.addr_bytes + 2, group.bytes + 12, 4);
	return mac;
}

/** UDP's checksum over all segments; the headers start at the mbuf's data. */
static rte_be16_t udp_checksum(const struct rte_mbuf *mbuf, uint32_t ip_bytes, uint16_t pseudo_sum)
{
	uint32_t udp_bytes = mbuf->pkt_len - ip_bytes;
	uint16_t raw = 0;
	uint16_t sum;

	if (rte_raw_cksum_mbuf(mbuf, ip_bytes, udp_bytes, &raw) != 0)
		return 0;
	sum = dp_frame_sum(raw, pseudo_sum);
	/* 0 means none, and in one's complement all ones is the same number. */
	return (rte_be16_t)(sum == 0xffff ? 0xffff : ~sum & 0xffff);
}

/** Have the device fill them in; `flags` beside UDP's. */
static void offload(const struct dp_frame_local *local, struct rte_mbuf *mbuf, uint16_t ip_bytes,
		    uint64_t flags)
{
	mbuf->l2_len =
		sizeof(struct rte_ether_hdr) + (local->vlan != 0 ? sizeof(struct rte_vlan_hdr) : 0);
	mbuf->l3_len = ip_bytes & 0x1ffu; /* as wide as the field */
	mbuf->ol_flags |= flags | RTE_MBUF_F_TX_UDP_CKSUM;
}

static void fill_ipv4(const struct dp_frame_local *local, const struct dp_frame_route *route,
		      struct rte_mbuf *mbuf, struct rte_udp_hdr *udp)
{
	struct rte_ipv4_hdr *ip = rte_pktmbuf_mtod(mbuf, struct rte_ipv4_hdr *);

	put_ipv4(ip, local, &route->ip, IPPROTO_UDP, mbuf->pkt_len - sizeof(*ip));
	if (route->may_fragment) {
		ip->fragment_offset = 0;
		ip->packet_id = rte_cpu_to_be_16(route->id);
	}
	switch (local->checksum) {
	case DP_CHECKSUM_NONE:
		ip->hdr_checksum = rte_ipv4_cksum(ip);
		break;
	case DP_CHECKSUM_SOFTWARE:
		ip->hdr_checksum = rte_ipv4_cksum(ip);
		udp->dgram_cksum = udp_checksum(mbuf, sizeof(*ip), rte_ipv4_phdr_cksum(ip, 0));
		break;
	case DP_CHECKSUM_OFFLOAD:
		offload(local, mbuf, sizeof(*ip), RTE_MBUF_F_TX_IPV4 | RTE_MBUF_F_TX_IP_CKSUM);
		udp->dgram_cksum = rte_ipv4_phdr_cksum(ip, mbuf->ol_flags);
		break;
	}
}

static void fill_ipv6(const struct dp_frame_local *local, const struct dp_frame_route *route,
		      struct rte_mbuf *mbuf, struct rte_udp_hdr *udp)
{
	struct rte_ipv6_hdr *ip = rte_pktmbuf_mtod(mbuf, struct rte_ipv6_hdr *);

	*ip = dp_frame_ipv6(local, route->ip, IPPROTO_UDP, mbuf->pkt_len - sizeof(*ip));
	if (local->checksum == DP_CHECKSUM_OFFLOAD) {
		offload(local, mbuf, sizeof(*ip), RTE_MBUF_F_TX_IPV6);
		udp->dgram_cksum = rte_ipv6_phdr_cksum(ip, mbuf->ol_flags);
	} else {
		udp->dgram_cksum = udp_checksum(mbuf, sizeof(*ip), rte_ipv6_phdr_cksum(ip, 0));
	}
}

bool dp_frame_build(const struct dp_frame_local *local, const struct dp_frame_route *route,
		    struct rte_mbuf *mbuf)
{
	bool is_v4 = qr_ip_is_v4(local->ip);
	uint16_t ip_bytes = is_v4 ? sizeof(struct rte_ipv4_hdr) : sizeof(struct rte_ipv6_hdr);
	uint32_t datagram_bytes = mbuf->pkt_len;
	struct rte_udp_hdr *udp;

	if (datagram_bytes > UINT16_MAX - sizeof(struct rte_ipv4_hdr) - sizeof(*udp) ||
	    rte_pktmbuf_headroom(mbuf) < DP_FRAME_OVERHEAD || qr_ip_is_v4(route->ip) != is_v4)
		return false;
	udp = (struct rte_udp_hdr *)(void *)rte_pktmbuf_prepend(mbuf, sizeof(*udp));
	*udp = (struct rte_udp_hdr){
		.src_port = rte_cpu_to_be_16(route->from_udp),
		.dst_port = rte_cpu_to_be_16(route->udp),
		.dgram_len = rte_cpu_to_be_16((uint16_t)(datagram_bytes + sizeof(*udp))),
	};
	(void)rte_pktmbuf_prepend(mbuf, ip_bytes);
	if (is_v4) {
		fill_ipv4(local, route, mbuf, udp);
	} else {
		fill_ipv6(local, route, mbuf, udp);
	}
	return dp_frame_put_ether(
		local, &route->mac,
		is_v4 ? RTE_BE16(RTE_ETHER_TYPE_IPV4) : RTE_BE16(RTE_ETHER_TYPE_IPV6), mbuf);
}
