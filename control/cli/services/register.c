/*
 * `quorate service register`, `deregister` and `delete`.
 */
#include "control/cli/services/keep.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/json.h"
#include "control/shared/services/url.h"

#include "dataplane/config/quantity.h"

#include <stdlib.h>
#include <string.h>

#define PERIOD_MIN_MS 100
#define PERIOD_MAX_MS 86400000

struct own_arguments {
	bool keeps;
};

static const char register_doc[] =
	"Register an instance of a service, or replace the one with its id. The first subject "
	"that registers a name owns it."
	"\v"
	"With --keep or a command it stays, renews the TTL, and deregisters the instance when a "
	"signal comes or the command ends; it exits as the command does. Without them, the same "
	"line again renews a TTL. A command that starts slowly is better off with --http or --tcp: "
	"its instance gets no calls before the first check has passed.\n"
	"\n"
	"Examples:\n"
	"  quorate service register orders 10.0.0.7:8080 --http /health --tag v2\n"
	"  quorate service register orders 10.0.0.7:8080 --ttl 10s -- ./orders -p 8080";

static const char deregister_doc[] =
	"Remove an instance of a service. The name stays with its owner."
	"\v"
	"A program that still renews the instance registers it again: stop the program instead.\n"
	"\n"
	"Example:\n"
	"  quorate service deregister orders 10.0.0.7:8080";

static const char delete_doc[] =
	"Remove a service with all its instances, and free its name for other subjects."
	"\v"
	"Example:\n"
	"  quorate service delete orders --yes";

/* ---- the line ---- */

/* HOST:PORT or [IPV6]:PORT, perhaps behind a scheme, which then has a port of its own. */
static void read_address(void *body, char *text, struct argp_state *state)
{
	const char *colon = strrchr(text, ':');
	bool has_port =
		strstr(text, "://") != NULL || (colon != NULL && strchr(colon, ']') == NULL);
	const char *problem;
	json_t *place = ctl_service_url_read(text, &problem);
	const char *name;
	json_t *value;

	json_decref(ctl_request_text(text, state));
	if (place == NULL || !has_port) {
		ctl_usage_refuse(state,
				 "'%s' is not an address with a port: give one such as "
				 "10.0.0.7:8080, [fd00::7]:8080 or https://orders.internal:8443",
				 text);
	}
	json_object_foreach(place, name, value) ctl_request_set(body, name, json_incref(value));
	json_decref(place);
}

static void read_pair(void *body, char *text, struct argp_state *state)
{
	size_t length = strcspn(text, "=");

	json_decref(ctl_request_text(text, state));
	if (length == 0 || text[length] != '=')
		ctl_usage_refuse(state, "'%s' is not a pair: give KEY=VALUE", text);
	(void)json_object_setn_new(ctl_request_member(body, "metadata", json_object), text, length,
				   json_string(text + length + 1));
}

/* Seconds, or a time with its unit. */
static json_t *time_of(const char *text, const struct argp_state *state)
{
	qr_ns time = 0;

	if (ctl_units_parse_seconds(text, &time) != QR_OK && !dp_config_duration(text, &time)) {
		ctl_usage_refuse(state, "'%s' is not a time: give one such as 500ms, 10s or 2m",
				 text);
	}
	return ctl_json_whole(time / QR_MS);
}

static json_t *period_of(const char *text, const struct argp_state *state)
{
	json_t *time_ms = time_of(text, state);

	if (json_integer_value(time_ms) < PERIOD_MIN_MS ||
	    json_integer_value(time_ms) > PERIOD_MAX_MS)
		ctl_usage_refuse(state, "a check cannot run every %s: give 100ms to 24h", text);
	return time_ms;
}

static json_t *check_of(json_t **body, const char *kind, const struct argp_state *state)
{
	json_t *check = ctl_request_member(body, "check", json_object);

	if (json_object_get(check, "kind") != NULL) {
		ctl_usage_refuse(state,
				 "an instance has one check: use --ttl, --http or --tcp, once");
	}
	ctl_json_set(check, "kind", json_string(kind));
	return check;
}

static void read_ttl(void *body, char *text, struct argp_state *state)
{
	ctl_json_set(check_of(body, "ttl", state), "ttl_ms", period_of(text, state));
}

static void read_http(void *body, char *text, struct argp_state *state)
{
	ctl_json_set(check_of(body, "http", state), "path", ctl_request_text(text, state));
}

static void read_tcp(void *body, char *text, struct argp_state *state)
{
	(void)text;
	(void)check_of(body, "tcp", state);
}

static void read_interval(void *body, char *text, struct argp_state *state)
{
	ctl_json_set(ctl_request_member(body, "check", json_object), "interval_ms",
		     period_of(text, state));
}

static void read_check_timeout(void *body, char *text, struct argp_state *state)
{
	ctl_json_set(ctl_request_member(body, "check", json_object), "timeout_ms",
		     time_of(text, state));
}

static void read_remove_after(void *body, char *text, struct argp_state *state)
{
	ctl_request_set(body, "remove_after_ms", time_of(text, state));
}

