/*
 * Answers DescribeClientQuotas and AlterClientQuotas. Owns no state. An entity is a user or a
 * client id, and without a name it is the default. Each changed entity is one record.
 */
#include "control/shared/base/quotas.h"
#include "control/gateway/admin/principals.h"
#include "control/shared/base/distinguished.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "dataplane/host/percent.h"

#include <ctype.h>
#include <stdlib.h>

/* The protocol's own numbers. */
enum match { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

union number {
	double value;
	int64_t bits;
};

static const char *const keys[QR_TRAFFIC_KINDS] = {"producer_byte_rate", "consumer_byte_rate"};

static bool is(struct qr_span text, const char *word)
{
	return kafka_is_same(text, kafka_text(word));
}

/* ---- describing ---- */

/** A user or client goes by its bare name, unless one of each kind has a quota under that name. */
static struct kafka_quota_entity entity_of(const json_t *quotas, const char *name)
{
	bool is_id = ctl_quotas_client_id(name) != NULL || strcmp(name, CTL_QUOTA_DEFAULT_ID) == 0;
	struct kafka_quota_entity entity = {.type = kafka_text(is_id ? "client-id" : "user")};
	const char *mark = strchr(name, is_id ? '=' : ':');
	bool is_user = strncmp(name, "user:", strlen("user:")) == 0;
	bool is_bare = is_user || strncmp(name, "client:", strlen("client:")) == 0;
	char twin[CTL_QUOTA_NAME_MAX + sizeof("client")];

	if (mark == NULL)
		return entity;
	(void)snprintf(twin, sizeof(twin), "%s%s", is_user ? "client" : "user", mark);
	for (size_t q = 0; is_bare && q < json_array_size(quotas); q++)
		is_bare = strcmp(ctl_json_word(json_array_get(quotas, q), "name"), twin) != 0;
	entity.name = kafka_text(is_id || is_bare ? mark + 1 : name);
	return entity;
}

/** An entity that the filter names by its subject gets that name. */
static bool matches(const struct kafka_describe_client_quotas_request *in, const char *name,
		    struct kafka_quota_entity *entity)
{
	const struct kafka_quota_filter *filter = in->filters.at;

