/* When an idle loop must look at a core again. */
#include "storage/engine/internal.h"
#include "tests/fuzz/node_forge.h"
#include "tests/unit/unit.h"

#define LEADER 1
#define ASKING 3
#define ENTRIES 64 /* more than the index has one by one */
#define COLD 2	   /* an entry that it has forgotten */
#define ELSEWHERE ((qr_block)2 * RIG_STRIDE_BLOCKS)

static struct snapshot snapshot;
static struct rig *rig;
static struct forge forge;

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	forge_begin(&forge, rig);
	rig_drain(rig);
	return 0;
}

static void read_at_the_end(uint32_t wait_ms)
{
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	const struct wire_read read = {.request = 1, .max_bytes = 1000, .wait_ms = wait_ms};

	wire_begin(&writer);
	wire_put_read(&writer, 1, &read);
	rig_send(rig, 0, &writer);
	rig_turn(rig, RIG_TX_MAX);
}

static void a_recovered_core_waits_for_its_timers(void **state)
{
	(void)state;
	assert_true(dp_core_next_deadline(rig->core) > rig->now_ns);
}

static void a_held_read_wakes_the_core_when_its_time_is_over(void **state)
{
	(void)state;
	read_at_the_end(1);
	assert_int_equal(dp_core_next_deadline(rig->core), rig->now_ns + 1000000);
}

/* A turn serves reads last: what it refuses is an answer for the next turn. */
static void an_answer_that_waits_keeps_the_core_awake(void **state)
{
	(void)state;
	read_at_the_end(0);
	assert_int_equal(rig->core->clients.reply_count, 1);
	assert_true(dp_core_next_deadline(rig->core) <= rig->now_ns);
	rig_turn(rig, RIG_TX_MAX);
	assert_int_equal(rig->core->clients.reply_count, 0);
	assert_true(dp_core_next_deadline(rig->core) > rig->now_ns);
}

static void send_entry(void)
{
	static const uint8_t noop[8] = {0, 6};
	const struct forge_entry *entry = forge_next(&forge, 0, noop);

	forge_send(&forge, LEADER, entry,
		   forge_fragment(&forge, entry, 0, store_entry_bytes(&entry->header)));
}

/** Entries of a leader, until it takes a read to tell where the first ones lie. */
static void follow(void)
{
	for (unsigned e = 0; e < ENTRIES; e++) {
		send_entry();
		rig_drain(rig);
	}
	assert_null(store_index_at(rig_group(rig, 0)->log, COLD));
}

static void after_a_slow_write_an_entry_gets_one_datagram_again(void **state)
{
	uint64_t sent;

	(void)state;
	follow();
	send_entry();
	rig->now_ns = rig_group(rig, 0)->follower.ack_at_ns;
	rig_turn(rig, RIG_TX_MAX);
	assert_false(rig_group(rig, 0)->follower.ack_due);
	rig_drain(rig);
	sent = rig->core->stats.tx_datagrams;
	send_entry();
	rig_turn(rig, RIG_TX_MAX);
	rig_drain(rig);
	assert_false(rig_group(rig, 0)->follower.ack_due);
	assert_int_equal(rig->core->stats.tx_datagrams, sent + 1);
}

static void ask_for(qr_index index, qr_block block)
{
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	const struct wire_fetch fetch = {
		.index = index, .block = block, .size_bytes = DP_FETCH_BYTES};

	wire_begin(&writer);
	wire_put_fetch(&writer, 1, &fetch);
	rig_send(rig, ASKING, &writer);
	rig_turn(rig, RIG_TX_MAX);
}

/** The turn that gives the peer its answer, in one datagram. */
static struct wire_fetched take_answer(void)
{
	uint64_t before = rig->core->stats.tx_bytes;
	struct wire_header header;
	struct wire_message message;
	struct wire_fetched fetched = {0};
	struct qr_reader messages;

	rig_turn(rig, RIG_TX_MAX);
	assert_int_equal(wire_open((struct qr_span){rig->tx[0], rig->core->stats.tx_bytes - before},
				   &header, &messages),
			 QR_OK);
	assert_int_equal(wire_next(&messages, &message), QR_OK);
	assert_int_equal(message.type, WIRE_FETCHED);
	assert_int_equal(wire_get_fetched(&message, &fetched), QR_OK);
	return fetched;
}

/*
 * A peer whose log went another way asks for an entry where this log has a different one. What lies
 * there is read first. No time and no completion would wake the core to look elsewhere: it has to
 * do so in the turn in which it sees that.
 */
static void an_entry_that_lies_elsewhere_is_looked_for_at_once(void **state)
{
	struct wire_fetched fetched;

	(void)state;
	follow();
	ask_for(COLD, ELSEWHERE);
	assert_int_equal(rig->pending_count, 1);
	rig_finish(rig, 0, QR_OK);
	rig_turn(rig, RIG_TX_MAX);
	assert_int_equal(rig->pending_count, 1);
	rig_finish(rig, 0, QR_OK);
	fetched = take_answer();
	assert_int_equal(fetched.status, QR_OK);
	assert_int_equal(fetched.index, COLD);
	assert_int_equal(fetched.block, COLD - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_recovered_core_waits_for_its_timers, set_up),
		cmocka_unit_test_setup(a_held_read_wakes_the_core_when_its_time_is_over, set_up),
		cmocka_unit_test_setup(an_answer_that_waits_keeps_the_core_awake, set_up),
		cmocka_unit_test_setup(after_a_slow_write_an_entry_gets_one_datagram_again, set_up),
		cmocka_unit_test_setup(an_entry_that_lies_elsewhere_is_looked_for_at_once, set_up),
	};

	return cmocka_run_group_tests_name("node/deadline", tests, NULL, NULL);
}
