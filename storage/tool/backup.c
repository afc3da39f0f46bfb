/*
 * quorate-log backup: the logs of one node, as far as its directory proves that they are committed,
 * as one stream (docs/formats/backup.md). The node may run: nothing is written, and nothing locked.
 *
 * What an entry needs to be taken is that it is settled, or that a sound entry behind it, in the
 * same chain, says that it was committed. What is above may still lose an election, and nobody was
 * told of it: it is held back until a header behind it speaks for it, and left out if none does.
 *
 * A group begins where the log does, with the snapshot that stands for what was in front of it. If
 * retention moves on and takes what was to be read, the group begins again, in the same stream; a
 * reader forgets what it had of it (a pipe cannot be taken back).
 *
 * When the majority is lost for good, it is the logs of all that are left: each from where it goes
 * on furthest (survivors.c).
 *
 * A crash leaves a file under its temporary name, or a stream without its trailer: no backup.
 */
#include "storage/format/backup.h"
#include "storage/tool/backup.h"
#include "storage/tool/tool.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define ATTEMPTS_MAX 5

static struct tool_directory directories[TOOL_DIRECTORIES_MAX];
static struct tool_names names; /* of the first one's groups */

static void write_header(struct tool_output *output, const struct store_identity *identity)
{
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];
	const struct store_backup_header header = {
		.cluster = identity->cluster, .node = identity->node, .time_ns = tool_wall_ns()};

	store_backup_header_encode(block, &header);
	tool_output_write(output, (struct qr_span){block, sizeof(block)});
}

static void write_trailer(struct tool_output *output, uint64_t cluster, uint32_t group_count)
{
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];
	const struct store_backup_trailer trailer = {
		.cluster = cluster,
		.group_count = group_count,
		.crc = output->crc,
		.blocks = output->size_bytes / STORE_BACKUP_BLOCK_BYTES,
	};

	store_backup_trailer_encode(block, &trailer);
	tool_output_write(output, (struct qr_span){block, sizeof(block)});
}

/* ---- groups ---- */

/** What to do about damage when there are no other nodes to turn to. */
static void advise(const struct tool_options *options)
{
	tool_complain("nothing was written. If another directory or a copy of it is left, name it "
		      "as well: it may have what is damaged here");
	tool_complain(options->up_to_damage ? "if none is, this log is lost: back up the others "
					      "one by one (--group), and restore them together"
					    : "if none is, --up-to-damage keeps the entries before "
					      "the damage, and abandons the rest");
}

/** Nothing of the group can be read, and that was to be no hindrance. */
static bool is_left_out(const struct tool_options *options, const struct tool_output *output,
			uint64_t before_bytes, enum qr_error error)
{
	return options->majority_lost && options->up_to_damage &&
	       output->size_bytes == before_bytes && error != QR_NO_MEMORY;
}

/**
 * @return whether the backup can go on: the group is in it, or has never been used, or is given up:
 *         *ret_taken says whether it is the first.
 */
static bool back_up_group(const struct tool_options *options, struct tool_output *output,
			  qr_group group, bool *ret_taken)
{
	struct tool_backup backup = {
		.output = output,
		.directories = directories,
		.count = options->operand_count,
		.group = group,
		.majority_lost = options->majority_lost,
		.up_to_damage = options->up_to_damage,
	};
	uint64_t before_bytes = output->size_bytes;
	enum qr_error error = QR_AGAIN;
	char name[TOOL_NAME_BYTES];

	tool_names_find(&names, group, name);
	for (unsigned attempt = 0; error == QR_AGAIN && attempt < ATTEMPTS_MAX; attempt++)
		error = tool_backup_group(&backup);
	*ret_taken = error == QR_OK;
	if (error == QR_OK) {
		tool_backup_print_named(stderr, name, &backup.begin, &backup.end);
		if (options->majority_lost && options->operand_count > 1) {
			(void)fprintf(stderr, "group %u: its last entries are from %s\n", group,
				      directories[backup.survivors.best].path);
		}
	} else if (error == QR_NOT_FOUND) {
		(void)fprintf(stderr, "group %u: %snever used\n", group, name);
	} else if (error == QR_AGAIN) {
		(void)fprintf(stderr,
			      "quorate-log: group %u: its oldest segments were deleted while they "
			      "were read, %d times: back up a node that is stopped, or keep more "
			      "(retention)\n",
			      group, ATTEMPTS_MAX);
	} else if (is_left_out(options, output, before_bytes, error)) {
		(void)fprintf(stderr,
			      "quorate-log: %s: GROUP %u IS LOST: the backup contains none of it\n",
			      backup.problem.text, group);
		error = QR_NOT_FOUND;
	} else if (!tool_output_has_failed(output)) { /* else closing it tells */
		tool_complain(backup.problem.text);
		if (options->majority_lost)
			advise(options);
	}
	return error == QR_OK || error == QR_NOT_FOUND;
}

