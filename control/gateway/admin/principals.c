/*
 * Finds and changes users and clients at the daemon, which checks the rights. Owns nothing.
 */
#include "control/gateway/admin/principals.h"

#include "control/shared/base/distinguished.h"
#include "control/shared/base/json.h"

#include <ctype.h>
#include <gnutls/crypto.h>

#define ITEMS_MAX 8192u
#define NAME_MAX_BYTES 40
#define HASH_DIGITS 20
#define STEM_BYTES (NAME_MAX_BYTES - 1 - HASH_DIGITS)

static bool add_kind(struct kafka_task *task, json_t *all, const char *kind, const char *plural)
{
	json_t *answer = kafka_task_ask(task, "GET", NULL, "/v1/%s?fresh=1", plural);
	char subject[KAFKA_SUBJECT_BYTES];
	json_t *holder;
	size_t h;

	json_array_foreach(json_object_get(answer, plural), h, holder)
	{
		(void)snprintf(subject, sizeof(subject), "%s:%s", kind,
			       ctl_json_word(holder, "name"));
		ctl_json_set(all, subject, json_incref(holder));
	}
	json_decref(answer);
	return *task->error == KAFKA_OK;
}

json_t *kafka_principals_list(struct kafka_task *task, uint32_t item_count)
{
	json_t *all = json_object();

	if (kafka_subject(task->request)[0] == '\0') {
		(void)kafka_task_fail(
			task, KAFKA_SECURITY_DISABLED,
			"the cluster is open: see 'quorate auth enable', and log in with SASL");
	} else if (item_count > ITEMS_MAX) {
		(void)kafka_task_fail(task, KAFKA_POLICY_VIOLATION,
				      "a request has at most %u items: split it", ITEMS_MAX);
	} else if (add_kind(task, all, "user", "users") &&
		   add_kind(task, all, "client", "clients")) {
		return all;
	}
	json_decref(all);
	return NULL;
}

static bool skip(struct qr_span *name, const char *prefix)
{
	size_t length = strlen(prefix);

	if (name->size_bytes < length || memcmp(name->data, prefix, length) != 0)
		return false;
	*name = (struct qr_span){name->data + length, name->size_bytes - length};
	return true;
}

/*
 * The subject that has this certificate; otherwise a new user, named after the first value and a
 * hash. Its 100 bits keep two new names of one request apart.
 */
static bool find_certificate(struct kafka_task *task, const json_t *all, struct qr_span name,
			     char ret_subject[KAFKA_SUBJECT_BYTES])
{
	char stem[STEM_BYTES + 1] = "";
	char digits[HASH_DIGITS + 1] = "";
	const char *subject;
	uint8_t hash[32];
	json_t *holder;
	size_t size_bytes = 0;

	if (!ctl_distinguished_is_valid(name) ||
	    gnutls_hash_fast(GNUTLS_DIG_SHA256, name.data, name.size_bytes, hash) < 0) {
		return kafka_task_fail(task, task->invalid,
				       "'%.*s' must be " CTL_DISTINGUISHED_FORM, KAFKA_QUOTE(name));
	}
	json_object_foreach((json_t *)all, subject, holder)
	{
		if (kafka_is_same(name, kafka_text(ctl_json_word(holder, "certificate")))) {
			(void)snprintf(ret_subject, KAFKA_SUBJECT_BYTES, "%s", subject);
			return true;
		}
	}
	for (const uint8_t *at = memchr(name.data, '=', name.size_bytes);
	     at < name.data + name.size_bytes && *at != ',' && size_bytes < STEM_BYTES; at++) {
		if (isalnum(*at) || (size_bytes != 0 && strchr("._-", *at) != NULL))
			stem[size_bytes++] = (char)*at;
	}
	for (size_t i = 0; i < HASH_DIGITS; i++)
		digits[i] = "0123456789abcdefghijklmnopqrstuv"[hash[i] % 32];
	(void)snprintf(ret_subject, KAFKA_SUBJECT_BYTES, "user:%s-%s",
		       size_bytes != 0 ? stem : "certificate", digits);
	return json_object_get(all, ret_subject) == NULL ||
	       kafka_task_fail(
		       task, task->invalid,
		       "%s exists without this certificate: see 'quorate user alter --certificate'",
		       ret_subject);
}

bool kafka_principals_find(struct kafka_task *task, const json_t *all, struct qr_span name,
			   char ret_subject[KAFKA_SUBJECT_BYTES])
{
	bool is_user = skip(&name, "user:");
	bool is_client = !is_user && skip(&name, "client:");
	bool is_valid =
		name.size_bytes != 0 && name.size_bytes <= NAME_MAX_BYTES && isalnum(name.data[0]);
	char client[KAFKA_SUBJECT_BYTES] = "client:";
	char user[KAFKA_SUBJECT_BYTES] = "user:";

	if (kafka_is_same(name, kafka_text("*")))
		return kafka_task_fail(task, task->invalid, "'*' is not supported: name each user");
	if (!is_user && !is_client && kafka_principal_is_certificate(name))
		return find_certificate(task, all, name, ret_subject);
	for (size_t i = 0; is_valid && i < name.size_bytes; i++) {
		is_valid = isalnum(name.data[i]) ||
			   (name.data[i] != 0 && strchr("._-@", name.data[i]) != NULL);
	}
	if (!is_valid) {
		return kafka_task_fail(task, task->invalid,
				       "'%.*s' cannot be the name of a user: use 1 to 40 letters, "
				       "digits, '.', '_', '-' and '@'",
				       KAFKA_QUOTE(name));
	}
	memcpy(client + strlen(client), name.data, name.size_bytes);
	memcpy(user + strlen(user), name.data, name.size_bytes);
	if (is_client && json_object_get(all, client) == NULL)
		return kafka_task_fail(task, task->invalid, "%s does not exist", client);
	if (!is_user && !is_client && json_object_get(all, client) != NULL) {
		if (json_object_get(all, user) != NULL) {
			return kafka_task_fail(task, task->invalid,
					       "the name is ambiguous: use %s or %s", user, client);
		}
		is_client = true;
	}
	memcpy(ret_subject, is_client ? client : user, KAFKA_SUBJECT_BYTES);
	return true;
}

void kafka_principals_change(struct kafka_task *task, const json_t *all, const char *subject,
			     json_t *body)
{
	int kind_bytes = (int)strcspn(subject, ":");
	const char *name = subject + kind_bytes + 1;
	bool exists = json_object_get(all, subject) != NULL;

	if (!exists) {
		ctl_json_set(body, "name", json_string(name));
		json_decref(kafka_task_ask(task, "POST", body, "/v1/users"));
		(void)json_object_del(body, "name");
	}
	if (exists || *task->error == KAFKA_DUPLICATE_RESOURCE) { /* another request was faster */
		*task->error = KAFKA_OK;
		*task->message = (struct qr_span){0};
		json_decref(kafka_task_ask(task, "PATCH", body, "/v1/%.*ss/%s", kind_bytes, subject,
					   name));
	}
	json_decref(body);
}
