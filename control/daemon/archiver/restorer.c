/*
 * Owns the folder `restoring` in the node's data directory. It has a staging directory FIRST-COUNT
 * for each restore, named by the reserved groups. A restore takes these steps:
 *
 *   1. quorate-log writes the log into the staging directory.
 *   2. The symbolic link `result` there takes the fingerprint and a remark.
 *   3. The groups' folders move into the data directory, where the node ignores them for now.
 *   4. The daemon reports the fingerprint (control/daemon/state/log_restore.c).
 *
 * After a crash without `result`, step 1 begins again. With it, only the later steps are repeated,
 * because a report may be on its way. The staging directory stays until the operation has ended,
 * so it always shows which folders may need to be removed.
 */
#include "control/daemon/archiver/restorer.h"

#include "consensus/base/assert.h"
#include "consensus/base/text.h"
#include "control/daemon/archiver/past.h"
#include "control/daemon/archiver/tool.h"
#include "control/daemon/state/log_restore.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/labels.h"
#include "control/shared/base/thread.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define PATIENCE_NS (2 * QR_SECOND)
#define PROGRESS_NS (10 * QR_SECOND)
#define ATTEMPTS_MAX 3
#define SPARED_PART 20			     /* A restore leaves this part of the disk free, */
#define SPARED_MAX_BYTES ((uint64_t)1 << 30) /* or this much if that is less. */
#define TEXT_BYTES 400
#define WALK_FDS 4
#define COMPLAINT "quorate-log: "
#define FINGERPRINT "fingerprint "

struct ctl_restorer {
	const struct ctl_daemon *daemon;
	const char *data;
	char *folder;
	struct ctl_thread thread;
	uint64_t failed;   /* the operation whose attempts have failed last, */
	unsigned failures; /* and how often */
};

/** This node's part of one operation. */
struct job {
	struct ctl_restorer *restorer;
	uint64_t id;
	struct ctl_log_restore restore;
	json_t *source; /* the operation's argument */
	char *staging;
	qr_ns progress_ns;
	bool lacks_space;
	char fingerprint[9];
	char remark[TEXT_BYTES];
	char problem[TEXT_BYTES];
};

/* ---- files ---- */

static _Thread_local uint64_t walked_bytes;

static int count_file(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
	(void)path, (void)walk;
	walked_bytes += kind == FTW_F ? (uint64_t)status->st_blocks * 512 : 0;
	return 0;
}

static int remove_file(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
	(void)status, (void)kind, (void)walk;
	(void)remove(path);
	return 0;
}

static void walk_tree(const char *path,
		      int (*visit)(const char *, const struct stat *, int, struct FTW *))
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): safe without FTW_CHDIR */
	(void)nftw(path, visit, WALK_FDS, FTW_DEPTH | FTW_PHYS);
}

static bool sync_folder(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool is_synced = fd >= 0 && fsync(fd) == 0;

	if (fd >= 0)
		(void)close(fd);
	return is_synced;
}

static char *group_path(const char *folder, qr_group group)
{
	return ctl_heap_print("%s/group-%08x", folder, group);
}

/** Keep the cause of a failed system call. Returns false. */
static bool blame(struct job *job, const char *path)
{
	(void)snprintf(job->problem, sizeof(job->problem), "%s: %s", path, strerrordesc_np(errno));
	return false;
}

/* ---- cleaning up ---- */

