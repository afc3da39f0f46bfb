/*
 * Works out and words the losses of changes. Owns nothing, and changes nothing in the cluster.
 * Records that cannot be counted may be lost, so an outage never hides a loss.
 */
#include "control/shared/cluster/loss.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/holder.h"
#include "control/shared/cluster/positions.h"

#include <stdlib.h>
#include <string.h>

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

/* The arguments of "%s record%s". */
#define COUNTED(count) ctl_units_count(count).text, plural(count)

void ctl_loss_set(json_t *answer, const char *loss)
{
	size_t count = json_is_array(answer) ? json_array_size(answer) : 1;

	for (size_t i = 0; i < count; i++) {
		ctl_json_set(json_is_array(answer) ? json_array_get(answer, i) : answer, "loss",
			     loss != NULL ? json_string(loss) : json_null());
	}
}

/* ---- logs ---- */

/** What a change does to the records that a log has already. */
struct effects {
	uint64_t retention_bytes; /* a bound that is lower than before; else 0 */
	uint64_t retention_age_ms;
	bool compacts; /* for the first time, or sooner than before */
	bool moves_keys;
};

static struct effects effects_of(const struct ctl_log_change *change)
{
	const struct qr_log_settings *after = &change->after;
	const struct qr_log_settings wider = qr_settings_keep_more(change->before, *after);
	bool was_suspended = change->before.compaction == QR_COMPACTION_ON;
	struct effects effects = {
		.compacts = after->compaction != QR_COMPACTION_OFF &&
			    (change->before.compaction == QR_COMPACTION_OFF ||
			     wider.compact_after_ms != after->compact_after_ms ||
			     wider.tombstone_age_ms != after->tombstone_age_ms),
		.moves_keys = change->partitions_after > change->partitions_before,
	};

	if (after->compaction == QR_COMPACTION_ON)
		return effects;
	if (was_suspended || wider.retention_bytes != after->retention_bytes)
		effects.retention_bytes = after->retention_bytes;
	if (was_suspended || wider.retention_age_ms != after->retention_age_ms)
		effects.retention_age_ms = after->retention_age_ms;
	return effects;
}

bool ctl_loss_is_possible(const struct ctl_log_change *change)
{
	const struct effects effects = effects_of(change);

	return effects.retention_bytes != 0 || effects.retention_age_ms != 0 || effects.compacts ||
	       effects.moves_keys;
}

struct contents {
	uint32_t led_partitions; /* the counts cover only these */
	uint64_t records;
	uint64_t excess_records; /* beyond a size; an estimate */
	uint64_t offloaded_records;
};

/* The estimate takes all records of a partition to be equally large. */
static uint64_t estimate_excess(uint64_t records, uint64_t size_bytes, uint64_t limit_bytes)
{
	if (limit_bytes == 0 || size_bytes <= limit_bytes || records == 0)
		return 0;
	return records - qr_earlier(records - 1, (uint64_t)((double)records * (double)limit_bytes /
							    (double)size_bytes));
}

static struct contents weigh(const struct ctl_cluster *cluster, const char *log,
			     uint64_t limit_bytes)
{
	struct contents contents = {0};

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct ctl_replica *leader =
			strcmp(cluster->partitions[i].name, log) == 0
				? ctl_cluster_leader(cluster, cluster->partitions[i].group)
				: NULL;
		uint64_t records;

		if (leader == NULL)
			continue;
		records = leader->group.end - qr_earlier(leader->group.start, leader->group.end);
		/* After a restart, a new leader counts no records until its first commit. */
		if (records == 0 && leader->group.commit < leader->group.last)
			continue;
		contents.led_partitions++;
		contents.records += records;
		contents.excess_records +=
			estimate_excess(records, leader->group.log_bytes, limit_bytes);
		contents.offloaded_records += leader->health.offloaded;
	}
	return contents;
}

bool ctl_loss_can_count(const struct ctl_log_change *change, const struct ctl_cluster *cluster)
{
	return weigh(cluster, change->log, 0).led_partitions >= change->partitions_before;
}

/** Count the records that are older than `age_ms`. Returns false if the search fails. */
static bool count_expired(struct quorate_client *client, const char *log, uint64_t age_ms,
			  uint64_t *ret_records)
{
	uint64_t now_ms = ctl_clock_wall_ms();
	const struct ctl_positions_query query = {
		log, UINT64_MAX, (now_ms - qr_earlier(age_ms, now_ms - 1)) * QR_MS, NULL};
	struct ctl_positions found;

	if (client == NULL || ctl_positions_find(client, query, &found) != QUORATE_OK)
		return false;
	*ret_records = 0;
	for (uint32_t i = 0; i < found.count; i++)
		*ret_records += found.at[i].next - qr_earlier(found.at[i].start, found.at[i].next);
	free(found.at);
	return true;
}

/** False if the log's nodes do not answer. */
static bool is_machine(struct quorate_client *client, const char *log)
{
	json_t *summary = NULL;
	bool is_found = client != NULL &&
			ctl_holder_find_machine(client, log, &summary) == QUORATE_OK &&
			json_is_object(summary);

	json_decref(summary);
	return is_found;
}

/* Begin a further clause of the text. Returns its argument. */
static char **next_clause(char **text)
{
	if (*text != NULL)
		ctl_heap_add(text, "; ");
	return text;
}

