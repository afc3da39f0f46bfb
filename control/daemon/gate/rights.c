/*
 * What the rules of routes ask of a caller's roles. Default deny. Owns nothing.
 */
#include "control/daemon/gate/internal.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include <stdio.h>
#include <string.h>

/* Either will do: a verb on the request's log, or one on a resource. Without any, a subject. */
struct demand {
	enum { UNLISTED, ALWAYS, WAIVABLE } when; /* WAIVABLE: not in a cluster without keys */
	unsigned on_log;			  /* verbs, of which one is enough */
	enum ctl_identity_resource resource;
	unsigned verb;
	unsigned by_acl; /* the verbs that an ACL may give; none, unless Kafka has this operation */
};

/* Stands for the logs that a body names, until the body is parsed. Only its address counts. */
static const char any_log[] = "*";

#define ON(what, verbs) .resource = CTL_IDENTITY_ON_##what, .verb = (verbs)
#define ALL_VERBS (~0u)

/* clang-format off */
static const struct demand demands[] = {
	[CTL_RULE_ANYBODY] = {.when = WAIVABLE},
	[CTL_RULE_SUBJECT] = {.when = ALWAYS},
	[CTL_RULE_TICKET] = {.when = ALWAYS},
	[CTL_RULE_NODES_READ] = {WAIVABLE, ON(NODES, SEAL_READ)},
	[CTL_RULE_NODES_ADMIN] = {WAIVABLE, ON(NODES, SEAL_ADMIN)},
	[CTL_RULE_LOG_SEE] = {WAIVABLE, .on_log = CTL_IDENTITY_LOG_VERBS, ON(NODES, SEAL_READ),
			      .by_acl = ALL_VERBS},
	[CTL_RULE_LOG_APPEND] = {WAIVABLE, .on_log = SEAL_APPEND, .by_acl = ALL_VERBS},
	[CTL_RULE_TRANSACT] = {WAIVABLE, .on_log = SEAL_APPEND},
	[CTL_RULE_LOG_READ] = {WAIVABLE, .on_log = SEAL_READ, .by_acl = ALL_VERBS},
	[CTL_RULE_LOG_ADMIN] = {WAIVABLE, .on_log = SEAL_ADMIN},
	[CTL_RULE_LOG_ALTER] = {WAIVABLE, .on_log = SEAL_ADMIN, .by_acl = ALL_VERBS},
	[CTL_RULE_LOG_DELETE] = {WAIVABLE, .on_log = SEAL_ADMIN | CTL_RIGHT_DELETE,
				 .by_acl = ALL_VERBS},
	[CTL_RULE_LOG_TRIM] = {WAIVABLE, .on_log = CTL_IDENTITY_TRIM_VERBS, .by_acl = ALL_VERBS},
	[CTL_RULE_LOG_CREATE] = {WAIVABLE, .on_log = SEAL_ADMIN | CTL_RIGHT_CREATE,
				 .by_acl = ALL_VERBS},
	[CTL_RULE_LAG_SEE] = {WAIVABLE, .on_log = SEAL_READ, ON(NODES, SEAL_READ)},
	[CTL_RULE_OFFSETS_SEE] = {WAIVABLE, .on_log = SEAL_READ, ON(NODES, SEAL_READ),
				  .by_acl = ALL_VERBS},
	[CTL_RULE_CONSUME] = {WAIVABLE, ON(CONSUMER_GROUPS, CTL_IDENTITY_CONSUME),
			      .by_acl = ALL_VERBS},
	[CTL_RULE_GROUP_DELETE] = {WAIVABLE,
				   ON(CONSUMER_GROUPS, CTL_IDENTITY_CONSUME | CTL_RIGHT_DELETE),
				   .by_acl = CTL_RIGHT_DELETE},
	[CTL_RULE_MEMBERS] = {WAIVABLE, .on_log = SEAL_ADMIN, ON(NODES, SEAL_ADMIN)},
	[CTL_RULE_OPERATION_SEE] = {WAIVABLE, .on_log = CTL_IDENTITY_LOG_VERBS,
				    ON(NODES, SEAL_READ)},
	[CTL_RULE_OPERATION_ADMIN] = {WAIVABLE, .on_log = SEAL_ADMIN, ON(NODES, SEAL_ADMIN)},
	[CTL_RULE_IDENTITY_READ] = {ALWAYS, ON(IDENTITY, SEAL_READ)},
	[CTL_RULE_IDENTITY_ADMIN] = {ALWAYS, ON(IDENTITY, SEAL_ADMIN)},
	[CTL_RULE_AUDIT_READ] = {ALWAYS, ON(AUDIT, SEAL_READ)},
	[CTL_RULE_SERVICE_READ] = {WAIVABLE, ON(SERVICES, SEAL_READ)},
	[CTL_RULE_SERVICE_REGISTER] = {WAIVABLE, ON(SERVICES, CTL_IDENTITY_REGISTER | SEAL_ADMIN)},
	[CTL_RULE_SERVICE_CALL] = {WAIVABLE, ON(SERVICES, CTL_IDENTITY_CALL)},
	[CTL_RULE_SERVICE_ADMIN] = {WAIVABLE, ON(SERVICES, SEAL_ADMIN)},
};
/* clang-format on */

