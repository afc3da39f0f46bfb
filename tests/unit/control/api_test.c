/* The routes over a fake cluster (fake_daemon.h): what clients rely on, beyond the form of
 * answers, which api_contract.py looks at. */
#include "control/daemon/api/api.h"
#include "control/daemon/api/reservations.h"
#include "control/daemon/api/routes.h"
#include "control/daemon/http/route.h"
#include "control/daemon/http/text.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "tests/unit/control/fake_daemon.h"
#include "tests/unit/control/http_client.h"
#include "tests/unit/settings.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define JSON "Content-Type: application/json\r\n"

static struct fake_daemon fake;
static struct ctl_http_options options;

static int start(void **state)
{
	(void)state;
	fake_daemon_start(&fake);
	options = (struct ctl_http_options){
		.ip = qr_ip_of_v4(INADDR_LOOPBACK),
		.tables = ctl_api_tables,
		.context = &fake.daemon,
	};
	for (int tries = 0; tries < 10 && fake.daemon.server == NULL; tries++) {
		options.port = http_free_port();
		if (ctl_http_start(&options, &fake.daemon.server) != QR_OK)
			fake.daemon.server = NULL;
	}
	assert_non_null(fake.daemon.server);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	ctl_http_stop(fake.daemon.server);
	fake_daemon_stop(&fake);
	return 0;
}

/* The JSON of an answer, which has to have this status. */
static json_t *ask(int status, const char *line, const char *headers, const char *body)
{
	struct http_reply reply = http_ask(http_connect(options.port), line, headers, body);
	json_t *value;

	if (reply.status != status)
		fail_msg("%s: wanted %d: %s", line, status, reply.text);
	value = http_json(&reply);
	http_reply_fini(&reply);
	return value;
}

static void expect_problem(const char *line, const char *body, int status, const char *code)
{
	struct http_reply reply =
		http_ask(http_connect(options.port), line, body != NULL ? JSON : "", body);

	assert_true(http_is_problem(&reply, status, code));
	http_reply_fini(&reply);
}

static json_int_t number(json_t *object, const char *name)
{
	json_t *value = json_object_get(object, name);

	assert_true(json_is_integer(value));
	return json_integer_value(value);
}

/* As the controller does. */
static void end_operation(json_int_t id)
{
	json_t *args =
		json_pack("{s:I, s:s, s:s}", "operation", id, "result", "done", "text", "it is so");
	const struct ctl_ledger_record end = {
		.type = "operation.end", .id = "end", .by = "driver", .args = args};
	struct ctl_ledger_result result;

	assert_int_equal(ctl_ledger_submit(&fake.ledger, &end, 0, &result), QR_OK);
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
	json_decref(args);
}

static size_t count(const char *line, const char *list)
{
	json_t *object = ask(200, line, "Accept: application/json\r\n", NULL);
	size_t size = json_array_size(json_object_get(object, list));

	json_decref(object);
	return size;
}

static void a_log_is_made_changed_and_deleted(void **state)
{
	json_t *log = ask(201, "POST /v1/logs", JSON, "{\"log\": \"orders\", \"partitions\": 2}");
	json_t *partition = json_array_get(json_object_get(log, "partitions"), 1);

	(void)state;
	assert_true(json_is_true(json_object_get(log, "managed")));
	assert_int_equal(number(partition, "group"),
			 number(json_array_get(json_object_get(log, "partitions"), 0), "group") +
				 1);
	assert_int_equal(
		json_array_size(json_object_get(json_object_get(partition, "members"), "voters")),
		3);
	json_decref(log);
	log = ask(200, "PATCH /v1/logs/orders", JSON, "{\"retention_bytes\": 1000000000}");
	assert_int_equal(number(log, "retention_bytes"), 1000000000);
	json_decref(log);
	expect_problem("DELETE /v1/logs/orders", NULL, 400, "not-confirmed");
	expect_problem("DELETE /v1/logs/orders?confirm=events", NULL, 400, "not-confirmed");
	assert_int_equal(count("GET /v1/logs", "logs"), 2);
	json_decref(ask(200, "DELETE /v1/logs/orders?confirm=orders", "", NULL));
	assert_int_equal(count("GET /v1/logs", "logs"), 1);
	expect_problem("GET /v1/logs/orders", NULL, 404, "no-such-log");
}

static void expect_deletion(const char *line, const char *headers, const char *confirmed,
			    unsigned closed)
{
	json_t *answer = ask(200, line, headers, NULL);
	char *text = json_dumps(json_object_get(answer, "confirmed"), JSON_ENCODE_ANY);

	assert_string_equal(text, confirmed);
	assert_true(json_is_string(json_object_get(answer, "warning")) ==
		    (strcmp(confirmed, "false") == 0));
	assert_int_equal(atomic_exchange(&fake.watch.closed, 0), closed);
	free(text);
	json_decref(answer);
}

static void users_cannot_spoil_the_logs_of_the_gateway(void **state)
{
	(void)state;
	expect_problem("POST /v1/logs", "{\"log\": \"kafka.transactions\"}", 400, "bad-argument");
	expect_problem("POST /v1/logs", "{\"log\": \"kafka.names\", \"compaction\": \"on\"}", 400,
		       "bad-argument");
	expect_problem("POST /v1/logs", "{\"log\": \"kafka.groups\"}", 400, "bad-argument");
	expect_problem("POST /v1/logs",
		       "{\"log\": \"kafka.groups\", \"partitions\": 3, \"retention_age_ms\": 1000}",
		       400, "bad-argument");
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"kafka.names\"}"));
	expect_problem("PATCH /v1/logs/kafka.names", "{\"retention_age_ms\": 1000}", 400,
		       "bad-argument");
}

static void users_cannot_take_the_last_partitions(void **state)
{
	unsigned made = 0;

	(void)state;
	for (unsigned log = 0; log < 4; log++) {
		const struct ctl_state *known = ctl_ledger_lock(&fake.ledger);
		unsigned count = log < 3 ? 1024 : ctl_state_room(known) - 10;
		char body[80];

		ctl_ledger_unlock(&fake.ledger);
		(void)snprintf(body, sizeof(body),
			       "{\"log\": \"l%u\", \"partitions\": %u, \"replicas\": 1}", log,
			       count);
		json_decref(ask(201, "POST /v1/logs", JSON, body));
		made += count;
	}
	assert_true(made > 4080);
	json_decref(ask(200, "POST /v1/logs?dry_run=1", JSON,
			"{\"log\": \"kafka.transactions\", \"partitions\": 4}"));
	expect_problem("POST /v1/logs", "{\"log\": \"more\", \"partitions\": 1025}", 400,
		       "bad-argument");
	json_decref(ask(200, "POST /v1/logs?dry_run=1", JSON,
			"{\"log\": \"more\", \"partitions\": 99}"));
	expect_problem("PATCH /v1/logs/events", "{\"partitions\": 99}", 409, "log-of-the-file");
	expect_problem("POST /v1/logs", "{\"log\": \"more\", \"durability\": \"memory\"}", 400,
		       "bad-argument");
	/* A record that waits for a quorum holds up other requests, and may be committed later. */
	atomic_store(&fake.ledger.silent, true);
	expect_problem("POST /v1/logs", "{\"log\": \"more\"}", 503, "undecided");
	assert_int_equal(atomic_load(&fake.ledger.unanswered), 0);
	atomic_store(&fake.ledger.silent, false);
	assert_true(ctl_state_room(fake.ledger.state) < CTL_STATE_GROUPS_SMALL);
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"more\", \"partitions\": 99}"));
	assert_true(ctl_state_room(fake.ledger.state) > CTL_STATE_GROUPS_SMALL);
}

