/*
 * A pool for chunks that cannot be appended on arrival: those that span several datagrams, those
 * that overtook an earlier chunk, and those that wait for room in their log. A held chunk is a
 * "part", and the bytes of one datagram are a "piece". Pieces arrive in any order.
 *
 * A chunk gets room for its whole body with its first piece, and keeps it while its client sends
 * anything about it. So chunks never evict each other, and each one that is admitted can complete.
 * Early and waiting chunks stay out of the last quarter of the pool. That leaves room for the
 * chunks that can be appended as soon as they are complete.
 */
#include "dataplane/node/clients/parts.h"

#include "consensus/base/assert.h"

#define SHRINK_BYTES ((size_t)1 << 20) /* at a time, because freeing pages stalls the core */
#define ALIGN_BYTES 64u

static size_t room_for(uint64_t body_bytes)
{
	return (sizeof(struct dp_part) + body_bytes + ALIGN_BYTES - 1) & ~(size_t)(ALIGN_BYTES - 1);
}

void dp_parts_create(struct dp_parts *parts, struct qr_arena *arena, uint32_t count,
		     uint32_t body_max_bytes)
{
	size_t size_bytes = count * room_for(body_max_bytes);
	uint8_t *pool = qr_arena_take(arena, size_bytes, ALIGN_BYTES);

	if (parts != NULL) {
		parts->pool = pool;
		parts->pool_bytes = size_bytes;
	}
}

struct dp_part *dp_parts_find(const struct dp_parts *parts, qr_group group, uint64_t session,
			      uint64_t sequence)
{
	for (uint32_t p = 0; p < parts->count; p++) {
		const struct dp_part_key *key = &parts->keys[p];

		if (key->sequence == sequence && key->session == session && key->group == group)
			return key->part;
	}
	return NULL;
}

void dp_parts_release(struct dp_parts *parts, const struct dp_part *part)
{
	uint32_t p = 0;

	while (p < parts->count && parts->keys[p].part != part)
		p++;
	QR_ASSERT(p < parts->count);
	parts->count--;
	memmove(&parts->keys[p], &parts->keys[p + 1], (parts->count - p) * sizeof(parts->keys[0]));
}

void dp_parts_forget(struct dp_parts *parts, qr_group group)
{
	for (uint32_t p = parts->count; p-- > 0;) {
		if (parts->keys[p].group == group)
			dp_parts_release(parts, parts->keys[p].part);
	}
}

void dp_parts_expire(struct dp_parts *parts, qr_ns now_ns)
{
	if (now_ns < parts->expire_at_ns)
		return;
	parts->expire_at_ns = now_ns + DP_PART_LIFE_NS / 8;
	for (uint32_t p = parts->count; p-- > 0;) {
		if (now_ns - parts->keys[p].part->heard_ns >= DP_PART_LIFE_NS)
			dp_parts_release(parts, parts->keys[p].part);
	}
}

struct qr_span dp_parts_shrink(struct dp_parts *parts, qr_ns now_ns)
{
	size_t size_bytes = qr_earlier(parts->touched_bytes, SHRINK_BYTES);

	dp_parts_expire(parts, now_ns);
	if (parts->count != 0 || now_ns < parts->used_ns + DP_PART_LIFE_NS)
		return (struct qr_span){0};
	parts->touched_bytes -= size_bytes;
	return (struct qr_span){parts->pool + parts->touched_bytes, size_bytes};
}

