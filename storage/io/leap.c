/* The two files with a step of the clocks. Their serial (copies.c) is the time of the step. */
#include "storage/io/leap.h"

#include "storage/format/put.h"
#include "storage/io/copies.h"

#define FILE_BYTES (IO_COPIES_HEADER_BYTES + 8)

static const struct io_copies files = {
	.names = {"leap", "leap-2"},
	.magic = 0x31435251u, /* "QRC1" */
	.bytes_max = FILE_BYTES,
	.what = "a step of the clocks",
};

struct qr_leap store_leap_load(const struct store_directory *directory)
{
	uint8_t bytes[FILE_BYTES + 1] = {0};
	struct io_copy copy = {.bytes = bytes};
	struct qr_reader reader = qr_reader_over(bytes + IO_COPIES_HEADER_BYTES, 8);
	struct store_problem ignored;

	if (io_copies_read(directory->fd, &files, &copy, &ignored) != QR_OK ||
	    copy.size_bytes != FILE_BYTES)
		return (struct qr_leap){0};
	return (struct qr_leap){qr_read_u64(&reader), copy.serial};
}

enum qr_error store_leap_save(struct store_directory *directory, struct qr_leap leap,
			      struct store_problem *ret_problem)
{
	uint8_t bytes[FILE_BYTES] = {0};

	store_put_u64(bytes + IO_COPIES_HEADER_BYTES, leap.size_ns);
	return io_copies_save(directory->fd, &files,
			      &(struct io_copy){bytes, sizeof(bytes), leap.at_ns}, ret_problem);
}
