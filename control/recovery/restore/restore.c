/*
 * The command `quorate-log restore`: its options and its last lines. Backups or an archive become a
 * node's data directory (directory.c), or are only checked.
 */
#include "control/recovery/restore/internal.h"

#include "consensus/seal/alias.h"

#include <endian.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int check(struct restore *restore)
{
	if (tool_restore_logs(restore, tool_temporary_folder()) != QR_OK)
		return TOOL_FAIL("%s", restore->problem.text);
	(void)printf("%s: %u groups of cluster %016llx\n",
		     tool_losses_is_incomplete(restore) ? "INCOMPLETE" : "sound", restore->count,
		     (unsigned long long)restore->input.parser.cluster);
	tool_losses_print(restore);
	return TOOL_OK;
}

static int restore_into(struct restore *restore, const char *path)
{
	if (tool_restore_directory(restore, path) != QR_OK)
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
	if (restore->options->archive != NULL && !restore->options->group_given &&
	    !restore->layout.has_roster) {
		(void)printf(
			"the archive has no list of logs for this time, so created logs serve only "
			"once quorate-controld runs: start it with the node\n");
	}
	(void)printf("node %u's logs have the fingerprint %08x, and work only with nodes that have "
		     "the same one, or an empty directory\n",
		     restore->options->node,
		     restore->options->trial ? ~restore->fingerprint : restore->fingerprint);
	return TOOL_OK;
}

/** Choose the backup for each group. Returns false after printing the reason. */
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
