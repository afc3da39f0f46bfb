/*
 * etcd's world for our nodes.
 *
 * Time. A tick of etcd is TICK_NS, an election timeout three of them, as in etcd's tests. Every
 * node has its own clock, which only its own ticks and campaigns move: the cluster's clock is set
 * to it before each step of that node. Our heartbeat interval is a small part of a tick, so that a
 * leader may announce a commit (below) without noticeable time passing.
 *
 * Ready. What a step sends stays in the node's outbox, and what it writes waits, until its Ready
 * is handled: then the writes finish that were asked for before it, and the outbox goes into the
 * network. A message that requires a write is held by the harness until then. With asynchronous
 * storage the writes finish later, one Ready's at a time, and what they release goes out with them;
 * but a hard state with no entries before it is written with its Ready. (etcd's request for votes
 * may overtake the write of the candidate's own vote, ours requires it. Where the disk is quick
 * enough, both leave at the same time.)
 *
 * Commits. etcd's leader tells every follower of a new commit index at once, by an empty MsgApp;
 * ours tells it with the next heartbeat. So a heartbeat is due here as soon as it would tell
 * anybody more than was already sent to him; it counts as a MsgApp when messages are chosen by
 * type.
 *
 * Options. Ours are always on: PreVote, leader stickiness, CheckQuorum. Where a file runs without
 * one, the world is such that it never bites. Without PreVote, every voter grants every pre-vote
 * at once. Without CheckQuorum, every request for a vote is one that the leader asked for, which
 * is what gets past stickiness (thesis §4.2.3), and a leader's ticks take no noticeable time.
 *
 * Configurations. A node that is not in the one that the file begins with waits for a leader to
 * tell it of another; change.c has the changes.
 *
 * Room. The harness fails on purpose when it overflows. So every step asks first whether there is
 * room for it; if not, the world stands still from then on and says why (world_overflow).
 */
#include "tests/scenario/replay/world.h"

#include "consensus/base/assert.h"
#include "tests/scenario/replay/world_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TICK_NS 1000000000u
#define ELECTION_TICKS 3u
#define HEARTBEAT_NS (TICK_NS / 1000u)
/* Where no file decides, an election timeout is the longest that etcd draws: 5 ticks. */
#define DEFAULT_TICKS 5u
/* Bits that make the core draw that: two thirds of a timeout more (raft_timer_arm). */
#define DEFAULT_RANDOM (UINT32_MAX / 3u * 2u)

#define TERMS_MAX (CLUSTER_TERM_MAX - 2)
#define ENTRIES_MAX (CLUSTER_LOG_MAX - 2)
#define HELD_ROOM 64 /* a step and those that a write brings about: a few messages a node */
#define WRITES_ROOM 8
#define NETWORK_MAX 100000u

/* life */

struct world *world_create(void)
{
	struct world *world = calloc(1, sizeof(*world));

	QR_ASSERT(world != NULL);
	world->cluster = cluster_create(CLUSTER_NODES_MAX, 1);
	world->cluster->parameters.election_timeout_ns = (qr_ns)TICK_NS * ELECTION_TICKS;
	world->cluster->parameters.heartbeat_interval_ns = HEARTBEAT_NS;
	for (qr_node node = 1; node <= CLUSTER_NODES_MAX; node++)
		cluster_crash(world->cluster, node, 0);
	world->cluster->lingers = true; /* change.c says when */
	world->contents = calloc(1, sizeof(world->contents[0]));
	QR_ASSERT(world->contents != NULL);
	world->contents[0].text = strdup("EntryNormal \"\"");
	QR_ASSERT(world->contents[0].text != NULL);
	world->content_count = 1;
	return world;
}

void world_destroy(struct world *world)
{
	if (world == NULL)
		return;
	for (qr_node node = 1; node <= CLUSTER_NODES_MAX; node++)
		world_packets_free(&world->nodes[node].outbox);
	world_packets_free(&world->network);
	for (uint32_t i = 0; i < world->content_count; i++)
		free(world->contents[i].text);
	free(world->contents);
	cluster_destroy(world->cluster);
	free(world);
}

bool world_configure(struct world *world, const struct qr_configuration *configuration)
{
	if (!qr_configuration_is_valid(configuration) ||
	    !world_has_room(qr_configuration_members(configuration)))
		return false;
	world->cluster->configuration = *configuration;
	for (qr_node node = world->node_count + 1; node <= world->cluster->node_count; node++)
		world->cluster->nodes[node].first = *configuration;
	world->configured = true;
	return true;
}

void world_set_options(struct world *world, const struct world_options *options)
{
	world->options = *options;
}

qr_node world_node_count(const struct world *world)
{
	return world->node_count;
}

struct raft_group *world_group_of(const struct world *world, qr_node node)
{
	QR_ASSERT(node >= 1 && node <= world->node_count);
	return cluster_group(world->cluster, node);
}

const struct raft_group *world_group(const struct world *world, qr_node node)
{
	return world_group_of(world, node);
}

