/*
 * Owns a connection's socket, input and requests.
 *
 * Responses leave in the order of the requests. A request starts when all earlier ones have been
 * answered, except that Produce requests overlap. While a whole request waits, the connection
 * reads no more, so TCP holds the client back.
 *
 * The input is read to its end after the client has closed the connection, because a producer with
 * acks=0 does not wait for its requests. Other requests are then abandoned (request.h).
 *
 * A connection with requests is busy, or else it sleeps: while its Fetch waits for records, or for
 * room in the socket. It also sleeps while its next request waits for a quota.
 *
 * A large Fetch response is built and sent in portions, one in each turn of the loop, so that the
 * other connections' appends and acknowledgements pass in between.
 *
 * Before its first request that needs the groups, a connection moves to the first loop, and stays.
 */
#include "control/gateway/server/connection.h"

#include "control/gateway/server/prefetch.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define SIZE_BYTES 4u
#define REQUEST_MAX_BYTES (100u << 20) /* as in Kafka */
#define READ_BYTES (128u << 10)
#define PORTION_BYTES (256u << 10)
#define CROWDED_PORTION_BYTES (64u << 10) /* once the turn has had a whole portion */
#define TLS_RECORD_BYTES (16u << 10)	  /* a repeated send must offer its whole record again */
#define DOUBTFUL_MAX 3u
#define TOOL_NS QR_SECOND /* for any number of doubtful responses on a new connection */
#define PIPELINE_MAX 64u
#define PIPELINE_MAX_BYTES (8u << 20)
#define STALLED_NS (30 * QR_SECOND) /* in the middle of a request or a response */
#define IDLE_NS (600 * QR_SECOND)   /* as Kafka's connections.max.idle.ms */
#define SLEEP_MAX_NS QR_SECOND	    /* then a Fetch checks its topics and rights again */
#define HUNG_NS (2 * QR_SECOND)
#define CACHED_NS (900 * QR_SECOND) /* librdkafka remembers an unused coordinator so long */
#define RETURN_NS (15 * QR_SECOND)  /* librdkafka reconnects within this time after an outage */
#define UNUSED_NS (5 * QR_SECOND)
#define QUIET_NS (65 * QR_SECOND) /* librdkafka reports no close after a minute of silence */

static void set_busy(struct kafka_connection *connection, bool is_busy)
{
	if (connection->is_asleep)
		LIST_REMOVE(connection, wheel_link);
	connection->is_asleep = false;
	if (is_busy && !connection->is_busy)
		TAILQ_INSERT_TAIL(&connection->gateway->busy, connection, busy_link);
	if (!is_busy && connection->is_busy)
		TAILQ_REMOVE(&connection->gateway->busy, connection, busy_link);
	connection->is_busy = is_busy;
}

static void sleep_until(struct kafka_connection *connection, qr_ns wake_ns)
{
	struct kafka_gateway *gateway = connection->gateway;
	uint64_t wake_ms = qr_earlier(wake_ns, gateway->now_ns + SLEEP_MAX_NS) / QR_MS + 1;

	QR_ASSERT(wake_ms > gateway->wheel_ms);
	set_busy(connection, false);
	LIST_INSERT_HEAD(&gateway->wheel[wake_ms % KAFKA_WHEEL_MS], connection, wheel_link);
	connection->is_asleep = true;
}

void kafka_connection_wake(struct kafka_connection *connection)
{
	if (connection->is_asleep)
		set_busy(connection, true);
}

void kafka_connections_wake(struct kafka_gateway *gateway, bool wakes_all)
{
	uint64_t now_ms = gateway->now_ns / QR_MS;

	for (uint64_t i = 0; i < KAFKA_WHEEL_MS && (wakes_all || gateway->wheel_ms + i < now_ms);
	     i++) {
		size_t slot = (gateway->wheel_ms + i + 1) % KAFKA_WHEEL_MS;

		while (!LIST_EMPTY(&gateway->wheel[slot]))
			set_busy(LIST_FIRST(&gateway->wheel[slot]), true);
	}
	gateway->wheel_ms = now_ms;
}

