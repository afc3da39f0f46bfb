/*
 * The logs that a hosted node knows; the main thread's part. The configuration seeds the list. Logs
 * that are made, and logs that are changed, while the node runs are remembered in its data
 * directory (storage/io/roster.h), so it serves them after a restart without being told again. What
 * was changed by a command stays so, whatever the configuration says.
 *
 * A row's settings change only for a higher revision, or while both revisions are 0. An offer of
 * older settings is no error, and the node follows the rest of it.
 *
 * Making one: its folder and files are made and opened (replicas.c); the node remembers it; then
 * the roster that names it is published, and the cores follow (dataplane/node/hosted.c). Deleting
 * one: the node remembers that the number is used up; a roster without it is published; when the
 * core and the disk ring have let go of it, its files are removed.
 *
 * Whose replica was removed here has forgotten what it promised (`left`). When the node becomes a
 * host again it waits until a leader tells it that it belongs to the group, founder or not, and has
 * no vote until the others have told it enough (consensus/raft/recall.c): it could vote twice, or
 * for somebody who lacks what it had acknowledged. So it is where the node's data was lost
 * (lost_below), and where an earlier holder of its number may have been a member.
 *
 * What a crash leaves: the list from before a command or from after it. A log is never given up
 * before that is on stable media.
 */
#include "dataplane/lcore/roster.h"

#include "consensus/base/crc.h"
#include "consensus/base/search.h"

#include <stdlib.h>

_Static_assert(STORE_ROSTER_NAME_MAX == WIRE_NAME_MAX, "a name fits wherever it goes");

#define SAVE_AGAIN_NS ((qr_ns)1000000000u)

/* ---- memory ---- */

static bool allocate(struct dp_host_roster *roster)
{
	struct store_roster *lists[] = {&roster->saved, &roster->next};
	uint32_t known_max = roster->seed_count + STORE_ROSTER_LOGS_MAX;
	bool whole = true;

	for (unsigned i = 0; i < 2; i++) {
		lists[i]->logs = calloc(STORE_ROSTER_LOGS_MAX, sizeof(*lists[i]->logs));
		lists[i]->closed = calloc(STORE_ROSTER_CLOSED_MAX, sizeof(*lists[i]->closed));
		roster->partitions[i] = calloc(known_max, sizeof(*roster->partitions[i]));
		roster->deleted[i] = calloc(STORE_ROSTER_CLOSED_MAX, sizeof(*roster->deleted[i]));
		whole = whole && lists[i]->logs != NULL && lists[i]->closed != NULL &&
			roster->partitions[i] != NULL && roster->deleted[i] != NULL;
	}
	roster->seeds = calloc(roster->seed_count + 1, sizeof(*roster->seeds));
	roster->known = calloc(known_max, sizeof(*roster->known));
	roster->failures = calloc(known_max, sizeof(*roster->failures));
	return whole && roster->seeds != NULL && roster->known != NULL && roster->failures != NULL;
}

void dp_host_close_roster(struct dp_host *host)
{
	struct dp_host_roster *roster = host->roster;

	if (roster == NULL)
		return;
	dp_replicas_fini(roster);
	free(roster->saved.logs);
	free(roster->saved.closed);
	free(roster->next.logs);
	free(roster->next.closed);
	free(roster->partitions[0]);
	free(roster->partitions[1]);
	free(roster->deleted[0]);
	free(roster->deleted[1]);
	free(roster->seeds);
	free(roster->known);
	free(roster->failures);
	free(roster);
	host->roster = NULL;
}

/* ---- what is known ---- */

static bool is_seed(qr_group group)
{
	return group < DP_MADE_FIRST;
}

