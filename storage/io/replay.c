/*
 * The journals of a directory while no ring writes them: creating one, and finding the records that
 * a crash has left in them. A node writes those records to their files; a tool only reads them.
 *
 * A journal counts only while the identity file names it. That identity has a version which earlier
 * releases refuse, so none of them starts without the records. A replay ends by writing an identity
 * without journals, and a crash before that repeats the replay.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define JOURNALS_MAX 64 /* one for each core */
#define FREE_TIMES 8u	/* a new journal takes at most an eighth of the free space */
#define PIECE_BYTES ((size_t)STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES)

/** A record to replay. */
struct item {
	qr_group group;
	size_t order;
	struct store_record record;
};

struct store_replay {
	uint8_t *journals[JOURNALS_MAX]; /* the files' bytes */
	struct item *items;		 /* by group, then oldest first */
	size_t count;
	size_t room;
};

static void name_journal(char name[STORE_NAME_BYTES], unsigned core, const char *suffix)
{
	(void)snprintf(name, STORE_NAME_BYTES, "journal-%u%s", core, suffix);
}

/** @return the blocks of the journal's ring; 0: no journal has the file's size. */
static uint32_t ring_blocks(int fd)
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

/* ---- creating ---- */

/** Written space spares each batch an update of the file system's metadata. */
static bool create_journal(const struct store_directory *directory, unsigned core, uint32_t blocks)
{
	static _Alignas(QR_BLOCK_BYTES) uint8_t zeros[PIECE_BYTES];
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
	name_journal(name, core, "");
	name_journal(temporary, core, IO_TEMPORARY_SUFFIX);
	fd = openat(directory->fd, temporary, flags, IO_FILE_MODE);
	is_written = fd >= 0;
	for (size_t at = 0; is_written && at < size_bytes; at += PIECE_BYTES) {
		size_t piece_bytes = size_bytes - at < PIECE_BYTES ? size_bytes - at : PIECE_BYTES;

		is_written = write(fd, zeros, piece_bytes) == (ssize_t)piece_bytes;
	}
	is_written = is_written && fsync(fd) == 0 &&
		     io_take_beside(directory->fd, name, &problem) == QR_OK;
	if (fd >= 0)
		(void)close(fd);
	(void)unlinkat(directory->fd, temporary, 0);
	return is_written;
}

/** The first journal of a start chooses the secret, which no batch in the files has yet. */
static bool let_count(struct store_directory *directory, unsigned core, int fd)
{
	_Alignas(QR_BLOCK_BYTES) uint8_t mark[QR_BLOCK_BYTES] = {0};
	struct store_identity identity = directory->identity;
	struct store_problem problem;

	QR_ASSERT(core < JOURNALS_MAX);
	if (identity.journals == 0 &&
	    getrandom(&identity.secret, sizeof(identity.secret), 0) != sizeof(identity.secret))
		return false;
	identity.journals |= (uint64_t)1 << core;
	store_mark_seal(mark, 0, identity.secret);
	if (pwrite(fd, mark, sizeof(mark), (off_t)store_journal_mark_offset(ring_blocks(fd), 0)) !=
		    sizeof(mark) ||
	    fdatasync(fd) != 0 || io_write_identity(directory->fd, &identity, &problem) != QR_OK)
		return false;
	directory->identity = identity;
	return true;
}

bool store_journal_open(struct store_directory *directory, unsigned core,
			struct store_journal_file *file)
{
	int flags = O_WRONLY | O_CLOEXEC | (directory->direct ? O_DIRECT : 0);
	char name[STORE_NAME_BYTES];
	int fd;

