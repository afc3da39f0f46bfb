/*
 * Owns the current certificate, and the thread that renews it and the process's authorities.
 *
 * The thread compares the files' stamps, which also notices a replaced link or directory. It reads
 * only files that have rested for a second, and discards the result if they changed meanwhile. So
 * it does not take the first half of a file for the whole, which would lift its revocations.
 */
#include "control/shared/tls/files.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/base/units.h"
#include "control/shared/tls/client_ca.h"

#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define REST_NS ((qr_ns)1000000000)
#define LOOK_NS (REST_NS / 4)
#define RETRY_NS (10 * REST_NS) /* a new certificate may not be valid yet */
#define REISSUE_MS ((uint64_t)86400 * 1000)

/** One file, or a certificate with its key. */
struct source {
	const char *paths[2];
	uint64_t stamp;
	qr_ns due_ns; /* when to read it; UINT64_MAX: what is in use is current */
};

struct ctl_tls_files {
	struct ctl_thread thread; /* its lock guards `certificate` */
	struct ctl_certificate *certificate;
	struct source own;  /* the certificate with its key, or else the cluster's key */
	const char *names;  /* NULL: the certificate is the operator's */
	uint64_t issued_ms; /* of the last attempt, since 1970 */
	struct source authorities;
	atomic_bool must_reload;
};

static uint64_t stamp_of(const struct source *source)
{
	return dp_keys_stamp(source->paths[0]) * 3 +
	       (source->paths[1] != NULL ? dp_keys_stamp(source->paths[1]) : 0);
}

static bool has_changed(struct source *source)
{
	uint64_t stamp = stamp_of(source);

	if (stamp == source->stamp)
		return false;
	source->stamp = stamp;
	source->due_ns = ctl_clock_now() + REST_NS;
	return true;
}

static bool is_due(struct source *source, bool is_forced)
{
	if (source->paths[0] == NULL)
		return false;
	(void)has_changed(source);
	if (!is_forced && ctl_clock_now() < source->due_ns)
		return false;
	source->due_ns = ctl_clock_now() + RETRY_NS;
	return true;
}

/* Returns true if the new contents are in use. */
static bool renew_authorities(struct source *source)
{
	struct ctl_authorities *loaded = ctl_authorities_load(source->paths[0]);
	char *contents;

	if (loaded == NULL) {
		ctl_client_ca_refuse(source->paths[0]);
		ctl_complain("kept the old contents of %s; of the new ones, only intact revocation "
			     "lists apply",
			     source->paths[0]);
	}
	if (has_changed(source) || loaded == NULL) {
		ctl_authorities_destroy(loaded);
		return false;
	}
	source->due_ns = UINT64_MAX;
	ctl_client_ca_replace(loaded);
	contents = ctl_client_ca_describe();
	/* The edition keeps the line from being dropped as a repeat. */
	ctl_complain("reloaded %s, as edition %u: %s", source->paths[0], ctl_client_ca_edition(),
		     contents);
	free(contents);
	return true;
}

/** Returns the previous one. */
static struct ctl_certificate *install(struct ctl_tls_files *files, struct ctl_certificate *next)
{
	struct ctl_certificate *previous;

	(void)pthread_mutex_lock(&files->thread.lock);
	previous = files->certificate;
	files->certificate = next;
	(void)pthread_mutex_unlock(&files->thread.lock);
	files->own.due_ns = UINT64_MAX;
	return previous;
}

/* The key file is replaced in one step, so it needs no rest. The clock may leap either way. */
static void reissue_if_due(struct ctl_tls_files *files, bool is_forced)
{
	uint64_t now_ms = ctl_clock_wall_ms();
	bool is_old = now_ms - files->issued_ms >= REISSUE_MS;
	struct ctl_certificate *issued;

	if (!is_due(&files->own, has_changed(&files->own) || is_forced || is_old))
		return;
	files->issued_ms = now_ms;
	issued = ctl_certificate_issue(files->own.paths[0], files->names);
	if (issued != NULL)
		ctl_certificate_release(install(files, issued));
}

