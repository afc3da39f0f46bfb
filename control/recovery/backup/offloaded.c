/*
 * Reads offloaded entries (offloaded.h). Each entry continues the chain, and the last one must have
 * the digest that the node's own log begins with. So nothing of another history can pass.
 */
#include "control/recovery/backup/offloaded.h"

#include "control/recovery/backup/access.h"
#include "control/recovery/backup/prefetch.h"
#include "storage/format/recall.h"

#include <inttypes.h>

enum qr_error tool_offloaded_open(struct tool_offloaded *offloaded, struct store_problem *problem)
{
	struct tool_options *options = &offloaded->options;
	enum qr_error error = QR_OK;

	if (offloaded->catalog.bucket != NULL)
		return QR_OK;
	if (options->archive == NULL)
		error = tool_access_load(offloaded->directory, options, problem);
	return error == QR_OK
		       ? tool_catalog_load(&offloaded->catalog, options->archive, options, problem)
		       : error;
}

/** Pass on the volume's entries that continue the stretch, and move its beginning past them. */
static void take_volume(struct tool_stretch *stretch, const struct archive_object *volume,
			struct qr_span entries)
{
	static struct archive_buffer padded;
	struct store_prefix *last = &stretch->from;
	struct store_entry entry;
	const uint8_t *bytes;

	while ((bytes = store_next_unpadded(&entries, &entry)) != NULL &&
	       entry.index <= qr_earlier(volume->valid_last, stretch->to.index)) {
		size_t size_bytes = (size_t)entry.blocks * QR_BLOCK_BYTES;
		uint8_t *room = archive_buffer_reserve(&padded, size_bytes);
		const struct store_expected expected =
			store_successor(stretch->group->cluster, stretch->group->group,
					stretch->group->geometry.stride_blocks, last, entry.block);

		if (entry.index <= last->index)
			continue;
		memcpy(room, bytes, store_entry_bytes(&entry));
		memset(room + store_entry_bytes(&entry), 0, size_bytes - store_entry_bytes(&entry));
		if (store_entry_verify(room, &expected, &entry) != QR_OK)
			return;
		if (stretch->take != NULL && !stretch->take(stretch->context, &entry, room)) {
			stretch->to = *last;
			return;
		}
		*last = store_prefix_with(&entry, store_entry_digest(room));
	}
}

static enum qr_error lack(struct store_problem *problem, qr_offset offset)
{
	return store_problem_set(problem, QR_GAP,
				 "the archive lacks the record at offset %" PRIu64
				 ", or has it from another history: see 'quorate archive verify'",
				 offset);
}

enum qr_error tool_offloaded_read(const struct tool_offloaded *offloaded,
				  struct tool_stretch stretch, struct store_problem *ret_problem)
{
	struct tool_prefetch volumes = {&offloaded->history->timeline,
					.label = "volumes of offloaded records"};
	const struct archive_object from = {ARCHIVE_LOGS, stretch.group->group,
					    .rank = stretch.from.index + 1};
	struct archive_buffer listed = {0};
	enum qr_error error = archive_list(volumes.timeline, from, SIZE_MAX, &listed, ret_problem);

	TOOL_EACH (const struct archive_object, object, listed) {
		if (archive_is_volume(object) && object->detail < stretch.to.index)
			archive_buffer_add(&volumes.objects, object, sizeof(*object));
	}
	for (size_t v = 0; error == QR_OK && v < tool_prefetch_count(&volumes) &&
			   stretch.from.index < stretch.to.index;
	     v++) {
		const struct tool_download *volume = tool_prefetch_get(&volumes, v);

		if (volume->error == QR_OK) {
			take_volume(&stretch, &volume->object, archive_buffer_span(&volume->bytes));
		} else if (!tool_is_damage(volume->error)) { /* else another volume may serve */
			*ret_problem = volume->problem;
			error = volume->error;
		}
	}
	tool_prefetch_fini(&volumes);
	archive_buffer_fini(&listed);
	if (error == QR_OK && memcmp(&stretch.from, &stretch.to, sizeof(stretch.to)) != 0)
		return lack(ret_problem, stretch.from.offset);
	return error;
}

