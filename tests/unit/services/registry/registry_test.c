/*
 * The registry, record by record: owners, repeated requests, health, and the daemons.
 */
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/services/registry/rig.h"
#include "tests/unit/unit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define JSON registry_rig_json
#define AT "'address':'h','port':1"
#define TTL AT ",'check':{'kind':'ttl','ttl_ms':5000}"
#define TCP AT ",'check':{'kind':'tcp'}"
#define ITEM "'service':'s','id':'a','registered':1"

#define ASSERT_GIVES(outcome, name, number)                                                        \
	do {                                                                                       \
		struct ctl_outcome got = outcome;                                                  \
		assert_string_equal(got.accepted ? "" : got.detail, "");                           \
		assert_true(json_is_integer(json_object_get(got.values, name)));                   \
		assert_int_equal(ctl_json_number(got.values, name), number);                       \
	} while (0)
#define ASSERT_REFUSED(outcome, code)                                                              \
	do {                                                                                       \
		uint64_t before = ctl_registry_index(registry);                                    \
		struct ctl_outcome got = outcome;                                                  \
		assert_string_equal(got.accepted ? "accepted" : got.problem, code);                \
		assert_int_equal(ctl_registry_index(registry), before);                            \
	} while (0)

static struct ctl_registry *registry;

static int set_up(void **state)
{
	(void)state;
	registry = ctl_registry_create();
	return 0;
}

/* Restoring checks the invariants and the digest. */
static int tear_down(void **state)
{
	(void)state;
	ctl_registry_destroy(registry_rig_copy(registry));
	ctl_registry_destroy(registry);
	return 0;
}

static struct ctl_outcome ask(const char *type, const char *by, json_t *args)
{
	return registry_rig_apply(registry, type, NULL, by, args);
}

static struct ctl_outcome put(const char *by, const char *service, const char *id,
			      const char *members)
{
	return ask(CTL_RECORD_REGISTER, by,
		   JSON("{'instances':[{'service':'%s','id':'%s',%s}]}", service, id, members));
}

static struct ctl_outcome take(const char *by, const char *id, bool is_admin)
{
	return ask(CTL_RECORD_DEREGISTER, by,
		   JSON("{'instances':[{'service':'s','id':'%s'}],'admin':%s}", id,
			is_admin ? "true" : "false"));
}

/* What a daemon would write now. */
static json_t *write_report(qr_node daemon, const char *lists)
{
	const struct ctl_registry_daemons *daemons = ctl_registry_daemons(registry);

	return JSON("{'daemon':%u,'after':%" PRIu64 ",'roster':%" PRIu64 "%s%s}", daemon,
		    daemons->reports[daemon], daemons->roster, lists[0] != '\0' ? "," : "", lists);
}

static struct ctl_outcome report(qr_node daemon, const char *lists)
{
	return ask(CTL_RECORD_REPORT, "node", write_report(daemon, lists));
}

static const struct ctl_instance *the_instance(void)
{
	return ctl_registry_instance(registry, "s", "a");
}

/* Daemons 1 and 2 come up. @return the one that is assigned to the instance. */
static qr_node start_two(void)
{
	ASSERT_GIVES(report(1, ""), "applied", 0);
	ASSERT_GIVES(report(2, ""), "applied", 0);
	return ctl_instance_assigned(the_instance(), ctl_registry_daemons(registry)->live);
}

static enum ctl_registry_change_kind newest_kind(void)
{
	return ctl_registry_change(registry, ctl_registry_index(registry))->kind;
}

/* ---- clients ---- */

static void registering_again_changes_nothing(void **state)
{
	const struct ctl_instance *first;
	char *brief;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", AT ",'tags':['x','y']"), "created", 1);
	first = ctl_instance_keep(the_instance());
	ASSERT_GIVES(put("ada", "s", "a", "'tags':['y','x'],'weight':1," AT), "index", 1);
	assert_ptr_equal(the_instance(), first);
	ASSERT_GIVES(put("ada", "s", "a", AT), "changed", 1);
	assert_int_equal(newest_kind(), CTL_REGISTRY_UPDATED);
	assert_false(ctl_instance_has_tag(the_instance(), "x"));
	assert_true(ctl_instance_has_tag(first, "x"));
	brief = ctl_heap_print("%.*s}", (int)first->brief_bytes, first->json);
	assert_string_equal(
		strstr(brief, ",\"owner\""),
		",\"owner\":\"ada\",\"index\":1,\"registered\":1,\"health\":\"passing\","
		"\"cause\":\"\",\"since_ms\":0}");
	free(brief);
	ctl_instance_drop(first);
}

