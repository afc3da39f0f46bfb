/*
 * The kinds of things: their members, how many there may be, what has to hold among them, and what
 * follows when one changes. Owns nothing. Whatever can take a right away voids tickets here.
 */
#include "control/daemon/identity/internal.h"
#include "control/shared/base/quotas.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <string.h>

struct subject ctl_identity_subject(enum ctl_identity_kind kind, const json_t *thing)
{
	struct subject subject;

	(void)snprintf(subject.text, sizeof(subject.text), "%s:%s", ctl_identity_kinds[kind].name,
		       ctl_json_word(thing, "name"));
	return subject;
}

static bool differ(const json_t *before, const json_t *after, const char *member)
{
	const json_t *old = json_object_get(before, member);
	const json_t *new = json_object_get(after, member);

	return old != new && !json_equal(old, new);
}

/* An item of a user's or client's `roles`, or of an issuer's `mappings`. */
static const char *role_of(const json_t *item)
{
	return json_is_string(item) ? json_string_value(item) : ctl_json_word(item, "role");
}

/* ---- what has to hold ---- */

static bool has_roles(const struct ctl_identity *identity, const json_t *list,
		      struct ctl_identity_outcome *outcome)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		if (!ctl_identity_has(identity, CTL_IDENTITY_ROLE, role_of(json_array_get(list, i)),
				      outcome))
			return false;
	}
	return true;
}

/* Whether no other thing of its kind has the same value of a member. */
static bool is_alone(const struct ctl_identity *identity, enum ctl_identity_kind kind,
		     const json_t *thing, const char *member, struct ctl_identity_outcome *outcome)
{
	const json_t *owner =
		ctl_identity_find_by(identity, kind, member, json_object_get(thing, member));

	return owner == NULL || !differ(owner, thing, "name") ||
	       ctl_identity_refuse(
		       outcome, "in-use", "the %s '%s' has this %s: change that one first",
		       ctl_identity_kinds[kind].name, ctl_json_word(owner, "name"), member);
}

/* A certificate identifies one subject, among users and clients together. */
static bool owns_certificate(const struct ctl_identity *identity, enum ctl_identity_kind kind,
			     const json_t *holder, struct ctl_identity_outcome *outcome)
{
	enum ctl_identity_kind owner_kind;
	const json_t *owner = ctl_identity_find_certificate(
		identity, json_object_get(holder, "certificate"), &owner_kind);

	return owner == NULL || (owner_kind == kind && !differ(owner, holder, "name")) ||
	       ctl_identity_refuse(outcome, "in-use",
				   "%s has this certificate: change that one first",
				   ctl_identity_subject(owner_kind, owner).text);
}

static bool user_agrees(const struct ctl_identity *identity, const json_t *user,
			struct ctl_identity_outcome *outcome)
{
	return has_roles(identity, json_object_get(user, "roles"), outcome) &&
	       owns_certificate(identity, CTL_IDENTITY_USER, user, outcome) &&
	       is_alone(identity, CTL_IDENTITY_USER, user, "uid", outcome);
}

static bool client_agrees(const struct ctl_identity *identity, const json_t *client,
			  struct ctl_identity_outcome *outcome)
{
	const json_t *roles = json_object_get(client, "roles");
	bool has_secret = json_object_get(client, "secret") != NULL;

	if (!owns_certificate(identity, CTL_IDENTITY_CLIENT, client, outcome))
		return false;
	if (!json_is_true(json_object_get(client, "public"))) {
		return has_secret ? has_roles(identity, roles, outcome)
				  : ctl_identity_refuse(outcome, "bad-argument",
							"a client that is not public needs a "
							"secret: ask for a new one");
	}
	return (!has_secret && json_array_size(roles) == 0 &&
		json_object_get(client, "grants") == NULL &&
		json_object_get(client, "certificate") == NULL) ||
	       ctl_identity_refuse(outcome, "bad-argument",
				   "a public client only acts for the users who log in through "
				   "it: give it no roles, no certificate and no secret");
}

static bool issuer_agrees(const struct ctl_identity *identity, const json_t *issuer,
			  struct ctl_identity_outcome *outcome)
{
	static const char *const taken[] = {"user", "client", "uid", "node", "quorate", NULL};
	const char *name = ctl_json_word(issuer, "name");

