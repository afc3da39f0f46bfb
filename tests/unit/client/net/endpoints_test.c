/* Lists of endpoints and their names. getaddrinfo(3) is replaced, so no query leaves the test. */
#include "dataplane/client/internal/endpoints.h"

#include "consensus/base/address.h"
#include "consensus/base/prng.h"
#include "dataplane/client/net/udp.h"
#include "dataplane/client/quorate.h"
#include "tests/unit/unit.h"

#include <netdb.h>
#include <poll.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>

#define MS 1000000ull
#define PATIENCE (20000 * MS)

static atomic_uint members; /* bit N: the name "all" has the address 127.0.1.N */
static atomic_uint rotation;
static atomic_uint lookups;
static sem_t slow_answers; /* the name "slow" is resolved after a post */

struct answer {
	struct addrinfo info;
	union qr_socket_address address;
};

int getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
		struct addrinfo **pai)
{
	unsigned bits = strcmp(name, "all") == 0 ? members : 0;
	unsigned first = rotation;

	(void)service;
	(void)req;
	lookups++;
	if (strcmp(name, "slow") == 0 && sem_wait(&slow_answers) == 0)
		bits = 1u << 31;
	if (bits == 0)
		return strcmp(name, "failing") == 0 ? EAI_AGAIN : EAI_NONAME;
	*pai = NULL;
	for (unsigned i = 32; i-- > 0;) {
		unsigned bit = (first + i) % 32;
		struct answer *one = bits >> bit & 1 ? calloc(1, sizeof(*one)) : NULL;

		if (one == NULL)
			continue;
		one->info = (struct addrinfo){
			.ai_family = AF_INET, .ai_addr = &one->address.any, .ai_next = *pai};
		one->info.ai_addrlen = qr_address_to_socket(qr_ip_of_v4(0x7f000100 + bit), 0,
							    AF_INET, &one->address);
		*pai = &one->info;
	}
	return 0;
}

void freeaddrinfo(struct addrinfo *ai)
{
	while (ai != NULL) {
		struct addrinfo *next = ai->ai_next;

		free(ai);
		ai = next;
	}
}

static struct dp_endpoints endpoints;

static void assert_seeds(const char *expected)
{
	char list[DP_CLIENT_SEEDS_MAX * QR_ADDRESS_BYTES] = "";
	char text[QR_ADDRESS_BYTES];
	size_t used = 0;

	for (uint32_t i = 0; i < endpoints.seed_count; i++) {
		const struct wire_endpoint *seed = &endpoints.seeds[i];

		used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%s",
					 i != 0 ? " " : "",
					 qr_address_print(seed->ip, seed->port, text));
	}
	assert_string_equal(list, expected);
}

static bool finish_lookups(void)
{
	qr_ns until_ns = dp_time_now() + PATIENCE;

	while (dp_endpoints_poll(&endpoints) && dp_time_now() < until_ns)
		(void)poll(NULL, 0, 1);
	return !dp_endpoints_poll(&endpoints);
}

static void numeric_addresses_need_no_lookup(void **state)
{
	unsigned before = lookups;

	(void)state;
	assert_true(dp_endpoints_init(&endpoints, " localhost:1, [::1]:2,127.0.0.1:1"));
	assert_seeds("127.0.0.1:1 [::1]:2 [::1]:1");
	assert_false(dp_endpoints_poll(&endpoints));
	assert_int_equal(lookups, before);
}

static void other_texts_are_refused(void **state)
{
	static const char *const wrong[] = {"",	   ",",	    "a",	 "a:",	  ":1",
					    "a:0", "a:1x",  "a:65536",	 "::1:1", "[]:1",
					    "[:1", "a:1,b", "[::1%lo]:1"};

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		if (dp_endpoints_init(&endpoints, wrong[i]))
			fail_msg("'%s' is accepted", wrong[i]);
	}
}

static void all_addresses_count_and_unknown_names_are_skipped(void **state)
{
	struct dp_reason reason;

	(void)state;
	members = 0xe;
	assert_true(dp_endpoints_init(&endpoints, "gone:1,all:2,127.0.0.1:3"));
	assert_true(finish_lookups());
	assert_seeds("127.0.0.1:3 127.0.1.1:2 127.0.1.2:2 127.0.1.3:2");
	assert_false(dp_endpoints_are_unknown(&endpoints));
	assert_true(dp_endpoints_explain(&endpoints, &reason));
	assert_non_null(strstr(reason.text, "'gone' is not known"));
}

