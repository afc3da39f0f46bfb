/*
 * The two files that hold the confirmed level. The own word of their header (copies.c) is HAS_LEVEL
 * plus the level; releases up to 0.4.0 wrote 0. For release 0.5.0, a set of nodes follows for each
 * log format from 2 to 5, which says that every node supports it.
 *
 * A crash may leave the old level in one file and the new level in the other. Either is acceptable,
 * so the serial does not order them.
 */
#include "storage/io/level.h"

#include "consensus/base/codec.h"
#include "storage/format/put.h"
#include "storage/io/copies.h"
#include "storage/io/internal.h"

#define BYTES_MAX 512
#define HAS_LEVEL 0x100u
#define FIRST_LEVEL 1
#define SETS 4

static const struct io_copies files = {
	.names = {"formats", "formats-2"},
	.magic = 0x31465251u, /* "QRF1" */
	.bytes_max = BYTES_MAX,
	.what = "the release whose formats the cluster uses",
};

uint8_t store_level_load(const struct store_directory *directory)
{
	uint8_t bytes[BYTES_MAX + 1];
	struct io_copy copy = {.bytes = bytes};
	struct store_problem ignored;
	struct qr_reader reader;
	uint32_t word;

	if (io_copies_read(directory->fd, &files, &copy, &ignored) != QR_OK)
		return io_has_groups(directory->fd) ? FIRST_LEVEL : 0;
	reader = qr_reader_over(bytes + IO_COPIES_WORD, sizeof(word));
	word = qr_read_u32(&reader);
	return word != 0 ? (uint8_t)word : FIRST_LEVEL;
}

enum qr_error store_level_save(struct store_directory *directory, uint8_t level,
			       struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct io_copy copy = {.bytes = bytes};

	qr_write_zeros(&writer, IO_COPIES_HEADER_BYTES);
	for (unsigned s = 0; s < SETS; s++)
		qr_write_u64(&writer, ~qr_nodes_of(0));
	store_put_u32(bytes + IO_COPIES_WORD, HAS_LEVEL | level);
	copy.size_bytes = qr_writer_size(&writer);
	return io_copies_save(directory->fd, &files, &copy, ret_problem);
}
