/*
 * Writing credentials, and keeping a login alive. A refresh token works once, and its second use
 * ends the login; so whoever refreshes holds FILE.lock, and reads the file again under it.
 *
 * What a crash leaves: the old file or the new one, whole. Between the provider's answer and the
 * rename it costs the login.
 */
#include "control/cli/api/credentials.h"
#include "control/cli/api/provider.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/folders.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/thread.h"
#include "control/shared/token/secret.h"
#include "control/shared/token/token.h"
#include "dataplane/config/choice.h"
#include "dataplane/host/file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define YOUNG_MS 5000u	      /* so young a token is good, whatever the clocks say */
#define USUAL_LIFE_MS 120000u /* of a token that does not say when it was made */

const char *ctl_credentials_named(void)
{
	return dp_choice_variable("QUORATE_CREDENTIALS");
}

bool ctl_credentials_read(const char *path, struct dp_credentials *ret_credentials)
{
	struct dp_reason reason;

	*ret_credentials = (struct dp_credentials){0};
	if (dp_credentials_load(ret_credentials, path, &reason) == QR_OK)
		return true;
	ctl_complain("%s", reason.text);
	return false;
}

bool ctl_credentials_read_text(const char *path, struct dp_text_file *ret_file)
{
	return dp_text_read(open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
			    DP_CREDENTIALS_FILE_MAX, ret_file) == QR_OK;
}

char *ctl_credentials_subject(const char *cluster)
{
	struct dp_credentials credentials = {0};
	struct ctl_token token = {0};
	struct dp_reason reason;
	char path[PATH_MAX];
	char *subject = NULL;

	if (dp_credentials_path(cluster, path, NULL) &&
	    dp_credentials_load(&credentials, path, &reason) == QR_OK &&
	    (credentials.token != NULL || credentials.token_file == NULL ||
	     dp_credentials_load_token(&credentials, &reason) == QR_OK)) {
		if (credentials.token == NULL && credentials.client_id != NULL) {
			subject = ctl_heap_print("client:%s", credentials.client_id);
		} else if (credentials.token != NULL &&
			   ctl_token_read(credentials.token, &token) == CTL_TOKEN_GOOD) {
			subject = ctl_heap_print("%s", ctl_json_word(token.claims, "sub"));
		}
	}
	ctl_token_fini(&token);
	dp_credentials_fini(&credentials);
	return subject;
}

static bool put(int fd, const char *name, const char *value)
{
	const char *quote = "";

	if (value != NULL && (strspn(value, "\"'") != 0 || strstr(value, " #") != NULL))
		quote = strstr(value, "\" ") == NULL ? "\"" : "'";
	return value == NULL || dprintf(fd, "%s = %s%s%s\n", name, quote, value, quote) > 0;
}

bool ctl_credentials_write(const char *path, const struct dp_credentials *credentials)
{
	struct dp_file file;
	bool written = dp_file_begin_secret(&file, path) &&
		       dprintf(file.fd, "# Credentials for Quorate. Keep them secret.\n") > 0;

#define PUT(name) written = written && put(file.fd, #name, credentials->name);
	DP_CREDENTIALS(PUT)
#undef PUT
	written = dp_file_end(&file, written);
	if (!written) {
		ctl_complain(
			"%s cannot be written (%s): check its folder's permissions and free space",
			path, strerrordesc_np(errno));
	}
	return written;
}

char *ctl_credentials_inline_ca(const char *pem)
{
	char *line = ctl_heap_print("%s", "");

	while (*pem != '\0') {
		size_t length = strcspn(pem, "\n");

		ctl_heap_add(&line, "%.*s\\n", (int)length, pem);
		pem += length + (pem[length] == '\n');
	}
	return line;
}

int ctl_credentials_lock(const char *path)
{
	char *lock = ctl_heap_print("%s.lock", path);
	int fd;

	ctl_folders_make(lock);
	fd = open(lock, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0 || flock(fd, LOCK_EX) != 0) {
		ctl_complain(
			"%s cannot be locked (%s): a login needs a folder that you may write to",
			lock, strerrordesc_np(errno));
		if (fd >= 0)
			(void)close(fd);
		fd = -1;
	}
	free(lock);
	return fd;
}

/* ---- refreshing ---- */

static atomic_bool is_hopeless; /* it has been told why, and asking again would not help */

/* After half of the token's life, by the file's age or by the token's own word. */
static bool is_due(const char *path, const struct dp_credentials *credentials)
{
	uint64_t now_ms = ctl_clock_wall_ms();
	struct ctl_token token;
	struct stat info;
	uint64_t expires_ms;
	uint64_t made_ms;
	uint64_t half_ms;
	uint64_t age_ms;

	if (credentials->refresh_token == NULL || atomic_load(&is_hopeless) ||
	    stat(path, &info) != 0)
		return false;
	if (credentials->token == NULL ||
	    ctl_token_read(credentials->token, &token) != CTL_TOKEN_GOOD)
		return true;
	expires_ms = ctl_token_expires_ms(&token);
	made_ms = (uint64_t)json_integer_value(json_object_get(token.claims, "iat")) * 1000;
	ctl_token_fini(&token);
	half_ms = (made_ms != 0 && made_ms < expires_ms ? expires_ms - made_ms : USUAL_LIFE_MS) / 2;
	age_ms = now_ms - (uint64_t)info.st_mtim.tv_sec * 1000 -
		 (uint64_t)info.st_mtim.tv_nsec / 1000000;
	return age_ms >= half_ms || (age_ms >= YOUNG_MS && now_ms + half_ms >= expires_ms);
}

