/*
 * quorate-log restore-control: the work of `quorate recover --control-log` in a stopped node's
 * directory. It replaces the control log by that of a backup, or by an empty one, and appends a
 * decree that is the same on all nodes. It changes no other log.
 *
 * The new log is written into the folder for the old files, and one rename exchanges the two. So a
 * crash leaves the old control log or the new one, and the command can be repeated.
 */
#include "control/recovery/archive/catalog.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/decree.h"
#include "control/recovery/tool.h"

#include "consensus/base/assert.h"
#include "consensus/seal/policy.h"
#include "consensus/wire/level.h"
#include "consensus/wire/wire.h"
#include "storage/io/history.h"
#include "storage/io/level.h"
#include "storage/io/nodes.h"
#include "storage/io/owner.h"
#include "storage/io/policy.h"
#include "storage/io/roster.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#define CONTROL_GROUP 0
/* A replica that has missed the recovery must not win an election with the lost log's terms. */
#define TERM_GAP ((qr_term)1 << 24)

struct job {
	const struct tool_options *options;
	const char *backup; /* NULL: the control log begins empty */
	struct store_directory node;
	struct store_directory aside; /* fd -1: nothing is written */
	struct qr_history history;
	enum seal_mode mode;
	struct store_roster roster;
	struct tool_choice choice;
	struct tool_restored restored;
	struct store_backup_end end; /* of the backup's control log */
	uint64_t backup_ns;
	struct store_problem problem;
};

static enum qr_error fail(struct job *job, const char *what)
{
	return store_problem_set(&job->problem, QR_IO, "%s: %s", what, strerrordesc_np(errno));
}

/* ---- what the node knows ---- */

static enum qr_error read_mode(struct job *job)
{
	static struct store_policy policy;
	enum qr_error error = store_policy_read(job->node.fd, &policy, &job->problem);

	policy.text[strcspn(policy.text, " ")] = '\0';
	if (error == QR_OK && policy.serial != 0 && !seal_mode_read(policy.text, &job->mode))
		job->mode = SEAL_MODE_REQUIRED;
	return error;
}

static enum qr_error read_node(struct job *job)
{
	static struct store_roster_log logs[STORE_ROSTER_LOGS_MAX];
	static struct store_roster_range closed[STORE_ROSTER_CLOSED_MAX];
	enum qr_error error = read_mode(job);

	job->roster = (struct store_roster){.logs = logs, .closed = closed};
	if (error == QR_OK)
		error = store_history_read(job->node.fd, &job->history, &job->problem);
	return error == QR_OK ? store_roster_read(job->node.fd, &job->roster, &job->problem)
			      : error;
}

static enum qr_error check_voters(struct job *job)
{
	static struct store_nodes nodes;
	enum qr_error error = store_nodes_read(job->node.fd, &nodes, &job->problem);

	for (uint32_t n = 0; error == QR_OK && n < nodes.count; n++) {
		if (nodes.list[n].is_gone &&
		    qr_nodes_has(job->options->members, nodes.list[n].node)) {
			error = store_problem_set(
				&job->problem, QR_CONFIG,
				"node %u was removed, so it cannot hold the control log: name "
				"present nodes in [control] nodes, on every machine",
				nodes.list[n].node);
		}
	}
	return error;
}

/** The offset at which the node's own replica stops being readable; 0 if it has none. */
static qr_offset measure_replica(const struct tool_directory *directory)
{
	struct store_problem ignored;
	struct tool_replica replica;
	struct store_entry entry;
	struct qr_span bytes;
	qr_offset end;

	if (tool_replica_open(directory, CONTROL_GROUP, &replica, &ignored) != QR_OK)
		return 0;
	while (tool_replica_next(&replica, &entry, &bytes) == QR_OK)
		continue;
	end = replica.last.offset;
	tool_replica_close(&replica);
	return end;
}

/* ---- the new log ---- */

/** Another history has used the same group numbers for other logs, and may have deleted those. */
static enum qr_error check_source(struct job *job, const struct store_backup_item *item,
				  bool *has_history)
{
	bool is_foreign = false;

	if (item->kind == STORE_BACKUP_HEADER) {
		job->backup_ns = item->header.time_ns;
		is_foreign = item->header.cluster != job->node.identity.cluster;
	} else if (item->kind == STORE_BACKUP_LAYOUT) {
		*has_history = true;
		is_foreign = item->layout.history.origin != job->history.origin ||
			     (!qr_history_is_open(&item->layout.history) &&
			      !qr_history_fits(&item->layout.history, &job->history));
	} else if (item->kind == STORE_BACKUP_TRAILER && !*has_history) {
		is_foreign = job->history.origin != 0 && job->backup_ns < job->history.begun_ns;
	}
	if (!is_foreign)
		return QR_OK;
	return store_problem_set(
		&job->problem, QR_FOREIGN,
		"%.100s is of another cluster, or from before this one was restored: "
		"name a later backup of this cluster, or none",
		job->backup);
}

