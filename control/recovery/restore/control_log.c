/*
 * quorate-log restore-control: the work of `quorate recover --control-log` in a stopped node's
 * directory. It replaces the control log by that of backups, as any restore of one group would
 * write it, or by an empty one. A decree follows that is the same on all nodes. No other log
 * changes.
 *
 * The new log is written into the folder for the old files, and one rename exchanges the two. So a
 * crash leaves the old control log or the new one, and the command can be repeated.
 */
#include "control/recovery/archive/catalog.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/restore/internal.h"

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
#include <limits.h>
#include <stdio.h>

#define CONTROL_GROUP 0

struct job {
	const struct tool_options *options; /* the operands are the directory and the backups */
	struct tool_options backups;	    /* those of the restore */
	struct store_directory node;
	struct store_directory aside;
	struct qr_history history;
	struct store_roster roster;
	struct store_policy policy;
	struct restore restore;
	uint64_t chain; /* of the new log */
	struct store_problem problem;
};

static enum qr_error fail(struct job *job, const char *what)
{
	return store_problem_set(&job->problem, QR_IO, "%s: %s", what, strerrordesc_np(errno));
}

/* ---- what the node knows ---- */

/** A node that awaits its mode requires credentials if it has a key, and so must the new log. */
static enum qr_error read_mode(struct job *job)
{
	enum seal_mode *mode = &job->restore.decree.mode;
	enum qr_error error = store_policy_read(job->node.fd, &job->policy, &job->problem);

	job->policy.text[strcspn(job->policy.text, " ")] = '\0';
	if (error == QR_OK &&
	    (job->policy.serial != 0
		     ? !seal_mode_read(job->policy.text, mode)
		     : job->options->has_key && store_policy_is_awaited(job->node.fd))) {
		*mode = SEAL_MODE_REQUIRED;
		if (job->options->check) {
			(void)printf("This node does not know the security mode, so the cluster "
				     "will require credentials.\n");
		}
	}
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
static bool is_foreign(const struct job *job, const struct tool_origin *source)
{
	if (!source->has_history)
		return job->history.origin != 0 && source->begun_ns < job->history.begun_ns;
	return source->history.origin != job->history.origin ||
	       (!qr_history_is_open(&source->history) &&
		!qr_history_fits(&source->history, &job->history));
}

/** Decide on the backups' control log, and write it if the restore has a directory. */
static enum qr_error read_backups(struct job *job)
{
	struct restore *restore = &job->restore;
	const char *const *paths = job->backups.operands;
	enum qr_error error = tool_choice_make(paths, restore->backup_count, &job->backups.keys,
					       &restore->choice, &job->problem);

	for (uint32_t b = 0; error == QR_OK && b < restore->backup_count; b++) {
		if (restore->choice.cluster != job->node.identity.cluster ||
		    is_foreign(job, &restore->choice.origins[b])) {
			error = store_problem_set(&job->problem, QR_FOREIGN,
						  "%.100s is of another cluster, or from before "
						  "this one was restored: "
						  "name a later backup of this cluster, or none",
						  paths[b]);
		}
	}
	if (error == QR_OK && tool_choice_find(&restore->choice, CONTROL_GROUP) == NULL) {
		error = store_problem_set(&job->problem, QR_CONFIG,
					  "%.120s has no control log: name the backup of a node "
					  "that held it, or none",
					  paths[0]);
	}
	if (error == QR_OK &&
	    (error = tool_restore_logs(restore, tool_temporary_folder())) != QR_OK)
		job->problem = restore->problem;
	job->chain = restore->copies[0].restored.chain;
	return error;
}

static enum qr_error write_empty_log(struct job *job)
{
	const struct tool_options *options = job->options;
	const struct store_backup_group empty = {
		.cluster = job->node.identity.cluster,
		.group = CONTROL_GROUP,
		.geometry = {.segment_blocks = qr_blocks_for(options->segment_bytes),
			     .stride_blocks = qr_blocks_for(options->stride_bytes)}};
	struct store_backup_end end = {0};
	struct tool_restored restored;
	enum qr_error error;

	tool_restored_init(&restored, job->restore.directory, options->node, empty.cluster);
	error = tool_restored_group(&restored, &empty);
	if (error == QR_OK)
		error = tool_decree_write(&job->restore.decree, &restored, 0, &end.last);
	if (error == QR_OK)
		error = tool_restored_pause(&restored);
	if (error == QR_OK)
		error = tool_restored_end(&restored, &end);
	job->problem = restored.problem;
	job->chain = restored.chain;
	return error;
}

/** A restore needs a directory of its own, from which the log moves to `aside`. */
static enum qr_error write_log(struct job *job)
{
	static struct store_directory directory;
	char name[STORE_NAME_BYTES];
	char path[PATH_MAX];
	enum qr_error error;

