/* The addresses of datagrams, and the ports through which clients reach a node. */
#ifndef DP_TRANSPORT_ADDRESS_H
#define DP_TRANSPORT_ADDRESS_H

#include "consensus/base/ip.h"
#include "consensus/wire/client.h"

/** A datagram's source, and so the destination of its answer. Only the ports interpret it. */
struct dp_address {
	struct qr_ip ip;  /* on in-process rings: the endpoint's number, as an IPv4 address */
	uint16_t udp;	  /* host order */
	uint8_t port;	  /* which port of the process */
	uint8_t hop[6];	  /* the MAC address of the last hop, which gets the answer; else 0 */
	bool is_local;	  /* the sender is on this machine, so no frame limits its datagrams */
	uint32_t channel; /* set by the core: the channel that seals answers; 0: unsealed */
};

static inline bool dp_address_is_same(const struct dp_address *a, const struct dp_address *b)
{
	return qr_ip_is_same(a->ip, b->ip) && a->udp == b->udp && a->port == b->port;
}

/** A port for clients. A client that uses it is given the same kind of address for every node. */
struct dp_entrance {
	uint8_t port;	       /* the dp_address.port of datagrams that arrive here */
	uint32_t datagram_max; /* the largest answer, in bytes */
	uint32_t local_max;    /* the largest datagram to and from a local client */
};

#define DP_ENTRANCES_MAX 2 /* the host's kernel, and a card */

#endif
