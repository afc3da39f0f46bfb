/* What clients append to a node that leads. */
#include "tests/fuzz/node_peer.h"
#include "tests/unit/partition/rows.h"
#include "tests/unit/unit.h"

#include "consensus/base/crc.h"
#include "consensus/wire/label.h"
#include "dataplane/node/clients/clients.h"

#define GROUP 0 /* by position: the one that waits for the disk */
#define HERE ((struct dp_address){.ip = qr_ip_of_v4(0x7f000001), .udp = 9000})
#define ELSEWHERE ((struct dp_address){.ip = qr_ip_of_v4(0x7f000001), .udp = 9001})

static const uint64_t mine[2] = {1, 2};
static const uint64_t another[2] = {3, 2};

static struct snapshot snapshot;
static struct rig *rig;

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	return 0;
}

static struct dp_group *group(void)
{
	return rig_group(rig, GROUP);
}

static void deliver(struct qr_writer *writer, struct dp_address from)
{
	const struct wire_header header = {.to = RIG_SELF, .cluster = RIG_CLUSTER};
	size_t size_bytes = wire_finish(writer, &header);

	assert_int_not_equal(size_bytes, 0);
	rig->idle_until = 0;
	dp_core_receive(rig->core, (struct qr_span){writer->start, size_bytes}, from, rig->now_ns);
}

static void ask_for_session(const uint64_t nonce[2])
{
	const struct wire_session_open open = {.nonce = {nonce[0], nonce[1]}};
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	wire_begin(&writer);
	wire_put_session_open(&writer, group()->config.group, &open);
	deliver(&writer, HERE);
	rig_drain(rig);
}

static uint64_t open_session(void)
{
	ask_for_session(mine);
	peer_agree(rig);
	assert_int_equal(rig->session_count, 1);
	return rig->sessions[0];
}

/** A producer's batch that claims to be `count` records; other ones come from elsewhere. */
static void send_from(struct dp_address from, uint64_t session, const uint64_t nonce[2],
		      uint64_t sequence, uint32_t count)
{
	const uint8_t body[16] = {(uint8_t)from.udp};
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	const struct wire_chunk chunk = {
		.session = session,
		.owner = wire_session_owner(nonce),
		.sequence = sequence,
		.count = count,
		.crc = qr_crc32c(0, body, sizeof(body)),
		.total_bytes = sizeof(body),
		.kind = WIRE_CHUNK_OPAQUE,
		.bulk = {body, sizeof(body)},
	};

	wire_begin(&writer);
	wire_put_chunk(&writer, group()->config.group, &chunk);
	qr_write_bytes(&writer, body, sizeof(body));
	deliver(&writer, from);
}

static void send_batch(uint64_t session, const uint64_t nonce[2], uint64_t sequence, uint32_t count)
{
	send_from(nonce == mine ? HERE : ELSEWHERE, session, nonce, sequence, count);
}

/** The only answer that waits is this refusal, for who is elsewhere. */
static void expect_refusal(uint64_t session, const uint64_t nonce[2], enum qr_error status)
{
	const struct dp_reply *reply = &rig->core->clients.replies[rig->core->clients.reply_head];
	const struct dp_address to = ELSEWHERE;

	assert_int_equal(rig->core->clients.reply_count, 1);
	assert_int_equal(reply->kind, DP_REPLY_CHUNK);
	assert_int_equal(reply->chunk.status, status);
	assert_int_equal(reply->chunk.session, session);
	assert_true(nonce == mine || reply->chunk.expected == 0);
	assert_int_equal(reply->chunk.owner, wire_session_owner(nonce));
	assert_true(dp_address_is_same(&reply->to, &to));
	rig_drain(rig);
	assert_int_equal(rig->core->clients.reply_count, 0);
}

static void expect_answers_here(uint64_t session)
{
	const struct dp_address here = HERE;
	struct dp_address address;

	assert_true(row_address(group()->sessions, dp_sessions_find(group()->sessions, session),
				&address));
	assert_true(dp_address_is_same(&address, &here));
}

