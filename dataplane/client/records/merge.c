/*
 * The heap of partitions. No head comes before its parent.
 */
#include "dataplane/client/records/merge.h"

#include "consensus/base/assert.h"

#include <stdbool.h>

static bool is_before(struct dp_merge_head left, struct dp_merge_head right)
{
	return left.rank != right.rank ? left.rank < right.rank : left.index < right.index;
}

void dp_merge_push(struct dp_merge *merge, uint64_t rank, uint32_t index)
{
	const struct dp_merge_head head = {rank, index};
	uint32_t at = merge->count++;

	for (; at != 0 && is_before(head, merge->heads[(at - 1) / 2]); at = (at - 1) / 2)
		merge->heads[at] = merge->heads[(at - 1) / 2];
	merge->heads[at] = head;
}

uint32_t dp_merge_pop(struct dp_merge *merge)
{
	struct dp_merge_head *heads = merge->heads;
	struct dp_merge_head last;
	uint32_t first;
	uint32_t at = 0;

	QR_ASSERT(merge->count != 0);
	first = heads[0].index;
	last = heads[--merge->count];
	for (uint32_t child = 1; child < merge->count; child = 2 * at + 1) {
		child += child + 1 < merge->count && is_before(heads[child + 1], heads[child]);
		if (!is_before(heads[child], last))
			break;
		heads[at] = heads[child];
		at = child;
	}
	heads[at] = last;
	return first;
}

void dp_merge_remove(struct dp_merge *merge, uint32_t index)
{
	uint32_t count = merge->count;

	merge->count = 0;
	for (uint32_t at = 0; at < count; at++) { /* a push writes only below its own count */
		if (merge->heads[at].index != index)
			dp_merge_push(merge, merge->heads[at].rank, merge->heads[at].index);
	}
}