/* One partition on each of the nodes. */
static void create_spread_log(void)
{
	json_decref(
		ask(201, "POST /v1/logs", JSON,
		    "{\"log\": \"a\", \"partitions\": 3, \"replicas\": 1, \"nodes\": [1, 2, 3]}"));
}

static void force_spares_a_log_whose_verdicts_a_leaderless_partition_may_need(void **state)
{
	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\", \"nodes\": [1]}"));
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"b\", \"nodes\": [2]}"));
	atomic_store(&fake.watch.busy, qr_nodes_of(1));
	atomic_store(&fake.watch.away, qr_nodes_of(2));
	expect_problem("DELETE /v1/logs/a?confirm=a&force=1", NULL, 409, "being-deleted");
	expect_problem("DELETE /v1/logs/b?confirm=b&unchecked=1", NULL, 409, "not-closed");
	/* No node of this daemon lists its transactions. */
	expect_problem("DELETE /v1/logs/b?confirm=b&force=1", NULL, 409, "not-closed");
	expect_deletion("DELETE /v1/logs/b?confirm=b&force=1&unchecked=1", "", "false", 0);
	expect_deletion("DELETE /v1/logs/a?confirm=a&force=1&unchecked=1", "", "false", 0);
}

static void a_deletion_closes_all_partitions_or_keeps_the_name(void **state)
{
	(void)state;
	create_spread_log();
	expect_deletion("DELETE /v1/logs/a?dry_run=1", "", "true", 0);
	atomic_store(&fake.ledger.silent, true);
	expect_problem("DELETE /v1/logs/a?confirm=a", NULL, 503, "undecided");
	atomic_store(&fake.ledger.silent, false);
	atomic_store(&fake.watch.away, qr_nodes_of(2));
	expect_problem("DELETE /v1/logs/a?confirm=a", NULL, 409, "not-closed");
	assert_int_equal(atomic_load(&fake.watch.closed), 0);
	assert_int_equal(count("GET /v1/logs", "logs"), 2);
	expect_deletion("DELETE /v1/logs/a?confirm=a&force=1&unchecked=1", "", "false", 2);
	atomic_store(&fake.watch.away, 0);

	create_spread_log();
	expect_deletion("DELETE /v1/logs/a?confirm=a", "", "true", 3);
}

static void submit(const char *type, const char *arguments)
{
	json_t *args = json_loads(arguments, 0, NULL);
	const struct ctl_ledger_record record = {.type = type, .args = args};
	struct ctl_ledger_result result;

	assert_int_equal(ctl_ledger_submit(&fake.ledger, &record, 1, &result), QR_OK);
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
	json_decref(args);
}

static void a_deletion_needs_the_end_of_the_log_in_the_archive(void **state)
{
	(void)state;
	create_spread_log();
	submit("archive.enable", "{\"url\": \"file:///a\", \"cluster\": \"demo\", \"key\": \"k\", "
				 "\"timeline\": \"0123456789abcdef\"}");
	submit("archive.report", "{\"node\": 1, \"timeline\": \"0123456789abcdef\", "
				 "\"directory\": \"0123456789abcdef\", \"problem\": \"down\"}");
	expect_problem("DELETE /v1/logs/a?confirm=a", NULL, 409, "not-archived");
	assert_int_equal(atomic_load(&fake.watch.closed), 0);
	atomic_store(&fake.watch.uploads, 1); /* It fails while the partitions close. */
	expect_problem("DELETE /v1/logs/a?confirm=a", NULL, 409, "being-deleted");
	assert_int_equal(atomic_exchange(&fake.watch.closed, 0), 3);
	atomic_store(&fake.watch.uploads, 2);
	expect_deletion("DELETE /v1/logs/a?confirm=a", "", "true", 3);
	create_spread_log();
	expect_deletion("DELETE /v1/logs/a?confirm=a&force=1", "", "true", 3);
}

static void a_repeated_deletion_spares_a_new_log_of_that_name(void **state)
{
	(void)state;
	create_spread_log();
	expect_deletion("DELETE /v1/logs/a?confirm=a", "Idempotency-Key: k\r\n", "true", 3);
	create_spread_log();
	expect_deletion("DELETE /v1/logs/a?confirm=a", "Idempotency-Key: k\r\n", "null", 0);
	assert_int_equal(count("GET /v1/logs", "logs"), 2);
}

/* The nodes would not open it, and the log would stand in the control log alone. */
static void a_retention_that_nodes_refuse_is_refused_before_it_is_written(void **state)
{
	static const char *const lines[][3] = {
		{"POST /v1/logs", "{\"log\": \"a\", \"retention_age_ms\": 18446744073710}",
		 "18446744073709 at most"},
		{"PATCH /v1/logs/made", "{\"retention_bytes\": -1}", "whole number"},
		{"PATCH /v1/logs/made", "{\"retention_age_ms\": 18446744073710}", "at most"},
	};

	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON,
			"{\"log\": \"made\", \"retention_bytes\": 134217728}"));
	for (size_t i = 0; i < 2 * sizeof(lines) / sizeof(lines[0]); i++) {
		char line[64];
		struct http_reply reply;

		(void)snprintf(line, sizeof(line), "%s%s", lines[i / 2][0],
			       i % 2 != 0 ? "?dry_run=1" : "");
		reply = http_ask(http_connect(options.port), line, JSON, lines[i / 2][1]);
		if (!http_is_problem(&reply, 400, "bad-argument") ||
		    strstr(reply.body, lines[i / 2][2]) == NULL)
			fail_msg("%s %s: %s", line, lines[i / 2][1], reply.text);
		http_reply_fini(&reply);
	}
	assert_int_equal(json_array_size(fake.ledger.events), 1);
}

