/*
 * Who gets into a node that requires sealed datagrams, and what they may do there.
 */
#include "consensus/seal/acl.h"
#include "tests/unit/node/door.h"
#include "tests/unit/unit.h"

#include <stdio.h>

#include "consensus/wire/known.h"
#include "consensus/wire/members.h"
#include "consensus/wire/revocations.h"
#include "consensus/wire/wait.h"

#define GROUP 1
#define MS 1000000u
#ifdef __clang__ /* the compiler of the builds with sanitizers */
#define ATTEMPTS 100000u
#else
#define ATTEMPTS 10000000u
#endif

#define ON_LOGS (SEAL_APPEND | SEAL_READ | SEAL_ADMIN)

enum request {
	DESCRIBE,
	STATUS,
	OPEN,
	CHUNK,
	READ,
	READ_EMPTY,
	TIME,
	WAIT,
	TAIL,
	FENCE,
	PART,
	STEP,
	LIST,
	FORGET,
	SPY, /* on another group */
	LOOK,
	COMMIT,
	PUBLISH, /* a base, which needs the key */
	COUNT,
	JOIN,
	TELL,
	CHANGE,
	TRANSFER,
	CLOSE,
	TRIM,
	MARK, /* of the archive, which needs the key */
	ARCHIVE,
	CONTINUE,
	REQUESTS
};

static struct door door;
static const struct dp_address peer = {.udp = 9};

static int set_up(void **state)
{
	(void)state;
	door_init(&door);
	return 0;
}

static const struct dp_stats *stats(void)
{
	return &door.rig->core->stats;
}

static const struct wire_cursor cursors[REQUESTS] = {
	[LIST] = {.op = WIRE_CURSOR_LIST},
	[FORGET] = {.op = WIRE_CURSOR_DELETE, .name = "loaders"},
	[SPY] = {.op = WIRE_CURSOR_GET, .name = "others"},
	[LOOK] = {.op = WIRE_CURSOR_GET, .name = "loaders"},
	[COMMIT] = {.op = WIRE_CURSOR_SET, .name = "loaders"},
	[PUBLISH] = {.op = WIRE_CURSOR_SET, .name = "@"},
};

/** Valid until the next call. */
static struct qr_span message_of(enum request request)
{
	static const uint8_t record[] = {1, 0, 0, 0, 'x'};
	static uint8_t bytes[256];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct wire_chunk chunk = {.session = 1,
				   .count = 1,
				   .total_bytes = sizeof(record),
				   .bulk = {record, sizeof(record)}};

	if (request == DESCRIBE) {
		wire_put_describe(&writer, &(struct wire_describe){.request = 1});
	} else if (request == STATUS) {
		wire_put_status(&writer, &(struct wire_status){.request = 1});
	} else if (request == OPEN) {
		wire_put_session_open(&writer, GROUP, &(struct wire_session_open){.nonce = {1, 2}});
	} else if (request == FENCE) {
		wire_put_session_open(
			&writer, GROUP,
			&(struct wire_session_open){
				.nonce = {1, 2},
				.fence = {.is_present = true, .fencing = WIRE_FENCING_TAKE}});
	} else if (request == STEP) {
		wire_put_step(
			&writer, GROUP,
			&(struct wire_step){.op = WIRE_STEP_ABORT,
					    .id = {.home = GROUP, .transactor = 1, .number = 1}});
	} else if (request == CHUNK || request == PART) {
		chunk.kind = request == PART ? WIRE_CHUNK_PART : WIRE_CHUNK_RECORDS;
		chunk.count += request == PART;
		chunk.total_bytes += request == PART ? 100 : 0;
		wire_put_chunk(&writer, GROUP, &chunk);
		qr_write_bytes(&writer, record, sizeof(record));
	} else if (request == READ) {
		wire_put_read(&writer, GROUP, &(struct wire_read){.request = 1, .max_bytes = 100});
	} else if (request == READ_EMPTY) { /* without attributes, it gets one record */
		wire_put_read(&writer, GROUP, &(struct wire_read){.request = 1});
	} else if (request == TIME) {
		wire_put_read(&writer, GROUP,
			      &(struct wire_read){.request = 1, .attributes = true});
	} else if (request == WAIT) {
		wire_put_wait(&writer, &(struct wire_wait){1, 1, {{GROUP, 0}}});
	} else if (request == TAIL) {
		wire_put_tail(&writer, GROUP, &(struct wire_tail){.request = 1});
	} else if (request >= LIST && request <= PUBLISH) {
		wire_put_cursor(&writer, GROUP, &cursors[request]);
	} else if (request == COUNT || request == JOIN) {
		wire_put_heartbeat(
			&writer, GROUP,
			&(struct wire_heartbeat){.member = request == JOIN, .name = "loaders"});
	} else {
		wire_put_members(
			&writer, GROUP,
			&(struct wire_members){.op = (enum wire_members_op)(request - TELL)});
	}
	return (struct qr_span){bytes, qr_writer_size(&writer)};
}

