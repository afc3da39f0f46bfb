/*
 * The picture of a cluster: gathered in two rounds, who is there (DESCRIBE, only without a
 * configuration), and how they are (STATUS, to each core at its own port).
 */
#include "control/shared/cluster/cluster.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/suggest.h"
#include "control/shared/cluster/query.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "consensus/wire/rows.h"
#include "dataplane/client/internal/credentials.h"

#include <stdlib.h>
#include <string.h>

struct ctl_cluster *ctl_cluster_create(void)
{
	return ctl_heap_take(1, sizeof(struct ctl_cluster));
}

void ctl_cluster_destroy(struct ctl_cluster *cluster)
{
	if (cluster == NULL)
		return;
	free(cluster->endpoints);
	free(cluster->partitions);
	free(cluster->replicas);
	free(cluster->syncs);
	free(cluster);
}

/** The first partition that is not below `group`. */
static uint32_t place_of(const struct ctl_cluster *cluster, qr_group group)
{
	return QR_SEARCH(cluster->partitions, cluster->partition_count, group, group);
}

const struct wire_partition *ctl_cluster_partition(const struct ctl_cluster *cluster,
						   qr_group group)
{
	uint32_t at = place_of(cluster, group);

	return at < cluster->partition_count && cluster->partitions[at].group == group
		       ? &cluster->partitions[at]
		       : NULL;
}

void ctl_cluster_add(struct ctl_cluster *cluster, const struct wire_partition *partition)
{
	uint32_t at = place_of(cluster, partition->group);

	if (ctl_cluster_partition(cluster, partition->group) == NULL) {
		cluster->partitions =
			ctl_heap_resize(cluster->partitions, cluster->partition_count + 1,
					sizeof(*cluster->partitions));
		memmove(&cluster->partitions[at + 1], &cluster->partitions[at],
			(cluster->partition_count - at) * sizeof(*cluster->partitions));
		cluster->partition_count++;
	}
	cluster->partitions[at] = *partition;
}

void ctl_cluster_add_node(struct ctl_cluster *cluster, const struct wire_endpoint *endpoint)
{
	struct ctl_member *member =
		(struct ctl_member *)ctl_cluster_member(cluster, endpoint->node);

	if (member == NULL && cluster->member_count == CTL_TARGET_NODES_MAX)
		return;
	if (member == NULL) { /* in order, whoever tells of it first */
		member = &cluster->members[cluster->member_count++];
		for (; member > cluster->members && member[-1].endpoint.node > endpoint->node;
		     member--)
			*member = member[-1];
		*member = (struct ctl_member){0};
	}
	member->endpoint = *endpoint;
	if (member->endpoint.cores > CTL_CLUSTER_CORES_MAX)
		member->endpoint.cores = CTL_CLUSTER_CORES_MAX;
}

static void keep_members(struct ctl_cluster *cluster, qr_nodes nodes)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (qr_nodes_has(nodes, cluster->members[i].endpoint.node))
			cluster->members[kept++] = cluster->members[i];
	}
	cluster->member_count = kept;
}

void ctl_cluster_drop_node(struct ctl_cluster *cluster, qr_node node)
{
	keep_members(cluster, ~qr_nodes_of(node));
}

static void take_log(struct ctl_cluster *cluster, const struct dp_log_config *log)
{
	for (uint32_t partition = 0; partition < log->partitions; partition++) {
		struct wire_partition added = {
			.group = log->first_group + partition,
			.partition = partition,
			.replicas = log->replicas | log->standby,
			.durability = (uint8_t)log->settings.durability,
		};

		memcpy(added.name, log->name, sizeof(added.name));
		ctl_cluster_add(cluster, &added);
	}
}

void ctl_cluster_configure(struct ctl_cluster *cluster, const struct ctl_target *target)
{
	const struct dp_config *config = target->config;

	memcpy(cluster->name, target->cluster, sizeof(cluster->name));

	cluster->cores = config->cores;
	for (uint32_t i = 0; i < target->node_count; i++)
		ctl_cluster_add_node(cluster, &target->nodes[i]);
	take_log(cluster, &config->control);
	for (uint32_t i = 0; i < config->log_count; i++)
		take_log(cluster, &config->logs[i]);
	if (config->link == DP_LINK_MEMIF)
		memcpy(cluster->run_dir, config->run_dir, sizeof(cluster->run_dir));
}

