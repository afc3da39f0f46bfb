/*
 * Asking nodes. Owns the sockets, one for each call that is under way. A channel is bound to its
 * socket's port, so both are kept for the next call. Request ids are drawn at random and answers
 * are matched by them, so a stale answer of an earlier call or a forged one finds no question.
 *
 * A node of another cluster or version says so, and is not asked again. A person is told once,
 * until the node answers as one of the cluster: the same nodes are asked every second.
 */
#include "control/shared/cluster/query.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"

#include "consensus/base/address.h"
#include "consensus/wire/history.h"
#include "dataplane/client/auth/access.h"
#include "dataplane/keys/keys.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REPEAT (100 * QR_MS) /* the first repetition; then twice as long each time */
#define REPEAT_DOUBLINGS 4
#define PAGING_TIMEOUTS 10
#define FRESH_MAX 128 /* questions under way that were asked once: their answers fit the socket */

struct query {
	struct query *next; /* of the idle ones */
	int socket;
	int wanted_family;
	int family;		      /* of the socket; an IPv6 one reaches both */
	char name[WIRE_NAME_MAX + 1]; /* of the cluster */
	uint64_t cluster;
	uint64_t counter;
	uint32_t incarnation;
	struct dp_access *access;

	/* of one call */
	uint64_t request; /* of asks[0]; asks[i] has request + i */
	struct ctl_ask *asks;
	size_t ask_count;
	ctl_query_taker take;
	uint8_t datagram[WIRE_DATAGRAM_MAX];
	struct ctl_answer answer;
};

static pthread_mutex_t idle_lock = PTHREAD_MUTEX_INITIALIZER;
static struct query *idle;

/* Nodes that a person was told of. Node 0 stands for this process, when it has no pass. */
enum told { TOLD_FOREIGN, TOLD_VERSION, TOLD_UNREACHABLE, TOLD_KEY, TOLD_DENIED, TOLD_KINDS };
static _Atomic qr_nodes told[TOLD_KINDS];

static bool is_news(enum told kind, qr_node node)
{
	return !qr_nodes_has(atomic_fetch_or(&told[kind], qr_nodes_of(node)), node);
}

static struct dp_place place_of(const union qr_socket_address *address)
{
	struct dp_place place;

	qr_address_from_socket(address, &place.ip, &place.port);
	return place;
}

static bool is_at(const struct ctl_ask *ask, const struct dp_place *place)
{
	return ask->port == place->port && qr_ip_is_same(ask->ip, place->ip);
}

static void put_question(struct qr_writer *writer, const struct ctl_ask *ask, uint64_t request)
{
	if (ask->type == WIRE_DESCRIBE) {
		wire_put_describe(writer,
				  &(struct wire_describe){.request = request, .first = ask->first});
	} else if (ask->type == WIRE_STATUS) {
		wire_put_status(writer,
				&(struct wire_status){.request = request, .first = ask->first});
		if (ask->confirms_level) {
			wire_put_level(writer, &(struct wire_level){WIRE_LEVEL_NEWEST,
								    WIRE_LEVEL_NEWEST, 0});
		}
	} else if (ask->type == WIRE_MEMBERS) {
		struct wire_members members = ask->members;

		members.request = request;
		wire_put_members(writer, ask->group, &members);
	} else if (ask->type == WIRE_PATH) {
		struct wire_path path = ask->path;

		path.request = request;
		wire_put_path(writer, &path);
	} else {
		wire_put_tail(writer, ask->group, &(struct wire_tail){.request = request});
	}
}

/* The kernel takes nothing for this address: no use to wait for an answer. */
static void take_no_way(struct query *query, const struct dp_place *to, int cause)
{
	if (cause != EADDRNOTAVAIL && cause != ENETUNREACH && cause != EAFNOSUPPORT)
		return;
	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (!is_at(ask, to))
			continue;
		ask->refused = true;
		if (is_news(TOLD_UNREACHABLE, ask->node))
			ctl_target_complain_of_way(ask->ip, ask->port, cause);
	}
}

