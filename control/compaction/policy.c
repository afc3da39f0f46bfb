/*
 * Owns no state. A round rewrites the whole base, so it waits until the backlog is half as large:
 * compaction then writes at most three bytes for each appended one, and the log peaks at two bases
 * and one backlog.
 */
#include "control/compaction/policy.h"

#define TOMBSTONE_AGE_MS ((uint64_t)24 * 3600 * 1000)

static uint64_t surplus(uint64_t value, uint64_t amount)
{
	return value > amount ? value - amount : 0;
}

static uint64_t retention_ns(const struct qr_log_settings *settings)
{
	return settings->compaction == QR_COMPACTION_WITH_RETENTION
		       ? settings->retention_age_ms * QR_NS_PER_MS
		       : 0;
}

uint64_t ctl_compaction_backlog(const struct wire_cursor_reply *state)
{
	const struct wire_base base = wire_base_of(&state->cursor);

	return surplus(surplus(state->tail, base.tail) * QR_BLOCK_BYTES, base.size_bytes);
}

struct ctl_cleaning ctl_compaction_plan(const struct qr_log_settings *settings,
					const struct wire_base *base, uint64_t now_ns)
{
	uint64_t tombstone_ms =
		settings->tombstone_age_ms != 0 ? settings->tombstone_age_ms : TOMBSTONE_AGE_MS;
	uint64_t keep_ns = retention_ns(settings);
	struct ctl_cleaning plan = {
		.young_ns = settings->compact_after_ms != 0
				    ? surplus(now_ns, settings->compact_after_ms * QR_NS_PER_MS)
				    : UINT64_MAX,
		.expired_ns = keep_ns != 0 ? surplus(now_ns, keep_ns) : 0,
	};

	if (settings->compaction == QR_COMPACTION_WITH_RETENTION && settings->retention_bytes != 0)
		plan.excess_bytes = surplus(base->size_bytes, settings->retention_bytes);
	if (base->tombstones != 0 &&
	    surplus(now_ns, base->horizon_ns) >= tombstone_ms * QR_NS_PER_MS)
		plan.horizon = base->horizon;
	/* As without compaction, retention may keep an eighth more. */
	plan.is_urgent =
		plan.horizon != 0 || plan.excess_bytes > settings->retention_bytes / 8 ||
		(base->oldest_ns != 0 && base->oldest_ns < surplus(plan.expired_ns, keep_ns / 8));
	return plan;
}

bool ctl_compaction_is_due(const struct qr_log_settings *settings,
			   const struct wire_cursor_reply *state, uint64_t least_bytes,
			   uint64_t now_ns)
{
	const struct wire_base base = wire_base_of(&state->cursor);
	uint64_t idle_ns = surplus(now_ns, state->cursor.time_ns);
	uint64_t backlog_bytes = ctl_compaction_backlog(state);

	/* A long pause stems from a compact_after that may have been lowered since. */
	if (settings->compaction == QR_COMPACTION_OFF ||
	    (idle_ns < base.pause_ns &&
	     idle_ns < CTL_COMPACTION_PAUSE_MAX_NS + settings->compact_after_ms * QR_NS_PER_MS / 2))
		return false;
	if (ctl_compaction_plan(settings, &base, now_ns).is_urgent)
		return true;
	if (state->end <= base.end || state->end == state->start)
		return false;
	return (backlog_bytes >= least_bytes && backlog_bytes >= base.size_bytes / 2) ||
	       (settings->compact_every_ms != 0 &&
		idle_ns >= settings->compact_every_ms * QR_NS_PER_MS) ||
	       (retention_ns(settings) != 0 && idle_ns >= retention_ns(settings));
}
