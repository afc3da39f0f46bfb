/*
 * Slices of answers, put in order. What starts at or before the next offset is delivered from there
 * on; what starts beyond is kept while there is room, or dropped and asked for again.
 *
 * A record that comes in pieces grows from its beginning in memory of its own. Every length is
 * checked before anything of a slice is delivered.
 */
#include "consensus/wire/base.h"
#include "consensus/wire/loan.h"
#include "dataplane/client/protocol/internal.h"

enum verdict { TAKEN, TOO_EARLY, USELESS };

static void deliver(struct dp_fetcher *fetcher, qr_offset offset, uint32_t count,
		    const struct wire_records *records, struct qr_span body)
{
	struct dp_read_batch batch = {offset, count, records->kind, body, records->time_ns, NULL};
	struct wire_loan loan;

	if (records->is_lent) {
		enum qr_error error = wire_get_loan(body, &loan);

		QR_ASSERT(error == QR_OK); /* fetcher.c has checked the loan */
		batch.body = (struct qr_span){NULL, loan.size_bytes};
		batch.loan = &loan;
	}
	QR_ASSERT(!fetcher->done);
	QR_ASSERT(count != 0);
	QR_ASSERT(offset <= fetcher->next);
	/* Before the callback, which may look. */
	fetcher->next = offset + count;
	fetcher->piece_total = 0;
	fetcher->piece_filled = 0;
	if (!fetcher->config.follow && fetcher->next >= fetcher->config.until)
		fetcher->done = true;
	fetcher->config.on_batch(fetcher->config.context, &batch);
}

/** Whether the attributes of all records are well formed, if the kind has any. */
static bool has_sound_attributes(enum wire_chunk_kind kind, struct qr_span body)
{
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
	struct wire_record record;
	enum qr_error error = kind == WIRE_CHUNK_ATTRIBUTED ? QR_OK : QR_AGAIN;

	while (error == QR_OK)
		error = wire_record_next(&reader, true, &record);
	return error == QR_AGAIN;
}

/** Whole native records: check them all, pass over those that were delivered, stop at `until`. */
static enum verdict take_native(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	struct qr_reader reader = qr_reader_over(records->bulk.data, records->bulk.size_bytes);
	uint32_t skip = (uint32_t)(fetcher->next - records->offset);
	uint32_t end = records->count;
	const uint8_t *from = reader.at;
	const uint8_t *until = reader.end;

	if (!fetcher->config.follow && records->offset + end > fetcher->config.until)
		end = (uint32_t)(fetcher->config.until - records->offset);
	for (uint32_t i = 0; i < records->count; i++) {
		if (i == skip)
			from = reader.at;
		if (i == end)
			until = reader.at;
		(void)qr_read_bytes(&reader, qr_read_u32(&reader));
	}
	if (reader.failed || reader.at != reader.end || skip >= end ||
	    !has_sound_attributes(records->kind, records->bulk))
		return USELESS;
	deliver(fetcher, fetcher->next, end - skip, records,
		(struct qr_span){from, (size_t)(until - from)});
	return TAKEN;
}

static void deliver_pieces(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	struct qr_span body = {fetcher->piece, fetcher->piece_total};
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);

	if (records->kind != WIRE_CHUNK_OPAQUE &&
	    (qr_read_u32(&reader) != qr_reader_left(&reader) || reader.failed ||
	     !has_sound_attributes(records->kind, body))) {
		fetcher->piece_filled = 0; /* whole, and yet not a record */
		dp_fetcher_replica_failed(fetcher, QR_CORRUPT);
		return;
	}
	deliver(fetcher, records->offset, records->count, records, body);
}

static enum verdict take_piece(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	uint32_t end = records->piece_offset + (uint32_t)records->bulk.size_bytes;
	uint32_t overlap;

	QR_ASSERT(end <= records->piece_total);
	if (records->piece_total > dp_fetcher_piece_bytes(&fetcher->config)) {
		dp_fetcher_end(fetcher, QR_TOO_LARGE);
		return USELESS;
	}
	if (records->piece_total != fetcher->piece_total || records->kind != fetcher->piece_kind)
		fetcher->piece_filled = 0; /* compaction has replaced a batch by its records */
	if (records->piece_offset > fetcher->piece_filled)
		return TOO_EARLY;
	if (end <= fetcher->piece_filled)
		return USELESS;
	overlap = fetcher->piece_filled - records->piece_offset;
	memcpy(fetcher->piece + fetcher->piece_filled, records->bulk.data + overlap,
	       end - fetcher->piece_filled);
	fetcher->piece_kind = records->kind;
	fetcher->piece_total = records->piece_total;
	fetcher->piece_filled = end;
	if (end == records->piece_total)
		deliver_pieces(fetcher, records);
	return TAKEN;
}

/** Deliver the offsets up to `end` as a gap, if there are any. */
static enum verdict take_gap(struct dp_fetcher *fetcher, qr_offset end, uint64_t time_ns)
{
	const struct wire_records gap = {.kind = WIRE_CHUNK_GAP, .time_ns = time_ns};
	const struct qr_span empty = {(const uint8_t *)"", 0}; /* readers add to the pointer */

	if (!fetcher->config.follow && end > fetcher->config.until)
		end = fetcher->config.until;
	if (end <= fetcher->next || fetcher->done)
		return USELESS;
	deliver(fetcher, fetcher->next, (uint32_t)(end - fetcher->next), &gap, empty);
	return TAKEN;
}

