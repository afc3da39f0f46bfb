/*
 * The types of records, and who carries each out. Owns nothing.
 */
#include "control/daemon/identity/internal.h"

#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool ctl_identity_refuse(struct ctl_identity_outcome *outcome, const char *problem,
			 const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(outcome->detail, sizeof(outcome->detail), format, arguments);
	va_end(arguments);
	/* Nothing is cut: what it quotes has passed its form. */
	(void)snprintf(outcome->problem, sizeof(outcome->problem), "%s", problem);
	return false;
}

bool ctl_identity_has(const struct ctl_identity *identity, enum ctl_identity_kind kind,
		      const char *name, struct ctl_identity_outcome *outcome)
{
	const struct kind *of = &ctl_identity_kinds[kind];
	char code[32];

	if (ctl_identity_find(identity, kind, name) != NULL)
		return true;
	(void)snprintf(code, sizeof(code), "no-such-%s", of->name);
	return ctl_identity_refuse(outcome, code,
				   "there is no %s '%s': 'quorate %s list' shows the %s", of->name,
				   name, of->name, of->plural);
}

static bool raise_mode(const struct deed *deed)
{
	struct seal_policy *policy = &deed->identity->policy;
	enum seal_mode mode;

	if (!seal_mode_read(ctl_json_word(deed->args, "mode"), &mode) || mode < policy->mode) {
		return ctl_identity_refuse(
			deed->outcome, "mode-only-rises",
			"the cluster's mode is '%s', and it cannot be lowered: keep it",
			seal_mode_name(policy->mode));
	}
	policy->mode = mode;
	return true;
}

struct type {
	const char *name;
	bool (*apply)(const struct deed *deed);
	enum ctl_identity_kind kind;
	const struct member *arguments; /* NULL: the kind's members, and `apply` checks them */
};

/* clang-format off */
#define M(member, form, traits) {#member, &ctl_form_##form, traits}
#define TAKES(...) .arguments = (const struct member[]){__VA_ARGS__, {0}}
#define THING(word, of, create) \
	{word ".create", create, .kind = (of)}, {word ".alter", ctl_thing_alter, .kind = (of)}, \
	{word ".delete", ctl_thing_delete, .kind = (of)}

static const struct type types[] = {
	THING("user", CTL_IDENTITY_USER, ctl_thing_create),
	THING("client", CTL_IDENTITY_CLIENT, ctl_thing_create),
	THING("role", CTL_IDENTITY_ROLE, ctl_thing_create),
	THING("issuer", CTL_IDENTITY_ISSUER, ctl_thing_create),
	THING("key", CTL_IDENTITY_KEY, ctl_thing_create_key),
	{"quota.alter", ctl_thing_set_quota, .kind = CTL_IDENTITY_QUOTA},
	{"security.mode", raise_mode, TAKES(M(mode, mode, NEEDED))},
	{"code.issue", ctl_login_issue,
	 TAKES(M(code, hash, NEEDED | SECRET), M(client, name, NEEDED), M(subject, subject, NEEDED),
	       M(redirect, long_line, NEEDED), M(challenge, hash, NEEDED | SECRET), M(scope, text, 0),
	       M(issued, whole, 0))},
	{"code.redeem", ctl_login_redeem,
	 TAKES(M(code, hash, NEEDED | SECRET), M(client, name, NEEDED), M(redirect, long_line, NEEDED),
	       M(challenge, hash, NEEDED | SECRET), M(family, hash, NEEDED), M(refresh, hash, NEEDED | SECRET))},
	{"family.refresh", ctl_login_refresh,
	 TAKES(M(family, hash, NEEDED), M(client, name, NEEDED), M(refresh, hash, NEEDED | SECRET),
	       M(next, hash, NEEDED | SECRET))},
	{"family.revoke", ctl_login_revoke, TAKES(M(family, hash, NEEDED))},
	{"token.revoke", ctl_revoke_token, TAKES(M(id, text, NEEDED), M(subject, subject, 0), M(expires_ms, whole, 0))},
	{"subject.revoke", ctl_revoke_subject, TAKES(M(subject, subject, NEEDED))},
};
/* clang-format on */

static const struct type *find_type(const char *name)
{
	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		if (strcmp(types[i].name, name) == 0)
			return &types[i];
	}
	return NULL;
}

static const struct member *arguments_of(const struct type *type)
{
	return type->arguments != NULL ? type->arguments : ctl_identity_kinds[type->kind].members;
}

const char *ctl_identity_about(const char *type)
{
	const struct type *known = find_type(type);

	return known != NULL ? arguments_of(known)->name : NULL;
}

bool ctl_identity_apply(struct ctl_identity *identity, const struct ctl_identity_record *record,
			struct ctl_identity_outcome *outcome)
{
	const struct type *type = find_type(record->type);
	const struct deed deed = {.identity = identity,
				  .kind = type->kind,
				  .args = record->args,
				  .offset = ctl_identity_position(identity, record->offset),
				  .at_ms = record->at_ms,
				  .settled_ms = record->at_ms > record->ahead_ms
							? record->at_ms - record->ahead_ms
							: 0,
				  .outcome = outcome};

	outcome->problem[0] = outcome->detail[0] = '\0';
	if (type->arguments != NULL && !ctl_form_check(type->arguments, 0, record->args, outcome))
		return false;
	return type->apply(&deed);
}

void ctl_identity_hide(json_t *record)
{
	const struct type *type = find_type(ctl_json_word(record, "type"));
	json_t *args = json_object_get(record, "args");

	if (type == NULL)
		return;
	for (const struct member *member = arguments_of(type); member->name != NULL; member++) {
		const json_t *value = json_object_get(args, member->name);

		if ((member->traits & SECRET) != 0 && value != NULL && !json_is_null(value))
			ctl_json_set(args, member->name, json_string("(hidden)"));
	}
}
