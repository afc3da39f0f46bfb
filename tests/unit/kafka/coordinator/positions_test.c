/*
 * One row beside a model of its cursor: outages, long metadata, and expiry.
 */
#include "control/shared/kafka/coordinator/positions.h"
#include "control/shared/kafka/journal/image.h"
#include "tests/unit/kafka/coordinator/rig.h"

#define DAY_NS (QR_SECOND * 3600 * 24)

static const struct qr_note no_note;
static struct wire_cursor_reply reply;
static struct kafka_home *home;
static struct client client;
static struct kafka_buffer stored;

static struct kafka_position *row(void)
{
	return kafka_position_find(&rig.coordinator, client.join.group, 1);
}

static void flush(void)
{
	const struct kafka_group *group = kafka_home_take_dirty(home);

	if (group != NULL) {
		stored.size_bytes = 0;
		kafka_image_save(group, &stored);
	}
	kafka_home_written(&rig.coordinator, home);
}

static void change_coordinator(void)
{
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_LOADING);
	assert_true(kafka_image_restore(&rig.coordinator, home,
					(struct qr_span){stored.data, stored.size_bytes}));
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_SERVING);
}

static void write_cursor(int64_t offset, struct qr_note note)
{
	reply.cursor = (struct qr_cursor){"g", ++reply.applied, (qr_offset)offset,
					  .time_ns = reply.ages.clock.now_ns, .note = note};
}

static void commit(int64_t offset, struct qr_note note)
{
	write_cursor(offset, note);
	kafka_position_learn(kafka_position_use(&rig.coordinator, client.join.group, 1), &reply);
}

static bool defer(int64_t offset)
{
	return kafka_position_defer(row(), offset, &no_note, reply.ages.clock.now_ns / QR_MS);
}

static enum kafka_review review_after(unsigned days)
{
	reply.ages.clock.now_ns += days * DAY_NS;
	return kafka_position_review(row(), &reply, true);
}

static void join(void)
{
	(void)client_join(&client);
	flush();
	assert_int_equal(row()->group->member_count, 1);
}

static int set_up(void **state)
{
	(void)state;
	rig_init(1);
	rig.coordinator.retention_ns = 7 * DAY_NS;
	client_init(&client, NULL);
	home = &rig.coordinator.homes[kafka_home_index(client.join.group)];
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_LOADING);
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_SERVING);
	reply = (struct wire_cursor_reply){.ages.clock.now_ns = 1000 * DAY_NS};
	commit(10, no_note);
	flush();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	kafka_buffer_fini(&stored);
	stored = (struct kafka_buffer){0};
	rig_fini();
	return 0;
}

static void known_offsets_are_saved_lazily(void **state)
{
	(void)state;
	commit(20, no_note);
	assert_true(kafka_group_is_durable(row()->group));
	assert_int_not_equal(row()->group->save_ns, 0);
}

static void a_lower_offset_is_saved_at_once(void **state)
{
	(void)state;
	commit(5, no_note);
	assert_false(kafka_position_is_durable(row()));
	flush();
	change_coordinator();
	assert_int_equal(row()->offset, 5);
}

static void only_a_wrong_provisional_offset_evicts(void **state)
{
	(void)state;
	for (int64_t round = 0; round < 6; round++) {
		int64_t actual = 9 + round % 3;
		bool is_transactional = round >= 3;

		(void)kafka_position_begin_write(row(), is_transactional);
		commit(10, no_note);
		if (row()->group->member_count == 0) {
			client_init(&client, NULL);
			join();
		}
		write_cursor(actual, no_note);
		kafka_position_provide(row());
		assert_false(kafka_position_is_durable(row()));
		kafka_position_learn(row(), &reply);
		assert_true(defer(10));
		assert_false(is_transactional && defer(12));
		assert_int_equal(row()->state, KAFKA_PROVISIONAL);
		assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
		assert_int_equal(row()->group->member_count,
				 is_transactional ? actual == 10 : actual >= 10);
		assert_int_equal(row()->state, KAFKA_SETTLED);
		assert_int_equal(row()->offset, actual);
	}
}

