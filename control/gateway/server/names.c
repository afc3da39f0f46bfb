/*
 * Owns the gateway's copy of the stored names, and its reader and producer of their log.
 *
 * A record is only a name, and each reader computes the alias. So no record can rename anything,
 * and duplicates are harmless. A request's name counts as stored once the reader has delivered it.
 * A name that is missing, after a crash or for want of memory, is stored again at its next use.
 */
#include "control/gateway/server/names.h"

#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/security/rights.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"

#define KNOWN_MAX_BYTES ((size_t)8 << 20)
#define LOAD_NS (10 * QR_SECOND)
#define STORE_NS (10 * QR_SECOND)
#define LOOKUP_NS (50 * QR_MS)

/* ---- reading ---- */

/** Forget the names that were used longest ago, except those of topics that exist. */
static void make_room(struct kafka_gateway *gateway)
{
	struct kafka_aliases *known = &gateway->names.known;
	void *at = json_object_iter(known->names);

	while (at != NULL && known->size_bytes > KNOWN_MAX_BYTES / 4 * 3) {
		const char *alias = json_object_iter_key(at);

		at = json_object_iter_next(known->names, at);
		if (kafka_topics_find(&gateway->topics, kafka_text(alias)) == NULL)
			kafka_aliases_remove(known, alias);
	}
}

static void on_batch(void *context, const struct quorate_batch *batch)
{
	struct kafka_gateway *gateway = context;
	size_t cursor = 0;
	size_t size_bytes;
	const void *data;

	while (!batch->opaque && quorate_batch_next(batch, &cursor, &data, &size_bytes)) {
		const struct qr_span name = {data, size_bytes};

		if (size_bytes <= INT16_MAX && kafka_needs_alias(name))
			(void)kafka_aliases_add(&gateway->names.known, name);
		if (gateway->names.known.size_bytes > KNOWN_MAX_BYTES)
			make_room(gateway);
	}
}

/** Ask for the log's range, and then open the reader. */
static void begin_reading(struct kafka_gateway *gateway)
{
	struct kafka_names *names = &gateway->names;
	struct quorate_reader_options options = {.follow = true,
						 .record_max_bytes = QR_RECORD_MAX_BYTES,
						 .on_batch = on_batch,
						 .user = gateway};
	int error = QUORATE_OK;

	if (names->tail == NULL)
		error = quorate_tail_async(gateway->client, KAFKA_NAMES_LOG, 0, &names->tail);
	if (error == QUORATE_OK)
		error = quorate_tail_wait(names->tail, 0, &options.from, &names->end);
	if (error == QUORATE_AGAIN)
		return;
	quorate_query_close(names->tail);
	names->tail = NULL;
	names->retry_ns = gateway->now_ns + QR_SECOND;
	if (names->next > options.from && names->next <= names->end)
		options.from = names->next;
	if (error == QUORATE_OK) {
		(void)quorate_reader_open_async(gateway->client, KAFKA_NAMES_LOG, 0, &options,
						&names->reader);
	}
}

/** Only the daemons know the name of a log that was created without a gateway. */
static void adopt_names(struct kafka_gateway *gateway)
{
	gateway->names.adopt_ns = gateway->now_ns + QR_SECOND;
	for (uint32_t t = 0; t < gateway->topics.count; t++) {
		struct qr_span alias = gateway->topics.all[t].name;
		struct ctl_name name = {""};

		if (!seal_is_alias(alias) || kafka_names_have(&gateway->names, alias))
			continue;
		memcpy(name.text, alias.data, alias.size_bytes);
		name = ctl_names_find(name.text);
		if (kafka_needs_alias(kafka_text(name.text))) {
			(void)kafka_aliases_add(&gateway->names.known, kafka_text(name.text));
		} else {
			gateway->loops->sessions.wants_names = true;
		}
	}
}

