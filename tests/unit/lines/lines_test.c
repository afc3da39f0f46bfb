/* Records as lines, and back. */
#include "dataplane/lines/lines.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define ROUNDS 20000
#define ALL_NODES (~(qr_nodes)1)

static struct qr_prng prng;

/* Up to `max`, often at one of the ends. */
static uint64_t any(uint64_t max)
{
	uint64_t kind = qr_prng_below(&prng, 4);

	return kind < 2 ? kind * max : qr_prng_below(&prng, max);
}

static qr_nodes any_nodes(void)
{
	return (any(UINT64_MAX) & ALL_NODES) | qr_nodes_of((qr_node)(1 + any(QR_NODE_MAX - 1)));
}

static void any_text(char *text, size_t length, const char *letters)
{
	for (size_t i = 0; i < length; i++)
		text[i] = letters[qr_prng_below(&prng, strlen(letters))];
}

static struct store_roster_log any_log(void)
{
	struct store_roster_log log = {0};

	log.group = (qr_group)any(UINT32_MAX);
	log.partition = (uint32_t)any(UINT16_MAX);
	log.hosts = any_nodes();
	log.founders = any_nodes();
	log.settings.durability = (uint8_t)any(1);
	log.left = any(1) != 0;
	log.revision = any(INT64_MAX);
	log.settings.retention_bytes = any(QR_AS_CONFIGURED);
	log.settings.retention_age_ms = any(1) != 0 ? QR_AS_CONFIGURED : any(UINT64_MAX / QR_MS);
	any_text(log.name, 1 + any(STORE_ROSTER_NAME_MAX - 1), "azAZ09_-");
	return log;
}

static struct qr_ip any_ip(void)
{
	struct qr_ip ip;

	for (size_t i = 0; i < sizeof(ip.bytes); i++)
		ip.bytes[i] = (uint8_t)any(UINT8_MAX);
	return any(1) != 0 ? qr_ip_of_v4((uint32_t)any(UINT32_MAX)) : ip;
}

static void any_partition_comes_back(void **state)
{
	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct dp_log_view view = {.log = any_log()};
		struct dp_line line = dp_lines_print_log(&view.log);
		struct dp_log_view got;

		assert_null(dp_lines_read_log(line.text, &got.log));
		assert_true(dp_lines_is_same_log(&got.log, &view.log));
		assert_int_equal(got.log.left, view.log.left);

		view.state = (enum dp_log_state)any(DP_LOG_FAILED);
		if (view.state == DP_LOG_FAILED)
			any_text(view.reason, any(sizeof(view.reason) - 1), "a :%'/");
		line = dp_lines_print_view(&view);
		assert_true(dp_lines_read_view(line.text, &got));
		assert_true(dp_lines_is_same_log(&got.log, &view.log));
		assert_false(got.log.left);
		assert_int_equal(got.state, view.state);
		assert_string_equal(got.reason, view.reason);
	}
}

static void any_node_comes_back(void **state)
{
	(void)state;
	qr_prng_init(&prng, 2);
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct store_node node = {.node = (qr_node)(1 + any(QR_NODE_MAX - 1))};
		struct dp_spare_view spare = {.free = round, .total = (uint32_t)any(UINT32_MAX)};
		struct dp_spare_view got_spare;
		struct store_node got;
		struct dp_line line;

		node.is_gone = any(1) != 0;
		node.generation = (qr_group)(any(1) * any(UINT32_MAX));
		node.host_ip = any_ip();
		node.host_port = (uint16_t)(1 + any(UINT16_MAX - 1));
		node.ip = any_ip();
		node.advertise = (struct store_address){any_ip(), (uint16_t)(any(1) * any(65000))};
		node.advertise_control = (struct store_address){any_ip(), (uint16_t)any(1)};
		line = dp_lines_print_node(&node);
		assert_true(dp_lines_read_node(line.text, &got));
		assert_true(dp_lines_is_same_node(&got, &node));

		spare.lost_below = (qr_group)any(UINT32_MAX);
		line = dp_lines_print_spare(&spare);
		assert_true(dp_lines_read_spare(line.text, &got_spare));
		assert_memory_equal(&got_spare, &spare, sizeof(spare));
	}
}

static void records_are_the_same_if_their_lines_are(void **state)
{
	(void)state;
	qr_prng_init(&prng, 3);
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct dp_log_view a = {.log = any_log()};
		struct dp_log_view b = a;
		struct store_roster_log other = any_log();
		unsigned field = round % 9;

		b.log.group = field == 0 ? other.group : a.log.group;
		b.log.partition = field == 1 ? other.partition : a.log.partition;
		b.log.hosts = field == 2 ? other.hosts : a.log.hosts;
		b.log.founders = field == 3 ? other.founders : a.log.founders;
		b.log.settings.durability =
			field == 4 ? other.settings.durability : a.log.settings.durability;
		b.log.settings.retention_bytes = field == 5 ? other.settings.retention_bytes
							    : a.log.settings.retention_bytes;
		b.log.settings.retention_age_ms = field == 6 ? other.settings.retention_age_ms
							     : a.log.settings.retention_age_ms;
		if (field == 7)
			memcpy(b.log.name, other.name, sizeof(other.name));
		b.log.left = other.left;
		assert_int_equal(
			dp_lines_is_same_log(&a.log, &b.log),
			strcmp(dp_lines_print_view(&a).text, dp_lines_print_view(&b).text) == 0);
	}
}

