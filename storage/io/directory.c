/*
 * A node's data directory: who may use it, whose it is, and the folders of its groups.
 *
 * The lock is flock on DIR/lock: it goes away with the process, however that ends. The writes of a
 * killed process may still be in flight then. So its rings hold DIR itself locked until the kernel
 * has ended them, and a start waits for that: no old write lands on a new one. The identity is
 * written as a temporary file that is renamed, and so are the state files of groups: a crash
 * leaves either none of it or all of it, and *.tmp, which the next start removes. Folders are
 * synced at every start: a name that a killed process gave without having lived to sync it becomes
 * durable before anything is built on it.
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/format/entry.h"
#include "storage/format/put.h"
#include "storage/format/slot.h"
#include "storage/format/snapshot.h"
#include "storage/io/internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 * DIR/node: 0 magic, 4 version u16, 6 node u8, 7 zero, 8 crc of 24 bytes (its place zero), 12 zero,
 * 16 cluster. While journals count, the version is 4, and it adds: 7 the number of cores, 12 crc of
 * the following, 24 the secret, 32 the cores with journals. Version 3 lacks the number of cores.
 */
#define IDENTITY_MAGIC 0x314e5251u /* "QRN1" */
#define IDENTITY_BYTES 24
#define IDENTITY_BARE_JOURNALS 3
#define IDENTITY_JOURNALED 4
#define JOURNALS_BYTES 16
#define IDENTITY_NAME "node"
#define PROBE_NAME "probe.tmp"
#define SEGMENT_SUFFIX ".seg"
#define FRAMES_SUFFIX ".pack"
#define SNAPSHOT_PREFIX "snapshot-"
#define STATE_BYTES ((size_t)STORE_SLOTS * STORE_SLOT_BYTES)
#define INFLATED_PART 64 /* of a segment: more than the file system's own blocks take */
#define RINGS_END_MS 30000u

/* ---- small things ---- */

enum qr_error store_problem_set(struct store_problem *problem, enum qr_error error,
				const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
	return error;
}

enum qr_error store_error_of(int number)
{
	switch (number) {
	case 0:
		return QR_OK;
	case ENOSPC:
	case EDQUOT:
		return QR_NO_SPACE;
	case ENOENT:
		return QR_NOT_FOUND;
	case ENOMEM:
		return QR_NO_MEMORY;
	default:
		return QR_IO;
	}
}

enum qr_error io_told(struct store_problem *problem, const char *name, int number)
{
	return store_problem_set(problem, store_error_of(number), "%s: %s", name,
				 strerrordesc_np(number));
}

void store_group_name(char *name, qr_group group)
{
	(void)snprintf(name, STORE_NAME_BYTES, "group-%08x", group);
}

bool store_group_parse(const char *name, qr_group *ret_group)
{
	char expected[STORE_NAME_BYTES];

	if (strncmp(name, "group-", 6) != 0)
		return false;
	*ret_group = (qr_group)strtoul(name + 6, NULL, 16);
	store_group_name(expected, *ret_group);
	return strcmp(name, expected) == 0;
}

void store_segment_name(char *name, uint64_t segment)
{
	(void)snprintf(name, STORE_NAME_BYTES, "%016llx" SEGMENT_SUFFIX,
		       (unsigned long long)segment);
}

void store_frames_name(char *name, uint64_t segment)
{
	(void)snprintf(name, STORE_NAME_BYTES, "%016llx" FRAMES_SUFFIX,
		       (unsigned long long)segment);
}

void store_snapshot_name(char *name, uint32_t number)
{
	(void)snprintf(name, STORE_NAME_BYTES, SNAPSHOT_PREFIX "%u", number);
}

enum qr_error io_overwrite(int folder, const char *name, struct qr_span bytes,
			   struct store_problem *problem)
{
	int fd = openat(folder, name, O_WRONLY | O_CLOEXEC);
	bool is_written;
	int failed;

