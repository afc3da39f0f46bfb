/* What handlers may ask of their request; see request.h. This file calls no handler. */
#include "control/gateway/server/request.h"

#include "control/gateway/server/connection.h"
#include "control/gateway/server/worker.h"

bool kafka_needs_groups(int64_t key)
{
	switch (key) {
	case KAFKA_KEY_offset_commit:
	case KAFKA_KEY_offset_fetch:
	case KAFKA_KEY_join_group:
	case KAFKA_KEY_heartbeat:
	case KAFKA_KEY_leave_group:
	case KAFKA_KEY_sync_group:
	case KAFKA_KEY_describe_groups:
	case KAFKA_KEY_list_groups:
	case KAFKA_KEY_consumer_group_heartbeat:
	case KAFKA_KEY_consumer_group_describe:
	case KAFKA_KEY_commit_in_transaction:
	case KAFKA_KEY_delete_groups:
	case KAFKA_KEY_offset_delete:
		return true;
	default:
		return false;
	}
}

void kafka_request_set_in_line(struct kafka_request *request, bool is_in_line)
{
	if (is_in_line && !request->is_in_line)
		TAILQ_INSERT_TAIL(&request->gateway->line, request, line_link);
	if (!is_in_line && request->is_in_line) {
		TAILQ_REMOVE(&request->gateway->line, request, line_link);
		kafka_gateway_wake_at(request->gateway, 0);
	}
	request->is_in_line = is_in_line;
}

void kafka_request_set_unsent(struct kafka_request *request, size_t size_bytes)
{
	struct dp_prefetch_pool *pool = &request->gateway->prefetches.pool;

	QR_ASSERT(pool->unsent_bytes >= request->unsent_bytes);
	pool->unsent_bytes = pool->unsent_bytes - request->unsent_bytes + size_bytes;
	request->unsent_bytes = size_bytes;
}

struct qr_span kafka_request_output(const struct kafka_request *request, size_t at)
{
	const struct kafka_splice *splice = (const void *)request->splices.data;
	size_t left = request->splices.size_bytes / sizeof(*splice);

	QR_ASSERT(at < request->frame_bytes);
	for (; left != 0 && at >= splice->at; left--, splice++) {
		size_t inside = at - splice->at;

		if (inside < splice->bytes.size_bytes) {
			return (struct qr_span){splice->bytes.data + inside,
						splice->bytes.size_bytes - inside};
		}
		at -= splice->bytes.size_bytes;
	}
	return (struct qr_span){request->response.data + at,
				(left != 0 ? splice->at : request->response.size_bytes) - at};
}

/* Clients may close right after leaving a group, and after a Produce that gets no response. */
bool kafka_request_is_abandoned(const struct kafka_request *request)
{
	const struct kafka_produce_request *produce = request->in;
	const struct kafka_consumer_group_heartbeat_request *heartbeat = request->in;

	if (request->key == KAFKA_KEY_leave_group || request->connection->sasl.is_by_certificate ||
	    (request->key == KAFKA_KEY_consumer_group_heartbeat && heartbeat->epoch < 0) ||
	    (request->key == KAFKA_KEY_produce && produce->acks == 0))
		return false;
	return request->connection->is_deserted;
}

void kafka_request_on_abandon(struct kafka_request *request, void (*cancel)(void *context),
			      void *context)
{
	struct kafka_cleanup *cleanup = kafka_pool_take(&request->pool, 1, sizeof(*cleanup));

	*cleanup = (struct kafka_cleanup){request->cleanups, cancel, context};
	request->cleanups = cleanup;
}

size_t kafka_request_bytes(const struct kafka_request *request)
{
	if (request->worker != NULL)
		return kafka_worker_bytes(request->worker);
	return sizeof(*request) + request->pool.size_bytes + request->aliases.size_bytes +
	       request->scratch.room_bytes + request->response.room_bytes;
}

void *kafka_request_state(struct kafka_request *request, size_t size_bytes)
{
	if (request->state == NULL)
		request->state = kafka_pool_take(&request->pool, 1, size_bytes);
	return request->state;
}

/* Kafka finishes the work after a timeout. The gateway does not, so it allows a second. */
void kafka_request_set_timeout(struct kafka_request *request, int32_t timeout_ms)
{
	if (timeout_ms > 0)
		request->timeout_ns = (qr_ns)(timeout_ms > 1000 ? timeout_ms : 1000) * QR_MS;
}

bool kafka_request_may_wait(struct kafka_request *request, qr_ns age_ns)
{
	age_ns = qr_earlier(age_ns, request->timeout_ns);
	if (request->gateway->now_ns >= request->started_ns + age_ns)
		return false;
	request->wake_ns = qr_earlier(request->wake_ns, request->started_ns + age_ns);
	kafka_gateway_wake_at(request->gateway, request->started_ns + age_ns);
	return true;
}

bool kafka_request_awaits(struct kafka_request *request, struct qr_span topic, int32_t index)
{
	struct kafka_gateway *gateway = request->gateway;

	return kafka_topic_partition(kafka_topics_find(&gateway->topics, topic), index) == NULL &&
	       dp_lookup_all(gateway->client, &request->lookup, DP_DEPTH_ALL) == QUORATE_AGAIN &&
	       kafka_request_may_wait(request, QR_SECOND);
}

bool kafka_request_awaits_any(struct kafka_request *request,
			      const struct kafka_wanted_topic_list *topics)
{
	for (uint32_t t = 0; t < topics->count; t++) {
		for (uint32_t p = 0; p < topics->at[t].partitions.count; p++) {
			if (kafka_request_awaits(request, topics->at[t].name,
						 topics->at[t].partitions.at[p].value))
				return true;
		}
	}
	return false;
}

void kafka_results_init(struct kafka_request *request, const struct kafka_wanted_topic *wanted,
			int16_t error, struct kafka_committed_topic *result)
{
	result->name = wanted->name;
	KAFKA_LIST_TAKE(&request->pool, &result->partitions, wanted->partitions.count);
	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		result->partitions.at[p].index = wanted->partitions.at[p].value;
		result->partitions.at[p].error = error;
	}
}

bool kafka_results_replace(const struct kafka_committed_topic_list *topics, int16_t from,
			   int16_t to)
{
	bool is_found = false;

	for (uint32_t t = 0; t < topics->count; t++) {
		for (uint32_t p = 0; p < topics->at[t].partitions.count; p++) {
			int16_t *error = &topics->at[t].partitions.at[p].error;

			is_found |= *error == from;
			*error = (int16_t)(*error == from ? to : *error);
		}
	}
	return is_found;
}
