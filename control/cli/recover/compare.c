/*
 * Names the records that a stopped node has, and the running cluster lacks.
 *
 * Two histories share a prefix of each log. A record belongs to that prefix if both have it at the
 * same offset with the same append time, so a binary search finds where they part. A record counts
 * as missing unless the cluster has it, or has a later one of the node's.
 */
#include "control/cli/recover/recovery.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"
#include "control/shared/cluster/history.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "dataplane/client/internal/client.h"
#include "dataplane/client/quorate_records.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 10000
#define ENTRIES_MAX ((uint32_t)1 << 24) /* of a partition; only the newest are searched */

/** The records of one entry. */
struct entry {
	qr_offset first;
	qr_offset end;
	uint64_t time_ns;
};

struct comparison {
	struct quorate_client *client; /* NULL: the cluster does not answer */
	qr_nodes survivors;
	bool has_findings;
	char *name; /* of the partition that is being read, such as "orders/0" */
	qr_offset first;
	uint32_t count;
	struct entry *entries;
};

enum verdict {
	SHARED,	 /* the cluster has this record, or has deleted it and has a later one */
	LACKED,	 /* it has another record at this offset, or none yet */
	UNKNOWN, /* it has deleted this offset, and has no later record of the node */
};

static bool has_record(const struct comparison *comparison, const struct quorate_record *record)
{
	uint32_t at = QR_BISECT(i, comparison->count, comparison->entries[i].end <= record->offset);

	return at < comparison->count && comparison->entries[at].time_ns == record->append_time_ns;
}

/**
 * True if all survivors have described their logs, and none has this one. The client cannot
 * conclude that, because it still counts the lost nodes.
 */
static bool lacks_log(const struct comparison *comparison, const char *log)
{
	const struct dp_cluster_view view = dp_admin_view(comparison->client);
	bool lacks = comparison->survivors != 0 && (comparison->survivors & ~view.witnesses) == 0;

	for (size_t p = 0; lacks && p < view.partition_count; p++)
		lacks = strcmp(view.partitions[p].log, log) != 0;
	return lacks;
}

/** Read the cluster's first record from `offset` on. A failure ends all comparing. */
static enum verdict probe(struct comparison *comparison, qr_offset offset)
{
	const char *slash = strchr(comparison->name, '/');
	char *log = ctl_heap_print("%.*s", (int)strcspn(comparison->name, "/"), comparison->name);
	const char *const settings[] = {"partitions", slash != NULL ? slash + 1 : "0",
					"from",	      ctl_heap_print("%" PRIu64, offset),
					"deleted",    "skip",
					"isolation",  "uncommitted",
					NULL};
	struct quorate_position position = {.size = sizeof(position)};
	const struct quorate_record *record = NULL;
	struct quorate_consumer *consumer = NULL;
	enum verdict verdict = LACKED;
	int error = lacks_log(comparison, log)
			    ? QUORATE_NOT_FOUND
			    : quorate_consumer_open(comparison->client, log, settings, &consumer);

	if (error == QUORATE_OK)
		error = quorate_consumer_next(consumer, -1, &record);
	if (error == QUORATE_OK && record != NULL) {
		verdict = record->offset == offset ? LACKED : UNKNOWN;
		verdict = has_record(comparison, record) ? SHARED : verdict;
	} else if (error == QUORATE_OK) {
		(void)quorate_consumer_position(consumer, 0, &position);
		verdict = position.end > offset ? UNKNOWN : LACKED;
	}
	quorate_consumer_close(consumer);
	if (error != QUORATE_OK && error != QUORATE_OUT_OF_RANGE && error != QUORATE_NOT_FOUND &&
	    !lacks_log(comparison, log)) {
		ctl_complain("the cluster's records cannot be read: %s", quorate_reason());
		quorate_close(comparison->client);
		comparison->client = NULL;
	}
	free((char *)settings[3]);
	free(log);
	return verdict;
}

static void compare_partition(struct comparison *comparison)
{
	const struct entry *entries = comparison->entries;
	/* The cluster cannot be asked for a partition without a name, such as "group 7". */
	bool is_compared = entries[0].time_ns != 0 && strchr(comparison->name, ' ') == NULL;
	bool is_exact = false; /* the cluster is known to lack the entry `high` */
	uint32_t high = comparison->count;
	uint32_t low = 0; /* the entries below it are shared */

	/* Usually all entries are shared, so the last one comes first. */
	for (uint32_t at = high - 1; is_compared && comparison->client != NULL && low < high;
	     at = (low + high) / 2) {
		enum verdict verdict = probe(comparison, entries[at].first);

		if (verdict == SHARED) {
			low = at + 1;
		} else {
			high = at;
			is_exact = verdict == LACKED;
		}
	}
	if (low == comparison->count)
		return;
	is_compared &= comparison->client != NULL;
	is_exact &= low != 0 || entries[0].first == 0;
	QR_ASSERT(low == high || !is_compared);
	comparison->has_findings = true;
	(void)printf("%s: %s offsets %" PRIu64 " to %" PRIu64 "%s\n", comparison->name,
		     is_compared ? "THE CLUSTER LACKS" : "NOT COMPARED:",
		     low != 0 ? entries[low].first : comparison->first,
		     entries[comparison->count - 1].end - 1,
		     is_compared && !is_exact ? ", roughly: deleted records hide the first one"
					      : "");
}