const char *world_trouble(const struct world *world)
{
	return world->cluster->trouble[0] == '\0' ? NULL : world->cluster->trouble;
}

const char *world_overflow(const struct world *world)
{
	return world->overflow;
}

const char *world_beyond(const struct world *world)
{
	return world->beyond;
}

/* steps */

/* Before a step of `node`. False: there is no room for it, or was none before. */
bool world_begin(struct world *world, qr_node node)
{
	const struct cluster_node *self = &world->cluster->nodes[node];

	QR_ASSERT(world->cluster->packet_count == 0);
	if (self->held_count > CLUSTER_HELD_MAX - HELD_ROOM)
		world->overflow = "more messages wait for a disk than the harness holds";
	if (self->write_count > CLUSTER_WRITES_MAX - WRITES_ROOM)
		world->overflow = "more writes wait than the harness holds";
	if (self->raft.state.term > TERMS_MAX)
		world->overflow = "more terms than the harness counts";
	if (self->raft.last >= ENTRIES_MAX)
		world->overflow = "a log longer than the harness holds";
	if (world->network.count + world->nodes[node].outbox.count > NETWORK_MAX)
		world->overflow = "more messages under way than this driver carries";
	if (world->overflow != NULL)
		return false;
	world->cluster->now_ns = world->nodes[node].clock_ns;
	return true;
}

/* What a leader's message tells its receiver of the commit index. */
static void note_told(struct world *world, const struct qr_message *message)
{
	struct world_node *self = &world->nodes[message->from];

	if (message->kind != QR_MESSAGE_APPEND && message->kind != QR_MESSAGE_HEARTBEAT)
		return;
	if (self->told_term != message->term) {
		memset(self->told, 0, sizeof(self->told));
		self->told_term = message->term;
	}
	if (self->told[message->to] < message->commit)
		self->told[message->to] = message->commit;
}

static bool is_pre_vote(const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_PRE_VOTE;
}

/* Move what a step of `node` sent into its outbox, as the options want it. */
static void collect(struct world *world, qr_node node, bool announces)
{
	for (uint32_t i = 0; i < world->cluster->packet_count; i++) {
		struct world_packet packet = {.packet = world->cluster->packets[i]};
		struct qr_message *message = &packet.packet.message;

		QR_ASSERT(message->from == node);
		if (is_pre_vote(message) && !world->options.prevote) {
			free(packet.packet.entries);
			continue;
		}
		if (is_pre_vote(message) || message->kind == QR_MESSAGE_VOTE)
			message->transfer |= !world->options.checkquorum;
		packet.announces = announces && message->kind == QR_MESSAGE_HEARTBEAT;
		note_told(world, message);
		world_packets_add(&world->nodes[node].outbox, packet);
	}
	world->cluster->packet_count = 0;
}

void world_receive(struct world *world, struct cluster_packet packet)
{
	QR_ASSERT(world->cluster->packet_count == 0);
	world->cluster->packets[world->cluster->packet_count++] = packet;
	cluster_deliver_one(world->cluster, 0, false, false);
}

/* Without PreVote in the file every voter grants every pre-vote, at once. */
static void grant_pre_votes(struct world *world, qr_node node)
{
	const struct raft_group *group = world_group_of(world, node);
	qr_nodes voters = group->configuration.voters | group->configuration.voters_outgoing;

	voters &= ~qr_nodes_of(node);
	while (voters != 0 && group->role == QR_ROLE_PRE_CANDIDATE && world_begin(world, node)) {
		world_receive(world, (struct cluster_packet){
					     .message = {.kind = QR_MESSAGE_PRE_VOTE_REPLY,
							 .from = qr_nodes_take(&voters),
							 .to = node,
							 .term = group->state.term + 1},
				     });
		collect(world, node, false);
	}
}

/* After a step of `node`. */
void world_end(struct world *world, qr_node node)
{
	collect(world, node, false);
	if (!world->options.prevote && world_group_of(world, node)->role == QR_ROLE_PRE_CANDIDATE)
		grant_pre_votes(world, node);
	if (world_has_to_leave(world, node) && world_begin(world, node)) {
		world_leave(world, node);
		collect(world, node, false);
	}
}

static void tick_now(struct world *world, qr_node node, bool announces)
{
	if (!world_begin(world, node))
		return;
	cluster_tick_with(world->cluster, node, DEFAULT_RANDOM);
	if (announces)
		collect(world, node, true);
	world_end(world, node);
}

static void advance_clock(struct world *world, qr_node node, qr_ns to_ns)
{
	if (world->nodes[node].clock_ns < to_ns)
		world->nodes[node].clock_ns = to_ns;
}

/*
 * An election timeout is chance, and here the file decides it. The core draws it from a tick's
 * random bits when the timeout begins; to change one that has begun, its end is moved.
 */
static void move_deadline(struct world *world, qr_node node, qr_ns deadline_ns, uint32_t ticks)
{
	world_group_of(world, node)->election_at_ns = deadline_ns;
	world->nodes[node].set_deadline_ns = deadline_ns;
	world->nodes[node].set_ticks = ticks;
}

