#include "tests/unit/control/fake_daemon.h"

#include "control/daemon/api/records/life.h"
#include "control/daemon/gate/life.h"
#include "control/daemon/metrics/lag.h"
#include "control/daemon/metrics/metrics.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/membership/close.h"
#include "control/shared/registry/registry.h"

#include "consensus/base/assert.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NODES 4

/* ---- the ledger ---- */

const struct ctl_state *ctl_ledger_lock(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_lock(&ledger->lock);
	return ledger->state;
}

void ctl_ledger_unlock(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_unlock(&ledger->lock);
}

static json_t *outcome_json(const struct ctl_outcome *outcome)
{
	return json_pack("{s:b, s:s?, s:s?, s:O}", "accepted", outcome->accepted, "problem",
			 outcome->problem, "detail", outcome->detail, "values", outcome->values);
}

enum qr_error ctl_ledger_submit(struct ctl_ledger *ledger, const struct ctl_ledger_record *wanted,
				qr_ns timeout, struct ctl_ledger_result *ret_result)
{
	char *text = ctl_ledger_text(wanted);
	json_t *record = json_loads(text, 0, NULL);
	struct ctl_outcome outcome;
	uint64_t offset;

	(void)timeout;
	QR_ASSERT(record != NULL);
	if (!atomic_load(&ledger->exists) || atomic_load(&ledger->silent)) {
		atomic_fetch_add(&ledger->unanswered, 1);
		free(text);
		json_decref(record);
		return atomic_load(&ledger->exists) ? QR_TIMED_OUT : QR_NOT_FOUND;
	}
	(void)pthread_mutex_lock(&ledger->lock);
	offset = ctl_state_next(ledger->state);
	ctl_state_apply(ledger->state, offset, text, strlen(text), &outcome);
	*ret_result = ctl_ledger_copy(&outcome);
	(void)json_object_set_new(record, "offset", json_integer((json_int_t)offset));
	(void)json_object_set_new(record, "outcome", outcome_json(&outcome));
	(void)json_array_append_new(ledger->events, record);
	(void)pthread_cond_broadcast(&ledger->changed);
	(void)pthread_mutex_unlock(&ledger->lock);
	free(text);
	return QR_OK;
}

bool ctl_ledger_await_read_back(struct ctl_ledger *ledger, qr_ns timeout)
{
	(void)ledger;
	(void)timeout;
	return true;
}

void ctl_ledger_note_read_back(struct ctl_ledger *ledger, uint64_t replacements, bool is_done)
{
	(void)ledger;
	(void)replacements;
	(void)is_done;
}

int ctl_ledger_version(struct ctl_ledger *ledger)
{
	(void)ledger;
	return CTL_STATE_VERSION;
}

enum qr_error ctl_ledger_catch_up(struct ctl_ledger *ledger, qr_ns timeout)
{
	(void)timeout;
	return atomic_load(&ledger->silent) ? QR_NO_QUORUM : QR_OK;
}

enum qr_error ctl_ledger_wait(struct ctl_ledger *ledger, uint64_t offset, qr_ns timeout)
{
	qr_ns end = ctl_clock_now() + timeout;
	struct timespec until = {.tv_sec = (time_t)(end / 1000000000),
				 .tv_nsec = (long)(end % 1000000000)};
	enum qr_error error = QR_OK;

	(void)pthread_mutex_lock(&ledger->lock);
	while (error == QR_OK && ctl_state_next(ledger->state) <= offset) {
		if (pthread_cond_timedwait(&ledger->changed, &ledger->lock, &until) != 0)
			error = QR_TIMED_OUT;
	}
	(void)pthread_mutex_unlock(&ledger->lock);
	return error;
}

void ctl_ledger_get_health(struct ctl_ledger *ledger, struct ctl_ledger_health *ret_health)
{
	*ret_health = (struct ctl_ledger_health){.exists = atomic_load(&ledger->exists),
						 .following = !atomic_load(&ledger->silent),
						 .problem = "no quorum answers; start its nodes"};
	ret_health->applied = ctl_state_next(ctl_ledger_lock(ledger));
	ret_health->end = ret_health->applied;
	ret_health->confirmed = ret_health->following ? ctl_clock_now() : 0;
	ctl_ledger_unlock(ledger);
}

