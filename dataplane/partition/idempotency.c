/*
 * The idempotency keys of committed transactions. A key is in its home's part until that part
 * retires, and in this table from then on, so no crash separates a key from its records.
 *
 * The keys have rows of their own, so that they evict no transactor's outcome and no session.
 */
#include "consensus/wire/idempotency.h"
#include "dataplane/partition/table.h"

/* With this subject, a key that is used again after its expiry replaces its row at any replica. */
static struct dp_transaction_key row_of(const struct wire_claim *key)
{
	return (struct dp_transaction_key){key->member, key->until, WIRE_RELAYED_SUBJECT};
}

void dp_idempotency_remember(struct dp_transactions *table, const struct dp_transaction *part)
{
	if (part->is_committed && wire_claim_is_key(&part->holder))
		dp_outcomes_put(&table->keys, row_of(&part->holder), part->time_ns);
}

static enum qr_error compare(const struct wire_claim *key, uint64_t fingerprint)
{
	return key->until == fingerprint ? WIRE_KEY_REPEATED : WIRE_KEY_TAKEN;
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
