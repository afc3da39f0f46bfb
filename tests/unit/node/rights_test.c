/*
 * The rights that a leader checks in a request's contents. guard_test.c has those that the type of
 * a request decides.
 */
#include "dataplane/node/clients/clients.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

static const struct dp_address from = {.channel = 1};
static struct dp_caller channels[2];
static struct rig *rig;
static struct dp_group *group;

/** Start a new leader, whose client has these rights to all logs and consumer groups. */
static void start(unsigned rights, bool holds_key)
{
	static struct snapshot snapshot;
	struct seal_ticket ticket = seal_ticket_for("ann", holds_key ? SEAL_OF_KEY : 5);

	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	group = rig_group(rig, 0);
	assert_true(rights == 0 || seal_ticket_grant(&ticket, "*", rights));
	channels[1] = (struct dp_caller){.subject = 7, .guest.ticket = ticket};
	rig->core->edge.guard.channels = channels;
}

/** Append a chunk that has only this header. */
static enum qr_error append(enum wire_chunk_kind kind, struct wire_part header)
{
	uint8_t body[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(body, sizeof(body));
	struct wire_chunk chunk = {.count = 1, .kind = kind};

	header.id = (struct wire_transaction_id){group->config.group + 1, 7, 1};
	header.is_first = true;
	header.expected = WIRE_ANY_OFFSET;
	wire_put_part(&writer, &header);
	chunk.total_bytes = (uint32_t)qr_writer_size(&writer);
	return dp_chunks_append(rig->core, group, &chunk, body, &from);
}

/** Returns true if the leader opens a transaction's part for this header. */
static bool joins(struct wire_part header)
{
	assert_int_equal(append(WIRE_CHUNK_PART, header), QR_OK);
	return group->partition->transactions.count != 0;
}

static void a_transaction_needs_the_rights_for_its_records_and_for_its_offset(void **state)
{
	(void)state;
	for (unsigned rights = 0; rights <= SEAL_ALL_RIGHTS; rights++) {
		const unsigned to_consume = SEAL_READ | SEAL_GROUP;
		struct wire_cursor cursor = {.op = WIRE_CURSOR_SET, .member = 1, .name = "g"};

		start(rights, false);
		assert_int_equal(joins((struct wire_part){0}), (rights & SEAL_APPEND) != 0);
		start(rights, false);
		cursor.seen = group->partition->applied;
		rig->idle_until = 0;
		dp_cursors_request(rig->core, group, &cursor, (struct dp_address){.udp = 9});
		peer_agree(rig);
		assert_int_equal(joins((struct wire_part){.offset = {"g", .member = 1}}),
				 (rights & to_consume) == to_consume);
	}
}

static void only_an_admin_relays_a_transaction(void **state)
{
	(void)state;
	start(SEAL_APPEND | SEAL_READ, false);
	assert_int_equal(append(WIRE_CHUNK_RELAYED, (struct wire_part){0}), QR_DENIED);
	start(SEAL_ADMIN, false);
	assert_int_not_equal(append(WIRE_CHUNK_RELAYED, (struct wire_part){0}), QR_DENIED);
}

static void only_a_holder_of_the_key_writes_a_base(void **state)
{
	(void)state;
	for (int holds_key = 0; holds_key <= 1; holds_key++) {
		start(SEAL_ALL_RIGHTS, holds_key);
		assert_int_equal(append(WIRE_CHUNK_BASE, (struct wire_part){0}),
				 holds_key ? QR_OK : QR_DENIED);
	}
}

static void only_a_holder_of_the_key_sends_an_idempotency_key(void **state)
{
	(void)state;
	for (int holds_key = 0; holds_key <= 1; holds_key++) {
		start(SEAL_ALL_RIGHTS, holds_key);
		assert_int_equal(joins((struct wire_part){.holder = {"@", .member = 1}}),
				 holds_key);
	}
}

static void only_a_holder_of_the_key_relays_a_lease(void **state)
{
	const struct wire_heartbeat heartbeat = {1, WIRE_RELAYED_MEMBER, 1000, .name = "g"};

	(void)state;
	for (int holds_key = 0; holds_key <= 1; holds_key++) {
		start(SEAL_READ | SEAL_GROUP, holds_key);
		dp_coordinator_heartbeat(rig->core, group, &heartbeat, from);
		assert_int_equal(rig->core->clients.coordinator.leases.count, holds_key);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_transaction_needs_the_rights_for_its_records_and_for_its_offset),
		cmocka_unit_test(only_an_admin_relays_a_transaction),
		cmocka_unit_test(only_a_holder_of_the_key_writes_a_base),
		cmocka_unit_test(only_a_holder_of_the_key_sends_an_idempotency_key),
		cmocka_unit_test(only_a_holder_of_the_key_relays_a_lease),
	};

	return cmocka_run_group_tests_name("node/rights", tests, NULL, NULL);
}
