/*
 * Owns the list of daemons, and which of them is asked first. That one stays the first until it
 * fails, since a renewal at another daemon costs a record in the log.
 */
#include "dataplane/client/daemons/daemons.h"

#include "dataplane/client/internal/call.h"

#include <poll.h>
#include <stdlib.h>

#define PAUSE_NS (200 * QR_MS) /* between two rounds */

/* ---- the list ---- */

enum qr_error dp_daemons_create(const struct dp_identity *identity, const char *cluster,
				struct dp_daemons_cli *cli, struct dp_daemons **ret_daemons,
				struct dp_reason *ret_reason)
{
	struct dp_daemons *daemons;

	if (!dp_loaded_curl() || !dp_loaded_json()) {
		return dp_reason_give(
			ret_reason, QR_UNSUPPORTED,
			"requests to control daemons need libcurl.so.4 and libjansson.so.4, and "
			"one cannot be loaded: install them (Debian: libcurl4, libjansson4)");
	}
	if (cluster != NULL && strpbrk(cluster, "\r\n") != NULL)
		return dp_reason_give(ret_reason, QR_CONFIG, "cluster: it has a line break");
	daemons = malloc(sizeof(*daemons));
	if (daemons != NULL) {
		*daemons = (struct dp_daemons){.cluster = cluster != NULL ? strdup(cluster) : NULL,
					       .cli = cli,
					       .are_beside_nodes =
						       cli != NULL && cli->are_beside_nodes,
					       .lock = PTHREAD_MUTEX_INITIALIZER};
	}
	if (daemons == NULL || !dp_identity_copy(&daemons->identity, identity) ||
	    (cluster != NULL && daemons->cluster == NULL)) {
		dp_daemons_destroy(daemons);
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the settings");
	}
	*ret_daemons = daemons;
	return QR_OK;
}

void dp_daemons_destroy(struct dp_daemons *daemons)
{
	if (daemons == NULL)
		return;
	while (daemons->idle_count > 0)
		dp_curl.easy_cleanup(daemons->idle[--daemons->idle_count]);
	for (uint32_t i = 0; i < daemons->count; i++) {
		dp_hostname_fini(&daemons->all[i].host);
		free(daemons->all[i].address);
	}
	dp_daemons_drop_token(daemons);
	dp_identity_fini(&daemons->identity);
	free((void *)daemons->cluster);
	free(daemons);
}

const struct dp_identity *dp_daemons_identity(const struct dp_daemons *daemons)
{
	return &daemons->identity;
}

void dp_daemons_prefer_next(struct dp_daemons *daemons)
{
	if (daemons->count != 0)
		daemons->current = (daemons->current + 1) % daemons->count;
}

enum qr_error dp_daemons_add(struct dp_daemons *daemons, const char *address, bool gets_key,
			     struct dp_reason *ret_reason)
{
	struct dp_daemons_entry *daemon = &daemons->all[daemons->count];
	struct dp_daemon_address place;

	if (daemons->count == DP_DAEMONS_MAX) {
		return dp_reason_give(ret_reason, QR_CONFIG, "api: name %d daemons at most",
				      DP_DAEMONS_MAX);
	}
	if (dp_daemon_parse(address, false, &place, ret_reason) != QR_OK)
		return QR_CONFIG;
	*daemon = (struct dp_daemons_entry){.address = strdup(address), .gets_key = gets_key};
	if (daemon->address == NULL)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the daemons");
	(void)dp_daemon_hostname(&place, &daemon->host);
	daemons->count++;
	return QR_OK;
}

/* Also refuses an address that the credentials may not go to. */
static enum qr_error add_list(struct dp_daemons *daemons, char *list, struct dp_reason *ret_reason)
{
	enum qr_error error = QR_OK;
	char *rest;

	for (const char *address = strtok_r(list, ", ", &rest); address != NULL && error == QR_OK;
	     address = strtok_r(NULL, ", ", &rest)) {
		struct dp_attempt attempt = {.daemon = &daemons->all[daemons->count]};

		error = dp_daemons_add(daemons, address, true, ret_reason);
		if (error != QR_OK)
			return error;
		error = dp_daemons_place(daemons, &attempt);
		if (error != QR_OK)
			*ret_reason = attempt.result.reason;
		dp_credentials_fini(&attempt.credentials);
	}
	if (daemons->count == 0) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "no control daemon is named: set QUORATE_API, such as to "
				      "127.0.0.1:7180, or the setting api");
	}
	return error;
}

