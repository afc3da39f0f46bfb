/*
 * The steps of a restore that only an archive needs. Each finished partition is noted, so that a
 * later attempt continues after a crash (unfinished.h).
 */
#include "control/recovery/restore/internal.h"
#include "control/shared/base/labels.h"

#include "consensus/base/crc.h"
#include "consensus/base/search.h"

#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

/* ---- continuing ---- */

/** What an interrupted restore knew of a partition. The cut's rows follow. */
struct saved {
	struct copy copy;
	struct tool_planned planned;
	struct dp_cut_log log;
};

/* The control log is small, and is always read again for its events. */
static void save_copy(struct restore *restore, const struct copy *copy)
{
	const struct saved saved = {*copy, *tool_plan_find(&restore->plan, copy->group),
				    *restore->whole.log};
	const struct qr_span rows = dp_cut_save_rows(&restore->whole.cut, &saved.log);
	struct archive_buffer record = {0};

	if (copy->group == 0 || fsync(restore->directory->fd) != 0)
		return;
	archive_buffer_add(&record, &saved, sizeof(saved));
	archive_buffer_add(&record, rows.data, rows.size_bytes);
	tool_unfinished_add(&restore->unfinished, &record);
	archive_buffer_fini(&record);
}

static enum qr_error load_copy(struct restore *restore, const struct archive_buffer *record)
{
	const struct saved *saved = (void *)record->data;
	const struct qr_span rows = {record->data + sizeof(*saved),
				     record->size_bytes - sizeof(*saved)};
	struct tool_planned *planned = tool_plan_find(&restore->plan, saved->copy.group);

	*planned = saved->planned;
	planned->bases = (struct archive_buffer){0};
	planned->is_done = true;
	tool_restore_add_copy(restore, restore->count, &saved->copy);
	if (dp_cut_load_log(&restore->whole.cut, &saved->log, rows) == QR_OK)
		return QR_OK;
	return store_problem_set(&restore->problem, QR_NO_SPACE,
				 "no room for a temporary file in %s", restore->plan.folder);
}

static bool is_loaded(void *context, qr_group group)
{
	const struct restore *restore = context;
	uint32_t at = restore->options->log != NULL
			      ? group - restore->plan.first_group
			      : QR_SEARCH(restore->copies, restore->count, group, group);

	return at < restore->count &&
	       (restore->options->log != NULL || restore->copies[at].group == group);
}

/** Keep the partitions that an interrupted restore with the same plan has finished. */
static enum qr_error continue_archive(struct restore *restore)
{
	const struct tool_options *options = restore->options;
	const struct tool_plan *plan = &restore->plan;
	struct archive_buffer record = {0};
	enum qr_error error = QR_OK;
	char key[1024];
	int size_bytes = snprintf(
		key, sizeof(key),
		"%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIx64 " %u %u %d %d %d %d %u %.256s",
		plan->history->path, plan->time_ns, plan->point.listed_ns, plan->older.listed_ns,
		restore->cluster, options->node, plan->first_group, plan->is_copy,
		options->incomplete, (int)options->cut, options->group_given, options->group,
		options->log != NULL ? options->log : "");

	tool_unfinished_begin(&restore->unfinished, restore->directory,
			      (struct qr_span){(uint8_t *)key, (size_t)size_bytes});
	while (error == QR_OK && tool_unfinished_read(&restore->unfinished, &record))
		error = load_copy(restore, &record);
	archive_buffer_fini(&record);
	if (restore->count != 0)
		(void)fprintf(stderr, "continuing after %u finished partitions\n", restore->count);
	return error;
}

enum qr_error tool_restore_clear(struct restore *restore)
{
	return tool_unfinished_clear(&restore->unfinished, restore->directory, is_loaded, restore,
				     &restore->problem);
}

/* ---- the layout ---- */

/** Replace the restore's layout by a point's. An empty item leaves none. */
static enum qr_error take_layout(struct restore *restore, const struct archive_buffer *bytes)
{
	struct store_backup_item item;

	archive_buffer_fini(&restore->layout.sections);
	restore->layout = (struct tool_layout){0};
	if (bytes->size_bytes == 0 || store_backup_decode(bytes->data, &item) != QR_OK)
		return QR_OK;
	return tool_restore_take(restore, &item, bytes->data);
}