static void send_datagram(struct query *query, const struct dp_place *to, size_t bytes)
{
	union qr_socket_address address;
	socklen_t address_bytes = qr_address_to_socket(to->ip, to->port, query->family, &address);

	if (query->family == AF_INET && !qr_ip_is_v4(to->ip)) {
		take_no_way(query, to, EAFNOSUPPORT);
		return;
	}
	/*
	 * The first call may fail for an earlier datagram, to another node that refused it: this
	 * one has not left then. Lost or refused itself: the repetition, or the error queue, sees
	 * to it.
	 */
	if (sendto(query->socket, query->datagram, bytes, 0, &address.any, address_bytes) < 0 &&
	    sendto(query->socket, query->datagram, bytes, 0, &address.any, address_bytes) < 0)
		take_no_way(query, to, errno);
}

static void send_question(struct query *query, struct ctl_ask *ask, qr_ns now)
{
	const struct wire_header header = {
		.source = WIRE_FROM_CLIENT,
		.to = ask->node,
		.cluster = query->cluster,
		.incarnation = query->incarnation,
		.counter = ++query->counter,
	};
	const struct dp_place to = {ask->ip, ask->port};
	struct qr_writer writer = qr_writer_over(query->datagram, WIRE_DATAGRAM_MIN);
	size_t bytes;

	wire_begin(&writer);
	put_question(&writer, ask, query->request + (uint64_t)(ask - query->asks));
	bytes = dp_channels_finish(dp_access_channels(query->access), &to, &writer, &header, now);
	ask->sent = now;
	ask->tries++;
	if (bytes != 0)
		send_datagram(query, &to, bytes);
}

/* HELLOs, and questions that were held for a WELCOME. Returns when there may be more. */
static qr_ns send_held(struct query *query, qr_ns now)
{
	struct dp_channels *channels = dp_access_channels(query->access);
	struct dp_place to;
	size_t bytes;

	while ((bytes = dp_channels_next(channels, now, query->datagram, &to)) != 0)
		send_datagram(query, &to, bytes);
	return dp_channels_deadline(channels);
}

static qr_ns due(const struct ctl_ask *ask)
{
	uint32_t doublings = ask->tries < REPEAT_DOUBLINGS ? ask->tries : REPEAT_DOUBLINGS;

	return ask->tries == 0 ? 0 : ask->sent + ((REPEAT / 2) << doublings);
}

static bool is_open(const struct ctl_ask *ask)
{
	return !ask->done && !ask->refused && ask->strange == QR_OK;
}

/* Send what is due. Returns when the next one is; UINT64_MAX: nothing is open any more. */
static qr_ns send_due(struct query *query, qr_ns now)
{
	qr_ns next = UINT64_MAX;
	unsigned fresh = 0;

	for (size_t i = 0; i < query->ask_count; i++)
		fresh += is_open(&query->asks[i]) && query->asks[i].tries == 1;
	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (!is_open(ask) || (ask->until != 0 && now >= ask->until))
			continue;
		if (ask->until != 0 && ask->until < next)
			next = ask->until;
		if (ask->tries == 0 && fresh == FRESH_MAX)
			continue; /* once one of those was answered, or asked again */
		fresh += ask->tries == 0;
		if (due(ask) <= now)
			send_question(query, ask, now);
		if (due(ask) < next)
			next = due(ask);
	}
	return next;
}

/* Decode an answer, which `rest` may complete; false if it is none. */
static bool decode(struct query *query, const struct wire_message *message, struct qr_reader *rest,
		   uint64_t *ret_request)
{
	struct ctl_answer *answer = &query->answer;

	if (message->type == WIRE_DESCRIPTION) {
		answer->type = WIRE_DESCRIBE;
		if (wire_get_description(message, &answer->description) != QR_OK ||
		    wire_next_addresses(rest, &answer->description) == QR_MALFORMED)
			return false;
		*ret_request = answer->description.request;
	} else if (message->type == WIRE_STATUS_REPLY) {
		answer->type = WIRE_STATUS;
		if (wire_get_status_reply(message, &answer->status) != QR_OK)
			return false;
		wire_next_history(rest, &answer->status);
		answer->delays = wire_next_delays(rest);
		if (wire_next_level(rest, &answer->level) != QR_OK)
			return false;
		*ret_request = answer->status.request;
	} else if (message->type == WIRE_TAIL_REPLY) {
		answer->type = WIRE_TAIL;
		if (wire_get_tail_reply(message, &answer->tail) != QR_OK)
			return false;
		*ret_request = answer->tail.request;
	} else if (message->type == WIRE_MEMBERS_REPLY) {
		answer->type = WIRE_MEMBERS;
		if (wire_get_members_reply(message, &answer->members) != QR_OK)
			return false;
		*ret_request = answer->members.request;
	} else if (message->type == WIRE_PATH_REPLY) {
		answer->type = WIRE_PATH;
		if (wire_get_path_reply(message, &answer->path) != QR_OK)
			return false;
		*ret_request = answer->path.request;
	} else {
		return false;
	}
	return true;
}

