/*
 * `quorate login`, `logout` and `whoami`. A person logs in by the authorization code flow with PKCE
 * (RFC 7636) in a browser, so no password passes through here. A login takes the place of the one
 * before only when it has worked.
 */
#include "control/cli/api/api.h"
#include "control/cli/api/credentials.h"
#include "control/cli/api/provider.h"
#include "control/cli/command.h"
#include "control/cli/identity/redirect.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/cli/terminal/secrets.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/units.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/secret.h"

#include "dataplane/config/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATIENCE 300000000000ull /* for a person */
#define SECRET_BYTES 32
#define BUILT_IN "quorate" /* the provider's name */

struct own_arguments {
	const char *provider;
	const char *secret_file;
	uint64_t port; /* 0: any */
};

static const char login_doc[] =
	"Log in with a browser, or as a client with its secret. Later commands, and programs of "
	"this user, then act as that subject."
	"\v"
	"The command prints an address, and opens it with $BROWSER or xdg-open. The login is kept "
	"in ~/.config/quorate/credentials/CLUSTER, and renews itself.\n"
	"\n"
	"Examples:\n"
	"  quorate login --api https://10.0.0.1:7180\n"
	"  quorate login --client deploy --secret-file deploy.secret";

static const char logout_doc[] = "End the login at its provider, and forget it."
				 "\v"
				 "Example:\n"
				 "  quorate logout";

static const char whoami_doc[] = "Show your identity in the cluster, its source, and your roles.\v"
				 "Example:\n"
				 "  quorate whoami";

/* ---- whoami ---- */

static enum ctl_exit whoami(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"SUBJECT", "subject", CTL_ROW_WORD, 0},
		{"ROLES", "roles", CTL_ROW_WORD, 0},
		{"KNOWN BY", "via", CTL_ROW_WORD, 0},
		{"UNTIL", "expires_ms", CTL_ROW_TIME, 1},
		{0},
	};
	const struct ctl_api_request request = {.shows = true};
	json_t *answer;
	enum ctl_exit result = ctl_api_call(arguments->options, &request, &answer, "/v1/whoami");

	if (result == CTL_EXIT_OK && !arguments->options->json)
		ctl_rows_print(columns, json_pack("[O?]", answer), arguments->options);
	json_decref(answer);
	return result;
}

const struct ctl_verb ctl_whoami = {.doc = whoami_doc, .run = whoami, .lists = true};

/* ---- with a browser ---- */

/* The first is the one that the daemon prefers: an external one, if there is any. */
static const json_t *choose_provider(const json_t *offer, const char *name)
{
	char *away = ctl_json_join(json_object_get(offer, "unreachable"), ", ");
	bool is_any_away = away[0] != '\0';
	const json_t *provider;
	char *names = NULL;
	size_t i;

	if (is_any_away)
		ctl_complain("the daemon cannot reach issuer %s now: its log says why", away);
	free(away);
	json_array_foreach(json_object_get(offer, "providers"), i, provider)
	{
		if (name == NULL || strcmp(ctl_json_word(provider, "name"), name) == 0) {
			free(names);
			return provider;
		}
		ctl_heap_add(&names, "%s%s", i > 0 ? ", " : "", ctl_json_word(provider, "name"));
	}
	if (names != NULL) {
		ctl_complain("there is no provider '%s': give one of %s", name, names);
	} else if (!is_any_away) {
		ctl_complain("this cluster has no login yet: 'quorate auth enable' secures it");
	}
	free(names);
	return NULL;
}

/* $BROWSER is the name of a program, and no line for a shell. If none opens, the person can. */
static void open_browser(const char *url)
{
	const char *browser = secure_getenv("BROWSER");
	bool has_screen =
		secure_getenv("DISPLAY") != NULL || secure_getenv("WAYLAND_DISPLAY") != NULL;
	posix_spawn_file_actions_t actions;
	pid_t child;

	if (browser == NULL && has_screen)
		browser = "xdg-open";
	if (browser == NULL || browser[0] == '\0' || posix_spawn_file_actions_init(&actions) != 0)
		return;
	(void)posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDWR, 0);
	(void)posix_spawn_file_actions_adddup2(&actions, STDIN_FILENO, STDOUT_FILENO);
	(void)posix_spawn_file_actions_adddup2(&actions, STDIN_FILENO, STDERR_FILENO);
	(void)posix_spawnp(&child, browser, &actions, NULL,
			   (char *[]){(char *)browser, (char *)url, NULL}, environ);
	(void)posix_spawn_file_actions_destroy(&actions);
}