void kafka_names_follow(struct kafka_gateway *gateway)
{
	const struct kafka_topic *topic =
		kafka_topics_find(&gateway->topics, kafka_text(KAFKA_NAMES_LOG));
	qr_group log = topic != NULL ? topic->partitions[0].group : 0;
	struct kafka_names *names = &gateway->names;

	if (log != names->log) {
		quorate_query_close(names->tail);
		quorate_reader_close(names->reader);
		quorate_producer_close(names->producer);
		kafka_aliases_fini(&names->known);
		*names = (struct kafka_names){
			.log = log, .loading_ns = log != 0 ? gateway->now_ns + LOAD_NS : 0};
	}
	if (gateway->now_ns >= names->adopt_ns)
		adopt_names(gateway);
	if (log != 0 && names->reader == NULL && gateway->now_ns >= names->retry_ns)
		begin_reading(gateway);
	if (names->reader == NULL)
		return;
	names->next = quorate_reader_next(names->reader);
	if (names->next >= names->end)
		names->loading_ns = 0;
	if (quorate_reader_done(names->reader, NULL)) {
		quorate_reader_close(names->reader);
		names->reader = NULL;
	}
}

/* ---- storing ---- */

static void create(struct kafka_request *request)
{
	request->storing.has_ended = !kafka_daemon_create_log(
		request->gateway, KAFKA_NAMES_LOG, 1, 0, "a name that Quorate cannot hold needs");
}

static void find_log(struct kafka_request *request)
{
	struct kafka_topics *topics = &request->gateway->topics;

	topics->lookup_ns = qr_earlier(topics->lookup_ns, request->gateway->now_ns + LOOKUP_NS);
	if (topics->is_known && !request->storing.has_created)
		request->storing.has_created = kafka_worker_start(request, create);
}

/** Returns false if the producer is not ready. */
static bool append(struct kafka_gateway *gateway, const json_t *name)
{
	struct quorate_producer **producer = &gateway->names.producer;
	int error = QUORATE_OK;

	if (*producer == NULL) {
		error = quorate_producer_open_async(gateway->client, KAFKA_NAMES_LOG, 0, NULL,
						    producer);
	}
	if (error == QUORATE_OK) {
		error = quorate_append(*producer, json_string_value(name), json_string_length(name),
				       NULL);
	}
	if (error != QUORATE_OK && error != QUORATE_AGAIN) {
		quorate_producer_close(*producer);
		*producer = NULL;
	}
	return error == QUORATE_OK;
}

bool kafka_names_admit_group(const struct kafka_gateway *gateway, struct qr_span group)
{
	return gateway->groups.homes[kafka_home_index(group)].state != KAFKA_HOME_ABSENT ||
	       kafka_names_have(&gateway->names, group);
}

void kafka_names_give_groups(const struct kafka_request *request)
{
	struct kafka_group *group;
	const char *alias;
	json_t *name;

	json_object_foreach(request->aliases.names, alias, name)
	{
		(void)kafka_group_find(&request->gateway->groups, kafka_text(alias), &group);
		if (group != NULL &&
		    kafka_group_set_full_name(
			    group, kafka_aliases_find(&request->aliases, kafka_text(alias))))
			kafka_group_changed(group);
	}
}

