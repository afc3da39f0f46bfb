/* XXH3-128, with the widest vector instructions that this processor has. */
#ifndef STORE_FORMAT_HASH_H
#define STORE_FORMAT_HASH_H

#include "consensus/base/types.h"

struct store_hash {
	uint64_t low;
	uint64_t high;
};

struct store_hash store_hash(const uint8_t *data, size_t size_bytes, uint64_t seed);
/** The same result, on x86-64 processors with AVX2 only. */
struct store_hash store_hash_avx2(const uint8_t *data, size_t size_bytes, uint64_t seed);

#endif