static struct door_datagram ask(struct door_client *client, struct qr_span message)
{
	struct door_datagram question = door_seal(client, message);

	return door_knock(&door, &question, client->address);
}

/** @return why not, or SEAL_REFUSED_NOT if a DESCRIBE is answered in the channel. */
static enum seal_refusal describe(struct door_client *client)
{
	struct door_datagram answer = ask(client, message_of(DESCRIBE));
	uint8_t messages[RIG_TX_BYTES];

	if (door_refusal(&answer) != SEAL_REFUSED_NOT)
		return door_refusal(&answer);
	assert_true(answer.size_bytes > WIRE_HEADER_BYTES);
	assert_true(seal_open(&client->in, (struct qr_span){answer.bytes, answer.size_bytes},
			      messages));
	assert_int_equal(messages[0], WIRE_DESCRIPTION);
	return SEAL_REFUSED_NOT;
}

static struct door_client enter(struct seal_ticket ticket)
{
	struct door_client client = door_client(&door, ticket);

	assert_int_equal(door_enter(&door, &client), SEAL_REFUSED_NOT);
	return client;
}

static bool is_admitted(const struct door_datagram *datagram, struct dp_address from)
{
	struct qr_reader messages;
	struct dp_peer *sender;

	door.rig->core->edge.guard.greeting_count = 0;
	return dp_admit(door.rig->core, (struct qr_span){datagram->bytes, datagram->size_bytes},
			&from, &sender, &messages);
}

static bool should_pass(enum request request, unsigned rights, bool monitors)
{
	static const unsigned needs[REQUESTS] = {
		[OPEN] = SEAL_APPEND,	  [CHUNK] = SEAL_APPEND,  [READ] = SEAL_READ,
		[TAIL] = ON_LOGS,	  [TELL] = ON_LOGS,	  [CHANGE] = SEAL_ADMIN,
		[TRANSFER] = SEAL_ADMIN,  [WAIT] = SEAL_READ,	  [TIME] = ON_LOGS,
		[READ_EMPTY] = SEAL_READ, [LOOK] = SEAL_READ,	  [COUNT] = SEAL_READ,
		[FENCE] = SEAL_APPEND,	  [PART] = SEAL_APPEND,	  [STEP] = ON_LOGS,
		[LIST] = SEAL_READ,	  [SPY] = SEAL_READ,	  [CLOSE] = SEAL_ADMIN,
		[TRIM] = SEAL_ADMIN,	  [ARCHIVE] = SEAL_ADMIN, [CONTINUE] = SEAL_ADMIN};

	if (request == COMMIT || request == JOIN || request == FORGET)
		return (rights & SEAL_READ) != 0 && (rights & SEAL_GROUP) != 0;
	return request == DESCRIBE || (rights & needs[request]) != 0 ||
	       (monitors &&
		(request == STATUS || request == TAIL || request == TELL || request == TIME ||
		 request == LOOK || request == COUNT || request == LIST || request == SPY));
}

static bool should_pass_by_acl(enum request request, unsigned rights)
{
	if (request == LOOK || request == COUNT || request == COMMIT || request == JOIN)
		return should_pass(JOIN, rights, false);
	return (request <= TAIL || request == TELL || request == TRIM) &&
	       should_pass(request, rights, false);
}

static void every_request_needs_its_right_on_its_log(void **state)
{
	(void)state;
	for (unsigned n = 0; n < 2 * (UINT8_MAX + 1) * REQUESTS; n++) {
		enum request request = (enum request)(n % REQUESTS);
		unsigned rights = n / REQUESTS / 2;
		struct seal_ticket ticket = seal_ticket_for("ann", 1);
		uint64_t refused = stats()->refused_requests;
		struct door_client client;
		struct door_datagram answer;

		ticket.monitors = n / REQUESTS % 2 != 0;
		assert_true(seal_ticket_grant(&ticket, "logs*", SEAL_ALL_RIGHTS));
		assert_true(rights == 0 || seal_ticket_grant(&ticket, "lo*", rights));
		client = enter(ticket);
		answer = ask(&client, message_of(request));
		assert_int_equal(
			stats()->refused_requests == refused,
			should_pass(request, rights, ticket.monitors) ||
				should_pass_by_acl(request, rights | rights >> SEAL_ACL_SHIFT));
		if (stats()->refused_requests != refused)
			assert_int_equal(answer.size_bytes == 0, request == STATUS);
		(void)door_turn(&door); /* a READ is answered a turn later */
	}
	assert_int_equal(stats()->drops[WIRE_DROP_MALFORMED], 0);
}

