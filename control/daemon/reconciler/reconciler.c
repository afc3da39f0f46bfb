/*
 * The reconciler's thread keeps no state that matters: quorated stores its logs and nodes, and
 * commands can be repeated. After a crash, the node may host too little or too much until the next
 * daemon has compared.
 */
#include "control/daemon/reconciler/reconciler.h"
#include "control/daemon/reconciler/announce.h"
#include "control/daemon/reconciler/read_back.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/cluster/admin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ADMIN_TIMEOUT (5 * QR_SECOND) /* for an answer: opening a log makes files */
#define TURN (QR_SECOND / 2)	      /* the longest delay before the thread stops */
#define LOOK_AGAIN (5 * QR_SECOND)
#define TRY_AGAIN QR_SECOND
#define FRESH QR_SECOND	      /* so long a comparison holds */
#define NEWER (2 * QR_SECOND) /* for a picture, behind one that waits for a node that is away */
#define LONG_WAIT (10 * QR_SECOND) /* of read-back, after which the status names it */
#define PAGES_MAX QR_PARTITIONS_MAX
#define NO_LAYOUT UINT64_MAX /* the node does not run */

struct ctl_reconciler {
	const struct ctl_daemon *daemon;
	struct ctl_listing listing; /* the thread's own, as is the next */
	char version[64];	    /* `log version` before that listing; "": the node told none */
	struct store_roster_range *closed; /* the groups that the node has deleted, likewise */
	uint32_t closed_count;
	struct ctl_read_back read_back;
	qr_ns unfinished_ns; /* since when read-back has been unfinished; 0: it is not */
	enum wire_read_back reported;
	bool has_corrected_peers;
	bool has_changed_node; /* since the node last got a layout version */
	char *deleted;	   /* the deleted logs that came with that version; NULL before the first */
	uint64_t capacity; /* for ctl_reconciler_lacks_room */
	char *refusal;	   /* of so many more partitions, by `log room`; or NULL */
	unsigned refused_count;
	qr_ns capacity_until_ns;
	struct ctl_thread thread; /* its lock guards the fields below */
	struct ctl_reconciler_health health;
};

/* ---- talking to the local quorated ---- */

struct reply {
	char *answer;	   /* to free(); NULL: none came */
	char *text;	   /* behind its "ok"; NULL: there is none, */
	const char *error; /* and this is why */
};

__attribute__((format(printf, 2, 3))) static struct reply
ask(const struct ctl_reconciler *reconciler, const char *format, ...)
{
	const struct ctl_daemon *daemon = reconciler->daemon;
	struct reply reply = {.error = "no answer"};
	va_list arguments;
	char *command;

	va_start(arguments, format);
	command = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	reply.answer =
		ctl_admin_ask_node(daemon->config->run_dir, daemon->node, command, ADMIN_TIMEOUT);
	free(command);
	if (reply.answer != NULL)
		reply.text = ctl_admin_accepted(reply.answer, &reply.error);
	return reply;
}

static void report(struct ctl_reconciler *reconciler, const struct ctl_reconciler_health *health)
{
	(void)pthread_mutex_lock(&reconciler->thread.lock);
	reconciler->health = *health;
	(void)pthread_mutex_unlock(&reconciler->thread.lock);
}

/* All pages of `log list`. False: no answer, or none that helps; the reason is in `health`. */
static bool fetch_listing(struct ctl_reconciler *reconciler, struct ctl_reconciler_health *health)
{
	uint64_t next = 0;
	bool whole = true;

	free(reconciler->listing.logs);
	reconciler->listing = (struct ctl_listing){0};
	for (unsigned page = 0; whole && (page == 0 || next != 0); page++) {
		struct reply reply = ask(reconciler, "log list %" PRIu64, next);

		whole = reply.text != NULL && page < PAGES_MAX &&
			ctl_listing_take(&reconciler->listing, reply.text, &next);
		if (!whole) {
			(void)snprintf(health->problem, sizeof(health->problem),
				       "quorated does not report its logs (%s): is it the same "
				       "version as this daemon?",
				       reply.text == NULL ? reply.error : "its list is malformed");
		}
		free(reply.answer);
	}
	return whole;
}

