/*
 * One group of a backup: where it begins, the snapshots, the entries, and what it may lack.
 *
 * It begins at the latest snapshot at or below the log's start at which a log can begin: nothing
 * in front of that is ever needed, and a node that runs may be removing it. Snapshots that know of
 * more than the slots said, when they were read first, are left out; so are files that do not hold,
 * which the node may be writing over. Only the one at the beginning cannot be done without.
 *
 * A log that has offloaded records begins at a snapshot of the archive instead, and its entries up
 * to the node's first one come from there. So does what the node offloads during a long download.
 *
 * An entry at the end may have been acknowledged though nothing here says so. A stopped node's copy
 * carries this tail, and the restore decides on it (restore/ends.c). When the majority is lost for
 * good, the tail is that of the directory whose log goes on furthest (survivors.c).
 */
#include "control/recovery/backup/access.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/kept.h"
#include "control/recovery/backup/members.h"
#include "control/recovery/backup/run.h"
#include "control/recovery/tool.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OVERTAKINGS_MAX 100 /* by a node that offloads what was to be read */

static struct tool_run run; /* empty between groups */

static enum qr_error complain(struct tool_backup *backup, enum qr_error error, const char *text)
{
	uint32_t first = backup->majority_lost ? backup->survivors.known[0].directory : 0;

