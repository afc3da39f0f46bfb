/*
 * An idle group rests: it gets no ticks and sends no heartbeats. A node's cost then depends on its
 * load, not on how many logs it hosts.
 *
 * When a group has been idle for a while and all members have every entry, the leader's heartbeats
 * offer rest. A follower that agrees rests, and says so in its reply. When all followers rest, so
 * does the leader. Two nodes then exchange one WATCH per heartbeat interval for all their groups.
 *
 * Consensus does not know about rest. Any event first wakes the group, which replays the omitted
 * heartbeat or replies, dated when the peer was last heard. These repeat the last real messages, so
 * to consensus they are late duplicates, which a network may deliver at any time. The timers then
 * stand where real heartbeats would have left them. A follower that wakes answers the replayed
 * heartbeat, and so wakes its leader, which wakes the other followers.
 *
 * If a peer restarts, or is silent for nearly an election timeout, all groups that rest with it
 * wake. Each WATCH carries checksums of the groups that its sender believes to rest with the
 * receiver. If the checksums keep differing, a message was lost, and those groups wake too.
 *
 * A crash loses memory only: no group rests after a start.
 */
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/replication/replication.h"

#define IDLE_HEARTBEATS 10			 /* idle heartbeats before a group may rest */
#define HOUSEKEEPING_NS ((qr_ns)4 * 1000000000)	 /* the period of housekeeping at rest */
#define HOUSEKEEPING_PHASES 16			 /* groups are spread over the period */
#define GROUPS_PER_PERIOD 512			 /* each such batch lengthens the period */
#define DIFFERENCES_MAX 3			 /* checksum mismatches in a row to tolerate */
#define INTRODUCTION_NS ((qr_ns)10 * 1000000000) /* between WATCHes to a peer that sends none */

/* ---- the checksums ---- */

static uint64_t mix(uint64_t x)
{
	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
	x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
	return x ^ (x >> 31);
}

static uint64_t rest_hash(const struct dp_group *group)
{
	return mix(mix(group->config.group) + group->status->term);
}

static bool rests_under(const struct dp_group *group, qr_node leader)
{
	return group->rests && group->status->leader == leader && !dp_group_is_leader(group);
}

/** Add `number` to the checksums of the nodes that a group rests with. A negated one subtracts. */
static void add_share(struct dp_core *core, const struct dp_rest_share *share, uint64_t number)
{
	for (qr_nodes led = share->led; led != 0;)
		core->rest_sums[qr_nodes_take(&led)].led += number;
	if (share->followed != 0)
		core->rest_sums[share->followed].followed += number;
}

/** Call after each change of group->rests or group->resting. */
static void update_checksums(struct dp_core *core, struct dp_group *group)
{
	struct dp_rest_share *share = &group->rest_share;

	add_share(core, share, 0 - share->number);
	*share = (struct dp_rest_share){
		.number = rest_hash(group),
		.led = group->resting,
		.followed = rests_under(group, group->status->leader) ? group->status->leader : 0,
	};
	add_share(core, share, share->number);
	*group->marks &= (uint8_t)~DP_MARK_RESTS;
	*group->marks |= group->rests ? DP_MARK_RESTS : 0;
}

/* ---- waking ---- */

/** Give consensus the omitted heartbeats or replies, as of the time when each peer was heard. */
static void repeat_heartbeats(struct dp_core *core, struct dp_group *group)
{
	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct qr_message message;
		struct qr_event event = {.kind = QR_EVENT_MESSAGE, .message = &message};

		if (qr_replica_repeat(group->replica, core->peers[p].config.node, &message))
			dp_group_step_at(core, group, &event, core->peers[p].heard_ns);
	}
}

void dp_rest_end(struct dp_core *core, struct dp_group *group)
{
	group->may_rest = false;
	if (!group->rests && group->resting == 0)
		return;
	group->rests = false;
	group->resting = 0;
	update_checksums(core, group);
}

void dp_rest_wake(struct dp_core *core, struct dp_group *group)
{
	bool rested = group->rests;

	dp_rest_end(core, group);
	if (!rested)
		return;
	QR_ASSERT(group->phase == DP_PHASE_RUNNING);
	if (group->upkeep_ns > core->now_ns + DP_UPKEEP_NS)
		group->upkeep_ns = core->now_ns;
	repeat_heartbeats(core, group);
	dp_group_touch(group);
}

