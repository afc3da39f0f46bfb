/*
 * Register, lookup, call and monitor in the words of simple clients. Each reads the members in
 * `call->request->body`, which came from a form, a query, JSON or SOAP, hands them to the handler
 * of the full API, which checks the caller's right, and fills the answer.
 */
#ifndef CTL_SERVICES_SIMPLE_ACTIONS_H
#define CTL_SERVICES_SIMPLE_ACTIONS_H

#include "control/daemon/http/server.h"
#include "control/shared/base/resource.h"

extern const struct ctl_resource ctl_simple_registration, ctl_simple_search, ctl_simple_order,
	ctl_simple_question;
extern const struct ctl_resource ctl_simple_registered, ctl_simple_found, ctl_simple_reply;

void ctl_simple_register(const struct ctl_http_call *call);
void ctl_simple_lookup(const struct ctl_http_call *call);
/** The answer is the instance's own. */
void ctl_simple_call(const struct ctl_http_call *call);
/** The answer describes the instance's, as `ctl_simple_reply`. */
void ctl_simple_call_wrapped(const struct ctl_http_call *call);
void ctl_simple_monitor(const struct ctl_http_call *call);

#endif
