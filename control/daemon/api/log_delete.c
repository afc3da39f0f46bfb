/*
 * Deleting a log: check all partitions, close them, and only then free the name in the control log.
 * A node that has not heard of the deletion can then no longer acknowledge an append.
 *
 * Owns nothing. A daemon that dies in between leaves a log that is listed and has closed
 * partitions; the same request continues from there.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/membership/close.h"
#include "control/shared/membership/marks.h"

#include "dataplane/client/quorate_transactions.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define PATIENCE (3 * CTL_API_SECOND) /* without progress, beyond two election timeouts */
#define UPLOAD_NS (8 * CTL_API_SECOND)
#define UPLOAD_POLL_MS 200

struct deletion {
	const char *name;
	uint32_t count; /* 0: there is nothing to close */
	struct ctl_closing *partitions;
	bool is_unarchived; /* the archive is on, and may lack the last records */
	char *leaderless;   /* the first leaderless partition of another log, or NULL */
};

/* ---- closing ---- */

/* A log of the configuration is only forgotten: its groups belong to whichever section is there. */
static void list_partitions(const struct ctl_http_call *call, struct deletion *deletion)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	const struct ctl_state_log *log =
		ctl_state_find_log(ctl_ledger_lock(ledger), deletion->name);

	if (log != NULL && log->partitions[0].group >= CTL_STATE_GROUP_FIRST) {
		deletion->count = log->partition_count;
		deletion->partitions =
			ctl_heap_take(deletion->count, sizeof(*deletion->partitions));
		for (uint32_t i = 0; i < deletion->count; i++) {
			deletion->partitions[i].group = log->partitions[i].group;
			deletion->partitions[i].hosts = log->partitions[i].hosts;
		}
	}
	ctl_ledger_unlock(ledger);
}

static void advance(const struct ctl_http_call *call, struct deletion *deletion,
		    enum ctl_close_state from)
{
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);

	ctl_close_advance(picture->cluster, deletion->partitions, deletion->count, from,
			  PATIENCE + 2 * (qr_ns)daemon->config->election_timeout_ms * 1000000);
	ctl_watch_release(daemon->watch, picture);
}

static char *find_leaderless(const struct ctl_daemon *daemon, const char *except_log)
{
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);
	const struct ctl_cluster *cluster = picture->cluster;
	char *name = NULL;

	for (uint32_t i = 0; name == NULL && i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];

		if (strcmp(partition->name, except_log) != 0 &&
		    ctl_cluster_leader(cluster, partition->group) == NULL)
			name = ctl_heap_print("%s/%u", partition->name, partition->partition);
	}
	ctl_watch_release(daemon->watch, picture);
	return name;
}

static uint32_t count_in(const struct deletion *deletion, enum ctl_close_state state)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < deletion->count; i++)
		count += deletion->partitions[i].state == state;
	return count;
}

static uint32_t count_unclosable(const struct deletion *deletion)
{
	return deletion->count - count_in(deletion, CTL_CLOSE_READY) -
	       count_in(deletion, CTL_CLOSE_DONE);
}

/* A log that is deleted by mistake should come back whole. A failing archive delays nothing. */
static void await_archive(const struct ctl_daemon *daemon, struct deletion *deletion)
{
	const struct ctl_state_archive *archive =
		ctl_state_archive(ctl_ledger_lock(daemon->ledger));
	bool waits = archive != NULL && archive->nodes[daemon->node].problem[0] == '\0';
	qr_ns until_ns = ctl_clock_now() + UPLOAD_NS;
	const struct ctl_picture *picture;

	deletion->is_unarchived = archive != NULL;
	ctl_ledger_unlock(daemon->ledger);
	while (waits && ctl_clock_now() < until_ns &&
	       (picture = ctl_watch_next(daemon->watch, PATIENCE)) != NULL) {
		waits = false;
		for (uint32_t i = 0; i < deletion->count; i++) {
			waits |=
				ctl_marks_wanted(picture->cluster, deletion->partitions[i].group) ==
				WIRE_ARCHIVE_ALL;
		}
		ctl_watch_release(daemon->watch, picture);
		deletion->is_unarchived = waits;
		(void)poll(NULL, 0, waits ? UPLOAD_POLL_MS : 0);
	}
}

