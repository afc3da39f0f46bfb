/*
 * The records that bring the state up to a node: deletions first, because they free names, then
 * unknown logs, added partitions, settings and the archive's timeline.
 *
 * Several daemons may write the same record, and any record may arrive late. So each names groups
 * or a revision, and the state refuses or ignores one that is outdated. None grants a right.
 */
#include "control/daemon/reconciler/missing.h"

#include "consensus/base/assert.h"
#include "control/daemon/reconciler/spread.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A result holds one batch of adoptions, to save memory. Each batch costs another search. */
#define BATCH_MIN 1024
#define BATCHES_MAX 8
#define ADOPTED_MAX 1024 /* partitions of one record, which has at most 64 KiB */

struct search {
	const struct ctl_state *state;
	const struct ctl_node_layout *node;
	bool has_revisions;
	uint32_t room; /* for partitions, after the records so far */
	struct ctl_missing *found;
};

static void add_record(const struct search *search, const char *type, json_t *args)
{
	ctl_json_append(search->found->records, json_pack("[s, o]", type, args));
}

static void put_settings(json_t *args, struct qr_log_settings settings, qr_group group)
{
	const struct qr_log_settings unset = qr_settings_unset(settings, group);

	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (settings.values[row] == unset.values[row])
			continue;
		settings.values[row] = qr_earlier(settings.values[row], INT64_MAX);
		ctl_json_set(args, qr_settings[row].name, ctl_json_setting(&settings, row));
	}
}

/* ---- settings ---- */

static bool differ(const struct qr_log_settings *a, const struct qr_log_settings *b)
{
	return (qr_settings_diff(a, b) & QR_SET_ANY_TIME) != 0;
}

static void find_newer_settings(const struct search *search, const struct ctl_state_log *log)
{
	const struct store_roster_log ours = ctl_diff_row(log, 0);
	struct store_roster_log newest = ours;
	bool is_tied = false;
	json_t *args;

	for (uint32_t p = 0; p < log->partition_count; p++) {
		const struct dp_log_view *listed =
			ctl_listing_find(search->node->listing, log->partitions[p].group);

		if (listed == NULL || listed->log.revision < newest.revision)
			continue;
		is_tied = is_tied && listed->log.revision == newest.revision;
		store_roster_take_newer(&newest, &listed->log);
		if (differ(&newest.settings, &listed->log.settings)) {
			newest.settings =
				qr_settings_keep_more(newest.settings, listed->log.settings);
			is_tied = true;
		}
	}
	/* A node takes any settings while both revisions are 0. */
	if (is_tied && (newest.revision != 0 || differ(&newest.settings, &ours.settings)))
		newest.revision = qr_earlier(newest.revision + 1, INT64_MAX);
	if (newest.revision == ours.revision)
		return;
	QR_ASSERT(newest.revision > ours.revision);
	args = json_pack("{s:I, s:I}", "group", (json_int_t)ours.group, "revision",
			 (json_int_t)newest.revision);
	put_settings(args, newest.settings, ours.group);
	add_record(search, "log.revise", args);
}

/*
 * True if the log's last command is newer than the node's settings. The layout's version is no
 * proof alone, because a node that refuses one log takes the settings of others, and gets no
 * version. So this daemon must have seen the command arrive, or a voter must have its settings: any
 * later command that succeeded has reached all voters (spread.c).
 */
static bool has_newer_command(const struct ctl_node_layout *node, const struct ctl_state_log *log)
{
	return log->commanded > ctl_diff_layout_offset(node->layout) &&
	       ((node->compared != 0 && log->commanded > node->compared) ||
		ctl_spread_find(node->cluster, log).current != 0);
}

/*
 * Before revisions, an older control log looks like a new one, and must not make a node keep less.
 */
static void find_commanded_settings(const struct search *search, const struct ctl_state_log *log)
{
	const struct store_roster_log ours = ctl_diff_row(log, 0);
	const struct dp_log_view *listed = ctl_listing_find(search->node->listing, ours.group);
	struct qr_log_settings settings;
	json_t *args;

	if (listed == NULL || strcmp(listed->log.name, log->name) != 0 ||
	    !differ(&listed->log.settings, &ours.settings))
		return;
	settings = has_newer_command(search->node, log)
			   ? qr_settings_resolve(ours.settings, &listed->log.settings)
			   : qr_settings_keep_more(listed->log.settings, ours.settings);
	if (!differ(&settings, &ours.settings))
		return;
	args = json_pack("{s:s}", "name", log->name);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (qr_settings[row].when != QR_SET_ANY_TIME ||
		    settings.values[row] == ours.settings.values[row])
			continue;
		settings.values[row] = qr_earlier(settings.values[row], INT64_MAX);
		ctl_json_set(args, qr_settings[row].name, ctl_json_setting(&settings, row));
	}
	add_record(search, "log.alter", args);
}

/* ---- logs that the state has ---- */

