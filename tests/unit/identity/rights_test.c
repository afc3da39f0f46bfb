/* What roles permit, what a ticket gets of that, and who loses what by a change. */
#include "consensus/seal/acl.h"
#include "tests/unit/identity/rig.h"

#define ADA (&(struct ctl_identity_who){.subject = "user:ada"})
#define LOGS(pattern, verbs) "{'resource':'logs','pattern':'" pattern "','verbs':[" verbs "]}"

/* For each resource and log its rights as a digit. */
static void expect_rights(const char *roles, const char *expected)
{
	static const struct ctl_identity_need needs[] = {
		{CTL_IDENTITY_ON_LOGS, 0, "orders"}, {CTL_IDENTITY_ON_LOGS, 0, "_control"},
		{CTL_IDENTITY_ON_LOGS, 0, "_audit"}, {CTL_IDENTITY_ON_NODES, 0, NULL},
		{CTL_IDENTITY_ON_SERVICES, 0, NULL}, {CTL_IDENTITY_ON_IDENTITY, 0, NULL},
		{CTL_IDENTITY_ON_AUDIT, 0, NULL},
	};
	json_t *names = rig_json(roles);
	const struct ctl_identity_who who = {"uid:7", names};
	char digits[8] = "0000000";

	for (size_t i = 0; i < 7; i++) {
		struct ctl_identity_need need = needs[i];

		for (need.verb = SEAL_APPEND; need.verb <= SEAL_ADMIN; need.verb <<= 1) {
			if (ctl_identity_may(rig_identity(), &who, &need) != NULL)
				digits[i] = (char)(digits[i] + (int)need.verb);
		}
	}
	json_decref(names);
	assert_string_equal(digits, expected);
}

static void the_built_in_roles(void **state)
{
	(void)state;
	expect_rights("['admin']", "7026662");
	expect_rights("['operator']", "4026602");
	expect_rights("['writer']", "3000000");
	expect_rights("['reader']", "2000000");
	expect_rights("['reader','operator']", "6026602");
	expect_rights("['unknown',7]", "0000000");
	expect_rights("[]", "0000000");
}

static const char *may(unsigned verb, const char *log)
{
	const struct ctl_identity_need need = {CTL_IDENTITY_ON_LOGS, verb, log};
	const char *role = ctl_identity_may(rig_identity(), ADA, &need);

	return role != NULL ? role : "";
}

static void a_role_covers_its_patterns_and_verbs_only(void **state)
{
	(void)state;
	ACCEPTED("role.create",
		 "'name':'r','grants':[" LOGS("orders*", "'append'") "," LOGS("a", "'admin'") "]");
	assert_string_equal(may(SEAL_APPEND, "orders"), "");
	ACCEPTED("user.create", "'name':'ada','roles':['r']");
	assert_string_equal(may(SEAL_APPEND, "orders"), "r");
	assert_string_equal(may(SEAL_APPEND, "orders-eu"), "r");
	assert_string_equal(may(SEAL_APPEND, "order"), "");
	assert_string_equal(may(SEAL_READ, "orders"), "");
	assert_string_equal(may(SEAL_READ, "a"), "");
	assert_string_equal(may(SEAL_ADMIN, "ab"), "");
	assert_string_equal(may(SEAL_ALL_RIGHTS, "a"), "r");
	assert_string_equal(may(SEAL_ADMIN, NULL), "r");
	assert_string_equal(may(SEAL_READ, NULL), "");
}

static bool may_on_service(unsigned verb, const char *service)
{
	const struct ctl_identity_need need = {CTL_IDENTITY_ON_SERVICES, verb, service};

	return ctl_identity_may(rig_identity(), ADA, &need) != NULL;
}