/** Allocate a part in the first gap that is large enough. Returns NULL if there is none. */
static struct dp_part *allocate(struct dp_parts *parts, qr_group group,
				const struct wire_chunk *chunk, bool is_early)
{
	size_t room_bytes = room_for(chunk->total_bytes);
	size_t limit_bytes = is_early ? parts->pool_bytes / 4 * 3 : parts->pool_bytes;
	uint8_t *start = parts->pool;
	uint32_t p = 0;

	if (parts->count >= (is_early ? DP_PARTS_MAX / 4 * 3 : DP_PARTS_MAX))
		return NULL;
	for (; p < parts->count && (size_t)((uint8_t *)parts->keys[p].part - start) < room_bytes;
	     p++)
		start = (uint8_t *)parts->keys[p].part + room_for(parts->keys[p].body_bytes);
	if ((size_t)(start - parts->pool) + room_bytes > limit_bytes)
		return NULL;
	memmove(&parts->keys[p + 1], &parts->keys[p], (parts->count - p) * sizeof(parts->keys[0]));
	parts->count++;
	parts->touched_bytes =
		qr_later(parts->touched_bytes, (size_t)(start - parts->pool) + room_bytes);
	parts->keys[p] = (struct dp_part_key){.session = chunk->session,
					      .sequence = chunk->sequence,
					      .group = group,
					      .body_bytes = chunk->total_bytes,
					      .part = (void *)start};
	QR_ASSERT(start != NULL);
	*parts->keys[p].part = (struct dp_part){.chunk = *chunk};
	return parts->keys[p].part;
}

static size_t end_offset(const struct dp_parts *parts, const struct dp_part *part)
{
	return (size_t)((const uint8_t *)part - parts->pool) + room_for(part->chunk.total_bytes);
}

bool dp_parts_may_wait(const struct dp_parts *parts, const struct dp_part *part)
{
	return parts->count <= DP_PARTS_MAX / 8 * 7 &&
	       end_offset(parts, part) <= parts->pool_bytes / 4 * 3;
}

bool dp_parts_is_half_empty(const struct dp_parts *parts)
{
	return parts->count == 0 ||
	       end_offset(parts, parts->keys[parts->count - 1].part) <= parts->pool_bytes / 2;
}

static bool is_same_chunk(const struct wire_chunk *chunk, const struct wire_chunk *other)
{
	return chunk->owner == other->owner && chunk->count == other->count &&
	       chunk->crc == other->crc && chunk->total_bytes == other->total_bytes &&
	       chunk->kind == other->kind && chunk->is_conditional == other->is_conditional &&
	       chunk->expected_offset == other->expected_offset;
}

struct dp_part *dp_parts_claim(struct dp_parts *parts, qr_group group,
			       const struct wire_chunk *chunk, bool is_early)
{
	struct dp_part *part = dp_parts_find(parts, group, chunk->session, chunk->sequence);

	if (part != NULL && is_same_chunk(&part->chunk, chunk))
		return part;
	if (part != NULL)
		dp_parts_release(parts, part);
	return allocate(parts, group, chunk, is_early);
}

/** Merge [from, until) into the received ranges. Returns false if they would be too many. */
static bool add_range(struct dp_part *part, uint32_t from, uint32_t until)
{
	uint32_t first = 0;
	uint32_t last;

	while (first < part->range_count && part->ranges[first].until < from)
		first++;
	last = first;
	while (last < part->range_count && part->ranges[last].from <= until) {
		from = part->ranges[last].from < from ? part->ranges[last].from : from;
		until = part->ranges[last].until > until ? part->ranges[last].until : until;
		last++;
	}
	if (first == last && part->range_count == DP_PART_RANGES_MAX)
		return false;
	memmove(&part->ranges[first + 1], &part->ranges[last],
		(part->range_count - last) * sizeof(part->ranges[0]));
	part->range_count = part->range_count - (last - first) + 1;
	part->ranges[first].from = from;
	part->ranges[first].until = until;
	return true;
}

bool dp_part_add(struct dp_part *part, const struct wire_chunk *piece)
{
	uint32_t size_bytes = (uint32_t)piece->bulk.size_bytes;

	QR_ASSERT(piece->offset + (uint64_t)size_bytes <= part->chunk.total_bytes);
	if (dp_part_is_whole(part))
		return true; /* the body may have been checked, and must not change */
	if (!add_range(part, piece->offset, piece->offset + size_bytes))
		return false;
	memcpy(part->body + piece->offset, piece->bulk.data, size_bytes);
	return true;
}
