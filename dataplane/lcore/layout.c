/*
 * Prints a hosted node's layout for its peers, and applies the layouts that its core has fetched
 * from them. Owns the published texts and the inbox.
 *
 * A peer is trusted less than the node's own daemon, which also asks each log's leader. So a
 * layout never removes a replica of a log that still exists, nor a host of such a replica.
 *
 * The version rises only after the whole layout is on disk. After a crash or a refusal the node
 * therefore fetches the layout again, and every step can be repeated.
 */
#include "dataplane/lcore/layout.h"

#include "consensus/base/crc.h"
#include "consensus/wire/known.h"
#include "dataplane/lcore/roster.h"
#include "dataplane/node/cluster/revision.h"

#include <stdlib.h>
#include <sys/eventfd.h>

/* More than the longest lines of all logs and ranges. Untouched pages cost nothing. */
#define TEXT_BYTES_MAX (QR_PARTITIONS_MAX << 9)
#define TEND_NS QR_SECOND

struct dp_host_layout {
	struct dp_layout published[2]; /* the one in force and the one before */
	char *text;
	uint8_t *inbox;
	uint64_t refused;  /* the version that could not be applied last, */
	uint64_t refusals; /* and how often */
	qr_ns tend_at_ns;
};

/* ---- publishing ---- */

/** Returns NULL if there is no memory. */
static char *print_layout(const struct dp_host *host, size_t *ret_size_bytes)
{
	const struct store_roster *saved = &host->roster->saved;
	char *text = NULL;
	FILE *stream = open_memstream(&text, ret_size_bytes);
	struct store_node node;

	if (stream == NULL)
		return NULL;
	if (saved->timeline != 0)
		(void)fprintf(stream, "archive %llu\n", (unsigned long long)saved->timeline);
	for (uint32_t n = 0; dp_host_view_node(host, n, &node); n++) {
		if (node.node != host->node || node.is_gone) /* Its own entry misses its moves. */
			(void)fprintf(stream, "node %s\n", dp_lines_print_node(&node).text);
	}
	for (uint32_t r = 0; r < saved->closed_count; r++)
		(void)fprintf(stream, "%s\n", dp_lines_print_deleted(&saved->closed[r]).text);
	for (uint32_t l = 0; l < saved->log_count; l++) {
		struct store_roster_log log = saved->logs[l];

		log.left = false; /* which is about this node's replica */
		(void)fprintf(stream, "log %s\n", dp_lines_print_log(&log).text);
	}
	if (fclose(stream) == 0)
		return text;
	free(text);
	return NULL;
}

/** The memory of the layout before the one in force, filled with the one in force. */
static struct dp_layout *next_layout(struct dp_host *host)
{
	struct dp_layout *both = host->layout->published;
	struct dp_layout *next = host->published->layout == &both[0] ? &both[1] : &both[0];

	*next = *host->published->layout;
	return next;
}

static void publish(struct dp_host *host, const struct dp_layout *layout)
{
	struct dp_published next = *host->published;

	next.layout = layout;
	dp_host_publish(host, next);
}

/** Returns the text, which `layout` borrows. Without memory, returns NULL and changes nothing. */
static char *fill(const struct dp_host *host, struct dp_layout *layout)
{
	size_t size_bytes = 0;
	char *text = print_layout(host, &size_bytes);

	if (text != NULL) {
		layout->version = store_roster_version(&host->roster->saved);
		layout->crc = qr_crc32c(0, text, size_bytes);
		layout->text = (struct qr_span){(const uint8_t *)text, size_bytes};
	}
	return text;
}

static bool began_empty(const struct dp_host *host)
{
	const struct store_roster *saved = &host->roster->saved;

	return host->process->config.control_nodes != 0 && saved->log_count == 0 &&
	       (host->directory.unproven || saved->lost_below == UINT32_MAX);
}

