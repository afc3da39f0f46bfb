/*
 * Finds the piece of a compacted partition's base that holds a read's next offset
 * (docs/formats/compaction.md). Nothing here is durable.
 *
 * The pieces lie in the order of their offsets, with any other entries between them. So the search
 * bisects the entries' indexes, and each probe reads on to the first entry that has a piece. A read
 * that streams finds its next piece behind the previous one.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/clients/unpack.h"
#include "dataplane/node/group/life.h"

#define ENTRIES_PER_TURN 64

/**
 * Find the entry's piece that holds the read's next offset, or else its piece that lies nearest.
 * Returns false if the entry has no piece of the read's base.
 */
static bool find_nearest(const struct dp_read *read, const struct store_location *at,
			 struct qr_span entry, struct wire_base_piece *ret_piece)
{
	const struct qr_span payload = dp_payload_of(entry);
	struct qr_reader chunks = qr_reader_over(payload.data, payload.size_bytes);
	struct wire_base_piece piece;
	struct store_chunk chunk;
	struct qr_span body;
	bool is_found = false;

	while (at->kind == QR_ENTRY_DATA && store_chunk_next(&chunks, &chunk, &body) == QR_OK) {
		if (chunk.kind != WIRE_CHUNK_BASE || wire_get_base_piece(body, &piece) != QR_OK ||
		    piece.id != read->base.id)
			continue;
		is_found = true;
		piece.is_spilled = chunk.codec == STORE_CODEC_SPILLED;
		*ret_piece = piece;
		if (read->next < piece.end)
			break;
	}
	return is_found;
}

static void probe_from(struct dp_base_search *search, qr_index index)
{
	search->probe = search->index = index;
}

static void bisect(struct dp_base_search *search)
{
	probe_from(search, search->low + (search->high - search->low) / 2);
}

void dp_base_begin(const struct dp_core *core, struct dp_read *read, const struct wire_base *base)
{
	struct dp_base_search *search = &read->base;
	struct wire_base_piece piece;

	*search = (struct dp_base_search){
		.id = base->id, .end = base->end, .low = base->after + 1, .limit = base->last + 1};
	search->high = search->limit;
	probe_from(search, search->low);
	if (read->next == base->start)
		return;
	bisect(search);
	for (uint32_t r = 0; r < core->shared.reader_count;
	     r++) { /* where the last request has ended */
		const struct dp_cold_reader *reader = &core->shared.readers[r];
		qr_index index = reader->location.index;

		if (reader->group == read->group && reader->has_entry && index >= search->low &&
		    index < search->high &&
		    find_nearest(read, &reader->location, reader->bytes, &piece) &&
		    read->next >= piece.first && read->next <= piece.end)
			probe_from(search, index);
	}
}

enum qr_error dp_base_find_piece(struct dp_core *core, struct dp_read *read,
				 struct wire_base_piece *ret_piece)
{
	struct dp_base_search *search = &read->base;

	for (uint32_t n = 0; n < ENTRIES_PER_TURN; n++) {
		struct store_location at;
		struct qr_span entry;
		enum qr_error error;

		if (search->low >= search->high)
			return QR_CORRUPT;
		if (search->index == search->high) {
			search->high = search->probe;
			bisect(search);
			continue;
		}
		error = dp_reader_entry_for(core, read, search->index, &at, &entry);
		if (error != QR_OK) /* a newer base may have replaced this one */
			return error == QR_OUT_OF_RANGE ? QR_NOT_FOUND : error;
		if (!find_nearest(read, &at, entry, ret_piece)) {
			search->index++;
		} else if (read->next < ret_piece->first) {
			search->index = search->high;
		} else if (read->next < ret_piece->end) {
			search->high = search->limit;
			return ret_piece->is_packed ? dp_unpack(core->clients.unpacker, core->turn,
								read->next, ret_piece)
						    : QR_OK;
		} else {
			search->low = search->index + 1;
			probe_from(search, search->low);
			if (read->next != ret_piece->end)
				bisect(search);
		}
	}
	return QR_AGAIN;
}