static bool is_deleted_at_node(const struct search *search, const struct ctl_state_log *log)
{
	return log->partitions[0].group >= CTL_STATE_GROUP_FIRST &&
	       store_roster_ranges_have(&search->node->deleted, log->partitions[0].group);
}

/*
 * A deletion closes all partitions, and then removes them from all nodes. `log close` on one node's
 * socket does neither, and must not delete the other replicas or partitions.
 */
static bool is_deletion_whole(const struct search *search, const struct ctl_state_log *log)
{
	for (uint32_t p = 0; p < log->partition_count; p++) {
		qr_group group = log->partitions[p].group;

		if (!store_roster_ranges_have(&search->node->deleted, group))
			return false;
		CTL_FOR_REPLICAS (replica, search->node->cluster, group) {
			if (!replica->health.is_closed)
				return false;
		}
	}
	return true;
}

/*
 * A node starts with a section's new name only if `renamed_from` has allowed that. While the nodes'
 * sections differ, their daemons would undo each other's record.
 */
static void find_new_name(const struct search *search, const struct ctl_state_log *log)
{
	const struct dp_log_view *listed =
		ctl_listing_find(search->node->listing, log->partitions[0].group);

	if (listed == NULL || listed->log.partition != 0 ||
	    strcmp(listed->log.name, log->name) == 0)
		return;
	if (!search->has_revisions) {
		(void)snprintf(search->found->obstacle, sizeof(search->found->obstacle),
			       "log '%s' was renamed, but the control log has its old name: run "
			       "'quorate cluster upgrade'",
			       log->name);
	} else if (ctl_cluster_other_sections(search->node->cluster, &(qr_nodes){0}) == 0) {
		add_record(search, "log.rename",
			   json_pack("{s:s, s:s}", "name", log->name, "to", listed->log.name));
	}
}

static void check_known(const struct search *search, const struct ctl_state_log *log)
{
	qr_group group = log->partitions[0].group;

	if (group == 0)
		return;
	if (group < CTL_STATE_GROUP_FIRST)
		find_new_name(search, log);
	if (!is_deleted_at_node(search, log)) {
		(search->has_revisions ? find_newer_settings : find_commanded_settings)(search,
											log);
	} else if (!is_deletion_whole(search, log)) {
		(void)snprintf(search->found->obstacle, sizeof(search->found->obstacle),
			       "the node has deleted partitions of log '%s', which still exists: "
			       "copy what you need of it, and run 'quorate log delete'",
			       log->name);
	} else if (search->has_revisions) {
		add_record(search, "log.delete",
			   json_pack("{s:s, s:I}", "name", log->name, "group", (json_int_t)group));
	} else { /* A record of version 7 could delete a namesake. */
		(void)snprintf(search->found->obstacle, sizeof(search->found->obstacle),
			       "log '%s' was deleted, but the control log still has it: run "
			       "'quorate cluster upgrade'",
			       log->name);
	}
}

/* ---- logs that it lacks ---- */

static json_t *describe(const struct store_roster_log *const *rows, uint32_t count)
{
	json_t *args = json_pack("{s:s, s:I, s:[], s:[]}", "name", rows[0]->name, "group",
				 (json_int_t)rows[0]->group, "placement", "hosts");

	for (uint32_t i = 0; i < count; i++) {
		ctl_json_append(json_object_get(args, "placement"),
				ctl_json_nodes(rows[i]->founders));
		ctl_json_append(json_object_get(args, "hosts"), ctl_json_nodes(rows[i]->hosts));
	}
	return args;
}

static void adopt(struct search *search, const struct store_roster_log *const *rows, uint32_t count)
{
	const char *name = rows[0]->name;
	json_t *args = describe(rows, count);
	json_t *groups = json_array();

	for (uint32_t i = 0; i < count; i++)
		ctl_json_append(groups, json_integer(rows[i]->group));
	ctl_json_set(args, "groups", groups);
	ctl_json_set(args, "from", json_integer(rows[0]->partition));
	if (rows[0]->partition == 0) {
		put_settings(args, rows[0]->settings, rows[0]->group);
		if (search->has_revisions)
			ctl_json_set(args, "revision", ctl_json_whole(rows[0]->revision));
	}
	if (count > search->room) {
		add_record(search, "cluster.enlarge", json_object());
		search->room = UINT32_MAX;
	}
	search->room -= count;
	add_record(search,
		   strcmp(name, WIRE_AUDIT_LOG) == 0	  ? "audit.adopt"
		   : strcmp(name, WIRE_SERVICES_LOG) == 0 ? "services.adopt"
							  : "log.adopt",
		   args);
}

