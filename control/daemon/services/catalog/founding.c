/*
 * Creating the log `_services`, on the voters of the control log. Any daemon may, and two may at
 * once: the control state accepts the first record. A crash leaves the record or nothing; the
 * reconcilers do the rest, and take back a log that a lost control log has made.
 */
#include "control/daemon/services/catalog/internal.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RETENTION_MIN ((uint64_t)32 << 20)
#define RETENTION_STEPS 4 /* of what a log deletes at a time */

/* The control log has just answered, so a picture without its leader is out of date. */
static const struct ctl_picture *current_picture(const struct ctl_daemon *daemon, qr_ns until)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);

	if (ctl_cluster_leader(picture->cluster, 0) != NULL)
		return picture;
	ctl_watch_release(daemon->watch, picture);
	picture = ctl_watch_next(daemon->watch, ctl_catalog_left(until));
	return picture != NULL ? picture : ctl_watch_peek(daemon->watch);
}

bool ctl_catalog_is_on_nodes(const struct ctl_daemon *daemon, qr_ns until)
{
	const struct ctl_picture *picture = current_picture(daemon, until);
	const struct ctl_cluster *cluster = picture->cluster;
	bool is_there = false;

	for (uint32_t i = 0; !is_there && i < cluster->partition_count; i++)
		is_there = strcmp(cluster->partitions[i].name, WIRE_SERVICES_LOG) == 0;
	ctl_watch_release(daemon->watch, picture);
	return is_there;
}

/* Why this cluster can have no such log; NULL: it can. */
static char *obstacle(const struct ctl_daemon *daemon)
{
	if (daemon->reconciler == NULL) {
		return ctl_heap_print(
			"services need a control log: add 'nodes = 1,2,3' to [control] in the "
			"configuration of all nodes, and restart them one by one");
	}
	if (daemon->config->record_max_bytes < CTL_REGISTRY_RECORD_MAX) {
		return ctl_heap_print(
			"services need records of 64 KiB: raise record_max in [storage] on all "
			"nodes, and restart them and their daemons one by one");
	}
	return NULL;
}

/* The arguments of services.create. NULL: the picture has no leader of the control log. */
static json_t *plan(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	const struct ctl_replica *leader = ctl_cluster_leader(picture->cluster, 0);
	uint64_t retention_bytes =
		RETENTION_STEPS * (daemon->config->snapshot_bytes + daemon->config->segment_bytes);
	qr_group group;

	if (leader == NULL)
		return NULL;
	group = ctl_daemon_first_group(daemon, picture, ctl_ledger_lock(daemon->ledger));
	ctl_ledger_unlock(daemon->ledger);
	return json_pack(
		"{s:s, s:I, s:[o], s:I}", "name", WIRE_SERVICES_LOG, "group", (json_int_t)group,
		"placement", ctl_json_nodes(leader->group.configuration.voters), "retention_bytes",
		(json_int_t)(retention_bytes > RETENTION_MIN ? retention_bytes : RETENTION_MIN));
}

enum qr_error ctl_catalog_found(const struct ctl_daemon *daemon, qr_ns until, char **ret_refusal)
{
	enum qr_error error;
	json_t *args = NULL;
	char *refusal;

	*ret_refusal = obstacle(daemon);
	if (*ret_refusal != NULL)
		return QR_OK;
	error = ctl_ledger_catch_up(daemon->ledger, ctl_catalog_left(until));
	if (error == QR_OK && !ctl_ledger_await_read_back(daemon->ledger, ctl_catalog_left(until)))
		return QR_TIMED_OUT;
	while (error == QR_OK && args == NULL) {
		const struct ctl_picture *picture =
			ctl_watch_next(daemon->watch, ctl_catalog_left(until));

		if (picture == NULL)
			return QR_TIMED_OUT;
		args = plan(daemon, picture);
		ctl_watch_release(daemon->watch, picture);
	}
	if (error != QR_OK || ctl_catalog_is_on_nodes(daemon, until)) {
		json_decref(args);
		return error;
	}
	error = ctl_daemon_submit(daemon, "services.create", args, ctl_catalog_left(until),
				  &refusal);
	if (refusal != NULL)
		*ret_refusal = ctl_heap_print("the services log cannot be created: %s", refusal);
	free(refusal);
	return error;
}
