/*
 * Decodes a request, calls its handler from the table of requests, and encodes the response.
 * ApiVersions, which shows that table to clients, is here too.
 */
#include "control/gateway/server/request.h"

#include "control/gateway/server/connection.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/heap.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <stdlib.h>

#define SIZE_BYTES 4
#define HOME_WAIT_NS (3 * QR_SECOND)

struct kafka_api {
	int16_t key;
	int16_t first;
	int16_t last;
	int16_t first_flexible;
	const struct kafka_shape *(*request)(void);
	const struct kafka_shape *(*response)(void);
	bool (*handle)(struct kafka_request *request);
};

#define CALL(name, key, first, last, flexible)                                                     \
	static bool call_##name(struct kafka_request *request)                                     \
	{                                                                                          \
		return kafka_##name(request, request->in, request->out);                           \
	}
KAFKA_APIS(CALL)

#define ROW(name, key, first, last, flexible)                                                      \
	{key,                                                                                      \
	 first,                                                                                    \
	 last,                                                                                     \
	 flexible,                                                                                 \
	 kafka_##name##_request_shape,                                                             \
	 kafka_##name##_response_shape,                                                            \
	 call_##name},
static const struct kafka_api apis[] = {KAFKA_APIS(ROW)};
#define API_COUNT (sizeof(apis) / sizeof(apis[0]))

static bool mentions(struct qr_span text, const char *word)
{
	return text.size_bytes != 0 &&
	       memmem(text.data, text.size_bytes, word, strlen(word)) != NULL;
}

/** True for librdkafka from 2.0 on. A binding writes its own version before that of the library. */
static bool is_librdkafka_2(struct qr_span version)
{
	if (mentions(version, "rdkafka-"))
		return !mentions(version, "rdkafka-0.") && !mentions(version, "rdkafka-1.");
	return version.size_bytes != 0 && version.data[0] >= '2' && version.data[0] <= '9';
}

bool kafka_api_versions(struct kafka_request *request, struct kafka_api_versions_request *in,
			struct kafka_api_versions_response *out)
{
	out->greeting = kafka_peers_greet(request->gateway, request->client, &request->pool);
	if (out->greeting.data != NULL)
		request->dialect.version = KAFKA_PROBE_VERSION;
	request->connection->is_librdkafka =
		in != NULL && (mentions(in->software_name, "rdkafka") ||
			       mentions(in->software_name, "confluent-kafka") ||
			       mentions(in->software_version, "rdkafka"));
	request->connection->resumes_commits = in != NULL && request->connection->is_librdkafka &&
					       is_librdkafka_2(in->software_version);
	out->error = in != NULL ? KAFKA_OK : KAFKA_UNSUPPORTED_VERSION;
	KAFKA_LIST_TAKE(&request->pool, &out->supported, 1);
	out->supported.at[0].name = kafka_text("transaction.version");
	out->finalized = out->supported;
	KAFKA_LIST_TAKE(&request->pool, &out->apis, API_COUNT);
	for (size_t a = 0; a < API_COUNT; a++) {
		out->apis.at[a].key = apis[a].key;
		out->apis.at[a].last = apis[a].last;
		/* librdkafka compresses only for brokers that name Produce 0. So does Kafka 4. */
		if (apis[a].key != KAFKA_KEY_produce)
			out->apis.at[a].first = apis[a].first;
	}
	return true;
}

/** Returns the problem, or NULL. */
static const char *decode(struct kafka_request *request, struct qr_span frame)
{
	struct qr_reader reader = qr_reader_over(frame.data, frame.size_bytes);
	int64_t key = dp_kafka_read(&reader, 2);
	int16_t version = (int16_t)dp_kafka_read(&reader, 2);
	const struct kafka_api *api = apis;

	request->correlation = (int32_t)dp_kafka_read(&reader, 4);
	request->client = kafka_read_string(&reader);
	while (api < apis + API_COUNT && api->key != key)
		api++;
	if (reader.failed)
		return "a malformed request";
	if (api == apis + API_COUNT)
		return "a kind of request that the gateway does not offer";
	request->api = api;
	request->key = api->key;
	request->out = kafka_pool_take(&request->pool, 1, api->response()->size_bytes);
	if (version < api->first || version > api->last) {
		/* A newer client learns the versions from a response of version 0. */
		return key == KAFKA_KEY_api_versions
			       ? NULL
			       : "a version of a request that the gateway does not offer";
	}
	request->dialect = (struct kafka_dialect){version, version >= api->first_flexible,
						  &request->aliases, false, NULL};
	if (request->dialect.is_flexible)
		kafka_skip_tags(&reader);
	request->in = kafka_decode(&reader, api->request(), request->dialect, &request->pool);
	return request->in != NULL ? NULL : "a malformed request, or one with too many elements";
}

struct kafka_request *kafka_request_create(struct kafka_gateway *gateway, struct qr_span frame,
					   const char **ret_problem)
{
	struct kafka_request *request = ctl_heap_take(1, sizeof(*request));

	request->gateway = gateway;
	request->aliases.fallback = &gateway->names.known;
	request->started_ns = gateway->now_ns;
	request->timeout_ns = UINT64_MAX;
	*ret_problem = decode(request, kafka_pool_copy(&request->pool, frame));
	if (*ret_problem == NULL)
		return request;
	kafka_request_destroy(request);
	return NULL;
}

void kafka_request_destroy(struct kafka_request *request)
{
	kafka_request_set_in_line(request, false);
	kafka_request_set_unsent(request, 0);
	kafka_worker_join(request);
	kafka_buffer_fini(&request->splices);
	kafka_aliases_fini(&request->aliases);
	kafka_pool_fini(&request->pool);
	kafka_buffer_fini(&request->scratch);
	kafka_buffer_fini(&request->response);
	free(request);
}

static void encode(struct kafka_request *request)
{
	struct kafka_buffer *response = &request->response;
	const struct kafka_splice *splices;
	struct qr_writer size;

	QR_ASSERT(response->size_bytes == 0);
	if (request->key == KAFKA_KEY_fetch)
		request->dialect.splices = &request->splices;
	kafka_buffer_add_int(response, 0, SIZE_BYTES);
	kafka_buffer_add_int(response, request->correlation, 4);
	/* A client must be able to read this header before it knows the versions. */
	if (request->dialect.is_flexible && request->key != KAFKA_KEY_api_versions)
		kafka_buffer_add_varint(response, 0);
	request->is_fatal |=
		!kafka_encode(response, request->api->response(), request->dialect, request->out);
	splices = (const void *)request->splices.data;
	request->frame_bytes = response->size_bytes;
	for (size_t s = 0; s < request->splices.size_bytes / sizeof(*splices); s++)
		request->frame_bytes += splices[s].bytes.size_bytes;
	size = qr_writer_over(response->data, SIZE_BYTES);
	dp_kafka_write(&size, (int64_t)request->frame_bytes - SIZE_BYTES, SIZE_BYTES);
}

/** The group that a request is about; null if the request has a list of groups, or names none. */
static struct qr_span group_of(const struct kafka_request *request)
{
	const struct kafka_shape *shape = request->api->request();
	struct qr_span name = {0};

	for (size_t f = 0; f < shape->field_count; f++) {
		if (shape->fields[f].type == KAFKA_GROUP) {
			memcpy(&name, (uint8_t *)request->in + shape->fields[f].offset,
			       sizeof(name));
		}
	}
	return name;
}

/**
 * True while the request's home is about to serve. After an error, clients would back off for
 * longer. A handler that has begun is not held during a load, and so notices the loss of its group.
 */
static bool awaits_home(const struct kafka_request *request)
{
	qr_ns leased_ns = request->gateway->leased_ns;

	if (!kafka_needs_groups(request->key))
		return false;
	/* The process may have been paused since the store last checked its leases. */
	if (leased_ns != 0 && dp_time_now() >= leased_ns) {
		kafka_gateway_wake_at(request->gateway, leased_ns);
		return true;
	}
	for (uint32_t h = 0; h < KAFKA_GROUP_HOMES; h++) {
		const struct kafka_home *home = &request->gateway->groups.homes[h];
		bool is_held = home->state == KAFKA_HOME_PAUSED ||
			       (home->state == KAFKA_HOME_LOADING && request->state == NULL);

		if (is_held && request->gateway->now_ns < home->entered_ns + HOME_WAIT_NS &&
		    (group_of(request).data == NULL || kafka_home_index(group_of(request)) == h))
			return true;
	}
	return false;
}

/** Returns true when the request has ended. */
static bool run(struct kafka_request *request)
{
	if (!kafka_request_is_abandoned(request)) {
		return !kafka_names_await(request, request->key) && !awaits_home(request) &&
		       request->api->handle(request);
	}
	for (; request->cleanups != NULL; request->cleanups = request->cleanups->next)
		request->cleanups->cancel(request->cleanups->context);
	kafka_request_set_in_line(request, false);
	request->is_silent = true;
	return request->pending_batches == 0;
}

void kafka_request_advance(struct kafka_request *request)
{
	request->is_asleep = false;
	request->wake_ns = UINT64_MAX;
	if (request->is_done || kafka_worker_is_busy(request) || !run(request))
		return;
	QR_ASSERT(request->pending_batches == 0);
	request->is_done = true;
	kafka_throttle_finish(request);
	if (kafka_needs_groups(request->key))
		kafka_names_give_groups(request);
	if (!request->is_silent)
		encode(request);
	kafka_pool_fini(&request->pool);
	if (request->splices.size_bytes == 0)
		kafka_buffer_fini(&request->scratch);
	if (request->key == KAFKA_KEY_fetch)
		kafka_request_set_unsent(request, kafka_request_bytes(request));
}
