/* A core's reports about itself: replies to STATUS, and telemetry. */
#include "dataplane/node/status/status.h"
#include "dataplane/node/clients/clients.h"

#include "consensus/base/reserve.h"
#include "consensus/wire/rows.h"
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/founding.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

#define REPLICA_ROWS_MAX 64	/* of a page, because appends wait while the core fills it */
#define REPLICA_ROWS_BYTES 1001 /* then the page fits the smallest MTU of IPv6 */
#define SILENCE_MIN_NS                                                                             \
	1000000000u /* the least silence after which a member counts as not following */

/** The bytes from a block to the log's tail, without the padding that packing removes. */
static uint64_t bytes_from(const struct dp_core *core, const struct dp_group *group, qr_block first)
{
	uint64_t size_bytes =
		(qr_later(store_log_tail(group->log), first) - first) * QR_BLOCK_BYTES;
	uint64_t padding_bytes = store_log_padding(group->log, first);
	const struct store_slot *slot = store_log_slot(group->log);
	bool is_packed = core->config.pack_delay_ns != 0 && slot->format >= STORE_FORMAT_PACKED &&
			 !slot->lazy && padding_bytes * STORE_GAIN_ONE_IN >= size_bytes;

	return size_bytes - (is_packed ? qr_earlier(padding_bytes, size_bytes) : 0);
}

/** The bytes from the log's start to its tail; 0 if the tail is before the start's segment. */
static uint64_t log_bytes(const struct dp_core *core, const struct dp_group *group)
{
	qr_block first =
		qr_later(store_log_start(group->log).segment * core->config.geometry.segment_blocks,
			 store_log_origin(group->log).block);

	return bytes_from(core, group, first);
}

/**
 * The bytes of log after entry `match`, which a follower lacks. If the index no longer has that
 * entry, estimate its position from the follower's credit, which is one window ahead of it.
 */
static uint64_t lag_bytes(const struct dp_core *core, const struct dp_group *group,
			  const struct dp_peer_link *link, qr_index match)
{
	uint64_t total_bytes = log_bytes(core, group);
	uint64_t window_blocks = core->config.window_blocks;
	qr_block at;

	if (match >= group->status->last)
		return 0;
	if (match == 0 && link->credit == 0)
		return WIRE_LAG_UNKNOWN; /* the follower has not answered this leader yet */
	if (store_log_block_after(group->log, match, &at) != QR_OK)
		at = link->credit > window_blocks ? link->credit - window_blocks : 0;
	return qr_earlier(bytes_from(core, group, at), total_bytes);
}

/** If a report has no room for all peers, it leaves out those that do not vote. */
static qr_nodes reported_peers(const struct dp_core *core, const struct dp_group *group)
{
	const struct qr_configuration *members = &group->status->configuration;
	qr_nodes peers = group->config.replicas & ~qr_nodes_of(core->config.node);
	qr_nodes spare = peers & ~(members->voters | members->voters_outgoing);

	while (qr_nodes_count(peers) > WIRE_STATUS_PEERS && spare != 0)
		peers &= ~qr_nodes_of(qr_nodes_take(&spare));
	return peers;
}

static void describe_peers(const struct dp_core *core, const struct dp_group *group,
			   struct wire_status_group *status)
{
	/* A silence between followers counts as a problem, so a mere pause must not show. */
	qr_ns silence_ns = qr_later(2 * core->config.election_timeout_ns,
				    dp_group_is_leader(group) ? 0 : SILENCE_MIN_NS);
	qr_nodes reported = reported_peers(core, group);

	for (uint32_t p = 0; p < core->peer_count && status->peer_count < WIRE_STATUS_PEERS; p++) {
		const struct dp_peer *peer = &core->peers[p];
		struct wire_status_peer *out = &status->peers[status->peer_count];
		struct qr_follower follower =
			qr_replica_follower(group->replica, peer->config.node);

		if (!qr_nodes_has(reported, peer->config.node))
			continue;
		*out = (struct wire_status_peer){
			.node = peer->config.node,
			.match = follower.match,
			.connected =
				peer->heard_ns != 0 && core->now_ns - peer->heard_ns < silence_ns,
		};
		if (follower.is_member)
			out->lag_bytes = lag_bytes(core, group, &group->links[p], follower.match);
		if (out->lag_bytes == WIRE_LAG_UNKNOWN)
			out->lag_bytes = log_bytes(core, group); /* an upper bound */
		status->peer_count++;
	}
}

uint64_t dp_core_dropped_segments(const struct dp_core *core)
{
	return core->reports.dropped_segments;
}

