/*
 * Where passes come from, and when. Owns the channels, a copy of the identity, the keys that were
 * read last, and the request to a daemon while one is under way.
 *
 * Only a daemon's answer ends the work of a client that has been let in. What nodes refuse is not
 * authenticated: it makes the client fetch a pass, and explains a timeout.
 */
#include "dataplane/client/auth/access.h"

#include "dataplane/client/auth/access_internal.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define NEVER UINT64_MAX
#define PAUSE_NS (100 * QR_MS)	    /* between two looks; it grows while they fail */
#define PAUSE_MAX_NS (800 * QR_MS)  /* and when a node lacks the key, which an operator must fix */
#define OPEN_GRACE_NS (500 * QR_MS) /* a node that starts serves datagrams before it gives passes */
#define KEY_GRACE_NS (1500 * QR_MS) /* nodes take a second to notice a new key */
#define REFUSALS_APART_NS (2000 * QR_MS) /* then they are not one series */
#define NO_LOCAL_NODE                                                                              \
	"the node on this machine issues no ticket: check that it is running, or use credentials"

static bool copy(const char **text)
{
	const char *original = *text;

	*text = original != NULL ? strdup(original) : NULL;
	return original == NULL || *text != NULL;
}

bool dp_identity_copy(struct dp_identity *identity, const struct dp_identity *from)
{
	bool is_whole;

	*identity = *from;
	identity->credentials = (struct dp_credentials){0};
	is_whole = copy(&identity->credentials_file);
	is_whole = copy(&identity->default_api) && is_whole;
	is_whole = copy(&identity->key_file) && is_whole;
	return is_whole &&
	       dp_credentials_merge(&identity->credentials, &from->credentials) == QR_OK;
}

void dp_identity_fini(struct dp_identity *identity)
{
	dp_credentials_fini(&identity->credentials);
	free((void *)identity->credentials_file);
	free((void *)identity->default_api);
	free((void *)identity->key_file);
}

/** Most of their memory is never touched. */
static struct dp_channels *create_channels(const struct dp_access_config *config)
{
	struct dp_channels_config own = {.cluster = wire_cluster_id(config->cluster),
					 .history_tag = config->identity->history_tag,
					 .incarnation = config->incarnation,
					 .places = DP_CHANNELS_PLACES_ALL};
	struct dp_channels *channels;
	struct qr_arena arena;

	qr_arena_init(&arena, NULL, 0);
	(void)dp_channels_create(&arena, &own);
	qr_arena_init(&arena, calloc(1, arena.used_bytes), arena.used_bytes);
	arena.fresh = true;
	dp_keys_random(&own.entropy, sizeof(own.entropy));
	channels = dp_channels_create(&arena, &own);
	seal_wipe(&own, sizeof(own));
	return channels;
}

enum qr_error dp_access_create(const struct dp_access_config *config, struct dp_access **ret_access)
{
	struct dp_access *access = calloc(1, sizeof(*access));

	if (access == NULL)
		return QR_NO_MEMORY;
	access->local_fd = -1;
	access->cluster = strdup(config->cluster);
	access->channels = create_channels(config);
	if (!dp_identity_copy(&access->identity, config->identity) || access->cluster == NULL ||
	    access->channels == NULL) {
		dp_access_destroy(access);
		return QR_NO_MEMORY;
	}
	for (uint32_t i = 0; i < config->node_count; i++)
		dp_access_add_node(access, &config->nodes[i]);
	access->pause_ns = PAUSE_NS;
	access->share_ns = config->timeout_ns / 2;
	*ret_access = access;
	return QR_OK;
}

void dp_access_destroy(struct dp_access *access)
{
	if (access == NULL)
		return;
	dp_ticket_request_destroy(access->request);
	dp_access_close_local(access);
	if (access->channels != NULL)
		dp_channels_set_pass(access->channels, NULL, 0);
	free(access->channels);
	dp_credentials_fini(&access->found);
	dp_identity_fini(&access->identity);
	free(access->cluster);
	seal_wipe(access, sizeof(*access));
	free(access);
}

struct dp_channels *dp_access_channels(struct dp_access *access)
{
	return access->channels;
}

