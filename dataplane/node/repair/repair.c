/*
 * Fetches entries that this node's disk has lost from a peer, while the group keeps running.
 *
 * Every reader of the disk reports a lost entry to damage.c: a client's read, a stream to a
 * follower, an answer to a peer, and the scrub. A core repairs one entry at a time. It asks one
 * member after another, verifies the bytes as it would after a read, and writes them in place.
 * Readers of the entry wait meanwhile. If no peer has it, they fail, and a later read tries again.
 *
 * Peers supply only committed entries, which are the same on all replicas. A recovering group that
 * misses a once durable entry requests it in the same way. Meanwhile it supplies others with the
 * entries that it has verified and knows to be committed.
 *
 * Consensus takes no part. A crash at any line leaves the old damage or a torn entry, and the next
 * read finds either.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define UNANSWERED_MAX 4	   /* requests to one peer */
#define BACKOFF_MAX_NS 1000000000u /* the pause stops doubling here, if no peer has the entry */

static size_t entry_bytes_max(const struct dp_core_config *config)
{
	size_t bytes = (size_t)config->entry_max_bytes + config->record_max_bytes + 8192;
	size_t most = (size_t)config->geometry.stride_blocks * QR_BLOCK_BYTES;

	bytes = (bytes + QR_BLOCK_BYTES - 1) / QR_BLOCK_BYTES * QR_BLOCK_BYTES;
	return bytes < most ? bytes : most;
}

void dp_repair_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config)
{
	uint8_t *bytes = qr_arena_take(arena, entry_bytes_max(config), QR_BLOCK_BYTES);

	if (core == NULL)
		return;
	core->repairs.repair.bytes = bytes;
	core->repairs.repair.bytes_max = (uint32_t)entry_bytes_max(config);
	core->repairs.scrub.at_ns = core->now_ns;
}

/* ---- asking ---- */

static void end_repair(struct dp_repair *repair)
{
	repair->group = NULL;
}

static void give_up(struct dp_core *core)
{
	struct dp_repair *repair = &core->repairs.repair;
	struct dp_group *group = repair->group;
	qr_index index = repair->missing.before.index + 1;

	group->loss.unfit = repair->unfit;
	group->loss.lost_unheard = repair->unheard;
	if (group->loss.lost_index != index) {
		group->loss.lost_index = index;
		core->stats.lost_entries++;
		group->loss.lost_for_ns = DP_PATIENCE_TIMES * core->config.retransmit_min_ns;
	} else if (group->loss.lost_for_ns < BACKOFF_MAX_NS) {
		group->loss.lost_for_ns *= 2; /* peers may be recovering too, and get further */
	}
	group->loss.lost_until_ns = core->now_ns + group->loss.lost_for_ns;
	end_repair(repair);
}

static qr_nodes members_of(const struct dp_group *group)
{
	return qr_configuration_members(&group->partition->membership.configuration);
}

/** The peer did not say whether it has the entry. That matters only if it is a member. */
static void note_unheard(struct dp_repair *repair)
{
	if (qr_nodes_has(members_of(repair->group), repair->pull.peer))
		repair->unheard = true;
}

static qr_nodes recently_heard(const struct dp_core *core)
{
	qr_nodes heard = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->now_ns - core->peers[p].heard_ns < core->config.election_timeout_ns)
			heard |= qr_nodes_of(core->peers[p].config.node);
	}
	return heard;
}

/**
 * The next replica to ask; 0: all were asked. The leader comes first, then the members. Silent
 * nodes come last among those, because each one costs several timeouts.
 */
static qr_node next_peer(const struct dp_core *core, const struct dp_repair *repair)
{
	qr_node leader = repair->group->status->leader;
	qr_nodes left =
		repair->group->config.replicas & ~repair->asked & ~qr_nodes_of(core->config.node);

	if (leader != 0 && qr_nodes_has(left, leader))
		return leader;
	if ((left & members_of(repair->group)) != 0)
		left &= members_of(repair->group);
	if ((left & recently_heard(core)) != 0)
		left &= recently_heard(core);
	return left == 0 ? 0 : qr_nodes_take(&left);
}

static void ask_another(struct dp_core *core)
{
	struct dp_repair *repair = &core->repairs.repair;

	dp_pull_begin(core, &repair->pull, next_peer(core, repair));
	if (repair->pull.peer == 0) {
		give_up(core);
	} else {
		repair->asked |= qr_nodes_of(repair->pull.peer);
	}
}

