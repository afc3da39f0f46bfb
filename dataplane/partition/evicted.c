/*
 * The sequences that relayed sessions had reached when they were evicted.
 *
 * A Kafka producer does not notice an eviction, and may repeat a batch in its next session. This
 * table recognizes that batch. A row may be missing, but never names a sequence that the committed
 * log has not reached.
 *
 * Snapshots of format 3 have no place for this table, and keep its newest rows as guests among the
 * outcomes of transactions (outcomes.h).
 */
#include "dataplane/partition/table.h"

#define SEQUENCE_MASK ((uint64_t)INT32_MAX) /* Kafka's sequences wrap */
#define SPAN_SHIFT 32
#define EPOCH_FACTOR 0x9e3779b97f4a7c15u
#define BATCH_MIN_BYTES 61 /* A shorter relayed chunk has no records, and only skips sequences. */

static struct dp_transaction_key key_of(const uint64_t nonce[2])
{
	return (struct dp_transaction_key){
		.transactor = (nonce[1] + (uint16_t)nonce[0] * EPOCH_FACTOR) << 1,
		.subject = WIRE_RELAYED_SUBJECT};
}

void dp_evicted_remember(struct dp_outcomes *evicted, const uint64_t nonce[2], uint64_t next,
			 uint64_t span)
{
	struct dp_transaction_key key = key_of(nonce);

	key.number = (span < SEQUENCE_MASK ? span : SEQUENCE_MASK) << SPAN_SHIFT |
		     (next & SEQUENCE_MASK);
	if (next != 0)
		dp_outcomes_put(evicted, key, 0);
}

enum qr_error dp_evicted_check(const struct dp_outcomes *evicted, const uint64_t nonce[2],
			       const struct wire_chunk *chunk)
{
	const struct dp_transaction_key key = key_of(nonce);
	bool is_skip = chunk->kind == WIRE_CHUNK_RELAYED && chunk->total_bytes < BATCH_MIN_BYTES;
	uint32_t row = dp_outcomes_find(evicted, &key);
	uint64_t reached;
	uint64_t behind;

	if (row == DP_ROW_NONE)
		return QR_OK;
	reached = dp_outcome_at(evicted, row)->key.number;
	behind = (reached - (is_skip ? chunk->count : chunk->sequence)) & SEQUENCE_MASK;
	if (behind == 0 || behind > SEQUENCE_MASK / 2)
		return QR_OK;
	if (is_skip)
		return QR_STALE; /* A late skip would let the batches behind it in again. */
	return chunk->count <= behind && behind <= reached >> SPAN_SHIFT ? QR_STALE : QR_CONFLICT;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	dp_outcomes_save(&state->evicted, NULL, writer);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	(void)base;
	return dp_outcomes_restore(&state->evicted, NULL, reader);
}

const struct dp_table dp_evicted_table = {
	.since = STORE_FORMAT_PACKED,
	.image_bytes = DP_OUTCOMES_HEAD_BYTES,
	.row_bytes = DP_OUTCOMES_PER_ROW * DP_OUTCOME_BYTES,
	.save = save,
	.restore = restore,
};
