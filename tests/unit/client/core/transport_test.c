/* The contract of quorate_transport.h, against a transport that reaches nobody. */
#include "dataplane/client/core/client.h"
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/unit.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

static struct {
	struct quorate_datagram sent; /* the last one */
	unsigned ports;		      /* bit n: a datagram went to port n */
	struct quorate_datagram arrival;
	int result; /* of the next receive */
} fake;

static void send_burst(void *user, const struct quorate_datagram *datagrams, size_t count)
{
	assert_ptr_equal(user, &fake);
	fake.sent = datagrams[count - 1];
	for (size_t i = 0; i < count; i++)
		fake.ports |= 1u << datagrams[i].port;
}

static int receive_burst(void *user, struct quorate_datagram *ret_datagrams, size_t max)
{
	int result = fake.result;

	assert_true(user == &fake && max >= 32);
	ret_datagrams[0] = fake.arrival;
	fake.result = 0;
	return result;
}

static const struct quorate_transport polled = {.size = sizeof(polled),
						.user = &fake,
						.send = send_burst,
						.receive = receive_burst,
						.datagram_bytes = 1472};

static struct quorate_client *start(const struct quorate_transport *transport, int expected)
{
	struct quorate_client *client = NULL;
	struct quorate_config *config;

	assert_int_equal(quorate_config_create(&config), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "endpoints", "127.0.0.1:9"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "cluster", "nobody"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "timeout_ms", "20"), QUORATE_OK);
	assert_int_equal(quorate_connect_transport_async(config, transport, &client), expected);
	quorate_config_destroy(config);
	return client;
}

static void an_incomplete_transport_is_refused(void **state)
{
	struct quorate_transport wrong[] = {polled, polled, polled, polled, polled, polled};

	(void)state;
	wrong[0].size--;
	wrong[1].send = NULL;
	wrong[2].receive = NULL;
	wrong[3].datagram_bytes = WIRE_DATAGRAM_MIN - 1;
	wrong[4].datagram_bytes = WIRE_DATAGRAM_MAX + 1;
	wrong[5].has_fd = true;
	wrong[5].fd = -1;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		assert_null(start(&wrong[i], QUORATE_CONFIG));
}

static void a_polled_wait_times_out(void **state)
{
	struct quorate_client *client = start(&polled, QUORATE_OK);

	(void)state;
	assert_int_equal(quorate_connect_wait(client, -1), QUORATE_TIMED_OUT);
	assert_int_equal(quorate_next_timeout(client), 0);
	quorate_close(client);
}

static void the_descriptor_wakes_event_loops_and_stays_open(void **state)
{
	struct quorate_transport transport = polled;
	struct pollfd watched = {.events = POLLIN};
	struct quorate_client *client;

	(void)state;
	transport.has_fd = true;
	transport.fd = eventfd(0, 0);
	client = start(&transport, QUORATE_OK);
	watched.fd = quorate_fd(client);
	assert_int_equal(poll(&watched, 1, 0), 0);
	assert_int_equal(eventfd_write(transport.fd, 1), 0);
	assert_int_equal(poll(&watched, 1, 0), 1);
	quorate_close(client);
	assert_int_equal(close(transport.fd), 0);
}

static void impossible_results_are_not_read(void **state)
{
	struct quorate_client *client = start(&polled, QUORATE_OK);

	(void)state;
	fake.result = -1;
	assert_int_equal(quorate_poll(client, -1), QUORATE_IO);
	fake.result = DP_UDP_BURST + 1;
	assert_int_equal(quorate_poll(client, -1), QUORATE_IO);
	fake.result = 1;
	fake.arrival = (struct quorate_datagram){.data = "", .size_bytes = WIRE_DATAGRAM_MAX + 1};
	assert_int_equal(quorate_poll(client, -1), QUORATE_OK);
	assert_int_equal(dp_client_stats(client->machine)->rx_datagrams, 0);
	quorate_close(client);
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	(void)context;
	fail_msg("the question ended with error %d", answer->error);
}

static void a_refusal_moves_a_question_before_its_timer(void **state)
{
	const struct dp_question question = {.group = 1,
					     .replicas = qr_nodes_of(1) | qr_nodes_of(2),
					     .timeout_ns = 60 * QR_SECOND,
					     .on_answer = on_answer};
	struct quorate_client *client = start(&polled, QUORATE_OK);
	struct dp_client_config *config = &client->machine->config;

	(void)state;
	config->retransmit_min_ns = config->retransmit_max_ns = 2 * question.timeout_ns;
	for (qr_node node = 1; node <= 2; node++) {
		dp_client_set_node(client->machine,
				   &(struct wire_endpoint){.node = node,
							   .cores = 1,
							   .ip = qr_ip_of_v4(INADDR_LOOPBACK),
							   .port = node});
	}
	assert_int_equal(dp_client_ask_tail(client->machine, &question), QR_OK);
	assert_int_equal(dp_udp_turn(&client->udp, 0), QR_OK);
	assert_in_range(fake.sent.port, 1, 2);
	fake.arrival = fake.sent;
	fake.arrival.data = NULL;
	fake.result = 1;
	fake.ports = 0;
	while ((fake.ports & 1u << (3 - fake.arrival.port)) == 0)
		assert_int_equal(dp_udp_turn(&client->udp, UINT64_MAX), QR_OK);
	quorate_close(client);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_incomplete_transport_is_refused),
		cmocka_unit_test(a_polled_wait_times_out),
		cmocka_unit_test(the_descriptor_wakes_event_loops_and_stays_open),
		cmocka_unit_test(impossible_results_are_not_read),
		cmocka_unit_test(a_refusal_moves_a_question_before_its_timer),
	};

	return cmocka_run_group_tests_name("client/transport", tests, NULL, NULL);
}
