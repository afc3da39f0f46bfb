/*
 * Keeps the client's description of the cluster current. Owns that description, and the pages of
 * the next one.
 *
 * A round asks the nodes for their first pages, and then fetches the other pages of the newest
 * description. At most one round runs at a time, and all waiting lookups share it. The client also
 * starts rounds by itself: after a surprise, and periodically while anything is open, so that it
 * knows the new nodes before the last old one has gone.
 *
 * The description changes only when a round succeeds, and is never a mix of two rosters.
 *
 * Invariants: ended <= started <= ended + 1; wanted <= started + 1.
 */
#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "dataplane/client/core/client.h"

#include <stdlib.h>

#define MS ((qr_ns)1000000)
#define PARTITIONS_MAX 65536u
#define TIMEOUT_MIN_NS MS
#define GRACE_NS (200 * MS)	     /* from the first answer on, for the other nodes */
#define PAGE_NS (1000 * MS)	     /* then the round starts again, with whichever nodes answer */
#define SURPRISE_PAUSE_NS (100 * MS) /* between the rounds that surprises cause */
#define MAX_AGE_NS (5000 * MS)
#define WATCHED_AGE_NS (2000 * MS)

qr_ns dp_time_left(qr_ns until_ns)
{
	qr_ns now_ns = dp_udp_now();

	return until_ns > now_ns + TIMEOUT_MIN_NS ? until_ns - now_ns : TIMEOUT_MIN_NS;
}

/* ---- the client's description ---- */

qr_nodes dp_survey_locate(void *context, qr_group group)
{
	const struct quorate_client *client = context;
	uint32_t count = (uint32_t)client->partition_count;
	uint32_t at = QR_SEARCH(client->partitions, count, group, group);

	return at < count && client->partitions[at].group == group ? client->partitions[at].replicas
								   : 0;
}

static void publish_nodes(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;

	survey->version = survey->newest.version;
	survey->digest = survey->newest.digest;
	survey->source = survey->newest_from;
	client->node_count = survey->newest.node_count;
	for (uint32_t i = 0; i < survey->newest.node_count; i++) {
		const struct wire_endpoint *node = &survey->newest.nodes[i];

		client->nodes[i] = (struct quorate_node){node->node, node->cores, node->port,
							 qr_ip_v4(node->ip)};
		dp_access_add_node(client->udp.access, node);
	}
}

/** Copies, so that a description of the same size keeps the address that a program may hold. */
static enum qr_error publish(struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;
	struct quorate_partition *partitions =
		reallocarray(client->partitions, survey->count + 1, sizeof(*partitions));

	if (partitions == NULL)
		return QR_NO_MEMORY;
	memcpy(partitions, survey->partitions, survey->count * sizeof(*partitions));
	client->partitions = partitions;
	client->partition_count = survey->count;
	publish_nodes(client);
	return QR_OK;
}

/**
 * Whether the round's best description is older than the client's. An earlier release reports no
 * version. If the client's own source has gone back, the cluster was set up again.
 */
static bool has_only_older(const struct dp_survey *survey)
{
	return survey->newest.digest != 0 && survey->newest.version < survey->version &&
	       !qr_nodes_has(survey->answered, survey->source);
}

/* ---- rounds ---- */

/** Forget what the running round has learned. dp_survey_serve then starts it from the top. */
static void reset_round(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;

	dp_client_cancel(client->machine, survey);
	free(survey->partitions);
	survey->partitions = NULL;
	survey->count = 0;
	survey->asked = 0;
	survey->answered = 0;
	survey->grace_until_ns = 0;
}

static void end_round(struct quorate_client *client, enum qr_error error)
{
	struct dp_survey *survey = &client->survey;

	if (error == QR_OK)
		survey->witnesses = survey->answered;
	reset_round(client);
	survey->ended = survey->started;
	survey->ended_ns = dp_udp_now();
	dp_outcome_set(&survey->outcome, quorate_explain(client, (int)error, "list", NULL));
}