enum qr_error ctl_ledger_connect(const struct ctl_ledger *ledger,
				 struct quorate_client **ret_client)
{
	(void)ledger;
	(void)ret_client;
	return QR_TIMED_OUT;
}

enum qr_error ctl_ledger_connect_for(const struct ctl_ledger *ledger, uint32_t timeout_ms,
				     struct quorate_client **ret_client)
{
	(void)timeout_ms;
	return ctl_ledger_connect(ledger, ret_client);
}

enum qr_error ctl_ledger_events(struct ctl_ledger *ledger, uint64_t offset, uint32_t max,
				json_t **ret_events)
{
	enum qr_error error = QR_OK;

	(void)pthread_mutex_lock(&ledger->lock);
	if (offset > json_array_size(ledger->events)) {
		error = QR_OUT_OF_RANGE;
	} else {
		*ret_events = json_array();
		/* Two at a time: where memory begins, the real one ends, too. */
		for (size_t i = offset;
		     i < json_array_size(ledger->events) && i < offset + max && i < offset + 2;
		     i++) {
			(void)json_array_append_new(
				*ret_events, json_deep_copy(json_array_get(ledger->events, i)));
		}
	}
	(void)pthread_mutex_unlock(&ledger->lock);
	return error;
}

/* ---- closing: a partition needs a leader ---- */

static struct ctl_watch *running_watch;

void ctl_close_advance(const struct ctl_cluster *cluster, struct ctl_closing *partitions,
		       uint32_t count, enum ctl_close_state from, qr_ns patience)
{
	(void)patience;
	for (struct ctl_closing *partition = partitions; partition < partitions + count;
	     partition++) {

		if (partition->state != from)
			continue;
		if (ctl_cluster_leader(cluster, partition->group) == NULL) {
			partition->state = CTL_CLOSE_FAILED;
			partition->status = QR_NOT_LEADER;
		} else if (from == CTL_CLOSE_READY &&
			   (partition->hosts & atomic_load(&running_watch->busy)) != 0) {
			partition->state = CTL_CLOSE_FAILED;
			partition->status = QR_BUSY;
		} else {
			partition->state =
				from == CTL_CLOSE_READY ? CTL_CLOSE_DONE : CTL_CLOSE_READY;
			partition->node = ctl_cluster_leader(cluster, partition->group)->node;
			atomic_fetch_add(&running_watch->closed, from == CTL_CLOSE_READY);
		}
	}
}

bool ctl_close_request_archive(const struct ctl_cluster *cluster,
			       const struct ctl_closing *partitions, uint32_t count,
			       uint64_t timeline)
{
	bool fails = atomic_load(&running_watch->uploads) == 0;

	(void)cluster, (void)partitions, (void)count, (void)timeline;
	atomic_store(&running_watch->lacks_end, fails);
	atomic_fetch_sub(&running_watch->uploads, !fails);
	return true;
}

/* ---- the catalog: a registry in memory, which is silent when the ledger is ---- */

const struct ctl_registry *ctl_catalog_lock(struct ctl_catalog *catalog)
{
	(void)pthread_mutex_lock(&catalog->lock);
	return catalog->registry;
}

void ctl_catalog_unlock(struct ctl_catalog *catalog)
{
	(void)pthread_mutex_unlock(&catalog->lock);
}

bool ctl_catalog_exists(struct ctl_catalog *catalog)
{
	bool exists = ctl_registry_next(ctl_catalog_lock(catalog)) > 0;

	ctl_catalog_unlock(catalog);
	return exists;
}

enum qr_error ctl_catalog_submit(struct ctl_catalog *catalog,
				 const struct ctl_ledger_record *record, qr_ns timeout,
				 struct ctl_ledger_result *ret_result)
{
	char *text = ctl_ledger_text(record);
	enum qr_error error = text == NULL ? QR_MALFORMED : ctl_catalog_catch_up(catalog, timeout);
	struct ctl_outcome got;