struct flow {
	const json_t *provider;
	char *redirect;
	char *state;
	char *verifier;
	const char *iss_advice; /* what to do if the answer lacks `iss`; NULL: it may lack it */
};

/*
 * All providers send the browser back to one address, so one could pass off the code of another
 * (RFC 9700 4.4). An answer without `iss` is safe only from the sole external provider, and only if
 * that provider does not announce the parameter (RFC 9207 2.4). The page has the same rule.
 */
static const char *advise_on_iss(const json_t *offer, const json_t *chosen)
{
	size_t externals = json_array_size(json_object_get(offer, "unreachable"));
	const json_t *provider;
	size_t i;

	if (json_is_true(json_object_get(chosen, "built_in")) ||
	    json_is_true(json_object_get(chosen, "sends_iss"))) {
		return "the provider announces 'iss', so check what stands between it and the "
		       "browser";
	}
	json_array_foreach(json_object_get(offer, "providers"), i, provider)
	{
		externals += !json_is_true(json_object_get(provider, "built_in"));
	}
	return externals > 1
		       ? "let the provider send 'iss', or unset --client-id of the other issuers"
		       : NULL;
}

static void send_person(const struct flow *flow)
{
	const char *endpoint = ctl_json_word(flow->provider, "authorization_endpoint");
	const char *scope = ctl_json_word(flow->provider, "scope");
	const char *audience = ctl_json_word(flow->provider, "audience");
	char *challenge = ctl_secret_digest(flow->verifier);
	char *nonce = ctl_secret_draw(SECRET_BYTES);
	char *query = NULL;
	char *plain;
	char *url;

	ctl_curl_form_add(&query, "response_type", "code");
	ctl_curl_form_add(&query, "client_id", ctl_json_word(flow->provider, "client_id"));
	ctl_curl_form_add(&query, "redirect_uri", flow->redirect);
	ctl_curl_form_add(&query, "state", flow->state);
	ctl_curl_form_add(&query, "code_challenge", challenge);
	ctl_curl_form_add(&query, "code_challenge_method", "S256");
	if (scope[0] != '\0')
		ctl_curl_form_add(&query, "scope", scope);
	if (audience[0] != '\0') /* without it, Auth0 issues an opaque token */
		ctl_curl_form_add(&query, "audience", audience);
	if (strstr(scope, "openid") != NULL) /* some providers demand it; no ID token is read */
		ctl_curl_form_add(&query, "nonce", nonce);
	url = ctl_heap_print("%s%c%s", endpoint, strchr(endpoint, '?') != NULL ? '&' : '?', query);
	plain = ctl_plain_line(url);
	fprintf(stderr, "Log in with a browser on this machine:\n\n  %s\n\n", plain);
	open_browser(url);
	free(plain);
	free(url);
	free(query);
	free(nonce);
	free(challenge);
}

/* The form that redeems the code, for ctl_secret_free. NULL: why there is none has been told. */
static char *form_of(const struct flow *flow, const json_t *parameters)
{
	const char *issuer = ctl_json_word(flow->provider, "issuer");
	const json_t *named = json_object_get(parameters, "iss"); /* RFC 9207 */
	char *form = NULL;

	if (parameters == NULL) {
		ctl_complain("the login was not completed; over ssh, use --port N and forward it: "
			     "ssh -L N:127.0.0.1:N");
	} else if (named != NULL && strcmp(json_string_value(named), issuer) != 0) {
		ctl_complain("the answer comes from %s, but the request went to %s: check the "
			     "issuer's url",
			     json_string_value(named), issuer);
	} else if (named == NULL && flow->iss_advice != NULL &&
		   json_object_get(parameters, "code") != NULL) {
		ctl_complain("the answer does not name its issuer (RFC 9207), and could be another "
			     "provider's: %s",
			     flow->iss_advice);
	} else if (ctl_json_word(parameters, "code")[0] == '\0') {
		ctl_complain("%s refuses the login: %s %s", issuer,
			     ctl_json_word(parameters, "error"),
			     ctl_json_word(parameters, "error_description"));
	} else {
		ctl_curl_form_add(&form, "grant_type", "authorization_code");
		ctl_curl_form_add(&form, "code", ctl_json_word(parameters, "code"));
		ctl_curl_form_add(&form, "redirect_uri", flow->redirect);
		ctl_curl_form_add(&form, "code_verifier", flow->verifier);
	}
	return form;
}

