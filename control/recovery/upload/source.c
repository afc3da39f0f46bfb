/*
 * Turns a replica's entries and snapshots into objects; see source.h. Each entry's header has the
 * digest of the one before, so two logs that agree on one digest agree on all earlier entries.
 */
#include "control/recovery/upload/source.h"

#include "consensus/base/assert.h"
#include "control/recovery/upload/scan.h"
#include "dataplane/host/clock.h"

#include <inttypes.h>
#include <time.h>

enum qr_error tool_source_open(struct tool_source *source)
{
	return tool_replica_look(&source->round->directory, source->partition->group,
				 &source->replica, &source->problem);
}

void tool_source_load_snapshots(struct tool_source *source)
{
	const struct tool_replica *replica = &source->replica;
	const struct tool_snapshot *first;
	struct tool_snapshots ignored;

	tool_snapshots_read(replica, replica->slot.cluster, source->snapshots, &ignored);
	first = tool_snapshots_find_beginning(replica, source->snapshots);
	source->beginning = first != NULL ? first->header.base : (struct store_prefix){0};
}

/* ---- reading ---- */

static enum qr_error refuse(struct tool_source *source, qr_index index)
{
	return store_problem_set(&source->problem, QR_CORRUPT,
				 "%s/%u: entry %" PRIu64
				 " is damaged on this node, or the archive has another history of "
				 "the partition: then repeat 'quorate archive enable' with "
				 "--new-timeline",
				 source->partition->name, source->partition->number, index);
}

static void pause_after_reading(const struct tool_round *round, qr_ns began_ns)
{
	qr_ns pause_ns = tool_round_pause_ns(round, began_ns, dp_time_now());

	if (pause_ns != 0)
		dp_time_sleep(pause_ns);
}

/* Without `out`, this only moves `last`. */
enum qr_error tool_source_read(struct tool_source *source, struct store_prefix *last,
			       qr_index until, struct archive_buffer *out)
{
	struct tool_scan scan = {&source->replica, .last = *last};
	qr_block pause_block = last->block + TOOL_SCAN_AHEAD_BLOCKS;
	qr_ns began_ns = dp_time_now();
	bool is_found = true;
	struct qr_span bytes;

	QR_ASSERT(until <= qr_later(source->partition->local, source->replica.slot.settled.index));
	while (scan.last.index < until && (out == NULL || out->size_bytes < TOOL_OBJECT_BYTES) &&
	       (is_found = tool_scan_next(&scan, &bytes))) {
		if (out != NULL)
			archive_buffer_add(out, bytes.data, bytes.size_bytes);
		if (scan.last.block >= pause_block) {
			pause_after_reading(source->round, began_ns);
			pause_block = scan.last.block + TOOL_SCAN_AHEAD_BLOCKS;
			began_ns = dp_time_now();
		}
	}
	tool_scan_fini(&scan);
	*last = scan.last;
	return is_found ? QR_OK : refuse(source, last->index + 1);
}

enum qr_error tool_source_check_history(struct tool_source *source, const struct store_prefix *end)
{
	const struct store_slot *slot = &source->replica.slot;
	struct store_prefix own = slot->settled;
	enum qr_error error;

	if (end->index == 0)
		return QR_OK;
	/* The digest is gone. Only the mark of an earlier timeline allows such a trim. */
	if (end->index < slot->start.before) {
		return end->offset <= slot->start.offset && end->term <= own.term
			       ? QR_OK
			       : refuse(source, end->index);
	}
	if (end->index < own.index) {
		own = *end;
		return tool_source_read(source, &own, end->index + 1, NULL);
	}
	if (end->index > qr_later(source->partition->local, own.index))
		return QR_AGAIN;
	error = tool_source_read(source, &own, end->index, NULL);
	return error == QR_OK && own.chain != end->chain ? refuse(source, end->index) : error;
}

enum qr_error tool_source_seek(struct tool_source *source, qr_index index,
			       struct store_prefix *ret_prefix)
{
	const struct store_prefix *settled = &source->replica.slot.settled;
	struct store_prefix last = settled->index <= index ? *settled : (struct store_prefix){0};
	enum qr_error error;

	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		const struct store_prefix *base = &source->snapshots[s].header.base;

		if (source->snapshots[s].state == TOOL_SNAPSHOT_SOUND && base->index <= index &&
		    base->index > last.index)
			last = *base;
	}
	error = tool_source_read(source, &last, index, NULL);
	if (error == QR_OK)
		*ret_prefix = last;
	return error;
}

/* ---- uploading ---- */

enum qr_error tool_source_put_volume(struct tool_source *source, struct store_prefix *last,
				     qr_index until)
{
	const struct store_prefix before = *last;
	struct archive_buffer *entries = &source->round->spare;
	enum qr_error error = tool_source_read(source, last, until, entries);

	if (last->index != before.index) {
		tool_writer_put(&source->round->writer,
				(struct archive_object){ARCHIVE_LOGS, source->replica.group,
							last->index, before.index, last->chain,
							before.offset, .end = last->offset},
				entries);
	}
	return error;
}

bool tool_source_put_snapshot(struct tool_source *source, qr_index index)
{
	struct archive_buffer *bytes = &source->round->spare;

	for (uint32_t s = 0; s < STORE_SNAPSHOTS; s++) {
		const struct tool_snapshot *file = &source->snapshots[s];
		const struct store_prefix *base = &file->header.base;
		size_t size_bytes = store_snapshot_file_bytes(&file->header);

		if (file->state != TOOL_SNAPSHOT_SOUND || base->index != index ||
		    !tool_snapshot_load(&source->replica, file,
					archive_buffer_reserve(bytes, size_bytes)))
			continue;
		bytes->size_bytes = size_bytes;
		tool_writer_put(&source->round->writer,
				(struct archive_object){ARCHIVE_LOGS, source->replica.group, index,
							index, base->chain, base->offset,
							.end = base->offset},
				bytes);
		return true;
	}
	return false;
}

/* A volume with the same first entry ends at the same one, so it overwrites a damaged copy. */
bool tool_source_repair(struct tool_source *source, struct archive_gap *gap)
{
	struct tool_round *round = source->round;
	qr_index from = qr_later(gap->from.index, source->beginning.index);
	struct store_prefix last = {0};
	enum qr_error error;

	if (gap->is_snapshot)
		return tool_source_put_snapshot(source, gap->from.index) && tool_round_flush(round);
	if (from >= gap->to.index || gap->to.index > source->partition->local)
		return false;
	error = tool_source_seek(source, from, &last);
	while (error == QR_OK && last.index < gap->to.index &&
	       (last.index == from || tool_round_may_continue(round)))
		error = tool_source_put_volume(source, &last, gap->to.index);
	if (!tool_round_note(round, error, &source->problem) || !tool_round_flush(round) ||
	    last.index < gap->to.index)
		return false;
	if (from == gap->from.index)
		return true;
	gap->to = (struct archive_position){from, source->beginning.offset};
	return false;
}