	if (taken[ctl_identity_word(taken, name)] != NULL) {
		return ctl_identity_refuse(outcome, "bad-name",
					   "the cluster uses the name '%s' itself: choose another",
					   name);
	}
	return has_roles(identity, json_object_get(issuer, "mappings"), outcome) &&
	       is_alone(identity, CTL_IDENTITY_ISSUER, issuer, "url", outcome);
}

/* Of a code or a family. */
static bool login_agrees(const struct ctl_identity *identity, const json_t *login,
			 struct ctl_identity_outcome *outcome)
{
	const char *subject = ctl_json_word(login, "subject");

	if (ctl_identity_kind_of(subject) != CTL_IDENTITY_USER) {
		return ctl_identity_refuse(outcome, "bad-argument",
					   "only a user logs in: name one as user:NAME");
	}
	return ctl_identity_has(identity, CTL_IDENTITY_USER, strchr(subject, ':') + 1, outcome) &&
	       ctl_identity_has(identity, CTL_IDENTITY_CLIENT, ctl_json_word(login, "client"),
				outcome);
}

/* ---- what follows ---- */

/* Drop the SCRAM credentials that still verify the old password. */
static void drop_verifiers(const struct deed *deed, const json_t *before, const json_t *after)
{
	const char *const members[] = {"scram", CTL_IDENTITY_SCRAM(false),
				       CTL_IDENTITY_SCRAM(true)};
	json_t *changed = json_copy((json_t *)after);

	for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
		if (!differ(before, after, members[i]))
			(void)json_object_del(changed, members[i]);
	}
	ctl_thing_put(deed, deed->kind, changed);
}

static bool replaces_credential(const json_t *before, const json_t *after, const char *member)
{
	return differ(before, after, member) && (json_object_get(before, member) != NULL ||
						 json_object_get(before, "scram") != NULL);
}

/* Of a user or a client. A name that is new begins without tokens, whoever had it before. */
static void settle_holder(const struct deed *deed, const json_t *before, const json_t *after)
{
	const json_t *roles = json_object_get(before, "roles");
	struct subject subject = ctl_identity_subject(deed->kind, before != NULL ? before : after);
	bool loses = differ(before, after, "uid") || differ(before, after, "certificate") ||
		     json_array_size(json_object_get(deed->args, "revoke")) != 0;

	if (before == NULL) {
		ctl_thing_set(deed, deed->kind, after, "since", ctl_json_whole(deed->offset));
		return;
	}
	for (size_t i = 0; i < json_array_size(roles); i++) {
		loses |= !ctl_json_contains(json_object_get(after, "roles"),
					    role_of(json_array_get(roles, i)));
	}
	if (after == NULL || differ(before, after, "password") || differ(before, after, "secret")) {
		if (after != NULL)
			drop_verifiers(deed, before, after);
		ctl_revoke_all_of(deed, subject.text);
	} else if (replaces_credential(before, after, CTL_IDENTITY_SCRAM(false)) ||
		   replaces_credential(before, after, CTL_IDENTITY_SCRAM(true))) {
		ctl_revoke_all_of(deed, subject.text);
	} else if (loses) {
		ctl_revoke_tickets(deed, subject.text);
	}
}

static void settle_user(const struct deed *deed, const json_t *before, const json_t *after)
{
	char local[sizeof("uid:4294967295")];

	/* A local user who becomes this one gives up the role that the uid had. */
	if (json_object_get(after, "uid") != NULL && differ(before, after, "uid")) {
		(void)snprintf(local, sizeof(local), "uid:%u",
			       (unsigned)ctl_json_number(after, "uid"));
		ctl_revoke_tickets(deed, local);
	}
	settle_holder(deed, before, after);
}

static void settle_client(const struct deed *deed, const json_t *before, const json_t *after)
{
	/* A client that turns public would let anybody use its refresh tokens. */
	if (before != NULL && (after == NULL || differ(before, after, "public"))) {
		const char *name = ctl_json_word(before, "name");

		ctl_thing_drop_all(deed, CTL_IDENTITY_CODE, "client", name);
		ctl_thing_drop_all(deed, CTL_IDENTITY_FAMILY, "client", name);
	}
	settle_holder(deed, before, after);
}

