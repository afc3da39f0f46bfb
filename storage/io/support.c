/*
 * The two files that list which nodes support which log formats. After their header (copies.c)
 * comes one set of nodes, a little-endian u64, for each format from 2 on. A newer release writes
 * more sets, which this one ignores.
 *
 * A crash may leave the old list in one file and the new list in the other. Either is acceptable,
 * so the serial does not order them.
 */
#include "storage/io/support.h"

#include "consensus/base/codec.h"
#include "storage/io/copies.h"

#define BYTES_MAX 512

static const struct io_copies files = {
	.names = {"formats", "formats-2"},
	.magic = 0x31465251u, /* "QRF1" */
	.bytes_max = BYTES_MAX,
	.what = "the log formats that the other nodes support",
};

struct store_support store_support_load(struct store_directory *directory)
{
	uint8_t bytes[BYTES_MAX + 1];
	struct io_copy copy = {.bytes = bytes};
	struct store_support support = {0};
	struct store_problem ignored;
	struct qr_reader reader;

	if (io_copies_load(directory->fd, &files, &copy, &ignored) != QR_OK)
		return support;
	reader = qr_reader_over(bytes, copy.size_bytes);
	(void)qr_read_bytes(&reader, IO_COPIES_HEADER_BYTES);
	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		support.nodes[f] = qr_read_u64(&reader); /* 0 beyond the end of an older file */
	return support;
}

enum qr_error store_support_save(struct store_directory *directory,
				 const struct store_support *support,
				 struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct io_copy copy = {.bytes = bytes};

	qr_write_zeros(&writer, IO_COPIES_HEADER_BYTES);
	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		qr_write_u64(&writer, support->nodes[f]);
	copy.size_bytes = qr_writer_size(&writer);
	return io_copies_save(directory->fd, &files, &copy, ret_problem);
}