/* ---- what nodes say of the cluster ---- */

#define PARTITIONS_OF_ALL 256 /* so many are asked of all nodes at once */
#define GRACE 200000000ull    /* after the first whole description, for nodes with a newer one */

/** What one of them says, page by page. */
struct account {
	struct inquiry *inquiry;
	uint64_t version;
	uint64_t digest;
	bool is_locked_out; /* of its peers' history, so any other account is better */
	uint32_t node_count;
	struct wire_endpoint nodes[WIRE_DESCRIPTION_NODES];
	uint32_t partition_count;
	struct wire_partition *partitions;
};

struct inquiry {
	struct ctl_cluster *cluster;
	size_t ask_count;
	struct dp_ask asks[CTL_TARGET_NODES_MAX];
	struct account accounts[CTL_TARGET_NODES_MAX];
	bool replaces;	 /* the newest account that is whole takes the place of what was known */
	bool is_begun;	 /* a node has given its first page */
	uint64_t newest; /* the highest version on a first page */
	bool is_told;
	bool is_locked_out; /* the account in force */
};

/** One that was made while running: what else is not known here is so by another configuration. */
static bool is_unknown(const struct ctl_cluster *cluster, qr_group group)
{
	return group >= CTL_CLUSTER_MADE_FIRST && ctl_cluster_partition(cluster, group) == NULL;
}

/** Who hosts a group that nobody has described. */
static qr_nodes hosts_of_unknown(const struct ctl_cluster *cluster)
{
	qr_nodes hosts = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		if (is_unknown(cluster, cluster->replicas[i].group.group))
			hosts |= qr_nodes_of(cluster->replicas[i].node);
	}
	return hosts;
}

/*
 * One node that knows all is enough. A node that was started a moment ago may not know all logs:
 * while a replica was seen that nobody described, the others are heard. A node that is cut off may
 * have an old description, so nodes that have not answered yet get a moment to show a newer one.
 */
static void close_needless_asks(struct inquiry *inquiry)
{
	const struct ctl_cluster *cluster = inquiry->cluster;

	if (!inquiry->is_told || inquiry->is_locked_out || hosts_of_unknown(cluster) != 0)
		return;
	for (size_t i = 0; i < inquiry->ask_count; i++) {
		const struct account *account = &inquiry->accounts[i];
		struct dp_ask *ask = &inquiry->asks[i];

		if (inquiry->replaces && account->version > cluster->version) {
			ask->until = 0;
		} else if (!inquiry->replaces || account->digest != 0 ||
			   (cluster->version == 0 && ctl_cluster_partition(cluster, 0) == NULL)) {
			ask->done = true;
		} else if (ask->until == 0) {
			ask->until = ctl_clock_now() + GRACE;
		}
	}
}

/** A node has told all that it knows. */
static void take_account(struct inquiry *inquiry, const struct account *account)
{
	struct ctl_cluster *cluster = inquiry->cluster;
	bool replaces =
		inquiry->replaces && (!inquiry->is_told || account->version > cluster->version ||
				      (inquiry->is_locked_out && !account->is_locked_out));

	if (replaces) {
		inquiry->is_locked_out = account->is_locked_out;
		cluster->version = account->version;
		cluster->partition_count = 0;
		keep_members(cluster, ctl_cluster_answering(cluster)); /* described or not */
	}
	for (uint32_t i = 0; replaces && i < account->node_count; i++) {
		struct wire_endpoint node = account->nodes[i];
		struct wire_address at = wire_endpoint_address(&node, cluster->is_outside);

		node.ip = at.ip;
		node.port = at.port;
		ctl_cluster_add_node(cluster, &node);
	}
	for (uint32_t i = 0; account->version >= cluster->version && i < account->partition_count;
	     i++) {
		if (replaces || is_unknown(cluster, account->partitions[i].group))
			ctl_cluster_add(cluster, &account->partitions[i]);
	}
	inquiry->is_told = true;
}

