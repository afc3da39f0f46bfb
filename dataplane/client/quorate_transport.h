/*
 * libquorate: let the application carry a client's UDP datagrams, for example past the kernel.
 * <quorate_dpdk.h> has a complete transport for DPDK.
 *
 *	struct quorate_transport transport = {.size = sizeof(transport), .user = card,
 *		.send = send_burst, .receive = receive_burst, .datagram_bytes = 1472};
 *
 *	error = quorate_connect_transport_async(config, &transport, &client);
 *	error = quorate_connect_wait(client, -1);
 *
 * All other calls then work as on any client. A transport may lose, repeat and reorder datagrams:
 * the library still encrypts, checks and resends them. Host names and tickets use the kernel.
 */
#ifndef QUORATE_TRANSPORT_H
#define QUORATE_TRANSPORT_H

#include "quorate.h"

#ifdef __cplusplus
extern "C" {
#endif

/** A UDP payload, and the address of the node at the other end. This structure never grows. */
struct quorate_datagram {
	const void *data;
	uint32_t size_bytes;
	uint16_t port;	/* host order */
	uint8_t ip[16]; /* as in struct in6_addr; an IPv4 address is ::ffff:a.b.c.d */
};

/**
 * One local address and UDP port, for one client at a time. Zero the structure, and set `size` to
 * its sizeof. The functions run inside the client's calls, including quorate_close, on the caller's
 * thread. They must not block, and must not call the library.
 */
struct quorate_transport {
	size_t size;
	void *user;
	/** Send or drop each datagram. The array and the bytes are borrowed until return. */
	void (*send)(void *user, const struct quorate_datagram *datagrams, size_t count);
	/**
	 * Return datagrams that have arrived. Their bytes must stay valid until the next call of
	 * `receive`; the library never writes to them. A node sends up to 1472 bytes, or up to
	 * 65507 to an address of its own machine.
	 *
	 * An element whose `data` is NULL reports that this address has refused a datagram (ICMP
	 * port unreachable). Such reports are optional: they let the client leave a dead node
	 * before a timeout.
	 *
	 * @param max  at least 32.
	 * @return how many; -1: the transport is broken, and the client's call returns QUORATE_IO.
	 */
	int (*receive)(void *user, struct quorate_datagram *ret_datagrams, size_t max);
	/* The largest datagram that `send` takes, 1280..65507. */
	uint32_t datagram_bytes;
	/*
	 * If has_fd is set, `fd` is readable whenever `receive` has something to return. The client
	 * sleeps on it, and never reads or closes it. Otherwise the client never sleeps: a call
	 * that waits calls `receive` in a loop, signals do not end that loop, and
	 * quorate_next_timeout returns 0.
	 */
	bool has_fd;
	int fd;
};

/**
 * As quorate_connect_async, but the client opens no UDP socket.
 *
 * @param transport  copied; its `user` and `fd` must stay valid until quorate_close has returned.
 *                   NULL: the library's own socket.
 * Errors: CONFIG, NO_MEMORY, IO.
 */
QUORATE_API int quorate_connect_transport_async(const struct quorate_config *config,
						const struct quorate_transport *transport,
						struct quorate_client **ret_client);

#ifdef __cplusplus
}
#endif

#endif
