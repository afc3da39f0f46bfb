/*
 * An ordered set of items with texts as keys. It finds an item by key or by position in O(log n),
 * also among only the marked or only the unmarked items. An empty set is a NULL root.
 */
#ifndef CTL_SERVICES_REGISTRY_ORDER_H
#define CTL_SERVICES_REGISTRY_ORDER_H

#include "consensus/base/types.h"

#define CTL_ORDER_DEPTH_MAX 80 /* each level has at most 3/4 of the 2^32 items above it */

struct ctl_order;

enum ctl_order_part { CTL_ORDER_UNMARKED, CTL_ORDER_MARKED, CTL_ORDER_ALL };

/** A set compares all of its keys in the same way. */
struct ctl_order_key {
	const char *text;
	bool is_folded; /* ignore ASCII case */
};

/** NULL: there is none. */
void *ctl_order_find(const struct ctl_order *root, struct ctl_order_key key);
/**
 * The key's text must live as long as the item stays. @return the item that it replaces, or NULL.
 */
void *ctl_order_put(struct ctl_order **root, struct ctl_order_key key, void *item, bool is_marked);
/** @return the item that had the key, or NULL. */
void *ctl_order_remove(struct ctl_order **root, struct ctl_order_key key);
/** Empty the set, and give each item to `drop`, which may be NULL. */
void ctl_order_clear(struct ctl_order **root, void (*drop)(void *item));

uint32_t ctl_order_count(const struct ctl_order *root, enum ctl_order_part part);
/** NULL: past the last. */
void *ctl_order_at(const struct ctl_order *root, uint32_t position);
/** How many items have this key or an earlier one. */
uint32_t ctl_order_after(const struct ctl_order *root, struct ctl_order_key key);

/** It is valid until the set changes. */
struct ctl_order_cursor {
	enum ctl_order_part part;
	unsigned depth;
	const struct ctl_order *pending[CTL_ORDER_DEPTH_MAX];
};

/** Start behind `after`; at the first item if its text is NULL. */
void ctl_order_begin(struct ctl_order_cursor *cursor, const struct ctl_order *root,
		     enum ctl_order_part part, struct ctl_order_key after);
/** NULL: that was all. */
void *ctl_order_next(struct ctl_order_cursor *cursor);

/** Whether order, counts and balance are right. Linear. */
bool ctl_order_is_sound(const struct ctl_order *root, bool is_folded);

#endif
