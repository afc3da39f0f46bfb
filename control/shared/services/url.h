/*
 * `service_url`: where an instance listens, as one text. Pure, apart from the heap.
 */
#ifndef CTL_SERVICES_URL_H
#define CTL_SERVICES_URL_H

#include <jansson.h>

/**
 * Read "[SCHEME://]HOST[:PORT][/]". The registry judges the host.
 * @param ret_problem  a constant that reads well after "the URL", if NULL is returned.
 * @return {"scheme", "address", "port"}, a new reference.
 */
json_t *ctl_service_url_read(const char *url, const char **ret_problem);
/** The URL of an object with those members: a new text. */
json_t *ctl_service_url_write(const json_t *instance);

#endif
