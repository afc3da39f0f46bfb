/*
 * Owns the mappings of the node's shared memory. Each second, the first loop asks the node's
 * administration socket for that memory, and the other loops adopt its mapping at their ticks. The
 * last loop that leaves a mapping unmaps it.
 *
 * A stale mapping is harmless, because a node lends only to reads that name its memory's id. No
 * failure is reported: the node may be down, or run as another user.
 */
#include "control/gateway/server/node_cache.h"

#include "control/gateway/server/gateway.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/admin.h"

#include "consensus/wire/loan.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

struct kafka_mapping {
	void *base;
	size_t size_bytes;
	uint64_t id;
	uint32_t loop_count; /* that use it */
};

/* Guards every loop_count, and the first loop's pointer to its mapping. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/** Switch the loop to the mapping `*source`, which is read under the lock, and may be NULL. */
static void adopt(struct kafka_gateway *gateway, struct kafka_mapping *const *source)
{
	struct dp_lender *lender = &gateway->prefetches.pool.lender;
	struct kafka_mapping *old = gateway->node_cache.mapping;
	struct kafka_mapping *mapping;
	bool was_last;

	(void)pthread_mutex_lock(&lock);
	mapping = gateway->node_cache.mapping = *source;
	if (mapping != NULL)
		mapping->loop_count++;
	was_last = old != NULL && --old->loop_count == 0;
	(void)pthread_mutex_unlock(&lock);
	if (mapping == old)
		return;
	if (was_last) {
		(void)munmap(old->base, old->size_bytes);
		free(old);
	}
	free(lender->copy);
	*lender = (struct dp_lender){0};
	if (mapping != NULL) {
		*lender = (struct dp_lender){.node = gateway->brokers.self,
					     .memory_id = mapping->id,
					     .memory = {mapping->base, mapping->size_bytes},
					     .copy = ctl_heap_resize(NULL, WIRE_LENT_MAX_BYTES, 1)};
	}
}

static void leave(struct kafka_gateway *gateway)
{
	struct kafka_mapping *none = NULL;

	adopt(gateway, &none);
}

/** Returns `known` if that is the same memory, and NULL if the descriptor cannot be mapped. */
static struct kafka_mapping *map(int fd, struct kafka_mapping *known)
{
	int seals = fcntl(fd, F_GET_SEALS);
	struct kafka_mapping *mapping;
	struct stat status;
	uint64_t id;
	void *base;

	/* A file that can shrink could end the gateway with SIGBUS. */
	if (seals < 0 || (seals & F_SEAL_SHRINK) == 0 || fstat(fd, &status) != 0 ||
	    pread(fd, &id, sizeof(id), 0) != sizeof(id))
		return NULL;
	if (known != NULL && known->id == id)
		return known;
	base = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_SHARED, fd, 0);
	if (base == MAP_FAILED)
		return NULL;
	(void)madvise(base, (size_t)status.st_size, MADV_DONTDUMP);
	mapping = ctl_heap_take(1, sizeof(*mapping));
	*mapping = (struct kafka_mapping){
		.base = base, .size_bytes = (size_t)status.st_size, .id = id};
	return mapping;
}

static void on_answer(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))];
	char letter;
	struct iovec text = {&letter, 1};
	struct msghdr message = {.msg_iov = &text,
				 .msg_iovlen = 1,
				 .msg_control = control,
				 .msg_controllen = CMSG_LEN(sizeof(int))};
	bool has_answer = recvmsg(watch->fd, &message, MSG_CMSG_CLOEXEC) > 0;
	const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
	struct kafka_mapping *mapping = NULL;
	int fd;

	(void)events;
	(void)close(watch->fd);
	gateway->node_cache.is_asking = false;
	if (!has_answer)
		return; /* The node had no room for another connection, or has just ended. */
	if (header != NULL && header->cmsg_type == SCM_RIGHTS) {
		memcpy(&fd, CMSG_DATA(header), sizeof(fd));
		mapping = map(fd, gateway->node_cache.mapping);
		(void)close(fd);
	}
	adopt(gateway, &mapping);
}

/** The memory decides what consumers get, so no other user may pose as the node. */
static bool is_trusted(int fd)
{
	struct ucred peer;
	socklen_t size_bytes = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size_bytes) == 0 &&
	       (peer.uid == 0 || peer.uid == geteuid());
}

/** Returns true if the next socket should be tried. */
static bool ask(void *context, const char *path)
{
	struct kafka_gateway *gateway = context;
	struct kafka_node_cache *cache = &gateway->node_cache;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char command[16];
	int fd;

	if (!ctl_admin_is_socket_of(strrchr(path, '/') + 1, gateway->brokers.self) ||
	    strlen(path) >= sizeof(address.sun_path))
		return true;
	memcpy(address.sun_path, path, strlen(path) + 1);
	(void)snprintf(command, sizeof(command), "cache %u", gateway->brokers.self);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return false;
	cache->question = (struct kafka_watch){.fd = fd, .on_event = on_answer};
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && is_trusted(fd) &&
	    send(fd, command, strlen(command), MSG_NOSIGNAL) > 0)
		kafka_gateway_watch(gateway, &cache->question, EPOLLIN);
	cache->is_asking = cache->question.is_added;
	if (!cache->is_asking)
		(void)close(fd);
	return !cache->is_asking;
}

void kafka_node_cache_tick(struct kafka_gateway *gateway)
{
	struct kafka_node_cache *cache = &gateway->node_cache;

	if (!kafka_gateway_is_first(gateway)) {
		adopt(gateway, &gateway->loops->node_cache.mapping);
	} else if (!cache->is_asking && gateway->now_ns >= cache->ask_ns) {
		cache->ask_ns = gateway->now_ns + QR_SECOND;
		ctl_admin_ask_all(gateway->config->run_dir, ask, gateway);
		if (!cache->is_asking)
			leave(gateway); /* A mapping would keep a dead node's memory allocated. */
	}
}

void kafka_node_cache_fini(struct kafka_gateway *gateway)
{
	if (gateway->node_cache.is_asking)
		(void)close(gateway->node_cache.question.fd);
	leave(gateway);
}