	name_journal(name, core, "");
	fd = openat(directory->fd, name, flags);
	if (fd >= 0 && ring_blocks(fd) == 0) { /* it does not count yet, so nothing is lost */
		(void)close(fd);
		fd = -1;
	}
	if (fd < 0 && create_journal(directory, core, file->blocks))
		fd = openat(directory->fd, name, flags);
	if (fd < 0)
		return false;
	if (!let_count(directory, core, fd)) {
		(void)close(fd);
		return false;
	}
	file->fd = fd;
	file->blocks = ring_blocks(fd);
	file->secret = directory->identity.secret;
	return true;
}

/* ---- finding the records ---- */

/** One journal in memory. */
struct ring {
	const uint8_t *bytes;
	uint32_t blocks;
	uint64_t secret;
};

static const uint8_t *bytes_at(const struct ring *ring, uint64_t position)
{
	return ring->bytes + position % ring->blocks * QR_BLOCK_BYTES;
}

/** True if a batch of any lap begins at this place of the ring. */
static bool find_batch(const struct ring *ring, uint64_t position, struct store_batch *ret_batch)
{
	return store_batch_decode((struct qr_span){bytes_at(ring, position), PIECE_BYTES},
				  ring->secret, ret_batch) &&
	       ret_batch->position % ring->blocks == position % ring->blocks;
}

static enum qr_error add_records(struct store_replay *replay, const uint8_t *bytes,
				 const struct store_batch *batch)
{
	struct qr_reader reader = qr_reader_over(bytes + STORE_BATCH_HEADER_BYTES,
						 batch->size_bytes - STORE_BATCH_HEADER_BYTES);
	struct store_record record;
	enum qr_error error;

	while ((error = store_record_next(&reader, &record)) == QR_OK) {
		if (replay->count == replay->room) {
			size_t room = 2 * replay->room + 1024;
			struct item *more = reallocarray(replay->items, room, sizeof(*more));

			if (more == NULL)
				return QR_NO_MEMORY;
			replay->items = more;
			replay->room = room;
		}
		replay->items[replay->count] = (struct item){record.group, replay->count, record};
		replay->count++;
	}
	return error == QR_AGAIN ? QR_OK : QR_CORRUPT;
}

/** True if a mark is sound, and none names a batch from `end` on as durable. */
static bool marks_allow_end(const struct ring *ring, uint64_t end)
{
	bool has_mark = false;

	for (uint32_t m = 0; m < STORE_JOURNAL_MARKS; m++) {
		const uint8_t *bytes = ring->bytes + store_journal_mark_offset(ring->blocks, m);
		struct store_batch mark;

		if (!store_batch_decode((struct qr_span){bytes, QR_BLOCK_BYTES}, ring->secret,
					&mark))
			continue;
		if (mark.durable > end)
			return false;
		has_mark = true;
	}
	return has_mark;
}

/** From the newest batch's tail on. Batches that were in flight may be missing, but no others. */
static enum qr_error add_batches(struct store_replay *replay, const struct ring *ring)
{
	struct store_batch newest = {0};
	enum qr_error result = QR_OK;
	struct store_batch batch;
	uint64_t end;

	for (uint32_t block = 0; block < ring->blocks; block++) {
		if (find_batch(ring, block, &batch) && batch.position >= newest.position)
			newest = batch;
	}
	end = newest.position + qr_blocks_for(newest.size_bytes);
	if (!marks_allow_end(ring, end))
		result = QR_CORRUPT;
	for (uint64_t position = newest.tail; position < end && result != QR_NO_MEMORY;) {
		enum qr_error error = QR_OK;

		if (find_batch(ring, position, &batch) && batch.position == position) {
			error = add_records(replay, bytes_at(ring, position), &batch);
			position += qr_blocks_for(batch.size_bytes);
		} else if (position++ < newest.durable) {
			error = QR_CORRUPT;
		}
		result = error != QR_OK ? error : result;
	}
	return result;
}