static void a_name_is_its_owners_until_deleted(void **state)
{
	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", AT), "created", 1);
	ASSERT_REFUSED(put("bob", "s", "a", AT), "not-owner");
	ASSERT_REFUSED(put("bob", "s", "b", AT), "not-owner");
	ASSERT_REFUSED(put("bob", "S", "a", AT), "name-taken");
	ASSERT_REFUSED(put("ada", "S", "a", AT), "name-taken");
	ASSERT_REFUSED(take("bob", "a", false), "not-owner");
	ASSERT_REFUSED(ask(CTL_RECORD_DELETE, "bob", JSON("{'service':'s'}")), "not-owner");
	ASSERT_REFUSED(ask(CTL_RECORD_REGISTER, "bob",
			   JSON("{'admin':true,'instances':[{'service':'s'," AT "}]}")),
		       "bad-argument");
	assert_null(ctl_registry_find(registry, "S"));
	assert_string_equal(ctl_registry_find_folded(registry, "S")->name, "s");

	ASSERT_GIVES(take("bob", "a", true), "removed", 1);
	ASSERT_REFUSED(take("ada", "a", false), "no-such-instance");
	ASSERT_REFUSED(put("bob", "s", "a", AT), "not-owner");
	ASSERT_GIVES(put("ada", "s", "a", AT), "created", 1);
	ASSERT_GIVES(ask(CTL_RECORD_DELETE, "bob", JSON("{'service':'s','admin':true}")), "removed",
		     1);
	assert_string_equal(ctl_registry_change(registry, 4)->service, "s");
	assert_int_equal(ctl_registry_totals(registry).size_bytes, 0);
	ASSERT_REFUSED(take("ada", "a", false), "no-such-service");
	ASSERT_GIVES(put("bob", "S", "a", AT), "index", 5);
}

static void a_batch_has_all_of_its_effect_or_none(void **state)
{
	static const char *const seconds[][2] = {
		{"{'service':'t','id':'a'}", "bad-argument"},
		{"{'service':'n','id':'a'," AT "}", "bad-argument"},
		{"{'service':'N','id':'b'," AT "}", "name-taken"},
		{"{'service':'s','id':'b'," AT "}", "not-owner"},
		{"{'service':'t','address':'h','port':'1'}", "bad-argument"},
	};

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", AT), "created", 1);
	for (size_t i = 0; i < sizeof(seconds) / sizeof(seconds[0]); i++) {
		ASSERT_REFUSED(ask(CTL_RECORD_REGISTER, "bob",
				   JSON("{'instances':[{'service':'n','id':'a'," AT "},%s]}",
					seconds[i][0])),
			       seconds[i][1]);
	}
	assert_null(ctl_registry_find(registry, "n"));
	ASSERT_REFUSED(ask(CTL_RECORD_REGISTER, "bob", JSON("{'instances':[]}")), "bad-argument");
	for (const char *id = "ab"; *id != '\0'; id++) {
		ASSERT_REFUSED(ask(CTL_RECORD_DEREGISTER, "ada",
				   JSON("{'instances':[{'service':'s','id':'a'},"
					"{'service':'s','id':'%c'}]}",
					*id)),
			       *id == 'a' ? "bad-argument" : "no-such-instance");
	}
}

static void a_repeated_request_gets_its_first_outcome(void **state)
{
	json_t *args = JSON("{'instances':[{'service':'s','id':'a'," AT "}]}");
	struct ctl_outcome again;
	struct ctl_registry *restored;

	(void)state;
	ASSERT_GIVES(
		registry_rig_apply(registry, CTL_RECORD_REGISTER, "x", "ada", json_incref(args)),
		"created", 1);
	ASSERT_REFUSED(
		registry_rig_apply(registry, CTL_RECORD_REGISTER, "y", "bob", json_incref(args)),
		"not-owner");
	ASSERT_GIVES(ask(CTL_RECORD_DELETE, "ada", JSON("{'service':'s'}")), "removed", 1);
	restored = registry_rig_copy(registry);
	ctl_registry_destroy(registry);
	registry = restored;

	again = registry_rig_apply(registry, CTL_RECORD_REGISTER, "x", "ada",
				   JSON("{'instances':[{" AT ",'id':'a','service':'s'}]}"));
	assert_true(again.repeated && again.offset == 0);
	ASSERT_GIVES(again, "index", 1);
	assert_null(the_instance());
	ASSERT_REFUSED(
		registry_rig_apply(registry, CTL_RECORD_REGISTER, "y", "bob", json_incref(args)),
		"not-owner");
	ASSERT_REFUSED(registry_rig_apply(registry, CTL_RECORD_REGISTER, "x", "bob", args),
		       "id-taken");
	ASSERT_REFUSED(registry_rig_apply(registry, CTL_RECORD_REGISTER, "x", "ada",
					  JSON("{'instances':[{'service':'s','id':'b'," AT "}]}")),
		       "id-taken");
}