static void retention_bytes_has_no_minimum(void **state)
{
	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\", \"retention_bytes\": 10}"));
	expect_problem("PATCH /v1/logs/a", "{\"retention_bytes\": 1}", 400, "not-confirmed");
	json_decref(ask(200, "PATCH /v1/logs/a?confirm=a", JSON, "{\"retention_bytes\": 1}"));
}

/* As the command line and the configuration take them. */
static void quantities_are_taken_as_people_type_them(void **state)
{
	static const char *const wrong[] = {
		"{\"log\": \"b\", \"retention_bytes\": \"10 lumps\"}",
		"{\"log\": \"b\", \"retention_bytes\": \"\"}",
		"{\"log\": \"b\", \"retention_age_ms\": \"7\"}",
		"{\"log\": \"b\", \"nodes\": \"1-x\"}",
		"{\"log\": \"b\", \"nodes\": \"2,2\"}",
	};
	json_t *log = ask(201, "POST /v1/logs", JSON,
			  "{\"log\": \"a\", \"retention_bytes\": \"1.5 GB\", "
			  "\"retention_age_ms\": \"7 days\", \"nodes\": \"1, 2-3\"}");

	(void)state;
	assert_int_equal(number(log, "retention_bytes"), 3ll << 29);
	assert_int_equal(number(log, "retention_age_ms"), 604800000);
	json_decref(log);
	log = ask(200, "PATCH /v1/logs/a", JSON, "{\"retention_age_ms\": \"1w1d\"}");
	assert_int_equal(number(log, "retention_age_ms"), 691200000);
	assert_int_equal(number(log, "retention_bytes"), 3ll << 29);
	json_decref(log);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		expect_problem("POST /v1/logs", wrong[i], 400, "bad-argument");
	assert_int_equal(json_array_size(fake.ledger.events), 2);
}

/* The control log would only hold that it was refused. */
static void a_name_that_is_none_is_refused_before_it_is_written(void **state)
{
	static const char *const bodies[] = {
		"{\"log\": \"_control\"}",
		"{\"log\": \"a b\"}",
		"{\"log\": \"\"}",
		"{\"log\": \"..\"}",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++)
		expect_problem("POST /v1/logs", bodies[i], 400, "bad-name");
	assert_int_equal(json_array_size(fake.ledger.events), 0);
}

/* To every command it looks like an option. */
static void a_new_log_has_no_name_like_an_option(void **state)
{
	json_t *args = json_pack("{s:s, s:[[i]]}", "name", "-x", "placement", 1);
	const struct ctl_ledger_record create = {
		.type = "log.create", .id = "old", .by = "test", .args = args};
	struct ctl_ledger_result result;

	(void)state;
	expect_problem("POST /v1/logs", "{\"log\": \"-x\"}", 400, "bad-name");
	expect_problem("POST /v1/logs?dry_run=1", "{\"log\": \"-x\"}", 400, "bad-name");
	assert_int_equal(json_array_size(fake.ledger.events), 0);
	/* one that an earlier version has made */
	assert_int_equal(ctl_ledger_submit(&fake.ledger, &create, 0, &result), QR_OK);
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
	json_decref(args);
	json_decref(ask(200, "GET /v1/logs/-x", "", NULL));
	json_decref(ask(200, "PATCH /v1/logs/-x?confirm=-x", JSON, "{\"retention_age_ms\": 1000}"));
	json_decref(ask(200, "DELETE /v1/logs/-x?confirm=-x", "", NULL));
}

/* RFC 7396: the limit would go on deleting records. */
static void each_setting_is_a_member(void **state)
{
	(void)state;
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const struct qr_setting *setting = &qr_settings[row];
		const struct qr_log_settings settings = settings_sample(row);
		json_t *body = json_pack("{s:s, s:o}", "log", "a", setting->name,
					 ctl_json_setting(&settings, row));
		char *text = json_dumps(body, 0);
		json_t *log = ask(setting->when == QR_SET_IN_FILE ? 400 : 201, "POST /v1/logs",
				  JSON, text);
		char reset[64];

		if (setting->when != QR_SET_IN_FILE) {
			assert_true(json_equal(json_object_get(log, setting->name),
					       json_object_get(body, setting->name)));
			(void)snprintf(reset, sizeof(reset), "{\"%s\": null}", setting->name);
			json_decref(ask(setting->when == QR_SET_ANY_TIME ? 200 : 400,
					"PATCH /v1/logs/a", JSON, reset));
			assert_int_equal(
				ctl_state_find_log(fake.ledger.state, "a")->settings.values[row],
				setting->when == QR_SET_ANY_TIME ? 0 : settings.values[row]);
			json_decref(ask(200, "DELETE /v1/logs/a?confirm=a&force=1", "", NULL));
		}
		json_decref(log);
		json_decref(body);
		free(text);
	}
}

static void null_takes_a_bound_away(void **state)
{
	static const char *const types[] = {JSON, "Content-Type: application/merge-patch+json\r\n"};
	static const char *const names[] = {"retention_bytes", "retention_age_ms"};

	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\", \"retention_bytes\": null}"));
	for (unsigned i = 0; i < 4; i++) {
		json_t *log = ask(200, "PATCH /v1/logs/a?confirm=a", types[i / 2],
				  "{\"retention_bytes\": 134217728, \"retention_age_ms\": 5000}");
		char body[64];

		assert_int_equal(number(log, names[i % 2]), i % 2 == 0 ? 134217728 : 5000);
		json_decref(log);
		(void)snprintf(body, sizeof(body), "{\"%s\": null}", names[i % 2]);
		log = ask(200, "PATCH /v1/logs/a", types[i / 2], body);
		assert_int_equal(number(log, names[i % 2]), 0);
		assert_int_not_equal(number(log, names[1 - i % 2]),
				     0); /* what is not named stays */
		json_decref(log);
	}
}

static void a_log_of_the_file_is_altered_and_stays(void **state)
{
	(void)state;
	json_decref(ask(200, "PATCH /v1/logs/events?dry_run=1", JSON,
			"{\"retention_bytes\": 1073741824}"));
	assert_int_equal(ctl_state_next(fake.ledger.state), 0); /* nothing was written */
	expect_problem("POST /v1/logs", "{\"log\": \"events\"}", 409, "log-exists");
	json_decref(ask(200, "PATCH /v1/logs/events", JSON, "{\"retention_bytes\": 1073741824}"));
	assert_int_equal(ctl_state_find_log(fake.ledger.state, "events")->settings.retention_bytes,
			 1073741824);
	expect_problem("DELETE /v1/logs/events?confirm=events", NULL, 409, "log-of-the-file");
}