/** A block that cannot be read holds no batch. That is damage only where a replay needs one. */
static void read_ring(int fd, uint8_t *bytes, size_t size_bytes)
{
	if (pread(fd, bytes, size_bytes, 0) != (ssize_t)size_bytes) {
		for (size_t at = 0; at < size_bytes; at += QR_BLOCK_BYTES) {
			if (pread(fd, bytes + at, QR_BLOCK_BYTES, (off_t)at) != QR_BLOCK_BYTES)
				memset(bytes + at, 0, QR_BLOCK_BYTES);
		}
	}
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* it would slow direct writes down */
}

/** Errors: QR_CORRUPT, also if the file is missing; QR_NO_MEMORY; QR_IO. */
static enum qr_error add_journal(const struct store_directory *directory, unsigned core,
				 const char *path, struct store_problem *problem)
{
	struct ring ring = {.secret = directory->identity.secret};
	enum qr_error error = QR_CORRUPT;
	char name[STORE_NAME_BYTES];
	size_t size_bytes;
	int fd;

	name_journal(name, core, "");
	fd = openat(directory->fd, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && errno != ENOENT)
		return io_told(problem, name, errno);
	ring.blocks = fd >= 0 ? ring_blocks(fd) : 0;
	size_bytes = store_journal_mark_offset(ring.blocks, STORE_JOURNAL_MARKS);
	if (ring.blocks != 0) {
		ring.bytes = directory->replay->journals[core] = malloc(size_bytes);
		error = QR_NO_MEMORY;
	}
	if (ring.bytes != NULL) {
		read_ring(fd, directory->replay->journals[core], size_bytes);
		error = add_batches(directory->replay, &ring);
	}
	if (fd >= 0)
		(void)close(fd);
	if (error != QR_CORRUPT)
		return error == QR_OK ? QR_OK : io_told(problem, name, ENOMEM);
	return store_problem_set(problem, error,
				 "%s/%s is damaged or missing: keep this directory; if the other "
				 "replicas are sound, start with an empty one and --lost-data",
				 path, name);
}