/* A released daemon compares these words as text. */
static void the_words_are_the_released_ones(void **state)
{
	const struct dp_log_view view = {
		.log = {.group = 65537,
			.partition = 1,
			.name = "events",
			.hosts = 0x1e,
			.founders = 0x0e,
			.left = true,
			.settings.retention_bytes = 7,
			.settings.retention_age_ms = 8},
		.state = DP_LOG_FAILED,
		.reason = "no space\nleft",
	};
	const struct dp_spare_view spare = {7, 8, UINT32_MAX};

	(void)state;
	assert_string_equal(dp_lines_print_log(&view.log).text,
			    "65537 events 1 1,2,3,4 1,2,3 quorum 7 8 old");
	assert_string_equal(dp_lines_print_view(&view).text,
			    "65537 events 1 1,2,3,4 1,2,3 quorum 7 8 state failed no space");
	assert_string_equal(dp_lines_print_spare(&spare).text, "spare 7 of 8 lost 4294967295");
}

static void the_longest_line_fits(void **state)
{
	struct dp_log_view view = {
		.log = {.group = UINT32_MAX,
			.partition = UINT32_MAX,
			.hosts = UINT64_MAX,
			.founders = UINT64_MAX,
			.settings.retention_bytes = QR_AS_CONFIGURED - 1,
			.settings.retention_age_ms = QR_AS_CONFIGURED - 1},
		.state = DP_LOG_FAILED,
	};

	(void)state;
	memset(view.log.name, 'n', STORE_ROSTER_NAME_MAX);
	memset(view.reason, 'r', sizeof(view.reason) - 1);
	assert_non_null(strstr(dp_lines_print_view(&view).text, view.reason));
}

static void a_layout_is_read_whole_or_refused(void **state)
{
	static const char *const wrong[] = {
		"deleted 1 5",
		"deleted 65537 65536",
		"deleted 65536 4294967295",
		"deleted 65536 65537 65538",
		"node 64 gone",
		"log 65537 a 1 1 1 quorum 0 0\nlog 65537 a 0 1 1 quorum 0 0",
	};
	static struct dp_lines_layout layout;
	char text[256] = "node 4 gone\nof a later version\ndeleted 65536 65539\n"
			 "log 65540 events 0 1,2 1,2 quorum 0 0\n";

	(void)state;
	assert_true(dp_lines_read_layout(text, &layout));
	assert_true(layout.node_count == 1 && layout.nodes[0].is_gone);
	assert_true(layout.log_count == 1 && layout.logs[0].group == 65540);
	assert_int_equal(layout.deleted_count, 1);
	assert_string_equal(dp_lines_print_deleted(&layout.deleted[0]).text, "deleted 65536 65539");
	for (size_t w = 0; w < sizeof(wrong) / sizeof(wrong[0]); w++) {
		(void)snprintf(text, sizeof(text), "%s", wrong[w]);
		assert_false(dp_lines_read_layout(text, &layout));
	}
}

static void the_wrong_word_is_named(void **state)
{
	static const char *const cases[][2] = {
		{"4294967296 a 0 1 1 quorum 0 0", "4294967296"},
		{"7 .a 0 1 1 quorum 0 0", ".a"},
		{"7 a 65536 1 1 quorum 0 0", "65536"},
		{"7 a 0 1,1 1 quorum 0 0", "1,1"},
		{"7 a 0 1 2, quorum 0 0", "2,"},
		{"7 a 0 64 1 quorum 0 0", "64"},
		{"7 a 0 1 1 disk 0 0", "disk"},
		{"7 a 0 1 1 quorum 18446744073709551616 0", "18446744073709551616"},
		{"7 a 0 1 1 quorum 0 18446744073710", "18446744073710"},
		{"7 a 0 1 1 quorum 0 0 new", "new"},
		{"7 a 0 1 1 quorum 0 0 old more", "more"},
		{"7 a 0 1 1 quorum 0", ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct store_roster_log log = {.group = 1};
		struct dp_line line;
		const char *wrong;

		(void)snprintf(line.text, sizeof(line.text), "%s", cases[i][0]);
		wrong = dp_lines_read_log(line.text, &log);
		assert_non_null(wrong);
		assert_string_equal(wrong, cases[i][1]);
		assert_int_equal(log.group, 1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_partition_comes_back),
		cmocka_unit_test(any_node_comes_back),
		cmocka_unit_test(records_are_the_same_if_their_lines_are),
		cmocka_unit_test(the_words_are_the_released_ones),
		cmocka_unit_test(the_longest_line_fits),
		cmocka_unit_test(a_layout_is_read_whole_or_refused),
		cmocka_unit_test(the_wrong_word_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
