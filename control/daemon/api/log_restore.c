/*
 * Begins the restore of one log from the archive: checks the rights, reads what the log was like,
 * and chooses its nodes. Owns nothing; control/daemon/state/log_restore.c describes the operation.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "consensus/base/configuration.h"
#include "control/daemon/archiver/archiver.h"
#include "control/daemon/archiver/past.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/placement/placement.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/cluster/archive_findings.h"
#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

struct restore {
	struct ctl_restore_request asked;
	char alias[QR_NAME_MAX + 1];
	json_t *timeline;
	struct ctl_past_log past;
	qr_nodes nodes;
	qr_group first;
	json_t *warnings;
};

static bool is_users_log(const char *name)
{
	return dp_config_name_is_valid(name) && name[0] != '_' && !wire_is_gateways_log(name) &&
	       strcmp(name, KAFKA_HOMES_LOG) != 0;
}

/* Another name has other readers, so only a reader of the old log may choose one. */
static bool check_names(const struct ctl_http_call *call, struct restore *restore)
{
	const char *source = call->request->parts[0];

	restore->asked.as = restore->asked.as != NULL
				    ? ctl_names_enter(restore->asked.as, restore->alias)
				    : source;
	if (strcmp(restore->asked.as, source) != 0 &&
	    (!ctl_gate_require(call, CTL_RULE_LOG_READ, source) ||
	     !ctl_gate_require(call, CTL_RULE_LOG_ADMIN, restore->asked.as)))
		return false;
	if (!is_users_log(source) || !is_users_log(restore->asked.as) ||
	    restore->asked.as[0] == '-') {
		return ctl_http_problem(
			call->answer, 400, "bad-name",
			"use 1 to 249 letters, digits, '.', '_' and '-', and no name of "
			"the cluster's own logs",
			"a log cannot be restored from or to '%.64s'",
			is_users_log(source) ? restore->asked.as : source);
	}
	return true;
}

static bool check_request(const struct ctl_http_call *call, const struct restore *restore)
{
	if (!ctl_api_may_submit(call))
		return false;
	if (dp_config_log(call->daemon->config, restore->asked.as) != NULL ||
	    ctl_ledger_has_log(call->daemon->ledger, restore->asked.as)) {
		return ctl_http_problem(call->answer, 409, "log-exists",
					"restore the log beside it, under another name (--as)",
					"log '%s' exists", restore->asked.as);
	}
	if (restore->asked.no_retention && restore->asked.keep_retention) {
		return ctl_http_problem(call->answer, 400, "bad-argument", "choose one of them",
					"--no-retention contradicts --keep-retention");
	}
	if (restore->asked.at_ns / QR_MS > ctl_clock_wall_ms() + 60000) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"check it, and its time zone", "the time is in the future");
	}
	return true;
}

static bool read_past(const struct ctl_http_call *call, struct restore *restore)
{
	json_t *order = ctl_past_order(call->daemon, NULL);
	char *problem = NULL;
	enum qr_error error;

	if (order == NULL) {
		return ctl_http_problem(
			call->answer, 409, "archive-unusable", "see 'quorate archive status'",
			"the archive is off, or this machine lacks the cluster's key");
	}
	restore->timeline = json_incref(json_object_get(order, "timeline"));
	error = ctl_past_find(call, order, restore->asked.at_ns, &restore->past, &problem);
	if (error == QR_NOT_FOUND) {
		ctl_http_problem(call->answer, 404, "no-such-log",
				 restore->asked.at_ns != 0
					 ? "choose a time of the current timeline at which the log "
					   "existed, or none for the log's end"
					 : "check the name, and in 'quorate archive list' whether "
					   "an earlier timeline has the log",
				 "the archive has no log '%s'%s", call->request->parts[0],
				 restore->asked.at_ns != 0 ? " at that time" : "");
	} else if (error != QR_OK) {
		ctl_complain("cannot plan a restore: %s", problem);
		ctl_api_refuse(call->answer, 409, "archive-unusable",
			       error == QR_BUSY || ctl_gate_allows(call, CTL_RULE_NODES_READ, NULL)
				       ? problem
				       : "the archive cannot be read: ask the cluster's operator");
	}
	free(problem);
	return error == QR_OK;
}

