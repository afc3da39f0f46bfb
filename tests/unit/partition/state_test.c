/* The life cycle of a partition's state: what each table refuses, and the bytes of a snapshot. */
#include "tests/unit/partition/entries.h"

#define SESSION ((uint64_t)1 << STORE_SESSION_NUMBER_BITS)

static struct dp_partition_state *partition;
static uint8_t image[1024];

/** Entry 1 opens the only session that fits, and entry 2 holds its first record. */
static int begin(void **state)
{
	(void)state;
	partition = state_create(1);
	dp_partition_set_founders(partition, &VOTERS(FOUNDERS));
	assert_int_equal(state_append(partition, entry_of(1, QR_ENTRY_SESSION, 0)), QR_OK);
	assert_int_equal(state_append(partition, entry_of_record(2, SESSION, 0)), QR_OK);
	return 0;
}

static int end(void **state)
{
	(void)state;
	free(partition);
	return 0;
}

static void commit_all(void)
{
	dp_partition_commit(partition, &(struct dp_commit){.index = partition->last, .end = 1});
}

static size_t save(void)
{
	struct qr_writer writer = qr_writer_over(image, sizeof(image));

	dp_partition_save(partition, &writer);
	assert_false(writer.failed);
	return qr_writer_size(&writer);
}

static enum qr_error restore(qr_index index, size_t size_bytes)
{
	const struct store_prefix base = {.index = index, .term = 1, .offset = 1};

	dp_partition_clear(partition);
	return dp_partition_restore(partition, &base, (struct qr_span){image, size_bytes});
}

static enum qr_error check(uint64_t session, uint64_t sequence)
{
	const struct wire_chunk chunk = {.session = session, .sequence = sequence, .count = 1};

	return dp_partition_check_chunk(partition, &chunk, (struct dp_address){0}, 1);
}

static void a_chunk_is_checked_against_both_views(void **state)
{
	(void)state;
	assert_int_equal(check(SESSION, 1), QR_OK);
	assert_int_equal(check(SESSION, 2), QR_GAP);
	assert_int_equal(check(SESSION, 0), QR_AGAIN);
	assert_false(dp_sessions_has_reply(partition->sessions));
	assert_int_equal(check(2 * SESSION, 0), QR_NOT_LEADER);
	commit_all();
	dp_sessions_drop_replies(partition->sessions);
	assert_int_equal(check(SESSION, 0), QR_AGAIN);
	assert_true(dp_sessions_has_reply(partition->sessions));
	assert_int_equal(check(2 * SESSION, 0), QR_EXPIRED);
}

static void impossible_entries_are_refused_and_leave_no_trace(void **state)
{
	struct entry wrong[] = {
		entry_of(3, QR_ENTRY_NOOP, 0),		entry_of(3, QR_ENTRY_TRIM, 1),
		entry_of(3, QR_ENTRY_CLOSE, 0),		entry_of_record(3, SESSION, 1),
		entry_of(3, QR_ENTRY_CONFIGURATION, 0), entry_of_record(3, SESSION, 5),
		entry_of_record(3, 2 * SESSION, 0),
	};

	(void)state;
	wrong[0].header.record_count = 1;
	wrong[1].header.payload_bytes--;
	wrong[2].header.payload_bytes = 8;
	wrong[3].header.record_count = 2;
	for (size_t w = 0; w < sizeof(wrong) / sizeof(wrong[0]); w++) {
		wrong[w].header.term = 2;
		wrong[w].header.format = STORE_FORMAT_CLOSABLE;
		assert_int_equal(state_append(partition, wrong[w]), QR_CORRUPT);
		dp_partition_truncate(partition, partition->last);
		assert_int_equal(partition->last, 2);
		assert_int_equal(partition->terms->count, 1);
		assert_int_equal(partition->close_index, 0);
		assert_int_equal(dp_partition_format(partition, 3), STORE_FORMAT_FIRST);
		assert_int_equal(check(SESSION, 1), QR_OK);
	}
}

static void too_many_sessions_are_a_matter_of_configuration(void **state)
{
	(void)state;
	assert_int_equal(state_append(partition, entry_of(3, QR_ENTRY_SESSION, 0)), QR_CONFIG);
}

