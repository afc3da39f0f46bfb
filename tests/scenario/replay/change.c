/*
 * Changes of the configuration, and what etcd's indexes are here because of them.
 *
 * etcd changes one voter without a joint configuration, and more than one, or one for which a file
 * asks so, with it. Our core changes voters only through a joint configuration, so that the first
 * kind takes one entry more here: the one that leaves it. It is *extra*: etcd's indexes do not
 * count it, and it is never shown. A joint configuration whose halves are the same is no joint one
 * here; what leaves it changes nothing, but the entry is there.
 *
 * Who leaves a joint configuration. Of the first kind and of etcd's automatic and implicit ones the
 * leader does, as our core wants it, as soon as it may. Of an explicit one it is the file: the
 * driver, which is the caller of the core here, lets the core wait for that proposal.
 *
 * Who may change. etcd takes a change that may not be made now, and appends an empty entry in its
 * place. So does this driver. The only voter changes at once in etcd, our core only once an entry
 * of its term is committed: its writes finish before it is asked.
 *
 * When it counts. A configuration is in force here when it is appended, in etcd when its entry was
 * applied. What of it is compared is the latest that is committed (world_describe).
 */
#include "consensus/base/assert.h"
#include "tests/scenario/replay/operations.h"
#include "tests/scenario/replay/world_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITES_OF_ONE 100 /* the only voter commits what it wrote within fewer */

/* contents: what an entry's value stands for */

uint64_t world_content(struct world *world, const char *text, enum world_kind kind)
{
	size_t size = (world->content_count + 1) * sizeof(world->contents[0]);

	/* From 1: what is proposed is never mistaken for a no-op, even if it is empty. */
	for (uint32_t i = 1; i < world->content_count; i++) {
		if (world->contents[i].kind == kind && strcmp(world->contents[i].text, text) == 0)
			return i;
	}
	world->contents = realloc(world->contents, size);
	QR_ASSERT(world->contents != NULL);
	world->contents[world->content_count] = (struct world_content){strdup(text), kind};
	QR_ASSERT(world->contents[world->content_count].text != NULL);
	return world->content_count++;
}

static const struct world_content *content_of(const struct world *world,
					      const struct cluster_entry *entry)
{
	QR_ASSERT(entry->value < world->content_count);
	return &world->contents[entry->value];
}

/* indexes: etcd's count no extra entries */

static bool is_extra(const struct world *world, const struct cluster_entry *entry)
{
	return content_of(world, entry)->kind == WORLD_EXTRA;
}

static const struct cluster_entry *log_of(const struct world *world, qr_node node, bool on_disk)
{
	const struct cluster_node *self = &world->cluster->nodes[node];

	return on_disk ? self->disk : self->log;
}

qr_index world_index(const struct world *world, qr_node node, qr_index own, bool on_disk)
{
	const struct cluster_entry *log = log_of(world, node, on_disk);
	qr_index index = own;

	for (qr_index i = 1; i <= own; i++)
		index -= is_extra(world, &log[i]);
	return index;
}

/* Where etcd's entry `index` is, in a log up to `last`; 0: nowhere. */
static qr_index own_index(const struct world *world, const struct cluster_entry *log, qr_index last,
			  qr_index index)
{
	for (qr_index own = 1; own <= last; own++) {
		if (is_extra(world, &log[own]))
			continue;
		if (--index == 0)
			return own;
	}
	return 0;
}

bool world_entry_at(const struct world *world, qr_node node, qr_index index, bool on_disk,
		    struct world_entry *ret_entry)
{
	const struct cluster_node *self = &world->cluster->nodes[node];
	const struct cluster_entry *log = log_of(world, node, on_disk);
	qr_index last = on_disk ? cluster_stored_last(world->cluster, node) : self->raft.last;
	qr_index own = index == 0 ? 0 : own_index(world, log, last, index);
	const struct cluster_entry *entry = &log[own];

	if (own == 0)
		return false;
	/* What a log began with is of etcd's term 1, everything else of a term that began. */
	ret_entry->term = entry->entry.term == 1 ? 1 : world_term(entry->entry.term);
	ret_entry->text = content_of(world, entry)->text;
	ret_entry->decided = own <= self->raft.commit;
	return true;
}

/* what is in force, as etcd writes it */

static void write_nodes(FILE *out, const char *label, qr_nodes nodes)
{
	(void)fprintf(out, "%s(", label);
	while (nodes != 0) {
		(void)fprintf(out, "%u", qr_nodes_take(&nodes));
		(void)fputs(nodes != 0 ? " " : "", out);
	}
	(void)fputc(')', out);
}

void world_write_configuration(char *text, size_t size,
			       const struct qr_configuration *configuration, bool auto_leave)
{
	FILE *out = fmemopen(text, size, "w");

	QR_ASSERT(out != NULL);
	write_nodes(out, "voters=", configuration->voters);
	if (configuration->voters_outgoing != 0)
		write_nodes(out, "&&", configuration->voters_outgoing);
	if (configuration->learners != 0)
		write_nodes(out, " learners=", configuration->learners);
	if (auto_leave)
		(void)fputs(" autoleave", out);
	QR_ASSERT(fclose(out) == 0);
}

