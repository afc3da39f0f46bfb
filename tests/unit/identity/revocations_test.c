/* Tokens that no longer count, also when their table is full. */
#include "tests/unit/identity/rig.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define ISSUER "'name':'corp','url':'https://corp.example','audience':'quorate'"
#define TABLE 4096u

static struct ctl_identity_token foreign(const char *subject)
{
	return (struct ctl_identity_token){.subject = subject, .issued_ms = records.at_ms};
}

static void a_token_is_revoked_by_its_id(void **state)
{
	struct ctl_identity_token one;
	struct ctl_identity_token other;

	(void)state;
	ACCEPTED("user.create", "'name':'ada'");
	one = rig_token("user:ada", "1", NULL);
	other = rig_token("user:ada", "2", NULL);
	ACCEPTED("token.revoke", "'id':'1','subject':'user:bob','expires_ms':5");
	assert_true(rig_is_revoked(one));
	assert_false(rig_is_revoked(other) || rig_is_void(other));
	ACCEPTED("token.revoke", "'id':'2'"); /* whose it is, is not known */
	assert_true(rig_is_revoked(other) && rig_is_void(other));
	assert_false(rig_is_void(rig_token("user:ada", "3", NULL)));
}

static void a_name_that_comes_back_has_no_tokens(void **state)
{
	struct ctl_identity_token tokens[3];

	(void)state;
	for (unsigned round = 0; round < 2; round++) {
		records.at_ms++;
		ACCEPTED("user.create", "'name':'ada'");
		ACCEPTED("client.create", "'name':'shop','secret':'" HASH "'");
		ACCEPTED("issuer.create", ISSUER);
		for (size_t i = 0; round > 0 && i < 3; i++)
			assert_true(rig_is_revoked(tokens[i]));
		tokens[0] = rig_token("user:ada", NULL, NULL);
		tokens[1] = rig_token("client:shop", NULL, NULL);
		tokens[2] = foreign("corp:7");
		for (size_t i = 0; i < 3; i++)
			assert_false(rig_is_revoked(tokens[i]));
		ACCEPTED("user.delete", "'name':'ada'");
		ACCEPTED("client.delete", "'name':'shop'");
		ACCEPTED("issuer.delete", "'name':'corp'");
	}
}

static void a_subject_is_revoked_until_now(void **state)
{
	struct ctl_identity_token ours;
	struct ctl_identity_token theirs = foreign("corp:7");

	(void)state;
	ACCEPTED("client.create", "'name':'shop','secret':'" HASH "'");
	ours = rig_token("client:shop", NULL, NULL);
	ACCEPTED("subject.revoke", "'subject':'client:shop'");
	assert_true(rig_is_revoked(ours) && rig_is_void(ours));
	ours = rig_token("client:shop", NULL, NULL);
	assert_false(rig_is_revoked(ours) || rig_is_void(ours));
	ACCEPTED("client.alter", "'name':'shop','secret':'" HASH "x'");
	assert_true(rig_is_revoked(ours) && rig_is_void(ours));

	ACCEPTED("subject.revoke", "'subject':'corp:7'");
	assert_true(rig_is_revoked(theirs));
	assert_false(rig_is_revoked(foreign("corp:70")));
	records.at_ms -= 1000; /* a daemon whose clock is behind revives nothing */
	ACCEPTED("subject.revoke", "'subject':'corp:7'");
	assert_true(rig_is_revoked(theirs));
	records.at_ms += 1001;
	assert_false(rig_is_revoked(foreign("corp:7")));

	REFUSED("no-such-user", "subject.revoke", "'subject':'user:bob'");
	REFUSED("bad-argument", "subject.revoke", "'subject':'bob'");
	ACCEPTED("subject.revoke", "'subject':'client:quorate-cli'");
	assert_true(rig_is_revoked(rig_token("client:quorate-cli", NULL, NULL)));
}

