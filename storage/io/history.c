/*
 * The two files with a directory's history, which follows their header (copies.c).
 *
 * A crash may leave an open history in one file, and its successor in the other. The node has not
 * used the successor yet, so either is acceptable, and the serial does not order them.
 */
#include "storage/io/history.h"

#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_BYTES (STORE_HISTORY_AT + QR_HISTORY_BYTES)

_Static_assert(STORE_HISTORY_AT == IO_COPIES_HEADER_BYTES, "the history follows the header");

static const struct io_copies files = {
	.names = {STORE_HISTORY_FILE, STORE_HISTORY_FILE "-2"},
	.magic = 0x31485251u, /* "QRH1" */
	.bytes_max = FILE_BYTES,
	.what = "the history that this node belongs to",
};

static void encode(const struct qr_history *history, uint8_t ret_bytes[FILE_BYTES])
{
	struct qr_writer writer = qr_writer_over(ret_bytes, FILE_BYTES);

	qr_write_zeros(&writer, STORE_HISTORY_AT);
	qr_history_write(&writer, history);
}

/** @param get  io_copies_load, or io_copies_read. QR_NOT_FOUND also gives a history. */
static enum qr_error load(int folder, typeof(io_copies_load) get, struct qr_history *ret_history,
			  struct store_problem *ret_problem)
{
	uint8_t bytes[FILE_BYTES + 1];
	struct io_copy copy = {.bytes = bytes};
	enum qr_error error = get(folder, &files, &copy, ret_problem);
	struct qr_reader reader;

	if (error == QR_NOT_FOUND) {
		*ret_history =
			(struct qr_history){.flags = io_has_groups(folder) ? 0 : QR_HISTORY_OPEN};
	}
	if (error != QR_OK)
		return error;
	reader = qr_reader_over(bytes + STORE_HISTORY_AT, copy.size_bytes - STORE_HISTORY_AT);
	*ret_history = qr_history_read(&reader);
	if (!reader.failed)
		return QR_OK;
	return store_problem_set(ret_problem, QR_VERSION,
				 "a later release has written the file '" STORE_HISTORY_FILE
				 "': use that release");
}

enum qr_error store_history_load(struct store_directory *directory, struct qr_history *ret_history,
				 struct store_problem *ret_problem)
{
	enum qr_error error = load(directory->fd, io_copies_load, ret_history, ret_problem);

	if (error != QR_NOT_FOUND)
		return error;
	return qr_history_is_open(ret_history)
		       ? store_history_save(directory, ret_history, ret_problem)
		       : QR_OK;
}

enum qr_error store_history_read(int folder, struct qr_history *ret_history,
				 struct store_problem *ret_problem)
{
	enum qr_error error = load(folder, io_copies_read, ret_history, ret_problem);

	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error store_history_save(struct store_directory *directory,
				 const struct qr_history *history,
				 struct store_problem *ret_problem)
{
	uint8_t bytes[FILE_BYTES];

	encode(history, bytes);
	return io_copies_save(directory->fd, &files, &(struct io_copy){bytes, sizeof(bytes), 0},
			      ret_problem);
}

enum qr_error store_history_mark_replaced(struct store_directory *directory,
					  struct store_problem *ret_problem)
{
	int fd = openat(directory->fd, STORE_HISTORY_REPLACED_FILE,
			O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0640);

	if (fd >= 0 && close(fd) == 0 && fsync(directory->fd) == 0)
		return QR_OK;
	return store_problem_set(ret_problem, QR_IO,
				 "the file '" STORE_HISTORY_REPLACED_FILE "' cannot be created: %s",
				 strerrordesc_np(errno));
}

bool store_history_is_replaced(int folder)
{
	return faccessat(folder, STORE_HISTORY_REPLACED_FILE, F_OK, 0) == 0;
}

void store_history_share(const char *run_dir, qr_node node, const struct qr_history *history)
{
	uint8_t bytes[FILE_BYTES];
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), STORE_HISTORY_COPY, run_dir, node);
	fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644);
	if (fd < 0)
		return;
	encode(history, bytes);
	(void)!pwrite(fd, bytes, sizeof(bytes), 0);
	(void)close(fd);
}
