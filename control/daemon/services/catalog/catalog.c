/*
 * The catalog's calls. Owns the ledger of `_services`, whose threads start when the control state
 * has that log: a daemon without services runs nothing for them.
 */
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/catalog/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

/* A daemon has at most this part of the retention under way: other daemons cannot count it yet. */
#define FLYING_PART 64
#define ENVELOPE_BYTES 2048 /* of a record, beside its arguments */
#define OUTDATED "the services log has records of a later version: update quorate on this machine"

qr_ns ctl_catalog_left(qr_ns until)
{
	qr_ns now = ctl_clock_now();

	return until > now ? until - now : 0;
}

/* ---- looking ---- */

const struct ctl_registry *ctl_catalog_lock(struct ctl_catalog *catalog)
{
	const struct ctl_copy *copy = ctl_ledger_hold(catalog->ledger);

	return catalog->exists ? copy->registry : catalog->empty;
}

void ctl_catalog_unlock(struct ctl_catalog *catalog)
{
	ctl_ledger_unlock(catalog->ledger);
}

bool ctl_catalog_exists(struct ctl_catalog *catalog)
{
	return catalog->exists;
}

/* Whether the log has records of a later version. */
static bool is_outdated(struct ctl_catalog *catalog)
{
	uint32_t later = ctl_registry_later(ctl_catalog_lock(catalog));

	ctl_catalog_unlock(catalog);
	return later != 0;
}

void ctl_catalog_look(struct ctl_catalog *catalog, struct ctl_ledger_health *ret_health)
{
	bool exists = catalog->exists;

	ctl_ledger_get_health(exists ? catalog->ledger : catalog->daemon->ledger, ret_health);
	ret_health->exists = exists;
	if (exists && is_outdated(catalog)) {
		ret_health->following = false;
		ret_health->confirmed = 0;
		(void)snprintf(ret_health->problem, sizeof(ret_health->problem), OUTDATED);
	}
}

/* ---- waiting for changes ---- */

static struct ctl_catalog_bell *bell_of(struct ctl_catalog *catalog, const char *service)
{
	if (service == NULL)
		return &catalog->any;
	return &catalog->bells[qr_crc32c(0, service, strlen(service)) % CTL_CATALOG_BELLS];
}

static void ring(struct ctl_catalog_bell *bell, uint64_t index)
{
	bell->index = index;
	(void)pthread_cond_broadcast(&bell->rung);
}

/* Under both locks. All ring if the registry does not tell what has changed. */
static void ring_bells(struct ctl_catalog *catalog, const struct ctl_registry *registry)
{
	uint64_t index = ctl_registry_index(registry);

	if (index == catalog->index)
		return;
	if (ctl_registry_change(registry, catalog->index + 1) == NULL) {
		for (unsigned i = 0; i < CTL_CATALOG_BELLS; i++)
			ring(&catalog->bells[i], index);
	} else {
		for (uint64_t at = catalog->index + 1; at <= index; at++)
			ring(bell_of(catalog, ctl_registry_change(registry, at)->service), at);
	}
	ring(&catalog->any, index);
	catalog->index = index;
}

/* The listener of the services ledger. */
static void note_records(void *context)
{
	struct ctl_catalog *catalog = context;
	const struct ctl_copy *copy = ctl_ledger_hold(catalog->ledger);
	uint64_t behind_base_bytes = copy->cost_bytes - copy->base.cost_bytes;

	(void)pthread_mutex_lock(&catalog->lock);
	if (behind_base_bytes < catalog->behind_base_bytes)
		(void)pthread_cond_broadcast(&catalog->changed);
	catalog->behind_base_bytes = behind_base_bytes;
	ring_bells(catalog, catalog->exists ? copy->registry : catalog->empty);
	ctl_ledger_unlock(catalog->ledger);
	if (catalog->event_fd >= 0)
		(void)eventfd_write(catalog->event_fd, 1);
	(void)pthread_mutex_unlock(&catalog->lock);
}

enum qr_error ctl_catalog_wait_for(struct ctl_catalog *catalog, const char *service, uint64_t index,
				   qr_ns timeout)
{
	struct ctl_catalog_bell *bell = bell_of(catalog, service);
	qr_ns until = ctl_clock_now() + timeout;
	bool in_time = true;
	bool is_behind;

	(void)pthread_mutex_lock(&catalog->lock);
	is_behind = catalog->index < index;
	(void)pthread_mutex_unlock(&catalog->lock);
	if (is_behind) /* the caller may have seen a change before the listener has */
		note_records(catalog);
	(void)pthread_mutex_lock(&catalog->lock);
	while (in_time && bell->index <= index && catalog->index >= index)
		in_time = ctl_clock_await(&bell->rung, &catalog->lock, until);
	(void)pthread_mutex_unlock(&catalog->lock);
	return in_time ? QR_OK : QR_TIMED_OUT;
}

