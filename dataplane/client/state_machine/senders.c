/* The table of senders.h. Owns its rows and its ring. */
#include "dataplane/client/state_machine/senders.h"

#include "consensus/base/assert.h"

void dp_senders_init(struct dp_senders *senders, struct qr_arena *arena,
		     const struct dp_senders_config *config)
{
	struct dp_sender_generation *generations[] = {&senders->older, &senders->newer};

	QR_ASSERT(config->count_min != 0 && config->count_min <= config->count_max);
	QR_ASSERT(config->remember_ns != 0);
	*senders = (struct dp_senders){.config = *config, .ring_end = config->replies_bytes};
	senders->ring = qr_arena_take(arena, config->replies_bytes, 64);
	for (size_t g = 0; g < 2; g++) {
		generations[g]->rows =
			qr_arena_take(arena, config->count_max * sizeof(struct dp_sender_row), 64);
		generations[g]->slots =
			qr_arena_take(arena, sizeof(uint32_t) * 2 * config->count_max, 64);
		generations[g]->slot_count = 2 * config->count_min;
	}
}

void dp_senders_start_clock(struct dp_senders *senders, uint64_t time_ns)
{
	senders->older_until_ns = time_ns + senders->config.remember_ns;
}

/** The slot that has the sender, or else the free one where it belongs. */
static uint32_t *find_slot(const struct dp_sender_generation *generation, struct wire_sender_id id)
{
	uint32_t at = (uint32_t)(id.words[0] % generation->slot_count);

	while (generation->slots[at] != 0 &&
	       memcmp(&generation->rows[generation->slots[at] - 1].id, &id, sizeof(id)) != 0)
		at = (at + 1) % generation->slot_count;
	return &generation->slots[at];
}

const struct dp_sender_row *dp_senders_find(const struct dp_senders *senders,
					    struct wire_sender_id id)
{
	uint32_t slot = *find_slot(&senders->newer, id);

	if (slot != 0)
		return &senders->newer.rows[slot - 1];
	slot = *find_slot(&senders->older, id);
	return slot != 0 ? &senders->older.rows[slot - 1] : NULL;
}

/** Size the newer generation's empty hash table for twice so many senders, within the limits. */
static void size_slots(struct dp_senders *senders, uint32_t count)
{
	uint64_t room = qr_later(2 * (uint64_t)count, senders->config.count_min);

	senders->newer.slot_count = 2 * (uint32_t)qr_earlier(room, senders->config.count_max);
}

void dp_senders_rotate(struct dp_senders *senders, uint32_t expected_count)
{
	struct dp_sender_generation emptied = senders->older;

	if (emptied.count != 0)
		memset(emptied.slots, 0, sizeof(uint32_t) * emptied.slot_count);
	emptied.count = 0;
	senders->older = senders->newer;
	senders->newer = emptied;
	size_slots(senders, expected_count);
}

static void grow_slots(struct dp_senders *senders)
{
	struct dp_sender_generation *newer = &senders->newer;

	memset(newer->slots, 0, sizeof(uint32_t) * newer->slot_count);
	size_slots(senders, newer->count);
	for (uint32_t r = 0; r < newer->count; r++) {
		uint32_t at = (uint32_t)(newer->rows[r].id.words[0] % newer->slot_count);

		/* The ids are distinct, and comparing them would cost a cache miss each. */
		while (newer->slots[at] != 0)
			at = (at + 1) % newer->slot_count;
		newer->slots[at] = r + 1;
	}
}

struct dp_sender_row *dp_senders_put(struct dp_senders *senders, struct wire_sender_id id)
{
	struct dp_sender_generation *newer = &senders->newer;
	uint32_t *slot = find_slot(newer, id);

	if (*slot == 0 && 2 * newer->count == newer->slot_count) {
		grow_slots(senders);
		slot = find_slot(newer, id);
	}
	if (*slot == 0)
		*slot = ++newer->count;
	QR_ASSERT(newer->count <= senders->config.count_max);
	QR_ASSERT(2 * newer->count <= newer->slot_count);
	newer->rows[*slot - 1] = (struct dp_sender_row){.id = id};
	return &newer->rows[*slot - 1];
}

struct dp_sender_row *dp_senders_add(struct dp_senders *senders, struct wire_sender_id id,
				     uint64_t time_ns)
{
	uint32_t count = senders->newer.count;

	if (count < senders->config.count_min || *find_slot(&senders->newer, id) != 0)
		return dp_senders_put(senders, id);
	if (time_ns >= senders->older_until_ns) {
		dp_senders_rotate(senders, count);
		if (senders->older_until_ns != 0)
			dp_senders_start_clock(senders, time_ns);
	} else if (count == senders->config.count_max) {
		return NULL;
	}
	return dp_senders_put(senders, id);
}

void dp_senders_keep_reply(struct dp_senders *senders, struct dp_sender_row *row,
			   struct qr_span reply)
{
	uint32_t ring_bytes = senders->config.replies_bytes;
	uint64_t left_bytes = ring_bytes - senders->ring_end % ring_bytes;

	QR_ASSERT(reply.size_bytes <= ring_bytes);
	row->reply_at = senders->ring_end + (reply.size_bytes > left_bytes ? left_bytes : 0);
	row->reply_bytes = reply.size_bytes & INT32_MAX;
	senders->ring_end = row->reply_at + reply.size_bytes;
	if (reply.size_bytes != 0) {
		memmove(senders->ring + row->reply_at % ring_bytes, reply.data, reply.size_bytes);
	}
}

struct qr_span dp_senders_reply(const struct dp_senders *senders, const struct dp_sender_row *row)
{
	uint32_t ring_bytes = senders->config.replies_bytes;

	if (row->reply_at == 0 || senders->ring_end - row->reply_at > ring_bytes)
		return (struct qr_span){0};
	return (struct qr_span){senders->ring + row->reply_at % ring_bytes, row->reply_bytes};
}
