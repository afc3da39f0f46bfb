/* A faulty bucket in memory, streams without cryptography, and a writer without threads. */
#include "tests/unit/recovery/archive/world.h"

#include <stdlib.h>

#define VERSIONS_MAX 12u

/* ---- the bucket ---- */

static size_t position_of(const char *name)
{
	struct stored **objects = (void *)world.objects.data;
	size_t low = 0, high = world.objects.size_bytes / sizeof(struct stored *);

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (strcmp(objects[middle]->name, name) < 0) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

struct stored **bucket_find(const char *prefix, size_t *ret_count)
{
	char end[ARCHIVE_NAME_BYTES + 1];

	stpcpy(stpcpy(end, prefix), "~");
	*ret_count = position_of(end) - position_of(prefix);
	return (struct stored **)(void *)world.objects.data + position_of(prefix);
}

void bucket_remove(struct stored **object)
{
	archive_buffer_fini(&(*object)->bytes);
	free(*object);
	world.objects.size_bytes -= sizeof(struct stored *);
	memmove(object, object + 1,
		(size_t)(world.objects.data + world.objects.size_bytes - (uint8_t *)object));
}

/** Returns the request's result. A failed request may still have its effect. */
static enum qr_error request(struct archive_bucket *bucket, bool *ret_has_effect,
			     struct store_problem *problem)
{
	*ret_has_effect = ++bucket->requests < bucket->crash_at || bucket->crash_at == 0;
	if (*ret_has_effect && bucket->may_yield && one_in(12))
		world_interleave();
	if (*ret_has_effect && !one_in(bucket->failure_odds))
		return QR_OK;
	*ret_has_effect = *ret_has_effect && one_in(2);
	return store_problem_set(problem, QR_IO, "the bucket fails");
}

/** A round writes only to its timeline, and deletes elsewhere only from retired ones. */
static void check_access(const struct archive_bucket *bucket, const char *name, bool is_delete)
{
	const struct timeline *owner = &world.timelines[strtoull(name + 2, NULL, 16) - 1];

	world_trace("  %s %s\n", is_delete ? "delete" : "put", name);
	if (bucket->timeline != NULL && owner != bucket->timeline &&
	    !(is_delete && owner->is_retired))
		world_fail("%s changes %s", bucket->timeline->path, name);
}

uint64_t archive_bucket_requests(const struct archive_bucket *bucket)
{
	return bucket->requests;
}

enum qr_error archive_bucket_put(struct archive_bucket *bucket, const char *name,
				 struct qr_span bytes, struct store_problem *ret_problem)
{
	bool has_effect;
	enum qr_error error = request(bucket, &has_effect, ret_problem);
	struct stored **object;
	size_t count;

	if (!has_effect)
		return error;
	check_access(bucket, name, false);
	(void)archive_buffer_reserve(&world.objects, sizeof(struct stored *));
	object = bucket_find(name, &count);
	if (count == 0) {
		memmove(object + 1, object,
			(size_t)(world.objects.data + world.objects.size_bytes -
				 (uint8_t *)object));
		world.objects.size_bytes += sizeof(struct stored *);
		*object = calloc(1, sizeof(**object));
		(void)snprintf((*object)->name, sizeof((*object)->name), "%s", name);
	}
	tally.rewrites += (*object)->is_damaged;
	tally.losses += strstr(name, "/losses/") != NULL;
	tally.links += strstr(name, "-ffffffffffffffff-") != NULL && strstr(name, "/logs/") != NULL;
	if (strstr(name, "/points/0000000000000000-") != NULL)
		world.timelines[strtoull(name + 2, NULL, 16) - 1].is_retired = true;
	if (++(*object)->versions > VERSIONS_MAX)
		world_fail("%s is overwritten again and again", name);
	(*object)->is_damaged = false;
	(*object)->bytes.size_bytes = 0;
	archive_buffer_add(&(*object)->bytes, bytes.data, bytes.size_bytes);
	return error;
}

enum qr_error archive_bucket_get_range(struct archive_bucket *bucket, const char *name,
				       struct archive_range range, struct archive_buffer *bytes,
				       struct store_problem *ret_problem)
{
	enum qr_error error = request(bucket, &(bool){false}, ret_problem);
	size_t count;
	struct stored **object = bucket_find(name, &count);
	size_t left_bytes;

	bytes->size_bytes = 0;
	if (error != QR_OK || strcmp(name, TOOL_MARKER) == 0)
		return error;
	if (count == 0)
		return store_problem_set(ret_problem, QR_NOT_FOUND, "no object %s", name);
	left_bytes = (*object)->bytes.size_bytes - range.at_bytes;
	archive_buffer_add(bytes, (*object)->bytes.data + range.at_bytes,
			   range.size_bytes != 0 ? qr_earlier(range.size_bytes, left_bytes)
						 : left_bytes);
	if ((*object)->is_damaged)
		memset(bytes->data, 0xff, bytes->size_bytes);
	return QR_OK;
}

enum qr_error archive_bucket_get(struct archive_bucket *bucket, const char *name,
				 struct archive_buffer *bytes, struct store_problem *ret_problem)
{
	return archive_bucket_get_range(bucket, name, (struct archive_range){0}, bytes,
					ret_problem);
}

enum qr_error archive_bucket_delete(struct archive_bucket *bucket, const char *name,
				    struct store_problem *ret_problem)
{
	bool has_effect;
	enum qr_error error = request(bucket, &has_effect, ret_problem);
	size_t count;
	struct stored **object = bucket_find(name, &count);

	if (has_effect && count != 0) {
		check_access(bucket, name, true);
		tally.swept += bucket->timeline != NULL && strstr(name, "/logs/") != NULL;
		bucket_remove(object);
	}
	return error;
}

enum qr_error archive_bucket_list(struct archive_bucket *bucket,
				  const struct archive_listing *listing,
				  struct store_problem *ret_problem)
{
	enum qr_error error = request(bucket, &(bool){false}, ret_problem);
	size_t length = strlen(listing->folder);
	char after[ARCHIVE_NAME_BYTES];

	stpcpy(stpcpy(after, listing->folder), listing->after != NULL ? listing->after : "");
	for (uint32_t n = 0; error == QR_OK && (listing->limit == 0 || n < listing->limit); n++) {
		struct stored **next = (void *)world.objects.data;
		char name[ARCHIVE_NAME_BYTES];
		char *slash;

		stpcpy(after + strlen(after), "!"); /* sorts before every longer name */
		next += position_of(after);
		if ((uint8_t *)next == world.objects.data + world.objects.size_bytes ||
		    strncmp((*next)->name, listing->folder, length) != 0)
			break;
		stpcpy(name, (*next)->name + length);
		slash = strchr(name, '/');
		if (slash != NULL)
			slash[1] = '\0';
		stpcpy(stpcpy(after + length, name), slash != NULL ? "~" : "");
		if (!listing->visit(listing->context, name, (*next)->bytes.size_bytes))
			break;
	}
	return error;
}

enum qr_error archive_bucket_create(const char *url, const char *credentials,
				    struct archive_bucket **ret_bucket,
				    struct store_problem *ret_problem)
{
	static struct archive_bucket sound;

	(void)url, (void)credentials, (void)ret_problem;
	*ret_bucket = &sound;
	return QR_OK;
}

/* ---- streams: a header of zeros, and sections of a size and the plain bytes ---- */

void archive_seal_begin(struct archive_stream *ret_stream, const struct seal_key *key,
			const char *name, struct archive_buffer *out)
{
	(void)ret_stream, (void)key, (void)name;
	archive_buffer_add(out, (uint8_t[ARCHIVE_HEADER_BYTES]){0}, ARCHIVE_HEADER_BYTES);
}

void archive_seal(struct archive_stream *stream, struct qr_span plain, bool is_last,
		  struct archive_buffer *out)
{
	(void)stream, (void)is_last;
	archive_buffer_add(out, &plain.size_bytes, sizeof(plain.size_bytes));
	archive_buffer_add(out, plain.data, plain.size_bytes);
}

enum qr_error archive_unseal_begin(struct archive_stream *stream, const struct seal_keyring *ring,
				   const char *name, const uint8_t header[ARCHIVE_HEADER_BYTES])
{
	(void)stream, (void)ring, (void)name;
	return header[0] == 0 ? QR_OK : QR_CHECKSUM;
}

enum qr_error archive_unseal_next(struct archive_stream *stream, struct archive_buffer *sealed,
				  size_t *at_bytes, struct archive_buffer *out)
{
	size_t size_bytes;

	(void)stream;
	memcpy(&size_bytes, sealed->data + *at_bytes, sizeof(size_bytes));
	if (size_bytes > sealed->size_bytes)
		return QR_CHECKSUM;
	archive_buffer_add(out, sealed->data + *at_bytes + sizeof(size_bytes), size_bytes);
	*at_bytes += sizeof(size_bytes) + size_bytes;
	return QR_OK;
}

enum qr_error archive_unseal_all(struct archive_stream *stream, const struct seal_keyring *ring,
				 const char *name, struct archive_buffer *sealed,
				 struct archive_buffer *out)
{
	enum qr_error error = archive_unseal_begin(stream, ring, name, sealed->data);

	for (size_t at = ARCHIVE_HEADER_BYTES; error == QR_OK && at < sealed->size_bytes;)
		error = archive_unseal_next(stream, sealed, &at, out);
	return error;
}

/* ---- the writer: the writes that overlap take effect in any order ---- */

static void perform(struct tool_writer *writer, struct tool_write *write)
{
	const struct archive_timeline *timeline = writer->timeline;
	char name[ARCHIVE_NAME_BYTES];
	enum qr_error error;

	if (write->is_check) {
		error = archive_get(timeline, &write->object, &write->plain, &write->problem);
	} else if (write->plain.size_bytes != 0) {
		error = archive_put(timeline, &write->object, archive_buffer_span(&write->plain),
				    &write->problem);
	} else {
		error = archive_bucket_delete(timeline->bucket,
					      archive_name(timeline, &write->object, name),
					      &write->problem);
	}
	archive_buffer_fini(&write->plain);
	if (error != QR_OK && writer->error == QR_OK) {
		writer->error = error;
		writer->problem = write->problem;
		writer->failed = write->object;
	}
}

enum qr_error tool_writer_flush(struct tool_writer *writer)
{
	while (writer->next != 0) {
		struct tool_write *write = &writer->writes[below(writer->next)];

		perform(writer, write);
		*write = writer->writes[--writer->next];
	}
	return writer->error;
}

static void start(struct tool_writer *writer, struct tool_write write)
{
	if (writer->next == TOOL_WRITES_MAX)
		(void)!tool_writer_flush(writer);
	if (writer->error == QR_OK) {
		writer->writes[writer->next++] = write;
	} else {
		archive_buffer_fini(&write.plain);
	}
}

void tool_writer_put(struct tool_writer *writer, struct archive_object object,
		     struct archive_buffer *plain)
{
	start(writer, (struct tool_write){.object = object, .plain = *plain});
	*plain = (struct archive_buffer){0};
}

void tool_writer_delete(struct tool_writer *writer, struct archive_object object)
{
	start(writer, (struct tool_write){.object = object});
}

void tool_writer_check(struct tool_writer *writer, struct archive_object object)
{
	start(writer, (struct tool_write){.object = object, .is_check = true});
}