bool dp_daemons_are_named(const struct dp_identity *identity)
{
	const char *variable = secure_getenv("QUORATE_API");
	struct dp_credentials found = {0};
	struct dp_reason unused;
	bool are_named =
		dp_access_find_credentials(identity, "", false, &found, &unused) == QR_OK &&
		found.api != NULL;

	dp_credentials_fini(&found);
	return are_named || (variable != NULL && variable[0] != '\0');
}

enum qr_error dp_daemons_find(struct dp_daemons *daemons, const char *endpoints,
			      struct dp_reason *ret_reason)
{
	struct dp_credentials found = {0};
	enum qr_error error =
		dp_access_find_credentials(&daemons->identity, "", false, &found, ret_reason);
	const char *named = found.api != NULL ? found.api : secure_getenv("QUORATE_API");
	char *list;

	daemons->are_beside_nodes = found.api == NULL && endpoints != NULL;
	list = daemons->are_beside_nodes ? dp_credentials_default_api(endpoints)
					 : strdup(named != NULL ? named : "");
	dp_credentials_fini(&found);
	if (list == NULL)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the daemons");
	if (error == QR_OK)
		error = add_list(daemons, list, ret_reason);
	free(list);
	return error == QR_OK || error == QR_NO_MEMORY ? error : QR_CONFIG;
}

static bool is_over(const struct dp_daemons *daemons, const struct dp_request *request)
{
	return dp_time_now() >= request->until_ns ||
	       (request->is_stopped != NULL && atomic_load(request->is_stopped)) ||
	       (daemons->cli != NULL && daemons->cli->wait_until(0));
}

/* ---- the addresses of a host name ---- */

/** Set attempt->ip, after a lookup if the name has no address yet. Errors: QR_TIMED_OUT. */
static enum qr_error choose_address(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct dp_hostname *host = &attempt->daemon->host;
	bool is_found;

	(void)pthread_mutex_lock(&daemons->lock);
	if (host->text[0] != '\0' && !dp_hostname_poll(host) && host->count == 0)
		dp_hostname_resolve(host);
	while (dp_hostname_poll(host) && host->count == 0 && dp_time_now() < attempt->until_ns &&
	       !is_over(daemons, attempt->request)) {
		(void)pthread_mutex_unlock(&daemons->lock);
		(void)poll(NULL, 0, 1);
		(void)pthread_mutex_lock(&daemons->lock);
	}
	if (host->count != 0)
		attempt->ip = host->addresses[attempt->daemon->failures % host->count];
	is_found = host->count != 0 || host->text[0] == '\0';
	(void)pthread_mutex_unlock(&daemons->lock);
	if (is_found)
		return QR_OK;
	attempt->result.code = CURLE_COULDNT_RESOLVE_HOST;
	return dp_reason_give(
		&attempt->result.reason, QR_TIMED_OUT,
		"no control daemon answers; the host of %s is not resolved: check the "
		"setting api, and the name service",
		attempt->daemon->address);
}

/** An address has failed. After the last one, resolve the name again. @return how many it has. */
static uint32_t leave_address(struct dp_daemons *daemons, struct dp_daemons_entry *daemon,
			      struct qr_ip failed)
{
	struct dp_hostname *host = &daemon->host;
	uint32_t count;

	(void)pthread_mutex_lock(&daemons->lock);
	count = host->count;
	if (count != 0 && qr_ip_is_same(host->addresses[daemon->failures % count], failed) &&
	    ++daemon->failures % count == 0)
		dp_hostname_resolve(host);
	(void)pthread_mutex_unlock(&daemons->lock);
	return count;
}

/* ---- a request ---- */