static void a_closed_log_takes_only_what_its_deletion_needs(void **state)
{
	(void)state;
	assert_int_equal(state_append(partition, entry_of(3, QR_ENTRY_CLOSE, 0)), QR_OK);
	assert_false(dp_partition_is_closed(partition));
	assert_int_equal(state_append(partition, entry_of_record(4, SESSION, 1)), QR_CORRUPT);
	assert_int_equal(state_append(partition, entry_of(4, QR_ENTRY_SESSION, 0)), QR_CORRUPT);
	assert_int_equal(state_append(partition, entry_of(4, QR_ENTRY_CLOSE, 0)), QR_CORRUPT);
	assert_int_equal(state_append(partition, entry_of(4, QR_ENTRY_NOOP, 0)), QR_OK);
	assert_int_equal(state_append(partition, entry_of(5, QR_ENTRY_CONFIGURATION, 6)), QR_OK);
	assert_int_equal(state_append(partition, entry_of(6, QR_ENTRY_TRIM, 1)), QR_OK);
	commit_all();
	assert_true(dp_partition_is_closed(partition));
}

static void a_leader_applies_its_own_chunks_once(void **state)
{
	const struct entry entry = entry_of_record(3, SESSION, 1);
	const struct store_chunk chunk = {.session = SESSION, .sequence = 1, .count = 1};

	(void)state;
	assert_true(dp_sessions_apply_chunk(partition->sessions, (struct dp_session_entry){3, 0},
					    &chunk, 1));
	dp_partition_append_own(partition, &entry.header, entry_payload(&entry));
	assert_int_equal(partition->last, 3);
	assert_int_equal(check(SESSION, 2), QR_OK);
}

static void the_oldest_terms_are_forgotten(void **state)
{
	(void)state;
	for (qr_index index = 3; index < 3 + QR_TERM_RUNS_MAX; index++) {
		struct entry entry = entry_of(index, QR_ENTRY_NOOP, 0);

		assert_int_equal(dp_partition_term(partition, 2), 1);
		entry.header.term = index;
		assert_int_equal(state_append(partition, entry), QR_OK);
	}
	assert_int_equal(dp_partition_term(partition, 2), 0);
	assert_int_equal(dp_partition_term(partition, 3), 3);
}

static struct entry cutoff_at(qr_index index, qr_offset offset, qr_index commit)
{
	struct entry entry = entry_of(index, QR_ENTRY_TRIM, 0);

	store_cutoff_encode(entry.payload, offset);
	entry.header.payload_bytes = STORE_CUTOFF_BYTES;
	entry.header.format = STORE_FORMAT_CLOSABLE;
	entry.header.first_offset = 9;
	entry.header.commit = commit;
	return entry;
}

static void a_cutoff_counts_once_it_is_committed_and_outlasts_a_snapshot(void **state)
{
	struct dp_trim trim;

	(void)state;
	assert_int_equal(state_append(partition, cutoff_at(3, 1, 2)), QR_OK);
	dp_partition_commit(partition, &(struct dp_commit){.index = 2, .end = 1});
	assert_int_equal(dp_partition_cutoff(partition), 0);
	assert_int_equal(state_append(partition, cutoff_at(4, 5, 3)), QR_OK);
	assert_false(dp_partition_can_save(partition));
	dp_partition_truncate(partition, 3);
	assert_int_equal(partition->cutoff.offset, 1);
	commit_all();
	assert_int_equal(dp_partition_cutoff(partition), 1);
	assert_false(dp_partition_take_trim(partition, &trim));
	assert_int_equal(state_append(partition, cutoff_at(4, 5, 3)), QR_OK);
	assert_int_equal(restore(3, save()), QR_OK);
	commit_all();
	assert_int_equal(partition->cutoff.offset, 1);
	assert_int_equal(dp_partition_cutoff(partition), 1);
}

static void impossible_cutoffs_are_refused(void **state)
{
	struct entry wrong[] = {cutoff_at(4, 5, 3), cutoff_at(4, 10, 3), cutoff_at(4, 2, 3),
				cutoff_at(4, 5, 2)};

	(void)state;
	wrong[0].header.format = STORE_FORMAT_FIRST;
	assert_int_equal(state_append(partition, cutoff_at(3, 2, 2)), QR_OK);
	for (size_t w = 0; w < sizeof(wrong) / sizeof(wrong[0]); w++) {
		assert_int_equal(state_append(partition, wrong[w]), QR_CORRUPT);
		dp_partition_truncate(partition, 3);
		assert_int_equal(partition->cutoff.offset, 2);
	}
	commit_all();
	assert_int_equal(restore(3, save()), QR_CORRUPT); /* beyond the snapshot's end */
}

static void rules_need_format_3_and_must_be_valid(void **state)
{
	struct entry wrong[] = {
		entry_of_rules(3, FOUNDERS, (struct qr_rules){.engine = QR_ENGINE_PAXOS}),
		entry_of_rules(3, FOUNDERS, (struct qr_rules){.engine = QR_ENGINE_PAXOS + 1}),
		entry_of_rules(3, FOUNDERS, (struct qr_rules){.commit_quorum = 1}),
	};

	(void)state;
	wrong[0].header.format = STORE_FORMAT_ATTRIBUTED;
	for (size_t w = 0; w < sizeof(wrong) / sizeof(wrong[0]); w++) {
		assert_int_equal(state_append(partition, wrong[w]), QR_CORRUPT);
		dp_partition_truncate(partition, 2);
		assert_int_equal(partition->membership.index, 0);
	}
}