static void a_rehearsal_changes_nothing(void **state)
{
	static const char *const cases[][3] = {
		{CTL_RECORD_REGISTER, "{'instances':[{'service':'s'," AT "}]}", "created"},
		{CTL_RECORD_DEREGISTER, "{'instances':[{'service':'s','id':'a'}]}", "removed"},
		{CTL_RECORD_DELETE, "{'service':'s'}", "removed"},
	};
	struct ctl_registry_refusal refusal;
	uint64_t digest;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", AT), "created", 1);
	digest = ctl_registry_digest(registry);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		json_t *args = JSON("%s", cases[i][1]);
		json_t *values =
			ctl_registry_rehearse(registry, cases[i][0], "ada", args, &refusal);

		assert_int_equal(ctl_json_number(values, cases[i][2]), 1);
		assert_null(ctl_registry_rehearse(registry, cases[i][0], "bob", args, &refusal));
		assert_string_equal(refusal.problem, "not-owner");
		json_decref(values);
		json_decref(args);
	}
	assert_true(ctl_registry_digest(registry) == digest);
}

static bool note_id(const struct ctl_instance *instance, void *ids)
{
	ctl_heap_add(ids, "%s", instance->id);
	return strcmp(instance->id, "d") != 0;
}

static void lookups_are_ordered(void **state)
{
	const struct ctl_registry_service *service;
	char *ids = NULL;

	(void)state;
	for (const char *id = "ecadb"; *id != '\0'; id++)
		ASSERT_GIVES(put("ada", "s", (char[]){*id, 0}, *id % 2 ? AT : TCP), "created", 1);
	ASSERT_GIVES(put("ada", "T", "y", AT), "created", 1);
	ASSERT_GIVES(put("ada", "r", "x", AT), "created", 1);
	assert_string_equal(ctl_registry_at(registry, ctl_registry_after(registry, "s"))->name,
			    "T");
	service = ctl_registry_at(registry, 1);
	assert_true(service->created == 1 && service->index == 5);
	assert_memory_equal(service->counts, ((uint32_t[]){3, 2, 5}), sizeof(service->counts));
	assert_false(ctl_registry_walk(service, CTL_INSTANCE_CRITICAL, NULL, note_id, &ids));
	assert_true(ctl_registry_walk(service, CTL_INSTANCE_PASSING, "a", note_id, &ids));
	assert_false(ctl_registry_walk_all(registry, note_id, &ids));
	assert_string_equal(ids, "bdcexabcd");
	free(ids);
}

static struct ctl_outcome apply_text(const char *text)
{
	struct ctl_outcome outcome;

	ctl_registry_apply(registry, ctl_registry_next(registry), text, strlen(text), &outcome);
	return outcome;
}

static void what_is_no_record_is_skipped(void **state)
{
	(void)state;
	ASSERT_REFUSED(apply_text(""), "no-record");
	ASSERT_REFUSED(apply_text("{\"v\":1,\"type\":\"service.delete\"}"), "no-record");
	ASSERT_REFUSED(ask("service.rename", "ada", JSON("{}")), "unknown-type");
	ASSERT_REFUSED(ask(CTL_RECORD_DELETE, "ada", JSON("{'service':'%65536s'}", "")),
		       "no-record");
	assert_int_equal(ctl_registry_later(registry), 0);
	ASSERT_REFUSED(apply_text("{\"v\":3}"), "later-version");
	ASSERT_REFUSED(apply_text("{\"v\":2}"), "later-version");
	assert_int_equal(ctl_registry_later(registry), 2);
	ctl_registry_pass(registry, 9, "#", 1);
	assert_int_equal(ctl_registry_skipped(registry), 6);
	assert_int_equal(ctl_registry_next(registry), 10);
	assert_true(ctl_registry_was_last(registry, "#", 1));
	assert_false(ctl_registry_was_last(registry, "!", 1));
}

