/*
 * The authorization endpoint: the login page, and the code that a right password earns. Owns
 * nothing.
 *
 * There is no cookie and no session: the form carries the request, which is judged anew when it
 * comes back. So nobody is logged in without typing a password, and a forged post gains nothing:
 * the server refuses posts of other sites, and a planted code does not fit the client's verifier.
 */
#include "control/daemon/oauth/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/gate/guesses.h"
#include "control/daemon/identity/password.h"
#include "control/daemon/oauth/endpoint.h"
#include "control/daemon/oauth/form.h"
#include "control/daemon/oauth/redirect.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

#define PARAMETER_MAX 1024 /* bytes */

/* ---- answers ---- */

static void show(const struct ctl_http_call *call, unsigned status, struct ctl_oauth_form form)
{
	const char *client = ctl_json_word(form.request, "client_id");
	char *words = ctl_heap_print("The program '%s'", client);

	form.cluster = call->daemon->config->cluster;
	form.client = strcmp(client, CTL_OAUTH_PAGE) == 0  ? "The page of the cluster"
		      : strcmp(client, CTL_OAUTH_CLI) == 0 ? "A command line on this computer"
							   : words;
	call->answer->status = status;
	call->answer->type = "text/html; charset=utf-8";
	call->answer->text = ctl_oauth_form_html(&form);
	ctl_http_answer_header(call->answer, "Content-Security-Policy", CTL_OAUTH_FORM_POLICY);
	ctl_http_answer_header(call->answer, "X-Frame-Options", "DENY");
	free(words);
}

/* A person reads the answer: a problem document becomes a page. */
static void show_any_problem(const struct ctl_http_call *call)
{
	json_t *problem = call->answer->json;
	char *text;

	if (problem == NULL)
		return;
	text = ctl_heap_print("%s: %s; %s.", ctl_json_word(problem, "title"),
			      ctl_json_word(problem, "detail"), ctl_json_word(problem, "next"));
	call->answer->json = NULL;
	show(call, call->answer->status, (struct ctl_oauth_form){.problem = text});
	json_decref(problem);
	free(text);
}

/* Back to the client, with a code or an error. `iss`: RFC 9207. */
static void send_back(const struct ctl_http_call *call, const json_t *request, const char *name,
		      const char *value, const char *description)
{
	char *url = ctl_heap_print("%s", ctl_json_word(request, "redirect_uri"));
	char *issuer = ctl_oauth_issuer(call);

	ctl_oauth_redirect_add(&url, name, value);
	ctl_oauth_redirect_add(&url, "error_description", description);
	ctl_oauth_redirect_add(&url, "state", ctl_oauth_field(request, "state"));
	ctl_oauth_redirect_add(&url, "iss", issuer);
	ctl_http_redirect(call->answer, url);
	free(issuer);
	ctl_secret_free(url);
}

/* ---- the request ---- */

/* Its parameters, of the query or of the form. NULL: one is repeated, too long or no text. */
static json_t *read_request(const struct ctl_http_request *http)
{
	static const char *const names[] = {
		"response_type", "response_mode", "client_id",	    "redirect_uri",
		"scope",	 "state",	  "code_challenge", "code_challenge_method"};
	json_t *request = json_object();

	for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *value = http->method == CTL_HTTP_GET
					    ? ctl_http_query(http, names[i])
					    : ctl_oauth_field(http->body, names[i]);

		if (value == NULL)
			continue;
		if (ctl_http_query_count(http, names[i]) > 1 || strlen(value) > PARAMETER_MAX ||
		    !ctl_json_is_clean(value)) {
			json_decref(request);
			return NULL;
		}
		ctl_json_set(request, names[i], json_string(value));
	}
	return request;
}

static bool is_registered(const struct ctl_http_call *call, const char *name, const char *asked)
{
	json_t *client = ctl_oauth_find(call, CTL_IDENTITY_CLIENT, name);
	const json_t *redirects = json_object_get(client, "redirects");
	bool found = false;

	if (strcmp(name, CTL_OAUTH_PAGE) == 0) {
		char *page = ctl_oauth_origin(call);

		ctl_heap_add(&page, "/");
		found = strcmp(page, asked) == 0;
		free(page);
	} else if (strcmp(name, CTL_OAUTH_CLI) == 0) {
		found = ctl_oauth_redirect_matches("http://127.0.0.1/callback", asked) ||
			ctl_oauth_redirect_matches("http://[::1]/callback", asked);
	}
	for (size_t i = 0; !found && i < json_array_size(redirects); i++) {
		found = ctl_oauth_redirect_matches(json_string_value(json_array_get(redirects, i)),
						   asked);
	}
	json_decref(client);
	return found;
}

static bool has_challenge(const json_t *request)
{
	return ctl_base64url_size(ctl_json_word(request, "code_challenge")) ==
		       CTL_SECRET_HASH_BYTES &&
	       strcmp(ctl_json_word(request, "code_challenge_method"), "S256") == 0;
}

/* An error of RFC 6749 4.1.2.1; NULL: none. */
static const char *error_of(const json_t *request, const char **ret_description)
{
	const char *type = ctl_json_word(request, "response_type");
	const char *mode = ctl_oauth_field(request, "response_mode");

	*ret_description = "response_type has to be code, and response_mode query";
	if (type[0] == '\0' || (mode != NULL && strcmp(mode, "query") != 0))
		return "invalid_request";
	if (strcmp(type, "code") != 0)
		return "unsupported_response_type";
	*ret_description = "the request needs a code_challenge, and the code_challenge_method S256";
	if (!has_challenge(request))
		return "invalid_request";
	*ret_description = "there are no scopes, since roles decide: leave scope out";
	return ctl_oauth_field(request, "scope") != NULL ? "invalid_scope" : NULL;
}

