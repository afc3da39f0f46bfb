/* Two cores exchange their layouts over a faulty link. Each sees the other as its peer 1. */
#include "consensus/wire/layout.h"

#include "consensus/base/crc.h"
#include "consensus/base/prng.h"
#include "tests/fuzz/node_rig.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define MS ((qr_ns)1000000)
#define TEXT_BYTES_MAX 20000u
#define SEEDS 20
#define ALIGN_BYTES ((size_t)2 << 20)

struct side {
	struct rig *rig;
	struct dp_layout layout;
	uint8_t text[TEXT_BYTES_MAX];
	uint8_t inbox[TEXT_BYTES_MAX];
	unsigned sent; /* LAYOUT messages */
};

static struct side sides[2];
static struct qr_prng prng;
static unsigned loss_percent;

static int set_up(void **state)
{
	(void)state;
	qr_prng_init(&prng, 1);
	loss_percent = 0;
	for (struct side *side = sides; side < sides + 2; side++) {
		size_t size_bytes = (rig_size_bytes() + ALIGN_BYTES - 1) & ~(ALIGN_BYTES - 1);
		void *memory = aligned_alloc(ALIGN_BYTES, size_bytes);

		assert_non_null(memory);
		memset(memory, 0, size_bytes);
		memset(side, 0, sizeof(*side));
		side->rig = rig_create(memory);
		side->layout =
			(struct dp_layout){.inbox = side->inbox, .inbox_bytes = TEXT_BYTES_MAX};
		side->rig->published.layout = &side->layout;
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	free(sides[0].rig);
	free(sides[1].rig);
	return 0;
}

static void publish(struct side *side, uint64_t version, uint32_t size_bytes)
{
	for (uint32_t i = 0; i < size_bytes; i++)
		side->text[i] = (uint8_t)qr_prng_next(&prng);
	side->layout.version = version;
	side->layout.text = (struct qr_span){side->text, size_bytes};
	side->layout.crc = qr_crc32c(0, side->text, size_bytes);
}

static void forward(struct side *from, struct side *to, const struct dp_tx *tx)
{
	uint8_t bytes[RIG_TX_BYTES];
	struct wire_layout message;
	struct wire_header header;
	struct qr_reader messages;

	assert_int_equal(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages),
			 QR_OK);
	if (tx->peer != 1 || wire_get_layout(&messages, &message) != QR_OK)
		return;
	from->sent++;
	for (unsigned copy = 0; copy < (loss_percent != 0 ? 2u : 1u); copy++) {
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

		wire_begin(&writer);
		wire_put_layout(&writer, &message);
		if (qr_prng_below(&prng, 100) >= loss_percent)
			rig_send(to->rig, 1, &writer);
	}
}

static void run(qr_ns for_ns)
{
	for (qr_ns passed_ns = 0; passed_ns < for_ns; passed_ns += 10 * MS) {
		for (unsigned s = 0; s < 2; s++) {
			struct rig *rig = sides[s].rig;
			struct dp_turn turn = {.now_ns = rig->now_ns += 10 * MS,
					       .published = &rig->published};
			struct dp_tx tx[RIG_TX_MAX];
			unsigned count;

			for (unsigned t = 0; t < RIG_TX_MAX; t++) {
				tx[t] = (struct dp_tx){.data = rig->tx[t],
						       .capacity_bytes = RIG_TX_BYTES};
			}
			count = dp_core_poll(rig->core, &turn, tx, RIG_TX_MAX);
			for (unsigned t = 0; t < count; t++)
				forward(&sides[s], &sides[1 - s], &tx[t]);
		}
	}
}

static const struct dp_layout_fetched *fetched(void)
{
	return dp_core_layout_fetched(sides[1].rig->core);
}

/** As the main thread does. Returns false if the fetched text is not the newest. */
static bool adopt(void)
{
	bool is_newest = fetched()->version == sides[0].layout.version;

	if (fetched()->count == sides[1].layout.released)
		return false;
	if (is_newest) {
		assert_int_equal(fetched()->size_bytes, sides[0].layout.text.size_bytes);
		assert_int_equal(memcmp(sides[1].inbox, sides[0].text, fetched()->size_bytes), 0);
	}
	sides[1].layout.version = fetched()->version;
	sides[1].layout.released = fetched()->count;
	return is_newest;
}

static void the_newest_text_arrives_whole_although_it_changes_on_the_way(void **state)
{
	(void)state;
	loss_percent = 60;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		unsigned rounds = 0;

		publish(&sides[0], 2 * seed, (uint32_t)qr_prng_below(&prng, TEXT_BYTES_MAX));
		run(qr_prng_below(&prng, 600) * MS);
		publish(&sides[0], 2 * seed + 1,
			seed == 1 ? 0 : (uint32_t)qr_prng_below(&prng, TEXT_BYTES_MAX));
		while (!adopt()) {
			assert_true(++rounds < 300);
			run(100 * MS);
		}
	}
}

static void nodes_that_agree_exchange_nothing(void **state)
{
	(void)state;
	publish(&sides[0], 7, 100);
	run(300 * MS);
	assert_true(adopt());
	run(2000 * MS);
	sides[0].sent = sides[1].sent = 0;
	run(20000 * MS);
	assert_int_equal(sides[0].sent + sides[1].sent, 0);
}

static void an_older_layout_is_never_fetched(void **state)
{
	(void)state;
	publish(&sides[0], 6, 100);
	publish(&sides[1], 7, 100);
	run(1000 * MS);
	assert_int_equal(fetched()->count, 0);
	assert_int_equal(dp_core_layout_fetched(sides[0].rig->core)->version, 7);
}

static void the_inbox_waits_for_the_main_thread(void **state)
{
	(void)state;
	publish(&sides[0], 7, 100);
	run(300 * MS);
	publish(&sides[0], 8, 100);
	run(5000 * MS);
	assert_int_equal(fetched()->version, 7);
	assert_false(adopt());
	run(300 * MS);
	assert_true(adopt());
}

static void a_refused_text_is_fetched_again_after_a_pause(void **state)
{
	(void)state;
	publish(&sides[0], 7, 100);
	run(300 * MS);
	sides[1].layout.released = 1;
	run(1000 * MS);
	assert_int_equal(fetched()->count, 1);
	run(1500 * MS);
	assert_int_equal(fetched()->count, 2);
}

static void a_text_beyond_the_inbox_is_left_alone(void **state)
{
	(void)state;
	sides[1].layout.inbox_bytes = 99;
	publish(&sides[0], 7, 100);
	run(3000 * MS);
	assert_int_equal(fetched()->count, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_newest_text_arrives_whole_although_it_changes_on_the_way),
		TEST(nodes_that_agree_exchange_nothing),
		TEST(an_older_layout_is_never_fetched),
		TEST(the_inbox_waits_for_the_main_thread),
		TEST(a_refused_text_is_fetched_again_after_a_pause),
		TEST(a_text_beyond_the_inbox_is_left_alone),
	};

	return cmocka_run_group_tests_name("node/layout", tests, NULL, NULL);
}
