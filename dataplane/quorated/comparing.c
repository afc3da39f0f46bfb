/* Compares the [log] sections with the peers' descriptions; see comparing.h. */
#include "dataplane/quorated/comparing.h"

#include "dataplane/lcore/problem.h"
#include "dataplane/quorated/sections.h"

#include <stdio.h>
#include <string.h>

#define RETRY_NS ((qr_ns)200 * QR_MS)
#define TIMEOUT_NS ((qr_ns)1000 * QR_MS)

/** The section that has the partition's name or its group, but not both; or NULL. */
static const struct dp_log_config *find_conflict(const struct dp_config *config,
						 const struct wire_partition *partition)
{
	for (const struct dp_log_config *log = config->logs; log < config->logs + config->log_count;
	     log++) {
		bool has_name = strcmp(log->name, partition->name) == 0;
		bool has_group = partition->group - log->first_group < log->partitions;

		if (has_name ? log->first_group + partition->partition != partition->group
			     : has_group)
			return log;
	}
	return NULL;
}

static void take_page(void *context, const struct dp_answer *answer)
{
	struct dp_comparison *comparison = context;
	const struct wire_description *page = &answer->description;
	uint32_t end;

	comparison->is_asking = false;
	comparison->first = 0;
	if (answer->error != QR_OK || comparison->has_failed)
		return;
	end = page->first + page->partition_count;
	for (uint32_t p = 0; p < page->partition_count; p++) {
		const struct wire_partition *partition = &page->partitions[p];
		const struct dp_log_config *log = find_conflict(comparison->config, partition);

		if (partition->group >= QR_CREATED_FIRST) {
			end = page->total; /* The file's logs come first. */
		} else if (log != NULL) {
			dp_warn("node %u has %s/%u as group %u, so [log %s] would "
				"get the wrong records here: copy all [log] sections from that "
				"node's configuration, in their order",
				comparison->peer, partition->name, partition->partition,
				partition->group, log->name);
			comparison->has_failed = true;
			dp_sections_record(comparison->config, comparison->unchecked,
					   comparison->unchecked);
			return;
		}
	}
	comparison->due_ns = 0;
	if (end < page->total) {
		comparison->first = end;
	} else {
		/* Another peer may never answer, and later edits must be refused even so. */
		dp_sections_record(comparison->config, comparison->unchecked, 0);
		comparison->agreeing |= qr_nodes_of(comparison->peer);
	}
}

void dp_comparison_turn(struct dp_comparison *comparison, struct dp_client *client, qr_nodes nodes,
			qr_ns now_ns)
{
	qr_nodes left = nodes & ~comparison->agreeing;
	struct dp_question question = {
		.timeout_ns = TIMEOUT_NS, .on_answer = take_page, .context = comparison};

	if (comparison->unchecked == 0 || comparison->is_asking || comparison->has_failed ||
	    now_ns < comparison->due_ns)
		return;
	if (left == 0) {
		dp_sections_record(comparison->config, comparison->unchecked, 0);
		comparison->unchecked = 0;
		return;
	}
	if (comparison->first == 0) {
		do {
			comparison->peer = (qr_node)(comparison->peer % QR_NODE_MAX + 1);
		} while (!qr_nodes_has(left, comparison->peer));
	}
	question.node = comparison->peer;
	question.first = comparison->first;
	comparison->due_ns = now_ns + RETRY_NS;
	comparison->is_asking = dp_client_ask_describe(client, &question) == QR_OK;
}
