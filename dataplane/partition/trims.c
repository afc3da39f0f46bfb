/*
 * Trim entries, of which there are two forms.
 *
 * Retention moves the log's start. Such a trim stays here until the store takes it, and the slots
 * then keep the start of the log. A later trim makes an earlier one needless, so a full table drops
 * its oldest.
 *
 * Expiry or an operator sets the cutoff, an offset before which no record is served. Snapshots keep
 * it. A leader raises it only when the previous one is committed, so two are enough to undo one.
 */
#include "dataplane/partition/table.h"

static bool append_cutoff(struct dp_partition_state *state, const struct store_entry *entry,
			  qr_offset offset)
{
	if (entry->format < STORE_FORMAT_CLOSABLE || state->cutoff.index > entry->commit ||
	    offset <= state->cutoff.offset || offset > entry->first_offset)
		return false;
	state->previous_cutoff = state->cutoff;
	state->cutoff = (struct dp_cutoff){entry->index, offset};
	return true;
}

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	struct dp_trim *oldest = &state->trims[0];
	struct store_start start;
	enum qr_error error;
	qr_offset offset;

	if (entry->kind != QR_ENTRY_TRIM)
		return true;
	if (store_cutoff_decode(payload, &offset) == QR_OK)
		return append_cutoff(state, entry, offset);
	error = store_offload_decode(entry, payload, &start, &offset);
	if (error != QR_OK)
		return error == QR_FOREIGN;
	for (uint32_t t = 1; t < DP_TRIMS_MAX; t++) {
		if (state->trims[t].index < oldest->index)
			oldest = &state->trims[t];
	}
	*oldest = (struct dp_trim){entry->index, start, offset};
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	for (uint32_t t = 0; t < DP_TRIMS_MAX; t++) {
		if (state->trims[t].index > to)
			state->trims[t].index = 0;
	}
	if (state->cutoff.index > to)
		state->cutoff = state->previous_cutoff;
}

bool dp_partition_take_trim(struct dp_partition_state *state, struct dp_trim *ret_trim)
{
	struct dp_trim *oldest = NULL;

	for (struct dp_trim *trim = state->trims; trim < state->trims + DP_TRIMS_MAX; trim++) {
		if (trim->index != 0 && (oldest == NULL || trim->index < oldest->index))
			oldest = trim;
	}
	if (oldest == NULL || oldest->index > state->applied)
		return false;
	*ret_trim = *oldest;
	oldest->index = 0;
	dp_aborts_trim(&state->transactions.aborts, oldest->kept);
	return true;
}

/** The latest cutoff that is known to be committed. It may be later than `applied`. */
static const struct dp_cutoff *committed_cutoff(const struct dp_partition_state *state)
{
	return state->cutoff.index <= state->applied ? &state->cutoff : &state->previous_cutoff;
}

qr_offset dp_partition_cutoff(const struct dp_partition_state *state)
{
	qr_offset offset = committed_cutoff(state)->offset;

	return offset < state->committed_end ? offset : state->committed_end;
}

static bool can_save(const struct dp_partition_state *state)
{
	return committed_cutoff(state)->index <= state->applied;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	qr_write_u64(writer, committed_cutoff(state)->offset);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	state->cutoff.offset = qr_read_u64(reader);
	return state->cutoff.offset <= base->offset;
}

const struct dp_table dp_trims_table = {
	.since = STORE_FORMAT_CLOSABLE,
	.image_bytes = sizeof(uint64_t),
	.append = append,
	.truncate = undo,
	.can_save = can_save,
	.save = save,
	.restore = restore,
};