	if (fd < 0)
		return io_told(problem, name, errno);
	errno = ENOSPC; /* for a short write */
	is_written = pwrite(fd, bytes.data, bytes.size_bytes, 0) == (ssize_t)bytes.size_bytes &&
		     ftruncate(fd, (off_t)bytes.size_bytes) == 0 && fsync(fd) == 0;
	failed = errno;
	(void)close(fd);
	return is_written ? QR_OK : io_told(problem, name, failed);
}

enum qr_error io_write_beside(int folder, const char *name, struct qr_span bytes,
			      struct store_problem *problem)
{
	char temporary[STORE_NAME_BYTES];
	int failed;
	int fd;

	(void)snprintf(temporary, sizeof(temporary), "%s" IO_TEMPORARY_SUFFIX, name);
	fd = openat(folder, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, IO_FILE_MODE);
	if (fd < 0)
		return io_told(problem, name, errno);
	errno = ENOSPC; /* for a short write */
	failed = pwrite(fd, bytes.data, bytes.size_bytes, 0) == (ssize_t)bytes.size_bytes &&
				 fsync(fd) == 0
			 ? 0
			 : errno;
	if (close(fd) != 0 && failed == 0)
		failed = errno;
	return failed == 0 ? QR_OK : io_told(problem, name, failed);
}

enum qr_error io_take_beside(int folder, const char *name, struct store_problem *problem)
{
	char temporary[STORE_NAME_BYTES];

	(void)snprintf(temporary, sizeof(temporary), "%s" IO_TEMPORARY_SUFFIX, name);
	if (renameat(folder, temporary, folder, name) != 0 || fsync(folder) != 0)
		return io_told(problem, name, errno);
	return QR_OK;
}

enum qr_error io_write_file(int folder, const char *name, struct qr_span bytes,
			    struct store_problem *problem)
{
	enum qr_error error = io_write_beside(folder, name, bytes, problem);

	return error == QR_OK ? io_take_beside(folder, name, problem) : error;
}

static bool ends_with(const char *name, const char *suffix)
{
	size_t length = strlen(name);
	size_t suffix_length = strlen(suffix);

	return length >= suffix_length && strcmp(name + length - suffix_length, suffix) == 0;
}

DIR *store_folder_list(int folder)
{
	int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *stream = fd < 0 ? NULL : fdopendir(fd);

	if (stream == NULL && fd >= 0)
		(void)close(fd);
	return stream;
}

const char *store_folder_next(DIR *stream)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): a stream of our own */
	const struct dirent *entry = stream != NULL ? readdir(stream) : NULL;

	return entry != NULL ? entry->d_name : NULL;
}

/* ---- lock and identity ---- */

enum qr_error io_take_lock(struct store_directory *directory, const char *path, int how,
			   struct store_problem *problem)
{
	if (flock(directory->lock_fd, how | LOCK_NB) == 0)
		return QR_OK;
	if (errno != EWOULDBLOCK)
		return io_told(problem, path, errno);
	if (how == LOCK_SH) {
		return store_problem_set(problem, QR_LOCKED,
					 "%s is in use by a running node: stop it first", path);
	}
	return store_problem_set(problem, QR_LOCKED,
				 "%s is in use by another process: stop it, or give this node a "
				 "directory of its own",
				 path);
}

/** @return the size of the file. */
static size_t encode_identity(uint8_t bytes[IDENTITY_BYTES + JOURNALS_BYTES],
			      const struct store_identity *identity)
{
	memset(bytes, 0, IDENTITY_BYTES + JOURNALS_BYTES);
	store_put_u32(bytes, IDENTITY_MAGIC);
	store_put_u16(bytes + 4, STORE_FORMAT_VERSION);
	bytes[6] = identity->node;
	store_put_u64(bytes + 16, identity->cluster);
	if (identity->journals != 0) {
		store_put_u16(bytes + 4, IDENTITY_JOURNALED);
		bytes[7] = identity->cores;
		store_put_u64(bytes + 24, identity->secret);
		store_put_u64(bytes + 32, identity->journals);
		store_put_u32(bytes + 12, qr_crc32c(0, bytes + IDENTITY_BYTES, JOURNALS_BYTES));
	}
	store_put_u32(bytes + 8, qr_crc32c_around(bytes, IDENTITY_BYTES, 8));
	return identity->journals != 0 ? IDENTITY_BYTES + JOURNALS_BYTES : IDENTITY_BYTES;
}

