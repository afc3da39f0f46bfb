/*
 * `quorate role`: what may be done, under a name that users, clients and issuers give out.
 */
#include "control/cli/identity/thing.h"
#include "control/shared/base/json.h"

#include <string.h>

#define REPEATS "; can be repeated"

static const char list_doc[] = "List the roles, and what each of them grants."
			       "\v"
			       "Example:\n"
			       "  quorate role list";

static const char create_doc[] =
	"Create a role. It permits what the options say, and nothing else."
	"\v"
	"A pattern is the name of a log, a consumer group or a service, or the beginning of names "
	"and '*'. No verb implies another.\n"
	"\n"
	"Examples:\n"
	"  quorate role create shop --append orders --read 'orders*'\n"
	"  quorate role create worker --read orders --consume 'billing*'\n"
	"  quorate role create billing --register billing --lookup '*' --call orders\n"
	"  quorate role create monitor --allow read:nodes --allow read:audit";

static const char alter_doc[] =
	"Replace all grants of a role by those of the options.\v"
	"With --dry-run, the command only lists the rights that each subject would lose.\n\n"
	"Example:\n"
	"  quorate role alter shop --read 'orders*' --dry-run";

static const char delete_doc[] =
	"Delete a role, and remove it from all users, clients and mappings.\v"
	"Example:\n"
	"  quorate role delete shop --dry-run";

/* Verbs on the same thing are one grant. @param pattern  NULL: the resource has none. */
static void grant(void *field, const char *verb, const char *resource, const char *pattern,
		  const struct argp_state *state)
{
	json_t *given;
	size_t i;

	json_array_foreach(json_object_get(*(json_t **)field, "grants"), i, given)
	{
		if (strcmp(ctl_json_word(given, "resource"), resource) == 0 &&
		    strcmp(ctl_json_word(given, "pattern"), pattern != NULL ? pattern : "") == 0) {
			ctl_json_append(json_object_get(given, "verbs"),
					ctl_request_text(verb, state));
			return;
		}
	}
	ctl_json_append(ctl_request_member(field, "grants", json_array),
			json_pack("{s:o, s:o*, s:[o]}", "resource",
				  ctl_request_text(resource, state), "pattern",
				  pattern != NULL ? ctl_json_string(pattern) : NULL, "verbs",
				  ctl_request_text(verb, state)));
}

#define READER(name, verb, resource)                                                               \
	static void read_##name(void *body, char *pattern, struct argp_state *state)               \
	{                                                                                          \
		grant(body, verb, resource, pattern, state);                                       \
	}
READER(append, "append", "logs")
READER(read, "read", "logs")
READER(admin, "admin", "logs")
READER(describe, "describe", "logs")
READER(create, "create", "logs")
READER(trim, "trim", "logs")
READER(delete, "delete", "logs")
READER(describe_group, "describe", "consumer-groups")
READER(consume, "consume", "consumer-groups")
READER(register, "register", "services")
READER(lookup, "read", "services")
READER(call, "call", "services")

static void read_allow(void *body, char *text, struct argp_state *state)
{
	char *resource = strchr(text, ':');
	const char *verb;

	if (resource == NULL || strncmp(resource, ":logs", strlen(":logs")) == 0) {
		ctl_usage_refuse(state,
				 "'%s' is not a grant: give VERB:RESOURCE, such as read:nodes; "
				 "logs have --append, --read and --admin",
				 text);
		return;
	}
	*resource++ = '\0';
	while ((verb = strsep(&text, ",")) != NULL)
		grant(body, verb, resource, NULL, state);
}

