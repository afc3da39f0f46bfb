/*
 * One group: the log, consensus and the producer table joined.
 *
 * Invariants
 *   - Consensus' last entry is the log's last entry, after every step that was carried out.
 *   - The appended view of the sessions covers exactly the log; the committed view and `applied`
 *     cover exactly the committed prefix that has been walked.
 *   - Consensus hears of durable positions only from the store (dp_group_sync).
 *
 * A step's effects are carried out at once and completely, before the next step: cut the suffix,
 * queue the writes, post the messages. None of that waits; what a message promises is checked
 * against what is durable when it is posted (mail.c).
 *
 * What a crash leaves: whatever the store had made durable. Recovery begins with the newest
 * snapshot (snapshot.c), walks the log behind it once, refills the window, the term runs and the
 * sessions, and starts consensus as a follower.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/reader.h"

#define STUCK_RETRIES 10 /* of DP_RETRY_NS each */

#define RECOVERED_PER_TURN 64

/* ---- carrying out what consensus wants ---- */

static void cut_suffix(struct dp_core *core, struct dp_group *group, qr_index to,
		       uint64_t generation)
{
	if (store_entry_is_open(group->log))
		store_entry_drop(group->log);
	store_truncate(group->log, to, generation);
	dp_partition_truncate(group->partition, to);
	dp_reader_cut(core, group, to);
	dp_follow_reset(group);
}

static void role_changed(struct dp_core *core, struct dp_group *group)
{
	bool laying_out = store_entry_is_open(group->log);

	if (group->status->role == QR_ROLE_LEADER) {
		group->elections++;
		group->tenure_ns = core->now_ns;
		for (uint32_t p = 0; p < core->peer_count; p++)
			group->links[p].moved_ns = 0; /* it is looked at anew */
		return;
	}
	if (laying_out) {
		/* Its chunks entered the appended view when they came; nobody was told. */
		store_entry_drop(group->log);
		dp_partition_truncate(group->partition, store_log_last(group->log));
	}
	group->wants_noop = false;
	group->wants_leave = false;
	group->wants_expiries = false;
	group->trim_index = 0;
	dp_rest_end(core, group);
	dp_replicate_stop(core, group);
	dp_append_lost(core, group);
	/* A process that ends is silent for a while, and clients would wait for their timers. */
	if (group->resigns)
		core->linger_until_ns = core->now_ns + DP_LINGER_NS;
}

static void carry_out(struct dp_core *core, struct dp_group *group)
{
	struct qr_effects *effects = &core->effects;

	if (effects->truncated)
		cut_suffix(core, group, effects->truncate_to, effects->generation);
	if (effects->role_changed)
		role_changed(core, group);
	if (effects->save_state)
		store_save_state(group->log, &effects->state);
	if (effects->appended) {
		store_write(group->log, effects->write_first, effects->write_last,
			    effects->generation);
	}
	for (uint32_t m = 0; m < effects->message_count; m++) {
		const struct qr_message *message = &effects->messages[m];

		if (message->kind == QR_MESSAGE_APPEND || message->kind == QR_MESSAGE_SNAPSHOT) {
			dp_replicate_message(core, group, message);
		} else {
			dp_mail_post(core, group, message);
		}
	}
	if (effects->commit_moved)
		dp_apply_committed(core, group, effects->commit);
	for (uint32_t r = 0; r < effects->read_count; r++)
		dp_read_tail_done(core, &effects->reads[r]);
	if (effects->wants_noop)
		group->wants_noop = true;
	if (effects->wants_leave)
		group->wants_leave = true;
	if (effects->wants_snapshot)
		dp_install_wanted(core, group, effects);
}

void dp_group_step(struct dp_core *core, struct dp_group *group, struct qr_event *event)
{
	if (group->rests)
		dp_rest_interrupt(core, group, event);
	dp_group_step_at(core, group, event, core->now_ns);
}

void dp_group_step_at(struct dp_core *core, struct dp_group *group, struct qr_event *event,
		      qr_ns now_ns)
{
	event->now_ns = now_ns;
	qr_replica_step(group->replica, event, &core->effects);
	carry_out(core, group);
	QR_ASSERT(group->status->last == store_log_last(group->log));
	QR_ASSERT(group->partition->last == group->status->last);
	QR_ASSERT(group->partition->applied <= group->status->commit);
	dp_group_touch(group);
}

/* ---- what became durable ---- */

