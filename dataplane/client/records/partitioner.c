/*
 * The partition of a key. The hash is MurmurHash2 with Kafka's seed, and the result must never
 * change: programs rely on finding a key's old and new records in one partition.
 */
#include "dataplane/client/records/partitioner.h"

#include "dataplane/client/quorate_records.h"

#define SEED 0x9747b28cu
#define FACTOR 0x5bd1e995u

/** Up to four bytes as a little-endian number. */
static uint32_t word_at(const uint8_t *bytes, size_t count)
{
	uint32_t word = 0;

	for (size_t i = 0; i < count; i++)
		word |= (uint32_t)bytes[i] << (8 * i);
	return word;
}

uint32_t dp_partitioner_hash(const void *key, size_t key_bytes)
{
	const uint8_t *bytes = key;
	uint32_t hash = SEED ^ (uint32_t)key_bytes;

	for (; key_bytes >= 4; key_bytes -= 4, bytes += 4) {
		uint32_t word = word_at(bytes, 4) * FACTOR;

		hash = (hash * FACTOR) ^ ((word ^ (word >> 24)) * FACTOR);
	}
	if (key_bytes != 0)
		hash = (hash ^ word_at(bytes, key_bytes)) * FACTOR;
	hash = (hash ^ (hash >> 13)) * FACTOR;
	return hash ^ (hash >> 15);
}

uint32_t quorate_key_partition(const void *key, size_t key_bytes, uint32_t partitions)
{
	if (partitions <= 1)
		return 0;
	return (dp_partitioner_hash(key, key_bytes) & 0x7fffffffu) % partitions;
}