enum qr_error dp_host_open_layout(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_host_layout *layout = calloc(1, sizeof(*layout));

	host->layout = layout;
	if (layout != NULL) {
		layout->inbox = malloc(TEXT_BYTES_MAX + 1);
		layout->published[0] = (struct dp_layout){
			.inbox = layout->inbox,
			.inbox_bytes = TEXT_BYTES_MAX,
			.lacks_roster = host->roster->was_missing || began_empty(host),
			.began_empty = began_empty(host),
		};
		layout->text = fill(host, &layout->published[0]);
	}
	if (layout == NULL || layout->inbox == NULL || layout->text == NULL)
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	host->published->layout = &layout->published[0];
	return QR_OK;
}

void dp_host_close_layout(struct dp_host *host)
{
	if (host->layout == NULL)
		return;
	free(host->layout->text);
	free(host->layout->inbox);
	free(host->layout);
	host->layout = NULL;
}

uint64_t dp_host_layout_version(const struct dp_host *host)
{
	return host->published->layout->version;
}

qr_nodes dp_host_replicas_of(const struct dp_host *host, qr_group group)
{
	const struct store_roster_log *log = dp_roster_known(host->roster, group);

	return log != NULL ? log->hosts : 0;
}

static enum qr_error republish(struct dp_host *host, struct dp_problem *problem)
{
	struct dp_layout *next = next_layout(host);
	char *text = fill(host, next);

	if (text == NULL)
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	publish(host, next);
	free(host->layout->text);
	host->layout->text = text;
	host->roster->has_new_revision = false;
	return QR_OK;
}

enum qr_error dp_host_set_layout(struct dp_host *host, uint64_t version,
				 const struct store_roster_ranges *deleted,
				 struct dp_problem *ret_problem)
{
	enum qr_error error;

	error = dp_roster_close_ranges(host, deleted, version, ret_problem);
	if (error != QR_OK || version <= host->published->layout->version)
		return error;
	return republish(host, ret_problem);
}

struct store_roster_ranges dp_host_deleted(const struct dp_host *host)
{
	const struct store_roster *saved = &host->roster->saved;

	return (struct store_roster_ranges){saved->closed, saved->closed_count};
}

uint64_t dp_host_timeline(const struct dp_host *host)
{
	return host->published->timeline;
}

enum qr_error dp_host_set_timeline(struct dp_host *host, uint64_t timeline,
				   struct dp_problem *ret_problem)
{
	enum qr_error error;

	if (timeline == host->published->timeline)
		return QR_OK;
	error = dp_roster_set_timeline(host, timeline, ret_problem);
	return error == QR_OK ? republish(host, ret_problem) : error;
}

/* ---- learning from a peer ---- */

void dp_host_spread_revisions(struct dp_host *host)
{
	qr_nodes wanted = 0;
	struct dp_layout *next;

	if (dp_clock_now() < host->layout->tend_at_ns)
		return;
	host->layout->tend_at_ns = dp_clock_now() + TEND_NS;
	if (host->roster->has_new_revision)
		(void)republish(host, &(struct dp_problem){""}); /* or else at the next call */
	for (uint8_t c = 0; c < host->process->config.cores; c++)
		wanted |= dp_core_take_newer_peers(host->runners[c].core);
	if (wanted == 0)
		return;
	next = next_layout(host);
	next->wanted = wanted;
	next->wanted_count++;
	publish(host, next);
}

void dp_runner_pass_layout(struct dp_runner *runner)
{
	const struct dp_layout_fetched *fetched = dp_core_layout_fetched(runner->core);

	if (fetched->count == runner->layouts_fetched)
		return;
	/* Release: the inbox and `fetched` are complete. Pairs with dp_process_learn_layouts. */
	__atomic_store_n(&runner->layouts_fetched, fetched->count, __ATOMIC_RELEASE);
	(void)eventfd_write(runner->host->process->wake_fd, 1);
}

