/* Where a backup goes: a file that is there whole or not at all, or standard output. */
#ifndef CTL_RECOVERY_BACKUP_OUTPUT_H
#define CTL_RECOVERY_BACKUP_OUTPUT_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"
#include "control/recovery/archive/sealed.h"
#include "dataplane/host/file.h"
#include "storage/io/io.h"

#include <pthread.h>

#define TOOL_OUTPUT_BUFFERS 2

/*
 * Threads: the caller fills one buffer while a thread writes the other one. What the thread is to
 * write, and what came of it, is under the lock.
 */
struct tool_output {
	struct dp_file file; /* without a path, its descriptor is standard output */
	uint8_t *memory;
	uint8_t *buffers[TOOL_OUTPUT_BUFFERS]; /* whole blocks */
	uint32_t filling;		       /* which of them */
	size_t used_bytes;		       /* of it */
	uint64_t size_bytes;		       /* of all that was given */
	uint32_t crc;			       /* CRC32C of that */

	bool is_sealed;
	struct archive_stream stream;
	struct archive_buffer plain;  /* collects the next section */
	struct archive_buffer sealed; /* on its way to `buffers` */

	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	size_t pending_bytes; /* of the other buffer, to be written */
	bool stops;
	int failed; /* errno of the first write that failed; 0 */
};

/**
 * @param keys  the first one encrypts the backup; an empty ring leaves it plain.
 * Errors: QR_CONFIG, QR_NO_SPACE, QR_IO, with the cause and the next step.
 */
QR_MUST_USE enum qr_error tool_output_open(struct tool_output *ret_output, const char *path,
					   const struct seal_keyring *keys,
					   struct store_problem *ret_problem);
/** Whether a write has failed: then nothing more is written, and tool_output_close tells it. */
bool tool_output_has_failed(struct tool_output *output);
void tool_output_write(struct tool_output *output, struct qr_span bytes);
/** Write `stored`, and count `bytes` in its place. */
void tool_output_write_as(struct tool_output *output, struct qr_span bytes, struct qr_span stored);
/**
 * @param whole  everything was written: a file gets its name. Else it is removed.
 * Durability: a file is on stable media when this returns QR_OK.
 */
QR_MUST_USE enum qr_error tool_output_close(struct tool_output *output, bool whole,
					    struct store_problem *ret_problem);

#endif
