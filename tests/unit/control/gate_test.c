/*
 * The gate over a fake cluster: what real daemons on one machine do not show
 * (tests/system/gate.py).
 */
#include "control/daemon/api/routes.h"
#include "control/daemon/gate/internal.h"
#include "control/daemon/gate/life.h"
#include "control/daemon/identity/record.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/percent.h"
#include "control/shared/token/invitation.h"
#include "control/shared/token/key.h"
#include "control/shared/token/token.h"

#include "dataplane/keys/keys.h"

#include "tests/unit/control/fake_daemon.h"
#include "tests/unit/control/http_client.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

static struct fake_daemon fake;
static struct ctl_http_options options;
static struct seal_keyring ring;
static char directory[32];
static atomic_bool is_remote; /* requests are taken for those of another machine, without TLS */

static bool admit(const struct ctl_http_call *call, struct ctl_http_caller *caller)
{
	struct ctl_http_request *request =
		(void *)((char *)caller - offsetof(struct ctl_http_request, caller));

	request->peer.confidential = !atomic_load(&is_remote);
	return ctl_gate_guard.admit(call, caller);
}

static void store_keys(void)
{
	struct dp_keys_problem problem;

	assert_int_equal(dp_keys_store(fake.config.security_key, &ring, &problem), QR_OK);
	assert_true(ctl_gate_notice_keys(fake.daemon.gate));
}

static int start(void **state)
{
	static struct ctl_http_guard guard;

	(void)state;
	guard = (struct ctl_http_guard){admit, ctl_gate_guard.finish, ctl_gate_guard.throttle};
	fake_daemon_start(&fake);
	(void)snprintf(directory, sizeof(directory), "/tmp/quorate-gate-XXXXXX");
	assert_non_null(mkdtemp(directory));
	(void)snprintf(fake.config.security_key, sizeof(fake.config.security_key), "%s/key",
		       directory);
	fake.config.security_mode = SEAL_MODE_REQUIRED;
	ring.count = 0;
	assert_int_equal(dp_keys_add(&ring), QR_OK);
	store_keys();
	atomic_store(&is_remote, false);
	options = (struct ctl_http_options){.ip = qr_ip_of_v4(INADDR_LOOPBACK),
					    .tables = ctl_api_tables,
					    .guard = &guard,
					    .context = &fake.daemon};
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
	(void)unlink(fake.config.security_key);
	fake_daemon_stop(&fake);
	return rmdir(directory);
}

/* The header of a holder of the key in use, to free(). @param expires_ms  0: in a minute. */
static char *holder(uint64_t expires_ms)
{
	struct seal_ticket ticket = seal_ticket_of_key("uid:7");
	struct seal_pass pass = dp_keys_pass(&ring, &ticket, 60000);
	char *header = ctl_heap_print("Authorization: Bearer qk.");
	uint8_t bytes[SEAL_PASS_MAX];
	size_t size_bytes;

	if (expires_ms != 0) {
		ticket.expires_ms = expires_ms;
		pass = seal_pass_make(&ring, &ticket, expires_ms - 1, &(struct seal_luck){0});
	}
	size_bytes = seal_pass_write(&pass, bytes);
	for (size_t i = 0; i < size_bytes; i++)
		ctl_heap_add(&header, "%02x", bytes[i]);
	ctl_heap_add(&header, "\r\n");
	return header;
}

/* @param code  NULL: it is no problem. */
static void expect(const char *line, const char *headers, int status, const char *code)
{
	struct http_reply reply = http_ask(http_connect(options.port), line, headers, NULL);

	if (reply.status != status || (code != NULL && !http_is_problem(&reply, status, code)))
		fail_msg("%s: wanted %d: %s", line, status, reply.text);
	http_reply_fini(&reply);
}

static void credentials_are_not_taken_from_another_machine_without_tls(void **state)
{
	char *header = holder(0);

	(void)state;
	expect("GET /v1/status", header, 200, NULL);
	atomic_store(&is_remote, true);
	expect("GET /v1/status", header, 403, "not-confidential");
	expect("GET /v1/status", "", 401, "no-credentials");
	expect("GET /livez", "", 200, NULL);
	assert_int_equal(atomic_load(&fake.daemon.tally.refused[CTL_REFUSAL_ORIGIN]), 1);
	assert_int_equal(atomic_load(&fake.daemon.tally.refused[CTL_REFUSAL_NO_CREDENTIALS]), 1);
	free(header);
}

