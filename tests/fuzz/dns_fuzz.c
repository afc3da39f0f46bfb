/*
 * Any bytes as a DNS query; the first byte chooses the transport. A reply is well-formed, repeats
 * the query's id, fits its transport, and is no larger than the query unless it has records.
 */
#include "control/shared/base/heap.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/services/dns/rig.h"

static struct ctl_dns_zone *zone_once(void)
{
	static struct ctl_registry *registry;
	static struct ctl_dns_zone zone;

	if (registry != NULL)
		return &zone;
	registry = ctl_registry_create();
	rig_register(registry, "{'service':'я','address':'fd00::1','port':1,'tags':['ß','t']}");
	rig_register(registry, "{'service':'b.c','address':'db.example','port':1}");
	for (unsigned i = 0; i < 40; i++) {
		char *text = ctl_heap_print("{'service':'a','address':'10.0.0.%u','port':1}", i);

		rig_register(registry, text);
		free(text);
	}
	rig_zone_init(&zone, registry);
	return &zone;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static uint8_t room[CTL_DNS_TCP_MAX];
	struct ctl_dns_request request = {.from = qr_ip_of_v4(0x7f000001), .now = 1};
	size_t reply_bytes;
	ldns_pkt *reply = NULL;
	ldns_status status;

	if (size_bytes == 0)
		return 0;
	request.bytes = (struct qr_span){data + 1, size_bytes - 1};
	request.is_tcp = (data[0] & 1) != 0;
	request.is_stale = data[0] >= 0xf0;
	if (ctl_dns_zone_answer(zone_once(), &request, room, &reply_bytes) == CTL_DNS_DROPPED) {
		QR_ASSERT(reply_bytes == 0);
		return 0;
	}
	status = ldns_wire2pkt(&reply, room, reply_bytes);
	QR_ASSERT(status == LDNS_STATUS_OK);
	QR_ASSERT(ldns_pkt_qr(reply) && !ldns_pkt_ra(reply) && memcmp(room, data + 1, 2) == 0);
	QR_ASSERT(request.is_tcp || reply_bytes <= (ldns_pkt_edns(reply) ? CTL_DNS_UDP_MAX : 512));
	QR_ASSERT(ldns_pkt_ancount(reply) + ldns_pkt_nscount(reply) > 0 ||
		  reply_bytes < size_bytes);
	ldns_pkt_free(reply);
	return 0;
}
