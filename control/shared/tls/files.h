/*
 * A server's TLS files, which a thread reads again whenever they change. What is unusable is
 * reported, and the last good contents stay. Without a certificate among them, the thread issues
 * one from the cluster's key, and renews it. Any thread.
 */
#ifndef CTL_TLS_FILES_H
#define CTL_TLS_FILES_H

#include "control/shared/tls/certificate.h"

/** The texts must outlive their watcher. */
struct ctl_tls_paths {
	const char *certificate; /* PEM, as are the next two; or NULL */
	const char *key;
	const char *client_ca;	 /* NULL: clients are not asked for certificates */
	const char *cluster_key; /* used without `certificate`, as soon as it exists; or NULL */
	const char *names;	 /* for ctl_certificate_issue */
};

struct ctl_tls_files;

/**
 * @param ret_files  NULL without `certificate` and `cluster_key`. All calls below accept that.
 * Errors, already printed: those of ctl_certificate_load; QR_IO  the authorities are unusable;
 * QR_NO_MEMORY  there is no thread.
 */
QR_MUST_USE enum qr_error ctl_tls_files_watch(struct ctl_tls_paths paths,
					      struct ctl_tls_files **ret_files);
void ctl_tls_files_close(struct ctl_tls_files *files);
/** Have the thread read the files at its next look, even if they seem unchanged. */
void ctl_tls_files_reload(struct ctl_tls_files *files);
/** A reference to the certificate for a new connection; NULL until there is one. */
struct ctl_certificate *ctl_tls_files_certificate(struct ctl_tls_files *files);
struct ctl_certificate_dates ctl_tls_files_dates(struct ctl_tls_files *files);

#endif