/* ---- daemons ---- */

#define PASSES "'verdicts':[{" ITEM ",'health':'passing'}]"
#define FAILS(cause) "'verdicts':[{" ITEM ",'health':'critical','cause':'" cause "'}]"
#define HOLDS "'holds':[{" ITEM "}]"
#define LAPSES(holder) "'lapses':[{" ITEM ",'holder':" #holder "}]"

static void put_down(qr_node by, qr_node of)
{
	char *downs = ctl_heap_print("'downs':[{'of':%u,'doubt':%llu}]", of,
				     (unsigned long long)ctl_registry_next(registry));
	char *doubts = ctl_heap_print("'doubts':[{'of':%u}]", of);

	ASSERT_GIVES(report(by, doubts), "applied", 1);
	ASSERT_GIVES(report(by, downs), "applied", 1);
	free(doubts);
	free(downs);
}

static void only_the_assigned_daemon_judges(void **state)
{
	json_t *late;
	qr_node assigned;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TCP), "created", 1);
	assert_string_equal(the_instance()->cause, "not checked yet");
	assigned = start_two();
	ASSERT_GIVES(report(3 - assigned, PASSES), "ignored", 1);
	ASSERT_GIVES(report(assigned, HOLDS "," LAPSES(0)), "ignored", 2);
	ASSERT_GIVES(report(assigned, FAILS("no\\nroute")), "index", 2);
	assert_string_equal(the_instance()->cause, "no?route");
	assert_true(the_instance()->since_ms == 0 && the_instance()->history_count == 1);
	ASSERT_GIVES(report(assigned, PASSES), "index", 3);
	ASSERT_GIVES(report(assigned, PASSES), "index", 3);
	for (unsigned i = 0; i < 7; i++)
		ASSERT_GIVES(report(assigned, i % 2 ? PASSES : FAILS("x")), "index", 4 + i);
	assert_int_equal(the_instance()->history_count, CTL_INSTANCE_HISTORY_MAX);
	assert_int_equal(the_instance()->since_ms, ctl_registry_next(registry) - 1);

	/* The same daemons are live again, but the verdict is from before. */
	late = write_report(assigned, PASSES);
	ASSERT_GIVES(report(3, ""), "applied", 0);
	put_down(3 - assigned, 3);
	ASSERT_GIVES(ask(CTL_RECORD_REPORT, "node", late), "ignored", 1);
}

static void a_probed_instance_keeps_its_health_at_the_same_target(void **state)
{
	qr_node assigned;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TCP), "created", 1);
	assigned = start_two();
	ASSERT_GIVES(report(assigned, PASSES), "applied", 1);
	ASSERT_GIVES(put("ada", "s", "a", TCP ",'tags':['new']"), "changed", 1);
	assert_int_equal(the_instance()->registered, 1);
	ASSERT_GIVES(put("ada", "s", "a", AT ",'check':{'kind':'tcp','passes':2}"), "changed", 1);
	ASSERT_GIVES(report(assigned, FAILS("about the old check")), "ignored", 1);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_PASSING);
	ASSERT_GIVES(put("ada", "s", "a", "'address':'h','port':2,'check':{'kind':'tcp'}"),
		     "changed", 1);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_CRITICAL);
}

static void the_last_lapse_makes_it_critical(void **state)
{
	qr_node assigned;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TTL), "created", 1);
	assigned = start_two();
	ASSERT_GIVES(report(3 - assigned, LAPSES(0)), "ignored", 1);
	ASSERT_GIVES(report(assigned, FAILS("it has no probe")), "ignored", 1);
	ASSERT_GIVES(report(assigned, LAPSES(0)), "index", 2);
	assert_string_equal(the_instance()->cause, "no renewal within its TTL of 5 s");
	ASSERT_GIVES(report(1, HOLDS), "index", 3);
	ASSERT_GIVES(report(2, HOLDS), "index", 3);
	ASSERT_GIVES(report(assigned, LAPSES(0)), "ignored", 1);
	ASSERT_GIVES(report(1, LAPSES(2)), "ignored", 1);
	ASSERT_GIVES(report(2, LAPSES(1)), "ignored", 1);
	ASSERT_GIVES(report(1, LAPSES(1)), "index", 3);
	ASSERT_GIVES(report(2, LAPSES(2)), "index", 4);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_CRITICAL);
	ASSERT_GIVES(put("ada", "s", "a", TTL ",'zone':'b'"), "changed", 1);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_PASSING);
}

