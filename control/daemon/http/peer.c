/*
 * The other end of a connection. Owns nothing.
 */
#include "control/daemon/http/peer.h"

#include "consensus/base/address.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/*
 * Whether the other end is this machine: it has a loopback address, or the very one that it came
 * to. What is sent to either stays here, so nobody else gets through TCP's handshake with them. The
 * peer of a socket for both families has its IPv4 address in the form of IPv6: qr_ip is one for
 * both.
 */
static bool is_this_machine(int descriptor, struct qr_ip peer)
{
	union qr_socket_address address = {.any.sa_family = AF_UNSPEC};
	socklen_t size_bytes = sizeof(address);
	struct qr_ip own;
	uint16_t port;

	if (qr_ip_is_loopback(peer))
		return true;
	if (getsockname(descriptor, &address.any, &size_bytes) != 0)
		return false;
	qr_address_from_socket(&address, &own, &port);
	return qr_ip_is_same(own, peer);
}

void ctl_http_peer_name(const struct ctl_http_options *options, struct MHD_Connection *connection,
			int descriptor, struct ctl_http_peer *peer)
{
	const struct sockaddr *from =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
			->client_addr;
	sa_family_t family = from == NULL ? AF_UNIX : from->sa_family;
	struct ucred who = {.uid = UINT32_MAX};
	socklen_t size_bytes = sizeof(who);

	if (family == AF_INET || family == AF_INET6) {
		union qr_socket_address address;
		struct qr_ip ip;
		uint16_t port;

		memcpy(&address, from, family == AF_INET ? sizeof(address.v4) : sizeof(address.v6));
		qr_address_from_socket(&address, &ip, &port);
		(void)qr_ip_print(ip, peer->name);
		peer->local = is_this_machine(descriptor, ip);
	} else if (family == AF_UNIX) {
		if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &who, &size_bytes) == 0)
			(void)snprintf(peer->name, sizeof(peer->name), "uid %u", who.uid);
		peer->local = true;
		peer->unix_socket = true;
	}
	peer->uid = who.uid;
	peer->tls = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION) != NULL;
	peer->confidential = peer->local || peer->tls || options->insecure;
}
