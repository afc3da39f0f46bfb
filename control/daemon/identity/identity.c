/*
 * An identity: its tables, and looking things up in them.
 */
#include "control/daemon/identity/internal.h"

#include "consensus/base/assert.h"
#include "control/shared/base/compare.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

struct ctl_identity *ctl_identity_create(void)
{
	struct ctl_identity *identity = ctl_heap_take(1, sizeof(*identity));

	for (enum ctl_identity_kind kind = 0; kind < CTL_IDENTITY_KINDS; kind++) {
		identity->things[kind] = json_object();
		identity->built_in[kind] = ctl_identity_built_in(kind);
		QR_ASSERT(identity->things[kind] != NULL);
	}
	return identity;
}

struct ctl_identity *ctl_identity_copy(const struct ctl_identity *identity)
{
	struct ctl_identity *copy = ctl_heap_take(1, sizeof(*copy));

	*copy = *identity;
	for (enum ctl_identity_kind kind = 0; kind < CTL_IDENTITY_KINDS; kind++) {
		copy->things[kind] = json_copy(identity->things[kind]);
		copy->built_in[kind] = json_incref(identity->built_in[kind]);
		QR_ASSERT(copy->things[kind] != NULL);
	}
	return copy;
}

void ctl_identity_destroy(struct ctl_identity *identity)
{
	if (identity == NULL)
		return;
	for (enum ctl_identity_kind kind = 0; kind < CTL_IDENTITY_KINDS; kind++) {
		json_decref(identity->things[kind]);
		json_decref(identity->built_in[kind]);
	}
	free(identity);
}

const struct seal_policy *ctl_identity_policy(const struct ctl_identity *identity)
{
	return &identity->policy;
}

const json_t *ctl_identity_quotas(const struct ctl_identity *identity)
{
	return identity->things[CTL_IDENTITY_QUOTA];
}

const json_t *ctl_identity_find(const struct ctl_identity *identity, enum ctl_identity_kind kind,
				const char *name)
{
	const json_t *thing = json_object_get(identity->built_in[kind], name);

	return thing != NULL ? thing : json_object_get(identity->things[kind], name);
}

json_t *ctl_identity_list(const struct ctl_identity *identity, enum ctl_identity_kind kind)
{
	json_t *const tables[] = {identity->built_in[kind], identity->things[kind]};
	const char **names = ctl_heap_take(
		json_object_size(tables[0]) + json_object_size(tables[1]) + 1, sizeof(*names));
	json_t *list = json_array();
	size_t count = 0;

	for (size_t i = 0; i < 2; i++) {
		for (void *at = json_object_iter(tables[i]); at != NULL;
		     at = json_object_iter_next(tables[i], at))
			names[count++] = json_object_iter_key(at);
	}
	qsort(names, count, sizeof(*names), ctl_compare_strings);
	for (size_t i = 0; i < count; i++) {
		ctl_json_append(list,
				json_incref((json_t *)ctl_identity_find(identity, kind, names[i])));
	}
	free(names);
	return list;
}

enum ctl_identity_kind ctl_identity_kind_of(const char *subject)
{
	if (strncmp(subject, "user:", strlen("user:")) == 0)
		return CTL_IDENTITY_USER;
	return strncmp(subject, "client:", strlen("client:")) == 0 ? CTL_IDENTITY_CLIENT
								   : CTL_IDENTITY_KINDS;
}

const json_t *ctl_identity_find_subject(const struct ctl_identity *identity, const char *subject)
{
	enum ctl_identity_kind kind = ctl_identity_kind_of(subject);

	return kind != CTL_IDENTITY_KINDS
		       ? ctl_identity_find(identity, kind, strchr(subject, ':') + 1)
		       : NULL;
}

bool ctl_identity_has_uids(const struct ctl_identity *identity)
{
	const char *name;
	json_t *user;

	json_object_foreach(identity->things[CTL_IDENTITY_USER], name, user)
	{
		if (json_object_get(user, "uid") != NULL)
			return true;
	}
	return false;
}

const json_t *ctl_identity_find_by(const struct ctl_identity *identity, enum ctl_identity_kind kind,
				   const char *member, const json_t *value)
{
	const char *name;
	json_t *thing;

	if (value == NULL)
		return NULL;
	json_object_foreach(identity->things[kind], name, thing)
	{
		if (json_equal(json_object_get(thing, member), value))
			return thing;
	}
	return NULL;
}

const json_t *ctl_identity_find_uid(const struct ctl_identity *identity, uint32_t uid)
{
	json_t *value = json_integer(uid);
	const json_t *user = ctl_identity_find_by(identity, CTL_IDENTITY_USER, "uid", value);

	json_decref(value);
	return user;
}

const json_t *ctl_identity_find_certificate(const struct ctl_identity *identity, const json_t *name,
					    enum ctl_identity_kind *ret_kind)
{
	const json_t *user = ctl_identity_find_by(identity, CTL_IDENTITY_USER, "certificate", name);

	*ret_kind = user != NULL ? CTL_IDENTITY_USER : CTL_IDENTITY_CLIENT;
	return user != NULL ? user : ctl_identity_find_by(identity, *ret_kind, "certificate", name);
}

const json_t *ctl_identity_signing_key(const struct ctl_identity *identity)
{
	const char *name;
	json_t *key;

	json_object_foreach(identity->things[CTL_IDENTITY_KEY], name, key)
	{
		if (json_object_get(key, "retired_ms") == NULL)
			return key;
	}
	return NULL;
}