enum qr_error dp_core_group_use(const struct dp_core *core, uint32_t position,
				struct dp_group_use *ret_use)
{
	const struct dp_group *group;
	uint64_t free_blocks;

	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	group = &core->groups[position];
	*ret_use = (struct dp_group_use){.group = group->config.group};
	if (group->phase != DP_PHASE_RUNNING)
		return QR_OK;
	ret_use->window_bytes = (uint64_t)core->config.window_blocks * QR_BLOCK_BYTES;
	free_blocks = qr_later(store_log_window_limit(group->log), store_log_tail(group->log)) -
		      store_log_tail(group->log);
	ret_use->used_bytes = ret_use->window_bytes -
			      qr_earlier(free_blocks * QR_BLOCK_BYTES, ret_use->window_bytes);
	ret_use->ready_segments = store_log_ready_segments(group->log);
	return QR_OK;
}

enum qr_error dp_core_describe_group(const struct dp_core *core, uint32_t position,
				     struct wire_status_group *ret_status)
{
	const struct dp_group *group;

	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	group = &core->groups[position];
	*ret_status = (struct wire_status_group){
		.group = group->config.group,
		.durability = (uint8_t)group->config.settings.durability,
		.condition = (uint8_t)dp_group_condition(group),
		.wanted = {(uint8_t)group->config.settings.engine,
			   (uint8_t)group->config.settings.commit_quorum, 0},
	};
	if (group->phase == DP_PHASE_LOST)
		ret_status->role = WIRE_ROLE_NON_VOTER;
	if (group->phase == DP_PHASE_DAMAGED && dp_give_up_awaited(core, group) != 0)
		ret_status->last = store_log_last(group->log);
	if (group->phase != DP_PHASE_RUNNING)
		return QR_OK;
	ret_status->role =
		group->status->amnesia ? WIRE_ROLE_NON_VOTER : (uint8_t)group->status->role;
	ret_status->leader = group->status->leader;
	ret_status->term = group->status->term;
	ret_status->last = group->status->last;
	ret_status->durable = group->status->durable;
	ret_status->commit = group->status->commit;
	ret_status->start = dp_group_start(group);
	ret_status->end = group->partition->committed_end;
	ret_status->log_bytes = log_bytes(core, group);
	ret_status->sessions = dp_sessions_count(group->sessions);
	ret_status->elections = group->elections;
	ret_status->configuration = group->status->configuration;
	describe_peers(core, group, ret_status);
	return QR_OK;
}

/** Describe as many hosted groups as fit, starting with the one at index `first`. */
static void fill_groups(const struct dp_core *core, uint32_t first, size_t room_bytes,
			struct wire_status_reply *reply)
{
	size_t used_bytes = WIRE_STATUS_REPLY_BYTES;
	uint32_t positions[WIRE_STATUS_GROUPS];
	uint32_t count = dp_hosted_page(core, first, positions, WIRE_STATUS_GROUPS);

	for (uint32_t i = 0; i < count; i++) {
		struct wire_status_group *group = &reply->groups[i];
		enum qr_error error = dp_core_describe_group(core, positions[i], group);

		QR_ASSERT(error == QR_OK);
		used_bytes += WIRE_STATUS_GROUP_BYTES +
			      (size_t)group->peer_count * WIRE_STATUS_PEER_BYTES;
		if (used_bytes > room_bytes)
			break;
		reply->group_count++;
	}
}

/* ---- health ---- */

/** True if the member's next entry is older than retention_hold_ns, or than this process. */
static bool is_overdue(const struct dp_core *core, const struct dp_group *group, qr_index match)
{
	qr_ns closed_ns = group->closed_ns[(match + 1) % DP_TIMES];

	if (match >= group->status->last)
		return false;
	return group->status->last - match >= DP_TIMES || closed_ns == 0 ||
	       core->now_ns - closed_ns >= core->config.retention_hold_ns;
}

/** True if the member answers, and is up to date or catching up. Retention waits equally long. */
static bool is_following(const struct dp_core *core, struct dp_group *group, uint32_t peer,
			 const struct qr_follower *follower)
{
	qr_ns heard_ns = group->rests ? core->peers[peer].heard_ns : follower->heard_ns;
	qr_ns silence_ns = qr_later(2 * core->config.election_timeout_ns, SILENCE_MIN_NS);

	if (core->now_ns - heard_ns >= silence_ns)
		return false;
	return dp_replicate_advances(core, &group->links[peer], follower) ||
	       !is_overdue(core, group, follower->match);
}

