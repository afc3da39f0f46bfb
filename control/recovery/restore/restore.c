/*
 * quorate-log restore: a backup becomes a node's data directory, or is only checked. Of several
 * backups each group comes from the one that has the most of it (choice.c). The logs are then
 * cut so that every transaction is whole (whole.c). An archive supplies the same items as a backup
 * (archive/replay.c).
 *
 * Nothing of the input is trusted before its trailer has been read: the directory gets its identity
 * then, and no node opens it before. On any failure everything is removed again. A crash leaves a
 * directory without an identity, which nodes refuse and which a second restore refuses, too.
 */
#include "control/recovery/restore/restore.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/decree.h"
#include "control/recovery/restore/plan.h"
#include "control/recovery/restore/whole.h"

#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "consensus/seal/alias.h"
#include "consensus/wire/wire.h"
#include "storage/io/history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define MARK_NAME "restored"

/** One group, as far as the input has brought it. */
struct copy {
	qr_group group;
	uint32_t backup;		  /* the one that it comes from */
	const struct tool_chosen *chosen; /* what all backups know of it; NULL: there is one */
	struct store_backup_group begin;
	struct store_backup_end end; /* with the blocks of all rounds */
	struct tool_restored restored;
	qr_nodes members;  /* from an archive: all that its restored part names */
	bool is_discarded; /* from an archive: this node needs no files of it */
};

struct restore {
	const struct tool_options *options;
	uint32_t backup_count;			 /* the first operands */
	uint32_t backup;			 /* the one that is being read */
	uint64_t begun_ns[TOOL_DIRECTORIES_MAX]; /* from each backup's header */
	uint64_t point_ns[TOOL_DIRECTORIES_MAX]; /* from its trailer */
	struct tool_input input;
	struct tool_plan plan;
	struct store_directory *directory; /* NULL: nothing is written */
	uint64_t cluster;		   /* that the directory will belong to */
	bool chooses;			   /* `choice` is made */
	struct tool_choice choice;
	struct tool_decree decree;
	struct tool_whole whole;
	struct copy copies[TOOL_GROUPS_MAX]; /* ascending, like the logs of `whole` */
	uint32_t count;
	struct copy *copy;	 /* the one under way; NULL: the group is not wanted */
	unsigned long long mark; /* a longer fingerprint, for the file MARK_NAME */
	uint32_t fingerprint;	 /* of where the logs end: the same on all nodes that are alike */
	struct store_problem problem;
};

/* ---- item after item ---- */

static bool is_continued(const struct copy *copy, const struct store_backup_group *group)
{
	return memcmp(&copy->end.last, &group->before, sizeof(group->before)) == 0 &&
	       memcmp(&copy->begin.geometry, &group->geometry, sizeof(group->geometry)) == 0;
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
		memmove(copy + 1, copy, (restore->count++ - at) * sizeof(*copy));
		*copy = (struct copy){
			.group = group->group, .backup = restore->backup, .chosen = chosen};
		tool_restored_init(&copy->restored, restore->directory, options->node,
				   restore->cluster);
		if (restore->decree.nodes != 0)
			copy->restored.decree = &restore->decree;
		if (options->log != NULL) {
			copy->restored.renumbered = restore->plan.first_group + at;
			restore->choice.groups[restore->choice.group_count++].group =
				copy->restored.renumbered;
		}
	}
	if (chosen != NULL)
		group->term = chosen->term;
	if (!group->continues) {
		copy->begin = *group;
		copy->end.blocks = 0;
	}
	restore->copy = copy;
	return QR_OK;
}

/**
 * The log that goes on furthest has all that was committed, but for one case: an entry of an old
 * term was committed by a later leader, whose own entries are lost, and a loser's log that ends in
 * a term between them is left. Who was told of the commit knows better (Raft §5.4.2).
 */