	if (error == QR_OK && strlen(text) > CTL_REGISTRY_RECORD_MAX)
		error = QR_TOO_LARGE;
	if (error == QR_OK) {
		uint64_t offset = ctl_registry_next(ctl_catalog_lock(catalog));

		ctl_registry_apply(catalog->registry, offset, text, strlen(text), &got);
		*ret_result = ctl_ledger_copy(&(struct ctl_outcome){got.accepted, got.repeated,
								    got.offset, got.problem,
								    got.detail, got.values});
		ctl_catalog_unlock(catalog);
	}
	free(text);
	return error;
}

enum qr_error ctl_catalog_catch_up(struct ctl_catalog *catalog, qr_ns timeout)
{
	return ctl_ledger_catch_up(catalog->control, timeout);
}

enum qr_error ctl_catalog_wait_for(struct ctl_catalog *catalog, const char *service, uint64_t index,
				   qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	bool is_same;

	(void)service;
	do {
		(void)nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
		is_same = ctl_registry_index(ctl_catalog_lock(catalog)) == index;
		ctl_catalog_unlock(catalog);
	} while (is_same && ctl_clock_now() < until);
	return is_same ? QR_TIMED_OUT : QR_OK;
}

void ctl_catalog_notify(struct ctl_catalog *catalog, int event_fd)
{
	(void)catalog;
	(void)event_fd;
}

void ctl_catalog_look(struct ctl_catalog *catalog, struct ctl_ledger_health *ret_health)
{
	ctl_ledger_get_health(catalog->control, ret_health);
	ret_health->exists = ctl_catalog_exists(catalog);
}

/* ---- the watch ---- */

static int by_group_and_node(const void *left, const void *right)
{
	const struct ctl_replica *a = left, *b = right;

	if (a->group.group == b->group.group)
		return a->node - b->node;
	return a->group.group < b->group.group ? -1 : 1;
}

static void add_replicas(struct ctl_cluster *cluster, qr_group group,
			 const struct qr_configuration *members, qr_nodes up)
{
	qr_nodes voters = members->voters & up;
	qr_nodes left = up;
	qr_node leader = 0;

	if (qr_configuration_has_quorum(members, up))
		leader = qr_nodes_take(&voters);
	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		struct ctl_replica *replica;

		if (!qr_nodes_has(qr_configuration_members(members), node))
			continue;
		replica = &cluster->replicas[cluster->replica_count++];
		*replica = (struct ctl_replica){
			.node = node,
			.group = {.group = group,
				  .role = node == leader ? CTL_ROLE_LEADER : 0,
				  .leader = leader,
				  .term = 3,
				  .last = 9,
				  .end = 7,
				  .log_bytes = 4096,
				  .configuration = *members},
		};
	}
}

static void add_partition(struct ctl_cluster *cluster, const char *name, uint32_t number,
			  const struct ctl_state_group *group)
{
	struct wire_partition *partition;

	partition = &cluster->partitions[cluster->partition_count++];
	*partition = (struct wire_partition){
		.group = group->group, .partition = number, .replicas = group->hosts};
	(void)strncpy(partition->name, name, WIRE_NAME_MAX);
}

static void see_view(const struct ctl_cluster *cluster, const struct ctl_state_group *group,
		     qr_nodes up, struct ctl_member_view *view)
{
	*view = (struct ctl_member_view){
		.group = group->group,
		.hosts = group->hosts,
		.leader = ctl_cluster_leader(cluster, group->group),
		.present = up & group->hosts,
		.up = up & group->hosts,
		.members = {.committed = true, .configuration = {.voters = group->founders}},
	};
	if (view->leader != NULL)
		view->source = view->leader->node;
}

struct seen {
	const char *name;
	uint32_t number;
	struct ctl_state_group group;
};

/* All partitions, of the file and of the state. */
static uint32_t list(const struct ctl_watch *watch, const struct ctl_state *state,
		     struct seen seen[2 * CTL_STATE_GROUPS_SMALL])
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < watch->config->logs[0].partitions; i++)
		seen[count++] = (struct seen){"events", i, {i + 1, 0x0e, 0x1e}};
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		for (uint32_t j = 0; j < log->partition_count; j++)
			seen[count++] = (struct seen){log->name, j, log->partitions[j]};
	}
	if (atomic_load(&watch->stranger) != 0) {
		seen[count++] =
			(struct seen){"lost", 0, {atomic_load(&watch->stranger), 0x0e, 0x0e}};
	}
	return count;
}