static void renew_certificate(struct ctl_tls_files *files)
{
	const char *path = files->own.paths[0];
	struct ctl_certificate *loaded;
	struct ctl_certificate *unused;
	struct ctl_text expiry;

	if (ctl_certificate_load(path, files->own.paths[1], &loaded) != QR_OK) {
		ctl_complain("kept the old contents of %s", path);
		return;
	}
	unused = loaded;
	expiry = ctl_units_expiry(loaded->dates.expiry_s, ctl_clock_wall_ms() / 1000);
	if (!loaded->was_valid) {
		ctl_complain("kept the old contents of %s: the new certificate %s", path,
			     loaded->dates.expiry_s * 1000 < ctl_clock_wall_ms()
				     ? "has expired"
				     : "is not valid yet");
	} else if (!has_changed(&files->own)) {
		unused = install(files, loaded);
		ctl_complain("reloaded %s, which %s", path, expiry.text);
	}
	ctl_certificate_release(unused);
}

static void *run(void *context)
{
	struct ctl_tls_files *files = context;

	(void)pthread_setname_np(pthread_self(), "tls-files");
	while (ctl_thread_sleep(&files->thread, LOOK_NS)) {
		bool is_forced = atomic_exchange(&files->must_reload, false);

		/* The certificate's credentials also name the authorities to clients. */
		if (is_due(&files->authorities, is_forced) &&
		    renew_authorities(&files->authorities))
			files->own.due_ns = qr_earlier(files->own.due_ns, ctl_clock_now());
		if (files->names != NULL) {
			reissue_if_due(files, is_forced);
		} else if (is_due(&files->own, is_forced)) {
			renew_certificate(files);
		}
	}
	return NULL;
}

static enum qr_error load(struct ctl_tls_files *files)
{
	if (files->authorities.paths[0] != NULL) {
		struct ctl_authorities *loaded;

		files->authorities.stamp = stamp_of(&files->authorities);
		loaded = ctl_authorities_load(files->authorities.paths[0]);
		if (loaded == NULL)
			return QR_IO;
		ctl_client_ca_replace(loaded);
	}
	files->own.stamp = stamp_of(&files->own);
	if (files->names == NULL) {
		return ctl_certificate_load(files->own.paths[0], files->own.paths[1],
					    &files->certificate);
	}
	files->certificate = ctl_certificate_issue(files->own.paths[0], files->names);
	files->issued_ms = files->certificate != NULL ? ctl_clock_wall_ms() : 0;
	return QR_OK;
}

enum qr_error ctl_tls_files_watch(struct ctl_tls_paths paths, struct ctl_tls_files **ret_files)
{
	struct ctl_tls_files *files;
	enum qr_error error;

	if (paths.certificate == NULL && paths.cluster_key == NULL) {
		*ret_files = NULL;
		return QR_OK;
	}
	files = ctl_heap_take(1, sizeof(*files));
	files->own = (struct source){{paths.certificate, paths.key}, .due_ns = UINT64_MAX};
	if (paths.certificate == NULL) {
		files->own.paths[0] = paths.cluster_key;
		files->names = paths.names;
	}
	files->authorities = (struct source){{paths.client_ca}, .due_ns = UINT64_MAX};
	error = load(files);
	if (error == QR_OK && !ctl_thread_start(&files->thread, run, files)) {
		ctl_complain("cannot start the thread that renews certificates: raise TasksMax");
		error = QR_NO_MEMORY;
	}
	if (error == QR_OK) {
		*ret_files = files;
	} else {
		ctl_tls_files_close(files);
	}
	return error;
}

void ctl_tls_files_close(struct ctl_tls_files *files)
{
	if (files == NULL)
		return;
	ctl_thread_stop(&files->thread);
	ctl_certificate_release(files->certificate);
	free(files);
}

void ctl_tls_files_reload(struct ctl_tls_files *files)
{
	if (files != NULL)
		files->must_reload = true;
}

struct ctl_certificate *ctl_tls_files_certificate(struct ctl_tls_files *files)
{
	struct ctl_certificate *certificate;

	if (files == NULL)
		return NULL;
	(void)pthread_mutex_lock(&files->thread.lock);
	certificate = files->certificate != NULL ? ctl_certificate_hold(files->certificate) : NULL;
	(void)pthread_mutex_unlock(&files->thread.lock);
	return certificate;
}

struct ctl_certificate_dates ctl_tls_files_dates(struct ctl_tls_files *files)
{
	struct ctl_certificate *certificate = ctl_tls_files_certificate(files);
	struct ctl_certificate_dates dates = {0};

	if (certificate != NULL)
		dates = certificate->dates;
	ctl_certificate_release(certificate);
	return dates;
}
