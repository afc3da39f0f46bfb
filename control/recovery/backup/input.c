/*
 * Reading a backup from a file or a pipe, through a buffer that grows to the largest item. The
 * parser (storage/format/backup_parser.c) judges; here is said where it stumbled, and what to do.
 */
#include "control/recovery/backup/input.h"

#include "control/recovery/backup/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define BUFFER_BYTES ((size_t)2 << 20)

static uint64_t position_of(const struct tool_input *input)
{
	return input->is_sealed ? input->section_at_bytes : input->passed_bytes;
}

static enum qr_error told(const struct tool_input *input, enum qr_error error, const char *text,
			  struct store_problem *problem)
{
	return store_problem_set(problem, error, "%.120s: byte %llu: %s", input->name,
				 (unsigned long long)position_of(input), text);
}

/** What a person should know about bytes that are not what they should be. */
static const char *text_of(const struct tool_input *input, enum qr_error error)
{
	if (error == QR_AGAIN)
		return "it ends too soon: the backup is incomplete, use another one";
	if (error == QR_VERSION)
		return "written in another format version: use the release that wrote it";
	if (error == QR_NOT_FOUND && input->parser.phase == STORE_BACKUP_BEGINS)
		return "this is not a Quorate backup";
	if (error == QR_IO || error == QR_NO_MEMORY)
		return qr_error_text(error);
	return "damaged: use another backup, or a copy of this one";
}

static enum qr_error read_exactly(int fd, uint8_t *data, size_t size_bytes)
{
	while (size_bytes > 0) {
		ssize_t got = TEMP_FAILURE_RETRY(read(fd, data, size_bytes));

		if (got <= 0)
			return got == 0 ? QR_AGAIN : QR_IO;
		data += got;
		size_bytes -= (size_t)got;
	}
	return QR_OK;
}

/* With keys, a plain backup is refused: anybody could have written it. */
static enum qr_error begin(struct tool_input *input, const struct seal_keyring *keys,
			   struct store_problem *problem)
{
	static const struct seal_keyring none;
	enum qr_error error = read_exactly(input->fd, input->buffer, ARCHIVE_HEADER_BYTES);
	bool has_keys = keys != NULL && keys->count != 0;

	if (error == QR_OK) {
		error = archive_unseal_begin(&input->stream, has_keys ? keys : &none,
					     TOOL_SEALED_NAME, input->buffer);
	}
	if (error == QR_CHECKSUM) {
		input->end_bytes = ARCHIVE_HEADER_BYTES;
		return has_keys ? told(input, QR_CONFIG,
				       "this is not an encrypted backup: for a plain one, leave "
				       "out --archive-key",
				       problem)
				: QR_OK;
	}
	if (error == QR_DENIED) {
		return store_problem_set(
			problem, error,
			"%.120s is encrypted with key %08x%s: name that key's file with "
			"--archive-key",
			input->name, input->stream.key,
			has_keys ? ", which this key file lacks" : "");
	}
	if (error != QR_OK)
		return told(input, error, text_of(input, error), problem);
	input->is_sealed = true;
	input->section_at_bytes = ARCHIVE_HEADER_BYTES;
	return QR_OK;
}

enum qr_error tool_input_open(struct tool_input *ret_input, const char *path,
			      const struct seal_keyring *keys, struct store_problem *ret_problem)
{
	struct tool_input *input = ret_input;
	bool is_standard = strcmp(path, "-") == 0;
	struct stat status;
	enum qr_error error;

	*input = (struct tool_input){.fd = STDIN_FILENO, .name = "standard input"};
	if (!is_standard) {
		input->name = path;
		input->fd = open(path, O_RDONLY | O_CLOEXEC);
	}
	if (input->fd < 0) {
		return store_problem_set(ret_problem, QR_IO, "%.200s: %s", path,
					 strerrordesc_np(errno));
	}
	(void)posix_fadvise(input->fd, 0, 0,
			    POSIX_FADV_SEQUENTIAL); /* of a pipe: an error, no loss */
	if (fstat(input->fd, &status) == 0 && S_ISREG(status.st_mode))
		input->file_bytes = (uint64_t)status.st_size;
	input->buffer = malloc(BUFFER_BYTES);
	input->room_bytes = BUFFER_BYTES;
	error = input->buffer != NULL
			? begin(input, keys, ret_problem)
			: told(input, QR_NO_MEMORY, qr_error_text(QR_NO_MEMORY), ret_problem);
	if (error != QR_OK)
		tool_input_close(input);
	return error;
}

void tool_input_close(struct tool_input *input)
{
	tool_progress_clear();
	archive_buffer_fini(&input->plain);
	free(input->buffer);
	input->buffer = NULL;
	if (input->fd != STDIN_FILENO)
		(void)close(input->fd);
}

static bool make_room(struct tool_input *input, size_t size_bytes)
{
	uint8_t *larger;

	memmove(input->buffer, input->buffer + input->at_bytes, input->end_bytes - input->at_bytes);
	input->end_bytes -= input->at_bytes;
	input->at_bytes = 0;
	if (size_bytes <= input->room_bytes)
		return true;
	larger = realloc(input->buffer, size_bytes);
	if (larger == NULL)
		return false;
	input->buffer = larger;
	input->room_bytes = size_bytes;
	return true;
}

