/* A partition's state in memory of its own, and entries of each kind for it. */
#ifndef QR_TESTS_UNIT_PARTITION_ENTRIES_H
#define QR_TESTS_UNIT_PARTITION_ENTRIES_H

#include "dataplane/partition/state.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define VOTERS(set) ((struct qr_configuration){.voters = (set)})
#define SMALL_LIMITS(sessions) ((struct dp_partition_limits){(sessions), QR_CURSORS_SMALL})
#define FOUNDERS 0xeu

/** An entry with one chunk, session change, trim or configuration. */
struct entry {
	struct store_entry header;
	uint8_t payload[DP_CURSOR_ENTRY_MAX_BYTES];
	uint64_t value; /* the session, the first segment, the voters, or the slot */
	enum store_fencing fencing;
	struct qr_rules rules;
};

/** Freed with free(). */
static inline struct dp_partition_state *state_create_with(struct dp_partition_limits limits)
{
	struct qr_arena arena;
	size_t size_bytes;
	void *memory;

	qr_arena_init(&arena, NULL, 0);
	assert_null(dp_partition_create(&arena, &arena, limits));
	size_bytes = (arena.used_bytes + 63) / 64 * 64;
	memory = aligned_alloc(64, size_bytes);
	assert_non_null(memory);
	qr_arena_init(&arena, memory, size_bytes);
	return dp_partition_create(&arena, &arena, limits);
}

static inline struct dp_partition_state *state_create(uint32_t sessions_max)
{
	return state_create_with(SMALL_LIMITS(sessions_max));
}

/** An entry of any kind but DATA. A session entry opens a session, with `value` as its fencing. */
static inline struct entry entry_of(qr_index index, enum qr_entry_kind kind, uint64_t value)
{
	struct entry entry = {
		.header = {.kind = kind, .index = index, .term = 1, .format = STORE_FORMAT_FIRST},
		.value = value,
	};

	if (kind == QR_ENTRY_SESSION) {
		const struct store_session_change open = {STORE_SESSION_OPEN,
							  index << STORE_SESSION_NUMBER_BITS,
							  {0, index},
							  (enum store_fencing)value};

		entry.value = open.session;
		entry.fencing = open.fencing;
		if (open.fencing != STORE_FENCE_KEEP)
			entry.header.format = STORE_FORMAT_CLOSABLE;
		store_session_change_encode(entry.payload, &open);
		entry.header.payload_bytes = STORE_SESSION_CHANGE_BYTES;
	} else if (kind == QR_ENTRY_TRIM) {
		store_trim_encode(entry.payload, &(struct store_start){.segment = value});
		entry.header.payload_bytes = STORE_TRIM_BYTES;
	} else if (kind == QR_ENTRY_CONFIGURATION) {
		store_configuration_encode(entry.payload, &VOTERS(value));
		entry.header.payload_bytes = STORE_CONFIGURATION_BYTES;
	} else if (kind == QR_ENTRY_CURSOR) { /* every third one deletes the cursor */
		struct qr_writer writer = qr_writer_over(entry.payload, sizeof(entry.payload));
		const struct qr_cursor cursor = {{(char)(index % 3 != 0 ? 'a' + value : 0)},
						 .index = index,
						 .member = ~index};

		qr_write_u8(&writer, (uint8_t)value);
		qr_cursor_write(&writer, &cursor);
		entry.header.payload_bytes = (uint32_t)qr_writer_size(&writer);
		entry.header.format = STORE_FORMAT_CLOSABLE;
	} else if (kind == QR_ENTRY_CLOSE) {
		entry.header.format = STORE_FORMAT_CLOSABLE;
	}
	return entry;
}

static inline struct entry entry_of_rules(qr_index index, qr_nodes voters, struct qr_rules rules)
{
	struct entry entry = entry_of(index, QR_ENTRY_CONFIGURATION, voters);
	const struct qr_configuration configuration = {.voters = voters, .rules = rules};

	store_configuration_encode(entry.payload, &configuration);
	entry.header.payload_bytes = store_configuration_bytes(&configuration);
	if (!qr_rules_are_default(&rules))
		entry.header.format = STORE_FORMAT_CLOSABLE;
	entry.rules = rules;
	return entry;
}

/** An entry with one chunk of one record. */
static inline struct entry entry_of_record(qr_index index, uint64_t session, uint64_t sequence)
{
	struct entry entry = entry_of(index, QR_ENTRY_DATA, session);
	const struct store_chunk chunk = {
		.session = session, .sequence = sequence, .count = 1, .kind = WIRE_CHUNK_RECORDS};

	store_chunk_encode(entry.payload, &chunk);
	entry.header.payload_bytes = STORE_CHUNK_HEADER_BYTES;
	entry.header.record_count = 1;
	return entry;
}

static inline struct qr_span entry_payload(const struct entry *entry)
{
	return (struct qr_span){entry->payload, entry->header.payload_bytes};
}

static inline enum qr_error state_append(struct dp_partition_state *state, struct entry entry)
{
	return dp_partition_append(state, &entry.header, entry_payload(&entry));
}

#endif
