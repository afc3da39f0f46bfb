/* Finds `log.create` and `log.delete` (docs/formats/control.md); see events.h. Owns nothing. */
#include "control/recovery/restore/events.h"

#include "consensus/seal/alias.h"
#include "consensus/wire/client.h"
#include "consensus/wire/record.h"
#include "control/recovery/archive/catalog.h"

#include <jansson.h>
#include <stdio.h>

#define TYPE_PREFIX "\"log."

static void add_record(void *context, const struct store_entry *entry, struct qr_span text)
{
	struct archive_buffer *events = context;
	struct tool_event event = {entry->index, .time_ns = entry->time_ns};
	const char *type;
	const char *name;
	json_t *record;

	if (memmem(text.data, text.size_bytes, TYPE_PREFIX, strlen(TYPE_PREFIX)) == NULL)
		return;
	record = json_loadb((const char *)text.data, text.size_bytes, 0, NULL);
	if (json_unpack(record, "{s:s, s:{s:s}}", "type", &type, "args", "name", &name) == 0) {
		const json_t *args = json_object_get(record, "args");

		event.first = (qr_group)json_integer_value(json_object_get(args, "group"));
		event.count = (uint32_t)json_array_size(json_object_get(args, "placement"));
		event.is_deletion = strcmp(type, "log.delete") == 0;
		(void)snprintf(event.name, sizeof(event.name), "%s", SEAL_LOG_NAME(name));
		if (event.is_deletion || strcmp(type, "log.create") == 0)
			archive_buffer_add(events, &event, sizeof(event));
	}
	json_decref(record);
}

void tool_events_visit(const struct store_entry *entry, struct qr_span payload,
		       tool_visit_record *visit, void *context)
{
	struct qr_reader chunks = qr_reader_over(payload.data, payload.size_bytes);
	struct wire_record record;
	struct store_chunk chunk;
	struct qr_span body;

	while (entry->kind == QR_ENTRY_DATA && store_chunk_next(&chunks, &chunk, &body) == QR_OK) {
		struct qr_reader records = qr_reader_over(body.data, body.size_bytes);

		while (chunk.kind == WIRE_CHUNK_RECORDS &&
		       wire_record_next(&records, false, &record) == QR_OK)
			visit(context, entry, record.value);
	}
}

void tool_events_add(struct archive_buffer *events, const struct store_entry *entry,
		     struct qr_span payload)
{
	tool_events_visit(entry, payload, add_record, events);
}

/* A deletion before the row's last confirmation was that of an earlier log with the same name. */
bool tool_events_delete(const struct archive_buffer *events, qr_index last,
			const struct archive_row *row)
{
	if (row->deleted_ns == 0)
		return false;
	TOOL_EACH (const struct tool_event, event, *events) {
		if (event->is_deletion && event->index <= last &&
		    event->time_ns >= row->confirmed_ns && strcmp(event->name, row->name) == 0)
			return true;
	}
	return false;
}

bool tool_event_ends_live_log(const struct archive_buffer *events, qr_index last,
			      const struct tool_event *event)
{
	bool is_live = false;

	if (!event->is_deletion || event->index <= last)
		return false;
	for (const struct tool_event *earlier = (void *)events->data; earlier != event; earlier++) {
		if (strcmp(earlier->name, event->name) == 0)
			is_live = !earlier->is_deletion && (is_live || earlier->index <= last);
	}
	return is_live;
}

/* The control state refuses to create a log that exists. */
bool tool_event_creates_lasting_log(const struct archive_buffer *events,
				    const struct tool_event *event)
{
	const struct tool_event *creation = NULL;

	TOOL_EACH (const struct tool_event, other, *events) {
		if (strcmp(other->name, event->name) == 0 &&
		    (other->is_deletion || creation == NULL))
			creation = other->is_deletion ? NULL : other;
	}
	return creation == event;
}
