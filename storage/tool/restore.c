/*
 * quorate-log restore: a backup becomes a node's data directory, or is only checked. Of several
 * backups each group comes from the one that has the most of it (choice.c).
 *
 * Nothing of the input is trusted before its trailer has been read: the directory gets its identity
 * then, and no node opens it before. On any failure everything is removed again. A crash leaves a
 * directory without an identity, which nodes refuse and which a second restore refuses, too.
 */
#include "storage/tool/restore.h"
#include "storage/tool/backup.h"
#include "storage/tool/decree.h"
#include "storage/tool/tool.h"

#include "consensus/base/crc.h"
#include "consensus/wire/wire.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct restore {
	const struct tool_options *options;
	uint32_t backup_count; /* the first operands */
	uint32_t backup;       /* the one that is being read */
	struct tool_input input;
	struct tool_restored restored;
	bool chooses; /* `choice` is made */
	struct tool_choice choice;
	struct tool_decree decree;
	struct store_backup_group group;  /* the one under way */
	const struct tool_chosen *chosen; /* what all backups know of it; NULL: there is one */
	bool wanted;
	uint32_t done;	      /* groups */
	uint32_t fingerprint; /* of where their logs end: the same on all nodes that are alike */
	struct store_problem problem;
};

/* ---- item after item ---- */

static enum qr_error begin_group(struct restore *restore, const struct store_backup_group *group)
{
	const struct tool_options *options = restore->options;

	restore->group = *group;
	restore->wanted = !options->group_given || options->group == group->group;
	if (restore->chooses) {
		restore->chosen = tool_choice_find(&restore->choice, group->group);
		restore->wanted = restore->wanted && restore->chosen->best == restore->backup;
		restore->group.term = restore->chosen->term;
	}
	if (!restore->wanted || options->check)
		return QR_OK;
	return tool_restored_group(&restore->restored, &restore->group);
}

/**
 * The log that goes on furthest has all that was committed, but for one case: an entry of an old
 * term was committed by a later leader, whose own entries are lost, and a loser's log that ends in
 * a term between them is left. Who was told of the commit knows better (Raft §5.4.2).
 */
static enum qr_error contradict(struct restore *restore)
{
	(void)snprintf(restore->restored.problem.text, sizeof(restore->restored.problem.text),
		       "group %u: %.80s reaches furthest, and lacks entry %llu, which another "
		       "backup knows to be committed: leave that one out",
		       restore->group.group, restore->input.name,
		       (unsigned long long)restore->chosen->settled);
	return QR_STALE;
}

static enum qr_error take_entry(struct restore *restore, const struct store_entry *entry,
				uint8_t *bytes)
{
	if (restore->chooses && entry->index == restore->chosen->settled &&
	    store_entry_digest(bytes) != restore->chosen->settled_chain)
		return contradict(restore);
	return restore->options->check ? QR_OK
				       : tool_restored_entry(&restore->restored, entry, bytes);
}

static enum qr_error end_group(struct restore *restore, const struct store_backup_end *end)
{
	const struct tool_restored *restored = &restore->restored;
	enum qr_error error = QR_OK;

	if (restore->chooses && end->last.index < restore->chosen->settled)
		return contradict(restore);
	if (!restore->options->check)
		error = tool_restored_end(&restore->restored, end);
	if (error != QR_OK)
		return error;
	tool_backup_print(stdout, &restore->group, end);
	if (restore->backup_count > 1)
		(void)printf("group %u: from %s\n", end->group, restore->input.name);
	if (restored->decree != NULL)
		tool_decree_print(restored->decree, end->group);
	restore->fingerprint ^=
		qr_crc32c(end->group, (const uint8_t *)&restored->chain, sizeof(restored->chain));
	restore->done++;
	return QR_OK;
}

static enum qr_error take(struct restore *restore, const struct store_backup_item *item,
			  uint8_t *bytes)
{
	bool writes = restore->wanted && !restore->options->check;

	switch (item->kind) {
	case STORE_BACKUP_HEADER:
		restore->restored.cluster = restore->options->cluster != NULL
						    ? wire_cluster_id(restore->options->cluster)
						    : item->header.cluster;
		return QR_OK;
	case STORE_BACKUP_GROUP:
		return begin_group(restore, &item->group);
	case STORE_BACKUP_SNAPSHOT:
		return writes ? tool_restored_snapshot(&restore->restored, &item->snapshot, bytes)
			      : QR_OK;
	case STORE_BACKUP_ENTRY:
		return restore->wanted ? take_entry(restore, &item->entry, bytes) : QR_OK;
	case STORE_BACKUP_END:
		return restore->wanted ? end_group(restore, &item->end) : QR_OK;
	case STORE_BACKUP_TRAILER:
	default:
		return QR_OK;
	}
}

