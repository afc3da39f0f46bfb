/*
 * Narrow paths. rte_ip_frag could cut packets up as well, but gives all of them one identification
 * (0 in DPDK 22.11), by which a client would mix up the parts of two answers.
 */
#include "dataplane/packet/narrow.h"

#include <rte_udp.h>

#define PACKET_TOO_BIG 2
#define QUOTE_AT 8u		/* behind type, code, checksum and MTU */
#define FORGET_NS 600000000000u /* RFC 8201 §4 */
#define PART_BYTES (RTE_IPV6_MIN_MTU - sizeof(struct rte_ipv6_hdr) - RTE_IPV6_FRAG_HDR_SIZE)

_Static_assert(PART_BYTES % 8 == 0, "all parts but the last are multiples of eight bytes");

static uint64_t number_of(struct qr_ip ip)
{
	uint64_t words[2];

	memcpy(words, ip.bytes, sizeof(words));
	return (words[0] ^ words[1] * 0x9e3779b97f4a7c15u) | 1;
}

static uint32_t place_of(uint64_t number)
{
	return (uint32_t)(number >> 32) % DP_NARROW_MAX;
}

/** Whether a UDP port is one that clients are answered from. */
static bool is_ours(const struct dp_frame_local *local, uint16_t port)
{
	uint16_t base = local->udp_clients != 0 ? local->udp_clients : local->udp_base;

	return port >= base && port - base < local->cores;
}

bool dp_narrow_learn(struct dp_narrow *narrow, const struct dp_frame_local *local,
		     const struct dp_frame *frame, const struct rte_mbuf *mbuf, qr_ns now_ns)
{
	const struct rte_ipv6_hdr *ip = dp_frame_view(mbuf, frame->l3_offset, sizeof(*ip));
	const uint8_t *message = dp_frame_view(mbuf, frame->l4_offset, frame->l4_bytes);
	const struct rte_ipv6_hdr *quoted;
	const struct rte_udp_hdr *udp;
	struct qr_ip client;
	uint64_t number;

	if (qr_ip_is_v4(local->ip) || ip == NULL || message == NULL ||
	    frame->l4_bytes < QUOTE_AT + sizeof(*quoted) + sizeof(*udp) ||
	    message[0] != PACKET_TOO_BIG)
		return false;
	quoted = (const struct rte_ipv6_hdr *)(const void *)(message + QUOTE_AT);
	udp = (const struct rte_udp_hdr *)(quoted + 1);
	if (memcmp(&quoted->src_addr, local->ip.bytes, sizeof(quoted->src_addr)) != 0 ||
	    quoted->proto != IPPROTO_UDP || !is_ours(local, rte_be_to_cpu_16(udp->src_port)) ||
	    dp_frame_sum(dp_frame_ipv6_sum(ip, IPPROTO_ICMPV6, frame->l4_bytes),
			 rte_raw_cksum(message, frame->l4_bytes)) != 0xffff)
		return false;
	memcpy(client.bytes, &quoted->dst_addr, sizeof(client.bytes));
	number = number_of(client);
	narrow->until[place_of(number)] = now_ns + FORGET_NS;
	__atomic_store_n(&narrow->clients[place_of(number)], number, __ATOMIC_RELAXED);
	return true;
}

void dp_narrow_tick(struct dp_narrow *narrow, qr_ns now_ns)
{
	uint32_t at = narrow->next++ % DP_NARROW_MAX;

	if (narrow->until[at] < now_ns)
		__atomic_store_n(&narrow->clients[at], 0, __ATOMIC_RELAXED);
}

bool dp_narrow_has(const struct dp_narrow *narrow, struct qr_ip ip)
{
	uint64_t number = number_of(ip);

	return __atomic_load_n(&narrow->clients[place_of(number)], __ATOMIC_RELAXED) == number;
}

/** Bytes [from, from + size) of the packet behind the headers of `frame`, and a fragment header. */
static struct rte_mbuf *copy_part(const struct rte_mbuf *frame, uint32_t ip_at, uint32_t from,
				  struct rte_mempool *pool, struct rte_ipv6_fragment_ext header)
{
	uint32_t body_at = ip_at + (uint32_t)sizeof(struct rte_ipv6_hdr);
	struct rte_mbuf *part = rte_pktmbuf_copy(frame, pool, body_at + from, PART_BYTES);
	struct rte_ipv6_hdr ip;

	if (part == NULL)
		return NULL;
	memcpy(&ip, rte_pktmbuf_mtod_offset(frame, const void *, ip_at), sizeof(ip));
	header.next_header = ip.proto;
	ip.proto = IPPROTO_FRAGMENT;
	ip.payload_len = rte_cpu_to_be_16((uint16_t)(part->pkt_len + sizeof(header)));
	part->ol_flags = 0;
	/* An empty buffer has the headroom for any frame's headers. */
	memcpy(rte_pktmbuf_prepend(part, sizeof(header)), &header, sizeof(header));
	memcpy(rte_pktmbuf_prepend(part, sizeof(ip)), &ip, sizeof(ip));
	memcpy(rte_pktmbuf_prepend(part, (uint16_t)ip_at), rte_pktmbuf_mtod(frame, const void *),
	       ip_at);
	return part;
}

bool dp_narrow_cut(const struct dp_frame_local *local, const struct rte_mbuf *frame,
		   struct rte_mempool *pool, uint32_t id, struct rte_mbuf *ret_parts[2])
{
	uint32_t ip_at = (uint32_t)sizeof(struct rte_ether_hdr) +
			 (local->vlan != 0 ? (uint32_t)sizeof(struct rte_vlan_hdr) : 0);
	uint32_t body_bytes = frame->pkt_len - ip_at - (uint32_t)sizeof(struct rte_ipv6_hdr);
	struct rte_ipv6_fragment_ext header = {
		.frag_data = rte_cpu_to_be_16(RTE_IPV6_EHDR_MF_MASK),
		.id = rte_cpu_to_be_32(id),
	};
	struct rte_mbuf *first;
	struct rte_mbuf *second;

	if (body_bytes <= PART_BYTES || body_bytes > 2 * PART_BYTES)
		return false;
	first = copy_part(frame, ip_at, 0, pool, header);
	header.frag_data = rte_cpu_to_be_16(PART_BYTES);
	second = copy_part(frame, ip_at, PART_BYTES, pool, header);
	if (first == NULL || second == NULL) {
		rte_pktmbuf_free(first);
		rte_pktmbuf_free(second);
		return false;
	}
	ret_parts[0] = first;
	ret_parts[1] = second;
	return true;
}