/* @param rows  the node's partitions of one name that the state lacks, ascending. */
static void check_unknown(struct search *search, const struct store_roster_log *const *rows,
			  uint32_t count)
{
	const struct ctl_state_log *log = ctl_state_find_log(search->state, rows[0]->name);
	uint32_t from = log != NULL ? log->partition_count : 0;
	uint32_t whole = 0;

	if (log != NULL && is_deleted_at_node(search, log))
		return; /* until the name is free */
	if (log != NULL &&
	    ctl_listing_find(search->node->listing, log->partitions[0].group) == NULL) {
		(void)snprintf(search->found->obstacle, sizeof(search->found->obstacle),
			       "the node has an older log '%s' than the control log: copy what you "
			       "need of the newer one, and delete that with 'quorate log delete'",
			       log->name);
		return;
	}
	/* A node that was opening the log gets the other partitions from its peers. */
	while (whole < count && rows[whole]->partition == from + whole)
		whole++;
	if (whole == 0)
		return;
	if (rows[0]->group >= CTL_STATE_GROUP_FIRST) {
		adopt(search, rows, (uint32_t)qr_earlier(whole, ADOPTED_MAX));
	} else if (from == 0) { /* its settings follow once the state has it */
		add_record(search, "log.seed", describe(rows, whole));
	}
}

static int by_name(const void *left, const void *right)
{
	const struct store_roster_log *a = *(const struct store_roster_log *const *)left;
	const struct store_roster_log *b = *(const struct store_roster_log *const *)right;
	int order = strcmp(a->name, b->name);

	return order != 0 ? order : (a->group > b->group) - (a->group < b->group);
}

/* True for a log of the file if any partition has a host that its section does not name. */
static bool has_moved(const struct ctl_node_layout *node, const char *name)
{
	const struct dp_log_config *section = dp_config_log(node->config, name);

	for (uint32_t p = 0; section != NULL && p < section->partitions; p++) {
		const struct dp_log_view *listed =
			ctl_listing_find(node->listing, section->first_group + p);

		if (listed != NULL &&
		    (listed->log.hosts & ~(section->replicas | section->standby)) != 0)
			return true;
	}
	return false;
}

/* A log of the file counts only if a command has moved it, or changed its settings. */
static bool is_unknown(const struct ctl_state *state, const struct dp_log_view *listed,
		       bool is_moved)
{
	qr_group group = listed->log.group;
	const struct qr_log_settings unset = qr_settings_unset(listed->log.settings, group);

	if (listed->state == DP_LOG_CLOSING ||
	    ctl_state_find_group(state, group, &(uint32_t){0}) != NULL)
		return false;
	return group < CTL_STATE_GROUP_FIRST ? is_moved || differ(&listed->log.settings, &unset)
					     : !ctl_state_is_deleted(state, group);
}

static void find_unknown(struct search *search)
{
	const struct ctl_listing *listing = search->node->listing;
	const struct store_roster_log **rows =
		ctl_heap_take(listing->count + 1, sizeof(const struct store_roster_log *));
	size_t most = json_array_size(search->found->records) +
		      qr_later(BATCH_MIN, listing->count / BATCHES_MAX + 1);
	uint32_t count = 0;
	bool is_moved = false;

	for (uint32_t i = 0; i < listing->count; i++) {
		const struct store_roster_log *row = &listing->logs[i].log;

		if (row->group < CTL_STATE_GROUP_FIRST && row->partition == 0)
			is_moved = has_moved(search->node, row->name);
		if (is_unknown(search->state, &listing->logs[i], is_moved))
			rows[count++] = row;
	}
	qsort(rows, count, sizeof(const struct store_roster_log *), by_name);
	for (uint32_t first = 0, end = 1;
	     first < count && json_array_size(search->found->records) < most; end++) {
		if (end < count && strcmp(rows[end]->name, rows[first]->name) == 0)
			continue;
		check_unknown(search, rows + first, end - first);
		first = end;
	}
	free(rows);
}

/* ---- all of it ---- */

struct ctl_missing ctl_missing_find(const struct ctl_state *state,
				    const struct ctl_node_layout *node)
{
	struct ctl_missing found = {.records = json_array()};
	struct search search = {state, node, node->version >= CTL_STATE_VERSION_REVISIONS,
				ctl_state_room(state), &found};
	bool lacks_revision = false;
	bool lists_all = true;

	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		check_known(&search, log);
		if (!ctl_state_log_lacks_revision(log))
			continue;
		lacks_revision = true;
		/* A log of the file may have lost its section. */
		lists_all = lists_all &&
			    (log->partitions[0].group < CTL_STATE_GROUP_FIRST ||
			     ctl_listing_find(node->listing, log->partitions[0].group) != NULL);
	}
	find_unknown(&search);
	found.lacks_timeline =
		search.has_revisions && !ctl_state_knows_timeline(state, node->timeline);
	/*
	 * Neither a timeline nor a revision of 0 shows its age, so only the newest layout counts.
	 */
	if (!search.has_revisions || !node->is_newest)
		return found;
	if (found.lacks_timeline) {
		add_record(&search, "archive.adopt",
			   json_pack("{s:o}", "timeline",
				     json_sprintf("%016" PRIx64, node->timeline)));
	}
	found.may_upgrade = lacks_revision && lists_all && json_array_size(found.records) == 0;
	return found;
}
