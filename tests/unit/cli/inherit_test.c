/* What a joining node takes over from the other sections. */
#include "control/cli/config/inherit.h"

#include "control/shared/base/heap.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define CARD "device = a,b\nbond = lacp\naddress = 10.9.0.1/24\ngateway = 10.9.0.254\nvlan = 7\n"
#define MODEL "[node 1]\ndata = d\nhost = 10.0.0.1:7100\n"
#define OWN "[node 2]\n"

static void expect_added(const char *before, const char *own, const char *added)
{
	char *text = ctl_heap_print("%s" OWN "%s", before, own);
	char *wanted = ctl_heap_print("%s" OWN "%s%s", before, added, own);

	ctl_inherit(&text, before, 2);
	assert_string_equal(text, wanted);
	assert_int_equal(ctl_inherit_has_kafka(text, 2), strstr(added, "kafka") != NULL);
	free(wanted);
	free(text);
}

static void a_card_gets_what_fits_it(void **state)
{
	(void)state;
	expect_added(MODEL CARD, "device = c,d\naddress = 10.9.0.2/24\n",
		     "gateway = 10.9.0.254\nvlan = 7\nbond = lacp\n");
	expect_added(MODEL CARD, "device = c\naddress = 10.9.0.2/24\n",
		     "gateway = 10.9.0.254\nvlan = 7\n");
	expect_added(MODEL CARD, "device = c\naddress = 10.8.0.2/24\n", "");
	expect_added(MODEL, "host = 10.0.0.2:7100\n", "");
}

static void a_kafka_gateway_gets_an_address_of_its_own(void **state)
{
	(void)state;
	expect_added(MODEL "kafka = 10.0.0.1:9092\n", "host = 10.0.0.2:7200\n",
		     "kafka = 10.0.0.2:9092\n");
	expect_added(MODEL "kafka = 10.0.0.1:9092\n", "host = 10.0.0.1:7200\n",
		     "kafka = 10.0.0.1:9192\n");
	expect_added(MODEL "kafka = 127.0.0.1:9092\n", "host = 10.0.0.2:7100\n",
		     "kafka = 127.0.0.1:9092\n");
}

static void a_kafka_gateway_moves_with_its_node(void **state)
{
	char *text = ctl_heap_print("[node 1]\nhost = 10.0.0.5:7100\nkafka = 10.0.0.1:9092\n");

	(void)state;
	ctl_inherit(&text, MODEL "kafka = 10.0.0.1:9092\n[node 2]\n" CARD, 1);
	assert_string_equal(text, "[node 1]\nhost = 10.0.0.5:7100\nkafka = 10.0.0.5:9092\n");
	free(text);
}

static void a_gateway_is_added_at_the_host(void **state)
{
	char *text = ctl_heap_print("[node 1]\nhost = 10.0.0.5:7100\n");

	(void)state;
	ctl_inherit_add_kafka(&text, 1);
	assert_string_equal(text, "[node 1]\nkafka = 10.0.0.5:9092\nhost = 10.0.0.5:7100\n");
	free(text);
	text = ctl_heap_print("[node 1]\nhost = 10.0.0.5:7100\nkafka = 127.0.0.1:9000\n");
	ctl_inherit_add_kafka(&text, 1);
	assert_string_equal(text, "[node 1]\nhost = 10.0.0.5:7100\nkafka = 10.0.0.5:9000\n");
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_gateway_is_added_at_the_host),
		cmocka_unit_test(a_card_gets_what_fits_it),
		cmocka_unit_test(a_kafka_gateway_gets_an_address_of_its_own),
		cmocka_unit_test(a_kafka_gateway_moves_with_its_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
