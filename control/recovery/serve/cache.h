/* What `quorate-log archive serve` has read from the bucket. Any thread may call. */
#ifndef CTL_RECOVERY_SERVE_CACHE_H
#define CTL_RECOVERY_SERVE_CACHE_H

#include "control/recovery/archive/timeline.h"
#include "storage/format/recall.h"

#define TOOL_LISTED_OBJECTS 256u

struct tool_cache_key {
	enum {
		TOOL_CACHE_LISTING = 1, /* an array of struct archive_object, from `object` on */
		TOOL_CACHE_TABLE,	/* a struct archive_table */
		TOOL_CACHE_PART,	/* entries */
	} kind;
	struct archive_object object;
	struct archive_part part;
};

struct tool_cached {
	struct tool_cache_key key;
	struct archive_buffer bytes;
	enum qr_error error;	/* QR_AGAIN while it loads */
	_Atomic uint32_t ahead; /* of a part: how many more its first reader should prefetch */

	/* Private: */
	uint32_t users;
	bool is_unread; /* it was prefetched */
	qr_ns loaded_ns;
	qr_ns used_ns;
};

void tool_cache_init(const struct archive_timeline *timeline);
/** Wait for the item. Returns NULL after printing why it cannot be loaded. */
struct tool_cached *tool_cache_take(const struct tool_cache_key *key);
/** Accepts NULL. */
void tool_cache_release(struct tool_cached *item);
/** Load a part in the background. Returns false if too many prefetched ones are unread. */
bool tool_cache_prefetch(const struct tool_cache_key *key, uint32_t ahead);
/** Search the cached listings for the volume with an entry. */
bool tool_cache_find_volume(const struct store_recall *wanted, struct archive_object *ret_volume);
/** Print "@GROUP PROBLEM" for the daemon, unless another failure was printed lately. */
void tool_cache_complain(qr_group group, const struct store_problem *problem);

#endif
