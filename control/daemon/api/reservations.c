/* Owns this daemon's list of reservations. A crash ends them together with their requests. */
#include "control/daemon/api/reservations.h"

#include <pthread.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct ctl_reservation *newest;

void ctl_reservations_lock(void)
{
	(void)pthread_mutex_lock(&lock);
}

void ctl_reservations_unlock(struct ctl_reservation *placed)
{
	if (placed != NULL) {
		placed->next = newest;
		newest = placed;
	}
	(void)pthread_mutex_unlock(&lock);
}

void ctl_reservations_release(const struct ctl_reservation *reservation)
{
	struct ctl_reservation **link = &newest;

	ctl_reservations_lock();
	while (*link != NULL && *link != reservation)
		link = &(*link)->next;
	if (*link != NULL)
		*link = reservation->next;
	ctl_reservations_unlock(NULL);
}

struct ctl_reservation ctl_reservations_sum(const struct ctl_state *state,
					    const struct ctl_reservation *own)
{
	struct ctl_reservation sum = {0};

	for (const struct ctl_reservation *at = newest; at != NULL; at = at->next) {
		const struct ctl_state_log *known = ctl_state_find_log(state, at->log);

		if (at == own)
			sum = (struct ctl_reservation){0};
		if (strcmp(at->log, own->log) == 0 ||
		    (known != NULL && known->partition_count > at->first))
			continue;
		sum.partitions += at->partitions;
		for (qr_node node = 1; node <= QR_NODE_MAX; node++)
			sum.replicas[node] += at->replicas[node];
	}
	return sum;
}
