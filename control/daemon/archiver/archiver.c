/*
 * Owns the archiver's thread, and the file `archiver` with the id of the node's data directory.
 * control/daemon/state/archive.c explains that id. A crash loses only the running round.
 */
#include "control/daemon/archiver/archiver.h"

#include "control/daemon/archiver/past.h"
#include "control/daemon/archiver/server.h"
#include "control/daemon/archiver/survey.h"
#include "control/daemon/archiver/tool.h"
#include "control/daemon/gate/gate.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/membership/marks.h"
#include "control/shared/token/secret.h"

#include "consensus/base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define POLL_NS (QR_SECOND / 2)
#define PATIENCE_NS (2 * QR_SECOND)
#define MARGIN_NS (QR_SECOND / 10)   /* the nodes' readings of their agreed time differ slightly */
#define CATCH_UP_NS (QR_SECOND / 10) /* for a replica to reach a commit index */
#define REWORD_NS (60 * QR_SECOND)   /* between reports of a problem whose text changes */
#define UNREADABLE_NS (120 * QR_SECOND) /* so long a failed read shows in the status */
#define HANG_NS (1800 * QR_SECOND)
#define POINT_GRACE_NS (15 * QR_SECOND)
#define ADMISSION_NS (10 * QR_SECOND) /* to wait while every admitted node is away */
#define EXTRA_ROUNDS_MAX 20	      /* in an interval, for logs that are being deleted */

struct ctl_archiver {
	struct ctl_daemon *daemon;
	const char *data; /* the node's directory */
	char *id_path;
	char *restored_path;
	struct ctl_state_archive archive; /* a copy; all zeros while the archive is off */
	struct ctl_cluster *previous;	  /* for ctl_survey_list */
	json_t *read_back;		  /* the last round's unfinished proofs, for the next one */
	qr_ns due_ns;
	uint32_t extra_rounds;
	struct ctl_archive_server server;
	qr_ns reported_ns;
	qr_ns stranded_ns;   /* since when no node could admit this one; 0: one can */
	uint64_t listed_ns;  /* of the newest point, */
	qr_ns point_seen_ns; /* and when that last changed, or a round failed */
	struct ctl_thread thread;
	struct ctl_archive_progress progress;	    /* written under the thread's lock */
	char unreadable[CTL_ARCHIVE_PROBLEM_BYTES]; /* likewise */
	qr_group unreadable_group;		    /* likewise; 0: none */
	_Atomic qr_ns unreadable_until_ns;
};

/* ---- ids ---- */

struct ctl_text ctl_archive_draw_id(void)
{
	unsigned long long number;
	struct ctl_text id;

	ctl_secret_fill(&number, sizeof(number));
	(void)snprintf(id.text, sizeof(id.text), "%016llx", number != 0 ? number : 1);
	return id;
}

static bool read_id(const char *path, struct ctl_text *id)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	*id = (struct ctl_text){""};
	if (fd < 0)
		return false;
	(void)!read(fd, id->text, CTL_ARCHIVE_ID_BYTES - 1);
	(void)close(fd);
	return ctl_archive_is_id(id->text);
}

static bool create_id(const char *path, struct ctl_text *id)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_SYNC | O_CLOEXEC, 0644);
	bool is_written;

	*id = ctl_archive_draw_id();
	is_written = fd >= 0 && dprintf(fd, "%s\n", id->text) > 0;
	if (!is_written) {
		ctl_complain("cannot archive: %s cannot be written: %s", path,
			     strerrordesc_np(errno));
	}
	if (fd >= 0)
		(void)close(fd);
	return is_written;
}

static bool is_restored(const struct ctl_archiver *archiver)
{
	return access(archiver->restored_path, F_OK) == 0;
}

/* ---- the control state ---- */

