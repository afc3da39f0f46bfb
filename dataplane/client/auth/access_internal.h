/*
 * An access between its parts: access.c decides when to look for a pass and where, access_daemon.c
 * gets one for credentials, access_key.c from the key file or from a node of this machine.
 */
#ifndef DP_CLIENT_AUTH_ACCESS_INTERNAL_H
#define DP_CLIENT_AUTH_ACCESS_INTERNAL_H

#include "dataplane/client/auth/access.h"
#include "dataplane/client/auth/ticket_request.h"
#include "dataplane/client/http/address.h"
#include "dataplane/host/clock.h"

#define NODES_MAX (2 * DP_CLIENT_SEEDS_MAX)
#define NO_CREDENTIALS                                                                             \
	"the cluster demands credentials, and there are none: run 'quorate login', or name a "     \
	"file of them in QUORATE_CREDENTIALS"

/** Credentials that were chosen stay: nobody becomes another subject since a file has gone. */
enum dp_access_source { SOURCE_NONE, SOURCE_LOCAL, SOURCE_KEY, SOURCE_DAEMON };

struct dp_access {
	struct dp_channels *channels; /* their memory begins with them */
	struct dp_identity identity;
	char *cluster;
	uint32_t node_count;
	struct wire_endpoint nodes[NODES_MAX];

	enum dp_access_source source;
	bool borrows_login; /* for want of anything else */
	qr_ns expires_ns;   /* of the pass; 0: there is none */
	qr_ns looked_ns;
	qr_ns look_ns;
	qr_ns pause_ns;
	bool is_urged; /* the next look is for a refusal */
	/* Why the last look gave no pass: QR_DENIED, or QR_TIMED_OUT for an outage; else QR_OK. */
	enum qr_error failure;
	struct dp_reason problem;

	enum dp_hint refusal; /* the last of a series, */
	qr_ns refused_first_ns;
	qr_ns refused_ns; /* which ends when a node is heard */

	bool is_secured; /* by the word of a node of this machine */
	uint64_t stamp;
	qr_ns stamp_ns;
	struct seal_keyring ring;

	int local_fd;		/* a node of this machine has not answered here yet; -1: none */
	uint32_t local_node;	/* its place in `nodes` */
	qr_ns local_ns;		/* when it was asked */
	bool is_denied_locally; /* in the last look, a node of this machine refused this user */
	qr_ns local_down_ns;	/* when such a node was last found stopped or slow */

	struct dp_credentials found; /* for the present round of the daemons */
	struct dp_ticket_request *request;
	qr_ns poll_ns;
	qr_ns share_ns;		/* for each daemon, until there is a first pass; 0: no bound */
	qr_ns leave_ns;		/* when the next daemon is asked instead; 0: never */
	uint32_t daemon;	/* in `api`, then in `announced`; one that served stays first */
	uint32_t asked;		/* in this round */
	bool is_misdirected;	/* one of them will never serve */
	bool has_silent_daemon; /* one of them may serve later */
	bool has_been_open;	/* so the addresses that the client has learned may be forged */
	uint32_t announced_count;
	struct dp_place announced[DP_ACCESS_DAEMONS_MAX];
};

/* ---- access.c: what a look can end with ---- */

bool dp_access_allows_open(const struct dp_access *access);
/** @param pass  is wiped. @return QR_OK. */
enum qr_error dp_access_take_pass(struct dp_access *access, struct seal_pass *pass, qr_ns now_ns);
/** Again later while there is a pass to replace; else when something waits. @return QR_OK. */
enum qr_error dp_access_fail(struct dp_access *access, enum qr_error failure, qr_ns now_ns);
/** Discard the pass. @return QR_DENIED. */
enum qr_error dp_access_deny(struct dp_access *access, qr_ns now_ns);

/* ---- access_daemon.c ---- */

/** @return whether there are credentials, or should be; `ret_error` is then the look's. */
bool dp_access_show_credentials(struct dp_access *access, bool takes_login, qr_ns now_ns,
				enum qr_error *ret_error);
/** Begin a round of the daemons, with what is in `found`. */
enum qr_error dp_access_ask_daemons(struct dp_access *access, qr_ns now_ns);
/** Continue the round, while there is a `request`. */
enum qr_error dp_access_poll_daemon(struct dp_access *access, qr_ns now_ns);

/* ---- access_key.c ---- */

/**
 * From the key file, or else from a node of this machine.
 * @param may_wait  false: if `local_fd` is open afterwards, call again soon.
 * @return whether there is a pass now.
 */
bool dp_access_take_own_pass(struct dp_access *access, bool may_wait, qr_ns now_ns);
bool dp_access_has_node(const struct dp_access *access, const struct dp_place *place);
/** True if a node of this machine does not run, and might give this user a pass if it did. */
bool dp_access_is_local_node_down(const struct dp_access *access, qr_ns now_ns);
/** Stop waiting for a node of this machine. */
void dp_access_close_local(struct dp_access *access);
/** Notice that the key file has changed, or that the cluster has been secured. */
void dp_access_watch_key(struct dp_access *access, qr_ns now_ns);

#endif
