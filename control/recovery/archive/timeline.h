/*
 * The sealed objects of one timeline: one history of one cluster (docs/formats/archive.md).
 * Any thread. Every call may fail as the bucket's do.
 */
#ifndef CTL_RECOVERY_ARCHIVE_TIMELINE_H
#define CTL_RECOVERY_ARCHIVE_TIMELINE_H

#include "consensus/seal/keyring.h"
#include "control/recovery/archive/point.h"
#include "control/recovery/archive/volume.h"
#include "control/recovery/bucket/bucket.h"

struct archive_timeline {
	struct archive_bucket *bucket;
	const char *path;		 /* "CLUSTER/TIMELINE", of at most 128 bytes */
	const struct seal_keyring *ring; /* the first key seals */
};

enum archive_folder {
	ARCHIVE_LOGS, /* rank: the last index; detail: the index before; digest: the last chain */
	ARCHIVE_BUNDLES, /* rank: the time; detail: the node; digest: its previous bundle's time */
	ARCHIVE_REPORTS, /* rank: the node; detail: ~time; digest: its last bundle's time */
	ARCHIVE_POINTS,	 /* rank: ~listed_ns, so the newest is first; detail: archive_point_time */
	ARCHIVE_LOSSES,	 /* see losses.h */
};

/** An object's name. A folder lists its objects by rank, and then by detail. */
struct archive_object {
	enum archive_folder folder;
	qr_group group; /* in ARCHIVE_LOGS */
	uint64_t rank;
	uint64_t detail;
	uint64_t digest;
	qr_offset first; /* in ARCHIVE_LOGS: of its records, or ARCHIVE_LINK */
	qr_offset end;
	uint64_t size_bytes; /* as stored; only a listing sets it */

	/* Set by archive_list: */
	uint64_t owner;	     /* the id of the timeline that has the object; 0: this one */
	qr_index valid_last; /* later entries may belong to another history */
	qr_offset valid_end;
};

/*
 * A link is named like a volume of all entries up to its rank. Its digest is their timeline's id.
 */
#define ARCHIVE_LINK UINT64_MAX

/** The rank of a retired timeline's tombstone, which is listed before all points. */
#define ARCHIVE_TOMBSTONE 0

/** A snapshot is named like a volume without entries. */
static inline bool archive_is_snapshot(const struct archive_object *object)
{
	return object->folder == ARCHIVE_LOGS && object->rank == object->detail;
}

static inline bool archive_is_volume(const struct archive_object *object)
{
	return object->folder == ARCHIVE_LOGS && object->rank != object->detail &&
	       object->first != ARCHIVE_LINK;
}

/** Write the path of the timeline `owner`, where 0 means this one. Returns the length. */
int archive_print_path(const struct archive_timeline *timeline, uint64_t owner,
		       char room[ARCHIVE_NAME_BYTES]);
/** Returns `room`. */
const char *archive_name(const struct archive_timeline *timeline,
			 const struct archive_object *object, char room[ARCHIVE_NAME_BYTES]);
/** Seal and upload. @param object  gets its stored size. */
QR_MUST_USE enum qr_error archive_put(const struct archive_timeline *timeline,
				      struct archive_object *object, struct qr_span plain,
				      struct store_problem *ret_problem);
/**
 * Replace the content of `plain` by the object's.
 * Errors: QR_NOT_FOUND; QR_CHECKSUM; QR_VERSION; QR_FOREIGN  another key has sealed it.
 */
QR_MUST_USE enum qr_error archive_get(const struct archive_timeline *timeline,
				      const struct archive_object *object,
				      struct archive_buffer *plain,
				      struct store_problem *ret_problem);
/** The same for a point or a report. */
QR_MUST_USE enum qr_error archive_get_point(const struct archive_timeline *timeline,
					    const struct archive_object *object,
					    struct archive_point *point,
					    struct store_problem *ret_problem);

/** Replace the content of `table` by the volume's; see volume.h. Errors: as archive_get. */
QR_MUST_USE enum qr_error archive_get_table(const struct archive_timeline *timeline,
					    const struct archive_object *volume,
					    struct archive_table *table,
					    struct store_problem *ret_problem);
/** Likewise the entries of one part. */
QR_MUST_USE enum qr_error archive_get_part(const struct archive_timeline *timeline,
					   const struct archive_object *volume,
					   const struct archive_part *part,
					   struct archive_buffer *plain,
					   struct store_problem *ret_problem);

#define ARCHIVE_PAGE_OBJECTS 1000

/** Walks through a folder, a page at a time. The caller zeroes this, and sets the first fields. */
struct archive_walk {
	const struct archive_timeline *timeline;
	struct archive_object from; /* the folder, the group, and the lowest rank */
	uint32_t page_objects;	    /* 0: ARCHIVE_PAGE_OBJECTS */

	char after[ARCHIVE_NAME_BYTES];
	uint32_t visited; /* names of this page, including foreign ones */
	uint32_t count;
	uint32_t next;
	bool has_ended;
	struct archive_object page[ARCHIVE_PAGE_OBJECTS];
};

/** The next object. Skips foreign names. Errors: QR_NOT_FOUND  at the end. */
QR_MUST_USE enum qr_error archive_walk_next(struct archive_walk *walk,
					    struct archive_object *ret_object,
					    struct store_problem *ret_problem);
/**
 * Add a folder's objects from the rank of `from` on to `objects`, until that has `limit` of them.
 * The objects that a link stands for take its place.
 */
QR_MUST_USE enum qr_error archive_list(const struct archive_timeline *timeline,
				       struct archive_object from, size_t limit,
				       struct archive_buffer *objects,
				       struct store_problem *ret_problem);
/** Visit the partitions' folders of the timeline `owner`, as a listing does. */
QR_MUST_USE enum qr_error archive_list_logs(const struct archive_timeline *timeline, uint64_t owner,
					    bool (*visit)(void *, const char *, uint64_t),
					    void *context, struct store_problem *ret_problem);
/** Add the ids of the other timelines in the cluster's folder to `ids`, an array of uint64_t. */
QR_MUST_USE enum qr_error archive_list_siblings(const struct archive_timeline *timeline,
						struct archive_buffer *ids,
						struct store_problem *ret_problem);

#endif