static void services_have_their_own_verbs_and_patterns(void **state)
{
	json_t *of_version_3 = json_pack("{s:[{s:s, s:[s], s:n}]}", "grants", "resource",
					 "services", "verbs", "read", "pattern");

	(void)state;
	ACCEPTED("role.create", "'name':'all','grants':[{'resource':'services','verbs':['read']}]");
	assert_int_equal(ctl_identity_record_version("role.create", of_version_3), 3);
	json_decref(of_version_3);
	ACCEPTED("role.create", "'name':'r','grants':[{'resource':'services','pattern':'заказ*','"
				"verbs':['register']},"
				"{'resource':'services','pattern':'pay','verbs':['call']}]");
	ACCEPTED("user.create", "'name':'ada','roles':['r','all']");
	assert_true(may_on_service(SEAL_READ, "anything"));
	assert_true(may_on_service(CTL_IDENTITY_REGISTER, "заказы"));
	assert_true(may_on_service(CTL_IDENTITY_REGISTER, NULL));
	assert_false(may_on_service(CTL_IDENTITY_REGISTER, "зака"));
	assert_false(may_on_service(CTL_IDENTITY_REGISTER, "pay"));
	assert_true(may_on_service(CTL_IDENTITY_CALL, "pay"));
	assert_false(may_on_service(CTL_IDENTITY_CALL, "payroll"));
	assert_false(may_on_service(CTL_IDENTITY_CALL, "*"));
	assert_false(may_on_service(SEAL_ADMIN, NULL));
	assert_string_equal(may(SEAL_ALL_RIGHTS, "pay"), "");
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" LOGS("a", "'call'") "]");
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" LOGS("я", "'read'") "]");
}

#define GROUPS(pattern, verbs)                                                                     \
	"{'resource':'consumer-groups','pattern':'" pattern "','verbs':[" verbs "]}"

static bool may_consume(const char *group)
{
	const struct ctl_identity_need need = {CTL_IDENTITY_ON_CONSUMER_GROUPS,
					       CTL_IDENTITY_CONSUME, group};

	return ctl_identity_may(rig_identity(), ADA, &need) != NULL;
}

static void consumer_groups_are_granted_apart_from_logs(void **state)
{
	json_t *logs = rig_json("['orders']");
	const json_t *const narrowings[] = {NULL, logs};

	(void)state;
	ACCEPTED("user.create", "'name':'ada','roles':['reader']");
	assert_false(may_consume(NULL));
	ACCEPTED("role.create", "'name':'r','grants':[" LOGS("orders", "'read'") "," GROUPS(
					"bill*", "'consume'") "]");
	ACCEPTED("user.alter", "'name':'ada','roles':['r']");
	assert_true(may_consume("billing"));
	assert_false(may_consume("orders"));
	assert_string_equal(may(CTL_IDENTITY_LOG_VERBS, "billing"), "");
	for (size_t i = 0; i < 2; i++) {
		struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

		assert_true(ctl_identity_grant(rig_identity(), ADA, narrowings[i], &ticket));
		assert_int_equal(seal_ticket_rights(&ticket, "orders"), SEAL_READ);
		assert_int_equal(seal_ticket_rights(&ticket, "billing"), SEAL_GROUP);
	}
	json_decref(logs);
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" LOGS("a", "'consume'") "]");
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" LOGS("a", "'register'") "]");
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" GROUPS("a", "'read'") "]");
	records.version = 5; /* such a pattern needs version 6, also in a replay */
	REFUSED("bad-argument", "role.create",
		"'name':'x','grants':[" GROUPS("_*", "'consume'") "]");
	records.version = 0;
	REFUSED("bad-argument", "role.create",
		"'name':'x','grants':[{'resource':'consumer-groups','verbs':['consume']}]");
}

#define OWN(label, resource, verbs)                                                                \
	"{'label':'" label "','resource':'" resource "','pattern':'a','verbs':[" verbs "]}"

