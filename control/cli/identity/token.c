/*
 * `quorate token create|inspect|revoke` and `quorate key list|rotate`: the access tokens of the
 * built-in provider, and the keys that sign them.
 */
#include "control/shared/token/token.h"
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/cli/terminal/secrets.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

static const char create_doc[] =
	"Print an access token for yourself, or for a user or a client."
	"\v"
	"Standard output gets the token alone. It has the roles that its subject has at each "
	"request.\n"
	"\n"
	"Examples:\n"
	"  quorate token create user:ada\n"
	"  quorate token create client:prometheus --life 30d >/etc/prometheus/quorate.token";

static const char inspect_doc[] =
	"Show a token's claims, from a file or from standard input.\v"
	"The command contacts no daemon, and does not check the signature.\n\n"
	"Example:\n"
	"  quorate token create user:ada | quorate token inspect";

static const char revoke_doc[] =
	"Revoke a token, from a file or from standard input; or one by its id; or all tokens, "
	"logins and tickets of a subject."
	"\v"
	"A subject that still has its password or secret can get new ones: delete it, or change "
	"that.\n"
	"\n"
	"Examples:\n"
	"  quorate token revoke leaked.token\n"
	"  quorate token revoke --subject user:ada";

static const char keys_doc[] = "List the keys that sign access tokens."
			       "\v"
			       "The key of the nodes is another one: see 'quorate cluster key'.\n"
			       "\n"
			       "Example:\n"
			       "  quorate key list";

static const char rotate_doc[] = "Sign access tokens with a new key from now on. Tokens of older "
				 "keys stay valid until they expire.\v"
				 "Example:\n"
				 "  quorate key rotate";

static void read_subject(void *body, char *text, struct argp_state *state)
{
	if (strchr(text, ':') == NULL) {
		ctl_usage_refuse(state, "'%s' is not a subject: give user:%s or client:%s", text,
				 text, text);
	}
	ctl_request_set(body, "subject", ctl_request_text(text, state));
}

/* ---- create ---- */

static void print_created(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)arguments;
	ctl_rows_say("%s", ctl_json_word(answer, "token"));
	(void)fflush(stdout);
	ctl_complain("token %s of %s is valid until %s", ctl_json_word(answer, "id"),
		     ctl_json_word(answer, "subject"),
		     ctl_rows_time((json_int_t)ctl_json_number(answer, "expires_ms")).text);
}

static const struct ctl_usage_item create_items[] = {
	{NULL, 0, "[SUBJECT]", NULL, CTL_AT(body), read_subject},
	{0},
};

const struct ctl_verb ctl_token_create = {.doc = create_doc,
					  .items = {create_items},
					  .action = &ctl_action_create_token,
					  .print = print_created,
					  .has_no_dry_run = true};

/* ---- inspect ---- */

static bool is_time(const char *name, const json_t *value)
{
	return (strcmp(name, "exp") == 0 || strcmp(name, "iat") == 0 || strcmp(name, "nbf") == 0) &&
	       json_is_integer(value) && json_integer_value(value) > 0 &&
	       json_integer_value(value) < INT64_MAX / 1000;
}

static void add_members(json_t *rows, const char *part, json_t *object)
{
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		char *text = ctl_json_text(value, JSON_COMPACT | JSON_ENCODE_ANY);
		json_t *shown = json_is_string(value) ? json_incref(value) : ctl_json_string(text);

		if (is_time(name, value)) {
			json_decref(shown);
			shown = json_sprintf("%s (%s)", text,
					     ctl_rows_time(json_integer_value(value) * 1000).text);
		}
		ctl_json_append(rows, json_pack("{s:s, s:s, s:o}", "part", part, "name", name,
						"value", shown));
		free(text);
	}
}

