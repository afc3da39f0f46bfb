/* The tables that clients fill, at the size that a node gives them. */
#include "consensus/base/prng.h"
#include "consensus/wire/idempotency.h"
#include "tests/unit/partition/entries.h"

#include <stdio.h>

#define SESSIONS 8
#define LIMITS ((struct dp_partition_limits){SESSIONS, QR_CURSORS_MAX})
#define GROUPS 10000u
#define CROWD 100000u
#define KEPT (DP_OUTCOMES_PER_ROW * QR_CURSORS_MAX)
#define DAY ((qr_ns)86400 * 1000000000)

static struct dp_partition_state *partition;
static enum store_format format;
static uint64_t time_ns;

static int begin(void **state)
{
	(void)state;
	partition = state_create_with(LIMITS);
	dp_partition_set_founders(partition, &VOTERS(FOUNDERS));
	format = STORE_FORMAT_PACKED;
	time_ns = 20000 * DAY;
	return 0;
}

static int end(void **state)
{
	(void)state;
	free(partition);
	return 0;
}

static enum qr_error append(struct entry entry, qr_index commit)
{
	entry.header.format = format;
	entry.header.commit = commit;
	entry.header.time_ns = time_ns;
	entry.header.first_offset = partition->committed_end;
	return state_append(partition, entry);
}

static void commit(qr_index index, uint32_t records)
{
	dp_partition_commit(partition,
			    &(struct dp_commit){index, .end = partition->committed_end + records});
}

static void settle(struct entry entry)
{
	assert_int_equal(append(entry, partition->applied), QR_OK);
	commit(partition->last, entry.header.record_count);
}

/** Start again from a snapshot. Before that, restore damaged copies, which must not crash. */
static void restart(uint32_t damaged_copies)
{
	const struct store_prefix base = {
		.index = partition->applied, .term = 1, .offset = partition->committed_end};
	uint8_t *bytes = malloc(dp_partition_image_bytes(LIMITS));
	struct qr_writer writer = qr_writer_over(bytes, dp_partition_image_bytes(LIMITS));
	struct qr_span image;
	struct qr_prng prng;

	dp_partition_save(partition, &writer);
	assert_false(writer.failed);
	image = (struct qr_span){bytes, qr_writer_size(&writer)};
	qr_prng_init(&prng, base.index);
	for (uint32_t copy = 0; copy < damaged_copies; copy++) {
		size_t at = copy < 150 ? copy : qr_prng_below(&prng, image.size_bytes);
		uint8_t original = bytes[at];

		bytes[at] = (uint8_t)qr_prng_below(&prng, 256);
		dp_partition_clear(partition);
		assert_int_not_equal(dp_partition_restore(partition, &base, image), QR_AGAIN);
		bytes[at] = original;
	}
	dp_partition_clear(partition);
	assert_int_equal(dp_partition_restore(partition, &base, image), QR_OK);
	commit(base.index, (uint32_t)base.offset);
	free(bytes);
}

/* ---- cursors ---- */

/** Group 0 stands for a deletion. */
static struct qr_cursor cursor_of(uint32_t group, qr_offset offset)
{
	struct qr_cursor cursor = {.index = partition->last + 1, .offset = offset};

	if (group != 0)
		(void)snprintf(cursor.name, sizeof(cursor.name), "pod-%u", group);
	return cursor;
}

static struct entry write_of(uint32_t slot, struct qr_cursor cursor)
{
	struct entry entry = entry_of(cursor.index, QR_ENTRY_CURSOR, 0);
	struct qr_writer writer = qr_writer_over(entry.payload, sizeof(entry.payload));

	qr_slot_write(&writer, slot);
	qr_cursor_write(&writer, &cursor);
	entry.header.payload_bytes = (uint32_t)qr_writer_size(&writer);
	return entry;
}

static void ten_thousand_groups_come_and_go(void **state)
{
	const struct dp_cursors *cursors = &partition->cursors;

	(void)state;
	for (uint32_t group = 1; group <= 2 * GROUPS; group++) {
		if (group > GROUPS)
			settle(write_of(group * 7 % GROUPS, cursor_of(0, 0)));
		settle(write_of(dp_rows_vacant(&cursors->slots), cursor_of(group, group)));
	}
	restart(0);
	assert_int_equal(cursors->slots.used, GROUPS);
	for (uint32_t group = 1; group <= 2 * GROUPS; group++) {
		const struct qr_cursor wanted = cursor_of(group, group > GROUPS ? group : 0);

		assert_int_equal(dp_cursor_named(cursors, wanted.name)->offset, wanted.offset);
	}
}

