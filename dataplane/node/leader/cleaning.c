/*
 * A leader gives its cleaner the time, and notices when compaction makes no progress. Every replica
 * estimates the disk space that the next round needs. A large partition stops growing while that
 * space is still free.
 *
 * Append times never go back, so they stay in the future after the clocks have stepped back. Such
 * records get their age from marks, which pair the log's end with the monotonic clock. A record
 * passes a mark after one to two times the age in question.
 *
 * Nothing here is durable. After a crash, the marks and the count of failures start again.
 */
#include "dataplane/node/leader/cleaning.h"

#include "consensus/base/compaction.h"
#include "consensus/base/reserve.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define FAILURES_MAX 3
#define RETRY_NS (120 * QR_MINUTE) /* twice a cleaner's longest pause */
#define ABSENT_NS (10 * QR_MINUTE) /* a cleaner may be busy with other partitions */

/* ---- ages ---- */

static bool has_age(const struct dp_core *core, const struct dp_age_mark *mark, uint64_t age_ms)
{
	return age_ms != 0 && core->now_ns - mark->at_ns >= age_ms * QR_MS;
}

static void move_marks(const struct dp_core *core, const struct dp_group *group,
		       struct dp_age_mark marks[2], uint64_t age_ms)
{
	if (marks[0].end != 0 && !has_age(core, &marks[0], age_ms))
		return;
	marks[1] = marks[0];
	marks[0] = (struct dp_age_mark){group->partition->committed_end, core->now_ns};
}

/** Marks count only while append times are in the future, and while the clocks agree. */
static qr_offset aged_end(const struct dp_core *core, const struct dp_group *group,
			  const struct dp_age_mark marks[2], uint64_t age_ms)
{
	uint64_t now_ns = dp_clock_guarded(core, group).now_ns;

	if (now_ns == 0 || group->leader.last_time_ns <= now_ns + 2 * DP_CLOCK_LIMIT_NS)
		return 0;
	return has_age(core, &marks[1], age_ms) ? marks[1].end : 0;
}

qr_offset dp_cleaning_expired_end(const struct dp_core *core, const struct dp_group *group)
{
	const struct qr_log_settings *settings = &group->config.settings;

	if (settings->compaction == QR_COMPACTION_ON)
		return 0;
	return aged_end(core, group, group->cleaning.expiring, settings->retention_age_ms);
}

qr_offset dp_cleaning_first_unread(const struct dp_group *group)
{
	if (dp_revision_is_stale(group))
		return dp_group_start(group);
	/* A state machine needs all its records, until its instances trim them. */
	if (dp_cursors_mark_machine(&group->partition->cursors))
		return dp_group_start(group);
	return dp_stalls_first_held(group);
}

struct wire_ages dp_cleaning_ages(const struct dp_core *core, const struct dp_group *group,
				  const struct qr_cursor *cursor)
{
	uint64_t now_ns = dp_clock_stamp(core);

	return (struct wire_ages){
		.clock = dp_clock_guarded(core, group),
		.idle_ns = now_ns > cursor->time_ns ? now_ns - cursor->time_ns
						    : cursor->time_ns - now_ns,
		.unread = dp_cleaning_first_unread(group),
		.padding_bytes = store_log_padding(group->log, wire_base_of(cursor).tail),
		.first_ns = store_log_locate(group->log, store_log_origin(group->log).index + 1)
				    .time_ns,
		.expired_end = dp_cleaning_expired_end(core, group),
		.mature_end = aged_end(core, group, group->cleaning.maturing,
				       qr_compact_after_ms(&group->config.settings)),
	};
}

/* ---- space ---- */

/**
 * Only a round learns how much survives. A due round usually keeps at most two thirds of the old
 * base and the backlog, and may take three quarters of the free space: it needs 8/9 of their size.
 */
static uint64_t round_bytes(const struct dp_core *core, const struct dp_group *group)
{
	const struct wire_base base = dp_group_base(group);
	const struct dp_pieces *pieces = &group->partition->pieces;
	qr_block tail = store_log_tail(group->log);
	qr_block from = qr_earlier(qr_later(base.tail, store_log_origin(group->log).block), tail);
	uint64_t size_bytes = (tail - from) * QR_BLOCK_BYTES - store_log_padding(group->log, from);
	bool is_running = wire_session_index(pieces->session) > base.last &&
			  dp_clock_stamp(core) < pieces->time_ns + QR_MINUTE;
	uint64_t written_bytes = is_running ? qr_earlier(pieces->size_bytes, size_bytes) : 0;
	uint64_t needed_bytes = (size_bytes - written_bytes) / 9 * 8;

	return needed_bytes - qr_earlier(written_bytes, needed_bytes);
}

