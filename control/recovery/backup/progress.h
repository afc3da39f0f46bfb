/* Progress on standard error: one line that updates on a terminal, and else a line now and then. */
#ifndef CTL_RECOVERY_BACKUP_PROGRESS_H
#define CTL_RECOVERY_BACKUP_PROGRESS_H

#include <stdint.h>

/**
 * Report that `done` of `total` things have been read. Cheap enough for every object or entry.
 * @param total       0: unknown.
 * @param size_bytes  of those things; 0: leave it out.
 */
void tool_progress(const char *things, uint64_t done, uint64_t total, uint64_t size_bytes);
/** Erase the line on a terminal, so that other output can follow. */
void tool_progress_clear(void);

#endif
