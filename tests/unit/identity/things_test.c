/* Users, clients, roles, issuers and keys: what records do to them, and what they refuse. */
#include "tests/unit/identity/rig.h"

#include "control/shared/base/json.h"
#include "control/shared/base/quotas.h"

#include <string.h>

#define ISSUER "'name':'corp','url':'https://corp.example','audience':'quorate'"
#define KEY "'public':{'kty':'EC'},'sealed':'s'"

static json_t *member(enum ctl_identity_kind kind, const char *name, const char *which)
{
	return json_deep_copy(
		json_object_get(ctl_identity_find(rig_identity(), kind, name), which));
}

static void the_version_rises_with_the_first_record_only(void **state)
{
	json_t *saved;

	(void)state;
	ACCEPTED("log.create", "'name':'orders','placement':[[1]]");
	REFUSED("no-such-user", "user.delete", "'name':'ada'");
	assert_string_equal(records_apply_raw(&records,
					      "{'v':2,'type':'user.create','id':'x','by':'',"
					      "'at_ms':0,'args':{'name':'ada'}}")
				    .problem,
			    "unknown-type");
	saved = ctl_state_save(records.state);
	assert_int_equal(json_integer_value(json_object_get(saved, "v")), 2);
	assert_null(json_object_get(saved, "identity"));
	json_decref(saved);
	ACCEPTED("node.add", "'host':'10.0.0.4:7100'");
	assert_int_equal(records_snapshot_version(&records), 2);
	ACCEPTED("user.create", "'name':'ada'");
	ACCEPTED("user.delete", "'name':'ada'");
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
}

static void the_audit_log_has_records_of_its_own(void **state)
{
	(void)state;
	REFUSED("bad-name", "log.create", "'name':'_audit','placement':[[1]]");
	REFUSED("bad-name", "log.adopt", "'name':'_audit','group':70000,'placement':[[1]]");
	REFUSED("bad-name", "audit.create", "'name':'_other','placement':[[1]]");
	ACCEPTED("audit.adopt", "'name':'_audit','group':70000,'placement':[[1]]");
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	REFUSED("log-exists", "audit.create", "'name':'_audit','placement':[[1]]");
	ACCEPTED("log.alter", "'name':'_audit','retention_bytes':1000000");
	REFUSED("log-of-the-cluster", "log.delete", "'name':'_audit'");
}

static void an_alter_keeps_what_it_does_not_name(void **state)
{
	(void)state;
	ACCEPTED("user.create", "'name':'ada','uid':0,'password':'" PASSWORD "a'");
	ACCEPTED("user.alter", "'name':'ada','roles':['reader'],'password':null");
	rig_expect(json_deep_copy(ctl_identity_find_uid(rig_identity(), 0)),
		   "{'name':'ada','uid':0,'roles':['reader'],'created':0,'since':1,"
		   "'created_ms':1766000000000}");
	ACCEPTED("user.alter", "'name':'ada','roles':null,'uid':null");
	rig_expect(member(CTL_IDENTITY_USER, "ada", "roles"), "[]");
	assert_null(ctl_identity_find_uid(rig_identity(), 0));
}

