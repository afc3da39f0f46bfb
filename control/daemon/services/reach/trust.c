/*
 * Owns the parsed authorities. Parsing the system's takes tens of milliseconds, so they are kept
 * for some minutes, or until the file `ca` changes. A session uses them only under the lock, so
 * they can be replaced at any time.
 */
#include "control/daemon/services/reach/trust.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>

#define LIFE_NS (300 * 1000000000ull)

struct ctl_trust {
	const char *ca; /* or NULL */
	pthread_mutex_t lock;
	gnutls_certificate_credentials_t authorities; /* NULL: they are not loaded */
	qr_ns loaded;
	struct stat file; /* of `ca`, just before it was loaded */
};

struct ctl_trust *ctl_trust_create(const char *ca)
{
	struct ctl_trust *trust = ctl_heap_take(1, sizeof(*trust));

	trust->ca = ca != NULL && ca[0] != '\0' ? ca : NULL;
	(void)pthread_mutex_init(&trust->lock, NULL);
	return trust;
}

static void unload(struct ctl_trust *trust)
{
	if (trust->authorities != NULL)
		gnutls_certificate_free_credentials(trust->authorities);
	trust->authorities = NULL;
}

void ctl_trust_destroy(struct ctl_trust *trust)
{
	unload(trust);
	(void)pthread_mutex_destroy(&trust->lock);
	free(trust);
}

static bool is_unchanged(const struct stat *before, const struct stat *now)
{
	return before->st_ino == now->st_ino && before->st_size == now->st_size &&
	       before->st_ctim.tv_sec == now->st_ctim.tv_sec &&
	       before->st_ctim.tv_nsec == now->st_ctim.tv_nsec;
}

static bool refresh(struct ctl_trust *trust)
{
	qr_ns now = ctl_clock_now();
	struct stat file = {0};

	if (trust->ca != NULL)
		(void)stat(trust->ca, &file); /* loading fails as well */
	if (trust->authorities != NULL && now - trust->loaded < LIFE_NS &&
	    is_unchanged(&trust->file, &file))
		return true;
	unload(trust);
	if (gnutls_certificate_allocate_credentials(&trust->authorities) != 0)
		abort(); /* no memory, as in ctl_heap_take */
	if (trust->ca != NULL && gnutls_certificate_set_x509_trust_file(
					 trust->authorities, trust->ca, GNUTLS_X509_FMT_PEM) <= 0) {
		unload(trust);
		return false;
	}
	(void)gnutls_certificate_set_x509_system_trust(trust->authorities);
	trust->loaded = now;
	trust->file = file;
	return true;
}

/* GnuTLS verifies against the session's credentials, so the session borrows the authorities. */
static unsigned verify(const struct ctl_trust *trust, gnutls_session_t session, const char *host)
{
	unsigned status = 0;
	void *own;

	if (gnutls_credentials_get(session, GNUTLS_CRD_CERTIFICATE, &own) != 0)
		return GNUTLS_CERT_INVALID;
	if (gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, trust->authorities) != 0 ||
	    gnutls_certificate_verify_peers3(session, host, &status) != 0)
		status = GNUTLS_CERT_INVALID;
	(void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, own);
	return status;
}

bool ctl_trust_verify(struct ctl_trust *trust, gnutls_session_t session, const char *host,
		      unsigned *ret_status)
{
	bool is_loaded;

	(void)pthread_mutex_lock(&trust->lock);
	is_loaded = refresh(trust);
	if (is_loaded)
		*ret_status = verify(trust, session, host);
	(void)pthread_mutex_unlock(&trust->lock);
	return is_loaded;
}
