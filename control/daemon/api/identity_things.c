/*
 * Listing, showing and changing users, clients, roles and issuers. Owns nothing.
 *
 * Every change is first applied to a copy of the identity. That tells who loses what, it is all
 * that a dry run does, and what the copy refuses takes no room in the control log.
 */
#include "control/daemon/api/identity.h"

#include "control/daemon/api/api.h"
#include "control/daemon/identity/record.h"
#include "control/daemon/oauth/provider.h"
#include "control/shared/base/clock.h"
#include "control/shared/token/secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Answer with it, or say that there is none. */
static bool show(const struct ctl_http_call *call, const char *name, const json_t *thing)
{
	const struct ctl_api_kind *kind = ctl_api_kind_of(call);
	char code[32];
	char next[64];

	if (thing != NULL) {
		call->answer->json = kind->show(thing);
		return true;
	}
	(void)snprintf(code, sizeof(code), "no-such-%s", kind->name);
	(void)snprintf(next, sizeof(next), "'quorate %s list' shows the %s", kind->name,
		       kind->plural);
	return ctl_http_problem(call->answer, 404, code, next, "there is no %s '%.64s'", kind->name,
				name);
}

void ctl_api_get_things(const struct ctl_http_call *call)
{
	const struct ctl_api_kind *kind = ctl_api_kind_of(call);
	json_t *things;
	json_t *shown;

	if (!ctl_api_catch_up(call))
		return;
	things = ctl_oauth_list(call, kind->kind);
	shown = json_array();
	for (size_t i = 0; i < json_array_size(things); i++)
		ctl_json_append(shown, kind->show(json_array_get(things, i)));
	call->answer->json = json_pack("{s:o}", kind->plural, shown);
	json_decref(things);
}

void ctl_api_get_thing(const struct ctl_http_call *call)
{
	json_t *thing;

	if (!ctl_api_catch_up(call))
		return;
	thing = ctl_oauth_find(call, ctl_api_kind_of(call)->kind, call->request->parts[0]);
	(void)show(call, call->request->parts[0], thing);
	json_decref(thing);
}

/* ---- changes ---- */

struct change {
	char type[32];
	json_t *args;
	char *secret; /* that was drawn for it; or NULL */
	/* As rehearsed: */
	struct ctl_identity_outcome outcome;
	json_t *thing; /* NULL: there is none afterwards */
	json_t *losses;
};

static bool read_change(const struct ctl_http_call *call, struct change *change)
{
	const struct ctl_http_request *request = call->request;
	const struct ctl_api_kind *kind = ctl_api_kind_of(call);
	bool has_body = request->method != CTL_HTTP_DELETE;

	(void)snprintf(change->type, sizeof(change->type), "%s.%s", kind->name,
		       request->method == CTL_HTTP_POST ? "create"
		       : has_body			? "alter"
							: "delete");
	if (has_body && !ctl_api_body(call, request->route->action->body, NULL))
		return false;
	if (has_body && json_object_size(request->body) == 0) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"name a member; /openapi.json describes the body",
					"the body changes nothing");
	}
	change->args = has_body ? json_copy(request->body) : json_object();
	if (request->method != CTL_HTTP_POST)
		ctl_json_set(change->args, "name", ctl_json_string(request->parts[0]));
	return !has_body || kind->prepare == NULL ||
	       kind->prepare(call, change->args, &change->secret);
}

static bool rehearse(const struct ctl_http_call *call, struct change *change)
{
	const struct ctl_state *state = ctl_ledger_lock(call->daemon->ledger);
	const struct ctl_identity_record record = {change->type, change->args,
						   ctl_state_next(state), ctl_clock_wall_ms(), 0};
	struct ctl_identity *before = ctl_identity_copy(ctl_state_identity(state));
	struct ctl_identity *after;
	bool accepted;

	ctl_ledger_unlock(call->daemon->ledger);
	after = ctl_identity_copy(before);
	change->outcome.values = json_object();
	accepted = ctl_identity_apply(after, &record, &change->outcome);
	json_decref(change->outcome.values);
	if (accepted) {
		change->thing = json_incref((json_t *)ctl_identity_find(
			after, ctl_api_kind_of(call)->kind, ctl_json_word(change->args, "name")));
		change->losses = ctl_identity_losses(before, after);
	}
	ctl_identity_destroy(before);
	ctl_identity_destroy(after);
	return accepted;
}

/* Whether it is worth a record. False: in the answer. */
static bool judge(const struct ctl_http_call *call, struct change *change)
{
	const struct ctl_api_kind *kind = ctl_api_kind_of(call);
	const struct ctl_identity_outcome *outcome = &change->outcome;
	char *problem = NULL;

	/* What it names may have been made a moment ago, at another daemon. */
	if (!rehearse(call, change) &&
	    (ctl_ledger_catch_up(call->daemon->ledger, CTL_API_PATIENCE) != QR_OK ||
	     !rehearse(call, change))) {
		return ctl_api_refuse(call->answer, ctl_api_status_of(outcome->problem),
				      outcome->problem, outcome->detail);
	}
	if (change->thing != NULL && kind->find_problem != NULL)
		problem = kind->find_problem(change->thing);
	if (problem == NULL)
		return true;
	ctl_api_refuse(call->answer, 400, "bad-argument", problem);
	free(problem);
	return false;
}

static void answer(const struct ctl_http_call *call, const struct change *change, bool is_done)
{
	const char *name = ctl_json_word(change->args, "name");
	const json_t *hash = json_object_get(change->args, "secret");
	struct ctl_http_answer *to = call->answer;

	if (call->request->method == CTL_HTTP_DELETE) {
		to->json = json_pack("{s:s}", "name", name);
	} else if (change->thing == NULL && ctl_api_kind_of(call)->kind == CTL_IDENTITY_QUOTA) {
		(void)show(call, name, change->args); /* it has lost its last rate */
	} else if (!show(call, name, change->thing)) {
		return;
	}
	ctl_json_set(to->json, "losses",
		     change->losses != NULL ? json_incref(change->losses) : json_array());
	/* A repeated request has drawn another one than that which counts. */
	if (is_done && change->secret != NULL &&
	    json_equal(hash, json_object_get(change->thing, "secret")))
		ctl_json_set(to->json, "secret", json_string(change->secret));
	if (is_done && call->request->method == CTL_HTTP_POST) {
		to->status = 201;
		(void)snprintf(to->location, sizeof(to->location), "%s/%s",
			       call->request->route->action->path, name);
	}
}

static void carry_out(const struct ctl_http_call *call, struct change *change)
{
	bool repeated;

	if (!read_change(call, change) || !ctl_api_find_repeated(call, &repeated) ||
	    (!repeated && !judge(call, change)))
		return;
	if (ctl_http_flag(call->request, "dry_run")) {
		answer(call, change, false);
	} else if (ctl_api_command(call, change->type, json_incref(change->args), NULL)) {
		json_decref(change->thing);
		change->thing = ctl_oauth_find(call, ctl_api_kind_of(call)->kind,
					       ctl_json_word(change->args, "name"));
		answer(call, change, true);
	}
}

void ctl_api_change_thing(const struct ctl_http_call *call)
{
	struct change change = {.args = NULL};

	carry_out(call, &change);
	json_decref(change.args);
	json_decref(change.thing);
	json_decref(change.losses);
	ctl_secret_free(change.secret);
}
