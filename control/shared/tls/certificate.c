/*
 * Issuing or loading a certificate with GnuTLS, which also checks that the key belongs to it. A
 * certificate owns its credentials.
 */
#include "control/shared/tls/certificate.h"

#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/tls/authority.h"
#include "control/shared/tls/client_ca.h"

#include <errno.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define WARNING_S ((time_t)14 * 86400)
#define WARNING_SHARE 4 /* ACME clients usually renew when a third of the lifetime is left */

static int read_dates(struct ctl_certificate *certificate)
{
	const time_t now = time(NULL);
	gnutls_x509_crt_t *chain = NULL;
	unsigned count = 0;
	int error = gnutls_certificate_get_x509_crt(certificate->credentials, 0, &chain, &count);

	if (error < 0)
		return error;
	for (unsigned i = 0; i < count; i++) {
		time_t start = gnutls_x509_crt_get_activation_time(chain[i]);
		time_t expiry = gnutls_x509_crt_get_expiration_time(chain[i]);
		time_t notice = expiry > start ? (expiry - start) / WARNING_SHARE : 0;

		if (i == 0)
			certificate->was_valid = start <= now && now <= expiry;
		if (i == 0 || (uint64_t)expiry < certificate->dates.expiry_s) {
			certificate->dates = (struct ctl_certificate_dates){
				.expiry_s = (uint64_t)expiry,
				.warning_s = (uint64_t)(expiry -
							(notice < WARNING_S ? notice : WARNING_S)),
			};
		}
		gnutls_x509_crt_deinit(chain[i]);
	}
	gnutls_free(chain);
	return 0;
}

static bool is_readable(const char *path)
{
	if (access(path, R_OK) == 0)
		return true;
	ctl_complain("cannot read %s: %s; it must be a PEM file", path, strerrordesc_np(errno));
	return false;
}

enum qr_error ctl_certificate_load(const char *chain_path, const char *key_path,
				   struct ctl_certificate **ret_certificate)
{
	struct ctl_certificate *certificate;
	int error;

	if (!is_readable(chain_path) || !is_readable(key_path))
		return QR_NOT_FOUND;
	certificate = ctl_heap_take(1, sizeof(*certificate));
	certificate->references = 1;
	error = gnutls_certificate_allocate_credentials(&certificate->credentials);
	if (error >= 0) {
		error = gnutls_certificate_set_x509_key_file(certificate->credentials, chain_path,
							     key_path, GNUTLS_X509_FMT_PEM);
	}
	if (error >= 0)
		error = read_dates(certificate);
	if (error < 0) {
		ctl_complain(
			"cannot use %s and %s: %s They must be a certificate and its key, in PEM",
			chain_path, key_path, gnutls_strerror(error));
		ctl_certificate_release(certificate);
		return QR_IO; /* not QR_CONFIG: the files may be in the middle of a renewal */
	}
	ctl_client_ca_announce(certificate->credentials);
	*ret_certificate = certificate;
	return QR_OK;
}

struct ctl_certificate *ctl_certificate_issue(const char *key_file, const char *names)
{
	struct ctl_certificate *certificate = ctl_heap_take(1, sizeof(*certificate));

	certificate->references = 1;
	if (gnutls_certificate_allocate_credentials(&certificate->credentials) >= 0) {
		certificate->authority =
			ctl_authority_issue(key_file, names, certificate->credentials);
	}
	if (certificate->authority == NULL || read_dates(certificate) < 0) {
		ctl_certificate_release(certificate);
		return NULL;
	}
	ctl_client_ca_announce(certificate->credentials);
	return certificate;
}

struct ctl_certificate *ctl_certificate_hold(struct ctl_certificate *certificate)
{
	certificate->references++;
	return certificate;
}

void ctl_certificate_release(struct ctl_certificate *certificate)
{
	if (certificate == NULL || --certificate->references != 0)
		return;
	if (certificate->credentials != NULL)
		gnutls_certificate_free_credentials(certificate->credentials);
	free(certificate->authority);
	free(certificate);
}
