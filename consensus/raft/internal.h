/*
 * What the files of consensus/raft share with each other and with consensus/paxos. Every function
 * belongs to the file after its prefix; what it promises is said there.
 */
#ifndef QR_RAFT_INTERNAL_H
#define QR_RAFT_INTERNAL_H

#include "consensus/base/assert.h"
#include "consensus/raft/raft.h"

/* A term above this is no term: it leaves room for every addition that is ever made to one. */
#define RAFT_TERM_MAX ((qr_term)1 << 62)

static inline qr_index raft_min(qr_index a, qr_index b)
{
	return a < b ? a : b;
}

static inline qr_index raft_max(qr_index a, qr_index b)
{
	return a > b ? a : b;
}

/* The time for a step that includes durable writes, such as an election. */
static inline qr_ns raft_write_timeout(const struct raft_group *group)
{
	return group->parameters.election_timeout_ns + group->disk_ns;
}

/* The replica whose log this one copies; 0: none. */
static inline qr_node raft_source(const struct raft_group *group)
{
	return group->leader != 0 ? group->leader : group->proposer.source.acceptor;
}

static inline bool raft_supplies(const struct raft_group *group)
{
	return group->role != QR_ROLE_LEADER && group->progress_count != 0;
}

static inline bool raft_asks_for_vote(const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_PRE_VOTE || message->kind == QR_MESSAGE_VOTE ||
	       message->kind == QR_MESSAGE_PREPARE;
}

/*
 * A new message of this term. It may not leave before the term and vote that it speaks for are on
 * stable media: "updated on stable storage before responding to RPCs" (figure 2, persistent state).
 */
static inline struct qr_message *raft_send(const struct raft_group *group,
					   struct qr_effects *effects, enum qr_message_kind kind,
					   qr_node to)
{
	struct qr_message *message = &effects->messages[effects->message_count];

	QR_ASSERT(effects->message_count < QR_MESSAGES_MAX);
	QR_ASSERT(to != group->parameters.self && to != 0);
	effects->message_count++;
	*message = (struct qr_message){
		.kind = kind,
		.from = group->parameters.self,
		.to = to,
		.term = group->state.term,
		.amnesia = group->state.amnesia,
		.requires.state_generation = group->state.generation,
	};
	return message;
}

/* log.c: the own log */
void raft_log_append(struct raft_group *group, qr_term term, struct qr_effects *effects);
QR_MUST_USE bool raft_log_can_truncate(const struct raft_group *group, qr_index to);
void raft_log_truncate(struct raft_group *group, qr_index to, struct qr_effects *effects);
void raft_log_durable(struct raft_group *group, const struct qr_position *position,
		      struct qr_effects *effects);
bool raft_log_is_stalled(const struct raft_group *group);
struct qr_position raft_log_acknowledged(const struct raft_group *group);

/* role.c: hard state and roles */
void raft_role_follow(struct raft_group *group, struct qr_effects *effects, qr_term term,
		      qr_node leader);
QR_MUST_USE bool raft_role_hear_leader(struct raft_group *group, qr_node from,
				       struct qr_effects *effects);
void raft_role_sound_out(struct raft_group *group, struct qr_effects *effects);
void raft_role_stand(struct raft_group *group, qr_term term, struct qr_effects *effects);
void raft_role_lead(struct raft_group *group, struct qr_effects *effects);
void raft_role_record_vote(struct raft_group *group, qr_node candidate, struct qr_effects *effects);
void raft_role_fail(struct raft_group *group, struct qr_effects *effects);
void raft_role_remember(struct raft_group *group, struct qr_effects *effects);
void raft_role_forget(struct raft_group *group, struct qr_effects *effects);
void raft_role_record_doubt(struct raft_group *group, struct qr_log_end doubt,
			    struct qr_effects *effects);
void raft_role_record_founding(struct raft_group *group, struct qr_effects *effects);

/* timer.c */
void raft_timer_arm(struct raft_group *group);
void raft_timer_shorten(struct raft_group *group);
void raft_timer_start(struct raft_group *group);

