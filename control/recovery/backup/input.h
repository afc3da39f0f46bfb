/* A backup as it is read: item after item, each judged before it is given out. */
#ifndef CTL_RECOVERY_BACKUP_INPUT_H
#define CTL_RECOVERY_BACKUP_INPUT_H

#include "control/recovery/archive/sealed.h"
#include "storage/format/backup.h"
#include "storage/format/frame.h"
#include "storage/io/io.h"

#define TOOL_SEALED_NAME "backup" /* the name of an encrypted backup's stream */

struct tool_input {
	int fd;
	const char *name;
	uint8_t *buffer;
	size_t room_bytes;
	size_t at_bytes;       /* of the buffer: what comes next */
	size_t end_bytes;      /* of what was read */
	uint64_t file_bytes;   /* 0: unknown, as of a pipe */
	uint64_t passed_bytes; /* of the backup, in front of `at_bytes` */
	struct store_backup_parser parser;
	uint8_t *unpacked; /* the entries of a frame that have not been taken yet */
	uint32_t unpacked_blocks;
	bool is_sealed;
	struct archive_stream stream;
	struct archive_buffer plain; /* the last section, decrypted */
	size_t plain_at_bytes;	     /* how much of it has moved to `buffer` */
	uint64_t section_at_bytes;   /* the next section's position in the file */
};

/** A continuation without entries says that the log was deleted during the backup. */
static inline bool tool_input_is_deletion(const struct store_backup_group *group,
					  const struct store_backup_end *end)
{
	return group->continues && end->entries == 0;
}

/**
 * @param path  "-": standard input.
 * @param keys  one of them must have encrypted the backup; NULL or empty: it must be plain.
 * Errors: ret_problem has the cause.
 */
QR_MUST_USE enum qr_error tool_input_open(struct tool_input *ret_input, const char *path,
					  const struct seal_keyring *keys,
					  struct store_problem *ret_problem);
void tool_input_close(struct tool_input *input);
/**
 * The next item, which the parser has taken.
 * @param ret_bytes  whole blocks, the caller's to change until the next call.
 * Errors: QR_NOT_FOUND  the trailer was the last one and everything holds;
 *         others        ret_problem says what is wrong, and where.
 */
QR_MUST_USE enum qr_error tool_input_next(struct tool_input *input,
					  struct store_backup_item *ret_item, uint8_t **ret_bytes,
					  struct store_problem *ret_problem);

#endif
