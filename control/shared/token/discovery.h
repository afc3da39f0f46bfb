/*
 * Asking an issuer, without memory: issuers.c decides when. Each call takes CTL_ISSUERS_PATIENCE_S
 * at most. Any thread.
 *
 * NULL: it failed, and `ret_problem` is a text to free.
 */
#ifndef CTL_TOKEN_DISCOVERY_H
#define CTL_TOKEN_DISCOVERY_H

#include <jansson.h>

#define CTL_DISCOVERY_ANSWER_MAX (256u << 10)

/** A new array of the keys that count, which may be empty. */
json_t *ctl_discovery_keys(const json_t *issuer, char **ret_problem);
/** As ctl_issuers_endpoints. */
json_t *ctl_discovery_endpoints(const json_t *issuer, char **ret_problem);

#endif