static void a_provisional_offset_changes_only_if_starting_there_is_harmless(void **state)
{
	const struct kafka_pending pending = {{1, 1, 1}, .offset = 12};
	struct kafka_position *unknown = kafka_position_use(&rig.coordinator, client.join.group, 2);

	(void)state;
	join();
	kafka_position_provide(unknown);
	assert_false(kafka_position_defer(unknown, 12, &no_note, 1));
	kafka_position_provide(row());
	assert_false(kafka_position_hold(row(), &pending, 1));
	assert_true(defer(12));
}

static void the_second_join_follows_the_stored_offset(void **state)
{
	const struct kafka_pending pending = {{1, 1, 1}, .offset = 12};

	(void)state;
	assert_true(kafka_position_hold(row(), &pending, 1));
	assert_false(kafka_positions_admit(row()->group, pending.id));
	flush();
	assert_true(kafka_positions_admit(row()->group, pending.id));
}

static void an_unnoticed_reset_overtakes_a_commit_after_a_provisional_offset(void **state)
{
	(void)state;
	write_cursor(3, no_note);
	join();
	kafka_position_provide(row());
	assert_true(defer(12));
	flush();
	change_coordinator();
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_int_equal(row()->offset, 3);
	assert_int_equal(row()->group->member_count, 0);
}

static void a_deferred_commit_skips_no_record_after_a_restore(void **state)
{
	uint64_t changed_ms = reply.ages.clock.now_ns / QR_MS;

	(void)state;
	join();
	assert_true(defer(20));
	reply.ages.clock.now_ns += DAY_NS;
	assert_true(defer(20));
	flush();
	change_coordinator();
	assert_int_equal(row()->changed_ms, changed_ms);
	kafka_position_bound(row(), reply.cursor.offset, 9);
	kafka_position_bound(row(), reply.cursor.offset, 20);
	assert_int_equal(row()->group->member_count, 1);
	kafka_position_bound(row(), reply.cursor.offset, 15);
	flush();
	assert_int_equal(review_after(0), KAFKA_REVIEW_WRITE);
	assert_int_equal(row()->offset, 15);
	assert_int_equal(row()->group->member_count, 0);
}

static void only_a_decided_cursor_of_a_confirmed_leader_settles(void **state)
{
	(void)state;
	join();
	kafka_position_provide(row());
	assert_int_equal(kafka_position_review(row(), &reply, false), KAFKA_REVIEW_CONFIRM);
	reply.is_claimed = true;
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_int_equal(row()->state, KAFKA_PROVISIONAL);
}

static void a_deferred_commit_reaches_the_cursor(void **state)
{
	(void)state;
	assert_true(defer(5));
	assert_false(kafka_position_is_durable(row()));
	flush();
	assert_int_equal(review_after(30), KAFKA_REVIEW_WRITE);
	write_cursor(row()->offset, row()->note);
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_int_equal(row()->offset, 5);
	assert_false(
		kafka_position_is_durable(row())); /* or a successor could undo later commits */
	assert_true(defer(-1));
	flush();
	assert_int_equal(review_after(0), KAFKA_REVIEW_DELETE);
}

static void only_later_progress_overtakes_a_deferred_commit(void **state)
{
	(void)state;
	join();
	write_cursor(30, no_note);
	assert_true(defer(20));
	flush();
	assert_int_equal(review_after(1), KAFKA_REVIEW_WRITE);
	write_cursor(15, no_note);
	assert_int_equal(review_after(1), KAFKA_REVIEW_WRITE);
	write_cursor(30, no_note);
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_int_equal(row()->offset, 30);
	assert_int_equal(row()->group->member_count, 0);
}

static void a_later_reset_overtakes_a_deferred_commit(void **state)
{
	(void)state;
	assert_true(defer(20));
	flush();
	change_coordinator();
	reply.ages.clock.now_ns += QR_SECOND;
	write_cursor(3, no_note);
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_int_equal(row()->offset, 3);
}

/** A pipeline, and what the partitions know of its transactions. */
struct pipeline {
	struct kafka_pending open;
	bool has_part; /* in the group's home */
	bool is_acknowledged;
	uint64_t latest; /* the only commit that the group's home remembers */
	int64_t committed;
	bool is_offline;
};

static void send_offset(struct pipeline *pipeline)
{
	if (kafka_position_awaits(row(), pipeline->open.id)) {
		pipeline->is_acknowledged = kafka_position_is_durable(row());
	} else if (pipeline->has_part) {
		(void)kafka_position_hold(row(), &pipeline->open, 1);
	} else if (pipeline->is_offline) {
		pipeline->has_part = kafka_positions_admit(row()->group, pipeline->open.id);
	} else if (kafka_position_begin_write(row(), true)) {
		write_cursor(pipeline->committed = pipeline->open.offset++, no_note);
	}
}

