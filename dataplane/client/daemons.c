/*
 * Owns the list of daemons, and which of them is asked first. That one stays the first until it
 * fails, since a renewal at another daemon costs a record in the log.
 */
#include "dataplane/client/daemons.h"

#include "dataplane/client/call.h"
#include "dataplane/client/library.h"

#include <poll.h>
#include <stdlib.h>

#define PAUSE_MS 200 /* between two rounds */

/* ---- the list ---- */

static bool copy(const char *text, const char **ret_copy)
{
	*ret_copy = text != NULL ? strdup(text) : NULL;
	return text == NULL || *ret_copy != NULL;
}

static enum qr_error find_list(struct dp_daemons *daemons, const char *endpoints,
			       struct dp_reason *ret_reason)
{
	const char *named = secure_getenv("QUORATE_API");
	struct dp_credentials found = {0};
	enum qr_error error =
		dp_access_find_credentials(&daemons->identity, "", false, &found, ret_reason);

	daemons->are_beside_nodes = found.api == NULL && endpoints != NULL;
	if (daemons->are_beside_nodes) {
		daemons->list = dp_admin_default_api(endpoints);
	} else {
		named = found.api != NULL ? found.api : named;
		daemons->list = strdup(named != NULL ? named : "");
	}
	dp_credentials_fini(&found);
	if (daemons->list == NULL)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the daemons");
	return error == QR_OK || error == QR_NO_MEMORY ? error : QR_CONFIG;
}

static enum qr_error split_list(struct dp_daemons *daemons, struct dp_reason *ret_reason)
{
	enum qr_error error = QR_OK;
	char *rest;

	for (const char *address = strtok_r(daemons->list, ", ", &rest);
	     address != NULL && error == QR_OK; address = strtok_r(NULL, ", ", &rest)) {
		struct dp_attempt attempt = {.address = address, .reason = ret_reason};

		if (daemons->count == DP_DAEMONS_MAX) {
			return dp_reason_give(ret_reason, QR_CONFIG, "api: name %d daemons at most",
					      DP_DAEMONS_MAX);
		}
		daemons->addresses[daemons->count++] = address;
		error = dp_daemons_place(daemons, &attempt);
		if (error == QR_OK) {
			(void)dp_post_hostname(&attempt.place,
					       &daemons->names[daemons->count - 1].host);
		}
		dp_credentials_fini(&attempt.credentials);
	}
	if (daemons->count == 0) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "no control daemon is named: set QUORATE_API, such as to "
				      "127.0.0.1:7180, or the setting api");
	}
	return error;
}

enum qr_error dp_daemons_init(struct dp_daemons *daemons, const struct quorate_config *config,
			      struct dp_reason *ret_reason)
{
	struct dp_identity *identity = &daemons->identity;
	enum qr_error error;

	*daemons = (struct dp_daemons){.lock = PTHREAD_MUTEX_INITIALIZER};
	if (!dp_loaded_curl() || !dp_loaded_json()) {
		return dp_reason_give(
			ret_reason, QR_UNSUPPORTED,
			"services need libcurl.so.4 and libjansson.so.4, and one cannot "
			"be loaded: install them (Debian: libcurl4, libjansson4)");
	}
	if (config->cluster != NULL && strpbrk(config->cluster, "\r\n") != NULL)
		return dp_reason_give(ret_reason, QR_CONFIG, "cluster: it has a line break");
	if (!copy(config->cluster, &daemons->cluster) ||
	    !copy(config->key_file, &identity->key_file) ||
	    !copy(config->credentials_file, &identity->credentials_file) ||
	    dp_credentials_merge(&identity->credentials, &config->credentials) != QR_OK)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the settings");
	error = find_list(daemons, config->endpoints, ret_reason);
	return error == QR_OK ? split_list(daemons, ret_reason) : error;
}