static bool is_own_address(const struct dp_ask *ask, const struct wire_description *description)
{
	for (uint32_t i = 0; i < description->node_count; i++) {
		if (wire_endpoint_is_at(&description->nodes[i], ask->ip, ask->port))
			return true;
	}
	return false;
}

static void add_to_account(struct account *account, const struct wire_partition *partition)
{
	if ((account->partition_count & (account->partition_count - 1)) == 0) {
		account->partitions =
			ctl_heap_resize(account->partitions, (size_t)2 * account->partition_count,
					sizeof(*partition));
	}
	account->partitions[account->partition_count++] = *partition;
}

static void take_page(struct dp_ask *ask, const struct wire_description *description)
{
	struct account *account = ask->context;
	struct ctl_cluster *cluster = account->inquiry->cluster;
	struct wire_rows rows = wire_rows_over(description->rows);
	uint32_t before = account->partition_count;
	struct wire_partition row;

	if (ask->first != 0 && description->digest != account->digest) {
		ask->first = account->partition_count = 0; /* the node's logs have changed */
		return;
	}
	if (ask->first == 0)
		account->is_locked_out = wire_is_locked_out(description);
	account->version = account->is_locked_out ? 0 : description->version;
	account->digest = description->digest;
	/* Of many pages one node's are enough: the others go on when they are asked again. */
	if (ask->first == 0 && ask->tries == 1 && description->total > PARTITIONS_OF_ALL &&
	    account->inquiry->is_begun && description->version <= account->inquiry->newest)
		return;
	if (description->version > account->inquiry->newest)
		account->inquiry->newest = description->version;
	account->inquiry->is_begun = true;
	account->node_count = description->node_count;
	memcpy(account->nodes, description->nodes, sizeof(account->nodes));
	for (uint32_t i = 0; i < description->partition_count; i++)
		add_to_account(account, &description->partitions[i]);
	while (wire_next_partition_row(&rows, &row))
		add_to_account(account, &row);
	/* A page of rows is empty only from an unsupported release, which STATUS then exposes. */
	if (account->partition_count < description->total &&
	    (ask->first == 0 || account->partition_count != before)) {
		ask->first = WIRE_ROWS + account->partition_count;
		return;
	}
	ask->done = true;
	if (!account->inquiry->is_told && !cluster->is_described)
		cluster->is_outside = !is_own_address(ask, description);
	take_account(account->inquiry, account);
}

static void take_description(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct account *account = ask->context;

	take_page(ask, &answer->description);
	close_needless_asks(account->inquiry);
}

static void add_ask(struct inquiry *inquiry, const struct wire_endpoint *endpoint)
{
	struct account *account = &inquiry->accounts[inquiry->ask_count];

	account->inquiry = inquiry;
	inquiry->asks[inquiry->ask_count++] = (struct dp_ask){.ip = endpoint->ip,
							      .port = endpoint->port,
							      .node = endpoint->node,
							      .type = WIRE_DESCRIBE,
							      .context = account};
}

/** That nobody answers is no error. */
static enum ctl_exit inquire(struct inquiry *inquiry, qr_ns timeout)
{
	enum qr_error error = QR_OK;

	if (inquiry->ask_count != 0) {
		error = ctl_query(inquiry->cluster->name, inquiry->asks, inquiry->ask_count,
				  timeout, take_description);
	}
	for (size_t i = 0; i < inquiry->ask_count; i++) {
		free(inquiry->accounts[i].partitions);
		inquiry->accounts[i] = (struct account){0};
	}
	return error == QR_OK ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

/** The cluster may have moved behind its host names. */
static void ask_names(struct inquiry *inquiry, qr_ns timeout)
{
	struct ctl_target target = {.endpoints = inquiry->cluster->endpoints};
	struct dp_reason unused;

	ctl_target_resolve(&target, timeout, &unused);
	for (uint32_t i = 0; i < target.node_count; i++)
		add_ask(inquiry, &target.nodes[i]);
}

/** With the newest word of nodes that were heard of, or of those whose logs nobody knows. */
static enum ctl_exit describe_again(struct ctl_cluster *cluster, qr_ns timeout)
{
	struct inquiry *inquiry = ctl_heap_take(1, sizeof(*inquiry));
	bool replaces = cluster->is_described && !cluster->is_just_described;
	qr_nodes nodes = replaces ? ~(qr_nodes)1 : hosts_of_unknown(cluster);
	enum ctl_exit result;

