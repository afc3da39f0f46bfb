/*
 * Keeps the client's description of the cluster current. Owns that description, and the pages of
 * the next one.
 *
 * A round asks the nodes for their first pages, and then fetches the other pages of the newest
 * description. At most one round runs at a time, and all waiting lookups share it. The client also
 * starts rounds by itself: after a hint that the description is stale, and periodically while
 * anything is open, so that it knows the new nodes before the last old one has gone.
 *
 * The description changes only when a round succeeds, and is never a mix of two rosters.
 *
 * Invariants: ended <= started <= ended + 1; wanted <= started + 1.
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "consensus/wire/rows.h"
#include "dataplane/client/core/client.h"

#include <stdlib.h>

#define PARTITIONS_MAX 65536u
#define GRACE_NS (200 * QR_MS)	     /* from the first answer on, for the other nodes */
#define PAGE_NS (1000 * QR_MS)	     /* then the round starts again, with whichever nodes answer */
#define STALE_PAUSE_NS (100 * QR_MS) /* between the rounds that stale hints cause */
#define MAX_AGE_NS (5000 * QR_MS)
#define WATCHED_AGE_NS (2000 * QR_MS)

/* ---- the client's description ---- */

qr_nodes dp_metadata_locate(void *context, qr_group group)
{
	const struct quorate_client *client = context;
	uint32_t count = (uint32_t)client->partition_count;
	uint32_t at = QR_SEARCH(client->partitions, count, group, group);

	return at < count && client->partitions[at].group == group ? client->partitions[at].replicas
								   : 0;
}

struct wire_policy dp_lookup_policy(const struct quorate_client *client, qr_group group)
{
	uint32_t count = client->metadata.policies != NULL ? (uint32_t)client->partition_count : 0;
	uint32_t at = QR_SEARCH(client->partitions, count, group, group);

	return at < count && client->partitions[at].group == group ? client->metadata.policies[at]
								   : (struct wire_policy){0};
}

/** Returns the slot of `by_name` that has the partition, or the empty one that would. */
static uint32_t *find_slot(const struct quorate_client *client, const char *log, uint32_t partition)
{
	for (size_t hash = qr_crc32c(partition * 0x9e3779b1u, log, strlen(log));; hash++) {
		uint32_t *slot = &client->metadata.by_name[hash % (2 * client->partition_count)];

		if (*slot == 0 || (client->partitions[*slot - 1].partition == partition &&
				   strcmp(client->partitions[*slot - 1].log, log) == 0))
			return slot;
	}
}

const struct quorate_partition *dp_lookup_known(const struct quorate_client *client,
						const char *log, uint32_t partition)
{
	uint32_t slot = client->partition_count != 0
				? *find_slot(client, SEAL_LOG_NAME(log), partition)
				: 0;
	const struct quorate_partition *found = slot != 0 ? &client->partitions[slot - 1] : NULL;

	return found != NULL && (found->replicas & ~(uint64_t)1) != 0 ? found : NULL;
}

static void publish_nodes(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;

	metadata->version = metadata->newest.version;
	metadata->digest = metadata->newest.digest;
	metadata->source = metadata->newest_from;
	client->node_count = metadata->newest.node_count;
	for (uint32_t i = 0; i < metadata->newest.node_count; i++) {
		const struct wire_endpoint *node = &metadata->newest.nodes[i];

		client->nodes[i] = (struct quorate_node){node->node, node->cores, node->port,
							 qr_ip_v4(node->ip)};
		dp_access_add_node(client->udp.access, node);
	}
}

/** Copies, so that a description of the same size keeps the address that a program may hold. */
static enum qr_error publish(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;
	uint32_t *by_name = calloc(2 * metadata->count + 1, sizeof(*by_name));
	struct quorate_partition *partitions = NULL;

	if (by_name != NULL) {
		partitions =
			reallocarray(client->partitions, metadata->count + 1, sizeof(*partitions));
	}
	if (partitions == NULL) {
		free(by_name);
		return QR_NO_MEMORY;
	}
	memcpy(partitions, metadata->partitions, metadata->count * sizeof(*partitions));
	client->partitions = partitions;
	client->partition_count = metadata->count;
	free(metadata->policies);
	metadata->policies = metadata->next_policies;
	metadata->next_policies = NULL;
	free(metadata->by_name);
	metadata->by_name = by_name;
	for (uint32_t i = metadata->count; i-- > 0;)
		*find_slot(client, partitions[i].log, partitions[i].partition) = i + 1;
	metadata->edition++;
	publish_nodes(client);
	return QR_OK;
}