enum qr_error io_write_identity(int folder, const struct store_identity *identity,
				struct store_problem *problem)
{
	uint8_t bytes[IDENTITY_BYTES + JOURNALS_BYTES];

	return io_write_file(folder, IDENTITY_NAME,
			     (struct qr_span){bytes, encode_identity(bytes, identity)}, problem);
}

enum qr_error io_overwrite_identity(int folder, const struct store_identity *identity,
				    struct store_problem *problem)
{
	uint8_t bytes[IDENTITY_BYTES + JOURNALS_BYTES];
	size_t size_bytes = encode_identity(bytes, identity);
	int fd = openat(folder, IDENTITY_NAME, O_WRONLY | O_DSYNC | O_CLOEXEC);
	enum qr_error error = QR_OK;

	if (fd < 0 || pwrite(fd, bytes, size_bytes, 0) < 0)
		error = io_told(problem, IDENTITY_NAME, errno);
	if (fd >= 0)
		(void)close(fd);
	return error;
}

static enum qr_error decode_identity(const uint8_t bytes[IDENTITY_BYTES + JOURNALS_BYTES],
				     struct store_identity *ret_identity)
{
	struct qr_reader reader = qr_reader_over(bytes, IDENTITY_BYTES + JOURNALS_BYTES);
	uint32_t magic = qr_read_u32(&reader);
	uint16_t version = qr_read_u16(&reader);
	qr_node node = qr_read_u8(&reader);
	uint8_t cores = qr_read_u8(&reader);
	bool has_journals = version == (cores == 0 ? IDENTITY_BARE_JOURNALS : IDENTITY_JOURNALED);
	uint32_t journals_crc;
	uint32_t crc;

	crc = qr_read_u32(&reader);
	journals_crc = qr_read_u32(&reader);
	if (magic != IDENTITY_MAGIC || crc != qr_crc32c_around(bytes, IDENTITY_BYTES, 8) ||
	    node == 0 || node > QR_NODE_MAX)
		return QR_CORRUPT;
	if (version != STORE_FORMAT_VERSION && !has_journals)
		return QR_VERSION;
	if (has_journals && journals_crc != qr_crc32c(0, bytes + IDENTITY_BYTES, JOURNALS_BYTES))
		return QR_CORRUPT;
	ret_identity->node = node;
	ret_identity->cores = cores;
	ret_identity->cluster = qr_read_u64(&reader);
	ret_identity->secret = has_journals ? qr_read_u64(&reader) : 0;
	ret_identity->journals = has_journals ? qr_read_u64(&reader) : 0;
	return QR_OK;
}

/** Errors: QR_NOT_FOUND without a text: there is none. */
static enum qr_error read_identity(const struct store_directory *directory, const char *path,
				   struct store_identity *ret_identity,
				   struct store_problem *problem)
{
	uint8_t bytes[IDENTITY_BYTES + JOURNALS_BYTES] = {0};
	int fd = openat(directory->fd, IDENTITY_NAME, O_RDONLY | O_CLOEXEC);
	enum qr_error error = QR_CORRUPT;

	if (fd < 0)
		return errno == ENOENT ? QR_NOT_FOUND : io_told(problem, path, errno);
	if (pread(fd, bytes, sizeof(bytes), 0) >= IDENTITY_BYTES)
		error = decode_identity(bytes, ret_identity);
	(void)close(fd);
	if (error == QR_VERSION) {
		return store_problem_set(
			problem, error,
			"%s was written in another format version: use the release "
			"that wrote it",
			path);
	}
	if (error != QR_OK) {
		return store_problem_set(problem, error,
					 "%s/" IDENTITY_NAME
					 " is damaged: restore it, or start this node with "
					 "an empty directory and --lost-data",
					 path);
	}
	return QR_OK;
}

