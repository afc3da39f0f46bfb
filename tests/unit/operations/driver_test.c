/*
 * When a daemon acts at all. Its driver's thread is real; it gets a picture of a small cluster
 * (stage.h) when a test says so, and the test goes on when the thread asks for the next one.
 */
#include "control/daemon/operations/driver.h"
#include "tests/unit/operations/stage.h"

#include "tests/unit/unit.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <string.h>

#define SOON 60 /* looks */

static struct ctl_driver *driver;
static sem_t wanted;
static sem_t given;
static atomic_bool stops;
static bool is_behind; /* the state lacks records that are committed */

/* ---- what the driver asks for ---- */

const struct ctl_picture *ctl_watch_next(struct ctl_watch *watch, qr_ns timeout)
{
	(void)watch;
	(void)timeout;
	if (atomic_load(&stops))
		return NULL;
	(void)sem_post(&wanted);
	(void)sem_wait(&given);
	return atomic_load(&stops) ? NULL : stage_picture();
}

const struct ctl_picture *ctl_watch_peek(struct ctl_watch *watch)
{
	return ctl_watch_next(watch, 0);
}

void ctl_watch_release(struct ctl_watch *watch, const struct ctl_picture *picture)
{
	(void)watch;
	stage_drop((struct ctl_picture *)picture);
}

void ctl_watch_add_logs(struct ctl_watch *watch, ctl_watch_more more, void *context)
{
	(void)watch;
	(void)more;
	(void)context;
}

void ctl_ledger_get_health(struct ctl_ledger *ledger, struct ctl_ledger_health *ret_health)
{
	(void)ledger;
	*ret_health = (struct ctl_ledger_health){.exists = true, .following = true};
}

enum qr_error ctl_ledger_catch_up(struct ctl_ledger *ledger, qr_ns timeout)
{
	(void)ledger;
	(void)timeout;
	return is_behind ? QR_TIMED_OUT : QR_OK;
}

enum qr_error ctl_ledger_wait(struct ctl_ledger *ledger, uint64_t applied, qr_ns timeout)
{
	(void)ledger;
	(void)applied;
	(void)timeout;
	return QR_OK;
}

/* ---- stories ---- */

static void look(unsigned looks)
{
	while (looks-- > 0) {
		stage_pass();
		(void)sem_post(&given);
		(void)sem_wait(&wanted);
	}
}

static int set_up(void **state)
{
	(void)state;
	stage_begin(4);
	(void)stage_make_control();
	(void)stage_make("made", 0xe);
	(void)stage_ask("member.change",
			"'log':'made','verb':'replace','old':3,'nodes':[4],'kept_up_ms':0");
	is_behind = false;
	atomic_store(&stops, false);
	assert_int_equal(sem_init(&wanted, 0, 0), 0);
	assert_int_equal(sem_init(&given, 0, 0), 0);
	assert_int_equal(ctl_driver_start(&stage.daemon, &driver), QR_OK);
	(void)sem_wait(&wanted);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	atomic_store(&stops, true);
	(void)sem_post(&given);
	ctl_driver_stop(driver);
	(void)sem_destroy(&wanted);
	(void)sem_destroy(&given);
	stage_end();
	return 0;
}

static enum ctl_operation_state outcome(void)
{
	return ctl_state_operation(stage.state, 0)->state;
}

static void expect_nothing_is_done(void)
{
	unsigned records = stage.number;

	look(SOON);
	assert_int_equal(outcome(), CTL_OPERATION_RUNNING);
	assert_int_equal(stage.changes, 0);
	assert_int_equal(stage.number, records);
}

static void the_controller_carries_out_what_is_asked_for(void **state)
{
	(void)state;
	look(SOON);
	assert_int_equal(outcome(), CTL_OPERATION_DONE);
	assert_int_equal(ctl_state_log(stage.state, 0)->partitions[0].hosts, 0x16);
}

static void the_others_do_nothing(void **state)
{
	(void)state;
	stage.daemon.node = 2;
	expect_nothing_is_done();
}

/* It would do again what has been undone since. */
static void nobody_acts_by_an_old_state(void **state)
{
	(void)state;
	is_behind = true;
	expect_nothing_is_done();
	is_behind = false;
	look(SOON);
	assert_int_equal(outcome(), CTL_OPERATION_DONE);
}

static void nobody_acts_who_does_not_know_all_records(void **state)
{
	static const char later[] =
		"{\"v\":99,\"type\":\"new\",\"id\":\"x\",\"by\":\"\",\"at_ms\":0,"
		"\"args\":{}}";
	struct ctl_outcome unused;

	(void)state;
	ctl_state_apply(stage.state, ctl_state_next(stage.state), later, strlen(later), &unused);
	assert_int_equal(ctl_state_later(stage.state), 99);
	expect_nothing_is_done();
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_controller_carries_out_what_is_asked_for),
		TEST(the_others_do_nothing),
		TEST(nobody_acts_by_an_old_state),
		TEST(nobody_acts_who_does_not_know_all_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
