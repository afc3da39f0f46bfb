/*
 * Uploads, checks and deletes several objects at once, so that a bucket's latency does not add up.
 */
#ifndef CTL_RECOVERY_UPLOAD_WRITER_H
#define CTL_RECOVERY_UPLOAD_WRITER_H

#include "control/recovery/archive/timeline.h"

#include <pthread.h>

#define TOOL_WRITES_MAX 6

/** The caller zeroes this, and sets `timeline`. After a failure, the writer begins nothing new. */
struct tool_writer {
	const struct archive_timeline *timeline;
	enum qr_error error;
	struct store_problem problem;
	struct archive_object failed; /* to which the error belongs */
	uint64_t uploaded_bytes;

	uint32_t next;
	struct tool_write {
		const struct archive_timeline *timeline; /* NULL: no thread runs */
		pthread_t thread;
		struct archive_object object;
		struct archive_buffer plain; /* empty: delete or check the object */
		bool is_check;
		bool is_done;
		enum qr_error error;
		struct store_problem problem;
	} writes[TOOL_WRITES_MAX];
};

/** @param plain  not empty. The writer takes its content, and leaves it empty. */
void tool_writer_put(struct tool_writer *writer, struct archive_object object,
		     struct archive_buffer *plain);
void tool_writer_delete(struct tool_writer *writer, struct archive_object object);
/** Download and unseal the object, and discard it. */
void tool_writer_check(struct tool_writer *writer, struct archive_object object);
/** Wait for all writes, and free their memory. Durability: all are durable on QR_OK. */
QR_MUST_USE enum qr_error tool_writer_flush(struct tool_writer *writer);

#endif
