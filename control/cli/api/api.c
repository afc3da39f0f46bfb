/*
 * Calls of the API. Owns the list of daemons and what is shown to them, from the first call on.
 *
 * A change has the same Idempotency-Key everywhere: if a daemon was lost between the change and its
 * answer, the next one gives that answer.
 */
#include "control/cli/api/api.h"
#include "control/base/clock.h"
#include "control/base/complain.h"
#include "control/base/heap.h"
#include "control/base/json.h"
#include "control/base/units.h"
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/token/secret.h"

#include "dataplane/client/credentials.h"
#include "dataplane/keys/keys.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SECOND 1000000000ull
#define READ_TIMEOUT (5 * SECOND)
#define CHANGE_TIMEOUT (30 * SECOND)
#define TELL_AFTER (3 * SECOND)
#define KEY_BYTES 16

/* Addresses serve programs of other users and machines too; sockets are for want of them. */
static char *private_places(const struct ctl_api_places *places, bool sockets)
{
	char *list = NULL;

	for (uint32_t i = 0; i < places->count; i++) {
		const struct ctl_api_place *place = &places->all[i];

		if ((place->socket_path != NULL) == sockets && ctl_api_place_is_private(place)) {
			ctl_heap_add(&list, "%s%s", list != NULL ? "," : "",
				     sockets ? place->socket_path : place->url);
		}
	}
	return list;
}

/*
 * Where to log in is not asked in the open; nor at a socket, which knows no address for a browser.
 */
static void keep_private(struct ctl_api_places *places)
{
	struct ctl_api_places kept = {0};
	char *list = private_places(places, false);

	if (list == NULL)
		list = private_places(places, true);
	if (list != NULL && ctl_api_places_add(&kept, list) == CTL_EXIT_OK)
		(void)ctl_api_places_keep(places, &kept);
	ctl_api_places_fini(&kept);
	free(list);
}

enum ctl_exit ctl_api_open(struct ctl_options *options)
{
	struct ctl_api *api;
	enum ctl_exit result;

	if (options->daemons != NULL)
		return CTL_EXIT_OK;
	api = ctl_heap_take(1, sizeof(*api));
	result = ctl_api_places_find(options, &api->places);
	if (result == CTL_EXIT_OK && options->is_anonymous)
		keep_private(&api->places);
	if (result == CTL_EXIT_OK && !options->is_anonymous)
		result = ctl_proof_init(&api->proof, options, &api->places);
	if (result == CTL_EXIT_OK) {
		options->daemons = api;
	} else {
		ctl_api_close(api);
	}
	return result;
}

void ctl_api_close(struct ctl_api *api)
{
	if (api == NULL)
		return;
	ctl_api_places_fini(&api->places);
	ctl_proof_fini(&api->proof);
	free(api);
}

bool ctl_api_name_daemons(const struct ctl_options *options, struct dp_credentials *credentials)
{
	const struct ctl_api_places *places = &options->daemons->places;
	char *ca = places->ca != NULL ? realpath(places->ca, NULL) : NULL;
	char *list = private_places(places, false);
	bool is_named;

	if (list == NULL)
		list = private_places(places, true);
	is_named = list != NULL && dp_credentials_set(credentials, "api", list) == QR_OK &&
		   dp_credentials_set(credentials, "ca", ca) == QR_OK;
	if (!is_named) {
		ctl_complain("credentials are not sent to another machine unencrypted: use https "
			     "(--ca FILE), or 'ssh -L' and --api http://localhost:PORT");
	}
	free(list);
	free(ca);
	return is_named;
}

static void make_key(char key[2 * KEY_BYTES + 1])
{
	unsigned char bytes[KEY_BYTES];

	dp_keys_random(bytes, sizeof(bytes));
	for (size_t i = 0; i < KEY_BYTES; i++)
		(void)snprintf(key + 2 * i, 3, "%02x", bytes[i]);
}

/* A change that gets no quorum takes until the end, and who hears nothing takes it for stuck. */
static void tell_waiting(void *context)
{
	struct ctl_api_asking *asking = context;
	qr_ns now = ctl_clock_now();

	if (asking->tell_at == 0 || now < asking->tell_at || now >= asking->until)
		return;
	asking->tell_at = 0;
	ctl_complain("waiting for an answer, for %s at most; 'quorate status' says what is wrong",
		     ctl_units_span(asking->until - now).text);
}

