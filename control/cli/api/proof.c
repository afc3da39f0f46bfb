/*
 * Choosing credentials. Files are read at each request: a token is refreshed and a key is replaced
 * while a command runs.
 */
#include "control/cli/api/proof.h"
#include "control/base/clock.h"
#include "control/base/curl.h"
#include "control/base/heap.h"
#include "control/cli/api/credentials.h"
#include "control/cli/api/provider.h"
#include "control/token/secret.h"

#include "dataplane/client/listener.h"
#include "dataplane/client/post.h"
#include "dataplane/keys/local.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PASS_LIFE_MS 60000
#define TOKEN_USE 60000000000ull
#define LOCAL_TIMEOUT_MS 1000
#define SERVICE_DIRECTORY "/run/quorate" /* belongs to the user of the units */

/* ---- a credentials file ---- */

/* The daemons that credentials name. @param ca  of the command, which goes first; or NULL. */
static struct ctl_api_places places_of(const struct dp_credentials *credentials, const char *ca)
{
	struct ctl_api_places places = {.ca = ca != NULL ? ca : credentials->ca};

	if (credentials->api != NULL)
		(void)ctl_api_places_add(&places, credentials->api);
	places.ca = NULL;
	return places;
}

static bool is_for(const char *path, const struct ctl_api_places *places)
{
	struct dp_credentials credentials = {0};
	struct ctl_api_places named = {0};
	struct dp_reason reason;
	bool found = false;

	if (dp_credentials_load(&credentials, path, &reason) == QR_OK)
		named = places_of(&credentials, places->ca);
	for (uint32_t i = 0; i < places->count; i++)
		found = found || ctl_api_places_have(&named, &places->all[i]);
	ctl_api_places_fini(&named);
	dp_credentials_fini(&credentials);
	return found;
}

/* With --api alone the cluster's name is not known yet: the login that names the daemon counts. */
static char *search_logins(const struct ctl_api_places *places)
{
	char pattern[PATH_MAX];
	glob_t logins = {0};
	char *found = NULL;

	if (!dp_credentials_path("*", pattern, NULL))
		return NULL;
	(void)glob(pattern, 0, NULL, &logins); /* NOLINT(concurrency-mt-unsafe): without a tilde */
	for (size_t i = 0; i < logins.gl_pathc && found == NULL; i++) {
		if (is_for(logins.gl_pathv[i], places))
			found = ctl_heap_print("%s", logins.gl_pathv[i]);
	}
	globfree(&logins);
	return found;
}

char *ctl_proof_find_file(const struct ctl_api_places *places)
{
	char path[PATH_MAX];

	if (ctl_credentials_named() != NULL)
		return ctl_heap_print("%s", ctl_credentials_named());
	if (places->cluster[0] == '\0')
		return search_logins(places);
	return dp_credentials_path(places->cluster, path, NULL) && access(path, F_OK) == 0
		       ? ctl_heap_print("%s", path)
		       : NULL;
}

/* A login of another cluster of the same name is left aside; a file that was named must fit. */
static enum ctl_exit take_file(struct ctl_proof *proof, struct ctl_api_places *places)
{
	struct dp_credentials credentials;
	bool is_read = ctl_credentials_read(proof->file, &credentials);
	struct ctl_api_places named = places_of(&credentials, places->ca);
	bool fits = is_read && (named.count == 0 || ctl_api_places_keep(places, &named));

	if (is_read && !fits) {
		(void)snprintf(
			proof->withheld.text, sizeof(proof->withheld.text),
			"the credentials in %s are only for %s: name one of these with --api",
			proof->file, credentials.api);
		free(proof->file);
		proof->file = NULL;
	}
	if (fits && (places->ca != NULL || credentials.ca != NULL)) {
		places->ca = proof->ca =
			ctl_heap_print("%s", places->ca != NULL ? places->ca : credentials.ca);
	}
	proof->api = ctl_api_places_text(places);
	ctl_api_places_fini(&named);
	dp_credentials_fini(&credentials);
	if (is_read && !fits && ctl_credentials_named() != NULL) {
		ctl_complain("%s", proof->withheld.text);
		return CTL_EXIT_USAGE;
	}
	return is_read ? CTL_EXIT_OK : CTL_EXIT_USAGE;
}

