/*
 * A new timeline begins with what the nodes have. Their offloaded entries stay in an earlier one,
 * which the digest of the last such entry identifies. Owns nothing.
 */
#include "control/recovery/upload/round.h"

#include "control/recovery/archive/catalog.h"
#include "storage/format/recall.h"

#define OBJECTS_TRIED 8u /* in each timeline, because volumes may overlap */

struct search {
	const struct archive_timeline *timeline;
	struct archive_object from;
	uint64_t chain;
	qr_offset kept;
	struct tool_owner *owner;
	struct store_problem *problem;
};

/** Download only the part that has the entry. */
static enum qr_error get_part(const struct search *search, const struct archive_object *volume,
			      struct archive_buffer *plain)
{
	struct archive_table table;
	enum qr_error error = archive_get_table(search->timeline, volume, &table, search->problem);
	uint32_t p = 0;

	if (error != QR_OK)
		return error;
	while (p + 1 < table.count && table.parts[p].last < search->from.rank)
		p++;
	return archive_get_part(search->timeline, volume, &table.parts[p], plain, search->problem);
}

static enum qr_error match(const struct search *search, const struct archive_object *volume)
{
	struct archive_buffer plain = {0};
	enum qr_error error = get_part(search, volume, &plain);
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

	TOOL_EACH (const struct archive_object, object, listed)
		search->owner->first = qr_earlier(search->owner->first, object->first);
	archive_buffer_fini(&listed);
	return error == QR_OK && search->owner->first > search->kept ? QR_NOT_FOUND : error;
}

static enum qr_error try_timeline(const struct search *search)
{
	struct archive_walk walk = {search->timeline, search->from, .page_objects = OBJECTS_TRIED};
	struct archive_object object;

	for (uint32_t o = 0; o < OBJECTS_TRIED; o++) {
		enum qr_error error = archive_walk_next(&walk, &object, search->problem);

		if (error != QR_OK)
			return error;
		if (!archive_is_volume(&object) || object.detail >= walk.from.rank)
			continue;
		error = match(search, &object);
		if (error == QR_OK)
			error = check_start(search);
		if (!tool_is_damage(error))
			return error;
	}
	return QR_NOT_FOUND;
}

enum qr_error tool_find_owner(const struct archive_timeline *timeline,
			      const struct archive_row *row, const struct store_prefix *prefix,
			      struct tool_owner *ret_owner, struct store_problem *ret_problem)
{
	struct search search = {timeline,      {ARCHIVE_LOGS, row->group, .rank = prefix->index},
				prefix->chain, row->kept,
				ret_owner,     ret_problem};
	struct archive_buffer ids = {0};
	enum qr_error error = archive_list_siblings(timeline, &ids, ret_problem);

	ret_owner->first = prefix->offset;
	if (error == QR_OK)
		error = QR_NOT_FOUND;
	TOOL_EACH (const uint64_t, id, ids) {
		if (error != QR_NOT_FOUND)
			break;
		ret_owner->id = search.from.owner = *id;
		error = try_timeline(&search);
	}
	archive_buffer_fini(&ids);
	return error;
}