	inquiry->cluster = cluster;
	inquiry->replaces = replaces;
	cluster->is_just_described = false;
	if (replaces && cluster->endpoints != NULL && ctl_cluster_is_silent(cluster)) {
		ask_names(inquiry, timeout);
		nodes = 0;
	}
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (qr_nodes_has(nodes, cluster->members[i].endpoint.node))
			add_ask(inquiry, &cluster->members[i].endpoint);
	}
	result = inquire(inquiry, timeout);
	free(inquiry);
	return result;
}

/** The endpoints may be a few old nodes: ask the members that they have described, too. */
static enum ctl_exit ask_other_members(struct inquiry *inquiry, const struct ctl_target *target,
				       qr_ns timeout)
{
	const struct ctl_cluster *cluster = inquiry->cluster;

	inquiry->ask_count = 0;
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct wire_endpoint *member = &cluster->members[i].endpoint;
		bool was_asked = false;

		for (uint32_t t = 0; t < target->node_count; t++) {
			was_asked |= target->nodes[t].port == member->port &&
				     qr_ip_is_same(target->nodes[t].ip, member->ip);
		}
		if (!was_asked)
			add_ask(inquiry, member);
	}
	close_needless_asks(inquiry);
	return inquire(inquiry, timeout);
}

/** Whether somebody has said why nobody serves us. */
static bool is_complained(const struct inquiry *inquiry)
{
	for (size_t i = 0; i < inquiry->ask_count; i++) {
		if (inquiry->asks[i].strange == QR_OK)
			return false;
	}
	return true;
}

enum ctl_exit ctl_cluster_discover(struct ctl_cluster *cluster, const struct ctl_target *target,
				   qr_ns timeout)
{
	struct inquiry *inquiry = ctl_heap_take(1, sizeof(*inquiry));
	enum ctl_exit result;

	QR_ASSERT(!target->discovered || target->config != NULL);
	memcpy(cluster->name, target->cluster, sizeof(cluster->name));
	if (target->discovered)
		ctl_cluster_configure(cluster, target);
	if (target->has_names && cluster->endpoints == NULL)
		cluster->endpoints = ctl_heap_print("%s", target->endpoints);
	inquiry->cluster = cluster;
	inquiry->replaces = true;
	for (uint32_t i = 0; i < target->node_count; i++)
		add_ask(inquiry, &target->nodes[i]);
	result = inquire(inquiry, target->discovered ? timeout / 2 : timeout);
	if (result == CTL_EXIT_OK && inquiry->is_told)
		result = ask_other_members(inquiry, target, timeout / 2);
	cluster->is_described = cluster->is_just_described = inquiry->is_told;
	if (result == CTL_EXIT_OK && !inquiry->is_told && !target->discovered) {
		result = CTL_EXIT_UNHEALTHY;
		if (!is_complained(inquiry)) {
			ctl_complain(
				"no node of cluster '%s' answers at these endpoints: check "
				"that quorated runs there, that no firewall blocks UDP, and the "
				"cluster's name",
				cluster->name);
		}
	}
	free(inquiry);
	return result;
}

/** A core is asked for its counters, and then for the rows of its replicas. */
struct asking {
	struct ctl_cluster *cluster;
	struct ctl_member *member;
	struct ctl_core *core;
	qr_group next_group; /* the rows so far were of lower groups */
};

/* Room for all that the partitions let expect, at once: there may be megabytes to move. */
static struct ctl_replica *add_replica(struct ctl_cluster *cluster)
{
	if (cluster->replica_count >= cluster->replica_room) {
		cluster->replica_room = 2 * cluster->replica_count + 1;
		for (uint32_t i = 0; i < cluster->partition_count; i++)
			cluster->replica_room += qr_nodes_count(cluster->partitions[i].replicas);
		cluster->replicas = ctl_heap_resize(cluster->replicas, cluster->replica_room,
						    sizeof(*cluster->replicas));
	}
	return &cluster->replicas[cluster->replica_count++];
}

