/*
 * A bucket in a directory, which several machines may share. Every call opens the root anew and
 * never creates it, so a lost mount is an error.
 *
 * An object is written to a temporary file in the root, and then renamed. A crash leaves at most
 * that file, whose name no listing accepts, and empty folders.
 */
#include "control/recovery/bucket/backend.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEMPORARY ".quorate~"
#define STALE_S 600 /* without a write. Removing a live file only fails its put */
#define RENAME_TRIES 100

struct directory {
	struct archive_bucket bucket;
	atomic_bool is_swept;
	char path[];
};

static int open_root(struct archive_bucket *bucket)
{
	bucket->requests++;
	return open(((struct directory *)bucket)->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/** Close the root, and translate the errno `number`. */
static enum qr_error finish(struct archive_bucket *bucket, int root, int number,
			    struct store_problem *problem)
{
	enum qr_error error = QR_IO;
	const char *advice = "check its file system";

	if (root >= 0)
		(void)close(root);
	if (number == 0)
		return QR_OK;
	if (number == EACCES || number == EPERM || number == EROFS) {
		error = QR_DENIED;
		advice = "check its owner and its mount";
	} else if (number == ENOSPC || number == EDQUOT) {
		error = QR_NO_SPACE;
		advice = "free some space";
	} else if (root < 0 && (number == ENOENT || number == ENOTDIR)) {
		error = QR_CONFIG;
		advice = "create or mount it";
	}
	return store_problem_set(problem, error, "the archive's directory %.130s: %s; %s",
				 ((struct directory *)bucket)->path, strerrordesc_np(number),
				 advice);
}

/** @param fresh  a new file, which tells the time by the file server's clock. */
static void sweep(const char *path, int fresh)
{
	struct stat now;
	struct stat status;
	DIR *folder = fstat(fresh, &now) == 0 ? opendir(path) : NULL;

	if (folder == NULL)
		return;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): a stream of our own */
	for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
		if (strncmp(entry->d_name, TEMPORARY, strlen(TEMPORARY)) == 0 &&
		    fstatat(dirfd(folder), entry->d_name, &status, 0) == 0 &&
		    status.st_mtime < now.st_mtime - STALE_S)
			(void)unlinkat(dirfd(folder), entry->d_name, 0);
	}
	(void)closedir(folder);
}

/* The functions from here on that return an int return 0 or an errno. */

static int write_and_close(int fd, struct qr_span bytes)
{
	ssize_t step = 0;
	int number;

	for (size_t done = 0; step >= 0 && done < bytes.size_bytes; done += (size_t)step)
		step = TEMP_FAILURE_RETRY(write(fd, bytes.data + done, bytes.size_bytes - done));
	number = step < 0 || fsync(fd) != 0 ? errno : 0;
	return close(fd) != 0 && number == 0 ? errno : number;
}