/** Refresh the copy; new settings make a round due. Returns false if the archive is off. */
static bool load(struct ctl_archiver *archiver)
{
	const struct ctl_state_archive *archive =
		ctl_state_archive(ctl_ledger_lock(archiver->daemon->ledger));

	if (archive != NULL) {
		if (archive->changed != archiver->archive.changed) {
			archiver->due_ns = 0;
			archiver->unreadable_until_ns = 0;
		}
		archiver->archive = *archive;
	} else if (archiver->archive.timeline[0] != '\0') {
		memset(&archiver->archive, 0, sizeof(archiver->archive));
		archiver->daemon->lacks_points = false;
	}
	ctl_ledger_unlock(archiver->daemon->ledger);
	if (archive == NULL || is_restored(archiver))
		ctl_archive_server_stop(&archiver->server);
	return archive != NULL;
}

static const struct ctl_archive_node *own_row(const struct ctl_archiver *archiver)
{
	return &archiver->archive.nodes[archiver->daemon->node];
}

static bool submit(const struct ctl_archiver *archiver, const char *type, json_t *args)
{
	char *refusal;
	bool is_accepted =
		ctl_daemon_submit(archiver->daemon, type, args, PATIENCE_NS, &refusal) == QR_OK &&
		refusal == NULL;

	free(refusal);
	return is_accepted;
}

/** `problem` is empty after a good round, and NULL before the first one. */
static void report(struct ctl_archiver *archiver, const char *problem)
{
	const char *timeline = archiver->archive.timeline;
	struct ctl_text id;

	/* Read the id anew: the directory may have been replaced while this daemon ran. */
	if (is_restored(archiver) || !read_id(archiver->id_path, &id))
		return;
	archiver->reported_ns = ctl_clock_now();
	(void)submit(archiver, "archive.report",
		     json_pack("{s:i, s:s, s:s, s:s*, s:I}", "node", archiver->daemon->node,
			       "timeline", timeline, "directory", id.text, "problem", problem,
			       "newest_ms",
			       (json_int_t)ctl_archiver_progress(archiver, timeline).newest_ms));
}

static void admit_others(struct ctl_archiver *archiver)
{
	const struct ctl_archive_node *own = own_row(archiver);
	bool is_awaited = false;

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		is_awaited |= archiver->archive.nodes[node].node != 0 &&
			      !archiver->archive.nodes[node].is_admitted;
	}
	if (is_awaited && own->is_admitted && ctl_clock_now() - archiver->reported_ns >= POLL_NS)
		report(archiver, own->has_result ? own->problem : NULL);
}

/** Begin a new timeline, unless another daemon has done so for the same cause. */
static bool restart_timeline(const struct ctl_archiver *archiver, const char *cause_id)
{
	return strcmp(archiver->archive.restored, cause_id) == 0 ||
	       submit(archiver, "archive.restart",
		      json_pack("{s:s, s:s}", "restored", cause_id, "timeline",
				ctl_archive_draw_id().text));
}

/** Only an admitted node admits others, so abandon a timeline whose admitted nodes are all gone. */
static void abandon_if_stranded(struct ctl_archiver *archiver, const struct ctl_cluster *cluster)
{
	bool is_stranded = own_row(archiver)->node != 0 && !own_row(archiver)->is_admitted;

	for (uint32_t m = 0; m < cluster->member_count; m++) {
		const struct ctl_member *member = &cluster->members[m];

		is_stranded &= ctl_cluster_present(member) == 0 ||
			       !archiver->archive.nodes[member->endpoint.node].is_admitted;
	}
	if (archiver->stranded_ns == 0)
		archiver->stranded_ns = ctl_clock_now();
	if (!is_stranded || (ctl_clock_now() - archiver->stranded_ns >= ADMISSION_NS &&
			     restart_timeline(archiver, archiver->archive.timeline)))
		archiver->stranded_ns = 0;
}

/**
 * True if the node may write to the current timeline. Otherwise take the next step towards that.
 */
