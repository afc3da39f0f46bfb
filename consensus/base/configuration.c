/*
 * The quorum rules. A configuration is a value: sets of node numbers.
 *
 * While a joint configuration is in force, agreement needs a majority of the voters and a majority
 * of the outgoing voters (Raft §6, thesis §4.3). Each function checks both halves, so callers need
 * not tell the cases apart. A configuration without voters never has a quorum.
 */
#include "consensus/base/configuration.h"

#include "consensus/base/assert.h"

static bool has_majority(qr_nodes voters, qr_nodes nodes)
{
	return qr_nodes_count(voters & nodes) > qr_nodes_count(voters) / 2;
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
	       qr_nodes_count(members) <= QR_MEMBERS_MAX && (voters & configuration->learners) == 0;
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
	       a->learners == b->learners;
}

bool qr_configuration_towards(const struct qr_configuration *from, qr_nodes voters,
			      qr_nodes learners, struct qr_configuration *next)
{
	QR_ASSERT(!qr_configuration_is_joint(from));
	*next = (struct qr_configuration){
		.voters = voters,
		.voters_outgoing = voters == from->voters ? 0 : from->voters,
		.learners = learners,
	};
	return qr_configuration_is_valid(next);
}

struct qr_configuration qr_configuration_left(const struct qr_configuration *joint)
{
	QR_ASSERT(qr_configuration_is_joint(joint));
	return (struct qr_configuration){.voters = joint->voters, .learners = joint->learners};
}

bool qr_configuration_has_quorum(const struct qr_configuration *configuration, qr_nodes nodes)
{
	if (!has_majority(configuration->voters, nodes))
		return false;
	return configuration->voters_outgoing == 0 ||
	       has_majority(configuration->voters_outgoing, nodes);
}

bool qr_configuration_has_blocked(const struct qr_configuration *configuration, qr_nodes nodes)
{
	return !qr_configuration_has_quorum(configuration, ~nodes);
}

/* The highest index that a majority of `voters` has reached: the median, in descending order. */
static qr_index majority_reached(qr_nodes voters, const qr_index reached[QR_NODE_MAX + 1])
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
	return sorted[count / 2];
}

qr_index qr_configuration_committed(const struct qr_configuration *configuration,
				    const qr_index reached[QR_NODE_MAX + 1])
{
	qr_index incoming = majority_reached(configuration->voters, reached);
	qr_index outgoing;

	if (configuration->voters_outgoing == 0)
		return incoming;
	outgoing = majority_reached(configuration->voters_outgoing, reached);
	return outgoing < incoming ? outgoing : incoming;
}
