/*
 * What machines ask: whether the daemon lives, whether it is of use, and its figures. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/archiver/archiver.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/http/media.h"
#include "control/daemon/metrics/metrics.h"
#include "control/daemon/reconciler/reconciler.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/archive_findings.h"
#include "control/shared/cluster/verdict.h"

#include <stdlib.h>
#include <string.h>

#define PICTURE_OLD (5 * QR_SECOND) /* they are made every 3 s at least */
#define UNTOLD "failed; callers with read on nodes see the reason"

static void answer_text(struct ctl_http_answer *answer, char *text)
{
	answer->text = text;
	answer->type = "text/plain; charset=utf-8";
}

void ctl_api_get_livez(const struct ctl_http_call *call)
{
	answer_text(call->answer, ctl_heap_print("ok\n"));
}

/* ---- readiness: each check gives NULL, or what is wrong and the next step ---- */

static char *check_quorated(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	const struct ctl_member *member = ctl_cluster_member(picture->cluster, daemon->node);

	if (member == NULL) {
		return ctl_heap_print("node %u is not in the cluster; see the configuration",
				      daemon->node);
	}
	if (ctl_cluster_present(member) == member->endpoint.cores)
		return NULL;
	return ctl_heap_print(
		"%u of %u cores of node %u answer; check that quorated runs on this machine",
		ctl_cluster_present(member), member->endpoint.cores, daemon->node);
}

/* Disks fill together, and operators then need the daemons in order to free space. */
static char *check_health(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	const struct ctl_member *member = ctl_cluster_member(picture->cluster, daemon->node);
	enum ctl_verdict verdict =
		member != NULL ? ctl_verdict_node(picture->cluster, member) : CTL_VERDICT_AWAY;

	if (verdict == CTL_VERDICT_HEALTHY || verdict == CTL_VERDICT_DISK_FULL)
		return NULL;
	return ctl_heap_print("%s; 'quorate status' says more", ctl_verdict_words[verdict]);
}

static char *check_watch(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	qr_ns age = ctl_clock_now() - picture->taken_ns;

	(void)daemon;
	if (age < PICTURE_OLD)
		return NULL;
	return ctl_heap_print("the daemon's view of the cluster is %llu seconds old; restart "
			      "quorate-controld if this persists",
			      (unsigned long long)(age / QR_SECOND));
}

static char *problem_of(const struct ctl_ledger_health *health)
{
	if (!health->exists || health->following) /* without a log there is nothing to follow */
		return NULL;
	return ctl_heap_print("%s", health->problem[0] != '\0' ? health->problem
							       : "not read to its end yet; wait");
}

static char *check_ledger(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	struct ctl_ledger_health health;

	(void)picture;
	ctl_ledger_get_health(daemon->ledger, &health);
	return problem_of(&health);
}

/* The other daemons take over this one's health checks only if it says that it is not ready. */
static char *check_catalog(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	struct ctl_ledger_health health;

	(void)picture;
	ctl_catalog_look(daemon->catalog, &health);
	return problem_of(&health);
}

/* What does not keep it from being of use, and is told with ?verbose=1. */
static char *look_at_reconciler(const struct ctl_daemon *daemon)
{
	struct ctl_reconciler_health health = {.unknown = ""};

	if (daemon->reconciler != NULL)
		ctl_reconciler_get_health(daemon->reconciler, &health);
	return ctl_heap_print("%s%s%s", health.unknown[0] != '\0' ? "[!]logs unknown: " : "",
			      health.unknown, health.unknown[0] != '\0' ? "\n" : "");
}

/* The cluster's problems fail no check, because every daemon would fail at once. */
static void look_at_cluster(const struct ctl_daemon *daemon, const struct ctl_picture *picture,
			    char **text)
{
	json_t *archive = ctl_archive_status_json(daemon);

	if (picture->problems.count + ctl_archive_count_failures(archive) != 0)
		ctl_heap_add(text, "[!]cluster: unhealthy; 'quorate status' says why\n");
	json_decref(archive);
}

static char *check_reconciler(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	struct ctl_reconciler_health health;

	(void)picture;
	if (daemon->reconciler == NULL)
		return NULL;
	ctl_reconciler_get_health(daemon->reconciler, &health);
	return health.is_in_sync
		       ? NULL
		       : ctl_heap_print("%s", health.problem[0] != '\0'
						      ? health.problem
						      : "logs are being opened here; wait");
}

void ctl_api_get_readyz(const struct ctl_http_call *call)
{
	static const struct {
		const char *name;
		char *(*check)(const struct ctl_daemon *, const struct ctl_picture *);
	} checks[] = {
		{"quorated", check_quorated},	 {"picture", check_watch},
		{"control log", check_ledger},	 {"logs hosted", check_reconciler},
		{"services log", check_catalog}, {"health", check_health},
	};
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);
	/* causes name nodes and logs */
	bool tells = ctl_gate_allows(call, CTL_RULE_NODES_READ, NULL);
	char *text = tells ? look_at_reconciler(daemon) : NULL;
	bool ready = true;

	if (tells && ctl_http_flag(call->request, "verbose"))
		look_at_cluster(daemon, picture, &text);
	for (unsigned i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		char *wrong = checks[i].check(daemon, picture);

		ctl_heap_add(&text, "[%c]%s%s%s\n", wrong == NULL ? '+' : '-', checks[i].name,
			     wrong == NULL ? " ok" : ": ",
			     wrong == NULL ? ""
			     : tells	   ? wrong
					   : UNTOLD);
		ready = ready && wrong == NULL;
		free(wrong);
	}
	ctl_watch_release(daemon->watch, picture);
	call->answer->status = ready ? 200 : 503;
	if (ready && !ctl_http_flag(call->request, "verbose")) {
		ctl_heap_set(&text, "ok\n");
	}
	answer_text(call->answer, text);
}

/* ---- figures ---- */

void ctl_api_get_metrics(const struct ctl_http_call *call)
{
	const char *accept = ctl_http_header(call->request, "Accept");
	bool open = ctl_http_prefers(accept, "application/openmetrics-text", "text/plain");

	call->answer->text = ctl_metrics_render(call, open);
	call->answer->type = open ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
				  : "text/plain; version=0.0.4; charset=utf-8";
}