void dp_daemons_fini(struct dp_daemons *daemons)
{
	while (daemons->idle_count > 0)
		dp_curl.easy_cleanup(daemons->idle[--daemons->idle_count]);
	for (uint32_t i = 0; i < daemons->count; i++)
		dp_hostname_fini(&daemons->names[i].host);
	dp_daemons_drop_token(daemons);
	dp_credentials_fini(&daemons->identity.credentials);
	free((void *)daemons->identity.credentials_file);
	free((void *)daemons->identity.key_file);
	free((void *)daemons->cluster);
	free(daemons->list);
}

/* ---- the addresses of a host name ---- */

/** Set attempt->ip, after a lookup if the name has no address yet. Errors: QR_TIMED_OUT. */
static enum qr_error choose_address(struct dp_daemons *daemons, struct dp_daemon_name *name,
				    struct dp_attempt *attempt)
{
	struct dp_hostname *host = &name->host;
	bool is_found;

	(void)pthread_mutex_lock(&daemons->lock);
	if (host->text[0] != '\0' && !dp_hostname_poll(host) && host->count == 0)
		dp_hostname_resolve(host);
	while (dp_hostname_poll(host) && host->count == 0 && dp_udp_now() < attempt->until_ns) {
		(void)pthread_mutex_unlock(&daemons->lock);
		(void)poll(NULL, 0, 1);
		(void)pthread_mutex_lock(&daemons->lock);
	}
	if (host->count != 0)
		attempt->ip = host->addresses[name->failures % host->count];
	is_found = host->count != 0 || host->text[0] == '\0';
	(void)pthread_mutex_unlock(&daemons->lock);
	return is_found ? QR_OK
			: dp_reason_give(
				  attempt->reason, QR_TIMED_OUT,
				  "no control daemon answers; the host of %s is not resolved: "
				  "check the setting api, and the name service",
				  attempt->address);
}

/** An address has failed. After the last one, resolve the name again. @return how many it has. */
static uint32_t leave_address(struct dp_daemons *daemons, struct dp_daemon_name *name,
			      struct qr_ip failed)
{
	struct dp_hostname *host = &name->host;
	uint32_t count;

	(void)pthread_mutex_lock(&daemons->lock);
	count = host->count;
	if (count != 0 && qr_ip_is_same(host->addresses[name->failures % count], failed) &&
	    ++name->failures % count == 0)
		dp_hostname_resolve(host);
	(void)pthread_mutex_unlock(&daemons->lock);
	return count;
}

/* ---- a request ---- */

/** What follows from an attempt, from the most to the least that it says. */
enum next { DECIDED, LATER, SILENT, ELSEWHERE };

static bool may_move(const struct dp_attempt *attempt)
{
	json_t *problem = dp_response_json(attempt->response);
	bool may =
		dp_call_may_move(dp_json_text(problem, "type", ""), !attempt->request->is_unsafe);

	dp_json_free(problem);
	return may;
}

static enum next judge(const struct dp_attempt *attempt, enum qr_error *error)
{
	const struct quorate_response *response = attempt->response;

	if (*error == QR_OK || *error == QR_TOO_LARGE || *error == QR_NO_MEMORY)
		return DECIDED;
	if (response->status == 0) {
		if ((attempt->was_sent && attempt->request->is_unsafe) ||
		    dp_response_is_of_instance(response))
			return DECIDED;
		return *error == QR_CONFIG ? ELSEWHERE : SILENT;
	}
	if (response->status == 401 && attempt->is_local_node_down) {
		(void)dp_reason_give(
			attempt->reason, QR_OK,
			"%s demands credentials, and the node on this machine issues no "
			"ticket: check that it is running, or use credentials",
			attempt->address);
		return SILENT;
	}
	if (attempt->was_sent && attempt->request->is_call && !may_move(attempt)) {
		*error =
			*error == QR_NO_QUORUM ? QR_BUSY : *error; /* this 503 is about instances */
		return DECIDED;
	}
	if (response->status == 503 || response->status == 429)
		return LATER;
	return response->status == 403 && may_move(attempt) ? ELSEWHERE : DECIDED;
}

