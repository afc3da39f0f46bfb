/*
 * The DNS port of a daemon: one thread that owns a UDP socket, a TCP listener and its clients, and
 * never blocks on any of them. It keeps nothing that a crash could lose.
 *
 * A query that needs the lookup of a host name waits, and the thread tries it again at intervals.
 *
 * DNS has no credentials: every client that reaches the port can look up every service. So there is
 * no port unless the configuration names one.
 */
#include "control/daemon/services/dns/dns.h"

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/dns/zone.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#define AGE_MAX (15 * QR_SECOND)    /* of the registry; then a resolver should ask another daemon */
#define CLIENTS_MAX 64		    /* over TCP; one more takes the place of the one idle longest */
#define CLIENT_TIME (5 * QR_SECOND) /* to send a whole query and take its reply */
#define BURST 32		    /* datagrams between two looks at TCP */
#define WAITING_MAX 64	      /* datagrams that wait for a lookup; further ones get SERVFAIL */
#define LOOKUP_TIME QR_SECOND /* that a query may wait for all its lookups */
#define RETRY_TIME (QR_SECOND / 200)
#define LENGTH_BYTES 2 /* in front of a message over TCP */

enum { POLL_STOP, POLL_UDP, POLL_TCP, POLL_CLIENTS };

struct client {
	int socket; /* -1: the place is free */
	qr_ns deadline;
	uint8_t query[LENGTH_BYTES + CTL_DNS_UDP_MAX];
	size_t query_bytes;
	qr_ns waits_until; /* for a lookup; 0: it does not wait */
	uint8_t *reply;	   /* NULL: the client is sending */
	size_t reply_bytes;
	size_t sent_bytes;
};

struct datagram {
	uint8_t query[CTL_DNS_UDP_MAX + 1];
	size_t query_bytes;
	union qr_socket_address from;
	socklen_t from_bytes;
	qr_ns waits_until;
};

struct ctl_dns {
	struct ctl_catalog *catalog;
	struct ctl_dns_zone zone;
	int sockets[POLL_CLIENTS];
	struct client clients[CLIENTS_MAX];
	struct datagram datagrams[WAITING_MAX + 1]; /* those that wait, and room for the next one */
	unsigned waiting_count;
	qr_ns next_retry; /* UINT64_MAX: no query waits */
	uint8_t room[LENGTH_BYTES + CTL_DNS_TCP_MAX];
	struct ctl_thread thread;
	_Atomic uint64_t queries[CTL_DNS_RESULT_COUNT]; /* only metrics read them: no order */
};

/*
 * @param ret_bytes  the size of the reply, which stands behind the room for its length; 0: none.
 * @return false: the query waits for a lookup, and has to be tried again at `next_retry`.
 */
static bool answer(struct ctl_dns *dns, struct ctl_dns_request request, qr_ns waits_until,
		   size_t *ret_bytes)
{
	struct ctl_ledger_health health;
	enum ctl_dns_result result;

	ctl_catalog_look(dns->catalog, &health);
	request.now = ctl_clock_now();
	request.is_stale = health.confirmed == 0 || request.now > health.confirmed + AGE_MAX;
	request.may_wait = request.now < waits_until;
	result = ctl_dns_zone_answer(&dns->zone, &request, dns->room + LENGTH_BYTES, ret_bytes);
	if (result == CTL_DNS_PENDING) {
		dns->next_retry = MIN(dns->next_retry, request.now + RETRY_TIME);
		return false;
	}
	atomic_fetch_add_explicit(&dns->queries[result], 1, memory_order_relaxed);
	return true;
}

/* ---- UDP ---- */

/* @return false: the query waits for a lookup. */
static bool answer_datagram(struct ctl_dns *dns, const struct datagram *datagram)
{
	struct ctl_dns_request request = {.bytes = {datagram->query, datagram->query_bytes}};
	size_t size_bytes;
	uint16_t port;

	qr_address_from_socket(&datagram->from, &request.from, &port);
	if (!answer(dns, request, datagram->waits_until, &size_bytes))
		return false;
	if (size_bytes > 0) {
		(void)sendto(dns->sockets[POLL_UDP], dns->room + LENGTH_BYTES, size_bytes, 0,
			     &datagram->from.any, datagram->from_bytes);
	}
	return true;
}

/* @return false: the socket has no datagram. */
static bool serve_datagram(struct ctl_dns *dns, qr_ns now)
{
	struct datagram *datagram = &dns->datagrams[dns->waiting_count];
	ssize_t got;

	datagram->from_bytes = sizeof(datagram->from);
	got = recvfrom(dns->sockets[POLL_UDP], datagram->query, sizeof(datagram->query), 0,
		       &datagram->from.any, &datagram->from_bytes);
	if (got < 0)
		return false;
	datagram->query_bytes = (size_t)got;
	datagram->waits_until = dns->waiting_count < WAITING_MAX ? now + LOOKUP_TIME : 0;
	if (!answer_datagram(dns, datagram))
		dns->waiting_count++;
	return true;
}

