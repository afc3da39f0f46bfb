/*
 * The request of a command that wraps an action of the HTTP API (struct ctl_verb's `action`). The
 * action's description gives the command its words and options, and says how they become the path,
 * the query and the body.
 */
#ifndef CTL_CLI_REQUEST_H
#define CTL_CLI_REQUEST_H

#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/shared/api/actions.h"

/** Add the words and options that follow from the verb's action. They last until the next call. */
void ctl_request_add_items(const struct ctl_verb *verb, struct ctl_usage *usage);

/**
 * Send an action with the path, the query and the body that the arguments give. If the daemon
 * finds a loss, get the user's consent, and send it again.
 * @param request  says how to wait and what to print, as for ctl_api_call; or NULL.
 */
enum ctl_exit ctl_request_send(const struct ctl_arguments *arguments,
			       const struct ctl_action *action,
			       const struct ctl_api_request *request, json_t **ret_answer);
/** Print the loss that a dry run has found, unless it is NULL or empty. */
void ctl_request_print_loss(const char *loss);
/** Send the command's own action as a dry run. */
enum ctl_exit ctl_request_plan(const struct ctl_arguments *arguments,
			       const struct ctl_api_request *request, json_t **ret_answer);
/** Prepare, confirm, send and print, as the command's struct ctl_verb says. */
enum ctl_exit ctl_request_run(struct ctl_arguments *arguments);

/* ---- for a command's own readers; `body` is a `json_t **`, and is created if it is NULL ---- */

/** Set a member, and take the value over. */
void ctl_request_set(void *body, const char *key, json_t *value);
/** A member, which `make` creates if it is missing: json_array or json_object. */
json_t *ctl_request_member(void *body, const char *key, json_t *(*make)(void));
/** A text as JSON. Refuses a text that is not UTF-8 or has control characters. */
json_t *ctl_request_text(const char *text, const struct argp_state *state);

#endif