static void take_message(struct query *query, const struct wire_message *message,
			 struct qr_reader *rest, qr_ns now)
{
	struct ctl_ask *ask;
	uint64_t request;
	uint32_t first;

	if (!decode(query, message, rest, &request) || request - query->request >= query->ask_count)
		return;
	ask = &query->asks[request - query->request];
	if (!is_open(ask) || ask->type != query->answer.type)
		return;
	first = ask->first;
	query->take(ask, &query->answer);
	if (!ask->done && ask->first != first) {
		ask->tries = 0;
		ask->paged_ns = now;
		send_question(query, ask, now);
	}
}

static void complain_of_stranger(const struct query *query, const struct ctl_ask *ask, qr_node node,
				 qr_ns now)
{
	struct ctl_address_text address = ctl_units_address(ask->ip, ask->port);
	const char *obstacle = dp_access_obstacle(query->access, now);

	if (ask->strange == QR_DENIED || ask->strange == QR_TIMED_OUT) {
		/* The cause is the same for all nodes, so it is told once. */
		if (atomic_fetch_or(&told[TOLD_DENIED], qr_nodes_of(node)) == 0) {
			ctl_complain("%s",
				     obstacle != NULL ? obstacle : qr_error_text(ask->strange));
		}
	} else if (ask->strange == QR_VERSION && is_news(TOLD_VERSION, node)) {
		ctl_complain("node %u at %s speaks another version of the protocol: use the same "
			     "release of Quorate there and here",
			     node, address.text);
	} else if (ask->strange == QR_FOREIGN && is_news(TOLD_FOREIGN, node)) {
		ctl_complain("node %u at %s belongs to another cluster than '%s': check the "
			     "address, and the cluster's name",
			     node, address.text, query->name);
	} else if ((ask->strange == QR_STALE || ask->strange == QR_NOT_FOUND) &&
		   is_news(TOLD_KEY, node)) {
		ctl_complain("node %u at %s has %s key: the cluster's key file must be the same on "
			     "all machines",
			     node, address.text, ask->strange == QR_STALE ? "another" : "no");
	}
}

/* An answer to one question holds for all that went to the same place. @param place  NULL: any. */
static void give_up(struct query *query, const struct dp_place *place, qr_node node,
		    enum qr_error why, qr_ns now)
{
	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (!is_open(ask) || (place != NULL && !is_at(ask, place)))
			continue;
		ask->strange = why;
		complain_of_stranger(query, ask, node, now);
	}
}

/* A node wants another channel, another pass, or one at all. */
static void take_hint(struct query *query, const struct dp_arrival *arrival,
		      const struct dp_place *from, qr_ns now)
{
	enum dp_hint hint = arrival->hint;
	bool is_final;

	(void)!dp_access_turn(query->access, now); /* the verdict is one for this place alone */
	is_final = !dp_access_is_renewing(query->access) &&
		   (hint == DP_HINT_OPEN || arrival->is_shut) &&
		   (hint == DP_HINT_KEY || dp_access_is_barred(query->access, now));
	if (hint == DP_HINT_KEYLESS && arrival->is_shut) {
		give_up(query, from, arrival->header.from, QR_NOT_FOUND, now);
	} else if (is_final) {
		give_up(query, from, arrival->header.from,
			hint == DP_HINT_KEY ? QR_STALE : QR_DENIED, now);
	}
	/* What was refused is lost; what waits for a HELLO is not. */
	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (!is_open(ask) || !is_at(ask, from))
			continue;
		ask->awaits_ticket = hint != DP_HINT_CHANNEL;
		if (!arrival->is_shut && ask->tries == 1)
			send_question(query, ask, now);
	}
}