static void own_grants_change_one_by_one(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

	(void)state;
	ACCEPTED("user.create", "'name':'ada','grant':[" OWN("r", "logs", "'read'") "]");
	ACCEPTED("user.alter", "'name':'ada','grant':[" OWN("c", "logs", "'create'") "]");
	ACCEPTED("user.alter",
		 "'name':'ada','grant':[" OWN("d", "consumer-groups", "'describe'") "]");
	assert_string_equal(may(SEAL_READ, "a"), "user:ada");
	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_string_equal(may(SEAL_READ | CTL_IDENTITY_NO_ACLS, "a"), "");
	assert_int_equal(seal_ticket_rights(&ticket, "a"), 0);
	assert_int_equal(seal_ticket_rights_with_acls(&ticket, "a"), SEAL_READ);
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 0);
	ACCEPTED("user.alter", "'name':'ada','revoke':['r']");
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 1);
	assert_string_equal(may(CTL_IDENTITY_LOG_VERBS, "a"), "");
	assert_string_equal(may(CTL_RIGHT_CREATE, "a"), "user:ada");
	REFUSED("bad-argument", "user.alter",
		"'name':'ada','grant':[{'label':'x','verbs':['read']}]");
	REFUSED("bad-argument", "user.alter", "'name':'ada','grants':[]");
	REFUSED("bad-argument", "client.create",
		"'name':'p','public':true,'grant':[{'label':'x'}]");
}

static void trim_is_a_right_of_its_own(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);
	json_t *role = json_pack("{s:[{s:s, s:[s], s:s}]}", "grants", "resource", "logs", "verbs",
				 "trim", "pattern", "a*");
	json_t *session;

	(void)state;
	assert_int_equal(ctl_identity_record_version("role.create", role), 7);
	json_decref(role);
	ACCEPTED("role.create", "'name':'t','grants':[%s,%s]", LOGS("a*", "'trim'"),
		 LOGS("kafka.groups", "'trim'"));
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	ACCEPTED("user.create", "'name':'ada','roles':['t']");
	assert_string_equal(may(CTL_IDENTITY_TRIM, "ab"), "t");
	assert_string_equal(may(SEAL_ADMIN | CTL_RIGHT_DELETE, "ab"), "");
	assert_string_equal(may(CTL_IDENTITY_TRIM, "b"), "");
	assert_string_equal(may(CTL_IDENTITY_TRIM, "kafka.groups"), "");

	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_int_equal(seal_ticket_rights(&ticket, "ab"), 0);
	assert_int_equal(seal_ticket_rights_with_acls(&ticket, "ab") << SEAL_ACL_SHIFT, SEAL_TRIM);
	session = ctl_identity_patterns(rig_identity(), ADA);
	assert_int_equal(json_integer_value(json_object_get(session, "a*")), CTL_RIGHT_TRIM);
	json_decref(session);

	REFUSED("bad-argument", "user.alter",
		"'name':'ada','grant':[" OWN("t", "logs", "'trim'") "]");
	REFUSED("bad-argument", "role.create", "'name':'x','grants':[" GROUPS("a", "'trim'") "]");
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 0);
	ACCEPTED("role.alter", "'name':'t','grants':[]");
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 1);
}

static void a_replaced_credential_ends_the_logins(void **state)
{
	(void)state;
	ACCEPTED("user.create", "'name':'ada','scram_sha_256':'=a'");
	ACCEPTED("user.alter", "'name':'ada','scram_sha_256':'=a','scram_sha_512':'=b'");
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 0);
	ACCEPTED("user.alter", "'name':'ada','scram_sha_512':'off'");
	assert_int_equal(ctl_identity_policy(rig_identity())->count, 1);
}

static void an_admins_ticket_stays_out_of_the_control_log(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

	(void)state;
	ACCEPTED("user.create", "'name':'ada','roles':['admin']");
	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_true(ticket.monitors);
	assert_int_equal(seal_ticket_rights(&ticket, "orders"), SEAL_ALL_RIGHTS);
	assert_int_equal(seal_ticket_rights(&ticket, "_audit"), SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, "_control"), 0);
}

static void the_right_to_watch_nodes_opens_no_log(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

	(void)state;
	ACCEPTED("role.create", "'name':'r','grants':[{'resource':'nodes','verbs':['read']}]");
	ACCEPTED("user.create", "'name':'ada','roles':['r']");
	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_true(ticket.monitors);
	assert_int_equal(seal_ticket_rights(&ticket, "orders"), 0);
}

