/*
 * A replica that has nothing, in a place where there may have been something: a new node, or one
 * whose disk was not mounted. It cannot tell. If it took itself for new, it could vote and
 * acknowledge a second time, and what a quorum had acknowledged with its help would be gone.
 *
 * So it asks the others (`witnesses`) before it takes part, and is in one of two stages. Both are
 * of term 0, where nobody votes, so its vote tells them apart on stable media:
 *
 *   NEW    vote 0     It does not know whether it ever promised anything.
 *   READY  vote self  All other founders had nothing either, when this one had nothing.
 *
 * It takes part once all founders are READY. Hence whoever has a term shows that every founder was
 * READY once, or knew that it is new, and a NEW replica that meets such a one has lost its disk: it
 * goes on without hard state (recall.c). A READY one that does was only slower than the others.
 *
 * One that knows that it has lost its hard state, and has heard of no term since, counts as READY:
 * it makes no promises for what it had, and if all others have nothing either, no quorum had more.
 *
 * Founders are the voters of the first configuration. Other witnesses may have the log although all
 * founders have left it; they are asked as well, and waited for a while only: a node that is yet to
 * be installed must not keep a cluster from starting. Where nobody else is a founder they are all
 * that can be asked, and so they must answer.
 *
 * Commands move a log, and an empty node knows only its file. So it asks all other nodes too
 * (`bystanders`), and every answer says what its sender's node knows (struct qr_past). The hosts
 * that a command has chosen must all answer. A log that is known to have begun counts like a term.
 *
 * An operator can vouch that the cluster is new. Then a quorum of founders is enough; one that
 * comes later finds it at work, and is filled like one that has lost its disk.
 *
 * A replica on standby has no configuration to found anything with. A leader, or one that stands,
 * tells it whether it has a vote: then it had one before it had nothing. One that is about to be
 * given a vote is needed for that, and takes part.
 */
#include "consensus/raft/internal.h"

/* So long those that founded nothing are awaited: a machine that starts with the others is there.
 */
#define PATIENCE_NS ((qr_ns)30 * 1000000000u)

static bool is_ready(const struct raft_group *group)
{
	return group->state.vote == group->parameters.self;
}

static qr_nodes founders(const struct raft_group *group)
{
	qr_nodes others = group->configuration.voters & ~qr_nodes_of(group->parameters.self);

	return others != 0 ? others : group->parameters.witnesses;
}

static qr_nodes asked_nodes(const struct raft_group *group)
{
	return group->parameters.witnesses | group->parameters.bystanders | group->holders;
}

void raft_found_init(struct raft_group *group)
{
	const struct qr_past *past = &group->parameters.past;
	bool asks = asked_nodes(group) != 0;

	if (asks)
		group->holders = past->holders & ~qr_nodes_of(group->parameters.self);
	asks |= past->has_begun && !qr_configuration_is_waiting(&group->configuration);
	group->founding = asks && group->state.term == 0 && !group->state.amnesia;
	group->vouched = group->parameters.vouched;
	group->founding_since_ns = group->now_ns;
	QR_ASSERT(!group->founding || group->last == 0);
}

qr_nodes raft_found_awaits(const struct raft_group *group)
{
	qr_nodes heard = is_ready(group) ? group->readied : group->recalled;

	if (!group->founding || qr_configuration_is_waiting(&group->configuration))
		return 0;
	if (((founders(group) | group->holders) & ~heard) != 0)
		return (founders(group) | group->holders) & ~heard;
	return asked_nodes(group) & ~heard;
}

/* What the messages of recall.c say of their sender's stage. */
void raft_found_tell(const struct raft_group *group, struct qr_message *message)
{
	if (!group->founding && !group->is_new)
		return;
	/* On standby it founds nothing, so nobody has to wait for it. */
	message->hint_index = group->is_new || is_ready(group) ||
					      qr_configuration_is_waiting(&group->configuration)
				      ? QR_STAGE_READY
				      : QR_STAGE_NEW;
	message->hint_term = group->vouched;
}

/* It takes part: as it is, or without what it has lost. */
static void end(struct raft_group *group, bool lost, struct qr_effects *effects)
{
	group->founding = false;
	group->is_new = !lost && group->parameters.witnesses != 0 &&
			!qr_configuration_is_waiting(&group->configuration) &&
			(group->vouched ||
			 (group->settled == 0 && (founders(group) & ~group->recalled) == 0));
	group->recalled = 0;
	group->recall_round = 0;
	group->recall_at_ns = 0;
	raft_timer_start(group);
	if (lost)
		raft_role_forget(group, effects);
}