static bool can_repair(const struct dp_group *group)
{
	return group->awaits_repair || (group->phase == DP_PHASE_RUNNING && !group->status->failed);
}

static void pump_repair(struct dp_core *core)
{
	struct dp_repair *repair = &core->repairs.repair;
	const struct wire_fetch fetch = {
		.index = repair->missing.before.index + 1,
		.block = repair->missing.before.block,
		.chain = repair->missing.linked ? repair->missing.before.chain : 0,
	};

	if (repair->group == NULL)
		return;
	if (!can_repair(repair->group)) {
		if (!store_repair_is_busy(repair->group->log))
			end_repair(repair);
		return;
	}
	if (repair->writing) {
		if (store_repair_lacks_space(repair->group->log)) {
			give_up(core);
		} else if (!store_repair_is_busy(repair->group->log)) {
			core->stats.repaired_entries++;
			/* Later damage of that entry must count anew. */
			if (repair->group->loss.lost_index == repair->missing.before.index + 1)
				repair->group->loss.lost_index = 0;
			dp_reader_forget(core, repair->group);
			end_repair(repair);
		}
		return;
	}
	while (repair->group != NULL && core->now_ns >= repair->pull.at_ns) {
		if (repair->pull.peer == 0 || repair->pull.asks == UNANSWERED_MAX) {
			note_unheard(repair);
			ask_another(core);
		} else if (!dp_pull_ask(core, &repair->pull, repair->group, fetch)) {
			return;
		}
	}
}

/* ---- answers ---- */

/** All bytes have arrived. Write them if they are the missing entry, or else ask another peer. */
static void verify_and_write(struct dp_core *core)
{
	struct dp_repair *repair = &core->repairs.repair;
	qr_term term =
		dp_partition_term(repair->group->partition, repair->missing.before.index + 1);
	uint32_t size_bytes = repair->pull.size_bytes;
	struct store_entry entry;
	enum qr_error error = size_bytes < STORE_ENTRY_HEADER_BYTES
				      ? QR_MALFORMED
				      : store_entry_decode(repair->bytes, &entry);
	bool is_decoded = error == QR_OK;

	if (error == QR_OK && term != 0 && entry.term != term)
		error = QR_STALE;
	if (error == QR_OK) {
		error = store_repair_write(repair->group->log, &repair->missing, repair->pull.block,
					   repair->bytes, size_bytes);
	}
	repair->writing = error == QR_OK;
	if (error != QR_OK && is_decoded && repair->group->awaits_repair &&
	    store_recover_refute(repair->group->log, &entry)) {
		end_repair(repair); /* recovery reads that position again */
	} else if (error != QR_OK) {
		dp_core_drop(core, WIRE_DROP_STALE);
		repair->unfit = true;
		ask_another(core);
	}
}

void dp_repair_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		       const struct wire_fetched *fetched)
{
	struct dp_repair *repair = &core->repairs.repair;
	enum qr_error error = fetched->status;

	if (repair->group != group || repair->writing || repair->pull.peer != peer->config.node ||
	    fetched->index != repair->missing.before.index + 1)
		return; /* the answer to an earlier request */
	if (error == QR_OUT_OF_RANGE && fetched->block >= fetched->index)
		dp_install_for_recovery(core, group, peer->config.node, fetched->block);
	if (error == QR_OK) {
		error = dp_pull_take(core, &repair->pull, fetched, repair->bytes,
				     repair->bytes_max);
	}
	if (error == QR_OK) {
		verify_and_write(core);
	} else if (error != QR_AGAIN) {
		/* The peer may not know yet that the entry is committed. */
		if (error == QR_OUT_OF_RANGE)
			note_unheard(repair);
		ask_another(core);
	}
}

void dp_repair_pump(struct dp_core *core)
{
	if (core->repairs.repair.group != NULL &&
	    core->repairs.repair.group->phase != DP_PHASE_CLOSING) {
		dp_group_touch(
			core->repairs.repair.group); /* so that the turn submits its writes */
	}
	pump_repair(core);
	dp_scrub_pump(core);
}

qr_ns dp_repair_deadline(const struct dp_core *core)
{
	const struct dp_repair *repair = &core->repairs.repair;
	bool is_fetching = repair->group != NULL && !repair->writing;

	return qr_earlier(dp_scrub_deadline(core), is_fetching ? repair->pull.at_ns : UINT64_MAX);
}