static void too_many_patterns_are_narrowed_or_covered(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);
	json_t *logs = rig_json("['" HASH HASH HASH "-2x','other','*','_control']");

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		ACCEPTED("role.create",
			 "'name':'r%u','grants':[" LOGS(HASH HASH HASH "-%u*", "'read'") "]", i, i);
	}
	ACCEPTED("user.create", "'name':'ada','roles':['r0','r1','r2','r3']");
	assert_false(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	ticket = seal_ticket_for("user:ada", 1);
	assert_true(ctl_identity_grant(rig_identity(), ADA, logs, &ticket));
	assert_false(ticket.monitors);
	assert_int_equal(seal_ticket_rights(&ticket, HASH HASH HASH "-2x"), SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, HASH HASH HASH "-2y"), 0);
	assert_int_equal(seal_ticket_rights(&ticket, "other"), 0);
	ACCEPTED("user.alter", "'name':'ada','roles':['r0','r1','r2','r3','reader']");
	ticket = seal_ticket_for("user:ada", 1);
	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_int_equal(ticket.grants_bytes, 3);
	json_decref(logs);
}

/* For every mix of grants, daemons and nodes agree: a prefix counts only beside admin on nodes. */
static void the_gateways_logs_need_their_names(void **state)
{
	static const char *const grants[] = {
		LOGS("*", "'read'"), LOGS("kafka.*", "'read'"), LOGS("kafka.groups", "'read'"),
		"{'resource':'nodes','verbs':['admin']}", "{'resource':'nodes','verbs':['read']}"};
	json_t *logs = rig_json("['kafka.groups']");

	(void)state;
	ACCEPTED("user.create", "'name':'ada'");
	for (unsigned i = 0; i < 5; i++)
		ACCEPTED("role.create", "'name':'r%u','grants':[%s]", i, grants[i]);
	ACCEPTED("role.create", "'name':'g','grants':[" GROUPS("*", "'consume'") "]");
	for (unsigned mix = 0; mix < 32; mix++) {
		bool is_allowed = (mix & 4) != 0 || ((mix & 3) != 0 && (mix & 8) != 0);
		char roles[64] = "'g'";

		for (unsigned i = 0; i < 5; i++) {
			if ((mix >> i & 1) != 0)
				(void)snprintf(roles + strlen(roles), sizeof(",'r0'"), ",'r%u'", i);
		}
		ACCEPTED("user.alter", "'name':'ada','roles':[%s]", roles);
		assert_int_equal(may(SEAL_READ, "kafka.groups")[0] != '\0', is_allowed);
		for (int is_narrow = 0; is_narrow <= 1; is_narrow++) {
			struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

			assert_true(ctl_identity_grant(rig_identity(), ADA, is_narrow ? logs : NULL,
						       &ticket));
			assert_int_equal(seal_ticket_rights(&ticket, "kafka.groups") &
						 ~(unsigned)SEAL_ADMIN,
					 SEAL_GROUP | (is_allowed ? SEAL_READ : 0));
		}
	}
	json_decref(logs);
}

static void the_gateways_logs_cost_no_administrator_its_ticket(void **state)
{
	struct seal_ticket ticket = seal_ticket_for("user:ada", 1);

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		ACCEPTED("role.create",
			 "'name':'r%u','grants':[" LOGS(HASH HASH "-%u*", "'read'") "]", i, i);
	}
	ACCEPTED("user.create", "'name':'ada','roles':['r0','r1','r2','r3','operator']");
	assert_true(ctl_identity_grant(rig_identity(), ADA, NULL, &ticket));
	assert_int_equal(seal_ticket_rights(&ticket, HASH HASH "-3") & SEAL_READ, SEAL_READ);
	assert_int_equal(seal_ticket_rights(&ticket, "kafka.transactions") & SEAL_ADMIN, 0);
}

static json_t *losses_by(const char *type, const char *args)
{
	struct ctl_identity *before = ctl_identity_copy(rig_identity());
	json_t *losses;

	ACCEPTED(type, "%s", args);
	losses = ctl_identity_losses(before, rig_identity());
	ctl_identity_destroy(before);
	return losses;
}

