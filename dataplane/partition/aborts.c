/*
 * The index of aborted records (aborts.h). It holds only committed aborts, so a truncation leaves
 * it alone. After a crash, a snapshot and the later entries bring the index back.
 */
#include "dataplane/partition/table.h"

#include "consensus/base/search.h"

#define FIXED_BYTES 26
#define RANGE_BYTES 48

/** The position after the last range whose transaction has at most this number. */
static uint32_t upper_bound(const struct dp_aborts *aborts, uint64_t number)
{
	return QR_BISECT(i, aborts->count, aborts->ranges[i].key.number <= number);
}

/** Evict the shortest range. Returns false if that is the `added` one. */
static bool make_room(struct dp_aborts *aborts, const struct dp_aborted_range *added)
{
	const struct dp_aborted_range *shortest = added;
	uint32_t position = 0;

	/* Among equals the oldest range goes, so that readers near the log's end need no scan. */
	for (uint32_t r = aborts->count; r-- > 0;) {
		if (aborts->ranges[r].span_blocks <= shortest->span_blocks) {
			shortest = &aborts->ranges[r];
			position = r;
		}
	}
	if (aborts->evicted_end < shortest->end)
		aborts->evicted_end = shortest->end;
	if (aborts->evicted_blocks < shortest->span_blocks)
		aborts->evicted_blocks = shortest->span_blocks;
	if (shortest == added)
		return false;
	aborts->count--;
	memmove(&aborts->ranges[position], &aborts->ranges[position + 1],
		(aborts->count - position) * sizeof(*added));
	return true;
}

void dp_aborts_add(struct dp_aborts *aborts, const struct dp_aborted_range *range)
{
	uint32_t position;

	if (aborts->count == aborts->capacity && !make_room(aborts, range))
		return;
	position = upper_bound(aborts, range->key.number);
	memmove(&aborts->ranges[position + 1], &aborts->ranges[position],
		(aborts->count - position) * sizeof(*range));
	aborts->ranges[position] = *range;
	aborts->count++;
}

void dp_aborts_trim(struct dp_aborts *aborts, qr_offset start)
{
	uint32_t kept = 0;

	for (uint32_t r = 0; r < aborts->count; r++) {
		if (aborts->ranges[r].end > start)
			aborts->ranges[kept++] = aborts->ranges[r];
	}
	aborts->count = kept;
	if (aborts->unindexed_end < start)
		aborts->unindexed_end = start;
	if (aborts->evicted_end <= start)
		aborts->evicted_blocks = 0;
}

const struct dp_aborted_range *dp_aborts_find(const struct dp_aborts *aborts,
					      const struct dp_transaction_key *key,
					      qr_offset offset)
{
	for (uint32_t r = upper_bound(aborts, key->number);
	     r-- > 0 && aborts->ranges[r].key.number == key->number;) {
		if (dp_aborted_range_has(&aborts->ranges[r], key, offset))
			return &aborts->ranges[r];
	}
	return NULL;
}

uint64_t dp_aborts_scan_blocks(const struct dp_aborts *aborts, qr_offset offset)
{
	if (offset < aborts->unindexed_end)
		return UINT64_MAX;
	return offset < aborts->evicted_end ? aborts->evicted_blocks + 1 : 0;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	const struct dp_aborts *aborts = &state->transactions.aborts;

	qr_write_u64(writer, aborts->unindexed_end);
	qr_write_u64(writer, aborts->evicted_end);
	qr_write_u64(writer, aborts->evicted_blocks);
	qr_write_u16(writer, (uint16_t)aborts->count);
	for (uint32_t r = 0; r < aborts->count; r++) {
		const struct dp_aborted_range *range = &aborts->ranges[r];

		dp_transaction_key_write(writer, &range->key);
		qr_write_u64(writer, range->first);
		qr_write_u64(writer, range->end);
		qr_write_u64(writer, range->span_blocks);
	}
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	struct dp_aborts *aborts = &state->transactions.aborts;

	aborts->unindexed_end = qr_read_u64(reader);
	aborts->evicted_end = qr_read_u64(reader);
	aborts->evicted_blocks = qr_read_u64(reader);
	for (uint32_t count = qr_read_u16(reader); count != 0; count--) {
		struct dp_aborted_range range = {.key = dp_transaction_key_read(reader)};

		range.first = qr_read_u64(reader);
		range.end = qr_read_u64(reader);
		range.span_blocks = qr_read_u64(reader);
		if (range.first >= range.end || range.end > base->offset ||
		    range.span_blocks > base->block)
			return false;
		dp_aborts_add(aborts, &range);
	}
	return aborts->evicted_end <= base->offset && aborts->evicted_blocks <= base->block;
}

const struct dp_table dp_aborts_table = {
	.since = STORE_FORMAT_PACKED,
	.image_bytes = FIXED_BYTES + (size_t)DP_ABORTS_MAX * RANGE_BYTES,
	.save = save,
	.restore = restore,
};