static void a_pass_ends_with_its_time_and_with_its_key(void **state)
{
	int stream = http_connect(options.port);
	char *expired = holder(1000);
	char *header = holder(0);
	char *request = ctl_heap_print("GET /v1/events HTTP/1.0\r\n%s\r\n", header);
	struct http_reply rest;

	(void)state;
	expect("GET /v1/status", expired, 401, "bad-credentials");
	http_send(stream, request);
	assert_true(http_await(stream, ": from 0"));
	assert_int_equal(dp_keys_add(&ring), QR_OK);
	store_keys();
	expect("GET /v1/status", header, 200, NULL);
	ring.keys[0] = ring.keys[--ring.count];
	store_keys();
	expect("GET /v1/status", header, 401, "bad-credentials");
	rest = http_receive(stream); /* it ends */
	http_reply_fini(&rest);
	free(request);
	free(header);
	free(expired);
}

/* A record of version 3, or of one that is not known here. Takes `args` over. */
static void apply(int version, const char *type, uint64_t at_ms, json_t *args)
{
	uint64_t offset = ctl_state_next(ctl_ledger_lock(&fake.ledger));
	json_t *record = json_pack("{s:i, s:s, s:o, s:s, s:I, s:o}", "v", version, "type", type,
				   "id", json_sprintf("%d", (int)offset), "by", "", "at_ms",
				   (json_int_t)at_ms, "args", args);
	char *text = json_dumps(record, 0);
	struct ctl_outcome outcome;

	ctl_state_apply(fake.ledger.state, offset, text, strlen(text), &outcome);
	ctl_ledger_unlock(&fake.ledger);
	assert_int_equal(outcome.accepted, version == CTL_STATE_VERSION);
	free(text);
	json_decref(record);
}

/* A new signing key, made at that time; the header with a token of it, to free(). */
static char *sign_with_new_key(uint64_t at_ms)
{
	json_t *key = ctl_jwk_generate();
	json_t *claims = json_pack("{s:s, s:s, s:s, s:i, s:I}", "iss", "http://localhost", "aud",
				   "quorate:demo", "sub", "user:ada", "ctl", 2, "exp",
				   (json_int_t)ctl_clock_wall_ms() / 1000 + 600);
	char *token = ctl_token_sign(key, claims);
	char *header = ctl_heap_print("Authorization: Bearer %s\r\n", token);

	apply(CTL_STATE_VERSION, "key.create", at_ms,
	      json_pack("{s:O, s:o, s:s}", "name", json_object_get(key, "kid"), "public",
			ctl_jwk_public(key), "sealed", "x"));
	free(token);
	json_decref(claims);
	json_decref(key);
	return header;
}

static void a_retired_key_verifies_only_as_long_as_its_tokens_can_live(void **state)
{
	uint64_t last_ms = ctl_clock_wall_ms() - CTL_IDENTITY_TOKEN_LIFE_MS;
	char *headers[3];

	(void)state;
	apply(CTL_STATE_VERSION, "balance", 1, json_pack("{s:b}", "on", true));
	apply(CTL_STATE_VERSION, "user.create", 1, json_pack("{s:s}", "name", "ada"));
	headers[0] = sign_with_new_key(1);
	headers[1] = sign_with_new_key(last_ms - 60000);
	expect("GET /v1/whoami", headers[1], 200, NULL);
	expect("GET /v1/whoami", headers[0], 401, "bad-credentials");
	headers[2] = sign_with_new_key(last_ms + 600000);
	expect("GET /v1/whoami", headers[1], 200, NULL);
	for (unsigned i = 0; i < 3; i++)
		free(headers[i]);
}