static bool join_timeline(struct ctl_archiver *archiver, bool was_restored)
{
	const struct ctl_state_archive *archive = &archiver->archive;
	bool is_on = load(archiver);
	struct ctl_text id;

	if (is_on && strcmp(archive->cluster, archiver->daemon->config->cluster) != 0) {
		ctl_complain("the archive belongs to cluster '%s', so it is disabled in this copy",
			     archive->cluster);
		(void)submit(archiver, "archive.disable",
			     json_pack("{s:s}", "timeline", archive->timeline));
		return false;
	}
	if (was_restored) {
		if (!read_id(archiver->restored_path, &id)) /* it marks a restore all the same */
			id = (struct ctl_text){"ffffffffffffffff"};
		if ((!is_on || restart_timeline(archiver, id.text)) &&
		    unlink(archiver->restored_path) != 0) {
			ctl_complain("cannot remove %s: %s", archiver->restored_path,
				     strerrordesc_np(errno));
		}
		return false;
	}
	if (!is_on || is_restored(archiver) ||
	    !(read_id(archiver->id_path, &id) || create_id(archiver->id_path, &id)))
		return false;
	if (strcmp(own_row(archiver)->directory, id.text) == 0)
		return own_row(archiver)->is_admitted;
	report(archiver, NULL);
	return false;
}

/* ---- a round ---- */

static bool is_round_wanted(void *context)
{
	struct ctl_archiver *archiver = context;

	if (archiver->thread.is_stopping || !load(archiver) ||
	    strcmp(archiver->archive.timeline, archiver->progress.timeline) != 0)
		return false;
	admit_others(archiver);
	return true;
}

/** Tell the round which partitions offload nothing, so that it need not read their volumes back. */
static void add_locality(const struct ctl_daemon *daemon, const struct ctl_cluster *list,
			 json_t *rows)
{
	bool is_newest = !ctl_ledger_awaits_read_back(daemon->ledger);
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);

	for (uint32_t p = 0; p < list->partition_count; p++) {
		const char *name = list->partitions[p].name;
		const struct ctl_state_log *log = ctl_state_find_log(state, name);
		const struct dp_log_config *section = dp_config_log(daemon->config, name);
		struct qr_log_settings settings = {0};

		if (section != NULL)
			settings = section->settings;
		if (log != NULL)
			settings = qr_settings_resolve(log->settings, &settings);
		ctl_json_append(json_array_get(rows, p),
				json_boolean(is_newest && (log != NULL || section != NULL) &&
					     !qr_settings_offload(&settings)));
	}
	ctl_ledger_unlock(daemon->ledger);
}

/* Under load a replica always trails the commit index of the same picture, so look again. */
static json_t *list_partitions(struct ctl_archiver *archiver, const struct ctl_picture *picture)
{
	struct ctl_daemon *daemon = archiver->daemon;
	struct ctl_cluster *list = ctl_survey_list(
		picture->cluster, ctl_ledger_lock(daemon->ledger), &archiver->previous);
	const struct ctl_picture *later = NULL;
	json_t *rows;

	ctl_ledger_unlock(daemon->ledger);
	if (ctl_survey_lags(picture->cluster, daemon->node) &&
	    ctl_thread_sleep(&archiver->thread, CATCH_UP_NS))
		later = ctl_watch_next(daemon->watch, PATIENCE_NS);
	rows = ctl_survey_rows(list, picture->cluster, (later != NULL ? later : picture)->cluster,
			       daemon->node);
	if (later != NULL)
		ctl_watch_release(daemon->watch, later);
	add_locality(daemon, list, rows);
	ctl_cluster_destroy(list);
	return rows;
}

/** Serving needs no quorum: a timeline that has admitted this data directory has its history. */
static void serve(struct ctl_archiver *archiver)
{
	json_t *order = ctl_archive_order(archiver->daemon, &archiver->archive);
	struct ctl_text id;

	if (order != NULL && own_row(archiver)->is_admitted && read_id(archiver->id_path, &id) &&
	    strcmp(own_row(archiver)->directory, id.text) == 0)
		ctl_archive_server_run(&archiver->server, order);
	json_decref(order);
}