static void add_retention(char **text, const char *log, const struct effects *effects,
			  const struct contents *contents, uint64_t expired_records)
{
	bool is_estimate = contents->excess_records > expired_records;
	uint64_t records = qr_later(contents->excess_records, expired_records);

	if (records != 0) {
		ctl_heap_add(next_clause(text),
			     "log '%s' would lose %s%s of its %s record%s for good", log,
			     is_estimate ? "about " : "", ctl_units_count(records).text,
			     COUNTED(qr_later(records, contents->records)));
	} else if (effects->retention_bytes != 0 && contents->offloaded_records != 0) {
		/* Only the archive knows their size. */
		ctl_heap_add(next_clause(text),
			     "log '%s' would lose up to %s offloaded record%s for good", log,
			     COUNTED(contents->offloaded_records));
	}
}

char *ctl_loss_of_change(const struct ctl_log_change *change, const struct ctl_cluster *cluster,
			 struct quorate_client *client)
{
	const struct effects effects = effects_of(change);
	const struct contents contents = weigh(cluster, change->log, effects.retention_bytes);
	bool is_counted = contents.led_partitions >= change->partitions_before;
	uint64_t expired_records = 0;
	char *text = NULL;

	if (is_counted && contents.records == 0)
		return NULL;
	/* Retention and compaction spare the log of a state machine. */
	if (is_counted && !effects.moves_keys && is_machine(client, change->log))
		return NULL;
	if (is_counted && effects.retention_age_ms != 0) {
		is_counted = count_expired(client, change->log, effects.retention_age_ms,
					   &expired_records);
	}
	if (is_counted) {
		add_retention(&text, change->log, &effects, &contents, expired_records);
	} else if (effects.retention_bytes != 0 || effects.retention_age_ms != 0) {
		ctl_heap_add(&text,
			     "log '%s' may lose records for good, which cannot be counted while a "
			     "partition does not answer",
			     change->log);
	}
	if (effects.compacts) {
		ctl_heap_add(next_clause(&text),
			     "compaction would delete all but each key's newest record among the "
			     "%s%s record%s of log '%s', and later its tombstones",
			     is_counted ? "" : "at least ", COUNTED(contents.records), change->log);
	}
	if (effects.moves_keys) {
		ctl_heap_add(
			next_clause(&text),
			"log '%s' would have %u partitions instead of %u for good, so a reader "
			"may get a key's new records before its old ones",
			change->log, change->partitions_after, change->partitions_before);
	}
	return text;
}

char *ctl_loss_of_trim(const char *log, uint64_t records)
{
	if (records == 0)
		return NULL;
	return ctl_heap_print("log '%s' would lose %s record%s for good", log, COUNTED(records));
}

char *ctl_loss_of_deletion(const char *log, const struct ctl_cluster *cluster)
{
	const struct contents contents = weigh(cluster, log, 0);
	uint32_t partitions = 0;

	for (uint32_t i = 0; i < cluster->partition_count; i++)
		partitions += strcmp(cluster->partitions[i].name, log) == 0;
	if (partitions == 0 || contents.led_partitions < partitions) {
		return ctl_heap_print("log '%s' would be deleted for good, with all its records",
				      log);
	}
	return ctl_heap_print("log '%s' would be deleted for good, with its %s record%s", log,
			      COUNTED(contents.records));
}

/* ---- consumer groups ---- */

char *ctl_loss_of_reset(const json_t *plan)
{
	uint64_t skipped = 0;
	const json_t *move;
	size_t i;

	if (!json_is_true(json_object_get(plan, "existed")))
		return NULL;
	json_array_foreach(json_object_get(plan, "partitions"), i, move)
	{
		/* Retention may have passed the old offset. */
		uint64_t next = qr_later(ctl_json_number(move, "old_offset"),
					 ctl_json_number(move, "start"));

		skipped += qr_later(ctl_json_number(move, "offset"), next) - next;
	}
	if (skipped == 0)
		return NULL;
	return ctl_heap_print("consumer group '%s' would skip %s record%s of log '%s'",
			      ctl_json_word(plan, "group"), COUNTED(skipped),
			      ctl_json_word(plan, "log"));
}

char *ctl_loss_of_offsets(const json_t *group)
{
	return ctl_heap_print("consumer group '%s' would lose its offsets in log '%s', where %s "
			      "record%s would still be unprocessed",
			      ctl_json_word(group, "group"), ctl_json_word(group, "log"),
			      COUNTED(ctl_json_number(group, "lag_records")));
}

/* ---- copies ---- */

void ctl_shrinkage_add(struct ctl_shrinkage *shrinkage, qr_group group, qr_nodes before,
		       qr_nodes after)
{
	if (qr_nodes_count(after) >= qr_nodes_count(before))
		return;
	if (shrinkage->partitions++ != 0 && qr_nodes_count(after) >= shrinkage->voters_after)
		return;
	shrinkage->group = group;
	shrinkage->voters_before = qr_nodes_count(before);
	shrinkage->voters_after = qr_nodes_count(after);
}

char *ctl_loss_of_voters(const struct ctl_shrinkage *shrinkage, const struct ctl_cluster *cluster)
{
	const struct wire_partition *partition = ctl_cluster_partition(cluster, shrinkage->group);
	char *text;

	if (shrinkage->partitions == 0)
		return NULL;
	text = partition != NULL ? ctl_heap_print("%s/%u", partition->name, partition->partition)
				 : ctl_heap_print("group %u", shrinkage->group);
	ctl_heap_add(&text, " would have %u %s instead of %u", shrinkage->voters_after,
		     shrinkage->voters_after == 1 ? "copy" : "copies", shrinkage->voters_before);
	if (shrinkage->partitions > 1) {
		ctl_heap_add(&text, ", and %s more partition%s would lose copies too",
			     COUNTED(shrinkage->partitions - 1));
	}
	return text;
}
