/*
 * The credentials that a daemon may see. Owns the token that a client's secret got. Files are read
 * for each request, since tokens and keys are replaced while a program runs. No secret crosses a
 * network without TLS, unless the setting insecure allows it.
 */
#include "dataplane/client/daemons/daemons.h"

#include "consensus/base/address.h"
#include "consensus/wire/known.h"
#include "dataplane/host/listener.h"
#include "dataplane/keys/keys.h"
#include "dataplane/keys/local.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN_LIFE_MAX_S 86400
#define PASS_LIFE_MS 60000
#define LOCAL_MS 200
#define LOCAL_CLI_MS 1000 /* a command is more patient: it may have only one round */
#define TOKEN_CLI_NS (5 * QR_SECOND)
#define KEY_TOKEN_BYTES (sizeof("qk.") + 2 * (size_t)SEAL_PASS_MAX)
#define SERVICE_DIRECTORY "/run/quorate" /* belongs to the user of the systemd units */

static enum qr_error find_credentials(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	const struct dp_identity *identity = &daemons->identity;
	struct dp_reason *reason = &attempt->result.reason;
	struct dp_credentials newer = {0};
	enum qr_error error = QR_OK;

	if (attempt->request != NULL && attempt->request->is_anonymous)
		return dp_credentials_set(&attempt->credentials, "ca", identity->credentials.ca);
	if (daemons->cli != NULL && identity->credentials_file != NULL)
		error = daemons->cli->renew(identity->credentials_file, &newer, reason);
	if (error == QR_OK) {
		error = dp_access_find_credentials(identity, "", false, &attempt->credentials,
						   reason);
	}
	if (error == QR_OK)
		error = dp_credentials_merge(&attempt->credentials, &newer);
	dp_credentials_fini(&newer);
	return error;
}

enum qr_error dp_daemons_place(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	const struct dp_credentials *credentials = &attempt->credentials;
	const char *address = attempt->daemon->address;
	struct dp_reason *reason = &attempt->result.reason;
	enum qr_error error = find_credentials(daemons, attempt);

	if (error != QR_OK)
		return error == QR_NO_MEMORY ? error : QR_CONFIG;
	/* The library refuses an unsafe address. A command omits its secret there instead. */
	if (daemons->cli == NULL &&
	    (dp_credentials_have_secret(credentials) || daemons->identity.key_file != NULL))
		return dp_daemon_parse_secure(address, credentials, &attempt->place, reason);
	return dp_daemon_parse(address, credentials->ca != NULL, &attempt->place, reason);
}

/** Tell the command line why a request goes without its secret. */
static void withhold(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	if (daemons->cli == NULL)
		return;
	attempt->is_key_withheld = attempt->place.is_private;
	if (!attempt->place.is_private) {
		(void)dp_reason_give(&daemons->cli->withheld, QR_OK,
				     "credentials are not sent to %s unencrypted: use https (--ca "
				     "FILE), or 'ssh -L' and --api http://localhost:PORT",
				     attempt->place.url);
	} else if (daemons->cli->withheld.text[0] == '\0') {
		(void)dp_reason_give(&daemons->cli->withheld, QR_OK,
				     "the key was not presented at %s: nothing listens there, or "
				     "another user's process does",
				     attempt->place.url);
	}
}

/* ---- a client's secret ---- */

static void replace_token(struct dp_daemons *daemons, char *token, qr_ns since_ns, qr_ns life_ns)
{
	(void)pthread_mutex_lock(&daemons->lock);
	if (daemons->token != NULL)
		explicit_bzero(daemons->token, strlen(daemons->token));
	free(daemons->token);
	daemons->token = token;
	daemons->token_refresh_ns = since_ns + life_ns / 2;
	daemons->token_expires_ns = since_ns + life_ns;
	(void)pthread_mutex_unlock(&daemons->lock);
}

void dp_daemons_drop_token(struct dp_daemons *daemons)
{
	replace_token(daemons, NULL, 0, 0);
}

