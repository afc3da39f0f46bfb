/*
 * Points and reports; see point.h. A row claims only objects that are durable. Committed entries
 * are the same on all replicas, so the claims of different nodes add up, whoever led the partition.
 */
#include "control/recovery/archive/point.h"

#include "consensus/base/search.h"
#include "storage/format/backup.h"

#define LAYOUT_MARK "\xff\xff\xff\xff" /* in the place of a row's group, which is always lower */
#define MARK_BYTES 4

/* clang-format off */
#define POINT_FIELDS(X) \
	X(64, cluster) X(64, listed_ns) X(64, bundle_ns) X(64, oldest_ns) X(64, silent)
#define ROW_FIELDS(X) \
	X(32, group) X(32, partition) X(32, geometry.segment_blocks) X(32, geometry.stride_blocks) \
	X(64, configuration.voters) X(64, configuration.voters_outgoing) \
	X(64, configuration.learners) X(64, term) X(32, format) \
	X(64, base.index) X(64, base.start.segment) X(64, base.start.before) \
	X(64, base.start.offset) X(64, base.time_ns) \
	X(64, volumes.index) X(64, volumes.term) X(64, volumes.block) X(64, volumes.offset) \
	X(64, volumes.chain) \
	X(64, end.index) X(64, end.term) X(64, end.block) X(64, end.offset) X(64, end.chain) \
	X(64, bundled_ns) X(64, confirmed_ns) X(64, tried_ns) X(64, deleted_ns) X(64, swept) \
	X(64, swept_kept) X(64, kept) X(64, oldest_kept) X(64, linked)
/* clang-format on */
#define WRITE_POINT(bits, field) qr_write_u##bits(&writer, point->field);
#define WRITE_ROW(bits, field) qr_write_u##bits(&writer, row->field);
#define READ_POINT(bits, field) point->field = qr_read_u##bits(&reader);
#define READ_ROW(bits, field) row.field = qr_read_u##bits(&reader);

static uint32_t position_of(const struct archive_point *point, qr_group group)
{
	return QR_BISECT(r, archive_point_count(point), archive_point_rows(point)[r].group < group);
}

struct archive_row *archive_point_find(const struct archive_point *point, qr_group group)
{
	struct archive_row *rows = archive_point_rows(point);
	uint32_t at = position_of(point, group);

	return at < archive_point_count(point) && rows[at].group == group ? &rows[at] : NULL;
}

struct archive_row *archive_point_add(struct archive_point *point, qr_group group)
{
	struct archive_row *row = archive_point_find(point, group);
	uint32_t at = position_of(point, group);

	if (row != NULL)
		return row;
	(void)archive_buffer_reserve(&point->rows, sizeof(*row));
	row = archive_point_rows(point) + at;
	memmove(row + 1, row, (archive_point_count(point) - at) * sizeof(*row));
	point->rows.size_bytes += sizeof(*row);
	*row = (struct archive_row){.group = group};
	return row;
}

uint64_t archive_point_time(const struct archive_point *point)
{
	uint64_t time_ns = point->listed_ns;

	for (uint32_t r = 0; r < archive_point_count(point); r++) {
		const struct archive_row *row = &archive_point_rows(point)[r];

		if (row->deleted_ns == 0)
			time_ns = qr_earlier(time_ns, row->confirmed_ns);
	}
	return time_ns;
}

/** True if no log can have both prefixes, because it went back between them. */
static bool have_diverged(const struct store_prefix *a, const struct store_prefix *b)
{
	if (a->index == b->index)
		return a->chain != b->chain;
	return a->index < b->index ? a->term > b->term : b->term > a->term;
}

