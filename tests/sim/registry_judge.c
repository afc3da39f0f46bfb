/*
 * What the registry promises, judged by what each writer really knew and not by the fences that its
 * record carries:
 *
 *   A request has one effect and one outcome. A refused record changes nothing.
 *   Only the owner registers, only the owner or an admin removes, and no service changes its owner.
 *   Only the assigned daemon judges or removes an instance, and only a registration that it saw.
 *   A hold ends only by a daemon that saw it: the holder, or another one once the holder is down.
 *   A daemon is put down only by one that saw its last report.
 */
#include "tests/sim/registry.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define INSTANCES_MAX 64

/** One record, and the registry before it. */
struct trial {
	struct sim_registry_judge *judge;
	const struct sim_registry_record *record;
	uint64_t offset;
	qr_node daemon; /* that wrote it; 0: a client did */
	qr_nodes live;
	uint64_t index;
	unsigned count;
	const struct ctl_instance *instances[INSTANCES_MAX];
	qr_nodes holders[INSTANCES_MAX];
};

static bool remember(const struct ctl_instance *instance, void *context)
{
	struct trial *trial = context;

	trial->instances[trial->count] = ctl_instance_keep(instance);
	trial->holders[trial->count++] = instance->holders;
	return trial->count < INSTANCES_MAX;
}

/* The item of one of the record's lists that is about this registration; NULL: there is none. */
static const json_t *item_of(const struct trial *trial, const char *list,
			     const struct ctl_instance *instance)
{
	const json_t *items = json_object_get(trial->record->args, list);

	for (size_t i = 0; i < json_array_size(items); i++) {
		const json_t *item = json_array_get(items, i);

		if (strcmp(ctl_json_word(item, "service"), instance->service) == 0 &&
		    strcmp(ctl_json_word(item, "id"), instance->id) == 0 &&
		    ctl_json_number(item, "registered") == instance->registered)
			return item;
	}
	return NULL;
}

static bool is_assigned(const struct trial *trial, const struct ctl_instance *instance)
{
	return ctl_instance_assigned(instance, trial->live | qr_nodes_of(trial->daemon)) ==
	       trial->daemon;
}

static const char *judge_client(const struct trial *trial, const struct ctl_registry_change *change)
{
	json_t *owners = trial->judge->owners;
	bool is_admin = json_is_true(json_object_get(trial->record->args, "admin"));

	if (json_object_get(owners, change->service) == NULL)
		ctl_json_set(owners, change->service, json_string(trial->record->by));
	if (strcmp(ctl_json_word(owners, change->service), trial->record->by) != 0 &&
	    (!is_admin || change->kind <= CTL_REGISTRY_UPDATED))
		return "a subject has changed the service of another";
	if (change->kind == CTL_REGISTRY_DELETED)
		(void)json_object_del(owners, change->service);
	return NULL;
}

static const char *judge_change(const struct trial *trial, const struct ctl_registry_change *change)
{
	const struct ctl_instance *instance = change->instance;
	const json_t *item;

	trial->judge->counts.changes[change->kind]++;
	if (change->kind != CTL_REGISTRY_HEALTH && change->kind != CTL_REGISTRY_EXPIRED)
		return trial->daemon == 0 ? judge_client(trial, change) : "a report has registered";
	if (change->kind == CTL_REGISTRY_EXPIRED) {
		item = item_of(trial, "removals", instance);
		if (instance->health != CTL_INSTANCE_CRITICAL ||
		    ctl_json_number(item, "index") != instance->index)
			return "an instance was removed that did not stay critical";
	} else if (instance->check.kind != CTL_CHECK_TTL) {
		item = item_of(trial, "verdicts", instance);
	} else {
		bool passes = instance->health == CTL_INSTANCE_PASSING;

		item = item_of(trial, passes ? "holds" : "lapses", instance);
		if (item != NULL && (passes || ctl_json_number(item, "holder") == trial->daemon))
			return NULL;
	}
	if (item == NULL)
		return "a report has changed a registration that it does not name";
	return is_assigned(trial, instance) ? NULL : "a daemon that is not assigned has judged";
}

