/*
 * Drawing by weight. Owns the arrays of the classes.
 *
 * Class k has the tickets with weights from 2^k to below 2^(k+1), in no order. A draw chooses a
 * class by its total weight, then a ticket of it uniformly, and keeps that with the probability
 * weight / 2^(k+1). That is one half at least, so a draw takes two attempts on average at most.
 */
#include "control/daemon/services/balance/lottery.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define ROOM_MIN 4

static unsigned rank_of(const struct ctl_ticket *ticket)
{
	QR_ASSERT(ticket->weight > 0);
	return 31u - (unsigned)__builtin_clz(ticket->weight);
}

static void resize(struct ctl_lottery_class *class, uint32_t room)
{
	class->room = room;
	class->tickets = ctl_heap_resize(class->tickets, room, sizeof(struct ctl_ticket *));
}

/* The class has room for it. */
static void put_in(struct ctl_lottery *lottery, struct ctl_ticket *ticket)
{
	struct ctl_lottery_class *class = &lottery->classes[rank_of(ticket)];

	ticket->place = class->count;
	class->tickets[class->count++] = ticket;
	class->weight += ticket->weight;
	lottery->weight += ticket->weight;
}

static void take_out(struct ctl_lottery *lottery, const struct ctl_ticket *ticket)
{
	struct ctl_lottery_class *class = &lottery->classes[rank_of(ticket)];
	struct ctl_ticket *last = class->tickets[--class->count];

	QR_ASSERT(class->tickets[ticket->place] == ticket);
	last->place = ticket->place;
	class->tickets[last->place] = last;
	class->weight -= ticket->weight;
	lottery->weight -= ticket->weight;
}

void ctl_lottery_add(struct ctl_lottery *lottery, struct ctl_ticket *ticket)
{
	struct ctl_lottery_class *class = &lottery->classes[rank_of(ticket)];

	QR_ASSERT(ticket->lottery == NULL);
	if (class->count == class->room)
		resize(class, class->room == 0 ? ROOM_MIN : 2 * class->room);
	put_in(lottery, ticket);
	ticket->lottery = lottery;
}

void ctl_lottery_remove(struct ctl_ticket *ticket)
{
	struct ctl_lottery_class *class;

	if (ticket->lottery == NULL)
		return;
	class = &ticket->lottery->classes[rank_of(ticket)];
	take_out(ticket->lottery, ticket);
	ticket->lottery = NULL;
	if (class->count == 0) {
		free(class->tickets);
		*class = (struct ctl_lottery_class){0};
	} else if (class->room > ROOM_MIN && class->count <= class->room / 4) {
		resize(class, class->room / 2);
	}
}

static struct ctl_ticket *draw(const struct ctl_lottery *lottery, struct qr_prng *prng)
{
	uint64_t point = qr_prng_below(prng, lottery->weight);
	const struct ctl_lottery_class *class = lottery->classes;
	struct ctl_ticket *ticket;

	for (; point >= class->weight; class ++)
		point -= class->weight;
	do {
		ticket = class->tickets[qr_prng_below(prng, class->count)];
	} while (qr_prng_below(prng, 2u << rank_of(ticket)) >= ticket->weight);
	return ticket;
}

struct ctl_ticket *ctl_lottery_draw(struct ctl_lottery *lottery, struct qr_prng *prng,
				    struct ctl_ticket *const *except, unsigned except_count)
{
	struct ctl_ticket *drawn;

	for (unsigned i = 0; i < except_count; i++) {
		if (except[i]->lottery == lottery)
			take_out(lottery, except[i]);
	}
	drawn = lottery->weight > 0 ? draw(lottery, prng) : NULL;
	for (unsigned i = 0; i < except_count; i++) {
		if (except[i]->lottery == lottery)
			put_in(lottery, except[i]);
	}
	return drawn;
}
