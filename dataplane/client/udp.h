/*
 * The kernel-UDP edge of the client: the only system calls. Moves datagrams between a socket and
 * the state machine, and waits. Not for users.
 */
#ifndef DP_CLIENT_UDP_H
#define DP_CLIENT_UDP_H

#include "consensus/base/address.h"
#include "dataplane/client/access.h"

#include <signal.h>

#define DP_UDP_BURST 32

struct dp_udp {
	int fd;
	int family; /* AF_INET6, which reaches both families, unless the machine has none */
	struct dp_client *client;
	struct dp_access *access; /* tended in each turn; NULL: none, or the caller does that */
	uint32_t seed_count;
	struct wire_endpoint seeds[DP_CLIENT_SEEDS_MAX]; /* ip and port */
	uint8_t *rx; /* DP_UDP_BURST buffers of WIRE_DATAGRAM_MAX */
	uint8_t *tx; /* DP_UDP_BURST buffers of datagram_max */
	uint32_t datagram_max;
	const sigset_t *sleep_mask; /* the signal mask during a sleep; NULL: the thread's */
	bool was_interrupted;	    /* a signal handler ended the last turn's sleep */
};

qr_ns dp_udp_now(void);
/**
 * Resolve "host:port,[ipv6]:port" into seeds: the first address of each name, and after all of
 * those its first one of the other family. Errors: QR_CONFIG. Blocks on name service.
 */
QR_MUST_USE enum qr_error dp_udp_resolve(struct dp_udp *udp, const char *endpoints);
/** Open the socket. The client is set by the caller afterwards. Errors: QR_IO, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_udp_open(struct dp_udp *udp, uint32_t datagram_max);
/** Takes half-built ones. */
void dp_udp_close(struct dp_udp *udp);
/** When a turn has something to do if nothing arrives; UINT64_MAX: never. */
qr_ns dp_udp_deadline(const struct dp_udp *udp);
/**
 * One turn: send, receive, and send what that caused.
 * @param timeout_ns  wait this long for something to come; UINT64_MAX: without bound. A signal ends
 *                    the wait, and so does a timer of the machine, which may end what it works on.
 * Errors: QR_IO.
 */
QR_MUST_USE enum qr_error dp_udp_turn(struct dp_udp *udp, qr_ns timeout_ns);

/** Tell the node that the producer's session ends. Sent once, without an answer. */
void dp_udp_leave(struct dp_udp *udp, struct dp_producer *producer);

#endif
