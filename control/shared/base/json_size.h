/*
 * JSON from outside, whose tree can take a hundred times the memory of its text.
 */
#ifndef CTL_BASE_JSON_SIZE_H
#define CTL_BASE_JSON_SIZE_H

#include "consensus/base/codec.h"

#include <jansson.h>

#define CTL_JSON_TREE_MAX_BYTES ((size_t)1 << 20) /* for one record */

/** An upper bound on the memory of a text's tree, without the characters of its strings. */
size_t ctl_json_tree_bytes(struct qr_span text);
/**
 * Check a whole text as json_loadb does with JSON_DECODE_ANY, but leave out all elements, and all
 * members that are not on `path`. Only the error's `text` is set. Duplicates are not rejected.
 * @param path  a member's name, or names joined by dots; or NULL.
 */
json_t *ctl_json_load_sparse(struct qr_span text, size_t flags, const char *path,
			     json_error_t *ret_error);
/** Load the whole tree if it fits CTL_JSON_TREE_MAX_BYTES, and otherwise the sparse one. */
json_t *ctl_json_load_bounded(struct qr_span text, size_t flags, const char *path,
			      json_error_t *ret_error);

#endif