static void a_loss_is_what_no_other_role_makes_up_for(void **state)
{
	(void)state;
	ACCEPTED("role.create", "'name':'r','grants':[" LOGS("orders*", "'append','read'") "]");
	ACCEPTED("user.create", "'name':'ada','roles':['r','reader']");
	ACCEPTED("client.create", "'name':'shop','secret':'" HASH "','roles':['r','writer']");
	ACCEPTED("issuer.create", "'name':'corp','url':'https://c','audience':'q','claim':'groups',"
				  "'mappings':[{'value':'ops','role':'r'}]");
	rig_expect(
		losses_by("role.alter", "'name':'r','grants':[" LOGS("o*", "'append','read'") "]"),
		"[]");
	rig_expect(losses_by("role.alter", "'name':'r','grants':[" LOGS("o*", "'read'") "," LOGS(
						   "orders", "'append'") "]"),
		   "[{'subject':'user:ada','verb':'append','resource':'logs:o*'},"
		   "{'subject':'corp:groups=ops','verb':'append','resource':'logs:o*'}]");
	rig_expect(losses_by("issuer.delete", "'name':'corp'"),
		   "[{'subject':'corp:groups=ops','verb':'read','resource':'logs:o*'},"
		   "{'subject':'corp:groups=ops','verb':'append','resource':'logs:orders'}]");
	rig_expect(losses_by("role.delete", "'name':'r'"),
		   "[{'subject':'user:ada','verb':'append','resource':'logs:orders'}]");
	rig_expect(losses_by("user.alter", "'name':'ada','roles':['admin']"), "[]");
	rig_expect(losses_by("client.alter", "'name':'shop','roles':['reader']"),
		   "[{'subject':'client:shop','verb':'append','resource':'logs:*'},"
		   "{'subject':'client:shop','verb':'consume','resource':'consumer-groups:*'}]");
}

static void tickets_of_others_stay(void **state)
{
	struct ctl_identity_token ada;
	struct ctl_identity_token bob;
	struct ctl_identity_token root;

	(void)state;
	ACCEPTED("role.create", "'name':'r','grants':[" LOGS("*", "'read'") "]");
	ACCEPTED("user.create", "'name':'ada','roles':['r']");
	ACCEPTED("user.create", "'name':'bob'");
	ada = rig_token("user:ada", NULL, NULL);
	bob = rig_token("user:bob", NULL, NULL);
	root = rig_token("uid:0", NULL, NULL);
	ACCEPTED("user.alter", "'name':'bob','roles':['reader']");
	ACCEPTED("role.alter", "'name':'r','grants':[]");
	assert_true(rig_is_void(ada));
	assert_false(rig_is_revoked(ada));
	assert_false(rig_is_void(bob) || rig_is_void(root));
	ACCEPTED("user.alter", "'name':'bob','uid':0");
	assert_true(rig_is_void(root));
}

static void a_verifier_needs_version_5_and_ends_with_its_password(void **state)
{
	(void)state;
	ACCEPTED("user.create", "'name':'ada','password':'" PASSWORD "a','scram':'verifier'");
	ACCEPTED("user.alter", "'name':'ada','roles':['reader']");
	ACCEPTED("user.alter", "'name':'ada','password':'" PASSWORD "b'");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		RIG_TEST(the_built_in_roles),
		RIG_TEST(a_role_covers_its_patterns_and_verbs_only),
		RIG_TEST(services_have_their_own_verbs_and_patterns),
		RIG_TEST(consumer_groups_are_granted_apart_from_logs),
		RIG_TEST(own_grants_change_one_by_one),
		RIG_TEST(trim_is_a_right_of_its_own),
		RIG_TEST(a_replaced_credential_ends_the_logins),
		RIG_TEST(an_admins_ticket_stays_out_of_the_control_log),
		RIG_TEST(the_right_to_watch_nodes_opens_no_log),
		RIG_TEST(too_many_patterns_are_narrowed_or_covered),
		RIG_TEST(the_gateways_logs_need_their_names),
		RIG_TEST(the_gateways_logs_cost_no_administrator_its_ticket),
		RIG_TEST(a_loss_is_what_no_other_role_makes_up_for),
		RIG_TEST(tickets_of_others_stay),
		RIG_TEST(a_verifier_needs_version_5_and_ends_with_its_password),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
