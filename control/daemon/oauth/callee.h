/*
 * The token that a called service gets in the place of its caller's credentials. It names the
 * caller and the caller's roles, lasts a minute, and has the audience
 * "quorate:CLUSTER:service:NAME". So neither the daemons nor another service accept it.
 */
#ifndef CTL_OAUTH_CALLEE_H
#define CTL_OAUTH_CALLEE_H

#include "control/daemon/http/server.h"

/**
 * Any thread, and never under the ledger's lock. Cheap: a token serves many calls.
 * @param ret_token  to free(); NULL: the caller has no subject, or the cluster has no key.
 * @return false: none can be signed; in the answer.
 */
QR_MUST_USE bool ctl_oauth_callee_token(const struct ctl_http_call *call, const char *service,
					char **ret_token);

#endif