int dp_process_wake_fd(const struct dp_process *process)
{
	return process->wake_fd;
}

static bool knows_node(const struct dp_host *host, const struct store_node *node)
{
	struct store_node known;

	for (uint32_t n = 0; dp_host_view_node(host, n, &known); n++) {
		if (known.node == node->node) {
			return store_node_is_stale(node, &known) ||
			       dp_lines_is_same_node(&known, node);
		}
	}
	return node->node == host->node && !node->is_gone; /* its configuration has its address */
}

/** True if neither row has a revision, and the peer's would delete records that ours keeps. */
static bool keeps_less(const struct dp_host *host, const struct store_roster_log *log)
{
	const struct store_roster_log *own = store_roster_log_of(&host->roster->saved, log->group);
	struct qr_log_settings merged;

	if (own == NULL || own->revision != 0 || log->revision != 0)
		return false;
	merged = qr_settings_keep_more(own->settings, log->settings);
	return (qr_settings_diff(&merged, &log->settings) & QR_SET_ANY_TIME) != 0;
}

/**
 * Adapt a peer's record of a partition to this node.
 * Errors: QR_STALE  the record does not concern this node; QR_BUSY  only a daemon can decide.
 */
static enum qr_error adapt(const struct dp_host *host, struct store_roster_log *log)
{
	const struct dp_host_roster *roster = host->roster;
	const struct store_roster_log *known = dp_roster_known(roster, log->group);

	if (log->follows_file) /* The peer's file decides nothing here. */
		return QR_STALE;
	if (known == NULL &&
	    (log->group < DP_MADE_FIRST || store_roster_is_closed(&roster->saved, log->group)))
		return QR_STALE;
	/* After a loss of data, only the control state tells new logs from lost ones. */
	if (known == NULL && roster->saved.lost_below != 0 && qr_nodes_has(log->hosts, host->node))
		return QR_BUSY;
	if (known != NULL && qr_nodes_has(known->hosts, host->node))
		log->hosts |= known->hosts;
	log->hosts &= ~host->process->config.removed;
	/* A lower retention could delete the last checkpoint. */
	if (known != NULL && strcmp(log->name, WIRE_SERVICES_LOG) == 0 &&
	    known->settings.retention_bytes > log->settings.retention_bytes)
		log->settings.retention_bytes = known->settings.retention_bytes;
	if (keeps_less(host, log)) /* The peer may have had it from an older control log. */
		return QR_BUSY;
	return log->hosts != 0 ? QR_OK : QR_STALE;
}

static bool changes_settings(const struct dp_host *host, const struct store_roster_log *log)
{
	const struct store_roster_log *known = dp_roster_known(host->roster, log->group);

	return known != NULL &&
	       (qr_settings_diff(&known->settings, &log->settings) & QR_SET_ANY_TIME) != 0;
}

/**
 * Settings without a revision change last, and only if the node accepts everything else. A node
 * that refuses a log gets no version from its daemon, so they may be newer than its version says.
 */
static enum qr_error open_logs(struct dp_host *host, struct dp_lines_layout *layout,
			       struct dp_problem *problem)
{
	struct store_roster_log *logs = layout->logs;
	bool needs_daemon = false;
	uint32_t early = 0;
	uint32_t count = 0;
	enum qr_error error;

	for (uint32_t l = 0; l < layout->log_count; l++) {
		struct store_roster_log log = logs[l];

		error = adapt(host, &log);
		needs_daemon = needs_daemon || error == QR_BUSY;
		if (error != QR_OK)
			continue;
		logs[count++] = log;
		if (!changes_settings(host, &log)) {
			logs[count - 1] = logs[early];
			logs[early++] = log;
		}
	}
	error = dp_host_open_logs(host, logs, early, problem);
	if (error == QR_OK && needs_daemon) {
		return dp_refuse(
			problem, QR_BUSY,
			"only its control daemon can lower a retention that has no revision, "
			"or add a replica after a loss of data: start that daemon");
	}
	if (error != QR_OK)
		return error;
	return dp_host_open_logs(host, logs + early, count - early, problem);
}