/* A rule that the table lacks gets the strictest demand. */
static struct demand demand_of(enum ctl_http_rule rule)
{
	bool is_listed =
		rule < sizeof(demands) / sizeof(demands[0]) && demands[rule].when != UNLISTED;

	return demands[is_listed ? rule : CTL_RULE_IDENTITY_ADMIN];
}

bool ctl_gate_is_waivable(enum ctl_http_rule rule)
{
	return demand_of(rule).when == WAIVABLE;
}

static bool is_of_operation(enum ctl_http_rule rule)
{
	return rule == CTL_RULE_OPERATION_SEE || rule == CTL_RULE_OPERATION_ADMIN;
}

static bool meets(const struct ctl_identity *identity, const struct ctl_identity_who *who,
		  enum ctl_http_rule rule, struct ctl_identity_need need)
{
	struct ctl_identity_need by_role = need;

	by_role.verb |= CTL_IDENTITY_NO_ACLS;
	need.verb &= demand_of(rule).by_acl;
	return ctl_identity_may(identity, who, &by_role) != NULL ||
	       (need.verb != 0 && ctl_identity_may(identity, who, &need) != NULL);
}

static bool has_right(const struct ctl_identity *identity, const struct ctl_http_caller *caller,
		      enum ctl_http_rule rule, const char *log)
{
	const struct demand demand = demand_of(rule);
	const struct ctl_identity_who who = {caller->subject, caller->roles};
	const struct ctl_identity_need on_log = {CTL_IDENTITY_ON_LOGS, demand.on_log,
						 log != any_log ? log : NULL};
	const struct ctl_identity_need other = {demand.resource, demand.verb, log};

	if (demand.on_log == 0 && demand.verb == 0)
		return true;
	return (demand.on_log != 0 && log != NULL && meets(identity, &who, rule, on_log)) ||
	       (demand.verb != 0 && meets(identity, &who, rule, other));
}

bool ctl_gate_permits(struct ctl_gate *gate, const struct ctl_http_caller *caller,
		      enum ctl_http_rule rule, const char *log)
{
	struct ctl_ledger *ledger = gate->daemon->ledger;
	struct demand demand = demand_of(rule);
	bool allows;

	if (rule == CTL_RULE_GATEWAY)
		return ctl_gate_could_hold_key(caller) || !ctl_gate_has_key(gate);
	if (caller->via <= CTL_VIA_SOCKET && demand.when == WAIVABLE &&
	    ctl_gate_standing(gate).is_open)
		return true;
	if (caller->via == CTL_VIA_NONE)
		return false;
	if (demand.on_log != 0 && ctl_gate_holds_key(caller))
		return true; /* also for the cluster's own logs, which no role covers */
	allows = has_right(ctl_state_identity(ctl_ledger_lock(ledger)), caller, rule, log);
	ctl_ledger_unlock(ledger);
	return allows;
}

