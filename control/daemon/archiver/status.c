/* The archive's status, from the control state and this daemon's last round. Owns nothing. */
#include "control/daemon/archiver/archiver.h"

#include "control/daemon/archiver/survey.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/archive_findings.h"
#include "control/shared/cluster/verdict.h"

#include <inttypes.h>
#include <stdlib.h>

#define LATE_INTERVALS 3
#define LATE_GRACE_MS 30000

/** The cost of the advice in a round's message, which has no room for it. */
static const char *cost_of(const char *message)
{
	if (strstr(message, "--new-timeline") == NULL)
		return "";
	return ". A new timeline uploads everything again, and 'quorate log restore' cannot read "
	       "the old one: first restore the logs and records that you need, with --at";
}

/* Rounds only read the disk, and find nothing new on a failed one, so they still succeed. */
static bool has_failed_disk(const struct ctl_cluster *cluster, const struct ctl_member *member)
{
	enum ctl_verdict verdict = ctl_verdict_node(cluster, member);

	return verdict == CTL_VERDICT_DISK_FAILED || verdict == CTL_VERDICT_DISK_STALLS;
}

static const char *state_of(const struct ctl_cluster *cluster, const struct ctl_member *member,
			    const struct ctl_archive_node *row)
{
	if (ctl_cluster_present(member) == 0)
		return "away";
	if (has_failed_disk(cluster, member))
		return "failed";
	if (!row->has_result)
		return row->node != 0 && !row->is_admitted ? "waiting" : "starting";
	return row->problem[0] != '\0' ? "failed" : "ok";
}

#define NODE(X)                                                                                    \
	X(NODE, node, "", member->endpoint.node)                                                   \
	X(WORD, state, "As its daemon has last reported, unless the node or its disk is down",     \
	  state_of(cluster, member, row),                                                          \
	  .words = CTL_WORDS("ok", "failed", "starting", "waiting", "away"))
static const struct ctl_resource node_resource = CTL_RESOURCE("ArchiveNode", NODE);

static json_t *nodes_json(const struct ctl_state_archive *archive,
			  const struct ctl_cluster *cluster, json_t *problems)
{
	json_t *nodes = json_array();

	for (uint32_t m = 0; m < cluster->member_count; m++) {
		const struct ctl_member *member = &cluster->members[m];
		const struct ctl_archive_node *row = &archive->nodes[member->endpoint.node];

		ctl_json_append(nodes, CTL_OBJECT(NODE));
		if (row->problem[0] != '\0') {
			ctl_json_append(problems,
					json_sprintf("ARCHIVE FAILS on node %u: %s%s", row->node,
						     row->problem, cost_of(row->problem)));
		} else if (has_failed_disk(cluster, member)) {
			ctl_json_append(
				problems,
				json_sprintf("ARCHIVE FAILS on node %u: its disk does not work; "
					     "see 'quorate status'",
					     member->endpoint.node));
		}
	}
	return nodes;
}

static json_t *explain_delay(const struct ctl_daemon *daemon, const struct ctl_archive_node *own,
			     const struct ctl_cluster *cluster,
			     const struct ctl_archive_progress *progress)
{
	struct ctl_group_name name = ctl_health_group_name(cluster, progress->slowest);
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, progress->slowest);
	char *text = ctl_heap_print("ARCHIVE BEHIND: ");
	json_t *problem;

	if (own->node != 0 && !own->is_admitted) {
		ctl_heap_add(
			&text,
			"node %u has a new data directory, and waits for another node's daemon; "
			"start that, or run 'quorate archive enable URL --new-timeline'%s",
			daemon->node, cost_of("--new-timeline"));
	} else if (!progress->is_current || daemon->lacks_points) {
		ctl_heap_add(&text,
			     "the daemon of node %u sees no new points; check its node, and the "
			     "daemon beside the control log's leader",
			     daemon->node);
	} else if (leader == NULL) {
		ctl_heap_add(&text, "%s has no leader; start its nodes, or delete the log",
			     name.text);
	} else {
		ctl_heap_add(&text,
			     "%s is not uploaded yet; if that lasts, check the daemon of node %u "
			     "and its bandwidth",
			     name.text, leader->node);
	}
	problem = ctl_json_string(text);
	free(text);
	return problem;
}

static void warn_of_recall(const struct ctl_daemon *daemon, const struct ctl_cluster *cluster,
			   json_t *problems)
{
	qr_group group;
	char *failure = ctl_archiver_unreadable(daemon->archiver, &group);
	struct ctl_group_name name = {""};

	if (failure == NULL)
		return;
	if (group != 0)
		name = ctl_health_group_name(cluster, group);
	(void)json_array_append_new(
		problems,
		json_sprintf("ARCHIVE UNREADABLE on node %u, a moment ago: %s%s%s", daemon->node,
			     name.text, name.text[0] != '\0' ? ": " : "", failure));
	free(failure);
}

#define ALWAYS(X)                                                                                  \
	X(FLAG, enabled, "If false, the optional members are absent", archive != NULL)             \
	X(WHOLE, offloaded_records, "Only the archive has them",                                   \
	  ctl_survey_offloaded(picture->cluster, NULL))                                            \
	X(LIST, problems, "Each names the cause and the next step", json_array())
