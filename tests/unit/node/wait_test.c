/* A core tells waiting clients of new records, and answers reads in small datagrams on request. */
#include "consensus/base/crc.h"
#include "consensus/wire/wait.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#define ELSEWHERE 3 /* a group that the node does not host */

static const uint64_t nonce[2] = {1, 2};

static struct snapshot snapshot;
static struct rig *rig;
static uint8_t datagram[RIG_TX_BYTES];
static uint64_t sessions[RIG_GROUPS];

/* What the core has sent to clients since `listen` began. */
static struct heard {
	uint32_t answers;
	struct wire_news answer; /* the last one */
	uint32_t lists;
	uint32_t told[RIG_GROUPS + 1]; /* by group */
	uint32_t record_bytes;
	uint32_t largest_bytes;
	uint64_t request; /* of the last RECORDS */
} heard;

static struct qr_writer begin(void)
{
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	wire_begin(&writer);
	return writer;
}

static int set_up(void **state)
{
	const struct wire_session_open open = {.nonce = {nonce[0], nonce[1]}};

	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	for (uint8_t which = 0; which < RIG_GROUPS; which++) {
		struct qr_writer writer = begin();

		wire_put_session_open(&writer, rig_group(rig, which)->config.group, &open);
		rig_send(rig, 0, &writer);
		peer_agree(rig);
		sessions[which] = rig->sessions[which];
	}
	return 0;
}

static void hear(const struct dp_tx *tx)
{
	struct wire_header header;
	struct wire_message message;
	struct wire_records records;
	struct wire_news news;
	struct qr_reader messages;

	assert_int_equal(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages),
			 QR_OK);
	if (tx->peer != 0 || wire_next(&messages, &message) != QR_OK)
		return;
	if (message.type == WIRE_RECORDS && wire_get_records(&message, &records) == QR_OK) {
		heard.record_bytes += (uint32_t)records.bulk.size_bytes;
		heard.request = records.request;
		if (tx->size_bytes > heard.largest_bytes)
			heard.largest_bytes = tx->size_bytes;
	}
	if (message.type != WIRE_NEWS)
		return;
	assert_int_equal(wire_get_news(&message, &news), QR_OK);
	heard.answers += news.request != 0;
	heard.lists += news.request == 0;
	if (news.request != 0)
		heard.answer = news;
	for (uint32_t i = 0; i < news.count; i++)
		heard.told[news.groups[i]]++;
}

/** Take turns of a few buffers, for as long as the core asks for one at once. */
static void listen(void)
{
	heard = (struct heard){0};
	for (unsigned turns = 0; turns < DP_WAITERS_MAX; turns++) {
		const struct dp_turn turn = {.now_ns = rig->now_ns, .published = &rig->published};
		struct dp_tx tx[4];
		unsigned count;

		for (unsigned i = 0; i < 4; i++)
			tx[i] = (struct dp_tx){.data = rig->tx[i], .capacity_bytes = RIG_TX_BYTES};
		count = dp_core_poll(rig->core, &turn, tx, 4);
		for (unsigned i = 0; i < count; i++)
			hear(&tx[i]);
		if (dp_core_next_deadline(rig->core) > rig->now_ns)
			return;
	}
	fail_msg("the core never comes to rest");
}

static void propose(uint8_t which, uint32_t size_bytes)
{
	static uint8_t body[RIG_TX_BYTES];
	struct dp_group *group = rig_group(rig, which);
	struct qr_writer length = qr_writer_over(body, sizeof(body));
	struct qr_writer writer = begin();
	struct wire_chunk chunk = {
		.session = sessions[which],
		.owner = wire_session_owner(nonce),
		.sequence = group->partition->committed_end,
		.count = 1,
		.total_bytes = size_bytes + 4,
		.bulk = {body, size_bytes + 4},
	};

	qr_write_u32(&length, size_bytes);
	chunk.crc = qr_crc32c(0, body, chunk.total_bytes);
	wire_put_chunk(&writer, group->config.group, &chunk);
	qr_write_bytes(&writer, body, chunk.total_bytes);
	rig_send(rig, 0, &writer);
	rig_drain(rig);
}

/** A follower acknowledges the group's entries. The core takes no turn, so its news stay. */
static void acknowledge(uint8_t which)
{
	const struct dp_group *group = rig_group(rig, which);
	const struct qr_message reply = {.kind = QR_MESSAGE_APPEND_REPLY,
					 .term = group->status->term,
					 .index = group->status->last,
					 .hint_index = group->status->last};

	peer_send(rig, 1, group->config.group, &reply);
	assert_int_equal(group->partition->committed_end, store_log_end(group->log));
}

static void commit(uint8_t which, uint32_t size_bytes)
{
	propose(which, size_bytes);
	acknowledge(which);
}