static enum qr_error exchange(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	const struct quorate_response *response = attempt->response;
	enum qr_error error;

	dp_response_fini(attempt->response);
	attempt->was_sent = false;
	error = dp_daemons_place(daemons, attempt);
	if (error == QR_OK)
		error = dp_daemons_prove(daemons, attempt);
	if (error == QR_OK)
		error = dp_daemons_send(daemons, attempt);
	dp_credentials_fini(&attempt->credentials);
	dp_bytes_fini(&attempt->authorization);
	if (error != QR_OK)
		return error;
	if (attempt->request->is_call ? dp_response_is_of_instance(response)
				      : response->status / 100 == 2)
		return QR_OK;
	return dp_response_explain(response, attempt->reason);
}

struct asking {
	const struct dp_request *request;
	struct quorate_response *response;
	qr_ns patience_ns;
	enum next best;	     /* of this round, */
	enum qr_error error; /* with its error */
	struct dp_reason *reason;
};

static bool is_over(const struct dp_request *request)
{
	return dp_udp_now() >= request->until_ns ||
	       (request->is_stopped != NULL && atomic_load(request->is_stopped));
}

/** Ask one address of a daemon's name. @return how many it has, after a failure; else 0. */
static uint32_t ask_one(struct dp_daemons *daemons, struct asking *asking, unsigned number)
{
	struct dp_reason reason = {""};
	struct dp_attempt attempt = {.request = asking->request,
				     .address = daemons->addresses[number],
				     .until_ns = asking->request->until_ns,
				     .response = asking->response,
				     .reason = &reason};
	enum qr_error error;
	struct dp_daemon_name *name = &daemons->names[number];
	uint32_t addresses = 0;
	enum next next;

	if (asking->patience_ns != 0 && dp_udp_now() + asking->patience_ns < attempt.until_ns)
		attempt.until_ns = dp_udp_now() + asking->patience_ns;
	dp_response_fini(asking->response);
	error = choose_address(daemons, name, &attempt);
	if (error == QR_OK)
		error = exchange(daemons, &attempt);
	if (error != QR_OK && asking->response->status == 401 && attempt.has_own_token) {
		dp_daemons_drop_token(daemons); /* it was revoked, and the secret may be good */
		error = exchange(daemons, &attempt);
	}
	next = judge(&attempt, &error);
	if (next != DECIDED ||
	    (asking->response->status == 0 && !dp_response_is_of_instance(asking->response))) {
		addresses = leave_address(daemons, name, attempt.ip);
		(void)atomic_compare_exchange_strong(&daemons->current, &number,
						     (number + 1) % daemons->count);
	}
	if (next <= asking->best) {
		asking->best = next;
		asking->error = next == SILENT ? QR_TIMED_OUT : error;
		*asking->reason = reason;
	}
	return addresses;
}

static void ask_all(struct dp_daemons *daemons, struct asking *asking)
{
	unsigned first = atomic_load(&daemons->current);

	for (unsigned i = 0; i < daemons->count; i++) {
		for (uint32_t tried = 0, addresses = 1; tried < addresses; tried++) {
			if (asking->best == DECIDED || is_over(asking->request))
				return;
			addresses = ask_one(daemons, asking, (first + i) % daemons->count);
		}
	}
}

enum qr_error dp_daemons_ask(struct dp_daemons *daemons, const struct dp_request *request,
			     struct quorate_response *response, struct dp_reason *ret_reason)
{
	struct asking asking = {.request = request,
				.response = response,
				.patience_ns = request->patience_ns,
				.best = ELSEWHERE,
				.error = QR_TIMED_OUT,
				.reason = ret_reason};

	if (request->path->is_short)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the request");
	(void)dp_reason_give(ret_reason, QR_OK, "no control daemon answered in time");
	for (;;) {
		qr_ns left_ms;

		ask_all(daemons, &asking);
		if (asking.best == DECIDED || asking.best == ELSEWHERE ||
		    request->is_stopped != NULL || is_over(request))
			return asking.error;
		left_ms = dp_time_left(request->until_ns) / DP_DAEMONS_MS + 1;
		(void)poll(NULL, 0, left_ms < PAUSE_MS ? (int)left_ms : PAUSE_MS);
		if (asking.patience_ns < 4 * DP_DAEMONS_PATIENCE)
			asking.patience_ns *= 2;
	}
}
