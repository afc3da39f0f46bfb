/*
 * The idempotency keys of committed transactions. A key is in its home's part until that part
 * retires, and in this table from then on, so no crash separates a key from its records.
 *
 * The keys have rows of their own, so that they evict no transactor's outcome and no session.
 */
#include "consensus/wire/idempotency.h"
#include "dataplane/partition/table.h"

#define EVICTED_SHARE 64 /* A full table drops one in so many keys, which pays for walking it. */

/* With this subject, a key that is used again after its expiry replaces its row at any replica. */
static struct dp_transaction_key row_of(const struct wire_claim *key)
{
	return (struct dp_transaction_key){key->member, key->until, WIRE_RELAYED_SUBJECT};
}

static uint64_t caller_of(const struct dp_outcomes *keys, uint32_t row)
{
	return dp_outcome_at(keys, row)->key.number >> WIRE_KEY_CALLER_SHIFT;
}

/** The highest limit for each caller that at least `excess` keys are beyond. */
static uint32_t fair_limit(const uint32_t counts[WIRE_KEY_CALLERS], uint32_t total, uint32_t excess)
{
	uint32_t low = 0;

	for (uint32_t high = total; high - low > 1;) {
		uint32_t limit = (low + high) / 2;
		uint32_t beyond = 0;

		for (uint32_t c = 0; c < WIRE_KEY_CALLERS; c++)
			beyond += counts[c] > limit ? counts[c] - limit : 0;
		*(beyond >= excess ? &low : &high) = limit;
	}
	return low;
}

/** Drop the oldest keys of the callers that have most in a full table. */
static void evict(struct dp_outcomes *keys)
{
	uint32_t counts[WIRE_KEY_CALLERS] = {0};
	uint32_t excess = keys->rows.count / EVICTED_SHARE;
	uint32_t limit;

	for (uint32_t row = 0; row < keys->rows.count; row++)
		counts[caller_of(keys, row)]++;
	limit = fair_limit(counts, keys->rows.count, excess);
	for (uint32_t row = keys->oldest, next; excess != 0; row = next) {
		next = dp_outcome_at(keys, row)->newer;
		if (counts[caller_of(keys, row)]-- > limit) {
			dp_outcomes_remove(keys, row);
			excess--;
		}
	}
}

void dp_idempotency_remember(struct dp_transactions *table, const struct dp_transaction *part)
{
	if (!part->is_committed || !wire_claim_is_key(&part->holder))
		return;
	if (table->keys.rows.count == table->keys.rows.capacity)
		evict(&table->keys);
	dp_outcomes_put(&table->keys, row_of(&part->holder), part->time_ns);
}

/* An anonymous caller may repeat its request from another address. */
static enum qr_error compare(const struct wire_claim *key, uint64_t fingerprint)
{
	bool is_same = wire_key_fingerprint(key->until, 0) == wire_key_fingerprint(fingerprint, 0);

	return is_same ? WIRE_KEY_REPEATED : WIRE_KEY_TAKEN;
}

/* An uncommitted mark counts, because the vote follows it in the log and is answered after it. */
enum qr_error dp_idempotency_check(const struct dp_transactions *table,
				   const struct wire_claim *key)
{
	const struct dp_transaction_key wanted = row_of(key);
	uint32_t row = dp_outcomes_find(&table->keys, &wanted);

	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (part->holder.member != key->member || !wire_claim_is_key(&part->holder))
			continue;
		if (part->marked == 0)
			return WIRE_KEY_UNDECIDED;
		if (part->is_committed)
			return compare(key, part->holder.until);
	}
	return row == DP_ROW_NONE ? QR_OK
				  : compare(key, dp_outcome_at(&table->keys, row)->key.number);
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	dp_outcomes_save(&state->transactions.keys, NULL, writer);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	(void)base;
	if (qr_reader_left(reader) == 0)
		return true; /* The first snapshots of format 4 end before this table. */
	return dp_outcomes_restore(&state->transactions.keys, NULL, reader);
}

const struct dp_table dp_idempotency_table = {
	.since = STORE_FORMAT_PACKED,
	.image_bytes = DP_OUTCOMES_HEAD_BYTES,
	.row_bytes = DP_OUTCOMES_PER_ROW * DP_OUTCOME_BYTES,
	.save = save,
	.restore = restore,
};
