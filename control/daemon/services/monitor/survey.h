/*
 * How services are doing, copied out of the registry and the balancer so that a report can be
 * written without their locks. Any thread; every copy is bounded.
 */
#ifndef CTL_SERVICES_MONITOR_SURVEY_H
#define CTL_SERVICES_MONITOR_SURVEY_H

#include "control/daemon/services/balance/view.h"

/** A service is degraded if at least one in so many of its recent calls failed. */
#define CTL_SURVEY_CALLS_PER_ERROR 20

enum ctl_condition {
	CTL_CONDITION_OK,
	CTL_CONDITION_EMPTY,	/* it has no instance, and no recent call needed one */
	CTL_CONDITION_DEGRADED, /* an instance is critical or ejected, or calls fail */
	CTL_CONDITION_DOWN,	/* every instance is critical or ejected */
};

struct ctl_instance_sight {
	const struct ctl_instance *instance; /* a reference */
	bool is_failing;		     /* critical, ejected, or with a recent error */
	bool is_called;			     /* else what follows is zeros */
	struct ctl_usage_counters usage;
	struct ctl_breaker breaker;
};

struct ctl_service_sight {
	char name[CTL_SERVICE_NAME_MAX + 1];
	struct ctl_moment now;
	enum ctl_condition condition;
	uint32_t passing;
	uint32_t critical;
	uint32_t usable; /* they pass, and their breakers are closed */
	bool is_called;	 /* else the figures of calls are zeros */
	uint32_t ejected;
	uint64_t ejections;
	uint64_t retries;
	uint64_t retries_denied;
	uint64_t latency[CTL_USAGE_BUCKETS];
	struct ctl_usage_counters usage;
	uint32_t instance_count; /* of those below: failing ones first, then by id */
	struct ctl_instance_sight *instances;
};

/** Which instances a sight has, as long as there is room. Each includes those before it. */
enum ctl_survey_depth { CTL_SURVEY_FAILING, CTL_SURVEY_CALLED, CTL_SURVEY_ALL };

struct ctl_survey_scope {
	const char *service; /* NULL: all that `may_read` allows */
	/* The name "*" asks about all services, as in a grant. */
	bool (*may_read)(const void *context, const char *service);
	const void *context;
	uint32_t services_max;
	uint32_t instances_max;	    /* of one service */
	uint32_t all_instances_max; /* of all together */
	enum ctl_survey_depth depth;
};

struct ctl_survey {
	uint32_t total;	  /* services in the scope */
	uint32_t failing; /* those of them that are degraded or down */
	uint32_t count;	  /* of those below: down, degraded, called, then the rest; each by name */
	struct ctl_service_sight *services;
};

/**
 * Takes time in proportion to the number of services and to the scope's bounds, not to the number
 * of instances. It holds the locks for a few hundred services at a time, and never in `may_read`.
 */
struct ctl_survey ctl_survey_take(struct ctl_balance *balance,
				  const struct ctl_survey_scope *scope);
void ctl_survey_fini(struct ctl_survey *survey);

#endif