/* NULL: it is refused; in the answer. Nobody is sent to an address that is not the client's. */
static json_t *take_request(const struct ctl_http_call *call)
{
	const char *description = NULL;
	const char *error = "invalid_request";
	json_t *request;

	if (!call->request->peer.confidential) { /* before anybody types a password */
		show(call, 403,
		     (struct ctl_oauth_form){.problem =
						     "A password would cross the network in the "
						     "clear. Use https, or come through ssh -L."});
		return NULL;
	}
	if (!ctl_oauth_is_ready(call))
		return NULL;
	request = read_request(call->request);
	if (request == NULL) {
		description = "A parameter of the request is repeated, too long or not text.";
	} else if (!is_registered(call, ctl_json_word(request, "client_id"),
				  ctl_json_word(request, "redirect_uri"))) {
		description =
			"The program that sent you here is not known, or has not registered the "
			"address to return to. 'quorate client list' shows both.";
	}
	if (description != NULL) {
		show(call, 400, (struct ctl_oauth_form){.problem = description});
	} else {
		error = error_of(request, &description);
		if (error == NULL)
			return request;
		send_back(call, request, "error", error, description);
	}
	ctl_gate_audit(call, NULL, "login", NULL, error);
	json_decref(request);
	return NULL;
}

void ctl_oauth_get_authorize(const struct ctl_http_call *call)
{
	json_t *request = take_request(call);

	if (request != NULL)
		show(call, 200, (struct ctl_oauth_form){.request = request});
	show_any_problem(call);
	json_decref(request);
}

/* ---- the password ---- */

/* Errors: QR_DENIED; QR_BUSY, with the time to wait in the answer. */
static enum qr_error check_password(const struct ctl_http_call *call, const char *name,
				    const json_t *user)
{
	const char *from = call->request->peer.name;
	enum qr_error error;

	call->answer->retry_after_s = ctl_guesses_take(name, from);
	if (call->answer->retry_after_s > 0)
		return QR_BUSY;
	error = ctl_password_check(ctl_json_word(call->request->body, "password"),
				   ctl_json_word(user, "password"));
	if (error == QR_DENIED)
		return error;
	ctl_guesses_return(name, from);
	call->answer->retry_after_s = error != QR_OK;
	return error;
}

/* @return a word for the audit log. */
static const char *give_code(const struct ctl_http_call *call, const json_t *request,
			     const char *subject, uint64_t position)
{
	char *code = ctl_secret_draw(32);
	char *name = ctl_secret_digest(code);
	json_t *args = json_pack("{s:s, s:O, s:s, s:O, s:O, s:I}", "code", name, "client",
				 json_object_get(request, "client_id"), "subject", subject,
				 "redirect", json_object_get(request, "redirect_uri"), "challenge",
				 json_object_get(request, "code_challenge"), "issued",
				 (json_int_t)position);
	struct ctl_ledger_result result;
	bool is_decided = ctl_oauth_submit(call, "code.issue", subject, args, &result);
	bool is_given = result.accepted;

	if (is_given) {
		send_back(call, request, "code", code, NULL);
	} else if (is_decided) {
		ctl_oauth_cannot(call, &result);
	}
	ctl_ledger_result_fini(&result);
	free(name);
	ctl_secret_free(code);
	return is_given ? "ok" : "cannot-issue";
}

/* The form again. @return a word for the audit log. */
static const char *ask_again(const struct ctl_http_call *call, json_t *request, const char *name)
{
	unsigned wait_s = call->answer->retry_after_s;
	char *text = wait_s == 0
			     ? ctl_heap_print("The user or the password is wrong.")
			     : ctl_heap_print("There were too many attempts. Try again in %u s.",
					      wait_s);

	show(call, wait_s == 0 ? 403 : 429,
	     (struct ctl_oauth_form){.request = request, .username = name, .problem = text});
	free(text);
	return wait_s == 0 ? "wrong-password" : "too-many-attempts";
}

static void log_in(const struct ctl_http_call *call, json_t *request)
{
	const char *typed = ctl_json_word(call->request->body, "username");
	const char *name = strlen(typed) <= CTL_IDENTITY_NAME_MAX ? typed : ""; /* nobody's */
	uint64_t position = ctl_oauth_position(call);
	json_t *user = ctl_oauth_find(call, CTL_IDENTITY_USER, name);
	/* What is no user's name may be a password in the wrong field: it is not audited. */
	char *subject = user != NULL ? ctl_heap_print("user:%s", name) : NULL;
	char *client = ctl_heap_print("client:%s", ctl_json_word(request, "client_id"));
	const char *result = check_password(call, name, user) == QR_OK
				     ? give_code(call, request, subject, position)
				     : ask_again(call, request, name);

	ctl_gate_audit(call, subject, "login", client, result);
	free(client);
	free(subject);
	json_decref(user);
}

void ctl_oauth_post_authorize(const struct ctl_http_call *call)
{
	json_t *request = take_request(call);

	if (request != NULL)
		log_in(call, request);
	show_any_problem(call);
	json_decref(request);
}
