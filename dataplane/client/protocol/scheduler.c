/*
 * A client's producers and fetchers, kept so that a turn does not touch the idle ones.
 *
 * producers[0 .. busy_count) have something to send or to wait for, and the others have not. A
 * producer becomes busy when it opens a chunk, and idle only at the end of a turn. Replies find
 * their producer through a hash table by group and owner.
 *
 * fetchers_due[slot] is when that fetcher needs a turn. Every change of a fetcher renews it.
 */
#include "dataplane/client/protocol/internal.h"

#define PRODUCERS_FEW 16u /* that are busy at once; more are a crowd */
#define CROWD_NS 250000u

/* ---- producers ---- */

static void swap(struct dp_scheduler *scheduler, uint32_t left, uint32_t right)
{
	struct dp_producer *moved = scheduler->producers[left];

	QR_ASSERT(moved->position == left);
	scheduler->producers[left] = scheduler->producers[right];
	scheduler->producers[right] = moved;
	scheduler->producers[left]->position = left;
	moved->position = right;
}

struct dp_producer **dp_scheduler_bucket(struct dp_scheduler *scheduler, qr_group group,
					 uint32_t owner)
{
	return &scheduler->buckets[(group + (owner * 0x9e3779b97f4a7c15u >> 40)) % DP_BUCKETS];
}

/** The link that points to the producer, or else the last link of its chain. */
static struct dp_producer **find_link(struct dp_scheduler *scheduler,
				      const struct dp_producer *producer)
{
	struct dp_producer **link = dp_scheduler_bucket(scheduler, producer->config.group,
							wire_session_owner(producer->nonce));

	while (*link != NULL && *link != producer)
		link = &(*link)->next_in_bucket;
	return link;
}

void dp_scheduler_renew_nonce(struct dp_scheduler *scheduler, struct dp_producer *producer)
{
	*find_link(scheduler, producer) = producer->next_in_bucket;
	producer->next_in_bucket = NULL;
	dp_producer_draw_nonce(producer);
	*find_link(scheduler, producer) = producer;
}

void dp_scheduler_add_producer(struct dp_scheduler *scheduler, struct dp_producer *producer)
{
	QR_ASSERT(scheduler->producer_count < DP_CLIENT_PRODUCERS_MAX);
	QR_ASSERT(producer->next_in_bucket == NULL);
	*find_link(scheduler, producer) = producer;
	producer->position = scheduler->producer_count++;
	scheduler->producers[producer->position] = producer;
	dp_scheduler_wake(scheduler, producer);
}

void dp_scheduler_remove_producer(struct dp_scheduler *scheduler, struct dp_producer *producer)
{
	struct dp_producer **link = find_link(scheduler, producer);

	if (*link == NULL)
		return; /* removed before */
	QR_ASSERT(scheduler->producers[producer->position] == producer);
	*link = producer->next_in_bucket;
	if (producer->position < scheduler->busy_count)
		swap(scheduler, producer->position, --scheduler->busy_count);
	swap(scheduler, producer->position, --scheduler->producer_count);
}

void dp_scheduler_wake(struct dp_scheduler *scheduler, struct dp_producer *producer)
{
	QR_ASSERT(producer->position < scheduler->producer_count);
	QR_ASSERT(scheduler->producers[producer->position] == producer);
	if (producer->position >= scheduler->busy_count)
		swap(scheduler, producer->position, scheduler->busy_count++);
}

static bool is_idle(const struct dp_producer *producer)
{
	return producer->state == DP_PRODUCER_ENDED ||
	       (producer->completed_sequence == producer->next_sequence &&
		producer->state == DP_PRODUCER_OPEN && producer->route.timer_at == 0);
}

/**
 * The requests of a crowd queue behind each other, and repeating them all would only lengthen that
 * queue. So each also waits as long as the others lately have, and CROWD_NS for each of them.
 */
static qr_ns crowd_delay(const struct dp_client *client)
{
	const struct dp_scheduler *scheduler = &client->scheduler;

	if (scheduler->busy_count <= PRODUCERS_FEW)
		return 0;
	return qr_earlier(dp_rtt_timeout(client, &scheduler->rtt) +
				  (qr_ns)scheduler->busy_count * CROWD_NS,
			  client->config.retransmit_max_ns);
}