static bool passes(struct seal_ticket ticket, struct qr_span message)
{
	uint64_t refused = stats()->refused_requests;
	struct door_client client = enter(ticket);

	(void)ask(&client, message);
	(void)door_turn(&door); /* a READ is answered a turn later */
	return stats()->refused_requests == refused;
}

static void only_a_holder_of_the_key_writes_a_log_of_the_gateways(void **state)
{
	static const enum request writes[] = {OPEN, CHUNK, FENCE, PART, JOIN, TRIM};
	struct seal_ticket ticket = seal_ticket_for("ann", 1);

	(void)state;
	memcpy(rig_group(door.rig, 0)->config.name, KAFKA_GROUPS_LOG, sizeof(KAFKA_GROUPS_LOG));
	assert_true(seal_ticket_grant(&ticket, "*", SEAL_ALL_RIGHTS));
	assert_true(seal_ticket_grant(&ticket, "kafka.*", SEAL_ALL_RIGHTS));
	assert_false(passes(ticket, message_of(READ)));
	assert_true(seal_ticket_grant(&ticket, KAFKA_GROUPS_LOG, SEAL_ALL_RIGHTS));
	assert_true(passes(ticket, message_of(READ)));
	for (size_t w = 0; w < sizeof(writes) / sizeof(writes[0]); w++) {
		assert_false(passes(ticket, message_of(writes[w])));
		assert_true(passes(seal_ticket_of_key("gateway"), message_of(writes[w])));
	}
}

static void the_right_to_trim_covers_no_log_of_the_gateways(void **state)
{
	static const char *const logs[] = {"orders", KAFKA_GROUPS_LOG, KAFKA_NAMES_LOG,
					   KAFKA_HOMES_LOG};

	(void)state;
	for (size_t l = 0; l < sizeof(logs) / sizeof(logs[0]); l++) {
		struct seal_ticket ticket = seal_ticket_for("ann", 1);

		memcpy(rig_group(door.rig, 0)->config.name, logs[l], strlen(logs[l]) + 1);
		assert_true(seal_ticket_grant(&ticket, "*", SEAL_TRIM));
		assert_true(seal_ticket_grant(&ticket, logs[l], SEAL_TRIM));
		assert_int_equal(passes(ticket, message_of(TRIM)), l == 0);
		assert_false(passes(ticket, message_of(CLOSE)));
	}
}

static void only_who_may_trim_makes_a_log_a_machines(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 1);
	uint8_t bytes[256];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	(void)state;
	memcpy(rig_group(door.rig, 0)->config.name, "orders", sizeof("orders"));
	wire_put_cursor(&writer, GROUP,
			&(struct wire_cursor){.op = WIRE_CURSOR_SET, .name = WIRE_MACHINE_CURSOR});
	assert_true(seal_ticket_grant(&ticket, "*", SEAL_READ | SEAL_APPEND));
	assert_false(passes(ticket, (struct qr_span){bytes, qr_writer_size(&writer)}));
	assert_true(seal_ticket_grant(&ticket, "orders", SEAL_TRIM));
	assert_true(passes(ticket, (struct qr_span){bytes, qr_writer_size(&writer)}));
}

static void only_a_holder_of_the_key_lists_overdue_transactions(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("ann", 1);

	(void)state;
	ticket.monitors = true;
	for (int is_overdue = 0; is_overdue <= 1; is_overdue++) {
		uint8_t bytes[64];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
		struct qr_span message = {bytes, 0};

		wire_put_undecided(&writer, &(struct wire_undecided){1, is_overdue, 0});
		message.size_bytes = qr_writer_size(&writer);
		assert_int_equal(passes(ticket, message), !is_overdue);
		assert_true(passes(seal_ticket_of_key("resolver"), message));
	}
}