static void an_entry_never_holds_more_records_than_it_can_count(void **state)
{
	uint64_t session = open_session();

	(void)state;
	send_batch(session, mine, 0, UINT32_MAX - 1);
	send_batch(session, mine, UINT32_MAX - 1, 3); /* in the same burst */
	peer_agree(rig);
	assert_int_equal(group()->partition->committed_end, (uint64_t)UINT32_MAX + 2);
	assert_int_equal(rig->told_count, 2);
	assert_int_equal(rig->told[1].offset, UINT32_MAX - 1);
}

/*
 * It is from before the log was put together again without the entry that opened its session. Were
 * it taken for the one that has the number now, it would be told that its record is durable.
 */
static void a_client_with_anothers_number_is_told_that_its_session_is_gone(void **state)
{
	uint64_t session = open_session();

	(void)state;
	send_batch(session, mine, 0, 1);
	peer_agree(rig);
	assert_int_equal(rig->told_count, 1);

	send_batch(session, another, 0, 1); /* answered, if it were the other's */
	expect_refusal(session, another, QR_EXPIRED);
	send_batch(session, another, 1, 1); /* the other's next */
	expect_refusal(session, another, QR_EXPIRED);
	peer_agree(rig);
	assert_int_equal(rig->told_count, 1);
	assert_int_equal(group()->partition->committed_end, 1);
	expect_answers_here(session);

	send_batch(session, mine, 1, 1);
	peer_agree(rig);
	assert_int_equal(rig->told_count, 2);
}

/* Its machine was copied while it ran. The answer to the one would do for the other's record. */
static void a_copy_of_a_client_does_not_get_its_answers(void **state)
{
	uint64_t session = open_session();

	(void)state;
	send_batch(session, mine, 0, 1);
	rig_drain(rig); /* in the log, not committed */
	send_from(ELSEWHERE, session, mine, 0, 1);
	expect_refusal(session, mine, QR_STALE);
	expect_answers_here(session);
	peer_agree(rig);
	assert_int_equal(rig->told_count, 1);
}

/*
 * A leader that was deposed and does not know it has given the number to a client whose opening
 * will never be committed; its successor gave it to another one. That one's session is well.
 */
static void an_opening_that_may_yet_be_lost_ends_nobodys_session(void **state)
{
	uint64_t session;

	(void)state;
	ask_for_session(mine);
	session = store_log_last(group()->log) << STORE_SESSION_NUMBER_BITS;
	assert_int_not_equal(dp_sessions_find(group()->sessions, session), DP_SESSION_NONE);
	send_batch(session, another, 0, 1);
	expect_refusal(session, another, QR_NOT_LEADER);
}

/** Returns the verdict on a chunk with one record of zeros. */
static enum qr_error check_record(enum wire_chunk_kind kind, uint32_t size_bytes)
{
	uint8_t body[WIRE_PART_HEADER_MAX + 32];
	struct qr_writer writer = qr_writer_over(body, sizeof(body));
	struct wire_chunk chunk = {.kind = kind, .count = kind == WIRE_CHUNK_PART ? 2 : 1};

	if (kind == WIRE_CHUNK_PART) {
		wire_put_part(&writer,
			      &(struct wire_part){.id.number = 1, .expected = WIRE_ANY_OFFSET});
	}
	qr_write_u32(&writer, size_bytes);
	qr_write_zeros(&writer, size_bytes);
	chunk.total_bytes = (uint32_t)qr_writer_size(&writer);
	chunk.crc = qr_crc32c(0, body, chunk.total_bytes);
	return dp_intake_check_body(rig->core, group(), &chunk, body, &HERE);
}

static void a_logs_own_limit_holds_for_clients_that_do_not_know_it(void **state)
{
	(void)state;
	group()->config.settings.record_max_bytes = 8;
	assert_int_equal(check_record(WIRE_CHUNK_RECORDS, 8), QR_OK);
	assert_int_equal(check_record(WIRE_CHUNK_RECORDS, 9), QR_TOO_LARGE);
	for (enum wire_chunk_kind kind = WIRE_CHUNK_ATTRIBUTED; kind <= WIRE_CHUNK_PART; kind++) {
		assert_int_equal(check_record(kind, 9), QR_OK);
		assert_int_equal(check_record(kind, 10), QR_TOO_LARGE);
	}
}

