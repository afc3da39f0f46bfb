/*
 * GET /v1/can-i: whether the roles of a subject permit something. Owns nothing.
 */
#include "control/daemon/api/identity.h"

#include "control/daemon/api/api.h"
#include "control/daemon/gate/gate.h"

#include <string.h>

#define PERMISSION(X)                                                                              \
	X(FLAG, allowed, "", role != NULL)                                                         \
	X(TEXT, subject, "", who.subject)                                                          \
	X(TEXT, role, "The first that permits it", role, .none = true)
const struct ctl_resource ctl_api_permission = CTL_RESOURCE("Permission", PERMISSION);

/* The position of a word; -1: it is none of them. */
static int find_word(const char *const *words, const char *word)
{
	for (int i = 0; word != NULL && words[i] != NULL; i++) {
		if (strcmp(words[i], word) == 0)
			return i;
	}
	return -1;
}

static bool read_need(const struct ctl_http_call *call, struct ctl_identity_need *ret_need)
{
	const char *log = ctl_http_query(call->request, "log");
	const char *service = ctl_http_query(call->request, "service");
	const char *group = ctl_http_query(call->request, "consumer_group");
	const char *resource = ctl_http_query(call->request, "resource");
	int verb = find_word(ctl_identity_verbs, ctl_http_query(call->request, "verb"));
	const char *implied = log != NULL	? "logs"
			      : service != NULL ? "services"
			      : group != NULL	? "consumer-groups"
						: NULL;
	int on = find_word(ctl_identity_resources, resource != NULL ? resource : implied);
	const char *wrong = NULL;

	if (verb < 0) {
		wrong = "'verb' has to be append, read, admin, register, call, consume, describe, "
			"create, delete, transact or trim";
	} else if (on < 0) {
		wrong = "'resource' has to be logs, consumer-groups, nodes, services, identity or "
			"audit";
	} else if (log != NULL && (on != CTL_IDENTITY_ON_LOGS || log[0] == '\0')) {
		wrong = "'log' has to name a log, and applies to the resource 'logs' only";
	} else if (service != NULL && (on != CTL_IDENTITY_ON_SERVICES || service[0] == '\0')) {
		wrong = "'service' has to name a service, and applies to the resource 'services' "
			"only";
	} else if (group != NULL && (on != CTL_IDENTITY_ON_CONSUMER_GROUPS || group[0] == '\0')) {
		wrong = "'consumer_group' has to name a consumer group, and applies to the "
			"resource "
			"'consumer-groups' only";
	}
	if (wrong != NULL) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"ask as in /v1/can-i?verb=append&log=orders", "%s", wrong);
	}
	*ret_need = (struct ctl_identity_need){(enum ctl_identity_resource)on, 1u << verb,
					       log != NULL	 ? log
					       : service != NULL ? service
								 : group};
	if (ret_need->verb == CTL_IDENTITY_TRIM && on == CTL_IDENTITY_ON_LOGS)
		ret_need->verb = CTL_IDENTITY_TRIM_VERBS;
	return true;
}

/* Only users and clients have their roles here; those of others come with their credentials. */
static void refuse_subject(const struct ctl_http_call *call, const char *subject)
{
	bool is_user = strncmp(subject, "user:", strlen("user:")) == 0;

	if (is_user || strncmp(subject, "client:", strlen("client:")) == 0) {
		ctl_http_problem(call->answer, 404, is_user ? "no-such-user" : "no-such-client",
				 "'quorate user list' and 'quorate client list' list the subjects",
				 "there is no '%.64s'", subject);
	} else {
		ctl_http_problem(call->answer, 400, "bad-argument",
				 "name one as user:NAME or client:NAME",
				 "only the roles of users and clients are known without their "
				 "credentials, and '%.64s' is neither",
				 subject);
	}
}

void ctl_api_can_i(const struct ctl_http_call *call)
{
	const struct ctl_http_caller *caller = &call->request->caller;
	const char *as = ctl_http_query(call->request, "as");
	bool is_self = as == NULL || strcmp(as, caller->subject) == 0;
	const struct ctl_identity_who who = {is_self ? caller->subject : as,
					     is_self ? caller->roles : NULL};
	const struct ctl_identity *identity;
	struct ctl_identity_need need;

	if (!read_need(call, &need) ||
	    (!is_self && !ctl_gate_require(call, CTL_RULE_IDENTITY_READ, NULL)) ||
	    !ctl_api_catch_up(call))
		return;
	identity = ctl_state_identity(ctl_ledger_lock(call->daemon->ledger));
	if (is_self || ctl_identity_find_subject(identity, as) != NULL) {
		const char *role = ctl_identity_may(identity, &who, &need);

		call->answer->json = CTL_OBJECT(PERMISSION);
	} else {
		refuse_subject(call, as);
	}
	ctl_ledger_unlock(call->daemon->ledger);
}