static void format_3_keeps_its_limits(void **state)
{
	(void)state;
	format = STORE_FORMAT_CLOSABLE;
	assert_int_equal(append(write_of(QR_CURSORS_SMALL, cursor_of(1, 0)), 0), QR_CORRUPT);
	assert_int_equal(append(write_of(0, cursor_of(1, 1)), 0), QR_CORRUPT);
}

static void a_lagging_replica_saves_only_what_it_knows(void **state)
{
	(void)state;
	for (uint32_t slot = 0; slot < 1000; slot++)
		assert_int_equal(append(write_of(slot, cursor_of(slot + 1, 0)), slot), QR_OK);
	commit(500, 0);
	assert_false(dp_partition_can_save(partition));
	commit(900, 0);
	restart(300);
	assert_int_equal(partition->cursors.slots.count, 900);
}

static void every_uncommitted_write_can_be_undone(void **state)
{
	(void)state;
	for (uint32_t slot = 0; slot <= DP_CURSORS_UNCOMMITTED_MAX; slot++) {
		assert_int_equal(append(write_of(9 * slot, cursor_of(slot + 1, 0)), 0),
				 slot < DP_CURSORS_UNCOMMITTED_MAX ? QR_OK : QR_CORRUPT);
	}
	dp_partition_truncate(partition, 0);
	assert_int_equal(partition->cursors.slots.count, 0);
}

/* ---- transactional ids ---- */

static struct wire_part part_of(uint64_t transactor, uint64_t number, enum wire_part_op op)
{
	return (struct wire_part){.id = {1, transactor, number},
				  .op = op,
				  .expected = WIRE_ANY_OFFSET,
				  .holder = {"@kafka", .member = 4 * transactor}};
}

static struct entry step_of(struct wire_part part)
{
	struct entry entry = entry_of(partition->last + 1, QR_ENTRY_DATA, 0);
	struct qr_writer writer = qr_writer_over(entry.payload + STORE_CHUNK_HEADER_BYTES, 128);
	struct store_chunk chunk = {
		.count = 1, .kind = WIRE_CHUNK_PART, .subject = WIRE_RELAYED_SUBJECT};

	wire_put_part(&writer, &part);
	chunk.body_bytes = (uint32_t)qr_writer_size(&writer);
	dp_transactions_vote(partition, &part, 0, &chunk);
	store_chunk_encode(entry.payload, &chunk);
	entry.header.payload_bytes = store_chunk_bytes(chunk.body_bytes);
	return entry;
}

static void run_transaction(uint64_t transactor)
{
	uint64_t number = partition->last + 1;

	settle(step_of(part_of(transactor, number, WIRE_PART_ADD)));
	settle(step_of(part_of(transactor, number, WIRE_PART_ABORT)));
}

/** Open transactions until the table refuses one. Returns the number of open ones. */
static uint32_t fill_parts(void)
{
	struct wire_part part = part_of(partition->last + 1, 1, WIRE_PART_ADD);

	for (; dp_transactions_check_relayed(partition, &part) == QR_OK; part.id.transactor++)
		settle(step_of(part));
	assert_int_equal(dp_transactions_check_relayed(partition, &part), QR_BUSY);
	return partition->transactions.count;
}

static void a_table_holds_thousands_of_open_transactions(void **state)
{
	(void)state;
	assert_int_equal(fill_parts(), 4096);
	restart(0);
	settle(step_of(part_of(4000, 1, WIRE_PART_ABORT)));
	assert_int_equal(partition->transactions.count, 4095);
	assert_int_equal(fill_parts(), 4096);
}

static void recovery_takes_no_rows_for_finished_transactions(void **state)
{
	(void)state;
	for (uint64_t step = 0; step < 2000; step++) {
		enum wire_part_op op = step % 2 == 0 ? WIRE_PART_ADD : WIRE_PART_ABORT;

		assert_int_equal(append(step_of(part_of(1 + step / 2, 1, op)), step), QR_OK);
	}
	assert_int_equal(partition->transactions.used, DP_TRANSACTIONS_SMALL);
}

static bool has_memo(uint64_t transactor)
{
	const struct dp_transaction_key key = {transactor, 0, WIRE_RELAYED_SUBJECT};
	const struct dp_transaction_key *memo =
		dp_transactions_outcome(&partition->transactions, &key);

	return memo != NULL && memo->number == 4 * transactor;
}

