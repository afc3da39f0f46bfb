/* Each write has a thread, which owns its `struct tool_write` until it sets `is_done`. */
#include "control/recovery/upload/writer.h"

#include "consensus/base/assert.h"

static void *run(void *argument)
{
	struct tool_write *write = argument;
	char name[ARCHIVE_NAME_BYTES];

	write->object.size_bytes = 0;
	if (write->is_check) {
		write->error = archive_get(write->timeline, &write->object, &write->plain,
					   &write->problem);
	} else if (write->plain.size_bytes != 0) {
		write->error = archive_put(write->timeline, &write->object,
					   archive_buffer_span(&write->plain), &write->problem);
	} else {
		write->error = archive_bucket_delete(
			write->timeline->bucket,
			archive_name(write->timeline, &write->object, name), &write->problem);
	}
	/* W1: release; the thread no longer uses `plain`. Pairs with W2. */
	__atomic_store_n(&write->is_done, true, __ATOMIC_RELEASE);
	return NULL;
}

static void join(struct tool_writer *writer, struct tool_write *write)
{
	if (write->timeline == NULL)
		return;
	(void)pthread_join(write->thread, NULL);
	write->timeline = NULL;
	if (write->error == QR_OK) {
		writer->uploaded_bytes += write->object.size_bytes;
	} else if (writer->error == QR_OK) {
		writer->error = write->error;
		writer->problem = write->problem;
		writer->failed = write->object;
	}
}

static struct tool_write *take_oldest(struct tool_writer *writer)
{
	struct tool_write *write = &writer->writes[writer->next++ % TOOL_WRITES_MAX];

	join(writer, write);
	write->plain.size_bytes = 0;
	write->is_check = false;
	return write;
}

static void start(struct tool_writer *writer, struct tool_write *write,
		  struct archive_object object)
{
	if (writer->error != QR_OK)
		return;
	write->object = object;
	write->is_done = false;
	write->timeline = writer->timeline;
	if (pthread_create(&write->thread, NULL, run, write) != 0) {
		write->timeline = NULL;
		writer->error =
			store_problem_set(&writer->problem, QR_NO_MEMORY, "cannot start a thread");
	}
}

/** Swap `spare` for the largest buffer of a finished write, whose pages cause no more faults. */
static void reuse_buffer(struct tool_writer *writer, struct archive_buffer *spare)
{
	for (uint32_t w = 0; w < TOOL_WRITES_MAX; w++) {
		struct tool_write *write = &writer->writes[w];
		const struct archive_buffer smaller = *spare;

		/* W2: acquire; pairs with W1. */
		if (__atomic_load_n(&write->is_done, __ATOMIC_ACQUIRE) &&
		    write->plain.room_bytes > smaller.room_bytes) {
			*spare = write->plain;
			write->plain = smaller;
		}
	}
	spare->size_bytes = 0;
}

void tool_writer_put(struct tool_writer *writer, struct archive_object object,
		     struct archive_buffer *plain)
{
	struct tool_write *write = take_oldest(writer);
	const struct archive_buffer spare = write->plain;

	QR_ASSERT(plain->size_bytes != 0);
	write->plain = *plain;
	*plain = spare;
	start(writer, write, object);
	reuse_buffer(writer, plain);
}

void tool_writer_delete(struct tool_writer *writer, struct archive_object object)
{
	start(writer, take_oldest(writer), object);
}

void tool_writer_check(struct tool_writer *writer, struct archive_object object)
{
	struct tool_write *write = take_oldest(writer);

	write->is_check = true;
	start(writer, write, object);
}

enum qr_error tool_writer_flush(struct tool_writer *writer)
{
	for (uint32_t w = 0; w < TOOL_WRITES_MAX; w++)
		archive_buffer_fini(&take_oldest(writer)->plain);
	return writer->error;
}
