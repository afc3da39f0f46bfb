/* The partition of a key is Kafka's. */
#include "consensus/base/prng.h"
#include "dataplane/client/quorate_records.h"
#include "dataplane/client/records/partitioner.h"
#include "tests/unit/unit.h"

#include <string.h>

/* The values that Apache Kafka's UtilsTest.testMurmur2 expects. */
static void the_hash_is_kafkas(void **state)
{
	static const struct {
		const char *key;
		int32_t hash;
	} vectors[] = {
		{"21", -973932308},
		{"foobar", -790332482},
		{"a-little-bit-long-string", -985981536},
		{"a-little-bit-longer-string", -1486304829},
		{"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971},
		{"abc", 479470107},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
		const char *key = vectors[i].key;

		assert_int_equal(dp_partitioner_hash(key, strlen(key)), (uint32_t)vectors[i].hash);
		assert_int_equal(quorate_key_partition(key, strlen(key), 1000),
				 (vectors[i].hash & INT32_MAX) % 1000);
	}
	assert_int_equal(quorate_key_partition("abc", 3, 0), 0);
}

static void random_keys_spread_evenly_wherever_they_lie(void **state)
{
	uint32_t counts[12] = {0};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned round = 0; round < 120000; round++) {
		const uint64_t key[2] = {qr_prng_next(&prng), qr_prng_next(&prng)};
		size_t key_bytes = 3 + qr_prng_below(&prng, sizeof(key) - 2);
		uint32_t partition = quorate_key_partition(key, key_bytes, 12);
		uint8_t moved[sizeof(key) + 1] = {0};

		memcpy(moved + 1, key, key_bytes);
		assert_int_equal(quorate_key_partition(moved + 1, key_bytes, 12), partition);
		assert_in_range(partition, 0, 11);
		counts[partition]++;
	}
	for (unsigned partition = 0; partition < 12; partition++)
		assert_in_range(counts[partition], 9500, 10500);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_hash_is_kafkas),
		cmocka_unit_test(random_keys_spread_evenly_wherever_they_lie),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
