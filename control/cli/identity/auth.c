/*
 * `quorate auth enable` and `quorate auth can-i`.
 *
 * Securing a cluster is a sequence of states that the cluster itself remembers: no key, a key
 * everywhere, `both`, `required`. The command finds out where it is, so it can be given again.
 */
#include "control/cli/api/api.h"
#include "control/cli/identity/cluster_key.h"
#include "control/cli/identity/thing.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/base/rights.h"

#include <stdlib.h>
#include <string.h>

#define LOOK_AGAIN (QR_SECOND / 5)
#define PATIENCE (30 * QR_SECOND)

static const char enable_doc[] =
	"Secure a running cluster: give all nodes a key, let them seal what they send, and then "
	"require credentials from every caller.\v"
	"The command says what to copy where, and exits with 3 while it waits for that; then run "
	"it again. With --mode both it stops before the last step, so that programs can get their "
	"credentials first. There is no way back.\n\n"
	"Examples:\n"
	"  quorate auth enable --mode both\n"
	"  quorate auth enable";

static const char can_doc[] =
	"Say whether you, or another subject, may do something. Exits with 1 if not."
	"\v"
	"The verb is append, read, trim, admin, register, call, consume, describe, create, delete "
	"or transact. The resource is a log, or "
	"nodes, services, identity or audit; logs:NAME is always a log, and services:NAME a "
	"service. With consume, or as consumer-groups:NAME, it is a consumer group. Without one, "
	"the question is about all "
	"logs, services or consumer groups.\n"
	"\n"
	"Examples:\n"
	"  quorate auth can-i append orders\n"
	"  quorate auth can-i admin nodes --as user:ada";

/* ---- enable ---- */

static enum seal_mode mode_of(const json_t *object)
{
	enum seal_mode mode = SEAL_MODE_OFF;

	return seal_mode_read(ctl_json_word(object, "mode"), &mode) ? mode : SEAL_MODE_OFF;
}

/* Nodes that say that they are below the mode. One that is away learns it from its daemon. */
static qr_nodes nodes_below(const json_t *security, enum seal_mode mode)
{
	qr_nodes nodes = 0;
	const json_t *node;
	size_t i;

	json_array_foreach(json_object_get(security, "nodes"), i, node)
	{
		json_int_t number = json_integer_value(json_object_get(node, "node"));

		if (json_is_string(json_object_get(node, "mode")) && mode_of(node) < mode &&
		    number > 0 && number <= QR_NODE_MAX)
			nodes |= qr_nodes_of((qr_node)number);
	}
	return nodes;
}

static bool may_wait(qr_ns until)
{
	return ctl_clock_now() < until && !ctl_interrupt_wait_until(ctl_clock_now() + LOOK_AGAIN);
}

static enum ctl_exit reach(struct ctl_arguments *arguments, enum seal_mode mode, enum seal_mode now)
{
	struct ctl_options *options = arguments->options;
	qr_ns until = ctl_clock_now() + ctl_options_timeout(options, PATIENCE);
	/* The daemon refuses while its picture of the nodes is older than their state. */
	const struct ctl_api_request request = {.conflict_until = until};
	enum ctl_exit result = CTL_EXIT_OK;
	qr_nodes below = 0;

	ctl_request_set(&arguments->body, "mode", json_string(seal_mode_name(mode)));
	if (now < mode)
		result = ctl_request_send(arguments, &ctl_action_set_security, &request, NULL);
	while (result == CTL_EXIT_OK) {
		json_t *security;

		result = ctl_api_call(options, NULL, &security, "/v1/security");
		below = nodes_below(security, mode);
		json_decref(security);
		if (below == 0 || !may_wait(until))
			break;
	}
	if (below != 0) {
		ctl_complain("mode '%s' has not reached node %s: start quorate-controld there, and "
			     "run the same command again",
			     seal_mode_name(mode), ctl_units_nodes(below).text);
		return CTL_EXIT_UNHEALTHY;
	}
	if (result == CTL_EXIT_OK && !options->json) {
		puts(mode == SEAL_MODE_BOTH ? "nodes seal what they send to each other"
					    : "nodes and daemons require credentials");
		(void)fflush(stdout);
	}
	return result;
}

