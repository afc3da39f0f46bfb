/*
 * The files of one group, out of a backup: segments at the positions that the entries name, the
 * snapshots, and slots that call all of it settled. They are what a node would have that has just
 * applied the last entry: the term is the highest one that the backup's node knew, and nobody has
 * this node's vote. So all nodes are restored alike.
 *
 * Segments are sparse, and a log of format 4 is packed, so the directory takes no more space than
 * the original. The log's last entry stays in its segment, as on a node. Writeback begins piece by
 * piece, and a segment is synced when the next one has been written, so that the disk stays busy.
 *
 * For another cluster or group the entries' headers are rewritten, and with them the chain: header
 * and digest of each, the bases of the snapshots, the settled prefix. Positions stay, and so do all
 * payloads but those of trims that offload.
 *
 * Where a log ends is known only after the whole input, which may be a pipe. So all entries are
 * written, and those beyond the cut are taken back before the slots are written.
 *
 * A crash leaves some of it, in a directory without an identity (storage/io/fresh.c).
 */
#include "control/recovery/backup/run.h"
#include "control/recovery/restore/decree.h"
#include "control/recovery/restore/restore.h"

#include "consensus/base/assert.h"
#include "consensus/base/configuration.h"
#include "consensus/base/crc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PIECE_BLOCKS ((8u << 20) / QR_BLOCK_BYTES)
#define SEGMENT_MODE 0640

static struct tool_run run; /* of the one group that is not paused */

static enum qr_error told(struct tool_restored *restored, const char *name, int number)
{
	return store_problem_set(
		&restored->problem, number == ENOSPC || number == EDQUOT ? QR_NO_SPACE : QR_IO,
		"group %u: %s: %s", restored->group.group, name, strerrordesc_np(number));
}

/** @return 0 or errno. */
static int write_all(int fd, const uint8_t *data, size_t size_bytes, off_t at)
{
	size_t done = 0;

	while (done < size_bytes) {
		ssize_t written = pwrite(fd, data + done, size_bytes - done, at + (off_t)done);

		if (written < 0 && errno != EINTR)
			return errno;
		done += written > 0 ? (size_t)written : 0;
	}
	return 0;
}

void tool_restored_init(struct tool_restored *ret_restored, struct store_directory *directory,
			qr_node node, uint64_t cluster)
{
	*ret_restored = (struct tool_restored){.directory = directory,
					       .node = node,
					       .cluster = cluster,
					       .folder = -1,
					       .segment = {.fd = -1},
					       .unsynced = -1,
					       .frames = -1};
}

void tool_restored_close(struct tool_restored *restored)
{
	int *const files[] = {&restored->segment.fd, &restored->unsynced, &restored->frames,
			      &restored->folder};

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		if (*files[i] >= 0)
			(void)close(*files[i]);
		*files[i] = -1;
	}
}

/* ---- segments ---- */

/** @return 0 or errno. */
static int append(struct tool_segment *segment, const uint8_t *data, size_t size_bytes)
{
	off_t at = (off_t)segment->at_blocks * QR_BLOCK_BYTES;
	int failed = write_all(segment->fd, data, size_bytes, at);

	segment->at_blocks += qr_blocks_for(size_bytes);
	if (failed == 0 && segment->at_blocks - segment->started_blocks >= PIECE_BLOCKS) {
		(void)sync_file_range(segment->fd, (off_t)segment->started_blocks * QR_BLOCK_BYTES,
				      (off_t)(segment->at_blocks - segment->started_blocks) *
					      QR_BLOCK_BYTES,
				      SYNC_FILE_RANGE_WRITE);
		segment->started_blocks = segment->at_blocks;
	}
	return failed;
}

/** Nobody here reads it again. @return 0 or errno. */
static int sync_and_close(int *fd)
{
	int failed = 0;

	if (*fd < 0)
		return 0;
	if (fsync(*fd) != 0)
		failed = errno;
	(void)posix_fadvise(*fd, 0, 0, POSIX_FADV_DONTNEED);
	if (close(*fd) != 0 && failed == 0)
		failed = errno;
	*fd = -1;
	return failed;
}

/** The segment is whole; the one before it becomes durable. */
static enum qr_error finish_segment(struct tool_restored *restored)
{
	struct tool_segment *segment = &restored->segment;
	char name[STORE_NAME_BYTES];
	int failed;

