/*
 * A point says how far the archive holds each partition. A node's report has the same form, and a
 * new point is the previous one merged with all reports (docs/formats/archive.md).
 */
#ifndef CTL_RECOVERY_ARCHIVE_POINT_H
#define CTL_RECOVERY_ARCHIVE_POINT_H

#include "consensus/base/cursor.h"
#include "control/recovery/bucket/buffer.h"
#include "storage/format/slot.h"

/** Where a restored log can begin. */
struct archive_base {
	qr_index index;		  /* of an archived snapshot; 0: the log is whole */
	struct store_start start; /* of the log for its readers; not before that snapshot */
	uint64_t time_ns;	  /* the log had this start by then */
};

struct archive_row {
	qr_group group;
	uint32_t partition;
	char name[QR_NAME_MAX + 1];

	/* From the uploader's slot; all zeros while `end` is empty. */
	struct store_geometry geometry;
	struct qr_configuration configuration; /* without its rules */
	qr_term term;
	uint32_t format;

	/*
	 * Volumes hold the entries after `base` up to `volumes`, and bundles the rest up to `end`.
	 */
	struct archive_base base;
	struct store_prefix volumes;
	struct store_prefix end;
	qr_offset kept;	       /* the first record for readers; it may lie before the base */
	qr_offset oldest_kept; /* with a link: the window needs no earlier record */
	qr_offset linked;    /* the records before this one are in another timeline; 0: none are */
	uint64_t bundled_ns; /* no older bundle is needed; 0: none is */
	uint64_t confirmed_ns; /* `end` includes all that was committed before this time */
	uint64_t tried_ns;     /* when a node last served the partition without a failure */

	/* Only the writer of points changes these. */
	uint64_t deleted_ns;  /* when the partition was first missing; 0: it exists */
	qr_index swept;	      /* the objects before this snapshot are deleted, */
	qr_offset swept_kept; /* or only those that this value of `kept` does not need */
};

static inline bool archive_row_needs_link(const struct archive_row *row)
{
	return row->oldest_kept < row->linked;
}

/** Zeroed memory is an empty point. */
struct archive_point {
	uint64_t cluster;
	uint64_t listed_ns;	    /* the rows include all partitions of this time */
	uint64_t bundle_ns;	    /* of the newest bundle */
	uint64_t oldest_ns;	    /* earlier times have left the restore window */
	uint64_t silent;	    /* a silent timeline whose pins hold back deletions, or 0 */
	struct archive_buffer rows; /* of struct archive_row, ascending by group */
	size_t layout_bytes; /* the decoded bytes end with a backup's layout item; 0: with a row */
};

static inline uint32_t archive_point_count(const struct archive_point *point)
{
	return (uint32_t)(point->rows.size_bytes / sizeof(struct archive_row));
}

static inline struct archive_row *archive_point_rows(const struct archive_point *point)
{
	return (void *)point->rows.data;
}

/** Returns NULL if the point lacks the group. */
struct archive_row *archive_point_find(const struct archive_point *point, qr_group group);
/** Find the row, or insert an empty one. Pointers to other rows become invalid. */
struct archive_row *archive_point_add(struct archive_point *point, qr_group group);
/** The newest time that the point can restore: the earliest confirmation. 0: there is none yet. */
uint64_t archive_point_time(const struct archive_point *point);
/** Add what the report knows of the point's own groups. */
void archive_point_merge(struct archive_point *point, const struct archive_point *report);

/** Writes no layout. */
void archive_point_encode(const struct archive_point *point, struct archive_buffer *out);
/** Append a backup's layout item, unless that is empty. Releases up to 0.5.0 refuse the result. */
void archive_point_add_layout(struct qr_span layout, struct archive_buffer *encoded);
/** Replace the point's content. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error archive_point_decode(struct qr_span bytes, struct archive_point *point);

#endif
