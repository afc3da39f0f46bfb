/*
 * Snapshots: while the registry changes, when they are damaged, and as the format's page shows one.
 */
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/services/registry/rig.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define JSON registry_rig_json

static void put(struct ctl_registry *registry, unsigned id, unsigned port)
{
	assert_true(registry_rig_apply(registry, CTL_RECORD_REGISTER, NULL, "ada",
				       JSON("{'instances':[{'service':'s','id':'%u','address':'h',"
					    "'port':%u,'check':{'kind':'ttl','ttl_ms':100}}]}",
					    id, port))
			    .accepted);
}

static struct ctl_registry *filled(unsigned count)
{
	struct ctl_registry *registry = ctl_registry_create();

	for (unsigned id = 0; id < count; id++)
		put(registry, id, 1);
	return registry;
}

static void *save(void *frozen)
{
	return registry_rig_save(frozen);
}

static void a_frozen_registry_outlives_all_changes(void **state)
{
	struct ctl_registry *registry = filled(2000);
	char *before = registry_rig_save(ctl_registry_freeze(registry));
	struct ctl_registry_frozen *afterwards = ctl_registry_freeze(registry);
	pthread_t writer;
	void *meanwhile;

	(void)state;
	assert_int_equal(pthread_create(&writer, NULL, save, ctl_registry_freeze(registry)), 0);
	for (unsigned id = 0; id < 2000; id++) {
		json_t *args = JSON("{'daemon':1,'after':%u,'roster':0,'holds':[{'service':'s',"
				    "'id':'%u','registered':%u}]}",
				    id, id, id + 1);
		struct ctl_outcome outcome =
			registry_rig_apply(registry, CTL_RECORD_REPORT, NULL, "node", args);

		assert_int_equal(ctl_json_number(outcome.values, "applied"), 1);
		put(registry, id, 2);
	}
	ctl_registry_destroy(registry);
	assert_int_equal(pthread_join(writer, &meanwhile), 0);
	assert_string_equal(meanwhile, before);
	free(meanwhile);
	meanwhile = registry_rig_save(afterwards);
	assert_string_equal(meanwhile, before);
	free(meanwhile);
	free(before);
}

/* Takes `lines` over. */
static enum qr_error restore(char *lines)
{
	struct ctl_registry *registry = NULL;
	enum qr_error error = registry_rig_restore(lines, strlen(lines), &registry);

	ctl_registry_destroy(registry);
	free(lines);
	return error;
}

static void pieces_count_only_in_order(void **state)
{
	struct ctl_registry *registry = filled(300);
	char *lines = registry_rig_save(ctl_registry_freeze(registry));
	const char *second = strchr(lines, '\n') + 1;
	const char *third = strchr(second, '\n') + 1;
	int first_bytes = (int)(second - lines);

	(void)state;
	assert_int_equal(restore(strdup(lines)), QR_OK);
	assert_int_equal(restore(strdup(second)), QR_CORRUPT);
	assert_int_equal(restore(ctl_heap_print("%.*s", first_bytes, lines)), QR_NOT_FOUND);
	assert_int_equal(restore(ctl_heap_print("%.*s%s", first_bytes, lines, third)), QR_CORRUPT);
	assert_int_equal(restore(ctl_heap_print("%.*s%s", first_bytes, lines, lines)), QR_CORRUPT);
	assert_int_equal(restore(ctl_heap_print("%s%s", lines, lines)), QR_CORRUPT);
	assert_int_equal(restore(strdup("[0,[\"registry\",2,\"anything\"]]")), QR_VERSION);
	assert_int_equal(restore(strdup("[0,[\"registry\",1,5,0,1,1,0,0,[],[]]]")), QR_STALE);
	free(lines);
	ctl_registry_destroy(registry);
}

/* The lines of the format's page that begin so. To free(). */
static char *examples(const char *start)
{
	char *path = ctl_heap_print("%s/docs/formats/registry.md", secure_getenv("QUORATE_SOURCE"));
	FILE *page = fopen(path, "re");
	char *found = NULL;
	char line[4096];

	assert_non_null(page);
	while (fgets(line, sizeof(line), page) != NULL) {
		if (strncmp(line, start, strlen(start)) == 0)
			ctl_heap_add(&found, "%s", line);
	}
	assert_int_equal(fclose(page), 0);
	assert_non_null(found);
	free(path);
	return found;
}