/** A slice of a base becomes single records, and the gaps between them. */
static enum verdict take_survivors(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	struct qr_reader reader = qr_reader_over(records->bulk.data, records->bulk.size_bytes);
	struct wire_records one = {.kind = WIRE_CHUNK_ATTRIBUTED, .time_ns = records->time_ns};
	qr_offset end = records->offset + records->count;
	struct wire_survivor survivor;

	if (!fetcher->config.attributes ||
	    !wire_survivors_are_valid(records->bulk, records->offset, end))
		return USELESS;
	while (wire_next_survivor(&reader, &survivor)) {
		one.time_ns = survivor.time_ns;
		(void)take_gap(fetcher, survivor.offset, one.time_ns);
		if (survivor.offset == fetcher->next && !fetcher->done)
			deliver(fetcher, survivor.offset, 1, &one, survivor.record);
	}
	(void)take_gap(fetcher, end, one.time_ns);
	return TAKEN;
}

static enum verdict take_one(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	if (records->count == 0 || records->offset + records->count <= fetcher->next)
		return USELESS;
	if (records->offset > fetcher->next)
		return TOO_EARLY;
	if (records->kind == WIRE_CHUNK_BASE)
		return take_survivors(fetcher, records);
	if (records->piece_total == 0 && records->kind != WIRE_CHUNK_OPAQUE)
		return take_native(fetcher, records);
	if (records->piece_total == 0 && wire_is_aborted_body(records->bulk))
		return take_gap(fetcher, records->offset + records->count, records->time_ns);
	/* An opaque chunk cannot be cut. A fetcher may begin inside one, or a base end there. */
	if (records->offset != fetcher->next && fetcher->next != fetcher->config.from &&
	    !fetcher->config.attributes)
		return USELESS;
	if (records->piece_total != 0 && fetcher->config.record_max_bytes == 0)
		return take_gap(fetcher, records->offset + records->count, records->time_ns);
	if (records->piece_total != 0)
		return take_piece(fetcher, records);
	deliver(fetcher, records->offset, records->count, records, records->bulk);
	return TAKEN;
}

static bool is_before(const struct wire_records *a, const struct wire_records *b)
{
	return a->offset != b->offset ? a->offset < b->offset : a->piece_offset < b->piece_offset;
}

/** Returns false if the slice is known already, or if there is no room. */
static bool keep(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	struct dp_reorder_buffer *early = &fetcher->early;
	struct wire_records *slices = early->slices;
	uint32_t at = early->end;

	QR_ASSERT(early->first <= early->end);
	QR_ASSERT(early->end <= early->max);
	QR_ASSERT(early->used_bytes <= fetcher->config.reorder_bytes);
	if (early->end == early->max ||
	    records->bulk.size_bytes > fetcher->config.reorder_bytes - early->used_bytes)
		return false;
	while (at > early->first && is_before(records, &slices[at - 1]))
		at--;
	if (at > early->first && !is_before(&slices[at - 1], records))
		return false;
	memmove(&slices[at + 1], &slices[at], (early->end++ - at) * sizeof(*slices));
	slices[at] = *records;
	slices[at].bulk.data = memcpy(early->data + early->used_bytes, records->bulk.data,
				      records->bulk.size_bytes);
	early->used_bytes += (uint32_t)records->bulk.size_bytes;
	return true;
}

/** After something was delivered, kept slices may follow, or have become useless. */
static void take_early(struct dp_fetcher *fetcher)
{
	struct dp_reorder_buffer *early = &fetcher->early;

	while (early->first < early->end && !fetcher->done &&
	       take_one(fetcher, &early->slices[early->first]) != TOO_EARLY)
		early->first++;
	if (early->first == early->end)
		early->first = early->end = early->used_bytes = 0;
}

bool dp_fetcher_take(struct dp_fetcher *fetcher, const struct wire_records *records)
{
	enum verdict verdict = take_one(fetcher, records);

	if (verdict == TAKEN)
		take_early(fetcher);
	return verdict == TOO_EARLY && keep(fetcher, records);
}

uint64_t dp_fetcher_lacking_bytes(const struct dp_fetcher *fetcher)
{
	const struct dp_reorder_buffer *early = &fetcher->early;
	qr_offset offset = fetcher->next;
	uint32_t piece_offset = fetcher->piece_filled;
	qr_offset until = offset;
	uint32_t piece_until = 0;
	uint64_t records = 0;
	uint64_t bytes = 0;

	for (uint32_t i = early->first; i < early->end; i++) {
		const struct wire_records *slice = &early->slices[i];
		uint32_t size_bytes = (uint32_t)slice->bulk.size_bytes;
		bool ends_record = slice->piece_offset + size_bytes >= slice->piece_total;

		if (slice->offset > offset || slice->piece_offset > piece_offset) {
			until = slice->offset;
			piece_until = slice->piece_offset;
		}
		offset = slice->offset + (ends_record ? slice->count : 0);
		piece_offset = ends_record ? 0 : slice->piece_offset + size_bytes;
		records += slice->count;
		bytes += slice->piece_total != 0 ? slice->piece_total : size_bytes;
	}
	if (records == 0 || until - fetcher->next > UINT32_MAX)
		return 0;
	bytes = (until - fetcher->next) * (bytes / records);
	bytes += bytes / 8 + piece_until; /* records differ in size */
	return bytes - qr_earlier(bytes, fetcher->piece_filled);
}
