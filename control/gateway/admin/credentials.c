/*
 * Answers DescribeUserScramCredentials and AlterUserScramCredentials. Owns no state. All changes
 * of one user are one record.
 */
#include "control/gateway/admin/principals.h"
#include "control/shared/base/json.h"

#include <nettle/base16.h>

#define SALT_MAX_BYTES 96

/* The protocol's own numbers. */
enum mechanism { SHA_256 = 1, SHA_512 };

static int32_t iterations_of(const json_t *holder, int mechanism)
{
	return (int32_t)ctl_json_number(holder, mechanism == SHA_256 ? "scram_sha_256_iterations"
								     : "scram_sha_512_iterations");
}

static bool list_credentials(struct kafka_pool *pool, const json_t *holder,
			     struct kafka_credential_list *list)
{
	KAFKA_LIST_RESERVE(pool, list, 2);
	for (int m = SHA_256; m <= SHA_512; m++) {
		list->at[list->count] = (struct kafka_credential){
			.mechanism = (int8_t)m, .iterations = iterations_of(holder, m)};
		list->count += iterations_of(holder, m) != 0;
	}
	return list->count != 0;
}

static void describe(struct kafka_task *task)
{
	const struct kafka_describe_credentials_request *in = task->request->in;
	struct kafka_describe_credentials_response *out = task->request->out;
	struct kafka_pool *pool = &task->request->pool;
	json_t *all = kafka_principals_list(task, in->users.count);
	char subject[KAFKA_SUBJECT_BYTES];
	const char *key;
	json_t *holder;

	KAFKA_LIST_RESERVE(pool, &out->users, json_object_size(all) + in->users.count);
	task->invalid = KAFKA_RESOURCE_NOT_FOUND;
	for (uint32_t u = 0; all != NULL && u < in->users.count; u++) {
		struct kafka_described_user *user = &out->users.at[out->users.count++];

		user->name = in->users.at[u].name;
		if (kafka_principals_find(&KAFKA_SUBTASK(task, user), all, user->name, subject) &&
		    !list_credentials(pool, json_object_get(all, subject), &user->credentials))
			user->error = KAFKA_RESOURCE_NOT_FOUND;
	}
	json_object_foreach(in->users.count == 0 ? all : NULL, key, holder)
	{
		struct kafka_described_user *user = &out->users.at[out->users.count];
		struct qr_span name = kafka_text(ctl_json_word(holder, "name"));
		struct kafka_outcome unused;
		bool is_unique =
			kafka_principals_find(&KAFKA_SUBTASK(task, &unused), all, name, subject);

		user->name = kafka_pool_copy(pool, is_unique ? name : kafka_text(key));
		out->users.count += list_credentials(pool, holder, &user->credentials);
	}
	json_decref(all);
}

bool kafka_describe_credentials(struct kafka_request *request,
				struct kafka_describe_credentials_request *in,
				struct kafka_describe_credentials_response *out)
{
	(void)in;
	if (kafka_subject(request)[0] == '\0') /* tools list the users of an open cluster too */
		return true;
	return kafka_tasks_run_one(KAFKA_TASK(request, describe, out));
}

/* ---- altering ---- */

/** The deletions come first, and have no salt. */
static struct kafka_new_credential change_at(const struct kafka_alter_credentials_request *in,
					     uint32_t at)
{
	return at >= in->deletions.count
		       ? in->upsertions.at[at - in->deletions.count]
		       : (struct kafka_new_credential){.name = in->deletions.at[at].name,
						       .mechanism = in->deletions.at[at].mechanism};
}

static bool add_change(struct kafka_task *task, const json_t *holder,
		       struct kafka_new_credential change, json_t *body)
{
	const char *member = change.mechanism == SHA_256 ? "scram_sha_256" : "scram_sha_512";
	size_t key_bytes = change.mechanism == SHA_256 ? 32 : 64;
	char hex[2 * (64 + SALT_MAX_BYTES) + 1] = "";

