/*
 * Runs the warden in a daemon. Owns two threads: the ticker gives the warden its turns and drives
 * the probes, and never waits for the log; the reporter appends one report at a time, so what comes
 * up meanwhile shares the next one. Both sleep while no instance has a check.
 *
 * `lock` guards the warden, and is taken before the catalog's lock.
 */
#include "control/daemon/services/health/health.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/health/prober.h"
#include "control/daemon/services/health/warden.h"
#include "control/daemon/services/reach/reach.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#define LOG_TIMEOUT (1000 * QR_MS)
#define RETRY (200 * QR_MS) /* after a report that failed */
#define GATHER (50 * QR_MS) /* after a small one, so that changes share the next */
#define BATCH_ENOUGH 50	    /* items */
#define SLOTS_MAX 1024
#define STARTS_MAX 64 /* of probes, between two turns */

struct ctl_health {
	struct ctl_daemon *daemon;
	int wake; /* an eventfd, for the ticker */
	pthread_t threads[2];
	unsigned thread_count;
	struct ctl_prober *prober; /* the ticker's; NULL until the first probe */

	pthread_mutex_t lock;
	pthread_cond_t news;	 /* for the reporter */
	pthread_cond_t reported; /* for renewals that wait */
	struct ctl_warden *warden;
	struct ctl_health_figures figures;
	bool is_urgent; /* a renewal waits for the next report */
	bool stop;
};

/* Under `lock`, which keeps the times in order. Takes the catalog's lock. */
static struct ctl_warden_moment open_moment(struct ctl_health *health)
{
	struct ctl_ledger_health log;
	struct ctl_warden_moment moment;

	ctl_catalog_look(health->daemon->catalog, &log);
	moment.confirmed = log.exists ? log.confirmed : 0;
	moment.registry = ctl_catalog_lock(health->daemon->catalog);
	moment.now = ctl_clock_now();
	return moment;
}

static void close_moment(struct ctl_health *health)
{
	ctl_catalog_unlock(health->daemon->catalog);
	if (ctl_warden_has_news(health->warden))
		(void)pthread_cond_signal(&health->news);
}

/* ---- the ticker ---- */

static const char *refusal_of(void *context, struct qr_ip ip, uint16_t port)
{
	const struct ctl_health *health = context;

	return ctl_reach_refusal(health->daemon, ip, port);
}

static void take_result(void *context, const struct ctl_probe *probe,
			const struct ctl_probe_result *result)
{
	struct ctl_health *health = context;

	(void)pthread_mutex_lock(&health->lock);
	ctl_warden_probed(health->warden, ctl_clock_now(), probe, result);
	(void)pthread_mutex_unlock(&health->lock);
}

/* To free(). NULL: the node was removed, or has no daemon. */
static char *url_of_peer(const struct ctl_daemon *daemon, qr_node number)
{
	struct ctl_address control = ctl_daemon_address_of(daemon, number);

	if (control.port == 0)
		return NULL;
	return ctl_heap_print("%s://%s/readyz", daemon->has_tls ? "https" : "http",
			      ctl_units_address(control.ip, control.port).text);
}

/* Checks may take a quarter of the descriptors; one with a name lookup needs two. */
static struct ctl_prober *create_prober(struct ctl_health *health)
{
	const char *ca = health->daemon->config->services_ca;
	struct ctl_prober_options options = {
		.slots = SLOTS_MAX,
		.ca = ca[0] != '\0' ? ca : NULL,
		.refusal = refusal_of,
		.done = take_result,
		.context = health,
	};
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / 8 < SLOTS_MAX)
		options.slots = (uint32_t)(files.rlim_cur / 8);
	return ctl_prober_create(&options);
}

static void start_probe(struct ctl_health *health, const struct ctl_probe *probe)
{
	char *url = probe->instance == NULL ? url_of_peer(health->daemon, probe->peer) : NULL;

	if (health->prober == NULL)
		health->prober = create_prober(health);
	if (probe->instance == NULL && url == NULL) {
		take_result(health, probe, &(struct ctl_probe_result){.outcome = CTL_PROBE_FAILED});
	} else if (health->prober == NULL) {
		take_result(health, probe, &(struct ctl_probe_result){.outcome = CTL_PROBE_VOID});
	} else {
		ctl_prober_start(health->prober, probe, url);
	}
	free(url);
}

/* @return whether more may be due. */
static bool start_probes(struct ctl_health *health)
{
	for (unsigned i = 0; i < STARTS_MAX; i++) {
		enum ctl_probe_room room = health->prober != NULL ? ctl_prober_room(health->prober)
								  : CTL_PROBE_ROOM_ALL;
		struct ctl_probe probe;
		bool is_due;

		(void)pthread_mutex_lock(&health->lock);
		is_due = ctl_warden_probe(health->warden, ctl_clock_now(), room, &probe);
		(void)pthread_mutex_unlock(&health->lock);
		if (!is_due)
			return false;
		start_probe(health, &probe);
	}
	return true;
}

