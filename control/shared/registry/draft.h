/*
 * How an instance comes to be: a registration is read into a draft, the registry adds its own
 * members, and ctl_instance_make turns that into one block of the heap.
 */
#ifndef CTL_SERVICES_REGISTRY_DRAFT_H
#define CTL_SERVICES_REGISTRY_DRAFT_H

#include "control/shared/registry/text.h"

/** `instance` points into the other members, and into the JSON that was read. */
struct ctl_instance_draft {
	struct ctl_instance instance; /* `json` has `registration_bytes` so far */
	char id[CTL_INSTANCE_ID_MAX + 1];
	char address[CTL_INSTANCE_ADDRESS_MAX + 1];
	const char *tags[CTL_INSTANCE_TAGS_MAX];
	struct ctl_instance_pair metadata[CTL_INSTANCE_PAIRS_MAX];
	char json[CTL_INSTANCE_BYTES_MAX];
};

/** Read a normal form from a record or a snapshot: it may have "source", and no typed numbers. */
bool ctl_registration_read(const json_t *normal, struct ctl_instance_draft *ret_draft,
			   struct ctl_registry_refusal *ret_refusal);
/** Write what its owner registered: an object without its closing brace. */
void ctl_instance_write_registration(struct ctl_registry_writer *writer,
				     const struct ctl_instance *instance);
bool ctl_instance_is_same_registration(const struct ctl_instance *a, const struct ctl_instance *b);
/** Put a health in front of the history; if it has this health already, only the cause changes. */
void ctl_instance_set_health(struct ctl_instance *draft, struct ctl_instance_transition now);
/** A copy of the members to draft the next version with. It borrows the texts. */
struct ctl_instance ctl_instance_draft_of(const struct ctl_instance *instance);
/** A deep copy with one reference. Health, cause and time are those of `history[0]`. */
struct ctl_instance *ctl_instance_make(const struct ctl_instance *draft);

/** Count one more reference. */
static inline void ctl_registry_share(const atomic_uint *references)
{
	(void)atomic_fetch_add_explicit((atomic_uint *)references, 1, memory_order_relaxed);
}

/** Count one less, and free the block with the last. */
void ctl_registry_release(const atomic_uint *references, const void *block);

#endif
