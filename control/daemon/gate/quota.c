/*
 * A request waits before it takes memory for a large body, or a client of the cluster. Owns the
 * daemon's limiter. A crash forgives all debts.
 */
#include "control/daemon/gate/quota.h"
#include "control/daemon/gate/internal.h"
#include "control/daemon/gate/life.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/quotas.h"

#include <poll.h>

#define NAP_NS (CTL_GATE_SECOND / 4)

static struct qr_limiter limiter;

struct qr_quota ctl_quota_in(const struct ctl_state *state, const struct ctl_http_caller *caller,
			     enum qr_traffic traffic)
{
	if (caller->via == CTL_VIA_NONE || ctl_gate_could_hold_key(caller))
		return (struct qr_quota){0};
	return ctl_quotas_find(ctl_identity_quotas(ctl_state_identity(state)), caller->subject,
			       traffic);
}

struct ctl_quota_wait ctl_quota_charge(struct ctl_gate *gate, const struct ctl_http_caller *caller,
				       enum qr_traffic traffic, size_t size_bytes)
{
	struct qr_quota quota =
		ctl_quota_in(ctl_ledger_lock(gate->daemon->ledger), caller, traffic);
	qr_ns now_ns = ctl_clock_now();
	qr_ns wait_ns;

	ctl_ledger_unlock(gate->daemon->ledger);
	qr_limiter_charge(&limiter, quota, (uint32_t)size_bytes, now_ns);
	wait_ns = qr_limiter_wait(&limiter, quota, now_ns);
	return (struct ctl_quota_wait){gate, caller, traffic, quota,
				       wait_ns != 0 ? now_ns + wait_ns : 0};
}

bool ctl_quota_nap(void *context)
{
	const struct ctl_quota_wait *wait = context;
	qr_ns now_ns = ctl_clock_now();

	if (now_ns >= wait->until_ns ||
	    ctl_quota_charge(wait->gate, wait->caller, wait->traffic, 0).quota.rate !=
		    wait->quota.rate)
		return false;
	(void)poll(NULL, 0, ctl_clock_poll_ms(now_ns, qr_earlier(wait->until_ns, now_ns + NAP_NS)));
	wait->gate->daemon->tally.throttled_ns += ctl_clock_now() - now_ns;
	return true;
}

static struct ctl_quota_wait charge_call(const struct ctl_http_call *call, size_t size_bytes)
{
	enum ctl_http_rule rule = call->request->route->rule;

	if (rule != CTL_RULE_LOG_APPEND && rule != CTL_RULE_TRANSACT && rule != CTL_RULE_LOG_READ)
		return (struct ctl_quota_wait){0};
	return ctl_quota_charge(call->daemon->gate, &call->request->caller,
				rule == CTL_RULE_LOG_READ ? QR_READS : QR_APPENDS, size_bytes);
}

bool ctl_quota_throttle(const struct ctl_http_call *call, struct ctl_http_caller *caller)
{
	struct ctl_quota_wait wait = charge_call(call, 0);

	if (wait.until_ns == 0)
		return true;
	if (!ctl_http_pause(call, wait.quota.account, ctl_quota_nap, &wait))
		return false;
	ctl_http_caller_fini(caller); /* it may have lost its right meanwhile */
	return ctl_gate_guard.admit(call, caller);
}

void ctl_quota_finish(const struct ctl_http_call *call)
{
	(void)charge_call(call, call->request->raw_bytes + call->answer->text_bytes);
}
