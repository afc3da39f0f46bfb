/*
 * The prober against sockets on loopback that this test serves by hand. getaddrinfo(3) is replaced,
 * so no name server is asked.
 */
#include "control/daemon/services/health/prober.h"

#include <netdb.h>
#include <poll.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "consensus/base/address.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#define MS 1000000ull
#define LONG (60000 * MS)
#define SHORT (150 * MS)
#define HEAD "HTTP/1.1 200 OK\r\n"

static sem_t slow_lookup;

/* A name is 127.0.0.1, but "unknown.test" is none, and "slow.test" waits for the test. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's are reserved */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
		struct addrinfo **ret_list)
{
	struct {
		struct addrinfo info;
		union qr_socket_address address;
	} * answer;

	(void)hints;
	if (strcmp(name, "unknown.test") == 0)
		return EAI_NONAME;
	if (strcmp(name, "slow.test") == 0)
		(void)sem_wait(&slow_lookup);
	answer = ctl_heap_take(1, sizeof(*answer)); /* one block, as freeaddrinfo expects */
	answer->info = (struct addrinfo){
		.ai_family = AF_INET,
		.ai_socktype = SOCK_STREAM,
		.ai_addr = &answer->address.any,
		.ai_addrlen = qr_address_to_socket(qr_ip_of_v4(INADDR_LOOPBACK),
						   (uint16_t)strtoul(service, NULL, 10), AF_INET,
						   &answer->address),
	};
	*ret_list = &answer->info;
	return 0;
}

struct bench {
	struct ctl_prober *prober;
	int listener;
	struct ctl_instance instance;
	const char *refusal;
	unsigned done;
	struct ctl_probe_result result; /* the last one */
};

static const char *refuse(void *context, struct qr_ip ip, uint16_t port)
{
	const struct bench *bench = context;

	assert_int_equal(qr_ip_v4(ip), INADDR_LOOPBACK);
	assert_int_equal(port, bench->instance.port);
	return bench->refusal;
}

static void take(void *context, const struct ctl_probe *probe,
		 const struct ctl_probe_result *result)
{
	struct bench *bench = context;

	(void)probe;
	bench->result = *result;
	bench->done++;
}

static int set_up(void **state)
{
	struct bench *bench = ctl_heap_take(1, sizeof(*bench));
	union qr_socket_address address;
	socklen_t size = qr_address_to_socket(qr_ip_of_v4(INADDR_LOOPBACK), 0, AF_INET, &address);

	bench->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	assert_int_equal(bind(bench->listener, &address.any, size), 0);
	assert_int_equal(getsockname(bench->listener, &address.any, &size), 0);
	bench->instance.address = "127.0.0.1";
	bench->instance.port = ntohs(address.v4.sin_port);
	bench->instance.check =
		(struct ctl_instance_check){.kind = CTL_CHECK_HTTP, .path = "/ok?a"};
	bench->prober =
		ctl_prober_create(&(struct ctl_prober_options){4, NULL, refuse, take, bench});
	*state = bench;
	return bench->prober == NULL;
}

static int tear_down(void **state)
{
	struct bench *bench = *state;

	ctl_prober_destroy(bench->prober);
	(void)close(bench->listener);
	free(bench);
	return 0;
}

static void start(struct bench *bench, qr_ns timeout, bool is_slow)
{
	const struct ctl_probe probe = {.instance = &bench->instance,
					.is_slow = is_slow,
					.started = ctl_clock_now(),
					.timeout = timeout};

	ctl_prober_start(bench->prober, &probe, NULL);
}

static void work(struct bench *bench)
{
	struct pollfd wait = {.fd = ctl_prober_fd(bench->prober), .events = POLLIN};

	(void)poll(&wait, 1, 1);
	ctl_prober_work(bench->prober);
}

static void expect(struct bench *bench, enum ctl_probe_outcome outcome, const char *cause)
{
	while (bench->done == 0)
		work(bench);
	assert_string_equal(bench->result.cause, cause);
	assert_int_equal(bench->result.outcome, outcome);
	assert_int_equal(bench->done, 1);
	bench->done = 0;
}

/* Accept the probe and read its request. */
static int answer(struct bench *bench)
{
	char request[512] = "";
	int fd = -1;

	while (fd < 0 || read(fd, request, sizeof(request) - 1) <= 0) {
		assert_int_equal(bench->done, 0);
		work(bench);
		fd = fd < 0 ? accept4(bench->listener, NULL, NULL, SOCK_NONBLOCK) : fd;
	}
	if (bench->instance.scheme == CTL_SCHEME_HTTP)
		assert_memory_equal(request, "GET /ok?a HTTP/1.1\r\n", 20);
	return fd;
}

static void say(int fd, const char *text)
{
	(void)send(fd, text, strlen(text), MSG_NOSIGNAL);
}

