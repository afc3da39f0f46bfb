/*
 * Owns the thread that surveys consumer groups and transactions, its client, and the newest survey.
 * A crash loses nothing.
 *
 * A query for offsets wakes a resting partition. So the thread runs only while its results are
 * taken, and pauses longer in a cluster with many partitions or groups.
 */
#include "control/daemon/metrics/lag.h"

#include "control/daemon/ledger/seed.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/cluster/consumer_groups.h"
#include "control/shared/cluster/holder.h"

#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/quorate_transactions.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PAUSE_NS (3 * QR_SECOND)
#define PAUSE_PER_PARTITION_NS (QR_SECOND / 100)
#define PAUSE_PER_GROUP_NS (QR_SECOND / 500)
#define ACTIVE_MS 86400000
#define WANTED_NS (600 * QR_SECOND) /* after a request */

struct ctl_lag {
	const struct ctl_daemon *daemon;
	struct quorate_client *client; /* the thread's; NULL: not connected */
	struct ctl_thread thread;      /* its lock guards the fields below */
	qr_ns wanted_until_ns;
	bool wants_machines; /* the next survey clears it */
	struct ctl_lag_survey survey;
};

/* ---- one log ---- */

struct log {
	const char *name;
	struct qr_log_settings settings;
	double *bytes; /* on disk, by partition */
	uint32_t partition_count;
	bool may_have_groups;
};

static struct log find_log(const struct ctl_daemon *daemon, const struct ctl_cluster *cluster,
			   const char *name)
{
	const struct dp_log_config *section = dp_config_log(daemon->config, name);
	const struct ctl_state_log *made =
		ctl_state_find_log(ctl_ledger_lock(daemon->ledger), name);
	struct log log = {.name = name};

	if (section != NULL || made != NULL) {
		log.settings = ctl_seed_settings(section, made);
		log.partition_count = section != NULL ? section->partitions : made->partition_count;
	}
	log.may_have_groups = log.partition_count == 0; /* only the nodes know this log */
	log.bytes = ctl_heap_take(log.partition_count, sizeof(*log.bytes));
	for (uint32_t p = 0; p < log.partition_count; p++) {
		qr_group group =
			section != NULL ? section->first_group + p : made->partitions[p].group;
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);

		log.may_have_groups |=
			leader == NULL || !leader->knows_members || leader->has_consumers;
		CTL_FOR_REPLICAS (replica, cluster, group)
			log.bytes[p] = MAX(log.bytes[p], (double)replica->group.log_bytes);
	}
	ctl_ledger_unlock(daemon->ledger);
	return log;
}

/* The bytes that wait are an estimate: it takes the partition's records to be equally large. */
static double retention_used(const struct log *log, const json_t *group)
{
	const struct qr_log_settings *keeps = &log->settings;
	const json_t *partition;
	double used = 0;
	size_t i;

	if (keeps->compaction == QR_COMPACTION_ON)
		return 0;
	if (keeps->retention_age_ms != 0)
		used = (double)ctl_json_number(group, "lag_ms") / (double)keeps->retention_age_ms;
	json_array_foreach(json_object_get(group, "partitions"), i, partition)
	{
		uint64_t number = ctl_json_number(partition, "partition");
		uint64_t waiting = ctl_json_number(partition, "lag_records");
		uint64_t kept =
			ctl_json_number(partition, "end") - ctl_json_number(partition, "start");

		if (keeps->retention_bytes != 0 && waiting != 0 && number < log->partition_count) {
			used = MAX(used, log->bytes[number] * (double)waiting / (double)kept /
						 (double)keeps->retention_bytes);
		}
	}
	return used;
}

static void add_groups(struct ctl_lag_survey *survey, const struct log *log, const json_t *groups)
{
	const json_t *group;
	size_t i;

	survey->groups = ctl_heap_resize(survey->groups, survey->count + json_array_size(groups),
					 sizeof(*survey->groups));
	json_array_foreach(groups, i, group)
	{
		struct ctl_lag_group *row = &survey->groups[survey->count++];

		*row = (struct ctl_lag_group){
			.members = ctl_json_number(group, "members"),
			.lag_records = ctl_json_number(group, "lag_records"),
			.lag_ms = ctl_json_number(group, "lag_ms"),
			.lost_records = ctl_json_number(group, "lost_records"),
			.commit_ms = ctl_json_number(group, "commit_ms"),
			.retention_used = retention_used(log, group),
		};
		row->is_active =
			row->members != 0 || row->commit_ms + ACTIVE_MS > ctl_clock_wall_ms();
		(void)snprintf(row->log, sizeof(row->log), "%s", log->name);
		(void)snprintf(row->group, sizeof(row->group), "%s", ctl_json_word(group, "group"));
	}
}