static void take_rows(struct dp_ask *ask, const struct wire_status_reply *status)
{
	struct wire_rows rows = wire_rows_over(status->rows);
	struct asking *asking = ask->context;
	uint32_t first = ask->first;
	struct wire_replica_row row;

	for (; wire_next_replica_row(&rows, &row); ask->first++) {
		if (row.status.group < asking->next_group)
			continue; /* a new group has shifted the pages */
		asking->next_group = row.status.group + 1;
		*add_replica(asking->cluster) = (struct ctl_replica){
			.node = ask->node,
			.group = row.status,
			.knows_members = row.knows_members,
			.has_consumers = row.has_consumers,
			.tells_settings = asking->member->level.newest >= WIRE_LEVEL_0_6_0,
			.settings_sum = row.settings_sum,
			.revision = row.revision,
			.members_index = row.members_index,
			.machine =
				asking->member->level.newest >= WIRE_LEVEL_0_6_0 ? row.machine : 0,
			.health = row.health,
		};
	}
	asking->core->network = status->health.network;
	asking->core->row_count = ask->first - WIRE_REPLICA_ROWS;
	asking->core->status.total = status->total;
	ask->done = asking->core->row_count >= status->total || ask->first == first;
}

static void take_status(struct dp_ask *ask, const struct dp_answer *answer)
{
	const struct wire_status_reply *status = &answer->status;
	struct asking *asking = ask->context;
	struct ctl_member *member = asking->member;

	member->foreign |= status->foreign;
	if (ask->first == 0) {
		asking->core->answered = true;
		asking->core->status = *status;
		ask->first = WIRE_REPLICA_ROWS;
		return;
	}
	member->is_unsupported = answer->level.newest == WIRE_LEVEL_UNKNOWN;
	ask->done = status->form != WIRE_FORM_ROWS;
	if (ask->done)
		return;
	member->has_health = true;
	member->health = status->health;
	member->level = answer->level;
	member->delays.is_slow |= answer->delays.is_slow;
	member->delays.is_full |= answer->delays.is_full;
	member->delays.lacks_logs |= answer->delays.lacks_logs;
	member->delays.disk = answer->delays.disk;
	member->delays.read_back = answer->delays.read_back;
	member->delays.sections_sum = answer->delays.sections_sum;
	member->delays.layout = qr_later(member->delays.layout, answer->delays.layout);
	if (asking->core == &member->cores[0])
		member->delays.link = answer->delays.link;
	if (member->delays.election_ms < answer->delays.election_ms)
		member->delays.election_ms = answer->delays.election_ms;
	take_rows(ask, status);
}

static int by_group_and_node(const void *left, const void *right)
{
	const struct ctl_replica *a = left;
	const struct ctl_replica *b = right;

	if (a->group.group != b->group.group)
		return a->group.group < b->group.group ? -1 : 1;
	return (a->node > b->node) - (a->node < b->node);
}

static void forget(struct ctl_cluster *cluster)
{
	cluster->replica_count = 0;
	for (uint32_t i = 0; i < cluster->member_count; i++)
		cluster->members[i] = (struct ctl_member){.endpoint = cluster->members[i].endpoint};
}

void ctl_cluster_continue(struct ctl_cluster *cluster, const struct ctl_cluster *earlier)
{
	QR_ASSERT(cluster->syncs == NULL && earlier->syncs != NULL);
	cluster->sync_count = earlier->sync_count;
	cluster->syncs = ctl_heap_take(earlier->sync_count + 1, sizeof(*cluster->syncs));
	memcpy(cluster->syncs, earlier->syncs, earlier->sync_count * sizeof(*cluster->syncs));
}

