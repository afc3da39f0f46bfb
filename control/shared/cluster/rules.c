/* Describing the rules of consensus, from a picture of the cluster. Owns nothing. */
#include "control/shared/cluster/rules.h"

#include "control/shared/base/heap.h"

#include <string.h>

#define RULES(X)                                                                                   \
	X(WORD, engine, "", qr_settings[QR_ROW_engine].words[rules->engine],                       \
	  .words = CTL_WORDS("raft", "paxos"))                                                     \
	X(WHOLE, voters, "How many there are", voters)                                             \
	X(WHOLE, commit_quorum, "How many voters must have a record", quorums.commit)              \
	X(WHOLE, election_quorum, "How many voters elect a leader", quorums.election)              \
	X(WHOLE, election_quorum_outgoing, "The same of the outgoing voters; 0: there are none",   \
	  outgoing == 0 ? 0 : qr_quorums_of(outgoing, rules->commit_quorum_outgoing).election)     \
	X(WHOLE, appends_survive, "How many voters may fail while the leader runs",                \
	  voters - quorums.commit)                                                                 \
	X(WHOLE, elections_survive, "How many voters may fail, the leader included",               \
	  voters - quorums.election)                                                               \
	X(WHOLE, disks_may_be_lost, "How many lost disks lose no acknowledged record",             \
	  quorums.commit - 1)                                                                      \
	X(FLAG, in_force, "The log follows the engine and commit quorum of its settings", in_force)
const struct ctl_resource ctl_rules =
	CTL_RESOURCE("Rules", RULES,
		     .about = "An engine and its quorums, and what they survive from full health");

json_t *ctl_rules_json(const struct qr_configuration *configuration, bool in_force)
{
	const struct qr_rules *rules = &configuration->rules;
	unsigned voters = qr_nodes_count(configuration->voters);
	unsigned outgoing = qr_nodes_count(configuration->voters_outgoing);
	struct qr_quorums quorums = qr_quorums_of(voters, rules->commit_quorum);

	return voters == 0 ? json_null() : CTL_OBJECT(RULES);
}

json_t *ctl_rules_of_group(const struct ctl_cluster *cluster, qr_group group)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);

	return members == NULL ? json_null()
			       : ctl_rules_json(members, ctl_rules_dissenters(cluster, group) == 0);
}

bool ctl_rules_are_plain(const json_t *rules)
{
	unsigned voters = (unsigned)ctl_json_number(rules, "voters");

	return voters == 0 ||
	       (strcmp(ctl_json_word(rules, "engine"), "raft") == 0 &&
		ctl_json_number(rules, "commit_quorum") == qr_quorums_of(voters, 0).commit &&
		json_is_true(json_object_get(rules, "in_force")));
}

char *ctl_rules_text(const json_t *rules)
{
	unsigned appends = (unsigned)ctl_json_number(rules, "appends_survive");
	unsigned elections = (unsigned)ctl_json_number(rules, "elections_survive");
	unsigned disks = (unsigned)ctl_json_number(rules, "disks_may_be_lost");

	return ctl_heap_print("%s with a commit quorum of %u of %u: appends survive %u %s%s, "
			      "elections survive %u, "
			      "and acknowledged records survive %u lost %s",
			      ctl_json_word(rules, "engine"),
			      (unsigned)ctl_json_number(rules, "commit_quorum"),
			      (unsigned)ctl_json_number(rules, "voters"), appends,
			      appends == 1 ? "failure" : "failures",
			      appends > elections ? " while the leader runs" : "", elections, disks,
			      disks == 1 ? "disk" : "disks");
}

bool ctl_rules_match(const struct qr_configuration *configuration, const struct qr_rules *rules)
{
	const struct qr_rules *now = &configuration->rules;

	return now->engine == rules->engine && now->commit_quorum == rules->commit_quorum &&
	       (!qr_configuration_is_joint(configuration) ||
		now->commit_quorum_outgoing == now->commit_quorum);
}

qr_nodes ctl_rules_dissenters(const struct ctl_cluster *cluster, qr_group group)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);
	qr_nodes nodes = 0;

	if (members == NULL)
		return 0;
	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (!ctl_rules_match(members, &replica->group.wanted))
			nodes |= qr_nodes_of(replica->node);
	}
	return nodes & qr_configuration_members(members);
}