/** True if another daemon may accept what this one has refused. */
static bool may_move(const struct dp_daemons *daemons, const struct dp_attempt *attempt)
{
	json_t *problem = dp_response_json(&attempt->result.response);
	const char *type = dp_json_text(problem, "type", "");
	/* All daemons deny the same rights, and each would write its refusal to the audit log. */
	bool may =
		attempt->request->is_call || daemons->cli == NULL
			? dp_call_may_move(type, !attempt->request->is_unsafe)
			: strstr(type, "/forbidden") == NULL && strstr(type, "/not-owner") == NULL;

	dp_json_free(problem);
	return may;
}

static enum dp_daemons_verdict judge_silence(const struct dp_daemons *daemons,
					     const struct dp_attempt *attempt)
{
	const struct dp_daemons_result *result = &attempt->result;

	if ((result->was_sent && attempt->request->is_unsafe) ||
	    dp_response_is_of_instance(&result->response))
		return DP_DAEMONS_DECIDED;
	if (daemons->cli != NULL &&
	    (result->code == CURLE_COULDNT_CONNECT || result->code == CURLE_COULDNT_RESOLVE_HOST))
		return DP_DAEMONS_ABSENT;
	return result->error == QR_CONFIG ? DP_DAEMONS_ELSEWHERE : DP_DAEMONS_SILENT;
}

static enum dp_daemons_verdict judge(const struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct dp_daemons_result *result = &attempt->result;
	int status = result->response.status;

	if (result->error == QR_OK || result->error == QR_TOO_LARGE ||
	    result->error == QR_NO_MEMORY)
		return DP_DAEMONS_DECIDED;
	if (status == 0)
		return judge_silence(daemons, attempt);
	if (status == 401 && attempt->is_local_node_down) {
		(void)dp_reason_give(
			&result->reason, QR_OK,
			"%s demands credentials, and the node on this machine issues no "
			"ticket: check that it is running, or use credentials",
			attempt->daemon->address);
		return DP_DAEMONS_SILENT;
	}
	/* On a Unix socket, the kernel identifies a caller that has no credentials. */
	if (daemons->cli != NULL && status == 401 && result->was_sent &&
	    !attempt->is_authenticated && dp_daemon_is_socket(daemons->all[0].address))
		return DP_DAEMONS_ELSEWHERE;
	if (result->was_sent && attempt->request->is_call && !may_move(daemons, attempt)) {
		if (result->error == QR_NO_QUORUM) /* this 503 is about instances */
			result->error = QR_BUSY;
		return DP_DAEMONS_DECIDED;
	}
	if (status == 503 || status == 429)
		return DP_DAEMONS_LATER;
	return status == 403 && may_move(daemons, attempt) ? DP_DAEMONS_ELSEWHERE
							   : DP_DAEMONS_DECIDED;
}

static enum qr_error exchange(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct quorate_response *response = &attempt->result.response;
	enum qr_error error;

	dp_response_fini(response);
	attempt->result.was_sent = false;
	error = dp_daemons_place(daemons, attempt);
	if (error == QR_OK && !attempt->request->is_anonymous)
		error = dp_daemons_prove(daemons, attempt);
	if (error == QR_OK)
		error = dp_daemons_send(daemons, attempt);
	attempt->is_authenticated = attempt->bearer.size_bytes != 0;
	dp_credentials_fini(&attempt->credentials);
	dp_bytes_fini(&attempt->bearer);
	if (error != QR_OK)
		return error;
	if (attempt->request->is_call ? dp_response_is_of_instance(response)
				      : response->status / 100 == 2)
		return QR_OK;
	return dp_response_explain(response, &attempt->result.reason);
}

/** Ask one address of a daemon's name. @return how many it has, after a failure; else 0. */
static uint32_t ask_address(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct dp_daemons_result *result = &attempt->result;
	unsigned number = (unsigned)(attempt->daemon - daemons->all);

	result->error = choose_address(daemons, attempt);
	if (result->error == QR_OK)
		result->error = exchange(daemons, attempt);
	/* The token may have been revoked, or the daemon may have begun to listen just now. */
	if (result->error != QR_OK && result->response.status == 401 &&
	    (attempt->has_own_token || attempt->is_key_withheld)) {
		dp_daemons_drop_token(daemons);
		if (!is_over(daemons, attempt->request))
			result->error = exchange(daemons, attempt);
	}
	result->verdict = judge(daemons, attempt);
	if (result->verdict == DP_DAEMONS_SILENT)
		result->error = QR_TIMED_OUT;
	if (result->verdict == DP_DAEMONS_DECIDED &&
	    (result->response.status != 0 || dp_response_is_of_instance(&result->response)))
		return 0;
	(void)atomic_compare_exchange_strong(&daemons->current, &number,
					     (number + 1) % daemons->count);
	return leave_address(daemons, attempt->daemon, attempt->ip);
}

