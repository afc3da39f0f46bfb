/*
 * Every row of consensus/base/log_settings.h in each of its forms, so a new row is tested without a
 * change here. api_test.c does the same for the API, and storage/io/roster_test.c for the roster.
 */
#include "control/daemon/ledger/ledger.h"
#include "control/daemon/reconciler/diff.h"
#include "control/shared/base/json.h"
#include "dataplane/config/keys.h"
#include "tests/unit/control/records.h"
#include "tests/unit/settings.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

static const qr_group groups[] = {1, QR_CREATED_FIRST};
static struct records records;

static int set_up(void **state)
{
	(void)state;
	records = (struct records){.state = ctl_state_create()};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_state_destroy(records.state);
	return 0;
}

/* Apply a record as a daemon writes it, with one setting. */
static bool apply(const char *type, json_t *args, unsigned row)
{
	const struct qr_log_settings settings = settings_sample(row);
	char *text;
	bool accepted;

	ctl_json_set(args, qr_settings[row].name, ctl_json_setting(&settings, row));
	text = ctl_ledger_text_as(&(struct ctl_ledger_record){.type = type, .args = args},
				  CTL_STATE_VERSION_PREVIOUS);
	accepted = records_apply_raw(&records, text).accepted;
	free(text);
	json_decref(args);
	return accepted;
}

/* The settings that the log has after a restart, and that its node is told to use. */
static void expect_settings(const char *name, const struct qr_log_settings *expected)
{
	const struct ctl_listing listing = {0};
	struct ctl_diff diff;
	unsigned found = 0;

	records_restart(&records);
	assert_memory_equal(&ctl_state_find_log(records.state, name)->settings, expected,
			    sizeof(*expected));
	ctl_diff_find(records.state, NULL, &listing, &diff);
	for (uint32_t i = 0; i < diff.open_count; i++) {
		if (strcmp(diff.open[i].name, name) != 0)
			continue;
		assert_memory_equal(&diff.open[i].settings, expected, sizeof(*expected));
		found++;
	}
	assert_int_equal(found, 1);
	ctl_diff_fini(&diff);
}

static void rows_have_ascending_versions_and_their_names(void **state)
{
	(void)state;
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const struct qr_setting *setting = &qr_settings[row];

		/* Release 0.2.0 knows three rows and records up to version 4. */
		assert_true(row < 3 ? setting->version == 1 : setting->version > 4);
		assert_true(row == 0 || setting->version >= setting[-1].version);
		assert_true(setting->version <= CTL_STATE_VERSION);
		assert_int_equal(setting->when == QR_SET_IN_FILE, row == QR_ROW_durability);
		assert_int_equal(setting->when == QR_SET_IN_FILE, setting->option == NULL);
		assert_true(strlen(setting->name) <= 40); /* struct dp_line has 64 bytes a row */
	}
}

static void a_key_reads_what_it_prints(void **state)
{
	(void)state;
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const struct dp_config_key *key = dp_config_key_find("log", qr_settings[row].key);
		const struct dp_log_config log = {.settings = settings_sample(row)};
		struct dp_log_config got = {0};
		struct dp_config_problem problem;
		char text[64];

		dp_config_value_format(key, &log, text, sizeof(text));
		assert_int_equal(dp_config_value_parse(key, &got, text, &problem), QR_OK);
		assert_memory_equal(&got.settings, &log.settings, sizeof(got.settings));
		assert_int_equal(dp_config_value_parse(key, &got, "-1", &problem), QR_CONFIG);
	}
}

static void a_line_carries_each_setting(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 2 * QR_SETTING_COUNT; i++) {
		unsigned row = i / 2;
		struct dp_log_view view = {
			.log = {.group = groups[i % 2], .name = "a", .hosts = 2, .founders = 2}};
		struct dp_log_view got;
		struct dp_line line;

		view.log.settings = qr_settings_unset(view.log.settings, view.log.group);
		got = view;
		assert_string_equal(dp_lines_print_log(&view.log).text,
				    i % 2 == 0 ? "1 a 0 1 1 quorum - -"
					       : "65536 a 0 1 1 quorum 0 0");
		view.log.settings.values[row] = settings_sample(row).values[row];
		view.log.left = true;
		assert_int_equal(qr_settings_diff(&got.log.settings, &view.log.settings),
				 qr_settings[row].when);
		line = dp_lines_print_log(&view.log);
		assert_null(dp_lines_read_log(line.text, &got.log));
		assert_true(dp_lines_is_same_log(&got.log, &view.log) && got.log.left);
		line = dp_lines_print_view(&view);
		assert_true(dp_lines_read_view(line.text, &got));
		assert_true(dp_lines_is_same_log(&got.log, &view.log));
	}
}