static void a_late_lapse_does_nothing(void **state)
{
	json_t *late;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TTL), "created", 1);
	ASSERT_GIVES(report(1, HOLDS), "applied", 1);
	late = write_report(1, LAPSES(1));
	ASSERT_GIVES(report(1, HOLDS), "applied", 1);
	ASSERT_REFUSED(ask(CTL_RECORD_REPORT, "node", late), "stale-report");
	assert_int_equal(the_instance()->holders, qr_nodes_of(1));
}

static void a_dead_daemon_keeps_its_holds(void **state)
{
	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TTL), "created", 1);
	ASSERT_GIVES(report(1, HOLDS), "applied", 1);
	ASSERT_GIVES(report(2, HOLDS), "applied", 1);
	put_down(2, 1);
	ASSERT_GIVES(report(2, LAPSES(2)), "applied", 1);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_PASSING);
	ASSERT_GIVES(report(2, LAPSES(1)), "applied", 1);
	assert_int_equal(the_instance()->health, CTL_INSTANCE_CRITICAL);
}

static void only_what_stayed_critical_is_removed(void **state)
{
	qr_node assigned;

	(void)state;
	ASSERT_GIVES(put("ada", "s", "a", TCP), "created", 1);
	assigned = start_two();
	ASSERT_GIVES(report(assigned, PASSES ",'removals':[{" ITEM ",'index':2}]"), "ignored", 1);
	ASSERT_GIVES(report(assigned, FAILS("") ",'removals':[{" ITEM ",'index':1}]"), "ignored",
		     1);
	ASSERT_GIVES(report(3 - assigned, "'removals':[{" ITEM ",'index':3}]"), "ignored", 1);
	ASSERT_GIVES(put("ada", "s", "a", TCP ",'remove_after_ms':0"), "index", 4);
	ASSERT_GIVES(report(assigned, "'removals':[{" ITEM ",'index':4}]"), "ignored", 1);
	ASSERT_GIVES(put("ada", "s", "a", TCP), "index", 5);
	ASSERT_GIVES(report(assigned, "'removals':[{" ITEM ",'index':5}]"), "applied", 1);
	assert_int_equal(newest_kind(), CTL_REGISTRY_EXPIRED);
	assert_null(the_instance());
	assert_string_equal(ctl_registry_find(registry, "s")->owner, "ada");
}

static void a_daemon_that_answers_stays_live(void **state)
{
	const struct ctl_registry_daemons *daemons = ctl_registry_daemons(registry);

	(void)state;
	ASSERT_GIVES(report(2, ""), "applied", 0);
	ASSERT_GIVES(report(1, "'doubts':[{'of':1},{'of':3},{'of':258}],'downs':[{'of':2}]"),
		     "ignored", 4);
	ASSERT_GIVES(report(1, "'doubts':[{'of':2}]"), "applied", 1);
	assert_int_equal(daemons->doubts[2], 2);
	ASSERT_GIVES(report(2, ""), "applied", 0);
	ASSERT_GIVES(report(1, "'doubts':[{'of':2}],'downs':[{'of':2,'doubt':2}]"), "ignored", 1);
	ASSERT_GIVES(report(3, "'doubts':[{'of':2}],'downs':[{'of':2,'doubt':4}]"), "applied", 2);
	assert_int_equal(daemons->live, qr_nodes_of(1) | qr_nodes_of(3));
	assert_int_equal(daemons->doubted, 0);
	ASSERT_GIVES(report(1, "'downs':[{'of':1}]"), "ignored", 1);
	ASSERT_REFUSED(report(0, ""), "bad-argument");
	ASSERT_REFUSED(report(2, "'holds':{}"), "bad-argument");
	assert_int_equal(daemons->roster, 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(registering_again_changes_nothing),
		TEST(a_name_is_its_owners_until_deleted),
		TEST(a_batch_has_all_of_its_effect_or_none),
		TEST(a_repeated_request_gets_its_first_outcome),
		TEST(a_rehearsal_changes_nothing),
		TEST(lookups_are_ordered),
		TEST(what_is_no_record_is_skipped),
		TEST(only_the_assigned_daemon_judges),
		TEST(a_probed_instance_keeps_its_health_at_the_same_target),
		TEST(the_last_lapse_makes_it_critical),
		TEST(a_late_lapse_does_nothing),
		TEST(a_dead_daemon_keeps_its_holds),
		TEST(only_what_stayed_critical_is_removed),
		TEST(a_daemon_that_answers_stays_live),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