static void a_request_without_the_right_is_denied_and_audited(void **state)
{
	struct door_client client = enter(seal_ticket_for("ann", 1));
	struct door_datagram answer = ask(&client, message_of(OPEN));
	struct qr_reader messages;
	struct wire_session_reply reply;
	struct wire_message message;
	uint8_t open[RIG_TX_BYTES];
	struct dp_denial denial;

	(void)state;
	assert_true(seal_open(&client.in, (struct qr_span){answer.bytes, answer.size_bytes}, open));
	messages = qr_reader_over(open, answer.size_bytes - WIRE_HEADER_BYTES);
	assert_int_equal(wire_next(&messages, &message), QR_OK);
	assert_int_equal(wire_get_session_reply(&message, &reply), QR_OK);
	assert_int_equal(reply.status, QR_DENIED);
	(void)ask(&client, message_of(CHUNK));
	assert_true(dp_core_take_denial(door.rig->core, &denial));
	assert_string_equal(denial.subject, "ann");
	assert_int_equal(denial.kind, DP_DENIAL_APPEND);
	assert_int_equal(denial.group, GROUP);
	assert_int_equal(denial.count, 2);
	assert_false(dp_core_take_denial(door.rig->core, &denial));
}

/** Delete a consumer group in `count` logs, which are named by their numbers from `first` on. */
static void change_logs(const struct door_client *client, uint32_t first, uint32_t count)
{
	for (uint32_t n = first; n < first + count; n++) {
		char log[16];

		(void)snprintf(log, sizeof(log), "%u", n);
		dp_denials_note_change(door.rig->core, DP_DENIAL_DELETE_GROUP, &client->address,
				       log, "group");
	}
}

static void expect_changes(uint32_t first, uint32_t count, uint32_t repeats)
{
	for (uint32_t n = first; n < first + count; n++) {
		struct dp_denial entry;
		char object[32];

		(void)snprintf(object, sizeof(object), "%u/group", n);
		assert_true(dp_core_take_denial(door.rig->core, &entry));
		assert_string_equal(entry.object, object);
		assert_int_equal(entry.count, repeats);
	}
}

static void one_command_loses_no_change_of_many_partitions_or_logs(void **state)
{
	struct door_client client = enter(seal_ticket_for("ann", 1));
	struct dp_denial entry;

	(void)state;
	for (uint32_t partition = 0; partition < 1024; partition++)
		change_logs(&client, 0, 1);
	change_logs(&client, 1, 256);
	expect_changes(0, 1, 1024);
	expect_changes(1, 256, 1);
	assert_false(dp_core_take_denial(door.rig->core, &entry));
}

static void floods_of_denials_and_of_changes_do_not_hide_each_other(void **state)
{
	struct door_client client = enter(seal_ticket_for("ann", 1));
	struct dp_core *core = door.rig->core;
	struct dp_denial entry;

	(void)state;
	change_logs(&client, 0, 100);
	expect_changes(0, 50, 1); /* so that the ring wraps */
	for (uint32_t n = 0; n < 2 * DP_CHANGES_MAX; n++)
		dp_denials_note(core, DP_DENIAL_READ, &(struct dp_address){.channel = 1}, NULL, n);
	change_logs(&client, 100, DP_CHANGES_MAX);
	for (uint32_t n = 0; n < DP_DENIALS_MAX; n++) {
		assert_true(dp_core_take_denial(core, &entry));
		assert_int_equal(entry.kind, DP_DENIAL_READ);
	}
	expect_changes(50, DP_CHANGES_MAX, 1);
	assert_true(dp_core_take_denial(core, &entry));
	assert_int_equal(entry.kind, DP_DENIAL_LOST);
	assert_int_equal(entry.count, 50);
}

static struct door_datagram in_the_open(enum request request)
{
	struct door_datagram datagram;
	struct qr_writer writer = qr_writer_over(datagram.bytes, sizeof(datagram.bytes));
	struct qr_span message = message_of(request);

	wire_begin(&writer);
	qr_write_bytes(&writer, message.data, message.size_bytes);
	datagram.size_bytes = wire_finish(&writer, &(struct wire_header){.cluster = RIG_CLUSTER});
	return datagram;
}

static void strangers_get_a_bare_header_and_hide_nobody_from_the_audit(void **state)
{
	struct door_client client = enter(seal_ticket_for("ann", 1));
	struct dp_denial denial = {0};

	(void)state;
	for (uint32_t n = 0; n < 100; n++) {
		struct door_datagram question = in_the_open((enum request)(n % REQUESTS));
		struct door_datagram answer = door_knock(
			&door, &question, (struct dp_address){.ip = qr_ip_of_v4(n), .port = 1});

		assert_int_equal(door_refusal(&answer), SEAL_REFUSED_OPEN);
		assert_int_equal(answer.size_bytes, WIRE_HEADER_BYTES);
		assert_int_equal(door_knock(&door, &answer, client.address).size_bytes, 0);
	}
	assert_int_equal(stats()->refused_open, 100);
	(void)ask(&client, message_of(READ));
	while (dp_core_take_denial(door.rig->core, &denial) && denial.kind == DP_DENIAL_OPEN)
		continue;
	assert_int_equal(denial.kind, DP_DENIAL_READ);
}