/* A transaction whose offset is in no row stands for one of another group with the same home. */
static void end_transaction(struct pipeline *pipeline, bool commits)
{
	if (commits && pipeline->is_acknowledged)
		pipeline->committed = pipeline->open.offset;
	if (commits && pipeline->has_part &&
	    (pipeline->is_acknowledged || !kafka_position_awaits(row(), pipeline->open.id)))
		pipeline->latest = pipeline->open.id.number;
	pipeline->has_part = pipeline->is_acknowledged = false;
	pipeline->open.id.number++;
	pipeline->open.offset = (int64_t)qr_prng_below(&rig.prng, 100);
}

static void look(const struct pipeline *pipeline, struct wire_transaction_id id)
{
	enum wire_transaction_state state = WIRE_TRANSACTION_ABORTED;

	if (id.number == pipeline->open.id.number) {
		state = WIRE_TRANSACTION_OPEN;
	} else if (id.number <= pipeline->latest) {
		state = id.number == pipeline->latest ? WIRE_TRANSACTION_COMMITTED
						      : WIRE_TRANSACTION_FORGOTTEN;
	}
	kafka_position_resolve(row(), id, state, reply.ages.clock.now_ns / QR_MS);
}

static void a_stable_offset_is_that_of_the_latest_commit(void **state)
{
	struct pipeline pipeline = {.open.id = {1, 1, 1}, .committed = 10};
	struct wire_transaction_id asked = {0};
	unsigned answer_count = 0;

	(void)state;
	for (unsigned step = 0; step < 200000; step++) {
		uint64_t choice = qr_prng_below(&rig.prng, 20);

		reply.ages.clock.now_ns += QR_MS;
		(void)kafka_position_use(&rig.coordinator, client.join.group, 1);
		if (choice < 8) {
			send_offset(&pipeline);
		} else if (choice < 11) {
			end_transaction(&pipeline, choice != 8);
		} else if (choice < 14) {
			flush();
		} else if (choice < 17) {
			look(&pipeline, asked);
			asked = row()->pending != NULL ? row()->pending->id : asked;
		} else if (choice == 17) {
			change_coordinator();
		} else if (choice == 18) {
			pipeline.is_offline = !pipeline.is_offline;
		} else if (!pipeline.is_offline && review_after(0) == KAFKA_REVIEW_WRITE) {
			write_cursor(row()->offset, no_note);
		}
		if (row()->pending == NULL && row()->state == KAFKA_DEFERRED) {
			assert_int_equal(row()->offset, pipeline.committed);
			answer_count++;
		} else if (row()->pending == NULL) {
			assert_int_equal(reply.cursor.offset, pipeline.committed);
		}
	}
	assert_true(answer_count > 10000);
}

static void a_late_write_of_a_review_overtakes_nothing(void **state)
{
	(void)state;
	assert_true(defer(20));
	flush();
	assert_int_equal(review_after(0), KAFKA_REVIEW_WRITE);
	assert_true(defer(5));
	flush();
	reply.ages.clock.now_ns += QR_SECOND;
	write_cursor(20, no_note);
	assert_int_equal(review_after(0), KAFKA_REVIEW_WRITE);
	assert_int_equal(row()->offset, 5);
}

static void without_a_home_only_an_unchanged_commit_succeeds(void **state)
{
	(void)state;
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_ABSENT);
	commit(10, no_note);
	assert_true(defer(10));
	assert_false(defer(11));
	assert_false(kafka_position_stage(row(), &(struct qr_note){KAFKA_DIGEST_BYTES, "a"},
					  kafka_text("a")));
}

static void the_cursor_keeps_its_metadata_through_failures_and_late_replies(void **state)
{
	struct wire_cursor_reply late = reply;

	(void)state;
	rig.failure_percent = 5;
	for (int64_t step = 0; step < 20000; step++) {
		const struct qr_note digest = {KAFKA_DIGEST_BYTES,
					       {(uint8_t)(1 + qr_prng_below(&rig.prng, 6))}};
		struct qr_span metadata;

		kafka_position_learn(row(), &reply);
		kafka_position_learn(row(), &late);
		if (qr_prng_below(&rig.prng, 4) == 0)
			late = reply;
		if (kafka_position_stage(row(), &digest, (struct qr_span){digest.bytes, 1}) &&
		    qr_prng_below(&rig.prng, 2) == 0)
			write_cursor(step, digest);
		metadata = kafka_position_metadata(row(), &reply.cursor.note);
		assert_true(kafka_is_same(metadata, kafka_text((char *)reply.cursor.note.bytes)));
	}
}