/* Of the entry at `index`; the first configuration came with none. */
static enum world_kind kind_at(const struct world *world, qr_node node, qr_index index)
{
	const struct cluster_node *self = &world->cluster->nodes[node];

	return index == 0 ? WORLD_DATA : content_of(world, &self->log[index])->kind;
}

/* Whether etcd's configuration is a joint one after an entry of this kind. */
static bool is_joint_there(enum world_kind kind)
{
	return kind == WORLD_AUTO || kind == WORLD_EXPLICIT;
}

void world_describe(const struct world *world, qr_node node, char *text, size_t size)
{
	const struct cluster_node *self = &world->cluster->nodes[node];
	struct qr_membership decided = cluster_membership(self, self->log, self->raft.commit);
	struct qr_configuration *configuration = &decided.configuration;
	enum world_kind kind = kind_at(world, node, decided.index);

	if (!is_joint_there(kind)) {
		configuration->voters_outgoing = 0;
	} else if (!qr_configuration_is_joint(configuration)) {
		configuration->voters_outgoing = configuration->voters;
	}
	if (qr_configuration_is_waiting(configuration))
		configuration->learners = 0;
	world_write_configuration(text, size, configuration, kind == WORLD_AUTO);
}

/* changes */

bool world_has_room(qr_nodes nodes)
{
	return nodes < (qr_nodes)1 << (CLUSTER_NODES_MAX + 1);
}

enum world_kind world_change_kind(const char *operations, bool first_version,
				  enum world_transition transition)
{
	if (first_version)
		return WORLD_SIMPLE;
	if (operations[0] == '\0')
		return WORLD_LEAVE;
	if (transition == WORLD_TRANSITION_EXPLICIT)
		return WORLD_EXPLICIT;
	if (transition == WORLD_TRANSITION_IMPLICIT || strchr(operations, ' ') != NULL)
		return WORLD_AUTO;
	return WORLD_SIMPLE;
}

/* What the core makes of the entry, `EntryConfChangeV2 v1 l2 r3`; false: it cannot. */
static bool make(struct world *world, const struct qr_configuration *from, const char *text,
		 struct qr_configuration *next)
{
	qr_nodes voters = from->voters;
	qr_nodes learners = from->learners;

	if (!operations_apply(strchr(text, ' '), &voters, &learners)) {
		world->beyond = "a change of other than voters and learners";
	} else if (!world_has_room(voters | learners)) {
		world->overflow = "more nodes than the harness holds";
		return false;
	} else if ((learners & from->voters) != 0) {
		world->beyond = "a voter that becomes a learner: it has to be removed before";
	} else if (!qr_configuration_towards(from, voters, learners, next)) {
		world->beyond = "a configuration that the core cannot hold";
	}
	return world->beyond == NULL;
}

static void leave(struct world *world, qr_node node, uint64_t value)
{
	struct qr_configuration next = world_group_of(world, node)->configuration;

	if (qr_configuration_is_joint(&next))
		next = qr_configuration_left(&next);
	cluster_propose_configuration(world->cluster, node, &next, value);
}

/* Of the only voter everything that it wrote is decided, and nobody waits for it. */
static void finish_alone(struct world *world, qr_node node)
{
	const struct qr_configuration *configuration = &world_group_of(world, node)->configuration;
	const struct cluster_node *self = &world->cluster->nodes[node];

	if (configuration->voters != qr_nodes_of(node) || configuration->voters_outgoing != 0)
		return;
	for (unsigned i = 0; i < WRITES_OF_ONE && self->write_count > 0; i++)
		cluster_flush(world->cluster, node, 1);
	world->nodes[node].batch_count = 0;
}

bool world_change(struct world *world, qr_node node, uint64_t value)
{
	const struct raft_group *group = world_group_of(world, node);
	const struct world_content *content = &world->contents[value];
	bool leaves = content->kind == WORLD_LEAVE;
	bool joint;
	struct qr_configuration next;

	finish_alone(world, node);
	if (!raft_can_propose(group))
		return false;
	joint = is_joint_there(kind_at(world, node, group->configuration_index));
	if (!raft_can_change(group) || joint != leaves || world_has_to_leave(world, node)) {
		(void)cluster_propose(world->cluster, node,
				      world_content(world, "EntryNormal \"\"", WORLD_DATA));
	} else if (leaves) {
		leave(world, node, value);
	} else if (make(world, &group->configuration, content->text, &next)) {
		cluster_propose_configuration(world->cluster, node, &next, value);
	} else {
		return false;
	}
	return true;
}

bool world_has_to_leave(const struct world *world, qr_node node)
{
	const struct raft_group *group = world_group_of(world, node);
	enum world_kind kind = kind_at(world, node, group->configuration_index);

	return raft_can_change(group) && kind != WORLD_EXPLICIT &&
	       (kind == WORLD_AUTO || qr_configuration_is_joint(&group->configuration));
}

void world_leave(struct world *world, qr_node node)
{
	qr_index index = world_group_of(world, node)->configuration_index;
	bool extra = kind_at(world, node, index) != WORLD_AUTO;

	leave(world, node,
	      extra ? world_content(world, "an extra entry", WORLD_EXTRA)
		    : world_content(world, "EntryConfChangeV2", WORLD_LEAVE));
}
