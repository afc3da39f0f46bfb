/*
 * A small list that a node keeps in two files, the same in both. They are replaced as a whole, one
 * after the other, when both new ones have been written beside them. On a full disk they are
 * overwritten in place instead, because deleting a log changes such a list. A crash at any line
 * leaves the old list or the new one, and damage to one file costs nothing: the one with the higher
 * serial counts.
 *
 * Both begin, little-endian, with
 *
 *   0 magic, 4 version u16, 6 zero, 8 crc of the file (its place zero), 12 the list's own u32,
 *   16 serial u64
 */
#include "storage/io/copies.h"

#include "consensus/base/crc.h"
#include "storage/format/entry.h"
#include "storage/format/put.h"
#include "storage/io/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* This part of its maximum is allocated after a file's end, so a list can grow on a full disk. */
#define SPARE_PART 8
#define SPARE_BYTES_MAX (128u << 10)

/** Errors: QR_CORRUPT; QR_VERSION. */
static enum qr_error check(const struct io_copies *kind, struct io_copy *copy)
{
	struct qr_reader reader = qr_reader_over(copy->bytes, copy->size_bytes);
	uint32_t magic = qr_read_u32(&reader);
	uint16_t version = qr_read_u16(&reader);
	uint32_t crc;

	(void)qr_read_u16(&reader);
	crc = qr_read_u32(&reader);
	(void)qr_read_u32(&reader);
	copy->serial = qr_read_u64(&reader);
	if (reader.failed || magic != kind->magic)
		return QR_CORRUPT;
	if (crc != qr_crc32c_around(copy->bytes, copy->size_bytes, 8))
		return QR_CORRUPT;
	return version == STORE_FORMAT_VERSION ? QR_OK : QR_VERSION;
}

/** Errors: QR_NOT_FOUND; QR_CORRUPT, also of what cannot be read; QR_VERSION. */
static enum qr_error load(int folder, const struct io_copies *kind, unsigned number,
			  struct io_copy *copy)
{
	int fd = openat(folder, kind->names[number], O_RDONLY | O_CLOEXEC);
	ssize_t size_bytes;

	if (fd < 0)
		return errno == ENOENT ? QR_NOT_FOUND : QR_CORRUPT;
	size_bytes = pread(fd, copy->bytes, kind->bytes_max + 1, 0);
	(void)close(fd);
	if (size_bytes < 0 || (size_t)size_bytes > kind->bytes_max)
		return QR_CORRUPT;
	copy->size_bytes = (size_t)size_bytes;
	return check(kind, copy);
}

/** The copy to go by; IO_COPIES: there is none. Errors: those of load, the worst. */
static enum qr_error choose(int folder, const struct io_copies *kind, struct io_copy *copy,
			    unsigned *ret_chosen)
{
	enum qr_error worst = QR_NOT_FOUND;
	uint64_t newest = 0;

	*ret_chosen = IO_COPIES;
	for (unsigned c = 0; c < IO_COPIES; c++) {
		enum qr_error error = load(folder, kind, c, copy);

		if (error == QR_VERSION)
			return QR_VERSION;
		if (error == QR_OK && (*ret_chosen == IO_COPIES || copy->serial > newest)) {
			*ret_chosen = c;
			newest = copy->serial;
		}
		if (error == QR_CORRUPT)
			worst = QR_CORRUPT;
	}
	return *ret_chosen == IO_COPIES ? worst : QR_OK;
}

/** Allocate space for both files without changing their lengths. Returns false if that fails. */
static bool allocate_all(int folder, const struct io_copies *kind, size_t size_bytes)
{
	for (unsigned c = 0; c < IO_COPIES; c++) {
		int fd = openat(folder, kind->names[c], O_WRONLY | O_CLOEXEC);
		bool is_allocated =
			fd >= 0 && fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size_bytes) == 0;

		if (fd >= 0)
			(void)close(fd);
		if (!is_allocated)
			return false;
	}
	return true;
}

