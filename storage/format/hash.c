/*
 * The second checksum of an entry's payload: a seeded XXH3-128.
 *
 * In a reused file, a sector that a torn write did not reach holds old records. CRC32C cannot be
 * trusted to notice that, because it is linear: records of one size that end in their own CRC32C
 * replace each other without changing it. XXH3 is not linear, and a producer cannot foresee the
 * seed, which includes the leader's time in nanoseconds.
 *
 * The seed leaves out the cluster and the chain, because a restore rewrites those.
 */
#include "storage/format/entry.h"

#define XXH_INLINE_ALL /* the archive stays pure, and needs no shared library */
#include <xxhash.h>

#include "storage/format/put.h"

struct store_hash store_hash(const uint8_t *data, size_t size_bytes, uint64_t seed)
{
	XXH128_hash_t hash;

#ifdef __x86_64__
	if (__builtin_cpu_supports("avx2"))
		return store_hash_avx2(data, size_bytes, seed);
#endif
	hash = XXH3_128bits_withSeed(data, size_bytes, seed);
	return (struct store_hash){.low = hash.low64, .high = hash.high64};
}

struct store_hash store_entry_hash(const struct store_entry *entry, const uint8_t *payload)
{
	uint8_t seed[3][sizeof(uint64_t)];

	if (!store_entry_is_hashed(entry))
		return (struct store_hash){0};
	store_put_u64(seed[0], entry->index);
	store_put_u64(seed[1], entry->term);
	store_put_u64(seed[2], entry->time_ns);
	return store_hash(payload, entry->payload_bytes, XXH3_64bits(seed, sizeof(seed)));
}
