/*
 * The keeper's thread. It remembers nothing that matters: quorated remembers what it was told, and
 * commands can be repeated. A crash anywhere leaves a node that hosts less than it should, or more,
 * until the next daemon has compared.
 */
#include "control/reconciler/reconciler.h"
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/cluster/admin.h"
#include "control/reconciler/announce.h"
#include "control/reconciler/diff.h"
#include "control/runtime/daemon.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECOND 1000000000ull
#define PATIENCE (5 * SECOND) /* for an answer: opening a log makes files */
#define TURN (SECOND / 2)     /* at most until a wish to stop is seen */
#define LOOK_AGAIN (5 * SECOND)
#define TRY_AGAIN SECOND
#define FRESH SECOND	   /* so long a comparison holds */
#define NEWER (2 * SECOND) /* for a picture, behind one that waits for a node that is away */
#define PAGES_MAX 1024
#define NO_LAYOUT UINT64_MAX /* the node does not run, or its release has no layout versions */

struct ctl_keeper {
	const struct ctl_daemon *daemon;
	pthread_t thread;
	atomic_bool stop;
	struct ctl_listing listing; /* the thread's own, as is the next */
	char version[64];	    /* `log version` before that listing; "": the node told none */
	bool is_refused; /* services.adopt: each further try would be a record, and cause a look */
	bool has_corrected_peers;
	bool has_changed_node; /* since the node last got a layout version */
	char *deleted; /* the deleted logs that came with that version; NULL before the first */
	pthread_mutex_t lock; /* over what follows */
	struct ctl_keeper_health health;
	uint32_t unknown_count;
	struct store_roster_log *unknown; /* of logs that the control log does not have */
};

/* ---- talking to the local quorated ---- */

bool ctl_keeper_is_socket_of(const char *socket_name, qr_node node)
{
	static const char begin[] = "admin-node";

	if (strncmp(socket_name, begin, strlen(begin)) != 0)
		return false;
	socket_name += strlen(begin);
	for (;;) {
		char *end;
		unsigned long number = strtoul(socket_name, &end, 10);

		if (end == socket_name)
			return false;
		if (number == node)
			return true;
		if (*end != '-')
			return false;
		socket_name = end + 1;
	}
}

/* One of the sockets that have the node; a process that has ended leaves its own. */
char *ctl_keeper_ask(const struct dp_config *config, qr_node node, const char *command,
		     qr_ns timeout)
{
	DIR *directory = opendir(config->run_dir);
	const struct dirent *entry;
	char *answer = NULL;

	if (directory == NULL)
		return NULL;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this function's own */
	while (answer == NULL && (entry = readdir(directory)) != NULL) {
		char *path;

		if (!ctl_keeper_is_socket_of(entry->d_name, node))
			continue;
		path = ctl_heap_print("%s/%s", config->run_dir, entry->d_name);
		answer = ctl_admin_exchange(path, command, timeout);
		free(path);
	}
	(void)closedir(directory);
	return answer;
}

struct reply {
	char *answer;	   /* to free(); NULL: none came */
	char *text;	   /* behind its "ok"; NULL: there is none, */
	const char *error; /* and this is why */
};

static struct reply ask(const struct ctl_keeper *keeper, const char *command)
{
	struct reply reply = {
		.answer = ctl_keeper_ask(keeper->daemon->config, keeper->daemon->node, command,
					 PATIENCE),
		.error = "no answer",
	};

	if (reply.answer != NULL)
		reply.text = ctl_admin_accepted(reply.answer, &reply.error);
	return reply;
}

static void report(struct ctl_keeper *keeper, const struct ctl_keeper_health *health)
{
	(void)pthread_mutex_lock(&keeper->lock);
	keeper->health = *health;
	(void)pthread_mutex_unlock(&keeper->lock);
}