bool io_has_groups(int folder)
{
	DIR *stream = store_folder_list(folder);
	bool found = false;

	for (const char *file; !found && (file = store_folder_next(stream)) != NULL;)
		found = strncmp(file, "group-", 6) == 0;
	if (stream != NULL)
		(void)closedir(stream);
	return found;
}

static enum qr_error check_identity(struct store_directory *directory, const char *path,
				    const struct store_identity *wanted,
				    struct store_problem *problem)
{
	struct store_identity found = {0};
	enum qr_error error = read_identity(directory, path, &found, problem);

	if (error == QR_NOT_FOUND) {
		if (io_has_groups(directory->fd)) {
			return store_problem_set(problem, QR_CORRUPT,
						 "%s holds logs but no identity file: restore "
						 "%s/" IDENTITY_NAME,
						 path, path);
		}
		error = io_doubt(directory->fd, problem);
		return error == QR_OK ? io_write_identity(directory->fd, wanted, problem) : error;
	}
	if (error != QR_OK)
		return error;
	if (found.cluster != wanted->cluster) {
		return store_problem_set(problem, QR_FOREIGN,
					 "%s belongs to cluster %016llx, not %016llx: check the "
					 "configured directory and cluster",
					 path, (unsigned long long)found.cluster,
					 (unsigned long long)wanted->cluster);
	}
	if (found.node != wanted->node) {
		return store_problem_set(problem, QR_FOREIGN,
					 "%s belongs to node %u, not %u: check the configured "
					 "directory and node",
					 path, found.node, wanted->node);
	}
	directory->identity = found;
	return QR_OK;
}

/* ---- O_DIRECT ---- */

/** Write and read one block the way the log will. @return 0 or errno. */
static int probe_direct(int folder)
{
	static _Alignas(QR_BLOCK_BYTES) uint8_t block[QR_BLOCK_BYTES];
	int fd = openat(folder, PROBE_NAME, O_RDWR | O_CREAT | O_TRUNC | O_DIRECT | O_CLOEXEC,
			IO_FILE_MODE);
	int failed = errno;

	if (fd >= 0) {
		const ssize_t whole = (ssize_t)sizeof(block);

		errno = EIO; /* for a short write or read */
		if (pwrite(fd, block, sizeof(block), 0) == whole &&
		    pread(fd, block, sizeof(block), 0) == whole) {
			failed = 0;
		} else {
			failed = errno;
		}
		(void)close(fd);
	}
	(void)unlinkat(folder, PROBE_NAME, 0);
	return failed;
}

/**
 * A full disk has no room for a probe, and that says nothing about direct I/O. The node has to
 * start all the same: it can read, vote, and go on when there is room. That a file opens so must do
 * then.
 */
static bool can_direct(int folder)
{
	int failed = probe_direct(folder);
	int fd;

	if (failed != ENOSPC && failed != EDQUOT)
		return failed == 0;
	fd = openat(folder, IO_LOCK_NAME, O_RDONLY | O_DIRECT | O_CLOEXEC);
	if (fd >= 0)
		(void)close(fd);
	return fd >= 0;
}

/* ---- opening and closing ---- */

/** Make one folder; its name is durable when it was new. @return 0 or errno. */
static int make_folder(const char *path)
{
	char parent[PATH_MAX];
	int result;
	int fd;

	if (mkdir(path, IO_FOLDER_MODE) != 0)
		return errno == EEXIST ? 0 : errno;
	(void)snprintf(parent, sizeof(parent), "%s", path);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): glibc changes only the argument */
	fd = open(dirname(parent), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno;
	result = fsync(fd) == 0 ? 0 : errno;
	(void)close(fd);
	return result;
}

int io_make_path(const char *path)
{
	char part[PATH_MAX];
	size_t size_bytes = strlen(path);
	int result = 0;

	if (size_bytes >= sizeof(part))
		return ENAMETOOLONG;
	for (size_t at = 1; at <= size_bytes && result == 0; at++) {
		if (path[at] != '/' && path[at] != 0)
			continue;
		memcpy(part, path, at);
		part[at] = 0;
		result = make_folder(part);
	}
	return result;
}

