/* Names, seals and lists the objects of a timeline; see timeline.h. Owns no state. */
#include "control/recovery/archive/timeline.h"

#include "control/recovery/archive/sealed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LINKS_MAX 64 /* in a row */
#define DIGITS 16
#define NUMBER "%016" PRIx64

int archive_print_path(const struct archive_timeline *timeline, uint64_t owner,
		       char room[ARCHIVE_NAME_BYTES])
{
	int used = snprintf(room, ARCHIVE_NAME_BYTES, "%.128s", timeline->path);

	if (owner != 0 && used >= DIGITS)
		(void)snprintf(room + used - DIGITS, DIGITS + 1, NUMBER, owner);
	return used;
}

static bool has_offsets(const struct archive_object *object)
{
	return object->folder == ARCHIVE_LOGS || object->folder == ARCHIVE_LOSSES;
}

static size_t print_folder(const struct archive_timeline *timeline,
			   const struct archive_object *object, char room[ARCHIVE_NAME_BYTES])
{
	static const char *const folders[] = {"logs", "bundles", "reports", "points", "losses"};
	int used = archive_print_path(timeline, object->owner, room);

	used += snprintf(room + used, DIGITS, "/%s/", folders[object->folder]);
	if (object->folder == ARCHIVE_LOGS)
		used += snprintf(room + used, DIGITS, "%08x/", object->group);
	return (size_t)used;
}

const char *archive_name(const struct archive_timeline *timeline,
			 const struct archive_object *object, char room[ARCHIVE_NAME_BYTES])
{
	size_t used = print_folder(timeline, object, room);

	used += (size_t)snprintf(room + used, ARCHIVE_NAME_BYTES - used,
				 NUMBER "-" NUMBER "-" NUMBER, object->rank, object->detail,
				 object->digest);
	if (has_offsets(object)) {
		(void)snprintf(room + used, ARCHIVE_NAME_BYTES - used, "-" NUMBER "-" NUMBER,
			       object->first, object->end);
	}
	return room;
}

enum qr_error archive_put(const struct archive_timeline *timeline, struct archive_object *object,
			  struct qr_span plain, struct store_problem *ret_problem)
{
	struct archive_buffer sealed = {0};
	struct archive_stream stream;
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error;

	archive_seal_begin(&stream, &timeline->ring->keys[0], archive_name(timeline, object, name),
			   &sealed);
	if (archive_is_volume(object)) {
		archive_volume_seal(&stream, plain, &sealed);
	} else {
		archive_seal(&stream, plain, true, &sealed);
	}
	error = archive_bucket_put(timeline->bucket, name, archive_buffer_span(&sealed),
				   ret_problem);
	object->size_bytes = sealed.size_bytes;
	archive_buffer_fini(&sealed);
	return error;
}

/** Put an error of unsealing into words. */
static enum qr_error explain(const struct archive_timeline *timeline, const char *name,
			     const struct archive_stream *stream, enum qr_error error,
			     struct store_problem *ret_problem)
{
	if (error == QR_DENIED) {
		return store_problem_set(ret_problem, QR_FOREIGN,
					 "wrong archive key %08x: key %08x has sealed %s",
					 timeline->ring->keys[0].id, stream->key, name);
	}
	if (error == QR_OK)
		return QR_OK;
	return store_problem_set(ret_problem, error, "%s is damaged%s", name,
				 error == QR_VERSION ? ", or needs a newer release" : "");
}

enum qr_error archive_get(const struct archive_timeline *timeline,
			  const struct archive_object *object, struct archive_buffer *plain,
			  struct store_problem *ret_problem)
{
	struct archive_buffer sealed = {0};
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error = archive_bucket_get(
		timeline->bucket, archive_name(timeline, object, name), &sealed, ret_problem);

	plain->size_bytes = 0;
	if (error == QR_OK) {
		struct archive_stream stream = {0};

		error = archive_unseal_all(&stream, timeline->ring, name, &sealed, plain);
		if (error == QR_OK && archive_is_volume(object))
			error = archive_volume_strip(plain);
		error = explain(timeline, name, &stream, error, ret_problem);
	}
	archive_buffer_fini(&sealed);
	return error;
}