static void merge_row(struct archive_row *row, const struct archive_row *other)
{
	if (other->end.index > row->end.index) {
		row->geometry = other->geometry;
		row->configuration = other->configuration;
		row->end = other->end;
		row->bundled_ns = other->bundled_ns;
	}
	if (other->volumes.index > row->volumes.index)
		row->volumes = other->volumes;
	if (other->base.index > row->base.index)
		row->base = other->base;
	if (row->volumes.index == row->end.index)
		row->bundled_ns = 0;
	row->kept = qr_later(row->kept, other->kept);
	row->oldest_kept = qr_later(row->oldest_kept, other->oldest_kept);
	row->linked = qr_later(row->linked, other->linked);
	row->term = qr_later(row->term, other->term);
	row->format = (uint32_t)qr_later(row->format, other->format);
	row->confirmed_ns = qr_later(row->confirmed_ns, other->confirmed_ns);
	row->tried_ns = qr_later(row->tried_ns, other->tried_ns);
}

void archive_point_merge(struct archive_point *point, const struct archive_point *report)
{
	point->bundle_ns = qr_later(point->bundle_ns, report->bundle_ns);
	for (uint32_t r = 0; r < archive_point_count(report); r++) {
		const struct archive_row *other = &archive_point_rows(report)[r];
		struct archive_row *row = archive_point_find(point, other->group);

		if (row != NULL && !have_diverged(&row->end, &other->end))
			merge_row(row, other);
	}
}

void archive_point_encode(const struct archive_point *point, struct archive_buffer *out)
{
	size_t room_bytes = sizeof(*point) + point->rows.size_bytes;
	struct qr_writer writer =
		qr_writer_over(archive_buffer_reserve(out, room_bytes), room_bytes);

	POINT_FIELDS(WRITE_POINT)
	for (uint32_t r = 0; r < archive_point_count(point); r++) {
		const struct archive_row *row = &archive_point_rows(point)[r];

		ROW_FIELDS(WRITE_ROW)
		qr_write_bytes(&writer, row->name, QR_NAME_MAX);
	}
	out->size_bytes += qr_writer_size(&writer);
}

void archive_point_add_layout(struct qr_span layout, struct archive_buffer *encoded)
{
	archive_buffer_add(encoded, LAYOUT_MARK, layout.size_bytes != 0 ? MARK_BYTES : 0);
	archive_buffer_add(encoded, layout.data, layout.size_bytes);
}

/** True if the rest of a point is the mark and one whole layout item. */
static bool is_layout(const uint8_t *rest, size_t size_bytes)
{
	struct store_backup_item item;

	return size_bytes >= MARK_BYTES + STORE_BACKUP_BLOCK_BYTES &&
	       memcmp(rest, LAYOUT_MARK, MARK_BYTES) == 0 &&
	       store_backup_decode(rest + MARK_BYTES, &item) == QR_OK &&
	       item.kind == STORE_BACKUP_LAYOUT &&
	       size_bytes == MARK_BYTES + (size_t)item.blocks * STORE_BACKUP_BLOCK_BYTES;
}

static bool is_sound(const struct archive_row *row)
{
	return row->base.index <= row->volumes.index && row->volumes.index <= row->end.index &&
	       (row->end.index == 0 || store_geometry_is_sound(&row->geometry));
}

enum qr_error archive_point_decode(struct qr_span bytes, struct archive_point *point)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	uint64_t next_group = 0;

	POINT_FIELDS(READ_POINT)
	point->rows.size_bytes = point->layout_bytes = 0;
	while (!reader.failed && qr_reader_left(&reader) != 0) {
		struct archive_row row = {0};
		const uint8_t *name;

		if (is_layout(reader.at, qr_reader_left(&reader))) {
			point->layout_bytes = qr_reader_left(&reader) - MARK_BYTES;
			break;
		}
		ROW_FIELDS(READ_ROW)
		name = qr_read_bytes(&reader, QR_NAME_MAX);
		if (reader.failed || row.group < next_group || !is_sound(&row))
			return QR_MALFORMED;
		memcpy(row.name, name, QR_NAME_MAX);
		archive_buffer_add(&point->rows, &row, sizeof(row));
		next_group = (uint64_t)row.group + 1;
	}
	return reader.failed ? QR_MALFORMED : QR_OK;
}