	return store_problem_set(&backup->problem, error, "%.120s: group %u: %s",
				 backup->directories[first].path, backup->group, text);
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

/* ---- offloaded records ---- */

/** Begin with what the newest snapshot says, and follow the trims after the prefix `from`. */
static struct tool_kept scan_trims(const struct tool_backup *backup, const struct tool_source *like,
				   const struct tool_snapshot *newest,
				   const struct store_prefix *from)
{
	struct tool_kept kept = tool_kept_begin(&backup->begin);
	struct tool_source source;
	struct store_entry entry;
	struct qr_span bytes;

	tool_kept_add_snapshot(&kept, &newest->header);
	if (tool_kept_offset(&kept) == kept.start.offset ||
	    tool_source_look(&source, like->directories, like->count, like->first, like->group) !=
		    QR_OK)
		return kept;
	if (tool_source_begin(&source, from) == QR_OK) {
		while (tool_source_next(&source, &entry, &bytes) == QR_OK) {
			uint8_t start[STORE_TRIM_BYTES];

			/* The trim that the slots name is committed in any case. */
			store_trim_encode(start, &kept.start);
			if (entry.index <= source.commit ||
			    (entry.payload_bytes >= sizeof(start) &&
			     memcmp(bytes.data + STORE_ENTRY_HEADER_BYTES, start, sizeof(start)) ==
				     0))
				tool_kept_add_entry(&kept, &entry, bytes.data);
		}
	}
	tool_source_close(&source);
	return kept;
}

/** The log's first record, at most the node's first. @param files  after select_snapshots. */
static qr_offset find_kept(const struct tool_backup *backup, const struct tool_source *source,
			   const struct tool_snapshot *files)
{
	const struct store_backup_group *group = &backup->begin;
	const struct tool_snapshot *newest = &files[group->snapshot_count - 1];
	struct tool_kept kept = scan_trims(backup, source, newest, &newest->header.base);

	/* The newest snapshot's header does not show the cutoffs before it. */
	if (tool_kept_offset(&kept) < group->start.offset)
		kept = scan_trims(backup, source, newest, &group->before);
	/* No trim names the start of a late replica. Its peers have the earlier records. */
	if (!kept.has_trim && !tool_access_may_be_archived(backup->directories[0].path))
		return group->start.offset;
	return tool_kept_offset(&kept);
}

/** Move the group's beginning back to the record `kept`. It may get a snapshot of the archive. */
static enum qr_error begin_earlier(struct tool_backup *backup, struct tool_snapshot *files,
				   qr_offset kept)
{
	struct store_backup_group *group = &backup->begin;
	const struct store_snapshot *first = &files[0].header;

	if (kept < group->before.offset) {
		enum qr_error error =
			tool_offloaded_find(backup->offloaded, group, kept, &backup->problem);

		backup->needs_archive = error != QR_OK;
		if (error != QR_OK)
			return QR_IO;
		first = &backup->offloaded->header;
		backup->has_offloaded = true;
		if (group->snapshot_count == STORE_SNAPSHOTS) /* make room */
			memmove(files, files + 1, --group->snapshot_count * sizeof(*files));
	}
	group->before = group->before.index != 0 ? first->base : group->before;
	group->start =
		group->before.index != 0 ? store_snapshot_start(first) : (struct store_start){0};
	group->first_segment = group->start.segment;
	return QR_OK;
}

/* ---- snapshots ---- */

/** A snapshot may be older than the log's start, so its copy names the log's first record. */
static void write_snapshot_bytes(struct tool_backup *backup, struct store_snapshot header,
				 uint8_t *bytes, qr_offset kept)
{
	if (header.format >= STORE_FORMAT_PACKED)
		header.retained_records = header.base.offset - qr_earlier(kept, header.base.offset);
	store_snapshot_encode(bytes, &header);
	(void)tool_members_read_snapshot(&backup->members, &header, bytes);
	tool_output_write(backup->output,
			  (struct qr_span){bytes, store_snapshot_file_bytes(&header)});
}

/** Errors: QR_AGAIN  it was written over since. */
static enum qr_error write_snapshot(struct tool_backup *backup, const struct tool_replica *replica,
				    const struct tool_snapshot *file, qr_offset kept,
				    uint64_t serial_step)
{
	size_t size_bytes = store_snapshot_file_bytes(&file->header);
	uint8_t *bytes = malloc(size_bytes);
	enum qr_error error = QR_AGAIN;

	if (bytes == NULL)
		return complain(backup, QR_NO_MEMORY, qr_error_text(QR_NO_MEMORY));
	if (tool_snapshot_load(replica, file, bytes)) {
		struct store_snapshot header = file->header;

		header.serial += serial_step;
		write_snapshot_bytes(backup, header, bytes, kept);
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

static void continue_group(struct tool_backup *backup)
{
	struct store_backup_group group = backup->begin;

	group.before = backup->end.last;
	group.snapshot_count = 0;
	group.round = backup->round;
	group.continues = true;
	write_group(backup, &group);
}

/** Errors: QR_NOT_FOUND  nothing is new; QR_AGAIN  retention has passed the earlier round's end. */
static enum qr_error write_continuation(struct tool_backup *backup, const struct store_slot *slot)
{
	if (slot->reset || slot->settled.index <= backup->end.last.index)
		return QR_NOT_FOUND;
	if (slot->start.before >= backup->end.last.index && !backup->has_offloaded)
		return QR_AGAIN;
	backup->begin.term = slot->state.term;
	continue_group(backup);
	return QR_OK;
}

static enum qr_error write_beginning(struct tool_backup *backup, const struct tool_source *source)
{
	struct store_backup_group *group = &backup->begin;
	struct tool_snapshot files[STORE_SNAPSHOTS] = {0};
	enum qr_error error = begin(backup, source, files);
	qr_offset kept = group->start.offset;
	bool has_archived_snapshot;
	uint32_t count;

	backup->has_offloaded = false;
	backup->members = group->configuration;
	if (error == QR_OK && group->snapshot_count != 0)
		kept = find_kept(backup, source, files);
	if (error == QR_OK && kept < group->start.offset && backup->offloaded != NULL)
		error = begin_earlier(backup, files, kept);
	if (error != QR_OK)
		return error;
	if (kept < group->start.offset) {
		tool_complain("group %u: this backup lacks the offloaded records before "
			      "offset %" PRIu64 ": keep the archive",
			      group->group, group->start.offset);
	}
	count = group->snapshot_count;
	has_archived_snapshot = backup->has_offloaded && group->before.index != 0;
	group->snapshot_count += has_archived_snapshot;
	write_group(backup, group);
	if (has_archived_snapshot) {
		struct store_snapshot header = backup->offloaded->header;

		header.serial = 1; /* it may come from another node, and must count as the oldest */
		header.given = false;
		write_snapshot_bytes(backup, header, backup->offloaded->snapshot.data, kept);
	}
	for (uint32_t n = 0; n < count && error == QR_OK; n++) {
		error = write_snapshot(backup, &source->replica, &files[n], kept,
				       has_archived_snapshot);
	}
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
	backup->has_close |= entry->kind == QR_ENTRY_CLOSE;
	end->last = store_prefix_with(entry, store_entry_digest(bytes));
	end->entries++;
	end->records += entry->record_count;
	end->blocks += entry->blocks;
	end->time_ns = entry->time_ns;
	backup->has_transactions = backup->has_transactions || has_transactions(entry, bytes);
}

/** Write the held entries that are now known to be committed. */
static void let_go(struct tool_backup *backup, struct archive_buffer *held, qr_index commit)
{
	size_t at_bytes = 0;
	struct store_entry entry;

	while (at_bytes < held->size_bytes &&
	       store_entry_decode(held->data + at_bytes, &entry) == QR_OK &&
	       entry.index <= commit) {
		write_entry(backup, &entry, held->data + at_bytes);
		at_bytes += (size_t)entry.blocks * QR_BLOCK_BYTES;
	}
	held->size_bytes -= at_bytes;
	if (at_bytes > 0 && held->size_bytes > 0)
		memmove(held->data, held->data + at_bytes, held->size_bytes);
}

/** A follower is never told that its removal was committed, so every entry counts here. */
static void note_members(struct tool_backup *backup, const struct store_entry *entry,
			 const uint8_t *bytes)
{
	if (tool_members_read_entry(&backup->members, entry, bytes)) {
		backup->has_left = !qr_nodes_has(backup->members.voters | backup->members.learners,
						 backup->directories[0].identity.node);
	}
}

static bool is_sole_voter(const struct tool_backup *backup)
{
	return backup->members.voters == qr_nodes_of(backup->directories[0].identity.node) &&
	       !qr_configuration_is_joint(&backup->members);
}

/**
 * True if the entry that was just read is committed because its node is the only voter, and has
 * elected itself. A running node's entry may not be durable yet, so the slots decide there.
 */
static bool is_sole_voters_entry(const struct tool_backup *backup, const struct tool_source *source)
{
	const struct store_slot *slot = &source->replica.slot;

	return backup->begun_ns == 0 && source->current == source->first && is_sole_voter(backup) &&
	       slot->state.vote == slot->node && !slot->state.amnesia;
}

/**
 * True if the leader has appended the entry and reported its commit. The files of a log in memory
 * have no other proof for their last entries.
 */
static bool is_reported_entry(const struct tool_backup *backup, const struct tool_source *source,
			      const struct store_entry *entry)
{
	const struct ctl_reported_end *reported = backup->reported;

	return backup->begun_ns != 0 && source->replica.slot.lazy && reported != NULL &&
	       entry->term == reported->term && entry->index <= reported->commit;
}

/** True if a client may have seen one of the held entries acknowledged before the backup began. */
static bool has_unproven(const struct tool_backup *backup, const struct archive_buffer *held)
{
	struct store_entry entry;

	for (size_t at_bytes = 0; at_bytes < held->size_bytes &&
				  store_entry_decode(held->data + at_bytes, &entry) == QR_OK;
	     at_bytes += (size_t)entry.blocks * QR_BLOCK_BYTES) {
		if (tool_backup_is_change(&entry) &&
		    (backup->begun_ns == 0 || entry.time_ns < backup->begun_ns))
			return true;
	}
	return false;
}

/** A replica's files cannot show what it never received, so a leader must confirm its end. */
static enum tool_shortfall judge_end(const struct tool_backup *backup, bool has_every_commit)
{
	if (has_every_commit || backup->is_unlisted ||
	    (backup->reported != NULL && backup->reported->term != 0))
		return TOOL_SHORT_NONE;
	return backup->was_asked ? TOOL_SHORT_LEADERLESS : TOOL_SHORT_UNASKED;
}

static enum tool_shortfall judge_running(const struct tool_backup *backup,
					 const struct store_slot *slot,
					 const struct archive_buffer *held)
{
	const struct ctl_reported_end *reported = backup->reported;
	enum tool_shortfall shortfall = judge_end(backup, is_sole_voter(backup) && !slot->lazy);

	if (reported != NULL && backup->end.last.index < reported->commit)
		return TOOL_SHORT_BEHIND;
	if (reported != NULL && reported->term != 0)
		return TOOL_SHORT_NONE;
	if (!tool_survivors_has_all(slot))
		return TOOL_SHORT_LOST;
	return shortfall == TOOL_SHORT_NONE && has_unproven(backup, held) ? TOOL_SHORT_LEFT_OUT
									  : shortfall;
}

static enum tool_shortfall judge_stopped(const struct tool_backup *backup,
					 const struct tool_source *source,
					 const struct archive_buffer *held)
{
	qr_nodes own = qr_nodes_of(backup->directories[0].identity.node);
	qr_index trimmed = backup->begin.start.before;

	if (!tool_survivors_has_all(&source->replica.slot))
		return TOOL_SHORT_LOST;
	/* Offsets, because the election after the node's stop has added an entry. */
	if (backup->reported != NULL && source->last.offset < backup->reported->end)
		return TOOL_SHORT_BEHIND;
	if (source->last.term > backup->begin.term) /* write_entries has ended early */
		return TOOL_SHORT_LEFT_OUT;
	if (!has_unproven(backup, held))
		return judge_end(backup, qr_configuration_has_quorum(&backup->members, own));
	/* To drop a tail, a restore needs an entry of the log before it. */
	return trimmed != 0 && backup->end.last.index <= trimmed ? TOOL_SHORT_LEFT_OUT
								 : TOOL_SHORT_TAIL;
}

/**
 * The committed entries are written. Find what the copy may lack, and add a stopped node's tail.
 */
static void write_tail(struct tool_backup *backup, const struct tool_source *source,
		       struct archive_buffer *held)
{
	bool is_stopped = backup->begun_ns == 0;

	backup->settled = backup->end.last;
	if (backup->has_left || qr_configuration_is_waiting(&backup->members)) {
		backup->shortfall = TOOL_SHORT_NO_MEMBER;
	} else {
		backup->shortfall = is_stopped ? judge_stopped(backup, source, held)
					       : judge_running(backup, &source->replica.slot, held);
	}
	if (!is_stopped || backup->shortfall > TOOL_SHORT_TAIL)
		return;
	let_go(backup, held, source->last.index);
	QR_ASSERT(backup->end.last.index == source->last.index);
	backup->nodes = qr_nodes_of(source->directories[source->current].identity.node);
}

static enum qr_error write_entries(struct tool_backup *backup, struct tool_source *source,
				   struct archive_buffer *held)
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
		note_members(backup, &entry, bytes.data);
		if (is_sole_voters_entry(backup, source) ||
		    is_reported_entry(backup, source, &entry))
			source->commit = qr_later(source->commit, entry.index);
		let_go(backup, held, source->commit);
		if (entry.index <= source->commit) {
			write_entry(backup, &entry, bytes.data);
		} else {
			archive_buffer_add(held, bytes.data, bytes.size_bytes);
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

	if (backup->majority_lost) {
		backup->nodes = backup->survivors.nodes;
		backup->settled = backup->survivors.settled;
		if (backup->up_to_damage && backup->nodes == 0 &&
		    backup->settled.index >= end->last.index)
			backup->shortfall = TOOL_SHORT_LOST;
	}
	if (backup->settled.index >= end->last.index)
		backup->settled = end->last;
	if (backup->shortfall > TOOL_SHORT_TAIL) {
		end->settled_chain = TOOL_SHORT_CHAIN;
		QR_ASSERT(tool_backup_is_short(end));
	} else {
		end->nodes = backup->nodes;
		end->is_unproven = backup->majority_lost || backup->shortfall != TOOL_SHORT_NONE;
		end->settled = backup->settled.index;
		end->settled_chain = backup->settled.chain;
	}
	store_backup_end_encode(block, end);
	tool_output_write(backup->output, (struct qr_span){block, sizeof(block)});
}

void tool_backup_deletion(struct tool_backup *backup)
{
	uint64_t time_ns = backup->end.time_ns;

	continue_group(backup);
	backup->end.time_ns = time_ns;
	backup->settled = backup->end.last;
	write_end(backup);
}

/** An entry of a later term than the group item names has to wait for the next round. */
static bool take_offloaded(void *context, const struct store_entry *entry, const uint8_t *bytes)
{
	struct tool_backup *backup = context;

	if (entry->term > backup->begin.term || tool_output_has_failed(backup->output))
		return false;
	(void)tool_members_read_entry(&backup->members, entry, bytes);
	write_entry(backup, entry, bytes);
	return true;
}

/**
 * Take entries from the archive until the node has the next one.
 * Errors: QR_NOT_FOUND  the round ends here; QR_AGAIN; QR_IO.
 */
static enum qr_error write_offloaded(struct tool_backup *backup, struct tool_source *source)
{
	const struct tool_replica *replica = &source->replica;
	struct tool_stretch stretch = {&backup->begin, backup->end.last, .take = take_offloaded,
				       .context = backup};
	struct tool_snapshot files[STORE_SNAPSHOTS];
	const struct tool_snapshot *beginning;
	struct tool_snapshots ignored;

	tool_snapshots_read(replica, replica->slot.cluster, files, &ignored);
	beginning = tool_snapshots_find_beginning(replica, files);
	if (beginning == NULL) /* the node has just written over it */
		return QR_AGAIN;
	stretch.to = beginning->header.base;
	if (stretch.to.index <= stretch.from.index)
		return QR_OK;
	backup->needs_archive =
		tool_offloaded_read(backup->offloaded, stretch, &backup->problem) != QR_OK;
	if (backup->needs_archive)
		return QR_IO;
	return backup->end.last.index == stretch.to.index ? QR_OK : QR_NOT_FOUND;
}

static enum qr_error write_rest(struct tool_backup *backup, struct tool_source *source)
{
	enum qr_error error = backup->has_offloaded ? write_offloaded(backup, source) : QR_OK;
	struct archive_buffer held = {0}; /* the entries that nothing has proved committed yet */

	if (error == QR_NOT_FOUND) { /* The node has later entries than this round can take. */
		backup->settled = backup->end.last;
		backup->shortfall = TOOL_SHORT_LEFT_OUT;
		return QR_OK;
	}
	if (error != QR_OK)
		return error;
	error = tool_source_begin(source, &backup->end.last);
	backup->problem = source->problem;
	if (error == QR_OK && backup->majority_lost) {
		error = write_survivors(backup, source);
	} else if (error == QR_OK) {
		error = write_entries(backup, source, &held);
		if (error == QR_OK)
			write_tail(backup, source, &held);
	}
	archive_buffer_fini(&held);
	return error;
}

static enum qr_error back_up(struct tool_backup *backup, struct tool_source *source)
{
	enum qr_error error = backup->continues ? write_continuation(backup, &source->replica.slot)
						: write_beginning(backup, source);

	/* What the node offloads meanwhile is in the archive, so the group need not begin again. */
	for (unsigned overtakings = 0; error == QR_OK; overtakings++) {
		error = write_rest(backup, source);
		if (error != QR_AGAIN || !backup->has_offloaded || backup->majority_lost ||
		    overtakings == OVERTAKINGS_MAX)
			break;
		tool_source_close(source);
		error = tool_source_look(source, backup->directories, backup->count, 0,
					 backup->group);
		backup->problem = source->problem;
		error = error == QR_NOT_FOUND ? QR_AGAIN : error;
	}
	write_run(backup);
	if (error == QR_OK)
		write_end(backup);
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

		if (error == QR_OK || backup->output->size_bytes != before_bytes ||
		    backup->needs_archive)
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
