/*
 * Where a browser may be sent with a code, and how. Pure but for memory.
 */
#ifndef CTL_OAUTH_REDIRECT_H
#define CTL_OAUTH_REDIRECT_H

#include <stdbool.h>

/**
 * Whether a client has registered this address: to the letter (RFC 9700 4.1.3), but for the port of
 * http://127.0.0.1 and http://[::1], which a program learns only when it listens (RFC 8252 7.3).
 */
bool ctl_oauth_redirect_matches(const char *registered, const char *asked);
/** Add name=value to the query of an address of the heap; nothing where `value` is NULL. */
void ctl_oauth_redirect_add(char **url, const char *name, const char *value);
/**
 * The "scheme://host:port" of an http or https address, to free. NULL: it is none, or has a sign
 * there that means something in a header.
 */
char *ctl_oauth_origin_of(const char *url);

#endif