void dp_access_add_node(struct dp_access *access, const struct wire_endpoint *node)
{
	if (dp_access_has_node(access, &(struct dp_place){node->ip, node->port}))
		return;
	if (access->node_count == NODES_MAX) /* the oldest addresses are the seeds, and stay */
		access->node_count--;
	access->nodes[access->node_count++] = *node;
}

void dp_access_add_seed(struct dp_access *access, const struct wire_endpoint *seed)
{
	if (access->source == SOURCE_NONE &&
	    !dp_access_has_node(access, &(struct dp_place){seed->ip, seed->port}))
		access->look_ns = 0;
	dp_access_add_node(access, seed);
}

/* ---- what a look can end with ---- */

bool dp_access_allows_open(const struct dp_access *access)
{
	const enum seal_mode *mode = access->identity.mode;

	if (access->source == SOURCE_NONE && access->identity.daemon_of == 0)
		return true;
	return (access->source == SOURCE_NONE || access->source == SOURCE_KEY) && mode != NULL &&
	       __atomic_load_n(mode, __ATOMIC_RELAXED) == SEAL_MODE_OFF && !access->is_secured;
}

enum qr_error dp_access_take_pass(struct dp_access *access, struct seal_pass *pass, qr_ns now_ns)
{
	qr_ns life_ns = pass->life_ms * QR_MS;

	dp_channels_set_pass(access->channels, pass, now_ns);
	seal_wipe(pass, sizeof(*pass));
	access->looked_ns = now_ns; /* refusals up to now were of the pass before */
	access->expires_ns = now_ns + life_ns;
	access->share_ns = 0; /* later requests renew a pass, or wait for a better one */
	access->look_ns = now_ns + (life_ns / 2 > PAUSE_NS ? life_ns / 2 : PAUSE_NS);
	access->pause_ns = PAUSE_NS;
	access->failure = QR_OK;
	return QR_OK;
}

enum qr_error dp_access_fail(struct dp_access *access, enum qr_error failure, qr_ns now_ns)
{
	access->failure = failure;
	access->looked_ns = now_ns;
	if (access->source != SOURCE_NONE)
		access->pause_ns = qr_earlier(access->pause_ns + PAUSE_NS, PAUSE_MAX_NS);
	access->look_ns = now_ns < access->expires_ns ? now_ns + access->pause_ns : NEVER;
	return QR_OK;
}

enum qr_error dp_access_deny(struct dp_access *access, qr_ns now_ns)
{
	dp_channels_set_pass(access->channels, NULL, now_ns);
	access->expires_ns = 0;
	(void)dp_access_fail(access, QR_DENIED, now_ns);
	access->pause_ns = 0; /* the next attempt is the user's own */
	return QR_DENIED;
}

/* ---- a look ---- */

/** The look has found neither credentials, nor the key, nor a node that gives a pass. */
static enum qr_error fail_without_source(struct dp_access *access, qr_ns now_ns)
{
	if (access->source != SOURCE_LOCAL && !dp_access_is_local_node_down(access, now_ns))
		return dp_access_fail(access, QR_DENIED, now_ns);
	(void)dp_reason_give(&access->problem, QR_OK, NO_LOCAL_NODE);
	return dp_access_fail(access, QR_TIMED_OUT, now_ns);
}

static enum qr_error look(struct dp_access *access, qr_ns now_ns)
{
	bool is_person = access->identity.daemon_of == 0;
	bool was_refused = access->is_urged;
	enum qr_error error;

