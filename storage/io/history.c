/*
 * The two files with a directory's history, which follows their header (copies.c).
 *
 * A crash may leave an open history in one file, and its successor in the other. The node has not
 * used the successor yet, so either is acceptable, and the serial does not order them.
 */
#include "storage/io/history.h"

#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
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

enum qr_error store_history_load(struct store_directory *directory, struct qr_history *ret_history,
				 struct store_problem *ret_problem)
{
	uint8_t bytes[FILE_BYTES + 1];
	struct io_copy copy = {.bytes = bytes};
	enum qr_error error = io_copies_load(directory->fd, &files, &copy, ret_problem);
	struct qr_reader reader;

	if (error == QR_NOT_FOUND) {
		bool is_empty = !io_has_groups(directory->fd);

		*ret_history = (struct qr_history){.flags = is_empty ? QR_HISTORY_OPEN : 0};
		return is_empty ? store_history_save(directory, ret_history, ret_problem) : QR_OK;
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

enum qr_error store_history_save(struct store_directory *directory,
				 const struct qr_history *history,
				 struct store_problem *ret_problem)
{
	uint8_t bytes[FILE_BYTES];

	encode(history, bytes);
	return io_copies_save(directory->fd, &files, &(struct io_copy){bytes, sizeof(bytes), 0},
			      ret_problem);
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