/**
 * Whether the round's best description is older than the client's. If the client's own source has
 * gone back, the cluster was set up again.
 */
static bool has_only_older(const struct dp_metadata *metadata)
{
	return metadata->newest.version < metadata->version &&
	       !qr_nodes_has(metadata->answered, metadata->source);
}

/* ---- rounds ---- */

/** Forget what the running round has learned. dp_metadata_serve then starts it from the top. */
static void reset_round(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;

	dp_client_cancel(client->machine, client);
	free(metadata->partitions);
	metadata->partitions = NULL;
	free(metadata->next_policies);
	metadata->next_policies = NULL;
	metadata->count = 0;
	metadata->asked = 0;
	metadata->answered = 0;
	metadata->incomplete = 0;
	metadata->grace_until_ns = 0;
}

static void end_round(struct quorate_client *client, enum qr_error error)
{
	struct dp_metadata *metadata = &client->metadata;

	QR_ASSERT(metadata->started == metadata->ended + 1);
	if (error == QR_OK) {
		metadata->witnesses = metadata->answered & ~metadata->incomplete;
		metadata->unready = metadata->incomplete;
	}
	reset_round(client);
	metadata->ended = metadata->started;
	metadata->ended_ns = dp_time_now();
	dp_outcome_set(&metadata->outcome, quorate_explain(client, (int)error, "list", NULL));
}

/** @param node  0: the endpoints and the known nodes in turn. */
static bool ask(struct quorate_client *client, qr_node node, qr_ns timeout_ns,
		dp_answer_fn on_answer)
{
	uint32_t flags = client->metadata.partitions != NULL ? WIRE_ROWS : 0;
	const struct dp_question question = {.node = node,
					     .first = client->metadata.count + flags,
					     .timeout_ns = timeout_ns,
					     .on_answer = on_answer,
					     .context = client};

	if (dp_client_ask_describe(client->machine, &question) == QR_OK)
		return true;
	client->metadata.retry_ns = dp_time_now() + DP_RETRY_NS;
	return false;
}

/* ---- the pages of the newest description ---- */

static struct quorate_partition partition_of(const struct wire_partition *from)
{
	struct quorate_partition partition = {
		.partition = from->partition,
		.group = from->group,
		.replicas = from->replicas,
		.leader = from->leader,
		.durable = from->durability == WIRE_DURABLE_QUORUM,
	};

	_Static_assert(sizeof(partition.log) == sizeof(from->name), "names fit");
	memcpy(partition.log, from->name, sizeof(partition.log));
	return partition;
}

static void on_page(void *context, const struct dp_answer *answer);

/** A round outlasts its time while pages keep coming, or a large cluster could never be read. */
static void take_page(struct quorate_client *client, const struct wire_description *page)
{
	struct dp_metadata *metadata = &client->metadata;
	bool is_first = page == &metadata->newest;
	bool is_skipped = is_first && wire_has_policies(page); /* only rows have the policies */
	uint32_t before = metadata->count;
	struct wire_partition row;

	QR_ASSERT((page->first & ~WIRE_ROWS) == metadata->count);
	for (uint32_t i = 0; i < page->partition_count && !is_skipped; i++)
		metadata->partitions[metadata->count++] = partition_of(&page->partitions[i]);
	for (struct wire_rows rows = wire_rows_over(page->rows);
	     metadata->count < page->total && wire_next_partition_row(&rows, &row);) {
		if (metadata->next_policies != NULL)
			metadata->next_policies[metadata->count] = row.policy;
		metadata->partitions[metadata->count++] = partition_of(&row);
	}
	if (metadata->count == page->total) {
		end_round(client, publish(client));
	} else if (!is_first && metadata->count == before) {
		end_round(client, QR_VERSION); /* only an unsupported release sends no rows */
	} else if (!ask(client, metadata->is_newest_direct ? metadata->newest_from : 0,
			qr_earlier(client->timeout_ns, PAGE_NS), on_page)) {
		reset_round(client);
	}
}