/** True if the request uses this name in a way that needs it stored. */
static bool needs(const struct kafka_request *request, int16_t key, struct qr_span alias)
{
	const struct kafka_metadata_request *metadata = request->in;
	const struct kafka_join_group_request *join = request->in;
	const struct kafka_offset_commit_request *commit = request->in;
	const struct kafka_commit_in_transaction_request *claim = request->in;

	if (kafka_needs_groups(key) && kafka_names_admit_group(request->gateway, alias))
		return false;
	switch (key) {
	case KAFKA_KEY_metadata:
		if (kafka_topics_find(&request->gateway->topics, alias) != NULL)
			return kafka_may_quietly(request, KAFKA_DESCRIBE, alias);
		return request->gateway->creates_topics && metadata->allows_creation != 0 &&
		       kafka_may_quietly(request, KAFKA_CREATE, alias);
	case KAFKA_KEY_create_topics:
		return kafka_may_quietly(request, KAFKA_CREATE, alias);
	case KAFKA_KEY_consumer_group_heartbeat: /* only its group has an alias */
		return kafka_may_quietly(request, SEAL_GROUP, alias);
	case KAFKA_KEY_join_group:
		return kafka_is_same(alias, join->group) &&
		       kafka_may_quietly(request, SEAL_GROUP, alias);
	case KAFKA_KEY_offset_commit:
		return kafka_is_same(alias, commit->group) &&
		       kafka_may_quietly(request, SEAL_GROUP, alias);
	case KAFKA_KEY_commit_in_transaction:
		return kafka_is_same(alias, claim->group) &&
		       kafka_may_quietly(request, SEAL_GROUP, alias);
	default:
		return false;
	}
}

/** Move the request's known names to the young end of a table that may soon be full. */
static void renew(const struct kafka_request *request)
{
	struct kafka_aliases *known = &request->gateway->names.known;
	const char *alias;
	json_t *name;

	if (known->size_bytes < KNOWN_MAX_BYTES / 2)
		return;
	json_object_foreach(request->aliases.names, alias, name)
	{
		if (json_object_del(known->names, alias) == 0)
			ctl_json_set(known->names, alias, json_incref(name));
	}
}

/** Returns true while a name that the request needs is missing. */
static bool store(struct kafka_request *request, int16_t key)
{
	struct kafka_gateway *gateway = request->gateway;
	const struct kafka_names *names = &gateway->names;
	bool is_missing = false;
	const char *alias;
	json_t *name;

	json_object_foreach(request->aliases.names, alias, name)
	{
		if (!needs(request, key, kafka_text(alias)) ||
		    kafka_names_have(names, kafka_text(alias)))
			continue;
		if (names->log == 0)
			find_log(request);
		if (names->log == 0 || names->loading_ns != 0 || request->storing.has_appended ||
		    !append(gateway, name))
			return true;
		is_missing = true;
	}
	request->storing.has_appended = true;
	return is_missing;
}

/** True if the response may have names that the request lacks. */
static bool is_list(const struct kafka_request *request, int16_t key)
{
	const struct kafka_metadata_request *metadata = request->in;
	const struct kafka_describe_topic_partitions_request *page = request->in;

	if (key == KAFKA_KEY_describe_topic_partitions)
		return page->topics.count == 0;
	if (key == KAFKA_KEY_metadata)
		return metadata->topics.count == 0 || metadata->topics.at[0].name.size_bytes == 0;
	return key == KAFKA_KEY_offset_fetch || key == KAFKA_KEY_list_groups ||
	       key == KAFKA_KEY_describe_log_dirs || key == KAFKA_KEY_describe_transactions ||
	       key == KAFKA_KEY_delete_topics || key == KAFKA_KEY_consumer_group_describe;
}

static bool is_reachable(const struct kafka_gateway *gateway)
{
	return gateway->names.log == 0 || !kafka_gateway_cannot_reach(gateway, gateway->names.log);
}

bool kafka_names_await(struct kafka_request *request, int16_t key)
{
	const struct kafka_gateway *gateway = request->gateway;

	if (gateway->now_ns < gateway->names.loading_ns && is_list(request, key) &&
	    is_reachable(gateway))
		return true;
	if (request->aliases.names == NULL || request->storing.has_ended)
		return false;
	/* Metadata must keep a topic's clients going while the log has no quorum. */
	if (kafka_request_may_wait(request, key == KAFKA_KEY_metadata ? QR_SECOND : STORE_NS) &&
	    is_reachable(gateway) && store(request, key))
		return true;
	renew(request);
	request->storing.has_ended = true;
	request->started_ns = gateway->now_ns; /* the handler gets its whole time */
	return false;
}
