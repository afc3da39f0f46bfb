/*
 * Finds and changes users and clients at the daemon, which checks the rights. Owns nothing.
 */
#include "control/kafka/admin/principals.h"

#include "control/base/json.h"

#include <ctype.h>

#define ITEMS_MAX 8192u
#define NAME_MAX_BYTES 40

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

bool kafka_principals_find(struct kafka_task *task, const json_t *all, struct qr_span name,
			   char ret_subject[KAFKA_SUBJECT_BYTES])
{
	bool is_user = skip(&name, "user:");
	bool is_client = !is_user && skip(&name, "client:");
	bool is_valid =
		name.size_bytes != 0 && name.size_bytes <= NAME_MAX_BYTES && isalnum(name.data[0]);
	char client[KAFKA_SUBJECT_BYTES] = "client:";
	char user[KAFKA_SUBJECT_BYTES] = "user:";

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