/* All pages of `log list`. False: no answer, or none that helps; the reason is in `health`. */
static bool list_anew(struct ctl_keeper *keeper, struct ctl_keeper_health *health)
{
	uint64_t next = 0;
	bool whole = true;

	free(keeper->listing.logs);
	keeper->listing = (struct ctl_listing){0};
	for (unsigned page = 0; whole && (page == 0 || next != 0); page++) {
		char *command = ctl_heap_print("log list %llu", (unsigned long long)next);
		struct reply reply = ask(keeper, command);

		whole = reply.text != NULL && page < PAGES_MAX &&
			ctl_listing_take(&keeper->listing, reply.text, &next);
		if (!whole) {
			(void)snprintf(health->problem, sizeof(health->problem),
				       "quorated does not report its logs (%s): is it the same "
				       "version as this daemon?",
				       reply.text == NULL ? reply.error : "its list is malformed");
		}
		free(command);
		free(reply.answer);
	}
	return whole;
}

/*
 * Bring the listing up to date. The version comes first, so a change between two pages shows at the
 * next look. False: as above.
 */
static bool list(struct ctl_keeper *keeper, struct ctl_keeper_health *health)
{
	struct reply reply = ask(keeper, "log version");
	const char *version = reply.text != NULL ? reply.text : "";
	bool is_same = version[0] != '\0' && strcmp(version, keeper->version) == 0;
	bool whole = reply.answer != NULL && (is_same || list_anew(keeper, health));

	health->reached = reply.answer != NULL;
	if (!health->reached) {
		(void)snprintf(health->problem, sizeof(health->problem),
			       "node %u does not run here: start its quorated",
			       keeper->daemon->node);
	}
	(void)snprintf(keeper->version, sizeof(keeper->version), "%s", whole ? version : "");
	free(reply.answer);
	return whole;
}

/* In time or not at all: it may wait for a quorated that is busy, and be wrong by then. */
static void give(struct ctl_keeper *keeper, const char *command, qr_ns since,
		 struct ctl_keeper_health *health)
{
	char *timely =
		ctl_heap_print("before %llu %s", (unsigned long long)(since + 2 * FRESH), command);
	struct reply reply = ask(keeper, timely);

	keeper->has_changed_node = true;
	if (reply.text == NULL) {
		int length = (int)strcspn(command, "\n");

		if (strstr(reply.error, WIRE_SERVICES_LOG ": names of users' logs") != NULL) {
			reply.error = "this version of quorated has no services: restart it with "
				      "the new version";
		}
		health->kept = false;
		(void)snprintf(health->problem, sizeof(health->problem), "'%.*s': %s", length,
			       command, reply.error);
		ctl_complain("node %u: '%.*s': %s; it is tried again", keeper->daemon->node, length,
			     command, reply.error);
	}
	free(timely);
	free(reply.answer);
}

static uint64_t ask_layout(const struct ctl_keeper *keeper)
{
	struct reply reply = ask(keeper, "layout");
	uint64_t version = NO_LAYOUT;

	if (reply.text != NULL)
		(void)!dp_lines_number(dp_lines_word(&reply.text), UINT64_MAX, &version);
	free(reply.answer);
	return version;
}

/* What a look at the node starts from. */
struct baseline {
	uint64_t layout; /* the node's version, before the state caught up with the control log */
	uint64_t next;	 /* of the state after that */
};

/*
 * The node matches the state: give its layout a version, so that its peers and clients prefer it.
 * Records that change no log and no node cause no new version. Returns false to be called again.
 */
static bool set_layout(struct ctl_keeper *keeper, const struct baseline *baseline)
{
	char *deleted = ctl_gap_print_deleted(ctl_ledger_lock(keeper->daemon->ledger));
	struct reply reply = {0};
	char *command;

	ctl_ledger_unlock(keeper->daemon->ledger);
	if (baseline->layout == NO_LAYOUT || baseline->next == 0 ||
	    (baseline->layout != 0 && !keeper->has_changed_node && keeper->deleted != NULL &&
	     strcmp(deleted, keeper->deleted) == 0)) {
		free(deleted);
		return true;
	}
	command = ctl_heap_print(
		"layout set %llu %llu%s", (unsigned long long)baseline->layout,
		(unsigned long long)ctl_gap_layout_version(baseline->layout, baseline->next),
		deleted);
	reply = ask(keeper, command);
	keeper->has_changed_node = reply.text == NULL;
	free(keeper->deleted);
	keeper->deleted = deleted;
	free(command);
	free(reply.answer);
	return !keeper->has_changed_node;
}

