/*
 * A call's way through a pool: the choice of an instance, the retry budget, and what the outcome
 * does to the figures and the breaker. A call owns a reference to its pool, and to each member and
 * instance that it tried.
 *
 * A breaker exists to send calls to better instances. So when every breaker is open, instances that
 * still answer keep getting the calls, and silent ones are probed every second whatever their
 * back-off. The other calls fail at once, and do not pile up behind an instance that hangs.
 */
#include "control/daemon/services/balance/pool.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stddef.h>
#include <stdio.h>

static struct ctl_pool_member *member_of(struct ctl_ticket *ticket)
{
	return (struct ctl_pool_member *)(void *)((char *)ticket -
						  offsetof(struct ctl_pool_member, ticket));
}

static uint64_t in_flight(struct ctl_ticket *ticket)
{
	const struct ctl_pool_track *track = member_of(ticket)->track;

	return track != NULL ? track->usage.in_flight : 0;
}

/*
 * The power of two choices: of two different instances, drawn by weight, the one with fewer calls
 * in flight per weight. A lighter second one competes only in proportion to its weight; otherwise a
 * canary of weight 1 would get every call that finds its partner of weight 100 busy.
 */
static struct ctl_pool_member *draw(struct ctl_pool *pool, enum ctl_tier tier,
				    const struct ctl_balance_call *call)
{
	struct qr_prng *prng = &pool->shared->prng;
	struct ctl_ticket *except[CTL_BALANCE_TRIES_MAX];
	struct ctl_ticket *first;
	struct ctl_ticket *second;

	for (unsigned i = 0; i < call->tries; i++)
		except[i] = &call->own.members[i]->ticket;
	first = ctl_lottery_draw(&pool->tiers[tier], prng, except, call->tries);
	if (first == NULL)
		return NULL;
	if (in_flight(first) == 0)
		return member_of(first);
	except[call->tries] = first;
	second = ctl_lottery_draw(&pool->tiers[tier], prng, except, call->tries + 1);
	if (second != NULL && qr_prng_below(prng, first->weight) < second->weight &&
	    in_flight(second) * first->weight < in_flight(first) * second->weight)
		return member_of(second);
	return member_of(first);
}

static struct ctl_pool_member *draw_sound(struct ctl_pool *pool,
					  const struct ctl_balance_call *call)
{
	struct ctl_pool_member *member = draw(pool, CTL_TIER_NEAR, call);

	return member != NULL ? member : draw(pool, CTL_TIER_FAR, call);
}

/* The track whose probe is due first, or NULL. */
static struct ctl_pool_track *next_probe(struct ctl_pool *pool, bool has_sound, qr_ns *ret_due)
{
	struct ctl_pool_track *next = NULL;

	*ret_due = UINT64_MAX;
	for (unsigned level = 0; level < CTL_BREAKER_LEVELS; level++) {
		struct ctl_pool_track *track = TAILQ_FIRST(&pool->queues[level]);
		qr_ns back_off = ctl_breaker_back_off(has_sound ? level : 0);

		if (track != NULL && track->queued_ns + back_off < *ret_due) {
			*ret_due = track->queued_ns + back_off;
			next = track;
		}
	}
	return next;
}

/*
 * The next probe is scheduled when this one starts, so a probe that never ends blocks nothing. An
 * outage of the whole service does not grow the back-offs: all instances must return together.
 */
static struct ctl_pool_member *take_probe(struct ctl_pool *pool, struct ctl_balance_call *call,
					  qr_ns now)
{
	bool has_sound = pool->tiers[CTL_TIER_NEAR].weight + pool->tiers[CTL_TIER_FAR].weight > 0;
	struct ctl_pool_track *track;
	qr_ns due;

	if (pool->queued == 0)
		return NULL;
	if (has_sound && ++pool->calls_since_probe < CTL_POOL_CALLS_PER_PROBE)
		return NULL;
	track = next_probe(pool, has_sound, &due);
	if (due > now) {
		call->retry_after_ms = (uint32_t)((due - now + 999999) / 1000000);
		return NULL;
	}
	if (has_sound && track->breaker.level + 1 < CTL_BREAKER_LEVELS)
		track->breaker.level++;
	ctl_pool_requeue(pool, track, now);
	pool->calls_since_probe = 0;
	return track->member;
}