/** Take a line of `quorate-log list-records`, or NULL after the last one. */
static void take_line(void *context, char *line)
{
	struct comparison *comparison = context;
	struct entry *entry;

	if (line == NULL || line[0] == '#') {
		if (comparison->count != 0)
			compare_partition(comparison);
		free(comparison->name);
		comparison->name = line != NULL ? ctl_heap_print("%s", line + 2) : NULL;
		comparison->count = 0;
		return;
	}
	if (comparison->count == ENTRIES_MAX) {
		comparison->count /= 2;
		memcpy(comparison->entries, comparison->entries + comparison->count,
		       comparison->count * sizeof(*entry));
	}
	entry = &comparison->entries[comparison->count++];
	entry->first = strtoull(line, &line, 10);
	entry->end = strtoull(line, &line, 10);
	entry->time_ns = strtoull(line, NULL, 10);
	if (comparison->count == 1)
		comparison->first = entry->first;
}

static void take_origin(struct dp_ask *ask, const struct dp_answer *answer)
{
	ask->done = true;
	*(uint64_t *)ask->context = answer->status.origin;
}

/**
 * Connect to the history of a survivor, or else to any but this node's own. Other old nodes may
 * run, and must not answer for the cluster. Returns NULL if no such node answers.
 */
static struct quorate_client *connect_to_cluster(struct ctl_recovery *recovery)
{
	qr_nodes survivors = recovery->choices->survivors;
	struct quorate_options options = {.cluster = recovery->target->cluster,
					  .timeout_ms = TIMEOUT_MS};
	struct quorate_client *client = NULL;
	uint64_t origins[CTL_RECOVERY_ASKS_MAX];
	struct dp_ask asks[CTL_RECOVERY_ASKS_MAX];
	uint32_t count = ctl_recovery_list_peers(recovery, survivors != 0 ? ~survivors : 0, asks);

	for (uint32_t i = 0; i < count; i++) {
		asks[i].context = &origins[i];
		asks[i].first += QR_PARTITIONS_MAX; /* An empty page has room for the origin. */
	}
	ctl_history_follow(recovery->target->config, recovery->node->node);
	ctl_history_bind(0);
	if (!ctl_recovery_ask(recovery, asks, count, take_origin))
		return NULL;
	for (uint32_t i = 0; i < count && client == NULL; i++) {
		const struct ctl_address_text address = ctl_units_address(asks[i].ip, asks[i].port);

		if (!asks[i].done || (survivors == 0 && origins[i] == ctl_history_origin()))
			continue;
		options.endpoints = address.text;
		ctl_history_bind(origins[i]);
		if (ctl_access_connect(&options, &client) != QR_OK)
			ctl_complain("node %u: %s", asks[i].node, quorate_reason());
	}
	return client;
}

void ctl_recovery_compare(struct ctl_recovery *recovery, const char *folder)
{
	struct comparison comparison = {.client = connect_to_cluster(recovery),
					.survivors = recovery->choices->survivors};

	if (comparison.client == NULL && recovery->choices->survivors == 0)
		return; /* The restore has named the time after which everything is lost. */
	comparison.entries = ctl_heap_take(ENTRIES_MAX, sizeof(struct entry));
	ctl_recovery_begin_command(recovery, "list-records");
	ctl_recovery_add(recovery, "--");
	ctl_recovery_add(recovery, "%s", folder);
	if (!ctl_recovery_read_command(recovery, take_line, &comparison))
		(void)printf("NOT COMPARED: this node's logs cannot be read.\n");
	take_line(&comparison, NULL);
	if (comparison.has_findings) {
		(void)printf(
			"%sThose records may have been acknowledged, and stay in the old files. To "
			"append them again, see 'Records that the cluster lacks' in " QUORATE_DOCDIR
			"/operations/lost-majority.md.\n",
			comparison.client == NULL ? "To learn which of them the cluster has, start "
						    "the survivors first.\n"
						  : "");
	}
	quorate_close(comparison.client);
	free(comparison.entries);
}
