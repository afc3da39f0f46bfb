/* Where a daemon may connect for a service. Nothing here opens a socket. */
#include "control/daemon/services/reach/reach.h"

#include "consensus/base/address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define LOCAL "[control]\nnodes = 1\n[node 1]\ndata = /d\ndns = 127.0.0.1:8600\n"
#define REMOTE "[control]\nnodes = 1\n[node 1]\ndata = /d\nhost = 10.0.0.1:7100\n"
#define WIDE "fd00:1111:2222:3333:4444:5555:6666:7700/120,"

static struct dp_config config;

static void configure(const char *text)
{
	struct dp_config_problem problem;

	dp_config_defaults(&config);
	assert_int_equal(dp_config_parse(&config, text, "text", &problem), QR_OK);
	assert_int_equal(dp_config_finish(&config, &problem), QR_OK);
}

/* @param why  a part of the refusal; NULL: there is none. */
static void expect(const char *address, uint16_t port, const char *why)
{
	static const char joined[] = "{\"v\":2,\"type\":\"node.add\",\"id\":\"a\",\"by\":\"\",\"at_"
				     "ms\":1,\"args\":{\"above\":3,"
				     "\"host\":\"10.0.0.4:7100\",\"control\":\"10.0.0.4:7180\"}}";
	struct ctl_state *state = ctl_state_create();
	struct ctl_address at = {.port = port};
	struct ctl_outcome outcome;
	const char *got;

	ctl_state_apply(state, 0, joined, strlen(joined), &outcome);
	assert_true(outcome.accepted);
	assert_true(qr_ip_read(address, &at.ip));
	got = ctl_reach_judge(&config, state, 1, at);
	if (why == NULL ? got != NULL : got == NULL || strstr(got, why) == NULL)
		fail_msg("%s:%u is %s", address, port, got != NULL ? got : "allowed");
	ctl_state_destroy(state);
}

static void private_networks_by_default(void **state)
{
	(void)state;
	configure(REMOTE);
	expect("10.255.0.9", 80, NULL);
	expect("172.31.255.255", 80, NULL);
	expect("192.168.1.1", 80, NULL);
	expect("fd12::1", 80, NULL);
	expect("172.32.0.1", 80, "private");
	expect("192.0.2.1", 80, "private");
	expect("2001:db8::1", 80, "private");
	expect("64:ff9b::a00:1", 80, "private");
}

static void loopback_only_where_the_node_is(void **state)
{
	(void)state;
	configure(LOCAL);
	expect("127.0.0.1", 80, NULL);
	expect("::1", 80, NULL);
	configure(REMOTE);
	expect("127.0.0.1", 80, "loopback");
	expect("::ffff:127.0.0.1", 80, "loopback");
	configure(REMOTE "[services]\nallow = 127.0.0.1\n");
	expect("127.0.0.1", 80, NULL);
	expect("127.0.0.2", 80, "outside");
	expect("10.0.0.9", 80, "outside");
}

static void a_wide_network_opens_nothing_special(void **state)
{
	(void)state;
	configure(LOCAL "[services]\nallow = 0.0.0.0/0, ::/0\n");
	expect("192.0.2.1", 80, NULL);
	expect("2001:db8::1", 80, NULL);
	expect("169.254.0.7", 80, "link-local");
	expect("::ffff:169.254.0.7", 80, "link-local");
	expect("fe80::7", 80, "link-local");
	expect("fd00:ec2::7", 80, "link-local");
	expect("0.0.0.0", 7180, "of a host");
	expect("::", 7180, "of a host");
	expect("239.1.1.1", 80, "of a host");
	expect("255.255.255.255", 80, "of a host");
	expect("ff02::1", 80, "of a host");
	expect("127.0.0.1", 7180, "daemon");
	expect("127.0.0.1", 8600, "daemon");
	expect("10.0.0.4", 7180, "daemon");
	expect("10.0.0.4", 7181, NULL);
}

static void link_local_when_named(void **state)
{
	(void)state;
	configure(LOCAL "[services]\nallow = 0.0.0.0/0 169.254.7.0/24\n");
	expect("169.254.7.1", 80, NULL);
	expect("169.254.8.1", 80, "link-local");
}

static void lists_are_read_and_printed(void **state)
{
	static const char *const wrong[] = {
		"10.0.0.0/33",
		"10.0.0/8",
		"fd00::/129",
		"10.0.0.0/",
		"any",
		"10.0.0.1:80",
		"10.0.0.0/8x",
		"::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1,::1",
		WIDE WIDE WIDE WIDE WIDE};
	struct dp_config_problem problem;
	static char text[16384];

	(void)state;
	configure(LOCAL "[services]\nallow = 10.1.0.0/16 ,fd00::1,, 10.0.0.7/32\n");
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		assert_int_equal(dp_config_set(&config, "services.allow", wrong[i], &problem),
				 QR_CONFIG);
	}
	(void)dp_config_print(&config, text, sizeof(text));
	assert_non_null(strstr(text, "\n[services]\nallow = 10.1.0.0/16,fd00::1,10.0.0.7\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(private_networks_by_default),
		cmocka_unit_test(loopback_only_where_the_node_is),
		cmocka_unit_test(a_wide_network_opens_nothing_special),
		cmocka_unit_test(link_local_when_named),
		cmocka_unit_test(lists_are_read_and_printed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
