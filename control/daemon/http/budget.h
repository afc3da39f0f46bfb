/*
 * Memory that concurrent requests share. Any thread.
 */
#ifndef CTL_HTTP_BUDGET_H
#define CTL_HTTP_BUDGET_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct ctl_http_budget {
	pthread_mutex_t lock;
	pthread_cond_t returned;
	size_t free_bytes;
};

#define CTL_HTTP_BUDGET(size_bytes)                                                                \
	((struct ctl_http_budget){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER,             \
				  (size_bytes)})

/** Wait up to ten seconds for room. Returns false if there is none by then. */
bool ctl_http_budget_take(struct ctl_http_budget *budget, size_t size_bytes);
/** Give back exactly what one call has taken. */
void ctl_http_budget_return(struct ctl_http_budget *budget, size_t size_bytes);

#endif