static void a_request_that_is_repeated_is_carried_out_once(void **state)
{
	static const char headers[] = JSON "Idempotency-Key: one\r\n";

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		json_decref(ask(201, "POST /v1/logs", headers, "{\"log\": \"once\"}"));
	expect_problem("POST /v1/logs", "{\"log\": \"once\"}", 409, "log-exists");
	json_decref(ask(409, "POST /v1/logs", headers, "{\"log\": \"another\"}"));
	json_decref(ask(409, "POST /v1/logs?dry_run", headers, "{\"log\": \"once\"}"));
	assert_int_equal(count("GET /v1/logs", "logs"), 2);
}

/* Fill the caller's share of keys with refusals, which take more room than other outcomes. */
static void flood_keys(const char *by, uint64_t at_ms)
{
	struct ctl_state *control = (struct ctl_state *)ctl_ledger_lock(&fake.ledger);
	struct ctl_outcome outcome;
	unsigned count = 0;
	char text[256];

	for (; ctl_state_has_room(control, by, CTL_KEY_LIFE_S, at_ms); count++) {
		(void)snprintf(text, sizeof(text),
			       "{\"v\":8,\"type\":\"log.delete\",\"id\":\"%064u\",\"by\":\"%s\","
			       "\"at_ms\":%llu,\"keep_s\":86400,\"args\":{\"name\":\"%063u\"}}",
			       count, by, (unsigned long long)at_ms, count);
		ctl_state_apply(control, ctl_state_next(control), text, strlen(text), &outcome);
	}
	assert_in_range(count, 20000, 80000);
	assert_true(ctl_state_has_room(control, "another", CTL_KEY_LIFE_S, at_ms));
	assert_true(ctl_state_has_room(control, by, CTL_KEY_LIFE_S, at_ms + 25 * QR_HOUR / QR_MS));
	ctl_ledger_unlock(&fake.ledger);
}

static void a_caller_with_too_many_keys_is_refused_and_loses_none(void **state)
{
	static const char first[] = JSON "Idempotency-Key: first\r\n";
	static const char later[] = JSON "Idempotency-Key: later\r\n";

	(void)state;
	json_decref(ask(201, "POST /v1/logs", first, "{\"log\": \"once\"}"));
	flood_keys("127.0.0.1", ctl_clock_wall_ms());
	json_decref(ask(201, "POST /v1/logs", first, "{\"log\": \"once\"}"));
	json_decref(ask(429, "POST /v1/logs", later, "{\"log\": \"other\"}"));
	json_decref(ask(429, "DELETE /v1/logs/once?confirm=once", later, NULL));
	assert_int_equal(ctl_state_find_log(fake.ledger.state, "once")->closing_ms, 0);
	json_decref(ask(201, "POST /v1/logs", JSON "Idempotency-Key: 10m:later\r\n",
			"{\"log\": \"other\"}"));
	json_decref(ask(200, "DELETE /v1/logs/once?confirm=once", "", NULL));
}

/* What has changed since may refuse another request, but not this one. */
static void a_repeated_request_has_its_first_outcome_whatever_has_changed(void **state)
{
	static const char *const bodies[] = {"{\"log\": \"once\", \"commit_quorum\": 2}",
					     "{\"verb\": \"add\", \"nodes\": [4]}"};
	static const char *const headers[] = {JSON "Idempotency-Key: one\r\n",
					      JSON "Idempotency-Key: two\r\n"};
	json_t *operation;
	json_int_t id;

	(void)state;
	json_decref(ask(201, "POST /v1/logs", headers[0], bodies[0]));
	atomic_store(&fake.watch.away, 0x18); /* too few for another one */
	expect_problem("POST /v1/logs", "{\"log\": \"other\", \"commit_quorum\": 2}", 409,
		       "no-room");
	json_decref(ask(201, "POST /v1/logs", headers[0], bodies[0]));
	operation = ask(202, "POST /v1/logs/once/members", headers[1], bodies[1]);
	id = number(operation, "id");
	json_decref(operation);
	end_operation(id);
	json_decref(ask(200, "DELETE /v1/logs/once?confirm=once", "", NULL));
	expect_problem("POST /v1/logs/once/members", bodies[1], 404, "no-such-log");
	operation = ask(202, "POST /v1/logs/once/members", headers[1], bodies[1]);
	assert_int_equal(number(operation, "id"), id);
	json_decref(operation);
	atomic_store(&fake.ledger.silent, true); /* who does not know it does not refuse it */
	json_decref(ask(503, "POST /v1/logs", headers[0], bodies[0]));
}

static void expect_keyed_problem(const char *line, const char *key, const char *body,
				 const char *code)
{
	struct http_reply reply = http_ask(http_connect(options.port), line, key, body);

	if (!http_is_problem(&reply, 409, code))
		fail_msg("%s: wanted %s: %s", line, code, reply.text);
	http_reply_fini(&reply);
}

static void apply_record(const char *type, const char *id, json_t *args)
{
	const struct ctl_ledger_record record = {.type = type, .id = id, .args = args};
	struct ctl_ledger_result result;

	assert_int_equal(ctl_ledger_submit(&fake.ledger, &record, QR_SECOND, &result), QR_OK);
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
	json_decref(args);
}

/* No handler runs for a key that another request has claimed, so none can ignore it. */
static void every_change_heeds_its_key_or_is_listed_here(void **state)
{
	static const char *const listed[] = {
		[CTL_REPEAT_DELEGATED] =
			" joinCluster appendRecords runTransaction deleteService registerAddress "
			"register deregister registerMany simpleRegister simpleCall soap "
			"callServicePost callServicePut callServicePatch callServiceDelete "
			"submitCommand ",
		[CTL_REPEAT_HARMLESS] = " confirmUpgrade elect issueTicket createToken "
					"loginAtGateway reportGateway queryMachine "
					"login grantToken logout introspectToken renew renewMany "};
	char line[256];

	(void)state;
	apply_record("request.note", "taken", json_pack("{s:s, s:s}", "digest", "", "action", ""));
	for (const struct ctl_http_table *const *table = ctl_api_tables; *table != NULL; table++) {
		for (size_t i = 0; i < (*table)->count; i++) {
			const struct ctl_http_route *route = &(*table)->routes[i];
			const struct ctl_action *action = route->action;

			if (action->method == CTL_HTTP_GET)
				continue;
			if (route->text->repeat != CTL_REPEAT_RECORDED) {
				(void)snprintf(line, sizeof(line), " %s ", action->id);
				assert_non_null(strstr(listed[route->text->repeat], line));
				continue;
			}
			(void)snprintf(line, sizeof(line), "%s %s",
				       ctl_http_method_name(action->method), action->path);
			for (char *at = line; (at = strpbrk(at, "{}")) != NULL;)
				*at = 'x';
			expect_keyed_problem(line, JSON "Idempotency-Key: taken\r\n",
					     action->body != NULL ? "{}" : NULL, "id-taken");
		}
	}
}

