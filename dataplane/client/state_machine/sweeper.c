/*
 * Removes the chunks of snapshots that were never listed. Owns nothing: each step is a round of the
 * saver, under its lease, and with its tie, listing and trim.
 *
 * Only a prefix of a partition can be trimmed. So the listed snapshot that lies first is copied to
 * the end under a new id, until the dead chunks lie before both. Each trim spares the other
 * snapshot, or all commands if there is no other, so a restore between two steps loses nothing.
 *
 * If the nodes have refused a snapshot for want of space, the previous one makes way first.
 */
#include "dataplane/client/state_machine/internal.h"

static struct dp_snapshot *first_listed(struct dp_catalog *catalog)
{
	return catalog->previous.id != 0 && catalog->previous.first < catalog->latest.first
		       ? &catalog->previous
		       : &catalog->latest;
}

/** Copying costs at most twice what the failed saves have written. */
enum dp_saver_job dp_sweeper_choose(struct dp_instance *instance)
{
	struct dp_catalog *catalog = &instance->saver.catalog;
	const struct dp_snapshot *first = first_listed(catalog);
	uint64_t listed_count = catalog->latest.count + catalog->previous.count;

	if (instance->saver.lacks_space && first == &catalog->previous &&
	    dp_loader_can_read(&instance->feed, &catalog->latest))
		return DP_JOB_SHED;
	if (instance->saver.candidate.end <= first->first + listed_count + listed_count / 2)
		return DP_JOB_SAVE;
	if (listed_count == 0)
		return DP_JOB_CLEAR;
	return first->id != instance->feed.missing ? DP_JOB_MOVE : DP_JOB_SAVE;
}

void dp_sweeper_begin(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	const struct dp_snapshot *source = first_listed(&saver->catalog);

	saver->snapshot.offset = source->offset;
	saver->snapshot.volume = source->volume;
	saver->phase = DP_SAVER_COPYING;
	instance->feed.snapshot = *source;
	dp_feed_enter(instance, DP_FEED_COPYING);
}

void dp_sweeper_copy(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	uint32_t room_bytes;
	struct qr_span bytes;

	if (instance->feed.phase != DP_FEED_COPYING) { /* The snapshot cannot be read. */
		dp_saver_stop(instance);
		return;
	}
	while ((room_bytes = dp_saver_make_room(instance)) != 0 &&
	       dp_loader_take(instance, room_bytes, &bytes) == QR_OK) {
		saver->step_ns = instance->now_ns;
		instance->due_ns = 0;
		if (bytes.size_bytes == 0) {
			saver->phase = DP_SAVER_WRITING;
			dp_feed_enter(instance, DP_FEED_APPLYING);
			return;
		}
		memcpy(instance->stage + saver->staged_end, bytes.data, bytes.size_bytes);
		saver->staged_end += (uint32_t)bytes.size_bytes;
	}
}

/* A missing snapshot's `first` says how far the chunks may be trimmed. */
struct dp_catalog dp_sweeper_catalog(const struct dp_saver *saver)
{
	struct dp_catalog catalog = saver->catalog;
	struct dp_snapshot *moved = first_listed(&catalog);

	if (saver->job == DP_JOB_SHED)
		return (struct dp_catalog){catalog.latest, {.first = catalog.latest.first}};
	*moved = saver->snapshot;
	if (catalog.previous.id == 0)
		catalog.previous.first = moved->first;
	return catalog;
}