/* ---- keeping ---- */

/* False: the state is being made anew. */
static bool compare(const struct ctl_keeper *keeper, const struct ctl_picture *picture,
		    uint64_t least, struct ctl_gap *gap)
{
	const struct ctl_state *state = ctl_ledger_lock(keeper->daemon->ledger);
	bool whole = ctl_state_next(state) >= least;

	ctl_gap_fini(gap);
	if (whole)
		ctl_gap_find(state, picture, &keeper->listing, gap);
	ctl_ledger_unlock(keeper->daemon->ledger);
	return whole;
}

/*
 * Whether a comparison still holds. There may be hundreds of commands, and this process may have
 * been paused: a node that has come back to a log meanwhile would be told to give it up.
 */
static bool is_fresh(const struct ctl_keeper *keeper, const struct ctl_gap *gap, qr_ns since)
{
	return ctl_ledger_applied(keeper->daemon->ledger) == gap->next &&
	       ctl_clock_now() - since < FRESH;
}

/*
 * With the newest picture. Where that says whether a replica goes, with a newer one: who has just
 * been removed from a log may be a member in the first, and who has just come back may be none.
 * @param ret_since  what was compared may be wrong since then.
 */
static bool compare_now(const struct ctl_keeper *keeper, uint64_t least, struct ctl_gap *gap,
			qr_ns *ret_since)
{
	const struct ctl_picture *picture = ctl_watch_peek(keeper->daemon->watch);
	const struct ctl_picture *newer = NULL;
	bool whole;

	*ret_since = ctl_clock_now();
	whole = compare(keeper, picture, least, gap);
	if (whole && gap->leaving > 0) {
		*ret_since = picture->taken_ns;
		newer = ctl_watch_next(keeper->daemon->watch, NEWER);
	}
	ctl_watch_release(keeper->daemon->watch, picture);
	if (newer != NULL) {
		*ret_since = newer->taken_ns;
		whole = compare(keeper, newer, least, gap);
		ctl_watch_release(keeper->daemon->watch, newer);
	}
	return whole;
}

/* A log that the control log does not know: its records are there, and nobody governs it. */
static void note_unknown(struct ctl_keeper *keeper, struct ctl_gap *gap,
			 struct ctl_keeper_health *health)
{
	const char *name = NULL;
	char *text = NULL;
	bool news;

	for (uint32_t i = 0; name == NULL && i < gap->unknown_count; i++) {
		if (strcmp(gap->unknown[i].name, WIRE_SERVICES_LOG) != 0) /* see adopt_services */
			name = gap->unknown[i].name;
	}
	if (name != NULL) {
		text = ctl_heap_print("node %u has log '%s', which the control log does not know "
				      "(was that lost, or restored from an older backup?): adopt "
				      "it with 'quorate log create %s --adopt'",
				      keeper->daemon->node, name, name);
	} else if (gap->altered[0] != '\0') {
		text = ctl_heap_print("node %u keeps log '%s' by a retention that neither the file "
				      "nor the control log has: set it with 'quorate log alter %s'",
				      keeper->daemon->node, gap->altered, gap->altered);
	}
	(void)snprintf(health->unknown, sizeof(health->unknown), "%s", text != NULL ? text : "");
	free(text);
	(void)pthread_mutex_lock(&keeper->lock);
	news = health->unknown[0] != '\0' && strcmp(health->unknown, keeper->health.unknown) != 0;
	free(keeper->unknown);
	keeper->unknown = gap->unknown;
	keeper->unknown_count = gap->unknown_count;
	(void)pthread_mutex_unlock(&keeper->lock);
	gap->unknown = NULL;
	gap->unknown_count = 0;
	if (news)
		ctl_complain("%s", health->unknown);
}

char *ctl_keeper_lacks_room(const struct ctl_keeper *keeper, unsigned more)
{
	char *command = ctl_heap_print("log room %u", more);
	struct reply reply = ask(keeper, command);
	bool known = reply.answer != NULL && reply.text == NULL &&
		     strstr(reply.error, "not a command") == NULL; /* of an older release */
	char *lacks = known ? ctl_heap_print("%s", reply.error) : NULL;

	free(command);
	free(reply.answer);
	return lacks;
}

