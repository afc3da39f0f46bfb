/*
 * From roles to rights: for a request, and for a ticket. Owns nothing.
 *
 * A pattern covers another pattern exactly when it covers it as a name, '*' included. So one
 * function answers "may it read this log" and "may it read all of these".
 */
#include "control/daemon/identity/internal.h"

#include "consensus/seal/acl.h"
#include "control/shared/base/names.h"

#include <string.h>

#define PATTERN_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-*"

_Static_assert(SEAL_APPEND == 1 << 0 && SEAL_READ == 1 << 1 && SEAL_ADMIN == 1 << 2,
	       "verbs are in the order of their rights");

unsigned ctl_identity_word(const char *const *words, const char *word)
{
	unsigned at = 0;

	while (words[at] != NULL && strcmp(words[at], word) != 0)
		at++;
	return at;
}

unsigned ctl_grant_rights(const json_t *grant)
{
	const json_t *verbs = json_object_get(grant, "verbs");
	unsigned rights = 0;

	for (unsigned i = 0; ctl_identity_verbs[i] != NULL; i++)
		rights |= (unsigned)ctl_json_contains(verbs, ctl_identity_verbs[i]) << i;
	return rights;
}

static bool is_on(const json_t *grant, enum ctl_identity_resource resource)
{
	return strcmp(ctl_json_word(grant, "resource"), ctl_identity_resources[resource]) == 0;
}

static bool is_prefix(const char *pattern)
{
	return pattern[0] != '\0' && pattern[strlen(pattern) - 1] == '*';
}

/* True for the patterns that a ticket can hold as they are. */
static bool suits_nodes(const char *pattern)
{
	return pattern[0] != '_' && strlen(pattern) <= QR_NAME_MAX &&
	       pattern[strspn(pattern, PATTERN_BYTES)] == '\0';
}

/* The pattern, with an alias in place of a whole name that nodes cannot hold. */
static const char *stored_form(const char *pattern, char room[QR_NAME_MAX + 1])
{
	if (is_prefix(pattern) || (suits_nodes(pattern) && pattern[0] != '.'))
		return pattern;
	return (const char *)kafka_alias_of(seal_text(pattern), room).data;
}

static bool is_acl(const json_t *grant)
{
	return json_object_get(grant, "label") != NULL;
}

static bool covers(const json_t *grant, const struct ctl_identity_need *need)
{
	const char *pattern = ctl_json_word(grant, "pattern");
	bool is_group = need->resource == CTL_IDENTITY_ON_CONSUMER_GROUPS;
	bool is_pattern = (need->verb & CTL_IDENTITY_OF_PATTERN) != 0;
	const char *stored = need->name;
	struct ctl_name known;
	struct qr_span full;
	char room[QR_NAME_MAX + 1];

	if (is_pattern || (is_group && !qr_name_is_valid(seal_text(stored)))) {
		stored = stored_form(stored, room);
	} else if (!is_group) {
		stored = seal_log_name(stored, room);
	}
	known = ctl_names_find(is_pattern ? NULL : stored);
	full = seal_text(stored == room ? need->name : known.text);
	return is_acl(grant) ? seal_acl_covers(pattern, stored, full, is_group)
			     : seal_role_covers(pattern, stored, full);
}

/* A grant on services without a pattern covers all of them. */
static bool covers_service(const json_t *grant, const char *service)
{
	const char *pattern = json_string_value(json_object_get(grant, "pattern"));
	size_t length = pattern != NULL ? strcspn(pattern, "*") : 0;

	return pattern == NULL || (strncmp(pattern, service, length) == 0 &&
				   (pattern[length] == '*' || service[length] == '\0'));
}

static bool permits(const json_t *grant, const struct ctl_identity_need *need)
{
	bool fits = is_on(grant, need->resource);
	unsigned verbs = ctl_grant_rights(grant);

	if (is_acl(grant) && (need->verb & CTL_IDENTITY_NO_ACLS) != 0)
		return false;
	if (need->resource == CTL_IDENTITY_ON_LOGS && need->name != NULL) {
		if (is_acl(grant) && !seal_acl_may_cover(need->name))
			return false;
		if ((need->verb & ~(CTL_IDENTITY_NO_ACLS | CTL_IDENTITY_OF_PATTERN)) ==
			    SEAL_APPEND &&
		    wire_is_gateways_log(need->name))
			return false;
		if (seal_is_internal_topic(need->name))
			verbs &= ~CTL_IDENTITY_TRIM;
		fits = strcmp(need->name, WIRE_AUDIT_LOG) == 0 ? is_on(grant, CTL_IDENTITY_ON_AUDIT)
							       : fits && covers(grant, need);
	}
	if (need->resource == CTL_IDENTITY_ON_SERVICES && need->name != NULL)
		fits = fits && covers_service(grant, need->name);
	if (need->resource == CTL_IDENTITY_ON_CONSUMER_GROUPS && need->name != NULL)
		fits = fits && covers(grant, need);
	return fits && (verbs & need->verb) != 0;
}

