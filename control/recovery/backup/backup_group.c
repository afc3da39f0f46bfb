/*
 * One group of a backup: where it begins, the snapshots, and the entries that are committed.
 *
 * It begins at the latest snapshot at or below the log's start at which a log can begin: nothing
 * in front of that is ever needed, and a node that runs may be removing it. Snapshots that know of
 * more than the slots said, when they were read first, are left out; so are files that do not hold,
 * which the node may be writing over. Only the one at the beginning cannot be done without.
 *
 * When the majority is lost for good, an entry at the end may have been acknowledged though nothing
 * here says so: then all that is sound is taken, of the directory whose log goes on furthest
 * (survivors.c). What it holds besides are records that were sent and never answered, which a
 * client has to expect anyway.
 */
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/run.h"
#include "control/recovery/tool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELD_BYTES_MIN ((size_t)1 << 20)

/** Entries that nothing has proved to be committed so far, in their order. */
struct held {
	uint8_t *bytes;
	size_t used_bytes;
	size_t room_bytes;
};

static struct tool_run run; /* empty between groups */

static enum qr_error complain(struct tool_backup *backup, enum qr_error error, const char *text)
{
	uint32_t first = backup->majority_lost ? backup->survivors.known[0].directory : 0;

	(void)snprintf(backup->problem.text, sizeof(backup->problem.text), "%.120s: group %u: %s",
		       backup->directories[first].path, backup->group, text);
	return error;
}

/* ---- where it begins ---- */

static int by_base(const void *left, const void *right)
{
	qr_index a = ((const struct tool_snapshot *)left)->header.base.index;
	qr_index b = ((const struct tool_snapshot *)right)->header.base.index;

	return (a > b) - (a < b);
}

/** Those that go into the backup come first, oldest first. @return how many. */
static uint32_t select_snapshots(struct tool_snapshot *files, const struct store_prefix *before,
				 qr_index settled)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		if (files[n].state == TOOL_SNAPSHOT_SOUND &&
		    files[n].header.base.index >= before->index &&
		    files[n].header.base.index <= settled &&
		    store_snapshot_file_bytes(&files[n].header) <=
			    (uint64_t)STORE_BACKUP_ITEM_BLOCKS_MAX * STORE_BACKUP_BLOCK_BYTES)
			files[count++] = files[n];
	}
	qsort(files, count, sizeof(files[0]), by_base);
	return count;
}

/** Errors: QR_AGAIN, QR_CORRUPT  nothing says what was in front of the first segment. */
static enum qr_error begin(struct tool_backup *backup, const struct tool_source *source,
			   struct tool_snapshot *files)
{
	const struct tool_replica *replica = &source->replica;
	const struct store_slot *slot = &replica->slot;
	const struct tool_snapshot *beginning;
	struct tool_snapshots ignored;

	if (slot->reset && !backup->majority_lost) {
		return complain(backup, QR_CONFIG,
				"it is being filled from another node: back up that one");
	}
	tool_snapshots_read(replica, slot->cluster, files, &ignored);
	beginning = tool_snapshots_find_beginning(replica, files);
	backup->begin = (struct store_backup_group){
		.cluster = slot->cluster,
		.group = backup->group,
		.geometry = slot->geometry,
		.configuration = slot->configuration,
		.term = backup->majority_lost ? backup->survivors.term : slot->state.term,
		.start = slot->start,
		.round = backup->round,
		.is_packed = slot->format >= STORE_FORMAT_PACKED,
	};
	if (beginning != NULL) {
		backup->begin.first_segment = store_snapshot_start(&beginning->header).segment;
		backup->begin.before = beginning->header.base;
	} else if (replica->segments.first > 0 || slot->origin.index > 0) {
		if (store_directory_is_in_use(&backup->directories[0].directory))
			return QR_AGAIN; /* it may have been written over just now */
		return complain(backup, QR_CORRUPT,
				"its first segments were deleted, and no sound snapshot says what "
				"was in them: back up another node");
	}
	backup->begin.snapshot_count =
		select_snapshots(files, &backup->begin.before, slot->settled.index);
	return QR_OK;
}

/* ---- snapshots ---- */

/** Errors: QR_AGAIN  it was written over since. */
static enum qr_error write_snapshot(struct tool_backup *backup, const struct tool_replica *replica,
				    const struct tool_snapshot *file)
{
	size_t size_bytes = store_snapshot_file_bytes(&file->header);
	uint8_t *bytes = malloc(size_bytes);
	enum qr_error error = QR_AGAIN;

	if (bytes == NULL)
		return complain(backup, QR_NO_MEMORY, qr_error_text(QR_NO_MEMORY));
	if (tool_snapshot_load(replica, file, bytes)) {
		tool_output_write(backup->output, (struct qr_span){bytes, size_bytes});
		error = QR_OK;
	}
	free(bytes);
	return error;
}