qr_ns kafka_connections_deadline(const struct kafka_gateway *gateway, qr_ns limit_ns)
{
	for (uint64_t ms = gateway->wheel_ms + 1; ms * QR_MS < limit_ns; ms++) {
		if (!LIST_EMPTY(&gateway->wheel[ms % KAFKA_WHEEL_MS]))
			return ms * QR_MS;
	}
	return limit_ns;
}

static void close_socket(struct kafka_connection *connection)
{
	kafka_tls_fini(&connection->tls);
	if (connection->watch.fd >= 0)
		(void)close(connection->watch.fd);
	connection->watch.fd = -1;
	connection->is_deserted = true;
	set_busy(connection, true);
}

static void drop_input(struct kafka_connection *connection)
{
	kafka_buffer_fini(&connection->input);
	connection->taken_bytes = 0;
}

void kafka_connection_complain(struct kafka_connection *connection, const char *problem)
{
	char address[INET6_ADDRSTRLEN];

	if (connection->watch.fd < 0)
		return;
	connection->gateway->figures.closed_connections++;
	ctl_complain("closed a connection from %s because of %s",
		     qr_ip_print(connection->ip, address), problem);
}

void kafka_connection_close(struct kafka_connection *connection, const char *problem)
{
	if (problem != NULL)
		kafka_connection_complain(connection, problem);
	close_socket(connection);
	drop_input(connection);
}

/* No other machine gets through TCP's handshake with the address that it has connected to. */
bool kafka_connection_is_confidential(const struct kafka_connection *connection)
{
	union qr_socket_address address = {0};
	socklen_t size_bytes = sizeof(address);
	struct wire_address own;

	if (connection->tls.is_established || connection->gateway->policy.is_insecure ||
	    qr_ip_is_loopback(connection->ip))
		return true;
	if (getsockname(connection->watch.fd, &address.any, &size_bytes) != 0)
		return false;
	qr_address_from_socket(&address, &own.ip, &own.port);
	return qr_ip_is_same(own.ip, connection->ip);
}

/* ---- input ---- */

/** The next frame, without its size. It has no pointer until it is complete. */
static struct qr_span next_frame(const struct kafka_connection *connection)
{
	size_t left_bytes = connection->input.size_bytes - connection->taken_bytes;
	struct qr_reader reader;
	struct qr_span frame;

	QR_ASSERT(connection->taken_bytes <= connection->input.size_bytes);
	if (left_bytes < SIZE_BYTES)
		return (struct qr_span){0};
	reader = qr_reader_over(connection->input.data + connection->taken_bytes, left_bytes);
	frame.size_bytes = (uint32_t)dp_kafka_read(&reader, SIZE_BYTES);
	frame.data = qr_read_bytes(&reader, frame.size_bytes);
	return frame;
}

bool kafka_connection_has_input(const struct kafka_connection *connection)
{
	uint8_t byte;

	return connection->taken_bytes != connection->input.size_bytes ||
	       recv(connection->watch.fd, &byte, 1, MSG_PEEK) > 0;
}

/* One port serves both kinds of connection, so the other gateways' probes need no TLS. */
static ssize_t read_socket(struct kafka_connection *connection, uint8_t *room, size_t room_bytes)
{
	int fd = connection->watch.fd;

	if (connection->tls.certificate != NULL && !connection->has_spoken) {
		ssize_t result = recv(fd, room, 1, MSG_PEEK);

		if (result <= 0)
			return result;
		connection->has_spoken = true;
		if (room[0] == KAFKA_TLS_FIRST_BYTE && !kafka_tls_init(&connection->tls, fd))
			return 0;
	}
	return connection->tls.session != NULL
		       ? kafka_tls_receive(&connection->tls, room, room_bytes)
		       : recv(fd, room, room_bytes, 0);
}