	/* A daemon whose pass was refused at once may lag, or have another key or time. */
	access->daemon += access->is_urged && access->source == SOURCE_DAEMON &&
			  access->refused_ns > access->looked_ns &&
			  access->refused_ns < access->looked_ns + REFUSALS_APART_NS;
	access->looked_ns = now_ns;
	access->is_urged = false;
	if (access->identity.is_anonymous)
		return dp_access_fail(access, QR_DENIED, now_ns);
	if (is_person && (access->source == SOURCE_NONE || access->source == SOURCE_DAEMON) &&
	    dp_access_show_credentials(access,
				       access->identity.prefers_login || access->borrows_login,
				       now_ns, &error))
		return error;
	(void)dp_reason_give(&access->problem, QR_OK, NO_CREDENTIALS);
	if (dp_access_take_own_pass(access, !access->identity.never_waits, now_ns))
		return QR_OK;
	if (access->local_fd >= 0) {
		access->look_ns = now_ns + QR_MS / 4 + (now_ns - access->local_ns) / 8;
		access->is_urged = was_refused;
		return QR_OK;
	}
	/* A node of this machine that is only slow has taken the refusal back. */
	if (!is_person || !was_refused || access->source != SOURCE_NONE || access->refused_ns == 0)
		return fail_without_source(access, now_ns);
	if (!access->identity.prefers_login &&
	    dp_access_show_credentials(access, true, now_ns, &error)) {
		access->borrows_login = true;
		return error;
	}
	return access->found.api != NULL && dp_daemon_is_socket(access->found.api)
		       ? dp_access_ask_daemons(access, now_ns)
		       : fail_without_source(access, now_ns);
}

/** A login that the program never asked for has ended. The reason stays if nothing else serves. */
static enum qr_error fall_on(struct dp_access *access, qr_ns now_ns)
{
	struct dp_reason problem = access->problem;

	if (dp_access_take_own_pass(access, true, now_ns)) {
		access->borrows_login = false;
		return QR_OK;
	}
	access->problem = problem;
	return QR_DENIED;
}

/* ---- what nodes say ---- */

static void take_hint(struct dp_access *access, enum dp_hint hint, qr_ns now_ns)
{
	qr_ns pause_ns = hint == DP_HINT_KEY ? PAUSE_MAX_NS : access->pause_ns;

	if (hint != DP_HINT_NO_PASS) {
		if (access->refused_ns <= dp_channels_heard_ns(access->channels) ||
		    now_ns > access->refused_ns + REFUSALS_APART_NS)
			access->refused_first_ns = now_ns;
		access->refused_ns = now_ns;
		access->refusal = hint;
	}
	if (hint == DP_HINT_KEY && access->source == SOURCE_KEY) {
		access->stamp_ns = 0; /* only another file helps */
	} else if (hint != DP_HINT_KEYLESS) {
		/* The first refusal of the open comes soon after the first look, and is news. */
		if (hint == DP_HINT_OPEN && access->refused_first_ns == now_ns)
			pause_ns = 0;
		access->look_ns = qr_earlier(access->look_ns, access->looked_ns + pause_ns);
		access->is_urged = true;
	}
}

/** A client that was never admitted, and hears only refusals, does not wait for its timeout. */
static bool is_turned_away(const struct dp_access *access, qr_ns now_ns)
{
	if (access->refused_ns != now_ns || access->local_fd >= 0 ||
	    access->failure == QR_TIMED_OUT || dp_channels_heard_ns(access->channels) != 0)
		return false;
	if (access->refusal == DP_HINT_OPEN) {
		return access->source == SOURCE_NONE &&
		       now_ns >= access->refused_first_ns + OPEN_GRACE_NS;
	}
	/* A daemon may lag behind a node, and the next one is asked after each pause. */
	return access->refusal != DP_HINT_REVOKED && access->request == NULL &&
	       dp_channels_are_refused(access->channels, now_ns) &&
	       now_ns >= access->refused_first_ns + KEY_GRACE_NS +
				 (access->source == SOURCE_DAEMON ? KEY_GRACE_NS : 0);
}

enum qr_error dp_access_turn(struct dp_access *access, qr_ns now_ns)
{
	enum dp_hint hint = dp_channels_take_hint(access->channels);
	enum qr_error error = QR_OK;

	if (hint != DP_HINT_NONE)
		take_hint(access, hint, now_ns);
	if (access->identity.key_file != NULL && access->source != SOURCE_DAEMON &&
	    now_ns >= access->stamp_ns)
		dp_access_watch_key(access, now_ns);
	if (access->request == NULL && now_ns >= access->look_ns)
		error = look(access, now_ns);
	if (access->request != NULL && now_ns >= access->poll_ns)
		error = dp_access_poll_daemon(access, now_ns);
	if (error == QR_DENIED && access->borrows_login)
		error = fall_on(access, now_ns);
	/* Only a node of a secured cluster listens on that socket. */
	dp_channels_allow_open(access->channels,
			       dp_access_allows_open(access) && access->local_fd < 0);
	access->has_been_open |= dp_access_allows_open(access);
	if (hint != DP_HINT_NONE && is_turned_away(access, now_ns)) {
		dp_channels_rest(access->channels);
		return QR_DENIED;
	}
	return error;
}

