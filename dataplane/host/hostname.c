/*
 * A lookup belongs to its thread and to its owner, and the last of the two frees it. The thread
 * touches nothing else, and blocks all signals, so the program's handlers never run in it.
 */
#include "dataplane/host/hostname.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

struct dp_hostname_lookup {
	atomic_bool is_released; /* by the thread or by the owner, whichever comes first */
	pid_t process;		 /* the thread does not exist in a child of fork() */
	bool keeps_order;
	int done_fd;
	struct dp_hostname result;
};

bool dp_hostname_init(struct dp_hostname *host, const char *text, size_t length)
{
	if (length == 0 || length >= DP_HOSTNAME_BYTES)
		return false;
	*host = (struct dp_hostname){0};
	memcpy(host->text, text, length);
	if (qr_ip_read(host->text, &host->addresses[0])) {
		host->count = 1;
	} else if (strcasecmp(host->text, "localhost") == 0) { /* RFC 6761 section 6.3 */
		host->addresses[host->count++] = qr_ip_of_v4(INADDR_LOOPBACK);
		host->addresses[host->count++] = (struct qr_ip){{[15] = 1}};
	}
	host->is_constant = host->count != 0;
	host->error = host->is_constant ? QR_OK : QR_AGAIN;
	return true;
}

/** Add the next address of `family` (AF_UNSPEC: any). @return the rest of the list. */
static const struct addrinfo *add_next(struct dp_hostname *host, const struct addrinfo *list,
				       int family)
{
	union qr_socket_address address;
	uint16_t port;

	while (list != NULL && ((family != AF_UNSPEC && list->ai_family != family) ||
				list->ai_addrlen > sizeof(address)))
		list = list->ai_next;
	if (list == NULL || host->count == DP_HOSTNAME_ADDRESSES_MAX)
		return NULL;
	memcpy(&address, list->ai_addr, list->ai_addrlen);
	qr_address_from_socket(&address, &host->addresses[host->count++], &port);
	return list->ai_next;
}

static void look_up(struct dp_hostname *host, bool keeps_order)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *found = NULL;
	int error = getaddrinfo(host->text, NULL, &hints, &found);
	bool is_temporary = error == EAI_AGAIN || error == EAI_SYSTEM || error == EAI_MEMORY;

	if (keeps_order) {
		for (const struct addrinfo *rest = found; rest != NULL;)
			rest = add_next(host, rest, AF_UNSPEC);
	} else { /* A node serves one family, so neither may crowd out the other. */
		for (const struct addrinfo *v4 = found, *v6 = found; v4 != NULL || v6 != NULL;) {
			v4 = add_next(host, v4, AF_INET);
			v6 = add_next(host, v6, AF_INET6);
		}
	}
	host->cause = error;
	if (error == 0)
		freeaddrinfo(found);
	host->error = host->count != 0 ? QR_OK : is_temporary ? QR_TIMED_OUT : QR_NOT_FOUND;
}

static void release(struct dp_hostname_lookup *lookup)
{
	if (atomic_exchange(&lookup->is_released, true))
		free(lookup);
}

static void *run(void *context)
{
	struct dp_hostname_lookup *lookup = context;
	int done_fd = lookup->done_fd;

	look_up(&lookup->result, lookup->keeps_order);
	release(lookup);
	if (done_fd >= 0)
		(void)close(done_fd);
	return NULL;
}

/** @return 0, or errno. `host->lookup` is NULL only if there was no memory for it. */
static int start(struct dp_hostname *host, bool keeps_order, int done_fd)
{
	sigset_t all;
	sigset_t original;
	pthread_t thread;
	int error;

	host->lookup = malloc(sizeof(*host->lookup));
	if (host->lookup == NULL)
		return ENOMEM;
	*host->lookup = (struct dp_hostname_lookup){
		.process = getpid(), .keeps_order = keeps_order, .done_fd = done_fd};
	memcpy(host->lookup->result.text, host->text, sizeof(host->text));
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &original);
	error = pthread_create(&thread, NULL, run, host->lookup);
	(void)pthread_sigmask(SIG_SETMASK, &original, NULL);
	if (error == 0)
		(void)pthread_detach(thread);
	return error;
}

void dp_hostname_resolve(struct dp_hostname *host)
{
	if (host->is_constant || host->lookup != NULL || start(host, false, -1) == 0)
		return;
	if (host->lookup == NULL) {
		host->error = QR_TIMED_OUT;
	} else { /* a process that may have no more threads must block */
		look_up(&host->lookup->result, false);
		atomic_store(&host->lookup->is_released, true);
	}
}

int dp_hostname_start(struct dp_hostname *host, const char *name, int done_fd)
{
	int error = ENAMETOOLONG;

	QR_ASSERT(host->lookup == NULL);
	if (memccpy(host->text, name, '\0', sizeof(host->text) - 1) != NULL)
		error = start(host, true, done_fd);
	if (error != 0) {
		free(host->lookup);
		host->lookup = NULL;
	}
	return error;
}

void dp_hostname_fini(struct dp_hostname *host)
{
	if (host->lookup != NULL && host->lookup->process != getpid()) {
		free(host->lookup);
	} else if (host->lookup != NULL) {
		release(host->lookup);
	}
	host->lookup = NULL;
}

bool dp_hostname_poll(struct dp_hostname *host)
{
	const struct dp_hostname *result;

	if (host->lookup != NULL && host->lookup->process != getpid()) {
		dp_hostname_fini(host);
		dp_hostname_resolve(host);
	}
	if (host->lookup == NULL || !atomic_load(&host->lookup->is_released))
		return host->lookup != NULL;
	result = &host->lookup->result;
	host->error = result->error;
	host->cause = result->cause;
	if (result->error == QR_OK) {
		host->count = result->count;
		memcpy(host->addresses, result->addresses, sizeof(host->addresses));
	}
	dp_hostname_fini(host);
	return false;
}