/** Syncs even folders that exist, because their creator may not have synced them yet. */
static int move_into(int root, const char *temporary, const char *name)
{
	char part[ARCHIVE_NAME_BYTES];
	int folder = fcntl(root, F_DUPFD_CLOEXEC, 0);
	int number = errno;

	for (const char *end; folder >= 0 && (end = strchr(name, '/')) != NULL; name = end + 1) {
		int parent = folder;

		(void)snprintf(part, sizeof(part), "%.*s", (int)(end - name), name);
		folder = -1;
		if ((mkdirat(parent, part, S_IRWXU) == 0 || errno == EEXIST) && fsync(parent) == 0)
			folder = openat(parent, part, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		number = errno;
		(void)close(parent);
	}
	if (folder < 0)
		return number;
	number = renameat(root, temporary, folder, name) != 0 || fsync(folder) != 0 ? errno : 0;
	(void)close(folder);
	return number;
}

static enum qr_error put(struct archive_bucket *bucket, const char *name, struct qr_span bytes,
			 struct store_problem *problem)
{
	struct directory *directory = (struct directory *)bucket;
	char temporary[PATH_MAX + sizeof(TEMPORARY "/XXXXXX")];
	int root = open_root(bucket);
	int number;
	int fd;

	if (root < 0)
		return finish(bucket, root, errno, problem);
	(void)snprintf(temporary, sizeof(temporary), "%s/" TEMPORARY "XXXXXX", directory->path);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return finish(bucket, root, errno, problem);
	if (!atomic_exchange(&directory->is_swept, true))
		sweep(directory->path, fd);
	number = write_and_close(fd, bytes);
	if (number == 0)
		number = move_into(root, temporary, name);
	/* A concurrent deletion may remove a folder while it is still empty. */
	for (unsigned i = 0; number == ENOENT && i < RENAME_TRIES; i++)
		number = move_into(root, temporary, name);
	if (number != 0)
		(void)unlink(temporary);
	return finish(bucket, root, number, problem);
}

static int read_and_close(int fd, struct archive_range range, struct archive_buffer *bytes)
{
	ssize_t step;
	int number;

	do {
		size_t step_bytes =
			range.size_bytes != 0 ? range.size_bytes - bytes->size_bytes : 1 << 16;

		step = TEMP_FAILURE_RETRY(pread(fd, archive_buffer_reserve(bytes, step_bytes),
						step_bytes,
						(off_t)(range.at_bytes + bytes->size_bytes)));
		number = step < 0 ? errno : 0;
		bytes->size_bytes += step < 0 ? 0 : (size_t)step;
	} while (step > 0 && bytes->size_bytes <= ARCHIVE_OBJECT_MAX_BYTES);
	(void)close(fd);
	return step > 0 ? EFBIG : number;
}

static bool is_missing(int root, int number)
{
	return root >= 0 && (number == ENOENT || number == ENOTDIR || number == EISDIR);
}

static enum qr_error get(struct archive_bucket *bucket, const char *name,
			 struct archive_range range, struct archive_buffer *bytes,
			 struct store_problem *problem)
{
	int root = open_root(bucket);
	int fd = root < 0 ? -1 : openat(root, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int number = fd < 0 ? errno : read_and_close(fd, range, bytes);
	enum qr_error error = finish(bucket, root, is_missing(root, number) ? 0 : number, problem);

	return is_missing(root, number) ? QR_NOT_FOUND : error;
}

static enum qr_error remove_object(struct archive_bucket *bucket, const char *name,
				   struct store_problem *problem)
{
	char folder[ARCHIVE_NAME_BYTES];
	int root = open_root(bucket);

	if (root < 0 || (unlinkat(root, name, 0) != 0 && !is_missing(root, errno)))
		return finish(bucket, root, errno, problem);
	(void)snprintf(folder, sizeof(folder), "%s", name);
	for (char *end; (end = strrchr(folder, '/')) != NULL;) {
		*end = '\0';
		if (unlinkat(root, folder, AT_REMOVEDIR) != 0 && errno != ENOENT)
			break;
	}
	return finish(bucket, root, 0, problem);
}

/** Keep the first names after `page->after`. Each page reads the whole folder. */
static int scan(DIR *folder, struct archive_page *page)
{
	const struct archive_item *last = &page->items[page->wanted - 1];
	struct stat status;

	/* NOLINTNEXTLINE(concurrency-mt-unsafe): a stream of our own */
	for (const struct dirent *entry; errno = 0, (entry = readdir(folder)) != NULL;) {
		struct archive_item *item = &page->items[page->count];
		const char *name = entry->d_name;

		/* Compare only up to the name's end, where a folder gets its '/'. */
		if (strncmp(name, page->after, strlen(name)) < 0 ||
		    (page->has_more && strcmp(name, last->name) > 0) ||
		    !archive_name_is_valid(name))
			continue;
		if (fstatat(dirfd(folder), name, &status, 0) != 0) {
			if (errno == ENOENT)
				continue;
			return errno;
		}
		item->size_bytes = S_ISDIR(status.st_mode) ? 0 : (uint64_t)status.st_size;
		if (snprintf(item->name, sizeof(item->name), "%s%s", name,
			     S_ISDIR(status.st_mode) ? "/" : "") < ARCHIVE_NAME_BYTES &&
		    strcmp(item->name, page->after) > 0 && ++page->count == 2 * page->wanted) {
			archive_page_sort(page);
			page->count = page->wanted;
			page->has_more = true;
		}
	}
	return errno;
}

static enum qr_error list(struct archive_bucket *bucket, struct archive_page *page,
			  struct store_problem *problem)
{
	const char *name = page->folder[0] != '\0' ? page->folder : ".";
	int root = open_root(bucket);
	int fd = root < 0 ? -1 : openat(root, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *folder = fd < 0 ? NULL : fdopendir(fd);
	int number = is_missing(root, errno) ? 0 : errno;

	page->count = 0;
	page->has_more = false;
	if (folder != NULL) {
		number = scan(folder, page);
		(void)closedir(folder);
	} else if (fd >= 0) {
		(void)close(fd);
	}
	archive_page_sort(page);
	if (page->has_more) /* the names after these may have gaps */
		page->count = page->wanted;
	return finish(bucket, root, number, problem);
}

struct archive_bucket *archive_directory_create(const char *path)
{
	struct directory *directory = archive_allocate(sizeof(*directory) + strlen(path) + 1);

	directory->bucket = (struct archive_bucket){
		.put = put, .get = get, .remove = remove_object, .list = list};
	memcpy(directory->path, path, strlen(path) + 1);
	return &directory->bucket;
}