static const struct ctl_usage_item items[] = {
	{"append", QR_OPTION_COLLECTS, "LOGS", "append to the logs of this pattern" REPEATS,
	 CTL_AT(body), read_append},
	{"read", QR_OPTION_COLLECTS, "LOGS", "read them" REPEATS, CTL_AT(body), read_read},
	{"admin", QR_OPTION_COLLECTS, "LOGS",
	 "create, alter and delete them, and change their members" REPEATS, CTL_AT(body),
	 read_admin},
	{"describe", QR_OPTION_COLLECTS, "LOGS", "only see them" REPEATS, CTL_AT(body),
	 read_describe},
	{"create", QR_OPTION_COLLECTS, "LOGS", "only create them" REPEATS, CTL_AT(body),
	 read_create},
	{"trim", QR_OPTION_COLLECTS, "LOGS", "only trim them" REPEATS, CTL_AT(body), read_trim},
	{"delete", QR_OPTION_COLLECTS, "LOGS", "only trim and delete them" REPEATS, CTL_AT(body),
	 read_delete},
	{"consume", QR_OPTION_COLLECTS, "GROUPS",
	 "join, reset and delete the consumer groups of this pattern, on logs that it may "
	 "read" REPEATS,
	 CTL_AT(body), read_consume},
	{"describe-group", QR_OPTION_COLLECTS, "GROUPS",
	 "only see them, in Kafka's protocol" REPEATS, CTL_AT(body), read_describe_group},
	{"register", QR_OPTION_COLLECTS, "SERVICES",
	 "register instances of the services of this pattern" REPEATS, CTL_AT(body), read_register},
	{"lookup", QR_OPTION_COLLECTS, "SERVICES", "look them up, and monitor them" REPEATS,
	 CTL_AT(body), read_lookup},
	{"call", QR_OPTION_COLLECTS, "SERVICES", "call them through a daemon" REPEATS, CTL_AT(body),
	 read_call},
	{"allow", QR_OPTION_COLLECTS, "VERB:RESOURCE",
	 "read or admin of nodes, services or identity; read of audit" REPEATS, CTL_AT(body),
	 read_allow},
	{0},
};

static enum ctl_exit complete(struct ctl_arguments *arguments, bool creates)
{
	if (!creates || json_object_get(arguments->body, "grants") != NULL)
		return CTL_EXIT_OK;
	ctl_complain("the role needs a grant: use --append, --read, --admin, --consume, "
		     "--register, --lookup, --call or --allow");
	return CTL_EXIT_USAGE;
}

/* A row for each grant, so that no terminal cuts one off. */
static void add_rows(json_t *rows, json_t *role)
{
	json_t *grants = json_object_get(role, "grants");

	for (size_t i = 0; i == 0 || i < json_array_size(grants); i++) {
		json_t *row = json_copy(role);

		(void)json_object_update(row, json_array_get(grants, i));
		ctl_json_append(rows, row);
	}
}

static const struct ctl_row_column columns[] = {
	{"ROLE", "name", CTL_ROW_WORD, 0},	 {"BUILT IN", "built_in", CTL_ROW_SWITCH, 1},
	{"MAY", "verbs", CTL_ROW_WORD, 0},	 {"RESOURCE", "resource", CTL_ROW_WORD, 0},
	{"PATTERN", "pattern", CTL_ROW_WORD, 0}, {0},
};

const struct ctl_thing_kind ctl_roles = {
	.noun = "role", .columns = columns, .add_rows = add_rows, .complete = complete};

CTL_THING_VERBS(role, ctl_roles, items, NULL);

static bool add_acls(json_t *rows, struct ctl_arguments *arguments,
		     const struct ctl_thing_kind *kind)
{
	json_t *holders = ctl_thing_fetch(arguments->options, kind);
	bool is_fetched = holders != NULL;

	for (size_t h = 0; h < json_array_size(holders); h++) {
		const json_t *grants = json_object_get(json_array_get(holders, h), "grants");
		const char *name = ctl_json_word(json_array_get(holders, h), "name");
		json_t *subject = json_sprintf("%s:%s", kind->noun, name);
		bool is_wanted = arguments->name == NULL || strcmp(arguments->name, name) == 0 ||
				 strcmp(arguments->name, json_string_value(subject)) == 0;

		for (size_t g = 0; is_wanted && g < json_array_size(grants); g++) {
			json_t *row = json_pack("{s:O}", "subject", subject);

			(void)json_object_update(row, json_array_get(grants, g));
			ctl_json_append(rows, row);
		}
		json_decref(subject);
	}
	json_decref(holders);
	return is_fetched;
}

static enum ctl_exit list_acls(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column shown[] = {{"SUBJECT", "subject", CTL_ROW_WORD, 0},
						      {"MAY", "verbs", CTL_ROW_WORD, 1},
						      {"ACL", "label", CTL_ROW_WORD, 0},
						      {0}};
	json_t *rows = json_array();

	if (!add_acls(rows, arguments, &ctl_users) || !add_acls(rows, arguments, &ctl_clients)) {
		json_decref(rows);
		return CTL_EXIT_FAILED;
	}
	ctl_rows_print(shown, rows, arguments->options);
	return CTL_EXIT_OK;
}

static const struct ctl_usage_item acls_items[] = {{NULL, 0, "[SUBJECT]", NULL, CTL_AT(name), NULL},
						   {0}};

const struct ctl_verb ctl_role_acls = {
	.doc = "List the ACLs that Kafka's tools have given to users and clients.\v"
	       "Example:\n"
	       "  quorate role acls user:ada",
	.items = {acls_items},
	.run = list_acls,
	.lists = true};
