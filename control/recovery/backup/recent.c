/*
 * A node acknowledges an entry at once, but notes the commit in its slots about a second later.
 * Until then, nothing on its disk proves that a log's last entries are committed.
 *
 * Writes nothing. Errors only end the wait: the backup meets them again, and reports them.
 */
#include "control/recovery/backup/recent.h"

#include "control/recovery/backup/source.h"
#include "dataplane/host/clock.h"

#define PAUSE_NS (50 * QR_MS)
#define LAZY_NS QR_SECOND	      /* for the writes of a log in memory, which start at once */
#define PATIENCE_NS (2 * TOOL_LAG_NS) /* allows for a busy disk */

static void await_group(struct tool_source *source, qr_index commit, uint64_t begun_ns)
{
	uint64_t deadline_ns = begun_ns + PATIENCE_NS;
	struct store_slot slot = source->replica.slot;
	struct store_entry entry;
	struct qr_span bytes;

	/* The slots of a log in memory never note a commit. */
	while (slot.lazy && dp_time_now() < begun_ns + LAZY_NS)
		dp_time_sleep(PAUSE_NS);
	if (slot.lazy || slot.reset || tool_source_begin(source, &slot.settled) != QR_OK)
		return;
	while (dp_time_now() < deadline_ns && tool_source_next(source, &entry, &bytes) == QR_OK)
		continue;
	while (slot.settled.index < qr_later(source->last.index, commit) &&
	       dp_time_now() < deadline_ns) {
		dp_time_sleep(PAUSE_NS);
		if (!store_directory_await_files(&source->directories->directory) ||
		    tool_replica_slot(&source->replica, &slot) != QR_OK)
			return;
	}
}

void tool_recent_await(const struct tool_directory *directory, const struct tool_options *options,
		       const struct tool_reported *reported)
{
	uint64_t begun_ns = dp_time_now();

	/* After TOOL_LAG_NS, the slots of all remaining groups have noted the earlier commits. */
	for (uint32_t g = 0; g < directory->group_count && dp_time_now() < begun_ns + TOOL_LAG_NS;
	     g++) {
		const struct ctl_reported_end *end =
			tool_reported_find(reported, directory->groups[g]);
		struct tool_source source;

		if ((options->group_given && options->group != directory->groups[g]) ||
		    tool_source_look(&source, directory, 1, 0, directory->groups[g]) != QR_OK)
			continue;
		await_group(&source, end != NULL ? end->commit : 0, begun_ns);
		tool_source_close(&source);
	}
}
