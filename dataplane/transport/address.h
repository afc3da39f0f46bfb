/*
 * Where a node's datagrams come from and go to, and what its clients are told of that.
 */
#ifndef DP_TRANSPORT_ADDRESS_H
#define DP_TRANSPORT_ADDRESS_H

#include "consensus/base/ip.h"
#include "consensus/wire/client.h"

/** Where a datagram came from and an answer goes: meaningful to the ports only. */
struct dp_address {
	struct qr_ip ip; /* on in-process rings the endpoint's number as an IPv4 address */
	uint16_t udp;	 /* host order */
	uint8_t port;	 /* which port of the process */
	uint8_t hop[6];	 /* Ethernet: the station that handed it to us, which takes the answer; 0 */
	uint32_t channel; /* set by the core: what is sent there is sealed for it; 0: in the open */
};

static inline bool dp_address_is_same(const struct dp_address *a, const struct dp_address *b)
{
	return qr_ip_is_same(a->ip, b->ip) && a->udp == b->udp && a->port == b->port;
}

/** A way that clients come by, and are told to go to every node. */
struct dp_entrance {
	uint8_t port;	       /* dp_address.port of what comes by it */
	uint32_t datagram_max; /* of answers there */
};

#define DP_ENTRANCES_MAX 2 /* the host's kernel, and a card */

#endif