static void offsets_expire_a_week_after_the_last_member(void **state)
{
	(void)state;
	join();
	for (unsigned month = 0; month < 3; month++)
		assert_int_equal(review_after(30), KAFKA_REVIEW_WRITE);
	kafka_classic_evict_all(row()->group);
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	reply.ages.clock.leap_ns = 100 * DAY_NS;
	assert_int_equal(review_after(106), KAFKA_REVIEW_DONE);
	assert_int_equal(review_after(1), KAFKA_REVIEW_DELETE);
	reply.cursor = (struct qr_cursor){0};
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	flush();
	rig_pass(1);
	assert_int_equal(rig.coordinator.group_count, 0);
}

static bool is_due(void)
{
	return row()->review_ns <= rig.coordinator.now_ns &&
	       row()->group->review_ns <= rig.coordinator.now_ns;
}

static void changes_of_the_coordinator_postpone_no_expiry(void **state)
{
	(void)state;
	for (unsigned day = 0; day <= 7; day++) {
		change_coordinator();
		assert_true(is_due());
		assert_int_equal(review_after(1),
				 day < 7 ? KAFKA_REVIEW_DONE : KAFKA_REVIEW_DELETE);
		flush();
	}
}

static void a_new_coordinator_waits_for_late_claims_and_first_commits(void **state)
{
	(void)state;
	(void)kafka_position_begin_write(row(), true);
	flush();
	change_coordinator();
	assert_false(is_due());
	assert_int_equal(review_after(1), KAFKA_REVIEW_DONE);
	flush();
	change_coordinator();
	assert_true(is_due());

	kafka_position_remove(row());
	assert_non_null(kafka_position_use(&rig.coordinator, client.join.group, 1));
	flush();
	change_coordinator();
	assert_false(is_due());
}

static void a_late_commit_of_the_previous_coordinator_expires(void **state)
{
	(void)state;
	change_coordinator();
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	write_cursor(20, no_note);
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_non_null(row());
	assert_int_equal(review_after(7), KAFKA_REVIEW_DELETE);

	write_cursor(30, no_note); /* This late, only a native client can have written. */
	assert_int_equal(review_after(0), KAFKA_REVIEW_DONE);
	assert_null(row());
}

static void a_native_commit_ends_the_expiry(void **state)
{
	(void)state;
	write_cursor(20, no_note);
	assert_int_equal(review_after(30), KAFKA_REVIEW_DONE);
	assert_null(row());
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(known_offsets_are_saved_lazily),
		TEST(a_lower_offset_is_saved_at_once),
		TEST(only_a_wrong_provisional_offset_evicts),
		TEST(a_provisional_offset_changes_only_if_starting_there_is_harmless),
		TEST(the_second_join_follows_the_stored_offset),
		TEST(an_unnoticed_reset_overtakes_a_commit_after_a_provisional_offset),
		TEST(a_deferred_commit_skips_no_record_after_a_restore),
		TEST(only_a_decided_cursor_of_a_confirmed_leader_settles),
		TEST(a_deferred_commit_reaches_the_cursor),
		TEST(only_later_progress_overtakes_a_deferred_commit),
		TEST(a_later_reset_overtakes_a_deferred_commit),
		TEST(a_stable_offset_is_that_of_the_latest_commit),
		TEST(a_late_write_of_a_review_overtakes_nothing),
		TEST(without_a_home_only_an_unchanged_commit_succeeds),
		TEST(the_cursor_keeps_its_metadata_through_failures_and_late_replies),
		TEST(offsets_expire_a_week_after_the_last_member),
		TEST(changes_of_the_coordinator_postpone_no_expiry),
		TEST(a_new_coordinator_waits_for_late_claims_and_first_commits),
		TEST(a_late_commit_of_the_previous_coordinator_expires),
		TEST(a_native_commit_ends_the_expiry),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
