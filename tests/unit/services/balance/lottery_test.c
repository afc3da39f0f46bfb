/* Drawing by weight, while tickets come and go. */
#include "control/daemon/services/balance/lottery.h"

#include "tests/unit/unit.h"

#define TICKETS 24
#define DRAWS 40000

/* Within five standard deviations of what the weights say. */
static void check_shares(struct ctl_lottery *lottery, struct ctl_ticket *tickets,
			 struct qr_prng *prng)
{
	struct ctl_ticket *except[] = {&tickets[0], &tickets[1]};
	unsigned drawn[TICKETS] = {0};
	double total = 0;

	for (unsigned i = 2; i < TICKETS; i++)
		total += tickets[i].lottery != NULL ? tickets[i].weight : 0;
	for (unsigned i = 0; i < DRAWS; i++)
		drawn[ctl_lottery_draw(lottery, prng, except, 2) - tickets]++;
	for (unsigned i = 0; i < TICKETS; i++) {
		bool is_in = i >= 2 && tickets[i].lottery != NULL;
		double expected = is_in ? tickets[i].weight / total * DRAWS : 0;
		double off = drawn[i] - expected;

		assert_true(off * off <= (is_in ? 25 * expected + 25 : 0));
	}
}

static void shares_follow_weights(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 20; seed++) {
		struct ctl_ticket tickets[TICKETS] = {0};
		struct ctl_lottery lottery = {0};
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (unsigned step = 0; step < 300; step++) {
			struct ctl_ticket *ticket = &tickets[qr_prng_below(&prng, TICKETS)];

			ctl_lottery_remove(ticket);
			ticket->weight =
				(uint16_t)(1 + qr_prng_below(&prng, UINT16_MAX >> (seed % 15)));
			if (qr_prng_below(&prng, 4) > 0)
				ctl_lottery_add(&lottery, ticket);
		}
		check_shares(&lottery, tickets, &prng);
		for (unsigned i = 0; i < TICKETS; i++)
			ctl_lottery_remove(&tickets[i]);
		assert_memory_equal(&lottery, &(struct ctl_lottery){0}, sizeof(lottery));
	}
}

static void nothing_is_drawn_when_all_are_excepted(void **state)
{
	struct ctl_ticket ticket = {.weight = 3};
	struct ctl_ticket *except = &ticket;
	struct ctl_lottery lottery = {0};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	assert_null(ctl_lottery_draw(&lottery, &prng, &except, 1));
	ctl_lottery_add(&lottery, &ticket);
	assert_null(ctl_lottery_draw(&lottery, &prng, &except, 1));
	assert_ptr_equal(ctl_lottery_draw(&lottery, &prng, NULL, 0), &ticket);
	ctl_lottery_remove(&ticket);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(shares_follow_weights),
		cmocka_unit_test(nothing_is_drawn_when_all_are_excepted),
	};

	return cmocka_run_group_tests_name("services/balance/lottery", tests, NULL, NULL);
}
