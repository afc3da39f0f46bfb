/*
 * Who loses what between two identities. Owns nothing. A pattern is lost when what remains does not
 * cover all of it.
 */
#include "control/daemon/identity/internal.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>

/* An issuer's people, as one holder for each value of its claim. */
static void add_people(json_t *holders, const json_t *issuer)
{
	const json_t *mappings = json_object_get(issuer, "mappings");
	const char *claim = json_string_value(json_object_get(issuer, "claim"));

	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const json_t *mapping = json_array_get(mappings, i);
		char *subject = ctl_heap_print("%s:%s=%s", ctl_json_word(issuer, "name"),
					       claim != NULL ? claim : "roles",
					       ctl_json_word(mapping, "value"));

		if (json_object_get(holders, subject) == NULL)
			ctl_json_set(holders, subject, json_array());
		ctl_json_append(json_object_get(holders, subject),
				json_incref(json_object_get(mapping, "role")));
		free(subject);
	}
}

/* All who can hold roles, by subject, with those that mappings give them. A new reference. */
static json_t *holders_of(const struct ctl_identity *identity)
{
	static const enum ctl_identity_kind kinds[] = {CTL_IDENTITY_USER, CTL_IDENTITY_CLIENT,
						       CTL_IDENTITY_ISSUER};
	json_t *holders = json_object();

	for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
		json_t *things = ctl_identity_list(identity, kinds[k]);

		for (size_t i = 0; i < json_array_size(things); i++) {
			const json_t *thing = json_array_get(things, i);

			if (kinds[k] == CTL_IDENTITY_ISSUER) {
				add_people(holders, thing);
			} else {
				ctl_json_set(holders, ctl_identity_subject(kinds[k], thing).text,
					     json_array());
			}
		}
		json_decref(things);
	}
	return holders;
}

/* Add to `lost`, an object that keeps each loss once, what of a grant it has no more. */
static void add_losses(json_t *lost, const struct ctl_identity *after,
		       const struct ctl_identity_who *who, const json_t *grant)
{
	const char *word = ctl_json_word(grant, "resource");
	const char *pattern = json_string_value(json_object_get(grant, "pattern"));
	char *resource = pattern != NULL ? ctl_heap_print("%s:%s", word, pattern)
					 : ctl_heap_print("%s", word);
	unsigned scope = json_object_get(grant, "label") == NULL ? CTL_IDENTITY_NO_ACLS : 0;

	for (unsigned i = 0; ctl_identity_verbs[i] != NULL; i++) {
		const struct ctl_identity_need need = {
			ctl_identity_word(ctl_identity_resources, word),
			1u << i | scope | CTL_IDENTITY_OF_PATTERN, pattern != NULL ? pattern : "*"};
		char *key;

		if ((ctl_grant_rights(grant) & need.verb) == 0 ||
		    ctl_identity_may(after, who, &need) != NULL)
			continue;
		key = ctl_heap_print("%u %s %s", i, resource, who->subject);
		ctl_json_set(lost, key,
			     json_pack("{s:s, s:s, s:s}", "subject", who->subject, "verb",
				       ctl_identity_verbs[i], "resource", resource));
		free(key);
	}
	free(resource);
}

static void compare(json_t *lost, const struct ctl_identity *before,
		    const struct ctl_identity *after, const struct ctl_identity_who *was,
		    const struct ctl_identity_who *is)
{
	json_t *held = ctl_identity_roles(before, was);
	json_t *kept = ctl_identity_roles(after, is);

	for (size_t i = 0; i < json_array_size(held); i++) {
		const char *name = json_string_value(json_array_get(held, i));
		const json_t *role = ctl_identity_role(before, name);
		const json_t *grants = json_object_get(role, "grants");

		if (ctl_json_contains(kept, name) && ctl_identity_role(after, name) == role)
			continue;
		for (size_t at = 0; at < json_array_size(grants); at++)
			add_losses(lost, after, is, json_array_get(grants, at));
	}
	json_decref(held);
	json_decref(kept);
}

json_t *ctl_identity_losses(const struct ctl_identity *before, const struct ctl_identity *after)
{
	json_t *holders = holders_of(before);
	json_t *later = holders_of(after);
	json_t *lost = json_object();
	json_t *losses = json_array();
	const char *key;
	json_t *value;

	json_object_foreach(holders, key, value)
	{
		compare(lost, before, after, &(struct ctl_identity_who){key, value},
			&(struct ctl_identity_who){key, json_object_get(later, key)});
	}
	json_object_foreach(lost, key, value)
	{
		ctl_json_append(losses, json_incref(value));
	}
	json_decref(holders);
	json_decref(later);
	json_decref(lost);
	return losses;
}
