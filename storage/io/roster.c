/* The two files that hold a roster (copies.c), and the folders that it no longer names. */
#include "storage/io/roster.h"

#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <fnmatch.h>
#include <stdlib.h>

static const struct io_copies files = {
	.names = {"roster", "roster-2"},
	.magic = 0x314c5251u, /* "QRL1" */
	.bytes_max = STORE_ROSTER_BYTES_MAX,
	.what = "the logs that were created while the node ran",
};

/* ---- files ---- */

static void empty(struct store_roster *roster)
{
	roster->serial = 0;
	roster->lost_below = 0;
	roster->timeline = 0;
	roster->log_count = 0;
	roster->closed_count = 0;
}

/** @param get  io_copies_load, or io_copies_read. */
static enum qr_error load(int folder, typeof(io_copies_load) get, struct store_roster *roster,
			  struct store_problem *problem)
{
	struct io_copy copy = {.bytes = malloc(STORE_ROSTER_BYTES_MAX + 1)};
	enum qr_error error;

	if (copy.bytes == NULL)
		return store_problem_set(problem, QR_NO_MEMORY, "out of memory");
	error = get(folder, &files, &copy, problem);
	if (error == QR_OK &&
	    !store_roster_decode((struct qr_span){copy.bytes, copy.size_bytes}, roster)) {
		error = store_problem_set(problem, QR_CORRUPT,
					  "%s is no list of logs, or is of a newer release",
					  files.names[0]);
	}
	free(copy.bytes);
	if (error == QR_OK)
		return QR_OK;
	empty(roster);
	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error store_roster_load(struct store_directory *directory, struct store_roster *roster,
				struct store_problem *ret_problem)
{
	return load(directory->fd, io_copies_load, roster, ret_problem);
}

enum qr_error store_roster_read(int folder, struct store_roster *roster,
				struct store_problem *ret_problem)
{
	return load(folder, io_copies_read, roster, ret_problem);
}

enum qr_error store_roster_save(struct store_directory *directory, struct store_roster *roster,
				struct store_problem *ret_problem)
{
	struct io_copy copy = {.bytes = malloc(STORE_ROSTER_BYTES_MAX), .serial = ++roster->serial};
	enum qr_error error;

	if (copy.bytes == NULL)
		return store_problem_set(ret_problem, QR_NO_MEMORY, "out of memory");
	copy.size_bytes = store_roster_encode(roster, copy.bytes);
	error = io_copies_save(directory->fd, &files, &copy, ret_problem);
	free(copy.bytes);
	return error;
}

/* ---- folders that nobody wants ---- */

void store_directory_sweep(struct store_directory *directory, qr_group first,
			   bool (*is_kept)(const void *context, qr_group group),
			   const void *context)
{
	DIR *stream = store_folder_list(directory->fd);
	qr_group group;

	for (const char *file; (file = store_folder_next(stream)) != NULL;) {
		if (store_group_parse(file, &group) && group >= first && !is_kept(context, group))
			store_directory_discard_group(directory, group);
		if (fnmatch(IO_NEW_PREFIX "????????" IO_TEMPORARY_SUFFIX, file, 0) == 0)
			io_remove_folder(directory->fd, file);
	}
	if (stream != NULL)
		(void)closedir(stream);
}