static void retry_datagrams(struct ctl_dns *dns)
{
	for (unsigned i = dns->waiting_count; i-- > 0;) {
		if (answer_datagram(dns, &dns->datagrams[i]))
			dns->datagrams[i] = dns->datagrams[--dns->waiting_count];
	}
}

/* ---- TCP ---- */

static void drop(struct client *client)
{
	if (client->socket >= 0)
		(void)close(client->socket);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): send_reply clears what it frees */
	free(client->reply);
	*client = (struct client){.socket = -1};
}

static void take_client(struct ctl_dns *dns)
{
	int taken = accept4(dns->sockets[POLL_TCP], NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct client *oldest = &dns->clients[0];

	if (taken < 0) {
		if (errno == EMFILE || errno == ENFILE)
			(void)poll(NULL, 0, 10); /* the listener stays readable: do not spin */
		return;
	}
	for (unsigned i = 1; i < CLIENTS_MAX; i++) {
		if (dns->clients[i].deadline < oldest->deadline)
			oldest = &dns->clients[i];
	}
	drop(oldest);
	oldest->socket = taken;
	oldest->deadline = ctl_clock_now() + CLIENT_TIME;
}

/* These two return false when the connection has to end. */

static bool send_reply(struct client *client)
{
	ssize_t sent = send(client->socket, client->reply + client->sent_bytes,
			    client->reply_bytes - client->sent_bytes, MSG_NOSIGNAL);

	if (sent < 0)
		return errno == EAGAIN;
	client->sent_bytes += (size_t)sent;
	if (client->sent_bytes == client->reply_bytes) {
		free(client->reply);
		*client = (struct client){.socket = client->socket,
					  .deadline = ctl_clock_now() + CLIENT_TIME};
	}
	return true;
}

/* Reads no further than one query, so the kernel holds those that a client sends ahead. */
static bool read_query(struct ctl_dns *dns, struct client *client)
{
	struct ctl_dns_request request = {.is_tcp = true};
	size_t size_bytes;

	for (;;) {
		size_t whole = LENGTH_BYTES;
		ssize_t got;

		if (client->query_bytes >= LENGTH_BYTES)
			whole += ldns_read_uint16(client->query);
		if (whole > sizeof(client->query))
			return false;
		if (client->query_bytes == whole)
			break;
		got = recv(client->socket, client->query + client->query_bytes,
			   whole - client->query_bytes, 0);
		if (got <= 0)
			return got < 0 && errno == EAGAIN;
		client->query_bytes += (size_t)got;
	}
	request.bytes =
		(struct qr_span){client->query + LENGTH_BYTES, client->query_bytes - LENGTH_BYTES};
	if (client->waits_until == 0)
		client->waits_until = ctl_clock_now() + LOOKUP_TIME;
	if (!answer(dns, request, client->waits_until, &size_bytes))
		return true;
	client->waits_until = 0;
	if (size_bytes == 0)
		return false;
	ldns_write_uint16(dns->room, (uint16_t)size_bytes);
	client->reply_bytes = LENGTH_BYTES + size_bytes;
	client->reply =
		memcpy(ctl_heap_take(client->reply_bytes, 1), dns->room, client->reply_bytes);
	return send_reply(client);
}

static void serve_client(struct ctl_dns *dns, struct client *client, bool is_ready, qr_ns now)
{
	if (client->socket < 0)
		return;
	if ((is_ready && !(client->reply != NULL ? send_reply(client) : read_query(dns, client))) ||
	    now >= client->deadline)
		drop(client);
}

/* ---- the thread ---- */

static void wait_for_work(const struct ctl_dns *dns, struct pollfd *waits)
{
	qr_ns until = dns->next_retry;

	for (unsigned i = 0; i < POLL_CLIENTS; i++)
		waits[i] = (struct pollfd){.fd = dns->sockets[i], .events = POLLIN};
	for (unsigned i = 0; i < CLIENTS_MAX; i++) {
		const struct client *client = &dns->clients[i];

		waits[POLL_CLIENTS + i] =
			(struct pollfd){.fd = client->waits_until == 0 ? client->socket : -1,
					.events = client->reply != NULL ? POLLOUT : POLLIN};
		if (client->socket >= 0 && client->deadline < until)
			until = client->deadline;
	}
	(void)poll(waits, POLL_CLIENTS + CLIENTS_MAX,
		   until == UINT64_MAX ? -1 : ctl_clock_poll_ms(ctl_clock_now(), until));
}

static void *run(void *context)
{
	struct pollfd waits[POLL_CLIENTS + CLIENTS_MAX];
	struct ctl_dns *dns = context;

	for (wait_for_work(dns, waits); waits[POLL_STOP].revents == 0; wait_for_work(dns, waits)) {
		qr_ns now = ctl_clock_now();
		bool retries = now >= dns->next_retry;

		if (retries) {
			dns->next_retry = UINT64_MAX;
			retry_datagrams(dns);
		}
		for (unsigned i = 0; waits[POLL_UDP].revents != 0 && i < BURST; i++) {
			if (!serve_datagram(dns, now))
				break;
		}
		for (unsigned i = 0; i < CLIENTS_MAX; i++) {
			struct client *client = &dns->clients[i];

			serve_client(dns, client,
				     client->waits_until != 0
					     ? retries
					     : waits[POLL_CLIENTS + i].revents != 0,
				     now);
		}
		if (waits[POLL_TCP].revents != 0)
			take_client(dns);
	}
	return NULL;
}

/* ---- life ---- */

static enum qr_error refuse_address(const struct dp_node_config *node, int cause)
{
	const char *next = "see 'dns' of this node in the configuration";

	if (cause == EADDRINUSE) {
		next = "end the process that has it ('ss -lntup' names it), or change 'dns' of "
		       "this node";
	}
	if (cause == EACCES)
		next = "give 'dns' of this node a port above 1023, such as 8600";
	ctl_complain("cannot serve DNS on %s: %s: %s",
		     ctl_units_address(node->dns_ip, node->dns_port).text, strerrordesc_np(cause),
		     next);
	if (cause == EADDRINUSE)
		return QR_PORT_TAKEN;
	return cause == EADDRNOTAVAIL ? QR_NOT_FOUND : QR_IO;
}

static enum qr_error open_sockets(int *sockets, const struct dp_node_config *node)
{
	int family = qr_ip_family(node->dns_ip);
	union qr_socket_address address;
	socklen_t size_bytes = qr_address_to_socket(node->dns_ip, node->dns_port, family, &address);
	const int on = 1;

	sockets[POLL_STOP] = eventfd(0, EFD_CLOEXEC);
	sockets[POLL_UDP] = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	sockets[POLL_TCP] = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (sockets[POLL_STOP] < 0 || sockets[POLL_UDP] < 0 || sockets[POLL_TCP] < 0 ||
	    setsockopt(sockets[POLL_TCP], SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
	    bind(sockets[POLL_UDP], &address.any, size_bytes) != 0 ||
	    bind(sockets[POLL_TCP], &address.any, size_bytes) != 0 ||
	    listen(sockets[POLL_TCP], CLIENTS_MAX) != 0)
		return refuse_address(node, errno);
	return QR_OK;
}

static const struct ctl_registry *lock(void *catalog)
{
	return ctl_catalog_lock(catalog);
}

static void unlock(void *catalog)
{
	ctl_catalog_unlock(catalog);
}

enum qr_error ctl_dns_start(struct ctl_daemon *daemon)
{
	const struct dp_node_config *node = dp_config_node(daemon->config, daemon->node);
	const struct ctl_dns_source source = {lock, unlock, daemon->catalog};
	struct ctl_dns *dns;
	enum qr_error error;

	if (node == NULL || node->dns_port == 0)
		return QR_OK;
	dns = ctl_heap_take(1, sizeof(*dns));
	daemon->dns = dns;
	dns->catalog = daemon->catalog;
	dns->zone.view = ctl_dns_view_create(&source);
	dns->zone.hosts = ctl_dns_hosts_create();
	dns->zone.find_host = ctl_dns_hosts_find;
	dns->next_retry = UINT64_MAX;
	qr_prng_init(&dns->zone.prng, ctl_clock_now());
	dns->zone.limit.salt = qr_prng_next(&dns->zone.prng);
	for (unsigned i = 0; i < CLIENTS_MAX; i++)
		dns->clients[i].socket = -1;
	error = open_sockets(dns->sockets, node);
	if (error != QR_OK)
		return error;
	return ctl_thread_launch(&dns->thread, "dns", run, dns);
}

void ctl_dns_stop(struct ctl_dns *dns)
{
	if (dns == NULL)
		return;
	if (dns->thread.is_started)
		(void)eventfd_write(dns->sockets[POLL_STOP], 1);
	ctl_thread_stop(&dns->thread);
	for (unsigned i = 0; i < CLIENTS_MAX; i++)
		drop(&dns->clients[i]);
	for (unsigned i = 0; i < POLL_CLIENTS; i++) {
		if (dns->sockets[i] >= 0)
			(void)close(dns->sockets[i]);
	}
	ctl_dns_view_destroy(dns->zone.view);
	ctl_dns_hosts_destroy(dns->zone.hosts);
	free(dns);
}

uint64_t ctl_dns_count(const struct ctl_dns *dns, enum ctl_dns_result result)
{
	return atomic_load_explicit(&dns->queries[result], memory_order_relaxed);
}