/** Decrypt the next section into `plain`. */
static enum qr_error read_section(struct tool_input *input)
{
	static uint8_t section[ARCHIVE_SECTION_STORED_MAX];
	size_t header_bytes = ARCHIVE_SECTION_HEADER_BYTES;
	enum qr_error error =
		read_exactly(input->fd, section, input->stream.has_ended ? 1 : header_bytes);
	size_t size_bytes = archive_section_bytes(section);

	input->plain.size_bytes = 0;
	input->plain_at_bytes = 0;
	if (error == QR_OK && (input->stream.has_ended || size_bytes == 0))
		return QR_CHECKSUM;
	if (error == QR_OK)
		error = read_exactly(input->fd, section + header_bytes, size_bytes - header_bytes);
	if (error == QR_OK)
		error = archive_unseal(&input->stream, section, &input->plain);
	if (error == QR_OK)
		input->section_at_bytes += size_bytes;
	return error;
}

static enum qr_error read_more(struct tool_input *input)
{
	size_t room_bytes = input->room_bytes - input->end_bytes;
	size_t size_bytes = MIN(room_bytes, input->plain.size_bytes - input->plain_at_bytes);
	uint8_t *end = input->buffer + input->end_bytes;

	if (!input->is_sealed) {
		ssize_t got = TEMP_FAILURE_RETRY(read(input->fd, end, room_bytes));

		if (got <= 0)
			return got == 0 ? QR_AGAIN : QR_IO;
		input->end_bytes += (size_t)got;
		return QR_OK;
	}
	if (size_bytes == 0)
		return read_section(input);
	memcpy(end, input->plain.data + input->plain_at_bytes, size_bytes);
	input->plain_at_bytes += size_bytes;
	input->end_bytes += size_bytes;
	return QR_OK;
}

/**
 * Have so many bytes at hand.
 * Errors: QR_AGAIN  the input ends before; QR_CHECKSUM  of a section; QR_IO; QR_NO_MEMORY.
 */
static enum qr_error need(struct tool_input *input, size_t size_bytes)
{
	enum qr_error error = QR_OK;

	if (input->end_bytes - input->at_bytes >= size_bytes)
		return QR_OK;
	tool_progress("MiB of the backup", position_of(input) >> 20, input->file_bytes >> 20, 0);
	if (!make_room(input, size_bytes))
		return QR_NO_MEMORY;
	while (error == QR_OK && input->end_bytes < size_bytes)
		error = read_more(input);
	return error;
}

static uint8_t *next_of(const struct tool_input *input)
{
	return input->unpacked_blocks != 0 ? input->unpacked : input->buffer + input->at_bytes;
}

static enum qr_error check_nothing_follows(struct tool_input *input, struct store_problem *problem)
{
	enum qr_error error = need(input, 1);

	if (error == QR_AGAIN && (!input->is_sealed || input->stream.has_ended))
		return QR_NOT_FOUND;
	return told(input, error == QR_OK ? QR_MALFORMED : error,
		    error == QR_OK ? "data follows the end of the backup: use another one"
				   : text_of(input, error),
		    problem);
}

/** If a frame comes next, take it from the input. The parser then gets its entries. */
static enum qr_error unpack(struct tool_input *input)
{
	static uint8_t entries[STORE_SPAN_BYTES];
	enum qr_error error = need(input, STORE_BACKUP_BLOCK_BYTES);
	struct store_frame frame;
	size_t size_bytes;

	if (error != QR_OK || !input->parser.group.is_packed ||
	    store_frame_decode(next_of(input), &frame) != QR_OK)
		return error;
	size_bytes = (size_t)qr_blocks_for(frame.size_bytes) * QR_BLOCK_BYTES;
	error = need(input, size_bytes);
	if (error == QR_OK)
		error = store_frame_unpack(&frame, memcpy(entries, next_of(input), size_bytes));
	if (error != QR_OK)
		return error;
	input->at_bytes += size_bytes;
	input->passed_bytes += size_bytes;
	input->unpacked = entries;
	input->unpacked_blocks = frame.blocks;
	return QR_OK;
}

enum qr_error tool_input_next(struct tool_input *input, struct store_backup_item *ret_item,
			      uint8_t **ret_bytes, struct store_problem *ret_problem)
{
	size_t size_bytes = 0;
	enum qr_error error;

	if (input->parser.phase == STORE_BACKUP_DONE)
		return check_nothing_follows(input, ret_problem);
	error = input->unpacked_blocks != 0 ? QR_OK : unpack(input);
	if (error == QR_OK)
		error = store_backup_look(&input->parser, next_of(input), ret_item);
	if (error == QR_OK) {
		size_bytes = (size_t)ret_item->blocks * STORE_BACKUP_BLOCK_BYTES;
		error = input->unpacked_blocks != 0 ? QR_OK : need(input, size_bytes);
	}
	if (error == QR_OK)
		error = store_backup_take(&input->parser, next_of(input), ret_item);
	if (error != QR_OK) {
		return told(input, error == QR_NOT_FOUND ? QR_MALFORMED : error,
			    text_of(input, error), ret_problem);
	}
	*ret_bytes = next_of(input);
	if (input->unpacked_blocks != 0) {
		input->unpacked += size_bytes;
		input->unpacked_blocks -= ret_item->blocks;
		return QR_OK;
	}
	input->at_bytes += size_bytes;
	input->passed_bytes += size_bytes;
	return QR_OK;
}