/* Every member reads the archive itself, so it needs a running daemon. */
static bool place(const struct ctl_http_call *call, struct restore *restore)
{
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_picture *picture = ctl_api_picture_of_daemons(daemon);
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	struct ctl_placement placement =
		ctl_placement_now(daemon->config, picture->cluster, state, NULL);
	qr_nodes with_daemon = 0;

	restore->first = ctl_daemon_first_group(daemon, picture, state);
	ctl_ledger_unlock(daemon->ledger);
	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		if (picture->cluster->members[i].level.daemon != 0)
			with_daemon |= qr_nodes_of(picture->cluster->members[i].endpoint.node);
	}
	ctl_watch_release(daemon->watch, picture);
	for (uint32_t i = 0; i < qr_earlier(restore->past.replicas, QR_VOTERS_MAX); i++) {
		qr_nodes candidates = placement.among & with_daemon & ~restore->nodes;

		if (candidates != 0) {
			restore->nodes |= qr_nodes_of(
				ctl_placement_best(&placement, candidates, restore->nodes, NULL));
		}
	}
	if (restore->nodes == 0) {
		ctl_http_problem(call->answer, 409, "no-room", "start or resume one",
				 "no node with a running control daemon can take the log");
	}
	return restore->nodes != 0;
}

static void warn(struct restore *restore, json_t *text)
{
	ctl_json_append(restore->warnings, text);
}

/**
 * Leave out the limits that could delete restored records at once. The records have aged since the
 * restored time. A limit of size from the present configuration file may be lower than it was.
 */
static void lift_retention(struct restore *restore)
{
	struct qr_log_settings *settings = &restore->past.settings;
	char *options = ctl_heap_print("%s", "");

	if (settings->retention_age_ms != 0) {
		ctl_heap_add(&options, " --retention-age %s",
			     ctl_units_exact_time(settings->retention_age_ms).text);
		settings->retention_age_ms = 0;
	}
	if (settings->retention_bytes != 0 && restore->past.has_later_section) {
		ctl_heap_add(&options, " --retention-bytes %llu",
			     (unsigned long long)settings->retention_bytes);
		settings->retention_bytes = 0;
	}
	if (options[0] != '\0') {
		warn(restore,
		     json_sprintf("RETENTION LIFTED, so that no restored record expires: set it "
				  "again with 'quorate log alter %s%s'",
				  restore->asked.as, options));
	}
	free(options);
}

static void warn_of_expiry(struct restore *restore)
{
	uint64_t age_ms = restore->past.settings.retention_age_ms;
	bool is_all = restore->past.time_ns / QR_MS + age_ms <= ctl_clock_wall_ms();

	if (age_ms != 0) {
		warn(restore,
		     json_sprintf("RETENTION: %s records older than %s are deleted at once",
				  is_all ? "ALL RECORDS HAVE EXPIRED;" : "its",
				  ctl_units_span(age_ms * QR_MS).text));
	}
}

/** Adapt the old settings to the request and to the nodes, and warn of what they will do. */
static void adapt_settings(struct restore *restore)
{
	struct qr_log_settings *settings = &restore->past.settings;
	bool retains = settings->compaction != QR_COMPACTION_ON;
	unsigned count = qr_nodes_count(restore->nodes);

	if (restore->asked.no_retention) {
		settings->retention_age_ms = settings->retention_bytes = 0;
	} else if (retains && restore->asked.keep_retention) {
		warn_of_expiry(restore);
	} else if (retains) {
		lift_retention(restore);
	}
	if (retains && settings->retention_bytes != 0) {
		warn(restore, json_sprintf("RETENTION: each partition keeps only its newest %s, "
					   "unless you restore with --no-retention",
					   ctl_units_exact_bytes(settings->retention_bytes).text));
	}
	if (count < restore->past.replicas) {
		warn(restore,
		     json_sprintf("FEWER REPLICAS: it gets %u of %u, and a majority as its "
				  "commit quorum; add more with 'quorate member add'",
				  count, restore->past.replicas));
		settings->commit_quorum = 0;
	}
	if (restore->past.is_incomplete) {
		warn(restore,
		     json_string("INCOMPLETE: the archive may lack the last records of some "
				 "partitions"));
	}
}

