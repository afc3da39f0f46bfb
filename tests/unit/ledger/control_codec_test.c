/* The control state as pieces, and which records may use the control log's reserve. */
#include "control/daemon/ledger/control_codec.h"

#include "consensus/base/prng.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/heap.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define SEEDS 20

static struct ctl_state *control;

static int set_up(void **state)
{
	(void)state;
	control = ctl_state_create();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_state_destroy(control);
	return 0;
}

/* Takes the arguments. */
static void apply(const char *type, const char *by, json_t *args)
{
	char *text =
		ctl_ledger_text(&(struct ctl_ledger_record){.type = type, .by = by, .args = args});
	struct ctl_outcome outcome;

	ctl_state_apply(control, ctl_state_next(control), text, strlen(text), &outcome);
	assert_true(outcome.accepted);
	free(text);
	json_decref(args);
}

/* The operations keep the requester's name, which needs every kind of escape. */
static void add_logs(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		char *name = ctl_heap_print("log%llu", (unsigned long long)ctl_state_next(control));

		apply("log.create", "", json_pack("{s:s, s:[[i]]}", "name", name, "placement", 1));
		apply("member.change", "\"\"\"\"\\\\\\\\ größe \x7f\n 😀",
		      json_pack("{s:s, s:s, s:[i]}", "log", name, "verb", "add", "nodes", 2));
		free(name);
	}
}

/* Write a checkpoint, and read all its pieces except number `lost`. */
static enum qr_error round_trip(size_t record_max_bytes, uint64_t lost, void **ret_state)
{
	const struct wire_piece head = {.checkpoint = (1ull << 52) - 1,
					.at.next = ctl_state_next(control)};
	struct ctl_checkpoint *checkpoint = ctl_checkpoint_begin(
		&ctl_control_codec, ctl_control_freeze(control, record_max_bytes), &head);
	struct ctl_assembly assembly = {.codec = &ctl_control_codec};
	struct wire_piece piece;

	for (char *record; (record = ctl_checkpoint_next(checkpoint)) != NULL; free(record)) {
		assert_true(strlen(record) <= record_max_bytes);
		assert_null(json_loads(record, 0, NULL)); /* as /v1/events of 0.2.0 parses it */
		assert_true(wire_piece_parse(record, strlen(record), &piece));
		if (piece.number != lost)
			ctl_assembly_add(&assembly, &piece);
	}
	ctl_checkpoint_end(checkpoint);
	return ctl_assembly_finish(&assembly, ret_state);
}

static void pieces_of_any_size_give_the_same_state(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct qr_prng prng;
		void *copy = NULL;

		qr_prng_init(&prng, seed);
		add_logs(1 + (unsigned)qr_prng_below(&prng, 8));
		assert_int_equal(round_trip(CTL_CONTROL_PIECE_MIN + qr_prng_below(&prng, 4096),
					    UINT64_MAX, &copy),
				 QR_OK);
		assert_int_equal(ctl_state_digest(copy), ctl_state_digest(control));
		ctl_state_destroy(copy);
		assert_int_equal(round_trip(CTL_CONTROL_PIECE_MIN, qr_prng_below(&prng, 2), &copy),
				 QR_CORRUPT);
	}
}

static void a_piece_changes_nothing_and_is_not_skipped(void **state)
{
	static const char piece[] = "{\"checkpoint\":[1,0,0,0,0,0,1],\"piece\":\"\\u0000{}\"}";
	struct ctl_outcome outcome;

	(void)state;
	ctl_state_apply(control, 0, piece, strlen(piece), &outcome);
	assert_int_equal(ctl_state_next(control), 1);
	assert_int_equal(ctl_state_skipped(control), 0);
	assert_true(ctl_state_was_last(control, piece, strlen(piece)));
}

static void only_records_that_free_space_are_urgent(void **state)
{
	static const struct {
		const char *type;
		const char *args;
		bool is_urgent;
	} cases[] = {
		{"log.delete", "{\"name\":\"kept\"}", true},
		{"log.delete", "{\"name\":\"unknown\"}", false},
		{"log.delete", "{\"name\":\"_audit\"}", false},
		{"log.delete", "{\"name\":\"_control\"}", false},
		{"log.alter", "{\"name\":\"kept\",\"retention_bytes\":999}", true},
		{"log.alter", "{\"name\":\"kept\",\"retention_bytes\":1000}", false},
		{"log.alter", "{\"name\":\"kept\",\"retention_bytes\":0}", false},
		{"log.alter", "{\"name\":\"kept\",\"retention_age_ms\":5000}", true},
		{"log.alter", "{\"name\":\"_audit\",\"retention_bytes\":5000}", true},
		{"log.alter", "{\"name\":\"_control\",\"retention_bytes\":5000}", false},
		{"log.seed", "{\"name\":\"configured\"}", true},
		{"log.seed", "{\"name\":\"kept\"}", false},
		{"log.adopt", "{\"name\":\"kept\",\"from\":1}", true},
		{"log.revise", "{\"group\":65537,\"revision\":2}", true},
		{"log.create", "{\"name\":\"new\"}", false},
		{"role.delete", "{\"name\":\"kept\"}", false},
		{"balance", "{\"on\":true}", false},
	};

	(void)state;
	apply("log.seed", "",
	      json_pack("{s:s, s:i, s:[[i]]}", "name", "_control", "group", 0, "placement", 1));
	apply("audit.create", "", json_pack("{s:s, s:[[i]]}", "name", "_audit", "placement", 1));
	apply("log.create", "",
	      json_pack("{s:s, s:[[i]], s:i}", "name", "kept", "placement", 1, "retention_bytes",
			1000));
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		json_t *args = json_loads(cases[i].args, 0, NULL);
		const struct ctl_ledger_record record = {.type = cases[i].type, .args = args};

		if (ctl_control_is_urgent(control, &record) != cases[i].is_urgent)
			fail_msg("%s %s", cases[i].type, cases[i].args);
		json_decref(args);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(pieces_of_any_size_give_the_same_state),
		TEST(a_piece_changes_nothing_and_is_not_skipped),
		TEST(only_records_that_free_space_are_urgent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