/* Void the tickets of those of a kind who hold a role; they give it up if it is gone. */
static void tell_holders(const struct deed *deed, enum ctl_identity_kind kind, const char *role,
			 bool is_gone)
{
	const char *member = kind == CTL_IDENTITY_ISSUER ? "mappings" : "roles";
	json_t *holders = ctl_identity_list(deed->identity, kind);

	for (size_t i = 0; i < json_array_size(holders); i++) {
		const json_t *holder = json_array_get(holders, i);
		const json_t *list = json_object_get(holder, member);
		json_t *others = json_array();

		for (size_t at = 0; at < json_array_size(list); at++) {
			if (strcmp(role_of(json_array_get(list, at)), role) != 0)
				ctl_json_append(others, json_incref(json_array_get(list, at)));
		}
		if (json_array_size(others) != json_array_size(list)) {
			struct subject subject = ctl_identity_subject(kind, holder);

			/* An issuer's people are not known here. */
			ctl_revoke_tickets(deed, kind == CTL_IDENTITY_ISSUER ? NULL : subject.text);
			if (is_gone)
				ctl_thing_set(deed, kind, holder, member, json_incref(others));
		}
		json_decref(others);
	}
	json_decref(holders);
}

static void settle_role(const struct deed *deed, const json_t *before, const json_t *after)
{
	const char *name = ctl_json_word(before, "name");

	if (before == NULL || !differ(before, after, "grants"))
		return;
	tell_holders(deed, CTL_IDENTITY_USER, name, after == NULL);
	tell_holders(deed, CTL_IDENTITY_CLIENT, name, after == NULL);
	tell_holders(deed, CTL_IDENTITY_ISSUER, name, after == NULL);
}

static void settle_issuer(const struct deed *deed, const json_t *before, const json_t *after)
{
	char all[CTL_IDENTITY_NAME_MAX + 2];

	if (after == NULL) {
		(void)snprintf(all, sizeof(all), "%s:", ctl_json_word(before, "name"));
		ctl_revoke_all_of(deed, all);
	} else if (before != NULL && !json_equal(before, after)) {
		ctl_revoke_tickets(deed, NULL);
	}
}

static void settle_key(const struct deed *deed, const json_t *before, const json_t *after)
{
	if (before != NULL && differ(before, after, "public"))
		ctl_revoke_tickets(deed, NULL);
}

static void settle_family(const struct deed *deed, const json_t *before, const json_t *after)
{
	QR_ASSERT(after == NULL);
	ctl_revoke_tickets(deed, ctl_json_word(before, "subject"));
}

/* Tickets carry their subject's rates. */
static void settle_quota(const struct deed *deed, const json_t *before, const json_t *after)
{
	const char *name = ctl_json_word(deed->args, "name");

	if (!json_equal(before, after) && ctl_quotas_client_id(name) == NULL &&
	    strcmp(name, CTL_QUOTA_DEFAULT_ID) != 0)
		ctl_revoke_tickets(deed, strcmp(name, CTL_QUOTA_DEFAULT) != 0 ? name : NULL);
}

/* ---- the table ---- */

/* clang-format off */
#define M(member, form, traits) {#member, &ctl_form_##form, traits}
#define THING(form, ...) (const struct member[]){M(name, form, NEEDED), __VA_ARGS__, \
	M(created, whole, OWN | NEEDED), M(created_ms, whole, OWN | NEEDED), {0}}
#define OWN_ROLE M(grants, own_grants, OWN), M(grant, own_grants, EDIT), M(revoke, labels, EDIT)