static enum qr_error write_item(struct job *job, struct store_backup_item *item, uint8_t *bytes)
{
	if (item->kind == STORE_BACKUP_GROUP)
		return tool_restored_group(&job->restored, &item->group);
	if (item->kind == STORE_BACKUP_SNAPSHOT)
		return tool_restored_snapshot(&job->restored, &item->snapshot, bytes);
	return item->kind == STORE_BACKUP_ENTRY
		       ? tool_restored_entry(&job->restored, &item->entry, bytes)
		       : QR_OK;
}

/** Check the whole backup, and write its control log if there is a folder for it. */
static enum qr_error read_backup(struct job *job)
{
	struct store_backup_item item;
	struct tool_input input;
	bool has_history = false;
	bool is_control = false;
	uint8_t *bytes;
	enum qr_error error =
		tool_input_open(&input, job->backup, &job->options->keys, &job->problem);

	if (error != QR_OK)
		return error;
	while (error == QR_OK &&
	       (error = tool_input_next(&input, &item, &bytes, &job->problem)) == QR_OK) {
		error = check_source(job, &item, &has_history);
		if (item.kind == STORE_BACKUP_GROUP)
			is_control = item.group.group == CONTROL_GROUP;
		if (is_control && item.kind == STORE_BACKUP_END)
			job->end = item.end;
		if (error == QR_OK && is_control && job->aside.fd >= 0 &&
		    (error = write_item(job, &item, bytes)) != QR_OK)
			job->problem = job->restored.problem;
	}
	tool_input_close(&input);
	if (error == QR_NOT_FOUND && job->end.last.index == 0) {
		return store_problem_set(
			&job->problem, QR_CONFIG,
			"%.120s has no control log: name the backup of a node that "
			"held it, or none",
			job->backup);
	}
	return error == QR_NOT_FOUND ? QR_OK : error;
}

static enum qr_error write_log(struct job *job)
{
	const struct tool_options *options = job->options;
	struct tool_control_decree decree = {options->members, .mode = job->mode};
	const struct store_backup_group empty = {
		.cluster = job->node.identity.cluster,
		.group = CONTROL_GROUP,
		.geometry = {.segment_blocks = qr_blocks_for(options->segment_bytes),
			     .stride_blocks = qr_blocks_for(options->stride_bytes)}};
	enum qr_error error = QR_OK;

	tool_restored_init(&job->restored, &job->aside, options->node, empty.cluster);
	job->restored.first_voided = UINT64_MAX;
	if (job->backup != NULL) {
		error = tool_choice_make(&job->backup, 1, &options->keys, &job->choice,
					 &job->problem);
		if (error == QR_OK)
			error = read_backup(job);
		if (error != QR_OK)
			return error;
		decree.session = tool_choice_find(&job->choice, CONTROL_GROUP)->session;
	} else {
		error = tool_restored_group(&job->restored, &empty);
	}
	/* The file may name other founders by now, so the replica claims none. */
	job->restored.group.configuration = (struct qr_configuration){0};
	/* If the nodes disagree about the mode, the log with the stricter one wins. */
	job->restored.group.term += TERM_GAP + job->mode;
	if (error == QR_OK)
		error = tool_decree_write_control(&decree, &job->restored, &job->end);
	if (error == QR_OK)
		error = tool_restored_pause(&job->restored);
	if (error == QR_OK)
		error = tool_restored_end(&job->restored, &job->end);
	job->problem = job->restored.problem;
	return error;
}

/* ---- the node's directory ---- */

/** The new voters host the log, whatever has moved it away from them since the founding. */
static enum qr_error give_to_voters(struct job *job)
{
	struct store_roster_log *row = store_roster_log_of(&job->roster, CONTROL_GROUP);

	if (row == NULL)
		return QR_OK;
	row->hosts |= job->options->members;
	if (qr_nodes_has(job->options->members, job->options->node))
		row->waits = row->left = false;
	return store_roster_save(&job->node, &job->roster, &job->problem);
}

/** The archive has the lost log's entries, so the daemons must begin a new timeline. */
static enum qr_error write_mark(struct job *job)
{
	int fd = openat(job->node.fd, "restored",
			O_WRONLY | O_CREAT | O_TRUNC | O_SYNC | O_NOFOLLOW | O_CLOEXEC, 0640);
	bool is_written = fd >= 0 && dprintf(fd, "%016" PRIx64 "\n", job->restored.chain | 1) > 0;

	if (fd >= 0)
		(void)close(fd);
	return is_written ? QR_OK : fail(job, "the file 'restored'");
}

static enum qr_error prepare_node(struct job *job)
{
	enum qr_error error = write_log(job);

