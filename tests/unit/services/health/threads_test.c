/*
 * The threads of health.c over a catalog in memory, whose log can be late.
 */
#include "control/daemon/services/health/health.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/registry/registry.h"

#define OWNER "alice"
#define PATIENCE 20000000000ull
#define LATE_US 50000 /* while the reporter rests after its timeout */

struct ctl_catalog {
	pthread_mutex_t lock;
	struct ctl_registry *registry;
	int event_fd;
	json_t *late; /* the `args` of the first report with a hold, which times out */
	pthread_t lander;
};

static void apply(struct ctl_catalog *catalog, const char *type, const json_t *args)
{
	uint64_t offset = ctl_registry_next(ctl_catalog_lock(catalog));
	char *id = ctl_heap_print("r%llu", (unsigned long long)offset);
	json_t *record = json_pack("{s:i, s:s, s:s, s:s, s:i, s:o}", "v", 1, "type", type, "id", id,
				   "by", OWNER, "at_ms", 1, "args", json_deep_copy(args));
	char *text = json_dumps(record, JSON_COMPACT);
	struct ctl_outcome outcome;

	ctl_registry_apply(catalog->registry, offset, text, strlen(text), &outcome);
	(void)eventfd_write(catalog->event_fd, 1);
	ctl_catalog_unlock(catalog);
	json_decref(record);
	free(text);
	free(id);
}

static void *land_late(void *context)
{
	struct ctl_catalog *catalog = context;

	(void)usleep(LATE_US);
	apply(catalog, CTL_RECORD_REPORT, catalog->late);
	return NULL;
}

enum qr_error ctl_catalog_submit(struct ctl_catalog *catalog,
				 const struct ctl_ledger_record *record, qr_ns timeout,
				 struct ctl_ledger_result *ret_result)
{
	(void)timeout;
	if (catalog->late == NULL && json_object_get(record->args, "holds") != NULL) {
		catalog->late = json_deep_copy(record->args);
		(void)pthread_create(&catalog->lander, NULL, land_late, catalog);
		return QR_TIMED_OUT;
	}
	apply(catalog, record->type, record->args);
	*ret_result = (struct ctl_ledger_result){.accepted = true};
	return QR_OK;
}

const struct ctl_registry *ctl_catalog_lock(struct ctl_catalog *catalog)
{
	(void)pthread_mutex_lock(&catalog->lock);
	return catalog->registry;
}

void ctl_catalog_unlock(struct ctl_catalog *catalog)
{
	(void)pthread_mutex_unlock(&catalog->lock);
}

void ctl_catalog_look(struct ctl_catalog *catalog, struct ctl_ledger_health *ret_health)
{
	(void)catalog;
	*ret_health = (struct ctl_ledger_health){.exists = true, .confirmed = ctl_clock_now()};
}

enum qr_error ctl_catalog_catch_up(struct ctl_catalog *catalog, qr_ns timeout)
{
	(void)catalog;
	(void)timeout;
	return QR_OK;
}

void ctl_catalog_notify(struct ctl_catalog *catalog, int event_fd)
{
	catalog->event_fd = event_fd;
}

static void register_critical(struct ctl_catalog *catalog)
{
	struct ctl_registry_refusal refusal;
	json_t *given = json_pack("{s:s, s:i, s:{s:s, s:s}}", "address", "127.0.0.1", "port", 80,
				  "check", "kind", "ttl", "ttl", "1h");
	json_t *registration = json_pack("{s:[o]}", "instances",
					 ctl_registration_check(given, "s", "a", &refusal));
	json_t *lapse =
		json_pack("{s:i, s:i, s:i, s:[{s:s, s:s, s:i}]}", "daemon", 1, "after", 0, "roster",
			  1, "lapses", "service", "s", "id", "a", "registered", 1);

	apply(catalog, CTL_RECORD_REGISTER, registration);
	apply(catalog, CTL_RECORD_REPORT, lapse);
	assert_int_equal(ctl_registry_totals(catalog->registry).counts[CTL_INSTANCE_CRITICAL], 1);
	json_decref(lapse);
	json_decref(registration);
	json_decref(given);
}

static void a_renewal_learns_of_a_hold_that_lands_after_its_timeout(void **state)
{
	struct ctl_catalog catalog = {.lock = PTHREAD_MUTEX_INITIALIZER,
				      .registry = ctl_registry_create(),
				      .event_fd = -1};
	struct ctl_daemon daemon = {.node = 1, .catalog = &catalog};
	struct ctl_renewal renewal = {.service = "s", .id = "a"};

	(void)state;
	register_critical(&catalog);
	assert_int_equal(ctl_health_start(&daemon), QR_OK);
	ctl_health_renew(daemon.health, OWNER, &renewal, 1, PATIENCE);
	assert_int_equal(renewal.outcome, CTL_RENEWAL_OK);

	assert_non_null(catalog.late);
	(void)pthread_join(catalog.lander, NULL);
	ctl_health_stop(daemon.health);
	ctl_registry_destroy(catalog.registry);
	json_decref(catalog.late);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_renewal_learns_of_a_hold_that_lands_after_its_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