static bool take_provider(const json_t *provider, struct dp_credentials *credentials)
{
	static const char *const names[] = {"client_id", "token_endpoint", "revocation_endpoint"};
	/* the built-in one is at every daemon, so that a login outlives one of them */
	size_t count = strcmp(ctl_json_word(provider, "name"), BUILT_IN) == 0 ? 1 : 3;
	bool is_good = ctl_issuer_is_safe_url(ctl_json_word(provider, "authorization_endpoint")) &&
		       (count == 1 || ctl_issuer_is_safe_url(ctl_json_word(provider, names[1])));

	for (size_t i = 0; is_good && i < count; i++) {
		is_good = dp_credentials_set(credentials, names[i],
					     ctl_json_word(provider, names[i])) == QR_OK;
	}
	if (!is_good) {
		ctl_complain("provider '%s' has no address with https or on this machine, so a "
			     "password would travel unencrypted: serve it with TLS",
			     ctl_json_word(provider, "name"));
	}
	return is_good;
}

static char *ask_person(const struct ctl_arguments *arguments, const json_t *offer,
			struct dp_credentials *credentials)
{
	struct flow flow = {.provider = choose_provider(offer, arguments->own->provider)};
	uint16_t port = (uint16_t)arguments->own->port;
	json_t *parameters;
	int listener;
	char *form;

	if (flow.provider == NULL || !take_provider(flow.provider, credentials))
		return NULL;
	listener = ctl_redirect_listen(&port);
	if (listener < 0)
		return NULL;
	flow.redirect = ctl_heap_print("http://127.0.0.1:%u" CTL_REDIRECT_PATH, port);
	flow.iss_advice = advise_on_iss(offer, flow.provider);
	flow.state = ctl_secret_draw(SECRET_BYTES);
	flow.verifier = ctl_secret_draw(SECRET_BYTES);
	ctl_interrupt_catch();
	send_person(&flow);
	parameters = ctl_redirect_await(listener, flow.state,
					ctl_clock_now() +
						ctl_options_timeout(arguments->options, PATIENCE));
	(void)close(listener);
	form = form_of(&flow, parameters);
	json_decref(parameters);
	ctl_secret_free(flow.verifier);
	free(flow.state);
	free(flow.redirect);
	return form;
}

/* ---- as a client ---- */

static char *ask_client(const struct ctl_arguments *arguments, struct dp_credentials *credentials)
{
	char *secret = ctl_secrets_read(arguments->own->secret_file, "secret", false);
	char *form = NULL;

	if (secret == NULL)
		return NULL;
	if (dp_credentials_set(credentials, "client_id", arguments->name) == QR_OK &&
	    dp_credentials_set(credentials, "client_secret", secret) == QR_OK) {
		ctl_curl_form_add(&form, "grant_type", "client_credentials");
		ctl_curl_form_add(&form, "client_secret", secret);
	} else {
		ctl_complain(
			"the client's name or secret holds a control character: copy it again");
	}
	ctl_secret_free(secret);
	return form;
}

/* ---- either ---- */

/* A login replaces the file of --credentials, and a logout deletes it. It might be a key. */
static bool may_change_named_file(void)
{
	const char *path = ctl_credentials_named();
	struct dp_credentials credentials = {0};
	bool may =
		path == NULL || access(path, F_OK) != 0 || ctl_credentials_read(path, &credentials);

	dp_credentials_fini(&credentials);
	return may;
}

/* Revoke what a file holds, under its lock. False: why not has been told. */
static bool revoke_file(const char *path)
{
	struct dp_credentials credentials;
	struct dp_reason reason;
	bool is_revoked = ctl_credentials_read(path, &credentials);

	if (is_revoked && ctl_provider_revoke(&credentials, &reason) != CTL_PROVIDER_DONE) {
		ctl_complain("the login in %s was not revoked (%s): a copy of it would still work; "
			     "'quorate token revoke --subject' ends all of a subject",
			     path, reason.text);
		is_revoked = false;
	}
	dp_credentials_fini(&credentials);
	return is_revoked;
}

