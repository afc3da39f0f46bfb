/*
 * Explains why libcurl refused a certificate. Its error code and text do not say, but
 * CURLINFO_SSL_VERIFYRESULT has the result of the TLS library that it was built with.
 */
#ifndef QR_BASE_VERIFY_RESULT_H
#define QR_BASE_VERIFY_RESULT_H

#include <stddef.h>

/**
 * OpenSSL gives a small number, and GnuTLS a set of bits that is never 9 or 10.
 * @return the cause and the next step if the certificate's dates are at fault, or else NULL.
 */
static inline const char *qr_verify_result_date_problem(long result)
{
	enum {
		OPENSSL_NOT_YET_VALID = 9,
		OPENSSL_HAS_EXPIRED = 10,
		GNUTLS_NOT_ACTIVATED = 1 << 9,
		GNUTLS_EXPIRED = 1 << 10,
	};

	if (result == OPENSSL_HAS_EXPIRED || (result > 0 && (result & GNUTLS_EXPIRED) != 0))
		return "its certificate has expired: renew it, or check this machine's clock";
	if (result == OPENSSL_NOT_YET_VALID || (result > 0 && (result & GNUTLS_NOT_ACTIVATED) != 0))
		return "its certificate is not valid yet: compare the machines' clocks";
	return NULL;
}

#endif
