/*
 * Owns the lists of a pool's prefetchers.
 *
 * A fetch of a backlog needs one of a few slots, so that the answers fit the socket's buffer and
 * the nodes' tables. Prefetchers get one slot at a time, in the order in which they have asked.
 *
 * Half of the budget is divided equally among the prefetchers that hold or want batches. Early
 * prefetchers may hold more than their part, and so may those with large batches. The other half
 * is therefore only for prefetchers whose readers wait, and will take the batches at once.
 */
#include "dataplane/client/core/prefetcher.h"

#include "dataplane/client/core/client.h"

#define SLOTS 12u
#define BATCHES_BYTES (1u << 20) /* in flight: a node sends a whole batch, whatever was asked */
#define FETCHES_MAX (DP_CLIENT_FETCHERS_MAX / 2) /* stalled fetches give up their slots */

uint64_t dp_pool_allowance(const struct dp_prefetch_pool *pool, bool is_awaited)
{
	uint64_t half_bytes =
		(pool->budget_bytes - qr_earlier(pool->unsent_bytes, pool->budget_bytes)) / 2;

	if (!is_awaited && pool->held_bytes >= half_bytes)
		return 0;
	return 1 + half_bytes / (1 + pool->holder_count + pool->line_count);
}

void dp_pool_set_due(struct dp_prefetch_pool *pool, struct dp_pool_member *member, bool is_due)
{
	if (is_due && !member->is_due)
		TAILQ_INSERT_TAIL(&pool->due, member, due_link);
	if (!is_due && member->is_due)
		TAILQ_REMOVE(&pool->due, member, due_link);
	member->is_due = is_due;
}

void dp_pool_set_in_line(struct dp_prefetch_pool *pool, struct dp_pool_member *member,
			 bool is_in_line)
{
	if (is_in_line && !member->is_in_line)
		TAILQ_INSERT_TAIL(&pool->line, member, line_link);
	if (!is_in_line && member->is_in_line)
		TAILQ_REMOVE(&pool->line, member, line_link);
	pool->line_count = pool->line_count + is_in_line - member->is_in_line;
	member->is_in_line = is_in_line;
}

static bool can_grant(const struct dp_prefetch_pool *pool)
{
	return pool->line_count != 0 && pool->slot_count < SLOTS &&
	       (pool->slot_count < 2 || pool->slot_count * pool->batch_bytes < BATCHES_BYTES) &&
	       pool->fetch_count < FETCHES_MAX && pool->unsent_bytes < pool->budget_bytes;
}

void dp_pool_serve(struct dp_prefetch_pool *pool, const struct quorate_client *client, qr_ns now_ns)
{
	struct dp_pool_member *member;
	struct dp_pool_member *next;

	if (dp_was_absent(client, now_ns - pool->served_ns))
		pool->resumed_ns = now_ns;
	pool->served_ns = now_ns;
	for (member = TAILQ_FIRST(&pool->due); member != NULL; member = next) {
		next = TAILQ_NEXT(member, due_link);
		if (dp_prefetcher_deadline(member->prefetcher) > now_ns)
			continue;
		if (member->served_ns < pool->resumed_ns)
			dp_prefetcher_cancel(member->prefetcher); /* its fetches have timed out */
		member->served_ns = now_ns;
		dp_prefetcher_collect(member->prefetcher, now_ns);
		dp_prefetcher_start(member->prefetcher, now_ns);
		dp_pool_set_due(pool, member,
				dp_prefetcher_deadline(member->prefetcher) != UINT64_MAX);
	}
	while (can_grant(pool)) {
		member = TAILQ_FIRST(&pool->line);
		dp_pool_set_in_line(pool, member, false);
		dp_pool_set_in_line(pool, member, dp_prefetcher_grant(member->prefetcher, now_ns));
	}
}

qr_ns dp_pool_deadline(const struct dp_prefetch_pool *pool)
{
	const struct dp_pool_member *member;
	qr_ns due_ns = can_grant(pool) ? 0 : UINT64_MAX;

	TAILQ_FOREACH (member, &pool->due, due_link)
		due_ns = qr_earlier(due_ns, dp_prefetcher_deadline(member->prefetcher));
	return due_ns;
}

void dp_pool_init(struct dp_prefetch_pool *pool, uint64_t budget_bytes)
{
	*pool = (struct dp_prefetch_pool){.budget_bytes = budget_bytes,
					  .batch_bytes = BATCHES_BYTES};
	TAILQ_INIT(&pool->due);
	TAILQ_INIT(&pool->line);
}
