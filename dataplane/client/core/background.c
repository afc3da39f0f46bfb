/*
 * The public interface: when a program's polling thread sleeps and wakes. Owns the client's bell,
 * an eventfd that makes quorate_fd readable.
 */
#include "dataplane/client/quorate_background.h"

#include "dataplane/client/core/client.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* Behind this many requests, a wake-up for each new one would mostly contend for the lock. */
#define PIPELINE_MIN 256u
#define NAP_MS 1

/** Returns -1 if the process has no descriptor left. */
static int create_bell(const struct quorate_client *client)
{
	struct epoll_event event = {.events = EPOLLIN};
	int bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	if (bell < 0 || epoll_ctl(client->event_fd, EPOLL_CTL_ADD, bell, &event) == 0)
		return bell;
	(void)close(bell);
	return -1;
}

int quorate_background_plan(struct quorate_client *client)
{
	struct dp_background *background = &client->background;
	int timeout_ms = quorate_next_timeout(client);
	eventfd_t rings;

	if (background->bell < 0)
		background->bell = create_bell(client);
	if (background->has_rung)
		(void)eventfd_read(background->bell, &rings);
	background->is_napping = background->has_pipeline || background->bell < 0;
	background->has_rung = background->has_pipeline = false;
	if (background->is_napping && (timeout_ms < 0 || timeout_ms > NAP_MS))
		timeout_ms = NAP_MS;
	background->wake_ns = timeout_ms == 0  ? 0
			      : timeout_ms < 0 ? UINT64_MAX
					       : dp_time_now() + (qr_ns)timeout_ms * QR_MS;
	return timeout_ms;
}

void quorate_background_sleep(const struct quorate_client *client, int timeout_ms)
{
	if (timeout_ms != 0) {
		(void)poll(&(struct pollfd){.fd = client->event_fd, .events = POLLIN}, 1,
			   timeout_ms);
	}
}

void quorate_background_wake(struct quorate_client *client)
{
	struct dp_background *background = &client->background;

	/* After a fork the bell is still the parent's, which would never silence it. */
	if (background->wake_ns == 0 || client->process != getpid())
		return;
	background->wake_ns = 0;
	background->has_rung = true;
	(void)eventfd_write(background->bell, 1);
}

static bool would_oversleep(const struct quorate_client *client)
{
	int timeout_ms = quorate_next_timeout(client); /* rounded up, as the sleep's was */

	return timeout_ms == 0 ||
	       (timeout_ms > 0 &&
		dp_time_now() + ((qr_ns)timeout_ms + 1) * QR_MS < client->background.wake_ns);
}

void quorate_background_notify(struct quorate_client *client, uint64_t unanswered)
{
	struct dp_background *background = &client->background;
	bool is_pipelined = unanswered >= PIPELINE_MIN || background->has_backlog;

	background->has_pipeline |= is_pipelined;
	if (background->wake_ns != 0 &&
	    (is_pipelined ? !background->is_napping : would_oversleep(client)))
		quorate_background_wake(client);
}
