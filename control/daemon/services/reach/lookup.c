/*
 * getaddrinfo has no deadline and cannot be cancelled, so each lookup runs in a detached thread.
 * That thread and the caller both hold the lookup, and the last one to drop it frees it.
 */
#include "control/daemon/services/reach/lookup.h"

#include "control/shared/base/heap.h"

#include "consensus/base/address.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

struct ctl_lookup {
	char *name;
	int eventfd;
	atomic_uint holders;
	atomic_bool is_done; /* set after `result` is written, and read before it */
	struct ctl_lookup_result result;
};

void ctl_lookup_drop(struct ctl_lookup *lookup)
{
	if (lookup == NULL || atomic_fetch_sub(&lookup->holders, 1) > 1)
		return;
	if (lookup->eventfd >= 0)
		(void)close(lookup->eventfd);
	free(lookup->name);
	free(lookup);
}

static void *run(void *argument)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct ctl_lookup *lookup = argument;
	struct ctl_lookup_result *result = &lookup->result;
	struct addrinfo *found = NULL;

	result->error = getaddrinfo(lookup->name, NULL, &hints, &found);
	for (const struct addrinfo *at = found;
	     at != NULL && result->count < CTL_LOOKUP_ADDRESSES_MAX; at = at->ai_next) {
		union qr_socket_address address = {0};
		uint16_t port;

		memcpy(&address, at->ai_addr, MIN((size_t)at->ai_addrlen, sizeof(address)));
		qr_address_from_socket(&address, &result->ips[result->count++], &port);
	}
	if (found != NULL)
		freeaddrinfo(found);
	atomic_store(&lookup->is_done, true);
	(void)eventfd_write(lookup->eventfd, 1);
	ctl_lookup_drop(lookup);
	return NULL;
}

struct ctl_lookup *ctl_lookup_start(const char *name)
{
	struct ctl_lookup *lookup = ctl_heap_take(1, sizeof(*lookup));
	pthread_t thread = {0};
	int cause;

	lookup->name = ctl_heap_print("%s", name);
	atomic_init(&lookup->holders, 2);
	lookup->eventfd = eventfd(0, EFD_CLOEXEC);
	cause = lookup->eventfd < 0 ? errno : pthread_create(&thread, NULL, run, lookup);
	if (cause == 0) {
		(void)pthread_detach(thread);
		return lookup;
	}
	atomic_store(&lookup->holders, 1);
	ctl_lookup_drop(lookup);
	errno = cause;
	return NULL;
}

int ctl_lookup_fd(const struct ctl_lookup *lookup)
{
	return lookup->eventfd;
}

const struct ctl_lookup_result *ctl_lookup_result(const struct ctl_lookup *lookup)
{
	return atomic_load(&lookup->is_done) ? &lookup->result : NULL;
}