static enum qr_error take_token(struct dp_daemons *daemons, struct dp_attempt *attempt,
				qr_ns since_ns)
{
	json_t *grant = dp_response_json(&attempt->result.response);
	const char *token = dp_json_text(grant, "access_token", "");
	json_int_t life_s = dp_json.integer_value(dp_json.object_get(grant, "expires_in"));
	bool is_token = token[0] != '\0' && strpbrk(token, "\r\n") == NULL && life_s > 0;

	if (is_token) {
		dp_bytes_add_text(&attempt->bearer, token);
		replace_token(daemons, strdup(token), since_ns,
			      (qr_ns)(life_s < TOKEN_LIFE_MAX_S ? life_s : TOKEN_LIFE_MAX_S) *
				      QR_SECOND);
	}
	dp_json_free(grant);
	dp_response_fini(&attempt->result.response);
	return is_token ? QR_OK
			: dp_reason_give(&attempt->result.reason, QR_CONFIG,
					 "the answer from %s is not a token: check the setting api",
					 attempt->daemon->address);
}

static enum qr_error fetch_token(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	qr_ns now_ns = dp_time_now();
	qr_ns limit_ns = now_ns + (daemons->cli != NULL ? TOKEN_CLI_NS : DP_DAEMONS_PATIENCE);
	struct dp_bytes path = {0};
	struct dp_bytes form = {0};
	struct dp_request request = {.method = "POST", .path = &path};
	struct dp_attempt grant = *attempt; /* borrows the credentials */
	enum qr_error error;

	dp_bytes_add_text(&path, "/oauth/token");
	dp_bytes_add_quoted(
		&form, "grant_type=client_credentials&client_id=", attempt->credentials.client_id);
	dp_bytes_add_quoted(&form, "&client_secret=", attempt->credentials.client_secret);
	request.body = form.data;
	request.body_bytes = form.size_bytes;
	grant.request = &request;
	if (attempt->request->patience_ns == 0 && limit_ns < grant.until_ns)
		grant.until_ns = limit_ns;
	error = path.is_short || form.is_short ? dp_reason_give(&grant.result.reason, QR_NO_MEMORY,
								"no memory for a token")
					       : dp_daemons_send(daemons, &grant);
	dp_bytes_fini(&path);
	dp_bytes_fini(&form);
	attempt->result = grant.result;
	attempt->result.was_sent = false;
	if (error != QR_OK)
		return error;
	if (attempt->result.response.status == 200)
		return take_token(daemons, attempt, now_ns);
	error = dp_response_explain(&attempt->result.response, &attempt->result.reason);
	return error == QR_CONFIG ? QR_DENIED : error;
}

/* One thread refreshes while the others use the old token, which also serves if that fails. */
static bool show_token(struct dp_daemons *daemons, struct dp_attempt *attempt, bool may_be_old)
{
	qr_ns now_ns = dp_time_now();

	(void)pthread_mutex_lock(&daemons->lock);
	attempt->has_own_token = daemons->token != NULL && now_ns < daemons->token_expires_ns &&
				 (may_be_old || now_ns < daemons->token_refresh_ns);
	if (attempt->has_own_token) {
		dp_bytes_add_text(&attempt->bearer, daemons->token);
	} else {
		daemons->token_refresh_ns = now_ns + QR_SECOND;
	}
	(void)pthread_mutex_unlock(&daemons->lock);
	return attempt->has_own_token;
}

static enum qr_error show_client(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	enum qr_error error;

	if (show_token(daemons, attempt, false))
		return QR_OK;
	error = fetch_token(daemons, attempt);
	if (error == QR_OK || attempt->result.response.status < 429 ||
	    !show_token(daemons, attempt, true)) {
		attempt->result.is_of_token = error != QR_OK;
		return error;
	}
	dp_response_fini(&attempt->result.response);
	return QR_OK;
}

/* ---- the cluster's key ---- */

/**
 * Whether a pass that proves the cluster's key may go to this daemon. Any user can take the port of
 * a daemon that is down, and without TLS only the kernel can tell. The listener must therefore be
 * a user that can read the key anyway.
 */
static bool may_see_key(const struct dp_daemons *daemons, const struct dp_attempt *attempt)
{
	const char *key_file = daemons->identity.key_file;
	const struct dp_daemon_address *place = &attempt->place;
	struct stat owner = {0};

	if (!place->is_private)
		return key_file != NULL && dp_daemon_may_show(place, &attempt->credentials);
	if (place->socket_path != NULL || strncmp(place->url, "https:", strlen("https:")) == 0)
		return true;
	if (key_file == NULL || stat(key_file, &owner) != 0)
		(void)stat(SERVICE_DIRECTORY, &owner);
	return dp_listener_is_trusted(place->port, owner.st_uid);
}

