/*
 * The registry at each of its limits. It prints what a large registry costs, and judges no time.
 */
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/services/registry/rig.h"
#include "tests/unit/unit.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#define JSON registry_rig_json

/** Instance number n is in the service n % `services`. */
struct load {
	struct ctl_registry *registry;
	uint32_t services;
	uint32_t batch;
	const char *members;
	uint32_t count;
};

/* The problem; "" if there was none. */
static const char *add(struct load *load, uint32_t count)
{
	char *text =
		ctl_heap_print("{\"v\":1,\"type\":\"service.register\",\"id\":\"%u+%u\",\"by\":"
			       "\"client:shop\",\"at_ms\":1,\"args\":{\"instances\":[",
			       load->count, count);
	char *record = ctl_heap_resize(text, 2 * CTL_REGISTRY_RECORD_MAX, 1);
	char *end = record + strlen(record);
	struct ctl_outcome outcome;

	for (uint32_t n = load->count; n < load->count + count; n++) {
		end += sprintf(end,
			       "{\"service\":\"s%u\",\"address\":\"10.%u.%u.%u\",\"port\":80%s},",
			       n % load->services, n & 255, n >> 8 & 255, n >> 16, load->members);
	}
	end = stpcpy(end - 1, "]}}");
	ctl_registry_apply(load->registry, ctl_registry_next(load->registry), record,
			   (size_t)(end - record), &outcome);
	free(record);
	load->count += outcome.accepted ? count : 0;
	return outcome.accepted ? "" : outcome.problem;
}

static void fill(struct load *load, uint32_t count)
{
	while (load->count < count)
		assert_string_equal(add(load, load->batch), "");
}

static void assert_full_until_one_leaves(struct load *load)
{
	assert_string_equal(add(load, 1), "registry-full");
	assert_null(ctl_registry_broken(load->registry));
	assert_true(registry_rig_apply(load->registry, CTL_RECORD_DELETE, NULL, "client:shop",
				       JSON("{'service':'s0'}"))
			    .accepted);
	load->count++;
	assert_string_equal(add(load, 1), "");
	ctl_registry_destroy(load->registry);
}

static void instances_are_limited(void **state)
{
	struct load load = {ctl_registry_create(), 1, CTL_REGISTRY_BATCH_MAX, "", 0};

	(void)state;
	assert_string_equal(add(&load, CTL_REGISTRY_BATCH_MAX + 1), "bad-argument");
	fill(&load, CTL_REGISTRY_INSTANCES_MAX);
	assert_int_equal(ctl_registry_oldest(load.registry),
			 CTL_REGISTRY_INSTANCES_MAX - CTL_REGISTRY_CHANGES_MAX + 1);
	assert_null(ctl_registry_change(load.registry, ctl_registry_oldest(load.registry) - 1));
	assert_null(ctl_registry_change(load.registry, CTL_REGISTRY_INSTANCES_MAX + 1));
	assert_full_until_one_leaves(&load);
}

static void services_are_limited(void **state)
{
	struct load load = {ctl_registry_create(), UINT32_MAX, 500, "", 0};

	(void)state;
	fill(&load, CTL_REGISTRY_SERVICES_MAX);
	assert_full_until_one_leaves(&load);
}

static void bytes_are_limited(void **state)
{
	char *members = ctl_heap_print(",\"metadata\":{\"z\":\"\"");
	struct load load = {ctl_registry_create(), 2, 1, NULL, 0};
	const struct ctl_registry_change *oldest;

	(void)state;
	for (unsigned i = 0; i < 7; i++)
		ctl_heap_add(&members, ",\"%u\":\"%01024d\"%s", i, 0, i == 6 ? "}" : "");
	load.members = members;
	while (add(&load, 1)[0] == '\0')
		assert_true(load.count < CTL_REGISTRY_BYTES_MAX / 7168);
	assert_in_range(ctl_registry_totals(load.registry).size_bytes,
			CTL_REGISTRY_BYTES_MAX - CTL_INSTANCE_BYTES_MAX, CTL_REGISTRY_BYTES_MAX);
	oldest = ctl_registry_change(load.registry, ctl_registry_oldest(load.registry));
	assert_in_range((load.count - oldest->index) * oldest->instance->json_bytes,
			CTL_REGISTRY_CHANGES_BYTES / 100 * 99, CTL_REGISTRY_CHANGES_BYTES);
	assert_full_until_one_leaves(&load);
	free(members);
}

static bool is_repeated(struct ctl_registry *registry, const char *id)
{
	return registry_rig_apply(registry, CTL_RECORD_DELETE, id, "ada", JSON("{'service':'s'}"))
		.repeated;
}

static void the_newest_outcomes_are_remembered(void **state)
{
	struct ctl_registry *registry = ctl_registry_create();
	struct ctl_registry *restored;

	(void)state;
	for (uint32_t i = 0; i <= CTL_REGISTRY_OUTCOMES_MAX; i++)
		assert_false(is_repeated(registry, NULL));
	restored = registry_rig_copy(registry);
	assert_true(is_repeated(restored, "1"));
	assert_false(is_repeated(restored, "0"));
	assert_true(is_repeated(restored, "2"));
	assert_false(is_repeated(restored, "1"));
	ctl_registry_destroy(restored);
	ctl_registry_destroy(registry);
}

static double lap_ms(qr_ns *since)
{
	qr_ns before = *since;

	*since = ctl_clock_now();
	return (double)(*since - before) / 1e6;
}

static void measure(uint32_t services)
{
	struct load load = {ctl_registry_create(), services, 250,
			    ",\"zone\":\"a\",\"tags\":[\"v2\"],\"check\":{\"kind\":\"ttl\","
			    "\"ttl_ms\":10000}",
			    0};
	size_t heap_bytes = mallinfo2().uordblks;
	struct ctl_registry *restored = NULL;
	struct ctl_registry_frozen *frozen;
	qr_ns since = ctl_clock_now();
	char *lines;

	fill(&load, 100000);
	printf("# 100,000 instances in %u services: apply %.0f ms", services, lap_ms(&since));
	printf(", heap %zu MiB", (mallinfo2().uordblks - heap_bytes) >> 20);
	(void)lap_ms(&since);
	frozen = ctl_registry_freeze(load.registry);
	printf(", freeze %.1f ms", lap_ms(&since));
	lines = registry_rig_save(frozen);
	printf(", write %.0f ms", lap_ms(&since));
	assert_int_equal(registry_rig_restore(lines, strlen(lines), &restored), QR_OK);
	printf(", restore %.0f ms, snapshot %zu MiB\n", lap_ms(&since), strlen(lines) >> 20);
	assert_int_equal(ctl_registry_at(restored, 0)->counts[CTL_INSTANCE_PASSING],
			 100000 / services);
	free(lines);
	ctl_registry_destroy(restored);
	ctl_registry_destroy(load.registry);
}

static void a_large_registry_is_restored(void **state)
{
	(void)state;
	measure(1);
	measure(10000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_large_registry_is_restored),
		cmocka_unit_test(instances_are_limited),
		cmocka_unit_test(services_are_limited),
		cmocka_unit_test(bytes_are_limited),
		cmocka_unit_test(the_newest_outcomes_are_remembered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
