/*
 * What came back from the daemons: a document for the command, or a message with cause and next
 * step. Owns nothing.
 */
#include "control/base/complain.h"
#include "control/base/heap.h"
#include "control/cli/api/api_internal.h"
#include "control/cli/api/credentials.h"

#include <stdlib.h>
#include <string.h>

static void complain_of_absence(const struct ctl_api *api)
{
	char *places = ctl_api_places_text(&api->places);

	if (!api->places.planned) {
		ctl_complain("the cluster has no control plane, and this needs it: put '[control] "
			     "nodes = 1,2,3' (the nodes that keep its log) into %s, restart the "
			     "nodes, and run 'quorate-controld --node N' beside each",
			     api->places.source);
	} else {
		ctl_complain(
			"no control daemon answers at %s: start one with 'quorate-controld%s%s "
			"--node 1', or name one with --api URL",
			places, api->places.source[0] != '\0' ? " --config " : "",
			api->places.source);
	}
	free(places);
}

static const char *text_of(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL && text[0] != '\0' ? text : NULL;
}

char *ctl_api_as_commands(const char *text)
{
	static const struct {
		const char *route;
		const char *command;
	} all[] = {
		{"GET /v1/logs/LOG/members", "'quorate member list LOG'"},
		{"GET /v1/logs", "'quorate log list'"},
		{"GET /v1/services", "'quorate service list'"},
		{"The headers Quorate-Timeout-Ms and Quorate-Idle-Timeout-Ms allow",
		 "--timeout allows"},
		{"GET /v1/users", "'quorate user list'"},
		{"GET /v1/clients", "'quorate client list'"},
		{"GET /v1/roles", "'quorate role list'"},
		{"GET /v1/issuers", "'quorate issuer list'"},
		{"GET /v1/whoami", "'quorate whoami'"},
		{"GET /v1/nodes", "'quorate node list'"},
		{"GET /v1/groups", "'quorate group list'"},
		{"GET /v1/operations", "'quorate operation list'"},
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		const char *at = strstr(text, all[i].route);

		if (at != NULL && at[strlen(all[i].route)] != '/') {
			return ctl_heap_print("%.*s%s%s", (int)(at - text), text, all[i].command,
					      at + strlen(all[i].route));
		}
	}
	return ctl_heap_print("%s", text);
}

/* The next step. A request that may yet be carried out has a key, which no command can be given. */
static const char *next_of(const json_t *document)
{
	static const char undecided[] = "/undecided";
	const char *type = text_of(document, "type");
	size_t length = type != NULL ? strlen(type) : 0;

	if (length >= strlen(undecided) &&
	    strcmp(type + length - strlen(undecided), undecided) == 0) {
		return "'quorate events' shows it once it is, and 'quorate status' what is wrong";
	}
	return text_of(document, "next");
}

/* Cause and next step of a problem document, or of an answer that is none. */
static void complain(const struct ctl_api_asking *asking, const json_t *document)
{
	const struct ctl_curl_answer *answer = &asking->best;
	const char *detail = text_of(document, "detail");
	const char *next = next_of(document);
	char *places = ctl_api_places_text(&asking->api->places);

	if (answer->status == 401 && asking->verdict == CTL_API_LATER) {
		ctl_complain("the node on this machine issues no ticket: check that it is running, "
			     "or use credentials");
	} else if (detail != NULL) {
		char *said = ctl_heap_print("%s%s%s", detail, next != NULL ? ": " : "",
					    next != NULL ? next : "");
		char *text = ctl_api_as_commands(said);

		ctl_complain("%s", text);
		free(text);
		free(said);
	} else if (answer->status != 0) {
		ctl_complain("%s answered with HTTP status %u, and not as a control daemon does: "
			     "check --api, and any proxy in between",
			     places, answer->status);
	} else if (answer->untrusted) {
		ctl_complain("no request was sent to %s: %s", places, answer->problem);
	} else if (asking->request.key != NULL && strstr(asking->path, "dry_run") == NULL) {
		ctl_complain(
			"no answer from %s (%s): the request may still be carried out: 'quorate "
			"events' shows it once it is, and 'quorate status' what is wrong",
			places, answer->problem);
	} else {
		ctl_complain("no answer from %s (%s): check the control daemon at its page "
			     "/readyz?verbose=1; it is safe to repeat the command",
			     places, answer->problem);
	}
	if (answer->status == 401 && asking->api->proof.file != NULL &&
	    ctl_credentials_named() == NULL) {
		ctl_complain("that was the login in %s: 'quorate logout' forgets it",
			     asking->api->proof.file);
	}
	if ((answer->status == 401 || answer->status == 403) &&
	    asking->api->proof.withheld.text[0] != '\0')
		ctl_complain("%s", asking->api->proof.withheld.text);
	free(places);
}

enum ctl_exit ctl_api_conclude(const struct ctl_api_asking *asking,
			       const struct ctl_api_request *request, json_t **ret_answer)
{
	const struct ctl_curl_answer *answer = &asking->best;
	json_t *document;

	if (request->quiet && asking->verdict != CTL_API_ANSWERED)
		return CTL_EXIT_UNHEALTHY;
	if (asking->verdict == CTL_API_ABSENT) {
		complain_of_absence(asking->api);
		return CTL_EXIT_FAILED;
	}
	if (request->may_lack && answer->status == 404)
		return CTL_EXIT_OK;
	document =
		answer->text != NULL ? json_loadb(answer->text, answer->size_bytes, 0, NULL) : NULL;
	if (answer->status >= 200 && answer->status < 300 &&
	    (document != NULL || answer->size_bytes == 0)) {
		*ret_answer = document;
		return CTL_EXIT_OK;
	}
	if (!request->mute)
		complain(asking, document);
	json_decref(document);
	return CTL_EXIT_FAILED;
}