static void what_is_refused_changes_nothing(void **state)
{
	static const char *const cases[][3] = {
		{"user-exists", "user.create", "'name':'ada'"},
		{"bad-argument", "user.create", ""},
		{"bad-argument", "user.create", "'name':''"},
		{"bad-argument", "user.create", "'name':'-b'"},
		{"bad-argument", "user.create", "'name':'a:b'"},
		{"bad-argument", "user.create", "'name':'" HASH HASH "012345678'"},
		{"bad-argument", "user.create", "'name':'b','password':'in the clear, and long'"},
		{"bad-argument", "user.create", "'name':'b','uid':4294967295"},
		{"bad-argument", "user.create", "'name':'b','uid':-1"},
		{"bad-argument", "user.create", "'name':'b','uid':1.0"},
		{"bad-argument", "user.create", "'name':'b','roles':['reader','reader']"},
		{"bad-argument", "user.alter", "'name':'ada','since':0"},
		{"bad-argument", "user.alter", "'name':7"},
		{"bad-argument", "user.delete", "'name':'ada','uid':1"},
		{"in-use", "user.create", "'name':'b','uid':1000"},
		{"no-such-role", "user.alter", "'name':'ada','uid':5,'roles':['none']"},
		{"bad-argument", "client.create", "'name':'c'"},
		{"bad-argument", "client.create", "'name':'c','public':true,'roles':['admin']"},
		{"bad-argument", "client.create", "'name':'c','public':true,'secret':'" HASH "'"},
		{"client-exists", "client.create", "'name':'quorate-cli','public':true"},
		{"built-in", "client.alter", "'name':'quorate-cli','redirects':['https://a']"},
		{"role-exists", "role.create", "'name':'admin'"},
		{"built-in", "role.alter", "'name':'reader','grants':[]"},
		{"built-in", "role.delete", "'name':'admin'"},
		{"bad-name", "issuer.create", "'name':'user','url':'https://b','audience':'q'"},
		{"in-use", "issuer.create",
		 "'name':'b','url':'https://corp.example','audience':'q'"},
		{"bad-argument", "issuer.alter", "'name':'corp','audience':null"},
		{"bad-argument", "issuer.alter", "'name':'corp','keys':[{'kty':'oct','k':'AA'}]"},
		{"no-such-role", "issuer.alter",
		 "'name':'corp','mappings':[{'value':'v','role':'r'}]"},
		{"bad-argument", "key.create", "'name':'k','public':{'d':'AA'},'sealed':'s'"},
		{"mode-only-rises", "security.mode", "'mode':'both'"},
		{"bad-argument", "security.mode", "'mode':'high'"},
	};
	json_t *before;

	(void)state;
	ACCEPTED("user.create", "'name':'ada','uid':1000");
	ACCEPTED("issuer.create", ISSUER);
	ACCEPTED("security.mode", "'mode':'required'");
	ACCEPTED("security.mode", "'mode':'required'");
	before = ctl_identity_save(rig_identity());
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct ctl_outcome outcome =
			records_apply(&records, cases[i][1], "%s", cases[i][2]);
		json_t *after = ctl_identity_save(rig_identity());

		if (strcmp(rig_problem(outcome), cases[i][0]) != 0 || !json_equal(before, after))
			fail_msg("%s %s: '%s'", cases[i][1], cases[i][2], rig_problem(outcome));
		assert_non_null(strstr(outcome.detail, ": "));
		json_decref(after);
	}
	json_decref(before);
}

static void grants_and_redirects_are_narrow(void **state)
{
	static const char *const grants[] = {
		"'resource':'logs','verbs':['read']",
		"'resource':'logs','pattern':'a*b','verbs':['read']",
		"'resource':'logs','pattern':'a','verbs':[]",
		"'resource':'logs','pattern':'a','verbs':['write']",
		"'resource':'nodes','pattern':'a','verbs':['read']",
		"'resource':'nodes','verbs':['append']",
		"'resource':'audit','verbs':['admin']",
		"'resource':'all','verbs':['read']",
	};
	static const char *const urls[] = {
		"http://shop.example/",
		"http://localhost.example/",
		"http://127.0.0.1:80@a.example/",
		"https://a.example/#b",
		"https://a.example/a b",
		"javascript://a",
		"https://",
		"/back",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(grants) / sizeof(grants[0]); i++)
		REFUSED("bad-argument", "role.create", "'name':'r','grants':[{%s}]", grants[i]);
	records.version = 3; /* these patterns need version 6, also in a replay */
	REFUSED("bad-argument", "role.create",
		"'name':'r','grants':[{'resource':'logs','pattern':'_control','verbs':['append']}"
		"]");
	REFUSED("bad-argument", "role.create",
		"'name':'r','grants':[{'resource':'logs','pattern':'_*','verbs':['read']}]");
	records.version = 0;
	for (size_t i = 0; i < sizeof(urls) / sizeof(urls[0]); i++) {
		REFUSED("bad-argument", "client.create",
			"'name':'c','public':true,'redirects':['%s']", urls[i]);
	}
	ACCEPTED("client.create", "'name':'c','public':true,'redirects':['https://a.example/b?c=d',"
				  "'http://127.0.0.1:8/','http://[::1]/','http://localhost']");
}