static void begin_try(struct ctl_balance_call *call, struct ctl_pool_member *member, bool is_probe)
{
	if (member->track == NULL) {
		member->track = ctl_heap_take(1, sizeof(*member->track));
		member->track->member = member;
		TAILQ_INSERT_TAIL(&call->own.pool->tracks, member->track, in_pool);
	}
	member->references++;
	member->track->usage.in_flight++;
	member->track->breaker.probes += is_probe;
	call->instance = ctl_instance_keep(member->instance);
	call->own.instances[call->tries] = call->instance;
	call->own.members[call->tries++] = member;
	call->own.round = member->track->breaker.round;
	call->own.is_probe = is_probe;
	call->own.is_reported = false;
	call->own.has_failed = false;
}

static void end_probe(struct ctl_balance_call *call, struct ctl_breaker *breaker)
{
	if (call->own.is_probe && breaker->probes > 0 && call->own.round == breaker->round)
		breaker->probes--;
	call->own.is_probe = false;
}

static void end_try(struct ctl_balance_call *call)
{
	struct ctl_pool_track *track = call->own.members[call->tries - 1]->track;

	end_probe(call, &track->breaker);
	track->usage.in_flight--;
}

static enum ctl_pick pick_first(struct ctl_pool *pool, struct ctl_balance_call *call, qr_ns now)
{
	struct ctl_pool_member *probe = take_probe(pool, call, now);
	struct ctl_pool_member *member = probe != NULL ? probe : draw_sound(pool, call);

	if (member == NULL)
		member = draw(pool, CTL_TIER_LAST_RESORT, call);
	if (member != NULL) {
		begin_try(call, member, probe != NULL);
		return CTL_PICK_OK;
	}
	if (pool->queued > 0)
		return CTL_PICK_ALL_EJECTED;
	return LIST_EMPTY(&pool->members) ? CTL_PICK_NO_INSTANCE : CTL_PICK_NONE_PASSING;
}

static enum ctl_pick pick_again(struct ctl_pool *pool, struct ctl_balance_call *call, qr_ns now)
{
	struct ctl_recent recent = ctl_usage_recent(&pool->usage, now);
	uint64_t calls = (uint64_t)recent.requests + pool->usage.in_flight;
	struct ctl_pool_member *member =
		call->tries < CTL_BALANCE_TRIES_MAX ? draw_sound(pool, call) : NULL;

	if (member == NULL)
		return CTL_PICK_ALL_TRIED;
	if (recent.retries >= CTL_POOL_RETRY_FLOOR + calls / CTL_POOL_CALLS_PER_RETRY) {
		pool->retries_denied++;
		return CTL_PICK_NO_BUDGET;
	}
	pool->retries++;
	ctl_usage_current(&pool->usage, now)->retries++;
	end_try(call);
	begin_try(call, member, false);
	return CTL_PICK_OK;
}

enum ctl_pick ctl_pool_pick(struct ctl_pool *pool, struct ctl_balance_call *call, qr_ns now)
{
	if (call->tries > 0)
		return pick_again(pool, call, now);
	if (call->own.pool == NULL) {
		call->own.pool = pool;
		pool->references++;
		pool->usage.in_flight++;
	}
	call->own.refusal = pick_first(pool, call, now);
	return call->own.refusal;
}

/* ---- outcomes ---- */

static void note_error(struct ctl_usage_counters *usage, const struct ctl_balance_outcome *outcome,
		       struct ctl_moment now)
{
	static const char *const causes[CTL_CAUSES] = {
		[CTL_CAUSE_CONNECT] = "cannot connect",
		[CTL_CAUSE_FORBIDDEN] = "its address is outside the allow-list",
		[CTL_CAUSE_TIMEOUT] = "no answer before the deadline",
		[CTL_CAUSE_RESET] = "it closed the connection",
		[CTL_CAUSE_PROTOCOL] = "its answer is not valid HTTP",
	};
	char status[48];

