/*
 * The authorities that sign clients' certificates, and their revocation lists. A process has one
 * such set, so that a reload also reaches its open connections. Any thread.
 *
 * A handshake accepts any certificate or none, because the client may have other credentials. It
 * only proves that the client has the key, and may sign with it. The rest is judged later.
 */
#ifndef CTL_HTTP_CLIENT_CA_H
#define CTL_HTTP_CLIENT_CA_H

#include "consensus/base/error.h"

#include <gnutls/x509.h>
#include <jansson.h>
#include <stdbool.h>

/**
 * Load a PEM file, before the server's certificate. Returns false after printing the reason.
 * @param path  must outlive the process's servers; NULL: clients are not asked for certificates.
 */
QR_MUST_USE bool ctl_client_ca_load(const char *path);
/** Read the file again, and print the result. The old contents stay if the new ones are bad. */
void ctl_client_ca_reload(void);
/** Rises with each load. Verdicts from before then are out of date. */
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