static bool answers_question(const struct query *query, struct qr_span datagram)
{
	struct wire_header answer;

	return wire_may_be_refusal(datagram, &answer) && answer.incarnation == query->incarnation &&
	       answer.counter != 0 && answer.counter <= query->counter;
}

static void take_datagram(struct query *query, size_t bytes, const struct dp_place *from, qr_ns now)
{
	struct qr_span datagram = {.data = query->datagram, .size_bytes = bytes};
	struct wire_message message;
	struct dp_arrival arrival;
	enum qr_error error =
		dp_channels_open(dp_access_channels(query->access), datagram, now, &arrival);

	if ((error == QR_VERSION || error == QR_FOREIGN) &&
	    (arrival.is_shut || answers_question(query, datagram)))
		give_up(query, from, arrival.header.from, error, now);
	if (error == QR_DENIED)
		take_hint(query, &arrival, from, now);
	if (error != QR_OK)
		return;
	for (unsigned kind = 0; kind < TOLD_KINDS && arrival.header.from != 0; kind++) {
		atomic_fetch_and(&told[kind], ~(qr_nodes_of(arrival.header.from) |
						(kind == TOLD_DENIED ? qr_nodes_of(0) : 0)));
	}
	/* take_message may send, which overwrites the datagram: it decodes the answer first */
	if (wire_next(&arrival.messages, &message) == QR_OK)
		take_message(query, &message, &arrival.messages, now);
}

/*
 * Which address did the kernel find closed? Its questions need not wait. False: none is known of.
 * What is queued here outlives the error that a call returns, and keeps poll from sleeping.
 */
static bool take_refusal(struct query *query)
{
	union qr_socket_address address;
	struct dp_place closed;
	char control[256];
	struct iovec payload = {.iov_base = query->datagram, .iov_len = sizeof(query->datagram)};
	struct msghdr message = {
		.msg_name = &address,
		.msg_namelen = sizeof(address),
		.msg_iov = &payload,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof(control),
	};

	if (recvmsg(query->socket, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0)
		return false;
	closed = place_of(&address);
	dp_access_note_closed(query->access, &closed, ctl_clock_now());
	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (is_at(ask, &closed))
			ask->refused = true;
	}
	return true;
}

static void receive(struct query *query, qr_ns now)
{
	while (take_refusal(query))
		;
	for (;;) {
		union qr_socket_address from = {.any.sa_family = AF_UNSPEC};
		socklen_t from_bytes = sizeof(from);
		ssize_t got = recvfrom(query->socket, query->datagram, sizeof(query->datagram),
				       MSG_DONTWAIT, &from.any, &from_bytes);

		if (got >= 0) {
			struct dp_place place = place_of(&from);

			take_datagram(query, (size_t)got, &place, now);
		} else if (errno == EAGAIN || errno == EWOULDBLOCK) {
			return;
		} else if (errno != EINTR) {
			(void)take_refusal(query);
		}
	}
}

/* The time is over. A question that failed for want of a ticket says nothing about its node. */
static void end_without_ticket(struct query *query, qr_ns now)
{
	bool is_stranded = dp_access_is_stranded(query->access, now);
	enum qr_error why = dp_access_is_barred(query->access, now) ? QR_DENIED : QR_TIMED_OUT;

	for (size_t i = 0; i < query->ask_count; i++) {
		struct ctl_ask *ask = &query->asks[i];

		if (is_open(ask) && (is_stranded || ask->awaits_ticket) &&
		    dp_access_obstacle(query->access, now) != NULL) {
			ask->strange = why;
			complain_of_stranger(query, ask, 0, now);
		}
	}
}

/* Questions that were refused for want of a ticket are repeated soon after the ticket has come. */
static void forget_repetitions(struct query *query)
{
	for (size_t i = 0; i < query->ask_count; i++) {
		if (query->asks[i].tries > 2)
			query->asks[i].tries = 2;
	}
}

static bool is_paging(const struct query *query, qr_ns timeout, qr_ns now)
{
	for (size_t i = 0; i < query->ask_count; i++) {
		if (is_open(&query->asks[i]) && now < query->asks[i].paged_ns + timeout)
			return true;
	}
	return false;
}

