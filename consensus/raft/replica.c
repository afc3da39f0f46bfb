/* Raft's implementation of the contract with nodes: consensus/contract/replica.h. */
#include "consensus/raft/internal.h"

#include <string.h>

struct qr_replica *qr_replica_create(struct qr_arena *arena)
{
	return qr_arena_take(arena, sizeof(struct qr_replica), 64);
}

void qr_replica_clear(struct qr_replica *replica)
{
	memset(replica, 0, sizeof(*replica));
}

const struct qr_replica_status *qr_replica_status(const struct qr_replica *replica)
{
	return &replica->status;
}

static void publish_status(struct qr_replica *replica)
{
	const struct raft_group *raft = &replica->raft;

	replica->status = (struct qr_replica_status){
		.role = raft->role,
		.leader = raft->leader,
		.source = raft_source(raft),
		.supplies = raft_supplies(raft),
		.transfer_to = raft->transfer_to,
		.failed = raft->failed,
		.amnesia = raft->state.amnesia,
		.in_doubt = raft_is_in_doubt(raft),
		.term = raft->state.term,
		.last = raft->last,
		.matched = raft->matched,
		.durable = raft->durable.index,
		.commit = raft->commit,
		.term_start = raft->term_start,
		.floor = raft->floor,
		.generation = raft->generation,
		.pending_reads = raft->read_count,
		.configuration_index = raft->configuration_index,
		.configuration = raft->configuration,
	};
}

void qr_replica_start(struct qr_replica *replica, const struct qr_replica_parameters *parameters,
		      const struct qr_recovered *recovered, const struct qr_terms *terms,
		      qr_ns now_ns)
{
	raft_init(&replica->raft, parameters, recovered, terms->runs, terms->count, now_ns);
	publish_status(replica);
}

void qr_replica_step(struct qr_replica *replica, const struct qr_event *event,
		     struct qr_effects *effects)
{
	raft_step(&replica->raft, event, effects);
	publish_status(replica);
}

void qr_replica_set_floor(struct qr_replica *replica, qr_index index, qr_term term)
{
	struct raft_group *raft = &replica->raft;

	if (index > raft->floor || (index == raft->floor && term != raft->floor_term))
		raft_set_floor(raft, index, term);
	publish_status(replica);
}

void qr_replica_set_timeouts(struct qr_replica *replica, qr_ns election_timeout_ns, qr_ns disk_ns)
{
	QR_ASSERT(replica->raft.parameters.heartbeat_interval_ns <= election_timeout_ns / 3);
	QR_ASSERT(election_timeout_ns + disk_ns < (qr_ns)1 << 40);
	replica->raft.parameters.election_timeout_ns = election_timeout_ns;
	replica->raft.disk_ns = disk_ns;
	raft_timer_shorten(&replica->raft);
}

bool qr_replica_can_propose(const struct qr_replica *replica)
{
	return raft_can_propose(&replica->raft);
}

bool qr_replica_can_change(const struct qr_replica *replica)
{
	return raft_can_change(&replica->raft);
}

bool qr_replica_hears_a_leader(const struct qr_replica *replica, qr_ns now_ns)
{
	return raft_hears_a_leader(&replica->raft, now_ns);
}

qr_ns qr_replica_next_deadline(const struct qr_replica *replica)
{
	return raft_next_deadline(&replica->raft);
}

struct qr_follower qr_replica_follower(const struct qr_replica *replica, qr_node node)
{
	const struct raft_progress *progress = raft_progress_of(&replica->raft, node);

	if (progress == NULL || raft_supplies(&replica->raft))
		return (struct qr_follower){0};
	return (struct qr_follower){
		.is_member = true,
		.is_replicating = progress->state == RAFT_REPLICATE,
		.amnesia = progress->amnesia,
		.match = progress->match,
		.offered = progress->offered,
		.heard_ns = progress->heard_ns,
	};
}

struct qr_origin qr_replica_origin(const struct qr_replica *replica)
{
	const struct raft_group *raft = &replica->raft;

	return (struct qr_origin){
		.is_founding = raft->founding,
		.is_new = raft->is_new,
		.has_lost = raft->state.amnesia || raft->state.life != 0,
		.awaits = raft_found_awaits(raft),
		.unheard = raft_recall_awaits(raft),
		.doubt_awaits = raft_is_in_doubt(raft) ? raft->doubt.awaits : 0,
	};
}

bool qr_replica_repeat(const struct qr_replica *replica, qr_node peer,
		       struct qr_message *ret_message)
{
	const struct raft_group *raft = &replica->raft;
	const struct raft_progress *progress = raft_progress_of(raft, peer);
	struct qr_message message = {
		.from = peer, .to = raft->parameters.self, .term = raft->state.term};

	if (progress != NULL && !raft_supplies(raft)) {
		message.kind = QR_MESSAGE_HEARTBEAT_REPLY;
		message.index = progress->match;
		message.round = progress->round;
	} else if (peer != 0 && peer == raft->leader) {
		message.kind = QR_MESSAGE_HEARTBEAT;
		message.commit = raft->commit;
		message.round = raft->round;
	} else {
		return false;
	}
	*ret_message = message;
	return true;
}