static void a_policy_holds_for_the_first_datagram_after_its_publication(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));

	(void)state;
	seal_policy_revoke(&door.security.policy, "ann", 5);
	door.security.version++; /* and no turn before the datagram */
	assert_int_equal(describe(&ann), SEAL_REFUSED_REVOKED);
}

static void peer_reports(struct wire_revocations revocations)
{
	uint8_t bytes[32];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct door_datagram datagram;

	wire_put_peer_level(&writer, &(struct wire_level){.newest = WIRE_LEVEL_NEWEST},
			    revocations);
	datagram = door_seal_link(&door, (struct qr_span){bytes, qr_writer_size(&writer)});
	(void)door_knock(&door, &datagram, peer);
}

static void pass_seconds(unsigned seconds)
{
	for (unsigned s = 0; s < seconds; s++) {
		door.rig->now_ns += QR_SECOND;
		(void)door_turn(&door);
	}
}

static void a_revocation_that_only_a_peer_knows_voids_all_earlier_tickets(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));
	struct door_client later = enter(seal_ticket_for("ann", 6));
	struct door_client holder = enter(seal_ticket_of_key("bob"));

	(void)state;
	assert_false(dp_revocations_report(door.rig->core).is_present); /* it has no daemon */
	peer_reports((struct wire_revocations){true, 6});
	assert_int_equal(describe(&ann), SEAL_REFUSED_REVOKED);
	assert_int_equal(describe(&later), SEAL_REFUSED_NOT);
	assert_int_equal(describe(&holder), SEAL_REFUSED_NOT);
	assert_int_equal(dp_revocations_report(door.rig->core).end, 0);

	pass_seconds(31);
	peer_reports((struct wire_revocations){0}); /* its daemon has stopped too */
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_REVOKED);
}

static void a_nodes_own_daemon_spares_the_other_clients(void **state)
{
	struct door_client bob = enter(seal_ticket_for("bob", 5));

	(void)state;
	door.rig->published.level.daemon = WIRE_LEVEL_NEWEST;
	peer_reports((struct wire_revocations){true, 6});
	pass_seconds(1);
	seal_policy_revoke(&door.security.policy, "ann", 5);
	door_publish(&door);
	pass_seconds(3);
	assert_int_equal(describe(&bob), SEAL_REFUSED_NOT);

	peer_reports((struct wire_revocations){true, 7}); /* and the daemon hangs */
	pass_seconds(2);
	assert_int_equal(describe(&bob), SEAL_REFUSED_REVOKED);
}

static void a_report_from_an_earlier_control_log_does_not_last(void **state)
{
	const struct dp_peer other = {.config.node = 9};
	struct door_client ann = enter(seal_ticket_for("ann", 5));

	(void)state;
	peer_reports((struct wire_revocations){true, 1000});
	peer_reports((struct wire_revocations){true, 0});
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_NOT);

	dp_revocations_hear(door.rig->core, &other, (struct wire_revocations){true, 1000});
	pass_seconds(29);
	peer_reports((struct wire_revocations){true, 0});
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_REVOKED);
	pass_seconds(1);
	peer_reports((struct wire_revocations){true, 0});
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_NOT);
}

static bool is_greeted(const struct door_client *client)
{
	struct door_datagram hello = door_hello(client);

	return door_knock(&door, &hello, client->address).size_bytes != 0;
}

/** As at the start of a real core, whose daemon runs. */
static void begin_roll_call(void)
{
	struct dp_core *core = door.rig->core;

	door.rig->published.level.daemon = WIRE_LEVEL_NEWEST;
	core->config.roll_call_ns = 2 * QR_SECOND;
	core->cluster.history.first_turn_ns = door.rig->now_ns;
	(void)door_turn(&door);
}

static void a_starting_core_accepts_no_ticket_before_a_peers_report(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));
	struct door_client later = enter(seal_ticket_for("ann", 6));
	struct door_client holder = enter(seal_ticket_of_key("bob"));

	(void)state;
	begin_roll_call();
	assert_false(is_greeted(&ann));
	assert_true(is_greeted(&holder));
	peer_reports((struct wire_revocations){true, 6});
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_REVOKED);
	assert_int_equal(door_enter(&door, &later), SEAL_REFUSED_NOT);
	assert_int_equal(dp_core_peers_floor(door.rig->core), 6);
}

static void a_starting_core_waits_for_a_report_only_during_the_roll_call(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));

	(void)state;
	begin_roll_call();
	pass_seconds(1);
	assert_false(is_greeted(&ann));
	pass_seconds(1);
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_NOT);
}