static void tell_durable(struct dp_core *core, struct dp_group *group,
			 const struct qr_position *durable)
{
	struct qr_event event = {.kind = QR_EVENT_ENTRIES_DURABLE, .position = *durable};

	for (qr_index i = group->durable_told.index + 1; i <= durable->index; i++) {
		qr_ns closed_ns = group->times[i % DP_TIMES].closed_ns;

		if (closed_ns == 0)
			continue;
		qr_histogram_record(&core->stats.stages[WIRE_STAGE_DISK], core->now_ns - closed_ns);
		DP_PROBE_DISK(group->config.group, i, core->now_ns - closed_ns);
	}
	group->durable_told = *durable;
	dp_group_step(core, group, &event);
}

void dp_group_sync(struct dp_core *core, struct dp_group *group)
{
	struct qr_position durable = store_log_durable(group->log);
	uint64_t state = store_log_state_durable(group->log);

	if (store_log_condition(group->log) == QR_POISONED && !group->failed_told) {
		struct qr_event event = {.kind = QR_EVENT_STORAGE_FAILED};

		group->failed_told = true;
		dp_group_step(core, group, &event);
		return;
	}
	if (state != group->state_told) {
		struct qr_event event = {.kind = QR_EVENT_STATE_DURABLE, .state_generation = state};

		group->state_told = state;
		dp_group_step(core, group, &event);
		dp_mail_release(core, group);
	}
	if (durable.index != group->durable_told.index ||
	    durable.generation != group->durable_told.generation) {
		tell_durable(core, group, &durable);
		dp_mail_release(core, group);
	}
}

/** What the group waits for: writes, and reads for followers that lag behind the window. */
static uint64_t count_owed(const struct dp_core *core, const struct dp_group *group)
{
	uint64_t owed = store_log_owed(group->log);

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (group->links[p].reader != NULL)
			owed += store_reader_owed(group->links[p].reader->reader);
	}
	return owed;
}

/**
 * The disk owes the same as it did an election timeout ago; or it has answered nobody for so long,
 * and others have what the group needs until it does.
 */
static bool store_hangs(const struct dp_core *core, struct dp_group *group)
{
	uint64_t owed = count_owed(core, group);
	bool starved = group->starved;

	group->starved = false;
	if (starved && core->inflight != 0 &&
	    core->now_ns - core->answered_ns >= core->config.election_timeout_ns)
		return true;
	if (owed != group->owed) {
		group->owed = owed;
		group->owed_since_ns = core->now_ns;
	}
	return owed != 0 && core->now_ns - group->owed_since_ns >= core->config.election_timeout_ns;
}

/** A group that commits nothing for long may need a follower that waits for a sound snapshot. */
static void unblock(struct dp_group *group)
{
	qr_index awaited = dp_group_is_leader(group) && group->status->commit < group->status->last
				   ? group->status->commit + 1
				   : 0;

	group->stuck_retries =
		awaited != 0 && awaited == group->awaited_index ? group->stuck_retries + 1 : 0;
	group->awaited_index = awaited;
	if (group->stuck_retries >= STUCK_RETRIES)
		store_give_skip_damaged(group->log);
}

void dp_group_tick(struct dp_core *core, struct dp_group *group)
{
	struct qr_event event = {.kind = QR_EVENT_TICK, .random = core->random};

	if (core->now_ns >= group->retry_ns) {
		group->retry_ns =
			group->rests ? dp_rest_next_look(core, group) : core->now_ns + DP_RETRY_NS;
		store_log_retry(group->log);
		unblock(group);
		dp_group_set_floor(group);
		dp_retain_tick(core, group);
	}
	dp_rest_consider(core, group);
	if (group->rests)
		return;
	/* The groups of a core share the turn's random bits; their numbers keep them apart. */
	event.random ^= group->config.group * 2654435761u;
	event.store_hangs = store_hangs(core, group);
	if (qr_replica_next_deadline(group->replica) <= core->now_ns)
		dp_group_step(core, group, &event);
	dp_room_seek(core, group);
}

struct qr_span dp_group_payload(const struct dp_group *group, qr_index index)
{
	struct store_location at;
	struct qr_span bytes;
	enum qr_error error = store_window_entry(group->log, index, &at, &bytes);

	QR_ASSERT(error == QR_OK);
	return dp_payload_of(bytes);
}

qr_index dp_group_readable(const struct dp_group *group)
{
	qr_index verified = store_log_durable(group->log).index;

	if (group->phase == DP_PHASE_RUNNING)
		return group->partition->applied;
	if (!group->mends)
		return 0;
	return verified < group->commit_hint ? verified : group->commit_hint;
}