/** True if the volume has the entry with which `before` ends. */
static bool has_entry(const struct tool_history *history, const struct archive_object *volume,
		      const struct store_prefix *before)
{
	struct archive_buffer plain = {0};
	struct store_problem ignored;
	bool is_found;

	if (!archive_is_volume(volume) || volume->detail >= before->index ||
	    volume->valid_last < before->index)
		return false;
	if (volume->rank == before->index)
		return volume->digest == before->chain;
	is_found = archive_get(&history->timeline, volume, &plain, &ignored) == QR_OK &&
		   tool_entries_have(archive_buffer_span(&plain), before->index, before->chain);
	archive_buffer_fini(&plain);
	return is_found;
}

static enum qr_error load_snapshot(struct tool_offloaded *offloaded,
				   const struct archive_object *object,
				   struct store_problem *problem)
{
	struct archive_buffer *file = &offloaded->snapshot;
	enum qr_error error = archive_get(&offloaded->history->timeline, object, file, problem);

	if (error == QR_OK && (file->size_bytes < STORE_SNAPSHOT_HEADER_BYTES ||
			       store_snapshot_decode(file->data, &offloaded->header) != QR_OK ||
			       store_snapshot_file_bytes(&offloaded->header) != file->size_bytes))
		return lack(problem, object->end);
	return error;
}

/** Judges by the listing, so that a long download does not end in a gap. Errors: QR_GAP. */
static enum qr_error try_history(struct tool_offloaded *offloaded,
				 const struct store_backup_group *group, qr_offset kept,
				 struct store_problem *problem)
{
	const struct archive_object from = {ARCHIVE_LOGS, .group = group->group};
	struct archive_buffer listed = {0};
	struct archive_object base = {0};
	bool is_same = false;
	qr_index reached = 0;
	enum qr_error error =
		archive_list(&offloaded->history->timeline, from, SIZE_MAX, &listed, problem);

	TOOL_EACH (const struct archive_object, object, listed) {
		if (archive_is_snapshot(object) && object->end <= kept &&
		    object->rank < group->before.index) {
			base = *object;
			reached = qr_later(reached, object->rank);
		} else if (archive_is_volume(object) && object->detail <= reached) {
			reached = qr_later(reached, object->valid_last);
			is_same = is_same || has_entry(offloaded->history, object, &group->before);
		}
	}
	archive_buffer_fini(&listed);
	offloaded->snapshot.size_bytes = 0;
	offloaded->header = (struct store_snapshot){0};
	if (error == QR_OK && !is_same)
		return QR_GAP;
	return error == QR_OK && base.rank != 0 ? load_snapshot(offloaded, &base, problem) : error;
}

enum qr_error tool_offloaded_find(struct tool_offloaded *offloaded,
				  const struct store_backup_group *group, qr_offset kept,
				  struct store_problem *ret_problem)
{
	enum qr_error error = tool_offloaded_open(offloaded, ret_problem);
	const struct tool_history *histories = (void *)offloaded->catalog.histories.data;

	if (error != QR_OK)
		return error;
	/* The newest timeline comes last. */
	for (size_t h = offloaded->catalog.histories.size_bytes / sizeof(*histories); h-- != 0;) {
		if (histories[h].newest.listed_ns != 0 &&
		    histories[h].newest.cluster != group->cluster)
			continue;
		offloaded->history = &histories[h];
		error = try_history(offloaded, group, kept, ret_problem);
		if (error != QR_GAP && !tool_is_damage(error))
			return error;
	}
	return store_problem_set(
		ret_problem, QR_GAP,
		"no timeline of the archive has all of these records: see 'quorate "
		"archive verify'");
}
