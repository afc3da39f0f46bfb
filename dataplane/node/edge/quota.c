/*
 * A client in debt must come back later, so it occupies nothing in the node meanwhile. Owns
 * no state. A crash forgives all debts.
 */
#include "dataplane/node/edge/quota.h"

#include "consensus/base/crc.h"
#include "consensus/wire/throttle.h"
#include "dataplane/node/lookup.h"

#define RETRY_MAX_US 250000u /* a client soon notices a changed quota or another leader */
#define JITTER_US 20000u     /* so that no partition or client of a subject is always first */
#define RATE_PER_CHUNK (128u << 10) /* a library's largest chunk of small records, each second */
#define WINDOW_MIN_CHUNKS 4u

static struct qr_quota quota_of(struct dp_core *core, const struct dp_address *client,
				enum qr_traffic traffic)
{
	const struct dp_caller *caller =
		core->edge.guard.has_quotas ? dp_callers_find(core, client) : NULL;

	if (caller == NULL || core->edge.guard.security.limiter == NULL)
		return (struct qr_quota){0};
	return qr_quota_of(caller->subject, traffic, caller->guest.ticket.rates[traffic]);
}

uint32_t dp_quota_retry_us(struct dp_core *core, const struct dp_address *client,
			   enum qr_traffic traffic)
{
	qr_ns wait_ns = qr_limiter_wait(core->edge.guard.security.limiter,
					quota_of(core, client, traffic), core->now_ns);
	uint32_t wait_us;

	if (wait_ns == 0)
		return 0;
	core->stats.throttled_requests++;
	wait_us = (uint32_t)qr_earlier(wait_ns / 1000, RETRY_MAX_US) +
		  qr_crc32c(0, &core->stats.throttled_requests, sizeof(uint64_t)) % JITTER_US;
	return wait_us / WIRE_THROTTLE_UNIT_US | WIRE_THROTTLED;
}

void dp_quota_charge(struct dp_core *core, const struct dp_address *client, enum qr_traffic traffic,
		     uint32_t size_bytes)
{
	qr_limiter_charge(core->edge.guard.security.limiter, quota_of(core, client, traffic),
			  size_bytes, core->now_ns);
}

uint32_t dp_quota_portion(struct dp_core *core, const struct dp_address *client,
			  enum qr_traffic traffic, uint32_t wanted_bytes)
{
	struct qr_quota quota = quota_of(core, client, traffic);
	qr_ns recent_ns = core->now_ns - qr_earlier(core->now_ns, QR_LIMITER_CREDIT_NS / 2);

	/* A client that uses up its rate needs less in flight, and must resend what is refused. */
	if (qr_limiter_wait(core->edge.guard.security.limiter, quota, recent_ns) != 0)
		quota.rate = quota.rate / 8 + 1;
	return (uint32_t)qr_quota_portion(quota, wanted_bytes);
}

void dp_quota_limit_session(struct dp_core *core, const struct dp_address *client,
			    struct wire_session_reply *reply)
{
	uint64_t rate = quota_of(core, client, QR_APPENDS).rate;

	if (rate == 0 || reply->status != QR_OK)
		return;
	reply->retry_us = WIRE_THROTTLED;
	reply->window_chunks = (uint32_t)qr_earlier(WINDOW_MIN_CHUNKS + rate / RATE_PER_CHUNK,
						    reply->window_chunks);
}