/** Seeds, changed or not, and then what was made: both lists ascend. */
static void learn(struct dp_host_roster *roster)
{
	const struct store_roster *saved = &roster->saved;
	const struct store_roster_log *log = saved->logs;
	const struct store_roster_log *end = saved->logs + saved->log_count;

	for (uint32_t s = 0; s < roster->seed_count; s++) {
		const struct store_roster_log *seed = &roster->seeds[s];
		struct store_roster_log *known = &roster->known[s];

		while (log < end && log->group < seed->group)
			log++; /* its section is gone */
		*known = log < end && log->group == seed->group ? *log : *seed;
		known->settings = qr_settings_resolve(known->settings, &seed->settings);
	}
	while (log < end && is_seed(log->group))
		log++;
	roster->known_count = roster->seed_count;
	while (log < end)
		roster->known[roster->known_count++] = *log++;
}

bool dp_roster_is_changed(const struct dp_host_roster *roster, qr_group group)
{
	const struct store_roster_log *log = store_roster_log_of(&roster->saved, group);

	return log != NULL && !log->follows_file;
}

/** A known partition's settings as commands have set them, so with QR_AS_CONFIGURED. */
static struct qr_log_settings commanded_settings(const struct dp_host_roster *roster,
						 const struct store_roster_log *known)
{
	const struct store_roster_log *log = store_roster_log_of(&roster->saved, known->group);

	return log != NULL ? log->settings : qr_settings_unset(known->settings, known->group);
}

/* A number that a log of the file names is not reused, so such a founder is the present holder. */
bool dp_roster_is_inherited(const struct dp_host *host, const struct store_roster_log *log)
{
	return store_node_inherits(host->config->generation, log->group) &&
	       !(is_seed(log->group) && qr_nodes_has(log->founders, host->node));
}

const struct store_roster_log *dp_roster_known(const struct dp_host_roster *roster, qr_group group)
{
	uint32_t at = QR_SEARCH(roster->known, roster->known_count, group, group);

	return at < roster->known_count && roster->known[at].group == group ? &roster->known[at]
									    : NULL;
}

/* ---- publishing ---- */

#define PRIORITY_DEFAULT 50 /* assumed of a node that has no section in this node's file */
#define LAG_STEP 64 /* partitions, which may take one node LAG_STEP_NS longer than another */
#define LAG_STEP_NS ((qr_ns)1000000000)
#define LAG_STEPS_MAX 6

/* This node's place among all nodes, including those that have yet to join. */
static struct qr_election_order order_by_priority(const struct dp_host *host)
{
	struct qr_election_order order = {.equal = qr_nodes_of(host->node)};

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		const struct dp_node_config *peer = dp_config_node(host->roster->config, node);
		uint8_t priority =
			peer != NULL && !peer->has_joined ? peer->priority : PRIORITY_DEFAULT;

		if (priority == host->config->priority) {
			order.equal |= qr_nodes_of(node);
		} else if (priority > host->config->priority && node != host->node) {
			order.higher |= qr_nodes_of(node);
		}
	}
	return order;
}

/*
 * Consecutive groups get consecutive first leaders. Each further run of partitions begins one voter
 * later, because groups also go round the cores and the nodes, possibly with the same period.
 */
static uint32_t rotation_of(const struct store_roster_log *log)
{
	uint32_t run = log->founders != 0 ? qr_nodes_count(log->founders) : 1;

	return log->group - log->partition % run + (log->partition + log->partition / run) % run;
}

/*
 * Nodes create a log's partitions from the last to the first, each at its own pace. So they drift
 * apart with every partition that they have created.
 */
static qr_ns lag_of(const struct dp_host_roster *roster, const struct store_roster_log *log)
{
	qr_ns lag_ns = 0;

	for (uint32_t ahead = LAG_STEP; ahead <= LAG_STEP * LAG_STEPS_MAX; ahead += LAG_STEP) {
		const struct store_roster_log *later = dp_roster_known(roster, log->group + ahead);

		if (later == NULL || later->partition != log->partition + ahead)
			break;
		lag_ns += LAG_STEP_NS;
	}
	return lag_ns;
}