enum qr_error archive_get_table(const struct archive_timeline *timeline,
				const struct archive_object *volume, struct archive_table *table,
				struct store_problem *ret_problem)
{
	struct archive_stream stream = {0};
	struct archive_buffer sealed = {0};
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error = archive_bucket_get_range(
		timeline->bucket, archive_name(timeline, volume, name),
		(struct archive_range){0, ARCHIVE_TABLE_BYTES}, &sealed, ret_problem);

	if (error == QR_OK) {
		error = sealed.size_bytes < ARCHIVE_HEADER_BYTES
				? QR_CHECKSUM
				: archive_unseal_begin(&stream, timeline->ring, name, sealed.data);
		if (error == QR_OK)
			error = archive_volume_unseal_table(&stream, &sealed, table);
		error = explain(timeline, name, &stream, error, ret_problem);
	}
	archive_buffer_fini(&sealed);
	return error;
}

enum qr_error archive_get_part(const struct archive_timeline *timeline,
			       const struct archive_object *volume, const struct archive_part *part,
			       struct archive_buffer *plain, struct store_problem *ret_problem)
{
	struct archive_stream stream = {0};
	struct archive_buffer sealed = {0};
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error =
		archive_bucket_get_range(timeline->bucket, archive_name(timeline, volume, name),
					 part->range, &sealed, ret_problem);

	plain->size_bytes = 0;
	if (error == QR_OK) {
		error = archive_unseal_begin(&stream, timeline->ring, name, part->header);
		stream.section = part->section;
		for (size_t at_bytes = 0; error == QR_OK && at_bytes < part->range.size_bytes;)
			error = archive_unseal_next(&stream, &sealed, &at_bytes, plain);
		error = explain(timeline, name, &stream, error, ret_problem);
	}
	archive_buffer_fini(&sealed);
	return error;
}

enum qr_error archive_get_point(const struct archive_timeline *timeline,
				const struct archive_object *object, struct archive_point *point,
				struct store_problem *ret_problem)
{
	struct archive_buffer plain = {0};
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error = archive_get(timeline, object, &plain, ret_problem);

	if (error == QR_OK && archive_point_decode(archive_buffer_span(&plain), point) != QR_OK) {
		error = store_problem_set(ret_problem, QR_MALFORMED, "%s is malformed",
					  archive_name(timeline, object, name));
	}
	archive_buffer_fini(&plain);
	return error;
}

/* ---- listing ---- */

static bool read_number(const char **text, char separator, uint64_t *ret_number)
{
	if (strspn(*text, "0123456789abcdef") != DIGITS || (*text)[DIGITS] != separator)
		return false;
	*ret_number = strtoull(*text, NULL, 16);
	*text += DIGITS + 1;
	return true;
}

static bool add_to_page(void *context, const char *name, uint64_t size_bytes)
{
	struct archive_walk *walk = context;
	struct archive_object object = walk->from;

	(void)snprintf(walk->after, sizeof(walk->after), "%s", name);
	object.size_bytes = size_bytes;
	if (read_number(&name, '-', &object.rank) && read_number(&name, '-', &object.detail) &&
	    (!has_offsets(&object) ? read_number(&name, '\0', &object.digest)
				   : read_number(&name, '-', &object.digest) &&
					     read_number(&name, '-', &object.first) &&
					     read_number(&name, '\0', &object.end)))
		walk->page[walk->count++] = object;
	return ++walk->visited < ARCHIVE_PAGE_OBJECTS;
}

enum qr_error archive_walk_next(struct archive_walk *walk, struct archive_object *ret_object,
				struct store_problem *ret_problem)
{
	char folder[ARCHIVE_NAME_BYTES];
	char after[ARCHIVE_NAME_BYTES];
	const struct archive_listing listing = {
		folder, after, walk->page_objects != 0 ? walk->page_objects : ARCHIVE_PAGE_OBJECTS,
		add_to_page, walk};