	if (in->filters.count != 1)
		return in->filters.count == 0 && !in->is_strict;
	if (!kafka_is_same(filter->type, entity->type))
		return false;
	if (filter->match != MATCH_NAME || entity->name.data == NULL) {
		return filter->match == MATCH_ANY ||
		       (filter->match == MATCH_DEFAULT && entity->name.data == NULL);
	}
	if (is(filter->type, "user") && is(filter->name, name))
		entity->name = filter->name;
	return kafka_is_same(filter->name, entity->name);
}

/** A filter that names a certificate matches the quota of the certificate's subject. */
static void resolve_filter(struct kafka_task *task, char ret_subject[KAFKA_SUBJECT_BYTES])
{
	const struct kafka_describe_client_quotas_request *in = task->request->in;
	json_t *all;

	if (in->filters.count != 1 || !is(in->filters.at->type, "user") ||
	    !ctl_distinguished_is_valid(in->filters.at->name))
		return;
	all = kafka_principals_list(task, 1);
	if (all != NULL)
		(void)kafka_principals_find(task, all, in->filters.at->name, ret_subject);
	json_decref(all);
}

static void describe(struct kafka_task *task)
{
	const struct kafka_describe_client_quotas_request *in = task->request->in;
	char subject[KAFKA_SUBJECT_BYTES] = "";
	struct kafka_describe_client_quotas_response *out = task->request->out;
	json_t *answer = kafka_task_ask(task, "GET", NULL, "/v1/quotas?fresh=1");
	const json_t *quotas = json_object_get(answer, "quotas");
	struct kafka_pool *pool = &task->request->pool;

	resolve_filter(task, subject);
	KAFKA_LIST_RESERVE(pool, &out->entries, json_array_size(quotas));
	for (size_t q = 0; q < json_array_size(quotas); q++) {
		const json_t *quota = json_array_get(quotas, q);
		struct kafka_quota_entity entity = entity_of(quotas, ctl_json_word(quota, "name"));
		struct kafka_described_quota *entry = &out->entries.at[out->entries.count];

		if (strcmp(ctl_json_word(quota, "name"), subject) == 0)
			entity.name = in->filters.at->name;
		if (!matches(in, ctl_json_word(quota, "name"), &entity))
			continue;
		out->entries.count++;
		if (entity.name.data != NULL)
			entity.name = kafka_pool_copy(pool, entity.name);
		KAFKA_LIST_TAKE(pool, &entry->entity, 1);
		entry->entity.at[0] = entity;
		KAFKA_LIST_RESERVE(pool, &entry->values, QR_TRAFFIC_KINDS);
		for (enum qr_traffic traffic = 0; traffic < QR_TRAFFIC_KINDS; traffic++) {
			union number rate = {
				(double)ctl_json_number(quota, CTL_QUOTA_RATE(traffic))};

			entry->values.at[entry->values.count] = (struct kafka_quota_value){
				.key = kafka_text(keys[traffic]), .double_bits = rate.bits};
			entry->values.count += rate.bits != 0;
		}
	}
	json_decref(answer);
}

bool kafka_describe_client_quotas(struct kafka_request *request,
				  struct kafka_describe_client_quotas_request *in,
				  struct kafka_describe_client_quotas_response *out)
{
	(void)in;
	return kafka_tasks_run_one(KAFKA_TASK(request, describe, out));
}

/* ---- altering ---- */

static bool add_rate(struct kafka_task *task, const struct kafka_quota_operation *operation,
		     json_t *body)
{
	enum qr_traffic traffic = is(operation->key, keys[QR_APPENDS]) ? QR_APPENDS : QR_READS;
	double value = (union number){.bits = operation->double_bits}.value;
	/* Java's Long.MAX_VALUE arrives as 2^63. */
	uint64_t rate = value >= 1 && value <= 0x1p63 ? (uint64_t)value : 0;

	if (!is(operation->key, keys[traffic])) { /* tools remove all keys that they do not set */
		return operation->removes ||
		       kafka_task_fail(task, task->invalid,
				       "the quota '%.*s' is not supported: use %s or %s",
				       KAFKA_QUOTE(operation->key), keys[QR_APPENDS],
				       keys[QR_READS]);
	}
	if (!operation->removes && (rate == 0 || (double)rate < value)) {
		return kafka_task_fail(task, task->invalid, "%s takes a whole number from 1",
				       keys[traffic]);
	}
	ctl_json_set(body, CTL_QUOTA_RATE(traffic),
		     operation->removes ? json_null()
					: ctl_json_whole(qr_earlier(rate, INT64_MAX)));
	return true;
}

/** The quota's name, percent-encoded; to free. NULL after failing the task. */
static char *name_of(struct kafka_task *task, const struct kafka_quota_entity *entity)
{
	bool is_id = is(entity->type, "client-id");
	char subject[KAFKA_SUBJECT_BYTES];
	struct qr_span name = entity->name;
	char encoded[3 * (CTL_QUOTA_NAME_MAX + 1) + 1];

	if (name.data == NULL)
		return ctl_heap_print("%s", is_id ? CTL_QUOTA_DEFAULT_ID : CTL_QUOTA_DEFAULT);
	if (!is_id &&
	    (memchr(name.data, ':', name.size_bytes) == NULL || ctl_distinguished_is_valid(name))) {
		json_t *all = kafka_principals_list(task, 1);
		bool is_found = all != NULL && kafka_principals_find(task, all, name, subject);

		if (is_found && kafka_principal_is_certificate(name) &&
		    json_object_get(all, subject) == NULL) {
			is_found =
				kafka_task_fail(task, task->invalid,
						"no subject has the certificate '%.*s': give it to "
						"a user, or add an ACL for it",
						KAFKA_QUOTE(name));
		}
		json_decref(all);
		if (!is_found)
			return NULL;
		name = kafka_text(subject);
	}
	(void)dp_percent_encode(encoded, name.data,
				qr_earlier(name.size_bytes, CTL_QUOTA_NAME_MAX + 1), "");
	return ctl_heap_print("%s%s", is_id ? CTL_QUOTA_ID_PREFIX : "", encoded);
}

static void alter_entity(struct kafka_task *task, const struct kafka_quota_change *change,
			 bool is_dry_run)
{
	const struct kafka_quota_entity *entity = change->entity.at;
	json_t *body = json_object();
	char *name = NULL;

	if (change->entity.count != 1) {
		(void)kafka_task_fail(task, task->invalid,
				      "a quota is for either a user or a client id: name one");
	} else if (!is(entity->type, "user") && !is(entity->type, "client-id")) {
		(void)kafka_task_fail(
			task, task->invalid,
			"quotas for '%.*s' are not supported: name a user or a client id",
			KAFKA_QUOTE(entity->type));
	}
	for (uint32_t o = 0; *task->error == KAFKA_OK && o < change->operations.count; o++)
		(void)add_rate(task, &change->operations.at[o], body);
	if (*task->error == KAFKA_OK && json_object_size(body) != 0)
		name = name_of(task, entity);
	if (name != NULL) {
		json_decref(kafka_task_ask(task, "PATCH", body, "/v1/quotas/%s%s", name,
					   is_dry_run ? "?dry_run=1" : ""));
	}
	free(name);
	json_decref(body);
}

static void alter(struct kafka_task *task)
{
	const struct kafka_alter_client_quotas_request *in = task->request->in;
	struct kafka_alter_client_quotas_response *out = task->request->out;

	for (uint32_t e = 0; *task->error == KAFKA_OK && e < in->entries.count; e++) {
		struct kafka_altered_quota *result = &out->entries.at[e];

		alter_entity(&KAFKA_SUBTASK(task, result), &in->entries.at[e], in->validate_only);
		if (result->error == KAFKA_REQUEST_TIMED_OUT)
			KAFKA_INHERIT((struct kafka_outcome *)task->out, result);
	}
}

bool kafka_alter_client_quotas(struct kafka_request *request,
			       struct kafka_alter_client_quotas_request *in,
			       struct kafka_alter_client_quotas_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	if (out->entries.at == NULL)
		KAFKA_LIST_TAKE(&request->pool, &out->entries, in->entries.count);
	if (!kafka_tasks_run_one(KAFKA_TASK(request, alter, outcome)))
		return false;
	for (uint32_t e = 0; e < in->entries.count; e++) {
		out->entries.at[e].entity = in->entries.at[e].entity;
		KAFKA_INHERIT(&out->entries.at[e], outcome);
	}
	return true;
}