static void every_core_reports_while_the_daemon_runs(void **state)
{
	struct dp_core *core = door.rig->core;
	uint8_t bytes[RIG_TX_BYTES];
	struct dp_tx tx = {.data = bytes, .capacity_bytes = sizeof(bytes)};

	(void)state;
	core->config.core = 1;
	core->edge.tx = &tx;
	core->edge.tx_used = 0;
	core->edge.tx_max = 1;
	dp_level_tell(core, &core->peers[0]);
	assert_int_equal(tx.size_bytes, 0);
	door.rig->published.level.daemon = WIRE_LEVEL_NEWEST;
	dp_level_tell(core, &core->peers[0]);
	assert_int_equal(tx.size_bytes, WIRE_HEADER_BYTES + WIRE_LEVEL_BYTES + sizeof(uint64_t));
}

static void a_channel_ends_with_its_ticket(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));
	struct door_client later = enter(seal_ticket_for("ann", 6));
	struct door_client bob = enter(seal_ticket_for("bob", 5));
	struct seal_secret other = {{1}};

	(void)state;
	seal_policy_revoke(&door.security.policy, "ann", 5);
	door_publish(&door);
	assert_int_equal(describe(&ann), SEAL_REFUSED_REVOKED);
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_REVOKED);
	assert_int_equal(describe(&later), SEAL_REFUSED_NOT);

	door.rig->now_ns += (qr_ns)(DOOR_LIFE_MS - 1) * MS;
	assert_int_equal(describe(&bob), SEAL_REFUSED_NOT);
	door.rig->now_ns += MS;
	assert_int_equal(describe(&bob), SEAL_REFUSED_EXPIRED);
	assert_int_equal(door_enter(&door, &bob), SEAL_REFUSED_EXPIRED);

	bob = enter(seal_ticket_of_key("bob"));
	door.security.ring.count = 0;
	assert_int_equal(seal_keyring_add(&door.security.ring, &other), QR_OK);
	door_publish(&door);
	assert_int_equal(describe(&bob), SEAL_REFUSED_KEY);
	assert_int_equal(door_enter(&door, &bob), SEAL_REFUSED_KEY);
	assert_int_equal(stats()->refused_forged, 0); /* Every rotation ends such tickets. */
}

static void what_waits_for_a_client_does_not_leave_after_its_revocation(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 5));
	struct door_datagram question = door_seal(&ann, message_of(DESCRIBE));

	(void)state;
	dp_core_receive(door.rig->core, (struct qr_span){question.bytes, question.size_bytes},
			ann.address, door.rig->now_ns);
	assert_int_equal(door.rig->core->clients.reply_count, 1);
	seal_policy_revoke(&door.security.policy, NULL, 5);
	door.security.version++;
	assert_int_equal(door_turn(&door).size_bytes, 0);
	assert_int_equal(door.rig->core->clients.reply_count, 0);
}

static void a_recording_is_of_no_use_after_the_channel_was_forgotten(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 1));
	struct door_datagram recorded = door_seal(&ann, message_of(DESCRIBE));
	struct door_datagram answer;

	(void)state;
	for (unsigned n = 0; n < DP_CALLER_WAYS; n++) {
		struct door_client other;

		door.rig->now_ns += MS;
		other = enter(seal_ticket_for("bob", 1));
		assert_int_equal(describe(&other), SEAL_REFUSED_NOT);
	}
	assert_int_equal(door_enter(&door, &ann), SEAL_REFUSED_NOT); /* the very same HELLO */
	answer = door_knock(&door, &recorded, ann.address);
	assert_int_equal(door_refusal(&answer), SEAL_REFUSED_CHANNEL);
	assert_int_equal(describe(&ann), SEAL_REFUSED_NOT);
}

static void a_recorded_hello_drives_out_neither_its_own_channel_nor_many(void **state)
{
	struct door_client clients[DP_CALLER_WAYS];
	struct door_client last;
	struct door_datagram hello;

	(void)state;
	for (unsigned c = 0; c < DP_CALLER_WAYS; c++) {
		clients[c] = enter(seal_ticket_for("ann", 1));
		assert_int_equal(describe(&clients[c]), SEAL_REFUSED_NOT);
	}
	last = enter(seal_ticket_for("bob", 1));
	hello = door_hello(&last);
	for (uint32_t n = 0; n < 100; n++) {
		(void)door_knock(&door, &hello,
				 (struct dp_address){.ip = qr_ip_of_v4(n), .port = 1});
	}
	assert_int_equal(describe(&last), SEAL_REFUSED_NOT);
	for (unsigned c = 2; c < DP_CALLER_WAYS; c++)
		assert_int_equal(describe(&clients[c]), SEAL_REFUSED_NOT);
}