/* What a member is told of itself, for one that has nothing (found.c). A vote that it is about to
 * get is none yet. */
enum raft_standing { RAFT_STANDING_UNKNOWN, RAFT_STANDING_NO_VOTE, RAFT_STANDING_VOTE };

/* membership.c: which configuration is in force */
enum raft_standing raft_membership_standing(const struct raft_group *group, qr_node node);
void raft_membership_append(struct raft_group *group, const struct qr_configuration *configuration,
			    struct qr_effects *effects);
QR_MUST_USE bool raft_membership_can_truncate(const struct raft_group *group, qr_index to);
void raft_membership_truncate(struct raft_group *group, qr_index to);
bool raft_membership_may_lead(const struct raft_group *group);
void raft_membership_settle(struct raft_group *group, struct qr_effects *effects);

/* found.c: with nothing */
void raft_found_init(struct raft_group *group);
void raft_found_tick(struct raft_group *group, struct qr_effects *effects);
void raft_found_tell(const struct raft_group *group, struct qr_message *message);
QR_MUST_USE bool raft_found_admit(struct raft_group *group, const struct qr_message *message,
				  struct qr_effects *effects);

/* recall.c: without hard state */
void raft_recall_tick(struct raft_group *group, struct qr_effects *effects);
void raft_recall_answer(struct raft_group *group, const struct qr_message *request,
			struct qr_effects *effects);
void raft_recall_reply(struct raft_group *group, const struct qr_message *reply,
		       struct qr_effects *effects);
qr_nodes raft_recall_awaits(const struct raft_group *group);
void raft_recall_try(struct raft_group *group, struct qr_effects *effects);

/* A replica of term 0 may have lost its disk without knowing it yet (found.c). */
static inline bool raft_recall_is_from_lost(const struct qr_message *reply)
{
	return reply->amnesia || reply->term == 0;
}

/* doubt.c: without entries that it may have acknowledged */
bool raft_doubt_allows(const struct raft_group *group, const struct qr_message *request);
void raft_doubt_tell(const struct raft_group *group, struct qr_message *reply);
void raft_doubt_reply(struct raft_group *group, const struct qr_message *reply,
		      struct qr_effects *effects);
qr_nodes raft_doubt_tick(struct raft_group *group, struct qr_effects *effects);
void raft_doubt_give_up(struct raft_group *group, qr_nodes nodes, struct qr_effects *effects);
void raft_doubt_try(struct raft_group *group, struct qr_effects *effects);

static inline bool raft_is_in_doubt(const struct raft_group *group)
{
	return group->state.doubt.term != 0;
}

/* vote.c: elections */
bool raft_vote_may_stand(const struct raft_group *group);
void raft_vote_abstain(struct raft_group *group, qr_ns until_ns, struct qr_effects *effects);
void raft_vote_sound_out(struct raft_group *group, struct qr_effects *effects);
void raft_vote_campaign(struct raft_group *group, bool transfer, struct qr_effects *effects);
void raft_vote_ask_voters(const struct raft_group *group, enum qr_message_kind kind, bool transfer,
			  struct qr_effects *effects);
bool raft_vote_is_free_for(const struct raft_group *group, qr_node candidate);
bool raft_vote_is_held_off(const struct raft_group *group, const struct qr_message *request);
void raft_vote_refuse(const struct raft_group *group, const struct qr_message *request,
		      struct qr_effects *effects);
void raft_vote_request(struct raft_group *group, const struct qr_message *request,
		       struct qr_effects *effects);
void raft_vote_reply(struct raft_group *group, const struct qr_message *reply,
		     struct qr_effects *effects);
void raft_vote_state_durable(struct raft_group *group, uint64_t generation,
			     struct qr_effects *effects);

/* gone.c: elections that a hint brings forward */
void raft_gone_hint(struct raft_group *group, const struct qr_event *event,
		    struct qr_effects *effects);