	if (segment->fd < 0)
		return QR_OK;
	store_segment_name(name, segment->number);
	failed = sync_and_close(&restored->frames);
	if (failed == 0)
		failed = sync_and_close(&restored->unsynced);
	if (failed != 0)
		return told(restored, name, failed);
	restored->unsynced = segment->fd;
	segment->fd = -1;
	segment->is_begun = false;
	return QR_OK;
}

static enum qr_error begin_segment(struct tool_restored *restored, uint64_t number)
{
	struct tool_segment *segment = &restored->segment;
	off_t size_bytes = (off_t)restored->segment_blocks * QR_BLOCK_BYTES;
	char name[STORE_NAME_BYTES];

	store_segment_name(name, number);
	*segment = (struct tool_segment){.is_begun = true, .number = number};
	segment->fd = openat(restored->folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
			     SEGMENT_MODE);
	if (segment->fd < 0)
		return told(restored, name, errno);
	return ftruncate(segment->fd, size_bytes) == 0 ? QR_OK : told(restored, name, errno);
}

/** Open the block's segment, and continue at that block. */
static enum qr_error reach(struct tool_restored *restored, qr_block block)
{
	struct tool_segment *segment = &restored->segment;
	uint64_t number = block / restored->segment_blocks;
	enum qr_error error = QR_OK;

	if (segment->fd >= 0 && segment->number != number)
		error = finish_segment(restored);
	if (error == QR_OK && segment->fd < 0)
		error = begin_segment(restored, number);
	segment->at_blocks = (uint32_t)(block % restored->segment_blocks);
	return error;
}

/** Returns 0 or errno. */
static int open_frames(struct tool_restored *restored, int flags)
{
	char name[STORE_NAME_BYTES];

	store_frames_name(name, restored->segment.number);
	if (restored->frames < 0) {
		restored->frames =
			openat(restored->folder, name, flags | O_RDWR | O_CLOEXEC, SEGMENT_MODE);
	}
	return restored->frames < 0 ? errno : 0;
}

/** Write the run to the open segment, or to that segment's frames. Returns 0 or errno. */
static int write_run(struct tool_restored *restored, bool may_pack)
{
	const struct store_span span =
		store_span_of(restored->group.geometry.stride_blocks, run.block);
	const struct qr_span frame = may_pack ? tool_run_pack(&run) : (struct qr_span){0};
	size_t size_bytes = run.size_bytes;

	if (size_bytes == 0)
		return 0;
	run.size_bytes = 0;
	restored->segment.at_blocks = (uint32_t)(run.block % restored->segment_blocks);
	if (frame.size_bytes == 0)
		return append(&restored->segment, run.entries, size_bytes);
	restored->packed_end = span.end;
	if (open_frames(restored, O_CREAT) != 0)
		return errno;
	return write_all(restored->frames, frame.data, frame.size_bytes,
			 (off_t)(span.first % restored->segment_blocks) * QR_BLOCK_BYTES);
}

static enum qr_error resume(struct tool_restored *restored)
{
	struct tool_segment *segment = &restored->segment;
	char name[STORE_NAME_BYTES];

	tool_restored_close(restored);
	store_group_name(name, restored->group.group);
	restored->folder =
		openat(restored->directory->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (restored->folder < 0)
		return told(restored, name, errno);
	if (!segment->is_begun)
		return QR_OK;
	store_segment_name(name, segment->number);
	segment->fd = openat(restored->folder, name, O_RDWR | O_CLOEXEC);
	return segment->fd >= 0 ? QR_OK : told(restored, name, errno);
}

enum qr_error tool_restored_pause(struct tool_restored *restored)
{
	int failed = write_run(restored, false);