/** A file system that cannot lock a directory goes without. */
static enum qr_error outwait_rings(const struct store_directory *directory, const char *path,
				   struct store_problem *problem)
{
	for (unsigned waited_ms = 0; waited_ms < RINGS_END_MS; waited_ms++) {
		if (flock(directory->fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
			return QR_OK;
		(void)usleep(1000);
	}
	return store_problem_set(
		problem, QR_LOCKED,
		"%s: the disk has not finished the writes of the previous process: "
		"look at the kernel's log, then start again",
		path);
}

static enum qr_error open_all(struct store_directory *directory, const char *path,
			      const struct store_identity *identity, bool direct,
			      struct store_problem *problem)
{
	int made = io_make_path(path);
	enum qr_error error;

	if (made != 0)
		return io_told(problem, path, made);
	directory->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory->fd < 0)
		return io_told(problem, path, errno);
	directory->lock_fd =
		openat(directory->fd, IO_LOCK_NAME, O_RDWR | O_CREAT | O_CLOEXEC, IO_FILE_MODE);
	if (directory->lock_fd < 0)
		return io_told(problem, path, errno);
	error = io_take_lock(directory, path, LOCK_EX, problem);
	if (error == QR_OK)
		error = outwait_rings(directory, path, problem);
	if (error == QR_OK)
		error = check_identity(directory, path, identity, problem);
	if (error != QR_OK)
		return error;
	directory->direct = direct;
	if (direct && !can_direct(directory->fd)) {
		return store_problem_set(
			problem, QR_NO_DIRECT_IO,
			"the file system of %s does not support O_DIRECT: use ext4 "
			"or xfs, or run with --direct-io=off",
			path);
	}
	if (fsync(directory->fd) != 0)
		return io_told(problem, path, errno);
	return store_journal_replay(directory, path, problem);
}

/* NOLINTNEXTLINE(readability-function-size): six, and each is the caller's to say */
enum qr_error store_directory_open(const char *path, uint64_t cluster, qr_node node, bool direct,
				   struct store_directory *ret_directory,
				   struct store_problem *ret_problem)
{
	const struct store_identity identity = {.cluster = cluster, .node = node};
	struct store_directory directory = {.fd = -1, .lock_fd = -1, .identity = identity};
	enum qr_error error;

	QR_ASSERT(node >= 1 && node <= QR_NODE_MAX);
	error = open_all(&directory, path, &identity, direct, ret_problem);
	if (error == QR_OK) {
		io_find_lost(&directory);
		directory.reserve = io_reserve_create(directory.fd);
		*ret_directory = directory;
	} else {
		store_directory_close(&directory);
	}
	return error;
}

bool store_directory_is_in_use(const struct store_directory *directory)
{
	if (directory->lock_fd < 0)
		return false;
	if (flock(directory->lock_fd, LOCK_SH | LOCK_NB) != 0)
		return errno == EWOULDBLOCK;
	(void)flock(directory->lock_fd, LOCK_UN);
	return false;
}

enum qr_error store_directory_inspect(const char *path, bool running,
				      struct store_directory *ret_directory,
				      struct store_identity *ret_identity,
				      struct store_problem *ret_problem)
{
	struct store_directory directory = {.fd = -1, .lock_fd = -1};
	enum qr_error error = QR_OK;

	directory.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory.fd < 0)
		return io_told(ret_problem, path, errno);
	directory.lock_fd = openat(directory.fd, IO_LOCK_NAME, O_RDONLY | O_CLOEXEC);
	if (directory.lock_fd >= 0 && !running)
		error = io_take_lock(&directory, path, LOCK_SH, ret_problem);
	if (error == QR_OK) {
		error = read_identity(&directory, path, ret_identity, ret_problem);
		if (error == QR_NOT_FOUND) {
			error = store_problem_set(ret_problem, error,
						  "%s is not a node's data directory", path);
		}
	}
	if (error == QR_OK) {
		directory.identity = *ret_identity;
		/* A running node's files are complete up to what their slots say. */
		if (!running || ret_identity->journals == 0 ||
		    !store_directory_is_in_use(&directory))
			error = io_replay_load(&directory, path, ret_problem);
		if (directory.has_damaged_journal)
			error = QR_OK;
	}
	if (error == QR_OK) {
		*ret_directory = directory;
	} else {
		store_directory_close(&directory);
	}
	return error;
}

