/*
 * Finds the latest timestamps of entries for the log's index, and answers searches from the index.
 * Owns nothing.
 *
 * A replica examines each entry that it accepts. Snapshots before format 4 do not keep the result,
 * so cold readers, the scrub among them, also offer the entries that they read.
 */
#include "dataplane/node/group/timestamps.h"

#include "dataplane/node/group/life.h"
#include "storage/engine/timestamps.h"

/* Positions in the header of Kafka's record batch, whose integers are big-endian. */
#define BATCH_LENGTH_AT 8
#define BATCH_LENGTH_END 12
#define BATCH_MAGIC_AT 16
#define BATCH_MAX_TIMESTAMP_AT 35
#define BATCH_COUNT_AT 57
#define BATCH_HEADER_BYTES 61

static uint32_t batch_word(struct qr_span batch, size_t at)
{
	struct qr_reader reader = qr_reader_over(batch.data + at, sizeof(uint32_t));

	return __builtin_bswap32(qr_read_u32(&reader));
}

uint64_t dp_timestamps_of_batch(struct qr_span body, uint32_t count, uint64_t other_ms)
{
	uint64_t max_ms;

	if (body.size_bytes < BATCH_HEADER_BYTES || body.data[BATCH_MAGIC_AT] != 2 ||
	    batch_word(body, BATCH_LENGTH_AT) != body.size_bytes - BATCH_LENGTH_END ||
	    batch_word(body, BATCH_COUNT_AT) != count)
		return other_ms;
	max_ms = (uint64_t)batch_word(body, BATCH_MAX_TIMESTAMP_AT) << 32 |
		 batch_word(body, BATCH_MAX_TIMESTAMP_AT + 4);
	return max_ms <= INT64_MAX ? max_ms + 1 : 0;
}

static uint64_t spilled_end_ms(struct qr_span body, uint64_t time_ns)
{
	struct store_spill spill;

	return store_spill_get(body, &spill) && spill.end_ms != STORE_SPILL_UNTIMED
		       ? spill.end_ms
		       : wire_end_ms(time_ns);
}

static uint64_t piece_end_ms(const struct store_chunk *chunk, const struct wire_base_piece *piece)
{
	struct qr_reader reader =
		qr_reader_over(piece->survivors.data, piece->survivors.size_bytes);
	struct wire_survivor survivor;

	if (chunk->codec == STORE_CODEC_SPILLED && wire_next_survivor(&reader, &survivor))
		return spilled_end_ms(survivor.record, survivor.time_ns);
	return piece->is_packed ? piece->end_ms : wire_survivors_end_ms(piece->survivors);
}

static uint64_t records_end_ms(const struct store_chunk *chunk, struct qr_span body,
			       uint64_t time_ns)
{
	if (chunk->codec == STORE_CODEC_SPILLED)
		return spilled_end_ms(body, time_ns);
	if (chunk->effect != STORE_EFFECT_PLAIN) { /* skip the transaction's header */
		struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);

		(void)qr_read_bytes(&reader, qr_read_u32(&reader));
		body = (struct qr_span){reader.at, qr_reader_left(&reader)};
	}
	if (chunk->kind == WIRE_CHUNK_RECORDS)
		return wire_end_ms(time_ns);
	if (chunk->kind == WIRE_CHUNK_OPAQUE || chunk->kind == WIRE_CHUNK_RELAYED)
		return dp_timestamps_of_batch(body, chunk->count, wire_end_ms(time_ns));
	return wire_records_end_ms(body, time_ns);
}

static void examine(struct store_log *log, qr_index index, enum qr_entry_kind kind,
		    uint64_t time_ns, struct qr_span payload)
{
	struct qr_reader chunks = qr_reader_over(payload.data, payload.size_bytes);
	struct store_timestamps all = {0};
	struct store_chunk chunk;
	struct qr_span body;

	if (!store_timestamps_are_wanted(log, index))
		return;
	while (kind == QR_ENTRY_DATA && store_chunk_next(&chunks, &chunk, &body) == QR_OK) {
		struct store_timestamps one = {0};
		struct wire_base_piece piece;

		if (store_chunk_offsets(&chunk) != 0) {
			one.records_end_ms = records_end_ms(&chunk, body, time_ns);
		} else if (chunk.kind == WIRE_CHUNK_BASE &&
			   wire_get_base_piece(body, &piece) == QR_OK) {
			one.pieces = (struct store_pieces){piece.id, piece.first, piece.end,
							   piece_end_ms(&chunk, &piece)};
		}
		store_timestamps_merge(&all, &one);
	}
	store_timestamps_add(log, index, &all);
}

void dp_timestamps_examine(struct store_log *log, const struct store_location *at,
			   struct qr_span entry)
{
	examine(log, at->index, at->kind, store_entry_time(entry.data), dp_payload_of(entry));
}

void dp_timestamps_append(struct store_log *log, const struct store_entry *entry,
			  struct qr_span payload)
{
	examine(log, entry->index, entry->kind, entry->time_ns, payload);
}

struct wire_interval dp_timestamps_search(const struct dp_group *group,
					  const struct wire_search *search)
{
	const struct wire_base base = dp_group_base(group);
	qr_offset end = search->undecided ? group->partition->committed_end
					  : group->partition->transactions.visible_end;
	struct store_time_search found = {.time_ms = search->time_ms,
					  .first = qr_later(search->from, dp_group_start(group)),
					  .end = base.end};

	if (found.first < found.end)
		store_timestamps_narrow_base(group->log, base.id, &found);
	if (found.first >= found.end) {
		found.end = qr_later(found.first, end);
		if (found.first < found.end)
			store_timestamps_narrow(group->log, &found);
	}
	return (struct wire_interval){true, found.first, found.end, found.skipped_end_ms};
}