static void refresh(const char *path, struct dp_credentials *credentials, bool is_quiet)
{
	enum ctl_provider_outcome outcome;
	struct dp_reason reason;
	char *form = NULL;

	ctl_curl_form_add(&form, "grant_type", "refresh_token");
	ctl_curl_form_add(&form, "refresh_token", credentials->refresh_token);
	outcome = ctl_provider_grant(credentials, form, &reason);
	ctl_secret_free(form);
	if (outcome == CTL_PROVIDER_REFUSED) {
		ctl_complain("the login in %s has ended (%s): 'quorate login' begins another, "
			     "'quorate logout' forgets it",
			     path, reason.text);
	} else if (outcome == CTL_PROVIDER_AWAY && !is_quiet) {
		ctl_complain("the login cannot be renewed now: %s", reason.text);
	}
	if (outcome == CTL_PROVIDER_REFUSED ||
	    (outcome == CTL_PROVIDER_DONE && !ctl_credentials_write(path, credentials)))
		atomic_store(&is_hopeless, true);
}

/* Refresh what was read, if that is due. False: the file cannot be read any more. */
static bool freshen(const char *path, struct dp_credentials *credentials, bool is_quiet)
{
	bool is_read;
	int lock;

	if (!is_due(path, credentials))
		return true;
	lock = ctl_credentials_lock(path);
	if (lock < 0) {
		atomic_store(&is_hopeless, true);
		return true;
	}
	dp_credentials_fini(credentials);
	is_read = ctl_credentials_read(path, credentials);
	if (is_read && is_due(path, credentials))
		refresh(path, credentials, is_quiet);
	(void)close(lock);
	return is_read;
}

/* The secret of a provider's client must reach no daemon. Its token is reused for a minute. */
static bool ask_provider(struct dp_credentials *credentials, struct dp_reason *ret_reason)
{
	static char *token;
	static qr_ns until;
	char *form = NULL;
	bool is_given;

	if (ctl_clock_now() < until)
		return dp_credentials_set(credentials, "token", token) == QR_OK;
	ctl_curl_form_add(&form, "grant_type", "client_credentials");
	ctl_curl_form_add(&form, "client_secret", credentials->client_secret);
	is_given = ctl_provider_grant(credentials, form, ret_reason) == CTL_PROVIDER_DONE;
	ctl_secret_free(form);
	if (is_given) {
		ctl_secret_free(token);
		token = ctl_heap_print("%s", credentials->token);
		until = ctl_clock_now() + 60 * QR_SECOND;
	}
	return is_given;
}

enum qr_error ctl_credentials_renew(const char *path, struct dp_credentials *newer,
				    struct dp_reason *ret_reason)
{
	struct dp_credentials credentials = {0};
	enum qr_error error = dp_credentials_load(&credentials, path, ret_reason);
	/* If the file has become unreadable meanwhile, the library's next read reports that. */
	bool lacks_token = error == QR_OK && freshen(path, &credentials, false) &&
			   credentials.token == NULL && credentials.token_file == NULL;

	if (lacks_token && (credentials.client_id == NULL || credentials.client_secret == NULL)) {
		error = dp_reason_give(
			ret_reason, QR_CONFIG,
			"%s has neither a token nor client_id and client_secret: add "
			"them, or run 'quorate login'",
			path);
	} else if (lacks_token && credentials.token_endpoint != NULL &&
		   !ask_provider(&credentials, ret_reason)) {
		error = QR_CONFIG;
	} else if (error == QR_OK) {
		error = dp_credentials_set(newer, "token", credentials.token);
	}
	dp_credentials_fini(&credentials);
	return error;
}

static struct ctl_thread keeper;

/* Once a second: another command may have refreshed meanwhile, or the machine may have slept. */
static void *keep(void *path)
{
	bool is_read = true;

	while (is_read && ctl_thread_sleep(&keeper, QR_SECOND)) {
		struct dp_credentials credentials;

		is_read = ctl_credentials_read(path, &credentials) &&
			  freshen(path, &credentials, true);
		dp_credentials_fini(&credentials);
	}
	free(path);
	return NULL;
}

static void start_keeper(const char *path)
{
	char *copy = ctl_heap_print("%s", path);
	sigset_t all;
	sigset_t before;

	(void)sigfillset(&all); /* signals are for the command's own loop */
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	if (!ctl_thread_start(&keeper, keep, copy)) {
		ctl_complain(
			"no thread can be started, so the login is not renewed while this runs");
		free(copy);
	}
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

bool ctl_credentials_keep_fresh(const char *cluster, struct dp_credentials *ret_credentials)
{
	struct dp_reason reason; /* the library tells it, when it reads the file */
	char path[PATH_MAX];

	*ret_credentials = (struct dp_credentials){0};
	if (!dp_credentials_path(cluster, path, NULL) ||
	    dp_credentials_load(ret_credentials, path, &reason) != QR_OK)
		return false;
	if (!keeper.is_started && ret_credentials->refresh_token != NULL) {
		(void)freshen(path, ret_credentials, false);
		start_keeper(path);
	}
	return true;
}

void ctl_credentials_rest(void)
{
	ctl_thread_stop(&keeper);
	keeper.is_started = false;
}
