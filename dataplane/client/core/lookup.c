/*
 * Finds a log by its name in the client's description (metadata.c). Owns the probes.
 *
 * A lookup that misses waits for a round that starts after its request. It reports that a log does
 * not exist only if a majority of the nodes has answered in that round. A node that is cut off may
 * never have heard of the log. A node that has yet to be told its logs does not count.
 *
 * A description has only the logs that the client may see. So after a miss, a client with roles
 * first asks whether it has any right to the name. The answer is the same if no such log exists.
 */
#include "dataplane/client/core/client.h"

static int request(struct quorate_client *client, struct dp_lookup_state *lookup,
		   enum dp_depth depth)
{
	if (lookup->until_ns == 0)
		lookup->until_ns = dp_time_now() + client->timeout_ns;
	lookup->round = dp_metadata_request(&client->metadata, depth, lookup->until_ns);
	lookup->depth = depth;
	return QUORATE_AGAIN;
}

int dp_lookup_all(struct quorate_client *client, struct dp_lookup_state *lookup,
		  enum dp_depth depth)
{
	const struct dp_metadata *metadata = &client->metadata;

	if (lookup->round == 0 || lookup->depth < depth)
		return request(client, lookup, depth);
	if (metadata->ended < lookup->round)
		return QUORATE_AGAIN;
	/* A round has the time of its oldest lookup, and this one may have more. */
	if (metadata->outcome.error == QUORATE_TIMED_OUT && dp_time_now() < lookup->until_ns)
		return request(client, lookup, lookup->depth);
	return dp_outcome_report(&metadata->outcome);
}

struct dp_cluster_view dp_admin_view(const struct quorate_client *client)
{
	return (struct dp_cluster_view){client->metadata.edition,
					client->metadata.witnesses,
					client->partitions,
					client->partition_count,
					client->nodes,
					client->node_count};
}

bool dp_lookup_renew(struct dp_lookup_state *lookup, int error)
{
	if (error != QUORATE_UNKNOWN_GROUP || lookup->is_renewed)
		return false;
	*lookup = (struct dp_lookup_state){.is_renewed = true};
	return true;
}

static void on_probe(void *context, const struct dp_answer *answer)
{
	struct dp_probe *probe = context;

	probe->is_asked = false;
	probe->is_denied = answer->error == QR_OK && answer->description.is_denied;
}

/** Errors: QUORATE_DENIED, without a reason; QUORATE_AGAIN. A silent node denies nothing. */
static int check_visible(struct quorate_client *client, const struct dp_lookup_state *lookup,
			 const char *stored)
{
	struct dp_metadata *metadata = &client->metadata;
	struct dp_probe *probe = &metadata->probes[metadata->next_probe % DP_PROBES_MAX];
	const struct dp_question question = {.timeout_ns = dp_time_left(lookup->until_ns),
					     .on_answer = on_probe,
					     .context = probe};

	for (const struct dp_probe *known = metadata->probes;
	     known < metadata->probes + DP_PROBES_MAX; known++) {
		if (known->round < lookup->round || strcmp(known->log, stored) != 0)
			continue;
		if (known->is_asked)
			return QUORATE_AGAIN;
		return known->is_denied ? QUORATE_DENIED : QUORATE_OK;
	}
	if (dp_time_now() >= lookup->until_ns)
		return QUORATE_OK;
	if (!probe->is_asked &&
	    dp_client_ask_visible(client->machine, &question, stored) == QR_OK) {
		*probe = (struct dp_probe){.round = metadata->ended, .is_asked = true};
		memcpy(probe->log, stored, strlen(stored));
		metadata->next_probe++;
	}
	return QUORATE_AGAIN;
}

/** The newest description lacks the partition. */
static int explain_miss(struct quorate_client *client, struct dp_lookup_state *lookup,
			const char *log, uint32_t partition)
{
	const char *stored = SEAL_LOG_NAME(log);
	size_t witnesses = 0;

	if (partition != 0 && dp_lookup_known(client, log, 0) != NULL) {
		return DP_REFUSE(
			QR_NOT_FOUND,
			"partition %u of log '%s' does not exist: use one from 0 to %zu", partition,
			log,
			dp_count_partitions(client->partitions, client->partition_count, log) - 1);
	}
	if (dp_access_has_roles(client->udp.access) && qr_name_is_valid(seal_text(stored))) {
		int error = check_visible(client, lookup, stored);

		if (error != QUORATE_OK)
			return quorate_explain(client, error, "use", log);
	}
	for (size_t i = 0; i < client->node_count; i++)
		witnesses += qr_nodes_has(client->metadata.witnesses, client->nodes[i].node);
	if (2 * witnesses > client->node_count) {
		return DP_REFUSE(QR_NOT_FOUND,
				 "log '%.*s' does not exist: 'quorate log list' shows the logs",
				 DP_LOG_BYTES, log);
	}
	/* A round that starts too late would hide the cause behind a timeout. */
	if (client->metadata.unready != 0 &&
	    dp_time_left(lookup->until_ns) < 4 * DP_UNREADY_PAUSE_NS) {
		return DP_REFUSE(
			QR_NO_QUORUM,
			"cannot tell whether log '%.*s' exists, because node %u has not been told "
			"its logs yet: start quorate-controld, or see 'quorate status'",
			DP_LOG_BYTES, log, __builtin_ctzll(client->metadata.unready));
	}
	if (dp_time_now() < lookup->until_ns)
		return request(client, lookup, DP_DEPTH_ALL);
	return DP_REFUSE(QR_NO_QUORUM,
			 "cannot tell whether log '%.*s' exists, because only %zu of %zu "
			 "nodes answered: find the missing nodes with 'quorate status'",
			 DP_LOG_BYTES, log, witnesses, client->node_count);
}

int dp_lookup_partition(struct quorate_client *client, struct dp_lookup_state *lookup,
			const char *log, uint32_t partition,
			const struct quorate_partition **ret_partition)
{
	const struct quorate_partition *found = NULL;
	int error = lookup->is_renewed ? dp_lookup_all(client, lookup, DP_DEPTH_ALL) : QUORATE_OK;

	if (error != QUORATE_OK)
		return error;
	if (lookup->round == 0 || lookup->seen != client->metadata.ended)
		found = dp_lookup_known(client, log, partition);
	lookup->seen = client->metadata.ended;
	if (found != NULL) {
		*ret_partition = found;
		return QUORATE_OK;
	}
	error = dp_lookup_all(client, lookup, DP_DEPTH_ALL); /* the log may be new */
	return error != QUORATE_OK ? error : explain_miss(client, lookup, log, partition);
}

int dp_lookup_log(struct quorate_client *client, struct dp_lookup_state *lookup, const char *log,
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