static void sleep_until(const struct ctl_health *health, qr_ns due)
{
	struct pollfd waits[] = {{.fd = health->wake, .events = POLLIN},
				 {.fd = -1, .events = POLLIN}};
	eventfd_t count;

	if (health->prober != NULL) {
		waits[1].fd = ctl_prober_fd(health->prober);
		due = qr_earlier(due, ctl_prober_due(health->prober));
	}
	(void)poll(waits, 2,
		   due == CTL_WARDEN_NEVER ? -1 : ctl_clock_poll_ms(ctl_clock_now(), due));
	if (waits[0].revents != 0)
		(void)eventfd_read(health->wake, &count);
}

static void *tick(void *context)
{
	struct ctl_health *health = context;

	(void)pthread_mutex_lock(&health->lock);
	while (!health->stop) {
		struct ctl_warden_moment moment = open_moment(health);
		qr_ns due = ctl_warden_turn(health->warden, &moment);

		close_moment(health);
		(void)pthread_mutex_unlock(&health->lock);
		sleep_until(health, start_probes(health) ? 0 : due);
		if (health->prober != NULL)
			ctl_prober_work(health->prober);
		(void)pthread_mutex_lock(&health->lock);
	}
	(void)pthread_mutex_unlock(&health->lock);
	ctl_prober_destroy(health->prober);
	return NULL;
}

/* ---- the reporter ---- */

/* Under `lock`. A renewal that waits cuts the gathering short. */
static void take_rest(struct ctl_health *health, qr_ns rest)
{
	qr_ns until = ctl_clock_now() + rest;

	while (!health->stop && (rest != GATHER || !health->is_urgent) &&
	       ctl_clock_await(&health->news, &health->lock, until))
		;
}

/*
 * Catching up first proves that the log works right now. Without a quorum no lapse is decided,
 * which could overtake the holds that wait at other daemons. NULL: there is nothing to append.
 */
static json_t *prepare_report(struct ctl_health *health)
{
	qr_ns begun = ctl_clock_now();
	enum qr_error error = ctl_catalog_catch_up(health->daemon->catalog, LOG_TIMEOUT);
	struct ctl_warden_moment moment;
	json_t *args = NULL;

	(void)pthread_mutex_lock(&health->lock);
	moment = open_moment(health);
	if (error != QR_OK || moment.now - begun > CTL_WARDEN_STALL)
		ctl_warden_excuse(health->warden, moment.now);
	if (error == QR_OK)
		args = ctl_warden_report(health->warden, &moment);
	close_moment(health);
	if (error != QR_OK)
		take_rest(health, RETRY);
	(void)pthread_mutex_unlock(&health->lock);
	return args;
}

/* @return how long to rest before the next report. */
static qr_ns append_report(struct ctl_health *health, const json_t *args)
{
	const struct ctl_ledger_record record = {.type = CTL_RECORD_REPORT, .args = args};
	struct ctl_ledger_result result = {0};
	enum qr_error error =
		ctl_catalog_submit(health->daemon->catalog, &record, LOG_TIMEOUT, &result);
	qr_ns rest = RETRY;

	if (error == QR_OK && result.accepted)
		rest = ctl_json_number(result.values, "applied") < BATCH_ENOUGH ? GATHER : 0;
	ctl_ledger_result_fini(&result);
	return rest;
}

static void *report(void *context)
{
	struct ctl_health *health = context;

	(void)pthread_mutex_lock(&health->lock);
	while (!health->stop) {
		struct ctl_warden_moment moment;
		json_t *args;
		qr_ns rest;

		if (!ctl_warden_has_news(health->warden)) {
			/* The ticker may have found a report applied that had timed out. */
			(void)pthread_cond_broadcast(&health->reported);
			(void)pthread_cond_wait(&health->news, &health->lock);
			continue;
		}
		health->is_urgent = false;
		(void)pthread_mutex_unlock(&health->lock);
		args = prepare_report(health);
		rest = args != NULL ? append_report(health, args) : GATHER;
		(void)pthread_mutex_lock(&health->lock);
		health->figures.records += args != NULL && rest != RETRY;
		health->figures.records_failed += rest == RETRY;
		json_decref(args);
		(void)pthread_cond_broadcast(&health->reported);
		/* The warden must see the report applied, or it would ask for another. */
		moment = open_moment(health);
		ctl_warden_follow(health->warden, &moment);
		close_moment(health);
		take_rest(health, rest);
	}
	(void)pthread_mutex_unlock(&health->lock);
	return NULL;
}

