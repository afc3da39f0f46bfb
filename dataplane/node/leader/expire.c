/*
 * Expiry: the leader raises the cutoff over the records that have passed retention_age or
 * retention_bytes, which makes them unreadable. retain.c frees their space later.
 *
 * Append times never fall, so a bisection finds the first entry that has not expired. It reads the
 * disk only where the index in memory is too coarse. The leader then does nothing until that entry
 * expires. Cutoffs keep a minimum distance in time, the *step*, so that the log can rest. Each
 * cutoff costs a write, so the steps grow on a core where many logs expire records all the time.
 *
 * The cutoff passes no record that a transaction has kept from its readers. A compacted log is left
 * to its cleaner. A crash loses only the search.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define STEPS_PER_AGE 100u
#define STEP_MIN_PART 12u /* of reclaim_ns */
#define STEP_MAX_TIMES 5u
#define SEARCHES_PER_PERIOD 600u /* of a core, within reclaim_ns, before its steps grow */
#define READ_BLOCKS_MAX 512u
#define EXCESS_PART 16u /* of retention_bytes: a smaller excess is not worth a cutoff */
#define READ_PAUSE_NS (4 * QR_MS)

static qr_ns longest_step_ns(const struct dp_core *core, const struct dp_group *group)
{
	qr_ns share_ns = group->config.settings.retention_age_ms * QR_MS / STEPS_PER_AGE;

	return qr_later(core->config.reclaim_ns / STEP_MIN_PART,
			qr_earlier(share_ns, core->config.reclaim_ns * STEP_MAX_TIMES));
}

/** The time of the group's next search: the core's next free turn, if that is soon enough. */
static qr_ns book_search(struct dp_core *core, const struct dp_group *group)
{
	qr_ns latest_ns = core->now_ns + longest_step_ns(core, group);
	qr_ns turn_ns =
		qr_later(core->now_ns + core->config.reclaim_ns / STEP_MIN_PART,
			 core->leaders.expiry_ns + core->config.reclaim_ns / SEARCHES_PER_PERIOD);

	if (turn_ns < latest_ns)
		core->leaders.expiry_ns = turn_ns;
	return qr_earlier(turn_ns, latest_ns);
}

/* ---- by size ---- */

uint64_t dp_expire_kept_blocks(const struct dp_core *core, const struct dp_group *group,
			       uint64_t limit_bytes)
{
	qr_block tail = store_log_tail(group->log);

	if (limit_bytes == 0 || !dp_group_reclaims(core, group)) /* padding counts too */
		return limit_bytes / QR_BLOCK_BYTES + (limit_bytes % QR_BLOCK_BYTES != 0);
	return tail - qr_earlier(tail, store_log_locate_last(group->log, limit_bytes).block);
}

/** The extra block keeps the cutoffs' own entries from pushing out further records. */
static qr_offset excess_end(const struct dp_group *group)
{
	uint64_t limit_bytes = qr_earlier(group->config.settings.retention_bytes, STORE_COUNT_MAX);
	uint64_t most_bytes = limit_bytes + limit_bytes / EXCESS_PART + QR_BLOCK_BYTES;
	qr_offset first = dp_group_kept(group);
	struct store_checkpoint kept;

	if (limit_bytes == 0 || store_log_locate_last(group->log, most_bytes).first_offset <= first)
		return 0;
	kept = store_log_locate_last(group->log, limit_bytes);
	/* A checkpoint of an older format has no time, and its count includes padding. */
	return kept.time_ns != 0 ? kept.first_offset : 0;
}

/* ---- by age ---- */

/** Errors: QR_AGAIN  the read is pending, or no reader is free; those of dp_reader_next. */
static enum qr_error read_entry(struct dp_core *core, struct dp_group *group, qr_index index)
{
	struct dp_expiry *search = &group->leader.expiry;

	/* Clients get the last free reader. */
	if (search->reader == NULL && dp_reader_count_free(core) >= 2)
		search->reader = dp_reader_open(core, group, index);
	if (search->reader == NULL)
		return QR_AGAIN;
	store_reader_seek(search->reader->reader, index);
	return dp_reader_next(core, search->reader);
}

/** Narrow the search by the time of one entry. Errors: those of read_entry. */
static enum qr_error narrow(struct dp_core *core, struct dp_group *group, uint64_t limit_ns)
{
	struct dp_expiry *search = &group->leader.expiry;
	struct store_checkpoint at = store_log_locate(group->log, (search->low + search->high) / 2);
	qr_offset end;