static void withhold(struct ctl_proof *proof, const struct ctl_api_place *place)
{
	(void)snprintf(proof->withheld.text, sizeof(proof->withheld.text),
		       "credentials are not sent to %s unencrypted: use https (--ca FILE), or 'ssh "
		       "-L' and --api http://localhost:PORT",
		       place->url);
}

/* A client's secret is good for a token, which is asked for once a minute at most. */
static bool get_token(struct ctl_proof *proof, const struct ctl_api_place *place,
		      struct dp_credentials *credentials)
{
	struct dp_reason reason = {"out of memory"};
	char *form = NULL;
	bool is_given;
	char *api;

	if (proof->token != NULL && ctl_clock_now() < proof->token_until)
		return true;
	ctl_curl_form_add(&form, "grant_type", "client_credentials");
	ctl_curl_form_add(&form, "client_secret", credentials->client_secret);
	/* The daemon that is being asked goes first: the first of the list may hang. */
	api = ctl_heap_print("%s,%s", place->socket_path != NULL ? place->socket_path : place->url,
			     proof->api);
	is_given = dp_credentials_set(credentials, "api", api) == QR_OK &&
		   dp_credentials_set(credentials, "ca", proof->ca) == QR_OK &&
		   ctl_provider_grant(credentials, form, &reason) == CTL_PROVIDER_DONE;
	ctl_secret_free(form);
	free(api);
	if (!is_given) {
		ctl_complain("client:%s gets no token: %s; its secret and its daemons are in %s",
			     credentials->client_id, reason.text, proof->file);
		return false;
	}
	ctl_secret_free(proof->token);
	proof->token = ctl_heap_print("%s", credentials->token);
	proof->token_until = ctl_clock_now() + TOKEN_USE;
	return true;
}

static bool show_file(struct ctl_proof *proof, const struct ctl_api_place *place, char **ret_header)
{
	struct dp_credentials credentials;
	struct dp_reason reason;
	bool is_read = ctl_credentials_read_fresh(proof->file, &credentials);

	if (is_read && credentials.token == NULL && credentials.token_file != NULL &&
	    dp_credentials_load_token(&credentials, &reason) != QR_OK) {
		ctl_complain("%s", reason.text);
		is_read = false;
	}
	if (!is_read) {
		*ret_header = NULL;
	} else if (!ctl_provider_may_show(&credentials, place)) {
		withhold(proof, place);
	} else if (credentials.token != NULL) {
		*ret_header = ctl_heap_print("Bearer %s", credentials.token);
	} else if (credentials.client_id != NULL && credentials.client_secret != NULL) {
		is_read = get_token(proof, place, &credentials);
		*ret_header = is_read ? ctl_heap_print("Bearer %s", proof->token) : NULL;
	} else {
		ctl_complain("%s has neither a token nor client_id and client_secret: add them, or "
			     "run 'quorate login'",
			     proof->file);
		is_read = false;
	}
	dp_credentials_fini(&credentials);
	return is_read;
}

/* ---- the key ---- */

/* The configuration may be of another cluster than --api names: its key is for its own daemons. */
static void find_key(struct ctl_proof *proof, const struct ctl_options *options,
		     const struct ctl_api_places *places)
{
	struct dp_config *config;

	if (options->key_file != NULL) {
		proof->key_file = ctl_heap_print("%s", options->key_file);
		proof->key_places.ca = places->ca;
		(void)ctl_api_places_add(&proof->key_places, options->api);
		return;
	}
	config = ctl_target_peek_config(&options->target);
	if (config == NULL)
		return;
	proof->key_file = ctl_heap_print("%s", config->security_key);
	proof->key_places.ca = places->ca;
	ctl_api_places_configure(&proof->key_places, config);
	free(config);
}

static bool pass_of_key(struct ctl_proof *proof, struct seal_pass *ret_pass)
{
	struct seal_keyring *ring = ctl_heap_take(1, sizeof(*ring));
	struct dp_keys_problem problem;
	enum qr_error error = dp_keys_load(proof->key_file, ring, &problem);

	if (error == QR_OK) {
		char *subject = ctl_heap_print("uid:%u", (unsigned)geteuid());
		struct seal_ticket ticket = seal_ticket_of_key(subject);

		*ret_pass = dp_keys_pass(ring, &ticket, PASS_LIFE_MS);
		free(subject);
	} else if (error != QR_NOT_FOUND && error != QR_DENIED) {
		proof->withheld = problem;
	}
	seal_wipe(ring, sizeof(*ring));
	free(ring);
	return error == QR_OK;
}