static void a_failing_name_service_is_not_an_unknown_name(void **state)
{
	(void)state;
	assert_true(dp_endpoints_init(&endpoints, "gone:1,failing:1"));
	assert_true(finish_lookups());
	assert_false(dp_endpoints_are_unknown(&endpoints));
	assert_true(dp_endpoints_init(&endpoints, "gone:1"));
	dp_endpoints_wait(&endpoints, PATIENCE);
	assert_true(dp_endpoints_are_unknown(&endpoints));
}

static void a_slow_name_delays_nothing(void **state)
{
	(void)state;
	members = 0x2;
	assert_true(dp_endpoints_init(&endpoints, "slow:1,all:1"));
	dp_endpoints_wait(&endpoints, UINT32_MAX * MS);
	assert_seeds("127.0.1.1:1");
	assert_int_equal(sem_post(&slow_answers), 0);
	assert_true(finish_lookups());
	assert_seeds("127.0.1.1:1 127.0.1.31:1");

	dp_endpoints_resolve(&endpoints);
	dp_endpoints_fini(&endpoints); /* the abandoned lookup frees itself */
	assert_int_equal(sem_post(&slow_answers), 0);
}

/** Addresses come and go, and arrive in any order. A name that vanishes keeps its last ones. */
static void seeds_follow_a_name_and_keep_their_order(void **state)
{
	struct qr_prng prng;
	unsigned expected = 0;

	(void)state;
	qr_prng_init(&prng, 29);
	members = 0;
	assert_true(dp_endpoints_init(&endpoints, "all:1"));
	assert_true(finish_lookups());
	for (unsigned round = 0; round < 100; round++) {
		const struct dp_endpoints before = endpoints;
		unsigned found = 0;
		uint32_t kept = 0;

		members = round % 5 == 4 ? 0 : (unsigned)qr_prng_below(&prng, 1u << 16);
		rotation = (unsigned)qr_prng_below(&prng, 32);
		expected = members != 0 ? members : expected;
		dp_endpoints_resolve(&endpoints);
		assert_true(finish_lookups());
		for (uint32_t i = 0; i < endpoints.seed_count; i++)
			found ^= 1u << (qr_ip_v4(endpoints.seeds[i].ip) & 31);
		assert_int_equal(found, expected);
		for (uint32_t i = 0; i < before.seed_count; i++) {
			if (expected >> (qr_ip_v4(before.seeds[i].ip) & 31) & 1) {
				assert_true(qr_ip_is_same(before.seeds[i].ip,
							  endpoints.seeds[kept++].ip));
			}
		}
	}
}

static void connecting_does_not_wait_for_the_name_service(void **state)
{
	struct quorate_config *config;
	struct quorate_client *client;

	(void)state;
	assert_int_equal(quorate_config_create(&config), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "endpoints", "slow:1"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "cluster", "c"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "timeout_ms", "50"), QUORATE_OK);
	assert_int_equal(quorate_connect_async(config, &client), QUORATE_OK);
	assert_int_equal(quorate_connect_wait(client, -1), QUORATE_TIMED_OUT);
	assert_non_null(strstr(quorate_reason(), "'slow' was not resolved"));
	quorate_close(client);
	quorate_config_destroy(config);
	assert_int_equal(sem_post(&slow_answers), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(numeric_addresses_need_no_lookup),
		cmocka_unit_test(other_texts_are_refused),
		cmocka_unit_test(all_addresses_count_and_unknown_names_are_skipped),
		cmocka_unit_test(a_failing_name_service_is_not_an_unknown_name),
		cmocka_unit_test(a_slow_name_delays_nothing),
		cmocka_unit_test(seeds_follow_a_name_and_keep_their_order),
		cmocka_unit_test(connecting_does_not_wait_for_the_name_service),
	};

	(void)sem_init(&slow_answers, 0, 0);
	return cmocka_run_group_tests_name("client/endpoints", tests, NULL, NULL);
}
