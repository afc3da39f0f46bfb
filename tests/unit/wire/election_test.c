/* The codec of elections: every value returns, and every invalid field is refused. */
#include "consensus/wire/client.h"

#include "tests/unit/unit.h"

static const struct wire_campaign run = {WIRE_CAMPAIGN_RUN, 7, 3, 50, "host:42"};

static enum qr_error transmit(const struct wire_campaign *sent, size_t cut_bytes,
			      struct wire_campaign *ret_received)
{
	uint8_t bytes[256];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct qr_reader reader;

	wire_put_campaign(&writer, 1, sent);
	reader = qr_reader_over(bytes, qr_writer_size(&writer) - cut_bytes);
	return wire_next_campaign(&reader, ret_received);
}

static void assert_same(const struct wire_campaign *a, const struct wire_campaign *b)
{
	assert_int_equal(a->op, b->op);
	assert_int_equal(a->candidate, b->candidate);
	assert_int_equal(a->attempt, b->attempt);
	assert_int_equal(a->lease_ms, b->lease_ms);
	assert_string_equal(a->name, b->name);
}

static void campaigns_return(void **state)
{
	struct wire_campaign sent[] = {
		{0},
		{.op = WIRE_CAMPAIGN_OBSERVE},
		run,
		{WIRE_CAMPAIGN_RESIGN, UINT64_MAX, UINT32_MAX, WIRE_ELECTION_LEASE_MAX_MS, ""},
	};
	struct wire_campaign received;

	(void)state;
	memset(sent[3].name, '~', WIRE_CANDIDATE_NAME_MAX);
	for (size_t i = 0; i < sizeof(sent) / sizeof(sent[0]); i++) {
		struct qr_cursor cursor = {
			.note = wire_grant_note(&(struct wire_grant){sent[i], 9})};
		struct wire_grant grant = wire_grant_of(&cursor);

		assert_int_equal(transmit(&sent[i], 0, &received), QR_OK);
		assert_same(&received, &sent[i]);
		assert_same(&grant.winner, &sent[i]);
		assert_int_equal(grant.epoch, i != 0 ? 9 : 0);
	}
}

static void invalid_campaigns_are_refused(void **state)
{
	const struct wire_campaign sent[] = {
		{WIRE_CAMPAIGN_RUN, 0, 3, 50, "a"},	  {WIRE_CAMPAIGN_RUN, 7, 0, 50, "a"},
		{WIRE_CAMPAIGN_RUN, 7, 3, 49, "a"},	  {WIRE_CAMPAIGN_RUN, 7, 3, 600001, "a"},
		{WIRE_CAMPAIGN_RUN, 7, 3, 50, ""},	  {WIRE_CAMPAIGN_RUN, 7, 3, 50, "a b"},
		{WIRE_CAMPAIGN_RUN, 7, 3, 50, "\033[2J"}, {WIRE_CAMPAIGN_RUN, 7, 3, 50, "\x9b"},
		{WIRE_CAMPAIGN_OBSERVE, 7, 3, 50, "a"},	  {(enum wire_campaign_op)4, 7, 3, 50, "a"},
	};
	struct wire_campaign received;

	(void)state;
	for (size_t i = 0; i < sizeof(sent) / sizeof(sent[0]); i++)
		assert_int_equal(transmit(&sent[i], 0, &received), QR_MALFORMED);
	for (size_t cut_bytes = 1; cut_bytes < 30; cut_bytes++)
		assert_int_equal(transmit(&run, cut_bytes, &received), QR_MALFORMED);
}

/* Released logs hold such notes, so these bytes must keep their meaning. */
static void a_grant_has_fixed_bytes(void **state)
{
	static const char bytes[] = "\x09\0\0\0\0\0\0\0\x02\x07\0\0\0\0\0\0\0\x03\0\0\0\x32\0\0\0"
				    "\x07host:42";
	struct qr_note note = wire_grant_note(&(struct wire_grant){run, 9});

	(void)state;
	assert_int_equal(note.size_bytes, sizeof(bytes) - 1);
	assert_memory_equal(note.bytes, bytes, note.size_bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(campaigns_return),
		cmocka_unit_test(invalid_campaigns_are_refused),
		cmocka_unit_test(a_grant_has_fixed_bytes),
	};

	return cmocka_run_group_tests_name("wire/election", tests, NULL, NULL);
}
