/*
 * quorate-log restore: a backup becomes a node's data directory, or is only checked. Of several
 * backups each group comes from the one that has the most of it (choice.c). The logs are then
 * cut so that every transaction is whole (whole.c). An archive supplies the same items as a backup
 * (replay.c).
 *
 * Nothing of the input is trusted before its trailer has been read: the directory gets its identity
 * then, and no node opens it before. A crash leaves a directory without an identity, which nodes
 * refuse and a second restore continues (unfinished.c). So does a failure of the bucket. After any
 * other failure everything is removed again.
 */
#include "control/recovery/restore/restore.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/events.h"
#include "control/recovery/restore/internal.h"

#include "consensus/base/configuration.h"
#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "consensus/seal/alias.h"
#include "consensus/wire/wire.h"
#include "storage/io/history.h"
#include "storage/io/owner.h"
#include "storage/io/section.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK_NAME "restored"
#define REVOCATIONS_NAME "revocations"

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
	qr_nodes members = tool_choice_members(item, bytes);

	if (members != 0) {
		copy->earlier |= copy->latest;
		copy->latest = members;
		copy->latest_index = item->kind == STORE_BACKUP_ENTRY ? item->entry.index
								      : item->snapshot.base.index;
	}
	tool_ends_take(copy, item, bytes);
	if (item->kind == STORE_BACKUP_ENTRY && copy->chosen != NULL &&
	    item->entry.index == copy->chosen->settled &&
	    store_entry_digest(bytes) != copy->chosen->settled_chain)
		return contradict(restore, copy);
	if (item->kind == STORE_BACKUP_SNAPSHOT)
		tool_kept_add_snapshot(&copy->kept, &item->snapshot);
	if (item->kind == STORE_BACKUP_ENTRY)
		tool_kept_add_entry(&copy->kept, &item->entry, bytes);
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
	if (copy->chosen != NULL && end.last.index < copy->chosen->settled)
		return contradict(restore, copy);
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
	enum qr_error error = tool_restored_end(restored, &copy->end);
	char name[TOOL_NAME_BYTES];

	if (restored->kept < copy->begin.start.offset) {
		(void)printf("group %u: the records before offset %llu stay in the archive\n",
			     copy->group, (unsigned long long)copy->begin.start.offset);
	}
	if (restore->options->archive != NULL)
		return wrote(restore, copy, error);
	restore->mark += restored->chain;
	tool_names_find(&restore->names, copy->group, name);
	if (error == QR_OK && restored->decree != NULL &&
	    !tool_hosts_is_missing(restore, copy->group)) {
		tool_decree_print(restored->decree, copy->group, name, copy->vouchers,
				  log->cut.cause != DP_CUT_NONE);
	}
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

/** Read the source, cut the logs, and finish their files. @param folder  for a temporary file. */
static enum qr_error run(struct restore *restore, const char *folder)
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
		error = tool_layout_check_file(restore);
	if (error == QR_OK)
		tool_hosts_place(restore);
	for (struct copy *copy = restore->copies; copy != restore->copies + restore->count;
	     copy++) {
		if (error == QR_OK && restore->directory != NULL && !copy->is_discarded)
			error = end_group(restore, copy, dp_cut_find_log(cut, copy->group));
		tool_restored_close(&copy->restored);
	}
	if (error == QR_OK && restore->directory != NULL)
		error = tool_hosts_begin_missing(restore);
	(void)fflush(stdout); /* a refusal follows its causes */
	return error;
}

/* ---- what to do with it ---- */

static int check(struct restore *restore)
{
	if (run(restore, tool_temporary_folder()) != QR_OK)
		return TOOL_FAIL("%s", restore->problem.text);
	(void)printf("%s: %u groups of cluster %016llx\n",
		     tool_losses_is_incomplete(restore) ? "INCOMPLETE" : "sound", restore->count,
		     (unsigned long long)restore->input.parser.cluster);
	tool_losses_print(restore);
	return TOOL_OK;
}