static struct ctl_registry *of_the_page(void)
{
	struct ctl_registry *registry = ctl_registry_create();
	char *records = examples("{\"v\":1,");

	for (const char *line = records; *line != '\0'; line += strcspn(line, "\n") + 1) {
		struct ctl_outcome outcome;

		ctl_registry_apply(registry, ctl_registry_next(registry), line, strcspn(line, "\n"),
				   &outcome);
		assert_string_equal(outcome.accepted ? "" : outcome.detail, "");
		assert_int_equal(ctl_json_number(outcome.values, "ignored"), 0);
	}
	free(records);
	return registry;
}

/* Logs and snapshots outlive the program: a change of this digest needs a new version. */
static void the_records_of_the_page_give_its_digest(void **state)
{
	struct ctl_registry *registry = of_the_page();
	char *lines = registry_rig_save(ctl_registry_freeze(registry));
	char *shown = examples(" [\"end\",");

	(void)state;
	assert_string_equal(strstr(lines, "[\"end\","), shown + 1);
	free(shown);
	free(lines);
	ctl_registry_destroy(registry);
}

/* A few bytes say again what others say; damage there must at least not change the state. */
static void no_damaged_byte_gives_another_state(void **state)
{
	struct ctl_registry *registry = of_the_page();
	char *lines = registry_rig_save(ctl_registry_freeze(registry));
	size_t size_bytes = strlen(lines);
	size_t refused = 0;

	(void)state;
	for (size_t at = 0; at < size_bytes; at++) {
		struct ctl_registry *restored = NULL;

		lines[at] ^= 1;
		if (registry_rig_restore(lines, size_bytes, &restored) == QR_OK)
			assert_true(ctl_registry_digest(restored) == ctl_registry_digest(registry));
		refused += restored == NULL;
		lines[at] ^= 1;
		ctl_registry_destroy(restored);
	}
	assert_true(refused > size_bytes / 10 * 9);
	free(lines);
	ctl_registry_destroy(registry);
}

static void the_largest_instance_fits_a_piece(void **state)
{
	struct ctl_registry *registry = ctl_registry_create();
	char owner[CTL_SERVICE_OWNER_MAX + 2] = "";
	json_t *args =
		JSON("{'instances':[{'service':'s','id':'a','address':'h','port':1,'check':"
		     "{'kind':'tcp'},'metadata':{'1':'%01024d','2':'%01024d','3':'%01024d',"
		     "'4':'%01024d','5':'%01024d','6':'%01024d','7':'%01024d','8':'%0700d'}}]}",
		     0, 0, 0, 0, 0, 0, 0, 0);
	char *cause = NULL;

	(void)state;
	memset(owner, 1, CTL_SERVICE_OWNER_MAX + 1);
	assert_false(
		registry_rig_apply(registry, CTL_RECORD_REGISTER, NULL, owner, json_incref(args))
			.accepted);
	assert_true(
		registry_rig_apply(registry, CTL_RECORD_REGISTER, NULL, owner + 1, args).accepted);
	for (unsigned i = 0; i < CTL_INSTANCE_CAUSE_MAX; i++)
		ctl_heap_add(&cause, "\\u061c");
	for (unsigned i = 0; i < 8; i++) {
		(void)registry_rig_apply(registry, CTL_RECORD_REPORT, NULL, "node",
					 JSON("{'daemon':1,'after':%u,'roster':1,'verdicts':[{"
					      "'service':'s','id':'a','registered':1,'health':'%s',"
					      "'cause':'x%s'}]}",
					      i, ctl_instance_healths[i % 2], cause));
	}
	assert_int_equal(strlen(ctl_registry_instance(registry, "s", "a")->cause),
			 CTL_INSTANCE_CAUSE_MAX - 1);
	ctl_registry_destroy(registry_rig_copy(registry));
	ctl_registry_destroy(registry);
	free(cause);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_frozen_registry_outlives_all_changes),
		cmocka_unit_test(pieces_count_only_in_order),
		cmocka_unit_test(the_records_of_the_page_give_its_digest),
		cmocka_unit_test(no_damaged_byte_gives_another_state),
		cmocka_unit_test(the_largest_instance_fits_a_piece),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
