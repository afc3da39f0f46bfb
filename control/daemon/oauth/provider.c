/*
 * The provider's way to the control state, and its own name. Owns nothing.
 */
#include "control/daemon/oauth/provider.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/redirect.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define PATIENCE (5 * QR_SECOND)

static bool is_answered(const struct ctl_http_call *call, enum qr_error error)
{
	if (error == QR_OK)
		return true;
	ctl_http_problem(call->answer, 503, "undecided",
			 "try again; GET /readyz?verbose=1 says what is wrong",
			 "the control log has not answered (%s)", qr_error_text(error));
	call->answer->retry_after_s = 1;
	return false;
}

bool ctl_oauth_is_ready(const struct ctl_http_call *call)
{
	return ctl_gate_is_ready(call) &&
	       is_answered(call, ctl_ledger_catch_up(call->daemon->ledger, PATIENCE));
}

void ctl_oauth_try_to_catch_up(const struct ctl_http_call *call)
{
	enum qr_error error = ctl_ledger_catch_up(call->daemon->ledger, QR_SECOND);

	(void)error;
}

json_t *ctl_oauth_find(const struct ctl_http_call *call, enum ctl_identity_kind kind,
		       const char *name)
{
	const struct ctl_identity *identity =
		ctl_state_identity(ctl_ledger_lock(call->daemon->ledger));
	json_t *thing = name != NULL
				? json_incref((json_t *)ctl_identity_find(identity, kind, name))
				: NULL;

	ctl_ledger_unlock(call->daemon->ledger);
	return thing;
}

json_t *ctl_oauth_list(const struct ctl_http_call *call, enum ctl_identity_kind kind)
{
	json_t *all =
		ctl_identity_list(ctl_state_identity(ctl_ledger_lock(call->daemon->ledger)), kind);

	ctl_ledger_unlock(call->daemon->ledger);
	return all;
}

uint64_t ctl_oauth_position_of(const struct ctl_http_call *call, uint64_t offset)
{
	const struct ctl_state *state = ctl_ledger_lock(call->daemon->ledger);
	uint64_t position = ctl_identity_position(ctl_state_identity(state), offset);

	ctl_ledger_unlock(call->daemon->ledger);
	return position;
}

uint64_t ctl_oauth_position(const struct ctl_http_call *call)
{
	return ctl_oauth_position_of(call, ctl_ledger_applied(call->daemon->ledger));
}

bool ctl_oauth_submit(const struct ctl_http_call *call, const char *type, const char *by,
		      json_t *args, struct ctl_ledger_result *ret_result)
{
	const struct ctl_ledger_record record = {.type = type, .by = by, .args = args};
	enum qr_error error;

	*ret_result = (struct ctl_ledger_result){0};
	error = ctl_ledger_submit(call->daemon->ledger, &record, PATIENCE, ret_result);
	json_decref(args);
	return is_answered(call, error);
}

void ctl_oauth_cannot(const struct ctl_http_call *call, const struct ctl_ledger_result *result)
{
	ctl_http_problem(call->answer, 503, "cannot-issue", "try again, or tell an administrator",
			 "%s", result->detail);
}

char *ctl_oauth_origin(const struct ctl_http_call *call)
{
	const char *host = ctl_http_header(call->request, "Host");
	char *public = ctl_oauth_origin_of(call->daemon->config->security_url);
	char *url;
	char *origin;

	/* A proxy may speak TLS to the browser, and not to us. */
	if (public != NULL && (host == NULL || strcasecmp(strstr(public, "://") + 3, host) == 0))
		return public;
	free(public);
	url = ctl_heap_print("http%s://%.255s", call->request->peer.tls ? "s" : "",
			     host != NULL ? host : "");
	origin = ctl_oauth_origin_of(url);
	free(url);
	return origin != NULL ? origin : ctl_heap_print("http://localhost");
}

char *ctl_oauth_issuer(const struct ctl_http_call *call)
{
	char *public = ctl_oauth_origin_of(call->daemon->config->security_url);

	return public != NULL ? public : ctl_oauth_origin(call);
}