static void print_token(const struct ctl_token *token, const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"PART", "part", CTL_ROW_WORD, 1},
		{"NAME", "name", CTL_ROW_WORD, 0},
		{"VALUE", "value", CTL_ROW_WORD, 0},
		{0},
	};
	uint64_t expires_ms = ctl_token_expires_ms(token);
	bool expired = expires_ms != 0 && expires_ms <= ctl_clock_wall_ms();
	json_t *shown;

	if (options->json) {
		shown = json_pack("{s:O, s:O?, s:b}", "header", token->header, "claims",
				  token->claims, "expired", expired);
	} else {
		shown = json_array();
		add_members(shown, "header", token->header);
		add_members(shown, "claim", token->claims);
	}
	ctl_rows_print(columns, shown, options);
	(void)fflush(stdout);
	if (!options->json)
		ctl_complain("%sthe signature was not checked", expired ? "it has expired; " : "");
}

static enum ctl_exit inspect(struct ctl_arguments *arguments)
{
	char *text = ctl_secrets_read(arguments->file, "token", false);
	enum ctl_token_verdict verdict;
	struct ctl_token token;

	if (text == NULL)
		return CTL_EXIT_USAGE;
	verdict = ctl_token_read(text, &token);
	if (verdict == CTL_TOKEN_GOOD) {
		print_token(&token, arguments->options);
	} else {
		ctl_complain("%s", ctl_token_verdict_text(verdict));
	}
	ctl_token_fini(&token);
	ctl_secret_free(text);
	return verdict == CTL_TOKEN_GOOD ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

const struct ctl_verb ctl_token_inspect = {
	.doc = inspect_doc, .items = {ctl_takes_file}, .run = inspect, .lists = true};

/* ---- revoke ---- */

static void check_revoke(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;

	if (json_object_size(arguments->body) + (arguments->file != NULL) > 1)
		ctl_usage_refuse(state, "one at a time: give a file, --id or --subject");
}

static enum ctl_exit read_token(struct ctl_arguments *arguments)
{
	char *text =
		arguments->body == NULL ? ctl_secrets_read(arguments->file, "token", false) : NULL;

	if (text != NULL)
		ctl_request_set(&arguments->body, "token", ctl_json_string(text));
	ctl_secret_free(text);
	return arguments->body != NULL ? CTL_EXIT_OK : CTL_EXIT_USAGE;
}

static void print_revoked(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)arguments;
	ctl_rows_say("revoked: %s", ctl_json_word(answer, "revoked"));
}

static const struct ctl_usage_item revoke_items[] = {
	{"subject", 0, "SUBJECT", "all tokens of this subject", CTL_AT(body), read_subject},
	{0},
};

const struct ctl_verb ctl_token_revoke = {.doc = revoke_doc,
					  .items = {ctl_takes_file, revoke_items},
					  .check = check_revoke,
					  .action = &ctl_action_revoke_token,
					  .prepare = read_token,
					  .print = print_revoked,
					  .has_no_dry_run = true};

/* ---- signing keys ---- */

static enum ctl_exit show_keys(const struct ctl_arguments *arguments, json_t *answer)
{
	static const struct ctl_row_column columns[] = {
		{"KEY", "id", CTL_ROW_WORD, 0},
		{"ALGORITHM", "algorithm", CTL_ROW_WORD, 1},
		{"SIGNS", "signs", CTL_ROW_SWITCH, 0},
		{"MADE", "made_ms", CTL_ROW_TIME, 0},
		{"GOOD UNTIL", "until_ms", CTL_ROW_TIME, 0},
		{0},
	};

	ctl_rows_print(columns, json_incref(json_object_get(answer, "keys")), arguments->options);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_key_list = {
	.doc = keys_doc, .lists = true, .action = &ctl_action_get_keys, .show = show_keys};
const struct ctl_verb ctl_key_rotate = {.doc = rotate_doc,
					.lists = true,
					.action = &ctl_action_rotate_keys,
					.show = show_keys,
					.has_no_dry_run = true};