	if (failed == 0)
		failed = sync_and_close(&restored->unsynced);
	if (failed == 0)
		failed = sync_and_close(&restored->frames);
	if (failed == 0)
		failed = sync_and_close(&restored->segment.fd);
	if (failed == 0 && restored->is_resumable)
		failed = sync_and_close(&restored->folder);
	tool_restored_close(restored);
	return failed == 0 ? QR_OK : told(restored, "segments", failed);
}

/* ---- what comes out of the backup ---- */

enum qr_error tool_restored_group(struct tool_restored *restored,
				  const struct store_backup_group *group)
{
	struct store_extent none;
	enum qr_error error;

	if (group->continues) {
		restored->group.term = group->term;
		return resume(restored);
	}
	if (restored->segment_blocks != 0) { /* once more, from the beginning */
		tool_restored_close(restored);
		store_directory_discard_group(restored->directory, restored->group.group);
	}
	restored->group = *group;
	if (restored->renumbered != 0)
		restored->group.group = restored->renumbered;
	restored->segment.is_begun = false;
	restored->segment_blocks = group->geometry.segment_blocks;
	restored->chain = group->before.chain;
	restored->snapshot_count = 0;
	restored->format = group->is_packed ? STORE_FORMAT_PACKED : STORE_FORMAT_FIRST;
	restored->packed_end = 0;
	run.size_bytes = 0;
	error = store_directory_group(restored->directory, restored->group.group, &none,
				      &restored->problem);
	return error == QR_OK ? resume(restored) : error;
}

static enum qr_error write_file(struct tool_restored *restored, const char *name,
				struct qr_span bytes)
{
	int fd = openat(restored->folder, name, O_WRONLY | O_CREAT | O_CLOEXEC, SEGMENT_MODE);
	int failed = fd < 0 ? errno : write_all(fd, bytes.data, bytes.size_bytes, 0);
	int closed = sync_and_close(&fd);