void raft_gone_tell(const struct raft_group *group, struct qr_message *message);
bool raft_gone_is_shared(const struct raft_group *group, const struct qr_message *message);
bool raft_gone_ignores(const struct raft_group *group, const struct qr_message *message);
bool raft_gone_outranks(const struct raft_group *group, const struct qr_message *request);
void raft_gone_hurry(struct raft_group *group);
qr_nodes raft_gone_silent(const struct raft_group *group);

/* progress.c: the leader's view of one follower */
struct raft_progress *raft_progress_add(struct raft_group *group, qr_node node);
QR_MUST_USE uint32_t raft_progress_reconfigure(struct raft_group *group);
struct raft_progress *raft_progress_find(struct raft_group *group, qr_node node);
QR_MUST_USE bool raft_progress_heard(struct raft_group *group, struct raft_progress *progress,
				     const struct qr_message *reply);
void raft_progress_forget(struct raft_group *group, struct raft_progress *progress);
qr_nodes raft_progress_reachable(const struct raft_group *group);
QR_MUST_USE bool raft_progress_matched(struct raft_group *group, struct raft_progress *progress,
				       qr_index durable, qr_index matched);
QR_MUST_USE bool raft_progress_refused(const struct raft_group *group,
				       struct raft_progress *progress,
				       const struct qr_message *reply);

/* replicate.c: the leader's half of AppendEntries */
void raft_replicate_reconfigure(struct raft_group *group, struct qr_effects *effects);
void raft_replicate_supply(struct raft_group *group, qr_node to, struct qr_effects *effects);
void raft_replicate_propose(struct raft_group *group, const struct qr_event *event,
			    struct qr_effects *effects);
void raft_replicate_reply(struct raft_group *group, const struct qr_message *reply,
			  struct qr_effects *effects);
void raft_replicate_acknowledged(struct raft_group *group, struct raft_progress *progress,
				 qr_index durable, qr_index matched, struct qr_effects *effects);
void raft_replicate_remind(const struct raft_group *group, const struct raft_progress *progress,
			   struct qr_effects *effects);
void raft_replicate_repeat(struct raft_group *group, struct qr_effects *effects);

/* accept.c: the follower's half of AppendEntries */
void raft_accept_append(struct raft_group *group, const struct qr_message *message,
			struct qr_effects *effects);
void raft_accept_snapshot(struct raft_group *group, const struct qr_message *message,
			  struct qr_effects *effects);
void raft_accept_refuse(const struct raft_group *group, const struct qr_message *message,
			struct qr_effects *effects);
void raft_accept_acknowledge(const struct raft_group *group, struct qr_effects *effects);

/* commit.c */
void raft_commit_advance(struct raft_group *group, struct qr_effects *effects);
void raft_commit_learn(struct raft_group *group, qr_index leader_commit,
		       struct qr_effects *effects);
void raft_commit_told(struct raft_group *group, const struct qr_position *committed,
		      struct qr_effects *effects);

/* heartbeat.c */
void raft_heartbeat_round(struct raft_group *group, struct qr_effects *effects);
void raft_heartbeat_notify(struct raft_group *group, struct qr_effects *effects);
void raft_heartbeat_take(struct raft_group *group, const struct qr_message *message,
			 struct qr_effects *effects);
void raft_heartbeat_answer(const struct raft_group *group, qr_node to, struct qr_effects *effects);
void raft_heartbeat_reply(struct raft_group *group, const struct qr_message *reply,
			  struct qr_effects *effects);

/* read.c */
void raft_read_request(struct raft_group *group, uint64_t context, struct qr_effects *effects);
void raft_read_confirm(struct raft_group *group, struct qr_effects *effects);
void raft_read_fail_all(struct raft_group *group, struct qr_effects *effects);

/* transfer.c */
void raft_transfer_request(struct raft_group *group, qr_node peer, struct qr_effects *effects);
void raft_transfer_try(const struct raft_group *group, struct qr_effects *effects);
void raft_transfer_timeout_now(struct raft_group *group, const struct qr_message *message,
			       struct qr_effects *effects);

/* tick.c */
void raft_tick(struct raft_group *group, const struct qr_event *event, struct qr_effects *effects);

#endif
