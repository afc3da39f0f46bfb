/*
 * A step of consensus, and its effects on the log, the partition's state and the messages.
 *
 * Invariants
 *   - After every step, consensus, the log and the partition's state have the same last entry.
 *   - Consensus hears of durable positions only from the store (dp_group_sync).
 *
 * All effects of a step are carried out before the next step, and none of them waits. A message
 * that needs something durable is held by mail.c.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

static void cut_suffix(struct dp_core *core, struct dp_group *group, qr_index to,
		       uint64_t generation)
{
	qr_offset end;

	if (store_entry_is_open(group->log))
		store_entry_drop(group->log);
	end = store_log_end(group->log);
	store_truncate(group->log, to, generation);
	if (store_log_end(group->log) < end)
		dp_notices_add(core, group, DP_NOTICE_OVERRULED);
	dp_partition_truncate(group->partition, to);
	dp_reader_cut(core, group, to);
	dp_ack_reset_stream(group);
}

static void role_changed(struct dp_core *core, struct dp_group *group)
{
	core->reports.role_changes++;
	dp_delays_apply(core, group);
	if (group->status->source != group->follower.stream_from)
		dp_ack_reset_stream(group); /* one term can bring a supply, and then a leader */
	if (group->status->role == QR_ROLE_LEADER) {
		group->elections++;
		group->leader.tenure_ns = core->now_ns;
		group->leader.start_leased_ns = core->now_ns;
		for (uint32_t p = 0; p < core->peer_count; p++)
			group->links[p].moved_ns = 0; /* see dp_replicate_advances */
		return;
	}
	if (store_entry_is_open(group->log)) {
		/* The open entry's chunks are in the appended view, but none was acknowledged. */
		store_entry_drop(group->log);
		dp_partition_truncate(group->partition, store_log_last(group->log));
	}
	group->leader.wants_noop = false;
	group->leader.wants_leave = false;
	group->leader.wants_expiries = false;
	group->leader.trim_index = 0;
	group->leader.deletion_index = 0;
	group->leader.election = (struct dp_election){0};
	group->leader.needs_instance = false;
	group->leader.machine_applied = 0;
	dp_rest_end(core, group);
	dp_replicate_stop(core, group);
	dp_append_lost(core, group);
	/* Stay to redirect clients, which would otherwise wait for their timeouts. */
	if (group->leader.resigns)
		core->linger_until_ns = core->now_ns + DP_LINGER_NS;
}

static void apply_effects(struct dp_core *core, struct dp_group *group)
{
	struct qr_effects *effects = &core->shared.effects;

	if (effects->truncated)
		cut_suffix(core, group, effects->truncate_to, effects->generation);
	if (effects->role_changed)
		role_changed(core, group);
	if (effects->save_state) {
		group->delays.save_began_ns = core->now_ns;
		store_save_state(group->log, &effects->state);
	}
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
		dp_tail_done(core, &effects->reads[r]);
	if (effects->wants_noop)
		group->leader.wants_noop = true;
	if (effects->wants_leave)
		group->leader.wants_leave = true;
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
	if (group->delays.round != core->cluster.delays.round)
		dp_delays_apply(core, group);
	qr_replica_step(group->replica, event, &core->shared.effects);
	apply_effects(core, group);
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
		qr_ns closed_ns = group->closed_ns[i % DP_TIMES];

		if (closed_ns == 0)
			continue;
		qr_histogram_record(&core->stats.stages[WIRE_STAGE_DISK], core->now_ns - closed_ns);
		dp_peak_sample(&core->cluster.delays.disk, core->now_ns - closed_ns);
		DP_PROBE_DISK(group->config.group, i, core->now_ns - closed_ns);
	}
	group->durable_told = *durable;
	dp_bulk_note_durable(core, group, durable->index);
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
		if (group->delays.save_began_ns != 0) {
			dp_peak_sample(&core->cluster.delays.disk,
				       core->now_ns - group->delays.save_began_ns);
		}
		group->delays.save_began_ns = 0;
		dp_group_step(core, group, &event);
		dp_mail_release(core, group);
	}
	if (durable.index != group->durable_told.index ||
	    durable.generation != group->durable_told.generation) {
		tell_durable(core, group, &durable);
		dp_mail_release(core, group);
	}
}