	if (at.index <= search->low)
		at = store_log_locate(group->log, search->high - 1);
	if (at.index < search->low)
		at = (struct store_checkpoint){.index = search->low};
	/* A checkpoint does not say where its entry's records end. */
	if (store_log_offset_after(group->log, at.index, &end) != QR_OK)
		end = at.first_offset;
	if (at.index == search->low && at.time_ns != 0 && at.time_ns < limit_ns &&
	    search->young_ns - at.time_ns <= longest_step_ns(core, group) &&
	    store_log_locate(group->log, search->high).block > at.block + READ_BLOCKS_MAX) {
		search->high = at.index + 1; /* the rest expires soon, and is too long to read */
	} else if (at.time_ns == 0 || (at.index == search->low && at.time_ns < limit_ns &&
				       store_log_time(group->log, at.index) == 0)) {
		enum qr_error error = read_entry(core, group, at.index);

		if (error != QR_OK)
			return error;
		at.time_ns = store_entry_time(search->reader->bytes.data);
		end = search->reader->location.first_offset + search->reader->location.record_count;
	}
	if (at.time_ns >= limit_ns) {
		search->high = at.index;
		search->young_ns = at.time_ns;
		return QR_OK;
	}
	search->low = qr_later(at.index, search->low + 1);
	if (at.time_ns != 0) { /* an entry without a time expires with a later one */
		search->end = end;
		search->old_ns = at.time_ns;
	}
	return QR_OK;
}

/** Begin or continue the search, if an entry may have expired. Returns false while it waits. */
static bool search_expired(struct dp_core *core, struct dp_group *group, uint64_t limit_ns)
{
	struct dp_expiry *search = &group->leader.expiry;
	enum qr_error error = QR_OK;

	if (search->low == 0) {
		if (limit_ns <= search->young_ns || !dp_group_await(core, group, search->next_ns))
			return true;
		*search = (struct dp_expiry){.high = group->partition->applied + 1,
					     .next_ns = book_search(core, group)};
	}
	search->low = qr_later(search->low, store_log_origin(group->log).index + 1);
	while (error == QR_OK && search->low < search->high)
		error = narrow(core, group, limit_ns);
	if (error == QR_AGAIN) {
		return dp_group_await(
			core, group,
			core->now_ns + (search->reader != NULL ? READ_PAUSE_NS : DP_UPKEEP_NS));
	}
	if (error != QR_OK)
		search->young_ns = 0; /* the next step tries again */
	search->low = 0;
	dp_reader_release(&search->reader);
	return true;
}

static qr_offset aged_end(struct dp_core *core, struct dp_group *group)
{
	const struct dp_expiry *search = &group->leader.expiry;
	uint64_t limit_ns = dp_clock_age_limit(core, group);

	if (!search_expired(core, group, limit_ns) || limit_ns == 0)
		return 0;
	(void)dp_group_await(
		core, group,
		qr_later(search->next_ns,
			 core->now_ns + qr_later(search->young_ns, limit_ns) - limit_ns + 1));
	/* The retention may have been raised since the search. */
	return search->old_ns < limit_ns ? search->end : 0;
}

/* ---- the cutoff ---- */

void dp_expire_pause(struct dp_group *group)
{
	dp_reader_release(&group->leader.expiry.reader);
}

bool dp_expire_tick(struct dp_core *core, struct dp_group *group, bool is_full)
{
	const struct dp_partition_state *partition = group->partition;
	qr_offset end;

	if (!dp_group_reclaims(core, group) ||
	    group->config.settings.compaction != QR_COMPACTION_OFF ||
	    dp_group_start(group) >= partition->committed_end ||
	    partition->applied < partition->cutoff.index || core->stopping) {
		dp_expire_pause(group);
		return false;
	}
	end = qr_later(aged_end(core, group), dp_cleaning_expired_end(core, group));
	end = qr_later(end, dp_archive_expired_end(core, group));
	if (dp_group_base(group).id == 0) /* a base from earlier compaction goes as a whole */
		end = qr_later(end, excess_end(group));
	end = qr_earlier(end, dp_cleaning_first_unread(group));
	/* Repeated cutoffs would use up the reserve that the trim entry needs. */
	if (end <= dp_group_start(group) || (is_full && end < partition->committed_end))
		return false;
	return dp_group_await(core, group,
			      group->leader.cut_ns + core->config.reclaim_ns / STEP_MIN_PART) &&
	       dp_append_cutoff(core, group, end) == QR_OK;
}
