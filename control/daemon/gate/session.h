/*
 * Sessions of a Kafka gateway. A session is a text that stands for a caller whose credentials a
 * daemon has verified. Any daemon can review it later, and none stores it. It proves nothing, so
 * daemons accept it only from holders of the cluster's key.
 *
 * Any thread, and never under the ledger's lock.
 */
#ifndef CTL_GATE_SESSION_H
#define CTL_GATE_SESSION_H

#include "control/daemon/gate/gate.h"

/** The caller that has proved the password or the secret of this user or client. */
struct ctl_http_caller ctl_gate_caller_of(enum ctl_identity_kind kind, const json_t *holder);
/**
 * The caller of a token: the cluster's own, or an issuer's.
 * @return why it stands for nobody, or NULL. ctl_gate_issuer_away means that it may later.
 */
const char *ctl_gate_caller_of_token(struct ctl_gate *gate, const char *token,
				     struct ctl_http_caller *caller);
/**
 * The caller of a certificate. Returns the refusal or NULL; after one, the subject is the name.
 * @param verdict  of ctl_client_ca_judge. One without a chain is a gateway's, which reviews it.
 */
const char *ctl_gate_caller_of_certificate(struct ctl_gate *gate, const json_t *verdict,
					   struct ctl_http_caller *caller);

/** The session of such a caller, to free(). NULL: its token's claims are too long. */
char *ctl_gate_session_of(const struct ctl_http_caller *caller);
/** What a session may do now, as ctl_identity_patterns gives it. NULL: it has ended. */
json_t *ctl_gate_session_grants(struct ctl_gate *gate, const char *session);
/** Audit what a gateway has refused: {subject, from, action, object, count}. */
void ctl_gate_audit_denial(struct ctl_gate *gate, qr_node node, const json_t *denial);

#endif
