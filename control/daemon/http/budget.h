/*
 * Memory that concurrent requests share. Any thread.
 */
#ifndef CTL_HTTP_BUDGET_H
#define CTL_HTTP_BUDGET_H

#include "consensus/base/types.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct ctl_http_budget {
	pthread_mutex_t lock;
	pthread_cond_t returned;
	int64_t free_bytes;	      /* negative: holders have kept more than they took */
	struct ctl_http_waiter *line; /* in the order of their first tries */
};

#define CTL_HTTP_BUDGET(size_bytes)                                                                \
	((struct ctl_http_budget){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,             \
				  (int64_t)(size_bytes), NULL})

/** Wait up to ten seconds for room. Returns false if there is none by then. */
bool ctl_http_budget_take(struct ctl_http_budget *budget, size_t size_bytes);
/**
 * Wait for room until `until_ns`, after those who have waited since an earlier time. A caller that
 * tries again with the same `since_ns` keeps its place.
 */
bool ctl_http_budget_await(struct ctl_http_budget *budget, size_t size_bytes, qr_ns since_ns,
			   qr_ns until_ns);
/** Replace what one call has taken by another amount, without waiting. */
void ctl_http_budget_keep(struct ctl_http_budget *budget, size_t taken_bytes, size_t kept_bytes);
/** True if a caller has waited for over ten seconds. */
bool ctl_http_budget_is_short(struct ctl_http_budget *budget);
/** Give back exactly what one call has taken or kept. */
void ctl_http_budget_return(struct ctl_http_budget *budget, size_t size_bytes);

#endif
