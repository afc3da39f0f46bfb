/*
 * Owns the index of topics, and builds it again whenever the client has renewed its metadata.
 */
#include "control/gateway/cluster/topics.h"

#include "consensus/base/search.h"
#include "consensus/wire/known.h"
#include "dataplane/client/internal/kafka_batch.h"

#include <stdlib.h>

#define LOOKUP_NS 1000000000u

struct kafka_numbered {
	qr_group group;
	const struct quorate_partition *partition;
};

static int compare_numbers(const void *one, const void *other)
{
	const struct kafka_numbered *a = one;
	const struct kafka_numbered *b = other;

	return (a->group > b->group) - (a->group < b->group);
}

static int compare_partitions(const void *one, const void *other)
{
	const struct quorate_partition *a = one;
	const struct quorate_partition *b = other;
	int order = strcmp(a->log, b->log);

	return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static void rebuild(struct kafka_topics *topics, const struct dp_cluster_view *view)
{
	size_t count = view->partition_count;
	struct quorate_partition *sorted;
	struct kafka_topic *topic = NULL;

	kafka_pool_fini(&topics->pool);
	sorted = kafka_pool_take(&topics->pool, count, sizeof(*sorted));
	topics->all = kafka_pool_take(&topics->pool, count, sizeof(*topics->all));
	topics->numbered = kafka_pool_take(&topics->pool, count, sizeof(*topics->numbered));
	topics->count = topics->numbered_count = 0;
	topics->edition = view->edition;
	if (count == 0)
		return;
	memcpy(sorted, view->partitions, count * sizeof(*sorted));
	qsort(sorted, count, sizeof(*sorted), compare_partitions);
	for (const struct quorate_partition *next = sorted; next < sorted + count; next++) {
		if ((next->replicas & ~(qr_nodes)1) == 0)
			continue;
		if (next->partition == 0 && next->log[0] != '_') {
			topic = &topics->all[topics->count++];
			*topic = (struct kafka_topic){kafka_text(next->log), next, 0};
		}
		/* While a log grows, a node may know a later partition before an earlier one. */
		if (topic != NULL && next == topic->partitions + topic->count &&
		    next->partition == topic->count &&
		    strcmp(next->log, topic->partitions->log) == 0) {
			topic->count++;
			topics->numbered[topics->numbered_count++] =
				(struct kafka_numbered){next->group, next};
		}
	}
	qsort(topics->numbered, topics->numbered_count, sizeof(*topics->numbered), compare_numbers);
}

enum qr_error kafka_topics_follow(struct kafka_topics *topics, struct quorate_client *client,
				  qr_ns now_ns)
{
	const struct dp_cluster_view view = dp_admin_view(client);
	int error = QUORATE_AGAIN;

	topics->is_known |= 2 * (size_t)qr_nodes_count(view.witnesses) > view.node_count;
	if (topics->edition != view.edition)
		rebuild(topics, &view);
	if (now_ns >= topics->lookup_ns)
		error = dp_lookup_all(client, &topics->lookup, DP_DEPTH_MAJORITY);
	if (error != QUORATE_AGAIN) {
		topics->lookup = (struct dp_lookup_state){0};
		topics->lookup_ns = now_ns + LOOKUP_NS;
	}
	return error == QUORATE_DENIED ? QR_DENIED : QR_OK;
}

static int compare_names(const void *key, const void *element)
{
	const struct qr_span *a = key;
	const struct qr_span *b = &((const struct kafka_topic *)element)->name;
	int order = memcmp(a->data, b->data,
			   a->size_bytes < b->size_bytes ? a->size_bytes : b->size_bytes);

	return order != 0 ? order
			  : (a->size_bytes > b->size_bytes) - (a->size_bytes < b->size_bytes);
}

const struct kafka_topic *kafka_topics_find(const struct kafka_topics *topics, struct qr_span name)
{
	if (name.size_bytes == 0 || topics->count == 0)
		return NULL;
	return bsearch(&name, topics->all, topics->count, sizeof(*topics->all), compare_names);
}

bool kafka_topic_is_internal(const struct kafka_topic *topic)
{
	return kafka_is_same(topic->name, kafka_text(KAFKA_HOMES_LOG)) ||
	       kafka_is_same(topic->name, kafka_text(KAFKA_GROUPS_LOG)) ||
	       kafka_is_same(topic->name, kafka_text(KAFKA_NAMES_LOG));
}

/* No group's number is used twice in a cluster. */
struct kafka_uuid kafka_topic_id(const struct kafka_topics *topics, const struct kafka_topic *topic)
{
	struct kafka_uuid id;
	struct qr_writer writer = qr_writer_over(id.bytes, sizeof(id.bytes));

	dp_kafka_write(&writer, (int64_t)topics->cluster, 8);
	dp_kafka_write(&writer, topic->partitions[0].group, 8);
	return id;
}

const struct kafka_topic *kafka_topics_find_id(const struct kafka_topics *topics,
					       const struct kafka_uuid *id)
{
	const struct quorate_partition *first =
		kafka_topics_find_group(topics, kafka_uuid_group(id));
	const struct kafka_topic *topic =
		first != NULL ? kafka_topics_find(topics, kafka_text(first->log)) : NULL;

	if (topic == NULL || memcmp(kafka_topic_id(topics, topic).bytes, id, sizeof(*id)) != 0)
		return NULL;
	return topic;
}

const struct quorate_partition *kafka_topics_find_group(const struct kafka_topics *topics,
							qr_group group)
{
	const struct kafka_numbered *all = topics->numbered;
	uint32_t n = QR_SEARCH(all, topics->numbered_count, group, group);

	return n < topics->numbered_count && all[n].group == group ? all[n].partition : NULL;
}

const struct quorate_partition *kafka_topic_partition(const struct kafka_topic *topic,
						      int32_t index)
{
	return topic != NULL && (uint32_t)index < topic->count ? &topic->partitions[index] : NULL;
}

bool kafka_topics_is_offline(const struct kafka_topics *topics, qr_group group)
{
	return topics->health->offline_count != 0 &&
	       kafka_health_of(topics->health, group).is_offline;
}