/* The first request has died after log.close, and the controller has finished the deletion. */
static void a_deletion_that_was_finished_for_its_client_spares_a_new_log(void **state)
{
	static const char line[] = "DELETE /v1/logs/a?confirm=a";
	struct ctl_api_key key = {.id = "k"};

	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\"}"));
	ctl_api_advance_key(&key);
	apply_record("log.close", key.id,
		     json_pack("{s:s, s:i}", "name", "a", "group",
			       ctl_state_find_log(fake.ledger.state, "a")->partitions[0].group));
	apply_record("log.delete", "controller", json_pack("{s:s}", "name", "a"));
	expect_keyed_problem(line, "Idempotency-Key: k\r\n", NULL, "already-done");
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\"}"));
	expect_keyed_problem(line, "Idempotency-Key: k\r\n", NULL, "already-done");
	assert_int_equal(ctl_state_find_log(fake.ledger.state, "a")->closing_ms, 0);
}

/* If this request fails too, only that record tells its repeat which log it meant. */
static void a_deletion_that_joins_another_records_its_log(void **state)
{
	struct ctl_api_key key = {.id = "k"};
	struct ctl_outcome outcome;

	(void)state;
	create_spread_log();
	apply_record("log.close", "other",
		     json_pack("{s:s, s:i}", "name", "a", "group",
			       ctl_state_find_log(fake.ledger.state, "a")->partitions[0].group));
	expect_deletion("DELETE /v1/logs/a?confirm=a", "Idempotency-Key: k\r\n", "true", 3);
	ctl_api_advance_key(&key);
	assert_int_equal(ctl_state_outcome(fake.ledger.state, key.id, &outcome), QR_OK);
	assert_int_not_equal(ctl_json_number(outcome.values, "group"), 0);
}