static void a_record_that_creates_a_log_carries_each_setting(void **state)
{
	(void)state;
	assert_true(records_apply(&records, "log.create", "'name':'-','placement':[[1]]").accepted);
	assert_int_equal(records_snapshot_version(&records), 2);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const struct qr_log_settings settings = settings_sample(row);
		const char *name = qr_settings[row].name;
		json_t *args = json_pack("{s:s, s:[[i]]}", "name", name, "placement", 1);

		assert_int_equal(apply("log.create", args, row),
				 qr_settings[row].when != QR_SET_IN_FILE);
		assert_int_equal(records_snapshot_version(&records),
				 qr_settings[row].version == 1 ? 2 : CTL_STATE_VERSION_PREVIOUS);
		if (qr_settings[row].when != QR_SET_IN_FILE)
			expect_settings(name, &settings);
	}
}

static void a_change_of_a_configured_log_leaves_the_rest_to_the_file(void **state)
{
	struct qr_log_settings expected = qr_settings_unset((struct qr_log_settings){0}, 1);

	(void)state;
	assert_true(records_apply(&records, "log.seed", "'name':'a','group':1,'placement':[[1]]")
			    .accepted);
	assert_int_equal(records_snapshot_version(&records), 2);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		bool changes = qr_settings[row].when == QR_SET_ANY_TIME;

		assert_int_equal(apply("log.alter", json_pack("{s:s}", "name", "a"), row), changes);
		if (changes)
			expected.values[row] = settings_sample(row).values[row];
		expect_settings("a", &expected);
	}
}

/* An older daemon refuses such a record, so a newer one must refuse it too. */
static void a_record_has_no_setting_of_a_later_version(void **state)
{
	(void)state;
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		json_t *record = json_pack(
			"{s:i, s:s, s:s, s:s, s:i, s:{s:s, s:[[i]], s:n}}", "v", 1, "type",
			"log.create", "id", qr_settings[row].name, "by", "", "at_ms", 1, "args",
			"name", qr_settings[row].name, "placement", 1, qr_settings[row].name);
		char *text = json_dumps(record, 0);

		assert_int_equal(records_apply_raw(&records, text).accepted,
				 qr_settings[row].version == 1);
		free(text);
		json_decref(record);
	}
}

static void properties_are_patched_whole_or_not_at_all(void **state)
{
	static const char *const wrong[] = {
		"'name':'a','retention_bytes':1,'properties':{'x':null,'y':2}",
		"'name':'a','retention_bytes':1,'properties':{'':''}",
		"'name':'a','retention_bytes':1,'properties':[]",
		"'name':'a','engine':'none','properties':{'x':null}",
	};
	uint32_t room;

	(void)state;
	assert_true(records_apply(&records, "log.create",
				  "'name':'a','placement':[[1]],'properties':{'x':'1'}")
			    .accepted);
	assert_false(records_apply(&records, "log.grow",
				   "'name':'a','partitions':2,'placement':[[1]],'properties':1")
			     .accepted);
	for (size_t w = 0; w < sizeof(wrong) / sizeof(wrong[0]); w++)
		assert_false(records_apply(&records, "log.alter", "%s", wrong[w]).accepted);
	room = ctl_state_room(records.state);
	expect_settings("a", &(struct qr_log_settings){0});
	assert_int_equal(ctl_state_room(records.state), room);
	assert_string_equal(ctl_json_word(ctl_state_log(records.state, 0)->properties, "x"), "1");
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	assert_true(records_apply(&records, "log.alter", "'name':'a','properties':{'x':null}")
			    .accepted);
	assert_int_equal(ctl_state_room(records.state), room);
}

static void a_restored_state_has_the_limit_of_a_running_one(void **state)
{
	static const char *const settings[] = {"'compaction':'on'", "'record_max_bytes':2000",
					       "'properties':{'x':'1'}"};

	for (size_t s = 0; s < sizeof(settings) / sizeof(settings[0]); s++) {
		struct ctl_state *restored;
		char text[200];
		json_t *saved;

		(void)tear_down(state);
		(void)set_up(state);
		(void)snprintf(text, sizeof(text),
			       "{'v':%d,'type':'log.create','id':'a','by':'','at_ms':1,'args':{'"
			       "name':'a','placement':[[1]],%s}}",
			       s == 0 ? 5 : 6, settings[s]);
		assert_true(records_apply_raw(&records, text).accepted);
		saved = ctl_state_save(records.state);
		assert_int_equal(ctl_state_restore(saved, &restored), QR_OK);
		assert_int_equal(ctl_state_room(records.state), CTL_STATE_GROUPS_SMALL - 1);
		assert_int_equal(ctl_state_room(restored), CTL_STATE_GROUPS_SMALL - 1);
		ctl_state_destroy(restored);
		json_decref(saved);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(rows_have_ascending_versions_and_their_names),
		TEST(properties_are_patched_whole_or_not_at_all),
		TEST(a_key_reads_what_it_prints),
		TEST(a_line_carries_each_setting),
		TEST(a_record_that_creates_a_log_carries_each_setting),
		TEST(a_change_of_a_configured_log_leaves_the_rest_to_the_file),
		TEST(a_record_has_no_setting_of_a_later_version),
		TEST(a_restored_state_has_the_limit_of_a_running_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