/**
 * Newer settings count in any layout. Deletions come before the other logs, because a new log may
 * have the name of a deleted one.
 */
static enum qr_error apply(struct dp_host *host, uint64_t version, struct dp_lines_layout *layout,
			   struct dp_problem *problem)
{
	const struct store_roster_ranges deleted = {layout->deleted, layout->deleted_count};
	enum qr_error error = dp_roster_take_newer(host, layout->logs, layout->log_count, problem);

	if (error != QR_OK || version <= host->published->layout->version)
		return error;
	error = dp_host_set_layout(host, 0, &deleted, problem);
	/*
	 * Set the timeline first and clear it last, so that a partial layout cannot trim unarchived
	 * records.
	 */
	if (error == QR_OK && layout->timeline != 0)
		error = dp_host_set_timeline(host, layout->timeline, problem);
	/* Nodes that left make room for those that came. */
	for (int is_gone = 1; is_gone >= 0; is_gone--) {
		for (uint32_t n = 0; n < layout->node_count && error == QR_OK; n++) {
			const struct store_node *node = &layout->nodes[n];

			if (node->is_gone == is_gone && !knows_node(host, node))
				error = dp_host_set_node(host, node, problem);
		}
	}
	/* A changed log no longer shows whether an empty directory is new (founding.c). */
	if (error == QR_OK && host->published->doubt != DP_DOUBT_NONE) {
		error = dp_refuse(problem, QR_BUSY,
				  "the node cannot tell yet whether it has lost its data");
	}
	if (error == QR_OK)
		error = open_logs(host, layout, problem);
	if (error == QR_OK)
		error = dp_host_set_timeline(host, layout->timeline, problem);
	return error == QR_OK ? dp_host_set_layout(host, version, &deleted, problem) : error;
}

static void learn(struct dp_host *host, const struct dp_layout_fetched *fetched)
{
	struct dp_lines_layout *layout = malloc(sizeof(*layout));
	char *text = (char *)host->layout->inbox;
	struct dp_problem problem = {"out of memory"};
	enum qr_error error = QR_NO_MEMORY;

	text[fetched->size_bytes] = '\0';
	if (layout != NULL && fetched->version <= STORE_ROSTER_VERSION_MAX &&
	    dp_lines_read_layout(text, layout)) {
		error = apply(host, fetched->version, layout, &problem);
	} else if (layout != NULL) {
		error = dp_refuse(&problem, QR_MALFORMED, "this release cannot read the list");
	}
	free(layout);
	if (error == QR_OK)
		return;
	if (host->layout->refused != fetched->version)
		host->layout->refusals = 0;
	host->layout->refused = fetched->version;
	if (++host->layout->refusals != 2) /* the node's daemon may just have been slower */
		return;
	dp_warn("node %u cannot adopt the list of logs of node %u, and tries again: %.400s",
		host->node, fetched->source, problem.text);
}

void dp_process_learn_layouts(struct dp_process *process)
{
	eventfd_t signals;

	(void)eventfd_read(process->wake_fd, &signals);
	for (uint32_t h = 0; h < process->host_count; h++) {
		struct dp_host *host = &process->hosts[h];
		struct dp_runner *runner = &host->runners[0];
		/* Acquire; pairs with dp_runner_pass_layout. */
		uint64_t count = __atomic_load_n(&runner->layouts_fetched, __ATOMIC_ACQUIRE);
		const struct dp_layout_fetched *fetched = dp_core_layout_fetched(runner->core);
		struct dp_layout *next;

		if (count == host->published->layout->released)
			continue;
		learn(host, fetched);
		next = next_layout(host);
		next->released = count;
		publish(host, next);
	}
}
