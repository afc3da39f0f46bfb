/*
 * The thread that keeps the registry in line with the directory of services. It keeps nothing that
 * a crash could lose: it always compares the files with a current registry (plan.h), and a record
 * that was lost or came late is only one more difference.
 */
#include "control/daemon/services/files/files.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/reach/reach.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/thread.h"
#include "control/shared/services/folder.h"
#include "control/shared/services/plan.h"

#include "consensus/base/address.h"

#include <stdlib.h>

#define SCAN_PAUSE (QR_SECOND / 2)
#define PATIENCE (2 * QR_SECOND) /* for the log; a daemon that stops waits so long */
#define REFUSED_PAUSE                                                                              \
	(10 * QR_SECOND) /* a full registry may get room without a change that we see */
#define NEVER UINT64_MAX
#define BATCH_BYTES (CTL_REGISTRY_RECORD_MAX / 2)

struct ctl_files {
	struct ctl_daemon *daemon;
	char address[INET6_ADDRSTRLEN];
	struct ctl_files_folder folder;
	struct ctl_files_plan plan;
	uint64_t index;		 /* the plan has seen the registry's changes up to this one */
	qr_ns due;		 /* the next comparison, if nothing changes */
	json_t *told;		 /* its keys: the problems that were reported, and still hold */
	_Atomic size_t problems; /* only metrics read it: no order */
	struct ctl_thread thread;
};

/* ---- records ---- */

static void note_refusal(struct ctl_files *files, const json_t *instance, const char *detail)
{
	if (json_object_get(instance, "source") != NULL)
		ctl_files_plan_object(&files->plan, instance, "%s", detail);
	files->due = ctl_clock_now() + REFUSED_PAUSE;
}

/* Under the name that the API has for the same change. */
static void audit(struct ctl_files *files, const char *type, const json_t *batch,
		  const char *result)
{
	const json_t *first = json_array_get(batch, 0);
	char *object = ctl_heap_print("%s/%s", ctl_json_word(first, "service"),
				      ctl_json_word(first, "id"));

	if (json_array_size(batch) > 1)
		ctl_heap_add(&object, " and %zu more", json_array_size(batch) - 1);
	ctl_gate_audit_change(files->daemon->gate, CTL_FILES_SUBJECT,
			      strcmp(type, CTL_RECORD_REGISTER) == 0 ? "register" : "deregister",
			      object, result);
	free(object);
}

/* The rehearsal keeps a lasting refusal out of the log. @return false: the log did not answer. */
static bool submit(struct ctl_files *files, const char *type, json_t *batch)
{
	struct ctl_catalog *catalog = files->daemon->catalog;
	json_t *args = json_pack("{s:O}", "instances", batch);
	const struct ctl_ledger_record record = {
		.type = type, .by = CTL_FILES_SUBJECT, .args = args};
	struct ctl_registry_refusal refusal;
	json_t *values =
		ctl_registry_rehearse(ctl_catalog_lock(catalog), type, record.by, args, &refusal);
	struct ctl_ledger_result result = {0};
	bool is_answered = true;

	ctl_catalog_unlock(catalog);
	if (values == NULL) {
		note_refusal(files, json_array_get(batch, 0), refusal.detail);
	} else if (ctl_catalog_submit(catalog, &record, PATIENCE, &result) != QR_OK) {
		audit(files, type, batch, "undecided");
		is_answered = false;
	} else if (result.accepted) {
		audit(files, type, batch, "ok");
	} else {
		note_refusal(files, json_array_get(batch, 0), result.detail);
	}
	ctl_ledger_result_fini(&result);
	json_decref(values);
	json_decref(args);
	return is_answered;
}

/*
 * A record is about one service, so that the audit names each. Takes `instances` over.
 * @return false: not all were answered.
 */
static bool submit_all(struct ctl_files *files, const char *type, json_t *instances)
{
	size_t count = json_array_size(instances);
	json_t *batch = json_array();
	size_t size_bytes = 0;
	bool is_answered = true;

	_Static_assert(BATCH_BYTES + (size_t)2 * CTL_INSTANCE_BYTES_MAX < CTL_REGISTRY_RECORD_MAX,
		       "a full batch and its envelope fit a record");
	for (size_t i = 0; is_answered && i < count; i++) {
		json_t *instance = json_array_get(instances, i);

		ctl_json_append(batch, json_incref(instance));
		size_bytes += json_dumpb(instance, NULL, 0, JSON_COMPACT);
		if (size_bytes < BATCH_BYTES && json_array_size(batch) < CTL_REGISTRY_BATCH_MAX &&
		    json_equal(json_object_get(instance, "service"),
			       json_object_get(json_array_get(instances, i + 1), "service")))
			continue;
		is_answered = !files->thread.is_stopping && submit(files, type, batch);
		(void)json_array_clear(batch);
		size_bytes = 0;
	}
	json_decref(batch);
	json_decref(instances);
	return is_answered;
}

