/* The newest offset of each key that a round of compaction has seen. Keys are compared whole. */
#ifndef CTL_COMPACTION_KEYS_H
#define CTL_COMPACTION_KEYS_H

#include "consensus/base/codec.h"
#include "consensus/base/types.h"

/** All zeros, except for a random `seed`: empty. */
struct ctl_keys {
	uint64_t seed; /* so that no producer can choose keys that collide */
	struct ctl_key_slot *slots;
	size_t slot_count; /* a power of two */
	size_t count;
	uint8_t *bytes; /* of all keys */
	size_t used_bytes;
	size_t room_bytes;
};

void ctl_keys_fini(struct ctl_keys *keys);
/** Returns false if a new key, other than the first, would take the table over `limit_bytes`. */
bool ctl_keys_put(struct ctl_keys *keys, struct qr_span key, qr_offset offset, size_t limit_bytes);
/** True if the key was put with a later offset. */
bool ctl_keys_supersede(const struct ctl_keys *keys, struct qr_span key, qr_offset offset);

#endif
