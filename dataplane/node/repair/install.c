/*
 * Installs a snapshot on a follower that needs entries which its leader has deleted. The follower
 * fetches the snapshot at the start of the leader's log, replaces its own log with it, and recovers
 * as after a crash. Ordinary replication then brings the remaining entries.
 *
 * A recovering group does the same if it misses an entry that its peers have deleted.
 *
 * During the transfer (pull.c) the replica remains an ordinary follower. From the start of the
 * snapshot's write until the end of recovery it sends nothing, so that it makes no promise about
 * the log that it is discarding.
 *
 * If the start of the leader's log moves, the leader says so, and the transfer restarts. A crash at
 * any line leaves either the old log or the snapshot (storage/engine/install.c).
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define UNANSWERED_MAX 16 /* generous, because the leader has to read its disk */

/* ---- fetching ---- */

static void end_install(struct dp_core *core)
{
	struct dp_install *install = &core->repairs.install;

	dp_snapshot_release(core, install->group);
	*install = (struct dp_install){0};
}

static void begin_install(struct dp_core *core, struct dp_group *group, qr_node peer,
			  qr_index index)
{
	core->repairs.install = (struct dp_install){.group = group, .index = index};
	dp_pull_begin(core, &core->repairs.install.pull, peer);
}

void dp_install_wanted(struct dp_core *core, struct dp_group *group,
		       const struct qr_effects *effects)
{
	struct dp_install *install = &core->repairs.install;
	bool same = install->group == group && install->index == effects->snapshot_index &&
		    install->pull.peer == group->status->source;

	QR_ASSERT(group->status->source != 0);
	if (same || (install->group != NULL && install->group != group))
		return;
	/* If the logs differ, this one may be the only correct copy. An operator must decide. */
	if (dp_digest_differs_from(core, group, group->status->source))
		return;
	if (install->group == NULL && !dp_snapshot_claim(core, group))
		return; /* the leader repeats its offer */
	begin_install(core, group, group->status->source, effects->snapshot_index);
}

void dp_install_for_recovery(struct dp_core *core, struct dp_group *group, qr_node peer,
			     qr_index index)
{
	if (!group->awaits_repair || core->repairs.install.group != NULL ||
	    !dp_snapshot_claim(core, group))
		return;
	begin_install(core, group, peer, index);
}

/** The file is complete. The group falls silent before the write can reach the disk. */
static void begin_writing(struct dp_core *core)
{
	struct dp_install *install = &core->repairs.install;
	struct dp_group *group = install->group;
	enum qr_error error = store_install_begin(group->log, core->shared.snapshot_buffer,
						  install->pull.size_bytes);

	if (error != QR_OK) {
		dp_core_drop(core, WIRE_DROP_STALE); /* or the sender's copy is damaged */
		end_install(core);
		return;
	}
	install->writing = true;
	if (group->phase == DP_PHASE_RUNNING)
		dp_group_silence(core, group);
}

void dp_install_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
			const struct wire_fetched *fetched)
{
	struct dp_install *install = &core->repairs.install;
	enum qr_error error = fetched->status;

	if (install->group != group || install->writing ||
	    install->pull.peer != peer->config.node || install->index != fetched->index)
		return; /* the answer to an earlier request */
	if (error == QR_OK) {
		error = dp_pull_take(core, &install->pull, fetched,
				     core->shared.snapshot_buffer.data,
				     core->shared.snapshot_buffer.size_bytes);
	}
	if (error == QR_OK) {
		begin_writing(core);
	} else if (error != QR_AGAIN) {
		end_install(core); /* the peer refused, or its file has changed */
	}
}

/* ---- the turn ---- */

static void pump_fetch(struct dp_core *core)
{
	struct dp_install *install = &core->repairs.install;
	const struct dp_group *group = install->group;
	const struct wire_fetch fetch = {.index = install->index, .block = WIRE_FETCH_SNAPSHOT};

	/* A new leader has a different log, and replication may have brought the entries. */
	bool wanted = group->awaits_repair || (group->phase == DP_PHASE_RUNNING &&
					       group->status->source == install->pull.peer &&
					       group->status->commit < install->index);

	if (!wanted || install->pull.asks == UNANSWERED_MAX) {
		end_install(core);
		return;
	}
	if (core->now_ns >= install->pull.at_ns)
		(void)dp_pull_ask(core, &install->pull, group, fetch);
}

static void pump_writing(struct dp_core *core)
{
	struct dp_install *install = &core->repairs.install;
	struct dp_group *group = install->group;
	enum qr_error error = store_install_end(group->log);

	if (error == QR_AGAIN)
		return;
	if (error == QR_OK) {
		core->stats.installs++;
		dp_group_restart(core, group); /* recovery keeps the buffer, for the state */
		*install = (struct dp_install){0};
		return;
	}
	if (group->phase == DP_PHASE_SILENT)
		group->phase = DP_PHASE_RUNNING; /* with its old log */
	end_install(core);
}

void dp_install_pump(struct dp_core *core)
{
	if (core->repairs.install.group == NULL)
		return;
	dp_group_touch(
		core->repairs.install.group); /* so that the turn submits the group's writes */
	if (core->repairs.install.writing) {
		pump_writing(core);
	} else {
		pump_fetch(core);
	}
}

qr_ns dp_install_deadline(const struct dp_core *core)
{
	const struct dp_install *install = &core->repairs.install;

	return install->group == NULL || install->writing ? UINT64_MAX : install->pull.at_ns;
}
