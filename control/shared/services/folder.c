/*
 * Follows the directory by stat(2), not by inotify: that also sees a symbolic link that was turned
 * elsewhere, as Kubernetes does, a directory that was replaced, and network file systems. Owns what
 * the files last said; it is all read again after a crash.
 */
#include "control/shared/services/folder.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "dataplane/host/text.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define GONE "gone" /* the stamp of a file that is not there */

static bool ends_in(const char *name, const char *end)
{
	return strlen(name) >= strlen(end) &&
	       strcasecmp(name + strlen(name) - strlen(end), end) == 0;
}

/* Files that look as if they were meant for the daemon get a message; backups get none. */
static bool is_meant(const char *name)
{
	static const char *const ends[] = {".json", ".json.txt", ".jsonc", ".json5",
					   ".yaml", ".yml",	 ".hcl"};

	for (size_t i = 0; name[0] != '.' && i < sizeof(ends) / sizeof(ends[0]); i++) {
		if (ends_in(name, ends[i]))
			return true;
	}
	return false;
}

/* A text that changes whenever the file does. */
static json_t *stamp_of(int directory, const char *name, size_t *total_bytes)
{
	struct stat status;

	if (fstatat(directory, name, &status, 0) != 0)
		return json_sprintf("error %d", errno);
	if (ends_in(name, ".json") && (size_t)status.st_size <= CTL_FILES_FILE_MAX)
		*total_bytes += (size_t)status.st_size;
	return json_sprintf("%lu %lu %ld %ld.%ld %ld.%ld", status.st_dev, status.st_ino,
			    status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec,
			    status.st_ctim.tv_sec, status.st_ctim.tv_nsec);
}

/* Add the stamps by name. @return the problem, to free(); or NULL. */
static char *list(DIR *directory, json_t *stamps)
{
	size_t total_bytes = 0;
	const struct dirent *entry;

	/* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
	for (errno = 0; (entry = readdir(directory)) != NULL; errno = 0) {
		if (!is_meant(entry->d_name))
			continue;
		(void)json_object_set_new_nocheck(
			stamps, entry->d_name,
			stamp_of(dirfd(directory), entry->d_name, &total_bytes));
		if (json_object_size(stamps) > CTL_FILES_COUNT_MAX ||
		    total_bytes > CTL_FILES_BYTES_MAX) {
			return ctl_heap_print("it has more than %d files or %zu MiB; register the "
					      "rest through the API",
					      CTL_FILES_COUNT_MAX, CTL_FILES_BYTES_MAX >> 20);
		}
	}
	return errno != 0 ? ctl_heap_print("%s; check its file system", strerrordesc_np(errno))
			  : NULL;
}

/* As ctl_files_document_read. */
static json_t *read_file(const struct ctl_files_folder *folder, int directory, const char *name,
			 char **ret_problem)
{
	json_t *instances = NULL;
	struct dp_text_file content;
	struct stat status;
	int file;

	if (!ends_in(name, ".json")) {
		*ret_problem =
			ctl_heap_print("the daemon reads only JSON, from names that end in .json");
		return NULL;
	}
	if (strlen(name) > CTL_FILES_NAME_MAX || !ctl_json_is_clean(name)) {
		*ret_problem =
			ctl_heap_print("rename it: a name is UTF-8 of at most %d bytes, without "
				       "control characters",
				       CTL_FILES_NAME_MAX);
		return NULL;
	}
	file = openat(directory, name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (file < 0) {
		*ret_problem =
			ctl_heap_print("%s; %s", strerrordesc_np(errno),
				       errno == EACCES ? "let the daemon's user read it"
						       : "if it is a link, correct its target");
		return NULL;
	}
	if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) {
		*ret_problem = ctl_heap_print(
			"it is not a regular file; the daemon reads no subdirectories");
		(void)close(file);
	} else if (dp_text_read(file, CTL_FILES_FILE_MAX, &content) != QR_OK) {
		*ret_problem = ctl_heap_print("it %s", content.problem);
	} else {
		instances = ctl_files_document_read(content.text, &folder->machine, ret_problem);
		dp_text_fini(&content);
	}
	return instances;
}

/*
 * A file has the stamp that the last scan has "seen", and the one at which it was "read". A broken
 * one is read again only when it changes, unless the machine was at fault.
 */
static bool follow(struct ctl_files_folder *folder, int directory, const char *name, json_t *stamp)
{
	json_t *file = json_object_get(folder->files, name);
	size_t ignored = 0;
	char *problem = NULL;
	json_t *instances;
	json_t *after;
	bool is_transient;
	bool is_whole;

	if (!json_equal(json_object_get(file, "seen"), stamp)) {
		ctl_json_set(file, "seen", json_incref(stamp));
		return false;
	}
	if (json_equal(json_object_get(file, "read"), stamp))
		return false;
	errno = 0;
	instances = read_file(folder, directory, name, &problem);
	is_transient = instances == NULL && (errno == EMFILE || errno == ENFILE || errno == EIO);
	after = stamp_of(directory, name, &ignored);
	is_whole = json_equal(after, stamp); /* else a writer has begun meanwhile */
	if (is_whole && !is_transient)
		ctl_json_set(file, "read", json_incref(stamp));
	if (is_whole && instances != NULL) {
		ctl_json_set(file, "instances", json_incref(instances));
		(void)json_object_del(file, "problem");
	} else if (is_whole) {
		ctl_json_set(file, "problem", ctl_json_string(problem));
	}
	json_decref(after);
	json_decref(instances);
	free(problem);
	return is_whole;
}

static bool follow_all(struct ctl_files_folder *folder, int directory, json_t *stamps)
{
	bool has_changed = false;
	const char *name;
	json_t *value;
	void *next;

	json_object_foreach(stamps, name, value)
	{
		if (json_object_get(folder->files, name) == NULL)
			(void)json_object_set_new_nocheck(folder->files, name, json_object());
		has_changed |= follow(folder, directory, name, value);
	}
	json_object_foreach_safe(folder->files, next, name, value)
	{
		if (json_object_get(stamps, name) != NULL)
			continue;
		if (strcmp(ctl_json_word(value, "seen"), GONE) != 0) {
			ctl_json_set(value, "seen", json_string(GONE));
			continue;
		}
		(void)json_object_del(folder->files, name);
		has_changed = true;
	}
	return has_changed;
}

bool ctl_files_folder_scan(struct ctl_files_folder *folder)
{
	DIR *directory = opendir(folder->path);
	char *problem = directory != NULL
				? NULL
				: ctl_heap_print("%s; create it for the daemon's user to read, or "
						 "correct 'directory' in [services]",
						 strerrordesc_np(errno));
	json_t *stamps = json_object();
	bool has_changed = folder->scans == 1;

	if (folder->files == NULL)
		folder->files = json_object();
	if (directory != NULL) {
		problem = list(directory, stamps);
		if (problem == NULL)
			has_changed |= follow_all(folder, dirfd(directory), stamps);
		(void)closedir(directory);
	}
	json_decref(stamps);
	has_changed |= strcmp(problem != NULL ? problem : "",
			      folder->problem != NULL ? folder->problem : "") != 0;
	free(folder->problem);
	folder->problem = problem;
	folder->scans = problem != NULL ? 0 : folder->scans + (folder->scans < 2);
	return has_changed;
}

void ctl_files_folder_fini(struct ctl_files_folder *folder)
{
	json_decref(folder->files);
	free(folder->problem);
}