static void what_came_in_the_open_does_not_shut_out_a_peer_that_seals(void **state)
{
	struct door_datagram datagram;
	struct qr_writer writer = qr_writer_over(datagram.bytes, sizeof(datagram.bytes));
	const struct wire_header forged = {.source = WIRE_FROM_PEER,
					   .from = 1,
					   .to = RIG_SELF,
					   .cluster = RIG_CLUSTER,
					   .incarnation = UINT32_MAX};

	(void)state;
	door.security.policy.mode = SEAL_MODE_BOTH;
	door_publish(&door);
	wire_begin(&writer);
	datagram.size_bytes = wire_finish(&writer, &forged);
	assert_true(is_admitted(&datagram, peer));
	datagram = door_seal_link(&door, message_of(TAIL));
	assert_true(is_admitted(&datagram, peer));
}

/** A READ that waits at the end of a log. */
static void hold_read(struct door_client *client, qr_group group, uint64_t request)
{
	uint8_t bytes[64];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_put_read(&writer, group,
		      &(struct wire_read){.request = request, .wait_ms = UINT32_MAX});
	(void)ask(client, (struct qr_span){bytes, qr_writer_size(&writer)});
}

static uint32_t reads_of(const struct door_client *client, qr_group group)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < DP_READS_MAX; r++) {
		const struct dp_read *read = &door.rig->core->clients.reads[r];

		count += read->used && read->group->config.group == group &&
			 read->to.channel == (uint32_t)client->handshake.channel;
	}
	return count;
}

static void subjects_share_the_places_for_reads(void **state)
{
	struct door_client ann = enter(seal_ticket_of_key("ann"));
	struct door_client bob = enter(seal_ticket_of_key("bob"));

	(void)state;
	for (uint64_t request = 0; request < DP_READS_MAX; request++)
		hold_read(&ann, GROUP, request);
	assert_int_equal(reads_of(&ann, GROUP), DP_READS_MAX);
	for (uint64_t request = 0; request < DP_READS_MAX; request++)
		hold_read(&bob, GROUP, request);
	assert_int_equal(reads_of(&bob, GROUP), DP_READS_MAX / 2);
	assert_int_equal(reads_of(&ann, GROUP), DP_READS_MAX / 2);
}

static void a_read_moves_to_a_new_channel_only_with_the_right_for_its_log(void **state)
{
	struct door_client first = enter(seal_ticket_of_key("ann"));
	struct door_client second = door_client(&door, seal_ticket_of_key("ann"));

	(void)state;
	second.address = first.address;
	assert_int_equal(door_enter(&door, &second), SEAL_REFUSED_NOT);
	hold_read(&first, GROUP, 1);
	hold_read(&second, GROUP + 1, 1);
	assert_int_equal(reads_of(&second, GROUP), 0);
	hold_read(&second, GROUP, 1);
	assert_int_equal(reads_of(&second, GROUP), 1);
	assert_int_equal(reads_of(&first, GROUP), 0);
}

static void a_channel_is_of_one_address(void **state)
{
	struct door_client ann = enter(seal_ticket_for("ann", 1));

	(void)state;
	ann.address.udp++;
	assert_int_equal(describe(&ann), SEAL_REFUSED_CHANNEL);
	ann.address.udp--;
	assert_int_equal(describe(&ann), SEAL_REFUSED_NOT);
}

/** Bits turned over, most of them in the header; or another length, which the header may tell. */
static struct door_datagram mutate(const struct door_datagram *genuine)
{
	struct door_datagram wrong;
	uint64_t bits = qr_prng_next(&door.prng);
	size_t within_bytes = (bits & 1) != 0 ? WIRE_HEADER_BYTES : genuine->size_bytes;

	wrong.size_bytes = genuine->size_bytes;
	memcpy(wrong.bytes, genuine->bytes, genuine->size_bytes + 8);
	if ((bits & 14) == 0) {
		wrong.size_bytes = (bits >> 8) % (genuine->size_bytes + 7);
		wrong.size_bytes += wrong.size_bytes >= genuine->size_bytes;
		wrong.bytes[36] = (uint8_t)wrong.size_bytes;
	} else {
		wrong.bytes[(bits >> 8) % within_bytes] ^= (uint8_t)(1 + (bits >> 32) % 255);
	}
	return wrong;
}

/** What the node itself sent to peer 1 last, as if it came from there. */
static struct door_datagram reflect(void)
{
	struct dp_core *core = door.rig->core;
	struct door_datagram own = {0};
	struct qr_writer writer = qr_writer_over(own.bytes, sizeof(own.bytes));

