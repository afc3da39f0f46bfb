/*
 * A file is written under a temporary name, synced, renamed, and its folder is synced: a crash
 * leaves the file that was there before, and FILE.tmp. Standard output is somebody else's: what it
 * becomes is checked when it is read.
 *
 * A file is written past the page cache where that can be, a piece at a time: what the kernel
 * writes back by itself it writes in such amounts that reading from the same disk hardly gets a
 * turn.
 */
#include "control/recovery/backup/output.h"

#include "consensus/base/crc.h"
#include "control/recovery/backup/input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUFFER_BYTES ((size_t)1 << 20)
#define MEMORY_BYTES (TOOL_OUTPUT_BUFFERS * BUFFER_BYTES) /* a huge page, where there are some */
#define FILE_MODE 0600 /* a backup has all records, and the hashes of passwords */

static enum qr_error told(struct store_problem *problem, const char *name, int number)
{
	(void)snprintf(problem->text, sizeof(problem->text), "%.180s: %s", name,
		       strerrordesc_np(number));
	if (number == EPIPE) {
		(void)snprintf(problem->text, sizeof(problem->text),
			       "%.180s was closed: the backup is incomplete", name);
	}
	return number == ENOSPC || number == EDQUOT ? QR_NO_SPACE : QR_IO;
}

static const char *name_of(const struct tool_output *output)
{
	return output->file.path != NULL ? output->file.path : "standard output";
}

/** @return 0 or errno. */
static int write_out(int fd, const uint8_t *data, size_t size_bytes)
{
	while (size_bytes > 0) {
		ssize_t written = write(fd, data, size_bytes);

		if (written < 0 && errno != EINTR)
			return errno;
		if (written > 0) {
			data += written;
			size_bytes -= (size_t)written;
		}
	}
	return 0;
}

static void *run(void *argument)
{
	struct tool_output *output = argument;

	(void)pthread_mutex_lock(&output->lock);
	for (;;) {
		const uint8_t *data;
		int failed = output->failed;

		if (output->pending_bytes == 0 && output->stops)
			break;
		if (output->pending_bytes == 0) {
			(void)pthread_cond_wait(&output->changed, &output->lock);
			continue;
		}
		data = output->buffers[1 - output->filling];
		(void)pthread_mutex_unlock(&output->lock);
		/* An encrypted backup ends inside a block, which O_DIRECT cannot write. */
		if (output->file.path != NULL && output->pending_bytes % QR_BLOCK_BYTES != 0)
			(void)fcntl(output->file.fd, F_SETFL, 0);
		if (failed == 0)
			failed = write_out(output->file.fd, data, output->pending_bytes);
		(void)pthread_mutex_lock(&output->lock);
		output->failed = failed;
		output->pending_bytes = 0;
		(void)pthread_cond_signal(&output->changed);
	}
	(void)pthread_mutex_unlock(&output->lock);
	return NULL;
}

/** @return 0 or errno. */
static int start_thread(struct tool_output *output)
{
	output->memory = aligned_alloc(MEMORY_BYTES, MEMORY_BYTES);
	if (output->memory == NULL)
		return ENOMEM;
	(void)madvise(output->memory, MEMORY_BYTES, MADV_HUGEPAGE); /* else writes are of 4 KiB */
	for (size_t i = 0; i < TOOL_OUTPUT_BUFFERS; i++)
		output->buffers[i] = output->memory + i * BUFFER_BYTES;
	(void)pthread_mutex_init(&output->lock, NULL);
	(void)pthread_cond_init(&output->changed, NULL);
	return pthread_create(&output->thread, NULL, run, output);
}

/** True if nothing but an earlier backup would be lost, plain or encrypted. */
static bool may_replace(const char *path)
{
	struct stat status;
	char magic[4] = "";
	bool is_read;
	int fd;

	if (stat(path, &status) != 0)
		return true; /* If the path is wrong, creating the file says why. */
	if (!S_ISREG(status.st_mode) || status.st_size == 0)
		return S_ISREG(status.st_mode);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	is_read = read(fd, magic, sizeof(magic)) == sizeof(magic);
	(void)close(fd);
	return is_read && (memcmp(magic, "QRB1", sizeof(magic)) == 0 ||
			   memcmp(magic, "QRA1", sizeof(magic)) == 0);
}

/** The shell creates the file of `> FILE` with the user's umask. */
static void protect_standard_output(void)
{
	struct stat status;

	if (fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode))
		(void)fchmod(STDOUT_FILENO, status.st_mode & FILE_MODE);
}