void dp_daemons_keep(struct dp_daemons_result *best, struct dp_daemons_result *result)
{
	bool is_better = result->verdict <= best->verdict;

	dp_response_fini(is_better ? &best->response : &result->response);
	if (is_better)
		*best = *result;
}

/** @param patience_ns  with each of its addresses; 0: all the time. */
static void ask_daemon(struct dp_daemons *daemons, const struct dp_request *request,
		       uint32_t number, qr_ns patience_ns, struct dp_daemons_result *best)
{
	for (uint32_t tried = 0, addresses = 1; tried < addresses; tried++) {
		struct dp_attempt attempt = {.request = request,
					     .daemon = &daemons->all[number],
					     .until_ns = request->until_ns};

		if (best->verdict == DP_DAEMONS_DECIDED || is_over(daemons, request))
			return;
		if (patience_ns != 0 && dp_time_now() + patience_ns < attempt.until_ns)
			attempt.until_ns = dp_time_now() + patience_ns;
		addresses = ask_address(daemons, &attempt);
		dp_daemons_keep(best, &attempt.result);
	}
}

static const struct dp_daemons_result no_result = {
	.verdict = DP_DAEMONS_ABSENT,
	.error = QR_TIMED_OUT,
	.reason = {.text = "no control daemon answered in time"},
};

struct dp_daemons_result dp_daemons_run_at(struct dp_daemons *daemons,
					   const struct dp_request *request, uint32_t number)
{
	struct dp_daemons_result best = no_result;

	ask_daemon(daemons, request, number, 0, &best);
	return best;
}

/** Pause between two rounds. @return false: no time is left for another round. */
static bool wait_for_round(const struct dp_daemons *daemons, const struct dp_request *request,
			   qr_ns retry_after_ns)
{
	qr_ns left_ns = dp_time_left(request->until_ns);
	qr_ns pause_ns = retry_after_ns != 0 ? retry_after_ns : PAUSE_NS;

	if (daemons->cli != NULL)
		return pause_ns < left_ns && !daemons->cli->wait_until(dp_time_now() + pause_ns);
	(void)poll(NULL, 0, (int)((left_ns < PAUSE_NS ? left_ns : PAUSE_NS) / QR_MS + 1));
	return true;
}

struct dp_daemons_result dp_daemons_run(struct dp_daemons *daemons,
					const struct dp_request *request)
{
	bool shares_time = daemons->cli != NULL && request->until_ns != UINT64_MAX;
	struct dp_daemons_result best = no_result;
	qr_ns patience_ns = request->patience_ns;

	do {
		unsigned first = atomic_load(&daemons->current);

		best.retry_after_ns = 0; /* it counts for one pause */
		for (unsigned i = 0; i < daemons->count; i++) {
			if (shares_time) {
				patience_ns = i + 1 < daemons->count
						      ? dp_time_left(request->until_ns) / 2
						      : 0;
			}
			ask_daemon(daemons, request, (first + i) % daemons->count, patience_ns,
				   &best);
		}
		if (patience_ns < 4 * DP_DAEMONS_PATIENCE)
			patience_ns *= 2;
	} while ((best.verdict == DP_DAEMONS_LATER || best.verdict == DP_DAEMONS_SILENT) &&
		 request->is_stopped == NULL && !is_over(daemons, request) &&
		 wait_for_round(daemons, request, best.retry_after_ns));
	return best;
}

enum qr_error dp_daemons_ask(struct dp_daemons *daemons, const struct dp_request *request,
			     struct quorate_response *response, struct dp_reason *ret_reason)
{
	struct dp_daemons_result result;

	if (request->path->is_short)
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the request");
	result = dp_daemons_run(daemons, request);
	dp_response_fini(response);
	*response = result.response;
	*ret_reason = result.reason;
	return result.error;
}
