/*
 * A weight-balanced tree with the parameters (3, 2) of Hirai and Yamamoto. The counts that keep it
 * balanced also give positions, which tsearch(3) and <sys/tree.h> lack. Unlike a hash table it has
 * no keys that a client could choose to make it slow.
 */
#include "control/shared/registry/order.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define DELTA 3
#define GAMMA 2

enum side { LEFT, RIGHT };

struct ctl_order {
	struct ctl_order *child[2];
	const char *key;
	void *item;
	uint32_t counts[2]; /* in this subtree: unmarked, marked */
	bool is_marked;
};

/** The links from the root down to a node. */
struct path {
	unsigned depth;
	struct ctl_order **links[CTL_ORDER_DEPTH_MAX];
};

static int fold(char c)
{
	return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : (unsigned char)c;
}

/* strcasecmp would depend on the locale. */
static int compare(struct ctl_order_key key, const struct ctl_order *node)
{
	size_t at = 0;

	if (!key.is_folded)
		return strcmp(key.text, node->key);
	while (key.text[at] != '\0' && fold(key.text[at]) == fold(node->key[at]))
		at++;
	return fold(key.text[at]) - fold(node->key[at]);
}

uint32_t ctl_order_count(const struct ctl_order *root, enum ctl_order_part part)
{
	if (root == NULL)
		return 0;
	return part == CTL_ORDER_ALL ? root->counts[0] + root->counts[1] : root->counts[part];
}

static bool is_in(const struct ctl_order *node, enum ctl_order_part part)
{
	return part == CTL_ORDER_ALL || node->is_marked == (part == CTL_ORDER_MARKED);
}

/* ---- changing ---- */

static uint64_t weight(const struct ctl_order *node)
{
	return (uint64_t)ctl_order_count(node, CTL_ORDER_ALL) + 1;
}

static uint32_t count_anew(const struct ctl_order *node, enum ctl_order_part part)
{
	return ctl_order_count(node->child[LEFT], part) + is_in(node, part) +
	       ctl_order_count(node->child[RIGHT], part);
}

static void recount(struct ctl_order *node)
{
	node->counts[CTL_ORDER_UNMARKED] = count_anew(node, CTL_ORDER_UNMARKED);
	node->counts[CTL_ORDER_MARKED] = count_anew(node, CTL_ORDER_MARKED);
}

/* The child on that side takes the place of its parent. */
static void lift(struct ctl_order **link, unsigned side)
{
	struct ctl_order *parent = *link;
	struct ctl_order *child = parent->child[side];

	QR_ASSERT(child != NULL);
	parent->child[side] = child->child[!side];
	child->child[!side] = parent;
	recount(parent);
	recount(child);
	*link = child;
}

static bool is_heavy(const struct ctl_order *node, unsigned side)
{
	return weight(node->child[side]) > DELTA * weight(node->child[!side]);
}

static void rebalance(struct path *path)
{
	while (path->depth > 0) {
		struct ctl_order **link = path->links[--path->depth];
		struct ctl_order *node = *link;
		unsigned side = is_heavy(node, LEFT) ? LEFT : RIGHT;
		const struct ctl_order *child = node->child[side];

		recount(node);
		if (child == NULL || !is_heavy(node, side))
			continue;
		if (weight(child->child[!side]) >= GAMMA * weight(child->child[side]))
			lift(&node->child[side], !side);
		lift(link, side);
	}
}

static struct ctl_order **step(struct path *path, struct ctl_order **link, unsigned side)
{
	QR_ASSERT(path->depth < CTL_ORDER_DEPTH_MAX);
	path->links[path->depth++] = link;
	return &(*link)->child[side];
}

/* The link where the key is or belongs; `path` gets the links above it. */
static struct ctl_order **descend(struct path *path, struct ctl_order **link,
				  struct ctl_order_key key)
{
	int sign;

	path->depth = 0;
	while (*link != NULL && (sign = compare(key, *link)) != 0)
		link = step(path, link, sign > 0);
	return link;
}

void *ctl_order_put(struct ctl_order **root, struct ctl_order_key key, void *item, bool is_marked)
{
	struct path path;
	struct ctl_order **link = descend(&path, root, key);
	void *replaced;

	if (*link == NULL)
		*link = ctl_heap_take(1, sizeof(**link));
	replaced = (*link)->item;
	(*link)->key = key.text;
	(*link)->item = item;
	(*link)->is_marked = is_marked;
	recount(*link);
	rebalance(&path);
	return replaced;
}