/* The buffer grows with the bytes that have arrived, not with the size that a frame claims. */
static void receive(struct kafka_connection *connection)
{
	struct kafka_buffer *input = &connection->input;
	bool was_established = connection->tls.is_established;
	ssize_t result;
	uint8_t *room;

	if (connection->taken_bytes != 0) {
		input->size_bytes -= connection->taken_bytes;
		memmove(input->data, input->data + connection->taken_bytes, input->size_bytes);
		connection->taken_bytes = 0;
	}
	room = kafka_buffer_reserve(
		input, kafka_sasl_is_stranger(connection) ? KAFKA_TLS_RECORD_BYTES : READ_BYTES);
	result = read_socket(connection, room, input->room_bytes - input->size_bytes);
	if (result > 0) {
		input->size_bytes += (size_t)result;
		connection->active_ns = connection->received_ns = connection->gateway->now_ns;
		connection->gateway->figures.received_bytes += (size_t)result;
	} else if (connection->tls.problem != NULL) {
		char *problem = ctl_heap_print("an error in TLS: %s", connection->tls.problem);

		kafka_connection_close(connection, problem);
		free(problem);
	} else if (result == 0 || (errno != EAGAIN && errno != EINTR)) {
		close_socket(connection);
	}
	if (connection->tls.is_established && !was_established)
		kafka_certificate_notice(connection);
}

static bool may_start(const struct kafka_connection *connection, struct qr_span frame)
{
	struct qr_reader reader = qr_reader_over(frame.data, frame.size_bytes);
	int64_t key = dp_kafka_read(&reader, 2);
	const struct kafka_request *request;
	size_t size_bytes = 0;
	uint32_t count = 0;

	STAILQ_FOREACH (request, &connection->requests, link) {
		size_bytes += kafka_request_bytes(request);
		if (key != KAFKA_KEY_produce || !request->is_pipelined || ++count == PIPELINE_MAX ||
		    size_bytes > PIPELINE_MAX_BYTES)
			return false;
	}
	return kafka_gateway_is_first(connection->gateway) || !kafka_needs_groups(key);
}

/** NULL: the frame is refused, for `ret_problem`. */
static struct kafka_request *create_request(struct kafka_connection *connection,
					    struct qr_span frame, const char **ret_problem)
{
	/* The key, version 0, a correlation id, and no client id. */
	static const uint8_t header[] = {0, KAFKA_KEY_sasl_authenticate, [8] = 0xff, 0xff};
	struct qr_reader reader = qr_reader_over(frame.data, frame.size_bytes);
	struct kafka_buffer whole = {0};
	struct kafka_request *request;

	if (!connection->sasl.is_raw) {
		*ret_problem = kafka_sasl_forbids(connection, dp_kafka_read(&reader, 2));
		return *ret_problem == NULL
			       ? kafka_request_create(connection->gateway, frame, ret_problem)
			       : NULL;
	}
	kafka_buffer_add(&whole, header, sizeof(header));
	kafka_buffer_add(&whole, frame.data - SIZE_BYTES, SIZE_BYTES + frame.size_bytes);
	request = kafka_request_create(connection->gateway,
				       (struct qr_span){whole.data, whole.size_bytes}, ret_problem);
	kafka_buffer_fini(&whole);
	return request;
}

/** Returns true if a request has started. */
static bool start_request(struct kafka_connection *connection)
{
	struct qr_span frame = next_frame(connection);
	struct kafka_request *request;
	const char *problem = NULL;

	if (frame.size_bytes > REQUEST_MAX_BYTES) {
		kafka_connection_close(connection, "a request of over 100 MiB, or another protocol "
						   "such as TLS, which needs the cluster's key");
		return false;
	}
	if (frame.size_bytes > KAFKA_SASL_FRAME_MAX_BYTES && kafka_sasl_is_stranger(connection)) {
		kafka_connection_close(connection,
				       "a request of over 32 KiB before authentication");
		return false;
	}
	if (frame.data == NULL || !may_start(connection, frame))
		return false;
	if (kafka_certificate_begin(connection, frame))
		return true;
	connection->muted_ns = kafka_throttle_check(connection, frame);
	if (connection->muted_ns != 0) { /* the delay is not the client's */
		connection->active_ns = connection->gateway->now_ns;
		kafka_gateway_wake_at(connection->gateway, connection->muted_ns);
		return false;
	}
	request =
		kafka_sasl_is_over(connection) ? NULL : create_request(connection, frame, &problem);
	if (request == NULL) {
		kafka_connection_close(connection, problem);
		return false;
	}
	connection->taken_bytes += SIZE_BYTES + frame.size_bytes;
	connection->gateway->figures.requests++;
	request->connection = connection;
	request->received_ns = connection->received_ns;
	STAILQ_INSERT_TAIL(&connection->requests, request, link);
	kafka_throttle_begin(request, frame.size_bytes);
	kafka_request_advance(request);
	return true;
}