static int by_group(const void *left, const void *right)
{
	const struct item *a = left;
	const struct item *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

static void drop_voided(struct store_replay *replay)
{
	size_t kept = 0;

	if (replay->count != 0)
		qsort(replay->items, replay->count, sizeof(*replay->items), by_group);
	for (size_t i = 0; i < replay->count; i++) {
		struct item item = replay->items[i];

		if (item.record.kind != STORE_RECORD_VOID)
			replay->items[kept++] = item;
		while (item.record.kind == STORE_RECORD_VOID && kept != 0 &&
		       replay->items[kept - 1].group == item.group)
			kept--;
	}
	replay->count = kept;
}

enum qr_error io_replay_load(struct store_directory *directory, const char *path,
			     struct store_problem *problem)
{
	enum qr_error result = QR_OK;

	if (directory->identity.journals == 0)
		return QR_OK;
	directory->replay = calloc(1, sizeof(*directory->replay));
	if (directory->replay == NULL)
		return io_told(problem, path, ENOMEM);
	for (unsigned core = 0; core < JOURNALS_MAX; core++) {
		enum qr_error error = QR_OK;

		if ((directory->identity.journals >> core & 1) != 0)
			error = add_journal(directory, core, path, problem);
		if (error != QR_OK && error != QR_CORRUPT)
			return error;
		result = error != QR_OK ? error : result;
	}
	drop_voided(directory->replay);
	return result;
}

void io_replay_free(struct store_directory *directory)
{
	struct store_replay *replay = directory->replay;

	if (replay == NULL)
		return;
	for (unsigned core = 0; core < JOURNALS_MAX; core++)
		free(replay->journals[core]);
	free(replay->items);
	free(replay);
	directory->replay = NULL;
}

void store_replay_overlay(const struct store_replay *replay, qr_group group,
			  const struct store_op *op)
{
	enum store_record_kind kind =
		op->kind == STORE_OP_READ ? STORE_RECORD_SEGMENT : STORE_RECORD_SLOT;

	if (replay == NULL)
		return;
	for (size_t i = QR_SEARCH(replay->items, (uint32_t)replay->count, group, group);
	     i < replay->count && replay->items[i].group == group; i++) {
		const struct store_record *record = &replay->items[i].record;
		uint64_t at_bytes = (uint64_t)record->block * QR_BLOCK_BYTES;

		if (record->kind == kind &&
		    (kind == STORE_RECORD_SLOT || record->segment == op->segment) &&
		    at_bytes >= op->offset_bytes && at_bytes < op->offset_bytes + op->size_bytes)
			store_record_expand(record, op->data + (at_bytes - op->offset_bytes));
	}
}

/* ---- writing them to their files ---- */

static bool is_same_file(const struct store_record *a, const struct store_record *b)
{
	return a->group == b->group && a->kind == b->kind &&
	       (a->kind == STORE_RECORD_SLOT || a->segment == b->segment);
}

/** The order of the records within each file stays. */
static int by_file(const void *left, const void *right)
{
	const struct store_record *a = &((const struct item *)left)->record;
	const struct store_record *b = &((const struct item *)right)->record;

	if (a->group != b->group || is_same_file(a, b))
		return by_group(left, right);
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return a->segment < b->segment ? -1 : 1;
}

/** A file that is missing was removed by hand; recovery deals with that. */
static enum qr_error write_file(int folder, const struct item *items, size_t count,
				struct store_problem *problem)
{
	char group[STORE_NAME_BYTES];
	char file[STORE_NAME_BYTES] = STORE_STATE_NAME;
	char path[2 * STORE_NAME_BYTES];
	uint8_t block[QR_BLOCK_BYTES];
	enum qr_error error = QR_OK;
	bool is_written = true;
	int fd;

	store_group_name(group, items[0].group);
	if (items[0].record.kind == STORE_RECORD_SEGMENT)
		store_segment_name(file, items[0].record.segment);
	(void)snprintf(path, sizeof(path), "%s/%s", group, file);
	fd = openat(folder, path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? QR_OK : io_told(problem, path, errno);
	errno = ENOSPC; /* for a short write */
	for (size_t i = 0; i < count && is_written; i++) {
		store_record_expand(&items[i].record, block);
		is_written = pwrite(fd, block, sizeof(block),
				    (off_t)items[i].record.block * QR_BLOCK_BYTES) == sizeof(block);
	}
	if (!is_written || fdatasync(fd) != 0) {
		error = store_problem_set(problem, store_error_of(errno),
					  "%s: %s: the journal has records for this file; free "
					  "some space, or repair the disk, and start again",
					  path, strerrordesc_np(errno));
	}
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	(void)close(fd);
	return error;
}

static enum qr_error write_files(const struct store_directory *directory,
				 struct store_problem *problem)
{
	struct store_replay *replay = directory->replay;
	enum qr_error error = QR_OK;

	if (replay->count != 0)
		qsort(replay->items, replay->count, sizeof(*replay->items), by_file);
	for (size_t first = 0, end = 0; first < replay->count && error == QR_OK; first = end) {
		while (end < replay->count &&
		       is_same_file(&replay->items[first].record, &replay->items[end].record))
			end++;
		error = write_file(directory->fd, &replay->items[first], end - first, problem);
	}
	return error;
}

enum qr_error store_journal_replay(struct store_directory *directory, const char *path,
				   struct store_problem *ret_problem)
{
	enum qr_error error;

	if (directory->identity.journals == 0)
		return QR_OK;
	error = io_replay_load(directory, path, ret_problem);
	if (error == QR_OK)
		error = write_files(directory, ret_problem);
	io_replay_free(directory);
	if (error != QR_OK)
		return error;
	directory->identity.journals = 0;
	error = io_write_identity(directory->fd, &directory->identity, ret_problem);
	return error == QR_NO_SPACE
		       ? io_overwrite_identity(directory->fd, &directory->identity, ret_problem)
		       : error;
}
