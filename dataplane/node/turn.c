/*
 * One turn of a core's poll loop, and stopping the core.
 *
 * All input is taken first (receive.c). dp_core_poll then runs timers, recovery and durability
 * notices, and closes open entries. Then it sends: consensus messages and ACKs first, because other
 * nodes wait for them; then answers to clients, entries, and records for readers. So one burst of
 * appends becomes one entry, and whatever could be decided leaves in the same turn.
 *
 * A crash at any line loses memory only. A message may leave only after the disk has confirmed what
 * it depends on; group/step.c and replication/mail.c enforce that, not the order here.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/hosted.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

#define TICKS_PER_TURN 128u
#define IDLE_BATCH 8u	      /* idle groups that are polled for disk work at a time */
#define IDLE_POLL_NS 1000000u /* the period of that polling */

/* ---- a turn ---- */

/** The time from which the open entry may close. */
static qr_ns closing_time(const struct dp_core *core, const struct dp_group *group)
{
	return qr_later(group->leader.linger_until_ns,
			dp_append_awaits_disk(group)
				? dp_cadence_due(&core->leaders.cadence, core->now_ns)
				: 0);
}

static void visit_group(struct dp_core *core, struct dp_group *group)
{
	if (group->phase == DP_PHASE_NEW)
		dp_group_begin_recovery(core, group);
	if (group->phase == DP_PHASE_RECOVERING)
		dp_group_recover(core, group);
	if (group->phase != DP_PHASE_RUNNING)
		return;
	dp_group_sync(core, group);
	if (group->leader.wants_noop)
		dp_append_noop(core, group);
	if (group->leader.wants_leave)
		dp_append_leave(core, group);
	if (group->leader.wants_close)
		(void)!dp_close_request(core, group); /* the client asks again for the result */
	if (group->leader.wants_expiries)
		dp_producers_expire(core, group);
	if (store_entry_is_open(group->log) && store_log_can_write(group->log) &&
	    core->now_ns >= closing_time(core, group) && dp_bulk_admit(core, group))
		dp_append_flush(core, group);
	/* With durability = memory, the entry that was just closed already counts as durable. */
	dp_group_sync(core, group);
}

/** Tick the groups of one line that are due. Returns how many those were. */
static uint32_t run_line(struct dp_core *core, uint32_t line)
{
	qr_ns *line_ns = &core->line_deadlines_ns[line];
	uint32_t ticks = 0;

	if (*line_ns > core->now_ns)
		return 0;
	*line_ns = UINT64_MAX;
	for (uint32_t g = line * DP_MARKS_LINE;
	     g < (line + 1) * DP_MARKS_LINE && g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (core->deadlines_ns[g] > core->now_ns) {
			*line_ns = qr_earlier(*line_ns, core->deadlines_ns[g]);
		} else if (group->phase == DP_PHASE_RUNNING) { /* only running groups have timers */
			dp_group_tick(core, group);
			dp_group_touch(group);
			*line_ns = core->now_ns;
			ticks++;
		}
	}
	return ticks;
}

/**
 * An overloaded core delays timers instead of lengthening its turns, so that it still hears and
 * answers its peers. The first line, which has the control log, never waits.
 */
static void run_timers(struct dp_core *core)
{
	uint32_t lines = core->group_count / DP_MARKS_LINE + 1;
	uint32_t ticks;

	if (core->now_ns < core->deadline_ns)
		return;
	ticks = run_line(core, 0);
	core->deadline_ns = core->line_deadlines_ns[0];
	for (uint32_t n = 1; n < lines && ticks < TICKS_PER_TURN; n++) {
		core->timer_line = core->timer_line + 1 < lines ? core->timer_line + 1 : 1;
		ticks += run_line(core, core->timer_line);
		core->deadline_ns =
			qr_earlier(core->deadline_ns, core->line_deadlines_ns[core->timer_line]);
	}
}