static bool is_restored(const struct tool_planned *log)
{
	return log != NULL && !log->is_deleted && log->kept.index != 0;
}

/** True if no log was created, altered or deleted between the plan's time and the roster's. */
static bool is_roster_of_time(const struct tool_plan *plan, const struct store_roster *roster)
{
	/* Revisions are times, and a point with a layout shows that the cluster had them. */
	bool is_same = plan->layout_before.size_bytes != 0;

	for (uint32_t l = 0; l < roster->log_count; l++) {
		is_same &= roster->logs[l].revision <= (plan->time_ns - TOOL_LAG_NS) / QR_MS &&
			   is_restored(tool_plan_find(plan, roster->logs[l].group));
	}
	TOOL_EACH (const struct tool_planned, log, plan->logs) {
		is_same &= log->row.group < QR_CREATED_FIRST || !is_restored(log) ||
			   store_roster_log_of(roster, log->row.group) != NULL;
	}
	return is_same;
}

/**
 * The time lies between two points, so the configuration must suit the layouts of both. A later
 * deletion or revision would win against the restored control log. Such a roster therefore only
 * serves the check, and the daemons name the logs instead.
 */
static enum qr_error read_layout(struct restore *restore)
{
	const struct tool_plan *plan = &restore->plan;
	const struct archive_buffer *before = &plan->layout_before;
	const struct archive_buffer *after = &plan->layout_after;
	enum qr_error error = QR_OK;

	if (restore->options->log != NULL || restore->options->group_given)
		return QR_OK;
	if (before->size_bytes != 0 &&
	    (before->size_bytes != after->size_bytes ||
	     memcmp(before->data, after->data, before->size_bytes) != 0) &&
	    (error = take_layout(restore, before)) == QR_OK)
		error = tool_sections_check_file(restore);
	if (error == QR_OK)
		error = take_layout(restore, after);
	restore->layout.has_roster &= is_roster_of_time(plan, &restore->layout.roster);
	return error;
}

/* ---- reading ---- */

/** A founder needs the log even if it has left, or it might found the log again. */
static bool is_needed(const struct restore *restore, const struct copy *copy)
{
	qr_nodes founders = copy->begin.configuration.voters;

	return copy->group == 0 || restore->options->log != NULL ||
	       (founders == 0 && copy->group < QR_CREATED_FIRST) ||
	       qr_nodes_has(founders | copy->members, restore->options->node);
}

/** Set the starting cut. The entries after it only show how transactions have ended. */
static enum qr_error end_archived(struct restore *restore, struct copy *copy)
{
	const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);
	const struct archive_row *row = &planned->row;
	struct dp_cut_log *log = restore->whole.log;

	copy->restored.kept = copy->begin.start.offset;
	if (!restore->is_copy) {
		copy->restored.kept = qr_earlier(copy->kept.has_trim ? copy->kept.first : row->kept,
						 copy->restored.kept);
	}
	if (planned->closed <= planned->kept.index) /* a deleted log must not get its parts back */
		log->floor = MAX(log->floor, planned->closed);
	if (planned->kept.index != 0) /* one entry stays */
		log->floor = MAX(log->floor, copy->begin.start.before + 1);
	log->last = MAX(planned->kept.index, log->floor);
	log->last_ns = log->copied_ns = row->confirmed_ns;
	log->is_complete = planned->closed != 0;
	if (restore->options->log != NULL && log->last == 0) {
		return store_problem_set(&restore->problem, QR_CONFIG,
					 "the archive has nothing of %s/%u: choose another time",
					 row->name, row->partition);
	}
	copy->is_discarded = log->last == 0 || !is_needed(restore, copy);
	if (copy->is_discarded && restore->directory != NULL)
		store_directory_discard_group(restore->directory, copy->group);
	if (restore->unfinished.is_open)
		save_copy(restore, copy);
	return QR_OK;
}

static enum qr_error take_archived(void *context, struct store_backup_item *item, uint8_t *bytes)
{
	struct restore *restore = context;
	struct copy *copy = restore->copy;
	enum qr_error error = tool_restore_take(restore, item, bytes);