/* Tokens "0", "1", ... of a subject; without one each has its own. Nothing is checked between. */
static void fill(const char *subject, uint64_t expires_ms)
{
	for (unsigned i = 0; i < TABLE; i++) {
		char *own = ctl_heap_print("corp:%u", i);
		char *text = ctl_heap_print(
			"{\"v\":3,\"type\":\"token.revoke\",\"id\":\"%u\",\"by\":\"\",\"at_ms\":%"
			"llu,"
			"\"args\":{\"id\":\"%u\",\"subject\":\"%s\",\"expires_ms\":%llu}}",
			i, (unsigned long long)records.at_ms, i, subject != NULL ? subject : own,
			(unsigned long long)expires_ms);
		struct ctl_outcome outcome;

		ctl_state_apply(records.state, ctl_state_next(records.state), text, strlen(text),
				&outcome);
		assert_true(outcome.accepted);
		assert_int_equal(json_object_size(outcome.values), 0);
		free(text);
		free(own);
	}
}

/* What one more revocation had to be widened to. */
static const char *one_more(void)
{
	struct ctl_outcome outcome =
		records_apply(&records, "token.revoke", "'id':'more','subject':'uid:1'");

	assert_true(outcome.accepted);
	assert_true(rig_is_revoked(rig_token("uid:1", "more", NULL)));
	return ctl_json_word(outcome.values, "widened");
}

static void a_full_table_forgets_expired_tokens_first(void **state)
{
	(void)state;
	fill(NULL, records.at_ms);
	records.at_ms += 60001;
	assert_string_equal(one_more(), "");
	assert_false(rig_is_revoked(rig_token("corp:7", "7", NULL)));
}

static void a_clock_that_is_ahead_revives_no_token(void **state)
{
	struct ctl_identity_token token = rig_token("corp:7", "7", NULL);
	char *text =
		ctl_heap_print("{\"v\":3,\"type\":\"token.revoke\",\"id\":\"late\",\"by\":\"\","
			       "\"at_ms\":%llu,\"ahead_ms\":999999,\"args\":{\"id\":\"more\"}}",
			       (unsigned long long)records.at_ms + 999999);
	struct ctl_outcome outcome;

	(void)state;
	fill(NULL, records.at_ms);
	ctl_state_apply(records.state, ctl_state_next(records.state), text, strlen(text), &outcome);
	assert_true(outcome.accepted);
	assert_true(rig_is_revoked(token));
	free(text);
}

static void who_fills_the_table_loses_only_their_own_tokens(void **state)
{
	struct ctl_identity_token ada;
	struct ctl_identity_token shop;

	(void)state;
	ACCEPTED("user.create", "'name':'ada'");
	ACCEPTED("client.create", "'name':'shop','secret':'" HASH "'");
	ada = rig_token("user:ada", "a", NULL);
	shop = rig_token("client:shop", "7", NULL);
	fill("client:shop", records.at_ms);
	records.at_ms += 60000;
	assert_string_equal(one_more(), "client:shop");
	assert_true(rig_is_revoked(shop));
	assert_false(rig_is_revoked(ada) || rig_is_void(ada));
}

static void else_a_full_table_revokes_all_tokens(void **state)
{
	struct ctl_identity_token theirs = foreign("corp:7");
	struct ctl_identity_token ada;

	(void)state;
	ACCEPTED("user.create", "'name':'ada'");
	ada = rig_token("user:ada", "a", NULL);
	theirs.id = "7";
	fill(NULL, records.at_ms + 3600000);
	records_restart(&records);
	records.at_ms -= 1000;
	assert_string_equal(one_more(), "all");
	assert_true(rig_is_revoked(theirs) && rig_is_revoked(ada) && rig_is_void(ada));
	records.at_ms += 1001;
	assert_false(rig_is_revoked(rig_token("user:ada", "b", NULL)));
	assert_false(rig_is_revoked(foreign("corp:7")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		RIG_TEST(a_token_is_revoked_by_its_id),
		RIG_TEST(a_name_that_comes_back_has_no_tokens),
		RIG_TEST(a_subject_is_revoked_until_now),
		RIG_TEST(a_full_table_forgets_expired_tokens_first),
		RIG_TEST(a_clock_that_is_ahead_revives_no_token),
		RIG_TEST(who_fills_the_table_loses_only_their_own_tokens),
		RIG_TEST(else_a_full_table_revokes_all_tokens),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
