/*
 * Lets the same command continue a restore that was interrupted. After each partition that comes
 * from an archive, the restore adds what it knows of it to a file in the new directory.
 */
#ifndef CTL_RECOVERY_RESTORE_UNFINISHED_H
#define CTL_RECOVERY_RESTORE_UNFINISHED_H

#include "control/recovery/bucket/buffer.h"
#include "storage/io/io.h"

/** The caller zeroes this. */
struct tool_unfinished {
	bool is_open;
	bool is_cleared;
	int fd;
	uint64_t end_bytes; /* of the records that were read or added */
	uint32_t crc;	    /* of the key and those records */
};

/**
 * Like store_directory_create, but also take a directory that a restore has not finished. Its
 * contents stay until tool_unfinished_clear.
 */
QR_MUST_USE enum qr_error tool_unfinished_take(const char *path,
					       struct store_directory *ret_directory,
					       struct store_problem *ret_problem);
/** @param key  all that the files depend on; the records of any other key do not count. */
void tool_unfinished_begin(struct tool_unfinished *unfinished,
			   const struct store_directory *directory, struct qr_span key);
/** Replace the content of `record` by the next one. Returns false if there is none. */
bool tool_unfinished_read(struct tool_unfinished *unfinished, struct archive_buffer *record);
/** Add a record for files that are durable. After a failure, they are only downloaded again. */
void tool_unfinished_add(struct tool_unfinished *unfinished, const struct archive_buffer *record);
/** Remove the records that were not read, and the groups that `is_kept` does not name. */
QR_MUST_USE enum qr_error tool_unfinished_clear(struct tool_unfinished *unfinished,
						struct store_directory *directory,
						bool (*is_kept)(void *context, qr_group group),
						void *context, struct store_problem *ret_problem);
/** True if the directory should stay after this error, for the next attempt. */
bool tool_unfinished_may_continue(const struct tool_unfinished *unfinished,
				  const struct store_directory *directory, enum qr_error error);
/** Delete the records, before their files change. Durability: they are gone on QR_OK. */
QR_MUST_USE enum qr_error tool_unfinished_end(struct tool_unfinished *unfinished,
					      const struct store_directory *directory,
					      struct store_problem *ret_problem);

#endif