/* A cluster spreads its ids over four homes; this one gets them all. */
static void an_id_in_use_outlasts_a_hundred_thousand_others(void **state)
{
	(void)state;
	for (uint64_t id = 1; id <= CROWD; id++)
		run_transaction(id == CROWD / 2 && has_memo(1) ? 1 : id);
	restart(0);
	for (uint64_t id = 1; id <= CROWD; id++)
		assert_int_equal(has_memo(id), id == 1 || (id > CROWD - KEPT && id != CROWD / 2));
}

static uint32_t count_after(qr_ns apparent_ns, uint64_t leap_ns)
{
	dp_partition_expire(partition,
			    &(struct qr_guarded_clock){time_ns + apparent_ns, .leap_ns = leap_ns});
	return partition->transactions.outcomes.rows.count;
}

static void ids_expire_after_a_week_but_not_by_a_step(void **state)
{
	(void)state;
	for (uint64_t id = 1; id <= 5000; id++) {
		if (id == 101)
			restart(0); /* A small snapshot has no times. */
		run_transaction(id);
	}
	assert_int_equal(count_after(0, 0), 5000);
	restart(160);
	assert_int_equal(count_after(6 * DAY, 0), 5000);
	assert_int_equal(count_after(36 * DAY, 30 * DAY), 5000);
	assert_int_equal(count_after(7 * DAY, 0), DP_OUTCOMES_SMALL);
	assert_true(has_memo(5000) && !has_memo(1));
}

static void format_3_saves_no_more_outcomes_than_it_did(void **state)
{
	(void)state;
	format = STORE_FORMAT_CLOSABLE;
	for (uint64_t id = 1; id <= 5000; id++)
		run_transaction(id);
	assert_int_equal(count_after(0, 0), DP_OUTCOMES_SMALL);
}

/** Key number `n` of a caller. A dated caller creates 100 keys a second, from `time_ns` on. */
static struct wire_claim key_of(uint64_t n, uint64_t caller)
{
	struct wire_claim key = wire_key_claim(n << 16 | caller, wire_key_fingerprint(n, caller));

	key.from = caller >= WIRE_KEY_DATED ? time_ns / QR_SECOND + n / 100 : 0;
	return key;
}

static enum qr_error vote_on(uint64_t n, uint64_t caller)
{
	const struct wire_claim key = key_of(n, caller);

	return dp_idempotency_check(&partition->transactions, &key);
}

/** The leader's clock stands still, so the dated callers' clocks are ahead of it. */
static void store_key(uint64_t n, uint64_t caller)
{
	const struct dp_transaction part = {
		.is_committed = true, .time_ns = time_ns, .holder = key_of(n, caller)};

	dp_idempotency_remember(&partition->transactions, &part);
}

/** Store new keys until the partition refuses one. Returns how many it took. */
static uint64_t fill_keys(uint64_t caller, uint64_t most)
{
	uint64_t n = 0;

	while (n < most && vote_on(n + 1, caller) == QR_OK)
		store_key(++n, caller);
	return n;
}

static void undated_keys_stay_for_a_day_or_are_refused(void **state)
{
	const uint64_t share = 50176;

	(void)state;
	run_transaction(1);
	assert_int_equal(fill_keys(1, CROWD), share);
	assert_int_equal(vote_on(share + 1, 1), WIRE_KEY_NO_ROOM);
	assert_int_equal(fill_keys(2, 10), 10);
	assert_int_equal(fill_keys(WIRE_KEY_DATED, CROWD), CROWD);
	restart(0);
	(void)count_after(DAY - DAY / 24, 0);
	for (uint64_t n = 1; n <= share; n++)
		assert_int_equal(vote_on(n, 1), WIRE_KEY_REPEATED);
	(void)count_after(DAY + DAY / 24, 0);
	assert_int_equal(partition->transactions.keys.rows.count, DP_OUTCOMES_SMALL);
	assert_int_equal(vote_on(share + 1, 1), QR_OK);
	assert_true(has_memo(1));
}

static void a_dropped_key_never_passes_as_new(void **state)
{
	const uint64_t quiet = WIRE_KEY_DATED;
	const uint64_t busy = WIRE_KEY_CALLERS - 1;
	const uint64_t kept = KEPT - 10000 - 1025; /* keys leave 1,024 at a time */

	(void)state;
	run_transaction(1);
	assert_int_equal(fill_keys(quiet, 10000), 10000);
	assert_int_equal(fill_keys(busy, CROWD), CROWD);
	restart(0);
	for (uint64_t n = 1; n <= CROWD; n++) {
		assert_int_equal(vote_on(n, quiet), n <= 10000 ? WIRE_KEY_REPEATED : QR_OK);
		assert_true(vote_on(n, busy) == WIRE_KEY_REPEATED ||
			    (vote_on(n, busy) == WIRE_KEY_TOO_OLD && n <= CROWD - kept));
	}
	assert_int_equal(vote_on(1, busy), WIRE_KEY_TOO_OLD);
}