void ctl_catalog_notify(struct ctl_catalog *catalog, int event_fd)
{
	(void)pthread_mutex_lock(&catalog->lock);
	QR_ASSERT(event_fd < 0 || catalog->event_fd < 0);
	catalog->event_fd = event_fd;
	(void)pthread_mutex_unlock(&catalog->lock);
}

/* ---- whether there is a log ---- */

/* The listener of the control ledger; one call at a time. */
static void note_control(void *context)
{
	struct ctl_catalog *catalog = context;
	struct ctl_ledger *control = catalog->daemon->ledger;
	const struct ctl_state_log *log =
		ctl_state_find_log(ctl_ledger_lock(control), WIRE_SERVICES_LOG);
	uint64_t retention_bytes = log != NULL ? log->settings.retention_bytes : 0;
	bool exists = log != NULL;
	bool is_news;

	ctl_ledger_unlock(control);
	if (exists && !catalog->exists)
		exists = ctl_ledger_open(catalog->ledger) == QR_OK;
	(void)pthread_mutex_lock(&catalog->lock);
	is_news = exists != catalog->exists;
	catalog->exists = exists;
	catalog->retention_bytes = retention_bytes;
	(void)pthread_cond_broadcast(&catalog->changed);
	(void)pthread_mutex_unlock(&catalog->lock);
	if (is_news)
		note_records(catalog);
}

static enum qr_error await_log(struct ctl_catalog *catalog, qr_ns until)
{
	(void)pthread_mutex_lock(&catalog->lock);
	while (!catalog->exists && ctl_clock_await(&catalog->changed, &catalog->lock, until))
		;
	(void)pthread_mutex_unlock(&catalog->lock);
	return catalog->exists ? QR_OK : QR_TIMED_OUT;
}

/* Errors: QR_NOT_FOUND: there was none when this was called; QR_NO_QUORUM, QR_TIMED_OUT. */
static enum qr_error find_log(struct ctl_catalog *catalog, qr_ns until)
{
	struct ctl_ledger *control = catalog->daemon->ledger;
	enum qr_error error = ctl_ledger_catch_up(control, ctl_catalog_left(until));
	bool is_known;

	if (error != QR_OK)
		return error;
	if (!ctl_ledger_has_log(control, WIRE_SERVICES_LOG) &&
	    !ctl_ledger_await_read_back(control, ctl_catalog_left(until)))
		return QR_TIMED_OUT;
	is_known = ctl_ledger_has_log(control, WIRE_SERVICES_LOG);
	if (!is_known && !ctl_catalog_is_on_nodes(catalog->daemon, until))
		return QR_NOT_FOUND;
	return await_log(catalog, until);
}

enum qr_error ctl_catalog_catch_up(struct ctl_catalog *catalog, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	enum qr_error error = catalog->exists ? QR_OK : find_log(catalog, until);

	if (error != QR_OK)
		return error == QR_NOT_FOUND ? QR_OK : error;
	error = ctl_ledger_catch_up(catalog->ledger, ctl_catalog_left(until));
	return error == QR_OK && is_outdated(catalog) ? QR_VERSION : error;
}

/* One thread at a time, so that a crowd of first registrations writes one control record. */
static enum qr_error found_log(struct ctl_catalog *catalog, qr_ns until, char **ret_refusal)
{
	enum qr_error error;
	bool is_founder;

	(void)pthread_mutex_lock(&catalog->lock);
	while (!catalog->exists && catalog->is_founding &&
	       ctl_clock_await(&catalog->changed, &catalog->lock, until))
		;
	is_founder = !catalog->exists && !catalog->is_founding;
	catalog->is_founding |= is_founder;
	(void)pthread_mutex_unlock(&catalog->lock);
	if (!is_founder)
		return catalog->exists ? QR_OK : QR_TIMED_OUT;
	error = ctl_catalog_found(catalog->daemon, until, ret_refusal);
	if (error == QR_OK && *ret_refusal == NULL)
		error = await_log(catalog, until);
	(void)pthread_mutex_lock(&catalog->lock);
	catalog->is_founding = false;
	(void)pthread_cond_broadcast(&catalog->changed);
	(void)pthread_mutex_unlock(&catalog->lock);
	return error;
}

/* ---- submitting ---- */

/* Under the lock. */
static bool has_room(const struct ctl_catalog *catalog)
{
	return catalog->retention_bytes == 0 ||
	       (catalog->flying_bytes <= catalog->retention_bytes / FLYING_PART &&
		ctl_checkpoint_pressure(catalog->behind_base_bytes, catalog->retention_bytes) <
			CTL_PRESSURE_FULL);
}

