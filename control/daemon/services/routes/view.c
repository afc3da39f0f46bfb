/*
 * Which state a request reads: how recent it is, the change that it waits for, and the services
 * that its caller may see. Owns nothing.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"

#include <string.h>

#define FIRST_CONFIRMATION (2 * QR_SECOND) /* that a local lookup waits for after a start */
#define AGE_MAX (10 * QR_SECOND)

/* ---- how recent ---- */

static bool refuse_stale(const struct ctl_http_call *call, enum qr_error error)
{
	ctl_http_problem(call->answer, 503, "not-fresh",
			 "try again, or look up with 'consistency=local' what this daemon knows; "
			 "GET /readyz?verbose=1 says more",
			 "the daemon cannot confirm that it has all changes of the registry: %s",
			 qr_error_text(error));
	call->answer->retry_after_s = 1;
	return false;
}

static bool catch_up(const struct ctl_http_call *call)
{
	enum qr_error error = ctl_catalog_catch_up(call->daemon->catalog, CTL_API_PATIENCE);

	return error == QR_OK || refuse_stale(call, error);
}

/* When the daemon last had all that was committed. 0: it has not since it started. */
static qr_ns last_confirmed(struct ctl_catalog *catalog, qr_ns timeout)
{
	qr_ns asked = ctl_clock_now();
	struct ctl_ledger_health health;

	ctl_catalog_look(catalog, &health);
	if (health.confirmed == 0 && ctl_catalog_catch_up(catalog, timeout) == QR_OK)
		return asked;
	return health.confirmed;
}

bool ctl_services_is_in_touch(struct ctl_catalog *catalog)
{
	qr_ns confirmed = last_confirmed(catalog, QR_SECOND);

	return confirmed != 0 && ctl_clock_now() - confirmed < AGE_MAX;
}

static uint64_t present_index(struct ctl_catalog *catalog)
{
	uint64_t index = ctl_registry_index(ctl_catalog_lock(catalog));

	ctl_catalog_unlock(catalog);
	return index;
}

/*
 * A daemon that has just started and has no snapshot knows nothing. It must not answer with empty
 * lists, or its clients would drop all their instances.
 */
static bool find_age(const struct ctl_http_call *call, struct ctl_services_view *view)
{
	struct ctl_catalog *catalog = call->daemon->catalog;
	qr_ns confirmed = last_confirmed(catalog, FIRST_CONFIRMATION);

	view->has_age = confirmed != 0;
	view->age_ms = (ctl_clock_now() - confirmed) / 1000000;
	if (view->has_age || present_index(catalog) > 0)
		return true;
	ctl_http_problem(call->answer, 503, "not-fresh",
			 "ask another daemon; GET /readyz?verbose=1 says what is wrong",
			 "this daemon has no copy of the registry yet");
	call->answer->retry_after_s = 1;
	return false;
}

/* ---- long polling ---- */

/* Whether the service has changed after `index`, or may have. */
static bool has_changed(const struct ctl_registry *registry, const char *name, uint64_t index)
{
	const struct ctl_registry_service *service;
	uint64_t newest = ctl_registry_index(registry);

	if (newest <= index || name == NULL)
		return newest > index;
	service = ctl_registry_find(registry, name);
	if (service != NULL)
		return service->index > index;
	for (; index < newest; index++) { /* only the ring knows whether it was deleted since */
		const struct ctl_registry_change *change = ctl_registry_change(registry, index + 1);

		if (change == NULL || strcmp(change->service, name) == 0)
			return true;
	}
	return false;
}

/* A token may expire or be revoked while its request waits. */
static bool may_still_read(const struct ctl_http_call *call, const char *service)
{
	struct ctl_http_caller caller = ctl_gate_caller_copy(&call->request->caller);
	bool may = ctl_services_may_still_read(call->daemon->gate, &caller, service) &&
		   (service != NULL || caller.roles == NULL ||
		    json_equal(caller.roles, call->request->caller.roles));

	ctl_http_caller_fini(&caller);
	if (may)
		return true;
	ctl_http_problem(call->answer, 503, "not-current", "try again",
			 "the daemon can no longer confirm the rights that the caller had when its "
			 "wait began");
	call->answer->retry_after_s = 1;
	return false;
}

static bool await_change(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup)
{
	struct ctl_catalog *catalog = call->daemon->catalog;
	qr_ns until = ctl_clock_now() + lookup->wait_ns;
	uint64_t seen = lookup->index;		      /* the service has not changed up to here */
	uint64_t floor = lookup->is_local ? 0 : seen; /* a lower index is of a log made anew */
	bool has_waited = false;

	for (;;) {
		const struct ctl_registry *registry = ctl_catalog_lock(catalog);
		uint64_t index = ctl_registry_index(registry);
		bool is_due = index < floor || has_changed(registry, lookup->service, seen);
		qr_ns now = ctl_clock_now();

		ctl_catalog_unlock(catalog);
		if (has_waited && !lookup->is_local && !ctl_services_is_in_touch(catalog))
			return refuse_stale(call, QR_TIMED_OUT);
		if (has_waited && !may_still_read(call, lookup->service))
			return false;
		if (is_due || now >= until || ctl_http_is_ending(call->request))
			return true;
		if (!has_waited && !ctl_http_begin_wait(call))
			return false;
		floor = index;
		seen = index > seen ? index : seen;
		has_waited = true;
		(void)!ctl_catalog_wait_for(catalog, lookup->service, index,
					    until - now < QR_SECOND ? until - now : QR_SECOND);
	}
}

bool ctl_services_view(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup,
		       struct ctl_services_view *ret_view)
{
	*ret_view = (struct ctl_services_view){.is_local = lookup->is_local, .has_age = true};
	if (!lookup->is_local && !catch_up(call))
		return false;
	if (lookup->wait_ns == 0)
		return !lookup->is_local || find_age(call, ret_view);
	/* A linearizable answer has aged during the wait, too. */
	return await_change(call, lookup) && find_age(call, ret_view);
}

/* ---- which services ---- */

bool ctl_services_may_still_read(struct ctl_gate *gate, struct ctl_http_caller *caller,
				 const char *service)
{
	return ctl_gate_still_permits(gate, caller, CTL_RULE_SERVICE_READ) &&
	       ctl_gate_permits(gate, caller, CTL_RULE_SERVICE_READ, service);
}

bool ctl_services_may_read(struct ctl_services_sieve *sieve, const char *service)
{
	if (strcmp(sieve->service, service) != 0) {
		(void)snprintf(sieve->service, sizeof(sieve->service), "%s", service);
		sieve->may_read = ctl_gate_permits(sieve->gate, sieve->caller,
						   CTL_RULE_SERVICE_READ, service);
	}
	return sieve->may_read;
}