static void dated_keys_get_room_in_a_table_that_an_earlier_release_filled(void **state)
{
	(void)state;
	for (uint64_t n = 1; n <= CROWD; n++)
		store_key(n, 1);
	assert_int_equal(fill_keys(WIRE_KEY_DATED, 10000), 10000);
	assert_int_equal(vote_on(9000, WIRE_KEY_DATED), WIRE_KEY_REPEATED);
}

static void a_snapshot_may_end_before_the_idempotency_keys(void **state)
{
	uint8_t bytes[4096];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct store_prefix base = {.term = 1};

	(void)state;
	run_transaction(1);
	base.index = partition->applied;
	base.offset = partition->committed_end;
	dp_partition_save(partition, &writer);
	assert_false(writer.failed);
	for (size_t cut = 0; cut <= 4; cut++) { /* An empty table takes two bytes. */
		const struct qr_span image = {bytes, qr_writer_size(&writer) - cut};

		dp_partition_clear(partition);
		assert_int_equal(dp_partition_restore(partition, &base, image),
				 cut == 0 || cut == 2 ? QR_OK : QR_CORRUPT);
	}
}

/* ---- producers ---- */

/** Open a relayed session as a leader does, and return its first chunk. */
static struct wire_chunk append_open(uint64_t producer, uint16_t epoch)
{
	struct store_session_change change = {.op = STORE_SESSION_EXPIRE};
	struct entry entry = entry_of(partition->last + 1, QR_ENTRY_SESSION, 0);
	uint8_t *at = entry.payload;

	if (dp_sessions_is_full(partition->sessions)) {
		change.session = dp_sessions_id(partition->sessions,
						dp_sessions_oldest(partition->sessions));
		store_session_change_encode(at, &change);
		at += STORE_SESSION_CHANGE_BYTES;
		entry.header.payload_bytes *= 2;
	}
	change = (struct store_session_change){
		STORE_SESSION_OPEN, entry.value,
		.nonce = {(uint64_t)WIRE_RELAYED_MARK << 32 | epoch, producer}};
	store_session_change_encode(at, &change);
	assert_int_equal(append(entry, partition->applied), QR_OK);
	return (struct wire_chunk){
		.session = entry.value, .owner = wire_session_owner(change.nonce), .count = 1};
}

static struct wire_chunk open_session(uint64_t producer, uint16_t epoch)
{
	const struct wire_chunk chunk = append_open(producer, epoch);

	commit(partition->last, 0);
	return chunk;
}

static enum qr_error check(struct wire_chunk chunk, uint64_t sequence)
{
	chunk.sequence = sequence;
	return dp_partition_check_chunk(partition, &chunk, (struct dp_address){0}, 0);
}

static void an_evicted_producer_repeats_no_batch(void **state)
{
	struct wire_chunk chunk;

	(void)state;
	for (uint64_t producer = 1; producer <= CROWD; producer++) {
		chunk = open_session(producer, 0);
		assert_int_equal(check(chunk, 0), QR_OK);
		settle(entry_of_record(partition->last + 1, chunk.session, 0));
	}
	restart(0);
	for (int round = 0; round < 2; round++) { /* An empty session leaves the row alone. */
		chunk = open_session(CROWD / 2, 0);
		assert_int_equal(check(chunk, 0), QR_STALE);
		assert_int_equal(check(chunk, 1), QR_GAP);
	}
	chunk.kind = WIRE_CHUNK_RELAYED; /* The gateway skips to the producer's next sequence. */
	assert_int_equal(check(chunk, 0), QR_OK);
	assert_int_equal(check(open_session(CROWD / 2, 1), 0), QR_OK);
}

static void a_wrapped_sequence_is_no_repeat(void **state)
{
	const struct wire_chunk chunk = open_session(1, 0);
	const uint64_t *nonce = dp_sessions_nonce(partition->sessions, 0);

	(void)state;
	dp_evicted_remember(&partition->evicted, nonce, (uint64_t)INT32_MAX + 6, 7);
	assert_int_equal(check(chunk, INT32_MAX - 2), QR_CONFLICT);
	assert_int_equal(check(chunk, INT32_MAX - 1), QR_STALE);
	assert_int_equal(check(chunk, 4), QR_STALE);
	assert_int_equal(check(chunk, 5), QR_GAP);
}

static struct entry expiry_of(uint64_t session)
{
	struct entry entry = entry_of(partition->last + 1, QR_ENTRY_SESSION, 0);