static void a_deleted_role_does_not_come_back_to_its_holders(void **state)
{
	(void)state;
	ACCEPTED("role.create", "'name':'r'");
	ACCEPTED("user.create", "'name':'ada','roles':['r','reader']");
	ACCEPTED("client.create", "'name':'shop','secret':'" HASH "','roles':['r']");
	ACCEPTED("issuer.create", ISSUER ",'mappings':[{'value':'v','role':'r'}]");
	ACCEPTED("role.delete", "'name':'r'");
	ACCEPTED("role.create", "'name':'r'");
	rig_expect(member(CTL_IDENTITY_USER, "ada", "roles"), "['reader']");
	rig_expect(member(CTL_IDENTITY_CLIENT, "shop", "roles"), "[]");
	rig_expect(member(CTL_IDENTITY_ISSUER, "corp", "mappings"), "[]");
}

static const json_t *find_issuer(const char *url)
{
	json_t *value = json_string(url);
	const json_t *issuer =
		ctl_identity_find_by(rig_identity(), CTL_IDENTITY_ISSUER, "url", value);

	json_decref(value);
	return issuer;
}

static void tables_are_bounded(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 16; i++)
		ACCEPTED("issuer.create", "'name':'i%u','url':'https://%u','audience':'q'", i, i);
	REFUSED("too-many", "issuer.create", ISSUER);
	ACCEPTED("issuer.delete", "'name':'i3'");
	ACCEPTED("issuer.create", ISSUER);
	assert_non_null(find_issuer("https://corp.example"));
	assert_null(find_issuer("https://corp.example/"));
}

static size_t key_count(void)
{
	json_t *keys = ctl_identity_list(rig_identity(), CTL_IDENTITY_KEY);
	size_t count = json_array_size(keys);

	json_decref(keys);
	return count;
}

static void the_newest_key_signs(void **state)
{
	(void)state;
	assert_null(ctl_identity_signing_key(rig_identity()));
	ACCEPTED("key.create", "'name':'z','first':true," KEY);
	REFUSED("key-exists", "key.create", "'name':'b','first':true," KEY);
	for (unsigned i = 0; i < 16; i++)
		ACCEPTED("key.create", "'name':'k%u'," KEY, i);
	ACCEPTED("key.alter", "'name':'k0','sealed':'anew'");
	assert_string_equal(ctl_json_word(ctl_identity_signing_key(rig_identity()), "name"), "k15");
	assert_int_equal(key_count(), 16);
	assert_null(ctl_identity_find(rig_identity(), CTL_IDENTITY_KEY, "z"));
	records.at_ms += CTL_IDENTITY_TOKEN_LIFE_MS + 1;
	ACCEPTED("key.create", "'name':'later'," KEY);
	assert_int_equal(key_count(), 2);
	ACCEPTED("key.create", "'name':'only','alone':true," KEY);
	assert_int_equal(key_count(), 1);
}

static void events_show_no_secret(void **state)
{
	static const char *const cases[] = {
		"{'type':'user.alter','args':{'name':'kept','password':'S'}}",
		"{'type':'client.create','args':{'name':'kept','secret':'S'}}",
		"{'type':'issuer.create','args':{'name':'kept','secret':'S'}}",
		"{'type':'key.alter','args':{'name':'kept','sealed':'S'}}",
		"{'type':'code.issue','args':{'client':'kept','code':'S','challenge':'S'}}",
		"{'type':'code.redeem','args':{'client':'kept','code':'S','refresh':'S'}}",
		"{'type':'family.refresh','args':{'client':'kept','refresh':'S','next':'S'}}",
		"{'type':'user.create','args':'kept'}",
		"['kept']",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		json_t *record = rig_json(cases[i]);
		char text[256] = "";

		ctl_identity_hide(record);
		(void)json_dumpb(record, text, sizeof(text) - 1, 0);
		assert_null(strchr(text, 'S'));
		assert_non_null(strstr(text, "kept"));
		json_decref(record);
	}
}

