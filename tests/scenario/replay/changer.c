/*
 * How a configuration follows from the one before it: etcd's package confchange, asked of
 * consensus/base/configuration.h.
 *
 * etcd has changes that are simple and changes that are joint. Here every change of voters is
 * joint, and a simple one is entered and left at once. A voter that is to learn is removed first,
 * as operators do: it becomes a learner when the joint configuration is left.
 *
 * What etcd refuses is judged, and not carried on: the next directive finds what etcd's does.
 */
#include "tests/scenario/replay/changer.h"

#include "consensus/base/assert.h"
#include "tests/scenario/replay/operations.h"
#include "tests/scenario/replay/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_MAX 512

bool changer_knows(const char *command)
{
	return strcmp(command, "simple") == 0 || strcmp(command, "enter-joint") == 0 ||
	       strcmp(command, "leave-joint") == 0;
}

/* NULL, or why not, in etcd's words where it has any. */
static const char *leave(struct changer *changer)
{
	struct qr_configuration left;

	if (!qr_configuration_is_joint(&changer->configuration))
		return "can't leave a non-joint config";
	left = qr_configuration_left(&changer->configuration);
	if (!qr_configuration_towards(&left, left.voters, left.learners | changer->demoted,
				      &changer->configuration))
		return "more members than the core holds";
	changer->demoted = 0;
	return NULL;
}

static const char *enter(struct changer *changer, const char *operations, bool simple)
{
	const struct qr_configuration from = changer->configuration;
	qr_nodes voters = from.voters;
	qr_nodes learners = from.learners;

	if (qr_configuration_is_joint(&from)) {
		return simple ? "can't apply simple config change in joint config"
			      : "config is already joint";
	}
	if (!operations_apply(operations, &voters, &learners))
		return "no such node";
	changer->demoted = learners & from.voters;
	if (qr_configuration_towards(&from, voters, learners & ~from.voters,
				     &changer->configuration))
		return NULL;
	if (voters != 0)
		return "more members than the core holds";
	return simple ? "removed all voters" : "can't make a zero-voter config joint";
}

static const char *carry_out(struct changer *changer, const struct script_directive *directive)
{
	bool simple = strcmp(directive->command, "simple") == 0;
	const char *refusal;

	if (strcmp(directive->command, "leave-joint") == 0)
		return leave(changer);
	refusal = enter(changer, directive->input, simple);
	if (refusal == NULL && simple && qr_configuration_is_joint(&changer->configuration))
		return leave(changer);
	return refusal;
}

/* etcd's table has a line for every member: "2: StateProbe match=0 next=1 learner". */
static struct qr_configuration members_there(const char *table)
{
	struct qr_configuration members = {0};
	char *copy = strdup(table);
	char *rest = copy;
	char *line;

	QR_ASSERT(copy != NULL);
	while ((line = strsep(&rest, "\n")) != NULL) {
		bool learns = strstr(line, " learner") != NULL;
		uint64_t number;

		line[strcspn(line, ":")] = '\0';
		if (!script_number(line, &number) || number > QR_NODE_MAX)
			continue;
		if (learns) {
			members.learners |= qr_nodes_of((qr_node)number);
		} else {
			members.voters |= qr_nodes_of((qr_node)number);
		}
	}
	free(copy);
	return members;
}

/* Who is sent entries, and who of them only learns. */
static void judge_members(const struct changer *changer, struct tally *tally,
			  const struct script_directive *directive, const char *table)
{
	const struct qr_configuration *configuration = &changer->configuration;
	struct qr_configuration members = members_there(table);
	char there[TEXT_MAX];
	char here[TEXT_MAX];

	world_write_configuration(there, sizeof(there), &members, false);
	members = *configuration;
	members.voters |= members.voters_outgoing;
	members.voters_outgoing = 0;
	world_write_configuration(here, sizeof(here), &members, false);
	tally_outcome(tally, directive, "members", there, here);
}

void changer_run(struct changer *changer, struct tally *tally,
		 const struct script_directive *directive)
{
	const struct changer before = *changer;
	const char *refusal = carry_out(changer, directive);
	size_t first = strcspn(directive->expected, "\n");
	char there[TEXT_MAX];
	char here[TEXT_MAX];

	(void)snprintf(there, sizeof(there), "%.*s", (int)first, directive->expected);
	world_write_configuration(here, sizeof(here), &changer->configuration, false);
	tally_outcome(tally, directive, "configuration", there, refusal == NULL ? here : refusal);
	if (strncmp(there, "voters=", strlen("voters=")) != 0 || refusal != NULL) {
		*changer = before;
	} else {
		judge_members(changer, tally, directive, directive->expected + first);
	}
}