/** True for a message of the current term whose sender offers or confirms rest. */
static bool confirms_rest(const struct dp_group *group, const struct qr_event *event)
{
	return event->kind == QR_EVENT_MESSAGE && event->message->rests &&
	       event->message->term == group->status->term;
}

void dp_rest_interrupt(struct dp_core *core, struct dp_group *group, const struct qr_event *event)
{
	if (!confirms_rest(group, event))
		dp_rest_wake(core, group);
}

static void wake_all(struct dp_core *core, const struct dp_peer *peer)
{
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_RUNNING &&
		    (qr_nodes_has(group->resting, peer->config.node) ||
		     rests_under(group, peer->config.node))) {
			core->stats.rests_broken++;
			dp_rest_wake(core, group);
		}
	}
}

/* ---- going to rest ---- */

static bool is_caught_up(const struct dp_group *group)
{
	const struct qr_replica_status *status = group->status;

	return status->commit == status->last && status->durable == status->last &&
	       group->partition->applied == status->last && group->held_count == 0 &&
	       store_log_condition(group->log) == QR_OK;
}

/** On a crowded core, the heartbeats between rare entries would cost more than the entries. */
static qr_ns idle_threshold_ns(const struct dp_core *core)
{
	bool is_crowded = core->config.crowded_groups != 0 &&
			  core->hosted.count >= core->config.crowded_groups;

	return (is_crowded ? 1 : IDLE_HEARTBEATS) * core->config.heartbeat_interval_ns;
}

/** True if the leader has nothing pending, and its last commit and its election are a while ago. */
static bool is_idle(const struct dp_core *core, const struct dp_group *group)
{
	const struct qr_replica_status *status = group->status;
	qr_ns since_ns = group->committed_ns > group->leader.tenure_ns ? group->committed_ns
								       : group->leader.tenure_ns;

	return core->now_ns - since_ns >= idle_threshold_ns(core) && !core->stopping &&
	       is_caught_up(group) && status->commit >= status->term_start &&
	       status->pending_reads == 0 && status->transfer_to == 0 &&
	       !qr_configuration_is_joint(&status->configuration) && !group->leader.wants_noop &&
	       !group->leader.wants_leave && !group->leader.wants_expiries &&
	       !store_entry_is_open(group->log) && dp_replicate_deadline(core, group) == UINT64_MAX;
}

/** True if the leader's follower has everything, and its node exchanges WATCH messages. */
static bool can_rest(struct dp_core *core, const struct dp_group *group, qr_node node)
{
	struct qr_follower follower = qr_replica_follower(group->replica, node);
	const struct dp_peer *peer = dp_core_find_peer(core, node);

	return peer != NULL && peer->watches && !peer->is_silent && !follower.amnesia &&
	       follower.is_replicating && follower.match == group->status->last;
}

static void begin_rest(struct dp_core *core, struct dp_group *group)
{
	group->rests = true;
	core->stats.rests++;
	update_checksums(core, group);
	dp_group_touch(group);
}

qr_ns dp_rest_next_look(const struct dp_core *core, const struct dp_group *group)
{
	qr_ns period_ns = HOUSEKEEPING_NS * (1 + core->hosted.count / GROUPS_PER_PERIOD);
	qr_ns shift_ns =
		group->config.group % HOUSEKEEPING_PHASES * (period_ns / HOUSEKEEPING_PHASES);

	return (core->now_ns / period_ns + 1) * period_ns + shift_ns;
}

void dp_rest_consider(struct dp_core *core, struct dp_group *group)
{
	qr_nodes followers = qr_configuration_members(&group->status->configuration) &
			     ~qr_nodes_of(core->config.node);
	bool may_rest;

	if (!dp_group_is_leader(group) || group->rests)
		return;
	may_rest = is_idle(core, group);
	for (qr_nodes left = followers; left != 0 && may_rest;)
		may_rest = can_rest(core, group, qr_nodes_take(&left));
	if (!may_rest) {
		dp_rest_end(core, group);
		return;
	}
	group->may_rest = true;
	if ((followers & ~group->resting) == 0)
		begin_rest(core, group);
}

