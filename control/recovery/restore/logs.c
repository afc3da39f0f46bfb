/*
 * Turns the items of a restore's source into logs. Of several backups, each group comes from the
 * one that has the most of it (choice.c). An archive supplies the same items as a backup
 * (replay.c). The logs are then cut so that every transaction is whole (whole.c).
 *
 * A crash leaves groups without slots, in a directory without an identity (directory.c).
 */
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/events.h"
#include "control/recovery/restore/internal.h"
#include "control/recovery/restore/restore.h"

#include "consensus/base/configuration.h"
#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "consensus/wire/wire.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* ---- item after item ---- */

static bool is_continued(const struct copy *copy, const struct store_backup_group *group)
{
	return memcmp(&copy->end.last, &group->before, sizeof(group->before)) == 0 &&
	       memcmp(&copy->begin.geometry, &group->geometry, sizeof(group->geometry)) == 0;
}

void tool_restore_add_copy(struct restore *restore, uint32_t at, const struct copy *like)
{
	struct copy *copy = &restore->copies[at];

	memmove(copy + 1, copy, (restore->count++ - at) * sizeof(*copy));
	*copy = *like;
	copy->restored.directory = restore->directory;
	copy->restored.decree = restore->decree.nodes != 0 ? &restore->decree : NULL;
	copy->restored.is_resumable = restore->unfinished.is_open;
	if (restore->options->log != NULL) {
		copy->restored.renumbered = restore->plan.first_group + at;
		restore->choice.groups[restore->choice.group_count++].group =
			copy->restored.renumbered;
	}
}

const struct copy *tool_restore_find_copy(const struct restore *restore, qr_group group)
{
	uint32_t at = QR_SEARCH(restore->copies, restore->count, group, group);

	return at < restore->count && restore->copies[at].group == group ? &restore->copies[at]
									 : NULL;
}

static enum qr_error begin_group(struct restore *restore, struct store_backup_group *group)
{
	const struct tool_options *options = restore->options;
	const struct tool_chosen *chosen = tool_choice_find(&restore->choice, group->group);
	uint32_t at = QR_SEARCH(restore->copies, restore->count, group, group->group);
	struct copy *copy = &restore->copies[at];
	bool is_known = at < restore->count && copy->group == group->group;

	restore->copy = NULL;
	if ((options->group_given && options->group != group->group) ||
	    (chosen != NULL && chosen->best != restore->backup))
		return QR_OK;
	if (group->continues ? !is_known || !is_continued(copy, group)
			     : !is_known && restore->count == TOOL_GROUPS_MAX) {
		return store_problem_set(
			&restore->problem, QR_MALFORMED,
			"%s: group %u does not fit what precedes it: use another backup",
			restore->input.name, group->group);
	}
	if (!is_known) {
		struct copy added = {group->group, restore->backup, .chosen = chosen};

		tool_restored_init(&added.restored, restore->directory, options->node,
				   restore->cluster);
		tool_restore_add_copy(restore, at, &added);
	}
	if (chosen != NULL)
		group->term = chosen->term;
	if (!group->continues) {
		copy->begin = *group;
		copy->end.blocks = 0;
		copy->latest = qr_configuration_members(&group->configuration);
		/* Another cluster's file may lack the founders, so new members claim none. */
		if (options->members != 0 && group->group < QR_CREATED_FIRST &&
		    restore->cluster != group->cluster)
			copy->begin.configuration = (struct qr_configuration){0};
		copy->kept = tool_kept_begin(group);
		/* A backup outlives the archive's window, so its own records never rely on that. */
		copy->restored.first_voided =
			options->archive == NULL ? group->start.before + 1 : UINT64_MAX;
		if (restore->is_copy)
			copy->restored.first_voided = 0;
	}
	restore->copy = copy;
	return QR_OK;
}

/**
 * Within one history, the log that reaches furthest has all that was committed, but for one case:
 * an entry of an old term was committed by a later leader, whose own entries are lost, and a
 * loser's log that ends in a term between them is left (Raft §5.4.2).
 */