/*
 * That an entry lies below the settled prefix does not make it one of the committed: where the disk
 * has lost writes, what was cut off there and replaced may be left, and follow what is in front.
 * But a term's leader only appends: if the last entry here is of the term of a later one that is
 * committed, it was in the same log, and is committed with all before it.
 */
void dp_group_note_committed(struct dp_group *group, qr_index index, qr_term term)
{
	qr_index last = store_log_last(group->log);

	QR_ASSERT(group->mends);
	if (index > last)
		index = last;
	if (index > group->commit_hint && dp_partition_term(group->partition, index) == term)
		group->commit_hint = index;
}

enum qr_error dp_group_refusal(const struct dp_group *group)
{
	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage;
	/* It starts, and misses an entry that none of the others had so far. */
	if (group->mends && group->lost_index == store_log_last(group->log) + 1)
		return QR_CORRUPT;
	if (group->phase != DP_PHASE_RUNNING)
		return QR_BUSY;
	return dp_partition_is_closed(group->partition) ? QR_UNKNOWN_GROUP : QR_OK;
}

enum qr_error dp_group_condition(const struct dp_group *group)
{
	enum qr_error condition;

	if (group->phase != DP_PHASE_RUNNING)
		return group->phase == DP_PHASE_LOST ? QR_CORRUPT : dp_group_refusal(group);
	condition = store_log_condition(group->log);
	/* The next entry is refused for ever: its leader is configured with more sessions. */
	if (condition == QR_OK && dp_sessions_crowded(group->sessions) > group->status->last)
		return QR_CONFIG;
	return condition;
}

/*
 * Not BUSY while it recovers: that is for who will serve soon, and a client waits for it; a disk
 * that does not answer keeps a node here for ever, and who leads is somebody else.
 */
enum qr_error dp_group_leader_refusal(const struct dp_group *group)
{
	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage;
	return dp_group_is_leader(group) ? QR_OK : QR_NOT_LEADER;
}

void dp_group_set_floor(struct dp_group *group)
{
	const struct store_snapshot *given = store_snapshot_to_give(group->log);
	struct store_prefix origin = store_log_origin(group->log);

	/* What is in front of the snapshot may be there, but whoever lacks it needs a snapshot. */
	if (given != NULL && origin.index != 0)
		origin = given->base;
	qr_replica_set_floor(group->replica, origin.index, origin.term);
}

/* ---- the log is another one ---- */

static void set_mends(struct dp_core *core, struct dp_group *group, bool mends)
{
	if (mends && !group->mends) {
		core->mending++;
	} else if (!mends && group->mends) {
		core->mending--;
	}
	group->mends = mends;
	group->asked = group->asked && mends;
}

void dp_group_silence(struct dp_core *core, struct dp_group *group)
{
	QR_ASSERT(group->phase == DP_PHASE_RUNNING && group->status->role != QR_ROLE_LEADER);
	dp_rest_end(core, group);
	group->phase = DP_PHASE_SILENT;
	group->ack_due = false;
	dp_mail_forget(core, group);
	dp_read_end(core, group);
	dp_fetch_forget(core, group);
	dp_scrub_leave(core, group);
	dp_replicate_stop(core, group);
	dp_reader_forget(core, group);
}

void dp_group_restart(struct dp_core *core, struct dp_group *group)
{
	if (group->phase != DP_PHASE_RECOVERING)
		core->recovering++;
	set_mends(core, group, false);
	dp_reader_forget(core, group);
	group->segments = store_log_restart(group->log);
	dp_partition_clear(group->partition);
	group->phase = DP_PHASE_NEW;
	group->failed_told = false;
	group->lost_index = 0;
	group->commit_hint = 0;
	group->stream_from = 0;
	group->stream_term = 0;
	group->acked_index = 0;
	group->acked_credit = 0;
	*group->deadline_ns = UINT64_MAX;
	group->unfit = false;
	memset(group->times, 0, sizeof(group->times));
	dp_group_touch(group);
}

/* ---- recovery ---- */

/** The slots know sets of nodes; only consensus knows which of them are a configuration. */
static bool has_configuration(const struct dp_group *group)
{
	const struct qr_configuration *configuration = &group->partition->membership.configuration;

	return qr_configuration_is_valid(configuration) ||
	       qr_configuration_is_waiting(configuration);
}