static json_t *run_tool(struct ctl_archiver *archiver, const struct ctl_picture *picture,
			uint64_t time_ns)
{
	const struct ctl_state_archive *archive = &archiver->archive;
	struct ctl_archive_job job = {.verb = "round",
				      .input = ctl_archive_order(archiver->daemon, archive),
				      .timeout_ns = HANG_NS + archive->interval_ms * QR_MS,
				      .is_wanted = is_round_wanted,
				      .context = archiver};

	if (job.input == NULL) {
		return json_pack("{s:o}", "problem",
				 json_sprintf("the archive key is sealed under the cluster's key "
					      "%08x, which this machine lacks: "
					      "copy the cluster's key file here, or repeat "
					      "'quorate archive enable' with --archive-key",
					      ctl_gate_sealed_key(archive->key)));
	}
	serve(archiver);
	(void)json_object_update_new(job.input,
				     json_pack("{s:o, s:I, s:I, s:I, s:b, s:o}", "directory",
					       ctl_json_string(archiver->data), "time_ns",
					       (json_int_t)time_ns, "interval_ms",
					       (json_int_t)archive->interval_ms, "window_ms",
					       (json_int_t)archive->window_ms, "is_controller",
					       ctl_daemon_is_controller(archiver->daemon, picture),
					       "partitions", list_partitions(archiver, picture)));
	(void)json_object_set(job.input, "read_back", archiver->read_back);
	return ctl_archive_run(archiver->daemon->config, &job);
}

static void publish(struct ctl_archiver *archiver, const json_t *answer)
{
	struct ctl_archive_progress next =
		ctl_archiver_progress(archiver, archiver->archive.timeline);

	memcpy(next.timeline, archiver->archive.timeline, sizeof(next.timeline));
	next.requests += ctl_json_number(answer, "requests");
	next.uploaded_bytes += ctl_json_number(answer, "uploaded_bytes");
	next.is_current = json_object_get(answer, "newest_ns") != NULL;
	if (next.is_current) {
		next.slowest = (qr_group)ctl_json_number(answer, "slowest");
		next.silent = strtoull(ctl_json_word(answer, "silent"), NULL, 16);
		qr_text_copy(next.damage, sizeof(next.damage), ctl_json_word(answer, "damage"));
		qr_text_copy(next.gap, sizeof(next.gap), ctl_json_word(answer, "gap"));
	}
	if (ctl_json_number(answer, "newest_ns") != 0) {
		next.oldest_ms = (ctl_json_number(answer, "oldest_ns") + QR_MS - 1) / QR_MS;
		next.newest_ms = ctl_json_number(answer, "newest_ns") / QR_MS;
	}
	(void)pthread_mutex_lock(&archiver->thread.lock);
	archiver->progress = next;
	(void)pthread_mutex_unlock(&archiver->thread.lock);
}

/* Only a change enters the control log. */
static void take_answer(struct ctl_archiver *archiver, const json_t *answer, qr_ns started_ns)
{
	const struct ctl_archive_node *own = own_row(archiver);
	char problem[CTL_ARCHIVE_PROBLEM_BYTES];
	bool has_failed;

	publish(archiver, answer);
	qr_text_copy(problem, sizeof(problem), ctl_json_word(answer, "problem"));
	has_failed = problem[0] != '\0';
	if (has_failed)
		ctl_complain("cannot archive: %s", problem);
	if (has_failed || archiver->listed_ns != ctl_json_number(answer, "listed_ns"))
		archiver->point_seen_ns = ctl_clock_now();
	archiver->listed_ns = ctl_json_number(answer, "listed_ns");
	archiver->daemon->lacks_points =
		started_ns >
		archiver->point_seen_ns + archiver->archive.interval_ms * QR_MS + POINT_GRACE_NS;
	if (!own->has_result || has_failed != (own->problem[0] != '\0') ||
	    (strcmp(problem, own->problem) != 0 &&
	     ctl_clock_now() - archiver->reported_ns >= REWORD_NS))
		report(archiver, problem);
}

