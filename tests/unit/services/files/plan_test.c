/* Real directories, scanned step by step, against a real registry. */
#include "control/shared/services/plan.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/services/folder.h"
#include "tests/unit/services/dns/rig.h"

#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define NODES 3

struct machine {
	char path[64];
	struct ctl_files_folder folder;
	size_t problems;
};

static struct machine machines[NODES + 1];
static struct ctl_registry *registry;

static const char *allow(const void *context, const char *address, uint16_t port)
{
	(void)context;
	(void)address;
	(void)port;
	return NULL;
}

static void restart(qr_node node)
{
	ctl_files_folder_fini(&machines[node].folder);
	machines[node].folder = (struct ctl_files_folder){.path = machines[node].path,
							  .machine = {"10.0.0.1", allow, NULL}};
}

static int set_up(void **state)
{
	(void)state;
	registry = ctl_registry_create();
	for (qr_node node = 1; node <= NODES; node++) {
		machines[node] = (struct machine){.path = "/tmp/quorate-files-XXXXXX"};
		assert_non_null(mkdtemp(machines[node].path));
		restart(node);
	}
	return 0;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
	(void)status;
	(void)kind;
	(void)place;
	return remove(path);
}

static int tear_down(void **state)
{
	(void)state;
	for (qr_node node = 1; node <= NODES; node++) {
		ctl_files_folder_fini(&machines[node].folder);
		/* NOLINTNEXTLINE(concurrency-mt-unsafe): one thread */
		assert_int_equal(nftw(machines[node].path, remove_one, 4, FTW_DEPTH | FTW_PHYS), 0);
	}
	ctl_registry_destroy(registry);
	return 0;
}