/** Send the group's fragments, and set the deadline for its next visit. */
static void send_group(struct dp_core *core, struct dp_group *group)
{
	qr_ns deadline_ns;

	*group->marks &= (uint8_t)~DP_MARK_TOUCHED;
	if (dp_replicate_pump(core, group) || group->leader.wants_noop ||
	    group->leader.wants_leave || group->leader.wants_close ||
	    group->leader.wants_expiries ||
	    (store_entry_is_open(group->log) && !group->leader.is_queued) ||
	    (dp_group_is_leader(group) && dp_sessions_has_reply(group->sessions)))
		dp_group_touch(group);
	/* Heartbeats keep postponing a follower's election timer, so upkeep_ns counts too. */
	deadline_ns = qr_earlier(dp_replicate_deadline(core, group), group->upkeep_ns);
	deadline_ns = qr_earlier(deadline_ns, group->reminder_ns);
	deadline_ns = qr_earlier(deadline_ns, dp_pace_deadline(core, group));
	if (group->follower.ack_due && group->status->role != QR_ROLE_LEADER)
		deadline_ns = qr_earlier(deadline_ns, group->follower.ack_at_ns);
	if (store_entry_is_open(group->log) && core->now_ns < closing_time(core, group))
		deadline_ns = qr_earlier(deadline_ns, closing_time(core, group));
	dp_group_set_deadline(core, group, deadline_ns);
}

/** Recovery needs a window, so only that many new groups try to begin it. */
static void touch_new_groups(struct dp_core *core)
{
	uint32_t count = 0;

	DP_FOR_MARKED(core, g, DP_MARK_NEW)
	{
		if (core->groups[g].phase != DP_PHASE_NEW) {
			core->marks[g] &= (uint8_t)~DP_MARK_NEW;
			continue;
		}
		dp_mark(core, g, DP_MARK_TOUCHED);
		if (++count == core->shared.window_count)
			return;
	}
}

static void visit_groups(struct dp_core *core)
{
	if (core->recovering != 0)
		touch_new_groups(core);
	DP_FOR_MARKED(core, g, DP_MARK_TOUCHED)
	{
		visit_group(core, &core->groups[g]);
		dp_mark(core, g, DP_MARK_DISK);
	}
	for (struct dp_group *group; (group = dp_bulk_next(core)) != NULL;) {
		dp_append_flush(core, group);
		dp_group_mark(group, DP_MARK_DISK);
	}
}

static void send_groups_in(struct dp_core *core, uint32_t first, uint32_t end)
{
	for (uint32_t g = dp_next_marked(core, first, DP_MARK_TOUCHED); g < end;
	     g = dp_marked_after(core, g, DP_MARK_TOUCHED)) {
		struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_RUNNING) {
			send_group(core, group);
		} else if (group->phase > DP_PHASE_RECOVERING) {
			core->marks[g] &= (uint8_t)~DP_MARK_TOUCHED;
		}
	}
}

/** Rotate the first group, so that the groups share the buffers and the catch-up rate fairly. */
static void send_groups(struct dp_core *core)
{
	uint32_t first = core->group_count != 0 ? (uint32_t)(core->turn % core->group_count) : 0;

	send_groups_in(core, first, core->group_count);
	if (first != 0)
		send_groups_in(core, 0, first);
	for (uint32_t p = 0; p < core->peer_count; p++)
		dp_send_end_shared(core, &core->peers[p]);
}

