/* What several backups say of a group; the same files through the tool are in backup_test.c. */
#include "control/recovery/restore/choice.h"

#include "tests/unit/storage/backup_sample.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define GROUP 0

static struct backup_sample sample;
static struct tool_choice choice;

/** The sample is the only backup. @return what is known of its group. */
static const struct tool_chosen *choose(void)
{
	char path[] = "/tmp/quorate-choice-XXXXXX";
	const char *const paths[] = {path};
	size_t size_bytes = (size_t)sample.blocks * STORE_BACKUP_BLOCK_BYTES;
	struct store_problem problem = {""};
	int fd = mkstemp(path);
	enum qr_error error;

	assert_true(fd >= 0);
	assert_int_equal(write(fd, sample.bytes, size_bytes), size_bytes);
	(void)close(fd);
	error = tool_choice_make(paths, 1, NULL, &choice, &problem);
	(void)unlink(path);
	assert_string_equal(problem.text, "");
	assert_int_equal(error, QR_OK);
	assert_non_null(tool_choice_find(&choice, GROUP));
	return tool_choice_find(&choice, GROUP);
}

/** A log of which only a snapshot is left, whose producer table begins so; 0: with nobody. */
static void leave_snapshot(uint64_t session)
{
	uint8_t state[400];
	struct qr_writer writer = qr_writer_over(state, sizeof(state));

	qr_write_u32(&writer, 2); /* terms: entry, term */
	for (uint64_t run = 1; run <= 2; run++) {
		qr_write_u64(&writer, run);
		qr_write_u64(&writer, run + 1);
	}
	qr_write_u32(&writer, session != 0 ? 2 : 0);
	for (uint32_t chunks = 0; session != 0 && chunks < 2; chunks++) {
		qr_write_u64(&writer, session + chunks);
		qr_write_zeros(&writer, 32);
		qr_write_u32(&writer, chunks);
		qr_write_zeros(&writer, 28 * (size_t)chunks);
	}
	qr_write_u64(&writer, 4); /* the configuration, and then the tables of format 3 */
	qr_write_u64(&writer, 0x70);
	qr_write_zeros(&writer, 16);
	qr_write_u32(&writer, 3);
	qr_write_u32(&writer, 0x0201); /* Paxos, with a commit quorum of 2 */
	qr_write_zeros(&writer, 46);
	assert_false(writer.failed);
	sample_header(&sample);
	sample.state = (struct qr_span){state, (size_t)(writer.at - state)};
	sample_group(&sample, GROUP, 6, 1);
	sample_snapshot(&sample, &sample.group.before, 6);
	sample_end(&sample);
	sample_trailer(&sample);
}

static void a_snapshot_knows_a_session(void **state)
{
	(void)state;
	leave_snapshot(90 << 8);
	assert_int_equal(choose()->session, 90 << 8);
	leave_snapshot(0);
	assert_int_equal(choose()->session, 0);
}

static void a_snapshot_knows_the_members_and_their_rules(void **state)
{
	(void)state;
	for (uint64_t session = 0; session < 2; session++) {
		leave_snapshot(session);
		assert_int_equal(choose()->configuration.voters, 0x70);
		assert_int_equal(choose()->configuration.rules.engine, QR_ENGINE_PAXOS);
		assert_int_equal(choose()->configuration.rules.commit_quorum, 2);
	}
}

/** True if a log that begins after entry 100, at the time 500, contradicts this end of a backup. */
static bool is_contradicted(struct store_prefix last, uint64_t time_ns)
{
	const struct store_backup_end end = {
		.last = last, .time_ns = time_ns, .settled = last.index};
	const uint8_t *bytes = sample.bytes + (size_t)2 * STORE_BACKUP_BLOCK_BYTES;
	struct archive_buffer claims = {0};
	struct store_backup_item item;
	bool is_found;

	leave_snapshot(0);
	assert_int_equal(store_backup_decode(bytes, &item), QR_OK);
	assert_int_equal(item.kind, STORE_BACKUP_SNAPSHOT);
	item.snapshot.time_ns = 500;
	tool_claims_add(&claims, 1, &end);
	is_found = tool_claims_check(&claims, &sample.group, &item, bytes) != NULL;
	archive_buffer_fini(&claims);
	return is_found;
}

static void a_snapshot_contradicts_entries_before_it(void **state)
{
	(void)state;
	assert_false(is_contradicted((struct store_prefix){100, 3, .chain = 0x1234}, 500));
	assert_true(is_contradicted((struct store_prefix){100, 3, .chain = 0x4321}, 500));
	assert_false(is_contradicted((struct store_prefix){1, .term = 2}, 400));
	assert_false(is_contradicted((struct store_prefix){50, .term = 3}, 500));
	assert_true(is_contradicted((struct store_prefix){50, .term = 2}, 400));
	assert_true(is_contradicted((struct store_prefix){50, .term = 3}, 501));
	assert_false(is_contradicted((struct store_prefix){101, .term = 9}, 900));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_snapshot_knows_a_session),
		cmocka_unit_test(a_snapshot_contradicts_entries_before_it),
		cmocka_unit_test(a_snapshot_knows_the_members_and_their_rules),
	};

	return cmocka_run_group_tests_name("recovery/choice", tests, NULL, NULL);
}