static void on_page(void *context, const struct dp_answer *answer)
{
	const struct wire_description *page = &answer->description;
	struct quorate_client *client = context;
	const struct dp_metadata *metadata = &client->metadata;

	if (answer->error == QR_OK && page->digest == metadata->newest.digest &&
	    page->total == metadata->newest.total) {
		take_page(client, page);
	} else if (dp_time_now() < metadata->until_ns) {
		reset_round(client); /* the node has failed, or its logs have changed */
	} else {
		end_round(client, answer->error != QR_OK ? answer->error : QR_BUSY);
	}
}

static void fetch_newest(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;
	const struct wire_description *newest = &metadata->newest;

	QR_ASSERT(metadata->answered != 0);
	QR_ASSERT(metadata->count == 0);
	dp_client_cancel(client->machine, client);
	if (has_only_older(metadata)) {
		end_round(client, QR_OK);
	} else if (newest->digest == 0) {
		end_round(client, QR_VERSION); /* only an unsupported release sends no VERSION */
	} else if (newest->digest == metadata->digest && metadata->depth != DP_DEPTH_LEADERS) {
		publish_nodes(client);
		end_round(client, QR_OK);
	} else if (newest->total > PARTITIONS_MAX) {
		end_round(client, QR_MALFORMED);
	} else {
		metadata->partitions = calloc(newest->total + 1, sizeof(*metadata->partitions));
		if (wire_has_policies(newest)) {
			metadata->next_policies =
				calloc(newest->total + 1, sizeof(*metadata->next_policies));
		}
		if (metadata->partitions != NULL &&
		    (metadata->next_policies != NULL || !wire_has_policies(newest))) {
			take_page(client, newest);
		} else {
			end_round(client, QR_NO_MEMORY);
		}
	}
}

/* ---- the first pages of all nodes ---- */

/** Where the versions do not decide, the node with more partitions is probably ahead. */
static bool is_ahead(const struct wire_description *page, const struct wire_description *other)
{
	return page->version == other->version ? page->total > other->total
					       : page->version > other->version;
}

static void note_answer(struct quorate_client *client, const struct dp_answer *answer,
			bool is_direct)
{
	struct dp_metadata *metadata = &client->metadata;
	const struct wire_description *page = &answer->description;

	if (metadata->answered == 0)
		metadata->grace_until_ns = dp_time_now() + GRACE_NS;
	if (metadata->answered == 0 || is_ahead(page, &metadata->newest)) {
		metadata->newest = *page;
		metadata->newest_from = answer->from;
		metadata->is_newest_direct = is_direct;
	} else if (answer->from == metadata->newest_from && is_direct) {
		metadata->is_newest_direct = true;
	}
	metadata->answered |= qr_nodes_of(answer->from);
	if (wire_is_incomplete(page))
		metadata->incomplete |= qr_nodes_of(answer->from);
}

static void on_node_answer(void *context, const struct dp_answer *answer)
{
	if (answer->error == QR_OK)
		note_answer(context, answer, true);
}

static void on_any_answer(void *context, const struct dp_answer *answer)
{
	struct quorate_client *client = context;

	if (answer->error == QR_OK) {
		note_answer(client, answer, false);
	} else if (client->metadata.answered == 0) {
		end_round(client, answer->error);
	}
}

/** The nodes of the newest description that the client has seen. */
static qr_nodes listed_nodes(const struct quorate_client *client)
{
	const struct dp_metadata *metadata = &client->metadata;
	bool is_newer = metadata->answered != 0 && !has_only_older(metadata);
	size_t count = is_newer ? metadata->newest.node_count : client->node_count;
	qr_nodes nodes = 0;

	for (size_t i = 0; i < count; i++) {
		nodes |= qr_nodes_of(is_newer ? metadata->newest.nodes[i].node
					      : client->nodes[i].node);
	}
	return nodes;
}