/** Client number `client` waits at the offsets 0 of the first `count` groups. */
static struct wire_news wait_as(uint16_t client, uint32_t count)
{
	const struct wire_header header = {.cluster = RIG_CLUSTER};
	const struct wire_wait wait = {7, count, {{1, 0}, {2, 0}, {ELSEWHERE, 0}}};
	struct qr_writer writer = begin();

	wire_put_wait(&writer, &wait);
	dp_core_receive(rig->core, (struct qr_span){datagram, wire_finish(&writer, &header)},
			(struct dp_address){.udp = client}, rig->now_ns);
	listen();
	assert_int_equal(heard.answers, 1);
	assert_int_equal(heard.answer.request, 7);
	return heard.answer;
}

static void a_waiter_is_told_once_and_only_of_groups_with_new_records(void **state)
{
	(void)state;
	assert_int_equal(wait_as(1, 2).declined, 0);
	assert_int_equal(wait_as(1, 2).declined, 0);
	assert_int_equal(heard.lists, 0);
	commit(1, 10);
	listen();
	assert_true(heard.told[1] == 0 && heard.told[2] == 1);
	commit(1, 10);
	listen();
	assert_int_equal(heard.lists, 0);
}

static void news_of_several_groups_share_a_datagram(void **state)
{
	(void)state;
	(void)wait_as(1, 2);
	(void)wait_as(2, 1);
	propose(0, 10);
	propose(1, 10);
	acknowledge(0);
	acknowledge(1);
	listen();
	assert_true(heard.lists == 2 && heard.told[1] == 2 && heard.told[2] == 1);
}

static void unknown_groups_and_those_with_unread_records_are_declined(void **state)
{
	(void)state;
	commit(0, 10);
	assert_int_equal(wait_as(1, 3).declined, 5);
}

static void a_replica_without_a_leader_declines(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 20; i++) {
		rig->now_ns += RIG_TIMEOUT_NS / 4;
		rig_drain(rig);
	}
	assert_int_equal(wait_as(1, 2).declined, 3);
	assert_int_equal(rig->core->clients.waits.waiter_end, 0);
}

static void a_full_table_refuses_newcomers_and_tells_all_others(void **state)
{
	(void)state;
	for (uint16_t client = 0; client < DP_WAITERS_MAX; client++)
		assert_false(wait_as(client, 1).is_full);
	assert_true(wait_as(DP_WAITERS_MAX, 1).is_full);
	assert_false(wait_as(5, 1).is_full);
	commit(0, 10);
	listen();
	assert_int_equal(heard.told[1], DP_WAITERS_MAX);
}

static void an_expired_waiter_is_not_told_and_leaves_nothing_to_its_successor(void **state)
{
	(void)state;
	(void)wait_as(1, 2);
	(void)wait_as(2, 2);
	rig->core->clients.waits.waiters[0].until_ns =
		rig->core->clients.waits.waiters[1].until_ns = rig->now_ns;
	(void)wait_as(3, 1);
	assert_int_equal(rig->core->clients.waits.waiter_end, 2);
	propose(0, 10);
	propose(1, 10);
	acknowledge(0);
	acknowledge(1);
	listen();
	assert_true(heard.told[1] == 1 && heard.told[2] == 0);
}

static void read_all(uint64_t request)
{
	const struct wire_read read = {.request = request, .max_bytes = 100000};
	struct qr_writer writer = begin();

	wire_put_read(&writer, 1, &read);
	rig_send(rig, 0, &writer);
	listen();
	assert_int_equal(heard.record_bytes, 1304 + 3 * 404);
	assert_int_equal(heard.request, request & ~WIRE_REQUEST_SMALL);
}

static void a_read_can_ask_for_small_datagrams(void **state)
{
	(void)state;
	commit(0, 1300);
	for (unsigned i = 0; i < 3; i++)
		commit(0, 400);
	read_all(1);
	assert_true(heard.largest_bytes > WIRE_DATAGRAM_SMALL);
	read_all(2 | WIRE_REQUEST_SMALL);
	assert_int_equal(heard.largest_bytes, WIRE_DATAGRAM_SMALL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_waiter_is_told_once_and_only_of_groups_with_new_records,
				       set_up),
		cmocka_unit_test_setup(news_of_several_groups_share_a_datagram, set_up),
		cmocka_unit_test_setup(unknown_groups_and_those_with_unread_records_are_declined,
				       set_up),
		cmocka_unit_test_setup(a_replica_without_a_leader_declines, set_up),
		cmocka_unit_test_setup(a_full_table_refuses_newcomers_and_tells_all_others, set_up),
		cmocka_unit_test_setup(
			an_expired_waiter_is_not_told_and_leaves_nothing_to_its_successor, set_up),
		cmocka_unit_test_setup(a_read_can_ask_for_small_datagrams, set_up),
	};

	return cmocka_run_group_tests_name("node/wait", tests, NULL, NULL);
}
