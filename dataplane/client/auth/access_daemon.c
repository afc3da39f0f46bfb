/*
 * A pass for credentials: finds them, and shows them to one control daemon after the other. Of an
 * access it owns `found` and the request that is under way. It never waits.
 */
#include "dataplane/client/auth/access_internal.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "dataplane/host/listener.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/** Address number `index`, counted round. @return how many there are. */
static uint32_t pick(const char *list, uint32_t index, char ret_address[DP_DAEMON_ADDRESS_MAX + 2])
{
	uint32_t count = 0;

	ret_address[0] = '\0';
	for (const char *at = list + strspn(list, ", "); *at != '\0'; count++) {
		size_t length = strcspn(at, ", ");

		if (count == index || count == 0) {
			(void)snprintf(ret_address, DP_DAEMON_ADDRESS_MAX + 2, "%.*s", (int)length,
				       at);
		}
		at += length + strspn(at + length, ", ");
	}
	return count;
}

static const char *daemons(const struct dp_access *access)
{
	if (access->found.api != NULL)
		return access->found.api;
	return access->identity.default_api != NULL ? access->identity.default_api : "";
}

void dp_access_set_daemons(struct dp_access *access, const struct dp_place *daemons, uint32_t count)
{
	QR_ASSERT(count <= DP_ACCESS_DAEMONS_MAX);
	access->announced_count = access->has_been_open ? 0 : count;
	memcpy(access->announced, daemons, count * sizeof(*daemons));
}

/**
 * An announced daemon gets the credentials only over a connection that is as well protected as one
 * to the named daemons. @return false: skip it, because it is named too, or only sockets are.
 */
static bool pick_announced(const struct dp_access *access, uint32_t index,
			   char ret_address[DP_DAEMON_ADDRESS_MAX + 2])
{
	const struct dp_place *daemon = &access->announced[index];
	uint32_t count = pick(daemons(access), 0, ret_address);
	char text[QR_ADDRESS_BYTES];
	struct stat service = {0};
	bool has_network = false;
	bool has_tls = false;

	(void)qr_address_print(daemon->ip, daemon->port, text);
	for (uint32_t i = 0; i < count; i++) {
		struct dp_daemon_address named;
		struct dp_reason unused;

		(void)pick(daemons(access), i, ret_address);
		if (dp_daemon_parse_secure(ret_address, &access->found, &named, &unused) != QR_OK ||
		    named.socket_path != NULL)
			continue;
		if (strcmp(strstr(named.url, "://") + strlen("://"), text) == 0)
			return false;
		has_network = true;
		has_tls |= strncmp(named.url, "https:", strlen("https:")) == 0;
	}
	(void)snprintf(ret_address, DP_DAEMON_ADDRESS_MAX + 2, "%s%s", has_tls ? "https://" : "",
		       text);
	if (has_tls || !qr_ip_is_loopback(daemon->ip))
		return has_network;
	/* Without TLS, any user of this machine could have taken the port. */
	(void)stat("/run/quorate", &service);
	return has_network && dp_listener_is_trusted(daemon->port, service.st_uid);
}

/** The first problem that an operator must fix is the one to report. */
static void note(struct dp_access *access, enum qr_error error, const struct dp_reason *reason)
{
	if (!access->is_misdirected)
		access->problem = *reason;
	access->is_misdirected |= error != QR_TIMED_OUT;
	access->has_silent_daemon |= error == QR_TIMED_OUT;
	access->daemon++;
}

static enum qr_error ask_next(struct dp_access *access, qr_ns now_ns)
{
	QR_ASSERT(access->request == NULL);
	char address[DP_DAEMON_ADDRESS_MAX + 2];
	uint32_t named = pick(daemons(access), 0, address);

	named += named == 0; /* an empty list fails as an invalid address */
	while (access->asked++ < named + access->announced_count) {
		struct dp_reason reason;
		enum qr_error error;

		access->daemon %= named + access->announced_count;
		if (access->daemon < named) {
			(void)pick(daemons(access), access->daemon, address);
		} else if (!pick_announced(access, access->daemon - named, address)) {
			access->daemon++;
			continue;
		}
		error = dp_ticket_request_create(address, access->cluster, &access->found,
						 &access->request, &reason);
		access->poll_ns = now_ns;
		access->leave_ns = access->share_ns != 0 && access->asked < named
					   ? now_ns + access->share_ns
					   : 0;
		if (error == QR_OK)
			return QR_OK;
		note(access, error, &reason);
	}
	dp_credentials_fini(&access->found);
	if (access->has_silent_daemon)
		return dp_access_fail(access, QR_TIMED_OUT, now_ns);
	if (dp_channels_heard_ns(access->channels) == 0)
		return dp_access_deny(access, now_ns);
	return dp_access_fail(access, QR_DENIED, now_ns);
}