/** The settings and properties, as log.create takes them. */
static json_t *settings_json(const struct restore *restore)
{
	const struct ctl_name full = ctl_names_find(restore->asked.as);
	json_t *old = restore->past.properties;
	json_t *properties = old != NULL ? json_deep_copy(old) : json_object();
	json_t *settings = json_pack("{s:o}", "properties", properties);

	ctl_json_set_settings(settings, &restore->past.settings, restore->first);
	if (full.text[0] != '\0') {
		ctl_json_set(properties, CTL_NAME_PROPERTY, json_string(full.text));
	} else if (strcmp(SEAL_LOG_NAME(ctl_json_word(old, CTL_NAME_PROPERTY)),
			  restore->asked.as) != 0) {
		(void)json_object_del(properties, CTL_NAME_PROPERTY);
	}
	return settings;
}

static json_t *make_arguments(const struct ctl_http_call *call, const struct restore *restore)
{
	const struct ctl_past_log *past = &restore->past;
	char *warnings = ctl_json_join(restore->warnings, ". ");
	json_t *source =
		json_pack("{s:s, s:O, s:I, s:I}", "log", call->request->parts[0], "timeline",
			  restore->timeline, "source", (json_int_t)past->source, "at_ns",
			  past->is_deleted ? 0 : (json_int_t)past->time_ns);
	json_t *args = json_pack("{s:s, s:I, s:i, s:o, s:o, s:o, s:o}", "log", restore->asked.as,
				 "group", (json_int_t)restore->first, "partitions",
				 (int)past->partitions, "nodes", ctl_json_nodes(restore->nodes),
				 "source", source, "settings", settings_json(restore), "summary",
				 json_sprintf("log '%s' was restored%s%s", restore->asked.as,
					      warnings[0] != '\0' ? ". " : "", warnings));

	free(warnings);
	return args;
}

#define PLAN(X)                                                                                    \
	X(TEXT, log, "The name of the restored log", restore->asked.as)                            \
	X(FLAG, ready,                                                                             \
	  "False: the archive has not reached the time or the deletion yet, and the other "        \
	  "members are empty. Ask again",                                                          \
	  !restore->past.is_behind)                                                                \
	X(FLAG, deleted, "The log ends at its deletion", restore->past.is_deleted)                 \
	X(WHOLE, at_ns, "The time, or when the archive noticed the deletion; since 1970",          \
	  restore->past.time_ns)                                                                   \
	X(WHOLE, partitions, "", restore->past.partitions)                                         \
	X(WHOLE, records, "At most so many are restored", restore->past.records)                   \
	X(NODES, nodes, "Each gets all partitions", restore->nodes)                                \
	X(OBJECT, settings, "Those that it had, and its properties", settings_json(restore))       \
	X(LIST, warnings, "What would be lost or closed", json_incref(restore->warnings))
const struct ctl_resource ctl_api_restore_plan = CTL_RESOURCE("LogRestorePlan", PLAN);

/** Submit the record, and answer with its operation or with the plan. Takes `args`. */
static void begin(const struct ctl_http_call *call, const struct restore *restore, json_t *args)
{
	if (ctl_api_begin(call, "log.restore", args))
		call->answer->json = CTL_OBJECT(PLAN);
}

/** The archive's own message names a log, which may be another tenant's. */
static void warn_of_damage(const struct ctl_daemon *daemon, struct restore *restore)
{
	const char *id = strrchr(json_string_value(restore->timeline), '/') + 1;

	if (ctl_archiver_progress(daemon->archiver, id).damage[0] != '\0') {
		warn(restore,
		     json_string(CTL_ARCHIVE_DAMAGED "the restore fails if it needs a lost "
						     "object; see 'quorate archive status'"));
	}
}

