/*
 * A set from which a ticket is drawn in proportion to its weight. Adding, removing and drawing take
 * constant time, however many tickets there are. One thread at a time.
 */
#ifndef CTL_SERVICES_BALANCE_LOTTERY_H
#define CTL_SERVICES_BALANCE_LOTTERY_H

#include "consensus/base/prng.h"

#define CTL_LOTTERY_CLASSES 16 /* one for each bit of a weight */

/** Part of what is drawn. */
struct ctl_ticket {
	struct ctl_lottery *lottery; /* NULL: it is in none */
	uint32_t place;
	uint16_t weight; /* above 0; must not change while the ticket is in a lottery */
};

/** Starts as zeros, and holds no memory while it is empty. */
struct ctl_lottery {
	uint64_t weight;
	struct ctl_lottery_class {
		struct ctl_ticket **tickets;
		uint64_t weight;
		uint32_t count;
		uint32_t room;
	} classes[CTL_LOTTERY_CLASSES];
};

void ctl_lottery_add(struct ctl_lottery *lottery, struct ctl_ticket *ticket);
/** From the lottery that it is in, if any. */
void ctl_lottery_remove(struct ctl_ticket *ticket);
/** Any ticket but those of `except`, which has no ticket twice. NULL: there is no other. */
struct ctl_ticket *ctl_lottery_draw(struct ctl_lottery *lottery, struct qr_prng *prng,
				    struct ctl_ticket *const *except, unsigned except_count);

#endif
