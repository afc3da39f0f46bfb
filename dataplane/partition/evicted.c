/*
 * The sequences that relayed sessions had reached when they were evicted.
 *
 * A Kafka producer does not notice an eviction, and may repeat a batch in its next session. This
 * table recognizes that batch. A row may be missing, but never names a sequence that the committed
 * log has not reached. Snapshots keep the table from log format 4 on.
 */
#include "dataplane/partition/table.h"

#define SEQUENCE_MASK ((uint64_t)INT32_MAX) /* Kafka's sequences wrap */
#define EPOCH_SHIFT 32
#define SPAN_SHIFT 48
#define SPAN_ANY UINT16_MAX
#define BATCH_MIN_BYTES 61 /* A shorter relayed chunk has no records, and only skips sequences. */

static struct dp_transaction_key key_of(const uint64_t nonce[2], uint64_t sequence)
{
	uint64_t epoch = (uint16_t)nonce[0];

	return (struct dp_transaction_key){
		nonce[1], epoch << EPOCH_SHIFT | (sequence & SEQUENCE_MASK), WIRE_RELAYED_SUBJECT};
}

void dp_evicted_remember(struct dp_outcomes *evicted, const uint64_t nonce[2], uint64_t next,
			 uint64_t span)
{
	struct dp_transaction_key key = key_of(nonce, next);

	key.number |= (span < SPAN_ANY ? span : SPAN_ANY) << SPAN_SHIFT;
	if (next != 0)
		dp_outcomes_put(evicted, key, 0);
}

enum qr_error dp_evicted_check(const struct dp_outcomes *evicted, const uint64_t nonce[2],
			       const struct wire_chunk *chunk)
{
	const struct dp_transaction_key first = key_of(nonce, chunk->sequence);
	uint32_t row = dp_outcomes_find(evicted, &first);
	uint64_t reached;
	uint64_t behind;
	uint64_t span;

	if (row == DP_ROW_NONE ||
	    (chunk->kind == WIRE_CHUNK_RELAYED && chunk->total_bytes < BATCH_MIN_BYTES))
		return QR_OK;
	reached = dp_outcome_at(evicted, row)->key.number;
	behind = (reached - first.number) & SEQUENCE_MASK;
	span = reached >> SPAN_SHIFT;
	if ((uint16_t)(reached >> EPOCH_SHIFT) != (uint16_t)nonce[0] || behind == 0 ||
	    behind > SEQUENCE_MASK / 2)
		return QR_OK;
	return chunk->count <= behind && (behind <= span || span == SPAN_ANY) ? QR_STALE
									      : QR_CONFLICT;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	dp_outcomes_save(&state->evicted, writer);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	(void)base;
	return dp_outcomes_restore(&state->evicted, reader);
}

const struct dp_table dp_evicted_table = {
	.since = STORE_FORMAT_PACKED,
	.image_bytes = DP_OUTCOMES_HEAD_BYTES,
	.row_bytes = DP_OUTCOMES_PER_ROW * DP_OUTCOME_BYTES,
	.save = save,
	.restore = restore,
};
