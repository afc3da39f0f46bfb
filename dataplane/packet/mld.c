/*
 * Reports of version 2. They come from no address, which RFC 3590 allows to who has no link-local
 * one: routers ignore them then, and need not know; switches take them.
 */
#include "dataplane/packet/mld.h"

#include <rte_byteorder.h>

#define REPORT 143
#define IS_EXCLUDE 2 /* ... of nobody: whoever sends to the group */
#define HOP_LIMIT 1

struct report {
	/* Hop-by-hop options: "router alert" (RFC 2711), and padding. */
	uint8_t next_header;
	uint8_t units;
	uint8_t options[6];
	uint8_t type;
	uint8_t reserved;
	rte_be16_t checksum;
	rte_be16_t zero;
	rte_be16_t records;
	uint8_t record_type;
	uint8_t auxiliary;
	rte_be16_t sources;
	uint8_t group[16];
} __rte_packed;

#define MESSAGE_BYTES (sizeof(struct report) - offsetof(struct report, type))

_Static_assert(sizeof(struct report) == 36, "as it stands on the wire");

bool dp_mld_put_report(const struct dp_frame_local *local, struct rte_mbuf *mbuf)
{
	static const struct qr_ip routers = {{0xff, 2, [15] = 0x16}};
	const struct qr_ip group = dp_frame_solicited_ip(local->ip);
	const struct rte_ether_addr mac = dp_frame_multicast_mac(routers);
	struct rte_ipv6_hdr ip =
		dp_frame_ipv6(local, routers, IPPROTO_HOPOPTS, sizeof(struct report));
	struct report report = {
		.next_header = IPPROTO_ICMPV6,
		.options = {5, 2, 0, 0, 1, 0},
		.type = REPORT,
		.records = RTE_BE16(1),
		.record_type = IS_EXCLUDE,
	};
	char *at = rte_pktmbuf_append(mbuf, sizeof(ip) + sizeof(report));

	if (at == NULL)
		return false;
	ip.hop_limits = HOP_LIMIT;
	memset(&ip.src_addr, 0, sizeof(ip.src_addr));
	memcpy(report.group, group.bytes, sizeof(report.group));
	report.checksum =
		(rte_be16_t)~dp_frame_sum(dp_frame_ipv6_sum(&ip, IPPROTO_ICMPV6, MESSAGE_BYTES),
					  rte_raw_cksum(&report.type, MESSAGE_BYTES));
	memcpy(at, &ip, sizeof(ip));
	memcpy(at + sizeof(ip), &report, sizeof(report));
	return dp_frame_put_ether(local, &mac, RTE_BE16(RTE_ETHER_TYPE_IPV6), mbuf);
}
