/*
 * The replicas of the own node, from its answers to STATUS, and what its quorated says of their
 * windows; and the followers of those that lead, as only a leader knows them.
 */
#include "control/daemon/metrics/print.h"
#include "control/shared/base/heap.h"

#include "consensus/base/search.h"

#include <math.h>
#include <stdlib.h>

enum replica_value {
	ROLE,
	VOTES,
	HEALTHY,
	TERM,
	ELECTIONS,
	LAST,
	DURABLE,
	COMMIT,
	START,
	END,
	LOG_BYTES,
	SESSIONS,
	WINDOW,
	WINDOW_USED,
	READY,
	STAGE,
	COMPACTION_FAILS,
	MACHINE_DOWN,
	REPLICA_VALUES
};

static const struct ctl_family families[REPLICA_VALUES] = {
	[ROLE] = {"quorate_replica_role", CTL_FAMILY_GAUGE,
		  "0 follower, 1 pre-candidate, 2 candidate, 3 leader, 4 has lost its hard state "
		  "and does not vote until it is filled."},
	[VOTES] = {"quorate_replica_votes", CTL_FAMILY_GAUGE,
		   "1 if the replica counts towards a quorum; 0: a learner, or on standby."},
	[HEALTHY] = {"quorate_replica_healthy", CTL_FAMILY_GAUGE,
		     "0 while it starts, and if its store failed, is damaged or has no space."},
	[TERM] = {"quorate_replica_term", CTL_FAMILY_GAUGE, "Raft's term."},
	[ELECTIONS] = {"quorate_replica_elections", CTL_FAMILY_COUNTER,
		       "Elections that the replica began."},
	[LAST] = {"quorate_replica_last_index", CTL_FAMILY_GAUGE, "The replica's last entry."},
	[DURABLE] = {"quorate_replica_durable_index", CTL_FAMILY_GAUGE,
		     "The replica's last entry on stable media."},
	[COMMIT] = {"quorate_replica_commit_index", CTL_FAMILY_GAUGE,
		    "The last entry that the replica knows to be committed."},
	[START] = {"quorate_replica_start_offset", CTL_FAMILY_GAUGE,
		   "The first record that is kept."},
	[END] = {"quorate_replica_end_offset", CTL_FAMILY_GAUGE,
		 "One past the last committed record; its rate is records a second."},
	[LOG_BYTES] = {"quorate_replica_log_bytes", CTL_FAMILY_GAUGE,
		       "Size of the log on the disk."},
	[SESSIONS] = {"quorate_replica_sessions", CTL_FAMILY_GAUGE, "Sessions of producers."},
	[WINDOW] = {"quorate_replica_window_bytes", CTL_FAMILY_GAUGE,
		    "Memory over the newest part of the log."},
	[WINDOW_USED] = {"quorate_replica_window_used_bytes", CTL_FAMILY_GAUGE,
			 "The part of the window that is not yet durable and applied; while the "
			 "window is full, the node refuses appends."},
	[READY] = {"quorate_replica_ready_segments", CTL_FAMILY_GAUGE,
		   "Segment files that are prepared after the log's end."},
	[STAGE] = {"quorate_replica_stage", CTL_FAMILY_GAUGE,
		   "0 normal; 1 new, and waiting until other founders have answered; 2 it has lost "
		   "its data and does not count yet."},
	[COMPACTION_FAILS] = {"quorate_replica_compaction_fails", CTL_FAMILY_GAUGE,
			      "1 while the leader's compaction keeps failing; else absent."},
	[MACHINE_DOWN] =
		{"quorate_replica_machine_down", CTL_FAMILY_GAUGE,
		 "At the leader of a state machine's commands: 1 it is halted; 2 it needs an "
		 "instance, and has none; else absent."},
};

enum peer_value { CONNECTED, FOLLOWS, LAG_ENTRIES, LAG_BYTES, LAGS_RETENTION, PEER_VALUES };

static const struct ctl_family peer_families[PEER_VALUES] = {
	[CONNECTED] = {"quorate_follower_connected", CTL_FAMILY_GAUGE,
		       "Whether the leader heard the follower within two election timeouts."},
	[FOLLOWS] = {"quorate_follower_follows", CTL_FAMILY_GAUGE,
		     "Whether the follower answers, and has everything or is catching up."},
	[LAG_ENTRIES] =
		{"quorate_follower_lag_entries", CTL_FAMILY_GAUGE,
		 "Entries of the leader that the follower does not yet have on stable media."},
	[LAG_BYTES] =
		{"quorate_follower_lag_bytes", CTL_FAMILY_GAUGE,
		 "Bytes of the leader's log that the follower does not yet have on stable media."},
	[LAGS_RETENTION] = {"quorate_follower_delays_retention", CTL_FAMILY_GAUGE,
			    "Whether the follower needs records that retention wants to delete."},
};