/* Locks for one instance at a time, so that a large directory delays no lookup. A new list. */
static json_t *additions_of(struct ctl_files *files, json_t *instances)
{
	struct ctl_catalog *catalog = files->daemon->catalog;
	json_t *additions = json_array();
	const char *id;
	json_t *wanted;

	json_object_foreach(instances, id, wanted)
	{
		if (ctl_files_plan_must_register(&files->plan, ctl_catalog_lock(catalog), wanted))
			ctl_json_append(additions, json_incref(wanted));
		ctl_catalog_unlock(catalog);
	}
	return additions;
}

/* Registers first, so that a service whose instances are replaced is never empty. */
static bool carry_out(struct ctl_files *files)
{
	struct ctl_catalog *catalog = files->daemon->catalog;
	const char *service;
	json_t *instances;

	if (ctl_catalog_catch_up(catalog, PATIENCE) != QR_OK)
		return false;
	files->index = ctl_registry_index(ctl_catalog_lock(catalog));
	ctl_catalog_unlock(catalog);
	json_object_foreach(files->plan.wanted, service, instances)
	{
		if (!submit_all(files, CTL_RECORD_REGISTER, additions_of(files, instances)))
			return false;
	}
	instances = ctl_files_plan_removals(&files->plan, ctl_catalog_lock(catalog));
	ctl_catalog_unlock(catalog);
	return submit_all(files, CTL_RECORD_DEREGISTER, instances);
}

/* ---- the thread ---- */

/* @param is_complete  the plan has all problems that hold, so the others are over. */
static void tell(struct ctl_files *files, bool is_complete)
{
	const char *problem;
	json_t *value;

	json_object_foreach(files->plan.problems, problem, value)
	{
		if (json_object_get(files->told, problem) == NULL)
			ctl_complain("%s/%s", files->folder.path, problem);
	}
	if (is_complete)
		(void)json_object_clear(files->told);
	(void)json_object_update(files->told, files->plan.problems);
}

static bool is_touched(struct ctl_files *files)
{
	const struct ctl_registry *registry = ctl_catalog_lock(files->daemon->catalog);
	bool touched = ctl_files_plan_is_touched(&files->plan, registry, files->index);

	files->index = ctl_registry_index(registry);
	ctl_catalog_unlock(files->daemon->catalog);
	return touched;
}

static void turn(struct ctl_files *files)
{
	bool has_changed = ctl_files_folder_scan(&files->folder);
	bool is_done;

	if (has_changed && files->folder.problem != NULL) {
		ctl_complain("%s: the daemon keeps the services of this directory as they are: %s",
			     files->folder.path, files->folder.problem);
	}
	if (files->folder.scans < 2 ||
	    !(has_changed || ctl_clock_now() >= files->due || is_touched(files)))
		return;
	ctl_files_plan_fini(&files->plan);
	ctl_files_plan_init(&files->plan, files->daemon->node, files->folder.files);
	files->due = NEVER;
	tell(files, false);
	is_done = carry_out(files);
	tell(files, is_done);
	if (!is_done)
		files->due = 0;
}

static void *run(void *context)
{
	struct ctl_files *files = context;

	do {
		turn(files);
		atomic_store_explicit(&files->problems,
				      json_object_size(files->told) +
					      (files->folder.problem != NULL),
				      memory_order_relaxed);
	} while (ctl_thread_sleep(&files->thread, SCAN_PAUSE));
	return NULL;
}

size_t ctl_files_problems(const struct ctl_files *files)
{
	return files != NULL ? atomic_load_explicit(&files->problems, memory_order_relaxed) : 0;
}

/* ---- life ---- */

static const char *refusal_of(const void *daemon, const char *address, uint16_t port)
{
	return ctl_reach_refusal_of_text(daemon, address, port);
}

enum qr_error ctl_files_start(struct ctl_daemon *daemon)
{
	const struct dp_node_config *node = dp_config_node(daemon->config, daemon->node);
	struct ctl_files *files;

	if (daemon->config->services_directory[0] == '\0')
		return QR_OK;
	if (daemon->config->control_nodes == 0) {
		ctl_complain(
			"the daemon ignores 'directory' in [services], because services need a "
			"control log: add 'nodes = 1,2,3' to [control]");
		return QR_OK;
	}
	files = ctl_heap_take(1, sizeof(*files));
	*files = (struct ctl_files){
		.daemon = daemon,
		.folder = {.path = daemon->config->services_directory,
			   .machine = {.refusal = refusal_of, .context = daemon}},
		.told = json_object(),
	};
	if (node != NULL && !qr_ip_is_none(node->host_ip))
		files->folder.machine.address = qr_ip_print(node->host_ip, files->address);
	daemon->files = files;
	return ctl_thread_launch(&files->thread, "files", run, files);
}

void ctl_files_stop(struct ctl_files *files)
{
	if (files == NULL)
		return;
	ctl_thread_stop(&files->thread);
	ctl_files_plan_fini(&files->plan);
	ctl_files_folder_fini(&files->folder);
	json_decref(files->told);
	free(files);
}
