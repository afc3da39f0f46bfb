/*
 * Making the page: look at everything once, then write. Owns the newest page of each format, which
 * all get who ask within a second: anybody may ask, and quorated serves few at a time. The part
 * about services depends on the caller's rights, so each request makes its own. So it does for
 * consumer groups, from a survey that the daemon takes in the background.
 *
 * When quorated is away or stopped, its administration socket costs PATIENCE at most; the rest of
 * the page is there all the same, and says so.
 */
#include "control/daemon/metrics/metrics.h"
#include "control/daemon/archiver/archiver.h"
#include "control/daemon/metrics/print.h"
#include "control/daemon/metrics/services.h"
#include "control/shared/base/clock.h"
#include "control/shared/cluster/archive_findings.h"

#include <jemalloc/jemalloc.h>

#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>

#define PATIENCE ((qr_ns)1000000000u)
#define SHARED ((qr_ns)1000000000u) /* how long a page is given to others */

struct kept {
	char *text;
	qr_ns made_ns;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* over what follows */
static struct kept kept[2];				 /* by format */

static double allocator_says(const char *name)
{
	size_t value;
	size_t size = sizeof(value);

	return mallctl(name, &value, &size, NULL, 0) == 0 ? (double)value : NAN;
}

static void look_at_memory(struct ctl_metrics_self *self)
{
	uint64_t epoch = 1; /* its statistics are as of the last time that this was set */

	(void)mallctl("epoch", NULL, NULL, &epoch, sizeof(epoch));
	self->allocated_bytes = allocator_says("stats.allocated");
	self->active_bytes = allocator_says("stats.active");
	self->resident_bytes = allocator_says("stats.resident");
}

static void look_at_state(struct ctl_ledger *ledger, struct ctl_metrics_self *self)
{
	const struct ctl_state *state = ctl_ledger_lock(ledger);

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		self->operations_running +=
			ctl_state_operation(state, i)->state == CTL_OPERATION_RUNNING;
	}
	self->logs = ctl_state_log_count(state);
	self->skipped_records = ctl_state_skipped(state);
	self->draining = ctl_state_draining(state);
	ctl_ledger_unlock(ledger);
}

static void look_at_self(const struct ctl_daemon *daemon, const struct ctl_picture *picture,
			 struct ctl_metrics_self *self)
{
	struct rusage used = {0};

	self->started_ms = daemon->started_ms;
	self->controller = ctl_daemon_is_controller(daemon, picture);
	ctl_ledger_get_health(daemon->ledger, &self->ledger);
	look_at_state(daemon->ledger, self);
	if (daemon->server != NULL) {
		ctl_http_count(daemon->server, &self->http);
		self->certificate = ctl_http_certificate_dates(daemon->server);
	}
	self->tally = &daemon->tally;
	look_at_memory(self);
	(void)getrusage(RUSAGE_SELF, &used);
	self->cpu_s = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
		      (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

static char *make(const struct ctl_daemon *daemon, const json_t *archive, bool open_metrics)
{
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);
	struct ctl_metrics_input input = {
		.node = daemon->node,
		.config = daemon->config,
		.picture = picture,
		.archive_failures = ctl_archive_count_failures(archive),
		.now_ns = ctl_clock_now(),
	};
	struct ctl_figures *figures = ctl_figures_ask(daemon->config->run_dir, daemon->node,
						      PATIENCE + ctl_watch_pause(picture) / 4);
	struct ctl_metrics_self self = {0};
	char *text;

	input.figures = figures;
	look_at_self(daemon, picture, &self);
	text = ctl_metrics_print(&input, &self, open_metrics);
	ctl_figures_destroy(figures);
	ctl_watch_release(daemon->watch, picture);
	return text;
}

char *ctl_metrics_render(const struct ctl_http_call *call, bool open_metrics)
{
	const struct ctl_metrics_input input = {.node = call->daemon->node,
						.config = call->daemon->config,
						.now_ns = ctl_clock_now()};
	struct ctl_labels labels = ctl_metrics_labels(&input, call->daemon->node);
	struct ctl_page page;
	struct kept *common = &kept[open_metrics];
	json_t *archive = ctl_archive_status_json(call->daemon);

	ctl_page_begin(&page, open_metrics);
	(void)pthread_mutex_lock(&lock); /* who comes while it is made waits for it */
	if (common->text == NULL || ctl_clock_now() - common->made_ns >= SHARED) {
		free(common->text);
		common->text = make(call->daemon, archive, open_metrics);
		common->made_ns = ctl_clock_now();
	}
	ctl_page_resume(&page, common->text);
	(void)pthread_mutex_unlock(&lock);
	ctl_metrics_registry(&page, labels.text, call->daemon);
	ctl_metrics_services(&page, labels.text, call);
	ctl_metrics_consumer_groups(&page, &input, call->daemon->lag);
	ctl_metrics_gateway(&page, &input, &call->daemon->tally);
	ctl_metrics_archive(&page, &input, archive);
	json_decref(archive);
	return ctl_page_end(&page);
}