/*
 * All pages of `layout deleted`, which release 0.5.0 refuses. Returns false if the node is silent.
 */
static bool fetch_closed(struct ctl_reconciler *reconciler)
{
	struct dp_lines_layout *page = ctl_heap_take(1, sizeof(*page));
	bool has_answered;

	reconciler->closed_count = 0;
	do {
		struct reply reply = ask(reconciler, "layout deleted %u", reconciler->closed_count);

		has_answered = reply.answer != NULL;
		if (reply.text == NULL || !dp_lines_read_layout(reply.text, page))
			page->deleted_count = 0;
		free(reply.answer);
		reconciler->closed = ctl_heap_resize(
			reconciler->closed, reconciler->closed_count + page->deleted_count + 1,
			sizeof(*reconciler->closed));
		for (uint32_t i = 0; i < page->deleted_count; i++)
			reconciler->closed[reconciler->closed_count++] = page->deleted[i];
	} while (page->deleted_count != 0 && reconciler->closed_count < STORE_ROSTER_CLOSED_MAX);
	free(page);
	return has_answered;
}

/*
 * Bring the listing up to date. The version comes first, so a change between two pages shows at the
 * next look. False: as above.
 */
static bool list(struct ctl_reconciler *reconciler, struct ctl_reconciler_health *health)
{
	struct reply reply = ask(reconciler, "log version");
	const char *version = reply.text != NULL ? reply.text : "";
	bool is_same = version[0] != '\0' && strcmp(version, reconciler->version) == 0;
	bool whole = reply.answer != NULL &&
		     (is_same || (fetch_listing(reconciler, health) && fetch_closed(reconciler)));

	health->reached = reply.answer != NULL;
	if (!health->reached) {
		(void)snprintf(health->problem, sizeof(health->problem),
			       "node %u does not run here: start its quorated",
			       reconciler->daemon->node);
	}
	(void)snprintf(reconciler->version, sizeof(reconciler->version), "%s",
		       whole ? version : "");
	free(reply.answer);
	return whole;
}

/* The command gets a deadline, because it may be outdated by the time a busy quorated reads it. */
static void send_command(struct ctl_reconciler *reconciler, const char *command, qr_ns since,
			 struct ctl_reconciler_health *health)
{
	struct reply reply = ask(reconciler, "before %" PRIu64 " %s", since + 2 * FRESH, command);

	reconciler->has_changed_node = true;
	if (reply.text == NULL) {
		int length = (int)strcspn(command, "\n");

		health->is_in_sync = false;
		(void)snprintf(health->problem, sizeof(health->problem), "'%.*s': %s", length,
			       command, reply.error);
		ctl_complain("node %u: '%.*s': %s; it is tried again", reconciler->daemon->node,
			     length, command, reply.error);
	}
	free(reply.answer);
}

/* Returns UINT64_MAX if the node gives no number. */
static uint64_t ask_number(const struct ctl_reconciler *reconciler, const char *command)
{
	struct reply reply = ask(reconciler, "%s", command);
	uint64_t number = UINT64_MAX;

	if (reply.text != NULL)
		(void)!dp_lines_number(dp_lines_word(&reply.text), UINT64_MAX, &number);
	free(reply.answer);
	return number;
}

/* The node passes this on, so that `cluster upgrade` and `status` need not reach every daemon. */
static void report_level(const struct ctl_reconciler *reconciler)
{
	free(ask(reconciler, "layout daemon %d %d", WIRE_LEVEL_NEWEST, reconciler->reported)
		     .answer);
}