static struct dp_group_config config_of(const struct dp_host *host,
					const struct store_roster_log *log,
					const struct qr_election_order *order)
{
	struct dp_group_config config = {
		.group = log->group,
		.partition = log->partition,
		.replicas = log->hosts,
		.configuration = {.voters = log->founders},
		.priority = host->config->priority,
		.order = {order->higher, order->equal, rotation_of(log), lag_of(host->roster, log)},
		.settings = log->settings,
		.revision = log->revision,
	};

	if (log->waits || dp_roster_is_inherited(host, log)) {
		config.configuration =
			(struct qr_configuration){.learners = qr_nodes_of(host->node)};
	}
	memcpy(config.name, log->name, sizeof(config.name));
	return config;
}

/** Only a leader can remove a founder, and only a control log gives a layout its version. */
static struct qr_past past_of(const struct dp_host *host, const struct store_roster_log *log)
{
	struct qr_past past = {0};

	if (log->group == 0) {
		past.has_begun = store_roster_version(&host->roster->saved) != 0 ||
				 (host->published->history.flags & QR_HISTORY_GOVERNED) != 0;
	} else if (is_seed(log->group) && dp_roster_is_changed(host->roster, log->group)) {
		past = (struct qr_past){log->hosts, (log->founders & ~log->hosts) != 0};
	}
	return past;
}

static uint32_t sum_sections(const struct dp_host_roster *roster)
{
	uint32_t sum = 0;

	for (uint32_t s = 0; s < roster->seed_count; s++)
		sum = qr_crc32c(sum, roster->known[s].name, strlen(roster->known[s].name) + 1);
	return sum | 1;
}

/** The next roster, in the memory of the one before the one in force. */
static const struct dp_roster *make_roster(struct dp_host *host)
{
	struct dp_host_roster *roster = host->roster;
	uint32_t which = ++roster->version % 2;
	struct dp_partition *partitions = roster->partitions[which];
	const struct qr_election_order order = order_by_priority(host);

	for (uint32_t k = 0; k < roster->known_count; k++) {
		const struct store_roster_log *log = &roster->known[k];
		const struct dp_replica *replica = dp_replica_find(roster, log->group);
		const struct qr_log_settings commanded = commanded_settings(roster, log);

		partitions[k] = (struct dp_partition){.config = config_of(host, log, &order),
						      .past = past_of(host, log)};
		if (replica == NULL || replica->closing)
			continue;
		partitions[k].here = true;
		partitions[k].settings_sum = qr_settings_sum(&commanded);
		partitions[k].segments = replica->segments;
		partitions[k].doubted = replica->segments.count == 0 && is_seed(log->group) &&
					!dp_roster_is_changed(roster, log->group);
		partitions[k].files = replica->journal;
	}
	memcpy(roster->deleted[which], roster->saved.closed,
	       roster->saved.closed_count * sizeof(roster->saved.closed[0]));
	roster->published[which] = (struct dp_roster){
		.version = roster->version,
		.count = roster->known_count,
		.partitions = partitions,
		.sections_sum = sum_sections(roster),
		.deleted = {roster->deleted[which], roster->saved.closed_count},
	};
	roster->published[which].digest = dp_roster_digest(&roster->published[which]);
	for (uint32_t k = 0; k < roster->known_count; k++) {
		roster->published[which].has_local_retention |=
			qr_settings_offload(&partitions[k].config.settings);
	}
	return &roster->published[which];
}

static void publish(struct dp_host *host)
{
	struct dp_published next = *host->published;

	next.roster = make_roster(host);
	next.timeline = host->roster->saved.timeline;
	dp_host_publish(host, next);
}

/* ---- remembering ---- */

