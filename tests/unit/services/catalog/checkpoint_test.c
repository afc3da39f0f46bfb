/* Checkpoints and snapshot files, over a log in memory. */
#include "consensus/base/prng.h"
#include "control/daemon/services/catalog/internal.h"
#include "control/shared/base/heap.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RECORDS_MAX 4096
#define SEEDS 8
#define WRITERS 2

static struct {
	char *records[RECORDS_MAX];
	uint64_t end;
	struct ctl_copy *copy;
} story;

static int set_up(void **state)
{
	(void)state;
	story.end = 0;
	story.copy = ctl_copy_create();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (uint64_t i = 0; i < story.end; i++)
		free(story.records[i]);
	ctl_copy_destroy(story.copy);
	return 0;
}

static bool apply(struct ctl_copy *copy, uint64_t offset)
{
	struct ctl_outcome outcome;
	const char *record = story.records[offset];

	return ctl_copy_apply(copy, offset, record, strlen(record), &outcome) && outcome.accepted;
}

/* Takes the record. @return whether the registry has accepted it. */
static bool append(char *record)
{
	assert_true(story.end < RECORDS_MAX && strlen(record) <= CTL_REGISTRY_RECORD_MAX);
	story.records[story.end] = record;
	return apply(story.copy, story.end++);
}

/* An instance of a kilobyte, so that a hundred fill several pieces. */
static void enter(unsigned id, unsigned port)
{
	struct ctl_registry_refusal refusal;
	json_t *given = json_pack("{s:s, s:o, s:s, s:i, s:{s:o}}", "service", "größe", "id",
				  json_sprintf("%u", id), "address", "10.0.0.1", "port", port,
				  "metadata", "text", json_sprintf("%01000u", id));
	json_t *args = json_pack("{s:[o]}", "instances",
				 ctl_registration_check(given, NULL, NULL, &refusal));

	assert_true(append(ctl_ledger_text_as(
		&(struct ctl_ledger_record){.type = CTL_RECORD_REGISTER, .by = "ada", .args = args},
		1)));
	json_decref(args);
	json_decref(given);
}

static void enter_many(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		enter(i, 80);
}

static void write_checkpoint(uint64_t id)
{
	struct ctl_checkpoint *checkpoint = ctl_copy_freeze(story.copy, id);
	char *record;

	while ((record = ctl_checkpoint_next(checkpoint)) != NULL)
		assert_false(append(record));
	ctl_checkpoint_end(checkpoint);
}

/* From the pieces of one checkpoint behind `from`, but for that at `lost`. */
static enum qr_error assemble(uint64_t id, uint64_t from, uint64_t lost, void **ret_copy)
{
	struct ctl_assembly assembly = {.codec = &ctl_copy_codec};
	struct wire_piece piece;

	for (uint64_t i = from; i < story.end; i++) {
		if (i != lost &&
		    wire_piece_parse(story.records[i], strlen(story.records[i]), &piece) &&
		    piece.checkpoint == id)
			ctl_assembly_add(&assembly, &piece);
	}
	return ctl_assembly_finish(&assembly, ret_copy);
}

/* With the rest of the log it is what all records have made. Destroys it. */
static void expect_same(struct ctl_copy *copy)
{
	for (uint64_t i = ctl_registry_next(copy->registry); i < story.end; i++)
		(void)apply(copy, i);
	assert_int_equal(ctl_registry_digest(copy->registry),
			 ctl_registry_digest(story.copy->registry));
	assert_int_equal(copy->cost_bytes, story.copy->cost_bytes);
	assert_memory_equal(&copy->base, &story.copy->base, sizeof(copy->base));
	assert_int_equal(ctl_registry_skipped(copy->registry), 0);
	ctl_copy_destroy(copy);
}

/* ---- */

/* Two writers alternate with registrations, and some of them crash. @return the base's writer. */
static uint64_t write_at_random(struct qr_prng *prng)
{
	struct ctl_checkpoint *writers[WRITERS] = {0};
	uint64_t ids[WRITERS] = {0};
	uint64_t newest = 0;

	for (unsigned step = 1; step <= 300; step++) {
		uint64_t at = qr_prng_below(prng, WRITERS);
		uint64_t base = story.copy->base.next;
		char *record;

		if (qr_prng_below(prng, 2) == 0)
			enter((unsigned)qr_prng_below(prng, 100), step);
		if (writers[at] == NULL) {
			ids[at] = step;
			writers[at] = ctl_copy_freeze(story.copy, step);
		}
		record = qr_prng_below(prng, 10) == 0 ? NULL : ctl_checkpoint_next(writers[at]);
		if (record != NULL) {
			assert_false(append(record));
		} else {
			ctl_checkpoint_end(writers[at]);
			writers[at] = NULL;
		}
		assert_true(story.copy->base.next >= base);
		newest = story.copy->base.next > base ? ids[at] : newest;
	}
	for (unsigned i = 0; i < WRITERS; i++) {
		if (writers[i] != NULL)
			ctl_checkpoint_end(writers[i]);
	}
	return newest;
}

