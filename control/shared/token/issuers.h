/*
 * What external issuers have published: their metadata and their keys, fetched when a token needs
 * them and kept for a while. Issuers are described as in issuer.h with each call, so the cache is
 * never told of changes.
 *
 * Any thread. A call may wait for its own issuer, CTL_ISSUERS_PATIENCE_S at most, and never for
 * another. Of one issuer CTL_ISSUERS_WAITERS_MAX calls wait at a time; more are refused at once.
 */
#ifndef CTL_TOKEN_ISSUERS_H
#define CTL_TOKEN_ISSUERS_H

#include "control/shared/token/token.h"

#define CTL_ISSUERS_PATIENCE_S 4
#define CTL_ISSUERS_WAITERS_MAX 8
#define CTL_ISSUERS_PAUSE_S 10	/* between two fetches from one issuer, at least */
#define CTL_ISSUERS_FRESH_S 300 /* after which keys are fetched again */
#define CTL_ISSUERS_STALE_S 900 /* after which they are void if that fails */

struct ctl_issuers;

/** @param clock  ctl_clock_now. */
struct ctl_issuers *ctl_issuers_create(qr_ns (*clock)(void));
/** No call may be under way. Takes NULL. */
void ctl_issuers_destroy(struct ctl_issuers *issuers);

/**
 * Verify and check a token that ctl_token_read has taken apart.
 * @param issuer  the one whose url is the token's iss.
 * @param now_ms  since 1970.
 * @return CTL_TOKEN_UNAVAILABLE: the token may be good; the daemon's log says what went wrong.
 */
enum ctl_token_verdict ctl_issuers_accept(struct ctl_issuers *issuers, const json_t *issuer,
					  const struct ctl_token *token, uint64_t now_ms);

/**
 * Where people log in: {"authorization_endpoint", "token_endpoint", "revocation_endpoint"}, those
 * that the issuer names with a safe URL, and "sends_iss": true if it announces RFC 9207.
 * A new object; NULL: discovery failed.
 */
json_t *ctl_issuers_endpoints(struct ctl_issuers *issuers, const json_t *issuer);

#endif