static void write_group(struct tool_backup *backup, const struct store_backup_group *group)
{
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];

	store_backup_group_encode(block, group);
	tool_output_write(backup->output, (struct qr_span){block, sizeof(block)});
	backup->end = (struct store_backup_end){
		.cluster = group->cluster, .group = group->group, .last = group->before};
}

/** Errors: QR_NOT_FOUND  nothing is new; QR_AGAIN  retention has passed the earlier round's end. */
static enum qr_error write_continuation(struct tool_backup *backup, const struct store_slot *slot)
{
	struct store_backup_group group = backup->begin;

	if (slot->reset || slot->settled.index <= backup->end.last.index)
		return QR_NOT_FOUND;
	if (slot->start.before >= backup->end.last.index)
		return QR_AGAIN;
	group.term = backup->begin.term = slot->state.term;
	group.before = backup->end.last;
	group.snapshot_count = 0;
	group.round = backup->round;
	group.continues = true;
	write_group(backup, &group);
	return QR_OK;
}

static enum qr_error write_beginning(struct tool_backup *backup, const struct tool_source *source)
{
	struct tool_snapshot files[STORE_SNAPSHOTS] = {0};
	enum qr_error error = begin(backup, source, files);

	if (error != QR_OK)
		return error;
	write_group(backup, &backup->begin);
	for (uint32_t n = 0; n < backup->begin.snapshot_count && error == QR_OK; n++)
		error = write_snapshot(backup, &source->replica, &files[n]);
	return error;
}

/* ---- entries ---- */

static bool has_transactions(const struct store_entry *entry, const uint8_t *bytes)
{
	struct qr_reader payload =
		qr_reader_over(bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	struct store_chunk chunk;
	struct qr_span body;

	while (entry->kind == QR_ENTRY_DATA && entry->format >= STORE_FORMAT_CLOSABLE &&
	       store_chunk_next(&payload, &chunk, &body) == QR_OK) {
		if (chunk.effect != STORE_EFFECT_PLAIN)
			return true;
	}
	return false;
}

static void write_run(struct tool_backup *backup)
{
	const struct qr_span entries = {run.entries, run.size_bytes};
	const struct qr_span frame = tool_run_pack(&run);

	tool_output_write_as(backup->output, entries, frame.size_bytes != 0 ? frame : entries);
	run.size_bytes = 0;
}

static void write_entry(struct tool_backup *backup, const struct store_entry *entry,
			const uint8_t *bytes)
{
	struct store_backup_end *end = &backup->end;
	size_t size_bytes = (size_t)entry->blocks * QR_BLOCK_BYTES;
	uint32_t stride_blocks = backup->begin.geometry.stride_blocks;

	if (!tool_run_fits(&run, stride_blocks, entry))
		write_run(backup);
	if (!backup->begin.is_packed || !tool_run_add(&run, stride_blocks, entry, bytes))
		tool_output_write(backup->output, (struct qr_span){bytes, size_bytes});
	if (entry->kind == QR_ENTRY_TRIM && entry->payload_bytes == STORE_OFFLOAD_BYTES &&
	    !backup->has_offloaded) {
		backup->has_offloaded = true;
		tool_complain(
			"this backup lacks the records that logs have offloaded: keep the archive");
	}
	end->last = (struct store_prefix){
		.index = entry->index,
		.term = entry->term,
		.block = entry->block + entry->blocks,
		.offset = entry->first_offset + entry->record_count,
		.chain = store_entry_digest(bytes),
	};
	end->entries++;
	end->records += entry->record_count;
	end->blocks += entry->blocks;
	end->time_ns = entry->time_ns;
	backup->has_transactions = backup->has_transactions || has_transactions(entry, bytes);
}

static bool hold(struct held *held, struct qr_span bytes)
{
	while (held->bytes == NULL || held->room_bytes - held->used_bytes < bytes.size_bytes) {
		size_t room_bytes = held->room_bytes == 0 ? HELD_BYTES_MIN : held->room_bytes * 2;
		uint8_t *larger = realloc(held->bytes, room_bytes);

		if (larger == NULL)
			return false;
		held->bytes = larger;
		held->room_bytes = room_bytes;
	}
	memcpy(held->bytes + held->used_bytes, bytes.data, bytes.size_bytes);
	held->used_bytes += bytes.size_bytes;
	return true;
}

/** Those that are known to be committed by now. */
static void let_go(struct tool_backup *backup, struct held *held, qr_index commit)
{
	size_t at_bytes = 0;
	struct store_entry entry;

	while (at_bytes < held->used_bytes &&
	       store_entry_decode(held->bytes + at_bytes, &entry) == QR_OK &&
	       entry.index <= commit) {
		write_entry(backup, &entry, held->bytes + at_bytes);
		at_bytes += (size_t)entry.blocks * QR_BLOCK_BYTES;
	}
	held->used_bytes -= at_bytes;
	if (at_bytes > 0 && held->used_bytes > 0)
		memmove(held->bytes, held->bytes + at_bytes, held->used_bytes);
}

static enum qr_error write_entries(struct tool_backup *backup, struct tool_source *source,
				   struct held *held)
{
	struct store_entry entry;
	struct qr_span bytes;
	enum qr_error error;

	while ((error = tool_source_next(source, &entry, &bytes)) == QR_OK) {
		if (tool_output_has_failed(backup->output))
			return QR_IO;
		/* Of another directory, which knows of a later election: not settled in this one.
		 */
		if (entry.term > backup->begin.term)
			return QR_OK;
		let_go(backup, held, source->commit);
		if (entry.index <= source->commit) {
			write_entry(backup, &entry, bytes.data);
		} else if (!hold(held, bytes)) {
			return complain(backup, QR_NO_MEMORY, qr_error_text(QR_NO_MEMORY));
		}
	}
	if (error != QR_NOT_FOUND) {
		backup->problem = source->problem;
		return error;
	}
	return QR_OK;
}

/** Committed entries first, then whatever goes on furthest. */
static enum qr_error write_survivors(struct tool_backup *backup, struct tool_source *source)
{
	const struct tool_survivors *survivors = &backup->survivors;
	enum qr_error error = QR_OK;
	struct store_entry entry;
	struct qr_span bytes;

	while (error == QR_OK && source->last.index < survivors->settled.index) {
		error = tool_source_next(source, &entry, &bytes);
		if (error == QR_OK)
			write_entry(backup, &entry, bytes.data);
	}
	if (error == QR_OK) {
		tool_source_close(source);
		error = tool_survivors_go_on(survivors, source);
	}
	while (error == QR_OK && (error = tool_source_next(source, &entry, &bytes)) == QR_OK) {
		write_entry(backup, &entry, bytes.data);
		if (tool_output_has_failed(backup->output))
			return QR_IO;
	}
	backup->problem = source->problem;
	if (error == QR_NOT_FOUND)
		return QR_OK;
	if (!backup->up_to_damage || backup->end.last.index < backup->begin.start.before)
		return error;
	if (backup->end.last.index < survivors->settled.index) /* else it was told before */
		tool_survivors_tell_loss(&source->problem);
	backup->survivors.nodes = 0;
	return QR_OK;
}

static void write_end(struct tool_backup *backup)
{
	struct store_backup_end *end = &backup->end;
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];

	end->settled = end->last.index;
	end->settled_chain = end->last.chain;
	if (backup->majority_lost) {
		end->nodes = backup->survivors.nodes;
		if (backup->survivors.settled.index < end->last.index) {
			end->settled = backup->survivors.settled.index;
			end->settled_chain = backup->survivors.settled.chain;
		}
	}
	store_backup_end_encode(block, end);
	tool_output_write(backup->output, (struct qr_span){block, sizeof(block)});
}

