/*
 * What a client may register, the refusals, and how instances are spread over daemons.
 */
#include "consensus/base/prng.h"
#include "control/shared/base/json.h"
#include "control/shared/registry/order.h"
#include "tests/unit/services/registry/rig.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define JSON registry_rig_json
#define AT "'address':'h','port':1,"

static struct ctl_registry_refusal refusal;

/* Takes `given` over. */
static json_t *check(json_t *given)
{
	json_t *normal = ctl_registration_check(given, "s", NULL, &refusal);

	json_decref(given);
	return normal;
}

static void assert_refused(json_t *given, const char *words)
{
	assert_null(check(given));
	if (strstr(refusal.detail, words) == NULL)
		fail_msg("'%s' lacks '%s'", refusal.detail, words);
}

static void fills_in_defaults(void **state)
{
	json_t *normal = check(JSON("{'address':'10.0.0.7','port':80,'zone':null}"));
	json_t *wanted = JSON("{'service':'s','id':'10.0.0.7:80','address':'10.0.0.7','port':80,"
			      "'scheme':'http','weight':1,'zone':'','tags':[],'metadata':{},"
			      "'check':null,'remove_after_ms':3600000}");

	(void)state;
	assert_true(json_equal(normal, wanted));
	json_decref(normal);
	json_decref(wanted);
}

