/*
 * The store of one node: writes finish in the order in which they were asked for. A write that is
 * under way when its entries are cut off still reaches the disk, and still reports itself under its
 * old generation, as a real device would; the engine then announces the surviving prefix under the
 * new one.
 */
#include "tests/paper/harness/cluster_internal.h"

#include <stdlib.h>
#include <string.h>

uint64_t cluster_chain(uint64_t before, qr_term term, uint64_t value)
{
	uint64_t mixed = before + 0x9e3779b97f4a7c15u * (term + 1) + 0xbf58476d1ce4e5b9u * value;

	mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
	mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
	return mixed ^ (mixed >> 31);
}

void cluster_store_truncate(struct cluster_node *node, qr_index to)
{
	for (uint32_t i = 0; i < node->write_count; i++) {
		struct cluster_write *write = &node->writes[i];

		if (!write->is_state && write->valid_last > to)
			write->valid_last = to;
	}
	if (node->durable > to)
		node->durable = to;
}

static struct cluster_write *new_write(struct cluster_node *node)
{
	assert_true(node->write_count < CLUSTER_WRITES_MAX);
	return &node->writes[node->write_count++];
}

void cluster_store_write_state(struct cluster_node *node, const struct qr_hard_state *state)
{
	*new_write(node) = (struct cluster_write){.is_state = true, .state = *state};
}

void cluster_store_write_entries(struct cluster_node *node, qr_index first, qr_index last,
				 uint64_t generation)
{
	size_t size = (last - first + 1) * sizeof(struct cluster_entry);
	struct cluster_write *write = new_write(node);

	*write = (struct cluster_write){
		.first = first,
		.last = last,
		.valid_last = last,
		.generation = generation,
		.last_term = node->log[last].entry.term,
		.entries = malloc(size),
	};
	assert_non_null(write->entries);
	memcpy(write->entries, &node->log[first], size);
}

static void reach_disk(struct cluster_node *node, const struct cluster_write *write)
{
	if (write->is_state) {
		node->disk_state = write->state;
		node->emptied = node->emptied && write->state.term == 0 && !write->state.amnesia;
		return;
	}
	for (qr_index index = write->first; index <= write->last; index++)
		node->disk[index] = write->entries[index - write->first];
	if (write->valid_last >= write->first && write->valid_last > node->durable)
		node->durable = write->valid_last;
}

static void forget_write(struct cluster_node *node)
{
	free(node->writes[0].entries);
	node->write_count--;
	memmove(&node->writes[0], &node->writes[1], node->write_count * sizeof(node->writes[0]));
}

static void tell_durable(struct cluster *cluster, qr_node node, struct qr_position position)
{
	cluster_step(cluster, node,
		     (struct qr_event){
			     .kind = QR_EVENT_ENTRIES_DURABLE,
			     .position = position,
		     },
		     NULL);
}

static void finish_oldest(struct cluster *cluster, qr_node node)
{
	struct cluster_node *self = &cluster->nodes[node];
	struct cluster_write write = self->writes[0];

	reach_disk(self, &write);
	forget_write(self);
	if (write.is_state) {
		cluster_step(cluster, node,
			     (struct qr_event){
				     .kind = QR_EVENT_STATE_DURABLE,
				     .state_generation = write.state.generation,
			     },
			     NULL);
		return;
	}
	tell_durable(cluster, node,
		     (struct qr_position){write.last, write.last_term, write.generation});
	if (write.generation != self->raft.generation && self->durable > 0) {
		tell_durable(cluster, node,
			     (struct qr_position){self->durable,
						  self->log[self->durable].entry.term,
						  self->raft.generation});
	}
}

void cluster_flush(struct cluster *cluster, qr_node node, uint32_t count)
{
	struct cluster_node *self = &cluster->nodes[node];

	for (; count > 0 && self->write_count > 0 && self->up; count--)
		finish_oldest(cluster, node);
	cluster_settle(cluster, node);
}

void cluster_flush_all(struct cluster *cluster, qr_node node)
{
	while (cluster->nodes[node].write_count > 0 && cluster->nodes[node].up)
		cluster_flush(cluster, node, 1);
}

bool cluster_store_satisfies(const struct cluster_node *node, const struct qr_message *message)
{
	if (message->requires.state_generation > node->disk_state.generation)
		return false;
	if (message->requires.position.index == 0)
		return true;
	return message->requires.position.generation == node->raft.generation &&
	       message->requires.position.index <= node->durable;
}

bool cluster_store_is_outdated(const struct cluster_node *node, const struct qr_message *message)
{
	return message->requires.position.index != 0 &&
	       message->requires.position.generation < node->raft.generation;
}

void cluster_crash(struct cluster *cluster, qr_node node, uint32_t survive)
{
	struct cluster_node *self = &cluster->nodes[node];

	while (self->write_count > 0) {
		if (survive > 0) {
			survive--;
			reach_disk(self, &self->writes[0]);
		}
		forget_write(self);
	}
	for (uint32_t i = 0; i < self->held_count; i++)
		free(self->held[i].entries);
	self->held_count = 0;
	self->up = false;
}

/* Up to the first entry that does not belong behind the one before it. */
qr_index cluster_stored_last(const struct cluster *cluster, qr_node node)
{
	const struct cluster_entry *disk = cluster->nodes[node].disk;
	qr_index last = 0;

	while (last < CLUSTER_LOG_MAX) {
		const struct cluster_entry *next = &disk[last + 1];

		if (next->entry.index != last + 1 ||
		    next->chain != cluster_chain(disk[last].chain, next->entry.term, next->value))
			break;
		last++;
	}
	return last;
}