	if (change.mechanism != SHA_256 && change.mechanism != SHA_512)
		return kafka_task_fail(task, KAFKA_UNSUPPORTED_SASL_MECHANISM, "unknown mechanism");
	if (json_object_get(body, member) != NULL)
		return kafka_task_fail(task, KAFKA_DUPLICATE_RESOURCE, "a mechanism occurs twice");
	if (change.salt.data == NULL) {
		ctl_json_set(body, member, json_null());
		return iterations_of(holder, change.mechanism) != 0 ||
		       kafka_task_fail(task, KAFKA_RESOURCE_NOT_FOUND,
				       "the user has no such credential");
	}
	if (json_is_true(json_object_get(holder, "has_password"))) {
		return kafka_task_fail(task, KAFKA_UNACCEPTABLE_CREDENTIAL,
				       "the user's old password would stay valid: change or remove "
				       "it with 'quorate user alter'");
	}
	if (change.salted_password.size_bytes != key_bytes ||
	    change.salt.size_bytes > SALT_MAX_BYTES || (uint32_t)change.iterations > UINT16_MAX) {
		return kafka_task_fail(
			task, KAFKA_UNACCEPTABLE_CREDENTIAL,
			"the salt, the salted password or the iterations are out of range");
	}
	base16_encode_update(hex, key_bytes, change.salted_password.data);
	base16_encode_update(hex + 2 * key_bytes, change.salt.size_bytes, change.salt.data);
	ctl_json_set(body, member, json_sprintf("%04x%s", (unsigned)change.iterations, hex));
	explicit_bzero(hex, sizeof(hex));
	return true;
}

static void alter_user(struct kafka_task *task, const json_t *all, struct qr_span name)
{
	const struct kafka_alter_credentials_request *in = task->request->in;
	char subject[KAFKA_SUBJECT_BYTES];
	json_t *body = json_object();

	/* Guesses at a client's secret are not limited, so that secret must be random. */
	if (kafka_principal_is_certificate(name)) {
		(void)kafka_task_fail(task, task->invalid, "a SCRAM user's name cannot have '='");
	} else if (kafka_principals_find(task, all, name, subject) &&
		   strncmp(subject, "user:", strlen("user:")) != 0) {
		(void)kafka_task_fail(
			task, task->invalid,
			"the cluster draws the secret of %s: see 'quorate client alter'", subject);
	}
	for (uint32_t c = 0;
	     *task->error == KAFKA_OK && c < in->deletions.count + in->upsertions.count; c++) {
		if (kafka_is_same(change_at(in, c).name, name)) {
			(void)add_change(task, json_object_get(all, subject), change_at(in, c),
					 body);
		}
	}
	if (*task->error == KAFKA_OK)
		kafka_principals_change(task, all, subject, json_incref(body));
	json_decref(body);
}

static void alter(struct kafka_task *task)
{
	const struct kafka_alter_credentials_request *in = task->request->in;
	struct kafka_alter_credentials_response *out = task->request->out;
	json_t *all = kafka_principals_list(task, in->deletions.count + in->upsertions.count);

	task->invalid = KAFKA_UNACCEPTABLE_CREDENTIAL;
	for (uint32_t u = 0; *task->error == KAFKA_OK && u < out->users.count; u++) {
		struct kafka_altered_user *user = &out->users.at[u];

		alter_user(&KAFKA_SUBTASK(task, user), all, user->name);
		if (user->error == KAFKA_REQUEST_TIMED_OUT)
			KAFKA_INHERIT((struct kafka_outcome *)task->out, user);
	}
	json_decref(all);
}

bool kafka_alter_credentials(struct kafka_request *request,
			     struct kafka_alter_credentials_request *in,
			     struct kafka_alter_credentials_response *out)
{
	uint32_t count = in->deletions.count + in->upsertions.count;
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	if (out->users.at == NULL) { /* each name gets one result */
		json_t *seen = json_object();

		KAFKA_LIST_RESERVE(&request->pool, &out->users, count);
		for (uint32_t c = 0; c < count; c++) {
			struct qr_span name = change_at(in, c).name;

			out->users.at[out->users.count].name = name;
			(void)json_object_setn_new_nocheck(seen, (const char *)name.data,
							   name.size_bytes, json_true());
			out->users.count = (uint32_t)json_object_size(seen);
		}
		json_decref(seen);
	}
	if (!kafka_tasks_run_one(KAFKA_TASK(request, alter, outcome)))
		return false;
	for (uint32_t u = 0; u < out->users.count; u++)
		KAFKA_INHERIT(&out->users.at[u], outcome);
	return true;
}