static void measure_lag(struct ctl_cluster *cluster, bool doubts_all)
{
	struct ctl_group_sync *syncs =
		ctl_heap_take(ctl_cluster_count_groups(cluster) + 1, sizeof(*syncs));
	qr_ns now_ns = ctl_clock_now();
	uint32_t count = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		qr_group group = cluster->replicas[i].group.group;
		uint32_t at = QR_SEARCH(cluster->syncs, cluster->sync_count, group, group);
		const struct ctl_replica *leader;
		struct ctl_sync *sync;

		if (!ctl_cluster_begins_group(cluster, i))
			continue;
		syncs[count].group = group;
		sync = &syncs[count++].sync;
		if (doubts_all) {
			sync->behind = ~(qr_nodes)0;
		} else if (at < cluster->sync_count && cluster->syncs[at].group == group) {
			*sync = cluster->syncs[at].sync;
		}
		leader = ctl_cluster_leader(cluster, group);
		if (leader == NULL)
			continue;
		ctl_sync_take(sync, &leader->group, &leader->health, now_ns);
		cluster->replicas[leader - cluster->replicas].behind = sync->behind;
	}
	free(cluster->syncs);
	cluster->syncs = syncs;
	cluster->sync_count = count;
}

void ctl_cluster_doubt_followers(struct ctl_cluster *cluster)
{
	measure_lag(cluster, true);
}

enum ctl_exit ctl_cluster_ask(struct ctl_cluster *cluster, qr_ns timeout)
{
	struct dp_ask asks[CTL_TARGET_NODES_MAX * CTL_CLUSTER_CORES_MAX];
	struct asking askings[CTL_TARGET_NODES_MAX * CTL_CLUSTER_CORES_MAX];
	size_t ask_count = 0;
	enum qr_error error;

	forget(cluster);
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		struct ctl_member *member = &cluster->members[i];
		const struct wire_endpoint *endpoint = &member->endpoint;

		for (uint8_t core = 0; core < endpoint->cores; core++) {
			askings[ask_count] =
				(struct asking){cluster, member, &member->cores[core], 0};
			asks[ask_count] = (struct dp_ask){
				.ip = endpoint->ip,
				.port = (uint16_t)(endpoint->port + core),
				.node = endpoint->node,
				.type = WIRE_STATUS,
				.context = &askings[ask_count],
			};
			ask_count++;
		}
	}
	error = ctl_query(cluster->name, asks, ask_count, timeout, take_status);
	for (size_t i = 0; i < ask_count; i++) {
		askings[i].core->refused = asks[i].refused;
		askings[i].core->strange = asks[i].strange;
	}
	if (cluster->replica_count != 0) {
		qsort(cluster->replicas, cluster->replica_count, sizeof(*cluster->replicas),
		      by_group_and_node);
	}
	measure_lag(cluster, false);
	if (error != QR_OK)
		return CTL_EXIT_FAILED;
	return describe_again(cluster, timeout);
}

const struct ctl_member *ctl_cluster_member(const struct ctl_cluster *cluster, qr_node node)
{
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (cluster->members[i].endpoint.node == node)
			return &cluster->members[i];
	}
	return NULL;
}

uint32_t ctl_cluster_present(const struct ctl_member *member)
{
	uint32_t present = 0;

	for (uint8_t core = 0; core < member->endpoint.cores; core++)
		present += member->cores[core].answered;
	return present;
}

enum wire_network ctl_cluster_network(const struct ctl_member *member)
{
	enum wire_network state = WIRE_NETWORK_UP;

	for (uint8_t core = 0; core < member->endpoint.cores; core++) {
		if (member->cores[core].network > state)
			state = member->cores[core].network;
	}
	return member->has_health ? state : WIRE_NETWORK_STATES;
}

bool ctl_cluster_is_cut_off(const struct ctl_member *member)
{
	enum wire_network state = ctl_cluster_network(member);

	return state >= WIRE_NETWORK_CUT_OFF && state != WIRE_NETWORK_STATES;
}

bool ctl_cluster_uses(const struct ctl_cluster *cluster, qr_node node)
{
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		const struct qr_configuration *members =
			ctl_cluster_members(cluster, partition->group);

		if (qr_nodes_has(members != NULL ? qr_configuration_members(members)
						 : partition->replicas,
				 node))
			return true;
	}
	return false;
}

bool ctl_cluster_begins_group(const struct ctl_cluster *cluster, uint32_t replica)
{
	return replica == 0 ||
	       cluster->replicas[replica - 1].group.group != cluster->replicas[replica].group.group;
}

uint32_t ctl_cluster_count_groups(const struct ctl_cluster *cluster)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++)
		count += ctl_cluster_begins_group(cluster, i);
	return count;
}