#define ENABLED(X)                                                                                 \
	X(TEXT, url, "", archive->url, .optional = true)                                           \
	X(TEXT, timeline, "", archive->timeline, .optional = true)                                 \
	X(TEXT, key_id, "Of the archive key", json_sprintf("%08x", archive->key_id),               \
	  .optional = true)                                                                        \
	X(WHOLE, interval_ms, "", archive->interval_ms, .optional = true)                          \
	X(WHOLE, window_ms, "", archive->window_ms, .optional = true)                              \
	X(WHOLE, oldest_ms, "The oldest restorable time, since 1970; 0: none is known",            \
	  is_restorable ? progress.oldest_ms : 0, .optional = true)                                \
	X(WHOLE, newest_ms, "The newest, as far as this daemon knows",                             \
	  is_restorable ? newest_ms : 0, .optional = true)                                         \
	X(WHOLE, lag_ms, "Since then, or else since the timeline began", lag_ms, .optional = true) \
	X(FLAG, pinned, "A silent timeline keeps expired records", progress.silent != 0,           \
	  .optional = true)                                                                        \
	X(WHOLE, requests, "Of this daemon's rounds", progress.requests, .optional = true)         \
	X(WHOLE, uploaded_bytes, "Likewise", progress.uploaded_bytes, .optional = true)            \
	X(LIST, nodes, "", nodes_json(archive, cluster, problems), .of = &node_resource,           \
	  .optional = true)
#define STATUS(X) ALWAYS(X) ENABLED(X)
const struct ctl_resource ctl_archive_resource = CTL_RESOURCE("Archive", STATUS);

static void describe(const struct ctl_daemon *daemon, const struct ctl_state_archive *archive,
		     const struct ctl_cluster *cluster, json_t *object)
{
	const struct ctl_archive_progress progress =
		ctl_archiver_progress(daemon->archiver, archive->timeline);
	const struct ctl_archive_node *own = &archive->nodes[daemon->node];
	uint64_t newest_ms = qr_later(progress.newest_ms, archive->newest_ms);
	uint64_t now_ms = ctl_clock_wall_ms() - ctl_clock_ahead_ms(ctl_clock_wall_ms());
	uint64_t lag_ms =
		now_ms - qr_earlier(now_ms, newest_ms != 0 ? newest_ms : archive->begun_ms);
	bool is_restorable = (progress.damage[0] == '\0' && progress.gap[0] == '\0') ||
			     progress.oldest_ms <= newest_ms;
	json_t *problems = json_object_get(object, "problems");
	bool has_just_started =
		progress.newest_ms == 0 && ctl_clock_wall_ms() - daemon->started_ms < LATE_GRACE_MS;

	ENABLED(CTL_SET);
	if (progress.damage[0] != '\0') {
		ctl_json_append(problems, json_sprintf(CTL_ARCHIVE_DAMAGED "%s%s", progress.damage,
						       cost_of(progress.damage)));
	}
	if (progress.gap[0] != '\0')
		ctl_json_append(problems, json_sprintf(CTL_ARCHIVE_GAP "%s", progress.gap));
	warn_of_recall(daemon, cluster, problems);
	if (progress.silent != 0) {
		ctl_json_append(
			problems,
			json_sprintf(CTL_ARCHIVE_PINNED
				     "timeline %016" PRIx64
				     " is silent or damaged, and may keep expired records in "
				     "the bucket: run 'quorate archive verify', and 'quorate "
				     "archive retire' if the timeline has ended",
				     progress.silent));
	}
	if (lag_ms > LATE_INTERVALS * archive->interval_ms + LATE_GRACE_MS &&
	    own->problem[0] == '\0' && !has_just_started)
		ctl_json_append(problems, explain_delay(daemon, own, cluster, &progress));
}

static void warn_of_local_retention(const struct ctl_state *state, json_t *problems)
{
	for (uint32_t l = 0; l < ctl_state_log_count(state); l++) {
		const struct ctl_state_log *log = ctl_state_log(state, l);
		const struct qr_log_settings settings =
			qr_settings_resolve(log->settings, &(struct qr_log_settings){0});

		if (qr_settings_offload(&settings)) {
			ctl_json_append(problems,
					json_sprintf(CTL_ARCHIVE_ABSENT
						     "the local retention of log '%s' "
						     "has no effect; run 'quorate archive enable'",
						     log->name));
			return;
		}
	}
}

json_t *ctl_archive_status_json(const struct ctl_daemon *daemon)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	const struct ctl_state_archive *archive = ctl_state_archive(state);
	json_t *status = CTL_OBJECT(ALWAYS);

	if (archive != NULL) {
		describe(daemon, archive, picture->cluster, status);
	} else if (ctl_state_held_timeline(state) != 0) {
		ctl_json_append(
			json_object_get(status, "problems"),
			json_string(CTL_ARCHIVE_ABSENT
				    "the control log has lost the archive's settings, so nothing "
				    "is uploaded, and the nodes free no space; run 'quorate "
				    "archive enable' with its URL and key"));
	} else {
		warn_of_local_retention(state, json_object_get(status, "problems"));
	}
	ctl_ledger_unlock(daemon->ledger);
	ctl_watch_release(daemon->watch, picture);
	return status;
}