static enum qr_error pass_of_key(const char *key_file, struct seal_pass *ret_pass,
				 struct dp_keys_problem *ret_problem)
{
	char subject[SEAL_SUBJECT_MAX + 1];
	struct seal_ticket ticket;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_load(key_file, &ring, ret_problem);

	if (error == QR_OK) {
		(void)snprintf(subject, sizeof(subject), "uid:%u", geteuid());
		ticket = seal_ticket_of_key(subject);
		*ret_pass = dp_keys_pass(&ring, &ticket, PASS_LIFE_MS);
	}
	seal_wipe(&ring, sizeof(ring));
	return error;
}

/* The daemon's URL is SCHEME://HOST:PORT, beside a node that may be on this machine. */
static enum qr_error pass_of_node(const struct dp_daemons *daemons, struct dp_attempt *attempt,
				  struct seal_pass *ret_pass)
{
	const char *start = strstr(attempt->place.url, "://") + strlen("://");
	int bracket = start[0] == '[';
	char host[INET6_ADDRSTRLEN];
	enum qr_error error;
	struct qr_ip ip;

	(void)snprintf(host, sizeof(host), "%.*s",
		       (int)strcspn(start + bracket, bracket ? "]" : ":"), start + bracket);
	if (!qr_ip_read(strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, &ip))
		return QR_NOT_FOUND;
	error = dp_keys_local_ask(ip, (uint16_t)(attempt->place.port - WIRE_DAEMON_DISTANCE),
				  daemons->cli != NULL ? LOCAL_CLI_MS : LOCAL_MS, ret_pass);
	attempt->is_local_node_down = error == QR_TIMED_OUT || error == QR_BUSY ||
				      (error == QR_NOT_FOUND && dp_listener_is_local(ip));
	return error;
}

/** Format a key holder's pass as a bearer token. */
static void format_key_token(const struct seal_pass *pass, char ret_token[KEY_TOKEN_BYTES])
{
	uint8_t bytes[SEAL_PASS_MAX];
	size_t size_bytes = seal_pass_write(pass, bytes);
	char *at = stpcpy(ret_token, "qk.");

	for (size_t i = 0; i < size_bytes; i++)
		(void)snprintf(at + 2 * i, 3, "%02x", bytes[i]);
	seal_wipe(bytes, sizeof(bytes));
}

/* A program that names a key file needs that key. A command only tries its configuration's. */
static enum qr_error show_key(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	const char *key_file = attempt->daemon->gets_key ? daemons->identity.key_file : NULL;
	bool needs_key = key_file != NULL && daemons->cli == NULL;
	char token[KEY_TOKEN_BYTES];
	struct dp_keys_problem problem;
	struct seal_pass pass;
	enum qr_error error =
		key_file != NULL ? pass_of_key(key_file, &pass, &problem) : QR_NOT_FOUND;
	bool is_allowed;

	if (daemons->cli != NULL && error != QR_OK && error != QR_NOT_FOUND && error != QR_DENIED)
		(void)dp_reason_give(&daemons->cli->withheld, QR_OK, "%s", problem.text);
	if (error != QR_OK && !needs_key && daemons->are_beside_nodes)
		error = pass_of_node(daemons, attempt, &pass);
	is_allowed = (error == QR_OK || needs_key) && may_see_key(daemons, attempt);
	if (error == QR_OK && is_allowed) {
		format_key_token(&pass, token);
		dp_bytes_add_text(&attempt->bearer, token);
	} else if (error == QR_OK) {
		withhold(daemons, attempt);
	}
	seal_wipe(token, sizeof(token));
	seal_wipe(&pass, sizeof(pass));
	if (needs_key && !is_allowed) {
		return dp_reason_give(
			&attempt->result.reason, QR_TIMED_OUT,
			"the library did not send the key to %s, where no daemon or another user "
			"listens: start the daemon, or use its socket or https",
			attempt->daemon->address);
	}
	if (needs_key && error != QR_OK)
		return dp_reason_give(&attempt->result.reason, QR_CONFIG, "%s", problem.text);
	return QR_OK;
}

enum qr_error dp_daemons_prove(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	if (!dp_credentials_have_secret(&attempt->credentials))
		return show_key(daemons, attempt);
	if (!dp_daemon_may_show(&attempt->place, &attempt->credentials)) {
		withhold(daemons, attempt);
	} else if (attempt->credentials.token != NULL) {
		dp_bytes_add_text(&attempt->bearer, attempt->credentials.token);
	} else {
		return show_client(daemons, attempt);
	}
	return QR_OK;
}
