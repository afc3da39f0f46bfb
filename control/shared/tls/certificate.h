/*
 * The server's certificate chain with its key. A loaded certificate never changes. It is counted by
 * reference, so that open connections outlast a reload. Any thread.
 */
#ifndef CTL_HTTP_CERTIFICATE_H
#define CTL_HTTP_CERTIFICATE_H

#include "consensus/base/error.h"

#include <gnutls/gnutls.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/** Seconds since 1970, of the certificate in the chain that expires first. Zeros: no TLS. */
struct ctl_certificate_dates {
	uint64_t expiry_s;
	uint64_t warning_s; /* 14 days before the expiry, or a quarter of the lifetime if less */
};

struct ctl_certificate {
	gnutls_certificate_credentials_t credentials;
	struct ctl_certificate_dates dates;
	char *authority; /* the cluster's own, in PEM, if that has issued it; or NULL */
	bool was_valid;	 /* the server's own certificate was within its dates when it was loaded */
	_Atomic unsigned references;
};

/**
 * Load two PEM files. The caller gets the first reference.
 * Errors: QR_NOT_FOUND  a file cannot be read; QR_IO  the files are not a certificate and its key.
 * The cause has been printed.
 */
QR_MUST_USE enum qr_error ctl_certificate_load(const char *chain_path, const char *key_path,
					       struct ctl_certificate **ret_certificate);
/**
 * Have the cluster's authority issue a certificate. The caller gets the first reference.
 * @param names  host names and addresses, separated by commas.
 * Returns NULL if the key file is unusable, which the server's other parts report.
 */
struct ctl_certificate *ctl_certificate_issue(const char *key_file, const char *names);
/** Take another reference. @return `certificate`. */
struct ctl_certificate *ctl_certificate_hold(struct ctl_certificate *certificate);
/** Give up a reference. NULL is fine. */
void ctl_certificate_release(struct ctl_certificate *certificate);

#endif