static enum ctl_exit ask_for_answer(struct ctl_options *options,
				    const struct ctl_api_request *request, const char *path,
				    json_t **ret_answer)
{
	const char *method = request->method != NULL ? request->method : "GET";
	bool changes = strcmp(method, "GET") != 0;
	char key[2 * KEY_BYTES + 1];
	char *body = request->body != NULL ? json_dumps(request->body, JSON_COMPACT) : NULL;
	qr_ns timeout =
		request->timeout != 0
			? request->timeout
			: ctl_options_timeout(options, changes ? CHANGE_TIMEOUT : READ_TIMEOUT);
	struct ctl_api_asking asking = {
		.api = options->daemons,
		.request = {.method = method,
			    .body = body,
			    .key = changes ? key : NULL,
			    .prefer_wait_s = request->wait_s},
		.path = path,
		.verdict = CTL_API_ABSENT,
		.until = ctl_clock_now() + timeout,
	};
	enum ctl_exit result = request->quiet ? CTL_EXIT_UNHEALTHY : CTL_EXIT_FAILED;
	bool asked;

	if (changes && !request->quiet) {
		asking.tell_at = ctl_clock_now() + request->wait_s * SECOND + TELL_AFTER;
		asking.request.wait = tell_waiting;
		asking.request.waiter = &asking;
	}
	do {
		make_key(key);
		ctl_curl_answer_fini(&asking.best);
		asking.verdict = CTL_API_ABSENT;
		asked = ctl_api_ask(&asking, request->quiet);
	} while (asked && asking.best.status == 409 &&
		 ctl_clock_now() + 2 * CTL_API_PAUSE < request->conflict_until &&
		 !ctl_interrupt_wait_until(ctl_clock_now() + CTL_API_PAUSE));
	if (asked)
		result = ctl_api_conclude(&asking, request, ret_answer);
	ctl_curl_answer_fini(&asking.best);
	ctl_secret_free(body);
	return result;
}

enum ctl_exit ctl_api_call(struct ctl_options *options, const struct ctl_api_request *request,
			   json_t **ret_answer, const char *path, ...)
{
	static const struct ctl_api_request look; /* a GET, by default */
	enum ctl_exit result = ctl_api_open(options);
	json_t *answer = NULL;
	va_list arguments;
	char *text;

	request = request != NULL ? request : &look;
	va_start(arguments, path);
	text = ctl_heap_vprint(path, arguments);
	va_end(arguments);
	if (result == CTL_EXIT_OK)
		result = ask_for_answer(options, request, text, &answer);
	free(text);
	if (request->shows && options->json && answer != NULL)
		ctl_rows_print_json(answer, options);
	if (ret_answer != NULL) {
		*ret_answer = answer;
	} else {
		json_decref(answer);
	}
	return result;
}

void ctl_api_prefer_next(struct ctl_options *options)
{
	struct ctl_api *api = options->daemons;

	if (api != NULL && api->places.count != 0)
		api->latest = (api->latest + 1) % api->places.count;
}

/*
 * @return false: it cannot be asked, which has been told. `failed` keeps what explains a failure.
 */
static bool gather_one(struct ctl_api_asking *failed, uint32_t number, qr_ns timeout,
		       json_t *answers, json_t *silent)
{
	const struct ctl_api_place *place = &failed->api->places.all[number];
	struct ctl_api_asking asking = {.api = failed->api,
					.request = {.method = "GET"},
					.path = failed->path,
					.verdict = CTL_API_ABSENT,
					.until = ctl_clock_now() + timeout};
	bool asked = !ctl_interrupt_is_wanted() && ctl_api_ask_one(&asking, number, 0);
	json_t *answer = asking.best.status == 200 ? json_loads(asking.best.text, 0, NULL) : NULL;

	if (asking.best.status == 0) {
		ctl_json_append(silent,
				ctl_json_string(place->socket_path != NULL ? place->socket_path
									   : place->url));
	}
	if (answer != NULL) {
		ctl_json_append(answers, answer);
	} else if (asking.verdict <= failed->verdict) {
		ctl_curl_answer_fini(&failed->best);
		failed->best = asking.best;
		failed->verdict = asking.verdict;
		return asked;
	}
	ctl_curl_answer_fini(&asking.best);
	return asked;
}

enum ctl_exit ctl_api_gather(struct ctl_options *options, const char *path, json_t **ret_answers,
			     json_t **ret_silent)
{
	static const struct ctl_api_request look;
	enum ctl_exit result = ctl_api_open(options);
	struct ctl_api_asking failed = {
		.api = options->daemons, .path = path, .verdict = CTL_API_ABSENT};
	json_t *answers = json_array();
	json_t *silent = json_array();
	json_t *none = NULL;

	for (uint32_t i = 0; result == CTL_EXIT_OK && i < failed.api->places.count; i++) {
		/* With one answer in hand, a daemon that hangs is not worth a long wait. */
		qr_ns timeout = json_array_size(answers) != 0 ? SECOND : READ_TIMEOUT / 2;

		if (!gather_one(&failed, i, ctl_options_timeout(options, timeout), answers, silent))
			result = CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK && json_array_size(answers) == 0) {
		(void)ctl_api_conclude(&failed, &look, &none);
		result = CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		*ret_answers = json_incref(answers);
		*ret_silent = json_incref(silent);
	}
	json_decref(answers);
	json_decref(silent);
	json_decref(none);
	ctl_curl_answer_fini(&failed.best);
	return result;
}

struct ctl_api_name ctl_api_quote(const char *name)
{
	struct ctl_api_name quoted = {""};
	size_t used = 0;

	for (const char *at = name; *at != '\0' && used + 3 < sizeof(quoted.text); at++) {
		unsigned char byte = (unsigned char)*at;

		used += (size_t)sprintf(quoted.text + used,
					isalnum(byte) || strchr("-._~", byte) ? "%c" : "%%%02X",
					byte);
	}
	return quoted;
}