/* A wait counts only while the node runs, because the status names a stopped node anyway. */
static void report_wait(struct ctl_reconciler *reconciler, bool has_node)
{
	enum wire_read_back wait = WIRE_READ_BACK_DONE;

	if (ctl_ledger_awaits_read_back(reconciler->daemon->ledger)) {
		wait = reconciler->read_back.lacks_logs ? WIRE_READ_BACK_LACKS_LOGS
							: WIRE_READ_BACK_LASTS;
	} else if (reconciler->read_back.obstacle[0] != '\0') {
		wait = WIRE_READ_BACK_CONFLICTS;
	}
	if (wait == WIRE_READ_BACK_DONE || !has_node) {
		reconciler->unfinished_ns = 0;
	} else if (reconciler->unfinished_ns == 0) {
		reconciler->unfinished_ns = ctl_clock_now();
	}
	if (reconciler->unfinished_ns == 0 ||
	    ctl_clock_now() - reconciler->unfinished_ns < LONG_WAIT)
		wait = WIRE_READ_BACK_DONE;
	if (wait == reconciler->reported)
		return;
	reconciler->reported = wait;
	report_level(reconciler);
}

/* What a comparison starts from. */
struct baseline {
	uint64_t layout; /* the node's version, before the state caught up with the control log */
	uint64_t next;	 /* of the state after that */
};

/*
 * The node matches the state: give its layout a version, so that its peers and clients prefer it.
 * Records that change no log and no node cause no new version. Returns false to be called again.
 */
static bool set_layout(struct ctl_reconciler *reconciler, const struct baseline *baseline)
{
	char *deleted = ctl_diff_print_deleted(ctl_ledger_lock(reconciler->daemon->ledger));
	struct reply reply;

	ctl_ledger_unlock(reconciler->daemon->ledger);
	if (baseline->layout == NO_LAYOUT || baseline->next == 0 ||
	    !reconciler->read_back.may_publish ||
	    (baseline->layout != 0 && !reconciler->has_changed_node &&
	     reconciler->deleted != NULL && strcmp(deleted, reconciler->deleted) == 0)) {
		free(deleted);
		return true;
	}
	reply = ask(reconciler, "layout set %" PRIu64 " %" PRIu64 "%s", baseline->layout,
		    ctl_diff_layout_version(baseline->layout, baseline->next), deleted);
	reconciler->has_changed_node = reply.text == NULL;
	free(reconciler->deleted);
	reconciler->deleted = deleted;
	free(reply.answer);
	return !reconciler->has_changed_node;
}

/* ---- reconciling ---- */

/* False: the state is being made anew. */
static bool compare(const struct ctl_reconciler *reconciler, const struct ctl_picture *picture,
		    uint64_t least, struct ctl_diff *diff)
{
	const struct ctl_state *state = ctl_ledger_lock(reconciler->daemon->ledger);
	bool whole = ctl_state_next(state) >= least;

	ctl_diff_fini(diff);
	if (whole)
		ctl_diff_find(state, picture, &reconciler->listing, diff);
	ctl_ledger_unlock(reconciler->daemon->ledger);
	return whole;
}

/*
 * Whether a comparison still holds. There may be hundreds of commands, and this process may have
 * been paused: a node that has come back to a log meanwhile would be told to give it up.
 */
static bool is_fresh(const struct ctl_reconciler *reconciler, const struct ctl_diff *diff,
		     qr_ns since)
{
	return ctl_ledger_applied(reconciler->daemon->ledger) == diff->next &&
	       ctl_clock_now() - since < FRESH;
}

/*
 * With the newest picture. Where that says whether a replica goes, with a newer one: who has just
 * been removed from a log may be a member in the first, and who has just come back may be none.
 * @param ret_since  what was compared may be wrong since then.
 */
static bool compare_now(const struct ctl_reconciler *reconciler, uint64_t least,
			struct ctl_diff *diff, qr_ns *ret_since)
{
	const struct ctl_picture *picture = ctl_watch_peek(reconciler->daemon->watch);
	const struct ctl_picture *newer = NULL;
	bool whole;

	*ret_since = ctl_clock_now();
	whole = compare(reconciler, picture, least, diff);
	if (whole && diff->leaving > 0) {
		*ret_since = picture->taken_ns;
		newer = ctl_watch_next(reconciler->daemon->watch, NEWER);
	}
	ctl_watch_release(reconciler->daemon->watch, picture);
	if (newer != NULL) {
		*ret_since = newer->taken_ns;
		whole = compare(reconciler, newer, least, diff);
		ctl_watch_release(reconciler->daemon->watch, newer);
	}
	return whole;
}

