/*
 * Creating, altering and deleting, for every kind. Owns nothing. A record is checked in full before
 * anything changes, and a thing is replaced, never changed: copies of an identity share them.
 */
#include "control/daemon/identity/internal.h"
#include "control/shared/base/quotas.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <string.h>

#define OWN_GRANTS_MAX 8192u /* of all users and clients; the roles have room for as many */

json_t *ctl_thing_new(const struct deed *deed, const char *name)
{
	json_t *thing = json_object();

	ctl_json_set(thing, "name", json_string(name));
	ctl_json_set(thing, "created", ctl_json_whole(deed->offset));
	ctl_json_set(thing, "created_ms", ctl_json_whole(deed->at_ms));
	return thing;
}

void ctl_thing_put(const struct deed *deed, enum ctl_identity_kind kind, json_t *thing)
{
	ctl_json_set(deed->identity->things[kind], ctl_json_word(thing, "name"), thing);
	QR_ASSERT(json_object_size(deed->identity->things[kind]) <= ctl_identity_kinds[kind].max);
}

void ctl_thing_set(const struct deed *deed, enum ctl_identity_kind kind, const json_t *thing,
		   const char *member, json_t *value)
{
	json_t *changed = json_copy((json_t *)thing);

	ctl_json_set(changed, member, value);
	ctl_thing_put(deed, kind, changed);
}

/* Put `after` in the place of `before`, and do what follows. One may be NULL; both are borrowed. */
static void replace(const struct deed *deed, const json_t *before, json_t *after)
{
	const struct kind *kind = &ctl_identity_kinds[deed->kind];
	json_t *kept = json_incref((json_t *)before);

	if (after != NULL) {
		ctl_thing_put(deed, deed->kind, json_incref(after));
	} else {
		(void)json_object_del(deed->identity->things[deed->kind],
				      ctl_json_word(kept, "name"));
	}
	if (kind->settle != NULL)
		kind->settle(deed, kept, after);
	json_decref(kept);
}

void ctl_thing_drop(const struct deed *deed, enum ctl_identity_kind kind, const json_t *thing)
{
	struct deed of_kind = *deed;

	of_kind.kind = kind;
	replace(&of_kind, thing, NULL);
}

void ctl_thing_drop_all(const struct deed *deed, enum ctl_identity_kind kind, const char *member,
			const char *text)
{
	json_t *things = ctl_identity_list(deed->identity, kind);

	for (size_t i = 0; i < json_array_size(things); i++) {
		const json_t *thing = json_array_get(things, i);

		if (strcmp(ctl_json_word(thing, member), text) == 0)
			ctl_thing_drop(deed, kind, thing);
	}
	json_decref(things);
}

static size_t count_own_grants(const struct ctl_identity *identity)
{
	const char *name;
	size_t count = 0;
	json_t *holder;

	for (unsigned kind = CTL_IDENTITY_USER; kind <= CTL_IDENTITY_CLIENT; kind++) {
		json_object_foreach(identity->things[kind], name, holder)
		{
			count += json_array_size(json_object_get(holder, "grants"));
		}
	}
	return count;
}

/* Records name only the grants that they change, so concurrent ones lose nothing. */
static bool edit_grants(const struct deed *deed, json_t *holder)
{
	const json_t *added = json_object_get(deed->args, "grant");
	const json_t *revoked = json_object_get(deed->args, "revoke");
	const json_t *old = json_object_get(holder, "grants");
	size_t other_count;
	json_t *grants;
	json_t *grant;
	size_t i;

	if (added == NULL && revoked == NULL)
		return true;
	other_count = count_own_grants(deed->identity) - json_array_size(old);
	grants = json_array();
	json_array_foreach(old, i, grant)
	{
		if (!ctl_json_contains(revoked, ctl_json_word(grant, "label")))
			ctl_json_append(grants, json_incref(grant));
	}
	json_array_foreach(added, i, grant)
	{
		size_t at = 0;

		while (at < json_array_size(grants) &&
		       !json_equal(json_array_get(grants, at), grant))
			at++;
		if (at == json_array_size(grants))
			ctl_json_append(grants, json_deep_copy(grant));
	}
	ctl_json_set(holder, "grants", grants);
	if (json_array_size(grants) > ctl_form_own_grants.max ||
	    other_count + json_array_size(grants) > OWN_GRANTS_MAX) {
		return ctl_identity_refuse(deed->outcome, "too-many",
					   "a subject has at most %u grants of its own, and all "
					   "together %u: use prefixes or roles",
					   (unsigned)ctl_form_own_grants.max, OWN_GRANTS_MAX);
	}
	if (json_array_size(grants) == 0)
		(void)json_object_del(holder, "grants");
	return true;
}