/* ---- output ---- */

size_t kafka_connection_portion(struct kafka_connection *connection)
{
	const struct kafka_gateway *gateway = connection->gateway;

	if (connection->portion_ns != gateway->now_ns) {
		connection->portion_ns = gateway->now_ns;
		connection->portion_bytes = gateway->crowded_ns == gateway->now_ns
						    ? CROWDED_PORTION_BYTES
						    : PORTION_BYTES;
	}
	return connection->portion_bytes;
}

void kafka_connection_spend(struct kafka_connection *connection, size_t size_bytes)
{
	size_t left_bytes = kafka_connection_portion(connection);

	connection->portion_bytes = left_bytes - qr_earlier(size_bytes, left_bytes);
	if (connection->portion_bytes == 0)
		connection->gateway->crowded_ns = connection->gateway->now_ns;
}

/** Returns false while the socket or the turn has no room for the rest of the response. */
static bool send_response(struct kafka_connection *connection, const struct kafka_request *request)
{
	const struct kafka_request *next = STAILQ_NEXT(request, link);
	bool has_more = next != NULL && next->response.size_bytes != 0;

	/* An ended session has no rights, and a client would take that refusal as final. */
	if (request->is_fatal || kafka_session_has_ended(connection->sasl.session))
		kafka_connection_close(connection, NULL);
	while (connection->watch.fd >= 0 && connection->written_bytes < request->frame_bytes) {
		struct qr_span part = kafka_request_output(request, connection->written_bytes);
		size_t portion_bytes = kafka_connection_portion(connection);
		ssize_t result;
		bool is_last;

		if (portion_bytes == 0)
			return false; /* EPOLLOUT brings the next turn */
		part.size_bytes =
			qr_earlier(part.size_bytes, qr_later(portion_bytes, TLS_RECORD_BYTES));
		is_last = !has_more &&
			  connection->written_bytes + part.size_bytes == request->frame_bytes;
		result = connection->tls.session != NULL
				 ? kafka_tls_send(&connection->tls, part.data, part.size_bytes)
				 : send(connection->watch.fd, part.data, part.size_bytes,
					MSG_NOSIGNAL | (is_last ? 0 : MSG_MORE));
		if (result > 0) {
			kafka_connection_spend(connection, (size_t)result);
			connection->written_bytes += (size_t)result;
			connection->gateway->figures.sent_bytes += (size_t)result;
			connection->active_ns = connection->gateway->now_ns;
		}
		if (result < 0 && errno != EAGAIN && errno != EINTR) {
			close_socket(connection);
		} else if (result != (ssize_t)part.size_bytes) {
			return false;
		}
	}
	return true;
}

/*
 * A gateway cannot tell whether it is cut off or the others are dead, so it says what it sees. A
 * tool is content with that. A client that waits for a leader or a coordinator keeps asking, and
 * tries another gateway only when its connection ends.
 */
static void turn_away(struct kafka_connection *connection)
{
	if (!connection->gateway->brokers.is_in_doubt) {
		connection->doubtful_count = 0;
	} else if (++connection->doubtful_count >= DOUBTFUL_MAX &&
		   connection->gateway->now_ns >= connection->accepted_ns + TOOL_NS) {
		kafka_connection_close(connection, NULL);
	}
}