static void start_running(struct dp_core *core, struct dp_group *group)
{
	const struct dp_core_config *own = &core->config;
	const struct store_slot *slot = store_log_slot(group->log);
	struct qr_replica_parameters parameters = {
		.self = own->node,
		.election_timeout_ns = own->election_timeout_ns,
		.heartbeat_interval_ns = own->heartbeat_interval_ns,
		.priority = group->config.priority,
		.order = group->config.order,
		.witnesses = own->unproven && (core->published == NULL || !core->published->proven)
				     ? group->config.replicas & ~qr_nodes_of(own->node)
				     : 0,
		.vouched = own->vouched,
		.lazy = group->config.settings.durability == WIRE_DURABLE_MEMORY,
	};
	qr_index last = store_log_last(group->log);
	qr_index known =
		slot->settled.index > group->commit_hint ? slot->settled.index : group->commit_hint;
	struct qr_recovered recovered = {
		.membership = group->partition->membership,
		.previous = group->partition->previous,
		.state = slot->state,
		.last = last,
		.commit = known < last ? known : last,
	};

	qr_replica_start(group->replica, &parameters, &recovered, group->partition->terms,
			 core->now_ns);
	group->phase = DP_PHASE_RUNNING;
	set_mends(core, group, false);
	dp_apply_prefix(core, group, slot->settled.index, slot->settled.offset);
	if (recovered.commit > group->partition->applied)
		dp_apply_unseen(core, group, recovered.commit);
	store_release(group->log, group->partition->applied);
	group->durable_told = store_log_durable(group->log);
	group->state_told = store_log_state_durable(group->log);
	dp_group_set_floor(group);
	core->recovering--;
}

static void refuse(struct dp_core *core, struct dp_group *group, enum qr_error damage)
{
	group->phase = store_log_has_lost_slots(group->log) ? DP_PHASE_LOST : DP_PHASE_DAMAGED;
	group->damage = damage;
	store_recover_give_up(group->log);
	set_mends(core, group, false);
	dp_snapshot_release(core, group);
	core->recovering--;
}

/**
 * An entry is missing that was durable here: it is asked of the others, and then its place is
 * looked at again, also if nobody had it: perhaps the disk can read it by now. Above the settled
 * prefix they give it once it is committed; until then this replica does not vote.
 */
static void mend(struct dp_core *core, struct dp_group *group)
{
	const struct store_prefix *settled = &store_log_slot(group->log)->settled;
	struct store_missing missing = store_recover_missing(group->log);

	set_mends(core, group, true);
	dp_group_note_committed(group, settled->index, settled->term);
	*group->deadline_ns = UINT64_MAX;
	if (dp_repair_is_under_way(core, group) || core->install.group == group)
		return;
	if (group->unfit && missing.before.index < settled->index) {
		/* the entries in front of it are not those that were committed */
		refuse(core, group, QR_CORRUPT);
	} else if (group->asked) {
		group->asked = !dp_window_claim(core, group, UINT64_MAX) ||
			       !store_recover_again(group->log);
		*group->deadline_ns = core->now_ns;
	} else {
		group->asked = dp_repair_ask(core, group, &missing);
		if (!group->asked)
			*group->deadline_ns = group->lost_until_ns;
	}
	if (*group->deadline_ns < core->deadline_ns)
		core->deadline_ns = *group->deadline_ns;
}

void dp_group_recover(struct dp_core *core, struct dp_group *group)
{
	struct store_recovered_entry found;
	enum qr_error error = dp_snapshot_restore(core, group);

	if (error == QR_OK)
		dp_partition_found(group->partition, &store_log_slot(group->log)->configuration);
	for (uint32_t n = 0; n < RECOVERED_PER_TURN && error == QR_OK; n++) {
		error = store_recover_next(group->log, &found);
		if (error == QR_OK)
			error = dp_partition_append(group->partition, &found.entry, found.payload);
		/* What the entry's leader knew to be committed stays committed. */
		if (error == QR_OK && found.entry.commit > group->commit_hint)
			group->commit_hint = found.entry.commit;
	}
	if (error == QR_BUSY) {
		mend(core, group);
	} else if (error == QR_NOT_FOUND && !has_configuration(group)) {
		refuse(core, group, QR_CORRUPT);
	} else if (error == QR_NOT_FOUND) {
		start_running(core, group);
	} else if (error != QR_OK && error != QR_AGAIN) {
		refuse(core, group, error);
	}
	dp_group_touch(group);
}
