/* The cache of host names over a resolver that the test plays, with a clock that the test moves. */
#include "control/daemon/services/dns/hosts.h"

#include "control/shared/base/clock.h"
#include "tests/unit/unit.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define PATIENCE_NS 60000000000ull

static struct ctl_dns_hosts *hosts;
static qr_ns now;
static sem_t answers; /* each lookup waits for one */
static atomic_uint lookups;
static atomic_int next_error;
static _Atomic uint32_t next_address;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
		struct addrinfo **ret_found)
{
	struct {
		struct addrinfo info;
		struct sockaddr_in address;
	} * found;
	int error;

	(void)name;
	(void)service;
	(void)hints;
	lookups++;
	(void)sem_wait(&answers);
	error = next_error;
	found = error == 0 ? calloc(1, sizeof(*found)) : NULL;
	if (found == NULL)
		return error;
	found->address =
		(struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(next_address)};
	found->info = (struct addrinfo){.ai_addr = (struct sockaddr *)&found->address,
					.ai_addrlen = sizeof(found->address)};
	*ret_found = &found->info;
	return 0;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
void freeaddrinfo(struct addrinfo *found)
{
	free(found);
}

static int set_up(void **state)
{
	(void)state;
	hosts = ctl_dns_hosts_create();
	now = 1;
	lookups = 0;
	next_error = 0;
	next_address = 1;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_dns_hosts_destroy(hosts);
	return 0;
}

/* @param address  0: none. */
static bool is(const char *name, unsigned state, uint32_t address)
{
	struct ctl_dns_host host = ctl_dns_hosts_find(hosts, name, now);

	return host.state == state && host.count == (address != 0) &&
	       (address == 0 || qr_ip_is_same(host.ips[0], qr_ip_of_v4(address)));
}

static void await(const char *name, unsigned state, uint32_t address)
{
	qr_ns until = ctl_clock_now() + PATIENCE_NS;

	while (!is(name, state, address)) {
		assert_true(ctl_clock_now() < until);
		(void)sched_yield();
	}
}

static void answer(int error, uint32_t address)
{
	next_error = error;
	next_address = address;
	assert_int_equal(sem_post(&answers), 0);
}

static void old_addresses_serve_during_a_refresh_until_they_are_stale(void **state)
{
	(void)state;
	assert_true(is("a", CTL_DNS_HOST_PENDING, 0));
	now += CTL_DNS_HOSTS_PATIENCE_NS;
	assert_true(is("a", CTL_DNS_HOST_FAILED, 0));
	answer(0, 1);
	await("a", CTL_DNS_HOST_KNOWN, 1);
	now = CTL_DNS_HOSTS_FRESH_NS;
	assert_true(is("a", CTL_DNS_HOST_KNOWN, 1));
	now++;
	assert_true(is("a", CTL_DNS_HOST_KNOWN, 1));
	answer(0, 2);
	await("a", CTL_DNS_HOST_KNOWN, 2);
	now += CTL_DNS_HOSTS_STALE_NS - 1;
	answer(EAI_AGAIN, 0);
	assert_true(is("a", CTL_DNS_HOST_KNOWN, 2));
	now++;
	await("a", CTL_DNS_HOST_FAILED, 0); /* the clock stands still, so the lookup has ended */
	now += CTL_DNS_HOSTS_FRESH_NS;
	answer(EAI_NONAME, 0);
	await("a", CTL_DNS_HOST_KNOWN, 0);
	assert_int_equal(lookups, 4);
}

static void lookups_and_names_are_bounded(void **state)
{
	const unsigned count = CTL_DNS_HOSTS_MAX + 1;
	char name[16];

	(void)state;
	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		assert_true(is(name,
			       i < CTL_DNS_HOSTS_LOOKUPS_MAX ? CTL_DNS_HOST_PENDING
							     : CTL_DNS_HOST_FAILED,
			       0));
		now++;
	}
	assert_true(lookups <= CTL_DNS_HOSTS_LOOKUPS_MAX);
	for (unsigned i = 0; i < count; i++)
		answer(0, 1);
	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		await(name, CTL_DNS_HOST_KNOWN, 1);
		now++;
	}
	assert_int_equal(lookups, count);
	assert_true(is("1", CTL_DNS_HOST_KNOWN, 1));
	assert_true(is("0", CTL_DNS_HOST_PENDING, 0));
	answer(0, 2);
	await("0", CTL_DNS_HOST_KNOWN, 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(old_addresses_serve_during_a_refresh_until_they_are_stale),
		TEST(lookups_and_names_are_bounded),
	};

	(void)sem_init(&answers, 0, 0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