/** A crash may tear the file that is being overwritten, so the other one must be sound. */
static enum qr_error overwrite_all(int folder, const struct io_copies *kind, struct qr_span bytes,
				   struct store_problem *problem)
{
	struct io_copy present = {.bytes = malloc(kind->bytes_max + 1)};
	enum qr_error error = QR_NO_MEMORY;
	unsigned sound = 0;

	if (present.bytes != NULL)
		error = choose(folder, kind, &present, &sound);
	free(present.bytes);
	for (unsigned c = 1; c <= IO_COPIES && error == QR_OK; c++)
		error = io_overwrite(folder, kind->names[(sound + c) % IO_COPIES], bytes, problem);
	return error;
}

/** @param ret_replaces  either file may be the old one or the new one, whatever the error is. */
static enum qr_error write_all(int folder, const struct io_copies *kind, const struct io_copy *copy,
			       bool *ret_replaces, struct store_problem *problem)
{
	struct qr_span bytes = {copy->bytes, copy->size_bytes};
	enum qr_error error = QR_OK;

	store_put_u32(copy->bytes, kind->magic);
	store_put_u16(copy->bytes + 4, STORE_FORMAT_VERSION);
	store_put_u16(copy->bytes + 6, 0);
	store_put_u64(copy->bytes + 16, copy->serial);
	store_put_u32(copy->bytes + 8, qr_crc32c_around(copy->bytes, copy->size_bytes, 8));
	for (unsigned c = 0; c < IO_COPIES && error == QR_OK; c++)
		error = io_write_beside(folder, kind->names[c], bytes, problem);
	*ret_replaces = error == QR_OK;
	for (unsigned c = 0; c < IO_COPIES && error == QR_OK; c++)
		error = io_take_beside(folder, kind->names[c], problem);
	if (!*ret_replaces && error == QR_NO_SPACE &&
	    allocate_all(folder, kind, bytes.size_bytes)) {
		*ret_replaces = true;
		error = overwrite_all(folder, kind, bytes, problem);
	}
	if (error == QR_OK) {
		(void)allocate_all(folder, kind,
				   bytes.size_bytes + qr_earlier(kind->bytes_max / SPARE_PART,
								 SPARE_BYTES_MAX));
	}
	return error;
}

enum qr_error io_copies_read(int folder, const struct io_copies *kind, struct io_copy *copy,
			     struct store_problem *ret_problem)
{
	unsigned chosen;
	enum qr_error error = choose(folder, kind, copy, &chosen);

	if (error == QR_OK)
		error = load(folder, kind, chosen, copy);
	if (error == QR_VERSION) {
		return store_problem_set(ret_problem, error,
					 "%s was written in another format version: use the "
					 "release that wrote it",
					 kind->names[0]);
	}
	if (error == QR_CORRUPT) {
		return store_problem_set(
			ret_problem, error,
			"%s and %s in the data directory are damaged, which list %s: restore one "
			"of "
			"them, or start this node with an empty directory and --lost-data",
			kind->names[0], kind->names[1], kind->what);
	}
	return error;
}

enum qr_error io_copies_load(int folder, const struct io_copies *kind, struct io_copy *copy,
			     struct store_problem *ret_problem)
{
	enum qr_error error = io_copies_read(folder, kind, copy, ret_problem);
	bool replaces;

	if (error != QR_OK)
		return error;
	copy->serial++;
	error = write_all(folder, kind, copy, &replaces, ret_problem);
	return error == QR_NO_SPACE ? QR_OK : error; /* A node must start on a full disk. */
}

enum qr_error io_copies_save(int folder, const struct io_copies *kind, const struct io_copy *copy,
			     struct store_problem *ret_problem)
{
	bool replaces;
	enum qr_error error = write_all(folder, kind, copy, &replaces, ret_problem);

	return error != QR_OK && replaces ? QR_IO : error;
}
