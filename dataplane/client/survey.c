/*
 * Fetches the cluster's description, and finds logs in it. Owns the client's description, and the
 * pages of the next one.
 *
 * One round fetches all pages. At most one round runs at a time, and all waiting lookups share it.
 * A lookup waits for a round that starts after its request, so it finds every log that the
 * answering node knew by then. The client's description changes only when a round succeeds.
 *
 * Invariants: ended <= started <= ended + 1; wanted <= started + 1.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/library.h"

#include <stdlib.h>

#define PARTITIONS_MAX 65536u
#define TIMEOUT_MIN_NS 1000000u

/* ---- rounds ---- */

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

/** The first page has the nodes, and the total that counts. Errors: QR_NO_MEMORY. */
static enum qr_error take_first_page(struct quorate_client *client,
				     const struct wire_description *page)
{
	struct dp_survey *survey = &client->survey;

	QR_ASSERT(page->node_count <= WIRE_DESCRIPTION_NODES);
	QR_ASSERT(survey->partitions == NULL);
	survey->total = page->total < PARTITIONS_MAX ? page->total : PARTITIONS_MAX;
	survey->node_count = page->node_count;
	for (uint32_t i = 0; i < page->node_count; i++) {
		const struct wire_endpoint *node = &page->nodes[i];

		survey->nodes[i] = (struct quorate_node){node->node, node->cores, node->port,
							 qr_ip_v4(node->ip)};
		dp_access_add_node(client->udp.access, node);
	}
	survey->partitions = calloc(survey->total + 1, sizeof(*survey->partitions));
	return survey->partitions != NULL ? QR_OK : QR_NO_MEMORY;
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
	memcpy(client->nodes, survey->nodes, sizeof(client->nodes));
	client->node_count = survey->node_count;
	return QR_OK;
}

static void end_round(struct quorate_client *client, enum qr_error error)
{
	struct dp_survey *survey = &client->survey;

	if (error == QR_OK)
		error = publish(client);
	free(survey->partitions);
	survey->partitions = NULL;
	survey->count = 0;
	survey->ended = survey->started;
	dp_outcome_set(&survey->outcome, error == QR_DENIED
						 ? quorate_explain(client, (int)error, "list", "*")
						 : dp_explain((int)error));
}

static void on_page(void *context, const struct dp_answer *answer);

static enum qr_error ask_page(struct quorate_client *client, qr_ns timeout_ns)
{
	const struct dp_question question = {.first = client->survey.count,
					     .timeout_ns = timeout_ns,
					     .on_answer = on_page,
					     .context = client};

	return dp_client_ask_describe(client->machine, &question);
}

static void on_page(void *context, const struct dp_answer *answer)
{
	const struct wire_description *page = &answer->description;
	struct quorate_client *client = context;
	struct dp_survey *survey = &client->survey;
	enum qr_error error = answer->error;

	if (error == QR_OK && survey->count == 0)
		error = take_first_page(client, page);
	/* If the logs change between two pages, the first page's total holds. */
	if (error != QR_OK || page->partition_count > survey->total - survey->count) {
		end_round(client, error);
		return;
	}
	for (uint32_t i = 0; i < page->partition_count; i++)
		survey->partitions[survey->count++] = partition_of(&page->partitions[i]);
	if (page->partition_count == 0 || survey->count == survey->total) {
		end_round(client, QR_OK);
		return;
	}
	error = ask_page(client, client->timeout_ns);
	QR_ASSERT(error == QR_OK); /* the answered question has made room */
}

static bool is_wanted(const struct dp_survey *survey)
{
	return survey->started == survey->ended && survey->wanted > survey->started;
}

qr_ns dp_survey_deadline(const struct dp_survey *survey)
{
	return is_wanted(survey) ? survey->retry_ns : UINT64_MAX;
}

qr_ns dp_time_left(qr_ns until_ns)
{
	qr_ns now_ns = dp_udp_now();

	return until_ns > now_ns + TIMEOUT_MIN_NS ? until_ns - now_ns : TIMEOUT_MIN_NS;
}

void dp_survey_serve(struct quorate_client *client)
{
	struct dp_survey *survey = &client->survey;

	if (!is_wanted(survey))
		return;
	if (ask_page(client, dp_time_left(survey->until_ns)) != QR_OK) {
		survey->retry_ns = dp_udp_now() + DP_RETRY_NS;
		return;
	}
	survey->retry_ns = 0;
	survey->started++;
}

/* ---- lookups ---- */

static int request(struct dp_survey *survey, struct dp_lookup *lookup)
{
	if (survey->wanted <= survey->started || lookup->until_ns < survey->until_ns)
		survey->until_ns = lookup->until_ns;
	survey->wanted = survey->started + 1;
	lookup->round = survey->wanted;
	return QUORATE_AGAIN;
}

int dp_lookup_all(struct quorate_client *client, struct dp_lookup *lookup)
{
	struct dp_survey *survey = &client->survey;

	if (lookup->round == 0) {
		lookup->until_ns = dp_udp_now() + client->timeout_ns;
		return request(survey, lookup);
	}
	if (survey->ended < lookup->round)
		return QUORATE_AGAIN;
	/* A round has the time of its oldest lookup, and this one may have more. */
	if (survey->outcome.error == QUORATE_TIMED_OUT && dp_udp_now() < lookup->until_ns)
		return request(survey, lookup);
	return dp_outcome_report(&survey->outcome);
}

const struct quorate_partition *dp_lookup_known(const struct quorate_client *client,
						const char *log, uint32_t partition)
{
	for (size_t i = 0; i < client->partition_count; i++) {
		const struct quorate_partition *found = &client->partitions[i];

		if (found->partition == partition && strcmp(found->log, log) == 0)
			return (found->replicas & ~(uint64_t)1) != 0 ? found : NULL;
	}
	return NULL;
}

int dp_lookup_partition(struct quorate_client *client, struct dp_lookup *lookup, const char *log,
			uint32_t partition, const struct quorate_partition **ret_partition)
{
	const struct quorate_partition *found;
	int error;

	if (lookup->round != 0 && lookup->seen == client->survey.ended &&
	    lookup->seen < lookup->round)
		return QUORATE_AGAIN;
	lookup->seen = client->survey.ended;
	found = dp_lookup_known(client, log, partition);
	if (found != NULL) {
		*ret_partition = found;
		return QUORATE_OK;
	}
	error = dp_lookup_all(client, lookup); /* it may be new */
	if (error != QUORATE_OK)
		return error;
	if (partition != 0 && dp_lookup_known(client, log, 0) != NULL) {
		return (int)dp_reason_give(
			quorate_own_reason(), QR_NOT_FOUND,
			"partition %u of log '%s' does not exist: use one from 0 "
			"to %zu",
			partition, log,
			dp_count_partitions(client->partitions, client->partition_count, log) - 1);
	}
	return (int)dp_reason_give(quorate_own_reason(), QR_NOT_FOUND,
				   "log '%.*s' does not exist, or these credentials have no right "
				   "to it: 'quorate log list' shows the logs",
				   WIRE_NAME_MAX + 1, log);
}

int dp_lookup_log(struct quorate_client *client, struct dp_lookup *lookup, const char *log,
		  uint32_t *ret_count)
{
	const struct quorate_partition *first;
	int error = dp_lookup_partition(client, lookup, log, 0, &first);

	if (error == QUORATE_OK) {
		*ret_count = (uint32_t)dp_count_partitions(client->partitions,
							   client->partition_count, log);
	}
	return error;
}