static void a_snapshot_is_held_to_the_same_rules(void **state)
{
	static const char *const damages[] = {
		"{'users':{'ada':{'roles':['none']}}}",
		"{'users':{'ada':{'name':'bob'}}}",
		"{'users':{'ada':{'since':99}}}",
		"{'users':{'ada':{'uid':null}}}",
		"{'users':{'bob':7}}",
		"{'roles':{'admin':{'name':'admin','created':0,'created_ms':0}}}",
		"{'clients':[]}",
		"{'mode':'high'}",
		"{'floor':99}",
		"{'voided':[['xyz',0]]}",
		"{'more':1}",
	};
	struct ctl_state *restored = NULL;
	json_t *saved;

	(void)state;
	ACCEPTED("user.create", "'name':'ada'");
	for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
		json_t *damage = rig_json(damages[i]);

		saved = ctl_state_save(records.state);
		(void)json_object_update_recursive(json_object_get(saved, "identity"), damage);
		if (ctl_state_restore(saved, &restored) != QR_CORRUPT)
			fail_msg("%s was believed", damages[i]);
		json_decref(damage);
		json_decref(saved);
	}
	saved = ctl_state_save(records.state);
	(void)json_object_del(saved, "identity");
	assert_int_equal(ctl_state_restore(saved, &restored), QR_CORRUPT);
	json_decref(saved);
}

static void a_quota_exists_while_it_has_a_rate(void **state)
{
	struct ctl_identity_token ada = rig_token("user:ada", NULL, NULL);
	struct ctl_identity_token bob = rig_token("user:bob", NULL, NULL);
	const json_t *quotas = ctl_identity_quotas(rig_identity());

	(void)state;
	ACCEPTED("quota.alter", "'name':'user:ada','append_rate':5");
	ACCEPTED("quota.alter", "'name':'default-client-id','read_rate':9");
	assert_true(rig_is_void(ada));
	assert_false(rig_is_void(bob));
	ACCEPTED("quota.alter", "'name':'default','append_rate':6,'read_rate':7");
	assert_true(rig_is_void(bob));
	assert_int_equal(ctl_quotas_find(quotas, "user:ada", QR_APPENDS).rate, 5);
	assert_int_equal(ctl_quotas_find(quotas, "user:ada", QR_READS).rate, 7);
	assert_int_equal(ctl_quotas_find(quotas, "client-id=", QR_READS).rate, 9);
	assert_int_equal(ctl_quotas_find(quotas, "", QR_READS).rate, 0);
	REFUSED("bad-argument", "quota.alter", "'name':'user:ada','append_rate':0");
	ACCEPTED("quota.alter", "'name':'user:ada','append_rate':null");
	ACCEPTED("quota.alter", "'name':'user:bob','append_rate':null");
	assert_int_equal(json_object_size(quotas), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		RIG_TEST(a_quota_exists_while_it_has_a_rate),
		RIG_TEST(the_version_rises_with_the_first_record_only),
		RIG_TEST(the_audit_log_has_records_of_its_own),
		RIG_TEST(an_alter_keeps_what_it_does_not_name),
		RIG_TEST(what_is_refused_changes_nothing),
		RIG_TEST(grants_and_redirects_are_narrow),
		RIG_TEST(a_deleted_role_does_not_come_back_to_its_holders),
		RIG_TEST(tables_are_bounded),
		RIG_TEST(the_newest_key_signs),
		RIG_TEST(events_show_no_secret),
		RIG_TEST(a_snapshot_is_held_to_the_same_rules),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