void store_directory_close(struct store_directory *directory)
{
	io_replay_free(directory);
	io_reserve_destroy(directory->reserve);
	if (directory->lock_fd > 0)
		(void)close(directory->lock_fd);
	if (directory->fd > 0)
		(void)close(directory->fd);
	*directory = (struct store_directory){.fd = -1, .lock_fd = -1};
}

/* ---- groups ---- */

/** The number in a segment's file name. */
static bool parse_segment(const char *name, uint64_t *ret_segment)
{
	char expected[STORE_NAME_BYTES];

	if (!ends_with(name, SEGMENT_SUFFIX))
		return false;
	*ret_segment = strtoull(name, NULL, 16);
	store_segment_name(expected, *ret_segment);
	return strcmp(name, expected) == 0;
}

static void note_snapshot(int folder, const char *name, struct store_extent *found)
{
	struct stat status = {.st_size = INT64_MAX}; /* if the size is unknown */
	unsigned long number = strtoul(name + strlen(SNAPSHOT_PREFIX), NULL, 10);

	(void)fstatat(folder, name, &status, 0);
	if (number >= STORE_SNAPSHOTS || status.st_size == 0)
		return;
	found->unused_snapshots =
		(uint32_t)qr_earlier(found->unused_snapshots, STORE_SNAPSHOTS - 1 - number);
	found->snapshot_bytes = qr_later(found->snapshot_bytes, (uint64_t)status.st_size);
}

/** A segment and its frames exceed its length if a copy filled the holes, or before a punch. */
static void note_frames(int folder, const char *name, uint64_t segment, struct store_extent *found)
{
	char segment_name[STORE_NAME_BYTES];
	struct stat entries;
	struct stat frames;

	found->frames_end = qr_later(found->frames_end, segment + 1);
	store_segment_name(segment_name, segment);
	if (fstatat(folder, name, &frames, 0) != 0 ||
	    fstatat(folder, segment_name, &entries, 0) != 0 ||
	    (entries.st_blocks + frames.st_blocks) * S_BLKSIZE <=
		    entries.st_size + entries.st_size / INFLATED_PART)
		return;
	if (found->inflated_end == 0 || segment < found->inflated_first)
		found->inflated_first = segment;
	found->inflated_end = qr_later(found->inflated_end, segment + 1);
}

/** Find the segments, and remove what a crash left half made. */
static enum qr_error scan_group(int folder, const char *name, struct store_extent *ret_segments,
				struct store_problem *problem)
{
	DIR *stream = store_folder_list(folder);
	struct store_extent found = {.first = UINT64_MAX, .unused_snapshots = STORE_SNAPSHOTS};
	uint64_t end = 0;
	uint64_t segment;

	if (stream == NULL)
		return io_told(problem, name, errno);
	for (const char *file; (file = store_folder_next(stream)) != NULL;) {
		if (ends_with(file, IO_TEMPORARY_SUFFIX))
			(void)unlinkat(folder, file, 0);
		if (strncmp(file, SNAPSHOT_PREFIX, strlen(SNAPSHOT_PREFIX)) == 0)
			note_snapshot(folder, file, &found);
		segment = strtoull(file, NULL, 16);
		if (ends_with(file, FRAMES_SUFFIX) && segment < STORE_SEGMENTS_MAX)
			note_frames(folder, file, segment, &found);
		if (!parse_segment(file, &segment))
			continue;
		found.count++;
		end = qr_later(end, segment + 1);
		found.first = qr_earlier(found.first, segment);
	}
	(void)closedir(stream);
	if (found.count == 0)
		found.first = 0;
	if (found.first + found.count != end) {
		return store_problem_set(
			problem, QR_CORRUPT,
			"%s: %llu of its %llu segments are missing: restore them, or start "
			"this node with an empty directory and --lost-data",
			name, (unsigned long long)(end - found.first - found.count),
			(unsigned long long)(end - found.first));
	}
	*ret_segments = found;
	return QR_OK;
}