json_t *ctl_keeper_find_unknown(struct ctl_keeper *keeper, const char *name)
{
	const struct ctl_state_log *log =
		ctl_state_find_log(ctl_ledger_lock(keeper->daemon->ledger), name);
	uint32_t from = log != NULL ? log->partition_count : 0;
	json_t *args;

	ctl_ledger_unlock(keeper->daemon->ledger);
	(void)pthread_mutex_lock(&keeper->lock);
	args = ctl_gap_find_unknown(keeper->unknown, keeper->unknown_count, name, from);
	(void)pthread_mutex_unlock(&keeper->lock);
	return args;
}

/* Lookups would miss what is registered in it, so it does not wait for an operator. */
static void adopt_services(struct ctl_keeper *keeper)
{
	json_t *args =
		keeper->is_refused ? NULL : ctl_keeper_find_unknown(keeper, WIRE_SERVICES_LOG);
	char *refusal = NULL;

	if (args != NULL)
		(void)ctl_daemon_submit(keeper->daemon, "services.adopt", args, SECOND, &refusal);
	if (refusal != NULL) {
		ctl_complain("the services log cannot be adopted (%s), so lookups fail: restore a "
			     "control log that has it, and start the daemons again",
			     refusal);
		keeper->is_refused = true;
	}
	free(refusal);
}

/* Have the node know where the others are, before it is told that they host something. */
static void keep_nodes(struct ctl_keeper *keeper, struct ctl_keeper_health *health)
{
	struct store_node nodes[QR_NODE_MAX];
	struct reply reply = ask(keeper, "node list");
	uint32_t count = 0;

	if (reply.text != NULL && !keeper->has_corrected_peers) {
		keeper->has_corrected_peers =
			ctl_arrival_correct_peers(keeper->daemon->ledger, keeper->daemon->config,
						  keeper->daemon->node, reply.text);
	}
	if (reply.text != NULL && keeper->has_corrected_peers) {
		count = ctl_gap_find_nodes(ctl_ledger_lock(keeper->daemon->ledger),
					   keeper->daemon->node, reply.text, nodes);
		ctl_ledger_unlock(keeper->daemon->ledger);
	}
	for (uint32_t i = 0; i < count; i++) {
		char *command = nodes[i].is_gone
					? ctl_heap_print("node gone %u", nodes[i].node)
					: ctl_heap_print("node set %s",
							 dp_lines_print_node(&nodes[i]).text);

		give(keeper, command, ctl_clock_now(), health);
		free(command);
	}
	free(reply.answer);
}

/* The commands that close a gap, as long as it is fresh. False: some are left. */
static bool close_gap(struct ctl_keeper *keeper, const struct ctl_gap *gap, qr_ns since,
		      struct ctl_keeper_health *health)
{
	bool many = keeper->version[0] != '\0';
	uint32_t done = 0;

	while (done < ctl_gap_size(gap) && (done == 0 || is_fresh(keeper, gap, since))) {
		char *command = ctl_gap_command(gap, many, &done);

		give(keeper, command, since, health);
		free(command);
	}
	return done == ctl_gap_size(gap);
}

/*
 * Have the node host what it should, as far as is known.
 * @return when to look again, from now.
 */
