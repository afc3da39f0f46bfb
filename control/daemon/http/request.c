/*
 * What a handler may ask about its request, and the memory and connections that it may reserve.
 */
#include "control/daemon/http/request.h"

#include "control/daemon/http/authorize.h"
#include "control/daemon/http/query.h"
#include "control/daemon/http/relay.h"
#include "control/daemon/http/text.h"
#include "control/shared/tls/client_ca.h"

#include "consensus/base/assert.h"

#include <stdlib.h>
#include <string.h>

#define RETRY_AFTER_S 1

const char *ctl_http_header(const struct ctl_http_request *request, const char *name)
{
	const struct exchange *exchange = request->connection;

	return MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, name);
}

json_t *ctl_http_client_certificate(const struct ctl_http_request *request)
{
	const struct exchange *exchange = request->connection;
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
	char *chain = request->peer.tls ? ctl_client_ca_chain(info->tls_session) : NULL;
	json_t *verdict = chain != NULL ? ctl_client_ca_judge(chain) : NULL;

	free(chain);
	return verdict;
}

const char *ctl_http_query(const struct ctl_http_request *request, const char *name)
{
	const struct exchange *exchange = request->connection;
	const char *value = NULL;

	if (MHD_lookup_connection_value_n(exchange->connection, MHD_GET_ARGUMENT_KIND, name,
					  strlen(name), &value, NULL) != MHD_YES)
		return NULL;
	return value == NULL ? "" : value;
}

struct census {
	const char *name;
	unsigned count;
	unsigned place;
	const char *value; /* at that place */
};

static enum MHD_Result count_name(void *context, enum MHD_ValueKind kind, const char *name,
				  const char *value)
{
	struct census *census = context;

	(void)kind;
	if (strcmp(name, census->name) == 0 && census->count++ == census->place)
		census->value = value != NULL ? value : "";
	return MHD_YES;
}

static struct census take_census(const struct ctl_http_request *request, const char *name,
				 unsigned place)
{
	const struct exchange *exchange = request->connection;
	struct census census = {.name = name, .place = place};

	(void)MHD_get_connection_values(exchange->connection, MHD_GET_ARGUMENT_KIND, count_name,
					&census);
	return census;
}

const char *ctl_http_query_at(const struct ctl_http_request *request, const char *name,
			      unsigned place)
{
	return take_census(request, name, place).value;
}

unsigned ctl_http_query_count(const struct ctl_http_request *request, const char *name)
{
	return take_census(request, name, 0).count;
}

bool ctl_http_admit_anonymous(const struct ctl_http_call *call)
{
	const struct exchange *exchange = call->request->connection;

	return ctl_http_authorize_anonymous(&exchange->server->options, call->request,
					    call->answer);
}

bool ctl_http_trusts_anonymous(const struct ctl_http_call *call)
{
	const struct exchange *exchange = call->request->connection;

	return ctl_http_is_trusted(&exchange->server->options, call->request);
}

bool ctl_http_flag(const struct ctl_http_request *request, const char *name)
{
	return ctl_http_query_is_yes(ctl_http_query(request, name));
}

bool ctl_http_is_ending(const struct ctl_http_request *request)
{
	const struct exchange *exchange = request->connection;

	return atomic_load_explicit(&exchange->server->ending, memory_order_relaxed) ||
	       ctl_http_link_is_gone(exchange->link);
}

void ctl_http_refuse_busy(struct exchange *exchange, const char *what)
{
	if (atomic_load_explicit(&exchange->server->ending, memory_order_relaxed)) {
		ctl_http_problem(&exchange->answer, 503, "ending",
				 "ask the daemon of another node, or this one once it is back",
				 "This daemon is being stopped");
		return;
	}
	ctl_http_problem(&exchange->answer, 429, "too-many-requests", "try again in a moment",
			 "the daemon has reached its limit of concurrent %s", what);
	exchange->answer.retry_after_s = RETRY_AFTER_S;
}

bool ctl_http_is_abandoned(const struct ctl_http_request *request)
{
	const struct exchange *exchange = request->connection;

	return ctl_http_link_is_abandoned(exchange->link);
}

bool ctl_http_may_change(const struct ctl_http_call *call)
{
	if (!ctl_http_is_abandoned(call->request))
		return true;
	return ctl_http_problem(
		call->answer, 503, "abandoned",
		"repeat the request, and keep the connection open until the answer",
		"the client closed its end of the connection while the request waited");
}

static struct ctl_http_budget *budget_of(const struct exchange *exchange)
{
	return ctl_http_intake_of(exchange->request.route) == CTL_INTAKE_RECORDS
		       ? &exchange->server->records
		       : &exchange->server->trees;
}