qr_nodes ctl_cluster_nodes(const struct ctl_cluster *cluster)
{
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++)
		nodes |= qr_nodes_of(cluster->members[i].endpoint.node);
	return nodes;
}

qr_nodes ctl_cluster_other_sections(const struct ctl_cluster *cluster, qr_nodes *ret_same)
{
	qr_nodes others = 0;
	uint32_t first = 0;

	*ret_same = 0;
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		uint32_t sum = cluster->members[i].delays.sections_sum;

		first = first != 0 ? first : sum;
		if (sum != 0) {
			*(sum == first ? ret_same : &others) |=
				qr_nodes_of(cluster->members[i].endpoint.node);
		}
	}
	return others;
}

qr_nodes ctl_cluster_answering(const struct ctl_cluster *cluster)
{
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (ctl_cluster_present(&cluster->members[i]) != 0)
			nodes |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	return nodes;
}

bool ctl_cluster_is_silent(const struct ctl_cluster *cluster)
{
	return ctl_cluster_answering(cluster) == 0;
}

/* Logs are created through the control log, so nodes without its quorum may have missed one. */
bool ctl_cluster_lists_all_logs(const struct ctl_cluster *cluster)
{
	const struct qr_configuration *control = ctl_cluster_members(cluster, 0);
	qr_nodes present = ctl_cluster_answering(cluster);

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (cluster->members[i].delays.lacks_logs)
			present &= ~qr_nodes_of(cluster->members[i].endpoint.node);
	}
	if (present == 0 || !cluster->is_described)
		return false;
	if (control == NULL)
		return ctl_cluster_partition(cluster, 0) == NULL;
	return qr_configuration_has_quorum(control, present);
}

void ctl_cluster_complain_of_doubt(const struct ctl_cluster *cluster, const char *kind,
				   const char *name)
{
	ctl_complain(
		ctl_cluster_is_silent(cluster)
			? "no node of cluster '%s' answers, and only they know whether there is "
			  "a %s '%s': 'quorate status' says what to start"
			: "too few nodes of cluster '%s' answer to tell whether there is a %s "
			  "'%s': 'quorate status' says what to start",
		cluster->name, kind, name);
}

bool ctl_cluster_has_log(const struct ctl_cluster *cluster, const char *name)
{
	const char **names = ctl_heap_take(cluster->partition_count, sizeof(*names));
	const char *near;
	bool found = false;

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		names[i] = cluster->partitions[i].name;
		found |= strcmp(names[i], name) == 0;
	}
	near = ctl_suggest(name, names, cluster->partition_count);
	if (!found && !ctl_cluster_lists_all_logs(cluster)) {
		ctl_cluster_complain_of_doubt(cluster, "log", name);
	} else if (!found && near != NULL) {
		ctl_complain("no log '%s' in cluster '%s': did you mean '%s'?", name, cluster->name,
			     near);
	} else if (!found) {
		ctl_complain("no log '%s' in cluster '%s': 'quorate log list' lists them", name,
			     cluster->name);
	}
	free(names);
	return found;
}

static uint32_t first_replica(const struct ctl_cluster *cluster, qr_group group)
{
	return QR_SEARCH(cluster->replicas, cluster->replica_count, group.group, group);
}

const struct ctl_replica *ctl_cluster_next(const struct ctl_cluster *cluster, qr_group group,
					   const struct ctl_replica *after)
{
	uint32_t at = after != NULL ? (uint32_t)(after - cluster->replicas) + 1
				    : first_replica(cluster, group);

	return at < cluster->replica_count && cluster->replicas[at].group.group == group
		       ? &cluster->replicas[at]
		       : NULL;
}

const struct ctl_replica *ctl_cluster_replica(const struct ctl_cluster *cluster, qr_group group,
					      qr_node node)
{
	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->node == node)
			return replica;
	}
	return NULL;
}

bool ctl_cluster_can_store(const struct ctl_cluster *cluster, const struct ctl_replica *replica)
{
	const struct ctl_member *member = ctl_cluster_member(cluster, replica->node);

	return replica->group.condition == QR_OK &&
	       (member == NULL || member->delays.disk == WIRE_DISK_WORKS);
}