void world_set_election_timeout(struct world *world, qr_node node, uint32_t ticks)
{
	const struct world_node *self = &world->nodes[node];
	qr_ns deadline_ns = world_group_of(world, node)->election_at_ns;
	uint32_t current = deadline_ns == self->set_deadline_ns ? self->set_ticks : DEFAULT_TICKS;

	move_deadline(world, node, deadline_ns - (qr_ns)current * TICK_NS + (qr_ns)ticks * TICK_NS,
		      ticks);
}

const char *world_add_node(struct world *world, qr_index last)
{
	struct cluster *cluster = world->cluster;
	qr_node node = (qr_node)(world->node_count + 1);

	if (node > CLUSTER_NODES_MAX)
		return "more nodes than the harness holds";
	if (last > ENTRIES_MAX)
		return "a log longer than the harness holds";
	if (last > world->preloaded && cluster->decided_count > world->preloaded)
		return "a log that begins where a running cluster already decided";
	if (last > world->preloaded)
		world->preloaded = last;
	if (!world->configured ||
	    !qr_nodes_has(qr_configuration_members(&cluster->configuration), node)) {
		cluster->nodes[node].first =
			(struct qr_configuration){.learners = qr_nodes_of(node)};
	}
	cluster_preload(cluster, node, last);
	cluster_restart(cluster, node);
	cluster->nodes[node].disk_waits = true;
	world->node_count = node;
	/* A group that just started grants no vote for an election timeout: let it pass. */
	advance_clock(world, node, cluster->now_ns + (qr_ns)TICK_NS * ELECTION_TICKS);
	move_deadline(world, node, world->nodes[node].clock_ns + (qr_ns)TICK_NS * DEFAULT_TICKS,
		      DEFAULT_TICKS);
	tick_now(world, node, false);
	return NULL;
}

void world_announce(struct world *world, qr_node node, qr_ns at_ns)
{
	advance_clock(world, node, at_ns);
	tick_now(world, node, true);
}

void world_campaign(struct world *world, qr_node node)
{
	if (world_group_of(world, node)->role == QR_ROLE_LEADER)
		return;
	advance_clock(world, node, world_group_of(world, node)->election_at_ns);
	tick_now(world, node, false);
}

void world_tick(struct world *world, qr_node node)
{
	bool leads = world_group_of(world, node)->role == QR_ROLE_LEADER;
	qr_ns step_ns = leads && !world->options.checkquorum ? HEARTBEAT_NS : TICK_NS;

	world->nodes[node].clock_ns += step_ns;
	if (leads)
		advance_clock(world, node, world_group_of(world, node)->heartbeat_at_ns);
	tick_now(world, node, false);
}

/* From a follower to whom it follows. */
static void forward(struct world *world, qr_node node, struct world_packet packet)
{
	packet.packet.message =
		(struct qr_message){.from = node, .to = world_group_of(world, node)->leader};
	world_packets_add(&world->nodes[node].outbox, packet);
}

void world_transfer(struct world *world, qr_node node, qr_node to)
{
	const struct raft_group *group = world_group_of(world, node);

	if (!world_begin(world, node))
		return;
	if (group->role == QR_ROLE_FOLLOWER && group->leader != 0) {
		forward(world, node, (struct world_packet){.transfer = to});
		return;
	}
	cluster_transfer(world->cluster, node, to);
	world_end(world, node);
}

bool world_propose_value(struct world *world, qr_node node, uint64_t value)
{
	const struct raft_group *group = world_group_of(world, node);
	bool taken = true;

	if (!world_begin(world, node))
		return false;
	if (group->role == QR_ROLE_FOLLOWER && group->leader != 0) {
		forward(world, node, (struct world_packet){.proposal = value});
		return true;
	}
	if (world->contents[value].kind != WORLD_DATA) {
		taken = world_change(world, node, value);
	} else if (raft_can_propose(group)) {
		(void)cluster_propose(world->cluster, node, value);
	} else {
		return false;
	}
	world_end(world, node);
	return taken;
}

bool world_propose(struct world *world, qr_node node, const char *text)
{
	return world_propose_value(world, node, world_content(world, text, WORLD_DATA));
}

bool world_propose_change(struct world *world, qr_node node, const char *operations,
			  bool first_version, enum world_transition transition)
{
	char text[256];

	(void)snprintf(text, sizeof(text), "%s%s%s",
		       first_version ? "EntryConfChange" : "EntryConfChangeV2",
		       operations[0] == '\0' ? "" : " ", operations);
	return world_propose_value(
		world, node,
		world_content(world, text,
			      world_change_kind(operations, first_version, transition)));
}

/* in etcd's terms */

/* All nodes start in term 1, since their first entries have it; etcd's start in term 0. */
qr_term world_term(qr_term own)
{
	QR_ASSERT(own > 0);
	return own - 1;
}

qr_index world_stored_last(const struct world *world, qr_node node)
{
	return world_index(world, node, cluster_stored_last(world->cluster, node), true);
}