json_t *ctl_identity_roles(const struct ctl_identity *identity, const struct ctl_identity_who *who)
{
	const json_t *holder = ctl_identity_find_subject(identity, who->subject);
	const json_t *const lists[] = {json_object_get(holder, "roles"), who->roles};
	json_t *names = json_array();

	for (size_t i = 0; i < 2; i++) {
		for (size_t at = 0; at < json_array_size(lists[i]); at++) {
			const char *name = json_string_value(json_array_get(lists[i], at));

			if (name != NULL && !ctl_json_contains(names, name) &&
			    ctl_identity_find(identity, CTL_IDENTITY_ROLE, name) != NULL)
				ctl_json_append(names, json_string(name));
		}
	}
	if (json_object_get(holder, "grants") != NULL)
		ctl_json_append(names, json_string(who->subject));
	return names;
}

const json_t *ctl_identity_role(const struct ctl_identity *identity, const char *name)
{
	return strchr(name, ':') != NULL ? ctl_identity_find_subject(identity, name)
					 : ctl_identity_find(identity, CTL_IDENTITY_ROLE, name);
}

static const json_t *role_at(const struct ctl_identity *identity, const json_t *names, size_t at)
{
	return ctl_identity_role(identity, json_string_value(json_array_get(names, at)));
}

static const char *find_role(const struct ctl_identity *identity,
			     const struct ctl_identity_who *who,
			     const struct ctl_identity_need *need, bool needs_name)
{
	json_t *names = ctl_identity_roles(identity, who);
	const char *found = NULL;

	for (size_t i = 0; found == NULL && i < json_array_size(names); i++) {
		const json_t *role = role_at(identity, names, i);
		const json_t *grants = json_object_get(role, "grants");

		for (size_t at = 0; found == NULL && at < json_array_size(grants); at++) {
			const json_t *grant = json_array_get(grants, at);

			if (permits(grant, need) &&
			    !(needs_name && is_prefix(ctl_json_word(grant, "pattern")))) {
				found = role == ctl_identity_find_subject(identity, who->subject)
						? who->subject
						: ctl_json_word(role, "name");
			}
		}
	}
	json_decref(names);
	return found;
}

/* For a subject with admin on nodes, a pattern also covers the gateways' logs. */
static bool administers_nodes(const struct ctl_identity *identity,
			      const struct ctl_identity_who *who)
{
	const struct ctl_identity_need need = {CTL_IDENTITY_ON_NODES, SEAL_ADMIN, NULL};

	return find_role(identity, who, &need, false) != NULL;
}

const char *ctl_identity_may(const struct ctl_identity *identity,
			     const struct ctl_identity_who *who,
			     const struct ctl_identity_need *need)
{
	return find_role(identity, who, need,
			 need->resource == CTL_IDENTITY_ON_LOGS && need->name != NULL &&
				 seal_is_internal_topic(need->name) &&
				 !administers_nodes(identity, who));
}

static bool needs_version_6(const json_t *thing)
{
	const json_t *grants = json_object_get(thing, "grants");

	for (size_t i = 0; i < json_array_size(grants); i++) {
		const json_t *grant = json_array_get(grants, i);

		if (is_acl(grant) || ctl_grant_rights(grant) >= CTL_RIGHT_DESCRIBE ||
		    (!is_on(grant, CTL_IDENTITY_ON_SERVICES) &&
		     !suits_nodes(ctl_json_word(grant, "pattern"))))
			return true;
	}
	return json_object_get(thing, "grant") != NULL ||
	       json_object_get(thing, "revoke") != NULL ||
	       json_object_get(thing, "certificate") != NULL ||
	       json_object_get(thing, CTL_IDENTITY_SCRAM(false)) != NULL ||
	       json_object_get(thing, CTL_IDENTITY_SCRAM(true)) != NULL;
}

int ctl_identity_record_version(const char *type, const json_t *args)
{
	const json_t *grants = json_object_get(args, "grants");
	int version = 3;

	if (strcmp(type, "quota.alter") == 0)
		return 6;
	for (size_t i = 0; i < json_array_size(grants); i++) {
		if ((ctl_grant_rights(json_array_get(grants, i)) & CTL_IDENTITY_TRIM) != 0)
			return CTL_IDENTITY_VERSION_TRIM;
	}
	if (needs_version_6(args))
		return 6;
	if (json_object_get(args, "scram") != NULL)
		return 5;
	for (size_t i = 0; i < json_array_size(grants); i++) {
		const json_t *grant = json_array_get(grants, i);

		if (is_on(grant, CTL_IDENTITY_ON_CONSUMER_GROUPS))
			return 5;
		if (is_on(grant, CTL_IDENTITY_ON_SERVICES) &&
		    (json_is_string(json_object_get(grant, "pattern")) ||
		     (ctl_grant_rights(grant) & (CTL_IDENTITY_REGISTER | CTL_IDENTITY_CALL)) != 0))
			version = 4;
	}
	return version;
}

