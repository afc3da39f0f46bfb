/*
 * What operators' tools ask beyond the public interface.
 */
#ifndef DP_CLIENT_CORE_ADMIN_H
#define DP_CLIENT_CORE_ADMIN_H

#include "consensus/wire/client.h"
#include "dataplane/client/quorate.h"

struct dp_identity;
struct quorate_consumer;

/** quorate_connect with an identity (access.h), which is read until return. */
int dp_admin_connect(const struct quorate_options *options, const struct dp_identity *identity,
		     struct quorate_client **ret_client);

/**
 * After TIMED_OUT or NO_QUORUM: what keeps the answers away, and the next step.
 * @return borrowed until this thread's next call of the library; NULL: the cause is not known.
 */
const char *dp_admin_outage(const struct quorate_client *client, int error);
/** Whether quorate_reason says more about this error than the general advice. */
bool dp_admin_reason_has_cause(int error);

/**
 * What delays a producer or a consumer that is still trying: an enum quorate_error, or QUORATE_OK.
 * Every call that polls or waits reports it after each turn.
 */
typedef void (*dp_trouble_fn)(void *context, int error);

/** Report this client's trouble to `on_trouble`. */
void dp_admin_watch(struct quorate_client *client, dp_trouble_fn on_trouble, void *context);
/** Whether the consumer waits for an undecided transaction. One that follows may not know. */
bool dp_admin_is_held_back(struct quorate_consumer *consumer);

#endif