static void fill_peer_health(const struct dp_core *core, struct dp_group *group,
			     struct wire_health_group *health)
{
	for (uint32_t p = 0; p < core->peer_count && health->peer_count < WIRE_HEALTH_PEERS; p++) {
		qr_node node = core->peers[p].config.node;
		struct qr_follower follower = qr_replica_follower(group->replica, node);
		struct dp_peer_link *link = &group->links[p];
		struct wire_health_peer *peer = &health->peers[health->peer_count];

		if (!follower.is_member)
			continue;
		*peer = (struct wire_health_peer){
			.node = node,
			.follows = is_following(core, group, p, &follower),
			.lag_bytes = lag_bytes(core, group, link, follower.match),
		};
		/* Installing a later snapshot does not clear the flag; catching up does. */
		if (peer->lag_bytes < log_bytes(core, group) / 4)
			link->lags_retention = false;
		peer->lags_retention = peer->follows && link->lags_retention;
		health->peer_count++;
	}
}

/** The voters that must answer before a replica that lost its hard state may vote again. */
static qr_nodes unheard_voters(const struct dp_core *core, const struct dp_group *group)
{
	if (group->phase == DP_PHASE_LOST)
		return group->config.replicas & ~qr_nodes_of(core->config.node);
	return qr_replica_origin(group->replica).unheard;
}

/** The founders that any group awaits. A log's only replica learns from them whether it is new. */
static qr_nodes awaited_by_any_group(const struct dp_core *core)
{
	qr_nodes awaited = 0;

	for (uint32_t position = 0; position < core->group_count; position++) {
		struct dp_founding founding;

		if (dp_core_group_founding(core, position, &founding) == QR_OK)
			awaited |= founding.awaits;
	}
	return awaited;
}

static uint8_t percent_of(const struct dp_rows *rows)
{
	return (uint8_t)(100 * rows->count / rows->capacity);
}

static void fill_table_use(const struct dp_core *core, const struct dp_group *group,
			   uint8_t ret_percent[WIRE_TABLES])
{
	const struct dp_partition_state *state = group->partition;
	const struct dp_partition_limits limits = dp_core_limits(&core->config);
	const struct qr_guarded_clock clock = dp_clock_guarded(core, group);
	uint32_t active =
		dp_sessions_count_heard(state->sessions, core->now_ns, WIRE_SESSION_QUIET_MS);

	ret_percent[WIRE_TABLE_CURSORS] =
		(uint8_t)(100 * state->cursors.slots.count / limits.table_rows);
	if (group->lease_count != 0)
		ret_percent[WIRE_TABLE_LEASES] = percent_of(&core->clients.coordinator.leases);
	ret_percent[WIRE_TABLE_PARTS] = (uint8_t)qr_later(
		100 * dp_transactions_taken(&state->transactions) / state->transactions.capacity,
		state->transactions.visible_end < state->committed_end);
	ret_percent[WIRE_TABLE_SESSIONS] = (uint8_t)(100 * active / limits.sessions);
	dp_partition_expire(group->partition, &clock); /* An idle log takes no snapshot to do so. */
	ret_percent[WIRE_TABLE_OUTCOMES] = percent_of(&state->transactions.outcomes.rows);
	ret_percent[WIRE_TABLE_EVICTED] = percent_of(&state->evicted.rows);
}

static void fill_group_health(struct dp_core *core, uint32_t position,
			      struct wire_health_group *ret_health)
{
	struct dp_group *group = &core->groups[position];
	struct dp_divergence divergence;
	struct dp_founding founding;
	struct store_prefix committed;