/** Slots that were never written; or that hold nothing which can be read, where they were lost. */
static enum qr_error make_state(int folder, bool lost, struct store_problem *problem)
{
	uint8_t bytes[STATE_BYTES];

	memset(bytes, lost ? 0xff : 0, sizeof(bytes));
	return io_write_file(folder, STORE_STATE_NAME, (struct qr_span){bytes, sizeof(bytes)},
			     problem);
}

static enum qr_error check_state(const struct store_directory *directory, int folder,
				 const char *name, uint64_t segment_count,
				 struct store_problem *problem)
{
	struct stat status;

	if (fstatat(folder, STORE_STATE_NAME, &status, 0) != 0) {
		if (errno != ENOENT)
			return io_told(problem, name, errno);
		return make_state(folder, directory->lost_data || segment_count > 0, problem);
	}
	if (status.st_size == (off_t)STATE_BYTES)
		return QR_OK;
	return store_problem_set(problem, QR_CORRUPT,
				 "%s/" STORE_STATE_NAME " has not the size that it should have: "
				 "restore it, or start this node with an empty directory and "
				 "--lost-data",
				 name);
}

/**
 * Some files take O_DIRECT, and their writes go through the page cache all the same: on ext4 with
 * data=journal, or with chattr +j. statx tells since Linux 6.1, by an alignment of 0.
 */
static bool is_direct(int folder)
{
#ifdef STATX_DIOALIGN
	struct statx status = {0};

	if (statx(folder, STORE_STATE_NAME, 0, STATX_DIOALIGN, &status) == 0 &&
	    (status.stx_mask & STATX_DIOALIGN) != 0)
		return status.stx_dio_mem_align != 0;
#else
	(void)folder;
#endif
	return true;
}

/** The ring opens the state file later, and could not say what is wrong. */
static enum qr_error check_access(const struct store_directory *directory, int folder,
				  const char *name, struct store_problem *problem)
{
	int fd = openat(folder, STORE_STATE_NAME, O_RDWR | O_CLOEXEC);

	if (fd < 0 || close(fd) != 0)
		return io_told(problem, name, errno);
	if (!directory->direct || is_direct(folder))
		return QR_OK;
	return store_problem_set(problem, QR_NO_DIRECT_IO,
				 "%s: the file system takes O_DIRECT, but keeps writes in "
				 "the page cache, as ext4 does with data=journal: mount it "
				 "with data=ordered, or run with --direct-io=off",
				 name);
}

enum qr_error store_directory_group(struct store_directory *directory, qr_group group,
				    struct store_extent *ret_segments,
				    struct store_problem *ret_problem)
{
	char name[STORE_NAME_BYTES];
	struct store_extent segments = {0};
	enum qr_error error;
	int folder;

	store_group_name(name, group);
	if (mkdirat(directory->fd, name, IO_FOLDER_MODE) != 0 && errno != EEXIST)
		return io_told(ret_problem, name, errno);
	folder = openat(directory->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder < 0)
		return io_told(ret_problem, name, errno);
	error = scan_group(folder, name, &segments, ret_problem);
	if (error == QR_OK)
		error = check_state(directory, folder, name, segments.count, ret_problem);
	if (error == QR_OK)
		error = check_access(directory, folder, name, ret_problem);
	segments.is_synced = directory->is_synced && segments.count != 0;
	if (error == QR_OK && !directory->direct)
		error = io_forget_cached(folder, name, ret_problem);
	if (error == QR_OK && !segments.is_synced &&
	    (fsync(folder) != 0 || fsync(directory->fd) != 0))
		error = io_told(ret_problem, name, errno);
	if (error == QR_OK) {
		io_find_written(folder, &segments);
		*ret_segments = segments;
	}
	(void)close(folder);
	return error;
}