static char *header_of(const struct seal_pass *pass)
{
	char token[DP_POST_KEY_TOKEN_BYTES];
	char *header;

	dp_post_key_token(pass, token);
	header = ctl_heap_print("Bearer %s", token);
	seal_wipe(token, sizeof(token));
	return header;
}

/* There the kernel vouches for us, also while the daemon has another key than we. */
static bool is_own_socket(const struct ctl_api_place *place)
{
	struct stat info;

	return place->socket_path != NULL && stat(place->socket_path, &info) == 0 &&
	       info.st_uid == geteuid();
}

/* Of a private place. At loopback without TLS it has to be somebody who can read the key anyway. */
static bool may_have_key(const struct ctl_proof *proof, const struct ctl_api_place *place)
{
	const char *colon = strrchr(place->url, ':');
	struct stat owner = {0};

	if (place->socket_path != NULL || strncasecmp(place->url, "https:", strlen("https:")) == 0)
		return true;
	if (proof->key_file == NULL || stat(proof->key_file, &owner) != 0)
		(void)stat(SERVICE_DIRECTORY, &owner);
	return dp_listener_is_trusted((uint16_t)strtoul(colon + 1, NULL, 10), owner.st_uid);
}

static bool pass_of_node(struct ctl_proof *proof, const struct ctl_api_place *place,
			 struct seal_pass *ret_pass)
{
	enum qr_error error;

	if (place->node.port == 0)
		return false;
	error = dp_keys_local_ask(place->node.ip, place->node.port, LOCAL_TIMEOUT_MS, ret_pass);
	proof->is_node_down = error == QR_TIMED_OUT || error == QR_BUSY ||
			      (error == QR_NOT_FOUND && dp_listener_is_local(place->node.ip));
	return error == QR_OK;
}

static char *show_key(struct ctl_proof *proof, const struct ctl_api_place *place)
{
	struct seal_pass pass;
	char *header = NULL;

	if (is_own_socket(place))
		return NULL;
	if (!(ctl_api_places_have(&proof->key_places, place) && pass_of_key(proof, &pass)) &&
	    !pass_of_node(proof, place, &pass))
		return NULL;
	if (!ctl_api_place_is_private(place)) {
		withhold(proof, place);
	} else if (may_have_key(proof, place)) {
		header = header_of(&pass);
	} else if (proof->withheld.text[0] == '\0') {
		(void)snprintf(proof->withheld.text, sizeof(proof->withheld.text),
			       "the key was not presented at %s: nothing listens there, or another "
			       "user's process does",
			       place->url);
	}
	seal_wipe(&pass, sizeof(pass));
	return header;
}

/* ---- either ---- */

enum ctl_exit ctl_proof_init(struct ctl_proof *proof, const struct ctl_options *options,
			     struct ctl_api_places *places)
{
	enum ctl_exit result = CTL_EXIT_OK;
	bool has_key = options->key_file != NULL && ctl_credentials_named() == NULL;

	*proof = (struct ctl_proof){.file = has_key ? NULL : ctl_proof_find_file(places)};
	if (proof->file != NULL)
		result = take_file(proof, places);
	if (proof->file == NULL)
		find_key(proof, options, places);
	return result;
}

void ctl_proof_fini(struct ctl_proof *proof)
{
	ctl_api_places_fini(&proof->key_places);
	free(proof->key_file);
	free(proof->file);
	free(proof->ca);
	free(proof->api);
	ctl_secret_free(proof->token);
	*proof = (struct ctl_proof){0};
}

bool ctl_proof_show(struct ctl_proof *proof, const struct ctl_api_place *place, char **ret_header)
{
	*ret_header = NULL;
	proof->is_node_down = false;
	if (proof->file != NULL)
		return show_file(proof, place, ret_header);
	*ret_header = show_key(proof, place);
	return true;
}

bool ctl_proof_is_late(struct ctl_proof *proof, const struct ctl_api_place *place)
{
	char *header = proof->file == NULL && !proof->is_node_down ? show_key(proof, place) : NULL;
	bool is_late = header != NULL || proof->is_node_down;

	ctl_secret_free(header);
	return is_late;
}