/** Returns true if the first request has ended. */
static bool end_request(struct kafka_connection *connection)
{
	struct kafka_request *request = STAILQ_FIRST(&connection->requests);

	if (request == NULL || !request->is_done || !send_response(connection, request))
		return false;
	STAILQ_REMOVE_HEAD(&connection->requests, link);
	if (request->key == KAFKA_KEY_metadata || request->key == KAFKA_KEY_find_coordinator)
		turn_away(connection);
	if (request->key == KAFKA_KEY_produce || request->key == KAFKA_KEY_commit_in_transaction)
		connection->is_producer = true;
	connection->is_used |= request->key != KAFKA_KEY_api_versions &&
			       request->key != KAFKA_KEY_sasl_handshake &&
			       request->key != KAFKA_KEY_sasl_authenticate;
	kafka_request_destroy(request);
	connection->written_bytes = 0;
	return true;
}

/* ---- the connection ---- */

/** The calling thread must not use the connection afterwards. */
static void hand_over(struct kafka_connection *connection, struct kafka_gateway *to)
{
	QR_ASSERT(STAILQ_EMPTY(&connection->requests));
	QR_ASSERT(connection->prefetches.size_bytes == 0);
	QR_ASSERT(!connection->is_busy);
	connection->next_arrival = to->arrivals;
	while (!atomic_compare_exchange_weak(&to->arrivals, &connection->next_arrival, connection))
		continue;
	(void)eventfd_write(to->workers.fd, 1);
}

static void leave_loop(struct kafka_connection *connection)
{
	kafka_prefetches_prune(connection, UINT64_MAX);
	kafka_buffer_fini(&connection->prefetches);
	connection->gateway->connection_bytes -= connection->size_bytes;
	connection->size_bytes = 0;
	connection->gateway->figures.connections--;
	set_busy(connection, false);
	TAILQ_REMOVE(&connection->gateway->connections, connection, link);
}

static void move_to_first_loop(struct kafka_connection *connection)
{
	(void)epoll_ctl(connection->gateway->epoll_fd, EPOLL_CTL_DEL, connection->watch.fd, NULL);
	connection->watch.is_added = false;
	leave_loop(connection);
	hand_over(connection, connection->gateway->loops);
}

static void count_bytes(struct kafka_connection *connection)
{
	const struct kafka_request *request;
	size_t size_bytes = connection->input.room_bytes + connection->sequences.room_bytes +
			    connection->fetch_session.rows.room_bytes + connection->prefetch_bytes;

	STAILQ_FOREACH (request, &connection->requests, link)
		size_bytes += kafka_request_bytes(request);
	if (size_bytes != connection->size_bytes)
		connection->gateway->connection_bytes += size_bytes - connection->size_bytes;
	connection->size_bytes = size_bytes;
}

void kafka_connection_advance(struct kafka_connection *connection)
{
	struct kafka_request *request;
	bool has_frame;

	STAILQ_FOREACH (request, &connection->requests, link) {
		if (!request->is_done)
			connection->active_ns = connection->gateway->now_ns;
		kafka_request_advance(request);
	}
	connection->muted_ns = 0;
	while (end_request(connection) ||
	       (start_request(connection) && !kafka_gateway_must_yield(connection->gateway)))
		continue;
	if (connection->taken_bytes == connection->input.size_bytes)
		drop_input(connection); /* an idle connection holds no buffer */
	request = STAILQ_FIRST(&connection->requests);
	count_bytes(connection);
	has_frame = next_frame(connection).data != NULL;
	if (has_frame && request == NULL && connection->muted_ns != 0) {
		if (connection->watch.fd >= 0)
			kafka_gateway_watch(connection->gateway, &connection->watch, EPOLLRDHUP);
		sleep_until(connection, connection->muted_ns);
	} else if (has_frame && request == NULL) { /* nothing else keeps a request from starting */
		move_to_first_loop(connection);
	} else if (connection->watch.fd >= 0) {
		kafka_gateway_watch(connection->gateway, &connection->watch,
				    EPOLLRDHUP | (has_frame ? 0 : EPOLLIN) |
					    (request != NULL && request->is_done ? EPOLLOUT : 0));
		set_busy(connection, request != NULL);
		/* A withdrawn gateway may end as soon as no connection is busy. */
		if (request != NULL && request->key == KAFKA_KEY_fetch &&
		    (request->is_asleep || request->is_done) &&
		    !connection->gateway->brokers.is_withdrawn)
			sleep_until(connection, request->wake_ns);
	} else if (request == NULL) {
		kafka_connection_destroy(connection);
	}
}