bool dp_access_tend(struct dp_access *access, struct dp_client *client, qr_ns now_ns)
{
	bool is_denied = dp_access_turn(access, now_ns) != QR_OK;

	dp_client_set_barred(client, dp_access_is_barred(access, now_ns));
	if (is_denied)
		dp_client_deny(client);
	return is_denied;
}

qr_ns dp_access_deadline(const struct dp_access *access)
{
	if (dp_channels_has_hint(access->channels))
		return 0;
	return access->request != NULL ? access->poll_ns : access->look_ns;
}

bool dp_access_is_renewing(const struct dp_access *access)
{
	if (access->request != NULL)
		return true;
	if (access->failure != QR_OK)
		return access->failure == QR_TIMED_OUT;
	return access->looked_ns >= access->refused_ns ||
	       (access->is_urged && access->look_ns <= access->looked_ns + PAUSE_NS);
}

bool dp_access_has_roles(const struct dp_access *access)
{
	return access->source == SOURCE_DAEMON;
}

bool dp_access_is_stranded(const struct dp_access *access, qr_ns now_ns)
{
	return now_ns >= access->expires_ns && !dp_access_allows_open(access);
}

static bool is_refused(const struct dp_access *access, qr_ns now_ns)
{
	return access->refused_ns > dp_channels_heard_ns(access->channels) &&
	       now_ns <= access->refused_ns + REFUSALS_APART_NS;
}

/** True if a daemon is slow to replace a ticket. The refusals of the old one then prove nothing. */
static bool awaits_daemon(const struct dp_access *access, qr_ns now_ns)
{
	return access->request != NULL && now_ns >= access->looked_ns + PAUSE_NS;
}

bool dp_access_is_waiting(const struct dp_access *access, qr_ns now_ns)
{
	return access->request != NULL && dp_access_obstacle(access, now_ns) != NULL;
}

bool dp_access_is_barred(const struct dp_access *access, qr_ns now_ns)
{
	if (dp_access_obstacle(access, now_ns) == NULL)
		return false;
	if (access->failure != QR_OK)
		return access->failure == QR_DENIED;
	return is_refused(access, now_ns) && !awaits_daemon(access, now_ns) &&
	       access->refusal != DP_HINT_OPEN && access->refusal != DP_HINT_REVOKED &&
	       dp_channels_are_refused(access->channels, now_ns);
}

const char *dp_access_obstacle(const struct dp_access *access, qr_ns now_ns)
{
	if (!is_refused(access, now_ns) && !dp_access_is_stranded(access, now_ns))
		return NULL;
	if (access->failure != QR_OK)
		return access->problem.text;
	if (!is_refused(access, now_ns) || access->refusal == DP_HINT_OPEN ||
	    awaits_daemon(access, now_ns))
		return access->request != NULL ? "no control daemon issued a ticket in time" : NULL;
	if (access->refusal != DP_HINT_REVOKED &&
	    !dp_channels_are_refused(access->channels, now_ns)) {
		return "a node refuses this client's ticket, and the others do not answer: "
		       "'quorate status' says what is wrong with each";
	}
	if (access->refusal == DP_HINT_KEYLESS) {
		return "the nodes have no key, and this client sends nothing unencrypted: "
		       "'quorate auth enable' secures the cluster";
	}
	if (access->refusal == DP_HINT_KEY) {
		return "the nodes lack the key of this client's ticket: the key file must be the "
		       "same on all machines";
	}
	return access->refusal == DP_HINT_EXPIRED ? "the nodes mistake new tickets for expired "
						    "ones: compare the machines' clocks"
						  : "the nodes mistake new tickets for revoked "
						    "ones: the control daemon lags; try again";
}