static bool redeem(const char *form, struct dp_credentials *credentials, const char *path)
{
	struct dp_reason reason;
	bool is_kept;
	int lock;

	if (ctl_provider_grant(credentials, form, &reason) != CTL_PROVIDER_DONE) {
		ctl_complain("the login has failed: %s", reason.text);
		return false;
	}
	if (credentials->client_secret != NULL) /* it was only to try the secret, which lasts */
		(void)!dp_credentials_set(credentials, "token", NULL);
	lock = ctl_credentials_lock(path);
	if (lock < 0)
		return false;
	if (access(path, F_OK) == 0)
		(void)revoke_file(path);
	is_kept = ctl_credentials_write(path, credentials);
	(void)close(lock);
	return is_kept;
}

static enum ctl_exit log_in(struct ctl_arguments *arguments, const json_t *offer)
{
	const char *cluster = ctl_json_word(offer, "cluster");
	struct dp_credentials credentials = {0};
	char path[PATH_MAX];
	char *form = NULL;
	bool is_in;

	if (!dp_config_name_is_valid(cluster)) {
		ctl_complain("the server there names no cluster: is it a control daemon?");
		return CTL_EXIT_FAILED;
	}
	if (!dp_credentials_path(cluster, path, NULL)) {
		ctl_complain("nowhere to keep a login: set HOME, or use --credentials FILE");
		return CTL_EXIT_FAILED;
	}
	if (ctl_api_name_daemons(arguments->options, &credentials)) {
		form = arguments->name != NULL ? ask_client(arguments, &credentials)
					       : ask_person(arguments, offer, &credentials);
	}
	is_in = form != NULL && redeem(form, &credentials, path);
	ctl_secret_free(form);
	dp_credentials_fini(&credentials);
	return is_in ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static enum ctl_exit login(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	enum ctl_exit result;
	json_t *offer;

	if (!may_change_named_file())
		return CTL_EXIT_USAGE;
	options->is_anonymous = true;
	result = ctl_api_call(options, NULL, &offer, "/v1/login");
	if (result == CTL_EXIT_OK)
		result = log_in(arguments, offer);
	json_decref(offer);
	ctl_api_close(options->daemons);
	options->daemons = NULL;
	options->is_anonymous = false;
	return result == CTL_EXIT_OK ? whoami(arguments) : result;
}

static void check(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;

	if (arguments->own->port > UINT16_MAX)
		ctl_usage_refuse(state, "a port is a number from 1 to 65535");
	if (arguments->name == NULL && arguments->own->secret_file != NULL)
		ctl_usage_refuse(state, "a secret needs its client: use --client NAME");
	if (arguments->name != NULL &&
	    (arguments->own->provider != NULL || arguments->own->port != 0)) {
		ctl_usage_refuse(state,
				 "a client needs no browser: leave out --provider and --port");
	}
}

static const struct ctl_usage_item items[] = {
	{"provider", 0, "NAME", "an issuer, or '" BUILT_IN "'; default: the first issuer",
	 CTL_AT_OWN(provider), NULL},
	{"port", 0, "N", "the local port that the browser returns to; default: any",
	 CTL_AT_OWN(port), ctl_usage_number},
	{"client", 0, "NAME", "as this client, and not as a person", CTL_AT(name), NULL},
	{"secret-file", 0, "FILE", "its secret; otherwise a prompt, or standard input",
	 CTL_AT_OWN(secret_file), NULL},
	{0},
};

const struct ctl_verb ctl_login = {
	.doc = login_doc, .items = {items}, .check = check, .run = login, CTL_OWNS()};

/* ---- logout ---- */

/* The file goes even if the provider does not answer: whoever logs out may be about to leave. */
static enum ctl_exit forget(const char *path)
{
	int lock = ctl_credentials_lock(path);
	bool is_revoked = lock >= 0 && revoke_file(path);
	bool is_gone = unlink(path) == 0;

	if (!is_gone)
		ctl_complain("%s cannot be removed: %s", path, strerrordesc_np(errno));
	if (lock >= 0)
		(void)close(lock);
	return is_revoked && is_gone ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static enum ctl_exit logout(struct ctl_arguments *arguments)
{
	char *path = NULL;
	enum ctl_exit result = may_change_named_file()
				       ? ctl_api_find_credentials(arguments->options, &path)
				       : CTL_EXIT_USAGE;

	if (path != NULL)
		result = forget(path);
	if (result == CTL_EXIT_OK && arguments->options->json) {
		printf("{\"logged_out\": %s}\n", path != NULL ? "true" : "false");
	} else if (result == CTL_EXIT_OK) {
		puts(path != NULL ? "logged out" : "there is no login to this cluster");
	}
	free(path);
	return result;
}

const struct ctl_verb ctl_logout = {.doc = logout_doc, .run = logout};
