/*
 * Which partition comes next: a binary heap of partitions by a rank, which is the append time of a
 * partition's next record, or its place in line. The lower partition wins a tie. Pure.
 */
#ifndef DP_CLIENT_RECORDS_MERGE_H
#define DP_CLIENT_RECORDS_MERGE_H

#include <stdint.h>

struct dp_merge_head {
	uint64_t rank;
	uint32_t index;
};

struct dp_merge {
	struct dp_merge_head *heads; /* of the caller, with room for every partition */
	uint32_t count;
};

void dp_merge_push(struct dp_merge *merge, uint64_t rank, uint32_t index);
/** Remove the partition with the least rank. The heap must not be empty. @return its index. */
uint32_t dp_merge_pop(struct dp_merge *merge);
void dp_merge_remove(struct dp_merge *merge, uint32_t index);

#endif
