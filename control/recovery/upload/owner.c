/*
 * A new timeline begins with what the nodes have. Their offloaded entries stay in an earlier one,
 * which the digest of the last such entry identifies, and a link names that *owner*. Owns nothing.
 */
#include "control/recovery/upload/round.h"

#include "control/recovery/archive/catalog.h"
#include "storage/format/recall.h"

#define OBJECTS_TRIED 64u /* Volumes may overlap, and each follows the snapshots inside it. */

struct search {
	const struct archive_timeline *timeline;
	struct archive_object from; /* the snapshot after the offloaded entries */
	qr_offset kept;
	bool takes_snapshots; /* they identify a timeline that has lost the last volume */
	struct store_problem *problem;

	uint64_t owner;	 /* the best so far; 0: none */
	qr_offset first; /* its records begin here */
};

/** Download only the part that has the entry. */
static enum qr_error match_volume(const struct search *search, const struct archive_object *volume)
{
	struct archive_buffer plain = {0};
	struct archive_table table;
	enum qr_error error = archive_get_table(search->timeline, volume, &table, search->problem);
	bool is_same;

	if (error == QR_OK) {
		error = archive_get_part(search->timeline, volume,
					 archive_table_find(&table, search->from.rank), &plain,
					 search->problem);
	}
	is_same = tool_entries_have(archive_buffer_span(&plain), search->from.rank,
				    search->from.digest);
	archive_buffer_fini(&plain);
	return error == QR_OK && !is_same ? QR_NOT_FOUND : error;
}

/** Errors: QR_NOT_FOUND  the object does not show this history. */
static enum qr_error match(const struct search *search, const struct archive_object *object)
{
	struct archive_buffer plain = {0};
	enum qr_error error = QR_NOT_FOUND;

	if (!search->takes_snapshots && archive_is_volume(object) &&
	    object->detail < search->from.rank)
		return match_volume(search, object);
	if (search->takes_snapshots && archive_is_snapshot(object) &&
	    object->digest == search->from.digest)
		error = archive_get(search->timeline, object, &plain, search->problem);
	archive_buffer_fini(&plain);
	return error;
}

/** Another restore of the same history may have deleted records that this one keeps. */
static enum qr_error weigh(struct search *search, uint64_t id)
{
	const struct archive_object from = {ARCHIVE_LOGS, search->from.group, .owner = id};
	struct archive_buffer listed = {0};
	enum qr_error error =
		archive_list(search->timeline, from, OBJECTS_TRIED, &listed, search->problem);

	TOOL_EACH (const struct archive_object, object, listed) {
		if (error == QR_OK && object->first < search->first) {
			search->first = object->first;
			search->owner = id;
		}
	}
	archive_buffer_fini(&listed);
	return error;
}

static enum qr_error try_timeline(struct search *search, uint64_t id)
{
	struct archive_walk walk = {
		search->timeline,
		{ARCHIVE_LOGS, search->from.group, search->from.rank, .owner = id},
		.page_objects = OBJECTS_TRIED};
	struct archive_object object;
	enum qr_error error = QR_NOT_FOUND;

	for (uint32_t o = 0; o < OBJECTS_TRIED && tool_is_damage(error); o++) {
		error = archive_walk_next(&walk, &object, search->problem);
		if (error != QR_OK)
			break;
		error = match(search, &object);
		if (error == QR_OK)
			error = weigh(search, id);
	}
	return tool_is_damage(error) ? QR_OK : error;
}

/** Find the timeline that has most of the kept records. */
static enum qr_error find_owner(struct search *search)
{
	struct archive_buffer ids = {0};
	enum qr_error error = archive_list_siblings(search->timeline, &ids, search->problem);

	TOOL_EACH (const uint64_t, id, ids) {
		if (error == QR_OK && search->first > search->kept)
			error = try_timeline(search, *id);
	}
	archive_buffer_fini(&ids);
	return error;
}

