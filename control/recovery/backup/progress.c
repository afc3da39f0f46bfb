/* Owns the time of the last report (progress.h). Only the main thread calls. */
#include "control/recovery/backup/progress.h"

#include "dataplane/host/clock.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

#define TERMINAL_PAUSE_MS 200
#define FILE_PAUSE_MS 5000
#define ERASE_LINE "\r\033[K"

static uint64_t due_ms;
static bool is_shown; /* the terminal's last line is a report */

void tool_progress(const char *things, uint64_t done, uint64_t total, uint64_t size_bytes)
{
	bool is_first = due_ms == 0;
	char share[48] = "";
	char size[32] = "";
	uint64_t now_ms = dp_time_read(CLOCK_MONOTONIC_COARSE) / QR_MS;
	bool is_terminal;

	if (now_ms < due_ms)
		return;
	is_terminal = isatty(STDERR_FILENO) == 1;
	due_ms = now_ms + (is_terminal ? TERMINAL_PAUSE_MS : FILE_PAUSE_MS);
	if (is_first)
		return;
	if (total != 0)
		(void)snprintf(share, sizeof(share), " of %" PRIu64, total);
	if (size_bytes != 0)
		(void)snprintf(size, sizeof(size), ", %" PRIu64 " MiB", size_bytes >> 20);
	(void)fprintf(stderr, "%sread %" PRIu64 "%s %s%s%s", is_terminal ? ERASE_LINE : "", done,
		      share, things, size, is_terminal ? "" : "\n");
	is_shown = is_terminal;
}

void tool_progress_clear(void)
{
	if (is_shown)
		(void)fputs(ERASE_LINE, stderr);
	is_shown = false;
}
