/*
 * Connections and deadlines. Owns the list of links and the thread that cuts the late ones; a cut
 * is shutdown(2), after which the connection's own thread finds the end and cleans up.
 *
 * The thread needs no waking for a new deadline: none is nearer than `timeout` when it is set, and
 * the thread never sleeps longer than that.
 */
#include "control/daemon/http/link.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/tls/certificate.h"

#include "consensus/base/assert.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

/* An answer may be large and a line slow: what arrives within this many timeouts is no attack. */
#define SEND_TIMEOUTS 4
#define REQUESTS_MAX 1024
#define CALLS_PER_FREE 3
#define HALF_CLOSED_MS 1000u

struct ctl_http_link {
	struct ctl_http_link *next;
	struct ctl_http_link **at; /* what points to this one */
	int descriptor;
	struct ctl_certificate *certificate; /* NULL: no TLS */
	enum ctl_http_load load;
	enum ctl_http_load resumed_load; /* after a pause */
	uint16_t *share;		 /* that counts its call or pause; or NULL */
	bool cut;
	qr_ns begun;	/* when its request was complete */
	qr_ns deadline; /* 0: none */
};

static void cut(struct ctl_http_link *link)
{
	(void)shutdown(link->descriptor, SHUT_RDWR);
	link->cut = true;
	link->deadline = 0;
}

static void *reap(void *argument)
{
	struct ctl_http_links *links = argument;

	(void)pthread_mutex_lock(&links->reaper.lock);
	while (!links->reaper.is_stopping) {
		qr_ns now = ctl_clock_now();
		qr_ns wake = now + links->timeout;

		for (struct ctl_http_link *link = links->first; link != NULL; link = link->next) {
			if (link->deadline == 0)
				continue;
			if (link->deadline <= now) {
				cut(link);
			} else if (link->deadline < wake) {
				wake = link->deadline;
			}
		}
		(void)ctl_clock_await(&links->reaper.changed, &links->reaper.lock, wake);
	}
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return NULL;
}

enum qr_error ctl_http_links_start(struct ctl_http_links *links)
{
	QR_ASSERT(links->max > 0 && links->timeout > 0);
	return ctl_thread_start(&links->reaper, reap, links) ? QR_OK : QR_NO_MEMORY;
}

/* Under the lock. */
static unsigned count_busy(const struct ctl_http_links *links)
{
	return links->count - links->loads[CTL_LOAD_NONE];
}

/* Under the lock. Give the calls some time, then shut the sockets of those that remain. */
static void hurry_calls(struct ctl_http_links *links, qr_ns timeout, int how)
{
	qr_ns until = ctl_clock_now() + timeout;
	bool has_time = true;

	while (links->loads[CTL_LOAD_CALL] > 0 && has_time)
		has_time = ctl_clock_await(&links->reaper.changed, &links->reaper.lock, until);
	for (struct ctl_http_link *link = links->first; link != NULL; link = link->next) {
		if (link->load == CTL_LOAD_CALL)
			(void)shutdown(link->descriptor, how);
	}
}

void ctl_http_links_drain(struct ctl_http_links *links)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	links->ending = true;
	hurry_calls(links, 2 * QR_SECOND, SHUT_RD);
	hurry_calls(links, QR_SECOND, SHUT_RDWR);
	while (count_busy(links) > 0)
		(void)pthread_cond_wait(&links->reaper.changed, &links->reaper.lock);
	(void)pthread_mutex_unlock(&links->reaper.lock);
}

void ctl_http_links_stop(struct ctl_http_links *links)
{
	QR_ASSERT(links->count == 0);
	ctl_thread_stop(&links->reaper);
}

/* For one more. The idle connection that waits longest has the nearest deadline of them. */
static void make_room(struct ctl_http_links *links)
{
	struct ctl_http_link *oldest = NULL;
	unsigned open = 0;

	for (struct ctl_http_link *link = links->first; link != NULL; link = link->next) {
		open += !link->cut;
		if (link->load == CTL_LOAD_NONE && !link->cut &&
		    (oldest == NULL || link->deadline <= oldest->deadline))
			oldest = link;
	}
	if (open >= links->max && oldest != NULL)
		cut(oldest);
}

struct ctl_http_link *ctl_http_link_open(struct ctl_http_links *links, int descriptor)
{
	struct ctl_http_link *link = ctl_heap_take(1, sizeof(*link));

	link->descriptor = descriptor;
	(void)pthread_mutex_lock(&links->reaper.lock);
	if (links->count >= links->max)
		make_room(links);
	link->deadline = ctl_clock_now() + links->timeout;
	link->next = links->first;
	link->at = &links->first;
	if (link->next != NULL)
		link->next->at = &link->next;
	links->first = link;
	links->count++;
	links->loads[CTL_LOAD_NONE]++;
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return link;
}

bool ctl_http_link_is_gone(const struct ctl_http_link *link)
{
	struct pollfd look = {.fd = link->descriptor, .events = POLLRDHUP};

	return poll(&look, 1, 0) > 0;
}

/* TCP shows a close and a half-close alike. The kernel's clock also ran if the daemon stalled. */
bool ctl_http_link_is_abandoned(const struct ctl_http_link *link)
{
	struct pollfd look = {.fd = link->descriptor, .events = POLLRDHUP};
	struct tcp_info info;
	socklen_t size_bytes = sizeof(info);

	if (poll(&look, 1, 0) <= 0)
		return false;
	if ((look.revents & POLLHUP) != 0)
		return true;
	return getsockopt(link->descriptor, IPPROTO_TCP, TCP_INFO, &info, &size_bytes) == 0 &&
	       (info.tcpi_last_data_recv >= HALF_CLOSED_MS ||
		ctl_clock_now() - link->begun >= HALF_CLOSED_MS * (QR_SECOND / 1000));
}