static int add_machine(struct quorate_client *client, const char *name, json_t *machines)
{
	json_t *machine = NULL;
	json_t *holder = NULL;
	int error = ctl_holder_find_machine(client, name, &machine);

	if (json_is_object(machine))
		error = ctl_holder_find(client, name, &holder);
	if (holder != NULL) {
		ctl_json_set(machines, name,
			     json_pack("{s:o, s:O}", "holder", holder, "machine", machine));
	}
	json_decref(machine);
	return error;
}

static void survey_log(struct ctl_lag *lag, const struct ctl_cluster *cluster, const char *name,
		       struct ctl_lag_survey *survey)
{
	struct ctl_groups_request request = {.client = lag->client, .log = name};
	json_t *groups = json_array();
	json_t *holder = NULL;
	struct log log = find_log(lag->daemon, cluster, name);
	int error = lag->client != NULL ? QUORATE_OK : QUORATE_TIMED_OUT;

	if (error == QUORATE_OK && log.may_have_groups)
		error = ctl_groups_list(&request, true, groups);
	if (error == QUORATE_OK && log.may_have_groups && log.partition_count == 1)
		error = ctl_holder_find(lag->client, name, &holder);
	if (error == QUORATE_OK && log.may_have_groups && survey->machines != NULL &&
	    log.partition_count >= QUORATE_MACHINE_PARTITIONS)
		error = add_machine(lag->client, name, survey->machines);
	if (json_is_object(holder))
		ctl_json_set(survey->holders, name, holder);
	if (error != QUORATE_OK && error != QUORATE_NOT_FOUND) /* else just deleted */
		survey->failed_logs++;
	if (json_array_size(groups) != 0)
		add_groups(survey, &log, groups);
	free(log.bytes);
	json_decref(groups);
}

/* ---- all logs ---- */

static void add_hold(void *user, const struct quorate_undecided *part)
{
	struct ctl_lag_survey *survey = user;
	struct ctl_lag_hold *hold;
	uint32_t i = 0;

	while (i < survey->hold_count && (survey->holds[i].partition != part->partition ||
					  strcmp(survey->holds[i].log, part->log) != 0))
		i++;
	if (i == survey->hold_count) {
		survey->holds = ctl_heap_resize(survey->holds, ++survey->hold_count, sizeof(*hold));
		survey->holds[i] = (struct ctl_lag_hold){.partition = part->partition};
		(void)snprintf(survey->holds[i].log, sizeof(hold->log), "%s", part->log);
	}
	hold = &survey->holds[i];
	hold->transactions++;
	hold->age_ns = MAX(hold->age_ns, part->age_ns);
	hold->held_records = MAX(hold->held_records, part->end - MIN(part->end, part->offset));
}

static int by_urgency(const void *left, const void *right)
{
	const struct ctl_lag_group *a = left;
	const struct ctl_lag_group *b = right;

	if (a->is_active != b->is_active) /* abandoned groups have the most lag */
		return a->is_active ? -1 : 1;
	if ((a->members != 0) != (b->members != 0))
		return a->members != 0 ? -1 : 1;
	if ((a->lost_records != 0) != (b->lost_records != 0))
		return a->lost_records != 0 ? -1 : 1;
	if (a->retention_used != b->retention_used)
		return a->retention_used > b->retention_used ? -1 : 1;
	return (a->lag_records < b->lag_records) - (a->lag_records > b->lag_records);
}

/* Returns how long to pause afterwards. */
static qr_ns survey_cluster(struct ctl_lag *lag, struct ctl_lag_survey *survey)
{
	const struct ctl_picture *picture = ctl_watch_peek(lag->daemon->watch);
	const struct ctl_cluster *cluster = picture->cluster;
	qr_ns pause_ns = MAX(PAUSE_NS, cluster->partition_count * PAUSE_PER_PARTITION_NS);

	survey->taken_ms = ctl_clock_wall_ms();
	survey->holders = json_object();
	if (lag->client == NULL && ctl_ledger_connect(lag->daemon->ledger, &lag->client) != QR_OK)
		lag->client = NULL;
	for (uint32_t i = 0; i < cluster->partition_count && !lag->thread.is_stopping; i++) {
		const struct wire_partition *first = &cluster->partitions[i];

		if (first->partition == 0 && first->name[0] != '_')
			survey_log(lag, cluster, first->name, survey);
	}
	ctl_watch_release(lag->daemon->watch, picture);
	if (lag->client != NULL && !lag->thread.is_stopping)
		(void)quorate_transactions_undecided(lag->client, add_hold, survey);
	if (survey->machines != NULL) {
		survey->machines_ms = survey->taken_ms;
		survey->machines_failed_logs = survey->failed_logs;
	}
	pause_ns = MAX(pause_ns, survey->count * PAUSE_PER_GROUP_NS);
	if (survey->count > 1)
		qsort(survey->groups, survey->count, sizeof(*survey->groups), by_urgency);
	return pause_ns;
}

