/*
 * The idempotency keys of committed transactions. A key is in its home's part until that part
 * retires, and in this table from then on, so no crash separates a key from its records.
 *
 * The keys have rows of their own, so that they evict no transactor's outcome and no session.
 *
 * No repeat within a day may pass as a new key. So the table keeps an undated key for the day, and
 * refuses one for which it has no room. It may drop a dated key sooner, because it then refuses
 * all unknown keys of that caller up to that date, the horizon. A horizon is one more row, with the
 * caller in place of the hash, so snapshots carry it, and it expires a day after its last change.
 */
#include "consensus/wire/idempotency.h"
#include "dataplane/partition/table.h"

#include <string.h>

#define EVICTED_SHARE 64 /* A full table drops one in so many keys, which pays for walking it. */
#define DATED_SHARE 8	 /* Undated keys leave one in so many rows to the dated ones. */
#define OWN_PER_FREE 7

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

/** The row of a caller's horizon. Its number is the latest time among the dropped keys. */
static struct dp_transaction_key horizon_of(uint64_t caller, uint64_t time_s)
{
	return (struct dp_transaction_key){caller, time_s, WIRE_RELAYED_SUBJECT};
}

static uint64_t find_horizon_s(const struct dp_outcomes *keys, uint64_t caller)
{
	const struct dp_transaction_key wanted = horizon_of(caller, 0);
	uint32_t row = dp_outcomes_find(keys, &wanted);

	return row == DP_ROW_NONE ? 0 : dp_outcome_at(keys, row)->key.number;
}

static void drop(struct dp_outcomes *keys, uint32_t row, uint64_t now_ns)
{
	uint64_t caller = caller_of(keys, row);
	uint64_t time_s = dp_outcome_at(keys, row)->time_s;

	dp_outcomes_remove(keys, row);
	if (time_s == 0) /* a small snapshot has no times */
		time_s = now_ns / QR_SECOND;
	if (caller >= WIRE_KEY_DATED && time_s > find_horizon_s(keys, caller))
		dp_outcomes_put(keys, horizon_of(caller, time_s), now_ns);
}

/** Drop the oldest dated keys of the callers that have most in a full table. */
static void evict(struct dp_outcomes *keys, uint64_t now_ns)
{
	uint32_t counts[WIRE_KEY_CALLERS] = {0};
	uint32_t excess = keys->rows.count / EVICTED_SHARE;
	uint32_t dated = 0;
	uint32_t limit;

	for (uint32_t row = 0; row < keys->rows.count; row++) {
		counts[caller_of(keys, row)]++;
		dated += caller_of(keys, row) >= WIRE_KEY_DATED;
	}
	/* Only an earlier release fills the table with undated keys. Those must then make room. */
	if (dated >= 2 * excess)
		memset(counts, 0, WIRE_KEY_DATED * sizeof(*counts));
	limit = fair_limit(counts, keys->rows.count, excess);
	for (uint32_t row = keys->oldest, next; excess != 0; row = next) {
		next = dp_outcome_at(keys, row)->newer;
		if (counts[caller_of(keys, row)] > limit) {
			counts[caller_of(keys, row)]--;
			drop(keys, row, now_ns);
			excess--;
		}
	}
}

void dp_idempotency_remember(struct dp_transactions *table, const struct dp_transaction *part)
{
	if (!part->is_committed || !wire_claim_is_key(&part->holder))
		return;
	while (table->keys.rows.count == table->keys.rows.capacity)
		evict(&table->keys, part->time_ns);
	/* A horizon must cover the key's own date, even if the caller's clock was ahead. */
	dp_outcomes_put(&table->keys, row_of(&part->holder),
			qr_later(part->time_ns, part->holder.from * QR_SECOND));
}

/** A caller may hold several times the room that is left, so that it cannot lock others out. */
static bool has_room(const struct dp_outcomes *keys, uint64_t caller)
{
	uint32_t room = keys->rows.capacity - keys->rows.capacity / DATED_SHARE;
	uint32_t row = keys->oldest;
	uint32_t own = 0;

	if (keys->rows.count <= DP_OUTCOMES_SMALL ||
	    keys->rows.count < room / (OWN_PER_FREE + 1) * OWN_PER_FREE)
		return true;
	for (uint32_t left = keys->rows.count; left != 0 && room != 0; left--) {
		room -= caller_of(keys, row) < WIRE_KEY_DATED;
		own += caller_of(keys, row) == caller;
		row = dp_outcome_at(keys, row)->newer;
	}
	return own < OWN_PER_FREE * room;
}

/** Whether a key that the table lacks is certainly new, and can be kept as long as it must. */
static enum qr_error check_new(const struct dp_outcomes *keys, const struct wire_claim *key)
{
	uint64_t caller = key->until >> WIRE_KEY_CALLER_SHIFT;

	if (caller < WIRE_KEY_DATED)
		return has_room(keys, caller) ? QR_OK : WIRE_KEY_NO_ROOM;
	/* A daemon of release 0.5.0 sends no date, whatever the caller's bits are. */
	return key->from != 0 && key->from <= find_horizon_s(keys, caller) ? WIRE_KEY_TOO_OLD
									   : QR_OK;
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
	return row == DP_ROW_NONE ? check_new(&table->keys, key)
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