static void a_snapshot_holds_the_applied_rules(void **state)
{
	const struct qr_rules rules = {QR_ENGINE_PAXOS, 2, 0};
	size_t size_bytes;
	uint8_t *saved;

	(void)state;
	assert_int_equal(state_append(partition, entry_of_rules(3, FOUNDERS, rules)), QR_OK);
	commit_all();
	assert_int_equal(state_append(partition, entry_of(4, QR_ENTRY_CONFIGURATION, 6)), QR_OK);
	size_bytes = save();
	saved = image + size_bytes - 50;
	assert_memory_equal(saved, "\1\2\0", STORE_RULES_BYTES);
	assert_int_equal(restore(3, size_bytes), QR_OK);
	assert_memory_equal(&partition->membership.configuration.rules, &rules, sizeof(rules));
	assert_memory_equal(&partition->previous.configuration.rules, &rules, sizeof(rules));
	for (size_t at = 0; at < STORE_RULES_BYTES; at++) {
		saved[at] += QR_VOTERS_MAX;
		assert_int_equal(restore(3, size_bytes), QR_CORRUPT);
		saved[at] -= QR_VOTERS_MAX;
	}
}

/* The table of docs/formats/snapshot.md, written by other means. */
static void a_snapshot_has_the_documented_bytes(void **state)
{
	static const struct {
		uint64_t value;
		size_t size_bytes;
	} fields[] = {
		{1, 4}, {1, 8},	       {1, 8},				       /* terms */
		{1, 4}, {SESSION, 8},  {0, 8}, {1, 8}, {1, 8}, {1, 8}, {1, 4}, /* session */
		{0, 8}, {0, 8},	       {2, 8}, {1, 4},			       /* its chunk */
		{0, 8}, {FOUNDERS, 8}, {0, 8}, {0, 8},			       /* members */
		{3, 4}, {0, 4},	       {3, 8},	       /* format, rules, close */
		{0, 8},				       /* cutoff */
		{0, 8}, {0, 1},			       /* fence */
		{0, 1},				       /* cursors */
		{0, 8}, {0, 8},	       {0, 2}, {0, 2}, /* transactions */
	};
	size_t older_bytes;
	size_t at = 0;

	(void)state;
	assert_int_equal(state_append(partition, entry_of(3, QR_ENTRY_CLOSE, 0)), QR_OK);
	dp_partition_commit(partition, &(struct dp_commit){.index = 2, .end = 1});
	older_bytes = save();
	commit_all();
	assert_int_equal(save(), older_bytes + 54);
	for (size_t f = 0; f < sizeof(fields) / sizeof(fields[0]); at += fields[f++].size_bytes)
		assert_memory_equal(image + at, &fields[f].value, fields[f].size_bytes);
	assert_int_equal(at, older_bytes + 54);
}

static void a_snapshot_may_end_only_where_older_releases_ended_it(void **state)
{
	size_t size_bytes;

	(void)state;
	assert_int_equal(state_append(partition, entry_of(3, QR_ENTRY_CLOSE, 0)), QR_OK);
	commit_all();
	size_bytes = save();
	for (size_t cut = 0; cut <= size_bytes + 1; cut++) {
		bool is_an_end =
			cut == size_bytes || cut == size_bytes - 54 || cut == size_bytes - 54 - 32;

		assert_int_equal(restore(3, cut), is_an_end ? QR_OK : QR_CORRUPT);
	}
	assert_int_equal(restore(2, size_bytes), QR_CORRUPT); /* closed after its own base */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_chunk_is_checked_against_both_views),
		TEST(impossible_entries_are_refused_and_leave_no_trace),
		TEST(too_many_sessions_are_a_matter_of_configuration),
		TEST(a_closed_log_takes_only_what_its_deletion_needs),
		TEST(a_leader_applies_its_own_chunks_once),
		TEST(the_oldest_terms_are_forgotten),
		TEST(a_cutoff_counts_once_it_is_committed_and_outlasts_a_snapshot),
		TEST(impossible_cutoffs_are_refused),
		TEST(rules_need_format_3_and_must_be_valid),
		TEST(a_snapshot_holds_the_applied_rules),
		TEST(a_snapshot_has_the_documented_bytes),
		TEST(a_snapshot_may_end_only_where_older_releases_ended_it),
	};

	return cmocka_run_group_tests_name("partition/state", tests, NULL, NULL);
}