static enum qr_error contradict(struct restore *restore, const struct copy *copy)
{
	return store_problem_set(
		&restore->problem, QR_STALE,
		"group %u: %.80s reaches furthest, and lacks entry %llu, which another "
		"backup knows to be committed: leave that one out",
		copy->group, restore->options->operands[copy->backup],
		(unsigned long long)copy->chosen->settled);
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

static enum qr_error take_of_group(struct restore *restore, struct store_backup_item *item,
				   uint8_t *bytes)
{
	struct copy *copy = restore->copy;
	enum qr_error error = tool_whole_take(&restore->whole, item, bytes, &restore->problem);

	if (item->kind == STORE_BACKUP_ENTRY && copy->chosen != NULL &&
	    item->entry.index == copy->chosen->settled &&
	    store_entry_digest(bytes) != copy->chosen->settled_chain)
		return contradict(restore, copy);
	if (item->kind == STORE_BACKUP_END) {
		item->end.blocks += copy->end.blocks;
		copy->end = item->end;
		restore->copy = NULL;
	}
	if (error != QR_OK || restore->directory == NULL)
		return error;
	return wrote(restore, copy, write_item(&copy->restored, item, bytes));
}

static enum qr_error take(struct restore *restore, struct store_backup_item *item, uint8_t *bytes)
{
	const char *cluster = restore->options->cluster;
	enum qr_error error = QR_OK;

	if (item->kind == STORE_BACKUP_HEADER) {
		restore->cluster =
			cluster != NULL ? wire_cluster_id(cluster) : item->header.cluster;
		restore->begun_ns[restore->backup] = item->header.time_ns;
		if (restore->whole.begun_ns < item->header.time_ns)
			restore->whole.begun_ns = item->header.time_ns;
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
		error = take(restore, &item, bytes);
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
		(void)snprintf(restore->problem.text, sizeof(restore->problem.text),
			       "%.120s has no group %u", restore->input.name, options->group);
		return QR_CONFIG;
	}
	return QR_OK;
}

/* ---- from an archive ---- */

/** A founder needs the log even if it has left, or it might found the log again. */
static bool is_needed(const struct restore *restore, const struct copy *copy)
{
	qr_nodes founders = copy->begin.configuration.voters;

	return copy->group == 0 || restore->options->log != NULL ||
	       (founders == 0 && copy->group < TOOL_CREATED_FIRST) ||
	       qr_nodes_has(founders | copy->members, restore->options->node);
}

/** Set the starting cut. The entries after it only show how transactions have ended. */
static enum qr_error end_archived(struct restore *restore, struct copy *copy)
{
	const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);
	const struct archive_row *row = &planned->row;
	struct dp_cut_log *log = restore->whole.log;

	if (!copy->restored.has_first_trim && !restore->plan.is_copy)
		copy->restored.kept = qr_earlier(row->kept, copy->begin.start.offset);
	if (planned->kept.index != 0) /* one entry stays */
		log->floor = MAX(log->floor, copy->begin.start.before + 1);
	log->last = MAX(planned->kept.index, log->floor);
	log->last_ns = log->copied_ns = row->confirmed_ns;
	log->is_complete = planned->is_closed;
	if (restore->options->log != NULL && log->last == 0) {
		return store_problem_set(&restore->problem, QR_CONFIG,
					 "the archive has nothing of %s/%u: choose another time",
					 row->name, row->partition);
	}
	copy->is_discarded = log->last == 0 || !is_needed(restore, copy);
	if (copy->is_discarded && restore->directory != NULL)
		store_directory_discard_group(restore->directory, copy->group);
	return QR_OK;
}

static enum qr_error take_archived(void *context, struct store_backup_item *item, uint8_t *bytes)
{
	struct restore *restore = context;
	struct copy *copy = restore->copy;
	enum qr_error error = take(restore, item, bytes);