	*ret_health = (struct wire_health_group){.group = group->config.group};
	if (group->phase == DP_PHASE_LOST ||
	    (group->phase == DP_PHASE_RUNNING && group->status->amnesia)) {
		ret_health->stage = WIRE_HEALTH_LOST;
		ret_health->waits_for = unheard_voters(core, group);
	} else if (group->phase == DP_PHASE_DOUBTED) {
		ret_health->stage = WIRE_HEALTH_FOUNDING;
		ret_health->waits_for = awaited_by_any_group(core);
	} else if (dp_core_group_founding(core, position, &founding) == QR_OK &&
		   founding.awaits != 0) {
		ret_health->stage = WIRE_HEALTH_FOUNDING;
		ret_health->waits_for = founding.awaits;
	} else if (group->phase == DP_PHASE_RUNNING) {
		ret_health->waits_for = qr_replica_origin(group->replica).doubt_awaits;
	} else {
		ret_health->waits_for = dp_give_up_awaited(core, group);
	}
	if (dp_core_divergence(core, position, &divergence) == QR_OK && divergence.nodes != 0) {
		ret_health->diverged = divergence.nodes;
		ret_health->differs_index = divergence.index;
		ret_health->differs_offset = divergence.offset;
	} else if (dp_group_is_leader(group) && dp_core_timeline(core) != 0 &&
		   store_log_prefix(group->log, group->status->commit, &committed)) {
		ret_health->commit_chain = committed.chain;
	}
	if (group->phase == DP_PHASE_RUNNING) {
		ret_health->kept_offset = dp_group_is_leader(group) ? dp_group_kept(group) : 0;
		ret_health->offloaded = dp_group_offloaded(group);
		ret_health->is_closed = dp_partition_is_closed(group->partition);
	}
	if (dp_group_is_leader(group)) {
		fill_peer_health(core, group, ret_health);
		fill_table_use(core, group, ret_health->used_percent);
		ret_health->obstacle = dp_archive_obstacle(group);
		dp_cleaning_describe(core, group, ret_health);
		ret_health->archive_wanted = dp_archive_wanted(core, group);
		ret_health->waits_for = dp_revision_awaited(core, group);
		if (dp_undecided_find_blocked(core, group) != NULL)
			ret_health->waits_for = qr_nodes_of(core->config.node);
	}
}

/** The space until appends stop next: first in large compacted logs, and then in all others. */
static uint64_t usable_bytes(const struct dp_core *core)
{
	return core->disk_free_bytes > core->headroom_bytes + QR_FULL_BYTES
		       ? core->disk_free_bytes - core->headroom_bytes
		       : core->disk_free_bytes;
}

static void fill_health(struct dp_core *core, struct wire_health *health)
{
	const struct dp_security *security = &core->edge.guard.security;
	struct dp_clock_view clock;

	dp_clock_view(core, &clock);
	health->clock_offset_known = clock.known;
	health->clock_offset_ns = clock.offset_ns;
	health->deletion_paused = clock.paused;
	health->wall_ns = dp_core_wall_clock(core);
	health->mode = (uint8_t)security->policy.mode;
	health->key_count = (uint8_t)security->ring.count;
	health->key = security->ring.count != 0 ? security->ring.keys[0].id : 0;
	health->key_sum = seal_keyring_sum(&security->ring);
	health->certificate_expiry_s = security->certificate_expiry_s;
	health->disk_total_bytes = core->disk_total_bytes;
	health->disk_free_bytes = core->disk_free_bytes;
	health->settled_ns = clock.settled_ns;
	health->network = (uint8_t)dp_core_network(core);
	health->uses_archive = dp_core_timeline(core) != 0 ||
			       (core->published != NULL && core->published->roster != NULL &&
				core->published->roster->has_local_retention);
	health->upgraded = ~qr_nodes_of(0);
	health->disk_full_in_s = dp_forecast_full_in_s(&core->reports.forecast, usable_bytes(core));
}

void dp_core_set_disk(struct dp_core *core, uint64_t total_bytes, uint64_t free_bytes)
{
	core->disk_total_bytes = total_bytes;
	core->disk_free_bytes = free_bytes;
	dp_forecast_note(&core->reports.forecast, core->now_ns, usable_bytes(core));
}

void dp_core_set_headroom(struct dp_core *core, uint64_t size_bytes)
{
	core->headroom_bytes = size_bytes;
}

/* ---- answers ---- */

static void fill_counters(const struct dp_core *core, struct wire_status_reply *ret_reply)
{
	const struct dp_stats *stats = &core->stats;

	ret_reply->uptime_ns = core->now_ns - core->started_ns;
#define COPY(name) ret_reply->name = stats->name;
	WIRE_COUNTERS(COPY)
	memcpy(ret_reply->drops, stats->drops, sizeof(ret_reply->drops));
}

static void fill_stages(const struct dp_core *core, struct wire_status_reply *ret_reply)
{
	const struct dp_stats *stats = &core->stats;

	for (uint32_t s = 0; s < WIRE_STAGES; s++) {
		struct qr_histogram samples;

		dp_recent_samples(&core->reports.recent, stats, s, &samples);
		ret_reply->stages[s].count = stats->stages[s].count;
		ret_reply->stages[s].p50_ns = qr_histogram_quantile(&samples, 0.5);
		ret_reply->stages[s].p99_ns = qr_histogram_quantile(&samples, 0.99);
	}
}