/* ---- messages ---- */

char *ctl_api_close_cause(const struct ctl_closing *partition)
{
	if (partition->state == CTL_CLOSE_OLD)
		return ctl_heap_print("node %u runs an older release", partition->node);
	if (partition->state == CTL_CLOSE_ABSENT)
		return ctl_heap_print("none of its nodes has a replica of it");
	if (partition->status == QR_NOT_LEADER) {
		return ctl_heap_print("it has no leader that answers (its nodes: %s)",
				      ctl_units_nodes(partition->hosts).text);
	}
	if (partition->status == QR_UNSUPPORTED) {
		return ctl_heap_print("node %u does not answer, and may run an older release",
				      partition->node);
	}
	if (partition->status == QR_BUSY) {
		return ctl_heap_print(
			"its leader, node %u, has not committed that in time (most "
			"replicas may be down or behind on full disks, or a "
			"transaction may be undecided: see 'quorate transaction list')",
			partition->node);
	}
	return ctl_heap_print("its leader, node %u, refuses (%s)", partition->node,
			      qr_error_text(partition->status));
}

/* The first partition in this state, and why it is open. NULL: there is none. */
static char *describe(const struct deletion *deletion, enum ctl_close_state state)
{
	uint32_t count = count_in(deletion, state);
	uint32_t first = 0;
	char *cause;
	char *text;

	if (count == 0)
		return NULL;
	while (deletion->partitions[first].state != state)
		first++;
	cause = ctl_api_close_cause(&deletion->partitions[first]);
	text = ctl_heap_print("%s/%u cannot be closed because %s", deletion->name, first, cause);
	if (count > 1)
		ctl_heap_add(&text, ", and neither can %u more", count - 1);
	free(cause);
	return text;
}

static void add_risks(char **text, const struct deletion *deletion)
{
	ctl_heap_add(text, "; until a node learns of the deletion, it may still acknowledge "
			   "appends to the old log, and those records are lost");
	if (deletion->leaderless != NULL) {
		ctl_heap_add(text,
			     ". Also, partitions of other logs without a leader, such as %s, abort "
			     "their undecided transactions with this log, even acknowledged ones",
			     deletion->leaderless);
	}
}

static void refuse_open(const struct ctl_http_call *call, const struct deletion *deletion)
{
	char *text = describe(deletion, CTL_CLOSE_FAILED);
	char *advice = ctl_heap_print(
		"start or repair its nodes, and repeat the deletion. If they are gone for good, "
		"'quorate log delete --force' (?force=1) deletes it anyway");

	add_risks(&advice, deletion);
	ctl_http_problem(call->answer, 409, "not-closed", advice,
			 "log '%s' was not deleted, and its name stays taken: %s. Partitions known "
			 "to be closed: %u of %u",
			 deletion->name, text, count_in(deletion, CTL_CLOSE_DONE), deletion->count);
	free(advice);
	free(text);
}

/* NULL: every partition is closed, or would be. */
static char *warning_of(const struct deletion *deletion)
{
	char *text = describe(deletion, CTL_CLOSE_FAILED);

	if (text == NULL)
		text = describe(deletion, CTL_CLOSE_OLD);
	if (text == NULL)
		text = describe(deletion, CTL_CLOSE_ABSENT);
	if (text != NULL)
		add_risks(&text, deletion);
	return text;
}

/* ---- transactions ---- */

static void note_stuck(void *id, const struct quorate_undecided *part)
{
	if (part->state == QUORATE_TRANSACTION_PREPARED && part->age_ns >= CTL_API_SECOND)
		(void)snprintf(id, QUORATE_TRANSACTION_ID_BYTES, "%s", part->id);
}

