/*
 * `quorate user`: people, who log in with a password or are known by their uid.
 */
#include "control/cli/identity/thing.h"

#include <string.h>

struct own_arguments {
	const char *password_file;
	bool asks_password;
	bool no_password;
};

static const char list_doc[] = "List the users of the built-in provider, and their roles."
			       "\v"
			       "Example:\n"
			       "  quorate user list";

static const char create_doc[] =
	"Create a user, who can then run 'quorate login' and open the page."
	"\v"
	"The password comes from a prompt, from standard input, or from --password-file.\n"
	"\n"
	"Examples:\n"
	"  quorate user create ada --role admin\n"
	"  quorate user create backup --role reader --uid 34 --no-password";

static const char alter_doc[] = "Change a user's roles, password or uid."
				"\v"
				"Examples:\n"
				"  quorate user alter ada --password\n"
				"  quorate user alter ada --role reader,operator --dry-run";

static const char delete_doc[] = "Delete a user. Its logins, tokens and tickets end."
				 "\v"
				 "Example:\n"
				 "  quorate user delete ada";

static void read_scram_file(void *body, char *path, struct argp_state *state)
{
	char *problem = NULL;
	json_t *keys = ctl_json_read_file(path, &problem);
	const char *member;
	json_t *value;

	if (keys == NULL)
		ctl_usage_refuse(state, "%s; give a file of SCRAM keys", problem);
	if (json_object_size(keys) == 0) {
		ctl_usage_refuse(state,
				 "%s has no SCRAM keys: see " QUORATE_DOCDIR "/kafka/moving.md",
				 path);
	}
	json_object_foreach(keys, member, value)
	{
		if (strcmp(member, "scram_sha_256") != 0 && strcmp(member, "scram_sha_512") != 0)
			ctl_usage_refuse(state, "%s must hold only SCRAM keys", path);
		ctl_request_set(body, member, json_incref(value));
	}
	json_decref(keys);
}

static const struct ctl_usage_item items[] = {
	{"password-file", 0, "FILE", "its first line is the password", CTL_AT_OWN(password_file),
	 NULL},
	{"scram-file", 0, "FILE", "its SCRAM keys, as Move.java exports them from Kafka",
	 CTL_AT(body), read_scram_file},
	{"no-password", 0, NULL, "it cannot log in", CTL_AT_OWN(no_password), NULL},
	{0},
};

static const struct ctl_usage_item alter_items[] = {
	{"password", 0, NULL, "ask for a new password", CTL_AT_OWN(asks_password), NULL}, {0}};

static enum ctl_exit complete(struct ctl_arguments *arguments, bool creates)
{
	bool is_given = arguments->own->asks_password || arguments->own->password_file != NULL;

	if (arguments->own->no_password && is_given) {
		ctl_complain("the password options conflict: leave one out");
		return CTL_EXIT_USAGE;
	}
	if (arguments->own->no_password && !creates)
		ctl_request_set(&arguments->body, "password", json_null());
	if (!is_given && (!creates || arguments->own->no_password || arguments->dry_run))
		return CTL_EXIT_OK;
	return ctl_thing_add_secret(arguments, arguments->own->password_file, "password");
}

static const struct ctl_row_column columns[] = {
	{"USER", "name", CTL_ROW_WORD, 0},
	{"ROLES", "roles", CTL_ROW_WORD, 0},
	{"PASSWORD", "has_password", CTL_ROW_SWITCH, 0},
	{"UID", "uid", CTL_ROW_WORD, 0},
	{"CREATED", "created_ms", CTL_ROW_TIME, 1},
	{"CERTIFICATE", "certificate", CTL_ROW_WORD, 1},
	{0},
};

const struct ctl_thing_kind ctl_users = {.noun = "user", .columns = columns, .complete = complete};

CTL_THING_VERBS(user, ctl_users, items, alter_items, CTL_OWNS());