static struct quorate_client *client_of(struct dp_survey *survey)
{
	return (struct quorate_client *)((char *)survey - offsetof(struct quorate_client, survey));
}

/** @param node  0: the endpoints and the known nodes in turn. */
static bool ask(struct quorate_client *client, qr_node node, qr_ns timeout_ns,
		dp_answer_fn on_answer)
{
	const struct dp_question question = {.node = node,
					     .first = client->survey.count,
					     .timeout_ns = timeout_ns,
					     .on_answer = on_answer,
					     .context = &client->survey};

	if (dp_client_ask_describe(client->machine, &question) == QR_OK)
		return true;
	client->survey.retry_ns = dp_udp_now() + DP_RETRY_NS;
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

static void take_page(struct quorate_client *client, const struct wire_description *page)
{
	struct dp_survey *survey = &client->survey;
	qr_ns left_ns = dp_time_left(survey->until_ns);

	for (uint32_t i = 0; i < page->partition_count; i++)
		survey->partitions[survey->count++] = partition_of(&page->partitions[i]);
	if (page->partition_count == 0 || survey->count == page->total) {
		end_round(client, publish(client));
	} else if (!ask(client, survey->is_newest_direct ? survey->newest_from : 0,
			left_ns < PAGE_NS ? left_ns : PAGE_NS, on_page)) {
		reset_round(client);
	}
}

static void on_page(void *context, const struct dp_answer *answer)
{
	const struct wire_description *page = &answer->description;
	struct dp_survey *survey = context;

	if (answer->error == QR_OK && page->digest == survey->newest.digest &&
	    page->total == survey->newest.total) {
		take_page(client_of(survey), page);
	} else if (dp_udp_now() < survey->until_ns) {
		reset_round(client_of(survey)); /* the node has failed, or its logs have changed */
	} else {
		end_round(client_of(survey), answer->error != QR_OK ? answer->error : QR_BUSY);
	}
}

static void fetch_newest(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;
	const struct wire_description *newest = &survey->newest;

	dp_client_cancel(client->machine, survey);
	if (has_only_older(survey)) {
		end_round(client, QR_OK);
	} else if (newest->digest != 0 && newest->digest == survey->digest &&
		   survey->depth != DP_DEPTH_LEADERS) {
		publish_nodes(client);
		end_round(client, QR_OK);
	} else if (newest->total > PARTITIONS_MAX) {
		end_round(client, QR_MALFORMED);
	} else {
		survey->partitions = calloc(newest->total + 1, sizeof(*survey->partitions));
		if (survey->partitions != NULL) {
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
	bool have_versions = page->digest != 0 && other->digest != 0;

	if (page->total != other->total && (!have_versions || page->version == other->version))
		return page->total > other->total;
	return page->version > other->version;
}

static void note_answer(struct dp_survey *survey, const struct dp_answer *answer, bool is_direct)
{
	const struct wire_description *page = &answer->description;

	if (survey->answered == 0)
		survey->grace_until_ns = dp_udp_now() + GRACE_NS;
	if (survey->answered == 0 || is_ahead(page, &survey->newest)) {
		survey->newest = *page;
		survey->newest_from = answer->from;
		survey->is_newest_direct = is_direct;
	} else if (answer->from == survey->newest_from && is_direct) {
		survey->is_newest_direct = true;
	}
	survey->answered |= qr_nodes_of(answer->from);
}

static void on_node_answer(void *context, const struct dp_answer *answer)
{
	if (answer->error == QR_OK)
		note_answer(context, answer, true);
}

static void on_any_answer(void *context, const struct dp_answer *answer)
{
	struct dp_survey *survey = context;

	if (answer->error == QR_OK) {
		note_answer(survey, answer, false);
	} else if (survey->answered == 0) {
		end_round(client_of(survey), answer->error);
	}
}

/** The nodes of the newest description that the client has seen. */
static qr_nodes listed_nodes(const struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;
	bool is_newer = survey->answered != 0 && !has_only_older(survey);
	size_t count = is_newer ? survey->newest.node_count : client->node_count;
	qr_nodes nodes = 0;

	for (size_t i = 0; i < count; i++) {
		nodes |= qr_nodes_of(is_newer ? survey->newest.nodes[i].node
					      : client->nodes[i].node);
	}
	return nodes;
}

static bool has_heard_enough(const struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;
	qr_nodes listed = listed_nodes(client);
	unsigned heard = qr_nodes_count(survey->answered & listed);

	if (survey->answered == 0)
		return false;
	if (survey->depth == DP_DEPTH_FIRST || dp_udp_now() >= survey->grace_until_ns ||
	    dp_udp_now() >= survey->until_ns)
		return true;
	return survey->depth == DP_DEPTH_ALL ? heard == qr_nodes_count(listed)
					     : 2 * heard > qr_nodes_count(listed);
}

/** Node 0 stands for the question that the endpoints get too. Its failure ends the round. */
static qr_nodes unasked_nodes(const struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;
	qr_nodes nodes = survey->depth != DP_DEPTH_FIRST ? listed_nodes(client) : 0;

	return (nodes | 1) & ~survey->asked;
}

static void ask_nodes(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;

	for (qr_nodes nodes = unasked_nodes(client); nodes != 0; nodes &= nodes - 1) {
		qr_node node = (qr_node)__builtin_ctzll(nodes);

		if (!ask(client, node, dp_time_left(survey->until_ns),
			 node != 0 ? on_node_answer : on_any_answer))
			return;
		survey->asked |= (qr_nodes)1 << node;
	}
}

/* ---- when rounds run ---- */

uint64_t dp_survey_request(struct dp_survey *survey, enum dp_depth depth, qr_ns until_ns)
{
	bool is_first = survey->wanted <= survey->started;

	if (is_first || until_ns < survey->wanted_until_ns)
		survey->wanted_until_ns = until_ns;
	if (is_first || depth > survey->wanted_depth)
		survey->wanted_depth = depth;
	survey->wanted = survey->started + 1;
	return survey->wanted;
}

static qr_ns next_round_ns(const struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;

	if (survey->wanted > survey->started)
		return 0;
	if (client->producers == NULL && client->readers == NULL && client->first_task == NULL)
		return UINT64_MAX;
	if (dp_client_surprises(client->machine) != survey->surprises)
		return survey->ended_ns + SURPRISE_PAUSE_NS;
	return survey->ended_ns + (survey->is_watched ? WATCHED_AGE_NS : MAX_AGE_NS);
}

qr_ns dp_survey_deadline(const struct quorate_client *client)
{
	const struct dp_survey *survey = &client->survey;
	qr_ns due_ns = UINT64_MAX;

	if (survey->started == survey->ended) {
		due_ns = next_round_ns(client);
	} else if (survey->partitions == NULL) {
		if (survey->answered != 0) {
			due_ns = survey->grace_until_ns < survey->until_ns ? survey->grace_until_ns
									   : survey->until_ns;
		}
		if (unasked_nodes(client) != 0)
			due_ns = 0;
	}
	return due_ns > survey->retry_ns ? due_ns : survey->retry_ns;
}

void dp_survey_serve(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;
	qr_ns now_ns = dp_udp_now();

	if (now_ns < survey->retry_ns)
		return;
	if (survey->started != survey->ended && survey->partitions == NULL &&
	    has_heard_enough(client))
		fetch_newest(client);
	if (survey->started == survey->ended && now_ns >= next_round_ns(client)) {
		if (survey->wanted <= survey->started) {
			(void)dp_survey_request(survey, DP_DEPTH_MAJORITY,
						now_ns + client->timeout_ns);
		}
		survey->started++;
		survey->is_watched = false;
		survey->depth = survey->wanted_depth;
		survey->until_ns = survey->wanted_until_ns;
		survey->surprises = dp_client_surprises(client->machine);
	}
	if (survey->started != survey->ended && survey->partitions == NULL)
		ask_nodes(client);
}