	if (failed == 0)
		failed = closed;
	return failed == 0 ? QR_OK : told(restored, name, failed);
}

enum qr_error tool_restored_snapshot(struct tool_restored *restored,
				     const struct store_snapshot *snapshot, const uint8_t *bytes)
{
	uint32_t number = restored->snapshot_count++;
	char name[STORE_NAME_BYTES];

	QR_ASSERT(number < STORE_SNAPSHOTS);
	restored->snapshots[number] = *snapshot;
	if (snapshot->format > restored->format)
		restored->format = snapshot->format;
	store_snapshot_name(name, number);
	return write_file(restored, name,
			  (struct qr_span){bytes, store_snapshot_file_bytes(snapshot)});
}

/**
 * Replicas ignore a trim that offloads to another cluster's archive. Otherwise they would delete
 * the restored records again, although the archive may have lost them since.
 */
static bool void_offload(const struct tool_restored *restored, struct store_entry *entry,
			 uint8_t *bytes)
{
	uint8_t *payload = bytes + STORE_ENTRY_HEADER_BYTES;
	struct store_start start;

	if (entry->kind != QR_ENTRY_TRIM || entry->payload_bytes != STORE_OFFLOAD_BYTES ||
	    store_trim_decode((struct qr_span){payload, STORE_TRIM_BYTES}, &start) != QR_OK ||
	    start.before < restored->first_voided)
		return false;
	store_offload_encode(payload, &(struct store_offload){0});
	entry->payload_crc = qr_crc32c(0, payload, entry->payload_bytes);
	entry->payload_hash = store_entry_hash(entry, payload);
	return true;
}

/** Give the entry the restored log's identity and chain. */
static void adopt_entry(struct tool_restored *restored, struct store_entry entry, uint8_t *bytes)
{
	if (!void_offload(restored, &entry, bytes) && entry.cluster == restored->cluster &&
	    entry.group == restored->group.group && entry.chain == restored->chain)
		return;
	entry.cluster = restored->cluster;
	entry.group = restored->group.group;
	entry.chain = restored->chain;
	store_entry_encode(bytes, &entry);
}

enum qr_error tool_restored_entry(struct tool_restored *restored, const struct store_entry *entry,
				  uint8_t *bytes)
{
	uint32_t stride_blocks = restored->group.geometry.stride_blocks;
	int failed = tool_run_fits(&run, stride_blocks, entry) ? 0 : write_run(restored, true);
	enum qr_error error =
		failed == 0 ? reach(restored, entry->block) : told(restored, "segments", failed);
	char name[STORE_NAME_BYTES];

	if (error != QR_OK)
		return error;
	adopt_entry(restored, *entry, bytes);
	restored->chain = store_entry_digest(bytes);
	if (entry->format > restored->format)
		restored->format = entry->format;
	for (uint32_t n = 0; n < restored->snapshot_count; n++) {
		if (restored->snapshots[n].base.index == entry->index)
			restored->snapshots[n].base.chain = restored->chain;
	}
	if (restored->group.is_packed && tool_run_add(&run, stride_blocks, entry, bytes))
		return QR_OK;
	failed = append(&restored->segment, bytes, (size_t)entry->blocks * QR_BLOCK_BYTES);
	store_segment_name(name, restored->segment.number);
	return failed == 0 ? QR_OK : told(restored, name, failed);
}

/* ---- the cut ---- */

/**
 * Delete the open segment's frames, from the last down to the first that does not lie wholly after
 * the entry `last`. The entries of that one return to the segment. Returns 0 or errno.
 */
static int cut_frames(struct tool_restored *restored, qr_index last)
{
	qr_block block = restored->segment_blocks;
	int failed = open_frames(restored, 0);
	struct store_frame frame;
	char name[STORE_NAME_BYTES];

	if (failed != 0)
		return failed == ENOENT ? 0 : failed;
	while (block != 0) {
		ssize_t got;

		block = store_span_of(restored->group.geometry.stride_blocks, block - 1).first;
		got = pread(restored->frames, run.entries, STORE_SPAN_BYTES,
			    (off_t)block * QR_BLOCK_BYTES);
		if (got < 0 ||
		    (got > 0 && ftruncate(restored->frames, (off_t)block * QR_BLOCK_BYTES) != 0))
			return errno;
		if (got == 0 || store_frame_decode(run.entries, &frame) != QR_OK)
			continue;
		restored->packed_end = restored->segment.number * restored->segment_blocks + block;
		if (frame.index > last)
			continue;
		if (store_frame_unpack(&frame, run.entries) != QR_OK)
			return EIO;
		return write_all(restored->segment.fd, run.entries,
				 (size_t)frame.blocks * QR_BLOCK_BYTES,
				 (off_t)(frame.block % restored->segment_blocks) * QR_BLOCK_BYTES);
	}
	store_frames_name(name, restored->segment.number);
	return unlinkat(restored->folder, name, 0) == 0 ? 0 : errno;
}

/** Move `end` to the last entry up to `last` in the open segment. Returns 0 or errno. */
static int seek(struct tool_restored *restored, qr_index last, struct store_backup_end *end)
{
	uint8_t header[STORE_ENTRY_HEADER_BYTES];
	struct store_entry entry;

	for (uint32_t block = 0; block < restored->segment.at_blocks; block += entry.blocks) {
		if (pread(restored->segment.fd, header, sizeof(header),
			  (off_t)block * QR_BLOCK_BYTES) != sizeof(header))
			return EIO;
		if (store_entry_decode(header, &entry) != QR_OK) {
			entry.blocks = 1; /* packed, or the unused rest of a stride */
			continue;
		}
		if (entry.index > last)
			break;
		end->last = store_prefix_with(&entry, store_entry_digest(header));
		end->time_ns = entry.time_ns;
	}
	return 0;
}

/** A snapshot at `last` goes too, because the next entry need not begin a segment any more. */
static enum qr_error drop_snapshots(struct tool_restored *restored, qr_index last)
{
	while (restored->snapshot_count != 0 &&
	       restored->snapshots[restored->snapshot_count - 1].base.index >= last) {
		char name[STORE_NAME_BYTES];
		int failed;
		int fd;

		store_snapshot_name(name, --restored->snapshot_count);
		fd = openat(restored->folder, name, O_WRONLY | O_TRUNC | O_CLOEXEC);
		failed = fd < 0 ? errno : sync_and_close(&fd);
		if (failed != 0)
			return told(restored, name, failed);
	}
	return QR_OK;
}

enum qr_error tool_restored_cut(struct tool_restored *restored, qr_index last,
				struct store_backup_end *end)
{
	struct tool_segment *segment = &restored->segment;
	enum qr_error error;

	QR_ASSERT(last > restored->group.start.before && last < end->last.index);
	while ((error = resume(restored)) == QR_OK) {
		char name[STORE_NAME_BYTES];
		int failed = cut_frames(restored, last);

		if (failed == 0)
			failed = seek(restored, last, end);
		if (failed == 0 && end->last.index == last)
			break;
		store_segment_name(name, segment->number--);
		if (failed != 0 || unlinkat(restored->folder, name, 0) != 0)
			return told(restored, name, failed != 0 ? failed : errno);
		segment->at_blocks = restored->segment_blocks;
	}
	if (error != QR_OK)
		return error;
	segment->at_blocks =
		(uint32_t)(end->last.block - segment->number * restored->segment_blocks);
	segment->started_blocks = segment->at_blocks;
	if (ftruncate(segment->fd, (off_t)segment->at_blocks * QR_BLOCK_BYTES) != 0 ||
	    ftruncate(segment->fd, (off_t)restored->segment_blocks * QR_BLOCK_BYTES) != 0)
		return told(restored, "segments", errno);
	restored->chain = end->last.chain;
	restored->packed_end = qr_earlier(
		restored->packed_end,
		store_span_of(restored->group.geometry.stride_blocks, end->last.block - 1).first);
	error = drop_snapshots(restored, last);
	return error == QR_OK ? tool_restored_pause(restored) : error;
}

/* ---- the end of a group ---- */

static enum qr_error adopt_snapshots(struct tool_restored *restored)
{
	uint8_t block[STORE_SNAPSHOT_HEADER_BYTES];
	enum qr_error error = QR_OK;
	char name[STORE_NAME_BYTES];