static void on_event(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	struct kafka_connection *connection = (struct kafka_connection *)watch;

	(void)gateway;
	if ((events & (EPOLLRDHUP | EPOLLHUP)) != 0)
		connection->is_deserted = true;
	if (events != EPOLLOUT)
		receive(connection);
	kafka_connection_advance(connection);
}

void kafka_connection_create(struct kafka_gateway *gateway, int fd, struct qr_ip ip,
			     struct ctl_certificate *certificate)
{
	struct kafka_connection *connection = ctl_heap_take(1, sizeof(*connection));

	connection->watch = (struct kafka_watch){.fd = fd, .on_event = on_event};
	connection->ip = ip;
	connection->accepted_ns = ctl_clock_now();
	connection->tls.certificate = certificate;
	STAILQ_INIT(&connection->requests);
	hand_over(connection, gateway);
}

void kafka_connections_adopt(struct kafka_gateway *gateway)
{
	for (struct kafka_connection *connection = atomic_exchange(&gateway->arrivals, NULL);
	     connection != NULL; connection = connection->next_arrival) {
		bool is_new = connection->gateway == NULL;

		connection->gateway = gateway;
		connection->active_ns = gateway->now_ns;
		if (is_new)
			kafka_sasl_init(connection);
		gateway->figures.connections++;
		TAILQ_INSERT_TAIL(&gateway->connections, connection, link);
		set_busy(connection, true); /* its next advance watches the socket */
	}
}

void kafka_connection_destroy(struct kafka_connection *connection)
{
	kafka_connection_close(connection, NULL);
	while (!STAILQ_EMPTY(&connection->requests)) {
		struct kafka_request *request = STAILQ_FIRST(&connection->requests);

		STAILQ_REMOVE_HEAD(&connection->requests, link);
		kafka_request_destroy(request);
	}
	kafka_sasl_fini(connection);
	kafka_buffer_fini(&connection->sequences);
	kafka_buffer_fini(&connection->fetch_session.rows);
	leave_loop(connection);
	free(connection);
}

/*
 * After AddOffsetsToTxn, librdkafka waits for the group's coordinator that it remembers, even if it
 * has dropped that broker (librdkafka#5511). It looks for another only when one of its connections
 * opens or closes. A producer that is merely slow connects again, and keeps its transaction.
 */
static bool may_hang(const struct kafka_connection *connection, qr_ns now_ns)
{
	return connection->is_librdkafka && connection->has_added_offsets &&
	       now_ns >= connection->active_ns + HUNG_NS &&
	       now_ns < connection->gateway->brokers.changed_ns + CACHED_NS;
}

/*
 * If an outage interrupts that wait, the producer connects to its transaction's coordinator again,
 * and then sends nothing. librdkafka opens its other connections only when it has a request.
 */
static bool may_hang_after_outage(const struct kafka_connection *connection, qr_ns now_ns)
{
	bool is_returning =
		connection->accepted_ns < connection->gateway->brokers.changed_ns + RETURN_NS;

	return connection->is_librdkafka && !connection->is_used &&
	       now_ns >= connection->active_ns + (is_returning ? UNUSED_NS : QUIET_NS);
}

void kafka_connection_tick(struct kafka_connection *connection)
{
	qr_ns now_ns = connection->gateway->now_ns;
	bool has_work = connection->input.room_bytes != 0 || !STAILQ_EMPTY(&connection->requests);

	if (has_work && now_ns >= connection->active_ns + STALLED_NS) {
		kafka_connection_close(connection, "a client that stalled for 30 seconds");
	} else if (now_ns >= connection->active_ns + IDLE_NS || kafka_sasl_is_over(connection) ||
		   may_hang(connection, now_ns) ||
		   (!has_work && may_hang_after_outage(connection, now_ns))) {
		kafka_connection_close(connection, NULL);
	}
	kafka_certificate_review(connection);
	kafka_prefetches_prune(connection, now_ns);
	count_bytes(connection);
}