/** Like warn_of_damage, this leaves out the archive's own message. */
static void warn_of_failure(const struct ctl_daemon *daemon, struct restore *restore)
{
	const struct ctl_state_archive *archive =
		ctl_state_archive(ctl_ledger_lock(daemon->ledger));

	for (qr_node node = 1; archive != NULL && node <= QR_NODE_MAX; node++) {
		if (archive->nodes[node].problem[0] != '\0')
			warn(restore, json_sprintf("ARCHIVE FAILS on node %u", node));
	}
	ctl_ledger_unlock(daemon->ledger);
}

static void plan(const struct ctl_http_call *call, struct restore *restore)
{
	if (!check_request(call, restore) || !read_past(call, restore))
		return;
	if (restore->past.is_behind && ctl_http_flag(call->request, "dry_run")) {
		warn_of_failure(call->daemon, restore);
		call->answer->json = CTL_OBJECT(PLAN);
	} else if (restore->past.is_behind) {
		ctl_http_problem(call->answer, 409, "archive-behind",
				 "repeat the request after the archive's next successful round",
				 "the archive has not reached that time or the log's deletion yet");
	} else if (place(call, restore)) {
		adapt_settings(restore);
		warn_of_damage(call->daemon, restore);
		begin(call, restore, make_arguments(call, restore));
	}
}

void ctl_api_restore_log(const struct ctl_http_call *call)
{
	struct restore restore = {0};
	bool is_repeated;

	if (!ctl_api_body(call, &ctl_api_restore, &restore.asked) || !check_names(call, &restore) ||
	    !ctl_api_find_repeated(call, &is_repeated))
		return;
	restore.warnings = json_array();
	if (is_repeated) { /* The state answers with the first outcome. */
		begin(call, &restore, json_pack("{s:s}", "log", restore.asked.as));
	} else {
		plan(call, &restore);
	}
	json_decref(restore.warnings);
	json_decref(restore.timeline);
	json_decref(restore.past.properties);
}

/* ---- files that an operator has placed ---- */

/** Returns true once the operation has created its log. False: in the answer. */
static bool await_log(const struct ctl_http_call *call, uint64_t id)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	qr_ns until_ns = ctl_clock_now() + CTL_API_PATIENCE;
	enum ctl_operation_state state;

	do {
		uint64_t next = ctl_ledger_applied(ledger);
		const struct ctl_operation *operation =
			ctl_state_find_operation(ctl_ledger_lock(ledger), id);

		state = operation != NULL ? operation->state : CTL_OPERATION_DONE;
		if (state != CTL_OPERATION_DONE && state != CTL_OPERATION_RUNNING) {
			ctl_http_problem(call->answer, 409, "files-missing",
					 "on each member, move the restored folders into the data "
					 "directory, and run the control daemon; then repeat this",
					 "the log was not created: %s", operation->text);
		}
		ctl_ledger_unlock(ledger);
		if (state != CTL_OPERATION_RUNNING)
			return state == CTL_OPERATION_DONE;
		(void)!ctl_ledger_wait(ledger, next, QR_SECOND);
	} while (ctl_clock_now() < until_ns);
	return ctl_http_problem(
		call->answer, 503, "undecided",
		"start the control daemons of all members; 'quorate operation list' "
		"shows the outcome",
		"not every member has looked for its files yet");
}

bool ctl_api_adopt_placed(const struct ctl_http_call *call, json_t *adoption)
{
	const json_t *placement = json_object_get(adoption, "placement");
	struct ctl_ledger_result result;
	bool is_created;

	if (ctl_http_flag(call->request, "dry_run") ||
	    ctl_ledger_version(call->daemon->ledger) < CTL_STATE_VERSION_REVISIONS)
		return ctl_api_command(call, "log.adopt", adoption, NULL);
	if (!ctl_api_command(call, "log.restore",
			     json_pack("{s:O, s:O*, s:I, s:O*, s:b, s:{}, s:s, s:o}", "log",
				       json_object_get(adoption, "name"), "group",
				       json_object_get(adoption, "group"), "partitions",
				       (json_int_t)json_array_size(placement), "nodes",
				       json_array_get(placement, 0), "placed", true, "source",
				       "summary", "the log was created from its files", "settings",
				       adoption),
			     &result))
		return false;
	is_created = await_log(call, result.offset);
	ctl_ledger_result_fini(&result);
	return is_created;
}
