/*
 * What a daemon is shown. Owns the token that a client's secret got. Files are read for each
 * request, since tokens and keys are replaced while a service runs. No secret crosses a network
 * without TLS, unless the setting insecure says so.
 */
#include "dataplane/client/daemons.h"

#include "consensus/base/address.h"
#include "consensus/wire/known.h"
#include "dataplane/client/listener.h"
#include "dataplane/client/udp.h"
#include "dataplane/keys/keys.h"
#include "dataplane/keys/local.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECOND (1000 * DP_DAEMONS_MS)
#define TOKEN_LIFE_MAX_S 86400
#define PASS_LIFE_MS 60000
#define LOCAL_MS 200

enum qr_error dp_daemons_place(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	static char yes[] = "yes";
	struct dp_credentials rules;
	enum qr_error error = dp_access_find_credentials(&daemons->identity, "", false,
							 &attempt->credentials, attempt->reason);

	if (error != QR_OK)
		return error == QR_NO_MEMORY ? error : QR_CONFIG;
	rules = attempt->credentials;
	if (!dp_credentials_have_secret(&rules) && daemons->identity.key_file == NULL)
		rules.insecure = yes; /* there is nothing to protect */
	return dp_post_place(attempt->address, &rules, &attempt->place, attempt->reason);
}

static void show(struct dp_attempt *attempt, const char *token)
{
	dp_bytes_add_text(&attempt->authorization, "Authorization: Bearer ");
	dp_bytes_add_text(&attempt->authorization, token);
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
	json_t *grant = dp_response_json(attempt->response);
	const char *token = dp_json_text(grant, "access_token", "");
	json_int_t life_s = dp_json.integer_value(dp_json.object_get(grant, "expires_in"));
	bool is_token = token[0] != '\0' && strpbrk(token, "\r\n") == NULL && life_s > 0;

	if (is_token) {
		show(attempt, token);
		replace_token(daemons, strdup(token), since_ns,
			      (qr_ns)(life_s < TOKEN_LIFE_MAX_S ? life_s : TOKEN_LIFE_MAX_S) *
				      SECOND);
	}
	dp_json_free(grant);
	dp_response_fini(attempt->response);
	return is_token ? QR_OK
			: dp_reason_give(attempt->reason, QR_CONFIG,
					 "the answer from %s is not a token: check the setting api",
					 attempt->address);
}

static enum qr_error fetch_token(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	qr_ns now_ns = dp_udp_now();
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
	if (attempt->request->patience_ns == 0 && now_ns + DP_DAEMONS_PATIENCE < grant.until_ns)
		grant.until_ns = now_ns + DP_DAEMONS_PATIENCE;
	error = path.is_short || form.is_short
			? dp_reason_give(attempt->reason, QR_NO_MEMORY, "no memory for a token")
			: dp_daemons_send(daemons, &grant);
	dp_bytes_fini(&path);
	dp_bytes_fini(&form);
	if (error != QR_OK)
		return error;
	if (attempt->response->status == 200)
		return take_token(daemons, attempt, now_ns);
	error = dp_response_explain(attempt->response, attempt->reason);
	return error == QR_CONFIG ? QR_DENIED : error;
}

