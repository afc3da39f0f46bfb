/* /v1/archive. Owns nothing. */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/api/routes.h"

#include "control/daemon/archiver/archiver.h"
#include "control/daemon/archiver/survey.h"
#include "control/daemon/archiver/tool.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/http/text.h"
#include "control/shared/base/heap.h"

#include "consensus/seal/alias.h"

#include <stdlib.h>
#include <string.h>

#define CHECK_NS (50 * QR_SECOND)
#define KEY_DIGITS 64

static void get_archive(const struct ctl_http_call *call)
{
	if (ctl_api_catch_up(call))
		call->answer->json = ctl_archive_status_json(call->daemon);
}

/* The checks return false after putting the reason into the answer. */
static bool check_url(const struct ctl_http_call *call, const char *url)
{
	if (url[0] != '\0' && strlen(url) < CTL_ARCHIVE_URL_BYTES && ctl_json_is_clean(url))
		return true;
	return ctl_http_problem(call->answer, 400, "bad-argument", "correct it",
				"the URL is empty, too long, or has control characters");
}

static bool seal_key(const struct ctl_http_call *call, const char *key, json_t *args)
{
	struct seal_keyring ring;
	char *sealed;

	if (strlen(key) != KEY_DIGITS ||
	    seal_keyring_read(seal_text(key), &ring, &(uint32_t){0}) != QR_OK) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"give 64 hexadecimal digits",
					"'key' is not an archive key");
	}
	sealed = ctl_gate_seal(call->daemon->gate, CTL_ARCHIVE_KEY_PURPOSE, key);
	ctl_json_set(args, "key", json_string(sealed != NULL ? sealed : ""));
	ctl_json_set(args, "key_id", json_integer(ring.keys[0].id));
	seal_wipe(&ring, sizeof(ring));
	free(sealed);
	return true;
}

static bool check_bucket(const struct ctl_http_call *call, const char *url)
{
	const struct ctl_archive_job job = {
		.verb = "check", .input = json_pack("{s:s}", "url", url), .timeout_ns = CHECK_NS};
	json_t *answer = ctl_archive_run(call->daemon->config, &job);
	bool is_usable = json_object_get(answer, "problem") == NULL;

	if (!is_usable) {
		ctl_http_problem(call->answer, 409, "archive-unusable", "nothing was changed",
				 "node %u cannot use the archive: %s", call->daemon->node,
				 ctl_json_word(answer, "problem"));
	}
	json_decref(answer);
	return is_usable;
}

static bool lacks_leader(const struct ctl_state_log *log, const struct ctl_cluster *cluster)
{
	for (uint32_t p = 0; p < log->partition_count; p++) {
		if (ctl_cluster_leader(cluster, log->partitions[p].group) == NULL)
			return true;
	}
	return false;
}

/*
 * Say what only the archive may have of the named log, or of all logs if `name` is NULL.
 * Returns a text to free(), or NULL if there is nothing.
 */
static char *describe_offloaded(const struct ctl_state *state, const struct ctl_cluster *cluster,
				const char *name)
{
	unsigned long long records = ctl_survey_offloaded(cluster, name);

	if (records != 0)
		return ctl_heap_print("only the current archive has %llu of the records", records);
	for (uint32_t l = 0; l < ctl_state_log_count(state); l++) {
		const struct ctl_state_log *log = ctl_state_log(state, l);
		const struct qr_log_settings settings =
			qr_settings_resolve(log->settings, &(struct qr_log_settings){0});

		/* Tools alter new logs that lack leaders, so a named log needs a local limit. */
		if ((name == NULL ||
		     (strcmp(name, log->name) == 0 && qr_settings_offload(&settings))) &&
		    lacks_leader(log, cluster)) {
			return ctl_heap_print("log '%s' lacks a leader, and may have records that "
					      "only the current archive has",
					      log->name);
		}
	}
	return NULL;
}