const struct wire_status_peer *ctl_cluster_peer(const struct ctl_replica *replica, qr_node node)
{
	for (uint32_t i = 0; replica != NULL && i < replica->group.peer_count; i++) {
		if (replica->group.peers[i].node == node)
			return &replica->group.peers[i];
	}
	return NULL;
}

bool ctl_cluster_misses(const struct ctl_replica *replica, qr_node node)
{
	const struct wire_status_peer *peer = ctl_cluster_peer(replica, node);

	return peer != NULL && !peer->connected;
}

const struct ctl_replica *ctl_cluster_claimant(const struct ctl_cluster *cluster, qr_group group)
{
	const struct ctl_replica *leader = NULL;

	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->group.role == CTL_ROLE_LEADER &&
		    (leader == NULL || replica->group.term > leader->group.term))
			leader = replica;
	}
	return leader;
}

bool ctl_cluster_follows(const struct ctl_replica *replica, const struct ctl_replica *leader)
{
	return replica->group.leader == leader->node && replica->group.term == leader->group.term;
}

const struct ctl_replica *ctl_cluster_leader(const struct ctl_cluster *cluster, qr_group group)
{
	const struct ctl_replica *leader = ctl_cluster_claimant(cluster, group);
	qr_nodes followers = 0;

	if (leader == NULL)
		return NULL;
	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (ctl_cluster_follows(replica, leader))
			followers |= qr_nodes_of(replica->node);
	}
	/* a leader that was cut off may still believe in itself: a quorum decides */
	followers |= qr_nodes_of(leader->node);
	return qr_configuration_can_commit(&leader->group.configuration, followers) ? leader : NULL;
}

static const char *role_name(uint8_t role)
{
	static const char *const roles[] = {"follower", "pre-candidate", "candidate", "leader",
					    "non-voter"};

	_Static_assert(sizeof(roles) / sizeof(roles[0]) == WIRE_ROLE_NON_VOTER + 1,
		       "one word a role");
	return role <= WIRE_ROLE_NON_VOTER ? roles[role] : "unknown";
}

const struct qr_configuration *ctl_cluster_members(const struct ctl_cluster *cluster,
						   qr_group group)
{
	const struct ctl_replica *best = ctl_cluster_leader(cluster, group);

	if (best != NULL)
		return &best->group.configuration;
	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->group.configuration.voters == 0)
			continue;
		if (best == NULL || replica->group.term > best->group.term ||
		    (replica->group.term == best->group.term &&
		     replica->group.last > best->group.last))
			best = replica;
	}
	return best == NULL ? NULL : &best->group.configuration;
}

const struct wire_health_peer *ctl_cluster_follower(const struct ctl_replica *leader, qr_node node)
{
	for (uint32_t i = 0; leader != NULL && i < leader->health.peer_count; i++) {
		if (leader->health.peers[i].node == node)
			return &leader->health.peers[i];
	}
	return NULL;
}

uint64_t ctl_cluster_lag(const struct ctl_replica *leader, qr_node node)
{
	const struct wire_health_peer *follower = ctl_cluster_follower(leader, node);
	const struct wire_status_peer *peer = ctl_cluster_peer(leader, node);

	if (leader->node == node)
		return 0;
	if (follower != NULL)
		return follower->lag_bytes;
	return peer != NULL ? peer->lag_bytes : WIRE_LAG_UNKNOWN;
}

const char *ctl_cluster_role(const struct ctl_cluster *cluster, const struct ctl_replica *replica)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, replica->group.group);
	bool leads = replica->group.role == CTL_ROLE_LEADER;

	if (leads || replica->group.role == WIRE_ROLE_NON_VOTER)
		return role_name(replica->group.role);
	if (members == NULL || replica->group.condition != QR_OK) {
		return qr_nodes_has(replica->group.configuration.learners, replica->node)
			       ? "standby"
			       : role_name(replica->group.role);
	}
	if (!qr_nodes_has(qr_configuration_members(members), replica->node))
		return "standby"; /* whatever it believes: who was removed is not told */
	return qr_nodes_has(members->learners, replica->node) ? "learner"
							      : role_name(replica->group.role);
}