static const struct ctl_usage_item register_items[] = {
	{NULL, 0, "SERVICE", "the service needs a name", CTL_AT(name), ctl_service_read_name},
	{NULL, 0, "ADDRESS:PORT", "where does the instance listen? Give ADDRESS:PORT", CTL_AT(body),
	 read_address},
	{NULL, 0, "[-- COMMAND...]", NULL, CTL_AT(command), ctl_read_command},
	{"id", 0, "ID", "of the instance; default ADDRESS:PORT", CTL_AT(instance),
	 ctl_service_read_name},
	{"meta", QR_OPTION_COLLECTS, "KEY=VALUE", "metadata; may be repeated", CTL_AT(body),
	 read_pair},
	{"keep", 0, NULL, "stay until interrupted, and then deregister it", CTL_AT_OWN(keeps),
	 NULL},
	{.help = "Its health; without a check it always passes:"},
	{"ttl", 0, "TIME", "it is critical after this long without a renewal", CTL_AT(body),
	 read_ttl},
	{"http", 0, "PATH", "the daemons GET this path", CTL_AT(body), read_http},
	{"tcp", 0, NULL, "the daemons connect to its port", CTL_AT(body), read_tcp},
	{"interval", 0, "TIME", "between checks by HTTP or TCP; default 10s", CTL_AT(body),
	 read_interval},
	{"check-timeout", 0, "TIME", "of such a check; default 2s", CTL_AT(body),
	 read_check_timeout},
	{"remove-after", 0, "TIME", "remove it after it was critical for this long", CTL_AT(body),
	 read_remove_after},
	{0},
};

static bool stays(const struct ctl_arguments *arguments)
{
	return arguments->own->keeps || arguments->command != NULL;
}

static void check_register(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;
	const json_t *check = json_object_get(arguments->body, "check");
	const char *kind = ctl_json_word(check, "kind");

	if ((json_object_get(check, "interval_ms") != NULL ||
	     json_object_get(check, "timeout_ms") != NULL) &&
	    strcmp(kind, "http") != 0 && strcmp(kind, "tcp") != 0)
		ctl_usage_refuse(state, "--interval and --check-timeout need --http or --tcp");
	if (stays(arguments) && check == NULL) {
		ctl_usage_refuse(state, "without a check the instance would pass for ever if this "
					"process were killed: use --ttl 10s, --http PATH or --tcp");
	}
}

/* ---- the requests ---- */

static void tell_registered(const struct ctl_arguments *arguments, const json_t *answer)
{
	uint64_t ttl_ms = ctl_json_number(json_object_get(arguments->body, "check"), "ttl_ms");
	const char *result = ctl_json_word(answer, "result");
	const char *what = arguments->dry_run ? "would be registered" : "registered";

	if (strcmp(result, "changed") == 0)
		what = arguments->dry_run ? "would be changed" : "changed";
	if (strcmp(result, "unchanged") == 0) {
		what = ttl_ms != 0 && !arguments->dry_run ? "renewed"
							  : "is registered like this already";
	}
	ctl_rows_say("instance '%s' of service '%s' %s", ctl_json_word(answer, "id"),
		     arguments->name, what);
	(void)fflush(stdout);
	if (ttl_ms != 0 && !stays(arguments) && !arguments->dry_run &&
	    strcmp(result, "unchanged") != 0) {
		ctl_complain(
			"it becomes critical in %s: repeat this command before then, or add --keep",
			ctl_units_exact_time(ttl_ms).text);
	}
}

static enum ctl_exit run_register(struct ctl_arguments *arguments)
{
	const struct ctl_action *action =
		arguments->instance != NULL ? &ctl_action_register : &ctl_action_register_address;
	const struct ctl_api_request request = {.shows = true};
	bool keeps = stays(arguments) && !arguments->dry_run;
	json_t *answer = NULL;
	enum ctl_exit result;

	if (keeps)
		ctl_interrupt_catch();
	result = ctl_request_send(arguments, action, &request, &answer);
	if (result == CTL_EXIT_OK && !arguments->options->json)
		tell_registered(arguments, answer);
	if (result == CTL_EXIT_OK && keeps)
		result = ctl_service_keep(arguments, ctl_json_word(answer, "id"));
	json_decref(answer);
	return result;
}

static void print_deregistered(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)answer;
	ctl_rows_say("instance '%s' of service '%s' %sderegistered", arguments->instance,
		     arguments->name, arguments->dry_run ? "would be " : "");
}

/* A service without instances loses nothing but its owner, so that needs no question. */
static enum ctl_exit confirm_delete(const struct ctl_arguments *arguments)
{
	json_t *service = NULL;
	enum ctl_exit result = ctl_api_call(arguments->options, NULL, &service, "/v1/services/%s",
					    ctl_api_quote(arguments->name).text);
	unsigned long long count = ctl_json_number(service, "instances");

	json_decref(service);
	if (result != CTL_EXIT_OK || count == 0)
		return result;
	return ctl_confirm_loss(arguments->yes, NULL,
				"service '%s' has %llu instance%s, which would get no more calls",
				arguments->name, count, count == 1 ? "" : "s");
}

static void print_deleted(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)answer;
	ctl_rows_say("service '%s' %sdeleted", arguments->name,
		     arguments->dry_run ? "would be " : "");
}

static const struct ctl_usage_item instance_item[] = {
	{NULL, 0, "INSTANCE", "which instance? 'quorate service list SERVICE' names them",
	 CTL_AT(instance), ctl_service_read_name},
	{0},
};

const struct ctl_verb ctl_service_register = {.doc = register_doc,
					      .items = {register_items},
					      .check = check_register,
					      .run = run_register,
					      .action = &ctl_action_register_address,
					      CTL_OWNS()};
const struct ctl_verb ctl_service_deregister = {.doc = deregister_doc,
						.object = ctl_takes_service,
						.items = {instance_item},
						.action = &ctl_action_deregister,
						.print = print_deregistered};
const struct ctl_verb ctl_service_delete = {.doc = delete_doc,
					    .object = ctl_takes_service,
					    .action = &ctl_action_delete_service,
					    .confirm = confirm_delete,
					    .print = print_deleted};