/** What is in `next` counts once it is on stable media. */
static enum qr_error save(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;
	enum qr_error error = store_roster_save(&host->directory, &roster->next, &host->cause);

	if (error == QR_OK) {
		store_roster_copy(&roster->saved, &roster->next);
		learn(roster);
		roster->save_again_ns = 0;
	} else {
		/* For want of space nothing was replaced; otherwise one of the files may be. */
		if (error == QR_IO || roster->save_again_ns != 0)
			roster->save_again_ns = dp_clock_now() + SAVE_AGAIN_NS;
	}
	return dp_host_explain(host, error, problem);
}

/** One file may have what was refused, and the next start would go by it. @return it still may. */
static bool undo_failed_save(struct dp_host *host)
{
	struct dp_host_roster *roster = host->roster;
	struct dp_problem problem;

	if (roster->save_again_ns != 0 && dp_clock_now() >= roster->save_again_ns) {
		store_roster_copy(&roster->next, &roster->saved);
		(void)save(host, &problem);
	}
	return roster->save_again_ns != 0;
}

/* ---- the start ---- */

/**
 * Only a command takes a folder away. One that nobody knows stays: a restored node is told its logs
 * by the control daemon.
 */
static bool is_kept(const void *context, qr_group group)
{
	const struct dp_host *host = context;
	const struct store_roster *saved = &host->roster->saved;
	const struct store_roster_log *log = store_roster_log_of(saved, group);

	if (log != NULL)
		return log->follows_file || qr_nodes_has(log->hosts, host->node);
	return !store_roster_is_closed(saved, group);
}

static void note_failure(struct dp_host_roster *roster, const struct store_roster_log *log,
			 const struct dp_problem *problem)
{
	struct dp_replica_failure *failure = &roster->failures[roster->failure_count++];

	failure->group = log->group;
	(void)snprintf(failure->reason, sizeof(failure->reason), "%.127s", problem->text);
	dp_warn("log %s/%u is not served: %s", log->name, log->partition, problem->text);
}

/**
 * A log that was made and cannot be opened does not keep the others from being served. The node
 * remembers only those that were here: whatever is missing was lost. With a log of the
 * configuration that cannot be opened it does not start, and says why.
 */
static enum qr_error open_all(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;

	for (uint32_t k = 0; k < roster->known_count; k++) {
		const struct store_roster_log *log = &roster->known[k];
		bool lost = host->directory.lost_data || !is_seed(log->group);
		enum qr_error error = QR_OK;

		if (qr_nodes_has(log->hosts, host->node))
			error = dp_replica_open(host, log, lost, problem);
		if (error != QR_OK && is_seed(log->group))
			return error;
		if (error != QR_OK)
			note_failure(roster, log, problem);
	}
	return QR_OK;
}

enum qr_error dp_host_lose_made(struct dp_host *host, struct dp_problem *problem)
{
	store_roster_copy(&host->roster->next, &host->roster->saved);
	host->roster->next.lost_below = UINT32_MAX;
	return save(host, problem);
}

/**
 * Apply edits of the file to the rows that follow it. A row with commanded settings keeps its name,
 * so that dp_roster_check_places refuses another section there. Returns true if a row has changed.
 */
static bool follow_file(struct dp_host_roster *roster)
{
	bool has_changed = false;

	for (uint32_t s = 0; s < roster->seed_count; s++) {
		struct store_roster_log next = roster->seeds[s];
		struct store_roster_log *log = store_roster_log_of(&roster->saved, next.group);

		if (log == NULL || !log->follows_file)
			continue;
		next.settings = qr_settings_unset(next.settings, next.group);
		if ((strcmp(log->name, next.name) != 0 || log->partition != next.partition) &&
		    (qr_settings_diff(&log->settings, &next.settings) & QR_SET_ANY_TIME) != 0)
			continue;
		next.settings = log->settings;
		next.settings.durability = roster->seeds[s].settings.durability;
		next.revision = log->revision;
		next.follows_file = true;
		has_changed |= !dp_lines_is_same_log(log, &next);
		*log = next;
	}
	return has_changed;
}

/**
 * On a full disk, only files that exist already can record a lower retention. After a restore,
 * though, the next start would take an empty roster for the cluster's.
 */
