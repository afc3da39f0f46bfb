/* The term of each entry, as runs. Consensus starts from this table. */
#include "dataplane/partition/table.h"

#define RUN_BYTES 16

qr_term dp_partition_term(const struct dp_partition_state *state, qr_index index)
{
	return index > state->last ? 0 : qr_terms_at(state->terms, index);
}

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	(void)payload;
	if (entry->term == 0 || entry->term < dp_partition_term(state, state->last))
		return false;
	qr_terms_append(state->terms, entry->index, entry->term);
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	state->terms->count = qr_terms_upto(state->terms, to);
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	uint32_t count = qr_terms_upto(state->terms, state->applied);

	qr_write_u32(writer, count);
	for (uint32_t r = 0; r < count; r++) {
		qr_write_u64(writer, state->terms->runs[r].first);
		qr_write_u64(writer, state->terms->runs[r].term);
	}
}

/** The runs must rise, and the newest must have the term of the snapshot's last entry. */
static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	uint32_t count = qr_read_u32(reader);

	if (count == 0 || count > QR_TERM_RUNS_MAX)
		return false;
	for (uint32_t r = 0; r < count; r++) {
		struct qr_term_run *run = &state->terms->runs[r];

		run->first = qr_read_u64(reader);
		run->term = qr_read_u64(reader);
		if (run->first == 0 || run->first > base->index || run->term == 0 ||
		    (r > 0 && (run->first <= run[-1].first || run->term <= run[-1].term)))
			return false;
	}
	state->terms->count = count;
	return state->terms->runs[count - 1].term == base->term;
}

const struct dp_table dp_terms_table = {
	.image_bytes = sizeof(uint32_t) + (size_t)QR_TERM_RUNS_MAX * RUN_BYTES,
	.append = append,
	.truncate = undo,
	.save = save,
	.restore = restore,
};
