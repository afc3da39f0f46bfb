/*
 * Paths that lose large datagrams without a word, such as a tunnel whose router sends no ICMP. A
 * long stall is the only sign of one. The client then uses small datagrams with that node for a
 * while. After a stall with another cause, that costs a fifth more datagrams and nothing else.
 */
#include "dataplane/client/protocol/internal.h"

#define FRAME_BYTES 1500u
#define STALL_NS 250000000u		   /* longer than a slow disk usually delays an answer */
#define NARROW_NS ((qr_ns)60 * 1000000000) /* then large datagrams are tried again */

void dp_path_stalled(struct dp_client *client, qr_node node, qr_ns stall_ns)
{
	const struct wire_endpoint *known = &client->nodes[node];

	/* A node takes more than a frame only from its own machine, where size loses nothing. But
	 * a proxy at an advertised address makes a remote client look local. */
	if (stall_ns >= STALL_NS &&
	    (known->datagram_max <= FRAME_BYTES || known->advertised.port != 0))
		client->narrow_until_ns[node] = client->now_ns + NARROW_NS;
}

bool dp_path_is_narrow(const struct dp_client *client, qr_node node)
{
	return client->now_ns < client->narrow_until_ns[node];
}