/** The daemons beside all voters may run rounds of this size at once, in different partitions. */
static uint64_t peak_bytes(const struct dp_group *group, uint64_t size_bytes)
{
	return size_bytes * qr_nodes_count(group->status->configuration.voters);
}

/** True if the reserve for compaction is too small for partitions of this size. */
static bool needs_headroom(const struct dp_core *core, const struct dp_group *group)
{
	return group->config.settings.compaction != QR_COMPACTION_OFF &&
	       peak_bytes(group, round_bytes(core, group)) >
		       qr_compaction_reserve_bytes(core->disk_total_bytes);
}

uint64_t dp_core_compaction_bytes(const struct dp_core *core, uint64_t *ret_peak_bytes)
{
	uint64_t total_bytes = 0;

	*ret_peak_bytes = 0;
	for (uint32_t position = 0; position < core->group_count; position++) {
		const struct dp_group *group = &core->groups[position];
		uint64_t size_bytes;

		if (group->phase != DP_PHASE_RUNNING ||
		    group->config.settings.compaction == QR_COMPACTION_OFF)
			continue;
		size_bytes = round_bytes(core, group);
		total_bytes += size_bytes;
		*ret_peak_bytes = qr_later(*ret_peak_bytes, peak_bytes(group, size_bytes));
	}
	return total_bytes;
}

/* ---- health ---- */

void dp_cleaning_hear(const struct dp_core *core, struct dp_group *group,
		      const struct wire_cursor *request)
{
	struct dp_cleaning *cleaning = &group->cleaning;

	cleaning->visited_ns = core->now_ns;
	if (request->slot != WIRE_CURSOR_OUTCOME || request->seen == cleaning->round)
		return;
	cleaning->round = request->seen;
	cleaning->error = (uint8_t)request->member;
	cleaning->failures = cleaning->error != QR_OK ? cleaning->failures + 1 : 0;
	cleaning->failed_ns = core->now_ns;
	cleaning->obstacle = request->offset;
}

static bool keeps_failing(const struct dp_core *core, const struct dp_group *group)
{
	const struct dp_cleaning *cleaning = &group->cleaning;
	uint64_t quiet_ms = (core->now_ns - cleaning->failed_ns) / QR_MS;

	if (cleaning->failures != 0 && cleaning->obstacle != UINT64_MAX)
		return cleaning->obstacle >= dp_group_start(group); /* every round will meet it */
	/* If the cleaner has stopped trying, no round is due any more. */
	return cleaning->failures >= FAILURES_MAX &&
	       quiet_ms < RETRY_NS / QR_MS + group->config.settings.compact_every_ms;
}

/** True if the log has grown by its live data and a quarter of a segment, unseen by any cleaner. */
static bool is_neglected(const struct dp_core *core, const struct dp_group *group)
{
	const struct wire_base base = dp_group_base(group);

	return group->cleaning.visited_ns != 0 &&
	       core->now_ns - group->cleaning.visited_ns >= ABSENT_NS &&
	       group->partition->committed_end > base.end &&
	       store_log_tail(group->log) > base.tail + 2 * base.size_bytes / QR_BLOCK_BYTES +
						    core->config.geometry.segment_blocks / 4;
}

void dp_cleaning_describe(const struct dp_core *core, const struct dp_group *group,
			  struct wire_health_group *health)
{
	if (keeps_failing(core, group)) {
		health->compaction_error = group->cleaning.error;
		health->obstacle = group->cleaning.obstacle;
	} else if (is_neglected(core, group)) {
		health->compaction_error = QR_AGAIN;
		health->obstacle = UINT64_MAX;
	}
}

/* ---- upkeep ---- */

void dp_cleaning_tick(const struct dp_core *core, struct dp_group *group)
{
	const struct qr_log_settings *settings = &group->config.settings;
	struct dp_cleaning *cleaning = &group->cleaning;

	store_log_set_compacted(group->log, settings->compaction != QR_COMPACTION_OFF);
	store_log_keep_headroom(group->log, needs_headroom(core, group));
	move_marks(core, group, cleaning->expiring, settings->retention_age_ms);
	move_marks(core, group, cleaning->maturing, qr_compact_after_ms(settings));
	if (!dp_group_is_leader(group) || settings->compaction == QR_COMPACTION_OFF ||
	    cleaning->visited_ns == 0) {
		cleaning->visited_ns = core->now_ns;
		cleaning->failures = 0;
	}
}