static bool needs_empty_roster(const struct dp_host *host)
{
	return host->roster->saved.serial == 0 && host->process->config.control_nodes != 0 &&
	       (host->published->history.flags & QR_HISTORY_GOVERNED) == 0;
}

/** From the configuration and the node's files. */
static enum qr_error load(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;
	enum qr_error error;
	bool is_edited;

	dp_plan_logs(&host->process->plan, host->node, roster->seeds);
	error = store_roster_load(&host->directory, &roster->saved, &host->cause);
	if (error != QR_OK)
		return dp_host_explain(host, error, problem);
	roster->was_missing = roster->saved.serial == 0;
	is_edited = follow_file(roster);
	learn(roster);
	error = dp_roster_check_names(&host->process->config, host->node, &roster->saved, problem);
	if (error == QR_OK)
		error = dp_roster_check_places(roster, host->node, problem);
	if (error == QR_OK && host->directory.lost_data)
		error = dp_host_lose_made(host, problem);
	if (error == QR_OK && (is_edited || needs_empty_roster(host))) {
		store_roster_copy(&roster->next, &roster->saved);
		(void)save(host, &(struct dp_problem){""});
	}
	return error;
}

enum qr_error dp_host_load_roster(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_roster *roster = calloc(1, sizeof(*roster));

	host->roster = roster;
	if (roster != NULL) {
		roster->config = &host->process->config;
		roster->seed_count = host->process->plan.group_count;
	}
	if (roster == NULL || !allocate(roster))
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	return load(host, problem);
}

uint32_t dp_host_count_hosted(const struct dp_host *host, uint8_t core)
{
	const struct dp_host_roster *roster = host->roster;
	uint32_t count = 0;

	for (uint32_t k = 0; k < roster->known_count; k++) {
		count += roster->known[k].group % roster->config->cores == core &&
			 qr_nodes_has(roster->known[k].hosts, host->node);
	}
	return count;
}

enum qr_error dp_host_open_replicas(struct dp_host *host, struct dp_problem *problem)
{
	const struct dp_host_roster *roster = host->roster;
	uint32_t count = dp_replicas_count_new(host, roster->known, roster->known_count);
	enum qr_error error;

	if (host->directory.unproven && roster->saved.lost_below == 0)
		host->published->doubt = DP_DOUBT_FOUNDER;
	store_directory_sweep(&host->directory, 0, is_kept, host);
	host->directory.is_synced =
		dp_replicas_share_flush(count) && store_directory_sync(&host->directory);
	error = open_all(host, problem);
	host->published->roster = make_roster(host);
	host->published->timeline = roster->saved.timeline;
	return error;
}

/* ---- opening and changing ---- */

static bool is_same(const struct store_roster_log *a, const struct store_roster_log *b)
{
	return a->hosts == b->hosts && a->revision == b->revision &&
	       qr_settings_diff(&a->settings, &b->settings) == 0;
}

/** Into `next`, as the node is to remember it. */
static void note(struct dp_host *host, const struct store_roster_log *log,
		 const struct store_roster_log *known)
{
	struct store_roster *next = &host->roster->next;
	struct store_roster_log *old = store_roster_log_of(next, log->group);
	struct store_roster_log new = *log;
	bool hosts = qr_nodes_has(log->hosts, host->node);

	/* Release 0.5.0 must be able to read rows without a revision, and knows no such flag. */
	new.follows_file = known != NULL && log->revision != 0 && log->hosts == known->hosts &&
			   !dp_roster_is_changed(host->roster, log->group);
	if (known != NULL) {
		QR_ASSERT(log->revision >= known->revision);
		host->roster->has_new_revision |= log->revision > known->revision;
		new.left = known->left || (qr_nodes_has(known->hosts, host->node) && !hosts);
		new.waits = known->waits || !hosts;
	} else {
		new.waits = !qr_nodes_has(log->hosts & log->founders, host->node);
	}
	if (old != NULL) {
		*old = new;
	} else {
		store_roster_add(next, &new);
	}
}