	if (outcome->cause == CTL_CAUSE_NONE) {
		(void)snprintf(status, sizeof(status), "it answered with status %u",
			       outcome->status);
		ctl_usage_fail(usage, status, now);
	} else if (outcome->detail != NULL && outcome->detail[0] != '\0') {
		ctl_usage_fail(usage, outcome->detail, now);
	} else {
		ctl_usage_fail(usage, causes[outcome->cause], now);
	}
}

static void succeed(struct ctl_balance_call *call, struct ctl_pool_member *member,
		    struct ctl_moment now)
{
	struct ctl_breaker *breaker = &member->track->breaker;

	call->own.streak = breaker->streak;
	if (call->own.round != breaker->round || !ctl_breaker_succeed(breaker, now))
		return;
	call->own.round = breaker->round;
	ctl_pool_trip(call->own.pool, member, "a call succeeded");
	ctl_pool_place(call->own.pool, member, now.ns);
}

static void fail(struct ctl_balance_call *call, struct ctl_pool_member *member,
		 const struct ctl_balance_outcome *outcome, struct ctl_moment now)
{
	struct ctl_pool *pool = call->own.pool;
	struct ctl_pool_track *track = member->track;

	call->own.has_failed = true;
	note_error(&track->usage, outcome, now);
	if (member->instance == NULL)
		return;
	TAILQ_REMOVE(&pool->tracks, track, in_pool);
	TAILQ_INSERT_HEAD(&pool->tracks, track, in_pool);
	if (call->own.round != track->breaker.round ||
	    (outcome->cause == CTL_CAUSE_TIMEOUT && outcome->is_impatient))
		return;
	/* Its header ended the streak too early: an instance may break off every body. */
	if (call->own.is_reported && track->breaker.streak < call->own.streak)
		track->breaker.streak = call->own.streak;
	if (ctl_breaker_fail(&track->breaker, outcome->cause == CTL_CAUSE_NONE, now))
		ctl_pool_trip(pool, member, track->usage.last_error);
	ctl_pool_place(pool, member, now.ns);
}

void ctl_pool_report(struct ctl_balance_call *call, const struct ctl_balance_outcome *outcome,
		     struct ctl_moment now)
{
	struct ctl_pool_member *member;

	QR_ASSERT(call->tries > 0);
	if (call->own.has_failed)
		return;
	member = call->own.members[call->tries - 1];
	end_probe(call, &member->track->breaker);
	if (!call->own.is_reported)
		ctl_usage_count(&member->track->usage, now.ns);
	if (!call->own.is_reported && outcome->cause != CTL_CAUSE_ABANDONED) {
		(void)ctl_usage_time(&member->track->usage, outcome->latency_ns, now.ns);
		call->own.waited_ns += outcome->latency_ns;
		call->own.is_timed = true;
	}
	if (outcome->cause == CTL_CAUSE_NONE && outcome->status < 500) {
		if (!call->own.is_reported)
			succeed(call, member, now);
	} else if (outcome->cause != CTL_CAUSE_ABANDONED) {
		fail(call, member, outcome, now);
	}
	call->own.is_reported = true;
}

static const char *refusal_text(enum ctl_pick refusal)
{
	if (refusal == CTL_PICK_ALL_EJECTED)
		return "the breakers of all instances are open";
	return refusal == CTL_PICK_NO_INSTANCE ? "the service has no instance"
					       : "no instance passes its health check";
}

void ctl_pool_end(struct ctl_balance_call *call, struct ctl_moment now)
{
	struct ctl_pool *pool = call->own.pool;

	pool->usage.in_flight--;
	ctl_usage_count(&pool->usage, now.ns);
	if (call->own.is_timed)
		pool->latency[ctl_usage_time(&pool->usage, call->own.waited_ns, now.ns)]++;
	if (call->tries == 0) {
		ctl_usage_fail(&pool->usage, refusal_text(call->own.refusal), now);
	} else {
		const struct ctl_pool_track *last = call->own.members[call->tries - 1]->track;

		if (call->own.has_failed)
			ctl_usage_fail(&pool->usage, last->usage.last_error, now);
		end_try(call);
	}
	for (unsigned i = 0; i < call->tries; i++) {
		ctl_pool_member_drop(call->own.members[i]);
		ctl_instance_drop(call->own.instances[i]);
	}
	ctl_pool_drop(pool);
	call->own.pool = NULL;
}
