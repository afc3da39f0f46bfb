/*
 * The command line's layer over libquorate's client for control daemons. That client
 * (client/internal/daemons.h) sends requests, fails over, and decides who may see a secret.
 *
 *   api_transfer.c  runs a transfer so that signals end it and bodies can stream
 *   api_open.c      chooses the daemons and the credentials from the options
 *   api_answer.c    turns a result into a document or a message
 *   api.c, api_feed.c, api_relay.c  the three kinds of request
 */
#ifndef CTL_CLI_API_INTERNAL_H
#define CTL_CLI_API_INTERNAL_H

#include "control/cli/api/api.h"

#include "dataplane/client/internal/daemons.h"

#define CTL_API_PAUSE 250000000ull /* before another attempt */

struct ctl_api {
	struct dp_daemons *daemons;
	struct dp_daemons_cli cli;
	json_t *addresses;		 /* of `daemons`, by number, as in addresses.h */
	char *authority;		 /* for `cli`: it follows from the cluster's key; or NULL */
	char source[DP_CONFIG_PATH_MAX]; /* the configuration that named them; or "" */
	char cluster[WIRE_NAME_MAX + 1]; /* "": not known */
	bool lacks_control_plane;	 /* according to that configuration */
	bool is_limited_by_file; /* the credentials file names the only daemons that it is for */
};

/** The context of a struct dp_request. A request without one is an ordinary transfer. */
struct ctl_api_transfer {
	qr_ns tell_at; /* when to report that the command is still waiting; 0: never */
	/* Sets further options of libcurl; or NULL. */
	void (*begin)(void *context, CURL *handle, struct quorate_response *response);
	/* Runs after each transfer, and may change its result; or NULL. */
	CURLcode (*end)(void *context, CURLcode code);
	void *context;
	bool is_paused; /* the upload waits until `fd` is readable */
	int fd;
};

/** The hook `perform` of struct dp_daemons_cli. */
CURLcode ctl_api_perform(CURL *handle, const struct dp_request *request,
			 struct quorate_response *response);
/** For a write callback: keep a part of a daemon's refusal. Returns what the callback returns. */
size_t ctl_api_add_refusal(struct quorate_response *response, const char *bytes, size_t size_bytes);
/** Set `daemons` of the options, once. Prints a message if it fails. */
enum ctl_exit ctl_api_open(struct ctl_options *options);
/** What ctl_api_call returns for a result. Sets `ret_answer` only to a successful answer. */
enum ctl_exit ctl_api_conclude(const struct ctl_api *api, const struct ctl_api_request *request,
			       const struct dp_daemons_result *result, bool is_change,
			       json_t **ret_answer);

#endif