enum qr_error tool_restore_write_text(struct restore *restore, int folder, const char *name,
				      const void *text, size_t size_bytes)
{
	int fd = openat(folder, name, O_WRONLY | O_CREAT | O_TRUNC | O_SYNC | O_CLOEXEC, 0640);
	enum qr_error error = QR_OK;

	errno = ENOSPC; /* the cause of a short write */
	if (fd < 0 || write(fd, text, size_bytes) != (ssize_t)size_bytes) {
		error = store_problem_set(&restore->problem, QR_IO, "the file '%s': %s", name,
					  strerrordesc_np(errno));
	}
	if (fd >= 0)
		(void)close(fd);
	return error;
}

/** The control daemon begins a new timeline of the archive when it finds a new mark. */
static enum qr_error write_mark(struct restore *restore, int folder)
{
	char text[sizeof("0123456789abcdef\n")];

	(void)snprintf(text, sizeof(text), "%016llx\n", restore->mark | 1);
	return tool_restore_write_text(restore, folder, MARK_NAME, text, strlen(text));
}

/**
 * The node refuses a configuration that contradicts this list (dataplane/quorated/sections.c).
 * Old backups have no names, and an empty list makes the node ask its peers instead.
 */
static enum qr_error write_sections(struct restore *restore, int folder)
{
	struct archive_buffer text = {0};
	enum qr_error error;

	if (restore->options->log != NULL)
		return QR_OK;
	if (restore->layout.sections.size_bytes != 0) {
		archive_buffer_add(&text, restore->layout.sections.data,
				   restore->layout.sections.size_bytes - 1);
	}
	TOOL_EACH (const struct tool_planned, log, restore->plan.logs) {
		const struct archive_row *row = &log->row;
		const struct tool_planned *next = tool_plan_find(&restore->plan, row->group + 1);
		struct store_section section = {row->group - row->partition, row->group + 1,
						.is_removed = true};
		char line[STORE_SECTION_LINE_BYTES];

		if (row->group == 0 || row->group >= QR_CREATED_FIRST || log->is_deleted ||
		    (next != NULL && next->row.partition > row->partition))
			continue;
		(void)snprintf(section.name, sizeof(section.name), "%s", row->name);
		archive_buffer_add(&text, line, store_section_print(&section, line));
	}
	error = tool_restore_write_text(restore, folder, STORE_SECTIONS_NAME, text.data,
					text.size_bytes);
	archive_buffer_fini(&text);
	return error;
}

/** The fingerprint makes nodes that were restored alike one history, which excludes all others. */
static enum qr_error write_history(struct restore *restore, struct store_directory *directory)
{
	const struct copy *first = restore->copies;
	struct qr_history history = {restore->mark | 1, .begun_ns = tool_wall_ns(),
				     .flags = QR_HISTORY_OPEN};
	enum qr_error error;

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
	error = tool_layout_save(restore, directory, (history.flags & QR_HISTORY_GOVERNED) != 0);
	return error == QR_OK ? store_history_save(directory, &history, &restore->problem) : error;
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
	if (error == QR_OK)
		error = write_mark(restore, directory->fd);
	(void)unlinkat(directory->fd, REVOCATIONS_NAME, 0); /* of an interrupted restore */
	if (error == QR_OK && restore->revocations != NULL) {
		error = tool_restore_write_text(restore, directory->fd, REVOCATIONS_NAME,
						restore->revocations, strlen(restore->revocations));
	}
	if (error == QR_OK)
		error = write_sections(restore, directory->fd);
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
	enum qr_error error = tool_unfinished_take(path, &directory, &restore->problem);

