/*
 * What surrounds a change of a log's settings: the check of its loss, and two waits
 * (reconciler/spread.c). Owns nothing. If the daemon dies between the waits, the change takes
 * effect all the same.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/reconciler/spread.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/loss.h"

#include <poll.h>

#define LOOK_AGAIN_MS 20 /* doubles, because a picture costs the nodes work for each partition */
#define LOOK_AGAIN_MAX_MS 500

static bool is_in_force(struct ctl_spread spread)
{
	return spread.lacking == 0;
}

/* A wait for the cluster to change. */
struct wait {
	const struct ctl_picture *picture;
	qr_ns until_ns;
	int pause_ms;
};

/* Replace the picture with a later one. Returns false, and keeps it, once the time is up. */
static bool look_again(const struct ctl_http_call *call, struct wait *wait)
{
	if (ctl_clock_now() >= wait->until_ns || ctl_http_is_ending(call->request))
		return false;
	ctl_watch_release(call->daemon->watch, wait->picture);
	(void)poll(NULL, 0, wait->pause_ms);
	wait->pause_ms = (int)qr_earlier(2 * (qr_ns)wait->pause_ms, LOOK_AGAIN_MAX_MS);
	wait->picture = ctl_watch_next(call->daemon->watch, QR_SECOND);
	if (wait->picture == NULL)
		wait->picture = ctl_watch_take(call->daemon->watch);
	return true;
}

/* Returns the last comparison, which is all zeros if the state lacks the log. */
static struct ctl_spread await(const struct ctl_http_call *call, bool (*is_done)(struct ctl_spread))
{
	const struct ctl_daemon *daemon = call->daemon;
	struct wait wait = {ctl_watch_take(daemon->watch), ctl_clock_now() + CTL_API_PATIENCE,
			    LOOK_AGAIN_MS};
	struct ctl_spread spread;

	do {
		const struct ctl_state_log *log = ctl_state_find_log(
			ctl_ledger_lock(daemon->ledger), call->request->parts[0]);

		spread = log != NULL ? ctl_spread_find(wait.picture->cluster, log)
				     : (struct ctl_spread){0};
		ctl_ledger_unlock(daemon->ledger);
	} while (!is_done(spread) && look_again(call, &wait));
	ctl_watch_release(daemon->watch, wait.picture);
	return spread;
}

static bool changes_settings(const struct ctl_http_call *call)
{
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (json_object_get(call->request->body, qr_settings[row].name) != NULL)
			return !ctl_http_flag(call->request, "dry_run");
	}
	return false;
}

bool ctl_api_may_revise(const struct ctl_http_call *call)
{
	struct ctl_spread spread;
	bool is_repeated;

	if (!changes_settings(call))
		return true;
	if (!ctl_api_may_submit(call) || !ctl_api_find_repeated(call, &is_repeated))
		return false;
	spread = is_repeated ? (struct ctl_spread){0} : await(call, ctl_spread_is_current);
	return ctl_spread_is_current(spread) ||
	       ctl_http_problem(call->answer, 409, "settings-unknown",
				"start the node and its control daemon, and repeat the request",
				"log '%s' was not changed: node %s may have newer settings than "
				"the control log, which the change would replace",
				call->request->parts[0],
				ctl_units_nodes(spread.newer | spread.silent).text);
}

/* Returns false if there is no such log. */
static bool find_change(const struct ctl_http_call *call, const struct qr_log_settings *asked,
			struct ctl_log_change *ret_change)
{
	const char *name = call->request->parts[0];
	const struct dp_log_config *section = dp_config_log(call->daemon->config, name);
	const struct ctl_state_log *made =
		ctl_state_find_log(ctl_ledger_lock(call->daemon->ledger), name);
	struct ctl_log_change change = {
		.log = name,
		.partitions_after = (uint32_t)ctl_json_number(call->request->body, "partitions")};
	bool exists = section != NULL || made != NULL;

	if (exists) {
		change.before = change.after = ctl_seed_settings(section, made);
		change.partitions_before =
			section != NULL ? section->partitions : made->partition_count;
	}
	ctl_ledger_unlock(call->daemon->ledger);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (json_object_get(call->request->body, qr_settings[row].name) != NULL)
			change.after.values[row] = asked->values[row];
	}
	*ret_change = change;
	return exists;
}

/* Waits out an election, during which even a harmless change would need a confirmation. */
static char *find_loss(const struct ctl_http_call *call, const struct ctl_log_change *change)
{
	struct wait wait = {ctl_api_newest_picture(call),
			    ctl_clock_now() + ctl_api_preferred_wait(call), LOOK_AGAIN_MS};
	struct quorate_client *client = NULL;
	char *loss;

	while (!ctl_loss_can_count(change, wait.picture->cluster) && look_again(call, &wait))
		continue;
	(void)!ctl_ledger_connect(call->daemon->ledger, &client);
	loss = ctl_loss_of_change(change, wait.picture->cluster, client);
	ctl_watch_release(call->daemon->watch, wait.picture);
	quorate_close(client);
	return loss;
}

bool ctl_api_may_alter(const struct ctl_http_call *call, const struct qr_log_settings *asked,
		       char **ret_loss)
{
	const char *name = call->request->parts[0];
	struct ctl_log_change change;
	bool is_repeated;

	*ret_loss = NULL;
	if (ctl_api_is_confirmed(call, name) || !find_change(call, asked, &change) ||
	    !ctl_loss_is_possible(&change))
		return true;
	if (!ctl_api_find_repeated(call, &is_repeated))
		return false;
	if (is_repeated) /* the state answers with the first outcome */
		return true;
	*ret_loss = find_loss(call, &change);
	return ctl_api_may_lose(call, name, *ret_loss);
}

/* Tells a command's change of the settings from a daemon's read-back. */
struct stamp {
	uint64_t commanded;
	uint32_t sum; /* 0 if the state lacks the log */
};

static struct stamp read_stamp(const struct ctl_http_call *call)
{
	const struct ctl_state_log *log =
		ctl_state_find_log(ctl_ledger_lock(call->daemon->ledger), call->request->parts[0]);
	struct stamp stamp = {0};

	if (log != NULL)
		stamp = (struct stamp){log->commanded, qr_settings_sum(&log->settings)};
	ctl_ledger_unlock(call->daemon->ledger);
	return stamp;
}

bool ctl_api_await_settings(const struct ctl_http_call *call)
{
	struct stamp before;
	struct stamp after;
	qr_nodes lacking;

	if (!changes_settings(call))
		return true;
	before = read_stamp(call);
	lacking = await(call, is_in_force).lacking;
	after = read_stamp(call);
	if (after.sum != 0 && after.sum != before.sum && after.commanded == before.commanded) {
		return ctl_http_problem(
			call->answer, 409, "not-in-force", "repeat the request",
			"the change of log '%s' is NOT IN FORCE: a daemon has "
			"replaced it by its node's settings, which may have been newer",
			call->request->parts[0]);
	}
	return lacking == 0 ||
	       ctl_http_problem(call->answer, 409, "not-in-force",
				"start the node and its control daemon, and repeat the request",
				"the change of log '%s' is recorded, but NOT IN FORCE yet: node %s "
				"lacks it, and may still delete records by the old settings",
				call->request->parts[0], ctl_units_nodes(lacking).text);
}
