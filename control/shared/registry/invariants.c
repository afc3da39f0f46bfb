/*
 * What holds after every record. Tests check it all the time; a daemon checks it when it has
 * restored a snapshot.
 */
#include "control/shared/registry/internal.h"

#include <string.h>

static const char *broken_daemons(const struct registry_head *head)
{
	const struct ctl_registry_daemons *daemons = &head->daemons;

	if ((daemons->doubted & ~daemons->live) != 0)
		return "a doubted daemon is not live";
	for (qr_node node = 0; node <= QR_NODE_MAX; node++) {
		if (qr_nodes_has(daemons->live, node) && daemons->reports[node] == 0)
			return "a live daemon has never reported";
		if (qr_nodes_has(daemons->doubted, node) != (daemons->doubts[node] != 0) ||
		    (daemons->doubts[node] != 0 && daemons->doubts[node] >= head->next))
			return "a doubt has no record";
	}
	return NULL;
}

static const char *broken_instance(const struct ctl_registry_service *service,
				   const struct ctl_instance *instance)
{
	if (strcmp(instance->service, service->name) != 0 ||
	    strcmp(instance->owner, service->owner) != 0)
		return "an instance has another name or owner than its service";
	if (instance->registered < service->created || instance->index < instance->registered ||
	    instance->index > service->index)
		return "an instance's indexes are out of order";
	if (instance->holders != 0 &&
	    (instance->check.kind != CTL_CHECK_TTL || instance->health != CTL_INSTANCE_PASSING))
		return "an instance has holders, and is critical or has no TTL";
	if (instance->check.kind == CTL_CHECK_NONE && instance->health != CTL_INSTANCE_PASSING)
		return "an instance without a check is critical";
	for (uint32_t i = 1; i < instance->history_count; i++) {
		if (instance->history[i].health == instance->history[i - 1].health)
			return "a transition changes nothing";
	}
	return NULL;
}

static const char *broken_service(const struct ctl_registry_service *service,
				  struct ctl_registry_totals *sum)
{
	const struct ctl_instance *instance;
	struct ctl_order_cursor cursor;

	if (!ctl_order_is_sound(service->instances, false))
		return "the instances of a service are out of order";
	for (unsigned health = 0; health <= CTL_INSTANCE_ANY; health++) {
		if (service->counts[health] != ctl_order_count(service->instances, health))
			return "a service miscounts its instances";
	}
	ctl_order_begin(&cursor, service->instances, CTL_ORDER_ALL, (struct ctl_order_key){0});
	while ((instance = ctl_order_next(&cursor)) != NULL) {
		const char *broken = broken_instance(service, instance);

		if (broken != NULL)
			return broken;
		sum->counts[instance->health]++;
		sum->counts[CTL_INSTANCE_ANY]++;
		sum->size_bytes += instance->registration_bytes;
	}
	sum->services++;
	return NULL;
}

static const char *broken_services(const struct ctl_registry *registry)
{
	const struct ctl_registry_totals *totals = &registry->totals;
	const struct ctl_registry_service *service;
	struct ctl_registry_totals sum = {0};
	struct ctl_order_cursor cursor;

	if (!ctl_order_is_sound(registry->services, true))
		return "the services are out of order";
	ctl_order_begin(&cursor, registry->services, CTL_ORDER_ALL, (struct ctl_order_key){0});
	while ((service = ctl_order_next(&cursor)) != NULL) {
		const char *broken = broken_service(service, &sum);

		if (broken != NULL)
			return broken;
		if (service->created == 0 || service->index < service->created ||
		    service->index > registry->head.index)
			return "a service's indexes are out of order";
	}
	if (sum.services != totals->services || sum.size_bytes != totals->size_bytes ||
	    memcmp(sum.counts, totals->counts, sizeof(sum.counts)) != 0)
		return "the totals are not the sums";
	if (sum.services > CTL_REGISTRY_SERVICES_MAX || sum.size_bytes > CTL_REGISTRY_BYTES_MAX ||
	    sum.counts[CTL_INSTANCE_ANY] > CTL_REGISTRY_INSTANCES_MAX)
		return "the registry holds more than its limits";
	return NULL;
}

static const char *broken_changes(const struct ctl_registry *registry)
{
	if (registry->head.index != 0 && registry->change_count == 0)
		return "the ring lacks the newest change";
	for (uint64_t i = ctl_registry_oldest(registry); i <= registry->head.index; i++) {
		const struct ctl_registry_change *change = ctl_registry_change(registry, i);

		if (change->index != i)
			return "the ring has a gap";
		if (change->instance == NULL)
			continue;
		if (change->kind <= CTL_REGISTRY_HEALTH ? change->instance->index != i
							: change->instance->index >= i)
			return "a change has the wrong version of its instance";
	}
	return NULL;
}

static const char *broken_outcomes(const struct ctl_registry *registry)
{
	uint64_t next = 0;

	if (ctl_order_count(registry->outcome_ids, CTL_ORDER_ALL) != registry->outcome_count)
		return "outcomes and their ids differ in number";
	for (uint32_t i = 0; i < registry->outcome_count; i++) {
		uint64_t offset = ctl_registry_outcome_at(registry, i)->offset;

		if (offset < next || offset >= registry->head.next)
			return "the outcomes are out of order";
		next = offset + 1;
	}
	return NULL;
}

const char *ctl_registry_broken(const struct ctl_registry *registry)
{
	const char *broken = broken_daemons(&registry->head);

	if (broken == NULL)
		broken = broken_services(registry);
	if (broken == NULL)
		broken = broken_changes(registry);
	return broken != NULL ? broken : broken_outcomes(registry);
}
