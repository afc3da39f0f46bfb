/*
 * Any bytes as a state machine's label, catalog, head, control records and letters. What is
 * accepted must encode alike.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/state_machine/head.h"
#include "dataplane/client/state_machine/letters.h"
#include "tests/fuzz/fuzz.h"

#define SENDERS 4
#define RING_BYTES 32
#define IMAGE_BYTES (64u << 10)

static struct dp_rules_member members[DP_RULES_MEMBERS];
static struct dp_rules rules = {.members = members};

static void check_label(struct qr_span bytes)
{
	uint8_t again[WIRE_LABEL_MAX_BYTES];
	struct wire_record record;
	struct wire_label label;

	if (wire_get_record(bytes, &record) != QR_OK)
		return;
	if (wire_label_decode(&record, &label) != QR_OK) {
		QR_ASSERT(wire_machine_check(&record, &label) != QR_OK);
	} else if (label.author != 0) {
		struct qr_span encoded = wire_label_encode(&label, again);

		QR_ASSERT(memmem(bytes.data, bytes.size_bytes, encoded.data, encoded.size_bytes) !=
			  NULL);
	}
}

static void check_catalog(struct qr_span bytes)
{
	struct qr_note note = {.size_bytes = (uint8_t)qr_earlier(bytes.size_bytes, QR_NOTE_MAX)};
	struct dp_catalog catalog;

	memcpy(note.bytes, bytes.data, note.size_bytes);
	if (dp_catalog_decode(&note, &catalog) == QR_OK) {
		const struct qr_note again = dp_catalog_encode(&catalog);

		QR_ASSERT(memcmp(&again, &note, sizeof(note)) == 0);
	}
}

/** Offer the reader one more byte at a time. Returns false if the bytes are no head. */
static bool read_head(struct dp_head *head, struct dp_senders *senders, struct qr_span bytes)
{
	enum qr_error error = QR_AGAIN;
	const uint8_t *at = bytes.data;

	*head = (struct dp_head){.rules = &rules};
	for (size_t end = 1; end <= bytes.size_bytes && error == QR_AGAIN; end++) {
		struct qr_reader reader = qr_reader_over(at, (size_t)(bytes.data + end - at));

		error = dp_head_read(head, senders, &reader);
		at = reader.at;
	}
	return error == QR_OK;
}

/** A head that was read and written must survive that again unchanged. */
static void check_head(struct qr_span bytes)
{
	static _Alignas(64) uint8_t memory[4096];
	const struct dp_senders_config config = {SENDERS, 2 * SENDERS, 1, RING_BYTES};
	uint8_t images[2][IMAGE_BYTES] = {0};
	struct dp_senders senders;
	struct qr_arena arena;
	struct dp_head head;

	qr_arena_init(&arena, memory, sizeof(memory));
	dp_senders_init(&senders, &arena, &config);
	for (size_t i = 0; i < 2; i++) {
		struct qr_writer writer = qr_writer_over(images[i], IMAGE_BYTES);
		bool is_complete = read_head(&head, &senders, bytes);

		QR_ASSERT(is_complete || i == 0);
		if (!is_complete)
			return;
		head.has_begun = false;
		head.generations_begun = 0;
		is_complete = dp_head_write(&head, &senders, &writer);
		QR_ASSERT(is_complete);
		bytes = (struct qr_span){images[i], qr_writer_size(&writer)};
		if (head.version == 1) { /* Only release 0.5.0 reads the size. */
			struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
			uint32_t size_bytes = qr_read_u32(&reader);

			QR_ASSERT(size_bytes == qr_reader_left(&reader));
		}
	}
	QR_ASSERT(memcmp(images[0], images[1], IMAGE_BYTES) == 0);
}

/** Each record has its size, its author and its value. No step is skipped twice, or once passed. */
static void check_rules(struct qr_span bytes)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);

	dp_rules_clear(&rules);
	for (qr_offset offset = 0; !reader.failed; offset++) {
		uint8_t again[WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES];
		struct qr_span value = {.size_bytes =
						WIRE_CONTROL_FIELDS_BYTES + qr_read_u8(&reader)};
		uint64_t author = qr_read_u8(&reader);
		uint64_t passed = rules.passed;
		struct dp_control control;

		value.data = qr_read_bytes(&reader, value.size_bytes);
		if (reader.failed || dp_control_decode(value, &control) != QR_OK)
			continue;
		QR_ASSERT(memcmp(dp_control_encode(&control, again).data, value.data,
				 value.size_bytes) == 0);
		QR_ASSERT(dp_rules_apply(&rules, offset, author, &control).skipped >= passed);
		QR_ASSERT(rules.passed >= passed && rules.cause[DP_CAUSE_BYTES - 1] == '\0');
		QR_ASSERT(rules.program[DP_PROGRAM_BYTES - 1] == '\0');
	}
}

static void check_letters(struct qr_span bytes)
{
	struct qr_reader body = qr_reader_over(bytes.data, bytes.size_bytes);
	struct dp_result_piece piece;
	struct dp_reminder reminder;
	struct dp_query query;

	while (dp_letters_next_piece(&body, &piece)) {
		QR_ASSERT(piece.at + piece.bytes.size_bytes <= QUORATE_REPLY_BYTES_MAX &&
			  piece.bytes.data + piece.bytes.size_bytes == body.at);
	}
	body = qr_reader_over(bytes.data, bytes.size_bytes);
	while (dp_letters_next_query(&body, &query))
		QR_ASSERT(query.bytes.data + query.bytes.size_bytes == body.at);
	body = qr_reader_over(bytes.data, bytes.size_bytes);
	QR_ASSERT(dp_letters_next_reminder(&body, &reminder) == (bytes.size_bytes >= 16));
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	const struct qr_span bytes = {data, size_bytes};

	if (size_bytes != 0) {
		check_label(bytes);
		check_catalog(bytes);
		check_head(bytes);
		check_rules(bytes);
		check_letters(bytes);
	}
	return 0;
}
