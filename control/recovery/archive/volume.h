/*
 * A volume is a sealed stream whose first section is a table of its *parts*. A part is about one
 * section of whole entries, so a reader needs two ranges of the object to get any entry.
 */
#ifndef CTL_RECOVERY_ARCHIVE_VOLUME_H
#define CTL_RECOVERY_ARCHIVE_VOLUME_H

#include "control/recovery/archive/sealed.h"
#include "control/recovery/bucket/bucket.h"

#define ARCHIVE_PARTS_MAX 64
#define ARCHIVE_TABLE_BYTES 4096 /* the stream's header and the table end before this */

struct archive_part {
	uint8_t header[ARCHIVE_HEADER_BYTES]; /* of the stream */
	struct archive_range range;
	uint64_t section; /* its first */
	qr_index last;
	qr_offset end;
};

struct archive_table {
	uint32_t count;
	struct archive_part parts[ARCHIVE_PARTS_MAX];
};

/** The part with this entry, or else the last one. */
static inline const struct archive_part *archive_table_find(const struct archive_table *table,
							    qr_index index)
{
	uint32_t p = 0;

	while (p + 1 < table->count && table->parts[p].last < index)
		p++;
	return &table->parts[p];
}

/** Add all sections to a stream that has just begun. @param entries  whole, and without padding. */
void archive_volume_seal(struct archive_stream *stream, struct qr_span entries,
			 struct archive_buffer *out);
/** Remove the table from the plain bytes of a whole volume. Errors: QR_CHECKSUM. */
QR_MUST_USE enum qr_error archive_volume_strip(struct archive_buffer *plain);
/** @param sealed  the start of the object, whose header `stream` has. Errors: QR_CHECKSUM. */
QR_MUST_USE enum qr_error archive_volume_unseal_table(struct archive_stream *stream,
						      struct archive_buffer *sealed,
						      struct archive_table *table);

#endif