enum qr_error dp_roster_take_newer(struct dp_host *host, const struct store_roster_log *logs,
				   uint32_t count, struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;
	bool changes = false;
	enum qr_error error;

	store_roster_copy(&roster->next, &roster->saved);
	for (uint32_t l = 0; l < count; l++) {
		const struct store_roster_log *known = dp_roster_known(roster, logs[l].group);
		struct store_roster_log log = logs[l];
		struct dp_problem refusal; /* whoever opens the whole offer reports it */

		if (known == NULL || log.revision <= known->revision)
			continue;
		log.hosts = known->hosts;
		if (log.follows_file) {
			log.founders = known->founders;
			log.settings.durability = known->settings.durability;
		}
		if (dp_roster_check_known(roster, &log, &refusal) != QR_OK ||
		    dp_roster_check_log(roster->config, roster, &log, &refusal) != QR_OK)
			continue;
		note(host, &log, known);
		changes = true;
	}
	error = changes ? save(host, problem) : QR_OK;
	if (changes && error == QR_OK)
		publish(host);
	return error;
}

/** The offer, with the node's own settings in place of older ones. */
static struct store_roster_log with_newest_settings(const struct dp_host_roster *roster,
						    struct store_roster_log offer)
{
	const struct store_roster_log *known = dp_roster_known(roster, offer.group);

	if (known != NULL && known->revision != 0 && offer.revision <= known->revision) {
		offer.settings = commanded_settings(roster, known);
		offer.revision = known->revision;
	}
	return offer;
}

static void forget_failure(struct dp_host_roster *roster, qr_group group)
{
	for (uint32_t f = 0; f < roster->failure_count; f++) {
		if (roster->failures[f].group == group)
			roster->failures[f--] = roster->failures[--roster->failure_count];
	}
}

/** Whether the node can be told this now. */
static enum qr_error check(const struct dp_host *host, const struct store_roster_log *log,
			   struct dp_problem *problem)
{
	const struct dp_replica *replica = dp_replica_find(host->roster, log->group);
	enum qr_error error =
		dp_roster_check_log(&host->process->config, host->roster, log, problem);

	if (error == QR_OK)
		error = dp_roster_check_known(host->roster, log, problem);
	if (error != QR_OK || !qr_nodes_has(log->hosts, host->node))
		return error;
	if (replica != NULL && replica->closing) {
		return dp_refuse(problem, QR_BUSY, "group %u is being closed here: try again",
				 log->group);
	}
	if (replica == NULL && host->published->doubt != DP_DOUBT_NONE &&
	    log->hosts == qr_nodes_of(host->node) && host->process->config.node_count > 1) {
		return dp_refuse(problem, QR_BUSY,
				 "node %u cannot tell yet whether it has lost group %u: try again",
				 host->node, log->group);
	}
	return QR_OK;
}

/**
 * Up to the moment when the node remembers it.
 * @param ret_changes  something is to be remembered.
 */
static enum qr_error prepare(struct dp_host *host, const struct store_roster_log *log,
			     bool *ret_changes, struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;
	const struct store_roster_log *known = dp_roster_known(roster, log->group);
	struct store_roster_log wanted = *log;
	enum qr_error error = check(host, log, problem);
	bool opens =
		dp_replica_find(roster, log->group) == NULL && qr_nodes_has(log->hosts, host->node);
	bool lost;

	if (error != QR_OK)
		return error;
	/* roster->known begins with the seeds, in their order. */
	if (known != NULL && is_seed(log->group)) {
		wanted.settings = qr_settings_resolve(
			log->settings, &roster->seeds[known - roster->known].settings);
	}
	if (known != NULL && is_same(known, &wanted) && !opens && roster->save_again_ns == 0)
		return QR_OK;
	/* It was here, and was removed or failed to open; or the node's data was lost. Or who tells
	 * of it knows only that it is not new. */
	lost = log->left || log->group < roster->saved.lost_below ||
	       (known != NULL && (known->left || qr_nodes_has(known->hosts, host->node)));
	if (opens)
		error = dp_replica_open(host, log, lost, problem);
	if (error != QR_OK)
		return error;
	if (opens)
		dp_replica_find(roster, log->group)->is_new = true;
	note(host, log, known);
	*ret_changes = true;
	return QR_OK;
}

