/*
 * The gate of a control daemon: the cluster's keys, who a caller is, what it may do, and the audit
 * of it. Every request has passed its route's rule (control/daemon/http/rule.h) before its handler
 * runs; what is here is for handlers that need more.
 *
 * Any thread. No call may be made under the ledger's lock, unless it takes the state.
 */
#ifndef CTL_GATE_GATE_H
#define CTL_GATE_GATE_H

#include "control/daemon/gate/header.h"
#include "control/daemon/runtime/daemon.h"

#include "consensus/seal/policy.h"

#define CTL_GATE_ISSUER_SECRET "issuer secret" /* the purpose that those are sealed for */

/* ---- keys and mode ---- */

bool ctl_gate_has_key(struct ctl_gate *gate);
/** @param ret_ring  a copy, to seal_wipe. @return false: there is no key. */
QR_MUST_USE bool ctl_gate_keyring(struct ctl_gate *gate, struct seal_keyring *ret_ring);
/** The higher of the configuration's and the control state's. */
enum seal_mode ctl_gate_mode(struct ctl_gate *gate);
/**
 * Whether there is a key, and a state that is recent enough to judge credentials by. It is so for
 * every caller that has come with credentials; handlers of LOGIN and OAUTH ask. May block for two
 * seconds.
 * @return false: in the answer, as a problem document.
 */
QR_MUST_USE bool ctl_gate_is_ready(const struct ctl_http_call *call);

/**
 * A secret text as the control state may hold it: encrypted under the key in use, and printable.
 * @param purpose  a constant of at most SEAL_PURPOSE_MAX bytes, such as CTL_GATE_ISSUER_SECRET.
 * @return to free(); NULL: there is no key.
 */
char *ctl_gate_seal(struct ctl_gate *gate, const char *purpose, const char *text);
/**
 * @return to wipe and free(); NULL: its key is gone, or it is damaged.
 */
char *ctl_gate_unseal(struct ctl_gate *gate, const char *purpose, const char *sealed);
/** The id of the key that it is under; 0: it is nothing of ctl_gate_seal. */
uint32_t ctl_gate_sealed_key(const char *sealed);
/** The issuers and the archive, each with its sealed `secret` if it has one; a new array. */
json_t *ctl_gate_list_secrets(const struct ctl_state *state);

/* ---- credentials ---- */

/** Why a token counts for nothing now, and may later. */
extern const char ctl_gate_issuer_away[];

/** Of tokens that were verified or signed a moment ago. */
struct ctl_memo *ctl_gate_memo(struct ctl_gate *gate);
/** ctl_issuers_endpoints, from the gate's cache. */
json_t *ctl_gate_endpoints(struct ctl_gate *gate, const json_t *issuer);

/**
 * One of our own access tokens: signed by a key of the state (its `kid`), of the type at+jwt, for
 * this cluster, not expired, not revoked by its `jti`, `fam` or subject, which still exists. Any
 * `iss` will do, since the daemons have different addresses and the keys are ours alone.
 * @param ret_why  a constant, if NULL is returned.
 * @return its claims, a new reference.
 */
json_t *ctl_gate_verify_token(struct ctl_gate *gate, const char *token, const char **ret_why);

/** Whether there is such a client, and this is its secret. A public one has none. */
QR_MUST_USE bool ctl_gate_verify_client(struct ctl_gate *gate, const char *name,
					const char *secret);

/* ---- rights ---- */

/** Whether the caller would pass a rule. @param log  or the service that the rule is about. */
bool ctl_gate_allows(const struct ctl_http_call *call, enum ctl_http_rule rule, const char *log);
/** The same; if not the answer is 401 or 403, which is counted and audited. */
QR_MUST_USE bool ctl_gate_require(const struct ctl_http_call *call, enum ctl_http_rule rule,
				  const char *log);

/** Whether the caller may learn the full name of the log or consumer group with this alias. */
bool ctl_gate_may_see_name(const struct ctl_http_call *call, const char *alias);

/** Whether it has shown the cluster's key, or is a local user that can read it and is no other. */
bool ctl_gate_holds_key(const struct ctl_http_caller *caller);
/**
 * A pass with the caller's rights.
 * @param logs  NULL: all of them; else on these logs only.
 * @return false: in the answer.
 */
QR_MUST_USE bool ctl_gate_issue(const struct ctl_http_call *call, const json_t *logs,
				struct seal_pass *ret_pass);

/* ---- callers that outlive their request ---- */

struct ctl_http_caller ctl_gate_caller_copy(const struct ctl_http_caller *caller);
/** As ctl_gate_allows, by the roles that it has. */
bool ctl_gate_permits(struct ctl_gate *gate, const struct ctl_http_caller *caller,
		      enum ctl_http_rule rule, const char *log);
/** Whether its credentials hold, and it would pass the rule now. It gets its roles anew. */
bool ctl_gate_still_permits(struct ctl_gate *gate, struct ctl_http_caller *caller,
			    enum ctl_http_rule rule);

/* ---- the audit ---- */

/**
 * Write a record; it never blocks. The gate does so itself for every refusal, and for every request
 * that is no GET, no dry run and no routine; but not for routes of LOGIN and OAUTH that got to
 * their handler.
 * @param subject  who it is, or claims to be; NULL: nobody.
 * @param action   such as "login".
 * @param object   what it was done to; or NULL.
 * @param result   "ok", or a word for what was wrong.
 */
void ctl_gate_audit(const struct ctl_http_call *call, const char *subject, const char *action,
		    const char *object, const char *result);
/** The same for a change that the daemon makes without a request. It is never folded. */
void ctl_gate_audit_change(struct ctl_gate *gate, const char *subject, const char *action,
			   const char *object, const char *result);

/** Answer that the daemon still reads logs back from the nodes. Returns false. */
bool ctl_gate_refuse_unread(struct ctl_http_answer *answer);

#endif
