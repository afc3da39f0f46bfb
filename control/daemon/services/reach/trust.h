/*
 * The certificate authorities that may vouch for an instance: the system's, and those of `ca` in
 * [services]. Any thread.
 */
#ifndef CTL_SERVICES_REACH_TRUST_H
#define CTL_SERVICES_REACH_TRUST_H

#include <gnutls/gnutls.h>
#include <stdbool.h>

struct ctl_trust;

/** Reads no file yet. @param ca  a PEM file, borrowed until the end; NULL or "": none. */
struct ctl_trust *ctl_trust_create(const char *ca);
void ctl_trust_destroy(struct ctl_trust *trust);

/**
 * Verify the server's certificate after a handshake, before the session carries any data.
 * @param host        the name or IP address that the certificate must hold.
 * @param ret_status  0 if the certificate is good; else bits of gnutls_certificate_status_t.
 * @return false: `ca` cannot be read or holds no certificate, and nothing was verified.
 */
bool ctl_trust_verify(struct ctl_trust *trust, gnutls_session_t session, const char *host,
		      unsigned *ret_status);

#endif
