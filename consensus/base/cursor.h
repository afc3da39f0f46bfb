/*
 * A cursor: where one consumer group stands in one partition. Entries, snapshots and datagrams all
 * hold it in the same bytes (docs/formats/log.md).
 */
#ifndef QR_BASE_CURSOR_H
#define QR_BASE_CURSOR_H

#include "consensus/base/codec.h"
#include "consensus/base/types.h"

#define QR_NAME_MAX 63
#define QR_NAME_OF_TRANSACTOR '@' /* begins the name of a cursor that keeps a transactor's name */
#define QR_CURSORS_MAX 32768	  /* in one partition */
#define QR_CURSORS_SMALL 128	  /* Log format 3 has only so many slots. */
#define QR_SLOT_MAX_BYTES 3
#define QR_NOTE_MAX 127
#define QR_CURSOR_MAX_BYTES (1 + QR_NOTE_MAX + 1 + QR_NAME_MAX + 5 * 8)

/** Bytes that a client keeps beside a name, such as the metadata of a Kafka consumer's offset. */
struct qr_note {
	uint8_t size_bytes;
	uint8_t bytes[QR_NOTE_MAX]; /* the unused ones are zero */
};

struct qr_cursor {
	char name[QR_NAME_MAX + 1]; /* of the consumer group; empty: there is no cursor */
	qr_index index;		    /* of the entry that wrote the cursor */
	qr_offset offset;	    /* the next record to process */
	uint64_t member;	    /* the member that holds the partition; 0: none */
	uint64_t time_ns;	    /* when the leader wrote the cursor, since 1970 */
	uint64_t creator;	    /* the hash of a subject; 0: the cluster was not secured */
	struct qr_note note;
};

/** Letters, digits, '.', '_' and '-', and no leading '.': safe in terminals, paths and JSON. */
bool qr_name_is_valid(struct qr_span name);
void qr_name_write(struct qr_writer *writer, const char *name);
/** What follows any QR_NAME_OF_TRANSACTOR must be empty or a valid name, or the reader fails. */
void qr_name_read(struct qr_reader *reader, char ret_name[QR_NAME_MAX + 1]);

/** A note stands before its name. An empty one takes no bytes. */
void qr_note_write(struct qr_writer *writer, const struct qr_note *note);
void qr_note_read(struct qr_reader *reader, struct qr_note *ret_note);

/** The number of a cursor's slot, or a count of slots. A small one takes one byte. */
void qr_slot_write(struct qr_writer *writer, uint32_t slot);
uint32_t qr_slot_read(struct qr_reader *reader);

void qr_cursor_write(struct qr_writer *writer, const struct qr_cursor *cursor);
struct qr_cursor qr_cursor_read(struct qr_reader *reader);

#endif
