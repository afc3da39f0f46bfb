/* XXH3 compiled for AVX2. hash.c calls this file only if the processor has those instructions. */
#include "storage/format/hash.h"

#ifdef __x86_64__

#include <immintrin.h>
#include <string.h>

#ifdef __clang__
#pragma clang attribute push(__attribute__((target("avx2"))), apply_to = function)
#else
#pragma GCC target("avx2")
#endif

#define XXH_INLINE_ALL
#define XXH_VECTOR XXH_AVX2
#include <xxhash.h>

struct store_hash store_hash_avx2(const uint8_t *data, size_t size_bytes, uint64_t seed)
{
	XXH128_hash_t hash = XXH3_128bits_withSeed(data, size_bytes, seed);

	return (struct store_hash){.low = hash.low64, .high = hash.high64};
}

#ifdef __clang__
#pragma clang attribute pop
#endif

#endif