/* Streams and running calls ask again and again. */
static void an_admitted_caller_loses_its_rights_when_its_token_expires(void **state)
{
	struct ctl_gate *gate = fake.daemon.gate;
	struct ctl_http_caller caller = {0};
	char *header;

	(void)state;
	apply(CTL_STATE_VERSION, "balance", 1, json_pack("{s:b}", "on", true));
	apply(CTL_STATE_VERSION, "user.create", 1, json_pack("{s:s}", "name", "ada"));
	header = sign_with_new_key(1);
	header[strcspn(header, "\r")] = '\0';
	assert_null(ctl_gate_identify(gate, strstr(header, "Bearer"), &caller));
	assert_true(ctl_gate_still_permits(gate, &caller, CTL_RULE_SUBJECT));
	caller.expires_ms = ctl_clock_wall_ms() - CTL_TOKEN_SKEW_MS - 1000;
	assert_false(ctl_gate_still_permits(gate, &caller, CTL_RULE_SUBJECT));
	ctl_http_caller_fini(&caller);
	free(header);
}

static void a_record_of_a_later_version_is_named_and_keeps_the_mode_from_rising(void **state)
{
	char *header = holder(0);
	struct http_reply reply;

	(void)state;
	apply(CTL_STATE_VERSION + 1, "later", 1, json_object());
	expect("GET /v1/status", header, 200, NULL);
	ctl_heap_add(&header, "Content-Type: application/json\r\n");
	reply = http_ask(http_connect(options.port), "PUT /v1/security", header,
			 "{\"mode\": \"both\"}");
	assert_true(http_is_problem(&reply, 503, "not-current"));
	assert_non_null(strstr(reply.body, "a record of version"));
	http_reply_fini(&reply);
	free(header);
}

static void a_client_that_keeps_sending_a_wrong_secret_must_wait(void **state)
{
	int status = 401;

	(void)state;
	for (unsigned tries = 0; status == 401 && tries < 12; tries++) {
		struct http_reply reply = http_ask(http_connect(options.port), "GET /v1/whoami",
						   "Authorization: Basic YTpiYw==\r\n", NULL);

		status = reply.status;
		http_reply_fini(&reply);
	}
	assert_int_equal(status, 429);
}

static void expect_join(struct ctl_invitation invitation, int status)
{
	json_t *request = json_pack("{s:s}", "host", "127.0.0.1:1");
	struct seal_secret private_key;
	struct http_reply reply;
	char *body;

	ctl_invitation_sign(&invitation, request, &(struct seal_secret){{1}}, &private_key);
	body = json_dumps(request, 0);
	reply = http_ask(http_connect(options.port), "POST /v1/join",
			 "Content-Type: application/json\r\n", body);
	assert_int_equal(reply.status, status);
	http_reply_fini(&reply);
	free(body);
	json_decref(request);
}

static void a_machine_joins_only_with_a_current_code_of_the_key(void **state)
{
	uint64_t now_s = ctl_clock_wall_ms() / 1000;
	struct ctl_invitation mistyped = ctl_invitation_issue(&ring.keys[0], now_s + 600);

	(void)state;
	mistyped.secret.bytes[0] ^= 1;
	expect_join(mistyped, 400);
	expect_join(ctl_invitation_issue(&ring.keys[0], now_s - 1), 400);
	expect_join(ctl_invitation_issue(&ring.keys[0], now_s + 600), 201);
}

/* The request waits for the ledger's lock. A second after its half-close, it is abandoned. */
static void a_change_does_not_begin_after_its_client_has_left(void **state)
{
	char *header = holder(0);
	char *request = ctl_heap_print("POST /v1/users HTTP/1.0\r\n%sContent-Length: 12\r\n"
				       "Content-Type: application/json\r\n\r\n{\"name\":\"a\"}",
				       header);
	int connection = http_connect(options.port);
	struct http_reply reply;

	(void)state;
	(void)ctl_ledger_lock(&fake.ledger);
	http_send(connection, request);
	(void)shutdown(connection, SHUT_WR);
	(void)poll(NULL, 0, 1500);
	ctl_ledger_unlock(&fake.ledger);
	reply = http_receive(connection);
	assert_true(http_is_problem(&reply, 503, "abandoned"));
	expect("GET /v1/users/a", header, 404, "no-such-user");
	http_reply_fini(&reply);
	free(request);
	free(header);
}

