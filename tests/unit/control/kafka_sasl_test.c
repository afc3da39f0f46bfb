/*
 * SASL from another machine, which the system tests cannot produce.
 */
#include "control/gateway/server/connection.h"
#include "tests/unit/unit.h"

static int16_t shake_hands(bool is_insecure, bool has_tls)
{
	static struct kafka_gateway gateway;
	struct kafka_connection connection = {
		.watch.fd = -1, .gateway = &gateway, .tls.is_established = has_tls};
	struct kafka_request request = {.gateway = &gateway, .connection = &connection};
	struct kafka_sasl_handshake_request in = {.mechanism = kafka_text("PLAIN")};
	struct kafka_sasl_handshake_response out = {0};

	gateway.policy = (struct kafka_policy){.is_secured = true, .is_insecure = is_insecure};
	assert_true(qr_ip_read("192.0.2.7", &connection.ip));
	kafka_sasl_init(&connection);
	assert_true(kafka_sasl_handshake(&request, &in, &out));
	assert_int_equal(out.mechanisms.count == 0, out.error != KAFKA_OK);
	assert_int_equal(kafka_sasl_is_over(&connection), out.error != KAFKA_OK);
	kafka_pool_fini(&request.pool);
	return out.error;
}

static void other_machines_need_tls_or_a_trusted_network(void **state)
{
	(void)state;
	assert_int_equal(shake_hands(false, false), KAFKA_UNSUPPORTED_SASL_MECHANISM);
	assert_int_equal(shake_hands(false, true), KAFKA_OK);
	assert_int_equal(shake_hands(true, false), KAFKA_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(other_machines_need_tls_or_a_trusted_network),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