	wire_begin(&writer);
	own.size_bytes = dp_guard_finish(core, &(struct dp_tx){.peer = 1}, &writer);
	own.bytes[6] = 1;
	own.bytes[7] = RIG_SELF;
	own.bytes[19] = 1; /* a later incarnation, so that no window stops it */
	return own;
}

static void nothing_mutated_replayed_or_reflected_is_admitted(void **state)
{
	struct door_client ann = enter(seal_ticket_of_key("ann"));
	struct door_datagram hello = door_hello(&ann);
	struct door_datagram answer = ask(&ann, message_of(DESCRIBE));

	(void)state;
	memset(hello.bytes + hello.size_bytes, 0, 8);
	answer.bytes[6] = 0; /* as if from a client */
	for (uint32_t made = 0; made < ATTEMPTS; made += 100) {
		bool of_peer = made % 200 == 0;
		struct qr_span message = message_of((enum request)(made / 200 % REQUESTS));
		struct door_datagram genuine =
			of_peer ? door_seal_link(&door, message) : door_seal(&ann, message);
		struct door_datagram reflected = of_peer ? reflect() : answer;
		struct dp_address from = of_peer ? peer : ann.address;

		for (unsigned n = 0; n < 98; n++) {
			struct door_datagram wrong = mutate(n < 8 ? &hello : &genuine);

			assert_false(is_admitted(&wrong, from));
		}
		memcpy(reflected.bytes + 24, genuine.bytes + 24, of_peer ? 0 : 8);
		assert_false(is_admitted(&reflected, from));
		assert_true(is_admitted(&genuine, from)); /* no forgery has moved its window */
		assert_false(is_admitted(&genuine, from));
	}
	assert_int_equal(stats()->channels_opened, 1);
	assert_true(stats()->refused_forged > ATTEMPTS / 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(every_request_needs_its_right_on_its_log, set_up),
		cmocka_unit_test_setup(only_a_holder_of_the_key_writes_a_log_of_the_gateways,
				       set_up),
		cmocka_unit_test_setup(the_right_to_trim_covers_no_log_of_the_gateways, set_up),
		cmocka_unit_test_setup(only_who_may_trim_makes_a_log_a_machines, set_up),
		cmocka_unit_test_setup(only_a_holder_of_the_key_lists_overdue_transactions, set_up),
		cmocka_unit_test_setup(a_request_without_the_right_is_denied_and_audited, set_up),
		cmocka_unit_test_setup(one_command_loses_no_change_of_many_partitions_or_logs,
				       set_up),
		cmocka_unit_test_setup(floods_of_denials_and_of_changes_do_not_hide_each_other,
				       set_up),
		cmocka_unit_test_setup(strangers_get_a_bare_header_and_hide_nobody_from_the_audit,
				       set_up),
		cmocka_unit_test_setup(a_policy_holds_for_the_first_datagram_after_its_publication,
				       set_up),
		cmocka_unit_test_setup(
			a_revocation_that_only_a_peer_knows_voids_all_earlier_tickets, set_up),
		cmocka_unit_test_setup(a_nodes_own_daemon_spares_the_other_clients, set_up),
		cmocka_unit_test_setup(a_report_from_an_earlier_control_log_does_not_last, set_up),
		cmocka_unit_test_setup(a_starting_core_accepts_no_ticket_before_a_peers_report,
				       set_up),
		cmocka_unit_test_setup(a_starting_core_waits_for_a_report_only_during_the_roll_call,
				       set_up),
		cmocka_unit_test_setup(every_core_reports_while_the_daemon_runs, set_up),
		cmocka_unit_test_setup(a_channel_ends_with_its_ticket, set_up),
		cmocka_unit_test_setup(what_waits_for_a_client_does_not_leave_after_its_revocation,
				       set_up),
		cmocka_unit_test_setup(a_recording_is_of_no_use_after_the_channel_was_forgotten,
				       set_up),
		cmocka_unit_test_setup(a_recorded_hello_drives_out_neither_its_own_channel_nor_many,
				       set_up),
		cmocka_unit_test_setup(what_came_in_the_open_does_not_shut_out_a_peer_that_seals,
				       set_up),
		cmocka_unit_test_setup(subjects_share_the_places_for_reads, set_up),
		cmocka_unit_test_setup(
			a_read_moves_to_a_new_channel_only_with_the_right_for_its_log, set_up),
		cmocka_unit_test_setup(a_channel_is_of_one_address, set_up),
		cmocka_unit_test_setup(nothing_mutated_replayed_or_reflected_is_admitted, set_up),
	};

	return cmocka_run_group_tests_name("node/guard", tests, NULL, NULL);
}