/* NULL deletes it. Each version has its own time, as the test is faster than the kernel's clock. */
static void save(qr_node node, const char *name, const char *text)
{
	static struct timespec times[2];
	char *path = ctl_heap_print("%s/%s", machines[node].path, name);

	(void)unlink(path);
	if (text != NULL) {
		FILE *file = fopen(path, "we");

		assert_true(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
		times[1].tv_sec++;
		assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
	}
	free(path);
}

static void submit(const char *type, json_t *instances)
{
	if (json_array_size(instances) > 0)
		assert_true(rig_apply(registry, type, CTL_FILES_SUBJECT, json_incref(instances)));
	json_decref(instances);
}

/* As one turn of the daemon's thread. */
static void turn(qr_node node)
{
	struct machine *machine = &machines[node];
	struct ctl_files_plan plan;
	const char *service;
	const char *id;
	json_t *instances;
	json_t *wanted;

	(void)ctl_files_folder_scan(&machine->folder);
	if (machine->folder.scans < 2)
		return;
	ctl_files_plan_init(&plan, node, machine->folder.files);
	json_object_foreach(plan.wanted, service, instances)
	{
		json_object_foreach(instances, id, wanted)
		{
			if (ctl_files_plan_must_register(&plan, registry, wanted))
				submit(CTL_RECORD_REGISTER, json_pack("[O]", wanted));
		}
	}
	submit(CTL_RECORD_DEREGISTER, ctl_files_plan_removals(&plan, registry));
	machine->problems = json_object_size(plan.problems);
	ctl_files_plan_fini(&plan);
}

static void settle(void)
{
	for (unsigned i = 0; i < 3 * NODES; i++)
		turn((qr_node)(1 + i % NODES));
}

/* Of the instance web/a; 0: there is none. */
static unsigned port_now(void)
{
	const struct ctl_instance *instance = ctl_registry_instance(registry, "web", "a");

	return instance != NULL ? instance->port : 0;
}

#define WEB(port) "{\"service\": \"web\", \"id\": \"a\", \"port\": " #port "}"

static void a_file_counts_after_two_scans(void **state)
{
	(void)state;
	settle();
	save(1, "web.json", WEB(80));
	turn(1);
	assert_int_equal(port_now(), 0);
	turn(1);
	assert_int_equal(port_now(), 80);
	save(1, "web.json", NULL); /* as an editor that renames the old version first */
	turn(1);
	save(1, "web.json", "{\"serv");
	turn(1);
	assert_int_equal(machines[1].problems, 0);
	save(1, "web.json", WEB(80));
	settle();
	assert_int_equal(ctl_registry_index(registry), 1);
}

static void a_broken_file_keeps_its_instances_over_a_restart(void **state)
{
	(void)state;
	save(1, "web.json", WEB(80));
	save(1, "db.json", "{\"service\": \"db\", \"port\": 5432}");
	settle();
	save(1, "web.json", "{");
	save(1, "db.json", NULL);
	restart(1);
	settle();
	assert_int_equal(port_now(), 80);
	assert_int_equal(machines[1].problems, 1);
	assert_int_equal(ctl_registry_totals(registry).counts[CTL_INSTANCE_ANY], 1);
	save(1, "web.json", "[]");
	settle();
	assert_int_equal(port_now(), 0);
}

static void a_missing_directory_changes_nothing(void **state)
{
	(void)state;
	save(1, "web.json", WEB(80));
	settle();
	machines[1].folder.path = "/nonexistent";
	settle();
	assert_non_null(machines[1].folder.problem);
	assert_int_equal(port_now(), 80);
	assert_false(ctl_files_folder_scan(&machines[1].folder));
	machines[1].folder.path = "/dev/null"; /* another problem, which is news */
	assert_true(ctl_files_folder_scan(&machines[1].folder));
}

static void save_padded(const char *name, const char *text, size_t size_bytes)
{
	char *padded = ctl_heap_print("%-*s", (int)size_bytes, text);

	save(1, name, padded);
	free(padded);
}

static void a_file_has_limits(void **state)
{
	char *longest = ctl_heap_print("%*s", CTL_FILES_NAME_MAX, "a.json");
	char *too_long = ctl_heap_print("0%s", longest);

	(void)state;
	save_padded(longest, WEB(80), CTL_FILES_FILE_MAX);
	settle();
	assert_int_equal(machines[1].problems, 0);
	assert_int_equal(port_now(), 80);
	save_padded(longest, WEB(81), CTL_FILES_FILE_MAX + 1);
	save(1, too_long, "{\"service\": \"other\", \"port\": 1}");
	settle();
	assert_int_equal(machines[1].problems, 2);
	assert_int_equal(port_now(), 80);
	assert_null(ctl_registry_find_folded(registry, "other"));
	free(too_long);
	free(longest);
}

/* With `count` files of this size the directory is full. One more stops all changes. */
static void expect_limit(size_t count, size_t size_bytes)
{
	for (size_t i = 1; i < count; i++) {
		char *name = ctl_heap_print("%zu.json", i);

		save_padded(name, "[]", size_bytes);
		free(name);
	}
	save_padded("web.json", WEB(80), size_bytes);
	settle();
	assert_int_equal(port_now(), 80);
	save_padded("web.json", WEB(81), size_bytes);
	save(1, "more.json", "[]");
	settle();
	assert_non_null(strstr(machines[1].folder.problem, "more than 4096 files or 16 MiB"));
	assert_int_equal(port_now(), 80);
	save(1, "more.json", NULL);
	settle();
	assert_null(machines[1].folder.problem);
	assert_int_equal(port_now(), 81);
}

static void a_directory_has_a_limit_on_files(void **state)
{
	(void)state;
	expect_limit(CTL_FILES_COUNT_MAX, 0);
}

static void a_directory_has_a_limit_on_bytes(void **state)
{
	(void)state;
	expect_limit(CTL_FILES_BYTES_MAX / CTL_FILES_FILE_MAX, CTL_FILES_FILE_MAX);
}

static void which_names_count(void **state)
{
	static const char *const ignored[] = {"web.json~",  ".web.json.swp", "#web.json#",
					      ".#web.json", "web.json.bak",  "web.json.dpkg-old",
					      "README"};
	char *fifo = ctl_heap_print("%s/pipe.json", machines[1].path);

	(void)state;
	for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
		save(1, ignored[i], WEB(1));
	settle();
	assert_int_equal(machines[1].problems + port_now(), 0);
	save(1, "web.json.txt", WEB(2));
	save(1, "caf\xe9.json", WEB(3));
	assert_int_equal(mkfifo(fifo, 0600), 0);
	save(1, "Web.JSON", WEB(80));
	save(1, "web (copy).json", WEB(80));
	save(1, "web2.json", WEB(4));
	settle();
	assert_int_equal(machines[1].problems, 4);
	assert_int_equal(port_now(), 80);
	free(fifo);
}

/* Whatever the machines did, they end with an instance that one of them wants, and then rest. */
static void machines_never_fight(void **state)
{
	static const char *const texts[] = {NULL, WEB(1), WEB(2)};
	unsigned wanted[NODES + 1] = {0};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned round = 0; round < 300; round++) {
		uint64_t index;

		for (uint64_t steps = qr_prng_below(&prng, 6); steps > 0; steps--) {
			qr_node node = (qr_node)(1 + qr_prng_below(&prng, NODES));

			wanted[node] = (unsigned)qr_prng_below(&prng, 3);
			save(node, "web.json", texts[wanted[node]]);
			if (qr_prng_below(&prng, 4) == 0)
				restart(node);
			turn((qr_node)(1 + qr_prng_below(&prng, NODES)));
		}
		settle();
		assert_int_equal(port_now() != 0, wanted[1] + wanted[2] + wanted[3] != 0);
		assert_true(port_now() == wanted[1] || port_now() == wanted[2] ||
			    port_now() == wanted[3]);
		index = ctl_registry_index(registry);
		settle();
		assert_int_equal(ctl_registry_index(registry), index);
		for (qr_node node = 1; node <= NODES; node++) {
			assert_int_equal(machines[node].problems,
					 wanted[node] != 0 && wanted[node] != port_now());
		}
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_file_counts_after_two_scans),
		TEST(a_broken_file_keeps_its_instances_over_a_restart),
		TEST(a_missing_directory_changes_nothing),
		TEST(a_file_has_limits),
		TEST(a_directory_has_a_limit_on_files),
		TEST(a_directory_has_a_limit_on_bytes),
		TEST(which_names_count),
		TEST(machines_never_fight),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
