/*
 * While the cluster's archive is on, a leader trims no entry after the partition's *mark*, up to
 * which the archive has the log (docs/formats/archive.md). Replicas free only what a committed trim
 * names, so followers need no mark.
 *
 * A leader that wants to trim further says so in its health. The uploader then archives those
 * entries, and a control daemon delivers the new mark. Other partitions cost nothing.
 *
 * Marks are not stored, so they also arrive on full disks. After a crash, the mark is 0.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

static uint64_t timeline_of(const struct dp_core *core)
{
	return core->published != NULL ? core->published->timeline : 0;
}

static qr_index mark_of(const struct dp_core *core, const struct dp_group *group)
{
	if (timeline_of(core) == 0)
		return UINT64_MAX;
	return group->archived_timeline == timeline_of(core) ? group->archived : 0;
}

bool dp_archive_find_trim(const struct dp_core *core, struct dp_group *group,
			  struct store_retention retention, struct store_start *ret_start)
{
	qr_index mark = mark_of(core, group);

	if (!store_trim_wanted(group->log, &retention, ret_start))
		return false;
	if (ret_start->before <= mark)
		return true;
	group->leader.archive_wanted = qr_later(group->leader.archive_wanted, ret_start->before);
	retention.last = mark;
	return mark != 0 && store_trim_wanted(group->log, &retention, ret_start);
}

qr_index dp_archive_wanted(const struct dp_core *core, const struct dp_group *group)
{
	const struct dp_partition_state *partition = group->partition;
	qr_index mark = mark_of(core, group);

	if (!dp_partition_is_closed(partition))
		return group->leader.archive_wanted > mark ? group->leader.archive_wanted : 0;
	return partition->committed_end != 0 && partition->close_index > mark ? WIRE_ARCHIVE_ALL
									      : 0;
}

enum qr_error dp_archive_mark(const struct dp_core *core, struct dp_group *group, uint64_t timeline,
			      qr_index mark)
{
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	if (timeline == 0 || timeline != timeline_of(core))
		return QR_STALE;
	if (mark > group->status->last)
		return QR_OUT_OF_RANGE;
	group->archived = qr_later(mark, mark_of(core, group));
	group->archived_timeline = timeline;
	group->reminder_ns = 0;
	dp_group_touch(group);
	return QR_OK;
}