	if (walk->after[0] == '\0')
		(void)snprintf(walk->after, sizeof(walk->after), NUMBER, walk->from.rank);
	while (walk->next == walk->count) {
		enum qr_error error;

		if (walk->has_ended)
			return QR_NOT_FOUND;
		(void)print_folder(walk->timeline, &walk->from, folder);
		memcpy(after, walk->after, sizeof(after));
		walk->visited = walk->count = walk->next = 0;
		error = archive_bucket_list(walk->timeline->bucket, &listing, ret_problem);
		if (error != QR_OK)
			return error;
		walk->has_ended = walk->visited < listing.limit;
	}
	*ret_object = walk->page[walk->next++];
	return QR_OK;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most LINKS_MAX deep */
static enum qr_error list_linked(struct archive_walk *walk, uint32_t depth, size_t limit,
				 struct archive_buffer *objects, struct store_problem *problem)
{
	struct archive_buffer memory = {0};
	bool is_covered = false; /* an object has reached the end of the link */
	struct archive_object object;
	enum qr_error error = QR_OK;

	while (error == QR_OK && objects->size_bytes / sizeof(object) < limit) {
		struct archive_walk *linked;

		error = archive_walk_next(walk, &object, problem);
		if (error == QR_NOT_FOUND ||
		    (error == QR_OK && is_covered && object.detail >= object.valid_last)) {
			error = QR_OK;
			break;
		}
		if (error != QR_OK || object.detail >= object.valid_last)
			continue;
		is_covered |= object.rank >= object.valid_last;
		object.valid_last = qr_earlier(object.valid_last, object.rank);
		object.valid_end = qr_earlier(object.valid_end, object.end);
		if (object.first != ARCHIVE_LINK || depth == LINKS_MAX) {
			archive_buffer_add(objects, &object,
					   object.first != ARCHIVE_LINK ? sizeof(object) : 0);
			continue;
		}
		error = archive_get(walk->timeline, &object, &memory,
				    problem); /* that proves its name */
		memory.size_bytes = 0;
		linked = memset(archive_buffer_reserve(&memory, sizeof(*linked)), 0,
				sizeof(*linked));
		object.owner = object.digest;
		object.rank = walk->from.rank;
		linked->timeline = walk->timeline;
		linked->from = object;
		linked->page_objects = walk->page_objects;
		if (error == QR_OK)
			error = list_linked(linked, depth + 1, limit, objects, problem);
	}
	archive_buffer_fini(&memory);
	return error;
}

enum qr_error archive_list(const struct archive_timeline *timeline, struct archive_object from,
			   size_t limit, struct archive_buffer *objects,
			   struct store_problem *ret_problem)
{
	struct archive_walk walk = {
		timeline, from, .page_objects = (uint32_t)qr_earlier(limit, ARCHIVE_PAGE_OBJECTS)};

	walk.from.valid_last = walk.from.valid_end = UINT64_MAX;
	return list_linked(&walk, 0, limit, objects, ret_problem);
}

enum qr_error archive_list_logs(const struct archive_timeline *timeline, uint64_t owner,
				bool (*visit)(void *, const char *, uint64_t), void *context,
				struct store_problem *ret_problem)
{
	char logs[ARCHIVE_NAME_BYTES];
	const struct archive_listing listing = {logs, .visit = visit, .context = context};

	(void)snprintf(logs + archive_print_path(timeline, owner, logs), DIGITS, "/logs/");
	return archive_bucket_list(timeline->bucket, &listing, ret_problem);
}

struct siblings {
	const char *own_id;
	struct archive_buffer *ids;
};

static bool add_sibling(void *context, const char *name, uint64_t size_bytes)
{
	const struct siblings *siblings = context;
	uint64_t id;

	(void)size_bytes;
	if (strncmp(name, siblings->own_id, DIGITS) != 0 && read_number(&name, '/', &id) && id != 0)
		archive_buffer_add(siblings->ids, &id, sizeof(id));
	return true;
}

enum qr_error archive_list_siblings(const struct archive_timeline *timeline,
				    struct archive_buffer *ids, struct store_problem *ret_problem)
{
	const char *slash = strrchr(timeline->path, '/');
	struct siblings siblings = {slash != NULL ? slash + 1 : timeline->path, ids};
	char cluster[ARCHIVE_NAME_BYTES];
	const struct archive_listing listing = {cluster, .visit = add_sibling,
						.context = &siblings};

	(void)snprintf(cluster, sizeof(cluster), "%.*s", (int)(siblings.own_id - timeline->path),
		       timeline->path);
	return archive_bucket_list(timeline->bucket, &listing, ret_problem);
}
