/* A hash table with linear probing, at most three quarters full. Owns its slots and the keys. */
#include "control/daemon/compaction/keys.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#define SLOTS_MIN 64
#define SIZE_BITS 27 /* no configuration allows a record of 128 MiB */
#define TAG_MASK (UINT32_MAX >> SIZE_BITS)

struct ctl_key_slot {
	qr_offset next; /* one past the key's newest offset; 0: the slot is free */
	uint32_t at;	/* in `bytes` */
	uint32_t size_bytes : SIZE_BITS;
	uint32_t tag : 32 - SIZE_BITS; /* the top of the hash */
};

void ctl_keys_fini(struct ctl_keys *keys)
{
	free(keys->slots);
	free(keys->bytes);
}

/** The key's slot, or the free one that it would get. */
static struct ctl_key_slot *find(const struct ctl_keys *keys, struct qr_span key, uint16_t *ret_tag)
{
	uint64_t hash = XXH3_64bits_withSeed(key.data, key.size_bytes, keys->seed);

	*ret_tag = (uint16_t)(hash >> (32 + SIZE_BITS));
	for (;; hash++) {
		struct ctl_key_slot *slot = &keys->slots[hash & (keys->slot_count - 1)];

		if (slot->next == 0 ||
		    (slot->tag == *ret_tag && slot->size_bytes == key.size_bytes &&
		     memcmp(keys->bytes + slot->at, key.data, key.size_bytes) == 0))
			return slot;
	}
}

static void resize(struct ctl_keys *keys, size_t slot_count)
{
	struct ctl_key_slot *old = keys->slots;
	size_t old_count = keys->slot_count;
	uint16_t tag;

	keys->slots = ctl_heap_take(slot_count, sizeof(*old));
	keys->slot_count = slot_count;
	for (size_t s = 0; s < old_count; s++) {
		const struct qr_span key = {keys->bytes + old[s].at, old[s].size_bytes};

		if (old[s].next != 0)
			*find(keys, key, &tag) = old[s];
	}
	free(old);
}

bool ctl_keys_put(struct ctl_keys *keys, struct qr_span key, qr_offset offset, size_t limit_bytes)
{
	size_t slot_count =
		keys->slot_count * (4 * (keys->count + 1) > 3 * keys->slot_count ? 2 : 1);
	size_t used_bytes = keys->used_bytes + key.size_bytes;
	struct ctl_key_slot *slot;
	uint16_t tag;

	if (keys->count != 0) {
		slot = find(keys, key, &tag);
		if (slot->next != 0) {
			slot->next = offset + 1;
			return true;
		}
		if (slot_count * sizeof(*slot) + used_bytes > qr_earlier(limit_bytes, UINT32_MAX))
			return false;
	}
	if (used_bytes >= keys->room_bytes) {
		keys->room_bytes = 2 * used_bytes + 1;
		keys->bytes = ctl_heap_resize(keys->bytes, keys->room_bytes, 1);
	}
	if (slot_count != keys->slot_count || slot_count == 0)
		resize(keys, slot_count != 0 ? slot_count : SLOTS_MIN);
	slot = find(keys, key, &tag);
	*slot = (struct ctl_key_slot){offset + 1, (uint32_t)keys->used_bytes,
				      key.size_bytes & ((1u << SIZE_BITS) - 1), tag & TAG_MASK};
	memcpy(keys->bytes + keys->used_bytes, key.data, key.size_bytes);
	keys->used_bytes = used_bytes;
	keys->count++;
	return true;
}

bool ctl_keys_supersede(const struct ctl_keys *keys, struct qr_span key, qr_offset offset)
{
	uint16_t tag;

	return keys->count != 0 && find(keys, key, &tag)->next > offset + 1;
}