/* ---- tickets ---- */

static void add_rights(json_t *patterns, const char *pattern, uint64_t rights)
{
	ctl_json_set(patterns, pattern,
		     ctl_json_whole(ctl_json_number(patterns, pattern) | rights));
}

static unsigned group_rights(unsigned verbs)
{
	return ((verbs & CTL_IDENTITY_CONSUME) != 0 ? SEAL_GROUP : CTL_RIGHT_DESCRIBE_GROUP) |
	       ((verbs & CTL_RIGHT_DELETE) != 0 ? CTL_RIGHT_DELETE_GROUP : 0);
}

/* A grant's rights, at the bits that they have in a ticket or in a gateway's session. */
static unsigned encode(const json_t *grant, unsigned rights, bool is_for_ticket)
{
	if (is_for_ticket)
		return (rights & SEAL_ALL_RIGHTS) << (is_acl(grant) ? SEAL_ACL_SHIFT : 0);
	return rights << (is_acl(grant) ? CTL_RIGHT_ACL_SHIFT : 0);
}

/* Likewise for a grant on logs. Only roles have `trim`, and its bit means another right there. */
static unsigned encode_on_logs(const json_t *grant, unsigned verbs, bool is_for_ticket)
{
	unsigned trim = is_for_ticket ? SEAL_TRIM : CTL_RIGHT_TRIM;

	return encode(grant, verbs & ~CTL_IDENTITY_TRIM, is_for_ticket) |
	       ((verbs & CTL_IDENTITY_TRIM) != 0 ? trim : 0);
}

/* Nodes and gateways cannot tell an administrator, so its prefixes get these names beside them. */
static void name_internal_topics(json_t *patterns, unsigned verbs)
{
	static const char *const logs[] = {KAFKA_HOMES_LOG, KAFKA_GROUPS_LOG, KAFKA_NAMES_LOG};

	for (size_t i = 0; i < sizeof(logs) / sizeof(logs[0]); i++) {
		uint64_t all = 0;
		const char *pattern;
		json_t *rights;

		json_object_foreach(patterns, pattern, rights)
		{
			if (seal_pattern_covers(seal_text(pattern), logs[i]))
				all |= (uint64_t)json_integer_value(rights);
		}
		if ((all & verbs) != 0)
			add_rights(patterns, logs[i], all & verbs);
	}
}

/* The rights of all its roles, by pattern; a new reference. Only tickets cover members. */
static json_t *patterns_of(const struct ctl_identity *identity, const struct ctl_identity_who *who,
			   bool is_for_ticket)
{
	json_t *names = ctl_identity_roles(identity, who);
	json_t *patterns = json_object();

	for (size_t i = 0; i < json_array_size(names); i++) {
		const json_t *grants = json_object_get(role_at(identity, names, i), "grants");

		for (size_t at = 0; at < json_array_size(grants); at++) {
			const json_t *grant = json_array_get(grants, at);
			unsigned rights = ctl_grant_rights(grant);
			char room[QR_NAME_MAX + 1];
			const char *pattern = stored_form(ctl_json_word(grant, "pattern"), room);

			if (is_on(grant, CTL_IDENTITY_ON_LOGS)) {
				add_rights(patterns, pattern,
					   encode_on_logs(grant, rights, is_for_ticket));
			} else if (is_on(grant, CTL_IDENTITY_ON_NODES) && is_for_ticket) {
				add_rights(patterns, "*", rights & SEAL_ADMIN);
			} else if (is_on(grant, CTL_IDENTITY_ON_AUDIT)) {
				add_rights(patterns, WIRE_AUDIT_LOG, rights);
			} else if (is_on(grant, CTL_IDENTITY_ON_CONSUMER_GROUPS)) {
				add_rights(patterns, pattern,
					   encode(grant, group_rights(rights), is_for_ticket));
			}
		}
	}
	json_decref(names);
	if (administers_nodes(identity, who)) {
		name_internal_topics(patterns,
				     is_for_ticket ? SEAL_ALL_RIGHTS & ~SEAL_GROUP
						   : (CTL_IDENTITY_LOG_VERBS & ~CTL_IDENTITY_TRIM) |
							     CTL_RIGHT_CREATE);
	}
	return patterns;
}