static void note_obstacle(struct ctl_reconciler *reconciler, struct ctl_reconciler_health *health)
{
	const struct ctl_state *state = ctl_ledger_lock(reconciler->daemon->ledger);
	bool is_adopted = ctl_state_archive(state) == NULL && ctl_state_held_timeline(state) != 0;

	ctl_ledger_unlock(reconciler->daemon->ledger);
	(void)snprintf(health->unknown, sizeof(health->unknown), "%s",
		       is_adopted ? "the nodes keep records for an archive that the control log "
				    "has lost: run 'quorate archive enable', or 'archive disable'"
				  : reconciler->read_back.obstacle);
	/* Only this thread writes the health. */
	if (health->unknown[0] != '\0' && strcmp(health->unknown, reconciler->health.unknown) != 0)
		ctl_complain("%s", health->unknown);
}

static char *ask_room(const struct ctl_reconciler *reconciler, unsigned more)
{
	struct reply reply = ask(reconciler, "log room %u", more);
	bool is_refused = reply.answer != NULL && reply.text == NULL;
	char *lacks = is_refused ? ctl_heap_print("%s", reply.error) : NULL;

	free(reply.answer);
	return lacks;
}

/* A node that is opening replicas answers slowly, so a burst of requests shares one answer. */
char *ctl_reconciler_lacks_room(struct ctl_reconciler *reconciler, unsigned more, unsigned total)
{
	if (ctl_clock_now() >= reconciler->capacity_until_ns) {
		reconciler->capacity = ask_number(reconciler, "log capacity");
		reconciler->refused_count = 0;
		reconciler->capacity_until_ns = ctl_clock_now() + FRESH;
	}
	if (total <= reconciler->capacity)
		return NULL;
	if (reconciler->refused_count != more) {
		free(reconciler->refusal);
		reconciler->refusal = ask_room(reconciler, more);
		reconciler->refused_count = more;
	}
	if (reconciler->refusal != NULL)
		return ctl_heap_print("%s", reconciler->refusal);
	return ctl_heap_print("node %u would have %u partitions, and has the memory for %llu",
			      reconciler->daemon->node, total,
			      (unsigned long long)reconciler->capacity);
}

/* Give the node its peers' addresses before any log that those peers host. */
static void reconcile_nodes(struct ctl_reconciler *reconciler, struct ctl_reconciler_health *health)
{
	struct store_node nodes[QR_NODE_MAX];
	struct reply reply = ask(reconciler, "node list");
	uint32_t count = 0;

	if (reply.text != NULL)
		ctl_announce_generations(reconciler->daemon, reply.text);
	if (reply.text != NULL && !reconciler->has_corrected_peers) {
		reconciler->has_corrected_peers = ctl_announce_peer_addresses(
			reconciler->daemon->ledger, reconciler->daemon->config,
			reconciler->daemon->node, reply.text);
	}
	if (reply.text != NULL && reconciler->has_corrected_peers) {
		count = ctl_diff_find_nodes(ctl_ledger_lock(reconciler->daemon->ledger),
					    reconciler->daemon->node, reply.text, nodes);
		ctl_ledger_unlock(reconciler->daemon->ledger);
	}
	for (uint32_t i = 0; i < count; i++) {
		char *command = nodes[i].is_gone && nodes[i].generation == 0
					? ctl_heap_print("node gone %u", nodes[i].node)
					: ctl_heap_print("node set %s",
							 dp_lines_print_node(&nodes[i]).text);

		send_command(reconciler, command, ctl_clock_now(), health);
		free(command);
	}
	free(reply.answer);
}

/* Tell the node whether to keep entries for the archive. Only a timeline that has ended may go. */
static void reconcile_archive(struct ctl_reconciler *reconciler, uint64_t timeline, qr_ns since,
			      struct ctl_reconciler_health *health)
{
	struct ctl_ledger *ledger = reconciler->daemon->ledger;
	bool remembers = ctl_ledger_version(ledger) >= CTL_STATE_VERSION_REVISIONS;
	const struct ctl_state *state = ctl_ledger_lock(ledger);
	uint64_t wanted = ctl_state_held_timeline(state);
	bool may_change = !remembers || ctl_state_knows_timeline(state, timeline);
	char command[64];