/* Under the lock. */
static void set_load(struct ctl_http_links *links, struct ctl_http_link *link,
		     enum ctl_http_load load)
{
	links->loads[link->load]--;
	links->loads[load]++;
	link->load = load;
}

static unsigned half(const struct ctl_http_links *links)
{
	return (links->max + 1) / 2;
}

/* Under the lock. */
static bool has_room(const struct ctl_http_links *links, enum ctl_http_load load)
{
	const unsigned *loads = links->loads;

	if (load == CTL_LOAD_REQUEST)
		return loads[load] < REQUESTS_MAX;
	return loads[load] < half(links) &&
	       loads[CTL_LOAD_STREAM] + loads[CTL_LOAD_CALL] + loads[CTL_LOAD_PAUSE] <
		       links->max - links->max / 4;
}

/* Under the lock. */
static void end(struct ctl_http_links *links, struct ctl_http_link *link)
{
	set_load(links, link, CTL_LOAD_NONE);
	if (link->share != NULL)
		--*link->share;
	link->share = NULL;
	link->deadline = link->cut ? 0 : ctl_clock_now() + links->timeout;
	if (links->ending)
		(void)pthread_cond_broadcast(&links->reaper.changed);
}

void ctl_http_link_close(struct ctl_http_links *links, struct ctl_http_link *link)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	end(links, link);
	*link->at = link->next;
	if (link->next != NULL)
		link->next->at = link->at;
	links->count--;
	links->loads[CTL_LOAD_NONE]--;
	(void)pthread_mutex_unlock(&links->reaper.lock);
	ctl_certificate_release(link->certificate);
	free(link);
}

void ctl_http_link_keep(struct ctl_http_link *link, struct ctl_certificate *certificate)
{
	link->certificate = certificate;
}

enum qr_error ctl_http_link_begin(struct ctl_http_links *links, struct ctl_http_link *link,
				  enum ctl_http_load load)
{
	bool is_refused;

	(void)pthread_mutex_lock(&links->reaper.lock);
	is_refused = links->ending || count_busy(links) >= links->max || !has_room(links, load);
	set_load(links, link, is_refused ? CTL_LOAD_REQUEST : load);
	link->begun = ctl_clock_now();
	link->deadline = 0;
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return is_refused ? QR_BUSY : QR_OK;
}

enum qr_error ctl_http_link_turn(struct ctl_http_links *links, struct ctl_http_link *link,
				 enum ctl_http_load load)
{
	bool is_refused;

	(void)pthread_mutex_lock(&links->reaper.lock);
	is_refused = link->load == CTL_LOAD_REQUEST &&
		     (!has_room(links, load) || (links->ending && load == CTL_LOAD_CALL));
	if (link->load == CTL_LOAD_REQUEST && !is_refused)
		set_load(links, link, load);
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return is_refused ? QR_BUSY : QR_OK;
}

enum qr_error ctl_http_link_share(struct ctl_http_links *links, struct ctl_http_link *link,
				  const char *service)
{
	unsigned hash = 0;
	uint16_t *share;

	QR_ASSERT(link->load == CTL_LOAD_CALL && link->share == NULL);
	for (; *service != '\0'; service++)
		hash = hash * 131 + (unsigned char)*service;
	share = &links->shares[hash % CTL_HTTP_SHARES];
	(void)pthread_mutex_lock(&links->reaper.lock);
	if (*share <= CALLS_PER_FREE * (half(links) - links->loads[CTL_LOAD_CALL])) {
		++*share;
		link->share = share;
	}
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return link->share != NULL ? QR_OK : QR_BUSY;
}

enum qr_error ctl_http_link_pause(struct ctl_http_links *links, struct ctl_http_link *link,
				  uint64_t account)
{
	uint16_t *share = &links->pauses[account % CTL_HTTP_SHARES];

	QR_ASSERT(link->share == NULL);
	(void)pthread_mutex_lock(&links->reaper.lock);
	if (*share + links->loads[CTL_LOAD_PAUSE] < links->max / 4 &&
	    has_room(links, CTL_LOAD_PAUSE)) {
		++*share;
		link->share = share;
		link->resumed_load = link->load;
		link->deadline = 0;
		set_load(links, link, CTL_LOAD_PAUSE);
	}
	(void)pthread_mutex_unlock(&links->reaper.lock);
	return link->share != NULL ? QR_OK : QR_BUSY;
}

void ctl_http_link_resume(struct ctl_http_links *links, struct ctl_http_link *link)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	end(links, link);
	set_load(links, link, link->resumed_load);
	if (link->load != CTL_LOAD_NONE) /* else the body is still to come, within the deadline */
		link->deadline = 0;
	(void)pthread_mutex_unlock(&links->reaper.lock);
}

void ctl_http_link_cut(struct ctl_http_links *links, struct ctl_http_link *link)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	cut(link);
	(void)pthread_mutex_unlock(&links->reaper.lock);
}

static void set_deadline(struct ctl_http_links *links, struct ctl_http_link *link, qr_ns deadline)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	link->deadline = link->cut ? 0 : deadline;
	(void)pthread_mutex_unlock(&links->reaper.lock);
}

void ctl_http_link_send(struct ctl_http_links *links, struct ctl_http_link *link)
{
	set_deadline(links, link, ctl_clock_now() + SEND_TIMEOUTS * links->timeout);
}

void ctl_http_link_rest(struct ctl_http_links *links, struct ctl_http_link *link)
{
	set_deadline(links, link, 0);
}

void ctl_http_link_end(struct ctl_http_links *links, struct ctl_http_link *link)
{
	(void)pthread_mutex_lock(&links->reaper.lock);
	end(links, link);
	(void)pthread_mutex_unlock(&links->reaper.lock);
}
