/*
 * The two files that list which nodes support which log formats. After their header (copies.c)
 * comes one set of nodes, a little-endian u64, for each format from 2 on. A newer release writes
 * more sets, which this one ignores. The header's own word is HAS_LEVEL plus the confirmed level.
 * Releases up to 0.4.0 ignore that word, and write 0.
 *
 * A crash may leave the old list in one file and the new list in the other. Either is acceptable,
 * so the serial does not order them.
 */
#include "storage/io/support.h"

#include "consensus/base/codec.h"
#include "storage/format/put.h"
#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <unistd.h>

#define BYTES_MAX 512
#define HAS_LEVEL 0x100u

static const struct io_copies files = {
	.names = {"formats", "formats-2"},
	.magic = 0x31465251u, /* "QRF1" */
	.bytes_max = BYTES_MAX,
	.what = "the log formats that the other nodes support",
};

/** The newest format in a group's slots; STORE_FORMAT_UNSET if they cannot be read. */
static unsigned read_group_format(int folder, const char *group)
{
	char path[STORE_NAME_BYTES + sizeof("/state")];
	uint8_t bytes[STORE_SLOT_BYTES];
	uint64_t format = STORE_FORMAT_UNSET;
	struct store_slot slot;
	int fd;

	(void)snprintf(path, sizeof(path), "%.14s/state", group);
	fd = openat(folder, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return STORE_FORMAT_UNSET;
	for (unsigned s = 0; s < STORE_SLOTS; s++) {
		if (read(fd, bytes, sizeof(bytes)) == sizeof(bytes) &&
		    store_slot_decode(bytes, &slot) == QR_OK)
			format = qr_later(format, store_format_number(slot.format));
	}
	(void)close(fd);
	return (unsigned)format;
}

/** Up to release 0.4.0, each level has the number of its log format. */
static uint8_t infer_level_from_logs(int folder)
{
	DIR *stream = io_list(folder);
	const struct dirent *entry;
	uint64_t level = 0;

	/* NOLINTNEXTLINE(concurrency-mt-unsafe): a stream of our own */
	while (stream != NULL && (entry = readdir(stream)) != NULL) {
		if (fnmatch("group-????????", entry->d_name, 0) == 0)
			level = qr_later(level, read_group_format(folder, entry->d_name));
	}
	if (stream != NULL)
		(void)closedir(stream);
	return (uint8_t)level;
}

struct store_support store_support_load(struct store_directory *directory, uint8_t *ret_level)
{
	uint8_t bytes[BYTES_MAX + 1];
	struct io_copy copy = {.bytes = bytes};
	struct store_support support = {0};
	struct store_problem ignored;
	struct qr_reader reader;
	uint32_t word;

	if (io_copies_load(directory->fd, &files, &copy, &ignored) != QR_OK) {
		*ret_level = infer_level_from_logs(directory->fd);
		return support;
	}
	reader = qr_reader_over(bytes, copy.size_bytes);
	(void)qr_read_bytes(&reader, IO_COPIES_WORD);
	word = qr_read_u32(&reader);
	(void)qr_read_u64(&reader); /* the serial */
	/* Without a level, the number of sets tells the release that has written the file. */
	*ret_level = (uint8_t)(word != 0 ? word : 1 + qr_reader_left(&reader) / sizeof(qr_nodes));
	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		support.nodes[f] = qr_read_u64(&reader); /* 0 beyond the end of an older file */
	return support;
}

enum qr_error store_support_save(struct store_directory *directory,
				 const struct store_support *support, uint8_t level,
				 struct store_problem *ret_problem)
{
	uint8_t bytes[BYTES_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct io_copy copy = {.bytes = bytes};

	qr_write_zeros(&writer, IO_COPIES_HEADER_BYTES);
	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		qr_write_u64(&writer, support->nodes[f]);
	store_put_u32(bytes + IO_COPIES_WORD, HAS_LEVEL | level);
	copy.size_bytes = qr_writer_size(&writer);
	return io_copies_save(directory->fd, &files, &copy, ret_problem);
}
