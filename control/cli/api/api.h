/*
 * The HTTP API of the control daemons, for commands: finds a daemon, asks, and turns what goes
 * wrong into a message with cause and next step. Any daemon takes any request, so a request that
 * one of them cannot answer goes to the next; a change carries an Idempotency-Key, and happens
 * once.
 */
#ifndef CTL_CLI_API_H
#define CTL_CLI_API_H

#include "control/cli/options.h"

#include <jansson.h>

struct ctl_api;
struct dp_credentials;

void ctl_api_close(struct ctl_api *api);

struct ctl_api_request {
	const char *method;   /* NULL: "GET" */
	const json_t *body;   /* NULL: none */
	qr_ns timeout;	      /* 0: that of the options, or a default */
	unsigned wait_s;      /* after it the daemon answers with what there is; 0: its own */
	qr_ns conflict_until; /* until then a 409 is taken for "not yet"; 0: it is final */
	const char *advice;   /* the next step if no daemon answers; NULL: to start one */
	const char *key; /* the Idempotency-Key, of 43 characters at most; NULL: a random one */
	char **ret_loss; /* if set, gets a `not-confirmed` refusal's cause, unprinted; to free */
	bool may_lack;	 /* a 404 is an answer without JSON */
	bool quiet;	 /* if nobody decides it, that is not told, and it is not tried again */
	bool mute;	 /* a refusal is not told: it is asked again */
	bool shows;	 /* the answer is what the command prints with -o json */
	bool is_text;	 /* the answer is no JSON, and goes to standard output */
};

/**
 * Ask the daemons of --api, QUORATE_API or the context; else those on this machine, then those at
 * the `control` addresses of the configuration; with endpoints alone, at port + 80 of each.
 * @param request     NULL: a GET.
 * @param path        "/v1/logs?dry_run=1", as printf has it.
 * @param ret_answer  a new reference, or NULL where there was no JSON; NULL itself: not wanted.
 * @return CTL_EXIT_FAILED: it was refused, or nobody answered, which has been told.
 *         CTL_EXIT_UNHEALTHY: nobody has decided it, and that was to be quiet.
 */
enum ctl_exit ctl_api_call(struct ctl_options *options, const struct ctl_api_request *request,
			   json_t **ret_answer, const char *path, ...)
	__attribute__((format(printf, 4, 5)));

/**
 * GET a document that the command can do without: one round of the daemons, without a report that
 * they refuse or are absent. Returns a new reference, or NULL.
 * @param timeout  0: as in struct ctl_api_request.
 */
json_t *ctl_api_peek(struct ctl_options *options, qr_ns timeout, const char *path);

/** After a call: the next one begins with another daemon. */
void ctl_api_prefer_next(struct ctl_options *options);

/**
 * GET what each daemon knows for itself, from all that ctl_api_call would try. A daemon with a
 * socket and an address answers twice.
 * @param ret_answers  a new array of the documents, one at least.
 * @param ret_silent   a new array of the places that gave no answer at all.
 * @return CTL_EXIT_FAILED: none gave a document, which has been told.
 */
enum ctl_exit ctl_api_gather(struct ctl_options *options, const char *path, json_t **ret_answers,
			     json_t **ret_silent);

/**
 * Why the control daemon of a node is not ready, as it says itself: the first check of its /readyz
 * that fails. To free; NULL: it is ready, or does not answer, which is not told.
 */
char *ctl_api_ask_unready(struct ctl_options *options, qr_node node);

/** Fill the options' target with what the daemons say of their cluster; borrowed from `found`. */
enum ctl_exit ctl_api_find_nodes(struct ctl_options *options);

/**
 * Set `api` and `ca` to the daemons that have been asked, as far as credentials may go there.
 * @return false: to none, which has been told.
 */
bool ctl_api_name_daemons(struct ctl_options *options, struct dp_credentials *credentials);

/** The credentials file for the options' daemons, to free; NULL: there is none. */
enum ctl_exit ctl_api_find_credentials(struct ctl_options *options, char **ret_path);

/** Takes a record of the control log, or of the audit. False: that was enough. */
typedef bool (*ctl_api_taker)(void *context, const json_t *event);

/** A route that gives records with an `offset`, in pages and as a stream. */
struct ctl_api_subscription {
	const char *path;  /* "/v1/events" */
	const char *key;   /* of the records in a page */
	uint64_t from;	   /* UINT64_MAX: the newest page; of a stream: what happens from now on */
	const char *query; /* of a stream, with '&' at its end; NULL: none */
	/* The query that makes a stream begin with all that is there; NULL: it has none. */
	const char *afresh;
	bool begins_afresh;
	bool follow;
	bool outlasts; /* a stream that has begun waits for the daemons when all have failed */
	ctl_api_taker take;
	void *context;
};

/** The pages, and then with `follow` the stream. */
enum ctl_exit ctl_api_read(struct ctl_options *options, const struct ctl_api_subscription *feed);
/**
 * The stream, until the taker has enough or a signal comes; another daemon goes on where one ends.
 */
enum ctl_exit ctl_api_follow(struct ctl_options *options, const struct ctl_api_subscription *feed);

#define CTL_API_NAME_MAX 260 /* bytes of the longest name: the id of an instance */

/** A name as a part of a path or a query. One that is too long stays so. */
struct ctl_api_name {
	char text[3 * (CTL_API_NAME_MAX + 1) + 1];
};
struct ctl_api_name ctl_api_quote(const char *name);

#endif