/** Directories whose groups are taken. In the others is looked for what is damaged in the first. */
static uint32_t count_whole(const struct tool_options *options)
{
	return options->majority_lost ? options->operand_count : 1;
}

/** The lowest group from `least` on. @return false: there is none. */
static bool next_group(const struct tool_options *options, uint64_t least, qr_group *ret_group)
{
	bool found = false;

	for (uint32_t d = 0; d < count_whole(options); d++) {
		const struct tool_directory *directory = &directories[d];
		uint32_t i = 0;

		while (i < directory->group_count && directory->groups[i] < least)
			i++;
		if (i == directory->group_count || (found && directory->groups[i] >= *ret_group))
			continue;
		*ret_group = directory->groups[i];
		found = true;
	}
	return found;
}

static bool back_up_all(const struct tool_options *options, struct tool_output *output)
{
	const struct store_identity *identity = &directories[0].identity;
	uint32_t group_count = 0;
	uint64_t least = 0;
	bool sound = true;
	qr_group group = 0;

	write_header(output, identity);
	for (; sound && next_group(options, least, &group); least = (uint64_t)group + 1) {
		bool taken = false;

		if (options->group_given && options->group != group)
			continue;
		sound = back_up_group(options, output, group, &taken);
		group_count += taken;
	}
	write_trailer(output, identity->cluster, group_count);
	if (sound && group_count == 0 && options->up_to_damage) {
		tool_complain("nothing of any log is left here: there is no backup");
		sound = false;
	}
	return sound;
}

static bool has_group(const struct tool_options *options)
{
	qr_group group = 0;

	return next_group(options, options->group, &group) && group == options->group;
}

/** A directory whose log may still change; NULL: none does. */
static const char *find_running(const struct tool_options *options)
{
	for (uint32_t d = 0; d < options->operand_count; d++) {
		if (store_directory_is_in_use(&directories[d].directory))
			return directories[d].path;
	}
	return NULL;
}

static int back_up(const struct tool_options *options)
{
	const char *running = options->majority_lost ? find_running(options) : NULL;
	struct store_problem problem = {""};
	struct tool_output output;
	bool whole;

	if (options->group_given && !has_group(options)) {
		tool_complain("no such group in this directory");
		return TOOL_FAILED;
	}
	if (running != NULL) {
		(void)fprintf(stderr,
			      "quorate-log: a node runs on %s, and its log may still change: stop "
			      "all that are left, then take the backup with --majority-lost\n",
			      running);
		return TOOL_FAILED;
	}
	if (tool_output_open(&output, options->output, &problem) != QR_OK) {
		tool_complain(problem.text);
		return TOOL_FAILED;
	}
	whole = back_up_all(options, &output);
	if (tool_output_close(&output, whole, &problem) != QR_OK) {
		tool_complain(problem.text);
		return TOOL_FAILED;
	}
	return whole ? TOOL_OK : TOOL_FAILED;
}

/** All of one cluster. */
static bool open_directories(const struct tool_options *options, uint32_t *ret_opened)
{
	struct store_problem problem = {""};

	for (*ret_opened = 0; *ret_opened < options->operand_count; (*ret_opened)++) {
		struct tool_directory *directory = &directories[*ret_opened];

		if (tool_directory_open(options->operands[*ret_opened], true, directory,
					&problem) != QR_OK) {
			tool_complain(problem.text);
			return false;
		}
		if (directory->directory.has_damaged_journal && !options->up_to_damage) {
			tool_complain("leave that directory out, or save what is left of it with "
				      "--majority-lost --up-to-damage");
			(*ret_opened)++;
			return false;
		}
		if (directory->identity.cluster != directories[0].identity.cluster) {
			(void)fprintf(stderr,
				      "quorate-log: %s belongs to another cluster than %s\n",
				      directory->path, directories[0].path);
			(*ret_opened)++;
			return false;
		}
	}
	return true;
}

int tool_backup(const struct tool_options *options)
{
	uint32_t opened = 0;
	int status = TOOL_FAILED;

	(void)signal(SIGPIPE, SIG_IGN); /* the failed write tells */
	if (open_directories(options, &opened)) {
		/* `quorate` has read the configuration, which the storage code knows nothing of */
		tool_names_init(&names, &directories[0], secure_getenv("QUORATE_NAMES"));
		status = back_up(options);
		tool_names_fini(&names);
	}
	while (opened > 0)
		tool_directory_close(&directories[--opened]);
	return status;
}