	if (error == QR_OK) {
		error = fill(restore, &directory, path);
		if (error == QR_OK && !store_owner_give(directory.fd, ".")) {
			tool_complain("the files in %s still belong to root (%s): give "
				      "them to the node's user with 'chown -R'",
				      path, strerrordesc_np(errno));
		}
		if (error != QR_OK && !restore->can_continue) {
			(void)unlinkat(directory.fd, MARK_NAME, 0);
			(void)unlinkat(directory.fd, REVOCATIONS_NAME, 0);
			(void)unlinkat(directory.fd, STORE_SECTIONS_NAME, 0);
			tool_layout_remove(directory.fd);
			store_directory_discard(&directory);
			if (!was_there)
				(void)rmdir(path);
		}
		store_directory_close(&directory);
	}
	if (error != QR_OK)
		return TOOL_FAIL("%s", restore->problem.text);
	if (restore->options->log != NULL) {
		(void)printf("fingerprint %08x. On each member, move %s/group-* into the data "
			     "directory. Then run:\n"
			     "  quorate log create NAME --first-group %u --partitions %u --nodes "
			     "MEMBERS\n",
			     restore->fingerprint, path, restore->plan.first_group, restore->count);
		return TOOL_OK;
	}
	if (restore->options->known != 0) /* `quorate recover` asks for confirmation after this */
		tool_losses_print(restore);
	(void)printf("node %u's logs have the fingerprint %08x, and work only with nodes that have "
		     "the same one, or an empty directory\n",
		     restore->options->node,
		     restore->options->trial ? ~restore->fingerprint : restore->fingerprint);
	return TOOL_OK;
}

/** Read all backups for what each of them has. @return false: told. */
static bool choose(struct restore *restore)
{
	const struct tool_options *options = restore->options;
	bool chooses =
		options->archive == NULL && (restore->backup_count > 1 || options->members != 0);

	restore->decree = (struct tool_decree){options->members, .choice = &restore->choice};
	for (uint32_t i = 0; chooses && i < restore->backup_count; i++) {
		if (strcmp(options->operands[i], "-") != 0)
			continue;
		tool_complain("several backups, and those for --members, are read twice: put what "
			      "comes from standard input into a file");
		return false;
	}
	if (!chooses || (tool_choice_make(options->operands, restore->backup_count, &options->keys,
					  &restore->choice, &restore->problem) == QR_OK &&
			 tool_layout_check_sources(restore) == QR_OK))
		return true;
	tool_complain("%s", restore->problem.text);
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
		return options->at_ns != 0 || options->timeline != NULL || options->log != NULL
			       ? "--at, --timeline and --log need --archive, and no backup"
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

/**
 * With backups, the archive of a check only has their offloaded records. Its key then need not be
 * that of the backups. Returns the options for the restore's source.
 */
static const struct tool_options *split_options(struct restore *restore,
						const struct tool_options *options)
{
	static struct tool_options for_backups;
	struct stat status = {0};
	uint32_t magic = 0;
	int fd;

	if (!options->check || options->archive == NULL || options->operand_count == 0 ||
	    (stat(options->operands[0], &status) == 0 ? S_ISDIR(status.st_mode)
						      : options->node != 0))
		return options; /* a dry run may name the directory that the restore will create */
	restore->offloaded.options = for_backups = *options;
	for_backups.archive = for_backups.timeline = NULL;
	fd = S_ISREG(status.st_mode) ? open(options->operands[0], O_RDONLY | O_CLOEXEC) : -1;
	if (pread(fd, &magic, sizeof(magic), 0) == sizeof(magic) && le32toh(magic) != ARCHIVE_MAGIC)
		for_backups.keys.count = 0;
	(void)close(fd);
	return &for_backups;
}

int tool_restore(const struct tool_options *options)
{
	static struct restore restore;
	const char *misuse;
	int status;

	restore.options = options = split_options(&restore, options);
	misuse = find_misuse(options);
	restore.backup_count = options->operand_count - (options->check ? 0 : 1);
	if (misuse != NULL) {
		tool_complain("%s", misuse);
		return TOOL_USAGE;
	}
	if (!choose(&restore))
		return TOOL_FAILED;
	status = options->check ? check(&restore)
				: restore_into(&restore, options->operands[restore.backup_count]);
	if (restore.can_continue && restore.unfinished.is_cleared) {
		tool_complain("to continue, repeat the command with --at %s",
			      tool_time_text(restore.plan.time_ns).text);
	}
	return status;
}