	for (uint32_t n = 0; n < restored->snapshot_count && error == QR_OK; n++) {
		struct store_snapshot *snapshot = &restored->snapshots[n];

		snapshot->cluster = restored->cluster;
		snapshot->group = restored->group.group;
		snapshot->retained_records =
			snapshot->base.offset - qr_earlier(restored->kept, snapshot->base.offset);
		store_snapshot_encode(block, snapshot);
		store_snapshot_name(name, n);
		error = write_file(restored, name, (struct qr_span){block, sizeof(block)});
	}
	return error;
}

/**
 * What the group began with, if the node was there then. Else it waits, as one that joined later:
 * its log, or the snapshot where that begins, says whether it is a member.
 */
static struct qr_configuration first_configuration(const struct tool_restored *restored)
{
	const struct qr_configuration *first = &restored->group.configuration;

	if (restored->renumbered == 0 && first->voters != 0 &&
	    qr_nodes_has(qr_configuration_members(first), restored->node))
		return *first;
	return (struct qr_configuration){.learners = qr_nodes_of(restored->node)};
}

/** Both slots alike, as they are at rest. */
static enum qr_error write_slots(struct tool_restored *restored, const struct store_prefix *last)
{
	uint8_t blocks[STORE_SLOTS * STORE_SLOT_BYTES];
	struct store_slot slot = {
		.serial = 1,
		.cluster = restored->cluster,
		.node = restored->node,
		.group = restored->group.group,
		.geometry = restored->group.geometry,
		.state = {.generation = 1, .term = restored->group.term},
		.configuration = first_configuration(restored),
		.settled = *last,
		.start = restored->group.start,
		.format = restored->format,
		.packed_end = restored->packed_end,
		/* Nobody has examined the restored entries (storage/engine/reuse.c). */
		.reusable_from = last->block / restored->segment_blocks + 1,
	};

	slot.settled.chain = restored->chain;
	if (slot.format >= STORE_FORMAT_PACKED)
		slot.origin = restored->group.before;
	for (uint32_t i = 0; i < STORE_SLOTS; i++)
		store_slot_encode(blocks + (size_t)i * STORE_SLOT_BYTES, &slot);
	return write_file(restored, STORE_STATE_NAME, (struct qr_span){blocks, sizeof(blocks)});
}

enum qr_error tool_restored_end(struct tool_restored *restored, const struct store_backup_end *end)
{
	struct store_prefix last = end->last;
	enum qr_error error = resume(restored);
	int failed;

	/* Nothing was committed: it begins as a new one. */
	if (last.index == 0) {
		tool_restored_close(restored);
		store_directory_discard_group(restored->directory, end->group);
		return QR_OK;
	}
	if (error == QR_OK)
		error = tool_decree_write_added(restored, end->time_ns, &last);
	if (error == QR_OK && restored->decree != NULL)
		error = tool_decree_write(restored->decree, restored, end->time_ns, &last);
	if (error == QR_OK && (failed = write_run(restored, false)) != 0)
		error = told(restored, "segments", failed);
	if (error == QR_OK)
		error = finish_segment(restored);
	if (error == QR_OK && (failed = sync_and_close(&restored->unsynced)) != 0)
		error = told(restored, "segments", failed);
	if (error == QR_OK)
		error = adopt_snapshots(restored);
	if (error == QR_OK)
		error = write_slots(restored, &last);
	if (error == QR_OK && fsync(restored->folder) != 0)
		error = told(restored, "its folder", errno);
	if (error == QR_OK)
		tool_restored_close(restored);
	return error;
}