static enum qr_error take_backup(struct restore *restore)
{
	struct store_backup_item item;
	enum qr_error error;
	uint8_t *bytes;

	while ((error = tool_input_next(&restore->input, &item, &bytes, &restore->problem)) ==
	       QR_OK) {
		error = take(restore, &item, bytes);
		if (error != QR_OK) {
			restore->problem = restore->restored.problem;
			return error;
		}
	}
	return error == QR_NOT_FOUND ? QR_OK : error;
}

/** All that is wanted of all backups. */
static enum qr_error take_all(struct restore *restore)
{
	const struct tool_options *options = restore->options;

	for (restore->backup = 0; restore->backup < restore->backup_count; restore->backup++) {
		enum qr_error error = tool_input_open(
			&restore->input, options->operands[restore->backup], &restore->problem);

		if (error != QR_OK)
			return error;
		error = take_backup(restore);
		tool_input_close(&restore->input);
		if (error != QR_OK)
			return error;
	}
	if (restore->done == 0 && options->group_given) {
		(void)snprintf(restore->problem.text, sizeof(restore->problem.text),
			       "%.120s has no group %u", restore->input.name, options->group);
		return QR_CONFIG;
	}
	return QR_OK;
}

/* ---- what to do with it ---- */

static int check(struct restore *restore)
{
	if (take_all(restore) != QR_OK) {
		tool_complain(restore->problem.text);
		return TOOL_FAILED;
	}
	(void)printf("sound: %u groups of cluster %016llx\n", restore->done,
		     (unsigned long long)restore->input.parser.cluster);
	return TOOL_OK;
}

/** Into a directory that is there for it. */
static enum qr_error fill(struct restore *restore, struct store_directory *directory)
{
	struct store_identity identity = {.node = restore->options->node};
	enum qr_error error;

	tool_restored_init(&restore->restored, directory, identity.node, 0);
	if (restore->decree.nodes != 0)
		restore->restored.decree = &restore->decree;
	error = take_all(restore);
	identity.cluster = restore->restored.cluster;
	if (error == QR_OK && restore->done == 0) {
		(void)snprintf(restore->problem.text, sizeof(restore->problem.text),
			       "the backup has no log of node %u: restore it for one that has, or "
			       "back up another node",
			       identity.node);
		error = QR_CONFIG;
	}
	if (error == QR_OK)
		error = store_directory_seal(directory, &identity, &restore->problem);
	tool_restored_fini(&restore->restored);
	return error;
}

/** What a new majority by decree means. */
static void warn(const struct restore *restore)
{
	(void)printf(
		"The directories of the nodes that are lost must never be started again%s\n",
		restore->options->cluster != NULL
			? ": they belong to another cluster now, and the restored nodes ignore them"
			: ": nothing enforces this (--cluster NAME would)");
}

static int restore_into(struct restore *restore, const char *path)
{
	bool was_there = access(path, F_OK) == 0;
	struct store_directory directory;
	enum qr_error error = store_directory_create(path, &directory, &restore->problem);

	if (error == QR_OK) {
		error = fill(restore, &directory);
		if (error != QR_OK) {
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
	(void)printf("%s is node %u's, fingerprint %08x. Start no node before all of them were "
		     "restored and have printed the same fingerprint\n",
		     path, restore->options->node, restore->fingerprint);
	if (restore->decree.nodes != 0)
		warn(restore);
	return TOOL_OK;
}

/** Read all backups for what each of them has. @return false: told. */
static bool choose(struct restore *restore)
{
	const struct tool_options *options = restore->options;

	restore->chooses = restore->backup_count > 1 || options->members != 0;
	restore->decree = (struct tool_decree){options->members, &restore->choice};
	for (uint32_t i = 0; restore->chooses && i < restore->backup_count; i++) {
		if (strcmp(options->operands[i], "-") != 0)
			continue;
		tool_complain("several backups, and those for --members, are read twice: put what "
			      "comes from standard input into a file");
		return false;
	}
	if (!restore->chooses || tool_choice_make(options->operands, restore->backup_count,
						  &restore->choice, &restore->problem) == QR_OK)
		return true;
	tool_complain(restore->problem.text);
	return false;
}

int tool_restore(const struct tool_options *options)
{
	static struct restore restore;

	restore.options = options;
	restore.backup_count = options->operand_count - (options->check ? 0 : 1);
	if (restore.backup_count == 0) {
		tool_complain("restore takes a backup, or several, and a directory");
		return TOOL_USAGE;
	}
	if (!options->check && options->node == 0) {
		tool_complain("restore needs --node N, the node that will use the directory");
		return TOOL_USAGE;
	}
	if (!choose(&restore))
		return TOOL_FAILED;
	return options->check ? check(&restore)
			      : restore_into(&restore, options->operands[restore.backup_count]);
}