/* ---- replicas ---- */

static const struct ctl_group_figures *use_of(const struct ctl_figures *figures, qr_group group)
{
	uint32_t count = figures != NULL ? figures->group_count : 0;
	uint32_t at = QR_BISECT(i, count, figures->groups[i].group < group);

	return at < count && figures->groups[at].group == group ? &figures->groups[at] : NULL;
}

static void fill_use(struct ctl_row *row, const struct ctl_group_figures *use)
{
	row->values[WINDOW] = use == NULL ? NAN : (double)use->window_bytes;
	row->values[WINDOW_USED] = use == NULL ? NAN : (double)use->used_bytes;
	row->values[READY] = use == NULL ? NAN : (double)use->ready_segments;
}

/* A node with a reused number has no hard state while it is on standby or learns. */
static bool needs_no_vote(const struct ctl_cluster *cluster, const struct ctl_replica *replica)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, replica->group.group);

	return members != NULL && !qr_configuration_is_voter(members, replica->node);
}

static void fill_replica(struct ctl_row *row, const struct ctl_replica *replica)
{
	const struct wire_status_group *group = &replica->group;

	row->values[ROLE] = group->role;
	row->values[VOTES] =
		group->role != WIRE_ROLE_NON_VOTER &&
		qr_nodes_has(group->configuration.voters | group->configuration.voters_outgoing,
			     replica->node);
	row->values[HEALTHY] = group->condition == QR_OK;
	row->values[TERM] = (double)group->term;
	row->values[ELECTIONS] = (double)group->elections;
	row->values[LAST] = (double)group->last;
	row->values[DURABLE] = (double)group->durable;
	row->values[COMMIT] = (double)group->commit;
	row->values[START] = (double)group->start;
	row->values[END] = (double)group->end;
	row->values[LOG_BYTES] = (double)group->log_bytes;
	row->values[SESSIONS] = group->sessions;
	row->values[STAGE] = (double)replica->health.stage;
	row->values[COMPACTION_FAILS] = replica->health.compaction_error != QR_OK ? 1 : NAN;
	row->values[MACHINE_DOWN] = replica->machine != 0 ? (double)replica->machine : NAN;
}

/** How many of them do not serve, and why: few series, whatever the number of logs. */
static void put_failed(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family family = {
		"quorate_failed_replicas", CTL_FAMILY_GAUGE,
		"Replicas of the node that do not serve as they should, by reason."};
	static const struct {
		enum qr_error condition;
		const char *reason;
	} reasons[] = {
		{QR_POISONED, "poisoned"},
		{QR_CORRUPT, "corrupt"},
		{QR_NO_SPACE, "no_space"},
		{QR_CONFIG, "config"},
	};
	const struct ctl_cluster *cluster = input->picture->cluster;

	ctl_page_family(page, &family);
	for (size_t r = 0; r < sizeof(reasons) / sizeof(reasons[0]); r++) {
		struct ctl_labels labels = ctl_metrics_labels(input, input->node);
		uint32_t count = 0;

		for (uint32_t i = 0; i < cluster->replica_count; i++) {
			count += cluster->replicas[i].node == input->node &&
				 cluster->replicas[i].group.condition == reasons[r].condition;
		}
		ctl_labels_add(&labels, "reason", reasons[r].reason);
		ctl_page_sample(page, labels.text, count);
	}
}

