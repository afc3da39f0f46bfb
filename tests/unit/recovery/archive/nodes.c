/* The nodes' files, as a round reads them. All replicas have the same entries and start. */
#include "tests/unit/recovery/archive/world.h"

#include "consensus/wire/level.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/layout.h"
#include "control/recovery/upload/scan.h"
#include "storage/io/level.h"

#include <stdarg.h>

static const struct log *log_of(const struct tool_replica *replica)
{
	return &world.clusters[replica->folder].logs[replica->group];
}

uint64_t tool_wall_ns(void)
{
	return world.now_ns;
}

void tool_complain(const char *format, ...)
{
	(void)format;
}

/* The real one would bring all of storage/io into the program. */
enum qr_error store_problem_set(struct store_problem *problem, enum qr_error error,
				const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	va_end(arguments);
	return error;
}

/* The path is the cluster's position and the node's number. */
enum qr_error tool_directory_open(const char *path, bool running,
				  struct tool_directory *ret_directory,
				  struct store_problem *ret_problem)
{
	(void)running, (void)ret_problem;
	ret_directory->path = path;
	ret_directory->identity =
		(struct store_identity){.cluster = 1, .node = (qr_node)(path[1] - '0')};
	return QR_OK;
}

void tool_directory_close(struct tool_directory *directory)
{
	(void)directory;
}

bool store_directory_await_files(const struct store_directory *directory)
{
	(void)directory;
	return true;
}

uint8_t store_level_load(const struct store_directory *directory)
{
	(void)directory;
	return WIRE_LEVEL_NEWEST;
}

void tool_layout_encode(const struct tool_directory *directory, tool_layout_filter *is_wanted,
			const void *context, bool has_all_groups, struct archive_buffer *out)
{
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];

	(void)is_wanted, (void)context, (void)has_all_groups;
	store_backup_layout_encode(
		block, &(struct store_backup_layout){.cluster = directory->identity.cluster});
	archive_buffer_add(out, block, sizeof(block));
}

enum qr_error tool_replica_look(const struct tool_directory *directory, qr_group group,
				struct tool_replica *ret_replica, struct store_problem *ret_problem)
{
	const struct log *log = &world.clusters[directory->path[0] - '0'].logs[group];
	const struct entry *entries = log->history->entries;
	qr_index settled = log->history->count - qr_earlier(below(3), log->history->count);

	if (log->is_deleted)
		return store_problem_set(ret_problem, QR_IO, "the log is gone");
	*ret_replica = (struct tool_replica){
		.folder = directory->path[0] - '0',
		.group = group,
		.slot = {.geometry = {1024, 64},
			 .settled = entries[qr_later(settled, log->start)].prefix,
			 .start = {0, log->start, entries[log->start].prefix.offset}}};
	return QR_OK;
}

void tool_replica_close(struct tool_replica *replica)
{
	(void)replica;
}

bool tool_scan_next(struct tool_scan *scan, struct qr_span *ret_bytes)
{
	const struct log *log = log_of(scan->replica);
	const struct entry *last = &log->history->entries[scan->last.index];

	if (scan->last.index < log->start || scan->last.index >= log->history->count ||
	    scan->last.chain != last->prefix.chain)
		return false;
	scan->last = last[1].prefix;
	*ret_bytes = (struct qr_span){last[1].bytes, sizeof(last[1].bytes)};
	return true;
}

void tool_scan_fini(struct tool_scan *scan)
{
	(void)scan;
}

void tool_snapshots_read(const struct tool_replica *replica, uint64_t cluster,
			 struct tool_snapshot ret_files[STORE_SNAPSHOTS],
			 struct tool_snapshots *ret_snapshots)
{
	const struct log *log = log_of(replica);

	(void)cluster, (void)ret_snapshots;
	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		qr_index index = log->start + (qr_index)s * SNAPSHOT_ENTRIES;

		ret_files[s] = (struct tool_snapshot){.state = TOOL_SNAPSHOT_UNUSED};
		if (index != 0 && index <= log->history->count) {
			ret_files[s].state = TOOL_SNAPSHOT_SOUND;
			ret_files[s].header.segment = 1;
			ret_files[s].header.time_ns = log->history->entries[index].time_ns;
			ret_files[s].header.base = log->history->entries[index].prefix;
		}
	}
}

const struct tool_snapshot *tool_snapshots_find_beginning(const struct tool_replica *replica,
							  const struct tool_snapshot *files)
{
	return files->state == TOOL_SNAPSHOT_SOUND &&
			       files->header.base.index == replica->slot.start.before
		       ? files
		       : NULL;
}

bool tool_snapshot_load(const struct tool_replica *replica, const struct tool_snapshot *file,
			uint8_t *bytes)
{
	memset(bytes, 0, store_snapshot_file_bytes(&file->header));
	return file->header.base.index >= log_of(replica)->start;
}
