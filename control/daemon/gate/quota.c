/*
 * Owns the daemon's limiter, and the line before it. A crash forgives all debts.
 *
 * Bytes pass only while their account has no debt, and are charged in the same step. So parallel
 * requests pass one by one, in their order of arrival, and one that gives up has cost nothing.
 *
 * A request waits before it takes memory for a large body, or a client of the cluster. The size of
 * a page, and of a chunked or compressed body, is not known then. Such a request first takes one of
 * its account's few turns, and waits again when it has its size. The turns keep a subject from
 * filling the memory that all share with what has to wait.
 */
#include "control/daemon/gate/quota.h"
#include "control/daemon/gate/internal.h"
#include "control/daemon/gate/life.h"

#include "control/daemon/http/intake.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/quotas.h"

#include "consensus/base/assert.h"

#include <stdlib.h>

#define NAP_NS (QR_SECOND / 4)
#define HOLD_NS (60 * QR_SECOND) /* the longest wait of a body or a page that is in memory */
#define TURNS_MAX 4u
/* A turn lapses in the time that these bytes take, so a slow request stops no other. */
#define TURN_BYTES (64u << 10)

struct turn {
	const void *request;
	uint64_t account;
	qr_ns until_ns;
	struct turn *next;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the three below */
static struct qr_limiter limiter;
static TAILQ_HEAD(, ctl_quota_wait) line = TAILQ_HEAD_INITIALIZER(line);
static struct turn *_Atomic turns;

struct qr_quota ctl_quota_in(const struct ctl_state *state, const struct ctl_http_caller *caller,
			     enum qr_traffic traffic)
{
	if (caller->via == CTL_VIA_NONE || ctl_gate_could_hold_key(caller))
		return (struct qr_quota){0};
	return ctl_quotas_find(ctl_identity_quotas(ctl_state_identity(state)), caller->subject,
			       traffic);
}

struct ctl_quota_wait ctl_quota_wait_for(struct ctl_gate *gate,
					 const struct ctl_http_caller *caller,
					 enum qr_traffic traffic, uint64_t size_bytes)
{
	struct qr_quota quota =
		ctl_quota_in(ctl_ledger_lock(gate->daemon->ledger), caller, traffic);

	ctl_ledger_unlock(gate->daemon->ledger);
	return (struct ctl_quota_wait){gate,
				       caller,
				       traffic,
				       quota,
				       size_bytes,
				       .deadline_ns = UINT64_MAX,
				       .woken = PTHREAD_COND_INITIALIZER};
}

/* ---- the line; all under the lock ---- */

static struct ctl_quota_wait *first_of(uint64_t account)
{
	struct ctl_quota_wait *wait;