/** Remove a staging directory whose operation has ended, and the files of an abandoned restore. */
static void clean(const struct ctl_restorer *restorer, const char *name)
{
	char *rest;
	qr_group first = (qr_group)strtoul(name, &rest, 10);
	uint64_t count = *rest == '-' ? strtoul(rest + 1, NULL, 10) : 0;
	const struct ctl_state *state = ctl_ledger_lock(restorer->daemon->ledger);
	bool is_needed = count == 0 || count > CTL_STATE_GROUPS_SMALL ||
			 ctl_state_is_reserved(state, first, first);
	bool is_abandoned = !is_needed;
	uint32_t partition;
	char *path;

	for (uint32_t p = 0; is_abandoned && p < count; p++) {
		is_abandoned = ctl_state_is_deleted(state, first + p);
		/* A deleted number belongs to no log, and never will. */
		QR_ASSERT(!is_abandoned || !ctl_state_find_group(state, first + p, &partition));
	}
	ctl_ledger_unlock(restorer->daemon->ledger);
	if (is_needed)
		return;
	for (uint32_t p = 0; is_abandoned && p < count; p++) {
		path = group_path(restorer->data, first + p);
		walk_tree(path, remove_file);
		free(path);
	}
	path = ctl_heap_print("%s/%s", restorer->folder, name);
	walk_tree(path, remove_file);
	free(path);
}

static void clean_all(const struct ctl_restorer *restorer)
{
	DIR *stream = opendir(restorer->folder);
	const struct dirent *entry;

	if (stream == NULL)
		return;
	while ((entry = readdir(stream)) != NULL) /* NOLINT(concurrency-mt-unsafe): our stream */
		clean(restorer, entry->d_name);
	(void)closedir(stream);
	(void)rmdir(restorer->folder);
}

/* ---- the steps ---- */

static void submit(const struct job *job, const char *type, json_t *args)
{

	ctl_json_set(args, "operation", ctl_json_whole(job->id));
	/* A refusal means that the operation has ended, or an earlier report has arrived. */
	(void)ctl_daemon_submit(job->restorer->daemon, type, args, PATIENCE_NS, NULL);
}

static bool runs(const struct ctl_operation *operation)
{
	return operation != NULL && operation->kind == CTL_OPERATION_RESTORE &&
	       operation->state == CTL_OPERATION_RUNNING && !operation->cancel_wanted;
}

/** Polled during the download. Also reports progress, and protects the other logs' disk space. */
static bool is_wanted(void *context)
{
	struct job *job = context;
	const struct ctl_daemon *daemon = job->restorer->daemon;
	bool is_running = runs(ctl_state_find_operation(ctl_ledger_lock(daemon->ledger), job->id));
	struct statvfs disk;

	ctl_ledger_unlock(daemon->ledger);
	job->lacks_space = statvfs(job->restorer->data, &disk) == 0 &&
			   disk.f_bavail < qr_earlier(disk.f_blocks / SPARED_PART,
						      SPARED_MAX_BYTES / disk.f_frsize);
	if (is_running && ctl_clock_now() >= job->progress_ns + PROGRESS_NS) {
		walked_bytes = 0;
		walk_tree(job->staging, count_file);
		submit(job, "operation.step",
		       json_pack("{s:o}", "text",
				 json_sprintf("nodes; node %u has written %s", daemon->node,
					      ctl_units_bytes((double)walked_bytes).text)));
		job->progress_ns = ctl_clock_now();
	}
	return is_running && !job->lacks_space && !job->restorer->thread.is_stopping;
}

static void take_line(void *context, const char *line)
{
	struct job *job = context;

	if (strncmp(line, COMPLAINT, strlen(COMPLAINT)) == 0) {
		ctl_complain("operation %llu: %s", (unsigned long long)job->id, line);
		qr_text_copy(job->problem, sizeof(job->problem), line + strlen(COMPLAINT));
	} else if (strncmp(line, FINGERPRINT, strlen(FINGERPRINT)) == 0) {
		qr_text_copy(job->fingerprint, sizeof(job->fingerprint),
			     line + strlen(FINGERPRINT));
	} else if (strstr(line, CTL_LABEL_INCOMPLETE) != NULL ||
		   (job->remark[0] == '\0' && (strstr(line, CTL_LABEL_MAY_END_LATER) != NULL ||
					       strstr(line, CTL_LABEL_ENDS_LATER) != NULL))) {
		qr_text_copy(job->remark, sizeof(job->remark), line);
	}
}

