/* The table of outcomes (outcomes.h). A crash forgets it; snapshots and the log bring it back. */
#include "dataplane/partition/transactions.h"

#define NEAR_ROWS 256
#define LARGE_FORM                                                                                 \
	UINT16_MAX /* in place of the count: a longer count follows, and rows have times */

struct dp_outcomes dp_outcomes_create(struct qr_arena *arena, struct qr_arena *overflow,
				      uint32_t capacity)
{
	struct dp_outcomes outcomes = {.rows = {.row_bytes = sizeof(struct dp_outcome_row),
						.capacity = capacity,
						.near_count = NEAR_ROWS}};

	dp_rows_init(&outcomes.rows, arena, overflow);
	return outcomes;
}

void dp_outcomes_clear(struct dp_outcomes *outcomes)
{
	dp_rows_clear(&outcomes->rows);
	outcomes->dropped_number = 0;
}

uint32_t dp_outcomes_find(const struct dp_outcomes *outcomes, const struct dp_transaction_key *key)
{
	uint32_t hash = dp_row_hash(key->transactor);
	uint32_t row = DP_ROW_NONE;

	while ((row = dp_rows_next(&outcomes->rows, hash, row)) != DP_ROW_NONE) {
		const struct dp_transaction_key *known = &dp_outcome_at(outcomes, row)->key;

		if (known->transactor == key->transactor && known->subject == key->subject)
			break;
	}
	return row;
}

void dp_outcomes_remove(struct dp_outcomes *outcomes, uint32_t row)
{
	const struct dp_outcome_row *outcome = dp_outcome_at(outcomes, row);

	dp_outcome_at(outcomes, outcome->older)->newer = outcome->newer;
	dp_outcome_at(outcomes, outcome->newer)->older = outcome->older;
	if (outcomes->oldest == row)
		outcomes->oldest = outcome->newer;
	dp_rows_vacate(&outcomes->rows, row);
}

void dp_outcomes_trim(struct dp_outcomes *outcomes, uint32_t count)
{
	while (outcomes->rows.count > count) {
		const struct dp_transaction_key key =
			dp_outcome_at(outcomes, outcomes->oldest)->key;

		if (outcomes->dropped_number < key.number && key.subject != WIRE_RELAYED_SUBJECT)
			outcomes->dropped_number = key.number;
		dp_outcomes_remove(outcomes, outcomes->oldest);
	}
}

void dp_outcomes_put(struct dp_outcomes *outcomes, struct dp_transaction_key key, uint64_t time_ns)
{
	uint32_t row = dp_outcomes_find(outcomes, &key);
	struct dp_outcome_row *outcome;

	if (row != DP_ROW_NONE) {
		if (dp_outcome_at(outcomes, row)->key.number > key.number &&
		    key.subject != WIRE_RELAYED_SUBJECT)
			return;
		dp_outcomes_remove(outcomes, row);
	}
	dp_outcomes_trim(outcomes, outcomes->rows.capacity - 1);
	row = dp_rows_vacant(&outcomes->rows);
	dp_rows_occupy(&outcomes->rows, row, dp_row_hash(key.transactor));
	outcome = dp_outcome_at(outcomes, row);
	outcome->key = key;
	outcome->time_s = (uint32_t)(time_ns / QR_SECOND);
	if (outcomes->rows.count == 1)
		outcomes->oldest = outcome->older = row;
	outcome->newer = outcomes->oldest;
	outcome->older = dp_outcome_at(outcomes, outcome->newer)->older;
	dp_outcome_at(outcomes, outcome->older)->newer = row;
	dp_outcome_at(outcomes, outcome->newer)->older = row;
}

void dp_outcomes_expire(struct dp_outcomes *outcomes, const struct qr_guarded_clock *clock,
			qr_ns age_ns)
{
	uint32_t now_s = (uint32_t)(clock->now_ns / QR_SECOND);

	while (outcomes->rows.count > DP_OUTCOMES_SMALL && now_s != 0) {
		struct dp_outcome_row *oldest = dp_outcome_at(outcomes, outcomes->oldest);

		/* Outcomes of unknown age begin to age now. */
		for (struct dp_outcome_row *outcome = oldest; outcome->time_s == 0;
		     outcome = dp_outcome_at(outcomes, outcome->newer))
			outcome->time_s = now_s;
		if (qr_age(clock, oldest->time_s * QR_SECOND) < age_ns)
			return;
		dp_outcomes_trim(outcomes, outcomes->rows.count - 1);
	}
}

static void save_newest(const struct dp_outcomes *outcomes, uint32_t count,
			struct qr_writer *writer)
{
	uint32_t row = outcomes->oldest;

	for (uint32_t left = outcomes->rows.count; left != 0; left--) {
		const struct dp_outcome_row *outcome = dp_outcome_at(outcomes, row);

		row = outcome->newer;
		if (left > count)
			continue;
		dp_transaction_key_write(writer, &outcome->key);
		if (count > DP_OUTCOMES_SMALL)
			qr_write_u32(writer, outcome->time_s);
	}
}

/* The guests come first, which is how dp_outcomes_restore recognizes them. */
void dp_outcomes_save(const struct dp_outcomes *outcomes, const struct dp_outcomes *guests,
		      struct qr_writer *writer)
{
	uint32_t count = outcomes->rows.count;
	uint32_t total = count + (guests != NULL ? guests->rows.count : 0);

	if (count > DP_OUTCOMES_SMALL) {
		qr_write_u16(writer, LARGE_FORM);
		qr_write_u32(writer, count);
	} else {
		total = total < DP_OUTCOMES_SMALL ? total : DP_OUTCOMES_SMALL;
		qr_write_u16(writer, (uint16_t)total);
		if (guests != NULL)
			save_newest(guests, total - count, writer);
	}
	save_newest(outcomes, count, writer);
}

bool dp_outcomes_restore(struct dp_outcomes *outcomes, struct dp_outcomes *guests,
			 struct qr_reader *reader)
{
	uint32_t count = qr_read_u16(reader);
	bool is_large = count == LARGE_FORM;

	if (is_large)
		count = qr_read_u32(reader);
	if (count > outcomes->rows.capacity || is_large != (count > DP_OUTCOMES_SMALL))
		return false;
	for (uint32_t o = 0; o < count; o++) {
		const struct dp_transaction_key key = dp_transaction_key_read(reader);
		bool is_guest = guests != NULL && outcomes->rows.count == 0 &&
				key.subject == WIRE_RELAYED_SUBJECT && key.transactor % 2 == 0;

		dp_outcomes_put(is_guest ? guests : outcomes, key,
				is_large ? qr_read_u32(reader) * QR_SECOND : 0);
	}
	return outcomes->rows.count + (guests != NULL ? guests->rows.count : 0) == count;
}