	TAILQ_FOREACH (wait, &line, link) {
		if (wait->quota.account == account)
			break;
	}
	return wait;
}

static void wake_first(uint64_t account)
{
	struct ctl_quota_wait *first = first_of(account);

	if (first != NULL)
		(void)pthread_cond_signal(&first->woken);
}

static void join(struct ctl_quota_wait *wait)
{
	struct ctl_quota_wait *behind = wait->holds_memory ? TAILQ_FIRST(&line) : NULL;

	while (behind != NULL && behind->holds_memory)
		behind = TAILQ_NEXT(behind, link);
	if (behind != NULL) {
		TAILQ_INSERT_BEFORE(behind, wait, link);
	} else {
		TAILQ_INSERT_TAIL(&line, wait, link);
	}
	wait->is_in_line = true;
}

static void leave(struct ctl_quota_wait *wait)
{
	TAILQ_REMOVE(&line, wait, link);
	wait->is_in_line = false;
	wake_first(wait->quota.account);
}

/* Drop the turns that have lapsed, and that of this request. */
static void drop_turns(const void *request, qr_ns now_ns)
{
	struct turn *kept = NULL;

	for (struct turn *turn = turns, *next; turn != NULL; turn = next) {
		next = turn->next;
		if (turn->request == request || turn->until_ns <= now_ns) {
			wake_first(turn->account);
			free(turn);
		} else {
			turn->next = kept;
			kept = turn;
		}
	}
	turns = kept;
}

/* Returns 0 if the request has taken a turn, else the time until one lapses. */
static qr_ns take_turn(const struct ctl_quota_wait *wait, qr_ns now_ns)
{
	qr_ns length_ns = qr_earlier(TURN_BYTES * QR_SECOND / wait->quota.rate, QR_SECOND);
	qr_ns soonest_ns = UINT64_MAX;
	unsigned count = 0;
	struct turn *turn;

	drop_turns(NULL, now_ns);
	for (turn = turns; turn != NULL; turn = turn->next) {
		if (turn->account == wait->quota.account) {
			soonest_ns = qr_earlier(soonest_ns, turn->until_ns);
			count++;
		}
	}
	if (count >= TURNS_MAX)
		return soonest_ns - now_ns;
	turn = ctl_heap_take(1, sizeof(*turn));
	*turn = (struct turn){wait->unsized, wait->quota.account, now_ns + length_ns, turns};
	turns = turn;
	return 0;
}

/* Returns 0 if the wait is over, else the time until it is worth another try. */
static qr_ns try_to_pass(struct ctl_quota_wait *wait, qr_ns now_ns)
{
	qr_ns delay_ns = 0;

	QR_ASSERT(!wait->has_passed);
	if (!wait->is_in_line)
		join(wait);
	if (wait->quota.rate != 0) {
		delay_ns = first_of(wait->quota.account) == wait
				   ? qr_limiter_wait(&limiter, wait->quota, now_ns)
				   : NAP_NS;
		if (delay_ns == 0 && wait->unsized != NULL)
			delay_ns = take_turn(wait, now_ns);
	}
	if (delay_ns == 0) {
		QR_ASSERT(wait->size_bytes <= UINT32_MAX);
		qr_limiter_charge(&limiter, wait->quota, (uint32_t)wait->size_bytes, now_ns);
		leave(wait);
		wait->has_passed = true;
	}
	return delay_ns;
}

/* ---- waiting ---- */

bool ctl_quota_nap(void *context)
{
	struct ctl_quota_wait *wait = context;
	struct qr_quota quota = wait->quota;
	qr_ns now_ns = ctl_clock_now();
	qr_ns delay_ns;

	if (wait->is_in_line) {
		quota = ctl_quota_wait_for(wait->gate, wait->caller, wait->traffic, 0).quota;
	} else if (quota.rate == 0) {
		return false;
	}
	(void)pthread_mutex_lock(&lock);
	wait->quota = quota;
	delay_ns = try_to_pass(wait, now_ns);
	if (delay_ns != 0)
		(void)ctl_clock_await(&wait->woken, &lock, now_ns + qr_earlier(delay_ns, NAP_NS));
	(void)pthread_mutex_unlock(&lock);
	if (delay_ns != 0)
		wait->gate->daemon->tally.throttled_ns += ctl_clock_now() - now_ns;
	return delay_ns != 0 && now_ns < wait->deadline_ns;
}

void ctl_quota_leave(struct ctl_quota_wait *wait)
{
	if (!wait->is_in_line)
		return;
	(void)pthread_mutex_lock(&lock);
	leave(wait);
	(void)pthread_mutex_unlock(&lock);
}

void ctl_quota_end_turn(const struct ctl_http_call *call)
{
	if (turns == NULL)
		return;
	(void)pthread_mutex_lock(&lock);
	drop_turns(call->request, ctl_clock_now());
	(void)pthread_mutex_unlock(&lock);
}

/* The caller may have lost its right while it waited. An answer that is ready must stay intact. */
static bool admit_again(const struct ctl_http_call *call, struct ctl_http_caller *caller)
{
	struct ctl_http_answer refusal = {0};

	ctl_http_caller_fini(caller);
	if (ctl_gate_guard.admit(&(struct ctl_http_call){call->daemon, call->request, &refusal},
				 caller))
		return true;
	ctl_http_answer_fini(call->answer);
	*call->answer = refusal;
	return false;
}

static bool await(const struct ctl_http_call *call, struct ctl_http_caller *caller,
		  struct ctl_quota_wait *wait)
{
	bool is_over;

	(void)pthread_mutex_lock(&lock);
	drop_turns(call->request, ctl_clock_now());
	is_over = try_to_pass(wait, ctl_clock_now()) == 0;
	(void)pthread_mutex_unlock(&lock);
	if (is_over)
		return true;
	is_over = ctl_http_pause(call, wait->quota.account, ctl_quota_nap, wait);
	ctl_quota_leave(wait);
	if (is_over && !wait->has_passed) {
		ctl_http_problem(call->answer, 429, "too-many-requests",
				 "try again, with fewer requests at a time",
				 "the request has waited a minute for its caller's quota");
		call->answer->retry_after_s = 1;
	}
	return wait->has_passed && admit_again(call, caller);
}

/* The size of a body, if its headers tell it; else UINT64_MAX. */
static uint64_t announced_bytes(const struct ctl_http_request *request)
{
	const char *length = ctl_http_header(request, "Content-Length");

	if (ctl_http_header(request, "Transfer-Encoding") != NULL ||
	    ctl_http_intake_compression(request) != 0)
		return UINT64_MAX;
	return length != NULL ? strtoull(length, NULL, 10) : 0;
}

bool ctl_quota_throttle(const struct ctl_http_call *call, struct ctl_http_caller *caller,
			enum ctl_http_stage stage)
{
	const struct ctl_http_request *request = call->request;
	enum ctl_http_rule rule = request->route->rule;
	bool is_read = rule == CTL_RULE_LOG_READ;
	struct ctl_quota_wait wait;
	uint64_t size_bytes;

	if (!is_read && rule != CTL_RULE_LOG_APPEND && rule != CTL_RULE_TRANSACT)
		return true;
	size_bytes = is_read ? UINT64_MAX : announced_bytes(request);
	if (stage != CTL_STAGE_ADMITTED) {
		if (size_bytes != UINT64_MAX ||
		    stage != (is_read ? CTL_STAGE_ANSWER : CTL_STAGE_BODY))
			return true;
		size_bytes = is_read ? call->answer->text_bytes : request->raw_bytes;
		if (size_bytes == 0)
			return true;
	}
	wait = ctl_quota_wait_for(call->daemon->gate, caller, is_read ? QR_READS : QR_APPENDS,
				  size_bytes != UINT64_MAX ? size_bytes : 0);
	wait.unsized = size_bytes == UINT64_MAX ? request : NULL;
	wait.holds_memory = stage != CTL_STAGE_ADMITTED;
	if (wait.holds_memory)
		wait.deadline_ns = ctl_clock_now() + HOLD_NS;
	return wait.quota.rate == 0 || await(call, caller, &wait);
}
