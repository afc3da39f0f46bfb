/* Chunks that a leader holds until it can append them: parts.c. */
#ifndef DP_NODE_CLIENTS_PARTS_H
#define DP_NODE_CLIENTS_PARTS_H

#include "consensus/base/arena.h"
#include "dataplane/transport/address.h"
#include "storage/format/spill.h"

#define DP_PARTS_MAX 1024
#define DP_PART_RANGES_MAX 32		    /* separate byte ranges received of one chunk */
#define DP_PART_LIFE_NS ((qr_ns)2000000000) /* after the last datagram about the chunk */

/** How far a chunk is spilled: spill.c. */
struct dp_spill_progress {
	struct store_spill reference;
	struct qr_log_end last; /* the spill continues only if the log still ends here */
	qr_ns begun_ns;
	uint32_t written_bytes;
	uint32_t checked_bytes;
	uint32_t crc; /* of those */
};

/** A chunk in the pool. */
struct dp_part {
	struct wire_chunk chunk; /* the header only: `bulk` is not valid */
	struct dp_address from;
	qr_ns heard_ns;
	bool is_waiting; /* complete, checked and next in its session, but the log has no room */
	struct dp_spill_progress spill;
	uint32_t range_count;
	struct {
		uint32_t from;
		uint32_t until;
	} ranges[DP_PART_RANGES_MAX]; /* the bytes received so far, sorted */
	uint8_t body[];
};

/** Keys are stored apart from the parts, so that a search reads few cache lines. */
struct dp_part_key {
	uint64_t session;
	uint64_t sequence;
	qr_group group;
	uint32_t body_bytes;
	struct dp_part *part;
};

struct dp_parts {
	uint8_t *pool;
	size_t pool_bytes;
	size_t touched_bytes; /* no part has reached beyond these */
	qr_ns expire_at_ns;
	qr_ns used_ns;
	qr_ns retry_at_ns; /* when to retry the waiting parts; 0: none waits */
	uint32_t retry_cursor;
	uint32_t count;
	struct dp_part_key keys[DP_PARTS_MAX]; /* sorted by the address of the part */
};

/** The pool holds `count` of the largest chunks. `parts` is NULL while the arena measures. */
void dp_parts_create(struct dp_parts *parts, struct qr_arena *arena, uint32_t count,
		     uint32_t body_max_bytes);
struct dp_part *dp_parts_find(const struct dp_parts *parts, qr_group group, uint64_t session,
			      uint64_t sequence);
/**
 * Find or allocate the part of a chunk. It replaces a different chunk with the same sequence.
 * @param is_early  an earlier chunk of the session has not been appended.
 * @return NULL if the pool has no room.
 */
struct dp_part *dp_parts_claim(struct dp_parts *parts, qr_group group,
			       const struct wire_chunk *chunk, bool is_early);
/** False if the part uses room that is reserved for chunks that can be appended at once. */
bool dp_parts_may_wait(const struct dp_parts *parts, const struct dp_part *part);
bool dp_parts_is_half_empty(const struct dp_parts *parts);
void dp_parts_release(struct dp_parts *parts, const struct dp_part *part);
/** Release all parts of a group. */
void dp_parts_forget(struct dp_parts *parts, qr_group group);
/** Release the parts that have outlived DP_PART_LIFE_NS. Most calls return at once. */
void dp_parts_expire(struct dp_parts *parts, qr_ns now_ns);
/** Some touched memory that the pool has not needed lately; empty if there is none. */
struct qr_span dp_parts_shrink(struct dp_parts *parts, qr_ns now_ns);

/** Copy a piece of the part's chunk. Returns false if the part has too many holes to keep it. */
bool dp_part_add(struct dp_part *part, const struct wire_chunk *piece);

static inline bool dp_part_is_whole(const struct dp_part *part)
{
	return part->range_count == 1 && part->ranges[0].from == 0 &&
	       part->ranges[0].until == part->chunk.total_bytes;
}

#endif
