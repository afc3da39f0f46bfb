/* A member of a consumer group, against answers that the test writes. */
#include "dataplane/client/protocol/member.h"
#include "tests/unit/unit.h"

#define CLUSTER 7
#define GROUP 1
#define SECOND ((qr_ns)1000000000)

static struct dp_client *client;
static struct dp_member member;
static qr_ns now_ns = SECOND;

/** Give the member a turn, which must send one heartbeat. Returns the node that gets it. */
static qr_node next_heartbeat(struct wire_heartbeat *ret_heartbeat)
{
	uint8_t bytes[DP_CLIENT_DATAGRAM_MAX];
	struct dp_client_tx tx = {.data = bytes, .capacity_bytes = sizeof(bytes)};
	struct wire_message message;
	struct wire_header header;
	struct qr_reader messages;

	dp_member_turn(&member, now_ns);
	assert_int_equal(dp_client_poll(client, now_ns, &tx, 1), 1);
	assert_int_equal(wire_open((struct qr_span){bytes, tx.size_bytes}, &header, &messages),
			 QR_OK);
	assert_int_equal(wire_next(&messages, &message), QR_OK);
	assert_int_equal(wire_get_heartbeat(&message, ret_heartbeat), QR_OK);
	return tx.node;
}

static void answer(qr_node from, const struct wire_assignment *assignment)
{
	uint8_t bytes[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	size_t size_bytes;

	wire_begin(&writer);
	wire_put_assignment(&writer, GROUP, assignment);
	size_bytes = wire_finish(&writer, &(struct wire_header){.from = from, .cluster = CLUSTER});
	dp_client_receive(client, (struct qr_span){bytes, size_bytes}, now_ns);
}

static int join(void **state)
{
	static _Alignas(64) uint8_t memory[4 << 20];
	static struct dp_partition_claim claim;
	const struct dp_member_config joining = {"g", .lease_ms = 8000, .timeout_ns = 30 * SECOND};
	struct dp_client_config config = dp_client_config_default();
	struct qr_arena arena;

	(void)state;
	config.cluster = CLUSTER;
	qr_arena_init(&arena, memory, sizeof(memory));
	client = dp_client_create(&arena, &config, now_ns);
	for (qr_node node = 1; node <= 2; node++)
		dp_client_set_node(client, &(struct wire_endpoint){.node = node, .cores = 1});
	dp_member_init(&member, client, &joining, &claim);
	dp_member_add(&member, GROUP, qr_nodes_of(1), 1);
	return 0;
}

static void a_member_stays_with_a_leader_that_has_joined_since(void **state)
{
	struct wire_heartbeat heartbeat;

	(void)state;
	assert_int_equal(next_heartbeat(&heartbeat), 1);
	answer(1, &(struct wire_assignment){heartbeat.request, QR_NOT_LEADER, .leader = 2});
	assert_int_equal(next_heartbeat(&heartbeat), 2);
	answer(2, &(struct wire_assignment){heartbeat.request, .members = 1});
	now_ns += SECOND;
	assert_int_equal(next_heartbeat(&heartbeat), 2);
}

static void a_lease_lapses_early_but_not_before_a_heartbeat_has_had_time(void **state)
{
	const qr_ns first_ns = now_ns;
	struct wire_heartbeat heartbeat;

	(void)state;
	next_heartbeat(&heartbeat);
	now_ns += SECOND; /* the lease counts from the question, not from its answer */
	answer(1, &(struct wire_assignment){heartbeat.request, .members = 1});
	next_heartbeat(&heartbeat);
	assert_int_equal(dp_member_lapse_ns(&member), first_ns + 7 * SECOND);

	now_ns += 20 * SECOND; /* the program pauses, while the answer waits in the socket */
	assert_false(dp_member_has_lapsed(&member));
	answer(1, &(struct wire_assignment){heartbeat.request, .members = 1});
	assert_false(dp_member_has_lapsed(&member));
	next_heartbeat(&heartbeat);
	assert_int_equal(dp_member_lapse_ns(&member), now_ns + 2 * SECOND);
	now_ns += 2 * SECOND;
	next_heartbeat(&heartbeat); /* repeated */
	assert_true(dp_member_has_lapsed(&member));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_member_stays_with_a_leader_that_has_joined_since, join),
		cmocka_unit_test_setup(a_lease_lapses_early_but_not_before_a_heartbeat_has_had_time,
				       join),
	};

	return cmocka_run_group_tests_name("client/member", tests, NULL, NULL);
}