/* One thread refreshes while the others use the old token, which also serves if that fails. */
static bool show_token(struct dp_daemons *daemons, struct dp_attempt *attempt, bool may_be_old)
{
	qr_ns now_ns = dp_udp_now();

	(void)pthread_mutex_lock(&daemons->lock);
	attempt->has_own_token = daemons->token != NULL && now_ns < daemons->token_expires_ns &&
				 (may_be_old || now_ns < daemons->token_refresh_ns);
	if (attempt->has_own_token) {
		show(attempt, daemons->token);
	} else {
		daemons->token_refresh_ns = now_ns + SECOND;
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
	if (error == QR_OK || attempt->response->status < 429 ||
	    !show_token(daemons, attempt, true))
		return error;
	dp_response_fini(attempt->response);
	return QR_OK;
}

/* ---- the cluster's key ---- */

/* Any user can take the port of a daemon that is down, and without TLS only the kernel can tell. */
static bool may_see_key(const struct dp_attempt *attempt, const char *key_file)
{
	const struct dp_credentials strict = {0};
	const char *url = attempt->place.url;
	struct dp_post_place place;
	struct stat owner = {0};
	struct dp_reason unused;

	if (attempt->place.socket_path != NULL || strncmp(url, "https:", strlen("https:")) == 0)
		return true;
	if (dp_post_place(url, &strict, &place, &unused) != QR_OK) {
		return key_file !=
		       NULL; /* another machine; dp_daemons_place has found `insecure` */
	}
	(void)stat(key_file != NULL ? key_file : "/run/quorate", &owner);
	return dp_listener_is_trusted((uint16_t)strtoul(strrchr(url, ':') + 1, NULL, 10),
				      owner.st_uid);
}

static void show_pass(struct dp_attempt *attempt, struct seal_pass *pass)
{
	char token[DP_POST_KEY_TOKEN_BYTES];

	dp_post_key_token(pass, token);
	show(attempt, token);
	seal_wipe(token, sizeof(token));
}

static enum qr_error show_key(struct dp_attempt *attempt, const char *key_file)
{
	char subject[SEAL_SUBJECT_MAX + 1];
	struct dp_keys_problem problem;
	struct seal_ticket ticket;
	struct seal_keyring ring;
	struct seal_pass pass;

	if (!may_see_key(attempt, key_file)) {
		return dp_reason_give(
			attempt->reason, QR_TIMED_OUT,
			"the library did not send the key to %s, where no daemon or another user "
			"listens: start the daemon, or use its socket or https",
			attempt->address);
	}
	if (dp_keys_load(key_file, &ring, &problem) != QR_OK)
		return dp_reason_give(attempt->reason, QR_CONFIG, "%s", problem.text);
	(void)snprintf(subject, sizeof(subject), "uid:%u", geteuid());
	ticket = seal_ticket_of_key(subject);
	pass = dp_keys_pass(&ring, &ticket, PASS_LIFE_MS);
	show_pass(attempt, &pass);
	seal_wipe(&pass, sizeof(pass));
	seal_wipe(&ring, sizeof(ring));
	return QR_OK;
}

/* The address is HOST:PORT of the daemon beside a node. Where that gives no pass, none is shown. */
static void show_local(struct dp_attempt *attempt)
{
	const char *colon = strrchr(attempt->address, ':');
	int bracket = attempt->address[0] == '[';
	uint16_t port = (uint16_t)(strtoul(colon + 1, NULL, 10) - WIRE_DAEMON_DISTANCE);
	char host[INET6_ADDRSTRLEN];
	struct seal_pass pass;
	enum qr_error error;
	struct qr_ip ip;

	(void)snprintf(host, sizeof(host), "%.*s", (int)(colon - attempt->address) - 2 * bracket,
		       attempt->address + bracket);
	if (!qr_ip_read(strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, &ip))
		return;
	error = dp_keys_local_ask(ip, port, LOCAL_MS, &pass);
	attempt->is_local_node_down = error == QR_TIMED_OUT || error == QR_BUSY ||
				      (error == QR_NOT_FOUND && dp_listener_is_local(ip));
	if (error == QR_OK && may_see_key(attempt, NULL))
		show_pass(attempt, &pass);
	seal_wipe(&pass, sizeof(pass));
}

enum qr_error dp_daemons_prove(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	if (attempt->credentials.token != NULL) {
		show(attempt, attempt->credentials.token);
	} else if (attempt->credentials.client_secret != NULL) {
		return show_client(daemons, attempt);
	} else if (daemons->identity.key_file != NULL) {
		return show_key(attempt, daemons->identity.key_file);
	} else if (daemons->are_beside_nodes) {
		show_local(attempt);
	}
	return QR_OK;
}