enum qr_error tool_output_open(struct tool_output *ret_output, const char *path,
			       const struct seal_keyring *keys, struct store_problem *ret_problem)
{
	struct tool_output *output = ret_output;
	int failed;

	*output = (struct tool_output){.file.fd = STDOUT_FILENO, .is_sealed = keys->count != 0};
	if (path == NULL && isatty(STDOUT_FILENO)) {
		return store_problem_set(
			ret_problem, QR_CONFIG,
			"a backup is binary: send it to a file with -o FILE or > FILE");
	}
	if (path != NULL && !may_replace(path)) {
		return store_problem_set(ret_problem, QR_CONFLICT,
					 "%.160s exists, and is no readable backup: choose another "
					 "name, or remove it",
					 path);
	}
	if (path == NULL) {
		protect_standard_output();
	} else {
		if (!dp_file_begin(&output->file, path, FILE_MODE))
			return told(ret_problem, path, errno);
		(void)fcntl(output->file.fd, F_SETFL, O_DIRECT); /* some file systems refuse it */
	}
	failed = start_thread(output);
	if (failed == 0 && output->is_sealed) {
		archive_seal_begin(&output->stream, &keys->keys[0], TOOL_SEALED_NAME,
				   &output->sealed);
	}
	if (failed == 0)
		return QR_OK;
	free(output->memory);
	if (path != NULL)
		(void)dp_file_end(&output->file, false);
	return told(ret_problem, name_of(output), failed);
}

/** The other buffer has been written. */
static void wait_written(struct tool_output *output)
{
	while (output->pending_bytes != 0)
		(void)pthread_cond_wait(&output->changed, &output->lock);
}

/** What was filled is the thread's to write. */
static void flush_buffer(struct tool_output *output)
{
	(void)pthread_mutex_lock(&output->lock);
	wait_written(output);
	output->filling = 1 - output->filling;
	output->pending_bytes = output->used_bytes;
	(void)pthread_cond_signal(&output->changed);
	(void)pthread_mutex_unlock(&output->lock);
	output->used_bytes = 0;
}

bool tool_output_has_failed(struct tool_output *output)
{
	bool failed;

	(void)pthread_mutex_lock(&output->lock);
	failed = output->failed != 0;
	(void)pthread_mutex_unlock(&output->lock);
	return failed;
}

/** All of it has been written, or failed to. */
static void stop_thread(struct tool_output *output)
{
	flush_buffer(output);
	(void)pthread_mutex_lock(&output->lock);
	wait_written(output);
	output->stops = true;
	(void)pthread_cond_signal(&output->changed);
	(void)pthread_mutex_unlock(&output->lock);
	(void)pthread_join(output->thread, NULL);
	(void)pthread_cond_destroy(&output->changed);
	(void)pthread_mutex_destroy(&output->lock);
	free(output->memory);
}

void tool_output_write(struct tool_output *output, struct qr_span bytes)
{
	tool_output_write_as(output, bytes, bytes);
}

static void put(struct tool_output *output, struct qr_span stored)
{
	const uint8_t *data = stored.data;
	size_t left_bytes = stored.size_bytes;

	while (left_bytes > 0) {
		size_t room_bytes = BUFFER_BYTES - output->used_bytes;
		size_t piece_bytes = left_bytes < room_bytes ? left_bytes : room_bytes;

		memcpy(output->buffers[output->filling] + output->used_bytes, data, piece_bytes);
		output->used_bytes += piece_bytes;
		data += piece_bytes;
		left_bytes -= piece_bytes;
		if (output->used_bytes == BUFFER_BYTES)
			flush_buffer(output);
	}
}

static void put_sealed(struct tool_output *output, bool is_last)
{
	archive_seal(&output->stream, archive_buffer_span(&output->plain), is_last,
		     &output->sealed);
	put(output, archive_buffer_span(&output->sealed));
	output->plain.size_bytes = 0;
	output->sealed.size_bytes = 0;
}

void tool_output_write_as(struct tool_output *output, struct qr_span bytes, struct qr_span stored)
{
	output->crc = qr_crc32c(output->crc, bytes.data, bytes.size_bytes);
	output->size_bytes += bytes.size_bytes;
	if (!output->is_sealed) {
		put(output, stored);
		return;
	}
	if (output->plain.size_bytes + stored.size_bytes > ARCHIVE_SECTION_BYTES)
		put_sealed(output, false);
	archive_buffer_add(&output->plain, stored.data, stored.size_bytes);
}

enum qr_error tool_output_close(struct tool_output *output, bool whole,
				struct store_problem *ret_problem)
{
	int failed;

	if (output->is_sealed)
		put_sealed(output, whole);
	archive_buffer_fini(&output->plain);
	archive_buffer_fini(&output->sealed);
	stop_thread(output);
	failed = output->failed;
	whole &= failed == 0;
	if (output->file.path != NULL) {
		bool is_durable =
			dp_file_end(&output->file, whole) && dp_file_sync_name(output->file.path);

		if (whole && !is_durable)
			failed = errno;
	}
	return failed == 0 ? QR_OK : told(ret_problem, name_of(output), failed);
}