/*
 * The picture's time was read by `taken_ns`, so subtracting the whole survey errs on the early
 * side.
 */
static void run_round(struct ctl_archiver *archiver, const struct ctl_picture *picture,
		      qr_ns started_ns)
{
	qr_ns taken_ns = ctl_clock_now();
	uint64_t agreed_ns = ctl_survey_time(picture->cluster);
	qr_ns interval_ns = archiver->archive.interval_ms * QR_MS;
	qr_ns phase_ns = ctl_daemon_is_controller(archiver->daemon, picture) ? interval_ns / 3 : 0;
	qr_ns slack_ns = interval_ns / 10; /* so a round that began early does not run twice */
	json_t *answer;

	if (strcmp(archiver->archive.timeline, archiver->progress.timeline) != 0) {
		publish(archiver, NULL);
		archiver->point_seen_ns = taken_ns;
		ctl_cluster_destroy(archiver->previous);
		archiver->previous = NULL;
		json_decref(archiver->read_back);
		archiver->read_back = NULL;
	}
	archiver->due_ns =
		taken_ns + slack_ns + interval_ns - (agreed_ns + slack_ns - phase_ns) % interval_ns;
	answer = run_tool(archiver, picture, agreed_ns - (taken_ns - started_ns) - MARGIN_NS);
	if (is_round_wanted(archiver)) {
		ctl_marks_deliver(picture->cluster, strtoull(archiver->archive.timeline, NULL, 16),
				  json_object_get(answer, "marks"));
		take_answer(archiver, answer, started_ns);
	}
	json_decref(archiver->read_back);
	archiver->read_back = json_incref(json_object_get(answer, "read_back"));
	if (json_is_true(json_object_get(answer, "is_behind")) &&
	    json_object_get(answer, "problem") == NULL)
		archiver->due_ns = 0;
	json_decref(answer);
}

/*
 * Run a round if possible, and return the least pause before the next try. The order matters: the
 * state has every partition that existed at the start, and the picture has all of the state's.
 */
static qr_ns try_round(struct ctl_archiver *archiver)
{
	struct ctl_daemon *daemon = archiver->daemon;
	qr_ns started_ns = ctl_clock_now();
	bool was_restored = is_restored(archiver);
	bool is_current = ctl_ledger_catch_up(daemon->ledger, PATIENCE_NS) == QR_OK &&
			  ctl_ledger_later(daemon->ledger) == 0 &&
			  !ctl_ledger_awaits_read_back(daemon->ledger);
	const struct ctl_picture *picture;
	qr_ns pause_ns;

	picture = is_current ? ctl_watch_next(daemon->watch, PATIENCE_NS) : NULL;
	if (picture == NULL)
		return POLL_NS;
	pause_ns = POLL_NS / 2 + ctl_watch_pause(picture);
	/* Every running node hosts the control log, at least on standby. */
	if (ctl_cluster_replica(picture->cluster, 0, daemon->node) != NULL &&
	    ctl_survey_time(picture->cluster) != 0 && join_timeline(archiver, was_restored)) {
		run_round(archiver, picture, started_ns);
		pause_ns = 0;
	}
	abandon_if_stranded(archiver, picture->cluster);
	ctl_watch_release(daemon->watch, picture);
	return pause_ns;
}

/* ---- the thread ---- */