static void answers_are_judged_by_status_and_wholeness(void **state)
{
	static const char *const half =
		"the instance closed the connection in the middle of its answer";
	const struct {
		const char *text;
		enum ctl_probe_outcome outcome;
		const char *cause;
	} cases[] = {
		{HEAD "Content-Length: 2\r\n\r\nok", CTL_PROBE_PASSED, ""},
		{"HTTP/1.0 204 No Content\n\n", CTL_PROBE_PASSED, ""},
		{"HTTP/1.1 103 Early Hints\r\n\r\n" HEAD "\r\n", CTL_PROBE_PASSED, ""},
		{"HTTP/1.1 503 \x1b[2J\r\n\r\nsecret", CTL_PROBE_UNWELL,
		 "the check got status 503"},
		{"HTTP/1.1 302 Found\r\nLocation: /ok\r\n\r\n", CTL_PROBE_UNWELL,
		 "the check got status 302, and checks follow no redirects"},
		{"", CTL_PROBE_FAILED, "the instance closed the connection without an answer"},
		{HEAD "Content-Le", CTL_PROBE_FAILED, half},
		{HEAD "Content-Length: 9\r\n\r\nok", CTL_PROBE_FAILED, half},
		{"HTTP/1.1 100 Continue\r\n\r\n", CTL_PROBE_FAILED, half},
		{"SSH-2.0-OpenSSH\r\n", CTL_PROBE_FAILED, "the answer is not valid HTTP"},
	};
	struct bench *bench = *state;

	assert_int_equal(listen(bench->listener, 8), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		int fd;

		start(bench, LONG, false);
		fd = answer(bench);
		say(fd, cases[i].text);
		(void)close(fd);
		expect(bench, cases[i].outcome, cases[i].cause);
	}
}

static void endless_answers_are_cut_off(void **state)
{
	const struct {
		const char *first;
		const char *each; /* with 4000 digits */
		const char *cause;
	} cases[] = {
		{HEAD "\r\n", "", ""},
		{HEAD, "\r\nX: ", "the headers of the answer exceed 64 KiB"},
		{HEAD "X: ", "", "the headers of the answer exceed 64 KiB"},
	};
	struct bench *bench = *state;

	assert_int_equal(listen(bench->listener, 8), 0);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char *more = ctl_heap_print("X:%04000d%s", 0, cases[i].each);
		int fd;

		start(bench, LONG, false);
		fd = answer(bench);
		say(fd, cases[i].first);
		for (unsigned sent = 0; sent < 100 && bench->done == 0; sent++) {
			say(fd, more);
			work(bench);
		}
		expect(bench, i == 0 ? CTL_PROBE_PASSED : CTL_PROBE_FAILED, cases[i].cause);
		(void)close(fd);
		free(more);
	}
}

static void connections_fail_with_their_cause(void **state)
{
	struct bench *bench = *state;
	char *refused = ctl_heap_print("the daemon does not connect to 127.0.0.1:%u: it is barred",
				       bench->instance.port);
	int fd;

	start(bench, LONG, false);
	expect(bench, CTL_PROBE_FAILED, "the instance refused the connection");
	assert_int_equal(listen(bench->listener, 8), 0);
	bench->instance.address = "unknown.test";
	start(bench, LONG, false);
	expect(bench, CTL_PROBE_FAILED, "the host name cannot be resolved");

	bench->instance.address = "known.test";
	bench->refusal = "barred";
	start(bench, LONG, false);
	expect(bench, CTL_PROBE_FAILED, refused);
	assert_int_equal(accept(bench->listener, NULL, NULL), -1);
	free(refused);

	bench->refusal = NULL;
	bench->instance.scheme = CTL_SCHEME_HTTPS;
	start(bench, LONG, false);
	fd = answer(bench);
	say(fd, HEAD "\r\n");
	expect(bench, CTL_PROBE_FAILED, "the TLS handshake failed");
	(void)close(fd);

	bench->instance.check.kind = CTL_CHECK_TCP; /* which ignores the scheme */
	start(bench, LONG, false);
	expect(bench, CTL_PROBE_PASSED, "");
}

static void a_slow_lookup_delays_nothing_and_keeps_its_slot(void **state)
{
	struct bench *bench = *state;

	assert_int_equal(listen(bench->listener, 8), 0);
	bench->instance.check.kind = CTL_CHECK_TCP;
	bench->instance.address = "slow.test";
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(ctl_prober_room(bench->prober), CTL_PROBE_ROOM_ALL);
		start(bench, SHORT, false);
		expect(bench, CTL_PROBE_TIMED_OUT, "the host name was not resolved within 150 ms");
	}
	assert_int_equal(ctl_prober_room(bench->prober), CTL_PROBE_ROOM_QUICK);
	bench->instance.address = "known.test";
	start(bench, LONG, false);
	expect(bench, CTL_PROBE_PASSED, "");
	(void)close(accept(bench->listener, NULL, NULL));

	(void)sem_post(&slow_lookup);
	(void)sem_post(&slow_lookup);
	while (ctl_prober_room(bench->prober) != CTL_PROBE_ROOM_ALL)
		work(bench);
	assert_int_equal(bench->done, 0);
	assert_int_equal(accept(bench->listener, NULL, NULL), -1);
}

static void slow_instances_get_half_of_the_slots(void **state)
{
	static const enum ctl_probe_room rooms[] = {CTL_PROBE_ROOM_ALL, CTL_PROBE_ROOM_QUICK,
						    CTL_PROBE_ROOM_QUICK, CTL_PROBE_ROOM_PEERS};
	struct bench *bench = *state;

	assert_int_equal(listen(bench->listener, 8), 0);
	for (unsigned i = 0; i < 4; i++) {
		start(bench, LONG, i < 2);
		work(bench);
		assert_int_equal(ctl_prober_room(bench->prober), rooms[i]);
	}
	ctl_prober_destroy(bench->prober);
	bench->prober = NULL;
	assert_int_equal(bench->done, 4);
	assert_int_equal(bench->result.outcome, CTL_PROBE_VOID);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(answers_are_judged_by_status_and_wholeness),
		TEST(endless_answers_are_cut_off),
		TEST(connections_fail_with_their_cause),
		TEST(a_slow_lookup_delays_nothing_and_keeps_its_slot),
		TEST(slow_instances_get_half_of_the_slots),
	};

	(void)sem_init(&slow_lookup, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