/** Step 1. */
static bool download(struct job *job)
{
	const struct ctl_daemon *daemon = job->restorer->daemon;
	json_t *order = ctl_past_order(daemon, ctl_json_word(job->source, "timeline"));
	const struct ctl_archive_job tool = {"fetch-log", order, UINT64_MAX,
					     is_wanted,	  job,	 take_line};
	json_t *answer;
	bool is_done;

	if (order == NULL) {
		qr_text_copy(job->problem, sizeof(job->problem),
			     "the archive is off, or this machine lacks the cluster's key");
		return false;
	}
	(void)json_object_update_missing(order, job->source);
	ctl_json_set(order, "directory", ctl_json_string(job->staging));
	ctl_json_set(order, "node", json_integer(daemon->node));
	ctl_json_set(order, "members", ctl_json_whole(job->restore.nodes >> 1));
	ctl_json_set(order, "group", ctl_json_whole(job->restore.first));
	answer = ctl_archive_run(daemon->config, &tool);
	is_done = json_is_true(json_object_get(answer, "is_done")) && job->fingerprint[0] != '\0';
	if (job->lacks_space || json_object_get(answer, "problem") != NULL) {
		qr_text_copy(job->problem, sizeof(job->problem),
			     job->lacks_space ? "its disk is nearly full"
					      : ctl_json_word(answer, "problem"));
	}
	json_decref(answer);
	return is_done;
}

/** Steps 1 and 2. */
static bool stage(struct job *job, const char *link)
{
	const struct ctl_restorer *restorer = job->restorer;
	char result[2 * TEXT_BYTES];
	struct stat data;

	if (stat(restorer->data, &data) == 0 && data.st_uid != geteuid()) {
		qr_text_copy(job->problem, sizeof(job->problem),
			     "its daemon does not run as the owner of the data directory");
		return false;
	}
	walk_tree(job->staging, remove_file);
	if ((mkdir(restorer->folder, 0700) != 0 && errno != EEXIST) ||
	    mkdir(job->staging, 0700) != 0)
		return blame(job, job->staging);
	if (!download(job)) {
		walk_tree(job->staging, remove_file);
		return false;
	}
	(void)snprintf(result, sizeof(result), "%s %s", job->fingerprint, job->remark);
	return symlink(result, link) == 0 || blame(job, link);
}

/** Step 3. The link must be durable before any folder moves, and the moves before the report. */
static bool move_groups(struct job *job)
{
	const struct ctl_restorer *restorer = job->restorer;
	bool is_moved = (sync_folder(job->staging) && sync_folder(restorer->folder) &&
			 sync_folder(restorer->data)) ||
			blame(job, job->staging);

	for (uint32_t p = 0; is_moved && p < job->restore.count; p++) {
		char *from = group_path(job->staging, job->restore.first + p);
		char *to = group_path(restorer->data, job->restore.first + p);

		is_moved = rename(from, to) == 0 || (errno == ENOENT && access(to, F_OK) == 0) ||
			   blame(job, to);
		free(from);
		free(to);
	}
	return is_moved && (sync_folder(restorer->data) || blame(job, restorer->data));
}

static void run_job(struct job *job)
{
	struct ctl_restorer *restorer = job->restorer;
	char *link = ctl_heap_print("%s/result", job->staging);
	char result[2 * TEXT_BYTES] = "";
	qr_node node = restorer->daemon->node;
	struct stat status;
	char *remark;

	if ((lstat(link, &status) == 0 || stage(job, link)) &&
	    (readlink(link, result, sizeof(result) - 1) > 0 || blame(job, link)) &&
	    move_groups(job)) {
		uint64_t fingerprint = strtoul(result, &remark, 16);

		submit(job, "log.restored",
		       json_pack("{s:i, s:I, s:o}", "node", node, "fingerprint",
				 (json_int_t)fingerprint, "text",
				 ctl_json_string(remark + (*remark == ' '))));
	} else if (is_wanted(job) || job->lacks_space) {
		restorer->failures = restorer->failed == job->id ? restorer->failures + 1 : 1;
		restorer->failed = job->id;
	}
	if (restorer->failed == job->id && restorer->failures >= ATTEMPTS_MAX && job->problem[0]) {
		char *text = ctl_heap_print(
			"node %u cannot restore the log: %s. Any option named here belongs to "
			"'quorate restore --log'",
			node, job->problem);

		submit(job, "operation.end",
		       json_pack("{s:s, s:o}", "result", "failed", "text", ctl_json_string(text)));
		free(text);
	}
	free(link);
}