static enum qr_error contradict(struct restore *restore, const struct copy *copy,
				const struct tool_claim *claim)
{
	const char *const *paths = restore->options->operands;
	const struct tool_origin *origins = restore->choice.origins;

	if (restore->options->survivor != NULL) {
		return store_problem_set(
			&restore->problem, QR_STALE,
			"group %u: node %u lacks entry %llu, which node %u knows to be committed, "
			"so their logs cannot be combined: leave one of them out of --survivors",
			copy->group, origins[copy->backup].node, (unsigned long long)claim->index,
			origins[claim->backup].node);
	}
	tool_complain("group %u: %s lacks entry %llu, which %s knows to be committed", copy->group,
		      paths[copy->backup], (unsigned long long)claim->index, paths[claim->backup]);
	return store_problem_set(&restore->problem, QR_STALE,
				 "these backups contradict each other: leave one out. If the "
				 "cluster was restored between them, keep the later one");
}

/** Pass on the result of writing a group's files. */
static enum qr_error wrote(struct restore *restore, const struct copy *copy, enum qr_error error)
{
	if (error != QR_OK)
		restore->problem = copy->restored.problem;
	return error;
}

static enum qr_error write_item(struct tool_restored *restored,
				const struct store_backup_item *item, uint8_t *bytes)
{
	if (item->kind == STORE_BACKUP_GROUP)
		return tool_restored_group(restored, &item->group);
	if (item->kind == STORE_BACKUP_SNAPSHOT)
		return tool_restored_snapshot(restored, &item->snapshot, bytes);
	if (item->kind == STORE_BACKUP_ENTRY)
		return tool_restored_entry(restored, &item->entry, bytes);
	return tool_restored_pause(restored);
}

/** Later rounds of a backup add little, and an archive's entries after the time are cut off. */
static void measure(struct restore *restore, struct copy *copy,
		    const struct store_backup_item *item, const uint8_t *bytes)
{
	const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);

	if (copy->group >= QR_CREATED_FIRST || copy->end.blocks != 0 ||
	    (item->kind == STORE_BACKUP_ENTRY && planned != NULL &&
	     item->entry.index > planned->kept.index))
		return;
	if (copy->group == 0 && item->kind == STORE_BACKUP_ENTRY)
		tool_sizes_take_control(&restore->sizes, &item->entry, bytes);
	tool_sizes_take(&restore->sizes, item, bytes,
			qr_later(copy->kept.first, copy->kept.latest));
	copy->size_bytes = tool_sizes_bytes(&restore->sizes);
}

static enum qr_error take_of_group(struct restore *restore, struct store_backup_item *item,
				   uint8_t *bytes)
{
	struct copy *copy = restore->copy;
	enum qr_error error = tool_whole_take(&restore->whole, item, bytes, &restore->problem);
	const struct tool_claim *claim =
		tool_claims_check(&restore->choice.claims, &copy->begin, item, bytes);
	qr_nodes members = tool_choice_members(item, bytes);

	if (members != 0) {
		copy->earlier |= copy->latest;
		copy->latest = members;
		copy->latest_index = item->kind == STORE_BACKUP_ENTRY ? item->entry.index
								      : item->snapshot.base.index;
	}
	tool_ends_take(copy, item, bytes);
	if (claim != NULL)
		return contradict(restore, copy, claim);
	if (item->kind == STORE_BACKUP_SNAPSHOT)
		tool_kept_add_snapshot(&copy->kept, &item->snapshot);
	if (item->kind == STORE_BACKUP_ENTRY)
		tool_kept_add_entry(&copy->kept, &item->entry, bytes);
	measure(restore, copy, item, bytes);
	if (item->kind == STORE_BACKUP_ENTRY && copy->group == 0 &&
	    restore->options->archive == NULL) {
		tool_events_add(&restore->plan.events, &item->entry,
				tool_payload(&item->entry, bytes));
	}
	if (item->kind == STORE_BACKUP_END) {
		copy->is_deleted |=
			tool_input_is_deletion(&restore->input.parser.group, &item->end);
		item->end.blocks += copy->end.blocks;
		copy->end = item->end;
		restore->copy = NULL;
	}
	if (error != QR_OK || restore->directory == NULL)
		return error;
	return wrote(restore, copy, write_item(&copy->restored, item, bytes));
}

