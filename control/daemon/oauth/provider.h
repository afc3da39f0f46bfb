/*
 * What the endpoints of the provider share. They keep nothing between requests but what the control
 * log holds, so any daemon takes any step of a flow.
 *
 * Any thread, and never under the ledger's lock. Where a call fails, the answer says why.
 */
#ifndef CTL_OAUTH_PROVIDER_H
#define CTL_OAUTH_PROVIDER_H

#include "control/daemon/identity/identity.h"
#include "control/daemon/runtime/daemon.h"

#define CTL_OAUTH_CLI "quorate-cli"
#define CTL_OAUTH_PAGE "quorate-page"

/** Whether there is a key, and the state has all that any daemon has done before. */
QR_MUST_USE bool ctl_oauth_is_ready(const struct ctl_http_call *call);
/** For what had better be a little old than missing: wait for that state, a second at most. */
void ctl_oauth_try_to_catch_up(const struct ctl_http_call *call);

/** A thing of the state, only to be read: a new reference. NULL: none, or `name` is NULL. */
json_t *ctl_oauth_find(const struct ctl_http_call *call, enum ctl_identity_kind kind,
		       const char *name);
/** All of a kind, by name: a new reference. They are only to be read. */
json_t *ctl_oauth_list(const struct ctl_http_call *call, enum ctl_identity_kind kind);
uint64_t ctl_oauth_position_of(const struct ctl_http_call *call, uint64_t offset);
/** The state's. Taken before a secret is checked, it is older than what voids that secret. */
uint64_t ctl_oauth_position(const struct ctl_http_call *call);

/**
 * Append a record, and wait for its outcome.
 * @param args        taken over.
 * @param ret_result  to ctl_ledger_result_fini in any case.
 * @return whether it was decided; it may have been refused.
 */
QR_MUST_USE bool ctl_oauth_submit(const struct ctl_http_call *call, const char *type,
				  const char *by, json_t *args,
				  struct ctl_ledger_result *ret_result);
/** A refusal of the state that is not the caller's fault, such as a full table: 503. */
void ctl_oauth_cannot(const struct ctl_http_call *call, const struct ctl_ledger_result *result);

/** The origin by which the request has come, such as "https://node1:7180". To free. */
char *ctl_oauth_origin(const struct ctl_http_call *call);
/** `url` of [security], or else that origin. To free. */
char *ctl_oauth_issuer(const struct ctl_http_call *call);

#endif
