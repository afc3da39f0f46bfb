/* The life cycle of a partition's state (state.h): each step visits all tables. */
#include "consensus/base/assert.h"
#include "dataplane/partition/table.h"

/* In the order of a snapshot. A new table goes last. */
static const struct dp_table *const tables[] = {
	&dp_terms_table,       &dp_sessions_table,     &dp_members_table, &dp_format_table,
	&dp_rules_table,       &dp_closure_table,      &dp_trims_table,	  &dp_fence_table,
	&dp_cursors_table,     &dp_transactions_table, &dp_aborts_table,  &dp_evicted_table,
	&dp_idempotency_table,
};

#define TABLES (sizeof(tables) / sizeof(tables[0]))

struct dp_partition_state *dp_partition_create(struct qr_arena *arena, struct qr_arena *overflow,
					       struct dp_partition_limits limits)
{
	struct dp_partition_state *state = qr_arena_take(arena, sizeof(*state), 64);
	struct dp_sessions *sessions = dp_sessions_create(arena, limits.sessions);
	struct qr_terms *terms = qr_arena_take(arena, sizeof(*terms), 64);
	struct dp_cursors cursors = dp_cursors_create(arena, overflow, limits.table_rows);
	struct dp_transactions transactions = dp_transactions_create(arena, overflow, &limits);
	struct dp_outcomes evicted =
		dp_outcomes_create(overflow, overflow, DP_OUTCOMES_PER_ROW * limits.table_rows);

	if (state != NULL) {
		*state = (struct dp_partition_state){.terms = terms,
						     .sessions = sessions,
						     .cursors = cursors,
						     .transactions = transactions,
						     .evicted = evicted};
		dp_sessions_set_evicted(sessions, &state->evicted);
	}
	return state;
}

void dp_partition_clear(struct dp_partition_state *state)
{
	*state = (struct dp_partition_state){
		.terms = state->terms,
		.sessions = state->sessions,
		.cursors = state->cursors,
		.evicted = state->evicted,
		.transactions = {.parts = state->transactions.parts,
				 .rows = state->transactions.rows,
				 .far_rows = state->transactions.far_rows,
				 .capacity = state->transactions.capacity,
				 .outcomes = state->transactions.outcomes,
				 .keys = state->transactions.keys,
				 .aborts.ranges = state->transactions.aborts.ranges,
				 .aborts.capacity = state->transactions.aborts.capacity}};
	state->terms->count = 0;
	dp_sessions_clear(state->sessions);
	dp_cursors_clear(&state->cursors);
	dp_outcomes_clear(&state->transactions.outcomes);
	dp_outcomes_clear(&state->transactions.keys);
	dp_outcomes_clear(&state->evicted);
}

/* The terms come last: a full table forgets its oldest run, which no truncation brings back. */
static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload, bool is_own)
{
	if (entry->kind != QR_ENTRY_DATA && entry->record_count != 0)
		return false;
	for (size_t t = TABLES; t-- > 0;) {
		if (tables[t]->append != NULL && !(is_own && tables[t]->is_staged) &&
		    !tables[t]->append(state, entry, payload))
			return false;
	}
	state->last = entry->index;
	return true;
}

static enum qr_error refusal_at(const struct dp_partition_state *state, qr_index index)
{
	return dp_sessions_crowded(state->sessions) == index ? QR_CONFIG : QR_CORRUPT;
}

enum qr_error dp_partition_append(struct dp_partition_state *state, const struct store_entry *entry,
				  struct qr_span payload)
{
	return append(state, entry, payload, false) ? QR_OK : refusal_at(state, entry->index);
}

void dp_partition_append_own(struct dp_partition_state *state, const struct store_entry *entry,
			     struct qr_span payload)
{
	bool belongs = append(state, entry, payload, true);

	QR_ASSERT(belongs);
}

void dp_partition_truncate(struct dp_partition_state *state, qr_index to)
{
	QR_ASSERT(to >= state->applied && to <= state->last);
	for (size_t t = 0; t < TABLES; t++) {
		if (tables[t]->truncate != NULL)
			tables[t]->truncate(state, to);
	}
	state->last = to;
}

void dp_partition_commit(struct dp_partition_state *state, const struct dp_commit *commit)
{
	QR_ASSERT(commit->kind == 0 || commit->index == state->applied + 1);
	for (size_t t = 0; t < TABLES; t++) {
		if (tables[t]->commit != NULL)
			tables[t]->commit(state, commit);
	}
	if (commit->index != state->applied)
		state->applied_time_ns = commit->time_ns;
	state->applied = commit->index;
	state->committed_end = commit->end;
}

void dp_partition_expire(struct dp_partition_state *state, const struct qr_guarded_clock *clock)
{
	dp_outcomes_expire(&state->transactions.outcomes, clock, 7 * QR_DAY);
	dp_outcomes_expire(&state->transactions.keys, clock, QR_DAY);
	dp_outcomes_expire(&state->evicted, clock, QR_DAY);
}

size_t dp_partition_image_bytes(struct dp_partition_limits limits)
{
	size_t size_bytes = dp_sessions_image_bytes(limits.sessions);

	for (size_t t = 0; t < TABLES; t++)
		size_bytes += tables[t]->image_bytes + tables[t]->row_bytes * limits.table_rows;
	return size_bytes;
}

bool dp_partition_can_save(const struct dp_partition_state *state)
{
	for (size_t t = 0; t < TABLES; t++) {
		if (tables[t]->can_save != NULL && !tables[t]->can_save(state))
			return false;
	}
	return true;
}

void dp_partition_save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	QR_ASSERT(dp_partition_can_save(state));
	for (size_t t = 0; t < TABLES; t++) {
		if (tables[t]->save != NULL &&
		    tables[t]->since <= dp_partition_format(state, state->applied))
			tables[t]->save(state, writer);
	}
}

enum qr_error dp_partition_restore(struct dp_partition_state *state,
				   const struct store_prefix *base, struct qr_span image)
{
	struct qr_reader reader = qr_reader_over(image.data, image.size_bytes);

	QR_ASSERT(state->last == 0);
	for (size_t t = 0; t < TABLES; t++) {
		if (tables[t]->restore != NULL &&
		    tables[t]->since <= dp_partition_format(state, base->index) &&
		    !tables[t]->restore(state, base, &reader))
			return refusal_at(state, base->index);
	}
	state->last = base->index;
	return reader.failed || qr_reader_left(&reader) != 0 ? QR_CORRUPT : QR_OK;
}