/* A client that has asked for the machines may return only after several more surveys. */
static void inherit_machines(struct ctl_lag_survey *survey, const struct ctl_lag_survey *previous)
{
	survey->machines = json_incref(previous->machines);
	survey->machines_ms = previous->machines_ms;
	survey->machines_failed_logs = previous->machines_failed_logs;
}

static void *run(void *context)
{
	struct ctl_lag *lag = context;
	bool had_machines = false; /* the last survey asked for them */
	qr_ns next_ns = 0;

	(void)pthread_mutex_lock(&lag->thread.lock);
	while (!lag->thread.is_stopping) {
		struct ctl_lag_survey survey = {0};
		bool is_wanted = ctl_clock_now() < lag->wanted_until_ns;

		if (ctl_clock_now() < next_ns && (had_machines || !lag->wants_machines)) {
			(void)ctl_clock_await(&lag->thread.changed, &lag->thread.lock, next_ns);
			continue;
		}
		if (is_wanted) {
			had_machines = lag->wants_machines;
			lag->wants_machines = false;
			survey.machines = had_machines ? json_object() : NULL;
			(void)pthread_mutex_unlock(&lag->thread.lock);
			next_ns = survey_cluster(lag, &survey);
			next_ns += ctl_clock_now();
			(void)pthread_mutex_lock(&lag->thread.lock);
			if (!had_machines)
				inherit_machines(&survey, &lag->survey);
		}
		ctl_lag_survey_fini(&lag->survey);
		lag->survey = survey;
		if (!is_wanted)
			(void)pthread_cond_wait(&lag->thread.changed, &lag->thread.lock);
	}
	(void)pthread_mutex_unlock(&lag->thread.lock);
	return NULL;
}

struct ctl_lag_survey ctl_lag_take(struct ctl_lag *lag, uint32_t groups_max)
{
	struct ctl_lag_survey copy;

	(void)pthread_mutex_lock(&lag->thread.lock);
	lag->wanted_until_ns = ctl_clock_now() + WANTED_NS;
	(void)pthread_cond_signal(&lag->thread.changed);
	copy = lag->survey;
	copy.count = MIN(copy.count, groups_max);
	copy.omitted_groups = lag->survey.count - copy.count;
	copy.groups = ctl_heap_take(copy.count + 1, sizeof(*copy.groups));
	for (uint32_t i = 0; i < copy.count; i++)
		copy.groups[i] = lag->survey.groups[i];
	copy.holds = ctl_heap_take(copy.hold_count + 1, sizeof(*copy.holds));
	for (uint32_t i = 0; i < copy.hold_count; i++)
		copy.holds[i] = lag->survey.holds[i];
	copy.holders = json_deep_copy(lag->survey.holders);
	copy.machines = json_deep_copy(lag->survey.machines);
	(void)pthread_mutex_unlock(&lag->thread.lock);
	return copy;
}

void ctl_lag_want_machines(struct ctl_lag *lag)
{
	(void)pthread_mutex_lock(&lag->thread.lock);
	lag->wants_machines = true;
	(void)pthread_cond_signal(&lag->thread.changed);
	(void)pthread_mutex_unlock(&lag->thread.lock);
}

enum qr_error ctl_lag_start(struct ctl_daemon *daemon)
{
	struct ctl_lag *lag = ctl_heap_take(1, sizeof(*lag));

	lag->daemon = daemon;
	daemon->lag = lag;
	return ctl_thread_launch(&lag->thread, "lag", run, lag);
}

void ctl_lag_stop(struct ctl_lag *lag)
{
	if (lag == NULL)
		return;
	ctl_thread_stop(&lag->thread);
	quorate_close(lag->client);
	ctl_lag_survey_fini(&lag->survey);
	free(lag);
}