/** What the node remembers now is so; or nothing is, and what was opened for it is closed. */
static void carry_out(struct dp_host *host, const struct store_roster_log *logs, uint32_t count,
		      bool is_saved)
{
	struct dp_host_roster *roster = host->roster;

	for (uint32_t l = 0; l < count; l++) {
		struct dp_replica *replica = dp_replica_find(roster, logs[l].group);
		const struct store_roster_log *known = dp_roster_known(roster, logs[l].group);

		if (replica != NULL && replica->is_new && !is_saved) {
			dp_replica_undo(roster, logs[l].group);
		} else if (replica != NULL) {
			replica->is_new = false;
			forget_failure(roster, logs[l].group);
			if (is_saved && !replica->closing &&
			    !qr_nodes_has(known->hosts, host->node))
				dp_replica_close(host, replica);
		}
	}
}

enum qr_error dp_host_open_logs(struct dp_host *host, const struct store_roster_log *logs,
				uint32_t count, struct dp_problem *ret_problem)
{
	enum qr_error first = dp_roster_take_newer(host, logs, count, ret_problem);
	bool changes = false;

	if (first == QR_OK) {
		first = dp_host_has_room(host, dp_replicas_count_new(host, logs, count),
					 ret_problem);
	}
	if (first != QR_OK)
		return first;
	host->directory.is_synced = dp_replicas_create(host, logs, count);
	store_roster_copy(&host->roster->next, &host->roster->saved);
	for (uint32_t l = 0; l < count; l++) {
		const struct store_roster_log log = with_newest_settings(host->roster, logs[l]);
		struct dp_problem problem;
		enum qr_error error = prepare(host, &log, &changes, &problem);

		if (error != QR_OK && first == QR_OK) {
			first = error;
			*ret_problem = problem;
		}
	}
	if (changes) {
		enum qr_error error =
			save(host, first == QR_OK ? ret_problem : &(struct dp_problem){""});

		carry_out(host, logs, count, error == QR_OK);
		if (error == QR_OK)
			publish(host);
		first = first == QR_OK ? error : first;
	}
	return first;
}

/* ---- closing ---- */

/** The node remembers that it is deleted. */
static void let_go(struct dp_host *host, qr_group group)
{
	struct dp_replica *replica = dp_replica_find(host->roster, group);

	forget_failure(host->roster, group);
	if (replica == NULL) {
		store_directory_discard_group(&host->directory, group);
	} else if (!replica->closing) {
		dp_replica_close(host, replica);
	}
}

enum qr_error dp_host_close_logs(struct dp_host *host, const qr_group *groups, uint32_t count,
				 struct dp_problem *ret_problem)
{
	bool changes = false;
	enum qr_error error;

	store_roster_copy(&host->roster->next, &host->roster->saved);
	for (uint32_t g = 0; g < count; g++) {
		if (is_seed(groups[g]) || groups[g] == UINT32_MAX) {
			return dp_refuse(
				ret_problem, QR_CONFIG,
				"group %u is not one that was created while a node ran: to delete "
				"a log of the configuration, remove its section and restart",
				groups[g]);
		}
		changes = changes || !store_roster_is_closed(&host->roster->saved, groups[g]);
		store_roster_close(&host->roster->next, groups[g]);
	}
	if (!changes)
		return QR_OK;
	error = save(host, ret_problem);
	if (error != QR_OK)
		return error;
	for (uint32_t g = 0; g < count; g++)
		let_go(host, groups[g]);
	publish(host);
	return QR_OK;
}

