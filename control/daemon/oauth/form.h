/*
 * The login page as HTML: no script, and every text escaped. Pure but for memory.
 */
#ifndef CTL_OAUTH_FORM_H
#define CTL_OAUTH_FORM_H

#include <jansson.h>

/** It lacks form-action, which browsers also apply to the redirect that answers the form. */
#define CTL_OAUTH_FORM_POLICY                                                                      \
	"default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; "                  \
	"frame-ancestors 'none'"

struct ctl_oauth_form {
	const char *cluster;
	json_t *request;      /* texts by name, which are sent back; NULL: there is no form */
	const char *client;   /* who will act as the user, in words */
	const char *username; /* as typed before; or NULL */
	const char *problem;  /* a sentence; or NULL */
};

/** To free. */
char *ctl_oauth_form_html(const struct ctl_oauth_form *form);

#endif
