/* One exchange with one daemon. Owns the idle handles, each with its connections. */
#include "dataplane/client/daemons/daemons.h"

#include "dataplane/client/http/exchange.h"

static CURL *take_handle(struct dp_daemons *daemons)
{
	CURL *handle = NULL;

	(void)pthread_mutex_lock(&daemons->lock);
	if (daemons->idle_count > 0)
		handle = daemons->idle[--daemons->idle_count];
	(void)pthread_mutex_unlock(&daemons->lock);
	return handle != NULL ? handle : dp_curl.easy_init();
}

static void give_handle_back(struct dp_daemons *daemons, CURL *handle)
{
	bool is_kept;

	dp_curl.easy_reset(handle);
	(void)pthread_mutex_lock(&daemons->lock);
	is_kept = daemons->idle_count < DP_DAEMONS_IDLE_MAX;
	if (is_kept)
		daemons->idle[daemons->idle_count++] = handle;
	(void)pthread_mutex_unlock(&daemons->lock);
	if (!is_kept)
		dp_curl.easy_cleanup(handle);
}

static enum qr_error send_trusting(struct dp_daemons *daemons, struct dp_attempt *attempt,
				   const char *ca)
{
	const struct dp_http_target target = {
		.url = attempt->place.url, .socket_path = attempt->place.socket_path, .ca = ca};
	struct dp_exchange exchange = {.handle = take_handle(daemons),
				       .request = attempt->request,
				       .result = &attempt->result,
				       .name = attempt->daemon->address,
				       .is_short = attempt->bearer.is_short};
	CURLcode code = CURLE_OUT_OF_MEMORY;
	enum qr_error error;

	dp_exchange_add_header(&exchange, "Authorization: Bearer ", attempt->bearer.data);
	dp_exchange_add_header(&exchange, "Quorate-Cluster: ", daemons->cluster);
	if (dp_exchange_begin(&exchange, &target, attempt->until_ns) &&
	    (qr_ip_is_none(attempt->ip) || dp_exchange_connect_to(&exchange, attempt->ip))) {
		code = daemons->cli != NULL
			       ? daemons->cli->perform(exchange.handle, attempt->request,
						       &attempt->result.response)
			       : dp_curl.easy_perform(exchange.handle);
	}
	error = dp_exchange_end(&exchange, code);
	if (exchange.handle != NULL)
		give_handle_back(daemons, exchange.handle);
	dp_exchange_fini(&exchange);
	return error;
}

/* A daemon may have the operator's certificate instead. A refused handshake has sent nothing. */
enum qr_error dp_daemons_send(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct dp_daemons_cli *cli = daemons->cli;

	if (cli != NULL && cli->authority != NULL &&
	    strncmp(attempt->place.url, "https:", strlen("https:")) == 0) {
		enum qr_error error = send_trusting(daemons, attempt, cli->authority);

		cli->has_used_authority |= attempt->result.was_sent;
		if (!attempt->result.is_untrusted)
			return error;
	}
	return send_trusting(daemons, attempt, attempt->credentials.ca);
}