/** Returns the verdict on a chunk with one record that has this label and a value of zeros. */
static enum qr_error check_labelled(struct qr_span label, uint32_t value_bytes)
{
	static const uint8_t value[WIRE_DIGEST_PAIR_BYTES];
	const struct wire_record_header header = {
		{(const uint8_t *)WIRE_LABEL_NAME, strlen(WIRE_LABEL_NAME)}, label};
	const struct wire_record record = {
		.value = {value, value_bytes}, .header_count = 1, .headers = &header};
	uint8_t body[128];
	struct qr_writer writer = qr_writer_over(body, sizeof(body));
	struct wire_chunk chunk = {.kind = WIRE_CHUNK_ATTRIBUTED, .count = 1};
	uint32_t size_bytes;

	assert_int_equal(wire_record_measure(&record, &size_bytes), QR_OK);
	wire_put_record(&writer, &record, size_bytes);
	chunk.total_bytes = (uint32_t)qr_writer_size(&writer);
	chunk.crc = qr_crc32c(0, body, chunk.total_bytes);
	return dp_intake_check_body(rig->core, group(), &chunk, body, &HERE);
}

static void a_machines_partition_takes_only_what_its_instances_apply(void **state)
{
	static const struct {
		uint8_t kind;
		uint32_t label_bytes;
		uint32_t value_bytes;
		enum qr_error verdict;
	} cases[] = {
		{WIRE_LABEL_COMMAND, 9, 3, QR_OK},     {WIRE_LABEL_COMMAND, 1, 3, QR_CONFIG},
		{WIRE_LABEL_SENT, 33, 3, QR_OK},       {WIRE_LABEL_SENT, 9, 3, QR_CONFIG},
		{WIRE_LABEL_TICK, 9, 0, QR_OK},	       {WIRE_LABEL_TICK, 9, 3, QR_CONFIG},
		{WIRE_LABEL_DIGESTS, 9, 16, QR_OK},    {WIRE_LABEL_DIGESTS, 9, 3, QR_CONFIG},
		{WIRE_LABEL_CONTROL, 9, 1, QR_CONFIG}, {99, 9, 3, QR_CONFIG},
	};
	const struct wire_cursor mark = {
		.request = 1, .op = WIRE_CURSOR_SET, .name = WIRE_MACHINE_CURSOR};

	(void)state;
	assert_int_equal(check_record(WIRE_CHUNK_OPAQUE, 8), QR_OK);
	assert_int_equal(check_labelled((struct qr_span){(const uint8_t *)"x", 1}, 3), QR_OK);
	dp_cursors_request(rig->core, group(), &mark, HERE);
	assert_int_equal(check_record(WIRE_CHUNK_OPAQUE, 8), QR_CONFIG);
	assert_int_equal(check_record(WIRE_CHUNK_RECORDS, 8), QR_OK);
	assert_int_equal(check_record(WIRE_CHUNK_PART, 8), QR_OK);
	for (size_t c = 0; c < sizeof(cases) / sizeof(cases[0]); c++) {
		const uint8_t label[WIRE_LABEL_MAX_BYTES] = {cases[c].kind};

		assert_int_equal(check_labelled((struct qr_span){label, cases[c].label_bytes},
						cases[c].value_bytes),
				 cases[c].verdict);
	}
}

#define STORY(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(a_logs_own_limit_holds_for_clients_that_do_not_know_it),
		STORY(a_machines_partition_takes_only_what_its_instances_apply),
		STORY(an_entry_never_holds_more_records_than_it_can_count),
		STORY(a_client_with_anothers_number_is_told_that_its_session_is_gone),
		STORY(a_copy_of_a_client_does_not_get_its_answers),
		STORY(an_opening_that_may_yet_be_lost_ends_nobodys_session),
	};

	return cmocka_run_group_tests_name("node/chunks", tests, NULL, NULL);
}
