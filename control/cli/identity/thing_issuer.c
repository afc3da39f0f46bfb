/*
 * `quorate issuer`: external identity providers whose tokens the cluster accepts.
 */
#include "control/cli/identity/thing.h"

#include <string.h>

static const char list_doc[] = "List the external identity providers that the cluster trusts.\v"
			       "With -o json, it prints all settings of each.\n\n"
			       "Example:\n"
			       "  quorate issuer list";

static const char create_doc[] =
	"Trust an external identity provider. Its subjects are NAME:SUB, and have the roles that "
	"--map gives them."
	"\v"
	"Example:\n"
	"  quorate issuer add corp --url https://id.example.com --audience quorate \\\n"
	"      --client-id quorate --claim groups --map ops=operator";

static const char alter_doc[] =
	"Change a provider's settings. An empty value unsets; --map replaces all mappings.\v"
	"Example:\n"
	"  quorate issuer alter corp --map ops=operator --map dev=reader --dry-run";

static const char delete_doc[] = "Stop trusting a provider. The tickets of its subjects end."
				 "\v"
				 "Example:\n"
				 "  quorate issuer remove corp";

/* A value may hold '=' itself, as the names of a directory do. */
static void read_mapping(void *body, char *text, struct argp_state *state)
{
	const char *equals = strrchr(text, '=');

	if (equals == NULL) {
		ctl_usage_refuse(state, "'%s' is not a mapping: give VALUE=ROLE", text);
		return;
	}
	json_decref(ctl_request_text(text, state));
	ctl_json_append(ctl_request_member(body, "mappings", json_array),
			json_pack("{s:s%, s:s}", "value", text, (size_t)(equals - text), "role",
				  equals + 1));
}

static void read_keys(void *body, char *file, struct argp_state *state)
{
	char *problem = NULL;
	json_t *set = ctl_json_read_file(file, &problem);
	json_t *keys = json_object_get(set, "keys");

	if (file[0] != '\0' && set == NULL)
		ctl_usage_refuse(state, "%s; give a JWKS", problem);
	if (file[0] != '\0' && !json_is_array(keys))
		ctl_usage_refuse(state, "%s cannot be read as a JWKS: {\"keys\": [...]}", file);
	free(problem);
	ctl_request_set(body, "keys", keys != NULL ? json_incref(keys) : json_null());
	json_decref(set);
}

static const struct ctl_usage_item items[] = {
	{"map", QR_OPTION_COLLECTS, "VALUE=ROLE",
	 "map a value of that claim to a role; can be repeated", CTL_AT(body), read_mapping},
	{"keys", 0, "FILE", "its public keys as a JWKS, instead of fetching any", CTL_AT(body),
	 read_keys},
	{"secret-file", 0, "FILE", "its secret for HS256, instead of keys", CTL_AT(file), NULL},
	{0},
};

static enum ctl_exit complete(struct ctl_arguments *arguments, bool creates)
{
	(void)creates;
	if (arguments->file == NULL)
		return CTL_EXIT_OK;
	return ctl_thing_add_secret(arguments, arguments->file, "secret");
}

static void add_rows(json_t *rows, json_t *issuer)
{
	json_t *words = json_array();
	const json_t *mapping;
	size_t i;

	json_array_foreach(json_object_get(issuer, "mappings"), i, mapping)
	{
		ctl_json_append(words, json_sprintf("%s=%s", ctl_json_word(mapping, "value"),
						    ctl_json_word(mapping, "role")));
	}
	ctl_json_set(issuer, "mappings", words);
	(void)json_array_append(rows, issuer);
}

static const struct ctl_row_column columns[] = {
	{"ISSUER", "name", CTL_ROW_WORD, 0},	   {"URL", "url", CTL_ROW_WORD, 0},
	{"AUDIENCE", "audience", CTL_ROW_WORD, 1}, {"CLAIM", "claim", CTL_ROW_WORD, 2},
	{"ROLES", "mappings", CTL_ROW_WORD, 0},	   {0},
};

const struct ctl_thing_kind ctl_issuers = {
	.noun = "issuer", .columns = columns, .add_rows = add_rows, .complete = complete};

CTL_THING_VERBS(issuer, ctl_issuers, items, NULL);