/** True if the heartbeat tells this follower nothing new. The reply then reports that it rests. */
static bool follower_may_rest(const struct dp_group *group, const struct qr_message *heartbeat)
{
	return group->status->role == QR_ROLE_FOLLOWER &&
	       group->status->leader == heartbeat->from && group->status->term == heartbeat->term &&
	       !group->status->amnesia && !group->status->in_doubt && is_caught_up(group) &&
	       heartbeat->commit == group->status->last && !group->follower.ack_due &&
	       dp_assembly_is_empty(group->assembly);
}

void dp_rest_hear(struct dp_core *core, struct dp_group *group, const struct qr_message *message)
{
	qr_nodes from = qr_nodes_of(message->from);
	qr_nodes resting = group->resting;

	if (message->kind == QR_MESSAGE_HEARTBEAT) {
		if (message->rests && !group->rests && follower_may_rest(group, message))
			begin_rest(core, group);
	} else if (message->kind == QR_MESSAGE_HEARTBEAT_REPLY && dp_group_is_leader(group) &&
		   message->term == group->status->term) {
		group->resting =
			message->rests && group->may_rest ? resting | from : resting & ~from;
		if (group->resting != resting)
			update_checksums(core, group);
	}
}

/* ---- the nodes ---- */

void dp_rest_tell(struct dp_core *core, struct dp_peer *peer)
{
	struct qr_writer writer;
	struct dp_tx *tx;

	if (dp_core_link_is_down(core, peer->config.node))
		return;
	tx = dp_send_begin_peer(core, peer, &writer);
	if (tx == NULL)
		return;
	wire_put_watch(&writer, &core->rest_sums[peer->config.node]);
	dp_send_finish(core, tx, &writer);
	peer->told_ns = core->now_ns;
}

/** The limit is just under an election timeout, so that groups wake before their timers expire. */
static bool is_silent(const struct dp_core *core, const struct dp_peer *peer)
{
	return core->now_ns - peer->heard_ns >=
	       core->config.election_timeout_ns - core->config.heartbeat_interval_ns;
}

void dp_rest_turn(struct dp_core *core)
{
	if (core->now_ns < core->rest_at_ns)
		return;
	core->rest_at_ns = core->now_ns + core->config.heartbeat_interval_ns;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct dp_peer *peer = &core->peers[p];
		bool was_silent = peer->is_silent;

		if (peer->config.node == 0)
			continue;
		peer->is_silent = is_silent(core, peer);
		if (peer->is_silent && !was_silent)
			wake_all(core, peer);
		if (peer->watches || peer->told_ns == 0 ||
		    core->now_ns - peer->told_ns >= INTRODUCTION_NS)
			dp_rest_tell(core, peer);
	}
}

void dp_rest_restarted(struct dp_core *core, struct dp_peer *peer)
{
	wake_all(core, peer);
	peer->watches = false;
	peer->differences = 0;
	peer->told_ns = 0;
}

bool dp_rest_receive(struct dp_core *core, struct dp_peer *peer, const struct qr_reader *messages)
{
	const struct wire_watch *own = &core->rest_sums[peer->config.node];
	struct wire_watch watch;
	enum qr_error error = wire_get_watch(messages, &watch);

	if (error == QR_NOT_FOUND)
		return false;
	if (error != QR_OK) {
		dp_core_drop(core, WIRE_DROP_MALFORMED);
		return true;
	}
	/* Align the nodes' WATCH timers, so that an idle node wakes once for all its peers. */
	if (core->rest_at_ns < core->now_ns + core->config.heartbeat_interval_ns / 2)
		core->rest_at_ns = core->now_ns;
	peer->watches = true;
	if (watch.led == own->followed && watch.followed == own->led) {
		peer->differences = 0;
	} else if (core->now_ns - peer->differed_ns >= core->config.heartbeat_interval_ns / 2) {
		peer->differences++; /* a burst of probes (gone.c) counts once */
		peer->differed_ns = core->now_ns;
	}
	if (peer->differences > DIFFERENCES_MAX) {
		peer->differences = 0;
		wake_all(core, peer);
	}
	return true;
}
