/*
 * What the routes of the registry share. A function that fails has put its problem into the answer.
 */
#ifndef CTL_SERVICES_ROUTES_INTERNAL_H
#define CTL_SERVICES_ROUTES_INTERNAL_H

#include "control/daemon/services/routes/handlers.h"

#include "control/shared/base/resource.h"
#include "control/shared/registry/registry.h"

#define CTL_SERVICES_BATCH_MAX CTL_REGISTRY_BATCH_MAX /* items of a request */

/* ---- query.c: pure but for the last ---- */

#define CTL_LOOKUP_WAIT_S 60
#define CTL_LOOKUP_WAIT_MAX_S 300

/** A query while it is being read; starts as zeros. */
struct ctl_services_query {
	struct ctl_lookup_query lookup; /* borrows the values */
	bool has_index;
	bool has_wait;
};

/** One name and value of a query. Names that are not those of a lookup change nothing. */
bool ctl_services_query_take(struct ctl_services_query *query, const char *name, const char *value,
			     struct ctl_http_answer *answer);
/** After the last: what the names need of each other, and the defaults. */
bool ctl_services_query_end(struct ctl_services_query *query, struct ctl_http_answer *answer);
/** Whether a service can have this name, and an instance this id (NULL: no instance is named). */
bool ctl_services_check_names(const char *service, const char *id, struct ctl_http_answer *answer);
/** A refusal of the registry. */
void ctl_services_refuse(struct ctl_http_answer *answer, const char *problem, const char *detail);
void ctl_services_no_instance(struct ctl_http_answer *answer, const char *service, const char *id);
void ctl_services_no_service(struct ctl_http_answer *answer, const char *service);
/** The request's query, and the service of its path or query, which the caller may read. */
bool ctl_services_query(const struct ctl_http_call *call, struct ctl_lookup_query *ret_lookup);

/* ---- selection.c: pure ---- */

/** Instances with a reference each, so that they can be written without the registry's lock. */
struct ctl_services_selection {
	const struct ctl_instance **instances;
	size_t count;
	size_t room;
	bool is_cut; /* more instances match */
};

/**
 * The instances that match, by service and id.
 * @param lookup  without `service`: of all services.
 * @param max     instances.
 */
struct ctl_services_selection ctl_services_select(const struct ctl_registry *registry,
						  const struct ctl_lookup_query *lookup,
						  size_t max);
void ctl_services_selection_fini(struct ctl_services_selection *selection);
/** The instance as lookups show it: without its history. */
void ctl_services_print_instance(FILE *out, const struct ctl_instance *instance);
/** A JSON string of clean UTF-8; NULL: null. */
void ctl_services_print_text(FILE *out, const char *text);

/* ---- view.c: which state a request reads, and which part of it ---- */

/** How recent the registry is, at least. */
struct ctl_services_view {
	bool is_local;
	bool has_age; /* false: the daemon has not reached the log since it started */
	uint64_t age_ms;
};

/** The last members of a page; `next`, `index` and `view` are at hand. */
#define CTL_SERVICES_PAGE(X)                                                                       \
	X(TEXT, next, "'after' of the next page; null: this is the last", next, .none = true)      \
	X(WHOLE, index, "Of the registry's newest change, in any service", index)                  \
	X(WORD, consistency, "", view.is_local ? "local" : "linearizable",                         \
	  .words = CTL_WORDS("linearizable", "local"))                                             \
	X(WHOLE, age_ms, "The answer has all that was committed this long ago. Null: not known",   \
	  ctl_json_known(view.has_age, view.age_ms), .none = true)

/** Wait until the registry is as recent as the lookup asks, and for the change that it awaits. */
bool ctl_services_view(const struct ctl_http_call *call, const struct ctl_lookup_query *lookup,
		       struct ctl_services_view *ret_view);

/** False: the daemon has not reached the log for ten seconds; waiting clients need another one. */
bool ctl_services_is_in_touch(struct ctl_catalog *catalog);
/** For a caller that has waited; it gets its roles anew. @param service  NULL: any. */
bool ctl_services_may_still_read(struct ctl_gate *gate, struct ctl_http_caller *caller,
				 const char *service);

/** Remembers the gate's verdict on one service, since lists name the same one many times. */
struct ctl_services_sieve {
	struct ctl_gate *gate;
	const struct ctl_http_caller *caller;
	char service[CTL_SERVICE_NAME_MAX + 1];
	bool may_read;
};
/** Not under the catalog's lock. */
bool ctl_services_may_read(struct ctl_services_sieve *sieve, const char *service);

/* ---- register.c ---- */

/** The owner of what the caller registers. */
const char *ctl_services_subject(const struct ctl_http_call *call);
/** `instances` of a request's body, a list of 1 to CTL_SERVICES_BATCH_MAX objects; borrowed. */
const json_t *ctl_services_batch(const struct ctl_http_call *call);
/** Add to the problem which item of the batch it is about. */
void ctl_services_blame(struct ctl_http_answer *answer, size_t position);

/* ---- targets.c ---- */

/** The group of one instance in Prometheus' HTTP service discovery; pure. A new reference. */
json_t *ctl_services_target_json(const struct ctl_instance *instance);

/* ---- handlers and resources, for routes.c ---- */

void ctl_services_put_instance(const struct ctl_http_call *call);
void ctl_services_post_registrations(const struct ctl_http_call *call);
void ctl_services_delete_instance(const struct ctl_http_call *call);
void ctl_services_delete_service(const struct ctl_http_call *call);
void ctl_services_put_renewal(const struct ctl_http_call *call);
void ctl_services_post_renewals(const struct ctl_http_call *call);
void ctl_services_get_instances(const struct ctl_http_call *call);
void ctl_services_get_instance(const struct ctl_http_call *call);
void ctl_services_get_services(const struct ctl_http_call *call);
void ctl_services_get_service(const struct ctl_http_call *call);
void ctl_services_get_changes(const struct ctl_http_call *call);
void ctl_services_get_targets(const struct ctl_http_call *call);

extern const struct ctl_resource ctl_services_registrations, ctl_services_registered,
	ctl_services_deregistered, ctl_services_instances, ctl_services_loaded,
	ctl_services_deleted, ctl_services_renewed, ctl_services_renewals,
	ctl_services_renewed_many, ctl_services_instance_in_full, ctl_services_service,
	ctl_services_services, ctl_services_changes, ctl_services_targets;

#endif