/*
 * Resolvers take a deleted partition for one without parts. That is not known of a partition that
 * was never closed, so they might abort a commit that was acknowledged. False: in the answer.
 */
static bool check_no_stuck_transaction(const struct ctl_http_call *call, const char *name)
{
	char id[QUORATE_TRANSACTION_ID_BYTES] = "";
	struct quorate_client *client;
	char *advice;

	if (ctl_ledger_connect(call->daemon->ledger, &client) == QR_OK) {
		(void)quorate_transactions_undecided(client, note_stuck, id);
		quorate_close(client);
	}
	if (id[0] == '\0')
		return true;
	advice = ctl_heap_print("start its partitions' nodes, and repeat the deletion. If they are "
				"gone for good, decide it with 'quorate transaction resolve %s "
				"--force commit' or '--force abort', which is not atomic",
				id);
	ctl_http_problem(
		call->answer, 409, "not-closed", advice,
		"log '%s' was not deleted: that might abort transaction %s, which is "
		"undecided and may have been acknowledged. Some partitions may be closed already",
		name, id);
	free(advice);
	return false;
}

/*
 * A log that has all its leaders but does not close may hold a verdict that a leaderless partition
 * has yet to learn. No list shows such a transaction. False: in the answer.
 */
static bool check_no_awaited_verdict(const struct ctl_http_call *call,
				     const struct deletion *deletion)
{
	if (deletion->leaderless == NULL)
		return true;
	ctl_http_problem(
		call->answer, 409, "not-closed",
		"start that partition's nodes, or delete its log first, and repeat the deletion",
		"log '%s' was not deleted: it does not close, and may hold the outcome of a "
		"transaction with %s, which has no leader. Some partitions may be closed already",
		deletion->name, deletion->leaderless);
	return false;
}

/* ---- the request ---- */

static bool is_permitted(const struct ctl_http_call *call, const char *name)
{
	const char *confirmed = ctl_http_query(call->request, "confirm");

	if (!ctl_api_spares_own_log(call, false))
		return false;
	if (dp_config_log(call->daemon->config, name) != NULL) {
		ctl_http_problem(
			call->answer, 409, "log-of-the-file",
			"remove its section there on all nodes, restart them and their control "
			"daemons one by one, and delete it again if it is still listed",
			"log '%s' is defined in the configuration file", name);
		return false;
	}
	if (!ctl_http_flag(call->request, "dry_run") &&
	    (confirmed == NULL || strcmp(SEAL_LOG_NAME(confirmed), name) != 0)) {
		ctl_http_problem(
			call->answer, 400, "not-confirmed", "add ?confirm= and the log's name",
			"deleting log '%.64s' deletes its records on all nodes, for good", name);
		return false;
	}
	return true;
}

/* The partitions that the log has now; 0: it was deleted. */
static uint32_t count_listed(const struct ctl_http_call *call, const struct deletion *deletion)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	const struct ctl_state_log *log;
	uint32_t count = 0;

	/* Without a quorum the record fails too. */
	(void)!ctl_ledger_catch_up(ledger, CTL_API_SECOND);
	log = ctl_state_find_log(ctl_ledger_lock(ledger), deletion->name);
	if (log != NULL && log->partitions[0].group == deletion->partitions[0].group)
		count = log->partition_count;
	ctl_ledger_unlock(ledger);
	return count;
}

/*
 * The log was deleted while this request waited, perhaps by the same request at another daemon. The
 * record names no groups, so any other request would now delete a new log of that name.
 */
static bool was_overtaken_by_itself(const struct ctl_http_call *call, struct deletion *deletion)
{
	bool repeated;

	deletion->count = 0;
	if (!ctl_api_find_repeated(call, &repeated))
		return false;
	if (!repeated)
		ctl_api_no_log(call->answer, deletion->name);
	return repeated;
}