static void put_tables(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	static const struct ctl_family family = {"quorate_table_used_ratio", CTL_FAMILY_GAUGE,
						 "How full the fullest table of this kind is, in "
						 "the partitions that the node leads."};
	static const char *const names[WIRE_TABLES] = {
		[WIRE_TABLE_CURSORS] = "groups",     [WIRE_TABLE_LEASES] = "members",
		[WIRE_TABLE_PARTS] = "transactions", [WIRE_TABLE_SESSIONS] = "sessions",
		[WIRE_TABLE_OUTCOMES] = "outcomes",  [WIRE_TABLE_EVICTED] = "evicted",
	};
	const struct ctl_cluster *cluster = input->picture->cluster;

	ctl_page_family(page, &family);
	for (size_t t = 0; t < WIRE_TABLES; t++) {
		struct ctl_labels labels = ctl_metrics_labels(input, input->node);
		uint8_t percent = 0;

		for (uint32_t i = 0; i < cluster->replica_count; i++) {
			const struct ctl_replica *replica = &cluster->replicas[i];

			if (replica->node == input->node &&
			    replica->health.used_percent[t] > percent)
				percent = replica->health.used_percent[t];
		}
		ctl_labels_add(&labels, "table", names[t]);
		ctl_page_sample(page, labels.text, percent / 100.0);
	}
}

/* ---- followers ---- */

static const struct wire_status_peer *peer_of(const struct wire_status_group *group, qr_node node)
{
	for (uint32_t p = 0; p < group->peer_count; p++) {
		if (group->peers[p].node == node)
			return &group->peers[p];
	}
	return NULL;
}

static uint32_t add_followers(const struct ctl_labels *labels, const struct ctl_replica *leader,
			      struct ctl_row *rows)
{
	const struct wire_status_group *group = &leader->group;
	qr_nodes members = qr_configuration_members(&group->configuration);
	uint32_t count = 0;

	members &= ~qr_nodes_of(leader->node);
	while (members != 0 && count < QR_MEMBERS_MAX) {
		qr_node node = qr_nodes_take(&members);
		const struct wire_health_peer *follower = ctl_cluster_follower(leader, node);
		const struct wire_status_peer *peer = peer_of(group, node);
		uint64_t lag_bytes = ctl_cluster_lag(leader, node);
		struct ctl_row *row = &rows[count];

		if (peer == NULL && follower == NULL)
			continue;
		row->labels = *labels;
		ctl_labels_add_number(&row->labels, "peer", node);
		row->values[CONNECTED] = peer == NULL ? NAN : (double)peer->connected;
		row->values[FOLLOWS] = follower == NULL ? NAN : (double)follower->follows;
		row->values[LAGS_RETENTION] =
			follower == NULL ? NAN : (double)follower->lags_retention;
		row->values[LAG_ENTRIES] = NAN;
		if (peer != NULL) {
			row->values[LAG_ENTRIES] =
				group->last > peer->match ? (double)(group->last - peer->match) : 0;
		}
		row->values[LAG_BYTES] = lag_bytes == WIRE_LAG_UNKNOWN ? NAN : (double)lag_bytes;
		count++;
	}
	return count;
}

/** Of the own node, and how many of them lead. */
static uint32_t count_replicas(const struct ctl_metrics_input *input, uint32_t *ret_leaders)
{
	const struct ctl_cluster *cluster = input->picture->cluster;
	uint32_t count = 0;

	*ret_leaders = 0;
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		if (cluster->replicas[i].node != input->node)
			continue;
		count++;
		*ret_leaders += cluster->replicas[i].group.role == CTL_ROLE_LEADER;
	}
	return count;
}

void ctl_metrics_replicas(struct ctl_page *page, const struct ctl_metrics_input *input)
{
	const struct ctl_cluster *cluster = input->picture->cluster;
	uint32_t leaders;
	uint32_t count = count_replicas(input, &leaders);
	struct ctl_row *rows = ctl_heap_take(count, sizeof(*rows));
	struct ctl_row *followers =
		ctl_heap_take((size_t)leaders * QR_MEMBERS_MAX, sizeof(*followers));
	struct ctl_row *row = rows;
	uint32_t follower_count = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];

		if (replica->node != input->node)
			continue;
		row->labels = ctl_metrics_group_labels(input, replica->node, replica->group.group);
		fill_replica(row, replica);
		if (replica->group.role == WIRE_ROLE_NON_VOTER && needs_no_vote(cluster, replica))
			row->values[ROLE] = CTL_ROLE_FOLLOWER;
		fill_use(row, use_of(input->figures, replica->group.group));
		if (replica->group.role == CTL_ROLE_LEADER) {
			follower_count +=
				add_followers(&row->labels, replica, followers + follower_count);
		}
		row++;
	}
	ctl_page_rows(page, families, REPLICA_VALUES, rows, count);
	ctl_page_rows(page, peer_families, PEER_VALUES, followers, follower_count);
	put_failed(page, input);
	put_tables(page, input);
	free(followers);
	free(rows);
}