static const char *judge_holds(const struct trial *trial, const struct ctl_instance *before,
			       qr_nodes holders)
{
	struct sim_registry_judge *judge = trial->judge;
	const struct ctl_instance *now =
		ctl_registry_instance(judge->registry, before->service, before->id);
	char *key = ctl_heap_print("%s/%s", before->service, before->id);
	json_t *offsets = json_object_get(judge->holds, key);
	bool holds = item_of(trial, "holds", before) != NULL;

	if (offsets == NULL) {
		offsets = json_pack("[iiii]", 0, 0, 0, 0);
		ctl_json_set(judge->holds, key, offsets);
	}
	free(key);
	for (qr_nodes lost = holders & ~(now != NULL ? now->holders : 0); lost != 0;) {
		qr_node holder = qr_nodes_take(&lost);

		if (trial->record->seen <=
		    (uint64_t)json_integer_value(json_array_get(offsets, holder)))
			return "a hold was ended by a daemon that had not seen it";
		if (holder != trial->daemon && qr_nodes_has(trial->live, holder))
			return "the hold of a live daemon was ended by another";
		judge->counts.foreign_lapses += holder != trial->daemon;
	}
	if (holds)
		(void)json_array_set_new(offsets, trial->daemon, ctl_json_whole(trial->offset));
	if (holds && (now == NULL || now->health != CTL_INSTANCE_PASSING))
		return "an instance that was renewed does not pass";
	return NULL;
}

static const char *judge_report(const struct trial *trial)
{
	struct sim_registry_judge *judge = trial->judge;
	qr_nodes gone = trial->live & ~ctl_registry_daemons(judge->registry)->live;
	const char *broken = NULL;

	while (gone != 0) {
		if (trial->record->seen <= judge->reported[qr_nodes_take(&gone)])
			return "a daemon was put down by one that had not seen its last report";
		judge->counts.downs++;
	}
	judge->reported[trial->daemon] = trial->offset;
	for (unsigned i = 0; broken == NULL && i < trial->count; i++)
		broken = judge_holds(trial, trial->instances[i], trial->holders[i]);
	return broken;
}

static const char *judge_outcome(const struct trial *trial, struct sim_registry_record *first,
				 const struct ctl_outcome *outcome)
{
	struct sim_registry_counts *counts = &trial->judge->counts;
	bool has_changed = ctl_registry_index(trial->judge->registry) != trial->index;

	counts->repeated += outcome->repeated;
	counts->fenced += trial->daemon != 0 && !outcome->accepted;
	counts->ignored += ctl_json_number(outcome->values, "ignored");
	if (has_changed && (first->was_applied || !outcome->accepted))
		return "a repeated or refused record has changed something";
	if (!first->was_applied) {
		first->was_applied = true;
		first->was_accepted = outcome->accepted;
		first->applied_at = trial->offset;
		return outcome->repeated ? "a new request counts as repeated" : NULL;
	}
	if (trial->daemon != 0)
		return outcome->accepted ? "a report was accepted when it came again" : NULL;
	if (!outcome->repeated || outcome->accepted != first->was_accepted ||
	    outcome->offset != first->applied_at)
		return "a request has two outcomes";
	return NULL;
}

static const char *judge_owners(const struct sim_registry_judge *judge)
{
	const struct ctl_registry_service *service;
	uint32_t count = 0;

	for (; (service = ctl_registry_at(judge->registry, count)) != NULL; count++) {
		if (strcmp(service->owner, ctl_json_word(judge->owners, service->name)) != 0)
			return "a service has changed its owner";
	}
	return count == json_object_size(judge->owners) ? NULL : "a service has vanished";
}

const char *sim_registry_judge(struct sim_registry_judge *judge, uint64_t offset,
			       const struct sim_registry_record *record,
			       struct sim_registry_record *first)
{
	struct ctl_registry *registry = judge->registry;
	struct trial trial = {.judge = judge,
			      .record = record,
			      .offset = offset,
			      .daemon = (qr_node)ctl_json_number(record->args, "daemon"),
			      .live = ctl_registry_daemons(registry)->live,
			      .index = ctl_registry_index(registry)};
	struct ctl_outcome outcome;
	const char *broken;

	(void)ctl_registry_walk_all(registry, remember, &trial);
	ctl_registry_apply(registry, offset, record->text, strlen(record->text), &outcome);
	broken = judge_outcome(&trial, first, &outcome);
	for (uint64_t i = trial.index + 1; broken == NULL && i <= ctl_registry_index(registry); i++)
		broken = judge_change(&trial, ctl_registry_change(registry, i));
	if (broken == NULL && trial.daemon != 0 && outcome.accepted)
		broken = judge_report(&trial);
	if (broken == NULL)
		broken = judge_owners(judge);
	for (unsigned i = 0; i < trial.count; i++)
		ctl_instance_drop(trial.instances[i]);
	return broken != NULL ? broken : ctl_registry_broken(registry);
}