static void a_dry_run_says_what_would_be_and_changes_nothing(void **state)
{
	static const char *const lines[][2] = {
		{"POST /v1/logs?dry_run=1", "{\"log\": \"orders\", \"replicas\": 1}"},
		{"POST /v1/nodes/1/drain?dry_run", NULL},
		{"POST /v1/nodes/1/resume?dry_run", NULL},
		{"PUT /v1/balance?dry_run", "{\"on\": true}"},
		{"POST /v1/logs/events/members?dry_run", "{\"verb\": \"add\", \"nodes\": [4]}"},
		{"POST /v1/logs/events/members?dry_run",
		 "{\"verb\": \"transfer\", \"nodes\": [2]}"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
		json_decref(ask(200, lines[i][0], lines[i][1] != NULL ? JSON : "", lines[i][1]));
	expect_problem("POST /v1/logs?dry_run", "{\"log\": \"..\"}", 400, "bad-name");
	assert_int_equal(json_array_size(fake.ledger.events), 0);
}

static void a_change_of_members_is_an_operation(void **state)
{
	json_t *operation =
		ask(202, "POST /v1/logs/events/members", JSON,
		    "{\"verb\": \"replace\", \"nodes\": [4], \"old\": 3, \"kept_up_s\": 0.5}");
	const struct ctl_operation *begun;
	json_t *refused;
	char line[64];

	(void)state;
	begun = ctl_state_find_operation(ctl_ledger_lock(&fake.ledger),
					 (uint64_t)number(operation, "id"));
	assert_non_null(begun);
	assert_int_equal(begun->change.verb, CTL_CHANGE_REPLACE);
	assert_int_equal(begun->change.old, 3);
	assert_int_equal(begun->change.kept_up_ms, 500);
	ctl_ledger_unlock(&fake.ledger);
	refused = ask(409, "POST /v1/logs/events/members", JSON,
		      "{\"verb\": \"remove\", \"nodes\": [1]}");
	(void)snprintf(line, sizeof(line), "'quorate operation wait %lld'",
		       (long long)number(operation, "id"));
	assert_non_null(strstr(json_string_value(json_object_get(refused, "next")), line));
	json_decref(refused);
	assert_int_equal(count("GET /v1/operations?state=running", "operations"), 1);
	assert_int_equal(count("GET /v1/operations?state=done", "operations"), 0);
	(void)snprintf(line, sizeof(line), "DELETE /v1/operations/%lld",
		       (long long)number(operation, "id"));
	json_decref(operation);
	operation = ask(202, line, "", NULL);
	assert_true(json_is_true(json_object_get(operation, "cancel_wanted")));
	json_decref(operation);
}

/* Records of the control log are few, so they tell it in coarse steps. */
static void a_fill_is_told_as_it_is_seen_now(void **state)
{
	json_t *operation = ask(202, "POST /v1/logs/events/members", JSON,
				"{\"verb\": \"add\", \"nodes\": [3]}");
	json_t *args =
		json_pack("{s:O, s:i, s:i, s:s}", "operation", json_object_get(operation, "id"),
			  "done", 1, "total", 9000, "text", "bytes; events/0: filling node 3");
	const struct ctl_ledger_record step = {
		.type = "operation.step", .id = "step", .by = "driver", .args = args};
	struct ctl_ledger_result result;
	char line[64];

	(void)state;
	assert_int_equal(ctl_ledger_submit(&fake.ledger, &step, 0, &result), QR_OK);
	ctl_ledger_result_fini(&result);
	json_decref(args);
	(void)snprintf(line, sizeof(line), "GET /v1/operations/%lld",
		       (long long)number(operation, "id"));
	json_decref(operation);
	operation = ask(200, line, "", NULL);
	assert_int_equal(number(operation, "done"), 2 * 4096); /* of both partitions */
	assert_int_equal(number(operation, "total"), 2 * 4096);
	json_decref(operation);
	atomic_store(&fake.watch.away, 0x08); /* what was told last stays */
	operation = ask(200, line, "", NULL);
	assert_int_equal(number(operation, "done"), 1);
	assert_int_equal(number(operation, "total"), 9000);
	json_decref(operation);
}

/* Nobody waits for an operation to hear of a wrong number. */
static void a_mistaken_change_of_members_is_refused_at_once(void **state)
{
	static const char *const mistakes[][2] = {
		{"{\"verb\": \"replace\", \"old\": 5, \"nodes\": [4]}", "node 5 is not a member"},
		{"{\"verb\": \"replace\", \"old\": 1, \"nodes\": [2]}", "votes already"},
		{"{\"verb\": \"replace\", \"old\": 4, \"nodes\": [2]}", "nothing is left to do"},
		{"{\"verb\": \"replace\", \"old\": 1, \"nodes\": [9]}", "there is no node 9"},
		{"{\"verb\": \"add\", \"nodes\": [3], \"learner\": true}", "node 3 is a voter"},
		{"{\"verb\": \"promote\", \"nodes\": [4]}", "node 4 is not a learner"},
		{"{\"verb\": \"remove\", \"nodes\": [1, 4]}", "node 4 is not a member"},
		{"{\"verb\": \"remove\", \"nodes\": [1, 2, 3]}", "no voter"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
		struct http_reply reply =
			http_ask(http_connect(options.port), "POST /v1/logs/events/members", JSON,
				 mistakes[i][0]);

		if (!http_is_problem(&reply, 409, "change-refused") ||
		    strstr(reply.body, mistakes[i][1]) == NULL)
			fail_msg("%s: %s", mistakes[i][0], reply.text);
		http_reply_fini(&reply);
	}
	assert_int_equal(json_array_size(fake.ledger.events), 0);
	atomic_store(&fake.watch.away, 0x0c); /* nobody knows who is a member */
	json_decref(ask(202, "POST /v1/logs/events/members", JSON, mistakes[0][0]));
}

/* As when it is given again by a script that was interrupted. */
static void what_is_so_already_is_no_mistake(void **state)
{
	json_t *operation = ask(202, "POST /v1/logs/events/members", JSON,
				"{\"verb\": \"add\", \"nodes\": [3]}");

	(void)state;
	end_operation(number(operation, "id"));
	json_decref(operation);
	json_decref(ask(202, "POST /v1/logs/events/members", JSON,
			"{\"verb\": \"remove\", \"nodes\": [4]}"));
}

static void who_waits_for_an_operation_hears_of_its_end(void **state)
{
	json_t *operation = ask(202, "POST /v1/nodes/4/drain", "", NULL);
	json_int_t id = number(operation, "id");
	int waiter = http_connect(options.port);
	char text[128];

	(void)state;
	json_decref(operation);
	(void)snprintf(text, sizeof(text),
		       "GET /v1/operations/%lld?wait=60 HTTP/1.1\r\nHost: localhost\r\n\r\n",
		       (long long)id);
	http_send(waiter, text);
	end_operation(id);
	assert_true(http_await(waiter, "\"state\":\"done\""));
	(void)close(waiter);
}

static void nothing_is_governed_without_a_control_log(void **state)
{
	(void)state;
	atomic_store(&fake.ledger.exists, false);
	expect_problem("POST /v1/logs", "{\"log\": \"orders\"}", 409, "no-control-log");
	json_decref(ask(200, "GET /v1/status?fresh", "", NULL));
}

static void a_request_that_is_undecided_names_the_key_to_repeat_it_with(void **state)
{
	struct http_reply reply;

	(void)state;
	atomic_store(&fake.ledger.silent, true);
	reply = http_ask(http_connect(options.port), "POST /v1/logs",
			 JSON "Idempotency-Key: the key\r\n", "{\"log\": \"orders\"}");
	assert_true(http_is_problem(&reply, 503, "undecided"));
	assert_non_null(strstr(reply.body, "may still be carried out"));
	assert_non_null(strstr(reply.body, "Idempotency-Key: the key"));
	assert_true(http_has_header(&reply, "Retry-After: 1"));
	http_reply_fini(&reply);
	expect_problem("GET /v1/status?fresh=1", NULL, 503, "not-fresh");
	json_decref(ask(200, "GET /v1/status", "", NULL));
}

/* A client that waits for an operation must go to another daemon instead of giving up. */
static void a_daemon_that_lags_does_not_deny_a_later_operation(void **state)
{
	(void)state;
	json_decref(ask(200, "PUT /v1/balance", JSON, "{\"on\": true}"));
	expect_problem("GET /v1/operations/999", NULL, 404, "no-such-operation");
	atomic_store(&fake.ledger.silent, true);
	expect_problem("GET /v1/operations/999", NULL, 503, "not-fresh");
	expect_problem("GET /v1/operations/0", NULL, 404, "no-such-operation");
}

/* An operation with such a number could not be ended: its end would be taken for a repetition. */
static void keys_of_the_controller_are_no_clients(void **state)
{
	struct http_reply reply = http_ask(http_connect(options.port), "PUT /v1/balance",
					   JSON "Idempotency-Key: end-of-5\r\n", "{\"on\": true}");

	(void)state;
	assert_true(http_is_problem(&reply, 400, "bad-key"));
	assert_non_null(strstr(reply.body, "end-of-"));
	http_reply_fini(&reply);
}

static void expect_missing(const char *member, const char *text)
{
	json_t *problem = ask(409, "POST /v1/logs", JSON, "{\"log\": \"a\", \"partitions\": 9}");

	assert_non_null(strstr(ctl_json_word(problem, member), text));
	json_decref(problem);
}

static void a_refused_log_is_told_what_is_missing(void **state)
{
	static struct ctl_reservation earlier = {.log = "earlier",
						 .partitions = CTL_STATE_GROUPS_MAX};
	static struct ctl_reservation later = {.log = "later", .partitions = 1};

	(void)state;
	atomic_store(&fake.watch.away, 0x1c);
	expect_missing("lacks", "live-nodes");
	atomic_store(&fake.watch.away, 0);
	atomic_store(&fake.watch.cramped, 0x1e);
	expect_missing("lacks", "capacity");
	atomic_store(&fake.watch.cramped, 0);
	ctl_reservations_lock();
	ctl_reservations_unlock(&earlier);
	ctl_reservations_lock();
	ctl_reservations_unlock(&later);
	assert_int_equal(ctl_reservations_sum(fake.ledger.state, &earlier).partitions, 0);
	expect_missing("detail", "at most 32768 partitions, and this one would have 32788");
	ctl_reservations_release(&earlier);
	ctl_reservations_release(&later);
}

static void a_log_needs_nodes_that_have_room(void **state)
{
	(void)state;
	expect_problem("POST /v1/logs", "{\"log\": \"a\", \"replicas\": 5}", 409, "no-room");
	expect_problem("POST /v1/logs", "{\"log\": \"a\", \"nodes\": [9]}", 400, "bad-argument");
	/* More than are expected (`spare`): whether there is memory for them, the node says. */
	json_decref(ask(201, "POST /v1/logs", JSON,
			"{\"log\": \"a\", \"partitions\": 5, \"nodes\": [1]}"));
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"b\"}")); /* on 2, 3 and 4 */
	json_decref(ask(200, "DELETE /v1/logs/a?confirm=a", "", NULL));
	atomic_store(&fake.watch.away, 0x18); /* two of four answer, which is no majority */
	expect_problem("POST /v1/logs", "{\"log\": \"c\", \"commit_quorum\": 2}", 409, "no-room");
	expect_problem("POST /v1/logs", "{\"log\": \"c\", \"replicas\": 4}", 409, "no-room");
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"c\", \"replicas\": 2}"));
}