enum qr_error dp_roster_close_ranges(struct dp_host *host,
				     const struct store_roster_ranges *deleted, uint64_t version,
				     struct dp_problem *problem)
{
	struct dp_host_roster *roster = host->roster;
	const struct dp_roster *before = host->published->roster;
	bool changes;
	enum qr_error error;

	store_roster_copy(&roster->next, &roster->saved);
	changes = store_roster_raise_version(&roster->next, version);
	for (uint32_t r = 0; r < deleted->count; r++)
		changes = store_roster_close_range(&roster->next, deleted->ranges[r]) || changes;
	error = changes ? save(host, problem) : QR_OK;
	if (!changes || error != QR_OK)
		return error;
	for (uint32_t p = 0; p < before->count; p++) {
		if (dp_roster_known(roster, before->partitions[p].config.group) == NULL)
			let_go(host, before->partitions[p].config.group);
	}
	publish(host);
	return QR_OK;
}

enum qr_error dp_roster_set_timeline(struct dp_host *host, uint64_t timeline,
				     struct dp_problem *problem)
{
	enum qr_error error;

	store_roster_copy(&host->roster->next, &host->roster->saved);
	host->roster->next.timeline = timeline;
	error = save(host, problem);
	if (error == QR_OK)
		publish(host);
	return error;
}

enum qr_error dp_host_end_loss(struct dp_host *host, qr_group group, struct dp_problem *ret_problem)
{
	if (group >= host->roster->saved.lost_below)
		return QR_OK;
	store_roster_copy(&host->roster->next, &host->roster->saved);
	host->roster->next.lost_below = group;
	return save(host, ret_problem);
}

bool dp_process_tend(struct dp_process *process)
{
	bool left = false;

	for (uint32_t h = 0; h < process->host_count; h++) {
		left = undo_failed_save(&process->hosts[h]) || left;
		left = dp_replicas_tend(&process->hosts[h]) || left;
	}
	return left;
}

/* ---- what there is ---- */

static void view_known(const struct dp_host_roster *roster, uint32_t position,
		       struct dp_log_view *view)
{
	const struct store_roster_log *log = &roster->known[position];
	const struct dp_replica *replica = dp_replica_find(roster, log->group);

	*view = (struct dp_log_view){.log = *log};
	view->log.settings = commanded_settings(roster, log);
	if (replica != NULL && replica->closing)
		view->state = DP_LOG_CLOSING;
	for (uint32_t f = 0; f < roster->failure_count; f++) {
		if (roster->failures[f].group != log->group)
			continue;
		view->state = DP_LOG_FAILED;
		memcpy(view->reason, roster->failures[f].reason, sizeof(view->reason));
	}
}

bool dp_host_view_log(const struct dp_host *host, uint32_t position, struct dp_log_view *ret_view)
{
	const struct dp_host_roster *roster = host->roster;

	if (position < roster->known_count) {
		view_known(roster, position, ret_view);
		return true;
	}
	position -= roster->known_count;
	/* Deleted ones, as long as their files are there. */
	for (uint32_t r = 0; r < roster->replica_count; r++) {
		const struct dp_replica *replica = roster->replicas[r];

		if (!replica->closing || dp_roster_known(roster, replica->log.group) != NULL ||
		    position-- != 0)
			continue;
		*ret_view = (struct dp_log_view){.log = replica->log, .state = DP_LOG_CLOSING};
		return true;
	}
	return false;
}

void dp_host_view_spare(const struct dp_host *host, struct dp_spare_view *ret_view)
{
	uint32_t places = 0;

	for (uint8_t c = 0; c < host->process->config.cores; c++)
		places += dp_core_place_count(host->runners[c].core);
	ret_view->total = places;
	ret_view->free = places - host->roster->replica_count;
	ret_view->lost_below = host->roster->saved.lost_below;
}