	if (error != QR_OK || copy == NULL)
		return error;
	copy->members |= tool_choice_members(item, bytes);
	return item->kind == STORE_BACKUP_END ? end_archived(restore, copy) : QR_OK;
}

static enum qr_error take_archive(struct restore *restore, const char *folder)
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
		error = take(restore, &header, NULL);
	plan->is_copy = restore->options->log != NULL || restore->options->trial ||
			restore->cluster != plan->point.cluster;
	return error == QR_OK ? tool_replay(plan) : error;
}

static enum qr_error cut_archived(struct restore *restore, struct copy *copy,
				  const struct dp_cut_log *log)
{
	const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);
	uint64_t digest = planned->kept.chain + log->last;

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
	if (restore->directory == NULL && planned->row.kept < copy->begin.start.offset) {
		(void)printf("group %u: its earlier records stay in the archive; only 'quorate "
			     "archive verify' checks them\n",
			     copy->group);
	}
	if (log->cut.cause != DP_CUT_NONE)
		tool_whole_print_cut(log, &(struct store_backup_end){.last = planned->kept}, NULL);
	if (log->last > planned->kept.index) {
		(void)printf("group %u: ENDS LATER: it was trimmed before it was archived\n",
			     copy->group);
	}
	if (restore->directory == NULL || copy->is_discarded || log->last == copy->end.last.index)
		return QR_OK;
	return wrote(restore, copy, tool_restored_cut(&copy->restored, log->last, &copy->end));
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
		const struct copy *copy = &restore->copies[c];
		const struct tool_chosen *chosen = copy->chosen;
		struct dp_cut_log *log = &whole->logs[c];

		log->floor = MAX(log->floor, copy->begin.start.before + 1); /* one entry stays */
		log->copied_ns = copied_ns;
		log->is_complete =
			chosen != NULL && chosen->nodes != 0 &&
			qr_configuration_has_quorum(&chosen->configuration, chosen->nodes);
		whole->has_survivors |= copy->end.nodes != 0 || restore->options->members != 0;
	}
}

static enum qr_error cut_group(struct restore *restore, struct copy *copy,
			       const struct dp_cut_log *log)
{
	const struct store_backup_end end = copy->end;
	enum qr_error error = QR_OK;

	if (restore->options->archive != NULL)
		return cut_archived(restore, copy, log);
	if (copy->chosen != NULL && end.last.index < copy->chosen->settled)
		return contradict(restore, copy);
	tool_backup_print(stdout, &copy->begin, &end);
	if (restore->backup_count > 1) {
		(void)printf("group %u: from %s\n", copy->group,
			     restore->options->operands[copy->backup]);
	}
	if (log->cut.cause == DP_CUT_NONE)
		return QR_OK;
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
	enum qr_error error = tool_restored_end(restored, &copy->end);

	if ((restored->lacks_offloaded && restore->options->archive == NULL) ||
	    restored->kept < copy->begin.start.offset) {
		(void)printf("group %u: the records before offset %llu %s\n", copy->group,
			     (unsigned long long)copy->begin.start.offset,
			     restored->lacks_offloaded ? "ARE MISSING: only a restore from the "
							 "archive brings them to another cluster"
						       : "stay in the archive");
	}
	if (restore->options->archive != NULL)
		return wrote(restore, copy, error);
	restore->mark += restored->chain;
	if (error == QR_OK && restored->decree != NULL)
		tool_decree_print(restored->decree, copy->group, log->cut.cause != DP_CUT_NONE);
	restore->fingerprint ^=
		qr_crc32c(copy->group, (const uint8_t *)&restored->chain, sizeof(restored->chain));
	return wrote(restore, copy, error);
}

/** Read the backups, cut the logs, and finish their files. @param folder  for a temporary file. */
static enum qr_error run(struct restore *restore, const char *folder)
{
	struct tool_whole *whole = &restore->whole;
	bool is_archive = restore->options->archive != NULL;
	enum qr_error error;

