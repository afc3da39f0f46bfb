/*
 * The thread that writes the audit log, and on the controller makes it. Owns the records that it
 * has taken from the backlog, until the log has acknowledged them. If a producer ends without an
 * answer they are appended again, so a record may stand there twice.
 *
 * What cannot be written when the daemon stops goes to its standard error. A crash loses it.
 */
#include "control/daemon/gate/internal.h"

#include "control/daemon/reconciler/reconciler.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "dataplane/client/quorate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TRY_AGAIN (QR_SECOND / 2)
#define RETENTION_BYTES ((uint64_t)1 << 30)

struct scribe {
	struct ctl_gate *gate;
	struct ctl_daemon *daemon;
	struct quorate_client *client;
	struct quorate_producer *producer;
	json_t *records; /* taken and not acknowledged */
	bool has_log;
	qr_ns failing; /* since when; 0: it is not */
};

/* ---- making the log ---- */

/* On the voters of the control log. NULL: not now, or not by this daemon. */
static json_t *plan_log(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	const struct dp_config *config = daemon->config;
	uint64_t least_bytes = config->snapshot_bytes + config->segment_bytes;
	qr_nodes voters;
	qr_group group;

	if (!ctl_daemon_is_controller(daemon, picture))
		return NULL;
	voters = ctl_cluster_leader(picture->cluster, 0)->group.configuration.voters;
	group = ctl_daemon_first_group(daemon, picture, ctl_ledger_lock(daemon->ledger));
	ctl_ledger_unlock(daemon->ledger);
	return json_pack(
		"{s:s, s:i, s:I, s:s, s:[o], s:I, s:i}", "name", WIRE_AUDIT_LOG, "partitions", 1,
		"group", (json_int_t)group, "durability", "quorum", "placement",
		ctl_json_nodes(voters), "retention_bytes",
		(json_int_t)(least_bytes > RETENTION_BYTES ? least_bytes : RETENTION_BYTES),
		"retention_age_ms", 0);
}

/* Nodes may have one that a lost control log has made. */
static void make_log(const struct ctl_daemon *daemon)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);
	json_t *args = plan_log(daemon, picture);
	struct ctl_reconciler_health health;
	char *refusal = NULL;

	ctl_watch_release(daemon->watch, picture);
	ctl_reconciler_get_health(daemon->reconciler, &health);
	if (args != NULL && health.reached && !ctl_ledger_awaits_read_back(daemon->ledger) &&
	    !ctl_ledger_has_log(daemon->ledger, WIRE_AUDIT_LOG)) {
		(void)ctl_daemon_submit(daemon, "audit.create", json_incref(args),
					CTL_GATE_PATIENCE, &refusal);
	}
	if (refusal != NULL)
		ctl_complain("the audit log cannot be created: %s", refusal);
	free(refusal);
	json_decref(args);
}

/* ---- writing ---- */

static enum qr_error append_all(struct scribe *scribe)
{
	int error = QUORATE_OK;

	for (size_t i = 0; error == QUORATE_OK && i < json_array_size(scribe->records); i++) {
		char *text = ctl_json_text(json_array_get(scribe->records, i), JSON_COMPACT);

		error = quorate_append(scribe->producer, text, strlen(text), NULL);
		if (error == QUORATE_AGAIN) {
			error = quorate_flush(scribe->producer);
			if (error == QUORATE_OK)
				error = quorate_append(scribe->producer, text, strlen(text), NULL);
		}
		free(text);
	}
	return (enum qr_error)(error == QUORATE_OK ? quorate_flush(scribe->producer) : error);
}

static enum qr_error write_records(struct scribe *scribe)
{
	struct ctl_tally *tally = &scribe->daemon->tally;
	enum qr_error error = scribe->has_log ? QR_OK : QR_NOT_FOUND;

	if (error == QR_OK && scribe->client == NULL)
		error = ctl_ledger_connect(scribe->daemon->ledger, &scribe->client);
	if (error == QR_OK && scribe->producer == NULL) {
		error = (enum qr_error)quorate_producer_open(scribe->client, WIRE_AUDIT_LOG, 0,
							     NULL, &scribe->producer);
	}
	if (error == QR_OK)
		error = append_all(scribe);
	if (error == QR_OK) {
		atomic_fetch_add_explicit(&tally->audit_written, json_array_size(scribe->records),
					  memory_order_relaxed);
		(void)json_array_clear(scribe->records);
	} else {
		quorate_close(scribe->client);
		scribe->client = NULL;
		scribe->producer = NULL;
	}
	atomic_store_explicit(&tally->audit_waiting, json_array_size(scribe->records),
			      memory_order_relaxed);
	return error;
}

static void try_writing(struct scribe *scribe)
{
	enum qr_error error = write_records(scribe);

	if (error == QR_OK || scribe->failing == 0)
		scribe->failing = error == QR_OK ? 0 : ctl_clock_now();
	if (error != QR_OK && ctl_clock_now() - scribe->failing > 30 * QR_SECOND) {
		ctl_complain("the audit log cannot be written (%s), and records wait: check that "
			     "all nodes have the key, and 'quorate status'",
			     qr_error_text(error));
	}
}

/* ---- the thread ---- */

/* Until there is something to do. False: the gate stops, and all that waited was taken. */
static bool wait_for_work(struct scribe *scribe)
{
	struct ctl_gate *gate = scribe->gate;
	bool has_records = json_array_size(scribe->records) > 0;
	qr_ns again = ctl_clock_now() + TRY_AGAIN;
	json_t *more = NULL;
	bool stop;

	(void)pthread_mutex_lock(&gate->lock);
	while (!gate->stop) {
		qr_ns until = has_records || (!scribe->has_log && gate->ring.count > 0)
				      ? again
				      : ctl_backlog_due(&gate->backlog);

		if (until <= ctl_clock_now())
			break;
		(void)ctl_clock_await(&gate->changed, &gate->lock, until);
	}
	stop = gate->stop;
	if (stop || !has_records)
		more = ctl_backlog_take(&gate->backlog, stop ? UINT64_MAX : ctl_clock_now());
	(void)pthread_mutex_unlock(&gate->lock);
	(void)json_array_extend(scribe->records, more);
	json_decref(more);
	return !stop;
}

static void leave(struct scribe *scribe)
{
	if (json_array_size(scribe->records) > 0 && scribe->failing == 0)
		(void)!write_records(scribe);
	for (size_t i = 0; i < json_array_size(scribe->records); i++) {
		char *text = ctl_json_text(json_array_get(scribe->records, i), JSON_COMPACT);

		ctl_complain("maybe not in the audit log: %s", text);
		free(text);
	}
	json_decref(scribe->records);
	quorate_close(scribe->client);
}

void *ctl_gate_scribe(void *context)
{
	struct ctl_gate *gate = context;
	struct scribe scribe = {.gate = gate, .daemon = gate->daemon, .records = json_array()};

	while (scribe.daemon->reconciler != NULL && wait_for_work(&scribe)) {
		scribe.has_log = ctl_ledger_has_log(scribe.daemon->ledger, WIRE_AUDIT_LOG);
		if (!scribe.has_log && ctl_gate_standing(gate).is_current)
			make_log(scribe.daemon);
		if (json_array_size(scribe.records) > 0)
			try_writing(&scribe);
	}
	leave(&scribe);
	return NULL;
}
