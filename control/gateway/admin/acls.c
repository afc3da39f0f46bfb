/*
 * Answers DescribeAcls, CreateAcls and DeleteAcls. Owns no state. A request changes one subject
 * after another, so a crash may leave it half done. Repeating it is harmless.
 */
#include "control/gateway/admin/acl.h"
#include "control/gateway/admin/principals.h"
#include "control/shared/base/json.h"

#include <stdlib.h>

#define BATCH_MAX 24u /* grants in one call; so many of the longest fit a record */
#define MEMBERS_OF(acl)                                                                            \
	.type = (acl).type, .name = (acl).name, .pattern = (acl).pattern,                          \
	.principal = (acl).principal, .host = (acl).host, .operation = (acl).operation,            \
	.permission = (acl).permission

/** The ACLs that match, as a list of {subject, label}. */
static json_t *select_acls(json_t *all, const struct kafka_acl *filter)
{
	json_t *found = json_array();
	struct kafka_acl acl;
	const char *subject;
	json_t *holder;
	json_t *grant;
	size_t g;

	json_object_foreach(all, subject, holder)
	{
		json_array_foreach(json_object_get(holder, "grants"), g, grant)
		{
			const char *label = ctl_json_word(grant, "label");

			if (kafka_acl_read(label, &acl) && kafka_acl_matches(filter, &acl)) {
				ctl_json_append(found, json_pack("{s:s, s:s}", "subject", subject,
								 "label", label));
			}
		}
	}
	return found;
}

static struct kafka_acl copy_acl(struct kafka_pool *pool, const json_t *found, size_t at)
{
	struct kafka_acl acl;

	(void)kafka_acl_read(ctl_json_word(json_array_get(found, at), "label"), &acl);
	acl.name = kafka_pool_copy(pool, acl.name);
	acl.principal = kafka_pool_copy(pool, acl.principal);
	return acl;
}

/* ---- describing ---- */

static int compare_resources(const void *one, const void *other)
{
	const struct kafka_acl *a = one;
	const struct kafka_acl *b = other;

	if (a->type != b->type || a->pattern != b->pattern)
		return a->type != b->type ? a->type - b->type : a->pattern - b->pattern;
	return a->name.size_bytes != b->name.size_bytes
		       ? (int)a->name.size_bytes - (int)b->name.size_bytes
		       : memcmp(a->name.data, b->name.data, a->name.size_bytes);
}

static void describe(struct kafka_task *task)
{
	const struct kafka_describe_acls_request *in = task->request->in;
	struct kafka_describe_acls_response *out = task->request->out;
	struct kafka_pool *pool = &task->request->pool;
	json_t *all = kafka_principals_list(task, 1);
	json_t *found = select_acls(all, &(struct kafka_acl){MEMBERS_OF(*in)});
	size_t count = json_array_size(found);
	struct kafka_acl *acls = kafka_pool_take(pool, count + 1, sizeof(*acls));
	struct kafka_acl_entry *entries = kafka_pool_take(pool, count, sizeof(*entries));

	for (size_t a = 0; a < count; a++)
		acls[a] = copy_acl(pool, found, a);
	qsort(acls, count, sizeof(*acls), compare_resources);
	KAFKA_LIST_RESERVE(pool, &out->resources, count);
	for (const struct kafka_acl *acl = acls; acl < acls + count; acl++) {
		if (acl == acls || compare_resources(acl - 1, acl) != 0) {
			out->resources.at[out->resources.count++] =
				(struct kafka_acl_resource){.type = acl->type,
							    .name = acl->name,
							    .pattern = acl->pattern,
							    .entries.at = entries};
		}
		*entries++ = (struct kafka_acl_entry){.principal = acl->principal,
						      .host = acl->host,
						      .operation = acl->operation,
						      .permission = acl->permission};
		out->resources.at[out->resources.count - 1].entries.count++;
	}
	json_decref(found);
	json_decref(all);
}

bool kafka_describe_acls(struct kafka_request *request, struct kafka_describe_acls_request *in,
			 struct kafka_describe_acls_response *out)
{
	(void)in;
	return kafka_tasks_run_one(KAFKA_TASK(request, describe, out));
}

/* ---- changing ---- */

/** `edits` has each subject's grants or labels, under their labels. Takes `item` over. */
static void add_edit(json_t *edits, const char *subject, const char *label, json_t *item)
{
	if (json_object_get(edits, subject) == NULL)
		ctl_json_set(edits, subject, json_object());
	ctl_json_set(json_object_get(edits, subject), label, item);
}

/* If the grant's principal names a certificate, a new user gets that name. Otherwise NULL. */
static json_t *certificate_of(const json_t *grant)
{
	const size_t skipped = strlen(KAFKA_PRINCIPAL);
	struct kafka_acl acl;

	if (!kafka_acl_read(ctl_json_word(grant, "label"), &acl) ||
	    !kafka_principal_is_certificate(acl.principal))
		return NULL;
	return json_stringn((const char *)acl.principal.data + skipped,
			    acl.principal.size_bytes - skipped);
}

