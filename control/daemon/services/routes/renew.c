/*
 * Renewals of TTL checks, which services/health takes. Owns nothing.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/health/health.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

_Static_assert(CTL_SERVICES_BATCH_MAX <= CTL_HEALTH_RENEWALS_MAX, "a request is one call");

static void refuse(struct ctl_http_answer *answer, const struct ctl_renewal *renewal)
{
	if (renewal->outcome == CTL_RENEWAL_NOT_FOUND) {
		ctl_services_no_instance(answer, renewal->service, renewal->id);
	} else if (renewal->outcome == CTL_RENEWAL_NOT_OWNER) {
		ctl_http_problem(answer, 403, "not-owner", "renew with the owner's credentials",
				 "another subject owns service '%s'", renewal->service);
	} else if (renewal->outcome == CTL_RENEWAL_NO_TTL) {
		ctl_http_problem(answer, 409, "no-ttl",
				 "register it with a check of the kind 'ttl', or stop renewing it",
				 "instance '%s' of service '%s' has no TTL", renewal->id,
				 renewal->service);
	} else {
		ctl_http_problem(
			answer, 503, "undecided",
			"renew again, at any daemon; GET /readyz?verbose=1 says what is wrong",
			"the log of services has not answered in time");
		answer->retry_after_s = 1;
	}
}

#define RENEWED(X)                                                                                 \
	X(TEXT, service, "", renewal.service)                                                      \
	X(TEXT, id, "", renewal.id)                                                                \
	X(WHOLE, ttl_ms, "The instance passes for this long from now", renewal.ttl_ms)
const struct ctl_resource ctl_services_renewed = CTL_RESOURCE("Renewed", RENEWED);

void ctl_services_put_renewal(const struct ctl_http_call *call)
{
	struct ctl_renewal renewal = {.service = call->request->parts[0],
				      .id = call->request->parts[1]};

	if (!ctl_services_check_names(renewal.service, renewal.id, call->answer))
		return;
	ctl_health_renew(call->daemon->health, ctl_services_subject(call), &renewal, 1,
			 CTL_API_PATIENCE);
	if (renewal.outcome == CTL_RENEWAL_OK) {
		call->answer->json = CTL_OBJECT(RENEWED);
	} else {
		refuse(call->answer, &renewal);
	}
}

/* ---- many ---- */

static bool read_renewal(const struct ctl_http_call *call, const json_t *item,
			 struct ctl_renewal *ret_renewal)
{
	const char *service = json_string_value(json_object_get(item, "service"));
	const char *id = json_string_value(json_object_get(item, "id"));

	if (service == NULL || id == NULL || json_object_size(item) != 2) {
		return ctl_http_problem(
			call->answer, 400, "bad-argument",
			"correct it; /openapi.json describes the body",
			"a renewal has the texts 'service' and 'id', and nothing else");
	}
	*ret_renewal = (struct ctl_renewal){.service = service, .id = id};
	return ctl_services_check_names(service, id, call->answer) &&
	       ctl_gate_require(call, CTL_RULE_SERVICE_REGISTER, service);
}

#define FAILED(X)                                                                                  \
	X(TEXT, service, "", renewal->service)                                                     \
	X(TEXT, id, "", renewal->id)                                                               \
	X(WORD, problem, "What a single renewal would have returned",                              \
	  ctl_http_problem_code(&answer),                                                          \
	  .words = CTL_WORDS("no-such-instance", "not-owner", "no-ttl", "undecided"))
static const struct ctl_resource failed_resource = CTL_RESOURCE("FailedRenewal", FAILED);

static json_t *failed_json(const struct ctl_renewal *renewal)
{
	struct ctl_http_answer answer = {0};
	json_t *failed;

	refuse(&answer, renewal);
	failed = CTL_OBJECT(FAILED);
	ctl_http_answer_fini(&answer);
	return failed;
}

#define RENEWED_MANY(X)                                                                            \
	X(WHOLE, renewed, "", count - json_array_size(failed))                                     \
	X(LIST, failed, "", failed, .of = &failed_resource)
const struct ctl_resource ctl_services_renewed_many = CTL_RESOURCE("RenewedMany", RENEWED_MANY);

void ctl_services_post_renewals(const struct ctl_http_call *call)
{
	const json_t *list = ctl_services_batch(call);
	size_t count = json_array_size(list);
	struct ctl_renewal *renewals;
	json_t *failed;

	if (list == NULL)
		return;
	renewals = ctl_heap_take(count, sizeof(*renewals));
	for (size_t i = 0; i < count; i++) {
		if (!read_renewal(call, json_array_get(list, i), &renewals[i])) {
			ctl_services_blame(call->answer, i);
			free(renewals);
			return;
		}
	}
	ctl_health_renew(call->daemon->health, ctl_services_subject(call), renewals, count,
			 CTL_API_PATIENCE);
	failed = json_array();
	for (size_t i = 0; i < count; i++) {
		if (renewals[i].outcome != CTL_RENEWAL_OK)
			ctl_json_append(failed, failed_json(&renewals[i]));
	}
	call->answer->json = CTL_OBJECT(RENEWED_MANY);
	free(renewals);
}