static enum qr_error back_up(struct tool_backup *backup, struct tool_source *source)
{
	struct held held = {0};
	enum qr_error error = backup->continues ? write_continuation(backup, &source->replica.slot)
						: write_beginning(backup, source);

	if (error == QR_OK) {
		error = tool_source_begin(source, &backup->end.last);
		backup->problem = source->problem;
	}
	if (error == QR_OK && backup->majority_lost) {
		error = write_survivors(backup, source);
	} else if (error == QR_OK) {
		error = write_entries(backup, source, &held);
	}
	write_run(backup);
	if (error == QR_OK)
		write_end(backup);
	free(held.bytes);
	return error;
}

/** @param first  the directory that it begins with. */
static enum qr_error back_up_from(struct tool_backup *backup, uint32_t first)
{
	struct tool_source source;
	enum qr_error error =
		tool_source_look(&source, backup->directories, backup->count, first, backup->group);

	backup->problem = source.problem;
	if (error != QR_OK)
		return error;
	if (backup->majority_lost) /* this one may know of less */
		source.settled = backup->survivors.settled.index;
	error = back_up(backup, &source);
	tool_source_close(&source);
	return error;
}

/** What it has lost of its beginning another one may have. */
static enum qr_error back_up_survivors(struct tool_backup *backup)
{
	const struct tool_survivors *survivors = &backup->survivors;
	uint64_t before_bytes = backup->output->size_bytes;
	struct store_problem problem = {""};
	enum qr_error first = QR_OK;

	for (uint32_t k = 0; k < survivors->known_count; k++) {
		enum qr_error error = back_up_from(backup, survivors->known[k].directory);

		if (error == QR_OK || backup->output->size_bytes != before_bytes)
			return error;
		if (k == 0) {
			first = error;
			problem = backup->problem;
		}
	}
	backup->problem = problem;
	return first;
}

enum qr_error tool_backup_group(struct tool_backup *backup)
{
	struct tool_survivors *survivors = &backup->survivors;
	enum qr_error error;

	if (!backup->majority_lost)
		return back_up_from(backup, 0);
	*survivors = (struct tool_survivors){
		.directories = backup->directories, .count = backup->count, .group = backup->group};
	error = tool_survivors_find(survivors, backup->up_to_damage, &backup->problem);
	return error == QR_OK ? back_up_survivors(backup) : error;
}
