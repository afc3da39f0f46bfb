/*
 * A counting semaphore for bytes. Small amounts are not counted, so ordinary requests never wait
 * behind large ones; the limit on concurrent requests bounds their sum.
 */
#include "control/daemon/http/budget.h"

#include "control/shared/base/clock.h"

#define SMALL_BYTES ((size_t)128 << 10)
#define PATIENCE_NS ((qr_ns)10 * 1000000000)

bool ctl_http_budget_take(struct ctl_http_budget *budget, size_t size_bytes)
{
	qr_ns until_ns = ctl_clock_now() + PATIENCE_NS;
	bool has_time = true;

	if (size_bytes <= SMALL_BYTES)
		return true;
	(void)pthread_mutex_lock(&budget->lock);
	while (has_time && budget->free_bytes < size_bytes)
		has_time = ctl_clock_await(&budget->returned, &budget->lock, until_ns);
	if (has_time)
		budget->free_bytes -= size_bytes;
	(void)pthread_mutex_unlock(&budget->lock);
	return has_time;
}

void ctl_http_budget_return(struct ctl_http_budget *budget, size_t size_bytes)
{
	if (size_bytes <= SMALL_BYTES)
		return;
	(void)pthread_mutex_lock(&budget->lock);
	budget->free_bytes += size_bytes;
	(void)pthread_cond_broadcast(&budget->returned);
	(void)pthread_mutex_unlock(&budget->lock);
}
