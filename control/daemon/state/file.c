/*
 * A state on disk: a line of text with the size and the checksum of the rest, and the snapshot as
 * JSON, so that `tail -n +2 FILE | jq` shows it.
 *
 * It is written as PATH.tmp and synced; then PATH becomes PATH.old, and PATH.tmp becomes PATH. A
 * crash between any two of these steps leaves at least one whole file under one of the names, and
 * all are read. Each is the state after some committed record, so the newest is as good as any:
 * what it lacks is applied again from the control log.
 */
#include "control/daemon/state/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/shared/base/heap.h"
#include "dataplane/host/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEAD_FORMAT "quorate control state 1: %010zu bytes, CRC32C %08x\n"
#define HEAD_BYTES (sizeof("quorate control state 1: 0123456789 bytes, CRC32C 01234567\n") - 1)
#define FILE_MAX ((size_t)256 << 20) /* bytes; tables that are full take a tenth */
#define FILE_MODE 0600

static enum qr_error translated(int number)
{
	if (number == ENOENT)
		return QR_NOT_FOUND;
	return number == ENOSPC || number == EDQUOT ? QR_NO_SPACE : QR_IO;
}

/* ---- writing ---- */

static enum qr_error write_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
	enum qr_error error = QR_OK;

	if (fd < 0)
		return errno == ENOENT ? QR_IO : translated(errno);
	if (dprintf(fd, "%s", text) < 0 || fsync(fd) != 0)
		error = translated(errno);
	if (close(fd) != 0 && error == QR_OK)
		error = translated(errno);
	return error;
}

/* The snapshot with its first line. */
static char *text_of(const struct ctl_state *state)
{
	json_t *saved = ctl_state_save(state);
	char *body = json_dumps(saved, JSON_COMPACT | JSON_SORT_KEYS);
	size_t size_bytes;
	char *text;

	QR_ASSERT(body != NULL);
	size_bytes = strlen(body);
	QR_ASSERT(size_bytes <= FILE_MAX - HEAD_BYTES);
	text = ctl_heap_print(HEAD_FORMAT "%s", size_bytes, qr_crc32c(0, body, size_bytes), body);
	free(body);
	json_decref(saved);
	return text;
}

/* What is written and synced takes the place of what was there. */
static enum qr_error put_in_place(const char *fresh, const char *path, const char *old)
{
	if (!dp_file_sync_name(path))
		return QR_IO;
	if (rename(path, old) != 0 && errno != ENOENT)
		return translated(errno);
	if (rename(fresh, path) != 0)
		return translated(errno);
	return dp_file_sync_name(path) ? QR_OK : QR_IO;
}

enum qr_error ctl_state_write(const struct ctl_state *state, const char *path)
{
	char *fresh = ctl_heap_print("%s.tmp", path);
	char *old = ctl_heap_print("%s.old", path);
	char *text = text_of(state);
	enum qr_error error = write_file(fresh, text);

	if (error == QR_OK) {
		error = put_in_place(fresh, path, old);
	} else {
		(void)unlink(fresh); /* it takes space, and is not whole */
	}
	free(text);
	free(old);
	free(fresh);
	return error;
}

/* ---- names ---- */

static const char *const endings[] = {"", ".old", ".tmp"};

void ctl_state_unlink(const char *path)
{
	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		char *name = ctl_heap_print("%s%s", path, endings[i]);

		(void)unlink(name);
		free(name);
	}
}

/* ---- reading ---- */

/* Whether the first line is that of the rest. */
static bool is_headed(const char *text, const char *body, size_t body_bytes)
{
	char *head = ctl_heap_print(HEAD_FORMAT, body_bytes, qr_crc32c(0, body, body_bytes));
	bool same = memcmp(head, text, HEAD_BYTES) == 0;

	free(head);
	return same;
}

static enum qr_error restore_text(const char *text, ssize_t size_bytes,
				  struct ctl_state **ret_state)
{
	json_error_t problem;
	enum qr_error error;
	const char *body;
	json_t *saved;

	if (size_bytes < (ssize_t)HEAD_BYTES)
		return QR_CORRUPT;
	body = text + HEAD_BYTES;
	if (!is_headed(text, body, (size_t)size_bytes - HEAD_BYTES))
		return QR_CORRUPT;
	saved = json_loadb(body, (size_t)size_bytes - HEAD_BYTES, JSON_REJECT_DUPLICATES, &problem);
	QR_ASSERT(saved != NULL || json_error_code(&problem) != json_error_out_of_memory);
	error = ctl_state_restore(saved, ret_state);
	json_decref(saved);
	return error;
}

static enum qr_error read_file(const char *path, struct ctl_state **ret_state)
{
	FILE *file = fopen(path, "re");
	enum qr_error error = QR_CORRUPT;
	char *text = NULL;
	size_t room = 0;
	struct stat about;
	ssize_t size_bytes;

	if (file == NULL)
		return translated(errno);
	if (fstat(fileno(file), &about) == 0 && S_ISREG(about.st_mode) &&
	    about.st_size <= (off_t)FILE_MAX) {
		size_bytes = getdelim(&text, &room, '\0', file); /* there is none: all of it */
		error = ferror(file) != 0 ? QR_IO : restore_text(text, size_bytes, ret_state);
	}
	(void)fclose(file);
	free(text);
	return error;
}

enum qr_error ctl_state_read(const char *path, struct ctl_state **ret_state)
{
	enum qr_error worst = QR_NOT_FOUND;
	struct ctl_state *newest = NULL;

	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		char *name = ctl_heap_print("%s%s", path, endings[i]);
		struct ctl_state *state = NULL;
		enum qr_error error = read_file(name, &state);

		free(name);
		if (error != QR_OK) {
			worst = worst == QR_NOT_FOUND ? error : worst;
			continue;
		}
		if (newest == NULL || ctl_state_next(state) > ctl_state_next(newest)) {
			ctl_state_destroy(newest);
			newest = state;
		} else {
			ctl_state_destroy(state);
		}
	}
	if (newest == NULL)
		return worst;
	*ret_state = newest;
	return QR_OK;
}
