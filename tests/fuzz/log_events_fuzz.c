/* What a restore reads from the control log. An input is a chunk's body, and also a payload. */
#include "consensus/base/assert.h"
#include "control/recovery/archive/catalog.h"
#include "control/recovery/restore/events.h"
#include "tests/fuzz/fuzz.h"

#define BODY_MAX 4096

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	const struct store_chunk chunk = {.count = 1, .body_bytes = (uint32_t)size_bytes};
	const struct archive_row row = {.name = "a", .deleted_ns = 1};
	uint8_t payload[STORE_CHUNK_HEADER_BYTES + BODY_MAX] = {0};
	struct store_entry entry = {.kind = QR_ENTRY_DATA, .index = 1};
	struct archive_buffer events = {0};

	if (size_bytes == 0 || size_bytes > BODY_MAX)
		return 0;
	store_chunk_encode(payload, &chunk);
	memcpy(payload + STORE_CHUNK_HEADER_BYTES, data, size_bytes);
	tool_events_add(&events, &entry, (struct qr_span){data, size_bytes});
	for (entry.index = 2; entry.index <= 3; entry.index++) {
		tool_events_add(&events, &entry,
				(struct qr_span){payload, store_chunk_bytes(chunk.body_bytes)});
	}
	QR_ASSERT(!tool_events_delete(&events, 0, &row));
	TOOL_EACH (const struct tool_event, event, events) {
		QR_ASSERT(strlen(event->name) <= QR_NAME_MAX);
		QR_ASSERT(!tool_event_ends_live_log(&events, 2, event) ||
			  (event->is_deletion && event->index == 3));
		QR_ASSERT(!event->is_deletion || strcmp(event->name, "a") != 0 ||
			  tool_events_delete(&events, event->index, &row));
	}
	archive_buffer_fini(&events);
	return 0;
}