static qr_ns keep(struct ctl_keeper *keeper, const struct baseline *baseline)
{
	struct ctl_keeper_health health = {.kept = true};
	struct ctl_gap gap = {0};
	qr_ns again = LOOK_AGAIN;
	qr_ns since = 0;
	bool closed;

	keep_nodes(keeper, &health);
	if (!list(keeper, &health)) {
		health.kept = false;
	} else if (ask_layout(keeper) != baseline->layout) {
		return 0; /* a peer's layout has come, which may be newer than the state */
	} else if (!compare_now(keeper, baseline->next, &gap, &since)) {
		health.kept = false;
		(void)snprintf(health.problem, sizeof(health.problem),
			       "the control log is being read from its beginning");
	}
	note_unknown(keeper, &gap, &health);
	closed = close_gap(keeper, &gap, since, &health);
	if (health.kept && closed && !set_layout(keeper, baseline))
		again = TRY_AGAIN;
	/* The node may have changes that are newer than its version. */
	keeper->has_changed_node = keeper->has_changed_node || gap.next != baseline->next;
	if (!health.kept) {
		again = TRY_AGAIN;
	} else if (!closed) {
		health.kept = false;
		(void)snprintf(health.problem, sizeof(health.problem),
			       "the daemon is sending node %u its logs", keeper->daemon->node);
		again = 0;
	} else if (gap.failed > 0) {
		health.kept = false;
		again = TRY_AGAIN;
		memcpy(health.problem, gap.problem, sizeof(health.problem));
		ctl_complain("%s", gap.problem);
	}
	ctl_gap_fini(&gap);
	report(keeper, &health);
	adopt_services(keeper);
	return again;
}

/* Whether the state can be acted by: it has all that is committed now, up to *ret_next. Asked each
 * time: a control log that was restored older is read from its beginning. */
static bool is_current(struct ctl_keeper *keeper, uint64_t *ret_next)
{
	struct ctl_keeper_health health = {.kept = false};
	bool caught_up = ctl_ledger_catch_up(keeper->daemon->ledger, SECOND) == QR_OK;
	const struct ctl_state *state = ctl_ledger_lock(keeper->daemon->ledger);
	uint32_t later = ctl_state_later(state);

	*ret_next = ctl_state_next(state);
	ctl_ledger_unlock(keeper->daemon->ledger);
	if (caught_up && later == 0)
		return true;
	if (later != 0) {
		(void)snprintf(health.problem, sizeof(health.problem),
			       "the control log has records of version %u, which this daemon does "
			       "not know: update quorate on this machine",
			       later);
		ctl_complain("%s", health.problem);
	} else {
		(void)snprintf(health.problem, sizeof(health.problem),
			       "the daemon cannot tell which logs node %u should host: the control "
			       "log does not answer",
			       keeper->daemon->node);
	}
	report(keeper, &health);
	return false;
}

static void *run(void *context)
{
	struct ctl_keeper *keeper = context;
	struct baseline baseline = {0};
	uint64_t seen = 0;
	qr_ns next = 0;

	while (!atomic_load(&keeper->stop)) {
		uint64_t applied = ctl_ledger_applied(keeper->daemon->ledger);

		if (applied == seen && ctl_clock_now() < next) {
			/* until another record was applied */
			(void)!ctl_ledger_wait(keeper->daemon->ledger, applied, TURN);
			continue;
		}
		seen = applied;
		baseline.layout = ask_layout(keeper);
		next = is_current(keeper, &baseline.next) ? keep(keeper, &baseline) : TRY_AGAIN;
		next += ctl_clock_now();
	}
	return NULL;
}

void ctl_keeper_look(struct ctl_keeper *keeper, struct ctl_keeper_health *ret_health)
{
	(void)pthread_mutex_lock(&keeper->lock);
	*ret_health = keeper->health;
	(void)pthread_mutex_unlock(&keeper->lock);
}

enum qr_error ctl_keeper_start(const struct ctl_daemon *daemon, struct ctl_keeper **ret_keeper)
{
	struct ctl_keeper *keeper = ctl_heap_take(1, sizeof(*keeper));

	keeper->daemon = daemon;
	(void)pthread_mutex_init(&keeper->lock, NULL);
	if (pthread_create(&keeper->thread, NULL, run, keeper) != 0) {
		ctl_complain("no thread can be started: raise the limit of tasks (TasksMax)");
		(void)pthread_mutex_destroy(&keeper->lock);
		free(keeper);
		return QR_NO_MEMORY;
	}
	*ret_keeper = keeper;
	return QR_OK;
}

void ctl_keeper_stop(struct ctl_keeper *keeper)
{
	if (keeper == NULL)
		return;
	atomic_store(&keeper->stop, true);
	(void)pthread_join(keeper->thread, NULL);
	(void)pthread_mutex_destroy(&keeper->lock);
	free(keeper->listing.logs);
	free(keeper->unknown);
	free(keeper->deleted);
	free(keeper);
}
