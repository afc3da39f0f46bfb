/*
 * Tries a bucket before the archive relies on it. A crash or a lost server leaves at most two
 * objects in the probe's own folder.
 */
#include "control/recovery/bucket/backend.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "dataplane/host/clock.h"

#define SMALL_BYTES 1000u
#define MEDIUM_BYTES ((size_t)1 << 20)
#define LARGE_BYTES ((size_t)18 << 20) /* exceeds an ordinary volume */

struct probe {
	struct archive_bucket *bucket;
	const char *folder;
	struct store_problem *problem;
	enum qr_error error; /* the first one; later steps then do nothing */
	uint8_t *bytes;
	char name[ARCHIVE_NAME_BYTES];
	char listed[ARCHIVE_NAME_BYTES];
};

static const char *name_of(struct probe *probe, const char *object)
{
	(void)snprintf(probe->name, sizeof(probe->name), "%s%s", probe->folder, object);
	return probe->name;
}

static void require(struct probe *probe, bool holds, const char *ability)
{
	if (probe->error == QR_OK && !holds) {
		probe->error = store_problem_set(probe->problem, QR_CORRUPT,
						 "the bucket does not %s: use another server, or "
						 "remove any cache in front of it",
						 ability);
	}
}

static void put(struct probe *probe, const char *object, size_t size_bytes)
{
	if (probe->error == QR_OK) {
		probe->error = archive_bucket_put(probe->bucket, name_of(probe, object),
						  (struct qr_span){probe->bytes, size_bytes},
						  probe->problem);
	}
}

/** True if the range of the object "a" has `size_bytes` of the written bytes. 0 means missing. */
static bool reads(struct probe *probe, struct archive_range range, size_t size_bytes)
{
	struct archive_buffer found = {0};
	bool is_same;

	if (probe->error != QR_OK)
		return false;
	probe->error = archive_bucket_get_range(probe->bucket, name_of(probe, "a"), range, &found,
						probe->problem);
	is_same = size_bytes == 0 ? probe->error == QR_NOT_FOUND
				  : found.size_bytes == size_bytes &&
					    memcmp(found.data, probe->bytes + range.at_bytes,
						   size_bytes) == 0;
	if (probe->error == QR_NOT_FOUND)
		probe->error = QR_OK;
	archive_buffer_fini(&found);
	return is_same;
}

static bool note_name(void *context, const char *name, uint64_t size_bytes)
{
	struct probe *probe = context;
	size_t used = strlen(probe->listed);

	(void)snprintf(probe->listed + used, sizeof(probe->listed) - used, "%s=%" PRIu64 " ", name,
		       size_bytes);
	return true;
}

static bool lists(struct probe *probe, const char *after, const char *expected)
{
	const struct archive_listing listing = {probe->folder, after, .visit = note_name,
						.context = probe};

	probe->listed[0] = '\0';
	if (probe->error == QR_OK)
		probe->error = archive_bucket_list(probe->bucket, &listing, probe->problem);
	return strcmp(probe->listed, expected) == 0;
}

/** Also cleans up after a failure. Returns false if the object may still exist. */
static bool delete_object(struct probe *probe, const char *object)
{
	struct store_problem later;
	enum qr_error error =
		archive_bucket_delete(probe->bucket, name_of(probe, object),
				      probe->error == QR_OK ? probe->problem : &later);

	if (probe->error == QR_OK)
		probe->error = error;
	return error == QR_OK;
}

enum qr_error archive_bucket_probe(struct archive_bucket *bucket, const char *folder,
				   struct store_problem *ret_problem)
{
	struct probe probe = {bucket, folder, ret_problem, .bytes = archive_allocate(LARGE_BYTES)};
	const struct archive_range whole = {0};
	bool has_objects;
	qr_ns started_ns;

	for (size_t i = 0; i < MEDIUM_BYTES; i++)
		probe.bytes[i] = (uint8_t)(i % 251);
	memcpy(probe.bytes, ARCHIVE_RANGED_PREFIX, strlen(ARCHIVE_RANGED_PREFIX));
	put(&probe, "b/c", 1);
	has_objects = probe.error == QR_OK;
	started_ns = dp_time_now();
	put(&probe, "a", MEDIUM_BYTES);
	/* Proxies often limit an upload's size. On a slow link, a large one would take too long. */
	if (bucket->is_server && dp_time_now() - started_ns < QR_SECOND)
		put(&probe, "a", LARGE_BYTES);
	require(&probe, reads(&probe, (struct archive_range){700, 200}, 200),
		"return a range of a new object");
	put(&probe, "a", SMALL_BYTES);
	require(&probe, reads(&probe, whole, SMALL_BYTES),
		"return the newest version of an object");
	require(&probe, reads(&probe, (struct archive_range){900, 200}, 100),
		"return a range up to an object's end");
	require(&probe, lists(&probe, NULL, "a=1000 b/=0 ") && lists(&probe, "a", "b/=0 "),
		"list new objects and folders at once");
	if (has_objects && delete_object(&probe, "a"))
		(void)delete_object(&probe, "b/c");
	require(&probe, reads(&probe, whole, 0), "delete an object at once");
	free(probe.bytes);
	return probe.error;
}