void *ctl_order_remove(struct ctl_order **root, struct ctl_order_key key)
{
	struct path path;
	struct ctl_order **link = descend(&path, root, key);
	struct ctl_order *node = *link;
	void *item;

	if (node == NULL)
		return NULL;
	item = node->item;
	if (node->child[LEFT] != NULL && node->child[RIGHT] != NULL) {
		/* The next item moves into this node, and that item's node goes instead. */
		link = step(&path, link, RIGHT);
		while ((*link)->child[LEFT] != NULL)
			link = step(&path, link, LEFT);
		node->key = (*link)->key;
		node->item = (*link)->item;
		node->is_marked = (*link)->is_marked;
		node = *link;
	}
	*link = node->child[node->child[LEFT] == NULL];
	free(node);
	rebalance(&path);
	return item;
}

void ctl_order_clear(struct ctl_order **root, void (*drop)(void *item))
{
	while (*root != NULL) {
		struct ctl_order *node = *root;
		struct ctl_order *left = node->child[LEFT];

		if (left != NULL) {
			node->child[LEFT] = left->child[RIGHT];
			left->child[RIGHT] = node;
			*root = left;
			continue;
		}
		*root = node->child[RIGHT];
		if (drop != NULL)
			drop(node->item);
		free(node);
	}
}

/* ---- looking ---- */

void *ctl_order_find(const struct ctl_order *root, struct ctl_order_key key)
{
	int sign;

	while (root != NULL && (sign = compare(key, root)) != 0)
		root = root->child[sign > 0];
	return root != NULL ? root->item : NULL;
}

void *ctl_order_at(const struct ctl_order *root, uint32_t position)
{
	while (root != NULL) {
		uint32_t before = ctl_order_count(root->child[LEFT], CTL_ORDER_ALL);

		if (position < before) {
			root = root->child[LEFT];
		} else if (position == before) {
			return root->item;
		} else {
			position -= before + 1;
			root = root->child[RIGHT];
		}
	}
	return NULL;
}

uint32_t ctl_order_after(const struct ctl_order *root, struct ctl_order_key key)
{
	uint32_t position = 0;

	while (root != NULL) {
		bool is_passed = compare(key, root) >= 0;

		if (is_passed)
			position += ctl_order_count(root->child[LEFT], CTL_ORDER_ALL) + 1;
		root = root->child[is_passed];
	}
	return position;
}

/* Subtrees without an item of the part are never entered. */
static void push(struct ctl_order_cursor *cursor, const struct ctl_order *node,
		 struct ctl_order_key after)
{
	while (node != NULL && ctl_order_count(node, cursor->part) != 0) {
		bool is_passed = after.text != NULL && compare(after, node) >= 0;

		QR_ASSERT(cursor->depth < CTL_ORDER_DEPTH_MAX);
		if (!is_passed)
			cursor->pending[cursor->depth++] = node;
		node = node->child[is_passed];
	}
}

void ctl_order_begin(struct ctl_order_cursor *cursor, const struct ctl_order *root,
		     enum ctl_order_part part, struct ctl_order_key after)
{
	cursor->part = part;
	cursor->depth = 0;
	push(cursor, root, after);
}

static const struct ctl_order *next_node(struct ctl_order_cursor *cursor)
{
	while (cursor->depth > 0) {
		const struct ctl_order *node = cursor->pending[--cursor->depth];

		push(cursor, node->child[RIGHT], (struct ctl_order_key){0});
		if (is_in(node, cursor->part))
			return node;
	}
	return NULL;
}

void *ctl_order_next(struct ctl_order_cursor *cursor)
{
	const struct ctl_order *node = next_node(cursor);

	return node != NULL ? node->item : NULL;
}

bool ctl_order_is_sound(const struct ctl_order *root, bool is_folded)
{
	struct ctl_order_key before = {NULL, is_folded};
	struct ctl_order_cursor cursor;
	const struct ctl_order *node;

	ctl_order_begin(&cursor, root, CTL_ORDER_ALL, before);
	while ((node = next_node(&cursor)) != NULL) {
		if ((before.text != NULL && compare(before, node) >= 0) || is_heavy(node, LEFT) ||
		    is_heavy(node, RIGHT) ||
		    node->counts[CTL_ORDER_UNMARKED] != count_anew(node, CTL_ORDER_UNMARKED) ||
		    node->counts[CTL_ORDER_MARKED] != count_anew(node, CTL_ORDER_MARKED))
			return false;
		before.text = node->key;
	}
	return true;
}
