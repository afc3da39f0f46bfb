/*
 * A new timeline begins with what the nodes have. Their offloaded entries stay in an earlier one,
 * which the digest of the last such entry identifies. Owns nothing.
 */
#include "storage/tool/archive/round.h"

#include "storage/format/recall.h"
#include "storage/tool/archive/catalog.h"

#include <stdio.h>
#include <stdlib.h>

#define OBJECTS_TRIED 8u /* in each timeline, because volumes may overlap */

struct search {
	const struct archive_timeline *timeline;
	struct archive_object from;
	uint64_t chain;
	qr_offset kept;
	enum qr_error error;
	struct store_problem *problem;
};

static const char *id_of(const struct archive_timeline *timeline)
{
	const char *slash = strrchr(timeline->path, '/');

	return slash != NULL ? slash + 1 : timeline->path;
}

static enum qr_error match(const struct search *search, const struct archive_object *volume)
{
	struct archive_buffer plain = {0};
	enum qr_error error = archive_get(search->timeline, volume, &plain, search->problem);
	struct qr_span entries = archive_buffer_span(&plain);
	bool is_same = false;
	struct store_entry entry;

	for (const uint8_t *bytes; (bytes = store_next_unpadded(&entries, &entry)) != NULL;) {
		is_same |= entry.index == search->from.rank &&
			   store_entry_digest(bytes) == search->chain;
	}
	archive_buffer_fini(&plain);
	return error == QR_OK && !is_same ? QR_NOT_FOUND : error;
}

/** Another restore of the same history may have deleted records that this one keeps. */
static enum qr_error check_start(const struct search *search)
{
	const struct archive_object from = {ARCHIVE_LOGS, search->from.group,
					    .owner = search->from.owner};
	struct archive_buffer listed = {0};
	enum qr_error error =
		archive_list(search->timeline, from, OBJECTS_TRIED, &listed, search->problem);
	bool has_start = false;

	TOOL_EACH (const struct archive_object, object, listed)
		has_start |= object->first <= search->kept;
	archive_buffer_fini(&listed);
	return error == QR_OK && !has_start ? QR_NOT_FOUND : error;
}

static bool try_timeline(void *context, const char *name, uint64_t size_bytes)
{
	struct search *search = context;
	struct archive_walk walk = {search->timeline, search->from, .page_objects = OBJECTS_TRIED};
	struct archive_object object;

	(void)size_bytes;
	search->from.owner = walk.from.owner = strtoull(name, NULL, 16);
	if (walk.from.owner == 0 || walk.from.owner == strtoull(id_of(search->timeline), NULL, 16))
		return true;
	for (uint32_t o = 0; o < OBJECTS_TRIED && search->error == QR_NOT_FOUND; o++) {
		search->error = archive_walk_next(&walk, &object, search->problem);
		if (search->error == QR_OK) {
			search->error = archive_is_volume(&object) && object.detail < walk.from.rank
						? match(search, &object)
						: QR_NOT_FOUND;
		}
		if (search->error == QR_OK)
			search->error = check_start(search);
		if (tool_is_damage(search->error))
			search->error = QR_NOT_FOUND;
	}
	return search->error == QR_NOT_FOUND;
}

enum qr_error tool_find_owner(const struct archive_timeline *timeline,
			      const struct archive_row *row, const struct store_prefix *prefix,
			      uint64_t *ret_owner, struct store_problem *ret_problem)
{
	struct search search = {timeline,      {ARCHIVE_LOGS, row->group, .rank = prefix->index},
				prefix->chain, row->kept,
				QR_NOT_FOUND,  ret_problem};
	char cluster[ARCHIVE_NAME_BYTES];
	const struct archive_listing listing = {cluster, .visit = try_timeline, .context = &search};
	enum qr_error error;

	(void)snprintf(cluster, sizeof(cluster), "%.*s", (int)(id_of(timeline) - timeline->path),
		       timeline->path);
	error = archive_bucket_list(timeline->bucket, &listing, ret_problem);
	*ret_owner = search.from.owner;
	return error != QR_OK ? error : search.error;
}