	tool_whole_init(whole, restore->options, folder);
	error = is_archive ? take_archive(restore, folder) : take_all(restore);
	if (error == QR_OK && !is_archive)
		describe_ends(restore);
	if (error == QR_OK)
		tool_whole_solve(whole);
	tool_whole_fini(whole);
	for (uint32_t c = 0; error == QR_OK && c < restore->count; c++)
		error = cut_group(restore, &restore->copies[c], &whole->logs[c]);
	if (error == QR_OK && is_archive)
		tool_plan_print(&restore->plan);
	if (error == QR_OK)
		error = tool_whole_judge(whole, &restore->problem);
	for (uint32_t c = 0; c < restore->count; c++) {
		if (error == QR_OK && restore->directory != NULL &&
		    !restore->copies[c].is_discarded)
			error = end_group(restore, &restore->copies[c], &whole->logs[c]);
		tool_restored_fini(&restore->copies[c].restored);
	}
	(void)fflush(stdout); /* a refusal follows its causes */
	return error;
}

/* ---- what to do with it ---- */

static int check(struct restore *restore)
{
	if (run(restore, tool_temporary_folder()) != QR_OK) {
		tool_complain(restore->problem.text);
		return TOOL_FAILED;
	}
	(void)printf("sound: %u groups of cluster %016llx\n", restore->count,
		     (unsigned long long)restore->input.parser.cluster);
	return TOOL_OK;
}

/** The control daemon begins a new timeline of the archive when it finds a new mark. */
static enum qr_error write_mark(struct restore *restore, int folder)
{
	int fd = openat(folder, MARK_NAME, O_WRONLY | O_CREAT | O_SYNC | O_CLOEXEC, 0640);
	enum qr_error error = QR_OK;

	if (fd < 0 || dprintf(fd, "%016llx\n", restore->mark | 1) < 0) {
		error = store_problem_set(&restore->problem, QR_IO, "the file '" MARK_NAME "': %s",
					  strerrordesc_np(errno));
	}
	if (fd >= 0)
		(void)close(fd);
	return error;
}

/** The fingerprint makes nodes that were restored alike one history, which excludes all others. */
static enum qr_error write_history(struct restore *restore, struct store_directory *directory)
{
	const struct copy *first = restore->copies;
	struct qr_history history = {restore->mark | 1, .begun_ns = tool_wall_ns(),
				     .flags = QR_HISTORY_OPEN};

	if (restore->options->log != NULL)
		return QR_OK; /* The groups move into a directory that has a history. */
	if (restore->options->group_given && restore->decree.nodes == 0)
		history.origin = 0; /* One log does not make a cluster. */
	if (restore->options->trial) {
		history.origin = ~history.origin | 1;
		history.flags |= QR_HISTORY_TRIAL;
	} else if (restore->decree.nodes != 0) {
		history.flags |= QR_HISTORY_REPLACES;
	}
	if (history.origin != 0 && restore->count != 0 && first->group == 0 &&
	    first->end.last.offset != 0)
		history.flags |= QR_HISTORY_GOVERNED;
	return store_history_save(directory, &history, &restore->problem);
}

/** Into a directory that is there for it. */
static enum qr_error fill(struct restore *restore, struct store_directory *directory,
			  const char *path)
{
	struct store_identity identity = {.node = restore->options->node};
	enum qr_error error;

	restore->directory = directory;
	error = run(restore, path);
	restore->directory = NULL;
	identity.cluster = restore->cluster;
	if (error == QR_OK && restore->count == 0) {
		(void)snprintf(restore->problem.text, sizeof(restore->problem.text),
			       "the backup has no log of node %u: restore it for one that has, or "
			       "back up another node",
			       identity.node);
		error = QR_CONFIG;
	}
	if (error == QR_OK)
		error = write_mark(restore, directory->fd);
	if (error == QR_OK)
		error = write_history(restore, directory);
	if (error == QR_OK)
		error = store_directory_seal(directory, &identity, &restore->problem);
	return error;
}