/* ---- renewals ---- */

/* Ask the warden about those that are unsure. @return whether some still are. */
static bool try_renewals(struct ctl_health *health, const char *subject,
			 struct ctl_renewal *renewals, size_t count)
{
	struct ctl_warden_moment moment = open_moment(health);
	bool is_unsure = false;

	for (size_t i = 0; i < count; i++) {
		if (renewals[i].outcome == CTL_RENEWAL_UNSURE)
			ctl_warden_renew(health->warden, &moment, subject, &renewals[i]);
		is_unsure |= renewals[i].outcome == CTL_RENEWAL_UNSURE;
	}
	health->is_urgent |= is_unsure;
	close_moment(health);
	return is_unsure;
}

/* A registry that is behind may lack an instance that another daemon has just registered. */
static bool doubt_refusals(struct ctl_renewal *renewals, size_t count)
{
	bool has_any = false;

	for (size_t i = 0; i < count; i++) {
		if (renewals[i].outcome != CTL_RENEWAL_OK &&
		    renewals[i].outcome != CTL_RENEWAL_UNSURE) {
			renewals[i].outcome = CTL_RENEWAL_UNSURE;
			has_any = true;
		}
	}
	return has_any;
}

void ctl_health_renew(struct ctl_health *health, const char *subject, struct ctl_renewal *renewals,
		      size_t count, qr_ns timeout)
{
	qr_ns deadline = ctl_clock_now() + timeout;
	bool must_wait;

	for (size_t i = 0; i < count; i++)
		renewals[i].outcome = CTL_RENEWAL_UNSURE;
	(void)pthread_mutex_lock(&health->lock);
	must_wait = try_renewals(health, subject, renewals, count);
	if (doubt_refusals(renewals, count)) {
		(void)pthread_mutex_unlock(&health->lock);
		must_wait = ctl_catalog_catch_up(health->daemon->catalog, timeout) == QR_OK;
		(void)pthread_mutex_lock(&health->lock);
		must_wait = must_wait && try_renewals(health, subject, renewals, count);
	}
	while (must_wait && ctl_clock_await(&health->reported, &health->lock, deadline))
		must_wait = try_renewals(health, subject, renewals, count);
	for (size_t i = 0; i < count; i++) {
		health->figures.renewals += renewals[i].outcome == CTL_RENEWAL_OK;
		health->figures.renewals_refused += renewals[i].outcome != CTL_RENEWAL_OK;
	}
	(void)pthread_mutex_unlock(&health->lock);
}

/* ---- figures ---- */

void ctl_health_count(struct ctl_health *health, struct ctl_health_figures *ret_figures)
{
	(void)pthread_mutex_lock(&health->lock);
	*ret_figures = health->figures;
	ctl_warden_count(health->warden, ctl_clock_now(), ret_figures);
	(void)pthread_mutex_unlock(&health->lock);
}

/* ---- life ---- */

enum qr_error ctl_health_start(struct ctl_daemon *daemon)
{
	static void *(*const runs[])(void *) = {tick, report};
	struct ctl_health *health = ctl_heap_take(1, sizeof(*health));
	int error = 0;

	*health = (struct ctl_health){
		.daemon = daemon,
		.lock = PTHREAD_MUTEX_INITIALIZER,
		.news = PTHREAD_COND_INITIALIZER,
		.reported = PTHREAD_COND_INITIALIZER,
		.warden = ctl_warden_create(daemon->node, ctl_clock_now()),
	};
	daemon->health = health;
	health->wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (health->wake < 0) {
		error = errno;
	} else {
		ctl_catalog_notify(daemon->catalog, health->wake);
	}
	for (unsigned i = 0; i < 2 && error == 0; i++) {
		error = pthread_create(&health->threads[i], NULL, runs[i], health);
		health->thread_count += error == 0;
	}
	if (error == 0)
		return QR_OK;
	ctl_complain("health checks cannot start (%s): raise the daemon's limits of open files and "
		     "threads",
		     strerrordesc_np(error));
	return QR_NO_MEMORY;
}

void ctl_health_stop(struct ctl_health *health)
{
	if (health == NULL)
		return;
	(void)pthread_mutex_lock(&health->lock);
	health->stop = true;
	(void)pthread_cond_signal(&health->news);
	(void)pthread_mutex_unlock(&health->lock);
	if (health->wake >= 0) {
		ctl_catalog_notify(health->daemon->catalog, -1);
		(void)eventfd_write(health->wake, 1);
	}
	for (unsigned i = 0; i < health->thread_count; i++)
		(void)pthread_join(health->threads[i], NULL);
	if (health->wake >= 0)
		(void)close(health->wake);
	ctl_warden_destroy(health->warden);
	free(health);
}
