/*
 * The contents of the file of --client-ca: authorities, and the certificates that they have
 * revoked. A set never changes after it is parsed. One thread at a time.
 */
#ifndef CTL_TLS_AUTHORITIES_H
#define CTL_TLS_AUTHORITIES_H

#include "consensus/base/codec.h"

#include <gnutls/x509.h>
#include <jansson.h>

struct ctl_authorities {
	gnutls_x509_trust_list_t trusted; /* those that are not revoked, without any list */
	char *trusted_pem;		  /* the same as text */
	json_t *revoked;		  /* {issuer: {serial number: true}} */
	json_t *revoked_names;		  /* of the authorities that are left out, as keys */
	unsigned trusted_count;
	size_t revoked_count;
};

/**
 * Returns NULL if any part of the text cannot be honoured.
 * @param ret_problem  then gets "cause: next step", to free().
 */
struct ctl_authorities *ctl_authorities_parse(struct qr_span text, char **ret_problem);
/** Read and parse a file. Returns NULL after printing the reason. */
struct ctl_authorities *ctl_authorities_load(const char *path);
/**
 * A copy of `old` with the revocations of the intact lists in a refused file. It admits nobody whom
 * `old` refuses. Returns NULL if the file adds no revocation.
 */
struct ctl_authorities *ctl_authorities_salvage(const struct ctl_authorities *old,
						const char *path);
/** NULL is fine. */
void ctl_authorities_destroy(struct ctl_authorities *authorities);
/** Returns 0 for a valid chain of a client, else a sum of gnutls_certificate_status_t. */
unsigned ctl_authorities_verify(const struct ctl_authorities *authorities, gnutls_x509_crt_t *chain,
				unsigned count);

#endif
