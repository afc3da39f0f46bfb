/*
 * Trim entries, from their append until the store takes them. The slots then keep the start of the
 * log, so a snapshot needs nothing from this table. A later trim makes an earlier one needless, so
 * a full table drops its oldest.
 */
#include "dataplane/partition/table.h"

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	struct dp_trim *oldest = &state->trims[0];
	struct store_start start;

	if (entry->kind != QR_ENTRY_TRIM)
		return true;
	if (store_trim_decode(payload, &start) != QR_OK)
		return false;
	for (uint32_t t = 1; t < DP_TRIMS_MAX; t++) {
		if (state->trims[t].index < oldest->index)
			oldest = &state->trims[t];
	}
	*oldest = (struct dp_trim){.index = entry->index, .start = start};
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	for (uint32_t t = 0; t < DP_TRIMS_MAX; t++) {
		if (state->trims[t].index > to)
			state->trims[t].index = 0;
	}
}

bool dp_partition_take_trim(struct dp_partition_state *state, struct store_start *ret_start)
{
	for (uint32_t t = 0; t < DP_TRIMS_MAX; t++) {
		struct dp_trim *trim = &state->trims[t];

		if (trim->index != 0 && trim->index <= state->applied) {
			*ret_start = trim->start;
			trim->index = 0;
			return true;
		}
	}
	return false;
}

const struct dp_table dp_trims_table = {.append = append, .truncate = undo};