static int restore_into(struct restore *restore, const char *path)
{
	bool was_there = access(path, F_OK) == 0;
	struct store_directory directory;
	enum qr_error error = store_directory_create(path, &directory, &restore->problem);

	if (error == QR_OK) {
		error = fill(restore, &directory, path);
		if (error != QR_OK) {
			(void)unlinkat(directory.fd, MARK_NAME, 0);
			store_directory_discard(&directory);
			if (!was_there)
				(void)rmdir(path);
		}
		store_directory_close(&directory);
	}
	if (error != QR_OK) {
		tool_complain(restore->problem.text);
		return TOOL_FAILED;
	}
	if (restore->options->log != NULL) {
		(void)printf("fingerprint %08x. On each member, move %s/group-* into the data "
			     "directory. Then run:\n"
			     "  quorate log create NAME --first-group %u --partitions %u --nodes "
			     "MEMBERS\n",
			     restore->fingerprint, path, restore->plan.first_group, restore->count);
		return TOOL_OK;
	}
	(void)printf(
		"node %u is restored, fingerprint %08x. It works only with nodes that have the "
		"same fingerprint, or an empty directory\n",
		restore->options->node, restore->fingerprint);
	return TOOL_OK;
}

/** Read all backups for what each of them has. @return false: told. */
static bool choose(struct restore *restore)
{
	const struct tool_options *options = restore->options;

	restore->chooses =
		options->archive == NULL && (restore->backup_count > 1 || options->members != 0);
	restore->decree = (struct tool_decree){options->members, &restore->choice};
	for (uint32_t i = 0; restore->chooses && i < restore->backup_count; i++) {
		if (strcmp(options->operands[i], "-") != 0)
			continue;
		tool_complain("several backups, and those for --members, are read twice: put what "
			      "comes from standard input into a file");
		return false;
	}
	if (!restore->chooses ||
	    tool_choice_make(options->operands, restore->backup_count, &options->keys,
			     &restore->choice, &restore->problem) == QR_OK)
		return true;
	tool_complain(restore->problem.text);
	return false;
}

/** Returns what is wrong with the command line, or NULL. */
static const char *find_misuse(const struct tool_options *options)
{
	uint32_t directories = options->check ? 0 : 1;

	if (options->archive == NULL && options->operand_count <= directories)
		return "restore takes a backup, or several, and a directory";
	if (!options->check && options->node == 0)
		return "restore needs --node N, the node that will use the directory";
	if (options->log == NULL && options->first_group != 0)
		return "--first-group needs --log";
	if (options->archive == NULL) {
		return options->at_ns != 0 || options->timeline != NULL || options->log != NULL ||
				       options->incomplete
			       ? "--at, --timeline, --incomplete and --log need --archive"
			       : NULL;
	}
	if (options->operand_count < directories || options->operand_count > 1)
		return "restore --archive takes one directory, and no backup";
	if (options->log == NULL)
		return options->members != 0 ? "with --archive, --members needs --log" : NULL;
	if (options->group_given || SEAL_LOG_NAME(options->log)[0] == '_')
		return "--log restores a whole log, and none of the cluster's own";
	return options->check || qr_nodes_has(options->members, options->node)
		       ? NULL
		       : "--log needs --members: the nodes that get the log, including this one";
}

int tool_restore(const struct tool_options *options)
{
	static struct restore restore;
	const char *misuse = find_misuse(options);

	restore.options = options;
	restore.backup_count = options->operand_count - (options->check ? 0 : 1);
	if (misuse != NULL) {
		tool_complain(misuse);
		return TOOL_USAGE;
	}
	if (!choose(&restore))
		return TOOL_FAILED;
	return options->check ? check(&restore)
			      : restore_into(&restore, options->operands[restore.backup_count]);
}