	ctl_ledger_unlock(ledger);
	(void)snprintf(command, sizeof(command), "layout archive %llu", (unsigned long long)wanted);
	if (timeline != wanted && may_change)
		send_command(reconciler, command, since, health);
}

/* @param ret_timeline  the node's. */
static enum ctl_read_back_result read_back(struct ctl_reconciler *reconciler,
					   const struct baseline *baseline, uint64_t *ret_timeline)
{
	const struct ctl_node_layout node = {
		.listing = &reconciler->listing,
		.deleted = {reconciler->closed, reconciler->closed_count},
		.timeline = ask_number(reconciler, "layout archive"),
		.layout = baseline->layout,
	};
	enum ctl_read_back_result result;

	*ret_timeline = node.timeline;
	if (node.timeline == UINT64_MAX)
		return CTL_READ_BACK_WAITS;
	result = ctl_read_back_advance(&reconciler->read_back, reconciler->daemon, node);
	/* A new version tells the other daemons that the state is complete again. */
	reconciler->has_changed_node = reconciler->has_changed_node || result != CTL_READ_BACK_DONE;
	return result;
}

/* Send the diff's commands while the diff is fresh. Returns false if some are left. */
static bool apply_diff(struct ctl_reconciler *reconciler, const struct ctl_diff *diff, qr_ns since,
		       struct ctl_reconciler_health *health)
{
	uint32_t done = 0;

	while (done < ctl_diff_size(diff) && (done == 0 || is_fresh(reconciler, diff, since))) {
		char *command = ctl_diff_command(diff, &done);

		send_command(reconciler, command, since, health);
		free(command);
	}
	return done == ctl_diff_size(diff);
}

/*
 * List the node's logs, read back what is newer there, and compare. A failure is in `health`.
 * Returns false to start again at once.
 */
static bool prepare(struct ctl_reconciler *reconciler, const struct baseline *baseline,
		    struct ctl_diff *diff, qr_ns *ret_since, struct ctl_reconciler_health *health)
{
	enum ctl_read_back_result result;
	uint64_t timeline;

	if (!list(reconciler, health)) {
		health->is_in_sync = false;
		return true;
	}
	if (ask_number(reconciler, "layout") != baseline->layout)
		return false; /* a peer's layout has come, which may be newer than the state */
	result = read_back(reconciler, baseline, &timeline);
	if (result == CTL_READ_BACK_WROTE)
		return false;
	if (result == CTL_READ_BACK_DONE &&
	    compare_now(reconciler, baseline->next, diff, ret_since)) {
		reconcile_archive(reconciler, timeline, *ret_since, health);
		return true;
	}
	health->is_in_sync = false;
	(void)snprintf(
		health->problem, sizeof(health->problem), "%s",
		result == CTL_READ_BACK_DONE ? "the control log is being read from its beginning"
		: reconciler->read_back.lacks_logs
			? "other nodes have logs that this one lacks: start their control daemons"
			: "the daemon is reading the logs back from the nodes: wait, unless "
			  "'quorate status' names a problem of the control log or its disks");
	return true;
}

/*
 * Have the node host what it should, as far as is known.
 * @return when to look again, from now.
 */
static qr_ns reconcile(struct ctl_reconciler *reconciler, const struct baseline *baseline)
{
	struct ctl_reconciler_health health = {.is_in_sync = true};
	struct ctl_diff diff = {0};
	qr_ns again = LOOK_AGAIN;
	qr_ns since = 0;
	bool is_applied;

	reconcile_nodes(reconciler, &health);
	if (!prepare(reconciler, baseline, &diff, &since, &health))
		return 0;
	note_obstacle(reconciler, &health);
	is_applied = apply_diff(reconciler, &diff, since, &health);
	if (health.is_in_sync && is_applied && !set_layout(reconciler, baseline))
		again = TRY_AGAIN;
	/* The node may have changes that are newer than its version. */
	reconciler->has_changed_node = reconciler->has_changed_node || diff.next != baseline->next;
	if (!health.is_in_sync) {
		again = TRY_AGAIN;
	} else if (!is_applied) {
		health.is_in_sync = false;
		(void)snprintf(health.problem, sizeof(health.problem),
			       "the daemon is sending node %u its logs", reconciler->daemon->node);
		again = 0;
	} else if (diff.failed > 0) {
		health.is_in_sync = false;
		again = TRY_AGAIN;
		memcpy(health.problem, diff.problem, sizeof(health.problem));
		ctl_complain("%s", diff.problem);
	}
	ctl_diff_fini(&diff);
	report(reconciler, &health);
	return again;
}