enum qr_error tool_restore_take(struct restore *restore, struct store_backup_item *item,
				uint8_t *bytes)
{
	const char *cluster = restore->options->cluster;
	enum qr_error error = QR_OK;

	if (item->kind == STORE_BACKUP_HEADER) {
		restore->cluster =
			cluster != NULL ? wire_cluster_id(cluster) : item->header.cluster;
		restore->is_copy = restore->options->copy || restore->options->log != NULL ||
				   restore->cluster != item->header.cluster;
		restore->begun_ns[restore->backup] = item->header.time_ns;
		if (restore->whole.begun_ns < item->header.time_ns)
			restore->whole.begun_ns = item->header.time_ns;
		restore->layout.node = item->header.node;
	} else if (item->kind == STORE_BACKUP_LAYOUT) {
		error = tool_layout_take(restore, &item->layout, bytes);
	} else if (item->kind == STORE_BACKUP_TRAILER) {
		restore->point_ns[restore->backup] = item->trailer.point_ns;
	} else if (item->kind == STORE_BACKUP_GROUP) {
		error = begin_group(restore, &item->group);
	}
	return restore->copy != NULL ? take_of_group(restore, item, bytes) : error;
}

static enum qr_error take_backup(struct restore *restore)
{
	struct store_backup_item item;
	enum qr_error error;
	uint8_t *bytes;

	while ((error = tool_input_next(&restore->input, &item, &bytes, &restore->problem)) ==
	       QR_OK) {
		error = tool_restore_take(restore, &item, bytes);
		if (error != QR_OK)
			return error;
	}
	return error == QR_NOT_FOUND ? QR_OK : error;
}

/** All that is wanted of all backups. */
static enum qr_error take_all(struct restore *restore)
{
	const struct tool_options *options = restore->options;

	for (restore->backup = 0; restore->backup < restore->backup_count; restore->backup++) {
		enum qr_error error =
			tool_input_open(&restore->input, options->operands[restore->backup],
					&options->keys, &restore->problem);

		if (error != QR_OK)
			return error;
		error = take_backup(restore);
		tool_input_close(&restore->input);
		if (error != QR_OK)
			return error;
	}
	if (restore->count == 0 && options->group_given) {
		return store_problem_set(&restore->problem, QR_CONFIG, "%.120s has no group %u",
					 restore->input.name, options->group);
	}
	return QR_OK;
}

/* ---- the ends of the logs ---- */

/** Tell the cut what the backups say about their ends. The order of the files must not matter. */
static void describe_ends(struct restore *restore)
{
	struct tool_whole *whole = &restore->whole;
	uint64_t copied_ns = UINT64_MAX;
	uint64_t earliest_ns = DP_CUT_NEVER;
	uint64_t latest_ns = 0;

	for (uint32_t b = 0; b < restore->backup_count; b++) {
		uint64_t point_ns = restore->point_ns[b];

		copied_ns = MIN(copied_ns,
				point_ns != 0 ? point_ns : restore->begun_ns[b] - TOOL_LAG_NS);
		earliest_ns = MIN(earliest_ns, point_ns);
		latest_ns = MAX(latest_ns, point_ns);
	}
	if (earliest_ns != 0 && latest_ns - earliest_ns <= TOOL_RECENT_NS && restore->count > 1)
		whole->cut.until_ns = earliest_ns;
	for (uint32_t c = 0; c < restore->count; c++) {
		struct copy *copy = &restore->copies[c];
		const struct tool_chosen *chosen = copy->chosen;
		struct dp_cut_log *log = &whole->logs[c];

		log->floor = MAX(log->floor, copy->begin.start.before + 1); /* one entry stays */
		log->copied_ns = copied_ns;
		copy->is_deleted |= chosen != NULL && chosen->is_deleted;
		log->is_witness = copy->is_discarded =
			copy->is_deleted && !restore->options->group_given;
	}
	tool_ends_decide(restore);
}

static enum qr_error cut_group(struct restore *restore, struct copy *copy,
			       const struct dp_cut_log *log)
{
	struct store_backup_end end = copy->end;
	const struct tool_claim *claim =
		tool_claims_find_later(&restore->choice.claims, copy->group, end.last.index);
	char name[TOOL_NAME_BYTES] = "";
	enum qr_error error;

	if (restore->options->archive != NULL)
		return tool_archived_cut(restore, copy, log);
	if (copy->is_discarded) {
		(void)printf("group %u: its log was deleted during the backup\n", copy->group);
		if (restore->directory != NULL)
			store_directory_discard_group(restore->directory, copy->group);
		return QR_OK;
	}
	if (claim != NULL)
		return contradict(restore, copy, claim);
	if (restore->names.partitions.size_bytes != 0)
		tool_names_find(&restore->names, copy->group, name);
	tool_backup_print(stdout, name, &copy->begin, &end);
	if (restore->backup_count > 1) {
		(void)printf("group %u: from %s\n", copy->group,
			     restore->options->operands[copy->backup]);
	}
	error = wrote(restore, copy, tool_ends_apply(restore, copy, name));
	end = copy->end;
	if (error == QR_OK)
		error = tool_losses_note_offloaded(restore, copy);
	if (error != QR_OK || log->cut.cause == DP_CUT_NONE)
		return error;
	if (restore->directory != NULL)
		error = tool_restored_cut(&copy->restored, log->last, &copy->end);
	if (error == QR_OK)
		tool_whole_print_cut(log, &end, restore->directory != NULL ? &copy->end : NULL);
	return wrote(restore, copy, error);
}