/* Whether the name may be freed now. False: in the answer. */
static bool close_partitions(const struct ctl_http_call *call, const json_t *args,
			     struct deletion *deletion)
{
	bool force = ctl_http_flag(call->request, "force");
	bool had_leaders;
	uint32_t unready;
	uint32_t listed;

	if (!ctl_api_would_accept(call, "log.delete", args))
		return false;
	list_partitions(call, deletion);
	if (deletion->count == 0)
		return true;
	advance(call, deletion, CTL_CLOSE_UNCHECKED);
	unready = count_unclosable(deletion);
	had_leaders = count_in(deletion, CTL_CLOSE_FAILED) == 0;
	if ((force && unready != 0 && !check_no_stuck_transaction(call, deletion->name)) ||
	    !ctl_http_may_change(call))
		return false;
	if ((force || had_leaders) && !ctl_http_flag(call->request, "dry_run")) {
		advance(call, deletion, CTL_CLOSE_READY);
		await_archive(call->daemon, deletion);
	}
	if (count_unclosable(deletion) != 0)
		deletion->leaderless = find_leaderless(call->daemon, deletion->name);
	/* A transaction may have kept a partition open that was ready. */
	if (force && count_unclosable(deletion) > unready &&
	    (!check_no_stuck_transaction(call, deletion->name) ||
	     (had_leaders && !check_no_awaited_verdict(call, deletion))))
		return false;
	listed = count_listed(call, deletion);
	if (listed == 0)
		return was_overtaken_by_itself(call, deletion);
	if (listed != deletion->count) {
		ctl_http_problem(call->answer, 409, "not-closed", "repeat the deletion",
				 "log '%s' was not deleted: it has gained partitions meanwhile, "
				 "which are not closed",
				 deletion->name);
		return false;
	}
	if (!force && count_in(deletion, CTL_CLOSE_FAILED) != 0) {
		refuse_open(call, deletion);
		return false;
	}
	return true;
}

#define DELETED(X)                                                                                 \
	X(TEXT, log, "", deletion.name)                                                            \
	X(FLAG, deleted, "Not in a dry run", !ctl_http_flag(call->request, "dry_run"))             \
	X(FLAG, confirmed,                                                                         \
	  "All partitions are closed, or would be: no node can acknowledge another append. Null: " \
	  "the request was repeated, or the log was one of the configuration file",                \
	  deletion.count == 0 ? json_null() : json_boolean(warning == NULL), .none = true)         \
	X(FLAG, unarchived, "The archive is on, and may lack the log's last records",              \
	  deletion.is_unarchived, .optional = true)                                                \
	X(TEXT, warning, "Why the deletion is not confirmed, and what that risks",                 \
	  warning == NULL ? json_null() : json_string(warning), .none = true)
const struct ctl_resource ctl_api_deleted_log = CTL_RESOURCE("DeletedLog", DELETED);

void ctl_api_delete_log(const struct ctl_http_call *call)
{
	struct deletion deletion = {.name = call->request->parts[0]};
	bool repeated;
	json_t *args;

	if (ctl_http_flag(call->request, "force") &&
	    !ctl_gate_require(call, CTL_RULE_LOG_ADMIN, deletion.name))
		return;
	if (!is_permitted(call, deletion.name) || !ctl_api_find_repeated(call, &repeated))
		return;
	args = json_pack("{s:s}", "name", deletion.name);
	/* A repeated request must close nothing: the name may belong to a new log by now. */
	if ((repeated || close_partitions(call, args, &deletion)) &&
	    ctl_api_command(call, "log.delete", json_incref(args), NULL)) {
		char *warning = warning_of(&deletion);

		call->answer->json = CTL_OBJECT(DELETED);
		if (!deletion.is_unarchived)
			(void)json_object_del(call->answer->json, "unarchived");
		free(warning);
	}
	json_decref(args);
	free(deletion.leaderless);
	free(deletion.partitions);
}