/** Its sockets are not the one that users wait on, so it is polled: less often as it lasts. */
enum qr_error dp_access_poll_daemon(struct dp_access *access, qr_ns now_ns)
{
	struct dp_reason reason;
	struct seal_pass pass;
	enum qr_error error = dp_ticket_request_poll(access->request, &pass, &reason);

	access->poll_ns =
		now_ns + qr_earlier(QR_MS / 4 + (now_ns - access->looked_ns) / 8, 20 * QR_MS);
	if (error == QR_AGAIN && (access->leave_ns == 0 || now_ns < access->leave_ns))
		return QR_OK;
	if (error == QR_AGAIN) {
		error = dp_reason_give(&reason, QR_TIMED_OUT,
				       "no control daemon issues a ticket in time: check that "
				       "quorate-controld runs, or allow a longer timeout");
	}
	dp_ticket_request_destroy(access->request);
	access->request = NULL;
	if (error != QR_OK && error != QR_DENIED) {
		note(access, error, &reason);
		return ask_next(access, now_ns);
	}
	dp_credentials_fini(&access->found);
	if (error == QR_OK)
		return dp_access_take_pass(access, &pass, now_ns);
	access->problem = reason;
	return dp_access_deny(access, now_ns);
}

enum qr_error dp_access_ask_daemons(struct dp_access *access, qr_ns now_ns)
{
	enum qr_error error = seal_start();

	dp_access_close_local(access);
	access->source = SOURCE_DAEMON;
	access->asked = 0;
	access->is_misdirected = false;
	access->has_silent_daemon = false;
	if (error == QR_OK)
		return ask_next(access, now_ns);
	(void)dp_reason_give(&access->problem, error, "this process cannot encrypt datagrams: %s",
			     seal_start_problem(error));
	return dp_access_deny(access, now_ns);
}

enum qr_error dp_access_find_credentials(const struct dp_identity *identity, const char *cluster,
					 bool takes_login, struct dp_credentials *found,
					 struct dp_reason *ret_reason)
{
	const struct dp_credentials *given = &identity->credentials;
	const char *file = identity->credentials_file;
	enum qr_error error = QR_OK;
	bool is_named = true;
	char path[PATH_MAX];

	dp_credentials_fini(found);
	if (file == NULL && !dp_credentials_have_secret(given) &&
	    dp_credentials_path(cluster, path, &is_named) && (is_named || takes_login))
		file = path;
	/* A home that belongs to another user, as after su, has nothing for this one. */
	if (file != NULL && (is_named || faccessat(AT_FDCWD, file, F_OK, AT_EACCESS) == 0))
		error = dp_credentials_load(found, file, ret_reason);
	if (error != QR_OK)
		return error;
	if (dp_credentials_have_secret(given)) {
		error = dp_credentials_set(found, "token", NULL);
		error = error == QR_OK ? dp_credentials_set(found, "token_file", NULL) : error;
	}
	if (error != QR_OK || dp_credentials_merge(found, given) != QR_OK)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for credentials");
	if (found->token == NULL && found->token_file != NULL)
		return dp_credentials_load_token(found, ret_reason);
	if (found->token == NULL && found->client_secret != NULL && found->client_id == NULL)
		return dp_reason_give(ret_reason, QR_CONFIG, "client_secret needs client_id");
	if (dp_credentials_have_secret(found))
		return QR_OK;
	/* Without a refusal, the client would fall back to the cluster's key, with all rights. */
	if (file != NULL && is_named) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "%s has none of token, token_file and client_secret", file);
	}
	if (given->client_id != NULL)
		return dp_reason_give(ret_reason, QR_CONFIG, "client_id needs client_secret");
	return QR_OK;
}

/** The error is permanent, unless a file is in the middle of a change. */
static enum qr_error fail_for_good(struct dp_access *access, qr_ns now_ns)
{
	return dp_channels_heard_ns(access->channels) != 0 && now_ns < access->expires_ns
		       ? dp_access_fail(access, QR_DENIED, now_ns)
		       : dp_access_deny(access, now_ns);
}

bool dp_access_show_credentials(struct dp_access *access, bool takes_login, qr_ns now_ns,
				enum qr_error *ret_error)
{
	if (dp_access_find_credentials(&access->identity, access->cluster, takes_login,
				       &access->found, &access->problem) != QR_OK) {
		access->source = SOURCE_DAEMON;
		*ret_error = fail_for_good(access, now_ns);
		return true;
	}
	if (!dp_credentials_have_secret(&access->found) && access->source != SOURCE_DAEMON)
		return false;
	*ret_error = dp_access_ask_daemons(access, now_ns);
	return true;
}