	if (error != QR_OK || copy == NULL)
		return error;
	copy->members |= tool_choice_members(item, bytes);
	return item->kind == STORE_BACKUP_END ? end_archived(restore, copy) : QR_OK;
}

enum qr_error tool_archived_read(struct restore *restore, const char *folder)
{
	struct store_backup_item header = {.kind = STORE_BACKUP_HEADER};
	struct tool_plan *plan = &restore->plan;
	enum qr_error error;

	*plan = (struct tool_plan){restore->options, folder, take_archived, restore,
				   .problem = &restore->problem};
	restore->input.name = "the archive";
	error = tool_plan_choose(plan);
	header.header = (struct store_backup_header){plan->point.cluster, .time_ns = plan->time_ns};
	restore->input.parser.cluster = plan->point.cluster;
	if (error == QR_OK)
		error = tool_restore_take(restore, &header, NULL);
	plan->is_copy = restore->is_copy;
	/* A copy's logs have other digests than those of a restore that reads the archive. */
	restore->mark = restore->is_copy ? restore->cluster : 0;
	restore->fingerprint = (uint32_t)restore->mark;
	if (error == QR_OK && restore->directory != NULL &&
	    (error = continue_archive(restore)) == QR_OK)
		error = tool_restore_clear(restore);
	if (error == QR_OK)
		error = tool_replay(plan);
	if (error == QR_OK)
		error = read_layout(restore);
	if (error == QR_OK)
		error = tool_revocations_collect(restore);
	if (error == QR_OK && restore->whole.cut.is_settled)
		error = tool_settle_feed_witnesses(plan, &restore->whole);
	return error;
}

/* ---- the ends ---- */

enum qr_error tool_archived_settle(struct restore *restore)
{
	enum qr_error error = QR_OK;

	for (uint32_t c = 0; error == QR_OK && c < restore->count; c++) {
		struct copy *copy = &restore->copies[c];

		error = tool_settle(&restore->plan, &restore->whole, copy->group,
				    &copy->settlement);
		copy->restored.added = archive_buffer_span(&copy->settlement.entries);
	}
	return error;
}

enum qr_error tool_archived_cut(struct restore *restore, struct copy *copy,
				const struct dp_cut_log *log)
{
	const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);
	const struct tool_settlement *settlement = &copy->settlement;
	uint64_t digest = planned->kept.chain + log->last +
			  qr_crc32c(0, settlement->entries.data, settlement->entries.size_bytes);
	enum qr_error error;

	/* A partition that began after the time is only in some points. */
	if (log->last == 0)
		return QR_OK;
	restore->mark += digest;
	restore->fingerprint ^= qr_crc32c(copy->group + copy->restored.renumbered,
					  (const uint8_t *)&digest, sizeof(digest));
	(void)printf("group %u: %s/%u, offsets %llu to %llu%s\n", copy->group, planned->row.name,
		     planned->row.partition, (unsigned long long)copy->begin.start.offset,
		     (unsigned long long)planned->kept.offset,
		     copy->is_discarded && restore->options->node != 0 ? ", not on this node" : "");
	if (restore->directory == NULL && copy->restored.kept < copy->begin.start.offset) {
		(void)printf("group %u: its earlier records stay in the archive; only 'quorate "
			     "archive verify' checks them\n",
			     copy->group);
	}
	if (log->cut.cause != DP_CUT_NONE)
		tool_whole_print_cut(log, &(struct store_backup_end){.last = planned->kept}, NULL);
	if (settlement->commits + settlement->aborts != 0) {
		(void)printf("group %u: of the transactions under way, %u commit and %u abort\n",
			     copy->group, settlement->commits, settlement->aborts);
	}
	if (log->last > planned->kept.index) {
		(void)printf("group %u" CTL_LABEL_ENDS_LATER
			     ": it was trimmed before it was archived\n",
			     copy->group);
	}
	if (restore->directory == NULL || copy->is_discarded || log->last == copy->end.last.index)
		return QR_OK;
	error = tool_restored_cut(&copy->restored, log->last, &copy->end);
	if (error != QR_OK)
		restore->problem = copy->restored.problem;
	return error;
}