static bool is_due(struct ctl_archiver *archiver, qr_ns now_ns)
{
	const struct ctl_picture *picture = ctl_watch_peek(archiver->daemon->watch);
	bool is_awaited =
		ctl_survey_has_closed(picture->cluster) && own_row(archiver)->problem[0] == '\0';

	ctl_watch_release(archiver->daemon->watch, picture);
	if (now_ns >= archiver->due_ns || !is_awaited)
		archiver->extra_rounds = 0;
	return now_ns >= archiver->due_ns ||
	       (is_awaited && archiver->extra_rounds++ < EXTRA_ROUNDS_MAX &&
		ctl_thread_sleep(&archiver->thread, POLL_NS / 2));
}

static void *run(void *context)
{
	struct ctl_archiver *archiver = context;
	qr_ns pause_ns;

	do {
		bool is_on = load(archiver);
		qr_ns now = ctl_clock_now();

		admit_others(archiver);
		if (!is_restored(archiver) && (!is_on || !is_due(archiver, now))) {
			pause_ns = is_on ? qr_earlier(POLL_NS, archiver->due_ns - now) : POLL_NS;
			continue;
		}
		if (is_on)
			serve(archiver);
		pause_ns = try_round(archiver);
		if (pause_ns != 0) {
			archiver->daemon->lacks_points = false;
			archiver->point_seen_ns = ctl_clock_now();
			archiver->due_ns = 0;
			(void)pthread_mutex_lock(&archiver->thread.lock);
			archiver->progress.is_current = false;
			(void)pthread_mutex_unlock(&archiver->thread.lock);
		}
	} while (ctl_thread_sleep(&archiver->thread, pause_ns));
	ctl_archive_server_stop(&archiver->server);
	return NULL;
}

struct ctl_archive_progress ctl_archiver_progress(struct ctl_archiver *archiver,
						  const char *timeline)
{
	struct ctl_archive_progress progress = {0};

	(void)pthread_mutex_lock(&archiver->thread.lock);
	if (strcmp(archiver->progress.timeline, timeline) == 0)
		progress = archiver->progress;
	(void)pthread_mutex_unlock(&archiver->thread.lock);
	return progress;
}

/** Log why offloaded records cannot be read. The status shows that for a while. */
static void note_unreadable(struct ctl_archiver *archiver, qr_group group, const char *cause)
{
	ctl_complain("cannot read from the archive: %s", cause);
	(void)pthread_mutex_lock(&archiver->thread.lock);
	qr_text_copy(archiver->unreadable, sizeof(archiver->unreadable), cause);
	archiver->unreadable_group = group;
	archiver->unreadable_until_ns = ctl_clock_now() + UNREADABLE_NS;
	(void)pthread_mutex_unlock(&archiver->thread.lock);
}

char *ctl_archiver_unreadable(struct ctl_archiver *archiver, qr_group *ret_group)
{
	char *failure = NULL;

	(void)pthread_mutex_lock(&archiver->thread.lock);
	if (ctl_clock_now() < archiver->unreadable_until_ns)
		failure = ctl_heap_print("%s", archiver->unreadable);
	*ret_group = archiver->unreadable_group;
	(void)pthread_mutex_unlock(&archiver->thread.lock);
	return failure;
}

enum qr_error ctl_archiver_start(struct ctl_daemon *daemon)
{
	struct ctl_archiver *archiver = ctl_heap_take(1, sizeof(*archiver));

	archiver->daemon = daemon;
	archiver->server = (struct ctl_archive_server){daemon, .on_failure = note_unreadable};
	archiver->data = dp_config_node(daemon->config, daemon->node)->data;
	archiver->id_path = ctl_heap_print("%s/archiver", archiver->data);
	archiver->restored_path = ctl_heap_print("%s/restored", archiver->data);
	daemon->archiver = archiver;
	return ctl_thread_launch(&archiver->thread, "archiver", run, archiver);
}

void ctl_archiver_stop(struct ctl_archiver *archiver)
{
	if (archiver == NULL)
		return;
	ctl_thread_stop(&archiver->thread);
	ctl_cluster_destroy(archiver->previous);
	json_decref(archiver->read_back);
	free(archiver->id_path);
	free(archiver->restored_path);
	free(archiver);
}