static bool has_heard_enough(const struct quorate_client *client)
{
	const struct dp_metadata *metadata = &client->metadata;
	qr_nodes listed = listed_nodes(client);
	unsigned heard = qr_nodes_count(metadata->answered & listed);

	if (metadata->answered == 0)
		return false;
	if (metadata->depth == DP_DEPTH_FIRST || dp_time_now() >= metadata->grace_until_ns ||
	    dp_time_now() >= metadata->until_ns)
		return true;
	return metadata->depth == DP_DEPTH_ALL ? heard == qr_nodes_count(listed)
					       : 2 * heard > qr_nodes_count(listed);
}

/** Node 0 stands for the question that the endpoints get too. Its failure ends the round. */
static qr_nodes unasked_nodes(const struct quorate_client *client)
{
	const struct dp_metadata *metadata = &client->metadata;
	qr_nodes nodes = metadata->depth != DP_DEPTH_FIRST ? listed_nodes(client) : 0;

	return (nodes | 1) & ~metadata->asked;
}

static void ask_nodes(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;

	for (qr_nodes nodes = unasked_nodes(client); nodes != 0; nodes &= nodes - 1) {
		qr_node node = (qr_node)__builtin_ctzll(nodes);

		if (!ask(client, node, dp_time_left(metadata->until_ns),
			 node != 0 ? on_node_answer : on_any_answer))
			return;
		metadata->asked |= (qr_nodes)1 << node;
	}
}

/* ---- when rounds run ---- */

uint64_t dp_metadata_request(struct dp_metadata *metadata, enum dp_depth depth, qr_ns until_ns)
{
	bool is_first = metadata->wanted <= metadata->started;

	if (is_first || until_ns < metadata->wanted_until_ns)
		metadata->wanted_until_ns = until_ns;
	if (is_first || depth > metadata->wanted_depth)
		metadata->wanted_depth = depth;
	metadata->wanted = metadata->started + 1;
	return metadata->wanted;
}

static qr_ns next_round_ns(const struct quorate_client *client)
{
	const struct dp_metadata *metadata = &client->metadata;

	if (metadata->wanted > metadata->started)
		return metadata->unready != 0 ? metadata->ended_ns + DP_UNREADY_PAUSE_NS : 0;
	if (LIST_EMPTY(&client->producers) && LIST_EMPTY(&client->readers) &&
	    client->first_task == NULL)
		return UINT64_MAX;
	if (dp_client_stale_hints(client->machine) != metadata->stale_hints)
		return metadata->ended_ns + STALE_PAUSE_NS;
	return metadata->ended_ns + (metadata->is_watched ? WATCHED_AGE_NS : MAX_AGE_NS);
}

qr_ns dp_metadata_deadline(const struct quorate_client *client)
{
	const struct dp_metadata *metadata = &client->metadata;
	qr_ns due_ns = UINT64_MAX;

	if (metadata->started == metadata->ended) {
		due_ns = next_round_ns(client);
	} else if (metadata->partitions == NULL) {
		if (metadata->answered != 0)
			due_ns = qr_earlier(metadata->grace_until_ns, metadata->until_ns);
		if (unasked_nodes(client) != 0)
			due_ns = 0;
	}
	return due_ns > metadata->retry_ns ? due_ns : metadata->retry_ns;
}

void dp_metadata_serve(struct quorate_client *client)
{
	struct dp_metadata *metadata = &client->metadata;
	qr_ns now_ns = dp_time_now();

	QR_ASSERT(metadata->started - metadata->ended <= 1);
	QR_ASSERT(metadata->wanted <= metadata->started + 1);
	if (now_ns < metadata->retry_ns)
		return;
	if (metadata->started != metadata->ended && metadata->partitions == NULL &&
	    has_heard_enough(client))
		fetch_newest(client);
	if (metadata->started == metadata->ended && now_ns >= next_round_ns(client)) {
		if (metadata->wanted <= metadata->started) {
			(void)dp_metadata_request(metadata, DP_DEPTH_MAJORITY,
						  now_ns + client->timeout_ns);
		}
		metadata->started++;
		metadata->is_watched = false;
		metadata->depth = metadata->wanted_depth;
		metadata->until_ns = metadata->wanted_until_ns;
		metadata->stale_hints = dp_client_stale_hints(client->machine);
	}
	if (metadata->started != metadata->ended && metadata->partitions == NULL)
		ask_nodes(client);
}
