/*
 * A counting semaphore for bytes. Small amounts are not counted, so ordinary requests never wait
 * behind large ones; the limit on concurrent requests bounds their sum.
 */
#include "control/daemon/http/budget.h"

#include "control/shared/base/clock.h"

#define SMALL_BYTES ((size_t)128 << 10)
#define PATIENCE_NS ((qr_ns)10 * 1000000000)

struct ctl_http_waiter {
	struct ctl_http_waiter *next;
	qr_ns since_ns;
};

static int64_t counted(size_t size_bytes)
{
	return size_bytes > SMALL_BYTES ? (int64_t)size_bytes : 0;
}

bool ctl_http_budget_await(struct ctl_http_budget *budget, size_t size_bytes, qr_ns since_ns,
			   qr_ns until_ns)
{
	struct ctl_http_waiter waiter = {.since_ns = since_ns};
	struct ctl_http_waiter **at = &budget->line;
	bool has_time = true;

	(void)pthread_mutex_lock(&budget->lock);
	while (*at != NULL && (*at)->since_ns <= since_ns)
		at = &(*at)->next;
	waiter.next = *at;
	*at = &waiter;
	while (has_time && (budget->line != &waiter || budget->free_bytes < counted(size_bytes)))
		has_time = ctl_clock_await(&budget->returned, &budget->lock, until_ns);
	if (has_time)
		budget->free_bytes -= counted(size_bytes);
	for (at = &budget->line; *at != &waiter;)
		at = &(*at)->next;
	*at = waiter.next;
	if (at == &budget->line && budget->free_bytes > 0) /* the next in line may fit too */
		(void)pthread_cond_broadcast(&budget->returned);
	(void)pthread_mutex_unlock(&budget->lock);
	return has_time;
}

bool ctl_http_budget_take(struct ctl_http_budget *budget, size_t size_bytes)
{
	qr_ns now_ns = ctl_clock_now();

	return counted(size_bytes) == 0 ||
	       ctl_http_budget_await(budget, size_bytes, now_ns, now_ns + PATIENCE_NS);
}

void ctl_http_budget_keep(struct ctl_http_budget *budget, size_t taken_bytes, size_t kept_bytes)
{
	if (counted(taken_bytes) == counted(kept_bytes))
		return;
	(void)pthread_mutex_lock(&budget->lock);
	budget->free_bytes += counted(taken_bytes) - counted(kept_bytes);
	(void)pthread_cond_broadcast(&budget->returned);
	(void)pthread_mutex_unlock(&budget->lock);
}

void ctl_http_budget_return(struct ctl_http_budget *budget, size_t size_bytes)
{
	ctl_http_budget_keep(budget, size_bytes, 0);
}

bool ctl_http_budget_is_short(struct ctl_http_budget *budget)
{
	bool is_short;

	(void)pthread_mutex_lock(&budget->lock);
	is_short = budget->line != NULL && budget->line->since_ns + PATIENCE_NS < ctl_clock_now();
	(void)pthread_mutex_unlock(&budget->lock);
	return is_short;
}
