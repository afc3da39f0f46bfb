/* Where the log switched to each format. A truncation takes a switch back. */
#include "dataplane/partition/table.h"

enum store_format dp_partition_format(const struct dp_partition_state *state, qr_index index)
{
	enum store_format format = STORE_FORMAT_NEWEST;

	while (format > STORE_FORMAT_FIRST &&
	       (state->switched[format] == 0 || state->switched[format] > index))
		format--;
	return format;
}

static void switch_to(struct dp_partition_state *state, qr_index index, uint32_t format)
{
	for (uint32_t f = STORE_FORMAT_ATTRIBUTED; f <= format; f++) {
		if (state->switched[f] == 0)
			state->switched[f] = index;
	}
}

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	(void)payload;
	switch_to(state, entry->index, entry->format);
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	for (uint32_t f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++) {
		if (state->switched[f] > to)
			state->switched[f] = 0;
	}
}

/** Snapshots of formats 1 and 2 end before this table. */
static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	enum store_format format = dp_partition_format(state, state->applied);

	if (format >= STORE_FORMAT_CLOSABLE)
		qr_write_u32(writer, format);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	uint32_t format;

	if (qr_reader_left(reader) == 0)
		return true;
	format = qr_read_u32(reader);
	if (format < STORE_FORMAT_CLOSABLE || !store_format_is_known(format))
		return false;
	switch_to(state, base->index, format);
	return true;
}

const struct dp_table dp_format_table = {
	.image_bytes = sizeof(uint32_t),
	.append = append,
	.truncate = undo,
	.save = save,
	.restore = restore,
};
