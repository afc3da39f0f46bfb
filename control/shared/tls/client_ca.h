/*
 * The authorities that sign clients' certificates, and their revocation lists. A process has one
 * such set, so that a reload also reaches its open connections. Any thread.
 *
 * A handshake accepts any certificate or none, because the client may have other credentials. It
 * only proves that the client has the key, and may sign with it. The rest is judged later.
 */
#ifndef CTL_HTTP_CLIENT_CA_H
#define CTL_HTTP_CLIENT_CA_H

#include "control/shared/tls/authorities.h"

/**
 * Use this set from now on, and take it over. Until the first call, clients are not asked for
 * certificates. One thread at a time.
 */
void ctl_client_ca_replace(struct ctl_authorities *authorities);
/** Note that the file was refused, and apply its intact lists. Context: the renewing thread. */
void ctl_client_ca_refuse(const char *path);
/** True from a refusal of the file until the next replacement. */
bool ctl_client_ca_is_refused(void);
/** How many authorities and revoked certificates the set has, as a text to free(). */
char *ctl_client_ca_describe(void);
/** Rises with each new set. Verdicts from before then are out of date. */
unsigned ctl_client_ca_edition(void);
/** Let handshakes name the authorities, so that clients can choose a certificate. */
void ctl_client_ca_announce(gnutls_certificate_credentials_t credentials);
/** Before the handshake: ask the client for a certificate, if there are authorities. */
void ctl_client_ca_request(gnutls_session_t session);
/** After the handshake: the client's chain in PEM, to free(). NULL if it has sent none. */
char *ctl_client_ca_chain(gnutls_session_t session);
/**
 * Returns a new reference to {chain, name, expires_ms, refusal}, which must not change. The name
 * is proven only if there is no refusal.
 */
json_t *ctl_client_ca_judge(const char *chain);
/** The name in the form of control/shared/base/distinguished.h. NULL if it has no such form. */
json_t *ctl_client_ca_name(const gnutls_datum_t *der);

#endif