	store_session_change_encode(
		entry.payload,
		&(struct store_session_change){.op = STORE_SESSION_EXPIRE, .session = session});
	return entry;
}

/** Store batches of producer 1, and return its session. */
static uint64_t produce(uint64_t batches)
{
	uint64_t session = open_session(1, 0).session;

	for (uint64_t sequence = 0; sequence < batches; sequence++)
		settle(entry_of_record(partition->last + 1, session, sequence));
	return session;
}

static void a_replica_with_more_sessions_remembers_an_eviction(void **state)
{
	(void)state;
	settle(expiry_of(produce(1)));
	assert_int_equal(check(open_session(1, 0), 0), QR_STALE);
}

static void a_new_epoch_is_no_eviction(void **state)
{
	const struct entry expiry = expiry_of(produce(1));

	(void)state;
	assert_int_equal(append(expiry, partition->applied), QR_OK);
	(void)open_session(1, 1);
	assert_int_equal(partition->evicted.rows.count, 0);
}

static void a_new_leader_first_applies_an_eviction(void **state)
{
	const struct entry expiry = expiry_of(produce(1));
	struct wire_chunk chunk;

	(void)state;
	assert_int_equal(append(expiry, partition->applied), QR_OK);
	chunk = append_open(1, 0);
	assert_int_equal(check(chunk, 0), QR_BUSY);
	commit(partition->last, 0);
	assert_int_equal(check(chunk, 0), QR_STALE);
}

static void large_batches_have_an_exact_span(void **state)
{
	const struct wire_chunk chunk = open_session(1, 0);

	(void)state;
	dp_evicted_remember(&partition->evicted, dp_sessions_nonce(partition->sessions, 0), 500001,
			    500000);
	assert_int_equal(check(chunk, 0), QR_CONFLICT);
	assert_int_equal(check(chunk, 1), QR_STALE);
}

static void a_late_skip_reopens_no_sequence(void **state)
{
	struct wire_chunk skip;

	(void)state;
	settle(expiry_of(produce(3)));
	skip = open_session(1, 0);
	skip.kind = WIRE_CHUNK_RELAYED;
	for (skip.count = 1; skip.count <= 3; skip.count++)
		assert_int_equal(check(skip, 0), skip.count < 3 ? QR_STALE : QR_OK);
}

static void format_3_keeps_the_newest_evicted_producers_beside_its_outcomes(void **state)
{
	(void)state;
	format = STORE_FORMAT_CLOSABLE;
	run_transaction(7);
	for (uint64_t producer = 1; producer <= DP_OUTCOMES_SMALL; producer++) {
		uint64_t session = open_session(producer, 0).session;

		settle(entry_of_record(partition->last + 1, session, 0));
		settle(expiry_of(session));
		if (producer == 10)
			restart(600);
	}
	restart(0);
	assert_true(has_memo(7));
	assert_int_equal(check(open_session(1, 0), 0), QR_OK);
	assert_int_equal(check(open_session(2, 0), 0), QR_STALE);
	assert_int_equal(check(open_session(DP_OUTCOMES_SMALL, 0), 0), QR_STALE);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(ten_thousand_groups_come_and_go),
		CASE(format_3_keeps_its_limits),
		CASE(a_lagging_replica_saves_only_what_it_knows),
		CASE(every_uncommitted_write_can_be_undone),
		CASE(an_id_in_use_outlasts_a_hundred_thousand_others),
		CASE(ids_expire_after_a_week_but_not_by_a_step),
		CASE(format_3_saves_no_more_outcomes_than_it_did),
		CASE(undated_keys_stay_for_a_day_or_are_refused),
		CASE(a_dropped_key_never_passes_as_new),
		CASE(dated_keys_get_room_in_a_table_that_an_earlier_release_filled),
		CASE(a_snapshot_may_end_before_the_idempotency_keys),
		CASE(an_evicted_producer_repeats_no_batch),
		CASE(a_replica_with_more_sessions_remembers_an_eviction),
		CASE(a_new_epoch_is_no_eviction),
		CASE(a_new_leader_first_applies_an_eviction),
		CASE(a_wrapped_sequence_is_no_repeat),
		CASE(large_batches_have_an_exact_span),
		CASE(a_late_skip_reopens_no_sequence),
		CASE(format_3_keeps_the_newest_evicted_producers_beside_its_outcomes),
		CASE(a_table_holds_thousands_of_open_transactions),
		CASE(recovery_takes_no_rows_for_finished_transactions),
	};

	return cmocka_run_group_tests_name("partition/large", tests, NULL, NULL);
}
