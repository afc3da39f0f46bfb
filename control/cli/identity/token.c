/*
 * `quorate token create|inspect|revoke` and `quorate key list|rotate`: the access tokens of the
 * built-in provider, and the keys that sign them.
 */
#include "control/shared/token/token.h"
#include "control/cli/api/api.h"
#include "control/cli/identity/thing.h"
#include "control/cli/terminal/secrets.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"
#include "control/shared/token/secret.h"

#include "dataplane/config/quantity.h"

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
	ctl_thing_set(body, "subject", json_string(text), state);
}

static enum ctl_exit post(struct ctl_arguments *arguments, const char *path, json_t **ret_answer)
{
	struct ctl_api_request request = {.method = "POST", .shows = true};

	if (arguments->body == NULL)
		arguments->body = json_object();
	request.body = arguments->body;
	return ctl_api_call(arguments->options, &request, ret_answer, "%s", path);
}

static void print_plain(const char *before, const char *text)
{
	char *plain = ctl_plain_for(stdout, text);

	printf("%s%s\n", before, plain);
	free(plain);
}

/* ---- create ---- */

static void read_life(void *body, char *text, struct argp_state *state)
{
	qr_ns life = 0;

	if (!dp_config_duration(text, &life) || life < QR_SECOND) {
		ctl_usage_refuse(state, "'%s' is not a lifetime: give a time such as 10m or 30d",
				 text);
	}
	ctl_thing_set(body, "life_s", ctl_json_whole(life / QR_SECOND), state);
}

static enum ctl_exit create(struct ctl_arguments *arguments)
{
	json_t *answer;
	enum ctl_exit result = post(arguments, "/v1/tokens", &answer);

	if (result == CTL_EXIT_OK && !arguments->options->json) {
		print_plain("", ctl_json_word(answer, "token"));
		(void)fflush(stdout);
		ctl_complain(
			"token %s of %s is valid until %s", ctl_json_word(answer, "id"),
			ctl_json_word(answer, "subject"),
			ctl_rows_time(json_integer_value(json_object_get(answer, "expires_ms")))
				.text);
	}
	json_decref(answer);
	return result;
}

static const struct ctl_usage_item create_items[] = {
	{NULL, 0, "[SUBJECT]", NULL, CTL_AT(body), read_subject},
	{"life", 0, "TIME", "how long it is valid, such as 30d", CTL_AT(body), read_life},
	{0},
};

const struct ctl_verb ctl_token_create = {
	.doc = create_doc, .items = {create_items}, .run = create};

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

static void read_id(void *body, char *text, struct argp_state *state)
{
	ctl_thing_set(body, "id", json_string(text), state);
}

static void check_revoke(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;

	if (json_object_size(arguments->body) + (arguments->file != NULL) > 1)
		ctl_usage_refuse(state, "one at a time: give a file, --id or --subject");
}

static enum ctl_exit revoke(struct ctl_arguments *arguments)
{
	enum ctl_exit result;
	json_t *answer;

	if (arguments->body == NULL) {
		char *text = ctl_secrets_read(arguments->file, "token", false);

		if (text == NULL)
			return CTL_EXIT_USAGE;
		arguments->body = json_pack("{s:o}", "token", ctl_json_string(text));
		ctl_secret_free(text);
	}
	result = post(arguments, "/v1/tokens/revoke", &answer);
	if (result == CTL_EXIT_OK && !arguments->options->json)
		print_plain("revoked: ", ctl_json_word(answer, "revoked"));
	json_decref(answer);
	return result;
}

static const struct ctl_usage_item revoke_items[] = {
	{"id", 0, "ID", "the token with this jti", CTL_AT(body), read_id},
	{"subject", 0, "SUBJECT", "all tokens of this subject", CTL_AT(body), read_subject},
	{0},
};

const struct ctl_verb ctl_token_revoke = {.doc = revoke_doc,
					  .items = {ctl_takes_file, revoke_items},
					  .check = check_revoke,
					  .run = revoke};

/* ---- signing keys ---- */

static enum ctl_exit keys(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"KEY", "id", CTL_ROW_WORD, 0},
		{"ALGORITHM", "algorithm", CTL_ROW_WORD, 1},
		{"SIGNS", "signs", CTL_ROW_SWITCH, 0},
		{"MADE", "made_ms", CTL_ROW_TIME, 0},
		{"GOOD UNTIL", "until_ms", CTL_ROW_TIME, 0},
		{0},
	};
	bool rotates = strcmp(arguments->verb, "rotate") == 0;
	const struct ctl_api_request request = {.method = rotates ? "POST" : "GET"};
	json_t *answer;
	enum ctl_exit result =
		ctl_api_call(arguments->options, &request, &answer, "/v1/keys%s%s",
			     rotates ? "/rotate" : "", arguments->drops ? "?drop=1" : "");

	if (result == CTL_EXIT_OK) {
		ctl_rows_print(columns, json_incref(json_object_get(answer, "keys")),
			       arguments->options);
	}
	json_decref(answer);
	return result;
}

static const struct ctl_usage_item rotate_items[] = {
	{"drop", 0, NULL, "forget the older keys: all their tokens end now", CTL_AT(drops), NULL},
	{0}};

const struct ctl_verb ctl_key_list = {.doc = keys_doc, .run = keys, .lists = true};
const struct ctl_verb ctl_key_rotate = {
	.doc = rotate_doc, .items = {rotate_items}, .run = keys, .lists = true};