bool ctl_http_reserve(const struct ctl_http_call *call, size_t size_bytes)
{
	struct exchange *exchange = call->request->connection;

	QR_ASSERT(exchange->parsed_bytes == 0);
	if (!ctl_http_budget_take(budget_of(exchange), size_bytes)) {
		ctl_http_refuse_busy(exchange, "large bodies");
		return false;
	}
	exchange->parsed_bytes = size_bytes;
	return true;
}

struct ctl_http_budget *ctl_http_read_budget(const struct ctl_http_call *call)
{
	const struct exchange *exchange = call->request->connection;

	return &exchange->server->reads;
}

void ctl_http_return_when_sent(const struct ctl_http_call *call, size_t size_bytes)
{
	struct exchange *exchange = call->request->connection;

	exchange->read_bytes = size_bytes;
}

bool ctl_http_reserve_page(const struct ctl_http_call *call, size_t size_bytes)
{
	struct exchange *exchange = call->request->connection;

	QR_ASSERT(exchange->page_bytes == 0);
	if (!ctl_http_budget_take(&exchange->server->pages, size_bytes)) {
		ctl_http_refuse_busy(exchange, "unsent pages");
		return false;
	}
	exchange->page_bytes = size_bytes;
	return true;
}

void ctl_http_release_parsed(struct exchange *exchange)
{
	ctl_http_budget_return(budget_of(exchange), exchange->parsed_bytes);
	exchange->parsed_bytes = 0;
}

static bool turn(struct exchange *exchange, enum ctl_http_load load)
{
	if (ctl_http_link_turn(&exchange->port->links, exchange->link, load) == QR_OK)
		return true;
	ctl_http_refuse_busy(exchange, load == CTL_LOAD_CALL ? "calls" : "streams");
	return false;
}

bool ctl_http_begin_wait(const struct ctl_http_call *call)
{
	return turn(call->request->connection, CTL_LOAD_STREAM);
}

bool ctl_http_pause(const struct ctl_http_call *call, uint64_t account, bool (*nap)(void *context),
		    void *context)
{
	struct exchange *exchange = call->request->connection;
	bool is_over = false;

	if (ctl_http_link_pause(&exchange->port->links, exchange->link, account) == QR_OK) {
		while (!is_over && !ctl_http_is_ending(call->request))
			is_over = !nap(context);
		ctl_http_link_resume(&exchange->port->links, exchange->link);
	}
	if (!is_over)
		ctl_http_refuse_busy(exchange, "requests that wait for this quota");
	return is_over;
}

bool ctl_http_begin_call(const struct ctl_http_call *call, const char *service)
{
	struct exchange *exchange = call->request->connection;

	/* Only a few known members are left of XML or a form. */
	if (exchange->request.body == NULL || exchange->request.is_form)
		ctl_http_release_parsed(exchange);
	if (!turn(exchange, CTL_LOAD_CALL))
		return false;
	if (ctl_http_link_share(&exchange->port->links, exchange->link, service) == QR_OK)
		return true;
	ctl_http_refuse_busy(exchange, "calls to this service");
	return false;
}

uint64_t ctl_http_body_length(const struct exchange *exchange)
{
	const char *length = ctl_http_header(&exchange->request, "Content-Length");

	if (ctl_http_header(&exchange->request, "Transfer-Encoding") != NULL)
		return UINT64_MAX;
	return length == NULL ? 0 : strtoull(length, NULL, 10);
}

static enum MHD_Result take_field(void *context, enum MHD_ValueKind kind, const char *name,
				  const char *value)
{
	struct ctl_http_relayed *relayed = context;

	(void)kind;
	if (relayed->field_count < CTL_HTTP_FIELDS_MAX) {
		relayed->fields[relayed->field_count++] =
			(struct ctl_http_field){name, value != NULL ? value : ""};
	}
	return MHD_YES;
}

bool ctl_http_relayed(const struct ctl_http_call *call, struct ctl_http_relayed *ret_relayed)
{
	const struct exchange *exchange = call->request->connection;

	*ret_relayed = (struct ctl_http_relayed){.method = exchange->method,
						 .target = exchange->target,
						 .prefix_bytes = exchange->match.prefix_bytes,
						 .length = ctl_http_body_length(exchange),
						 .is_streamed = exchange->is_streamed,
						 .is_old = exchange->is_old,
						 .descriptor = exchange->descriptor};
	if (MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, take_field,
				      ret_relayed) <= CTL_HTTP_FIELDS_MAX)
		return true;
	return ctl_http_problem(call->answer, 431, "headers-too-large", "send fewer headers",
				"a call may have %d headers", CTL_HTTP_FIELDS_MAX);
}