/** A completion may wake more producers meanwhile: they get their turn, too. */
static void poll_producers(struct dp_scheduler *scheduler, struct dp_client_turn *turn)
{
	uint32_t count = scheduler->busy_count;
	uint32_t first =
		scheduler->served_first < scheduler->busy_count ? scheduler->served_first : 0;

	QR_ASSERT(scheduler->busy_count <= scheduler->producer_count);
	scheduler->crowd_ns = crowd_delay(turn->client);
	for (uint32_t i = 0; i < scheduler->busy_count; i++) {
		uint32_t position = i < count ? (first + i) % count : i;

		dp_producer_poll(scheduler->producers[position], turn);
		if (dp_client_turn_is_full(turn) && count > PRODUCERS_FEW) {
			scheduler->served_first = position + 1; /* another turn follows at once */
			return;
		}
	}
	scheduler->served_first = first + 1;
	for (uint32_t i = scheduler->busy_count; i-- > 0;) {
		if (is_idle(scheduler->producers[i]))
			swap(scheduler, i, --scheduler->busy_count);
	}
}

/* ---- fetchers ---- */

bool dp_scheduler_add_fetcher(struct dp_scheduler *scheduler, struct dp_fetcher *fetcher)
{
	uint32_t slot = 0;

	while (slot < scheduler->fetcher_end && scheduler->fetchers[slot] != NULL)
		slot++;
	if (slot == DP_CLIENT_FETCHERS_MAX)
		return false;
	scheduler->fetcher_end += slot == scheduler->fetcher_end;
	scheduler->fetchers[slot] = fetcher;
	scheduler->fetchers_due[slot] = 0;
	fetcher->slot = slot;
	return true;
}

void dp_scheduler_remove_fetcher(struct dp_scheduler *scheduler, const struct dp_fetcher *fetcher)
{
	if (scheduler->fetchers[fetcher->slot] != fetcher)
		return; /* removed before */
	scheduler->fetchers[fetcher->slot] = NULL;
	scheduler->fetchers_due[fetcher->slot] = DP_NEVER;
	while (scheduler->fetcher_end != 0 &&
	       scheduler->fetchers[scheduler->fetcher_end - 1] == NULL)
		scheduler->fetcher_end--;
}

void dp_scheduler_renew(struct dp_scheduler *scheduler, const struct dp_fetcher *fetcher)
{
	if (scheduler->fetchers[fetcher->slot] != fetcher)
		return;
	scheduler->fetchers_due[fetcher->slot] = dp_fetcher_deadline(fetcher);
	if (fetcher->config.on_activity != NULL)
		fetcher->config.on_activity(fetcher->config.context);
}

bool dp_fetcher_is_idle(const struct dp_fetcher *fetcher)
{
	return dp_fetcher_deadline(fetcher) == DP_NEVER;
}

/* ---- a turn ---- */

void dp_scheduler_poll(struct dp_scheduler *scheduler, struct dp_client_turn *turn)
{
	for (uint32_t slot = 0; slot < scheduler->fetcher_end; slot++) {
		struct dp_fetcher *fetcher = scheduler->fetchers[slot];

		if (scheduler->fetchers_due[slot] > turn->now_ns || fetcher == NULL)
			continue;
		dp_fetcher_poll(fetcher, turn);
		dp_scheduler_renew(scheduler, fetcher);
	}
	poll_producers(scheduler, turn);
}

qr_ns dp_scheduler_deadline(const struct dp_scheduler *scheduler)
{
	qr_ns deadline = DP_NEVER;

	for (uint32_t slot = 0; slot < scheduler->fetcher_end; slot++)
		deadline = qr_earlier(deadline, scheduler->fetchers_due[slot]);
	for (uint32_t i = 0; i < scheduler->busy_count; i++)
		deadline = qr_earlier(deadline, dp_producer_deadline(scheduler->producers[i]));
	return deadline;
}