/* The log becomes what is on the disk, and nothing else remains there. */
static void recover_log(struct cluster_node *node, qr_index last, struct qr_term_run *runs,
			uint32_t *ret_run_count)
{
	uint32_t run_count = 0;

	for (qr_index index = 1; index <= last; index++) {
		qr_term term = node->disk[index].entry.term;

		if (run_count == 0 || runs[run_count - 1].term != term)
			runs[run_count++] = (struct qr_term_run){index, term};
	}
	memset(&node->disk[last + 1], 0, (CLUSTER_LOG_MAX - last) * sizeof(node->disk[0]));
	memcpy(node->log, node->disk, sizeof(node->log));
	*ret_run_count = run_count;
}

struct qr_membership cluster_membership(const struct cluster_node *node,
					const struct cluster_entry *log, qr_index last)
{
	while (last > 0 && log[last].entry.kind != QR_ENTRY_CONFIGURATION)
		last--;
	return (struct qr_membership){
		.index = last,
		.configuration = last == 0 ? node->first : log[last].configuration,
	};
}

/* The newest and the one before it. */
static void recover_membership(const struct cluster_node *node, struct qr_recovered *recovered)
{
	recovered->membership = cluster_membership(node, node->log, recovered->last);
	recovered->previous = recovered->membership;
	if (recovered->membership.index > 0) {
		recovered->previous =
			cluster_membership(node, node->log, recovered->membership.index - 1);
	}
}

void cluster_restart(struct cluster *cluster, qr_node node)
{
	static struct qr_term_run runs[CLUSTER_LOG_MAX];
	struct cluster_node *self = &cluster->nodes[node];
	struct qr_replica_parameters parameters = cluster->parameters;
	struct qr_recovered recovered = {
		.state = self->disk_state,
	};
	qr_index durable = self->durable;
	uint32_t run_count = 0;

	assert_false(self->up);
	parameters.self = node;
	if (cluster->asks) {
		parameters.witnesses =
			(((qr_nodes)2 << cluster->node_count) - 2) & ~qr_nodes_of(node);
		parameters.vouched = cluster->vouched;
	}
	recovered.last = cluster_stored_last(cluster, node);
	recover_log(self, recovered.last, runs, &run_count);
	recover_membership(self, &recovered);
	if (recovered.last < durable) {
		cluster_trouble(cluster, "node %u lost durable entries: the harness is wrong",
				node);
	}
	if (self->keeps_commit)
		recovered.commit = durable < self->raft.commit ? durable : self->raft.commit;
	self->durable = recovered.last;
	memset(self->heard, 0, sizeof(self->heard));
	raft_init(&self->raft, &parameters, &recovered, runs, run_count, cluster->now_ns);
	raft_invariants_check(&self->raft);
	self->up = true;
}

/* What is left of the disk: the first `last` entries. */
static void lose_disk(struct cluster_node *self, qr_index last)
{
	assert_false(self->up);
	memset(&self->disk[last + 1], 0, (CLUSTER_LOG_MAX - last) * sizeof(self->disk[0]));
	if (self->durable > last)
		self->durable = last;
	if (self->raft.commit > last)
		self->raft.commit = last;
	self->life++;
}

void cluster_empty(struct cluster *cluster, qr_node node)
{
	struct cluster_node *self = &cluster->nodes[node];

	cluster_forget(cluster, node);
	self->disk_state = (struct qr_hard_state){0};
	self->emptied = true;
}

void cluster_roll_back(struct cluster *cluster, qr_node node, qr_index last)
{
	lose_disk(&cluster->nodes[node], last);
}

void cluster_cut_tail(struct cluster *cluster, qr_node node, qr_index last, qr_index bound)
{
	struct cluster_node *self = &cluster->nodes[node];
	struct qr_log_end doubt = {self->disk_state.term, bound};
	struct qr_log_end had = {self->disk_state.term, cluster_stored_last(cluster, node)};

	if (last < had.index && qr_log_end_covers(had, self->rotted))
		self->rotted = had;
	lose_disk(self, last);
	if (qr_log_end_covers(doubt, self->disk_state.doubt))
		self->disk_state.doubt = doubt;
}

void cluster_forget(struct cluster *cluster, qr_node node)
{
	struct cluster_node *self = &cluster->nodes[node];

	lose_disk(self, 0);
	self->disk_state = (struct qr_hard_state){.amnesia = true};
	/* A candidate that has forgotten its candidacy stands for nothing: nobody leads by that
	 * vote. */
	for (qr_term term = 0; term <= self->raft.state.term; term++) {
		if (self->voted[term] == node)
			self->voted[term] = 0;
	}
}

void cluster_preload(struct cluster *cluster, qr_node node, qr_index last)
{
	struct cluster_node *self = &cluster->nodes[node];

	assert_false(self->up);
	assert_true(last <= CLUSTER_LOG_MAX);
	assert_int_equal(self->durable, 0);
	for (qr_index index = 1; index <= last; index++) {
		struct cluster_entry entry = {
			.entry = {.index = index, .term = 1, .kind = QR_ENTRY_DATA},
			.chain = cluster_chain(self->disk[index - 1].chain, 1, 0),
		};

		self->disk[index] = entry;
		if (index > cluster->decided_count) {
			cluster->decided[index] = entry;
			cluster->decided_in[index] = 1;
			cluster->decided_count = index;
		}
	}
	self->disk_state.term = 1;
	self->durable = last;
	self->raft.commit = last;
	self->keeps_commit = true;
}
