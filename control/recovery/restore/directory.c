/*
 * Creates a restore's data directory: its logs (logs.c), the files beside them, and its identity.
 *
 * Nothing of the input is trusted before its trailer has been read: the directory gets its identity
 * then, and no node opens it before. A crash leaves a directory without an identity, which nodes
 * refuse and a second restore continues (unfinished.c). So does a failure of the bucket. After any
 * other failure everything is removed again.
 */
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/internal.h"

#include "storage/io/history.h"
#include "storage/io/owner.h"
#include "storage/io/section.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MARK_NAME "restored"
#define REVOCATIONS_NAME "revocations"

enum qr_error tool_restore_write_text(struct restore *restore, int folder, const char *name,
				      const void *text, size_t size_bytes)
{
	int fd = openat(folder, name,
			O_WRONLY | O_CREAT | O_TRUNC | O_SYNC | O_NOFOLLOW | O_CLOEXEC, 0640);
	enum qr_error error = QR_OK;

	errno = ENOSPC; /* the cause of a short write */
	if (fd < 0 || write(fd, text, size_bytes) != (ssize_t)size_bytes) {
		error = store_problem_set(&restore->problem, QR_IO, "the file '%s': %s", name,
					  strerrordesc_np(errno));
	}
	if (fd >= 0)
		(void)close(fd);
	return error;
}

enum qr_error tool_restore_write_mark(struct restore *restore, int folder)
{
	char text[sizeof("0123456789abcdef\n")];

	(void)snprintf(text, sizeof(text), "%016llx\n", restore->mark | 1);
	return tool_restore_write_text(restore, folder, MARK_NAME, text, strlen(text));
}

/** The fingerprint makes nodes that were restored alike one history, which excludes all others. */
static enum qr_error write_history(struct restore *restore, struct store_directory *directory)
{
	const struct copy *first = restore->copies;
	struct qr_history history = {restore->mark | 1, .begun_ns = tool_wall_ns(),
				     .flags = QR_HISTORY_OPEN};
	enum qr_error error;

	if (restore->options->log != NULL)
		return QR_OK; /* The groups move into a directory that has a history. */
	if (restore->options->group_given && restore->decree.nodes == 0)
		history.origin = 0; /* One log does not make a cluster. */
	if (restore->options->trial) {
		history.origin = ~history.origin | 1;
		history.flags |= QR_HISTORY_TRIAL;
	} else if (restore->decree.nodes != 0) {
		history.flags |= QR_HISTORY_REPLACES;
	}
	if (history.origin != 0 && restore->count != 0 && first->group == 0 &&
	    first->end.last.offset != 0)
		history.flags |= QR_HISTORY_GOVERNED;
	error = tool_layout_save(restore, directory, (history.flags & QR_HISTORY_GOVERNED) != 0);
	return error == QR_OK ? store_history_save(directory, &history, &restore->problem) : error;
}

/** Write everything into the open directory, and its identity last. */
static enum qr_error fill(struct restore *restore, struct store_directory *directory,
			  const char *path)
{
	struct store_identity identity = {.node = restore->options->node};
	enum qr_error error;

	restore->directory = directory;
	error = tool_restore_logs(restore, path);
	restore->directory = NULL;
	identity.cluster = restore->cluster;
	if (error == QR_OK)
		error = tool_restore_write_mark(restore, directory->fd);
	(void)unlinkat(directory->fd, REVOCATIONS_NAME, 0); /* of an interrupted restore */
	if (error == QR_OK && restore->revocations != NULL) {
		error = tool_restore_write_text(restore, directory->fd, REVOCATIONS_NAME,
						restore->revocations, strlen(restore->revocations));
	}
	if (error == QR_OK)
		error = tool_sections_write(restore, directory->fd);
	if (error == QR_OK)
		error = write_history(restore, directory);
	if (error == QR_OK)
		error = store_directory_seal(directory, &identity, &restore->problem);
	return error;
}

enum qr_error tool_restore_directory(struct restore *restore, const char *path)
{
	bool was_there = access(path, F_OK) == 0;
	struct store_directory directory;
	enum qr_error error = tool_unfinished_take(path, &directory, &restore->problem);

	if (error == QR_OK) {
		error = fill(restore, &directory, path);
		if (error == QR_OK && !store_owner_give(directory.fd, ".")) {
			tool_complain("the files in %s still belong to root (%s): give "
				      "them to the node's user with 'chown -R'",
				      path, strerrordesc_np(errno));
		}
		if (error != QR_OK && !restore->can_continue) {
			(void)unlinkat(directory.fd, MARK_NAME, 0);
			(void)unlinkat(directory.fd, REVOCATIONS_NAME, 0);
			(void)unlinkat(directory.fd, STORE_SECTIONS_NAME, 0);
			tool_layout_remove(directory.fd);
			store_directory_discard(&directory);
			if (!was_there)
				(void)rmdir(path);
		}
		store_directory_close(&directory);
	}
	return error;
}