static void see(struct ctl_watch *watch, struct ctl_picture *picture)
{
	struct seen *seen = ctl_heap_take((size_t)2 * CTL_STATE_GROUPS_SMALL, sizeof(*seen));
	const struct qr_configuration control = {.voters = 0x0e};
	struct ctl_cluster *cluster = picture->cluster;
	qr_nodes up = 0x1e & ~atomic_load(&watch->away);
	uint32_t count = list(watch, ctl_ledger_lock(watch->ledger), seen);

	for (qr_node node = 1; node <= NODES; node++) {
		struct ctl_member *member = &cluster->members[cluster->member_count++];

		member->endpoint = (struct wire_endpoint){
			.node = node, .cores = 1, .ip = qr_ip_of_v4(INADDR_LOOPBACK), .port = 7100};
		member->cores[0].answered = qr_nodes_has(up, node);
		member->cores[0].status.direct_io = 1;
		if (qr_nodes_has(atomic_load(&watch->cramped), node)) {
			member->has_health = true;
			member->health.disk_total_bytes = (uint64_t)1 << 30;
			member->health.disk_free_bytes = (uint64_t)1 << 20;
		}
	}
	cluster->replicas = ctl_heap_take((size_t)NODES * (count + 1), sizeof(*cluster->replicas));
	cluster->partitions = ctl_heap_take(count, sizeof(*cluster->partitions));
	add_replicas(cluster, 0, &control, up);
	picture->members.views = ctl_heap_take(count, sizeof(struct ctl_member_view));
	picture->members.count = count;
	for (uint32_t i = 0; i < count; i++) {
		const struct qr_configuration members = {.voters = seen[i].group.founders};

		add_partition(cluster, seen[i].name, seen[i].number, &seen[i].group);
		add_replicas(cluster, seen[i].group.group, &members, up);
	}
	qsort(cluster->replicas, cluster->replica_count, sizeof(*cluster->replicas),
	      by_group_and_node);
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		cluster->members[cluster->replicas[i].node - 1].cores[0].status.total++;
		cluster->replicas[i].health.archive_wanted =
			atomic_load(&watch->lacks_end) ? WIRE_ARCHIVE_ALL : 0;
	}
	for (uint32_t i = 0; i < count; i++) /* the replicas stay where they are now */
		see_view(cluster, &seen[i].group, up, &picture->members.views[i]);
	ctl_ledger_unlock(watch->ledger);
	free(seen);
}

const struct ctl_picture *ctl_watch_take(struct ctl_watch *watch)
{
	struct ctl_picture *picture = ctl_heap_take(1, sizeof(*picture));

	picture->taken_ms = (uint64_t)time(NULL) * 1000;
	picture->taken_ns = ctl_clock_now();
	picture->cluster = ctl_cluster_create();
	memcpy(picture->cluster->name, "demo", 5);
	see(watch, picture);
	ctl_health_problems(picture->cluster, &picture->problems);
	ctl_health_warnings(picture->cluster, &picture->warnings);
	atomic_fetch_add(&watch->taken, 1);
	return picture;
}

const struct ctl_picture *ctl_watch_next(struct ctl_watch *watch, qr_ns timeout)
{
	(void)timeout;
	return ctl_watch_take(watch);
}

const struct ctl_picture *ctl_watch_settled(struct ctl_watch *watch, qr_ns timeout)
{
	return ctl_watch_next(watch, timeout);
}

const struct ctl_picture *ctl_watch_peek(struct ctl_watch *watch)
{
	return ctl_watch_take(watch);
}

void ctl_watch_release(struct ctl_watch *watch, const struct ctl_picture *picture)
{
	union {
		const struct ctl_picture *given;
		struct ctl_picture *own; /* this file has made it */
	} taken = {.given = picture};

	atomic_fetch_sub(&watch->taken, 1);
	ctl_member_views_fini(&taken.own->members);
	ctl_findings_fini(&taken.own->problems);
	ctl_findings_fini(&taken.own->warnings);
	ctl_cluster_destroy(taken.own->cluster);
	free(taken.own);
}

