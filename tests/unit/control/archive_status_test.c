/* The archive's status, for a given control state and picture. */
#include "control/daemon/archiver/archiver.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/archive_findings.h"
#include "tests/unit/control/records.h"
#include "tests/unit/unit.h"

static struct records records;
static struct ctl_cluster cluster = {.member_count = 1};

const struct ctl_state *ctl_ledger_lock(struct ctl_ledger *ledger)
{
	(void)ledger;
	return records.state;
}

void ctl_ledger_unlock(struct ctl_ledger *ledger)
{
	(void)ledger;
}

const struct ctl_picture *ctl_watch_peek(struct ctl_watch *watch)
{
	static const struct ctl_picture picture = {.cluster = &cluster};

	(void)watch;
	return &picture;
}

void ctl_watch_release(struct ctl_watch *watch, const struct ctl_picture *picture)
{
	(void)watch, (void)picture;
}

struct ctl_archive_progress ctl_archiver_progress(struct ctl_archiver *archiver,
						  const char *timeline)
{
	(void)archiver, (void)timeline;
	return (struct ctl_archive_progress){.newest_ms = ctl_clock_wall_ms()};
}

char *ctl_archiver_unreadable(struct ctl_archiver *archiver, qr_group *ret_group)
{
	(void)archiver;
	*ret_group = 0;
	return NULL;
}

static void expect_node(enum wire_disk disk, const char *state, uint32_t failures)
{
	json_t *status;

	cluster.members[0].delays.disk = (uint8_t)disk;
	status = ctl_archive_status_json(&(struct ctl_daemon){.node = 1});
	assert_string_equal(
		ctl_json_word(json_array_get(json_object_get(status, "nodes"), 0), "state"), state);
	assert_int_equal(ctl_archive_count_failures(status), failures);
	json_decref(status);
}

static void a_node_with_a_failed_disk_is_not_ok(void **state)
{
	(void)state;
	records.state = ctl_state_create();
	cluster.members[0].endpoint = (struct wire_endpoint){.node = 1, .cores = 1};
	cluster.members[0].cores[0].answered = true;
	assert_true(
		records_apply(&records, "archive.enable",
			      "'url':'/a','cluster':'c','key':'k','timeline':'0123456789abcdef'")
			.accepted);
	assert_true(records_apply(&records, "archive.report",
				  "'node':1,'timeline':'0123456789abcdef',"
				  "'directory':'0123456789abcdef','problem':''")
			    .accepted);
	expect_node(WIRE_DISK_WORKS, "ok", 0);
	expect_node(WIRE_DISK_FAILS, "failed", 1);
	expect_node(WIRE_DISK_READ_ONLY, "failed", 1);
	expect_node(WIRE_DISK_STALLS, "failed", 1);
	ctl_state_destroy(records.state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_node_with_a_failed_disk_is_not_ok)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