/* Give a thing the arguments of the record. False: it cannot be so, and the record is refused. */
static bool fill(const struct deed *deed, json_t *thing)
{
	const struct kind *kind = &ctl_identity_kinds[deed->kind];

	for (const struct member *member = kind->members; member->name != NULL; member++) {
		const json_t *given = json_object_get(deed->args, member->name);

		if ((member->traits & (OWN | PASSING | EDIT)) != 0)
			continue;
		if (given != NULL && !json_is_null(given)) {
			ctl_json_set(thing, member->name, json_deep_copy(given));
		} else if (given == NULL && json_object_get(thing, member->name) != NULL) {
			continue;
		} else if (member->form->type == JSON_ARRAY || member->form->type == JSON_TRUE) {
			ctl_json_set(thing, member->name,
				     member->form->type == JSON_ARRAY ? json_array()
								      : json_false());
		} else {
			(void)json_object_del(thing, member->name);
		}
	}
	return edit_grants(deed, thing) &&
	       (kind->agrees == NULL || kind->agrees(deed->identity, thing, deed->outcome));
}

/* The thing that the record would create; NULL: it is refused. A new reference. */
static json_t *draft(const struct deed *deed)
{
	const struct kind *kind = &ctl_identity_kinds[deed->kind];
	const char *name = ctl_json_word(deed->args, "name");
	json_t *thing;
	char code[32];

	if (!ctl_form_check(kind->members, OWN, deed->args, deed->outcome))
		return NULL;
	if (ctl_identity_find(deed->identity, deed->kind, name) != NULL) {
		(void)snprintf(code, sizeof(code), "%s-exists", kind->name);
		(void)ctl_identity_refuse(deed->outcome, code,
					  "the %s '%s' exists: change it, or choose another name",
					  kind->name, name);
		return NULL;
	}
	thing = ctl_thing_new(deed, name);
	if (fill(deed, thing))
		return thing;
	json_decref(thing);
	return NULL;
}

bool ctl_thing_create(const struct deed *deed)
{
	const struct kind *kind = &ctl_identity_kinds[deed->kind];
	json_t *thing = draft(deed);
	bool has_room = json_object_size(deed->identity->things[deed->kind]) < kind->max;

	if (thing == NULL)
		return false;
	if (has_room)
		replace(deed, NULL, thing);
	json_decref(thing);
	return has_room ||
	       ctl_identity_refuse(deed->outcome, "too-many",
				   "there are %zu %s, which is the limit: delete one first",
				   kind->max, kind->plural);
}

/* Keys go when their tokens have expired, when the record says so, or for want of room. */
static void retire_keys(const struct deed *deed)
{
	json_t *keys = ctl_identity_list(deed->identity, CTL_IDENTITY_KEY);
	bool alone = json_is_true(json_object_get(deed->args, "alone"));
	const json_t *oldest = NULL;

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		bool signs = json_object_get(key, "retired_ms") == NULL;
		uint64_t until_ms = ctl_json_number(key, "retired_ms") + CTL_IDENTITY_TOKEN_LIFE_MS;

		if (alone || (!signs && until_ms < deed->settled_ms)) {
			ctl_thing_drop(deed, CTL_IDENTITY_KEY, key);
			continue;
		}
		if (signs) {
			ctl_thing_set(deed, CTL_IDENTITY_KEY, key, "retired_ms",
				      ctl_json_whole(deed->at_ms));
		}
		if (oldest == NULL ||
		    ctl_json_number(key, "created") < ctl_json_number(oldest, "created"))
			oldest = key;
	}
	if (json_object_size(deed->identity->things[CTL_IDENTITY_KEY]) ==
	    ctl_identity_kinds[CTL_IDENTITY_KEY].max)
		ctl_thing_drop(deed, CTL_IDENTITY_KEY, oldest);
	json_decref(keys);
}