static void the_log_from_the_base_on_gives_the_whole_state(void **state)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		void *copy = NULL;
		struct qr_prng prng;
		uint64_t id;

		qr_prng_init(&prng, seed);
		id = write_at_random(&prng);
		assert_true(story.copy->base.next > 0);
		assert_int_equal(assemble(id, story.copy->base.next, UINT64_MAX, &copy), QR_OK);
		expect_same(copy);
		(void)tear_down(state);
		(void)set_up(state);
	}
}

static void a_checkpoint_that_lacks_any_piece_is_refused(void **state)
{
	void *copy = NULL;

	(void)state;
	enter_many(100);
	write_checkpoint(7);
	assert_true(story.end >= 103);
	assert_int_equal(story.copy->base.next, 100);
	for (uint64_t lost = 100; lost < story.end; lost++)
		assert_int_equal(assemble(7, 100, lost, &copy), QR_CORRUPT);
	assert_null(copy);
}

static void a_piece_that_claims_a_later_state_moves_no_base(void **state)
{
	(void)state;
	enter_many(2);
	(void)append(ctl_heap_print("{\"checkpoint\":[1,3,0,0,0,0,1],\"piece\":[]}"));
	(void)append(ctl_heap_print("{\"checkpoint\":[1,1,999999,0,0,0,1],\"piece\":[]}"));
	assert_int_equal(story.copy->base.next, 0);
}

static void only_the_exact_spelling_is_a_piece(void **state)
{
	static const char good[] = "{\"checkpoint\":[9,5,70,4,60,3,1],\"piece\":[1]}";
	static const char *const bad[] = {
		"{\"checkpoint\":[9,5,70,4,60,3,2],\"piece\":[1]}",
		"{\"checkpoint\":[9,5,70,6,60,3,1],\"piece\":[1]}",
		"{\"checkpoint\":[9,5,70,4,60,3],\"piece\":[1]}",
		"{\"checkpoint\":[9,-5,70,4,60,3,1],\"piece\":[1]}",
		"{\"checkpoint\":[18446744073709551617,5,70,4,60,3,1],\"piece\":[1]}",
	};
	struct wire_piece piece;

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(wire_piece_parse(bad[i], strlen(bad[i]), &piece));
	for (size_t length = 0; length < strlen(good); length++)
		assert_false(wire_piece_parse(good, length, &piece));
	assert_true(wire_piece_parse(good, strlen(good), &piece));
	assert_true(piece.checkpoint == 9 && piece.at.next == 5 && piece.number == 3);
	assert_true(piece.is_last && piece.text_bytes == 3);
}

static void pressure_rises_with_each_quarter_of_the_retention(void **state)
{
	(void)state;
	assert_int_equal(ctl_checkpoint_pressure(99, 400), CTL_PRESSURE_NONE);
	assert_int_equal(ctl_checkpoint_pressure(100, 400), CTL_PRESSURE_DUE);
	assert_int_equal(ctl_checkpoint_pressure(200, 400), CTL_PRESSURE_FULL);
	assert_int_equal(ctl_checkpoint_pressure(300, 400), CTL_PRESSURE_TIGHT);
	assert_int_equal(ctl_checkpoint_pressure(UINT64_MAX, 400), CTL_PRESSURE_TIGHT);
	assert_int_equal(ctl_checkpoint_pressure(UINT64_MAX, 0), CTL_PRESSURE_NONE);
}

static void a_file_has_the_state_as_it_was_frozen_and_shows_damage(void **state)
{
	const struct ctl_ledger_machine *machine = &ctl_catalog_machine;
	char path[] = "/tmp/quorate-services-XXXXXX";
	void *copy = NULL;
	void *image;
	uint64_t next;

	(void)state;
	assert_int_equal(close(mkstemp(path)), 0);
	assert_int_equal(machine->read(path, &copy), QR_CORRUPT);
	enter_many(100);
	write_checkpoint(1);
	next = story.end;
	image = machine->freeze(story.copy);
	enter(0, 81);
	assert_int_equal(machine->write(image, path), QR_OK);
	assert_int_equal(machine->read(path, &copy), QR_OK);
	assert_int_equal(machine->next(copy), next);
	assert_true(
		machine->was_last(copy, story.records[next - 1], strlen(story.records[next - 1])));
	expect_same(copy);
	assert_int_equal(truncate(path, 100000), 0);
	assert_int_equal(machine->read(path, &copy), QR_CORRUPT);
	machine->unlink(path);
	assert_int_equal(machine->read(path, &copy), QR_NOT_FOUND);
	assert_int_equal(machine->write(machine->freeze(story.copy), "/dev/null/services"), QR_IO);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_log_from_the_base_on_gives_the_whole_state),
		TEST(a_checkpoint_that_lacks_any_piece_is_refused),
		TEST(a_piece_that_claims_a_later_state_moves_no_base),
		TEST(only_the_exact_spelling_is_a_piece),
		TEST(pressure_rises_with_each_quarter_of_the_retention),
		TEST(a_file_has_the_state_as_it_was_frozen_and_shows_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
