/*
 * Derives pins from each timeline's newest point, so that no cluster writes into another's folder.
 * A pin names no timeline, because a link may lead through several.
 */
#include "control/recovery/policy/pins.h"

#include "control/recovery/archive/catalog.h"
#include "control/recovery/backup/backup.h"

/* A partition that is not uploaded yet may still get a link, of unknown length. */
void tool_pins_add(struct archive_point *pins, const struct archive_point *point)
{
	TOOL_EACH (const struct archive_row, row, point->rows) {
		bool may_link = row->end.index == 0 && row->deleted_ns == 0;
		qr_offset first = may_link ? row->kept : row->oldest_kept;
		struct archive_row *pin;

		if (!may_link && !archive_row_needs_link(row))
			continue;
		pin = archive_point_add(pins, row->group);
		pin->oldest_kept = pin->linked != 0 ? qr_earlier(pin->oldest_kept, first) : first;
		pin->linked = may_link ? UINT64_MAX : qr_later(pin->linked, row->linked);
	}
}

static bool pins_expired_records(const struct archive_point *point,
				 const struct archive_point *anchor)
{
	struct archive_point pins = {0};
	bool has_expired = false;

	tool_pins_add(&pins, point);
	TOOL_EACH (const struct archive_row, pin, pins.rows) {
		const struct archive_row *row = archive_point_find(anchor, pin->group);

		has_expired |=
			row != NULL && (row->deleted_ns != 0 || pin->oldest_kept < row->kept);
	}
	archive_buffer_fini(&pins.rows);
	return has_expired;
}

/** A tombstone is an empty point, so only a holder of the key can retire a timeline. */
static enum qr_error read_point(struct tool_pins *pins, const struct archive_timeline *timeline,
				const struct archive_object *object, struct store_problem *problem)
{
	struct archive_point point = {0};
	enum qr_error error = archive_get_point(timeline, object, &point, problem);

	if (error == QR_OK && object->rank == ARCHIVE_TOMBSTONE) {
		archive_buffer_add(&pins->retired, &object->owner, sizeof(object->owner));
	} else if (error == QR_OK) {
		struct tool_pinner pinner = {.id = object->owner};

		tool_pins_add(&pinner.pins, &point);
		archive_buffer_add(&pins->pinners, &pinner, sizeof(pinner));
		if (object->detail <= tool_wall_ns())
			pins->newest_ns = qr_later(pins->newest_ns, object->detail);
		tool_pins_add(&pins->all, &point);
		if (pins->anchor != NULL && point.listed_ns < pins->anchor->listed_ns &&
		    pins_expired_records(&point, pins->anchor))
			pins->silent = object->owner;
	}
	archive_buffer_fini(&point.rows);
	return error;
}

/** Each report includes the latest point, so the reports stand in for points that are gone. */
static enum qr_error read_reports(struct tool_pins *pins, const struct archive_timeline *timeline,
				  uint64_t id, struct store_problem *problem)
{
	struct archive_walk walk = {timeline, .from = {ARCHIVE_REPORTS, .owner = id}};
	struct archive_object object;
	enum qr_error error;

	while ((error = archive_walk_next(&walk, &object, problem)) == QR_OK) {
		error = read_point(pins, timeline, &object, problem);
		if (error != QR_OK && !tool_is_damage(error))
			return error;
	}
	return error == QR_NOT_FOUND ? QR_OK : error;
}

/** A timeline under another key cannot read these records, so it pins nothing. */
static enum qr_error read_timeline(struct tool_pins *pins, const struct archive_timeline *timeline,
				   uint64_t id, struct store_problem *problem)
{
	struct archive_walk walk = {
		timeline, {ARCHIVE_POINTS, .owner = id}, .page_objects = TOOL_POINTS_TRIED};
	struct archive_object object;
	const struct tool_pinner pinner = {.id = id};
	enum qr_error damage = QR_OK;

	for (uint32_t tried = 0; tried < TOOL_POINTS_TRIED; tried++) {
		enum qr_error error = archive_walk_next(&walk, &object, problem);

		if (error == QR_NOT_FOUND && tried == 0) /* Links precede the first point. */
			archive_buffer_add(&pins->pinners, &pinner, sizeof(pinner));
		if (error == QR_NOT_FOUND)
			break;
		if (error != QR_OK)
			return error;
		error = read_point(pins, timeline, &object, problem);
		if (!tool_is_damage(error))
			return error;
		if (error != QR_FOREIGN && object.rank != ARCHIVE_TOMBSTONE)
			damage = error;
	}
	if (damage == QR_OK)
		return read_reports(pins, timeline, id, problem);
	pins->damaged = id;
	return damage;
}

enum qr_error tool_pins_load(struct tool_pins *pins, const struct archive_timeline *timeline,
			     struct store_problem *ret_problem)
{
	struct archive_buffer ids = {0};
	enum qr_error error = archive_list_siblings(timeline, &ids, ret_problem);

	TOOL_EACH (const uint64_t, id, ids) {
		if (error == QR_OK)
			error = read_timeline(pins, timeline, *id, ret_problem);
	}
	archive_buffer_fini(&ids);
	return error;
}

void tool_pins_fini(struct tool_pins *pins)
{
	archive_buffer_fini(&pins->all.rows);
	archive_buffer_fini(&pins->retired);
	TOOL_EACH (struct tool_pinner, pinner, pins->pinners)
		archive_buffer_fini(&pinner->pins.rows);
	archive_buffer_fini(&pins->pinners);
}
