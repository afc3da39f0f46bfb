/* Opening and closing libquorate-dpdk's devices. tests/system/lab_bypass.py sends through them. */
#include "dataplane/client/quorate_dpdk.h"
#include "dataplane/port/pool.h"
#include "tests/unit/port/eal.h"
#include "tests/unit/unit.h"

#include <rte_dev.h>
#include <rte_malloc.h>

static const struct quorate_dpdk_options options = {
	.size = sizeof(options), .link = "ethdev", .device = "net_ring0", .address = "10.0.0.9"};

static void opening_needs_dpdk(void **state)
{
	struct quorate_dpdk *dpdk;

	(void)state;
	assert_int_equal(quorate_dpdk_open(&options, &dpdk, NULL, 0), QUORATE_CONFIG);
	assert_true(test_eal_start());
	assert_int_equal(quorate_dpdk_open(&options, &dpdk, NULL, 0), QUORATE_NOT_FOUND);
}

static void a_device_has_one_transport_at_a_time(void **state)
{
	struct quorate_dpdk *first;
	struct quorate_dpdk *second;

	(void)state;
	assert_int_equal(rte_eal_hotplug_add("vdev", options.device, ""), 0);
	/* DPDK's memory would not hold a pool for each round. */
	for (int round = 0; round < 32; round++) {
		assert_int_equal(quorate_dpdk_open(&options, &first, NULL, 0), QUORATE_OK);
		assert_int_equal(quorate_dpdk_open(&options, &second, NULL, 0), QUORATE_LOCKED);
		quorate_dpdk_close(first);
	}
	assert_int_equal(rte_eal_hotplug_remove("vdev", options.device), 0);
}

static void paged_pools_coexist_and_return_their_memory(void **state)
{
	struct rte_malloc_socket_stats before;
	struct rte_malloc_socket_stats after;
	struct rte_mempool *pools[2];

	(void)state;
	assert_int_equal(rte_malloc_get_socket_stats(0, &before), 0);
	for (size_t i = 0; i < RTE_DIM(pools); i++) {
		pools[i] = dp_pool_create_paged(64);
		assert_non_null(pools[i]);
	}
	for (size_t i = 0; i < RTE_DIM(pools); i++)
		rte_mempool_free(pools[i]);
	assert_int_equal(rte_malloc_get_socket_stats(0, &after), 0);
	assert_int_equal(after.alloc_count, before.alloc_count);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(opening_needs_dpdk),
		cmocka_unit_test(a_device_has_one_transport_at_a_time),
		cmocka_unit_test(paged_pools_coexist_and_return_their_memory),
	};
	int failures = cmocka_run_group_tests_name("port/bypass", tests, NULL, NULL);

	test_eal_stop();
	return failures;
}