static void a_log_needs_room_on_the_disk_of_each_of_its_nodes(void **state)
{
	static const char *const lines[] = {"POST /v1/logs", "POST /v1/logs?dry_run=1"};

	(void)state;
	atomic_store(&fake.watch.cramped, 0x08);
	for (unsigned i = 0; i < 2; i++) {
		json_t *problem = ask(409, lines[i], JSON,
				      "{\"log\": \"a\", \"partitions\": 4, \"nodes\": [2, 3]}");

		assert_string_equal(json_string_value(json_object_get(problem, "detail")),
				    "node 3: 4 more partitions need 1.06 MiB of its disk, and 1.00 "
				    "MiB are free");
		json_decref(problem);
	}
	assert_int_equal(json_array_size(fake.ledger.events), 0);
	/* Node 3 gets three of the four. */
	json_decref(ask(201, lines[0], JSON, "{\"log\": \"a\", \"partitions\": 4}"));
}

static void nodes_that_have_joined_count_for_the_replicas_of_a_new_log(void **state)
{
	json_t *plan;

	(void)state;
	fake.config.node_count = 2;
	json_decref(ask(201, "POST /v1/nodes", JSON, "{\"host\": \"127.0.0.1:7300\"}"));
	plan = ask(200, "POST /v1/logs?dry_run=1", JSON, "{\"log\": \"a\"}");
	assert_int_equal(json_array_size(json_array_get(json_object_get(plan, "placement"), 0)), 3);
	json_decref(plan);
}

/* 201 means that it takes appends. */
static void a_log_that_waits_for_nodes_names_them(void **state)
{
	json_t *log;

	(void)state;
	atomic_store(&fake.watch.away, 0x0c);
	log = ask(202, "POST /v1/logs", JSON "Prefer: respond-async, wait=0\r\n",
		  "{\"log\": \"a\", \"nodes\": [1, 2, 3]}");
	assert_string_equal(
		json_string_value(json_object_get(
			json_array_get(json_object_get(log, "partitions"), 0), "obstacle")),
		"a/0 has no leader; no answer from nodes 2,3: start quorated there");
	json_decref(log);
}

/* As after the loss of the control log, which would give the number of "lost" again. */
static void a_log_gets_a_number_above_all_that_are_seen(void **state)
{
	(void)state;
	atomic_store(&fake.watch.stranger, 4000000000);
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\"}"));
	assert_true(ctl_state_find_log(fake.ledger.state, "a")->partitions[0].group > 4000000000);
	expect_problem("POST /v1/logs", "{\"log\": \"lost\"}", 409, "log-exists");
	expect_problem("POST /v1/logs", "{\"log\": \"lost\", \"adopt\": true, \"partitions\": 2}",
		       400, "bad-argument");
	expect_problem("POST /v1/logs", "{\"log\": \"lost\", \"adopt\": true}", 404, "no-such-log");
}

static void events_are_followed_and_gone_on_with(void **state)
{
	int stream = http_connect(options.port);

	(void)state;
	json_decref(ask(200, "PUT /v1/balance", JSON, "{\"on\": true}"));
	http_send(stream, "GET /v1/events?from=0 HTTP/1.1\r\nHost: localhost\r\n\r\n");
	assert_true(http_await(stream, "id: 0\nevent: balance\ndata: {"));
	json_decref(ask(200, "PUT /v1/balance", JSON, "{\"on\": false}"));
	assert_true(http_await(stream, "id: 1\nevent: balance\ndata: {"));
	(void)close(stream);
	json_decref(ask(200, "PUT /v1/balance", JSON, "{\"on\": true}"));
	stream = http_connect(options.port);
	http_send(stream, "GET /v1/events HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: 1\r\n\r\n");
	assert_true(http_await(stream, "id: 2\n"));
	(void)close(stream);
	assert_int_equal(count("GET /v1/events?from=1&limit=1", "events"), 1);
	assert_int_equal(count("GET /v1/events", "events"), 3);
}

static void readiness_names_what_is_wrong(void **state)
{
	struct http_reply reply = http_ask(http_connect(options.port), "GET /readyz", "", NULL);

	(void)state;
	assert_int_equal(reply.status, 200);
	assert_string_equal(reply.body, "ok\n");
	http_reply_fini(&reply);
	atomic_store(&fake.watch.away, 0x02);
	atomic_store(&fake.ledger.silent, true);
	reply = http_ask(http_connect(options.port), "GET /readyz", "", NULL);
	assert_int_equal(reply.status, 503);
	assert_non_null(strstr(reply.body, "[-]quorated: 0 of 1 cores of node 1 answer; "));
	assert_non_null(strstr(reply.body, "[+]picture ok\n"));
	assert_non_null(strstr(reply.body, "[-]control log: no quorum answers; "));
	http_reply_fini(&reply);
}

static void a_partition_says_how_it_is(void **state)
{
	static const struct {
		qr_nodes away;
		const char *health;
		size_t missing;
		const char *obstacle;
	} cases[] = {
		{0, "ok", 0, NULL},
		{0x08, "degraded", 1, NULL},
		{0x0c, "down", 2,
		 "events/0 has no leader; no answer from nodes 2,3: start quorated there"},
		{0x1e, "down", 3,
		 "events/0 has no leader; no answer from nodes 1,2,3: start quorated there"},
	};

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		json_t *log;
		json_t *partition;

		atomic_store(&fake.watch.away, cases[i].away);
		log = ask(200, "GET /v1/logs/events", "", NULL);
		partition = json_array_get(json_object_get(log, "partitions"), 0);
		assert_string_equal(json_string_value(json_object_get(partition, "health")),
				    cases[i].health);
		assert_int_equal(json_array_size(json_object_get(partition, "missing")),
				 cases[i].missing);
		if (cases[i].obstacle == NULL) {
			assert_true(json_is_null(json_object_get(partition, "obstacle")));
		} else {
			assert_string_equal(
				json_string_value(json_object_get(partition, "obstacle")),
				cases[i].obstacle);
		}
		json_decref(log);
	}
}

static void a_node_comes_where_the_others_reach_it_and_nobody_is(void **state)
{
	char body[64];

	(void)state;
	expect_problem("POST /v1/nodes", "{}", 400, "bad-argument");
	expect_problem("POST /v1/nodes", "{\"host\": \"127.0.0.1\"}", 400, "bad-argument");
	expect_problem("POST /v1/nodes", "{\"host\": \"127.0.0.1:7100\"}", 409, "address-taken");
	expect_problem("POST /v1/nodes", "{\"host\": \"10.0.0.1:7900\"}", 409, "no-way");
	expect_problem("PATCH /v1/nodes/2", "{\"host\": \"10.0.0.1:7900\"}", 409, "no-way");
	expect_problem("PATCH /v1/nodes/2", "{\"host\": \"127.0.0.1:7100\"}", 409, "address-taken");
	json_decref(ask(200, "PATCH /v1/nodes/2", JSON, "{\"host\": \"127.0.0.1:7201\"}"));
	for (unsigned node = fake.config.node_count; node < DP_CONFIG_NODES_MAX; node++) {
		(void)snprintf(body, sizeof(body), "{\"host\": \"127.0.0.1:%u\"}", 8000 + node);
		json_decref(ask(201, "POST /v1/nodes", JSON, body));
		json_decref(ask(201, "POST /v1/nodes", JSON, body)); /* it asks again */
	}
	expect_problem("POST /v1/nodes", "{\"host\": \"127.0.0.1:9000\"}", 409, "too-many-nodes");
}