unsigned dp_core_poll(struct dp_core *core, const struct dp_turn *turn, struct dp_tx *tx,
		      unsigned max)
{
	core->now_ns = turn->now_ns;
	core->random = turn->random;
	core->published = turn->published;
	core->edge.tx = tx;
	core->edge.tx_max = max;
	core->edge.tx_used = 0;
	core->turn++;

	if (core->published != NULL && core->published->incarnation > core->edge.incarnation)
		core->edge.incarnation = core->published->incarnation;
	dp_guard_follow(core);
	if (dp_peers_are_due(core))
		dp_peers_follow(core);
	dp_history_turn(core);
	dp_founding_turn(core);
	if (dp_hosted_is_due(core))
		dp_hosted_follow(core);
	dp_windows_turn(core);
	dp_intake_turn(core);
	dp_rest_turn(core);
	dp_pace_turn(core);
	dp_coordinator_turn(core);
	dp_undecided_turn(core);
	run_timers(core);
	dp_recent_turn(&core->reports.recent, &core->stats, core->now_ns);
	visit_groups(core);
	dp_mail_flush(core);
	dp_greetings_flush(core);
	dp_gone_turn(core);
	dp_paths_pump(core);
	dp_receipts_flush(core); /* before the refusals, which clients interpret by the receipts */
	dp_reply_flush(core);
	dp_replicate_resume(core);
	send_groups(core);
	dp_fetch_pump(core);
	dp_read_pump(core);
	dp_repair_pump(core);
	dp_install_pump(core);
	dp_pack_pump(core);
	dp_digest_pump(core);
	dp_clock_pump(core);
	dp_revocations_turn(core);
	dp_layout_pump(core);
	core->edge.is_saturated = core->edge.tx_used == max;
	core->polled_ns = turn->now_ns;
	return core->edge.tx_used;
}

/** Collect the disk operations that a group wants to start. */
static unsigned poll_group(const struct dp_core *core, struct dp_group *group, struct store_op *ops,
			   unsigned max)
{
	unsigned taken;

	*group->marks &= (uint8_t)~DP_MARK_DISK;
	if (group->phase == DP_PHASE_NEW || group->phase == DP_PHASE_DOUBTED ||
	    !dp_group_is_here(group))
		return 0;
	store_log_set_core_backlog(group->log, core->shared.backlog / DP_BACKLOG_TURNS);
	taken = store_log_poll(group->log, ops, max);
	group->inflight += taken;
	if (group->inflight != 0)
		dp_group_mark(group, DP_MARK_DISK);
	return taken;
}

/**
 * Idle groups may have background disk work. Poll a few at a time, because each costs several cache
 * lines. A resting group is polled only at its housekeeping.
 */
static void mark_idle_groups(struct dp_core *core)
{
	if (core->group_count > IDLE_BATCH && core->now_ns < core->quiet_at_ns)
		return;
	core->quiet_at_ns = core->now_ns + IDLE_POLL_NS;
	if (core->quiet_first >= core->group_count)
		core->quiet_first = 0;
	for (uint32_t n = 0; n < IDLE_BATCH && core->quiet_first < core->group_count; n++) {
		if ((core->marks[core->quiet_first] & DP_MARK_RESTS) == 0)
			dp_mark(core, core->quiet_first, DP_MARK_DISK);
		core->quiet_first++;
	}
}

/** Add what waits for the disk now to the average. Groups with ops in flight keep their mark. */
static void note_backlog(struct dp_core *core)
{
	uint64_t blocks = 0;

	DP_FOR_MARKED(core, g, DP_MARK_DISK)
	{
		if (core->groups[g].phase == DP_PHASE_RUNNING)
			blocks += store_log_backlog(core->groups[g].log);
	}
	core->shared.backlog += blocks - core->shared.backlog / DP_BACKLOG_TURNS;
	if (blocks != 0)
		dp_budget_note_appends(core);
}

unsigned dp_core_poll_disk(struct dp_core *core, struct store_op *ops, unsigned max)
{
	unsigned count = 0;

	mark_idle_groups(core);
	for (uint32_t g = dp_next_marked(core, 0, DP_MARK_DISK);
	     g < core->group_count && count < max; g = dp_marked_after(core, g, DP_MARK_DISK))
		count += poll_group(core, &core->groups[g], &ops[count], max - count);
	if (count != 0)
		note_backlog(core);
	count += dp_budget_poll_readers(core, ops + count, max - count);
	if (core->shared.inflight == 0)
		core->shared.answered_ns = core->now_ns; /* the disk was idle, not hanging */
	core->shared.inflight += count;
	return count;
}