/** The first failure ends the task. Releases `all` and `edits`. */
static void send_edits(struct kafka_task *task, json_t *all, json_t *edits, const char *member)
{
	const char *subject;
	json_t *items;

	json_object_foreach(edits, subject, items)
	{
		for (void *at = json_object_iter(items); at != NULL && *task->error == KAFKA_OK;) {
			json_t *batch = json_array();

			for (; at != NULL && json_array_size(batch) < BATCH_MAX;
			     at = json_object_iter_next(items, at))
				ctl_json_append(batch, json_incref(json_object_iter_value(at)));
			kafka_principals_change(
				task, all, subject,
				json_pack("{s:o, s:o*}", member, batch, "certificate",
					  json_object_get(all, subject) == NULL
						  ? certificate_of(json_array_get(batch, 0))
						  : NULL));
		}
	}
	json_decref(edits);
	json_decref(all);
}

static void add_grant(struct kafka_task *task, const json_t *all, const struct kafka_acl *acl,
		      json_t *edits)
{
	const size_t skipped = strlen(KAFKA_PRINCIPAL);
	char subject[KAFKA_SUBJECT_BYTES];
	const char *refusal;
	json_t *grant = kafka_acl_grant(acl, &refusal);
	char *label = kafka_acl_label(acl);

	if (grant == NULL) {
		(void)kafka_task_fail(task, KAFKA_INVALID_REQUEST, "the ACL '%s' is refused: %s",
				      label, refusal);
	} else if (kafka_principals_find(task, all,
					 (struct qr_span){acl->principal.data + skipped,
							  acl->principal.size_bytes - skipped},
					 subject)) {
		add_edit(edits, subject, label, json_incref(grant));
	}
	json_decref(grant);
	free(label);
}

static void create(struct kafka_task *task)
{
	const struct kafka_create_acls_request *in = task->request->in;
	struct kafka_create_acls_response *out = task->request->out;
	json_t *all = kafka_principals_list(task, in->acls.count);
	json_t *edits = json_object();

	for (uint32_t a = 0; all != NULL && a < in->acls.count; a++) {
		add_grant(&KAFKA_SUBTASK(task, &out->results.at[a]), all, &in->acls.at[a], edits);
		/* Without a denial, the other ACLs would allow more than the request asks for. */
		if (in->acls.at[a].permission != KAFKA_ALLOW)
			KAFKA_INHERIT((struct kafka_outcome *)task->out, &out->results.at[a]);
	}
	send_edits(task, all, edits, "grant");
}

bool kafka_create_acls(struct kafka_request *request, struct kafka_create_acls_request *in,
		       struct kafka_create_acls_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	if (out->results.at == NULL)
		KAFKA_LIST_TAKE(&request->pool, &out->results, in->acls.count);
	if (!kafka_tasks_run_one(KAFKA_TASK(request, create, outcome)))
		return false;
	for (uint32_t a = 0; a < in->acls.count; a++)
		KAFKA_INHERIT(&out->results.at[a], outcome);
	return true;
}

static void revoke_matches(struct kafka_task *task)
{
	const struct kafka_delete_acls_request *in = task->request->in;
	struct kafka_delete_acls_response *out = task->request->out;
	struct kafka_pool *pool = &task->request->pool;
	json_t *all = kafka_principals_list(task, in->filters.count);
	json_t *edits = json_object();

	for (uint32_t f = 0; *task->error == KAFKA_OK && f < in->filters.count; f++) {
		struct kafka_deleted_acl_list *deleted = &out->results.at[f].acls;
		json_t *found = select_acls(all, &in->filters.at[f]);

		KAFKA_LIST_TAKE(pool, deleted, (uint32_t)json_array_size(found));
		for (uint32_t a = 0; a < deleted->count; a++) {
			const char *label = ctl_json_word(json_array_get(found, a), "label");
			struct kafka_acl acl = copy_acl(pool, found, a);

			deleted->at[a] = (struct kafka_deleted_acl){MEMBERS_OF(acl)};
			add_edit(edits, ctl_json_word(json_array_get(found, a), "subject"), label,
				 json_string(label));
		}
		json_decref(found);
		if (pool->size_bytes > KAFKA_RESPONSE_MAX_BYTES) {
			(void)kafka_task_fail(task, KAFKA_POLICY_VIOLATION,
					      "the filters match too often: split the request");
		}
	}
	send_edits(task, all, edits, "revoke");
}

bool kafka_delete_acls(struct kafka_request *request, struct kafka_delete_acls_request *in,
		       struct kafka_delete_acls_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	if (out->results.at == NULL)
		KAFKA_LIST_TAKE(&request->pool, &out->results, in->filters.count);
	if (!kafka_tasks_run_one(KAFKA_TASK(request, revoke_matches, outcome)))
		return false;
	for (uint32_t f = 0; outcome->error != KAFKA_OK && f < in->filters.count; f++) {
		out->results.at[f] = (struct kafka_deleted_acls){.error = outcome->error,
								 .message = outcome->message};
	}
	return true;
}