const struct kind ctl_identity_kinds[CTL_IDENTITY_KINDS] = {
	[CTL_IDENTITY_USER] = {"user", "users",
		THING(name, M(password, password, SECRET), M(roles, names, 0), M(uid, uid, 0), M(certificate, distinguished, 0),
		      OWN_ROLE, M(scram_sha_256, text, SECRET), M(scram_sha_512, text, SECRET),
		      M(scram, text, SECRET), M(since, whole, OWN | NEEDED)),
		1024, user_agrees, settle_user},
	[CTL_IDENTITY_CLIENT] = {"client", "clients",
		THING(name, M(secret, hash, SECRET), M(roles, names, 0), M(redirects, urls, 0), OWN_ROLE,
		      M(certificate, distinguished, 0), M(public, flag, 0), M(scram, text, SECRET), M(since, whole, OWN | NEEDED)),
		1024, client_agrees, settle_client},
	[CTL_IDENTITY_ROLE] = {"role", "roles", THING(name, M(grants, grants, 0)), 256, NULL, settle_role},
	[CTL_IDENTITY_ISSUER] = {"issuer", "issuers",
		THING(name, M(url, long_line, NEEDED), M(audience, text, NEEDED), M(type, text, 0), M(client_id, text, 0),
		      M(scope, text, 0), M(claim, text, 0), M(mappings, mappings, 0), M(jwks_url, long_line, 0),
		      M(keys, public_keys, 0), M(ca, long_line, 0), M(algorithm, text, 0), M(secret, long_text, SECRET)),
		16, issuer_agrees, settle_issuer},
	[CTL_IDENTITY_KEY] = {"key", "keys",
		THING(text, M(public, public_key, NEEDED), M(sealed, long_text, NEEDED | SECRET),
		      M(under, whole, 0), M(first, flag, PASSING), M(alone, flag, PASSING),
		      M(retired_ms, whole, OWN)),
		16, NULL, settle_key},
	[CTL_IDENTITY_CODE] = {"code", "codes",
		THING(hash, M(client, name, NEEDED), M(subject, subject, NEEDED), M(redirect, long_line, NEEDED),
		      M(challenge, hash, NEEDED), M(scope, text, 0), M(family, hash, 0)),
		1024, login_agrees, NULL},
	[CTL_IDENTITY_FAMILY] = {"family", "families",
		THING(hash, M(client, name, NEEDED), M(subject, subject, NEEDED), M(refresh, hash, NEEDED),
		      M(scope, text, 0), M(expires_ms, whole, NEEDED)),
		4096, login_agrees, settle_family},
	[CTL_IDENTITY_REVOCATION] = {"revocation", "revocations",
		THING(long_line, M(subject, subject, 0), M(expires_ms, whole, 0)),
		4096, NULL, NULL},
	[CTL_IDENTITY_QUOTA] = {"quota", "quotas",
		THING(quota_name, M(append_rate, rate, 0), M(read_rate, rate, 0)), 2048, NULL, settle_quota},
};

#define BUILT_IN(name, rest) "\"" #name "\":{\"name\":\"" #name "\",\"built_in\":true," rest "}"
#define PUBLIC "\"public\":true,\"roles\":[],\"redirects\":[]"
#define GRANTS(list) "\"grants\":[" list "]"
#define LOGS(verbs) "{\"resource\":\"logs\",\"pattern\":\"*\",\"verbs\":[" verbs "]}"
#define ALL_OF(resource) ",{\"resource\":\"" #resource "\",\"verbs\":[\"read\",\"admin\"]}"
#define SERVICES(verbs) ",{\"resource\":\"services\",\"verbs\":[" verbs "]}"
#define AUDIT ",{\"resource\":\"audit\",\"verbs\":[\"read\"]}"
#define CONSUME ",{\"resource\":\"consumer-groups\",\"pattern\":\"*\",\"verbs\":[\"consume\"]}"

static const char *const built_in[CTL_IDENTITY_KINDS] = {
	[CTL_IDENTITY_CLIENT] = "{" BUILT_IN(quorate-cli, PUBLIC) "," BUILT_IN(quorate-page, PUBLIC) "}",
	[CTL_IDENTITY_ROLE] = "{"
		BUILT_IN(admin, GRANTS(LOGS("\"append\",\"read\",\"admin\"") ALL_OF(nodes)
				       SERVICES("\"read\",\"admin\",\"register\",\"call\"")
				       ALL_OF(identity) AUDIT CONSUME)) ","
		BUILT_IN(operator, GRANTS(LOGS("\"admin\"") ALL_OF(nodes) ALL_OF(services) AUDIT CONSUME)) ","
		BUILT_IN(writer, GRANTS(LOGS("\"append\",\"read\"") CONSUME)) ","
		BUILT_IN(reader, GRANTS(LOGS("\"read\""))) "}",
};
/* clang-format on */

json_t *ctl_identity_built_in(enum ctl_identity_kind kind)
{
	json_t *things = built_in[kind] != NULL ? json_loads(built_in[kind], 0, NULL) : NULL;

	QR_ASSERT((things == NULL) == (built_in[kind] == NULL));
	return things;
}
