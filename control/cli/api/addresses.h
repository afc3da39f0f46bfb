/*
 * Lists of control daemons, as JSON arrays of normalized addresses. An address is a URL with a
 * scheme and without a final slash, or the path of a Unix socket.
 */
#ifndef CTL_CLI_API_ADDRESSES_H
#define CTL_CLI_API_ADDRESSES_H

#include <jansson.h>
#include <stdbool.h>

/** @param ca  if it is not NULL, HOST:PORT means https. @return false after an error message. */
bool ctl_addresses_add(json_t *addresses, const char *address, const char *ca);
/** The same for a list with commas; NULL is an empty list. */
bool ctl_addresses_add_list(json_t *addresses, const char *list, const char *ca);
/** The element for the same daemon as `address`, with or without TLS; or NULL. */
json_t *ctl_addresses_find(const json_t *addresses, const char *address);
/** A new array of those that credentials may go to: the URLs, or if there is none, the sockets. */
json_t *ctl_addresses_private(const json_t *addresses);

#endif
