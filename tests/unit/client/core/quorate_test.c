/*
 * The public interface without a cluster: what is frozen, what it checks before it sends, and how
 * its operations end when no node answers.
 */
#include "dataplane/client/quorate.h"

#include "consensus/base/address.h"
#include "consensus/base/prng.h"
#include "dataplane/client/core/client.h"
#include "tests/system/library/frozen.h"
#include "tests/system/library/program.h"
#include "tests/unit/unit.h"

#include <time.h>
#include <unistd.h>

static int silent; /* a socket that takes what the tests send, and says nothing */
static unsigned port;

/** One for both families has the port of both; IPv4 alone where the machine has no IPv6. */
static int open_silent(void **state)
{
	union qr_socket_address address;
	socklen_t bytes = qr_address_to_socket((struct qr_ip){{0}}, 0, AF_INET6, &address);
	struct qr_ip ip;
	uint16_t number;

	(void)state;
	silent = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (silent < 0) {
		silent = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
		bytes = qr_address_to_socket(qr_ip_of_v4(0), 0, AF_INET, &address);
	}
	assert_int_equal(bind(silent, &address.any, bytes), 0);
	assert_int_equal(getsockname(silent, &address.any, &bytes), 0);
	qr_address_from_socket(&address, &ip, &number);
	port = number;
	return 0;
}

static int close_silent(void **state)
{
	(void)state;
	return close(silent);
}

static int connect_to(const char *endpoints)
{
	const struct quorate_options options = {
		.endpoints = endpoints, .cluster = "c", .timeout_ms = 20};
	struct quorate_client *client = NULL;
	int error = quorate_connect(&options, &client);

	assert_null(client);
	return error;
}

static void an_endpoint_is_a_host_and_a_port(void **state)
{
	static const char *const wrong[] = {
		"",	     "::1:7100",	  "[::1]",    "[::1]7100", "[::1]:0",
		"[::1:7100", "[fe80::1%lo]:7100", "[::1]:7x", "localhost", "[::1]:70000"};
	char endpoints[64];

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		if (connect_to(wrong[i]) != QUORATE_CONFIG)
			fail_msg("'%s' is taken", wrong[i]);
	}
	(void)snprintf(endpoints, sizeof(endpoints), "127.0.0.1:%u", port);
	assert_int_equal(connect_to(endpoints), QUORATE_TIMED_OUT);
	(void)snprintf(endpoints, sizeof(endpoints), "[::1]:%u, localhost:%u", port, port);
	assert_int_equal(connect_to(endpoints), QUORATE_TIMED_OUT);
}

/** Each can have a second address, for which there is no room then. */
static void as_many_names_as_ever_are_taken(void **state)
{
	char list[512] = "";
	size_t used = 0;

	(void)state;
	for (unsigned i = 0; i < 16; i++) {
		used += (size_t)snprintf(list + used, sizeof(list) - used, "localhost:%u,", port);
		assert_true(used < sizeof(list));
	}
	assert_int_equal(connect_to(list), QUORATE_TIMED_OUT);
}

static void the_version_is_that_of_the_build(void **state)
{
	char text[32];

	(void)state;
	(void)snprintf(text, sizeof(text), "%d.%d.%d", quorate_version() / 1000000,
		       quorate_version() / 1000 % 1000, quorate_version() % 1000);
	assert_string_equal(text, QUORATE_VERSION);
	assert_string_equal(quorate_version_string(), QUORATE_VERSION);
	assert_int_equal(quorate_version(), QUORATE_VERSION_NUMBER);
}

static void every_error_has_its_own_text(void **state)
{
	(void)state;
	for (int error = 0; error <= QUORATE_REFUSED; error++) {
		for (int other = -1; other < error; other++)
			assert_string_not_equal(quorate_strerror(error), quorate_strerror(other));
	}
	assert_string_equal(quorate_strerror(QUORATE_REFUSED + 1), "unknown error");
	assert_non_null(strstr(quorate_strerror(QUORATE_AGAIN), "poll"));
}

static void settings_refuse_wrong_values(void **state)
{
	static const char *const wrong[][2] = {
		{"interruptible", "maybe"},	     {"producer.window_chunks", "65"},
		{"producer.buffer_bytes", "-1"},     {"reader.record_max_bytes", "1073741824"},
		{"reader.read_bytes", "4294967296"},
	};
	struct quorate_config *config;

	(void)state;
	assert_int_equal(quorate_config_create(&config), QUORATE_OK);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		assert_int_equal(quorate_config_set(config, wrong[i][0], wrong[i][1]),
				 QUORATE_CONFIG);
		assert_non_null(strstr(quorate_reason(), wrong[i][0]));
		assert_int_equal(quorate_config_set(config, wrong[i][0], NULL), QUORATE_OK);
	}
	quorate_config_destroy(config);
}

static struct quorate_client *start_client(const char *timeout_ms, const char *interruptible)
{
	struct quorate_config *config;
	struct quorate_client *client;
	char endpoint[32];

	(void)snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%u", port);
	assert_int_equal(quorate_config_create(&config), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "endpoints", endpoint), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "cluster", "c"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "timeout_ms", timeout_ms), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "interruptible", interruptible), QUORATE_OK);
	assert_int_equal(quorate_connect_async(config, &client), QUORATE_OK);
	quorate_config_destroy(config);
	return client;
}

static void on_signal(int number)
{
	(void)number;
}

