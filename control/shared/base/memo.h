/*
 * Results that were dear to compute, kept for a while in a table of a fixed size. A newer entry
 * takes the place of an older one with the same hash. Any thread.
 */
#ifndef CTL_BASE_MEMO_H
#define CTL_BASE_MEMO_H

#include "consensus/base/types.h"

#include <jansson.h>

struct ctl_memo;

struct ctl_memo *ctl_memo_create(void);
/** NULL is fine. */
void ctl_memo_destroy(struct ctl_memo *memo);

/** Copies the key, and takes a reference of the value, which must not change any more. */
void ctl_memo_keep(struct ctl_memo *memo, const char *key, json_t *value, qr_ns until);
/** A new reference; NULL: there is none, or `now` is past its time. */
json_t *ctl_memo_find(struct ctl_memo *memo, const char *key, qr_ns now);

#endif