	(void)snprintf(path, sizeof(path), "%s/new", job->options->output);
	if ((error = tool_unfinished_take(path, &directory, &job->problem)) != QR_OK)
		return error;
	job->restore.directory = &directory;
	if (job->restore.backup_count != 0)
		error = read_backups(job);
	if (error == QR_OK && job->restore.copies[0].end.last.index == 0)
		error = write_empty_log(job);
	store_group_name(name, CONTROL_GROUP);
	if (error == QR_OK && renameat(directory.fd, name, job->aside.fd, name) != 0)
		error = fail(job, path);
	store_directory_discard(&directory);
	store_directory_close(&directory);
	(void)rmdir(path);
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
	enum qr_error error;

	job->restore.mark = job->chain;
	error = tool_restore_write_mark(&job->restore, job->node.fd);
	job->problem = job->restore.problem;
	return error;
}

static enum qr_error prepare_node(struct job *job)
{
	static struct tool_directory directory;
	struct tool_replica old;
	enum qr_error error;

	directory.path = job->options->operands[0];
	directory.directory = job->node;
	if (tool_replica_look(&directory, CONTROL_GROUP, &old, &job->problem) == QR_OK) {
		job->restore.decree.term = old.slot.state.term;
		tool_replica_close(&old);
	}
	error = write_log(job);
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

/** New tickets count from the time of `cluster.restore`. An awaited mode stays awaited. */
static enum qr_error void_tickets(struct job *job)
{
	if (job->policy.serial == 0 &&
	    (!job->options->has_key || store_policy_is_awaited(job->node.fd)))
		return QR_OK;
	(void)snprintf(job->policy.text, sizeof(job->policy.text), "%s %" PRIu64,
		       seal_mode_name(job->restore.decree.mode), tool_wall_ns() / QR_MS);
	return store_policy_save(&job->node, &job->policy, &job->problem);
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
		error = void_tickets(job);
	if (error == QR_OK)
		error = exchange_logs(job);
	if (error == QR_OK && options->members != 0) {
		(void)printf("The control log has the fingerprint %08x, which must be the same on "
			     "all nodes.\n",
			     (uint32_t)job->chain);
	}
	store_directory_close(&job->aside);
	store_directory_close(&job->node);
	return error;
}

/* ---- for the operator ---- */

static void print_losses(const struct job *job, qr_offset own_end)
{
	const struct restore *restore = &job->restore;
	const struct copy *copy = &restore->copies[0];

	if (own_end > copy->end.last.offset) {
		(void)printf("This node STILL HAS A CONTROL LOG, with %" PRIu64
			     " more records than "
			     "the new one. If only its majority is lost, --survivors keeps them.\n",
			     own_end - copy->end.last.offset);
	}
	(void)printf("This recovery keeps all logs and their settings, and loses:\n");
	if (restore->backup_count != 0) {
		/* A node that was stopped or behind may lack changes from before its backup. */
		bool is_current = copy->end.nodes == 0 && copy->doubt == DOUBT_NONE;

		(void)printf(
			"  the changes to users, roles and clients after the backup%s %s: deleted "
			"ones return\n"
			"  the later changes to issuers, quotas, Kafka's properties, drains, the "
			"autopilot and the archive\n",
			is_current ? ", which began at" : "'s newest entry, from",
			tool_time_text(is_current ? restore->begun_ns[copy->backup]
						  : copy->end.time_ns)
				.text);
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
	if (error == QR_OK && job->restore.backup_count != 0)
		error = read_backups(job);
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
	/* Without `members`, the restore drops a tail that no quorum of backups proves. */
	job.backups = (struct tool_options){.group_given = true,
					    .group = CONTROL_GROUP,
					    .node = options->node,
					    .check = options->check,
					    .incomplete = options->incomplete,
					    .keys = options->keys};
	job.restore.options = &job.backups;
	job.restore.backup_count = job.backups.operand_count = options->operand_count - 1;
	memcpy(job.backups.operands, options->operands + 1,
	       job.restore.backup_count * sizeof(options->operands[0]));
	job.restore.decree = (struct tool_decree){options->members, &job.restore.choice,
						  .control = &job.backups};
	job.aside.fd = job.aside.lock_fd = -1;
	if ((options->check ? check(&job) : replace(&job)) != QR_OK)
		return TOOL_FAIL("%s", job.problem.text);
	return TOOL_OK;
}
