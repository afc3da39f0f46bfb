/*
 * The quorum rules. A configuration is a value: sets of node numbers.
 *
 * While a joint configuration is in force, agreement needs a quorum of the voters and a quorum
 * of the outgoing voters (Raft §6, thesis §4.3). Each function checks both halves, so callers need
 * not tell the cases apart. A configuration without voters never has a quorum.
 */
#include "consensus/base/configuration.h"

#include "consensus/base/assert.h"

/*
 * Only an election quorum and a commit quorum must intersect, so their sizes may add up to one more
 * than the voters ("Flexible Paxos" §4.2). Two election quorums intersect too, which gives a Raft
 * term one leader. An election with fewer voters than a commit needs would gain nothing.
 */
struct qr_quorums qr_quorums_of(unsigned voter_count, unsigned commit_quorum)
{
	unsigned commit = commit_quorum < voter_count ? commit_quorum : voter_count - 1;
	unsigned rest;

	if (commit_quorum == 0 || voter_count < 3)
		commit = voter_count / 2 + 1;
	rest = voter_count + 1 - commit;
	return (struct qr_quorums){commit, rest > commit ? rest : commit};
}

static bool is_commit_quorum_valid(unsigned commit_quorum)
{
	return commit_quorum != 1 && commit_quorum < QR_VOTERS_MAX;
}

static bool are_rules_valid(const struct qr_configuration *configuration)
{
	const struct qr_rules *rules = &configuration->rules;

	return rules->engine <= QR_ENGINE_PAXOS && is_commit_quorum_valid(rules->commit_quorum) &&
	       is_commit_quorum_valid(rules->commit_quorum_outgoing) &&
	       (qr_configuration_is_joint(configuration) || rules->commit_quorum_outgoing == 0);
}

bool qr_configuration_is_voter(const struct qr_configuration *configuration, qr_node node)
{
	return qr_nodes_has(configuration->voters | configuration->voters_outgoing, node);
}

bool qr_configuration_is_valid(const struct qr_configuration *configuration)
{
	qr_nodes voters = configuration->voters | configuration->voters_outgoing;
	qr_nodes members = qr_configuration_members(configuration);

	return configuration->voters != 0 && !qr_nodes_has(members, 0) &&
	       qr_nodes_count(configuration->voters) <= QR_VOTERS_MAX &&
	       qr_nodes_count(configuration->voters_outgoing) <= QR_VOTERS_MAX &&
	       qr_nodes_count(members) <= QR_MEMBERS_MAX &&
	       (voters & configuration->learners) == 0 && are_rules_valid(configuration);
}

bool qr_configuration_is_waiting(const struct qr_configuration *configuration)
{
	return configuration->voters == 0 && configuration->voters_outgoing == 0 &&
	       qr_nodes_count(configuration->learners) == 1 &&
	       !qr_nodes_has(configuration->learners, 0);
}

bool qr_configuration_equal(const struct qr_configuration *a, const struct qr_configuration *b)
{
	return a->voters == b->voters && a->voters_outgoing == b->voters_outgoing &&
	       a->learners == b->learners && a->rules.engine == b->rules.engine &&
	       a->rules.commit_quorum == b->rules.commit_quorum &&
	       a->rules.commit_quorum_outgoing == b->rules.commit_quorum_outgoing;
}

bool qr_configuration_towards(const struct qr_configuration *from, qr_nodes voters,
			      qr_nodes learners, struct qr_configuration *next)
{
	QR_ASSERT(!qr_configuration_is_joint(from));
	*next = (struct qr_configuration){
		.voters = voters,
		.voters_outgoing = voters == from->voters ? 0 : from->voters,
		.learners = learners,
		.rules = from->rules,
	};
	if (qr_configuration_is_joint(next))
		next->rules.commit_quorum_outgoing = from->rules.commit_quorum;
	return qr_configuration_is_valid(next);
}

struct qr_configuration qr_configuration_with_rules(const struct qr_configuration *from,
						    enum qr_engine engine, unsigned commit_quorum)
{
	struct qr_configuration next = *from;