static void a_key_file_that_is_gone_leaves_the_keys_and_no_core_dump(void **state)
{
	struct seal_keyring held;

	(void)state;
	assert_int_equal(prctl(PR_GET_DUMPABLE), 0);
	assert_int_equal(unlink(fake.config.security_key), 0);
	assert_false(ctl_gate_notice_keys(fake.daemon.gate));
	assert_true(ctl_gate_keyring(fake.daemon.gate, &held));
	assert_int_equal(held.keys[0].id, ring.keys[0].id);
}

static void a_sealed_secret_opens_for_its_purpose_while_its_key_is_there(void **state)
{
	struct ctl_gate *gate = fake.daemon.gate;
	char *sealed = ctl_gate_seal(gate, "one", "secret");
	struct seal_key old = ring.keys[0];
	char *text;

	(void)state;
	assert_int_equal(ctl_gate_sealed_key(sealed), old.id);
	assert_null(ctl_gate_unseal(gate, "other", sealed));
	assert_null(ctl_gate_unseal(gate, "one", "AAAA"));
	ring.count = 0;
	assert_int_equal(dp_keys_add(&ring), QR_OK);
	store_keys();
	assert_null(ctl_gate_unseal(gate, "one", sealed));
	ring.keys[ring.count++] = old;
	store_keys();
	text = ctl_gate_unseal(gate, "one", sealed);
	assert_string_equal(text, "secret");
	sealed[25] = sealed[25] == 'A' ? 'B' : 'A';
	assert_null(ctl_gate_unseal(gate, "one", sealed));
	free(text);
	free(sealed);
}

static void basic_credentials_are_read_as_oauth_encodes_them(void **state)
{
	static const char *const bad[] = {
		"Basic",
		"Basic YTpiYw",
		"Basic YTpiYw=",
		"Basic YTpiYw== x",
		"Basic YWJj",
		"BasicYTpiYw==",
		"Basic YToAYg==" /* a zero */,
		"Basic YTol",
		"Bearer YTpiYw==",
		"Basic YTo-Pj4_" /* base64url */,
	};
	struct ctl_gate_basic basic;

	(void)state;
	assert_true(ctl_gate_read_basic("basic  YSUzQWI6YytkOmU=", &basic)); /* a%3Ab:c+d:e */
	assert_string_equal(basic.name, "a:b");
	assert_string_equal(basic.secret, "c d:e");
	assert_false(ctl_gate_read_basic(NULL, &basic));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(ctl_gate_read_basic(bad[i], &basic));
}

static void a_form_is_read_strictly(void **state)
{
	static const char *const bad[] = {"a=1&a=1", "a=1&%61=2", "a=%", "a=%0a", "a=%00", "a=%ff"};
	static const char good[] = "a=1+%2B%C3%A4&&b&c=x=y";
	json_t *wanted = json_pack("{s:s, s:s, s:s}", "a", "1 +\xc3\xa4", "b", "", "c", "x=y");
	const char *problem = NULL;
	json_t *form = ctl_percent_read_form(good, strlen(good), CTL_PERCENT_CLEAN, &problem);

	(void)state;
	assert_true(json_equal(form, wanted));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		assert_null(
			ctl_percent_read_form(bad[i], strlen(bad[i]), CTL_PERCENT_CLEAN, &problem));
	}
	assert_null(ctl_percent_read_form("a=\0b", 4, CTL_PERCENT_CLEAN, &problem));
	assert_non_null(problem);
	json_decref(wanted);
	json_decref(form);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(credentials_are_not_taken_from_another_machine_without_tls),
		TEST(a_pass_ends_with_its_time_and_with_its_key),
		TEST(a_retired_key_verifies_only_as_long_as_its_tokens_can_live),
		TEST(an_admitted_caller_loses_its_rights_when_its_token_expires),
		TEST(a_record_of_a_later_version_is_named_and_keeps_the_mode_from_rising),
		TEST(a_client_that_keeps_sending_a_wrong_secret_must_wait),
		TEST(a_machine_joins_only_with_a_current_code_of_the_key),
		TEST(a_change_does_not_begin_after_its_client_has_left),
		TEST(a_key_file_that_is_gone_leaves_the_keys_and_no_core_dump),
		TEST(a_sealed_secret_opens_for_its_purpose_while_its_key_is_there),
		cmocka_unit_test(basic_credentials_are_read_as_oauth_encodes_them),
		cmocka_unit_test(a_form_is_read_strictly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