/** An operator has moved the files. Without them, the node would found an empty log. */
static void look_for_groups(const struct job *job)
{
	qr_node node = job->restorer->daemon->node;
	json_t *text = NULL;

	for (uint32_t p = 0; text == NULL && p < job->restore.count; p++) {
		char *path = group_path(job->restorer->data, job->restore.first + p);

		if (access(path, F_OK) != 0) {
			text = json_sprintf(
				"node %u has no folder group-%08x in its data directory "
				"(%s)",
				node, job->restore.first + p, strerrordesc_np(errno));
		}
		free(path);
	}
	if (text != NULL) {
		submit(job, "operation.end",
		       json_pack("{s:s, s:o}", "result", "failed", "text", text));
	} else {
		submit(job, "log.restored",
		       json_pack("{s:i, s:i}", "node", node, "fingerprint", 0));
	}
}

/* ---- the thread ---- */

/** Find the oldest restore that waits for this node. The caller releases `ret_job->source`. */
static bool find_job(struct ctl_restorer *restorer, struct job *ret_job)
{
	const struct ctl_state *state = ctl_ledger_lock(restorer->daemon->ledger);

	*ret_job = (struct job){restorer, .progress_ns = ctl_clock_now()};
	for (uint32_t i = ctl_state_operation_count(state); i-- != 0 && ret_job->source == NULL;) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		if (!runs(operation))
			continue;
		ret_job->id = operation->id;
		ret_job->restore = ctl_state_log_restore_of(operation);
		if (qr_nodes_has(ret_job->restore.pending, restorer->daemon->node)) {
			ret_job->source =
				json_deep_copy(json_object_get(operation->args, "source"));
		}
	}
	ctl_ledger_unlock(restorer->daemon->ledger);
	return ret_job->source != NULL;
}

/** An outdated state would show ended operations as running, and lack the running ones. */
static bool is_current(struct ctl_ledger *ledger)
{
	return ctl_ledger_catch_up(ledger, PATIENCE_NS) == QR_OK && ctl_ledger_later(ledger) == 0 &&
	       !ctl_ledger_awaits_read_back(ledger);
}

static void *run(void *context)
{
	struct ctl_restorer *restorer = context;
	struct job job;

	while (ctl_thread_sleep(&restorer->thread, QR_SECOND)) {
		bool has_work = find_job(restorer, &job) || access(restorer->folder, F_OK) == 0;

		json_decref(job.source);
		if (!has_work || !is_current(restorer->daemon->ledger))
			continue;
		clean_all(restorer);
		if (!find_job(restorer, &job))
			continue;
		job.staging = ctl_heap_print("%s/%u-%u", restorer->folder, job.restore.first,
					     job.restore.count);
		if (job.restore.is_placed) {
			look_for_groups(&job);
		} else {
			run_job(&job);
		}
		free(job.staging);
		json_decref(job.source);
	}
	return NULL;
}

enum qr_error ctl_restorer_start(const struct ctl_daemon *daemon,
				 struct ctl_restorer **ret_restorer)
{
	struct ctl_restorer *restorer = ctl_heap_take(1, sizeof(*restorer));

	restorer->daemon = daemon;
	restorer->data = dp_config_node(daemon->config, daemon->node)->data;
	restorer->folder = ctl_heap_print("%s/restoring", restorer->data);
	*ret_restorer = restorer;
	return ctl_thread_launch(&restorer->thread, "restorer", run, restorer);
}

void ctl_restorer_stop(struct ctl_restorer *restorer)
{
	if (restorer == NULL)
		return;
	ctl_thread_stop(&restorer->thread);
	free(restorer->folder);
	free(restorer);
}