	QR_ASSERT(!qr_configuration_is_joint(from));
	next.rules = (struct qr_rules){(uint8_t)engine, (uint8_t)commit_quorum, 0};
	if (commit_quorum != from->rules.commit_quorum) {
		next.voters_outgoing = from->voters;
		next.rules.commit_quorum_outgoing = from->rules.commit_quorum;
	}
	return next;
}

struct qr_configuration qr_configuration_left(const struct qr_configuration *joint)
{
	struct qr_configuration left = *joint;

	QR_ASSERT(qr_configuration_is_joint(joint));
	left.voters_outgoing = 0;
	left.rules.commit_quorum_outgoing = 0;
	return left;
}

static bool half_agrees(qr_nodes voters, unsigned commit_quorum, bool elects, qr_nodes nodes)
{
	struct qr_quorums quorums = qr_quorums_of(qr_nodes_count(voters), commit_quorum);

	return qr_nodes_count(voters & nodes) >= (elects ? quorums.election : quorums.commit);
}

static bool agrees(const struct qr_configuration *configuration, const struct qr_rules *rules,
		   bool elects, qr_nodes nodes)
{
	qr_nodes outgoing = configuration->voters_outgoing;

	return half_agrees(configuration->voters, rules->commit_quorum, elects, nodes) &&
	       (outgoing == 0 ||
		half_agrees(outgoing, rules->commit_quorum_outgoing, elects, nodes));
}

bool qr_configuration_has_quorum(const struct qr_configuration *configuration, qr_nodes nodes)
{
	return agrees(configuration, &configuration->rules, true, nodes);
}

bool qr_configuration_can_commit(const struct qr_configuration *configuration, qr_nodes nodes)
{
	return agrees(configuration, &configuration->rules, false, nodes);
}

bool qr_configuration_meets_commits(const struct qr_configuration *configuration, qr_nodes nodes)
{
	const struct qr_rules *rules = &configuration->rules;
	qr_nodes outgoing = configuration->voters_outgoing;

	return !half_agrees(configuration->voters, rules->commit_quorum, false, ~nodes) &&
	       (outgoing == 0 ||
		!half_agrees(outgoing, rules->commit_quorum_outgoing, false, ~nodes));
}

bool qr_configuration_has_majority(const struct qr_configuration *configuration, qr_nodes nodes)
{
	return agrees(configuration, &(struct qr_rules){0}, false, nodes);
}

bool qr_configuration_has_blocked(const struct qr_configuration *configuration, qr_nodes nodes)
{
	return !qr_configuration_has_quorum(configuration, ~nodes);
}

/* The highest index that a commit quorum of `voters` has reached. */
static qr_index quorum_reached(qr_nodes voters, unsigned commit_quorum,
			       const qr_index reached[QR_NODE_MAX + 1])
{
	qr_index sorted[QR_VOTERS_MAX];
	unsigned count = 0;

	QR_ASSERT(voters != 0);
	QR_ASSERT(qr_nodes_count(voters) <= QR_VOTERS_MAX);
	while (voters != 0) {
		qr_index index = reached[qr_nodes_take(&voters)];
		unsigned at = count++;

		for (; at > 0 && sorted[at - 1] < index; at--)
			sorted[at] = sorted[at - 1];
		sorted[at] = index;
	}
	return sorted[qr_quorums_of(count, commit_quorum).commit - 1];
}

qr_index qr_configuration_committed(const struct qr_configuration *configuration,
				    const qr_index reached[QR_NODE_MAX + 1])
{
	qr_index incoming =
		quorum_reached(configuration->voters, configuration->rules.commit_quorum, reached);
	qr_index outgoing;

	if (configuration->voters_outgoing == 0)
		return incoming;
	outgoing = quorum_reached(configuration->voters_outgoing,
				  configuration->rules.commit_quorum_outgoing, reached);
	return outgoing < incoming ? outgoing : incoming;
}