static void add_subjects(json_t *rows, const struct ctl_thing_kind *kind, const json_t *things)
{
	const json_t *thing;
	const json_t *mapping;
	size_t i;
	size_t j;

	json_array_foreach(things, i, thing)
	{
		const char *name = ctl_json_word(thing, "name");
		json_t *roles = json_object_get(thing, "roles");

		if (json_array_size(roles) != 0) {
			ctl_json_append(rows, json_pack("{s:o, s:O}", "who",
							json_sprintf("%s:%s", kind->noun, name),
							"roles", roles));
		}
		json_array_foreach(json_object_get(thing, "mappings"), j, mapping)
		{
			ctl_json_append(rows,
					json_pack("{s:o, s:[s]}", "who",
						  json_sprintf("%s:* with %s", name,
							       ctl_json_word(mapping, "value")),
						  "roles", ctl_json_word(mapping, "role")));
		}
	}
}

static enum ctl_exit list_access(struct ctl_options *options, enum seal_mode mode)
{
	static const struct ctl_thing_kind *const kinds[] = {&ctl_users, &ctl_clients,
							     &ctl_issuers};
	static const struct ctl_row_column columns[] = {{"WHO HAS ACCESS", "who", CTL_ROW_WORD, 0},
							{"ROLES", "roles", CTL_ROW_WORD, 0},
							{0}};
	json_t *rows = json_pack("[{s:s, s:[s]}]", "who",
				 "users who can read the key file: root, and the user of the nodes",
				 "roles", "admin");

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
		json_t *things = ctl_thing_fetch(options, kinds[i]);

		if (things == NULL) {
			json_decref(rows);
			return CTL_EXIT_FAILED;
		}
		add_subjects(rows, kinds[i], things);
		json_decref(things);
	}
	if (mode != SEAL_MODE_REQUIRED) {
		ctl_json_append(
			rows,
			json_pack("{s:s, s:[]}", "who",
				  "any caller, until 'quorate auth enable' takes the last step",
				  "roles"));
	}
	if (!options->json)
		putchar('\n');
	ctl_rows_print_of(columns,
			  json_pack("{s:s, s:o}", "mode", seal_mode_name(mode), "access", rows),
			  "access", options);
	return CTL_EXIT_OK;
}

static enum ctl_exit enable(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	enum seal_mode goal =
		arguments->body != NULL ? mode_of(arguments->body) : SEAL_MODE_REQUIRED;
	json_t *security;
	enum ctl_exit result = ctl_api_call(options, NULL, &security, "/v1/security");
	enum seal_mode mode = mode_of(security);

	json_decref(security);
	if (result == CTL_EXIT_OK && mode < SEAL_MODE_REQUIRED && goal == SEAL_MODE_REQUIRED) {
		result = ctl_confirm_loss(
			arguments->yes, NULL,
			"the cluster would refuse every program that has no credentials, for good");
	}
	if (result == CTL_EXIT_OK && mode == SEAL_MODE_OFF) {
		result = ctl_cluster_key_spread(options);
		if (result == CTL_EXIT_UNHEALTHY)
			ctl_complain("then run the same command again");
	}
	if (result == CTL_EXIT_OK)
		result = reach(arguments, SEAL_MODE_BOTH, mode);
	goal = goal > mode ? goal : mode;
	if (result == CTL_EXIT_OK && goal == SEAL_MODE_REQUIRED)
		result = reach(arguments, goal, mode);
	if (result == CTL_EXIT_OK)
		result = list_access(options, goal);
	return result;
}

const struct ctl_verb ctl_auth_enable = {.doc = enable_doc,
					 .items = {ctl_takes_yes},
					 .run = enable,
					 .action = &ctl_action_set_security,
					 .has_no_dry_run = true};