static enum qr_error end_group(struct restore *restore, struct copy *copy,
			       const struct dp_cut_log *log)
{
	struct tool_restored *restored = &copy->restored;
	char name[TOOL_NAME_BYTES];
	enum qr_error error;

	tool_names_find(&restore->names, copy->group, name);
	if (restore->options->members != 0 && restore->options->archive == NULL &&
	    !tool_hosts_is_missing(restore, copy->group)) {
		tool_decree_print(&restore->decree, copy->group, name, copy->vouchers,
				  log->cut.cause != DP_CUT_NONE);
	}
	if (restore->directory == NULL)
		return QR_OK;
	restored->group.configuration = copy->begin.configuration;
	error = tool_restored_end(restored, &copy->end);
	if (restored->kept < copy->begin.start.offset) {
		(void)printf("group %u: the records before offset %llu stay in the archive\n",
			     copy->group, (unsigned long long)copy->begin.start.offset);
	}
	if (restore->options->archive != NULL)
		return wrote(restore, copy, error);
	restore->mark += restored->chain;
	restore->fingerprint ^=
		qr_crc32c(copy->group, (const uint8_t *)&restored->chain, sizeof(restored->chain));
	return wrote(restore, copy, error);
}

/** Write all entries of the source, and find where the logs end. */
static enum qr_error read_source(struct restore *restore, const char *folder)
{
	struct tool_whole *whole = &restore->whole;
	enum qr_error error = QR_OK;

	tool_whole_init(whole, restore->options, folder);
	if (restore->options->archive != NULL) {
		error = tool_archived_read(restore, folder);
	} else if (restore->directory == NULL || (error = tool_restore_clear(restore)) == QR_OK) {
		error = take_all(restore);
		describe_ends(restore);
		if (error == QR_OK)
			tool_losses_survey(restore);
	}
	if (error == QR_OK)
		tool_whole_solve(whole);
	if (error == QR_OK && whole->cut.is_settled)
		error = tool_archived_settle(restore);
	tool_whole_fini(whole);
	return error;
}

enum qr_error tool_restore_logs(struct restore *restore, const char *folder)
{
	const struct dp_cut *cut = &restore->whole.cut;
	enum qr_error error = read_source(restore, folder);
	struct store_problem problem;

	restore->can_continue =
		error != QR_OK && restore->directory != NULL &&
		tool_unfinished_may_continue(&restore->unfinished, restore->directory, error);
	if (restore->directory != NULL && !restore->can_continue &&
	    tool_unfinished_end(&restore->unfinished, restore->directory, &problem) != QR_OK &&
	    error == QR_OK) {
		restore->problem = problem;
		error = QR_IO;
	}
	for (uint32_t c = 0; error == QR_OK && c < restore->count; c++) {
		error = cut_group(restore, &restore->copies[c],
				  dp_cut_find_log(cut, restore->copies[c].group));
	}
	if (error == QR_OK && restore->options->archive != NULL)
		restore->missing_logs = tool_plan_print(&restore->plan);
	if (error == QR_OK)
		error = tool_whole_judge(&restore->whole, &restore->problem);
	if (error == QR_OK)
		error = tool_losses_judge(restore);
	if (error == QR_OK)
		error = tool_sections_check_file(restore);
	if (error == QR_OK)
		error = tool_sizes_check_file(restore);
	if (error == QR_OK) {
		tool_mode_decide(restore);
		tool_hosts_place(restore);
	}
	for (struct copy *copy = restore->copies; copy != restore->copies + restore->count;
	     copy++) {
		if (error == QR_OK && !copy->is_discarded)
			error = end_group(restore, copy, dp_cut_find_log(cut, copy->group));
		tool_restored_close(&copy->restored);
	}
	if (error == QR_OK && restore->directory != NULL)
		error = tool_hosts_begin_missing(restore);
	(void)fflush(stdout); /* a refusal follows its causes */
	return error;
}
