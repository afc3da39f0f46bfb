/*
 * The query of a lookup, and the names in a request. Owns nothing.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/shared/base/units.h"

#include <string.h>

#define CORRECT "correct it, or leave it out"

void ctl_services_refuse(struct ctl_http_answer *answer, const char *problem, const char *detail)
{
	unsigned status = ctl_api_status_of(problem);

	if (strcmp(problem, "not-owner") == 0)
		status = 403;
	if (strcmp(problem, "services-unavailable") == 0)
		status = 503;
	ctl_api_refuse(answer, status, problem, detail);
	answer->retry_after_s = status == 503;
}

void ctl_services_no_instance(struct ctl_http_answer *answer, const char *service, const char *id)
{
	ctl_http_problem(answer, 404, "no-such-instance",
			 "register it; the daemons remove an instance that stays critical",
			 "service '%s' has no instance '%s'", service, id);
}

void ctl_services_no_service(struct ctl_http_answer *answer, const char *service)
{
	ctl_http_problem(answer, 404, "no-such-service",
			 "'quorate service list' shows the services", "there is no service '%s'",
			 service);
}

bool ctl_services_check_names(const char *service, const char *id, struct ctl_http_answer *answer)
{
	struct ctl_registry_refusal refusal;

	if (ctl_service_check_name(service, &refusal) &&
	    (id == NULL || ctl_instance_check_id(id, &refusal)))
		return true;
	ctl_services_refuse(answer, refusal.problem, refusal.detail);
	return false;
}

struct pair {
	const char *name;
	const char *value;
	struct ctl_http_answer *answer;
};

static bool read_number(const struct pair *pair, uint64_t min, uint64_t max, uint64_t *ret_number)
{
	if (ctl_units_parse_u64(pair->value, max, ret_number) == QR_OK && *ret_number >= min)
		return true;
	return ctl_http_problem(
		pair->answer, 400, "bad-number", CORRECT,
		"'%s' in the query is '%.64s' and has to be a whole number from %llu to %llu",
		pair->name, pair->value, (unsigned long long)min, (unsigned long long)max);
}

static bool refuse_word(const struct pair *pair, const char *words)
{
	return ctl_http_problem(pair->answer, 400, "bad-argument", CORRECT,
				"'%s' in the query is '%.64s' and has to be %s", pair->name,
				pair->value, words);
}

static bool read_health(const struct pair *pair, enum ctl_lookup_health *ret_health)
{
	static const char *const words[] = {[CTL_LOOKUP_ANY] = "any",
					    [CTL_LOOKUP_PASSING] = "passing",
					    [CTL_LOOKUP_CRITICAL] = "critical"};

	for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (strcmp(pair->value, words[i]) == 0) {
			*ret_health = (enum ctl_lookup_health)i;
			return true;
		}
	}
	return refuse_word(pair, "passing, critical or any");
}

static bool add_tag(const struct pair *pair, struct ctl_lookup_query *lookup)
{
	if (lookup->tag_count < CTL_LOOKUP_TAGS_MAX) {
		lookup->tags[lookup->tag_count++] = pair->value;
		return true;
	}
	return ctl_http_problem(pair->answer, 400, "bad-argument", "leave some of them out",
				"the query names more than %d tags", CTL_LOOKUP_TAGS_MAX);
}

bool ctl_services_query_take(struct ctl_services_query *query, const char *name, const char *value,
			     struct ctl_http_answer *answer)
{
	const struct pair pair = {name, value, answer};
	struct ctl_lookup_query *lookup = &query->lookup;
	uint64_t wait_s;

	if (strcmp(name, "tag") == 0)
		return add_tag(&pair, lookup);
	if (strcmp(name, "health") == 0)
		return read_health(&pair, &lookup->health);
	if (strcmp(name, "limit") == 0)
		return read_number(&pair, 1, CTL_LOOKUP_LIMIT_MAX, &lookup->limit);
	if (strcmp(name, "index") == 0) {
		query->has_index = true;
		return read_number(&pair, 0, INT64_MAX, &lookup->index);
	}
	if (strcmp(name, "consistency") == 0) {
		lookup->is_local = strcmp(value, "local") == 0;
		return lookup->is_local || strcmp(value, "linearizable") == 0 ||
		       refuse_word(&pair, "linearizable or local");
	}
	if (strcmp(name, "wait") == 0) {
		if (!read_number(&pair, 0, CTL_LOOKUP_WAIT_MAX_S, &wait_s))
			return false;
		query->has_wait = true;
		lookup->wait_ns = wait_s * QR_SECOND;
	} else if (strcmp(name, "service") == 0) {
		lookup->service = value;
	} else if (strcmp(name, "zone") == 0) {
		lookup->zone = value;
	} else if (strcmp(name, "after") == 0) {
		lookup->after = value;
	}
	return true;
}

bool ctl_services_query_end(struct ctl_services_query *query, struct ctl_http_answer *answer)
{
	struct ctl_lookup_query *lookup = &query->lookup;

	if (query->has_wait && !query->has_index) {
		return ctl_http_problem(answer, 400, "bad-argument",
					"add the 'index' of an earlier answer, or leave 'wait' out",
					"'wait' in the query needs 'index'");
	}
	if (query->has_index && !query->has_wait)
		lookup->wait_ns = CTL_LOOKUP_WAIT_S * QR_SECOND;
	if (lookup->limit == 0)
		lookup->limit = CTL_LOOKUP_LIMIT;
	return lookup->service == NULL || ctl_services_check_names(lookup->service, NULL, answer);
}

bool ctl_services_query(const struct ctl_http_call *call, struct ctl_lookup_query *ret_lookup)
{
	static const char *const names[] = {"service", "tag",	"zone", "health",     "limit",
					    "after",   "index", "wait", "consistency"};
	const char *in_path = call->request->parts[0];
	struct ctl_services_query query = {.lookup.service = in_path};
	const char *value;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		for (unsigned n = 0;
		     (value = ctl_http_query_at(call->request, names[i], n)) != NULL; n++) {
			if (!ctl_services_query_take(&query, names[i], value, call->answer))
				return false;
		}
	}
	if (!ctl_services_query_end(&query, call->answer))
		return false;
	*ret_lookup = query.lookup;
	/* The gate has judged a service in the path already. */
	return query.lookup.service == in_path ||
	       ctl_gate_require(call, CTL_RULE_SERVICE_READ, query.lookup.service);
}
