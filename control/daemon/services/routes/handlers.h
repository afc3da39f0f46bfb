/*
 * Register and look up, for every binding: the routes below /v1/services, the simple
 * endpoints and SOAP. Each function checks the caller's right on the service itself.
 *
 * Context: a handler's thread; may block for CTL_API_PATIENCE.
 * Errors:  NULL, and `call->answer` holds the problem document. Success leaves the answer alone.
 */
#ifndef CTL_SERVICES_ROUTES_HANDLERS_H
#define CTL_SERVICES_ROUTES_HANDLERS_H

#include "control/daemon/api/api.h"

#define CTL_LOOKUP_TAGS_MAX 16
#define CTL_LOOKUP_LIMIT 100
#define CTL_LOOKUP_LIMIT_MAX 1000

enum ctl_lookup_health { CTL_LOOKUP_ANY, CTL_LOOKUP_PASSING, CTL_LOOKUP_CRITICAL };

/** Which instances a client wants. Zeros beside `service`: the first page of all, linearizable. */
struct ctl_lookup_query {
	const char *service;
	const char *tags[CTL_LOOKUP_TAGS_MAX]; /* an instance needs all of them */
	size_t tag_count;
	const char *zone; /* NULL: any */
	enum ctl_lookup_health health;
	const char *after; /* the page begins behind this id; NULL: at the first */
	uint64_t limit;	   /* 0: CTL_LOOKUP_LIMIT */
	bool is_local;	   /* from what this daemon has applied, without asking the log */
	uint64_t index;	   /* with `wait_ns`: wait until the service changes after this index */
	qr_ns wait_ns;
};

/**
 * Register an instance. Honours the request's Idempotency-Key and ?dry_run.
 * @param id            NULL: "address:port".
 * @param registration  borrowed; as the body of PUT /v1/services/{service}/instances/{id}.
 * @return {"service", "id", "result": "created" | "changed" | "unchanged", "index"}.
 */
json_t *ctl_services_register(const struct ctl_http_call *call, const char *service, const char *id,
			      const json_t *registration);

/** @return {"service", "instances", "next", "index", "consistency", "age_ms"}. */
json_t *ctl_services_lookup(const struct ctl_http_call *call,
			    const struct ctl_lookup_query *lookup);

#endif