static void put_link(struct tool_round *round, const struct search *search)
{
	archive_buffer_add(&round->spare, "link", strlen("link"));
	tool_writer_put(&round->writer,
			(struct archive_object){ARCHIVE_LOGS, search->from.group, search->from.rank,
						.digest = search->owner, .first = ARCHIVE_LINK,
						.end = search->from.end},
			&round->spare);
}

/** Another node may have uploaded the entries since this round read its point. */
static enum qr_error find_own_volumes(const struct search *search, const struct archive_row *row,
				      bool *ret_has_all)
{
	const struct archive_object from = {ARCHIVE_LOGS, row->group,
					    .rank = row->volumes.index + 1};
	struct archive_buffer listed = {0};
	enum qr_error error = archive_list(search->timeline, from, ARCHIVE_PAGE_OBJECTS, &listed,
					   search->problem);
	struct archive_gap gap;

	*ret_has_all =
		!archive_next_gap(&listed, (struct archive_position){.index = row->volumes.index},
				  (struct archive_position){.index = search->from.rank}, &gap);
	TOOL_EACH (const struct archive_object, object, listed)
		*ret_has_all &= object->owner == 0;
	archive_buffer_fini(&listed);
	return tool_is_damage(error) ? QR_OK : error;
}

enum qr_error tool_round_link(struct tool_round *round, struct archive_row *row,
			      const struct store_prefix *last, struct store_problem *ret_problem)
{
	struct search search = {
		&round->timeline,
		{ARCHIVE_LOGS, row->group, last->index, .digest = last->chain, .end = last->offset},
		qr_later(row->kept, row->volumes.offset),
		.problem = ret_problem,
		.first = last->offset};
	bool has_all;
	enum qr_error error = find_own_volumes(&search, row, &has_all);

	if (error != QR_OK || has_all)
		return error;
	error = find_owner(&search);
	/* Later, a timeline with that snapshot might itself link to this one. */
	search.takes_snapshots = row->end.index == 0;
	if (error == QR_OK && search.takes_snapshots && search.first > search.kept)
		error = find_owner(&search);
	if (error != QR_OK)
		return error;
	if (search.owner != 0)
		put_link(round, &search);
	if (search.first > search.kept) {
		const struct archive_gap gap = {{row->volumes.index, row->volumes.offset},
						.to = {last->index, search.first}};

		tool_round_put_loss(round, archive_loss_of(row->group, &gap));
	}
	if (row->linked == 0)
		row->oldest_kept = row->kept;
	row->linked = last->offset;
	return QR_OK;
}

void tool_round_relink(struct tool_round *round, const struct archive_row *row)
{
	struct archive_walk walk = {&round->timeline,
				    .from = {.folder = ARCHIVE_LOGS, .group = row->group}};
	struct store_problem problem;
	struct search search = {&round->timeline, .kept = row->oldest_kept, .problem = &problem,
				.first = row->linked};
	struct archive_object link = {0};
	struct archive_object object;
	enum qr_error error;

	while ((error = archive_walk_next(&walk, &object, &problem)) == QR_OK &&
	       object.end <= row->linked) {
		if (object.end == row->linked && object.first == ARCHIVE_LINK)
			link = object;
		if (object.end == row->linked && archive_is_snapshot(&object) &&
		    search.from.rank == 0)
			search.from = object;
	}
	if (error != QR_NOT_FOUND && !tool_round_note(round, error, &problem))
		return;
	error = QR_NOT_FOUND;
	if (link.rank != 0) {
		error = archive_get(&round->timeline, &link, &round->spare, &problem);
		round->spare.size_bytes = 0;
	}
	if (!tool_is_damage(error)) {
		(void)tool_round_note(round, error, &problem);
	} else if (search.from.rank != 0 && tool_round_note(round, find_owner(&search), &problem) &&
		   search.owner != 0) {
		put_link(round, &search);
		if (link.rank != 0 &&
		    (link.digest != search.owner || link.rank != search.from.rank))
			tool_writer_delete(&round->writer, link);
	}
}