/* ---- can-i ---- */

static void add_resource(json_t **query, const char *word)
{
	static const char *const others[] = {"nodes", "services", "identity", "audit"};
	static const char logs[] = "logs:";
	static const char services[] = "services:";

	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
		if (strcmp(word, others[i]) == 0) {
			ctl_request_set(query, "resource", ctl_json_string(word));
			return;
		}
	}
	if (strncmp(word, services, strlen(services)) == 0) {
		ctl_request_set(query, "service", ctl_json_string(word + strlen(services)));
		return;
	}
	ctl_request_set(query, "resource", ctl_json_string("logs"));
	ctl_request_set(
		query, "log",
		ctl_json_string(word +
				(strncmp(word, logs, strlen(logs)) == 0 ? strlen(logs) : 0)));
}

static void print_verdict(const struct ctl_arguments *arguments, const json_t *answer, bool may)
{
	const char *role = ctl_json_word(answer, "role");
	const char *subject = ctl_json_word(answer, "subject");

	ctl_rows_say("%s: %s may%s %s %s%s%s", may ? "yes" : "no",
		     subject[0] != '\0' ? subject : "any caller", may ? "" : " not",
		     ctl_json_word(arguments->query, "verb"), arguments->name,
		     role[0] != '\0' ? ", as " : "", role);
}

static enum ctl_exit can_i(struct ctl_arguments *arguments)
{
	static const char groups[] = "consumer-groups:";
	const struct ctl_api_request request = {.shows = true};
	const char *verb = ctl_json_word(arguments->query, "verb");
	bool is_of_services = strcmp(verb, "register") == 0 || strcmp(verb, "call") == 0;
	bool is_of_groups = strcmp(verb, "consume") == 0;
	enum ctl_exit result;
	json_t *answer;
	bool may;

	if (arguments->name == NULL)
		arguments->name = is_of_groups ? "*" : is_of_services ? "services:*" : "logs:*";
	if (strncmp(arguments->name, groups, strlen(groups)) == 0) {
		ctl_request_set(&arguments->query, "consumer_group",
				ctl_json_string(arguments->name + strlen(groups)));
	} else if (is_of_groups) {
		ctl_request_set(&arguments->query, "consumer_group",
				ctl_json_string(arguments->name));
	} else {
		add_resource(&arguments->query, arguments->name);
	}
	result = ctl_request_send(arguments, &ctl_action_can_i, &request, &answer);
	may = json_is_true(json_object_get(answer, "allowed"));
	if (result == CTL_EXIT_OK && !arguments->options->json)
		print_verdict(arguments, answer, may);
	arguments->options->is_answered = result == CTL_EXIT_OK;
	json_decref(answer);
	return result == CTL_EXIT_OK && !may ? CTL_EXIT_FAILED : result;
}

#define VERBS                                                                                      \
	"append, read, admin, register, call, consume, describe, create, delete, transact or trim"

static void read_right(void *field, char *text, struct argp_state *state)
{
	size_t at = 0;

	while (ctl_identity_verbs[at] != NULL && strcmp(ctl_identity_verbs[at], text) != 0)
		at++;
	if (ctl_identity_verbs[at] == NULL) {
		ctl_usage_refuse(state, "'%s' is not a verb: give " VERBS, text);
	}
	ctl_request_set(field, "verb", json_string(text));
}

static const struct ctl_usage_item can_items[] = {
	{NULL, 0, "append|read|admin|register|call|consume|describe|create|delete|transact|trim",
	 "which verb? give " VERBS, CTL_AT(query), read_right},
	{NULL, 0, "[LOG|RESOURCE]", NULL, CTL_AT(name), NULL},
	{0},
};

const struct ctl_verb ctl_auth_can_i = {
	.doc = can_doc, .items = {can_items}, .run = can_i, .action = &ctl_action_can_i};
