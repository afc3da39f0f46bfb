/* The table of a volume; see volume.h. Owns nothing. */
#include "control/recovery/archive/volume.h"

#include "consensus/base/assert.h"
#include "storage/format/recall.h"

#define ROW_BYTES 24

void archive_volume_seal(struct archive_stream *stream, struct qr_span entries,
			 struct archive_buffer *out)
{
	uint8_t table[1 + ARCHIVE_PARTS_MAX * ROW_BYTES] = {0};
	struct qr_writer rows = qr_writer_over(table + 1, sizeof(table) - 1);
	struct archive_buffer sealed_table = {0};
	const size_t start_bytes = out->size_bytes;

	/* The table has the stored sizes, so it is sealed last. */
	for (stream->section = 1; entries.size_bytes != 0; table[0]++) {
		struct qr_span part = {entries.data, 0};
		struct store_entry entry, last = {0};

		for (struct qr_span rest = entries; store_next_unpadded(&rest, &entry) != NULL;
		     entries = rest) {
			if (part.size_bytes != 0 && table[0] + 1 < ARCHIVE_PARTS_MAX &&
			    part.size_bytes + store_entry_bytes(&entry) > ARCHIVE_SECTION_BYTES)
				break;
			part.size_bytes += store_entry_bytes(&entry);
			last = entry;
		}
		QR_ASSERT(part.size_bytes != 0);
		qr_write_u32(&rows, (uint32_t)stream->section);
		archive_seal(stream, part, entries.size_bytes == 0, out);
		qr_write_u32(&rows, (uint32_t)(out->size_bytes - start_bytes));
		qr_write_u64(&rows, last.index);
		qr_write_u64(&rows, last.first_offset + last.record_count);
	}
	stream->section = 0;
	stream->has_ended = false;
	archive_seal(stream, (struct qr_span){table, 1 + qr_writer_size(&rows)}, false,
		     &sealed_table);
	(void)archive_buffer_reserve(out, sealed_table.size_bytes);
	memmove(out->data + start_bytes + sealed_table.size_bytes, out->data + start_bytes,
		out->size_bytes - start_bytes);
	memcpy(out->data + start_bytes, sealed_table.data, sealed_table.size_bytes);
	out->size_bytes += sealed_table.size_bytes;
	archive_buffer_fini(&sealed_table);
	stream->has_ended = true;
}

enum qr_error archive_volume_strip(struct archive_buffer *plain)
{
	size_t table_bytes = plain->size_bytes != 0 ? 1 + (size_t)plain->data[0] * ROW_BYTES : 1;

	if (table_bytes > plain->size_bytes)
		return QR_CHECKSUM;
	plain->size_bytes -= table_bytes;
	memmove(plain->data, plain->data + table_bytes, plain->size_bytes);
	return QR_OK;
}

enum qr_error archive_volume_unseal_table(struct archive_stream *stream,
					  struct archive_buffer *sealed,
					  struct archive_table *table)
{
	size_t parts_at = ARCHIVE_HEADER_BYTES;
	struct archive_buffer plain = {0};
	enum qr_error error = archive_unseal_next(stream, sealed, &parts_at, &plain);
	struct qr_reader rows = qr_reader_over(archive_buffer_reserve(&plain, 1) - plain.size_bytes,
					       plain.size_bytes);
	uint32_t count = qr_read_u8(&rows);
	uint32_t at_bytes = 0;

	for (table->count = 0; table->count < qr_earlier(count, ARCHIVE_PARTS_MAX);
	     table->count++) {
		struct archive_part *part = &table->parts[table->count];
		uint32_t end_bytes;

		memcpy(part->header, sealed->data, sizeof(part->header));
		part->section = qr_read_u32(&rows);
		end_bytes = qr_read_u32(&rows);
		part->last = qr_read_u64(&rows);
		part->end = qr_read_u64(&rows);
		part->range = (struct archive_range){parts_at + at_bytes, end_bytes - at_bytes};
		if (rows.failed || end_bytes <= at_bytes || end_bytes > ARCHIVE_OBJECT_MAX_BYTES)
			break;
		at_bytes = end_bytes;
	}
	archive_buffer_fini(&plain);
	return count != 0 && table->count == count ? error : QR_CHECKSUM;
}