/* `args` are the new settings, or NULL to disable the archive. */
static bool check_offloaded(const struct ctl_http_call *call, const json_t *args)
{
	const struct ctl_picture *picture = ctl_watch_take(call->daemon->watch);
	const struct ctl_state *state = ctl_ledger_lock(call->daemon->ledger);
	const struct ctl_state_archive *old = ctl_state_archive(state);
	/* The URL of a timeline that was read back is unknown, so only its end is certain. */
	bool leaves = old == NULL ? args == NULL && ctl_state_held_timeline(state) != 0
				  : (strcmp(old->url, ctl_json_word(args, "url")) != 0 ||
				     (json_object_get(args, "key_id") != NULL &&
				      ctl_json_number(args, "key_id") != old->key_id));
	char *offloaded = leaves && !ctl_http_flag(call->request, "force")
				  ? describe_offloaded(state, picture->cluster, NULL)
				  : NULL;

	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	if (offloaded == NULL)
		return true;
	ctl_http_problem(call->answer, 409, "archive-needed",
			 "keep its URL and key; --force (?force=1) overrides this, for example if "
			 "a new URL has the same objects",
			 "%s, which would become unreadable", offloaded);
	free(offloaded);
	return false;
}

bool ctl_api_may_compact(const struct ctl_http_call *call, const char *log)
{
	const struct ctl_picture *picture = ctl_watch_peek(call->daemon->watch);
	const struct ctl_state *state = ctl_ledger_lock(call->daemon->ledger);
	char *offloaded = ctl_state_archive(state) != NULL
				  ? describe_offloaded(state, picture->cluster, log)
				  : NULL;

	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	if (offloaded == NULL)
		return true;
	ctl_http_problem(call->answer, 400, "bad-argument",
			 "if it has offloaded records, copy it to a compacted log",
			 "the log cannot be compacted: %s", offloaded);
	free(offloaded);
	return false;
}

static void put_archive(const struct ctl_http_call *call)
{
	struct ctl_archive_request settings = {0};
	bool is_repeated;
	json_t *args;

	if (!ctl_api_body(call, &ctl_api_archive_settings, &settings) ||
	    !check_url(call, settings.url) || !ctl_api_find_repeated(call, &is_repeated))
		return;
	args = json_copy(call->request->body);
	ctl_json_set(args, "cluster", json_string(call->daemon->config->cluster));
	ctl_json_set(args, "timeline", json_string(ctl_archive_draw_id().text));
	if ((settings.key == NULL || seal_key(call, settings.key, args)) &&
	    check_offloaded(call, args) &&
	    (is_repeated || ctl_http_flag(call->request, "dry_run") ||
	     (ctl_api_would_accept(call, "archive.enable", args) &&
	      check_bucket(call, settings.url))) &&
	    ctl_api_command(call, "archive.enable", json_incref(args), NULL))
		call->answer->json = ctl_archive_status_json(call->daemon);
	json_decref(args);
}

/* While the archive is off, there is nothing to record. */
static void delete_archive(const struct ctl_http_call *call)
{
	bool is_on;

	if (!ctl_http_flag(call->request, "dry_run") && !ctl_api_may_submit(call))
		return;
	is_on = ctl_state_held_timeline(ctl_ledger_lock(call->daemon->ledger)) != 0;
	ctl_ledger_unlock(call->daemon->ledger);
	if (!is_on || (check_offloaded(call, NULL) &&
		       ctl_api_command(call, "archive.disable", json_object(), NULL)))
		call->answer->json = ctl_archive_status_json(call->daemon);
}

/* clang-format off */
#define CHANGED ANSWERS(OBJECT(200, "As it is now; in a dry run nothing has changed", ctl_archive_resource))
static const struct ctl_http_route routes[] = {
	{&ctl_action_get_archive, get_archive, CTL_RULE_NODES_READ,
	 TEXT("cluster", ANSWERS(OBJECT(200, "As of this daemon's last round", ctl_archive_resource)))},
	{&ctl_action_enable_archive, put_archive, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("cluster", CHANGED,
	      .about = "The daemon first writes a test object to the URL, except in a dry run.",
	      .problems = "archive-needed archive-unusable")},
	{&ctl_action_disable_archive, delete_archive, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("cluster", CHANGED, .problems = "archive-needed")},
};
/* clang-format on */

const struct ctl_http_table ctl_api_archive_routes = CTL_HTTP_TABLE(routes);