/* The timeout is meant for the nodes, so it stands still while a daemon is asked for a ticket. */
static void run(struct query *query, qr_ns timeout)
{
	qr_ns deadline = ctl_clock_now() + timeout;
	qr_ns latest = deadline + ctl_access_grace();
	qr_ns paging_end = ctl_clock_now() + PAGING_TIMEOUTS * timeout;

	for (;;) {
		struct pollfd wait = {.fd = query->socket, .events = POLLIN};
		qr_ns now = ctl_clock_now();
		qr_ns next;

		if (dp_access_turn(query->access, now) != QR_OK)
			give_up(query, NULL, 0, QR_DENIED, now);
		if (dp_access_is_waiting(query->access, now)) {
			deadline = qr_earlier(now + timeout, latest);
			forget_repetitions(query);
		}
		if (now >= deadline && now < paging_end && is_paging(query, timeout, now))
			deadline = now + REPEAT / 4;
		if (now >= deadline)
			end_without_ticket(query, now);
		next = send_due(query, now);
		if (next == UINT64_MAX || now >= deadline)
			return;
		next = qr_earlier(next, send_held(query, now));
		next = qr_earlier(qr_earlier(next, deadline), dp_access_deadline(query->access));
		if (poll(&wait, 1, ctl_clock_poll_ms(now, next)) > 0)
			receive(query, ctl_clock_now());
	}
}

static void open_socket(struct query *query)
{
	const int on = 1;
	const int off = 0;

	query->family = query->wanted_family;
	query->socket = socket(query->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (query->socket < 0 && query->family == AF_INET6) { /* some may be IPv4 ones */
		query->family = AF_INET;
		query->socket = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	}
	if (query->socket < 0)
		return;
	(void)setsockopt(query->socket, IPPROTO_IP, IP_RECVERR, &on, sizeof(on));
	if (query->family == AF_INET)
		return;
	(void)setsockopt(query->socket, IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof(on));
	(void)setsockopt(query->socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
}

/** NULL: errno says why. */
static struct query *create(const char *cluster, int family)
{
	struct query *query = ctl_heap_take(1, sizeof(*query));

	(void)snprintf(query->name, sizeof(query->name), "%s", cluster);
	query->cluster = wire_cluster_id(cluster);
	query->wanted_family = family;
	dp_keys_random(&query->incarnation, sizeof(query->incarnation));
	open_socket(query);
	if (query->socket >= 0 &&
	    ctl_access_create(cluster, query->incarnation, &query->access) == QR_OK)
		return query;
	if (query->socket >= 0)
		(void)close(query->socket);
	free(query);
	return NULL;
}

/** NULL: all that would do are in use. */
static struct query *take_idle(const char *cluster, int family)
{
	uint64_t id = wire_cluster_id(cluster);
	struct query **at = &idle;
	struct query *query;

	(void)pthread_mutex_lock(&idle_lock);
	while (*at != NULL && ((*at)->cluster != id || (*at)->wanted_family != family))
		at = &(*at)->next;
	query = *at;
	if (query != NULL)
		*at = query->next;
	(void)pthread_mutex_unlock(&idle_lock);
	return query;
}

static void put_idle(struct query *query)
{
	query->asks = NULL;
	query->ask_count = 0;
	dp_channels_rest(dp_access_channels(query->access));
	(void)pthread_mutex_lock(&idle_lock);
	query->next = idle;
	idle = query;
	(void)pthread_mutex_unlock(&idle_lock);
}

enum qr_error ctl_query(const char *cluster, struct ctl_ask *asks, size_t ask_count, qr_ns timeout,
			ctl_query_taker take)
{
	int family = AF_INET;
	struct query *query;

	for (size_t i = 0; i < ask_count; i++) {
		family = qr_ip_is_v4(asks[i].ip) ? family : AF_INET6;
		/* The node's host name has not resolved. */
		asks[i].refused |= asks[i].node != 0 && qr_ip_is_none(asks[i].ip);
	}
	query = take_idle(cluster, family);
	if (query == NULL)
		query = create(cluster, family);
	if (query == NULL) {
		ctl_complain("no UDP socket: %s", strerrordesc_np(errno));
		return QR_IO;
	}
	receive(query, ctl_clock_now()); /* what came late is not held against these questions */
	dp_keys_random(&query->request, sizeof(query->request));
	query->asks = asks;
	query->ask_count = ask_count;
	query->take = take;
	run(query, timeout);
	put_idle(query);
	return QR_OK;
}