struct ctl_cluster *ctl_watch_survey(struct ctl_watch *watch, qr_ns timeout)
{
	union {
		const struct ctl_picture *given;
		struct ctl_picture *own; /* this file has made it */
	} taken = {.given = ctl_watch_next(watch, timeout)};
	struct ctl_cluster *cluster = taken.own->cluster;

	taken.own->cluster = NULL;
	ctl_watch_release(watch, taken.given);
	return cluster;
}

/* ---- the rest ---- */

char *ctl_metrics_render(const struct ctl_http_call *call, bool open_metrics)
{
	(void)call;
	return ctl_heap_print("quorate_fake 1\n%s", open_metrics ? "# EOF\n" : "");
}

void ctl_lag_want_machines(struct ctl_lag *lag)
{
	(void)lag;
}

struct ctl_lag_survey ctl_lag_take(struct ctl_lag *lag, uint32_t groups_max)
{
	(void)lag;
	(void)groups_max;
	return (struct ctl_lag_survey){0};
}

static void configure(struct dp_config *config)
{
	memcpy(config->cluster, "demo", 5);
	config->cores = 1;
	config->spare = 4;
	config->default_partitions = 1;
	config->pack = true;
	config->ready_bytes = (uint64_t)256 << 10;
	config->segment_bytes = (uint64_t)64 << 20;
	config->snapshot_bytes = (uint64_t)128 << 20;
	config->control_nodes = 0x0e;
	config->log_count = 1;
	config->logs[0] = (struct dp_log_config){.name = "events",
						 .partitions = 2,
						 .replicas = 0x0e,
						 .standby = 0x10,
						 .first_group = 1};
	config->node_count = NODES;
	for (qr_node node = 1; node <= NODES; node++) {
		config->nodes[node - 1] =
			(struct dp_node_config){.node = node,
						.host_ip = qr_ip_of_v4(INADDR_LOOPBACK),
						.host_port = (uint16_t)(7000 + 100 * node),
						.control_ip = qr_ip_of_v4(INADDR_LOOPBACK),
						.control_port = (uint16_t)(7080 + 100 * node)};
	}
}

void fake_daemon_start(struct fake_daemon *fake)
{
	pthread_condattr_t monotonic;

	memset(fake, 0, sizeof(*fake));
	configure(&fake->config);
	(void)pthread_condattr_init(&monotonic);
	(void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&fake->ledger.changed, &monotonic);
	(void)pthread_condattr_destroy(&monotonic);
	(void)pthread_mutex_init(&fake->ledger.lock, NULL);
	fake->ledger.state = ctl_state_create();
	fake->ledger.events = json_array();
	atomic_store(&fake->ledger.exists, true);
	running_watch = &fake->watch;
	fake->watch.ledger = &fake->ledger;
	fake->watch.config = &fake->config;
	fake->daemon = (struct ctl_daemon){
		.node = 1, .config = &fake->config, .watch = &fake->watch, .ledger = &fake->ledger};
	(void)pthread_mutex_init(&fake->catalog.lock, NULL);
	fake->catalog.control = &fake->ledger;
	fake->catalog.registry = ctl_registry_create();
	fake->daemon.catalog = &fake->catalog;
	fake->daemon.gate = ctl_gate_create(&fake->daemon);
	fake->daemon.clients = ctl_clients_create();
	fake->daemon.receipts = ctl_receipts_create();
}

void fake_daemon_stop(struct fake_daemon *fake)
{
	QR_ASSERT(atomic_load(&fake->watch.taken) == 0);
	ctl_receipts_destroy(fake->daemon.receipts);
	ctl_clients_destroy(fake->daemon.clients);
	ctl_gate_destroy(fake->daemon.gate);
	ctl_registry_destroy(fake->catalog.registry);
	(void)pthread_mutex_destroy(&fake->catalog.lock);
	ctl_state_destroy(fake->ledger.state);
	json_decref(fake->ledger.events);
	(void)pthread_cond_destroy(&fake->ledger.changed);
	(void)pthread_mutex_destroy(&fake->ledger.lock);
}
