/*
 * A client's producers and consumers, kept so that a turn does not touch the idle ones.
 *
 * producers[0 .. busy_count) have something to send or to wait for, and the others have not. A
 * producer becomes busy when it opens a chunk, and idle only at the end of a turn. Replies find
 * their producer through a hash table by group.
 *
 * consumers_due[slot] is when that consumer needs a turn. Every change of a consumer renews it.
 */
#include "dataplane/client/machine/internal.h"

/* ---- producers ---- */

static void swap(struct dp_agenda *agenda, uint32_t left, uint32_t right)
{
	struct dp_producer *moved = agenda->producers[left];

	agenda->producers[left] = agenda->producers[right];
	agenda->producers[right] = moved;
	agenda->producers[left]->position = left;
	moved->position = right;
}

void dp_agenda_add_producer(struct dp_agenda *agenda, struct dp_producer *producer)
{
	struct dp_producer **bucket = &agenda->buckets[producer->config.group % DP_BUCKETS];

	QR_ASSERT(agenda->producer_count < DP_CLIENT_PRODUCERS_MAX);
	producer->next_in_bucket = *bucket;
	*bucket = producer;
	producer->position = agenda->producer_count++;
	agenda->producers[producer->position] = producer;
	dp_agenda_wake(agenda, producer);
}

void dp_agenda_remove_producer(struct dp_agenda *agenda, struct dp_producer *producer)
{
	struct dp_producer **link = &agenda->buckets[producer->config.group % DP_BUCKETS];

	while (*link != NULL && *link != producer)
		link = &(*link)->next_in_bucket;
	if (*link == NULL)
		return; /* removed before */
	*link = producer->next_in_bucket;
	if (producer->position < agenda->busy_count)
		swap(agenda, producer->position, --agenda->busy_count);
	swap(agenda, producer->position, --agenda->producer_count);
}

void dp_agenda_wake(struct dp_agenda *agenda, struct dp_producer *producer)
{
	if (producer->position >= agenda->busy_count)
		swap(agenda, producer->position, agenda->busy_count++);
}

static bool is_idle(const struct dp_producer *producer)
{
	return producer->state == DP_PRODUCER_ENDED ||
	       (producer->completed_sequence == producer->next_sequence &&
		producer->state == DP_PRODUCER_OPEN && producer->route.timer_at == 0);
}

/** A completion may wake more producers meanwhile: they get their turn, too. */
static void poll_producers(struct dp_agenda *agenda, struct dp_client_turn *turn)
{
	uint32_t first = agenda->served_first < agenda->busy_count ? agenda->served_first : 0;

	for (uint32_t i = first; i < agenda->busy_count; i++)
		dp_producer_poll(agenda->producers[i], turn);
	for (uint32_t i = 0; i < first; i++)
		dp_producer_poll(agenda->producers[i], turn);
	agenda->served_first = first + 1;
	for (uint32_t i = agenda->busy_count; i-- > 0;) {
		if (is_idle(agenda->producers[i]))
			swap(agenda, i, --agenda->busy_count);
	}
}

/* ---- consumers ---- */

bool dp_agenda_add_consumer(struct dp_agenda *agenda, struct dp_consumer *consumer)
{
	uint32_t slot = 0;

	while (slot < agenda->consumer_end && agenda->consumers[slot] != NULL)
		slot++;
	if (slot == DP_CLIENT_CONSUMERS_MAX)
		return false;
	agenda->consumer_end += slot == agenda->consumer_end;
	agenda->consumers[slot] = consumer;
	agenda->consumers_due[slot] = 0;
	consumer->slot = slot;
	return true;
}

void dp_agenda_remove_consumer(struct dp_agenda *agenda, const struct dp_consumer *consumer)
{
	if (agenda->consumers[consumer->slot] != consumer)
		return; /* removed before */
	agenda->consumers[consumer->slot] = NULL;
	agenda->consumers_due[consumer->slot] = DP_NEVER;
	while (agenda->consumer_end != 0 && agenda->consumers[agenda->consumer_end - 1] == NULL)
		agenda->consumer_end--;
}

void dp_agenda_renew(struct dp_agenda *agenda, const struct dp_consumer *consumer)
{
	if (agenda->consumers[consumer->slot] == consumer)
		agenda->consumers_due[consumer->slot] = dp_consumer_deadline(consumer);
}

/* ---- a turn ---- */

void dp_agenda_poll(struct dp_agenda *agenda, struct dp_client_turn *turn)
{
	for (uint32_t slot = 0; slot < agenda->consumer_end; slot++) {
		struct dp_consumer *consumer = agenda->consumers[slot];

		if (agenda->consumers_due[slot] > turn->now_ns || consumer == NULL)
			continue;
		dp_consumer_poll(consumer, turn);
		dp_agenda_renew(agenda, consumer);
	}
	poll_producers(agenda, turn);
}

qr_ns dp_agenda_deadline(const struct dp_agenda *agenda)
{
	qr_ns deadline = DP_NEVER;

	for (uint32_t slot = 0; slot < agenda->consumer_end; slot++)
		deadline = qr_earlier(deadline, agenda->consumers_due[slot]);
	for (uint32_t i = 0; i < agenda->busy_count; i++)
		deadline = qr_earlier(deadline, dp_producer_deadline(agenda->producers[i]));
	return deadline;
}
