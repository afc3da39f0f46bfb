/*
 * Derives pins from each timeline's newest point, so that no cluster writes into another's folder.
 * Without a readable point the reports stand in, and without those the links. A pin names no
 * timeline, because a link may lead through several.
 */
#include "control/recovery/policy/pins.h"

#include "control/recovery/archive/catalog.h"
#include "control/recovery/backup/backup.h"

#include <stdlib.h>

/** The state while one timeline is read. */
struct reading {
	struct tool_pins *pins;
	const struct archive_timeline *timeline;
	struct store_problem *problem;
	struct tool_pinner pinner;
	enum qr_error error; /* of a request */
	bool is_retired;
	bool is_damaged;
	bool is_foreign; /* an object has another key */
};

/** Returns true if the object was read, or else notes why not. */
static bool note(struct reading *reading, enum qr_error error)
{
	reading->is_foreign |= error == QR_FOREIGN;
	reading->is_damaged |= tool_is_damage(error) && error != QR_FOREIGN;
	if (error != QR_OK && !tool_is_damage(error))
		reading->error = error;
	return error == QR_OK;
}

static bool next(struct reading *reading, struct archive_walk *walk,
		 struct archive_object *ret_object)
{
	enum qr_error error = reading->error == QR_OK
				      ? archive_walk_next(walk, ret_object, reading->problem)
				      : QR_NOT_FOUND;

	return error != QR_NOT_FOUND && note(reading, error);
}

/** A tombstone is an empty point, so only a holder of the key can retire a timeline. */
static bool read_point(struct reading *reading, const struct archive_object *object)
{
	struct tool_pins *pins = reading->pins;
	struct archive_point point = {0};
	bool is_read = note(reading,
			    archive_get_point(reading->timeline, object, &point, reading->problem));

	if (is_read) {
		reading->is_retired = object->rank == ARCHIVE_TOMBSTONE;
		reading->pinner.pins.listed_ns =
			qr_later(reading->pinner.pins.listed_ns, point.listed_ns);
		tool_pins_add(&reading->pinner.pins, &point);
		tool_succession_add(&pins->succession, &point);
		if (object->folder == ARCHIVE_POINTS && object->detail <= tool_wall_ns())
			pins->newest_ns = qr_later(pins->newest_ns, object->detail);
	}
	archive_buffer_fini(&point.rows);
	return is_read;
}

static bool read_newest_point(struct reading *reading)
{
	struct archive_walk walk = {reading->timeline,
				    {ARCHIVE_POINTS, .owner = reading->pinner.id},
				    .page_objects = TOOL_POINTS_TRIED};
	struct archive_object object;

	for (uint32_t tried = 0; tried < TOOL_POINTS_TRIED && next(reading, &walk, &object);
	     tried++) {
		if (read_point(reading, &object))
			return true;
	}
	return false;
}

/** Each report includes a recent point. */
static bool read_reports(struct reading *reading)
{
	struct archive_walk walk = {reading->timeline,
				    .from = {ARCHIVE_REPORTS, .owner = reading->pinner.id}};
	struct archive_object object;
	bool has_read = false;

	while (next(reading, &walk, &object))
		has_read |= read_point(reading, &object);
	return has_read;
}

/** A link does not say which records are still wanted, so it pins all. */
static bool read_links(void *context, const char *name, uint64_t size_bytes)
{
	struct reading *reading = context;
	qr_group group = (qr_group)strtoul(name, NULL, 16);
	struct archive_walk walk = {reading->timeline,
				    .from = {ARCHIVE_LOGS, group, .owner = reading->pinner.id}};
	struct archive_object object;

	(void)size_bytes;
	while (next(reading, &walk, &object)) {
		if (object.first == ARCHIVE_LINK)
			tool_pin(&reading->pinner.pins, group, 0, object.end);
	}
	return reading->error == QR_OK;
}

/** A timeline under another key cannot read these records, so it pins nothing. */
static enum qr_error read_timeline(struct reading *reading)
{
	struct tool_pins *pins = reading->pins;
	struct tool_pinner *pinner = &reading->pinner;
	bool has_point = read_newest_point(reading);

	if (!has_point && reading->is_damaged)
		pins->silent = pinner->id;
	if (!has_point && !read_reports(reading) && reading->error == QR_OK &&
	    (reading->is_damaged || !reading->is_foreign)) {
		(void)note(reading, archive_list_logs(reading->timeline, pinner->id, read_links,
						      reading, reading->problem));
	}
	if (reading->is_retired) {
		archive_buffer_add(&pins->retired, &pinner->id, sizeof(pinner->id));
		return reading->error;
	}
	TOOL_EACH (const struct archive_row, pin, pinner->pins.rows)
		tool_pin(&pins->all, pin->group, pin->oldest_kept, pin->linked);
	if (pins->anchor != NULL && pinner->pins.listed_ns < pins->anchor->listed_ns &&
	    tool_pins_keep_expired(&pinner->pins, pins->anchor))
		pins->silent = pinner->id;
	archive_buffer_add(&pins->pinners, pinner, sizeof(*pinner));
	return reading->error;
}

enum qr_error tool_pins_load(struct tool_pins *pins, const struct archive_timeline *timeline,
			     struct store_problem *ret_problem)
{
	struct archive_buffer ids = {0};
	enum qr_error error = archive_list_siblings(timeline, &ids, ret_problem);

	TOOL_EACH (const uint64_t, id, ids) {
		struct reading reading = {pins, timeline, ret_problem, .pinner.id = *id};

		if (error == QR_OK)
			error = read_timeline(&reading);
	}
	archive_buffer_fini(&ids);
	return error;
}

void tool_pins_fini(struct tool_pins *pins)
{
	archive_buffer_fini(&pins->all.rows);
	archive_buffer_fini(&pins->succession.rows);
	archive_buffer_fini(&pins->retired);
	TOOL_EACH (struct tool_pinner, pinner, pins->pinners)
		archive_buffer_fini(&pinner->pins.rows);
	archive_buffer_fini(&pins->pinners);
}