/* Whether those who have answered are enough. */
static bool suffices(const struct raft_group *group, qr_nodes answered)
{
	qr_ns waited_ns = group->now_ns - group->founding_since_ns;

	if ((group->holders & ~answered) != 0)
		return false;
	if (group->vouched &&
	    qr_configuration_has_quorum(&group->configuration,
					answered | qr_nodes_of(group->parameters.self)))
		return true;
	if ((founders(group) & ~answered) != 0)
		return false;
	if ((group->parameters.bystanders & ~answered) != 0 &&
	    waited_ns < group->parameters.bystander_ns)
		return false;
	return (group->parameters.witnesses & ~answered) == 0 || waited_ns >= PATIENCE_NS;
}

static void advance(struct raft_group *group, struct qr_effects *effects)
{
	if (qr_configuration_is_waiting(&group->configuration))
		return;
	if (!is_ready(group)) {
		if (suffices(group, group->recalled))
			raft_role_record_founding(group, effects);
	} else if (group->state_durable_generation == group->state.generation &&
		   suffices(group, group->readied)) {
		end(group, false, effects);
	}
}

/* Ask who is not known to be ready. */
void raft_found_tick(struct raft_group *group, struct qr_effects *effects)
{
	qr_nodes asked = asked_nodes(group) & ~group->readied;

	QR_ASSERT(group->founding && group->role == QR_ROLE_FOLLOWER);
	if (group->now_ns < group->recall_at_ns)
		return;
	if (group->recall_round == 0)
		group->recall_round = (uint64_t)group->random << 32 | (uint32_t)group->now_ns | 1;
	group->recall_at_ns = group->now_ns + group->parameters.heartbeat_interval_ns;
	if (qr_configuration_is_waiting(&group->configuration))
		return;
	if (group->parameters.past.has_begun) {
		end(group, !is_ready(group), effects);
		return;
	}
	while (asked != 0) {
		struct qr_message *question =
			raft_send(group, effects, QR_MESSAGE_RECALL, qr_nodes_take(&asked));

		question->round = group->recall_round;
		raft_found_tell(group, question);
	}
	advance(group, effects);
}

/* Somebody says what it has. */
static void hear(struct raft_group *group, const struct qr_message *message,
		 struct qr_effects *effects)
{
	qr_nodes from = qr_nodes_of(message->from) & asked_nodes(group);

	if (qr_configuration_is_waiting(&group->configuration))
		return;
	if (message->term > 0 || message->transfer) {
		end(group, !is_ready(group), effects);
		return;
	}
	group->holders |= message->commit & ~(qr_nodes_of(group->parameters.self) | 1);
	if (message->reject)
		return;
	group->recalled |= from;
	if (message->hint_index != QR_STAGE_NEW)
		group->readied |= from;
	if (message->hint_index == QR_STAGE_NONE)
		group->settled |= from;
	group->vouched = group->vouched || message->hint_term != 0;
	advance(group, effects);
}

/*
 * A message to a replica on standby, from a leader or one that stands, which know who has a vote.
 * Entries say nothing of it; nor do releases before this question, and then it is taken for new.
 */
static bool admit_waiting(struct raft_group *group, const struct qr_message *message,
			  struct qr_effects *effects)
{
	bool asks = raft_asks_for_vote(message);
	bool probes = message->kind == QR_MESSAGE_APPEND && message->last == message->index &&
		      message->hint_term != RAFT_STANDING_UNKNOWN;

	if (!asks && !probes && message->kind != QR_MESSAGE_HEARTBEAT)
		return false;
	/*
	 * A pre-vote promises nothing, so it is answered without trusting its sender. That may be a
	 * removed voter, which still has the joint configuration in which this replica had no vote.
	 */
	if (message->kind != QR_MESSAGE_PRE_VOTE || message->hint_term == RAFT_STANDING_VOTE)
		end(group, message->hint_term == RAFT_STANDING_VOTE, effects);
	return true;
}

/* Any message, while this replica does not take part. @return whether it is looked at further. */
bool raft_found_admit(struct raft_group *group, const struct qr_message *message,
		      struct qr_effects *effects)
{
	QR_ASSERT(group->founding);
	if (message->kind == QR_MESSAGE_RECALL) {
		hear(group, message, effects);
		return true;
	}
	if (message->kind == QR_MESSAGE_RECALL_REPLY) {
		if (message->round == group->recall_round)
			hear(group, message, effects);
		return false;
	}
	if (qr_configuration_is_waiting(&group->configuration))
		return admit_waiting(group, message, effects);
	/* Its sender does not ask, and has no term either: it sounds out the first one. */
	if (message->kind == QR_MESSAGE_PRE_VOTE && message->term == 1 && !is_ready(group))
		return false;
	end(group, !is_ready(group), effects); /* its sender takes part */
	return true;
}