void dp_status_fill(struct dp_core *core, const struct wire_status *request, size_t room_bytes,
		    struct wire_status_reply *ret_reply)
{
	uint32_t first = request->first & ~WIRE_STATUS_RULES;

	memset(ret_reply, 0, sizeof(*ret_reply));
	ret_reply->request = request->request;
	ret_reply->node = core->config.node;
	ret_reply->core = core->config.core;
	ret_reply->cores = core->config.cores;
	ret_reply->direct_io = core->config.direct_io;
	ret_reply->first = request->first;
	ret_reply->total = core->hosted.count - core->hosted.closing;
	if (wire_wants_rows(request->first, WIRE_REPLICA_ROWS)) {
		ret_reply->form = WIRE_FORM_ROWS;
		fill_health(core, &ret_reply->health);
		return;
	}
	fill_counters(core, ret_reply);
	fill_groups(core, first, room_bytes, ret_reply);
	/* Quantiles are costly, so only the first and last of maybe hundreds of pages get them. */
	if (first == 0 || first + ret_reply->group_count >= ret_reply->total)
		fill_stages(core, ret_reply);
}

/** Returns the longest election timeout of those replicas. */
static qr_ns put_replica_rows(struct dp_core *core, uint32_t first, struct wire_rows *rows)
{
	uint32_t positions[REPLICA_ROWS_MAX];
	uint32_t count = dp_hosted_page(core, first, positions, REPLICA_ROWS_MAX);
	qr_ns election_ns = core->config.election_timeout_ns;

	for (uint32_t i = 0; i < count; i++) {
		const struct dp_group *group = &core->groups[positions[i]];
		const struct dp_partition *partition = dp_core_find_row(core, group->config.group);
		struct wire_replica_row row = {
			.revision = group->config.revision,
			.settings_sum = partition != NULL ? partition->settings_sum : 0};
		enum qr_error error = dp_core_describe_group(core, positions[i], &row.status);

		QR_ASSERT(error == QR_OK);
		fill_group_health(core, positions[i], &row.health);
		row.knows_members = group->phase == DP_PHASE_RUNNING &&
				    (dp_partition_is_closed(group->partition) ||
				     dp_group_refusal(group) == QR_OK);
		row.members_index = row.knows_members ? group->status->configuration_index : 0;
		row.has_consumers =
			row.knows_members &&
			(group->partition->cursors.slots.count != 0 || group->lease_count != 0);
		row.machine =
			dp_group_is_leader(group) ? (uint8_t)dp_mailboxes_judge(core, group) : 0;
		if (!wire_put_replica_row(rows, &row))
			break;
		if (group->phase == DP_PHASE_RUNNING && !group->rests)
			election_ns = qr_later(election_ns, group->delays.election_ns);
	}
	return election_ns;
}

void dp_status_put(struct dp_core *core, struct qr_writer *writer,
		   const struct wire_status *request)
{
	uint8_t bytes[REPLICA_ROWS_BYTES];
	struct wire_rows rows = {.writer = qr_writer_over(bytes, sizeof(bytes))};
	struct wire_delays delays = {
		.is_slow = dp_core_is_slow(core),
		.is_full = core->disk_total_bytes != 0 && core->disk_free_bytes < QR_FULL_BYTES,
		.lacks_logs = dp_layout_is_incomplete(core),
		.link = core->cluster.contact.link,
	};
	struct wire_status_reply reply;

	dp_status_fill(core, request, qr_writer_left(writer) - WIRE_MESSAGE_HEADER_BYTES, &reply);
	if (reply.form == WIRE_FORM_ROWS) {
		qr_ns election_ns =
			put_replica_rows(core, request->first - WIRE_REPLICA_ROWS, &rows);

		delays.election_ms = (uint16_t)qr_earlier(election_ns / QR_MS, UINT16_MAX);
	}
	reply.role_changes = core->reports.role_changes;
	reply.rows = wire_rows_written(&rows);
	wire_put_status_reply(writer, &reply);
	dp_history_put_status(core, writer);
	if (reply.form == WIRE_FORM_ROWS && core->published != NULL &&
	    core->published->level.newest != 0) {
		if (core->config.disk_state != NULL)
			delays.disk = __atomic_load_n(core->config.disk_state, __ATOMIC_RELAXED);
		if (core->published->level.daemon != 0)
			delays.read_back = core->published->read_back;
		if (core->published->roster != NULL)
			delays.sections_sum = core->published->roster->sections_sum;
		if (core->published->layout != NULL)
			delays.layout = core->published->layout->version;
		wire_put_delays(writer, &delays);
		wire_put_level(writer, &core->published->level);
	}
}