bool ctl_gate_allows(const struct ctl_http_call *call, enum ctl_http_rule rule, const char *log)
{
	return ctl_gate_permits(call->daemon->gate, &call->request->caller, rule, log);
}

/* A role that reads every log sees every group anyway. */
bool ctl_gate_may_see_name(const struct ctl_http_call *call, const char *alias)
{
	if (dp_config_log(call->daemon->config, alias) != NULL ||
	    ctl_ledger_has_log(call->daemon->ledger, alias))
		return ctl_gate_allows(call, CTL_RULE_LOG_SEE, alias);
	return ctl_gate_allows(call, CTL_RULE_LAG_SEE, "*") ||
	       ctl_gate_allows(call, CTL_RULE_CONSUME, alias);
}

bool ctl_gate_holds_key(const struct ctl_http_caller *caller)
{
	return caller->via == CTL_VIA_KEY ||
	       (ctl_gate_could_hold_key(caller) && strncmp(caller->subject, "uid:", 4) == 0);
}

const char *ctl_gate_log_of(const struct ctl_http_call *call, char room[WIRE_NAME_MAX + 1])
{
	const struct ctl_http_request *request = call->request;
	const struct ctl_operation *operation;
	uint64_t id;

	if (demand_of(request->route->rule).resource == CTL_IDENTITY_ON_SERVICES)
		return request->parts[0];
	if (demand_of(request->route->rule).resource == CTL_IDENTITY_ON_CONSUMER_GROUPS)
		return request->parts[1];
	if (demand_of(request->route->rule).on_log == 0)
		return NULL;
	if (request->parts[0] == NULL && request->method == CTL_HTTP_POST && request->body == NULL)
		return any_log;
	if (request->parts[0] == NULL)
		return ctl_json_word(request->body, "log");
	if (!is_of_operation(request->route->rule))
		return request->parts[0];
	if (ctl_units_parse_u64(request->parts[0], UINT64_MAX, &id) != QR_OK)
		return NULL;
	operation = ctl_state_find_operation(ctl_ledger_lock(call->daemon->ledger), id);
	(void)snprintf(room, WIRE_NAME_MAX + 1, "%s", operation != NULL ? operation->log : "");
	ctl_ledger_unlock(call->daemon->ledger);
	return room[0] != '\0' ? room : NULL;
}

char *ctl_gate_need_text(enum ctl_http_rule rule, const char *log)
{
	struct demand demand = demand_of(rule);
	const char *verb = __builtin_popcount(demand.on_log & SEAL_ALL_RIGHTS) == 1
				   ? ctl_identity_verbs[__builtin_ctz(demand.on_log)]
				   : "any verb";
	char *text = ctl_heap_print("%s", "");

	if (rule == CTL_RULE_GATEWAY) {
		ctl_heap_add(&text, "the cluster's key");
		return text;
	}
	if (rule == CTL_RULE_LOG_TRIM)
		verb = "trim or admin";
	demand.verb &= ~(unsigned)CTL_RIGHT_DELETE; /* roles have `consume` for that */
	/* Which log an operation is of is not for everybody to know. */
	if (demand.on_log != 0 && is_of_operation(rule)) {
		ctl_heap_add(&text, "%s on the operation's log", verb);
	} else if (log == any_log) {
		ctl_heap_add(&text, "%s on the log that the body names", verb);
	} else if (demand.on_log != 0) {
		ctl_heap_add(&text, "%s on log '%.249s'", verb, log != NULL ? log : "");
	}
	if (demand.verb != 0) {
		ctl_heap_add(&text, "%s%s on %s", demand.on_log != 0 ? ", or " : "",
			     ctl_identity_verbs[31 - __builtin_clz(demand.verb)],
			     ctl_identity_resources[demand.resource]);
	}
	if ((demand.resource == CTL_IDENTITY_ON_SERVICES ||
	     demand.resource == CTL_IDENTITY_ON_CONSUMER_GROUPS) &&
	    log != NULL)
		ctl_heap_add(&text, ":%s", log);
	return text;
}
