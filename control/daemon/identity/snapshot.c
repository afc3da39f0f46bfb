/*
 * An identity as one JSON object and back, and what holds of every one. Owns nothing. A saved thing
 * has to pass the checks of the record that made it.
 */
#include "control/daemon/identity/internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HASH_LENGTH 16

json_t *ctl_identity_save(const struct ctl_identity *identity)
{
	const struct seal_policy *policy = &identity->policy;
	json_t *saved = json_object();
	json_t *voided = json_array();

	for (enum ctl_identity_kind kind = 0; kind < CTL_IDENTITY_KINDS; kind++) {
		ctl_json_set(saved, ctl_identity_kinds[kind].plural,
			     json_deep_copy(identity->things[kind]));
	}
	/* The format has no empty table of quotas. */
	if (json_object_size(ctl_identity_quotas(identity)) == 0)
		(void)json_object_del(saved, "quotas");
	for (uint32_t i = 0; i < policy->count; i++) {
		char hash[HASH_LENGTH + 1];

		(void)snprintf(hash, sizeof(hash), "%016" PRIx64, policy->revoked[i].subject);
		ctl_json_append(voided,
				json_pack("[s, I]", hash, (json_int_t)policy->revoked[i].offset));
	}
	ctl_json_set(saved, "mode", json_string(seal_mode_name(policy->mode)));
	ctl_json_set(saved, "floor", ctl_json_whole(policy->floor));
	ctl_json_set(saved, "voided", voided);
	if (identity->base != 0)
		ctl_json_set(saved, "base", ctl_json_whole(identity->base));
	return saved;
}

static bool read_policy(const json_t *saved, struct seal_policy *policy)
{
	const json_t *voided = json_object_get(saved, "voided");

	if (!seal_mode_read(ctl_json_word(saved, "mode"), &policy->mode) ||
	    !json_is_integer(json_object_get(saved, "floor")) || !json_is_array(voided) ||
	    json_array_size(voided) > SEAL_REVOKED_MAX)
		return false;
	policy->floor = ctl_json_number(saved, "floor");
	for (; policy->count < json_array_size(voided); policy->count++) {
		const char *hash;
		json_int_t offset;

		if (json_unpack(json_array_get(voided, policy->count), "[s, I !]", &hash,
				&offset) != 0 ||
		    strlen(hash) != HASH_LENGTH || strspn(hash, "0123456789abcdef") != HASH_LENGTH)
			return false;
		policy->revoked[policy->count] =
			(struct seal_revocation){strtoull(hash, NULL, 16), (uint64_t)offset};
	}
	return true;
}

struct ctl_identity *ctl_identity_restore(const json_t *saved)
{
	struct ctl_identity *identity = ctl_identity_create();
	bool has_quotas = json_object_size(json_object_get(saved, "quotas")) != 0;
	bool whole;

	identity->base = ctl_json_number(saved, "base");
	whole = json_object_size(saved) ==
			CTL_IDENTITY_KINDS + 2u + has_quotas + (identity->base != 0) &&
		read_policy(saved, &identity->policy);
	for (enum ctl_identity_kind kind = 0; whole && kind < CTL_IDENTITY_KINDS; kind++) {
		if (kind == CTL_IDENTITY_QUOTA && !has_quotas)
			continue;
		json_decref(identity->things[kind]);
		identity->things[kind] =
			json_deep_copy(json_object_get(saved, ctl_identity_kinds[kind].plural));
		whole = json_is_object(identity->things[kind]);
	}
	if (whole && ctl_identity_broken(identity, INT64_MAX) == NULL)
		return identity;
	ctl_identity_destroy(identity);
	return NULL;
}

/* Null in the place of a member would be taken for one that is there. */
static bool has_null(const json_t *thing)
{
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)thing, name, value)
	{
		if (json_is_null(value))
			return true;
	}
	return false;
}

static const char *check_kind(const struct ctl_identity *identity, enum ctl_identity_kind kind,
			      uint64_t next)
{
	const struct kind *of = &ctl_identity_kinds[kind];
	struct ctl_identity_outcome outcome;
	size_t signing = 0;
	const char *name;
	json_t *thing;

	if (json_object_size(identity->things[kind]) > of->max)
		return "the things of a kind are not too many";
	json_object_foreach(identity->things[kind], name, thing)
	{
		if (!ctl_form_check(of->members, PASSING | EDIT, thing, &outcome) ||
		    has_null(thing))
			return "a thing has the members of its kind";
		if (strcmp(name, ctl_json_word(thing, "name")) != 0 ||
		    ctl_identity_find(identity, kind, name) != thing)
			return "a thing is found by its name";
		if (of->agrees != NULL && !of->agrees(identity, thing, &outcome))
			return "a thing agrees with the others, and what it names is there";
		if (ctl_json_number(thing, "created") >= next ||
		    ctl_json_number(thing, "since") >= next)
			return "a thing was created by a record that was applied";
		signing += kind == CTL_IDENTITY_KEY && json_object_get(thing, "retired_ms") == NULL;
	}
	return signing > 1 ? "one key signs" : NULL;
}

const char *ctl_identity_broken(const struct ctl_identity *identity, uint64_t next)
{
	const struct seal_policy *policy = &identity->policy;
	const char *broken = NULL;
	uint64_t least = 0;

	next = ctl_identity_position(identity, next);
	if (policy->floor > next)
		return "tickets were voided by records that were applied";
	for (uint32_t i = 0; i < policy->count; i++) {
		if (policy->revoked[i].offset < least || policy->revoked[i].offset >= next)
			return "tickets were voided by records that were applied, in their order";
		least = policy->revoked[i].offset;
	}
	for (enum ctl_identity_kind kind = 0; broken == NULL && kind < CTL_IDENTITY_KINDS; kind++)
		broken = check_kind(identity, kind, next);
	return broken;
}