	/* The decree is a record of this release, so the cluster cannot go back. */
	if (error == QR_OK)
		error = store_level_save(&job->node, WIRE_LEVEL_NEWEST, &job->problem);
	if (error == QR_OK)
		error = give_to_voters(job);
	return error == QR_OK ? write_mark(job) : error;
}

/** A replica without hard state has no vote until the leader has filled it. */
static enum qr_error write_lost_replica(struct job *job)
{
	job->aside.lost_data = true;
	return store_directory_group(&job->aside, CONTROL_GROUP, &(struct store_extent){0},
				     &job->problem);
}

static enum qr_error exchange_logs(struct job *job)
{
	char name[STORE_NAME_BYTES];

	QR_ASSERT(job->node.identity.journals == 0); /* A replay would write into the new log. */
	store_group_name(name, CONTROL_GROUP);
	if (!store_owner_give(job->node.fd, "."))
		return fail(job, job->options->operands[0]);
	if (renameat2(job->aside.fd, name, job->node.fd, name, RENAME_EXCHANGE) != 0 &&
	    (errno != ENOENT || renameat(job->aside.fd, name, job->node.fd, name) != 0))
		return fail(job, name);
	return fsync(job->node.fd) == 0 && fsync(job->aside.fd) == 0 ? QR_OK : fail(job, name);
}

static enum qr_error replace(struct job *job)
{
	const struct tool_options *options = job->options;
	enum qr_error error =
		store_directory_open(options->operands[0], wire_cluster_id(options->cluster),
				     options->node, false, &job->node, &job->problem);

	if (error != QR_OK)
		return error;
	if (job->node.has_damaged_journal)
		tool_complain("%s", job->problem.text);
	job->aside.fd = open(options->output, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	error = job->aside.fd >= 0 ? read_node(job) : fail(job, options->output);
	if (error == QR_OK)
		error = options->members != 0 ? prepare_node(job) : write_lost_replica(job);
	if (error == QR_OK)
		error = exchange_logs(job);
	if (error == QR_OK && options->members != 0) {
		(void)printf("The control log has the fingerprint %08x, which must be the same on "
			     "all nodes.\n",
			     (uint32_t)job->restored.chain);
	}
	store_directory_close(&job->aside);
	store_directory_close(&job->node);
	return error;
}

/* ---- for the operator ---- */

static void print_losses(const struct job *job, qr_offset own_end)
{
	if (own_end > job->end.last.offset) {
		(void)printf("This node STILL HAS A CONTROL LOG, with %" PRIu64
			     " more records than "
			     "the new one. If only its majority is lost, --survivors keeps them.\n",
			     own_end - job->end.last.offset);
	}
	(void)printf("This recovery keeps all logs and their settings, and loses:\n");
	if (job->backup != NULL) {
		/* A node that was stopped or behind may lack changes from before its backup. */
		bool is_current = job->end.nodes == 0 && !tool_backup_is_short(&job->end);

		(void)printf(
			"  the changes to users, roles and clients after the backup%s %s: deleted "
			"ones return\n"
			"  the later changes to issuers, quotas, Kafka's properties, drains, the "
			"autopilot and the archive\n",
			is_current ? ", which began at" : "'s newest entry, from",
			tool_time_text(is_current ? job->backup_ns : job->end.time_ns).text);
	} else {
		(void)printf(
			"  all users, roles and clients\n"
			"  all issuers, quotas, Kafka's properties and drains, and the settings "
			"of the autopilot and the archive\n");
	}
	(void)printf("  all running operations, logins and tokens\n");
	if (job->roster.timeline != 0) {
		(void)printf(
			"If the archive is off afterwards, offloaded records cannot be read until "
			"you repeat 'quorate archive enable'.\n");
	}
	(void)printf("Afterwards the cluster cannot go back to an earlier release.\n");
}

static enum qr_error check(struct job *job)
{
	static struct tool_directory directory;
	enum qr_error error =
		tool_directory_open(job->options->operands[0], false, &directory, &job->problem);

	if (error != QR_OK)
		return error;
	job->node = directory.directory;
	error = read_node(job);
	if (error == QR_OK)
		error = check_voters(job);
	if (error == QR_OK && job->backup != NULL)
		error = read_backup(job);
	if (error == QR_OK)
		print_losses(job, measure_replica(&directory));
	tool_directory_close(&directory);
	return error;
}

int tool_restore_control(const struct tool_options *options)
{
	static struct job job;

	if (options->node == 0 || options->cluster == NULL ||
	    options->check == (options->output != NULL) || options->stride_bytes == 0 ||
	    options->segment_bytes < options->stride_bytes) {
		tool_complain(
			"only 'quorate recover --control-log' of this release runs this command");
		return TOOL_USAGE;
	}
	job.options = options;
	job.backup = options->operands[1];
	job.aside.fd = job.aside.lock_fd = -1;
	if ((options->check ? check(&job) : replace(&job)) != QR_OK)
		return TOOL_FAIL("%s", job.problem.text);
	return TOOL_OK;
}
