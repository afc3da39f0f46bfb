/* Configurations as tests write them: a node is a digit. */
#ifndef QR_TESTS_CONFIGURATIONS_H
#define QR_TESTS_CONFIGURATIONS_H

#include "consensus/raft/raft.h"
#include "tests/unit/unit.h"

/* "124": nodes 1, 2 and 4. */
static inline qr_nodes nodes(const char *digits)
{
	qr_nodes set = 0;

	for (; *digits != '\0'; digits++)
		set |= qr_nodes_of((qr_node)(*digits - '0'));
	return set;
}

static inline struct qr_configuration plain(const char *voters)
{
	return (struct qr_configuration){.voters = nodes(voters)};
}

static inline struct qr_configuration joint(const char *outgoing, const char *voters)
{
	return (struct qr_configuration){
		.voters = nodes(voters),
		.voters_outgoing = nodes(outgoing),
	};
}

static inline void expect(const struct raft_group *group, struct qr_configuration configuration)
{
	assert_int_equal(group->configuration.voters, configuration.voters);
	assert_int_equal(group->configuration.voters_outgoing, configuration.voters_outgoing);
	assert_int_equal(group->configuration.learners, configuration.learners);
}

#endif
