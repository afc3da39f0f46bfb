/*
 * Ports for a test that must name them before it binds them. This follows the class Ports of
 * scripts/cluster.py, so C and Python tests that run side by side never choose the same ones.
 */
#ifndef QR_TESTS_UNIT_PORTS_H
#define QR_TESTS_UNIT_PORTS_H

#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define TEST_PORTS 128u		/* in one claim */
#define TEST_PORT_LOWEST 10240u /* the blocks end below the ports that Linux gives to clients */
#define TEST_PORT_BLOCKS 174u

static inline bool test_port_is_free(unsigned port)
{
	const struct sockaddr_in address = {.sin_family = AF_INET,
					    .sin_port = htons((uint16_t)port),
					    .sin_addr = {htonl(INADDR_LOOPBACK)}};
	int probe = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_free = bind(probe, (const struct sockaddr *)&address, sizeof(address)) == 0;

	assert_int_equal(close(probe), 0);
	return is_free;
}

/** Claim TEST_PORTS free UDP ports of 127.0.0.1 until the process ends, and return the first. */
static inline uint16_t test_claim_ports(void)
{
	for (unsigned n = 0; n < TEST_PORT_BLOCKS; n++) {
		unsigned base =
			TEST_PORT_LOWEST + ((unsigned)getpid() + n) % TEST_PORT_BLOCKS * TEST_PORTS;
		struct sockaddr_un name = {.sun_family = AF_UNIX};
		int bytes = snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1,
				     "quorate-ports-%u", base);
		int claim = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
		bool is_ours = bind(claim, (struct sockaddr *)&name,
				    (socklen_t)(sizeof(name.sun_family) + 1 + (size_t)bytes)) == 0;

		for (unsigned port = base; is_ours && port < base + TEST_PORTS; port++)
			is_ours = test_port_is_free(port);
		if (is_ours)
			return (uint16_t)base;
		assert_int_equal(close(claim), 0);
	}
	fail_msg("no block of %u ports is free", TEST_PORTS);
	return 0;
}

#endif
