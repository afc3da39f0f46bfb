/*
 * Opens and closes producers and fetchers. Each owns a mapping, which is mostly room for large
 * records and lost datagrams, and takes no memory until they come.
 */
#include "dataplane/client/internal/batches.h"

#include "consensus/base/assert.h"
#include "dataplane/client/core/client.h"

#include <sys/mman.h>
#include <unistd.h>

#define HEADER_BYTES 64u /* holds the mapping's size, and keeps the arena on a cache line */

bool dp_arena_map(struct qr_arena *arena)
{
	size_t size_bytes = HEADER_BYTES + arena->used_bytes;
	size_t *header = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE,
			      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	QR_ASSERT(arena->base == NULL);
	if (header == MAP_FAILED)
		return false;
	(void)madvise(header, size_bytes, MADV_NOHUGEPAGE);
	*header = size_bytes;
	qr_arena_init(arena, (uint8_t *)header + HEADER_BYTES, arena->used_bytes);
	arena->fresh = true;
	return true;
}

void dp_arena_unmap(void *base)
{
	size_t *header = (size_t *)base - HEADER_BYTES / sizeof(size_t);

	QR_ASSERT((uintptr_t)header % 4096 == 0); /* `base` was the arena's first object */
	(void)munmap(header, *header);
}

struct dp_question dp_question_for(const struct quorate_client *client, struct dp_location location,
				   dp_answer_fn on_answer, void *context)
{
	return (struct dp_question){.group = location.group,
				    .replicas = location.replicas,
				    .node = location.node,
				    .timeout_ns = client->timeout_ns,
				    .on_answer = on_answer,
				    .context = context};
}

int dp_producer_open(struct quorate_client *client, struct dp_location location,
		     struct dp_producer_config config, struct dp_producer **ret_producer)
{
	struct qr_arena arena = {0};

	config.group = location.group;
	config.replicas = location.replicas;
	config.leader = location.node;
	config.shares_path = true;
	config.timeout_ns = client->timeout_ns;
	(void)dp_producer_create(&arena, client->machine, &config);
	if (!dp_arena_map(&arena))
		return QUORATE_NO_MEMORY;
	*ret_producer = dp_producer_create(&arena, client->machine, &config);
	if (*ret_producer != NULL)
		return QUORATE_OK;
	dp_arena_unmap(arena.base);
	return QUORATE_CONFIG;
}

void dp_producer_end_session(struct quorate_client *client, struct dp_producer *producer)
{
	if (client->process == getpid())
		dp_udp_leave(&client->udp, producer);
}

qr_ns dp_admin_timeout_ns(const struct quorate_client *client)
{
	return client->timeout_ns;
}

void dp_producer_close(struct quorate_client *client, struct dp_producer *producer,
		       bool ends_session)
{
	if (producer == NULL)
		return;
	if (ends_session)
		dp_producer_end_session(client, producer);
	dp_producer_remove(producer);
	dp_arena_unmap(producer);
}

int dp_fetcher_open(struct quorate_client *client, struct dp_location location,
		    struct dp_fetcher_config config, struct dp_fetcher **ret_fetcher)
{
	struct qr_arena arena = {0};

	config.group = location.group;
	config.replicas = location.replicas;
	config.prefer = location.node;
	(void)dp_fetcher_create(&arena, client->machine, &config);
	if (!dp_arena_map(&arena))
		return QUORATE_NO_MEMORY;
	*ret_fetcher = dp_fetcher_create(&arena, client->machine, &config);
	if (*ret_fetcher != NULL)
		return QUORATE_OK;
	dp_arena_unmap(arena.base);
	return QUORATE_CONFIG;
}

void dp_fetcher_close(struct dp_fetcher *fetcher)
{
	if (fetcher == NULL)
		return;
	dp_fetcher_remove(fetcher);
	dp_arena_unmap(fetcher);
}
