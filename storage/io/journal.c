/*
 * Creating and opening a core's journal. The file is complete before it gets its name, and has its
 * marks before the identity names it. replay.c ends its use.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"
#include "storage/format/sectors.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FREE_TIMES 8u /* a new journal takes at most an eighth of the free space */
#define PIECE_BYTES ((size_t)STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES)

void io_journal_name(char name[STORE_NAME_BYTES], unsigned core, const char *suffix)
{
	(void)snprintf(name, STORE_NAME_BYTES, "journal-%u%s", core, suffix);
}

uint32_t io_journal_blocks(int fd)
{
	struct stat status;
	off_t blocks;

	if (fstat(fd, &status) != 0 || status.st_size % QR_BLOCK_BYTES != 0)
		return 0;
	blocks = status.st_size / QR_BLOCK_BYTES - STORE_BATCH_BLOCKS_MAX - STORE_JOURNAL_MARKS;
	return blocks >= STORE_JOURNAL_BLOCKS_MIN && blocks <= STORE_JOURNAL_BLOCKS_MAX
		       ? (uint32_t)blocks
		       : 0;
}

/** Written space spares each batch an update of the file system's metadata. */
static bool create_journal(const struct store_directory *directory, unsigned core, uint32_t blocks)
{
	static _Alignas(QR_BLOCK_BYTES) uint8_t blank[PIECE_BYTES];
	size_t size_bytes = store_journal_mark_offset(blocks, STORE_JOURNAL_MARKS);
	int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | (directory->direct ? O_DIRECT : 0);
	char temporary[STORE_NAME_BYTES];
	char name[STORE_NAME_BYTES];
	struct store_problem problem;
	struct statvfs disk;
	bool is_written;
	int fd;

	if (fstatvfs(directory->fd, &disk) != 0 ||
	    disk.f_bavail * disk.f_frsize < FREE_TIMES * size_bytes)
		return false;
	io_journal_name(name, core, "");
	io_journal_name(temporary, core, IO_TEMPORARY_SUFFIX);
	fd = openat(directory->fd, temporary, flags, IO_FILE_MODE);
	is_written = fd >= 0;
	store_sectors_blank(blank, STORE_BATCH_BLOCKS_MAX);
	for (size_t at = 0; is_written && at < size_bytes; at += PIECE_BYTES) {
		size_t piece_bytes = size_bytes - at < PIECE_BYTES ? size_bytes - at : PIECE_BYTES;

		is_written = pwrite(fd, blank, piece_bytes, (off_t)at) == (ssize_t)piece_bytes;
	}
	is_written = is_written && fsync(fd) == 0 &&
		     io_take_beside(directory->fd, name, &problem) == QR_OK;
	if (fd >= 0)
		(void)close(fd);
	(void)unlinkat(directory->fd, temporary, 0);
	return is_written;
}

/** The first journal of a start chooses the secret, which no batch in the files has yet. */
static bool let_count(struct store_directory *directory, unsigned core, uint8_t cores, int fd)
{
	_Alignas(QR_BLOCK_BYTES) uint8_t marks[STORE_JOURNAL_MARKS][QR_BLOCK_BYTES];
	struct store_identity identity = directory->identity;
	struct store_problem problem;

	QR_ASSERT(core < cores && cores <= IO_JOURNALS_MAX);
	if (identity.journals == 0 &&
	    getrandom(&identity.secret, sizeof(identity.secret), 0) != sizeof(identity.secret))
		return false;
	identity.journals |= (uint64_t)1 << core;
	identity.cores = cores;
	for (unsigned m = 0; m < STORE_JOURNAL_MARKS; m++)
		store_sectors_mark(marks[m], (struct store_stamp){identity.secret, 0});
	if (pwrite(fd, marks, sizeof(marks),
		   (off_t)store_journal_mark_offset(io_journal_blocks(fd), 0)) != sizeof(marks) ||
	    fdatasync(fd) != 0 || io_write_identity(directory->fd, &identity, &problem) != QR_OK)
		return false;
	directory->identity = identity;
	return true;
}

/** False also for a file that release 0.3.0 has used: that release always writes the first mark. */
static bool has_sectors(int fd)
{
	_Alignas(QR_BLOCK_BYTES) uint8_t mark[QR_BLOCK_BYTES];
	uint32_t blocks = io_journal_blocks(fd);
	struct store_stamp stamp;

	return blocks != 0 &&
	       pread(fd, mark, sizeof(mark), (off_t)store_journal_mark_offset(blocks, 0)) ==
		       sizeof(mark) &&
	       store_sector_decode(mark, &stamp);
}

bool store_journal_open(struct store_directory *directory, unsigned core,
			struct store_journal_file *file)
{
	int flags = O_RDWR | O_CLOEXEC | (directory->direct ? O_DIRECT : 0);
	char name[STORE_NAME_BYTES];
	int fd;

	io_journal_name(name, core, "");
	fd = openat(directory->fd, name, flags);
	if (fd >= 0 && !has_sectors(fd)) { /* it does not count yet, so nothing is lost */
		(void)close(fd);
		(void)unlinkat(directory->fd, name, 0);
		fd = -1;
	}
	if (fd < 0 && create_journal(directory, core, file->blocks))
		fd = openat(directory->fd, name, flags);
	if (fd < 0)
		return false;
	if (!let_count(directory, core, file->cores, fd)) {
		(void)close(fd);
		return false;
	}
	file->fd = fd;
	file->blocks = io_journal_blocks(fd);
	file->secret = directory->identity.secret;
	return true;
}

void io_journal_begin(struct store_io *io, const struct store_journal_file *file)
{
	struct store_journal_parameters parameters = {.requests = io->depth,
						      .places = io->group_count};
	struct qr_arena *arena = &io->journal_arena;
	void *memory;

	if (io->journal != NULL || file == NULL)
		return;
	parameters.blocks = file->blocks;
	parameters.writers_min = file->writers_min;
	parameters.needs_writers = file->needs_writers;
	parameters.routine_ns = file->routine_ns;
	parameters.secret = file->secret;
	qr_arena_init(arena, NULL, 0);
	(void)store_journal_create(arena, &parameters);
	memory = mmap(NULL, arena->used_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
		      -1, 0);
	if (memory == MAP_FAILED)
		return; /* every write goes to its file */
	qr_arena_init(arena, memory, arena->used_bytes);
	arena->fresh = true;
	io->journal = store_journal_create(arena, &parameters);
	io->journal_fd = file->fd;
}