static void only_new_clients_and_new_calls_return_on_a_signal(void **state)
{
	const struct quorate_reader_options options = {.on_batch = count_records};
	struct quorate_client *patient = start_client("30", "no");
	struct quorate_client *client = start_client("600000", "no");
	struct quorate_description description;
	struct quorate_producer *producer;
	struct quorate_reader *reader;
	char endpoint[32];
	uint64_t offset;

	(void)state;
	(void)snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%u", port);
	assert_int_equal(quorate_connect_wait(client, 5), QUORATE_AGAIN);
	signal_every(1000, on_signal);
	assert_int_equal(connect_to(endpoint), QUORATE_TIMED_OUT);
	assert_int_equal(quorate_describe(patient, &description), QUORATE_TIMED_OUT);
	assert_int_equal(quorate_connect_wait(client, -1), QUORATE_INTERRUPTED);
	assert_int_equal(quorate_poll(client, -1), QUORATE_OK);
	quorate_close(client);

	client = start_client("600000", NULL);
	assert_int_equal(quorate_describe(client, &description), QUORATE_INTERRUPTED);
	assert_int_equal(quorate_tail(client, "a", 0, &offset, &offset), QUORATE_INTERRUPTED);
	assert_int_equal(quorate_reader_open(client, "a", 0, &options, &reader),
			 QUORATE_INTERRUPTED);
	for (uint32_t i = 0; i < 4; i++) {
		assert_int_equal(quorate_producer_open(client, "a", i / 2, NULL, &producer),
				 QUORATE_INTERRUPTED);
	}
	assert_non_null(strstr(quorate_reason(), "signal"));
	signal_every(0, on_signal);
	quorate_close(client);
	quorate_close(patient);
}

static uint64_t now_ms(void)
{
	struct timespec time;

	assert_int_equal(clock_gettime(CLOCK_MONOTONIC, &time), 0);
	return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

/** Queries start and close at random. Each of the rest times out, and none before its own time. */
static void queries_share_lookups_but_not_timeouts(void **state)
{
	struct quorate_client *client = start_client("20", NULL);
	struct quorate_query *queries[16] = {0};
	uint64_t started_ms[16] = {0};
	unsigned timeouts = 0;
	struct qr_prng prng;
	uint64_t offset;

	(void)state;
	qr_prng_init(&prng, 21);
	for (unsigned step = 0; step < 300; step++) {
		uint64_t i = qr_prng_below(&prng, 16);
		int timeout_ms = qr_prng_below(&prng, 20) == 0 ? -1 : 1;

		if (queries[i] == NULL) {
			started_ms[i] = now_ms();
			assert_int_equal(quorate_tail_async(client, "a", 0, &queries[i]),
					 QUORATE_OK);
			assert_true(quorate_next_timeout(client) >= 0);
			continue;
		}
		if (quorate_tail_wait(queries[i], timeout_ms, &offset, &offset) != QUORATE_AGAIN) {
			assert_int_equal(quorate_tail_wait(queries[i], 0, &offset, &offset),
					 QUORATE_TIMED_OUT);
			assert_true(now_ms() >= started_ms[i] + 20);
			timeouts++;
		}
		quorate_query_close(queries[i]);
		queries[i] = NULL;
	}
	assert_true(timeouts != 0);
	assert_int_equal(quorate_connect_wait(client, 0), QUORATE_TIMED_OUT);
	quorate_close(client);
}

static void queries_have_a_limit_and_a_kind(void **state)
{
	struct quorate_client *client = start_client("600000", NULL);
	struct quorate_query *query;
	uint64_t offset;

	(void)state;
	for (unsigned i = 0; i < 4096; i++)
		assert_int_equal(quorate_describe_async(client, &query), QUORATE_OK);
	assert_int_equal(quorate_tail_async(client, "a", 0, &query), QUORATE_CONFIG);
	assert_non_null(strstr(quorate_reason(), "4096"));
	assert_int_equal(quorate_tail_wait(query, 0, &offset, &offset), QUORATE_CONFIG);
	quorate_query_close(query);
	assert_int_equal(quorate_tail_async(client, "a", 0, &query), QUORATE_OK);
	quorate_close(client);
}

static void added_partitions_count_once_the_first_of_them_is_described(void **state)
{
	struct quorate_partition described[] = {
		{.log = "a", .partition = 0, .group = 10},
		{.log = "a", .partition = 2, .group = 12},
		{.log = "b", .partition = 0, .group = 13},
		{.log = "a", .partition = 4, .group = 21},
		{.log = "a", .partition = 5, .group = 22},
	};

	(void)state;
	assert_int_equal(dp_count_partitions(described, 5, "a"), 3); /* although 1 is missing */
	described[2] = (struct quorate_partition){.log = "a", .partition = 3, .group = 20};
	assert_int_equal(dp_count_partitions(described, 5, "a"), 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_endpoint_is_a_host_and_a_port),
		cmocka_unit_test(as_many_names_as_ever_are_taken),
		cmocka_unit_test(the_version_is_that_of_the_build),
		cmocka_unit_test(every_error_has_its_own_text),
		cmocka_unit_test(settings_refuse_wrong_values),
		cmocka_unit_test(only_new_clients_and_new_calls_return_on_a_signal),
		cmocka_unit_test(queries_share_lookups_but_not_timeouts),
		cmocka_unit_test(queries_have_a_limit_and_a_kind),
		cmocka_unit_test(added_partitions_count_once_the_first_of_them_is_described),
	};

	return cmocka_run_group_tests_name("client/quorate", tests, open_silent, close_silent);
}
