/*
 * What is known of a log's configurations. Everything is counted node by node, and nothing is
 * taken from consensus/base/configuration.c but the limits.
 */
#include "tests/fuzz/members.h"

#include "consensus/base/assert.h"
#include "tests/fuzz/fuzz.h"

FUZZ_UNSEEN_BEGIN

/* ---- the log ---- */

void members_init(struct members *members, const struct qr_configuration *first)
{
	members->count = 1;
	members->cut = false;
	members->all[0] = (struct qr_membership){.configuration = *first};
}

void members_append(struct members *members, qr_index index,
		    const struct qr_configuration *configuration)
{
	QR_ASSERT(members->count < MEMBERS_MAX);
	QR_ASSERT(index > members_in_force(members)->index);
	members->cut = false;
	members->all[members->count++] = (struct qr_membership){index, *configuration};
}

void members_truncate(struct members *members, qr_index last)
{
	while (members_in_force(members)->index > last) {
		members->count--;
		members->cut = true;
	}
}

void members_crash(struct members *members, qr_index last)
{
	members_truncate(members, last);
	members->cut = false;
}

const struct qr_membership *members_in_force(const struct members *members)
{
	QR_ASSERT(members->count > 0);
	return &members->all[members->count - 1];
}

const struct qr_membership *members_before(const struct members *members)
{
	return &members->all[members->count < 2 ? 0 : members->count - 2];
}

/* ---- who counts ---- */

static unsigned count(qr_nodes nodes)
{
	unsigned found = 0;

	for (unsigned node = 0; node <= QR_NODE_MAX; node++)
		found += qr_nodes_has(nodes, (qr_node)node);
	return found;
}

qr_nodes members_everybody(const struct members *members)
{
	return members_voters(members) | members_in_force(members)->configuration.learners;
}

qr_nodes members_voters(const struct members *members)
{
	const struct qr_configuration *configuration = &members_in_force(members)->configuration;

	return configuration->voters | configuration->voters_outgoing;
}

bool members_have_quorum(const struct members *members, qr_nodes nodes)
{
	const struct qr_configuration *configuration = &members_in_force(members)->configuration;
	qr_nodes outgoing = configuration->voters_outgoing;

	return 2 * count(configuration->voters & nodes) > count(configuration->voters) &&
	       (outgoing == 0 || 2 * count(outgoing & nodes) > count(outgoing));
}

static bool is_voter(const struct qr_membership *membership, qr_node node)
{
	return qr_nodes_has(membership->configuration.voters, node) ||
	       qr_nodes_has(membership->configuration.voters_outgoing, node);
}

bool members_may_stand(const struct members *members, qr_index commit, qr_node self)
{
	const struct qr_membership *force = members_in_force(members);

	return is_voter(force, self) ||
	       (force->index > commit && !members->cut && is_voter(members_before(members), self));
}

/* ---- what may be in force ---- */

bool members_are_valid(const struct qr_configuration *configuration)
{
	qr_nodes voters = configuration->voters | configuration->voters_outgoing;

	return count(configuration->voters) >= 1 && count(configuration->voters) <= QR_VOTERS_MAX &&
	       count(configuration->voters_outgoing) <= QR_VOTERS_MAX &&
	       count(voters | configuration->learners) <= QR_MEMBERS_MAX &&
	       count(voters & configuration->learners) == 0 &&
	       !qr_nodes_has(voters | configuration->learners, 0);
}

bool members_may_follow(const struct qr_configuration *from, const struct qr_configuration *to)
{
	if (from->voters_outgoing != 0) {
		return to->voters == from->voters && to->voters_outgoing == 0 &&
		       to->learners == from->learners;
	}
	return to->voters == from->voters ? to->voters_outgoing == 0
					  : to->voters_outgoing == from->voters;
}

FUZZ_UNSEEN_END
