/*
 * Sticky assignment. Every member gets the rounded-down average, and the remainder goes first to
 * members that have more than that already. So a partition moves only from a share that is too
 * large.
 */
#include "dataplane/node/clients/assign.h"

#include "consensus/base/assert.h"

uint32_t dp_share_count(const struct wire_share *share)
{
	uint32_t count = 0;

	for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
		count += (uint32_t)__builtin_popcountll(share->words[w]);
	return count;
}

/** Move the lowest `count` partitions of one share to another. */
static void move(struct wire_share *from, struct wire_share *to, uint32_t count)
{
	for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++) {
		for (; count != 0 && from->words[w] != 0; count--) {
			uint64_t lowest = from->words[w] & -from->words[w];

			from->words[w] ^= lowest;
			to->words[w] |= lowest;
		}
	}
	QR_ASSERT(count == 0);
}

void dp_assign(struct wire_share *const *shares, uint32_t members, uint32_t partitions)
{
	uint32_t least = partitions / members;
	uint32_t extras = partitions % members;
	struct wire_share spare = {0};

	for (uint32_t p = 0; p < partitions; p++)
		wire_share_add(&spare, p);
	for (uint32_t m = 0; m < members; m++) {
		for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++) {
			shares[m]->words[w] &= spare.words[w];
			spare.words[w] ^= shares[m]->words[w];
		}
	}
	for (uint32_t m = 0; m < members; m++) {
		uint32_t count = dp_share_count(shares[m]);
		bool keeps_extra = count > least && extras != 0;

		extras -= keeps_extra;
		if (count > least)
			move(shares[m], &spare, count - least - keeps_extra);
	}
	for (uint32_t m = 0; m < members; m++) {
		uint32_t count = dp_share_count(shares[m]);
		bool gets_extra = count <= least && extras != 0;

		extras -= gets_extra;
		if (count <= least)
			move(&spare, shares[m], least - count + gets_extra);
	}
}
