/* Prints what a backup has of a group. */
#include "control/recovery/backup/backup.h"
#include "control/recovery/tool.h"
#include "dataplane/host/clock.h"

#define MIB (1u << 20)

uint64_t tool_wall_ns(void)
{
	return dp_time_read(CLOCK_REALTIME);
}

void tool_backup_print(FILE *stream, const char *name, const struct store_backup_group *begin,
		       const struct store_backup_end *end)
{
	unsigned long long before = begin->before.index;
	const char *ending = tool_backup_is_short(end) ? "; ENDS EARLY" : "";
	uint64_t now_ns = tool_wall_ns();

	if (end->last.index == 0) {
		(void)fprintf(stream, "group %u: %snothing committed%s\n", end->group, name,
			      ending);
		return;
	}
	(void)fprintf(
		stream,
		"group %u: %sentries %llu to %llu, %llu records from offset %llu on, %.1f MiB, "
		"term %llu",
		end->group, name, before + 1, (unsigned long long)end->last.index,
		(unsigned long long)(end->last.offset - begin->before.offset),
		(unsigned long long)begin->before.offset,
		(double)end->blocks * QR_BLOCK_BYTES / MIB, (unsigned long long)end->last.term);
	if (end->time_ns != 0 && end->time_ns <= now_ns) {
		(void)fprintf(stream, ", the newest %.1f s old",
			      (double)(now_ns - end->time_ns) / QR_SECOND);
	}
	(void)fprintf(stream, "%s\n", ending);
}
