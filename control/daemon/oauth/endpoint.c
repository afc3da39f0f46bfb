/*
 * Client authentication (RFC 6749 2.3.1): Basic, or the secret in the form; a public client only
 * names itself. An unknown client and a wrong secret get the same answer. Owns nothing.
 */
#include "control/daemon/oauth/endpoint.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/http/text.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

const char *ctl_oauth_field(const json_t *form, const char *name)
{
	const char *value = ctl_json_word(form, name);

	return value[0] != '\0' ? value : NULL;
}

void ctl_oauth_refuse(const struct ctl_oauth_request *request, const char *error,
		      const char *description)
{
	const struct ctl_http_call *call = request->call;

	call->answer->status = strcmp(error, "invalid_client") == 0 ? 401 : 400;
	call->answer->json =
		json_pack("{s:s, s:s}", "error", error, "error_description", description);
	if (call->answer->status == 401) /* RFC 9110 15.5.2 */
		ctl_http_answer_header(call->answer, "WWW-Authenticate", "Basic realm=\"quorate\"");
	ctl_gate_audit(call, request->subject[0] != '\0' ? request->subject : NULL,
		       call->request->route->action->id, NULL, error);
}

static bool authenticate(struct ctl_oauth_request *request, const char *name, const char *secret)
{
	json_t *client = ctl_oauth_find(request->call, CTL_IDENTITY_CLIENT, name);
	bool is_known = client != NULL;

	if (is_known) {
		(void)snprintf(request->client, sizeof(request->client), "%s", name);
		(void)snprintf(request->subject, sizeof(request->subject), "client:%s", name);
		request->is_public = json_is_true(json_object_get(client, "public"));
	}
	json_decref(client);
	if (is_known &&
	    (secret == NULL ? request->is_public
			    : ctl_gate_verify_client(request->call->daemon->gate, name, secret)))
		return true;
	ctl_oauth_refuse(request, "invalid_client",
			 "the client is not known, or its secret is wrong or missing");
	return false;
}

bool ctl_oauth_begin(const struct ctl_http_call *call, struct ctl_oauth_request *ret_request)
{
	const char *header = ctl_http_header(call->request, "Authorization");
	const char *name = ctl_oauth_field(call->request->body, "client_id");
	const char *secret = ctl_oauth_field(call->request->body, "client_secret");
	struct ctl_gate_basic basic;
	bool is_good = false;

	*ret_request = (struct ctl_oauth_request){.call = call};
	if (!ctl_oauth_is_ready(call))
		return false;
	if (call->request->form_problem != NULL) {
		ctl_oauth_refuse(ret_request, "invalid_request", call->request->form_problem);
	} else if (header == NULL) {
		is_good = authenticate(ret_request, name, secret);
	} else if (!ctl_gate_read_basic(header, &basic)) {
		ctl_oauth_refuse(ret_request, "invalid_client",
				 "Authorization has to be Basic, with a client's name and secret");
	} else if (secret != NULL || (name != NULL && strcmp(name, basic.name) != 0)) {
		ctl_oauth_refuse(ret_request, "invalid_request",
				 "the client is in the header and in the form: use one of them");
	} else {
		/* Some libraries send a public client as Basic with an empty secret. */
		is_good = authenticate(ret_request, basic.name,
				       basic.secret[0] != '\0' ? basic.secret : NULL);
	}
	seal_wipe(&basic, sizeof(basic));
	return is_good;
}

static char *handle_of(const char *token)
{
	return ctl_heap_print("%.*s", (int)strcspn(token, "."), token);
}

char *ctl_oauth_refresh_draw(const char *before)
{
	char *handle = before != NULL ? handle_of(before) : ctl_secret_draw(16);
	char *secret = ctl_secret_draw(32);
	char *token = ctl_heap_print("%s.%s", handle, secret);

	ctl_secret_free(secret);
	ctl_secret_free(handle);
	return token;
}

char *ctl_oauth_refresh_family(const char *token)
{
	char *handle = handle_of(token);
	char *family = ctl_secret_digest(handle);

	ctl_secret_free(handle);
	return family;
}

json_t *ctl_oauth_refresh_find(const struct ctl_oauth_request *request, const char *token)
{
	char *name = ctl_oauth_refresh_family(token);
	json_t *family = ctl_oauth_find(request->call, CTL_IDENTITY_FAMILY, name);

	free(name);
	if (strcmp(ctl_json_word(family, "client"), request->client) == 0)
		return family;
	json_decref(family);
	return NULL;
}