bool ctl_thing_create_key(const struct deed *deed)
{
	json_t *key = draft(deed);
	bool is_late = json_is_true(json_object_get(deed->args, "first")) &&
		       ctl_identity_signing_key(deed->identity) != NULL;

	if (key == NULL)
		return false;
	if (!is_late) {
		retire_keys(deed);
		replace(deed, NULL, key);
	}
	json_decref(key);
	return !is_late || ctl_identity_refuse(deed->outcome, "key-exists",
					       "there is a signing key already: use that one");
}

/* The thing that the record is to change; NULL: it is refused. */
static const json_t *find_own(const struct deed *deed)
{
	const struct kind *kind = &ctl_identity_kinds[deed->kind];
	const struct member name_only[] = {kind->members[0], {0}};
	json_t *named = json_pack("{s:O?}", "name", json_object_get(deed->args, "name"));
	const char *name = ctl_json_word(deed->args, "name");
	bool is_named = ctl_form_check(name_only, 0, named, deed->outcome);
	const json_t *thing;

	json_decref(named);
	if (!is_named || !ctl_identity_has(deed->identity, deed->kind, name, deed->outcome))
		return NULL;
	thing = json_object_get(deed->identity->things[deed->kind], name);
	if (thing == NULL) {
		(void)ctl_identity_refuse(deed->outcome, "built-in",
					  "the %s '%s' is built in: create one of your own",
					  kind->name, name);
	}
	return thing;
}

/* Whether the thing with these arguments is one that a record could create. */
static bool check_altered(const struct deed *deed, const json_t *thing)
{
	const struct member *members = ctl_identity_kinds[deed->kind].members;
	json_t *all = json_copy((json_t *)deed->args);
	bool fits;

	for (const struct member *member = members; member->name != NULL; member++) {
		if (member->traits & OWN || json_object_get(all, member->name) != NULL)
			continue;
		(void)json_object_set(all, member->name, json_object_get(thing, member->name));
	}
	fits = ctl_form_check(members, OWN | PASSING, all, deed->outcome);
	json_decref(all);
	return fits;
}

bool ctl_thing_alter(const struct deed *deed)
{
	const json_t *before = find_own(deed);
	json_t *after;
	bool fits;

	if (before == NULL || !check_altered(deed, before))
		return false;
	after = json_copy((json_t *)before);
	fits = fill(deed, after);
	if (fits)
		replace(deed, before, after);
	json_decref(after);
	return fits;
}

static bool has_rate(const json_t *quota)
{
	return ctl_json_number(quota, CTL_QUOTA_RATE(QR_APPENDS)) != 0 ||
	       ctl_json_number(quota, CTL_QUOTA_RATE(QR_READS)) != 0;
}

/* A quota exists while it has a rate. */
bool ctl_thing_set_quota(const struct deed *deed)
{
	const json_t *quotas = deed->identity->things[deed->kind];
	const char *name = ctl_json_word(deed->args, "name");

	if (!ctl_form_check(ctl_identity_kinds[deed->kind].members, OWN, deed->args, deed->outcome))
		return false;
	if (json_object_get(quotas, name) == NULL)
		return !has_rate(deed->args) || ctl_thing_create(deed);
	if (!ctl_thing_alter(deed))
		return false;
	if (!has_rate(json_object_get(quotas, name)))
		replace(deed, json_object_get(quotas, name), NULL);
	return true;
}

bool ctl_thing_delete(const struct deed *deed)
{
	const struct member name_only[] = {ctl_identity_kinds[deed->kind].members[0], {0}};
	const json_t *thing;

	if (!ctl_form_check(name_only, 0, deed->args, deed->outcome))
		return false;
	thing = find_own(deed);
	if (thing != NULL)
		replace(deed, thing, NULL);
	return thing != NULL;
}