/* Whether the state can be acted by: it has all that is committed now, up to *ret_next. Asked each
 * time: a control log that was restored older is read from its beginning. */
static bool is_current(struct ctl_reconciler *reconciler, uint64_t *ret_next)
{
	struct ctl_reconciler_health health = {.is_in_sync = false};
	bool caught_up = ctl_ledger_catch_up(reconciler->daemon->ledger, QR_SECOND) == QR_OK;
	const struct ctl_state *state = ctl_ledger_lock(reconciler->daemon->ledger);
	uint32_t later = ctl_state_later(state);

	*ret_next = ctl_state_next(state);
	ctl_ledger_unlock(reconciler->daemon->ledger);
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
			       reconciler->daemon->node);
	}
	report(reconciler, &health);
	return false;
}

/* A state that replaces another may be that of an older control log. */
static void note_replacement(struct ctl_reconciler *reconciler)
{
	struct ctl_ledger_health ledger;

	ctl_ledger_get_health(reconciler->daemon->ledger, &ledger);
	if (ledger.replacements == reconciler->read_back.replacements)
		return;
	json_decref(reconciler->read_back.tried);
	reconciler->read_back = (struct ctl_read_back){.replacements = ledger.replacements};
	reconciler->has_changed_node = true;
}

static void *run(void *context)
{
	struct ctl_reconciler *reconciler = context;
	struct baseline baseline = {0};
	uint64_t seen = 0;
	qr_ns next = 0;

	while (!reconciler->thread.is_stopping) {
		uint64_t applied = ctl_ledger_applied(reconciler->daemon->ledger);
		bool may_act;

		if (applied == seen && ctl_clock_now() < next) {
			/* until another record was applied */
			(void)!ctl_ledger_wait(
				reconciler->daemon->ledger, applied,
				qr_earlier(TURN, next - qr_earlier(next, ctl_clock_now())));
			continue;
		}
		seen = applied;
		report_level(reconciler);
		baseline.layout = ask_number(reconciler, "layout");
		may_act = is_current(reconciler, &baseline.next);
		note_replacement(reconciler); /* Catching up may have replaced the state. */
		next = may_act ? reconcile(reconciler, &baseline) : TRY_AGAIN;
		report_wait(reconciler, baseline.layout != NO_LAYOUT);
		if (ctl_ledger_awaits_read_back(reconciler->daemon->ledger))
			next = qr_earlier(next, TURN / 2); /* requests wait for it */
		next += ctl_clock_now();
	}
	return NULL;
}

void ctl_reconciler_get_health(struct ctl_reconciler *reconciler,
			       struct ctl_reconciler_health *ret_health)
{
	(void)pthread_mutex_lock(&reconciler->thread.lock);
	*ret_health = reconciler->health;
	(void)pthread_mutex_unlock(&reconciler->thread.lock);
}

enum qr_error ctl_reconciler_start(const struct ctl_daemon *daemon,
				   struct ctl_reconciler **ret_reconciler)
{
	struct ctl_reconciler *reconciler = ctl_heap_take(1, sizeof(*reconciler));

	reconciler->daemon = daemon;
	*ret_reconciler = reconciler;
	return ctl_thread_launch(&reconciler->thread, "reconciler", run, reconciler);
}

void ctl_reconciler_stop(struct ctl_reconciler *reconciler)
{
	if (reconciler == NULL)
		return;
	ctl_thread_stop(&reconciler->thread);
	free(reconciler->listing.logs);
	free(reconciler->closed);
	json_decref(reconciler->read_back.tried);
	free(reconciler->deleted);
	free(reconciler->refusal);
	free(reconciler);
}
