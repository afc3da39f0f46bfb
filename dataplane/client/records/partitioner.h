/*
 * The hash of quorate_key_partition. Pure; any thread.
 */
#ifndef DP_CLIENT_RECORDS_PARTITIONER_H
#define DP_CLIENT_RECORDS_PARTITIONER_H

#include <stddef.h>
#include <stdint.h>

/** What Kafka's Utils.murmur2 returns, without a sign. */
uint32_t dp_partitioner_hash(const void *key, size_t key_bytes);

#endif