static void expect_refusal(const char *line, const char *body, int status, const char *cause)
{
	struct http_reply reply = http_ask(http_connect(options.port), line, JSON, body);

	if (reply.status != status || strstr(reply.body, cause) == NULL)
		fail_msg("%s %s: %s", line, body, reply.text);
	http_reply_fini(&reply);
}

static void fewer_voters_need_a_confirmation(void **state)
{
	static const char removal[] = "{\"verb\": \"remove\", \"nodes\": [3]}";
	static const char move[] = "{\"groups\": [{\"group\": 1, \"replicas\": [1]}]}";
	json_t *plans = ask(200, "POST /v1/logs/events/members?dry_run=1", JSON, removal);
	const char *loss = json_string_value(json_object_get(json_array_get(plans, 0), "loss"));

	(void)state;
	assert_non_null(strstr(loss, "2 copies instead of 3"));
	expect_refusal("POST /v1/logs/events/members", removal, 400, loss);
	expect_refusal("POST /v1/reassignments", move, 400, "1 copy instead of 3");
	assert_int_equal(json_array_size(fake.ledger.events), 0);
	json_decref(ask(202, "POST /v1/logs/events/members?confirm=events", JSON, removal));
	json_decref(plans);
}

static void unsafe_rules_are_refused_before_they_are_written(void **state)
{
	(void)state;
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"made\"}"));
	expect_refusal("POST /v1/logs", "{\"log\": \"a\", \"commit_quorum\": 1}", 400, "one disk");
	expect_refusal("POST /v1/logs", "{\"log\": \"a\", \"commit_quorum\": 3}", 400,
		       "with 3 replicas");
	expect_refusal("PATCH /v1/logs/made", "{\"commit_quorum\": 1}", 400, "one disk");
	expect_refusal("PATCH /v1/logs/made", "{\"commit_quorum\": 3}", 400, "with 3 replicas");
	assert_int_equal(json_array_size(fake.ledger.events), 1);
	json_decref(ask(201, "POST /v1/logs", JSON, "{\"log\": \"a\", \"engine\": \"raft\"}"));
}

static void expect_survival(json_t *answer, int appends, int elections, int disks)
{
	json_t *rules = json_object_get(answer, "rules");

	assert_int_equal(number(rules, "appends_survive"), appends);
	assert_int_equal(number(rules, "elections_survive"), elections);
	assert_int_equal(number(rules, "disks_may_be_lost"), disks);
	json_decref(answer);
}

static void dry_runs_say_what_a_log_would_survive(void **state)
{
	const char *body = "{\"log\": \"a\", \"replicas\": 4, \"commit_quorum\": 2}";

	(void)state;
	expect_survival(ask(200, "POST /v1/logs?dry_run=1", JSON, body), 2, 1, 1);
	expect_survival(ask(201, "POST /v1/logs", JSON, body), 2, 1, 1);
	expect_survival(ask(200, "PATCH /v1/logs/a?dry_run=1", JSON, "{\"commit_quorum\": 0}"), 1,
			1, 2);
	expect_survival(ask(200, "GET /v1/logs/a", "", NULL), 2, 1, 1);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_log_is_made_changed_and_deleted),
		TEST(users_cannot_spoil_the_logs_of_the_gateway),
		TEST(users_cannot_take_the_last_partitions),
		TEST(a_deletion_closes_all_partitions_or_keeps_the_name),
		TEST(force_spares_a_log_whose_verdicts_a_leaderless_partition_may_need),
		TEST(a_deletion_needs_the_end_of_the_log_in_the_archive),
		TEST(a_repeated_deletion_spares_a_new_log_of_that_name),
		TEST(a_retention_that_nodes_refuse_is_refused_before_it_is_written),
		TEST(retention_bytes_has_no_minimum),
		TEST(quantities_are_taken_as_people_type_them),
		TEST(a_name_that_is_none_is_refused_before_it_is_written),
		TEST(a_new_log_has_no_name_like_an_option),
		TEST(each_setting_is_a_member),
		TEST(null_takes_a_bound_away),
		TEST(a_log_of_the_file_is_altered_and_stays),
		TEST(a_request_that_is_repeated_is_carried_out_once),
		TEST(a_caller_with_too_many_keys_is_refused_and_loses_none),
		TEST(a_repeated_request_has_its_first_outcome_whatever_has_changed),
		TEST(every_change_heeds_its_key_or_is_listed_here),
		TEST(a_deletion_that_was_finished_for_its_client_spares_a_new_log),
		TEST(a_deletion_that_joins_another_records_its_log),
		TEST(a_dry_run_says_what_would_be_and_changes_nothing),
		TEST(a_change_of_members_is_an_operation),
		TEST(a_fill_is_told_as_it_is_seen_now),
		TEST(a_mistaken_change_of_members_is_refused_at_once),
		TEST(what_is_so_already_is_no_mistake),
		TEST(fewer_voters_need_a_confirmation),
		TEST(who_waits_for_an_operation_hears_of_its_end),
		TEST(nothing_is_governed_without_a_control_log),
		TEST(a_request_that_is_undecided_names_the_key_to_repeat_it_with),
		TEST(a_daemon_that_lags_does_not_deny_a_later_operation),
		TEST(keys_of_the_controller_are_no_clients),
		TEST(a_refused_log_is_told_what_is_missing),
		TEST(a_log_needs_nodes_that_have_room),
		TEST(a_log_needs_room_on_the_disk_of_each_of_its_nodes),
		TEST(nodes_that_have_joined_count_for_the_replicas_of_a_new_log),
		TEST(a_log_that_waits_for_nodes_names_them),
		TEST(a_log_gets_a_number_above_all_that_are_seen),
		TEST(events_are_followed_and_gone_on_with),
		TEST(readiness_names_what_is_wrong),
		TEST(a_partition_says_how_it_is),
		TEST(a_node_comes_where_the_others_reach_it_and_nobody_is),
		TEST(unsafe_rules_are_refused_before_they_are_written),
		TEST(dry_runs_say_what_a_log_would_survive),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