json_t *ctl_identity_patterns(const struct ctl_identity *identity,
			      const struct ctl_identity_who *who)
{
	static const struct {
		struct ctl_identity_need need;
		unsigned right;
	} rows[] = {
		{{CTL_IDENTITY_ON_NODES, SEAL_READ, NULL}, CTL_RIGHT_READ_CLUSTER},
		{{CTL_IDENTITY_ON_IDENTITY, SEAL_READ, NULL}, CTL_RIGHT_READ_CLUSTER},
		{{CTL_IDENTITY_ON_NODES, SEAL_ADMIN, NULL}, CTL_RIGHT_ADMIN_NODES},
		{{CTL_IDENTITY_ON_IDENTITY, SEAL_ADMIN, NULL}, CTL_RIGHT_ADMIN_IDENTITY},
	};
	json_t *patterns = patterns_of(identity, who, false);

	for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
		if (ctl_identity_may(identity, who, &rows[r].need) != NULL)
			add_rights(patterns, "*", rows[r].right);
	}
	return patterns;
}

/* What the patterns give to a name or a pattern, other than one that is spelled the same. */
static unsigned rights_of_others(json_t *patterns, const char *name, const char *full,
				 bool may_be_group)
{
	unsigned all = 0;
	const char *pattern;
	json_t *rights;

	json_object_foreach(patterns, pattern, rights)
	{
		if (strcmp(pattern, name) == 0 || strcmp(pattern, WIRE_AUDIT_LOG) == 0)
			continue;
		if (seal_acl_covers(pattern, name, seal_text(full), may_be_group))
			all |= (unsigned)json_integer_value(rights);
		if (seal_role_covers(pattern, name, seal_text(full)))
			all |= (unsigned)json_integer_value(rights) & SEAL_ALL_RIGHTS;
	}
	return seal_is_internal_topic(name) ? all & SEAL_GROUP_RIGHTS : all;
}

static unsigned rights_on_log(json_t *patterns, const char *log)
{
	return rights_of_others(patterns, log, ctl_names_find(log).text, false) &
	       ~SEAL_GROUP_RIGHTS;
}

/* The patterns for these logs only, and for all consumer groups. Takes `patterns` over. */
static json_t *narrow(json_t *patterns, const json_t *logs)
{
	json_t *narrowed = json_object();
	const char *pattern;
	json_t *rights;

	json_object_foreach(patterns, pattern, rights)
	{
		add_rights(narrowed, pattern, json_integer_value(rights) & SEAL_GROUP_RIGHTS);
	}
	for (size_t i = 0; i < json_array_size(logs); i++) {
		const char *log = json_string_value(json_array_get(logs, i));

		if (log != NULL) {
			add_rights(narrowed, log,
				   ctl_json_number(patterns, log) | rights_on_log(patterns, log));
		}
	}
	json_decref(patterns);
	return narrowed;
}

bool ctl_identity_grant(const struct ctl_identity *identity, const struct ctl_identity_who *who,
			const json_t *logs, struct seal_ticket *ticket)
{
	const struct ctl_identity_need watch = {.resource = CTL_IDENTITY_ON_NODES,
						.verb = SEAL_READ};
	json_t *patterns = patterns_of(identity, who, true);
	/* Those of name_internal_topics come last, and must not cost a subject its ticket. */
	bool has_spare_names = logs == NULL && administers_nodes(identity, who);
	const char *pattern;
	bool fits = true;
	json_t *value;

	if (logs != NULL)
		patterns = narrow(patterns, logs);
	ticket->monitors = ctl_identity_may(identity, who, &watch) != NULL;
	json_object_foreach(patterns, pattern, value)
	{
		unsigned rights = (unsigned)json_integer_value(value) &
				  ~rights_of_others(patterns, pattern, "", true);

		/* At a node, "_*" would cover the cluster's own logs. */
		if (is_prefix(pattern) && (pattern[0] == '_' || strlen(pattern) > QR_NAME_MAX + 1))
			continue;
		fits = fits && (rights == 0 || seal_ticket_grant(ticket, pattern, rights) ||
				(has_spare_names && seal_is_internal_topic(pattern)));
	}
	json_decref(patterns);
	return fits;
}

void ctl_identity_grant_aliases(const struct ctl_identity *identity,
				const struct ctl_identity_who *who, const json_t *aliases,
				struct seal_ticket *ticket)
{
	json_t *patterns = patterns_of(identity, who, true);

	for (size_t i = 0; i < json_array_size(aliases); i++) {
		const char *log = json_string_value(json_array_get(aliases, i));
		unsigned held = seal_ticket_rights(ticket, log) |
				seal_ticket_rights_with_acls(ticket, log) << SEAL_ACL_SHIFT;

		(void)!seal_ticket_grant(ticket, log, rights_on_log(patterns, log) & ~held);
	}
	json_decref(patterns);
}
