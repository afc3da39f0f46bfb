/*
 * What connections and handlers ask of their event loop.
 */
#include "control/gateway/server/gateway.h"

#include "control/shared/base/clock.h"

#include <sys/epoll.h>

#define TURN_NS (20 * QR_MS)

void kafka_gateway_watch(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	struct epoll_event event = {.events = events, .data.ptr = watch};

	if (watch->is_added && watch->events == events)
		return;
	/* If the kernel has no room, the descriptor stays silent until a timeout closes it. */
	if (epoll_ctl(gateway->epoll_fd, watch->is_added ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, watch->fd,
		      &event) == 0) {
		watch->is_added = true;
		watch->events = events;
	}
}

bool kafka_gateway_must_yield(struct kafka_gateway *gateway)
{
	if (ctl_clock_now() < gateway->now_ns + TURN_NS)
		return false;
	kafka_gateway_wake_at(gateway, 0);
	return true;
}

bool kafka_gateway_serves_undecided(const struct kafka_gateway *gateway, int8_t isolation_level)
{
	return isolation_level == 0 && !gateway->is_strict;
}