static void reads_what_people_write(void **state)
{
	static const char *const cases[][3] = {
		{"'address':'[FD00:0::1]','port':'8080'", "id", "'[fd00::1]:8080'"},
		{"'address':'::ffff:10.0.0.1','port':1", "address", "'10.0.0.1'"},
		{"'address':'Web_1.Example.','port':1", "address", "'web_1.example.'"},
		{"'address':'4f3a9c01','port':1", "address", "'4f3a9c01'"},
		{AT "'tags':['b','é','a','b']", "tags", "['a','b','é']"},
		{AT "'remove_after':'1h30m'", "remove_after_ms", "5400000"},
		{AT "'remove_after_ms':0", "remove_after_ms", "0"},
		{AT "'remove_after_ms':'250'", "remove_after_ms", "250"},
		{AT "'check':{'kind':'none'}", "check", "null"},
		{AT "'check':{'kind':'ttl','ttl':'1.5s'}", "check", "{'kind':'ttl','ttl_ms':1500}"},
		{AT "'check':{'kind':'tcp','interval_ms':'1s'}", "check",
		 "{'kind':'tcp','interval_ms':1000,'timeout_ms':1000,'failures':3,'passes':1}"},
		{AT "'check':{'kind':'http'}", "check",
		 "{'kind':'http','path':'/','interval_ms':10000,'timeout_ms':2000,'failures':3,"
		 "'passes':1}"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		json_t *normal = check(JSON("{%s}", cases[i][0]));
		json_t *wanted = JSON("%s", cases[i][2]);

		if (!json_equal(json_object_get(normal, cases[i][1]), wanted)) {
			fail_msg("%s: %s", cases[i][0],
				 normal != NULL ? "differs" : refusal.detail);
		}
		json_decref(normal);
		json_decref(wanted);
	}
}

static void names_the_mistake(void **state)
{
	static const char *const cases[][2] = {
		{"'port':1", "'address' is missing"},
		{"'address':'h'", "'port' is missing"},
		{"'adress':'h','port':1", "did you mean 'address'"},
		{"'address':'h','port':0", "from 1 to 65535"},
		{"'address':'h','port':65536", "from 1 to 65535"},
		{"'address':'h','port':-1", "from 1 to 65535"},
		{"'address':'h','port':1.5", "whole number"},
		{"'address':'http://h','port':1", "without a scheme"},
		{"'address':'h:80','port':1", "without a scheme or a port"},
		{"'address':'u@h','port':1", "neither"},
		{"'address':'a..b','port':1", "neither"},
		{"'address':'[h]','port':1", "neither"},
		{"'address':'127.1','port':1", "neither"},
		{"'address':'0x7f000001','port':1", "neither"},
		{"'address':'bücher','port':1", "xn--"},
		{"'address':'0.0.0.0','port':1", "no client can connect"},
		{"'address':'::','port':1", "no client can connect"},
		{AT "'service':'t'", "the request is for 's'"},
		{AT "'id':7", "not a text"},
		{AT "'id':''", "is empty"},
		{AT "'id':'..'", "URL"},
		{AT "'id':'a '", "blank"},
		{AT "'id':' a'", "blank"},
		{AT "'id':'a/b'", "URL"},
		{AT "'id':'a\\u001b[2J'", "'a?[2J'"},
		{AT "'zone':'\\u009b'", "control character"},
		{AT "'scheme':'ftp'", "https"},
		{AT "'weight':0", "from 1 to 10000"},
		{AT "'tags':'a'", "not a list"},
		{AT "'tags':[1]", "a tag is not a text"},
		{AT "'metadata':[]", "not an object"},
		{AT "'metadata':{'z':1,'k':2}", "the value of 'k' is not a text"},
		{AT "'metadata':{'':'v'}", "is empty"},
		{AT "'check':'ttl'", "needs a 'kind'"},
		{AT "'check':{'kind':'ttl'}", "'ttl_ms' must be a time"},
		{AT "'check':{'kind':'ttl','ttl':10}", "'ttl' must be a time"},
		{AT "'check':{'kind':'ttl','ttl':'1000'}", "'ttl' must be a time"},
		{AT "'check':{'kind':'ttl','ttl_ms':99}", "from 100"},
		{AT "'check':{'kind':'ttl','ttl':'1s','ttl_ms':1000}", "leave one out"},
		{AT "'check':{'kind':'tcp','path':'/'}", "a TCP check has no member 'path'"},
		{AT "'check':{'kind':'tcp','timeout':'11s'}", "longer than its interval"},
		{AT "'check':{'kind':'tcp','interval':'1h','timeout':'61s'}", "to 60000"},
		{AT "'check':{'kind':'http','path':'@other/'}", "begin it with '/'"},
		{AT "'check':{'kind':'http','path':'/a b'}", "percent-encode"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_refused(JSON("{%s}", cases[i][0]), cases[i][1]);
	assert_refused(JSON("[]"), "JSON object");
	assert_false(ctl_service_check_name("a\xff", &refusal));
	assert_string_equal(refusal.problem, "bad-name");
	assert_true(ctl_json_is_clean(refusal.detail));
	assert_false(ctl_service_check_name(NULL, &refusal));
}

static json_t *with_many(unsigned tags, unsigned pairs, int value_bytes)
{
	json_t *given = JSON("{" AT "'tags':[],'metadata':{}}");
	char key[16];

	for (unsigned i = 0; i < tags; i++)
		ctl_json_append(json_object_get(given, "tags"), JSON("'%u'", i));
	for (unsigned i = 0; i < pairs; i++) {
		(void)snprintf(key, sizeof(key), "%u", i);
		ctl_json_set(json_object_get(given, "metadata"), key,
			     JSON("'%*s'", value_bytes, ""));
	}
	return given;
}

static void assert_accepted(json_t *given)
{
	json_t *normal = check(given);

	assert_non_null(normal);
	json_decref(normal);
}

static void holds_its_limits(void **state)
{
	(void)state;
	assert_accepted(with_many(CTL_INSTANCE_TAGS_MAX, CTL_INSTANCE_PAIRS_MAX, 100));
	assert_refused(with_many(CTL_INSTANCE_TAGS_MAX + 1, 0, 0), "at most 64");
	assert_refused(with_many(0, CTL_INSTANCE_PAIRS_MAX + 1, 0), "at most 64");
	assert_accepted(with_many(0, 7, CTL_INSTANCE_VALUE_MAX));
	assert_refused(with_many(0, 1, CTL_INSTANCE_VALUE_MAX + 1), "shorten it to 1024");
	assert_refused(with_many(0, 8, CTL_INSTANCE_VALUE_MAX), "the limit is 8192");
	assert_accepted(JSON("{" AT "'id':'%0*d'}", CTL_INSTANCE_ID_MAX, 0));
	assert_refused(JSON("{" AT "'id':'%0*d'}", CTL_INSTANCE_ID_MAX + 1, 0), "shorten");
	assert_accepted(JSON("{'address':'%063d.%063d.%063d.x%060d','port':65535}", 0, 0, 0, 0));
	assert_refused(JSON("{'address':'%064d.x','port':1}", 0), "neither");
}

static void a_client_cannot_set_the_source(void **state)
{
	json_t *normal = check(JSON("{" AT "'source':'files:1','owner':'user:root'}"));

	(void)state;
	assert_non_null(normal);
	assert_null(json_object_get(normal, "source"));
	assert_null(json_object_get(normal, "owner"));
	json_decref(normal);
}

static json_t *draw_text(struct qr_prng *prng)
{
	static const char *const parts[] = {"a",	   "Z", " ", "\"", "\\",   "%s",
					    "<",	   "é", "ع", "注", "🙂", "\xe2\x80\x8f",
					    "\xe2\x80\xa8"};
	char text[64] = "";
	char *end = text;

	for (uint64_t count = 1 + qr_prng_below(prng, 8); count > 0; count--)
		end = stpcpy(end, parts[qr_prng_below(prng, sizeof(parts) / sizeof(parts[0]))]);
	return json_string(text);
}

/* What was registered is what a lookup shows, and sending that back changes nothing. */
static json_t *draw_name(struct qr_prng *prng)
{
	json_t *text = draw_text(prng);
	json_t *name = json_sprintf("<%s>", json_string_value(text));

	json_decref(text);
	return name;
}

static void round_trip(struct qr_prng *prng)
{
	struct ctl_registry *registry = ctl_registry_create();
	json_t *key = draw_text(prng);
	json_t *given = json_pack("{so so ss si so s[o] s{so}}", "service", draw_name(prng), "id",
				  draw_name(prng), "address", "h", "port", 1, "zone",
				  draw_text(prng), "tags", draw_text(prng), "metadata",
				  json_string_value(key), draw_text(prng));
	json_t *normal = ctl_registration_check(given, NULL, NULL, &refusal);
	const struct ctl_instance *instance;
	const char *name;
	json_t *shown;
	json_t *value;

	assert_true(registry_rig_apply(registry, CTL_RECORD_REGISTER, NULL, json_string_value(key),
				       json_pack("{s[o]}", "instances", normal))
			    .accepted);
	instance = ctl_registry_instance(registry, ctl_json_word(given, "service"),
					 ctl_json_word(given, "id"));
	assert_string_equal(instance->metadata[0].key, json_string_value(key));
	assert_null(strstr(instance->json, "\xe2\x80"));
	shown = json_loadb(instance->json, instance->json_bytes, 0, NULL);
	json_object_foreach(given, name, value)
		assert_true(json_equal(value, json_object_get(shown, name)));
	normal = ctl_registration_check(shown, NULL, NULL, &refusal);
	assert_true(ctl_registration_is_same(normal, instance));
	ctl_json_set(normal, "port", json_integer(2));
	assert_false(ctl_registration_is_same(normal, instance));
	ctl_registry_destroy(registry_rig_copy(registry));
	ctl_registry_destroy(registry);
	json_decref(normal);
	json_decref(shown);
	json_decref(given);
	json_decref(key);
}

static void texts_of_any_script_stay_as_they_are(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned i = 0; i < 500; i++)
		round_trip(&prng);
}

static void daemons_share_evenly_and_keep_theirs(void **state)
{
	const qr_nodes five = 0x3e;
	struct ctl_registry *registry = ctl_registry_create();
	unsigned counts[6] = {0};

	(void)state;
	for (uint32_t i = 0; i < 5000; i++) {
		const struct ctl_instance *instance;
		qr_node node;

		(void)registry_rig_apply(
			registry, CTL_RECORD_REGISTER, NULL, "ada",
			JSON("{'instances':[{" AT "'service':'s','id':'%05u'}]}", i));
		instance = ctl_order_at(ctl_registry_at(registry, 0)->instances, i);
		node = ctl_instance_assigned(instance, five);
		counts[node]++;
		assert_true(node == 3 ||
			    ctl_instance_assigned(instance, five & ~qr_nodes_of(3)) == node);
		assert_int_equal(ctl_instance_assigned(instance, 0), 0);
	}
	for (qr_node node = 1; node <= 5; node++)
		assert_in_range(counts[node], 900, 1100);
	ctl_registry_destroy(registry);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fills_in_defaults),
		cmocka_unit_test(reads_what_people_write),
		cmocka_unit_test(names_the_mistake),
		cmocka_unit_test(holds_its_limits),
		cmocka_unit_test(a_client_cannot_set_the_source),
		cmocka_unit_test(texts_of_any_script_stay_as_they_are),
		cmocka_unit_test(daemons_share_evenly_and_keep_theirs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