qr_ns dp_core_next_deadline(const struct dp_core *core)
{
	qr_ns deadline_ns = qr_earlier(core->deadline_ns, core->clients.read_at_ns);

	if (core->recovering > core->repairs.awaiting_repair || core->clients.reply_count != 0 ||
	    core->clients.mailboxes.letter_end != 0 || core->clients.receipts.due_count != 0 ||
	    core->edge.guard.greeting_count != 0 || core->cluster.history.owed != 0 ||
	    core->hosted.applying != core->hosted.version)
		return core->now_ns;
	if (core->repairs.fetching) {
		deadline_ns =
			qr_earlier(deadline_ns, core->now_ns + core->config.retransmit_min_ns);
	}
	if (core->peer_count != 0)
		deadline_ns = qr_earlier(deadline_ns, core->shared.rest_at_ns);
	deadline_ns = qr_earlier(deadline_ns, dp_lanes_deadline(core));
	if (core->now_ns < core->linger_until_ns)
		deadline_ns = qr_earlier(deadline_ns, core->linger_until_ns);
	if (core->shared.pace.has_queue)
		deadline_ns = qr_earlier(deadline_ns, core->shared.pace.next_ns);
	if (core->clients.parts.retry_at_ns != 0)
		deadline_ns = qr_earlier(deadline_ns, core->clients.parts.retry_at_ns);
	if (core->clients.large_parts.retry_at_ns != 0)
		deadline_ns = qr_earlier(deadline_ns, core->clients.large_parts.retry_at_ns);
	deadline_ns = qr_earlier(deadline_ns, core->clients.coordinator.due_ns);
	deadline_ns = qr_earlier(deadline_ns, core->leaders.undecided_at_ns);
	deadline_ns = qr_earlier(deadline_ns, dp_bulk_deadline(core));
	deadline_ns = qr_earlier(deadline_ns, dp_repair_deadline(core));
	deadline_ns = qr_earlier(deadline_ns, dp_pack_deadline(core));
	return qr_earlier(deadline_ns, dp_install_deadline(core));
}

void dp_core_wake(struct dp_core *core, qr_ns now_ns)
{
	core->polled_ns = now_ns;
}

void dp_core_set_wall_clock(struct dp_core *core, uint64_t time_ns, qr_ns now_ns)
{
	core->cluster.wall_ns = time_ns;
	core->cluster.wall_at_ns = now_ns;
}

/* ---- stopping ---- */

#define HANDOVER_MAX_NS ((qr_ns)2000 * QR_MS) /* quorated allows five seconds for a stop */

void dp_core_stop(struct dp_core *core)
{
	if (core->stopping)
		return;
	core->stopping = true;
	core->stop_at_ns =
		core->now_ns + qr_earlier(2 * core->config.election_timeout_ns, HANDOVER_MAX_NS);
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];
		struct qr_event event = {.kind = QR_EVENT_TRANSFER, .peer = 0};

		if (group->phase ==
		    DP_PHASE_RUNNING) { /* A backup ends at the commit in the slots. */
			store_log_retry(group->log);
			dp_group_mark(group, DP_MARK_DISK);
		}
		if (dp_group_is_leader(group)) {
			group->leader.resigns = true;
			dp_append_flush(core, group);
			if (!group->rests || dp_pace_admit(core, group))
				dp_group_step(core, group, &event);
		}
	}
}

bool dp_core_is_stopped(const struct dp_core *core)
{
	bool leading = core->now_ns < core->linger_until_ns;
	bool writing = false;

	for (uint32_t g = 0; g < core->group_count; g++) {
		const struct dp_group *group = &core->groups[g];

		if (group->phase != DP_PHASE_RUNNING)
			continue;
		leading = leading || group->status->role == QR_ROLE_LEADER;
		writing = writing || (store_log_condition(group->log) == QR_OK &&
				      (store_log_pending(group->log) != 0 ||
				       store_log_is_writing_slots(group->log)));
	}
	return core->stopping && !writing && (!leading || core->now_ns >= core->stop_at_ns);
}

uint32_t dp_core_ready_segments(const struct dp_core *core)
{
	uint32_t fewest = UINT32_MAX;

	for (uint32_t g = 0; g < core->group_count && fewest != 0; g++) {
		uint32_t ready = store_log_ready_segments(core->groups[g].log);

		if (dp_group_is_here(&core->groups[g]) && ready < fewest)
			fewest = ready;
	}
	return fewest;
}