/* Wait until a record cannot push the newest checkpoint out of the log: see upkeep.c. */
static enum qr_error admit(struct ctl_catalog *catalog, uint64_t cost_bytes, qr_ns until)
{
	enum qr_error error = QR_OK;

	if (catalog->is_unsure) {
		error = ctl_ledger_catch_up(catalog->ledger, ctl_catalog_left(until));
		if (error != QR_OK)
			return error;
		note_records(catalog); /* first: other writers rely on the count from here on */
		catalog->is_unsure = false;
	}
	(void)pthread_mutex_lock(&catalog->lock);
	while (!has_room(catalog) && ctl_clock_await(&catalog->changed, &catalog->lock, until))
		;
	if (has_room(catalog)) {
		catalog->flying_bytes += cost_bytes;
	} else {
		error = QR_TIMED_OUT;
	}
	(void)pthread_mutex_unlock(&catalog->lock);
	return error;
}

static void release(struct ctl_catalog *catalog, uint64_t cost_bytes)
{
	bool had_room;

	(void)pthread_mutex_lock(&catalog->lock);
	had_room = has_room(catalog);
	catalog->flying_bytes -= cost_bytes;
	if (!had_room && has_room(catalog))
		(void)pthread_cond_broadcast(&catalog->changed);
	(void)pthread_mutex_unlock(&catalog->lock);
}

enum qr_error ctl_catalog_submit(struct ctl_catalog *catalog,
				 const struct ctl_ledger_record *record, qr_ns timeout,
				 struct ctl_ledger_result *ret_result)
{
	uint64_t cost_bytes = ctl_checkpoint_cost(ENVELOPE_BYTES +
						  json_dumpb(record->args, NULL, 0, JSON_COMPACT));
	qr_ns until = ctl_clock_now() + timeout;
	enum qr_error error = QR_OK;
	char *refusal = NULL;

	if (!catalog->exists) {
		error = found_log(catalog, until, &refusal);
	} else if (is_outdated(catalog)) {
		refusal = ctl_heap_print(OUTDATED);
	}
	if (refusal != NULL) {
		*ret_result = (struct ctl_ledger_result){
			.problem = ctl_heap_print("services-unavailable"),
			.detail = refusal,
			.values = json_object()};
		return QR_OK;
	}
	if (error == QR_OK)
		error = admit(catalog, cost_bytes, until);
	if (error != QR_OK)
		return error;
	error = ctl_ledger_submit(catalog->ledger, record, ctl_catalog_left(until), ret_result);
	if (error == QR_TIMED_OUT || error == QR_NO_QUORUM)
		catalog->is_unsure = true;
	release(catalog, cost_bytes);
	return error;
}

/* ---- starting and stopping ---- */

enum qr_error ctl_catalog_start(struct ctl_daemon *daemon)
{
	struct ctl_catalog *catalog = ctl_heap_take(1, sizeof(*catalog));
	const struct ctl_ledger_options options = {
		.target = daemon->target,
		.node = daemon->node,
		.directory = daemon->directory,
		.context = catalog,
	};

	catalog->daemon = daemon;
	catalog->ledger = ctl_ledger_create(&ctl_catalog_machine, &options);
	catalog->empty = ctl_registry_create();
	catalog->event_fd = -1;
	catalog->is_unsure = true; /* the snapshot may be old */
	(void)pthread_mutex_init(&catalog->lock, NULL);
	(void)pthread_cond_init(&catalog->changed, NULL);
	(void)pthread_cond_init(&catalog->any.rung, NULL);
	for (unsigned i = 0; i < CTL_CATALOG_BELLS; i++)
		(void)pthread_cond_init(&catalog->bells[i].rung, NULL);
	ctl_ledger_listen(catalog->ledger, note_records, catalog);
	ctl_ledger_listen(daemon->ledger, note_control, catalog);
	daemon->catalog = catalog;
	return QR_OK;
}

void ctl_catalog_stop(struct ctl_catalog *catalog)
{
	if (catalog == NULL)
		return;
	ctl_ledger_listen(catalog->daemon->ledger, NULL, NULL);
	ctl_ledger_stop(catalog->ledger);
	ctl_registry_destroy(catalog->empty);
	for (unsigned i = 0; i < CTL_CATALOG_BELLS; i++)
		(void)pthread_cond_destroy(&catalog->bells[i].rung);
	(void)pthread_cond_destroy(&catalog->any.rung);
	(void)pthread_cond_destroy(&catalog->changed);
	(void)pthread_mutex_destroy(&catalog->lock);
	free(catalog);
}
