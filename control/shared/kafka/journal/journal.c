/*
 * Cuts images into records, and joins them again. A group's last whole image counts, so a crash
 * after any record leaves each group in a state that the group once had.
 *
 * A checkpoint writes every group again, among the ordinary changes. Only the records after its
 * last image name its start as their base.
 */
#include "control/shared/kafka/journal/journal.h"

#include "control/shared/kafka/journal/image.h"

#include "consensus/base/assert.h"

#define MAGIC 0x31474b51u /* "QKG1" */
#define HEADER_BYTES 13u
#define FIRST 1u /* the record begins an image */
#define LAST 2u
#define SLACK_BYTES ((uint64_t)4 << 20)

struct piece {
	uint8_t flags;
	qr_offset base;
	struct qr_span bytes;
};

static bool decode(struct qr_span record, struct piece *ret_piece)
{
	struct qr_reader reader = qr_reader_over(record.data, record.size_bytes);

	if (record.size_bytes < HEADER_BYTES || qr_read_u32(&reader) != MAGIC)
		return false;
	ret_piece->flags = qr_read_u8(&reader);
	ret_piece->base = qr_read_u64(&reader);
	ret_piece->bytes = (struct qr_span){reader.at, qr_reader_left(&reader)};
	return true;
}

bool kafka_journal_read_base(struct kafka_journal *journal, struct qr_span record)
{
	struct piece piece;

	if (!decode(record, &piece) || piece.base >= journal->end)
		return false;
	journal->base = piece.base;
	return true;
}

void kafka_journal_read(struct kafka_journal *journal, struct qr_span record)
{
	struct kafka_buffer *image = &journal->image;
	struct piece piece;

	QR_ASSERT(journal->home->state == KAFKA_HOME_LOADING);
	if (!decode(record, &piece))
		return;
	journal->size_bytes += QR_BLOCK_BYTES + piece.bytes.size_bytes; /* as if it were alone */
	if (piece.base < journal->base)
		journal->checkpoint_bytes = journal->size_bytes;
	if ((piece.flags & FIRST) != 0 || image->size_bytes > KAFKA_MEMBERS_MAX_BYTES)
		image->size_bytes = 0;
	if ((piece.flags & FIRST) != 0 || image->size_bytes != 0)
		kafka_buffer_add(image, piece.bytes.data, piece.bytes.size_bytes);
	if ((piece.flags & LAST) == 0 || image->size_bytes == 0)
		return;
	journal->dropped_count +=
		!kafka_image_restore(journal->coordinator, journal->home,
				     (struct qr_span){image->data, image->size_bytes});
	image->size_bytes = 0;
}

void kafka_journal_start(struct kafka_journal *journal, qr_offset end)
{
	kafka_buffer_fini(&journal->image);
	journal->written_bytes = 0;
	journal->is_checkpointing = false;
	journal->end = end;
}

static void begin_checkpoint(struct kafka_journal *journal)
{
	struct kafka_group *group;

	LIST_FOREACH (group, &journal->coordinator->groups, link) {
		if (group->home == journal->home)
			kafka_group_changed(group);
	}
	journal->next_base = journal->end;
	journal->size_bytes = 0;
	journal->is_checkpointing = true;
	journal->wants_checkpoint = false;
}

/** Write the rest of the image, or an empty record. Returns false if there is no room for all. */
static bool write_image(struct kafka_journal *journal,
			bool (*append)(void *context, struct qr_span record), void *context)
{
	uint8_t record[KAFKA_JOURNAL_RECORD_MAX_BYTES];
	size_t room_bytes = journal->record_max_bytes - HEADER_BYTES;

	QR_ASSERT(room_bytes != 0 && room_bytes <= sizeof(record) - HEADER_BYTES);
	do {
		struct qr_writer writer = qr_writer_over(record, sizeof(record));
		size_t at = journal->written_bytes;
		size_t left_bytes = journal->image.size_bytes - at;
		size_t size_bytes = left_bytes < room_bytes ? left_bytes : room_bytes;

		qr_write_u32(&writer, MAGIC);
		qr_write_u8(&writer, (uint8_t)((at == 0 ? FIRST : 0) |
					       (size_bytes == left_bytes ? LAST : 0)));
		qr_write_u64(&writer, journal->base);
		if (size_bytes != 0)
			memcpy(record + HEADER_BYTES, journal->image.data + at, size_bytes);
		if (!append(context, (struct qr_span){record, HEADER_BYTES + size_bytes}))
			return false;
		journal->size_bytes += QR_BLOCK_BYTES + size_bytes;
		journal->written_bytes += size_bytes;
		journal->wants_record = false;
		journal->end++;
	} while (journal->written_bytes < journal->image.size_bytes);
	kafka_buffer_fini(&journal->image);
	journal->written_bytes = 0;
	return true;
}

void kafka_journal_write(struct kafka_journal *journal,
			 bool (*append)(void *context, struct qr_span record), void *context)
{
	struct kafka_home *home = journal->home;
	const struct kafka_group *group;

	if (journal->image.size_bytes != 0) {
		(void)write_image(journal, append, context);
		return;
	}
	if (home->durable_count != home->taken_count)
		kafka_home_written(journal->coordinator, home);
	if (journal->wants_checkpoint ||
	    (!journal->is_checkpointing &&
	     journal->size_bytes > journal->checkpoint_bytes / 4 * 5 + SLACK_BYTES))
		begin_checkpoint(journal);
	while ((group = kafka_home_take_dirty(home)) != NULL) {
		kafka_image_save(group, &journal->image);
		if (!write_image(journal, append, context))
			return;
	}
	if (journal->is_checkpointing) {
		journal->is_checkpointing = false;
		journal->checkpoint_bytes = journal->size_bytes;
		journal->base = journal->next_base;
		journal->wants_record = true;
	}
	if (journal->wants_record)
		(void)write_image(journal, append, context);
}

void kafka_journal_fini(struct kafka_journal *journal)
{
	kafka_buffer_fini(&journal->image);
}
