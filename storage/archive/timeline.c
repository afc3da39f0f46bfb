/* Names, seals and lists the objects of a timeline; see timeline.h. Owns no state. */
#include "storage/archive/timeline.h"

#include "storage/archive/sealed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DIGITS 16
#define NUMBER "%016" PRIx64

static size_t print_folder(const struct archive_timeline *timeline,
			   const struct archive_object *object, char room[ARCHIVE_NAME_BYTES])
{
	static const char *const folders[] = {"logs", "bundles", "reports", "points"};
	int used = snprintf(room, ARCHIVE_NAME_BYTES, "%.128s/%s/", timeline->path,
			    folders[object->folder]);

	if (object->folder == ARCHIVE_LOGS)
		used += snprintf(room + used, DIGITS, "%08x/", object->group);
	return (size_t)used;
}

const char *archive_name(const struct archive_timeline *timeline,
			 const struct archive_object *object, char room[ARCHIVE_NAME_BYTES])
{
	size_t used = print_folder(timeline, object, room);

	(void)snprintf(room + used, ARCHIVE_NAME_BYTES - used, NUMBER "-" NUMBER "-" NUMBER,
		       object->rank, object->detail, object->digest);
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
	archive_seal(&stream, plain, true, &sealed);
	error = archive_bucket_put(timeline->bucket, name, archive_buffer_span(&sealed),
				   ret_problem);
	object->size_bytes = sealed.size_bytes;
	archive_buffer_fini(&sealed);
	return error;
}

static enum qr_error unseal(const struct archive_timeline *timeline, const char *name,
			    struct archive_buffer *sealed, struct archive_buffer *plain,
			    struct store_problem *ret_problem)
{
	struct archive_stream stream = {0};
	enum qr_error error = archive_unseal_all(&stream, timeline->ring, name, sealed, plain);

	if (error == QR_DENIED) {
		return store_problem_set(ret_problem, QR_FOREIGN,
					 "wrong archive key %08x: key %08x has sealed %s",
					 timeline->ring->keys[0].id, stream.key, name);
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
	if (error == QR_OK)
		error = unseal(timeline, name, &sealed, plain, ret_problem);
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

	if (error == QR_OK && archive_point_decode(archive_buffer_span(&plain), point) != QR_OK)
		error = store_problem_set(ret_problem, QR_MALFORMED, "%s is malformed",
					  archive_name(timeline, object, name));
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
	    read_number(&name, '\0', &object.digest))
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
